//! Quorum store: leaderless replication with configurable read and write quorums.
//!
//! A replicated store of registers in which any node coordinates any request. W replicas must store
//! a write, R must respond to a read, and the highest version wins. Sources: Gifford, "Weighted
//! voting for replicated data", SOSP 1979, for quorums; `DeCandia` et al., "Dynamo", SOSP 2007, for
//! the highly available variant; Attiya, Bar-Noy and Dolev, "Sharing memory robustly in
//! message-passing systems", JACM 42(1), 1995, and its multi-writer extension, for the linearizable
//! variant.
//!
//! Non-goals: consistent hashing (every node stores every key), vector clocks and siblings (the
//! losing version is discarded), hinted handoff, Merkle trees, and deletes.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `replica_store.rs` | a replica's local storage |
//! | `coordinator.rs` | quorum reads and writes, and read repair |
//! | `anti_entropy.rs` | anti-entropy |
//! | `diagram.rs` | the table of values and quorums |
//! | `request_history.rs` | recent requests and their quorums, read from the trace |
//!
//! # Quorums
//!
//! The node that receives a client request coordinates it. For a write, it assigns a version, sends
//! the value to all replicas, and responds once W of them, including itself, have it on disk. For a
//! read, it queries all replicas and returns the newest of the first R responses. If R + W > n,
//! every read quorum intersects every write quorum, so a read that starts after a write completes
//! sees that write or a newer one.
//!
//! This gives a *regular* register (Lamport, "On interprocess communication", 1986), which is not
//! linearizable: during a write, one read may return the new value and a later read the old one.
//! Two more rules make it linearizable. A read waits until W replicas store the value that it will
//! return (`read_write_back`). A write first queries R replicas and picks a higher version
//! (`version_query`), so that version order matches write order regardless of clocks.
//!
//! This holds only for requests that a single coordinator completes. If a client retries a write on
//! another coordinator that has not seen the first version, the write gets two versions. The same
//! happens if a paused coordinator resumes, and handles the first attempt before the retry's `Put`.
//! The later version may overwrite an intervening write, because the store has no log to order
//! them.
//!
//! # Versions
//!
//! A version is a timestamp plus the coordinator's ID, and the higher version wins (last write
//! wins). With wall-clock timestamps, a node whose clock is ahead makes its writes win over later
//! ones, which are acknowledged and then lost. With logical timestamps (Lamport 1978), a node picks
//! one higher than any that it has seen, but it may have missed some.
//!
//! # Availability under partition
//!
//! During a partition, a coordinator that reaches fewer than W replicas can either wait or accept
//! the write anyway. With `sloppy` it accepts. Both sides keep serving and diverge until the
//! partition heals and anti-entropy picks the newest version. The other side's acknowledged writes
//! to the same key are then lost. This is the intended cost of choosing availability in CAP, not a
//! bug.
//!
//! # Convergence
//!
//! A read that finds a stale replica sends it the newer value (read repair). Each node also
//! periodically compares versions with its peers, round robin, and exchanges the differences
//! (anti-entropy: Demers et al., PODC 1987). Read repair fixes the keys that are read, and
//! anti-entropy fixes the rest.

mod anti_entropy;
mod coordinator;
mod diagram;
pub(crate) mod facts;
mod message;
mod replica_store;
mod request_history;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use coordinator::Step;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::time::SpanRange;
use faultlab_sim::{
    Address, ByzantineSigner, CallId, Event, Flip, LieKind, MessageSummary, NodeStatus, Op, Outbox,
    Protocol, ProtocolEvent, Report, Role, StoredVersion, Terminology, TimerKind,
};
pub(crate) use message::{ASK, DIFFERENCES, DIGEST, KEPT, Message, PUT, REPAIR, TELL};
pub(crate) use replica_store::{ReplicaStore, Version, VersionedValue};
use serde::{Deserialize, Serialize};

use super::{Entry, InvalidSetting, ProtocolSpec, check_range};
use crate::protocols::common::vote_set::majority;

/// Maximum number of requests that a node coordinates at once. Further requests are dropped, and
/// their clients retry.
pub(crate) const PENDING_MAX: usize = 4_096;
/// Maximum number of keys in one anti-entropy exchange.
pub const DIGEST_MAX: usize = 512;
/// What a Byzantine replica adds to a value to forge it.
const FORGED_VALUE_OFFSET: u64 = 1 << 40;

