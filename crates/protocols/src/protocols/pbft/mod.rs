//! PBFT: a replicated log that tolerates Byzantine replicas.
//!
//! Implements Practical Byzantine Fault Tolerance (Castro and Liskov, OSDI 1999; § refers to that
//! paper), with signatures throughout. Non-goals: read-only requests that bypass the log and
//! tentative replies (§5.1), authenticators instead of signatures (§5.2), batching, and membership
//! changes. Add a new rule to the matching file below, and cite its section.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `certificates.rs` | certificates and their validation |
//! | `state.rs` | persistent and volatile state |
//! | `event_handlers.rs` | shared helpers: sending, persistence, timers |
//! | `normal_case.rs` | the three phases, and execution |
//! | `votes.rs` | counting the votes for one sequence number |
//! | `checkpoint.rs` | garbage collection and state transfer |
//! | `view_change.rs` | replacing the primary |
//! | `retransmission.rs` | recovery from lost messages |
//! | `recovery.rs` | recovery from a crash |
//! | `byzantine.rs` | message forgery and bit flips |
//! | `invariants.rs` | internal invariants, for tests |
//! | `status_report.rs`, `diagram.rs` | status reports and diagrams for the UI |
//! | `facts.rs` | what the rest of the program may know about PBFT |
//!
//! # The problem
//!
//! Replicas must keep the same state although up to f of them behave arbitrarily: they may go
//! silent, lie, equivocate and collude, but cannot forge signatures. This requires n ≥ 3f + 1 (§3).
//! The system must proceed with n − f responses, because f replicas may never respond. But the
//! missing f may be correct and merely slow, so f of the responses may be faulty. The correct
//! responses must outnumber them: n − 2f > f.
//!
//! # Quorums
//!
//! Any two sets of 2f + 1 out of 3f + 1 replicas share f + 1 replicas, at least one of them
//! correct. For general n, the quorum size is ⌈(n + f + 1) / 2⌉. A correct replica does not
//! equivocate, so two quorums never accept conflicting values. Any set of f + 1 replicas contains a
//! correct one, so a claim made by f + 1 replicas is true. The rest of the protocol builds on these
//! two facts.
//!
//! # The normal case
//!
//! Views are numbered from 0, and the primary of view v is replica v mod n (§4). Clients sign their
//! requests, so replicas cannot forge them. The primary assigns the next sequence number and
//! broadcasts a pre-prepare. A backup that has seen no other request with that number in this view
//! broadcasts a prepare. With the pre-prepare and prepares from a quorum, a replica is *prepared*:
//! no other request can get the number in this view. It then broadcasts a commit. With commits from
//! a quorum, the request is *committed*: enough replicas are prepared that every view-change quorum
//! includes a correct one that will report it. The prepare phase fixes the order within a view, and
//! the commit phase across views. With only two phases, a new primary could not know what was
//! decided (§4.2).
//!
//! Each replica executes requests in sequence order and replies to the client, which accepts a
//! result after f + 1 matching replies (§4.1). A request takes five message delays and
//! (n − 1) + (n − 1)² + n (n − 1) = 2 n (n − 1) messages between replicas.
//!
//! # Watermarks and checkpoints
//!
//! A faulty primary could exhaust the sequence numbers by picking a very large one. Replicas
//! therefore accept only numbers between a low watermark and a high watermark two checkpoint
//! intervals above it (§4.2). A checkpoint is a snapshot of the state, taken at a fixed interval of
//! requests. It is stable once a quorum has signed the same digest. The log below it is then
//! discarded and the watermarks advance (§4.3). A lagging replica can fetch that state from any
//! peer and verify it against the digest.
//!
//! # View changes
//!
//! A client that times out resends its request to all replicas. A backup that does not see a known
//! request executed in time leaves the view and broadcasts its prepared certificates (§4.4). The
//! next primary collects a quorum of these messages and broadcasts them with the pre-prepares that
//! they imply: each sequence number gets the request from the newest certificate, and gaps get the
//! null request. Every backup repeats this computation. A primary that omits a prepared request, or
//! a replica that invents one, is detected, because neither can forge signatures.
//!
//! Each consecutive view change doubles the timeout, so that it eventually exceeds the message
//! delay (§4.5.2). This is costly when f consecutive primaries have crashed: the next one takes
//! over after 2^(f - 1) timeouts, or 4 seconds for 13 replicas with the default settings. A replica
//! that sees f + 1 others leave the view joins them at once. A replica that leaves alone waits for
//! a quorum before it restarts its timer. Byzantine replicas can therefore neither force a view
//! change nor delay one for long. Safety never depends on timing. Liveness does, and must: no
//! protocol can guarantee a decision under unbounded delays (Fischer, Lynch and Paterson 1985).
//!
//! # Beyond f faults
//!
//! With f + 1 Byzantine replicas, two quorums may share no correct replica. In a cluster of four,
//! the primary and one backup can equivocate in every phase and make the two correct replicas
//! commit different requests. With f + 1 silent replicas, the system stops making progress but
//! stays safe. Both cases can be simulated.

