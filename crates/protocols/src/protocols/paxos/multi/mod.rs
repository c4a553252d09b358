//! Multi-Paxos: a replicated key-value store with one Paxos instance per log slot (§3).
//!
//! The `paxos` module explains the two phases. Section numbers refer to "Paxos Made Simple".
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `state.rs` | durable and in-memory state |
//! | `event_handlers.rs` | shared logic and the acceptor |
//! | `leader.rs` | the leader: phase 1 once for all slots, then phase 2 per slot |
//! | `learner.rs` | the learner: learning, catching up and applying |
//! | `byzantine.rs` | message forgery and bit flips |
//! | `status_report.rs` | status summary and inspector report |
//!
//! # One promise for all slots
//!
//! Deciding each slot independently would take both phases every time. But phase 1 does not specify
//! a value, so a proposer can run it for infinitely many slots at once, and an acceptor can reply
//! in one message, because it has accepted values in only a few of them (§3). A proposer with
//! promises from a quorum becomes the leader. Each command then needs only phase 2, so the leader
//! learns that it is chosen after two message delays.
//!
//! A new leader may find slots in which a value may have been chosen. As usual, it proposes the
//! value reported with the highest ballot. It fills earlier slots that have no reported value with
//! no-ops, so that the log has no gaps (§3).
//!
//! # Leader election
//!
//! Safety does not require a single leader: each ballot belongs to one proposer, and an acceptor
//! that has promised a higher ballot rejects lower ones. Liveness does (§2.4). A follower whose
//! election timer expires becomes a candidate, with a ballot higher than any that it has seen. The
//! timeout is randomised, so one node usually starts first. A proposer whose ballot is rejected
//! steps down. The paper does not specify an election, so this is the simplest one.
//!
//! # Learning
//!
//! The leader is the distinguished learner (§2.3). It counts acceptances and announces each chosen
//! slot. Followers that accepted the slot in the same ballot already have the value. A follower
//! detects missing entries from the leader's heartbeat and requests them.

mod byzantine;
mod diagram;
mod event_handlers;
pub(crate) mod facts;
mod leader;
mod learner;
mod message;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

use event_handlers::Step;
pub(crate) use message::{
    ACCEPT, ACCEPTED, ASK, HEARTBEAT, LEARN, Message, PREPARE, PROMISE, REFUSAL, TEACH,
};
use serde::{Deserialize, Serialize};
pub use state::Stable;
pub(crate) use state::{Delta, State};

use faultlab_sim::{
    Address, ByzantineSigner, Enumerable, Event, Flip, MessageSummary, NodeStatus, Outbox,
    Protocol, ProtocolEvent, Report, Role, Span, SpanRange, Terminology, TimerKind,
};

use super::Quorums;
use crate::protocols::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};

/// Maximum number of proposed but undecided slots at a leader (`α` in §3). Further requests are
/// dropped, and their clients retry.
pub(crate) const OPEN_MAX: u64 = 1_024;
/// An acceptor ignores proposals for slots more than this far past its last decided slot, so that a
/// Byzantine node cannot exhaust its memory. The limit exceeds `OPEN_MAX` so that a lagging
/// acceptor can still take part.
pub(crate) const AHEAD_MAX: u64 = 8 * OPEN_MAX;
/// Maximum number of decided log entries that an acceptor includes in a `VotingState`. A proposer
/// that is further behind must catch up before it receives a promise.
pub(crate) const ENTRIES_MAX: u64 = 2 * OPEN_MAX;
/// Maximum number of log entries in one catch-up response (`Teach`), so that catch-up does not
/// saturate the link.
pub(crate) const TAUGHT_MAX: usize = 64;
/// Maximum number of proposals that a leader retransmits per heartbeat.
pub(crate) const RESENT_MAX: usize = 64;

/// Configuration of the Multi-Paxos protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct MultiPaxosSpec {
    /// How long a follower waits for the leader, and a candidate for promises. Sampled from this
    /// range each time.
    pub election_timeout: SpanRange,
    /// Interval between the leader's heartbeats. Should be well below the shortest election
    /// timeout.
    pub heartbeat: Span,
    /// Number of promises that phase 1 needs. Defaults to a majority.
    pub prepare_quorum: Option<u16>,
    /// Number of acceptances that phase 2 needs. Defaults to a majority.
    pub accept_quorum: Option<u16>,
    /// Whether phase 1 and phase 2 quorums may be disjoint, which allows two values to be chosen.
    pub disjoint_quorums: bool,
    /// Whether a preempted proposer waits for an election timeout before retrying (§2.4). Otherwise
    /// two proposers may livelock.
    #[serde(alias = "back_off")]
    pub proposer_backoff: bool,
    /// Whether retried requests are deduplicated.
    pub idempotency: bool,
    /// Whether promises and acceptances are fsynced before they are sent (§2.5). Otherwise a crash
    /// can lose them.
    #[serde(alias = "sync_first")]
    pub fsync_before_acknowledging: bool,
}