/// The source of version timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename = "Stamps")]
pub enum TimestampSource {
    /// The coordinator's wall clock.
    #[default]
    Clock,
    /// A Lamport clock: one more than the highest timestamp that the coordinator has seen.
    Counter,
}

/// Configuration of a quorum store.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct QuorumSpec {
    /// R: the number of replicas that must respond to a read. Defaults to a majority.
    pub read: Option<u16>,
    /// W: the number of replicas that must store a write before it is acknowledged. Defaults to a
    /// majority.
    pub write: Option<u16>,
    /// The source of version timestamps.
    pub stamps: TimestampSource,
    /// Whether a write first queries R replicas and picks a higher version than theirs.
    #[serde(alias = "ask_first")]
    pub version_query: bool,
    /// Whether a read sends the newest value to the stale replicas that it finds.
    pub read_repair: bool,
    /// Whether a read waits until W replicas store the value that it returns (write-back).
    #[serde(alias = "wait_for_repair")]
    pub read_write_back: bool,
    /// Whether a coordinator that times out still responds to the client, although fewer than R or
    /// W replicas have replied (a sloppy quorum).
    pub sloppy: bool,
    /// Whether anti-entropy is enabled.
    pub reconciliation: bool,
    /// Anti-entropy interval, sampled from this range for each round.
    pub anti_entropy: SpanRange,
    /// Timeout for a coordinator to reach its quorum.
    #[serde(rename = "patience")]
    pub timeout: SpanRange,
    /// Whether a retried write reuses the version of its earlier attempt.
    pub idempotency: bool,
}

impl Default for QuorumSpec {
    fn default() -> QuorumSpec {
        QuorumSpec {
            read: None,
            write: None,
            stamps: TimestampSource::Clock,
            version_query: false,
            read_repair: true,
            read_write_back: false,
            sloppy: false,
            reconciliation: true,
            anti_entropy: SpanRange::millis(200, 400),
            timeout: SpanRange::millis(100, 100),
            idempotency: true,
        }
    }
}

/// The quorum store's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "quorum-store",
    display_name: "quorum store",
    aliases: &["quorum", "dynamo"],
    title: "leaderless replication: W of n replicas store a write, R of n serve a read",
    tolerates: "crashes and partitions that leave R and W replicas reachable; with sloppy quorums, any \
            number",
    fails_under: "two reads during a write may return the new value and then the old one; with a clock \
             that is ahead, later writes are lost; if R + W is at most n, reads can be stale; a \
             write that is retried on another node may execute twice",
    introduction: "Any node coordinates a request. W replicas must store a write, R must respond to a \
               read, and the newest version wins.",
    how_it_works: "There is no leader: any replica can coordinate a request. A write succeeds \
                   once W of the n replicas have stored it, and a read returns the newest \
                   version among R replicas. If R + W > n, every read quorum overlaps every \
                   write quorum, and read repair and anti-entropy update stale replicas.",
    terminology: Terminology {
        length: "writes",
        roles: &[(Role::Member, "replica")],
        ..Terminology::NONE
    },
    source: "Gifford, SOSP 1979; DeCandia and others, SOSP 2007; Attiya, Bar-Noy and Dolev, 1995",
    nodes: 1..=100,
    byzantine_behaviours: [
        "a fabricated value with the real version",
        "a fabricated value with the newest version",
        "that it has no data",
    ],
    properties: &[
        "regular",
        "no lost update",
        "linearizable",
        "available",
        "on time",
        "progress",
        "converges",
    ],
    messages: &[&ASK, &TELL, &PUT, &REPAIR, &KEPT, &DIGEST, &DIFFERENCES],
    facts: &facts::FACTS,
    make: || ProtocolSpec::QuorumStore(QuorumSpec::default()),
};

impl QuorumSpec {
    /// Returns R for a cluster of `nodes`.
    pub(crate) fn read_size(&self, nodes: u16) -> u16 {
        self.read.unwrap_or(majority(nodes))
    }

    /// Returns W for a cluster of `nodes`.
    pub(crate) fn write_size(&self, nodes: u16) -> u16 {
        self.write.unwrap_or(majority(nodes))
    }

    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if a timer or quorum size is out of range.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        super::check_timer_range("anti_entropy", &self.anti_entropy)?;
        super::check_timer_range("patience", &self.timeout)?;
        for (field, quorum) in [("read", self.read), ("write", self.write)] {
            if let Some(quorum) = quorum {
                check_range(field, u64::from(quorum), 1..=u64::from(nodes))?;
            }
        }
        Ok(())
    }
}

