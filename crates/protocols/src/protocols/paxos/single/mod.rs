//! Single-decree Paxos: consensus on one value. The `paxos` module explains why it works.
//!
//! The cluster is a write-once register. Each client write is a proposal, and the chosen one is
//! permanent. That write succeeds and all others are rejected. A read returns the chosen value if
//! it was written to the requested key, and otherwise nothing.
//!
//! A read that arrives before any value is known to be chosen runs phase 1 without a value to
//! propose. If no acceptor in the quorum reports a proposal, then nothing had been chosen when the
//! first of them promised, which was after the read began, so returning nothing is correct.
//! Otherwise the read completes the reported proposal, as any proposer would, and returns its
//! value.

mod byzantine;
mod diagram;
mod event_handlers;
pub(crate) mod facts;
mod message;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use event_handlers::Step;
pub use message::Message;
pub(crate) use message::{ACCEPT, ACCEPTED, LEARN, PREPARE, PROMISE, PROMISE_BOUND, REFUSAL};
use serde::{Deserialize, Serialize};
pub use state::Stable;
pub(crate) use state::{Delta, State};

use faultlab_sim::{
    Address, ByzantineSigner, Enumerable, Event, Flip, MessageSummary, NodeStatus, Outbox,
    Protocol, ProtocolEvent, Report, Role, Span, SpanRange, Terminology, TimerKind,
};

use super::Quorums;
use crate::mechanisms::rules;
use crate::protocols::{Entry, InvalidSetting, ProtocolSpec};

/// Maximum number of requests waiting for the decision at one node. Further requests are dropped,
/// and their clients retry.
pub(crate) const WAITING_MAX: usize = 1_024;
/// Maximum number of times that the backoff doubles. By then it far exceeds any round trip.
pub(crate) const DOUBLINGS_MAX: u8 = 6;
/// Maximum number of doublings of the time that a proposer waits for a quorum. The wait must grow
/// because the maximum message delay is unknown (Dwork, Lynch and Stockmeyer 1988). It is capped so
/// that a cluster recovers quickly after a long partition.
pub(crate) const PATIENCE_DOUBLINGS_MAX: u8 = 2;

/// Configuration of single-decree Paxos.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct PaxosSpec {
    /// How long a proposer waits for a quorum before retrying with a higher ballot. If
    /// `proposer_backoff` is set, this timeout doubles after each failed round, at most twice.
    pub timeout: SpanRange,
    /// The backoff before a preempted proposer retries. It doubles with each consecutive failure.
    pub wait: SpanRange,
    /// Number of promises that phase 1 needs. Defaults to a majority.
    pub prepare_quorum: Option<u16>,
    /// Number of acceptances that phase 2 needs. Defaults to a majority.
    pub accept_quorum: Option<u16>,
    /// Whether phase 1 and phase 2 quorums may be disjoint, which allows two values to be chosen.
    pub disjoint_quorums: bool,
    /// Whether a preempted proposer backs off before retrying (§2.4). Otherwise two proposers may
    /// livelock.
    #[serde(alias = "back_off")]
    pub proposer_backoff: bool,
    /// Whether a learner requires a quorum of acceptances to consider a value chosen (§2.3).
    /// Otherwise it trusts the first acceptance.
    pub learn_by_quorum: bool,
    /// Whether promises and acceptances are fsynced before they are sent (§2.5). Otherwise a crash
    /// can lose them.
    #[serde(alias = "sync_first")]
    pub fsync_before_acknowledging: bool,
}

/// Catalogue entry for single-decree Paxos: its description, fault tolerance and checked
/// properties.
pub static ENTRY: Entry = Entry {
    name: "paxos",
    display_name: "Paxos",
    aliases: &["single-decree-paxos"],
    title: "consensus on a single value, chosen by a quorum of acceptors",
    tolerates: "crashes and restarts with the disk intact, omissions, delays, duplicated messages and \
            partitions, as long as a majority is up and connected",
    fails_under: "an acceptor that denies or loses what it accepted can let a second value be chosen; \
             duelling proposers without backoff may never decide",
    introduction: "A proposer collects promises, then asks the acceptors to accept its value. A value \
               that a quorum has accepted is chosen permanently.",
    how_it_works: "A proposer picks a ballot number and sends Prepare, and acceptors promise \
                   to reject lower ballots and report what they have accepted. With promises \
                   from a quorum, it sends Accept with the highest-ballot value reported, or \
                   its own if there is none. A value is chosen once a quorum accepts it, and \
                   because quorums overlap, no other value can be chosen later.",
    terminology: Terminology {
        epoch: "ballot",
        length: "accepted",
        decided: "chosen",
        decided_phrase: "learns the chosen value",
        card: "accepted",
        votes: ["promises", "promised"],
        ..Terminology::NONE
    },
    source: "Lamport, Paxos Made Simple, 2001",
    nodes: 1..=1_000,
    byzantine_behaviours: [
        "a value that was never proposed",
        "a value that was never proposed",
        "as acceptor, that it accepted nothing; it also promises ballots that it should reject",
    ],
    properties: &[
        "agreement",
        "validity",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[&PREPARE, &PROMISE, &PROMISE_BOUND, &ACCEPT, &ACCEPTED, &REFUSAL, &LEARN],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Paxos(PaxosSpec::default()),
};

impl PaxosSpec {
    /// Validates the settings for the given number of nodes.
    ///
    /// # Errors
    /// Fails if a timer or quorum is invalid.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        crate::protocols::check_timer_range("timeout", &self.timeout)?;
        crate::protocols::check_timer_range("wait", &self.wait)?;
        self.quorums(nodes).check(nodes, self.disjoint_quorums)
    }

    fn quorums(&self, nodes: u16) -> Quorums {
        Quorums::of(nodes, self.prepare_quorum, self.accept_quorum)
    }
}