mod byzantine;
mod certificates;
mod checkpoint;
mod diagram;
mod event_handlers;
pub(crate) mod facts;
mod invariants;
mod message;
mod normal_case;
mod recovery;
mod retransmission;
mod state;
mod status_report;
#[cfg(test)]
mod tests;
mod view_change;
mod votes;

pub(crate) use certificates::Proof;
use event_handlers::Step;
pub(crate) use message::{
    CHECKPOINT, COMMIT, CheckpointStatement, DECISION, GARBLED, Message, NEW_VIEW, PRE_PREPARE,
    PREPARE, REQUEST, STATE, STATUS, VIEW_CHANGE,
};
use serde::{Deserialize, Serialize};
pub(crate) use state::{Checkpoint, Delta, DurableSlot, Stable};
pub use state::{Slot, State};

use faultlab_sim::{
    Address, ByzantineSigner, Enumerable, Event, Flip, MessageSummary, NodeStatus, Outbox,
    Protocol, Recipients, Report, RequestRouting, Span, Terminology, TimerKind, WriteId,
};

use super::common::kv_store::Store;
use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};

/// Maximum number of pending requests. Further requests are dropped, and their clients retry.
pub(crate) const WAITING_MAX: usize = 256;
/// Maximum number of checkpoint messages kept per sender. A replica needs only two: those for the
/// checkpoints between its low and high watermarks. The limit is higher so that a sender that is
/// ahead does not evict those two by announcing later checkpoints.
pub(crate) const MARKS_MAX: usize = 4;
/// Maximum number of times that the view timeout doubles, which caps it at 64 times its initial
/// value.
pub const DOUBLINGS_MAX: u32 = 6;
/// Maximum number of sequence numbers for which a replica resends its pre-prepares and votes each
/// time the retransmission timer fires, unless later ones are being decided.
pub(crate) const PUSHED_MAX: usize = 16;
/// Maximum number of client requests that a backup resends to the primary each time the
/// retransmission timer fires.
pub(crate) const RELAYED_MAX: usize = 32;
/// Maximum number of commit certificates sent to a lagging replica in response to one status
/// message.
pub(crate) const DECISIONS_MAX: usize = 64;
/// How many checkpoint intervals past its last stable checkpoint a replica accepts sequence
/// numbers. With two, replicas keep ordering requests while the next checkpoint becomes stable
/// (§4.2).
const CHECKPOINTS_AHEAD: u64 = 2;

/// Configuration of a PBFT cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PbftSpec {
    /// How long a backup waits for a request to execute before it starts a view change. Doubles
    /// with each consecutive view change (§4.4, §4.5.2).
    pub view_timeout: Span,
    /// Retransmission interval: how long a replica lets a request wait before it resends its
    /// messages and requests what it is missing. Should be well below the view timeout.
    pub(crate) complete_every: Span,
    /// Number of requests between checkpoints, 4 to 1,000. The paper's example uses 100 (§4.3).
    pub(crate) checkpoint_every: u64,
}

/// Catalogue entry for PBFT: its description, fault tolerance and checked properties.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "pbft",
    display_name: "PBFT",
    aliases: &[],
    title: "a replicated log that stays consistent with up to f Byzantine replicas of 3f + 1",
    tolerates: "up to f of 3f + 1 replicas that crash or behave arbitrarily, even in collusion; delays \
            and partitions affect only liveness",
    fails_under: "f + 1 Byzantine replicas can make two correct replicas commit different requests, or \
             make a client accept a false result; f + 1 silent replicas halt it",
    introduction: "The primary orders each request. Replicas prepare and commit it with quorums of \
               votes, and then execute it.",
    how_it_works: "The primary of the current view assigns each request a sequence number \
                   (pre-prepare). The n replicas confirm that order in two all-to-all rounds, \
                   prepare and commit, each needing a quorum of ⌈(n+f+1)/2⌉, which is \
                   2f + 1 if n = 3f + 1, and the client waits for f + 1 matching replies. If \
                   a request times out, a view change replaces the primary and carries \
                   prepared requests over.",
    terminology: Terminology {
        epoch: "view",
        length: "log",
        decided: "executed",
        decided_phrase: "executes request #",
        ..Terminology::NONE
    },
    source: "Castro and Liskov, Practical Byzantine fault tolerance, OSDI 1999",
    nodes: 1..=100,
    byzantine_behaviours: [
        "a conflicting request for the same sequence number, and votes for it; a different state",
        "requests that no client made, and certificates signed only by colluding replicas",
        "that it has prepared and stored nothing; and that it is prepared when it is not",
    ],
    properties: &[
        "false suspicion",
        "no leader",
        "one certificate a number",
        "agreement",
        "validity",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[
        &REQUEST,
        &PRE_PREPARE,
        &PREPARE,
        &COMMIT,
        &CHECKPOINT,
        &VIEW_CHANGE,
        &NEW_VIEW,
        &STATUS,
        &DECISION,
        &STATE,
        &GARBLED,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Pbft(PbftSpec::default()),
};

impl PbftSpec {
    /// Validates the settings.
    ///
    /// # Errors
    /// Fails if a setting is out of range, or `complete_every` is not less than `view_timeout`.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_timer("view_timeout", self.view_timeout)?;
        super::check_timer("complete_every", self.complete_every)?;
        super::check_range("checkpoint_every", self.checkpoint_every, 4..=1_000)?;
        if self.complete_every < self.view_timeout {
            return Ok(());
        }

        let message = format!("`{}` is not shorter than the view timeout", self.complete_every);
        let expected = format!("less than the view timeout, {}", self.view_timeout);
        Err(InvalidSetting { field: "complete_every", message, expected })
    }
}