/// A quorum store, with replicas numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct QuorumStore {
    pub nodes: u16,
    pub spec: QuorumSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Quorum timeout for the given request.
    QuorumTimeout(CallId),
    /// Start the next anti-entropy exchange.
    Reconcile,
}

/// Persistent state: the replica's stored values.
pub type Stable = ReplicaStore;

/// A write of one versioned value to persistent state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Delta {
    key: u64,
    versioned: VersionedValue,
}

/// The phase of a request on its coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Waiting for a read quorum of replicas to report their value and version.
    Querying,
    /// Waiting for a write quorum of replicas to acknowledge this value.
    Storing(VersionedValue),
    /// The read is complete; late responses with stale values still trigger read repair.
    Repairing,
}

/// A request that this node is coordinating.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pending {
    op: Op,
    phase: Phase,
    /// The value and version that each replica has reported for the key, or `None` if it has none.
    replies: SmallMap<u16, Option<VersionedValue>>,
    /// If the client is retrying a write, the version that its earlier attempt was given.
    earlier_version: Option<Version>,
    /// Replicas known to have stored the value that this request writes or writes back.
    acked: BTreeSet<u16>,
}

/// Volatile state of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    me: u16,
    // This replica's key-value data, and the number of writes that it has applied to that data.
    store: ReplicaStore,
    writes_stored: u64,
    // Coordinator state: the highest timestamp seen, the client requests in progress, and the
    // number of responses sent without a full quorum.
    highest_stamp: u64,
    pending: BTreeMap<CallId, Pending>,
    sloppy_responses: u64,
    // Where the next anti-entropy exchange continues: `next_peer` is the position in the round
    // robin of peers, and `next_key` is the first key of the range to compare.
    next_peer: u16,
    next_key: u64,
}

impl State {
    /// Returns the replica's local storage.
    #[cfg(test)]
    pub(crate) fn store(&self) -> &ReplicaStore {
        &self.store
    }
}

impl QuorumStore {
    /// Creates a store with `nodes` replicas.
    pub fn new(nodes: u16, spec: QuorumSpec) -> QuorumStore {
        assert!(nodes > 0, "a store has at least one replica");
        QuorumStore { nodes, spec }
    }

    /// Returns R, the read quorum size.
    pub(crate) fn read_quorum(&self) -> usize {
        usize::from(self.spec.read_size(self.nodes))
    }

    /// Returns W, the write quorum size.
    pub(crate) fn write_quorum(&self) -> usize {
        usize::from(self.spec.write_size(self.nodes))
    }

    /// Returns whether R + W > n, so that every read quorum overlaps every write quorum.
    fn has_overlapping_quorums(&self) -> bool {
        self.read_quorum() + self.write_quorum() > usize::from(self.nodes)
    }
}

impl Protocol for QuorumStore {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<QuorumStore>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        if let Some(disk) = disk {
            let on_disk: Vec<StoredVersion> =
                disk.from(0).map(|(key, versioned)| versioned.stored_version(key)).collect();
            out.note(ProtocolEvent::Found(on_disk.into()));
        }
        out.note(ProtocolEvent::Role { role: Role::Member, epoch: 0 });
        out.arm(Timer::Reconcile, self.spec.anti_entropy.0.clone());