impl Default for PaxosSpec {
    fn default() -> PaxosSpec {
        PaxosSpec {
            timeout: SpanRange::millis(100, 200),
            wait: SpanRange::millis(5, 40),
            prepare_quorum: None,
            accept_quorum: None,
            disjoint_quorums: false,
            proposer_backoff: true,
            learn_by_quorum: true,
            fsync_before_acknowledging: true,
        }
    }
}

/// The single-decree Paxos protocol, running on nodes numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Paxos {
    /// Number of nodes, at least one.
    pub(crate) nodes: u16,
    pub(crate) spec: PaxosSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The current round timed out without a quorum.
    Round,
    /// A preempted proposer's backoff has elapsed, so it can retry with a higher ballot.
    BackOff,
}

impl Paxos {
    pub fn new(nodes: u16, spec: PaxosSpec) -> Paxos {
        assert!(nodes > 0, "a cluster has at least one node");
        Paxos { nodes, spec }
    }

    /// Returns the quorum size of each phase.
    pub fn quorums(&self) -> Quorums {
        self.spec.quorums(self.nodes)
    }

    /// Returns the backoff range after `failures` consecutive failed rounds.
    fn backoff_range(&self, failures: u8) -> RangeInclusive<Span> {
        exponential_range(&self.spec.wait, failures.min(DOUBLINGS_MAX))
    }

    /// Returns the range of time that a proposer waits for a quorum after `failures` consecutive
    /// failed rounds.
    fn quorum_timeout(&self, failures: u8) -> RangeInclusive<Span> {
        let doublings =
            if self.spec.proposer_backoff { failures.min(PATIENCE_DOUBLINGS_MAX) } else { 0 };
        exponential_range(&self.spec.timeout, doublings)
    }
}

/// Doubles both ends of a range the given number of times.
fn exponential_range(range: &SpanRange, doublings: u8) -> RangeInclusive<Span> {
    Span(range.0.start().0 << doublings)..=Span(range.0.end().0 << doublings)
}

impl Enumerable for Paxos {}

impl Protocol for Paxos {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Paxos>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let mut state = State::new(me, &disk.copied().unwrap_or_default());
        // The user can switch off the rule that an acceptor stores the ballot of its accepted
        // value, to see what breaks. A restarted acceptor then assumes its promised ballot instead.
        if let Some(accepted) = &mut state.accepted
            && !out.follows(rules::STORE_BALLOT)
        {
            accepted.ballot = state.promised;
        }
        out.note(ProtocolEvent::Role { role: Role::Acceptor, epoch: state.promised.0 });
        state
    }

    fn step(&self, state: &mut State, event: Event<Paxos>, out: &mut Outbox<Paxos>) {
        Step { paxos: self, state, out, unsaved: false }.handle(&event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        *stable = *delta;
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        let proposals = state.decided.into_iter().chain(state.accepted);
        proposals.filter_map(move |proposal| proposal.value_for(key))
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.accepted.and_then(|proposal| proposal.value_for(key)).into_iter()
    }

    /// Returns whether a node may send messages before its preceding disk writes are durable.
    fn sends_before_fsync(&self) -> bool {
        !self.spec.fsync_before_acknowledging
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        state.broken_invariant()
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
            Timer::Round => TimerKind { name: "round timeout", awaits: true },
            Timer::BackOff => TimerKind { name: "back-off", awaits: false },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("back_off", &mut spec.proposer_backoff),
            ("learn_by_quorum", &mut spec.learn_by_quorum),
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

    fn flip(what: Flip<'_, Paxos>, bit: u64) -> bool {
        byzantine::flip_bit(what, bit)
    }
}