/// Catalogue entry for Multi-Paxos: its description, fault tolerance and checked properties.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "multi-paxos",
    display_name: "Multi-Paxos",
    aliases: &[],
    title: "a replicated log with one Paxos instance per slot and a stable leader",
    tolerates: "crashes and restarts with the disk intact, omissions, delays, duplicated messages and \
            partitions, as long as a majority is up and connected",
    fails_under: "an acceptor that denies or loses what it accepted can let a second value be chosen in \
             a slot; there is no progress without a majority, or while the leader can send but not \
             receive",
    introduction: "Every node starts as a follower. The first whose election timer expires sends \
               Prepare, and becomes leader with promises from a quorum.",
    how_it_works: "Each slot of a replicated log is one instance of Paxos. A node becomes \
                   leader by running the Prepare phase once for all open slots, and then \
                   needs only the Accept phase for each command. A new leader proposes again \
                   what earlier leaders may have had chosen, and fills gaps with no-ops.",
    terminology: Terminology {
        epoch: "ballot",
        length: "log",
        decided: "decided",
        decided_phrase: "learns that slot # is decided",
        votes: ["promises", "promised"],
        ..Terminology::NONE
    },
    source: "Lamport, Paxos Made Simple, 2001, section 3",
    nodes: 1..=1_000,
    byzantine_behaviours: [
        "commands that no client sent",
        "commands that no client sent",
        "as acceptor, that it accepted nothing; it also promises and accepts ballots that it \
         should reject",
    ],
    properties: &[
        "false suspicion",
        "two leaders",
        "no leader",
        "stale leader",
        "agreement",
        "validity",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[&PREPARE, &PROMISE, &ACCEPT, &ACCEPTED, &REFUSAL, &LEARN, &HEARTBEAT, &ASK, &TEACH],
    facts: &facts::FACTS,
    make: || ProtocolSpec::MultiPaxos(MultiPaxosSpec::default()),
};

impl MultiPaxosSpec {
    /// Validates the settings for the given number of nodes.
    ///
    /// # Errors
    /// Fails if a timer or quorum is invalid, or `heartbeat` is not shorter than the election
    /// timeout.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        crate::protocols::check_timer_range("election_timeout", &self.election_timeout)?;
        crate::protocols::check_timer("heartbeat", self.heartbeat)?;
        self.quorums(nodes).check(nodes, self.disjoint_quorums)?;

        let heartbeat = self.heartbeat;
        let shortest = *self.election_timeout.0.start();
        if heartbeat < shortest {
            return Ok(());
        }
        let message = format!(
            "the heartbeat interval `{heartbeat}` is not shorter than the election timeout"
        );
        let expected = format!("less than the shortest election timeout, {shortest}");
        Err(InvalidSetting { field: "heartbeat", message, expected })
    }

    fn quorums(&self, nodes: u16) -> Quorums {
        Quorums::of(nodes, self.prepare_quorum, self.accept_quorum)
    }
}

impl Default for MultiPaxosSpec {
    fn default() -> MultiPaxosSpec {
        MultiPaxosSpec {
            election_timeout: SpanRange::millis(150, 300),
            heartbeat: Span::millis(50),
            prepare_quorum: None,
            accept_quorum: None,
            disjoint_quorums: false,
            proposer_backoff: true,
            idempotency: true,
            fsync_before_acknowledging: true,
        }
    }
}

/// The Multi-Paxos protocol, running on nodes numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MultiPaxos {
    /// Number of nodes, at least one.
    pub(crate) nodes: u16,
    pub(crate) spec: MultiPaxosSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Timed out waiting for the leader or for promises.
    Election,
    /// Time for the leader to send its next heartbeat.
    Heartbeat,
}

impl MultiPaxos {
    pub fn new(nodes: u16, spec: MultiPaxosSpec) -> MultiPaxos {
        assert!(nodes > 0, "a cluster has at least one node");
        MultiPaxos { nodes, spec }
    }

    /// Returns the quorum size of each phase.
    pub fn quorums(&self) -> Quorums {
        self.spec.quorums(self.nodes)
    }
}

impl Enumerable for MultiPaxos {}

impl Protocol for MultiPaxos {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<MultiPaxos>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let state = State::new(me, disk.cloned().unwrap_or_default());
        out.note(ProtocolEvent::Role { role: Role::Follower, epoch: state.promised.0 });
        out.arm(Timer::Election, self.spec.election_timeout.0.clone());
        state
    }

    fn step(&self, state: &mut State, event: Event<MultiPaxos>, out: &mut Outbox<MultiPaxos>) {
        Step::new(self, state, out).handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        let unapplied = state.log.range(state.decided + 1..);
        let values = unapplied.filter_map(move |(_, entry)| entry.command?.op.value_for(key));
        state.store.read(key).into_iter().chain(values)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.log.values().rev().filter_map(move |entry| entry.command?.op.value_for(key))
    }

    /// Returns whether a node may send messages before its preceding disk writes are durable.
    fn sends_before_fsync(&self) -> bool {
        !self.spec.fsync_before_acknowledging
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        state.broken_invariant()
    }

    fn glance(&self, state: &State) -> NodeStatus {
        MultiPaxos::node_status(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.node_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Election => TimerKind { name: "election timeout", awaits: true },
            Timer::Heartbeat => TimerKind { name: "heartbeat", awaits: false },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("back_off", &mut spec.proposer_backoff),
            ("idempotency", &mut spec.idempotency),
            ("sync_first", &mut spec.fsync_before_acknowledging),
        ]
    }

    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(msg, signer.lie_kind())
    }

    fn flip(what: Flip<'_, MultiPaxos>, bit: u64) -> bool {
        byzantine::flip_bit(what, bit)
    }
}