        let store = disk.cloned().unwrap_or_default();
        State {
            me,
            writes_stored: store.len() as u64,
            highest_stamp: store.highest_stamp(),
            store,
            pending: BTreeMap::new(),
            sloppy_responses: 0,
            next_peer: me,
            next_key: 0,
        }
    }

    fn step(&self, state: &mut State, event: Event<QuorumStore>, out: &mut Outbox<QuorumStore>) {
        let mut step = Step { protocol: self, state, out, masked_faults: Vec::new() };
        match event {
            Event::Request { call, op } => step.on_client_request(call, op),
            Event::Deliver { from: Address::Node(from), msg } => step.deliver(from, msg),
            Event::Timeout(Timer::QuorumTimeout(call)) => step.on_quorum_timeout(call),
            Event::Timeout(Timer::Reconcile) => step.start_anti_entropy(),
            Event::Deliver { .. } | Event::Saved(_) => {}
        }
        step.report_masked_faults();
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        stable.store_if_newer(delta.key, delta.versioned);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        Self::values_on_disk(&state.store, key)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.get(key).map(|stored| stored.value).into_iter()
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        for (call, pending) in &state.pending {
            let Phase::Storing(sent) = pending.phase else { continue };
            if state.store.get(pending.op.key()).is_none_or(|stored| stored.version < sent.version)
            {
                return Some("a coordinator stores each version that it counts as acknowledged");
            }
            if sent.version.stamp > state.highest_stamp {
                return Some("no version in use is above the highest timestamp seen");
            }
            // With deduplication, a write for which no earlier attempt was reported must keep the
            // version that the coordinator has recorded for it.
            let is_first_version = self.spec.idempotency
                && matches!(pending.op, Op::Write { .. })
                && pending.earlier_version.is_none();
            let known = state.store.version_of(call.key());
            if is_first_version && known.is_some_and(|known| known != sent.version) {
                return Some("a write that the coordinator has stored gets no new version");
            }
        }
        None
    }

    /// Fills in the status that all protocols share. There is no log, so both `length` and
    /// `decided` are the number of writes that this replica has stored.
    fn glance(&self, state: &State) -> NodeStatus {
        let writes = state.writes_stored;
        NodeStatus { role: Role::Member, length: writes, decided: writes, ..NodeStatus::default() }
    }

    fn report(&self, state: &State, _: usize) -> Report {
        let nodes = self.nodes;
        let read = self.read_quorum();
        let write = self.write_quorum();
        let certainty = if self.has_overlapping_quorums() { "always" } else { "may not" };
        let stamps = match self.spec.stamps {
            TimestampSource::Clock => "from its clock",
            TimestampSource::Counter => "from its counter",
        };
        let mut rows = vec![
            ("quorums", format!("R = {read}, W = {write} of {nodes}: they {certainty} overlap")),
            ("versions", stamps.to_owned()),
            ("max version", state.highest_stamp.to_string()),
            ("keys", state.store.len().to_string()),
            ("open requests", state.pending.len().to_string()),
        ];
        if state.sloppy_responses > 0 {
            rows.push(("sloppy replies", state.sloppy_responses.to_string()));
        }
        let store = state.store.from(0).map(|(key, versioned)| (key, versioned.value)).collect();
        Report { glance: self.glance(state), rows, log: Vec::new(), store }
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.trace_summary()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::QuorumTimeout(_) => TimerKind { name: "patience", awaits: true },
            Timer::Reconcile => TimerKind { name: "anti-entropy", awaits: false },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("ask_first", &mut spec.version_query),
            ("read_repair", &mut spec.read_repair),
            ("wait_for_repair", &mut spec.read_write_back),
            ("sloppy", &mut spec.sloppy),
            ("reconciliation", &mut spec.reconciliation),
            ("idempotency", &mut spec.idempotency),
        ]
    }

    /// Returns the message that a Byzantine replica sends instead of `msg`, by `LieKind`:
    ///
    /// - `Value` sends a fabricated value with a higher version.
    /// - `Opposite` sends a fabricated value with the real version, so version checks miss it.
    /// - `Denial` claims to have no data.
    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        let mut forged = msg.clone();
        if signer.lie_kind() == LieKind::Denial {
            match &mut forged {
                Message::GetReply { stored, made: earlier_version, .. } => {
                    *stored = None;
                    *earlier_version = None;
                }
                Message::Digest { versions, .. } => versions.clear(),
                Message::Differences { entries, .. } => entries.clear(),
                Message::Get { .. } | Message::Put { .. } | Message::PutAck { .. } => return None,
            }
            return Some(forged);
        }

        let versioned = forged.versioned_mut()?;
        versioned.value = versioned.value.wrapping_add(FORGED_VALUE_OFFSET);
        if signer.lie_kind() == LieKind::Value {
            versioned.version.stamp = versioned.version.stamp.saturating_add(1);
        }
        Some(forged)
    }

    fn flip(what: Flip<'_, QuorumStore>, bit: u64) -> bool {
        match what {
            Flip::Msg(msg) => {
                let Some(versioned) = msg.versioned_mut() else { return false };
                versioned.flip_bit(bit);
                true
            }
            Flip::State(state) => state.store.flip_bit(bit),
            Flip::Stable(disk) => disk.flip_bit(bit),
        }
    }
}