impl Default for PbftSpec {
    fn default() -> PbftSpec {
        PbftSpec {
            view_timeout: Span::millis(500),
            complete_every: Span::millis(100),
            checkpoint_every: 100,
        }
    }
}

/// A cluster of PBFT replicas, numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Pbft {
    /// Number of replicas, at least 1.
    pub(crate) nodes: u16,
    /// Timeouts and checkpoint interval.
    pub(crate) spec: PbftSpec,
}

/// A replica's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// View timeout: a request was not executed, or a new view did not start, in time.
    View,
    /// Retransmission timer: checks for missed messages.
    Complete,
}

impl Pbft {
    /// Creates a cluster of `nodes` replicas.
    pub fn new(nodes: u16, spec: PbftSpec) -> Pbft {
        assert!(nodes > 0, "a cluster has at least one node");
        Pbft { nodes, spec }
    }

    /// Returns the initial checkpoint, which needs no signatures.
    pub(crate) fn genesis() -> Proof {
        let checkpoint = CheckpointStatement { seq: 0, digest: Store::default().digest() };
        Proof { checkpoint, signed: Vec::new() }
    }

    /// Returns how many sequence numbers beyond its last stable checkpoint a replica accepts (L in
    /// §4.2).
    pub(crate) const fn window(&self) -> u64 {
        self.spec.checkpoint_every * CHECKPOINTS_AHEAD
    }

    /// Returns a replica's view timeout. It doubles with each consecutive view change after the
    /// first, and resets when a request is executed (§4.5.2).
    fn view_timeout(&self, state: &State) -> Span {
        let doublings = state.failed_view_changes.saturating_sub(1).min(DOUBLINGS_MAX);
        Span(self.spec.view_timeout.0 << doublings)
    }

    /// Builds the state of a booting replica from its disk. The stored checkpoint is used only if
    /// it matches its digest.
    fn state_from_disk(me: u16, disk: Option<&Stable>) -> State {
        let genesis = Pbft::genesis();
        let mut state = State::new(me, &genesis);
        let Some(disk) = disk else { return state };

        state.view = disk.view;
        state.active = !disk.is_changing_view;
        state.new_view.clone_from(&disk.new_view);
        // Assume that the replica is lagging, because peers may have advanced while it was down and
        // recent messages may be lost.
        state.behind = true;
        if let Some(proof) = &disk.proof {
            state.stable = proof.clone();
        }

        let Checkpoint { statement, store } = &disk.checkpoint;
        if *statement == CheckpointStatement::default() {
            return state;
        }
        if store.digest() != statement.digest {
            // The stored checkpoint does not match its digest. Mark the state as corrupt, so that
            // the replica fetches a good copy from its peers.
            state.diverged = true;
            return state;
        }
        state.executed = statement.seq;
        state.store = store.clone();
        state.checkpoints = imbl::OrdMap::unit(statement.seq, disk.checkpoint.clone());
        state
    }
}

impl Protocol for Pbft {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Pbft>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let mut state = Pbft::state_from_disk(me, disk);
        let mut step = Step { pbft: self, state: &mut state, out };
        step.report_role();
        if let Some(disk) = disk {
            step.restore(disk);
        }
        step.update_timers();
        state
    }

    fn report_kept_writes(&self, crashed: &State, up_to: WriteId, out: &mut Outbox<Self>) {
        crashed.own_vote.report_kept(up_to, out);
    }

    fn step(&self, state: &mut State, event: Event<Pbft>, out: &mut Outbox<Pbft>) {
        Step { pbft: self, state, out }.handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        let requests = state.unexecuted_slots().flat_map(|slot| slot.requests.values());
        let values = requests.filter_map(move |request| request.value().1.value_for(key));
        state.store.read(key).into_iter().chain(values)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        let orders = stable.slots.values().rev().filter_map(DurableSlot::latest_order);
        let values = orders.filter_map(move |order| order.request?.value().1.value_for(key));
        values.chain(stable.checkpoint.store.read(key))
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        self.first_broken_invariant(state)
    }

    fn glance(&self, state: &State) -> NodeStatus {
        self.node_status(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.node_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::View => TimerKind { name: "view timeout", awaits: true },
            Timer::Complete => TimerKind { name: "complete", awaits: false },
        }
    }

    fn request_routing(&self) -> RequestRouting {
        RequestRouting { recipients: Recipients::OneThenAll, matching: self.weak() as u16 }
    }

    fn forge(
        &self,
        state: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        self.forge_message(state, msg, signer)
    }

    fn flip(target: Flip<'_, Pbft>, bit: u64) -> bool {
        byzantine::flip_bit(target, bit)
    }
}

impl Enumerable for Pbft {}
