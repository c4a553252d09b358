//! Persistent and volatile state of a Paxos node, grouped by role.

use faultlab_sim::{CallId, Op, WriteId};

use super::message::{Proposal, Value};
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;

/// Persistent acceptor state (§2.5). The proposer role needs no state of its own on disk: a node
/// promises each of its own ballots before using it, so `promised` also prevents ballot reuse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// Highest ballot promised.
    pub promised: Ballot,
    /// Most recently accepted proposal.
    pub accepted: Option<Proposal>,
}

/// A write to persistent state. The state is small, so every write carries all of it.
pub type Delta = Stable;

/// The phase that a proposer's round has reached, with the responses collected so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// Phase 1: collecting promises.
    Prepare {
        /// Acceptors that have promised.
        promises: Voters,
        /// Highest-numbered proposal reported in the promises.
        highest: Option<Proposal>,
    },
    /// Phase 2: collecting acceptances.
    Accept {
        /// The value that this round proposes.
        value: Value,
        /// Acceptors that have accepted.
        accepted: Voters,
        /// ID of the disk write that persists this node's own acceptance, which counts towards the
        /// quorum only once it is durable.
        own: WriteId,
    },
}

/// A proposer's round in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Round {
    /// Ballot number of the round.
    pub ballot: Ballot,
    /// Whether the round is collecting promises or acceptances, and those received so far.
    pub phase: Phase,
}

/// A client request that is waiting for the decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Waiting {
    /// Request ID, with the latest attempt number.
    pub call: CallId,
    /// The read or write that the client requested.
    pub op: Op,
    /// Whether the request arrived before the current round sent its `Prepare`. If the round finds
    /// that no value was chosen, only reads with this flag get the response "no value". For a read
    /// that arrived later, that finding may already be stale.
    pub before_round: bool,
}

/// Volatile state of a node, lost on a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's ID.
    pub(crate) me: u16,

    // Acceptor state: persisted, or being written.
    /// Highest ballot promised.
    pub promised: Ballot,
    /// Most recently accepted proposal.
    pub accepted: Option<Proposal>,

    // Proposer state.
    /// Highest ballot seen.
    pub(crate) highest_ballot: Ballot,
    /// The round in progress, if any.
    pub(crate) round: Option<Round>,
    /// Whether the proposer is backing off before a retry.
    pub(crate) backing_off: bool,
    /// Number of consecutive failed rounds, which determines how often the backoff is doubled.
    /// Capped at `DOUBLINGS_MAX`.
    pub(crate) failures: u8,

    // Learner state.
    /// The chosen proposal, if known.
    pub decided: Option<Proposal>,

    // Client requests that are waiting for the decision.
    /// Pending requests, oldest first.
    pub(crate) waiting: Vec<Waiting>,
}

impl State {
    /// Creates the state of a node that boots with `stable` on its disk.
    pub(crate) fn new(me: u16, stable: &Stable) -> State {
        State {
            me,
            promised: stable.promised,
            accepted: stable.accepted,
            highest_ballot: stable.promised,
            round: None,
            backing_off: false,
            failures: 0,
            decided: None,
            waiting: Vec::new(),
        }
    }

    /// Raises the highest ballot seen, if `ballot` is higher.
    pub(super) fn observe_ballot(&mut self, ballot: Ballot) {
        self.highest_ballot = self.highest_ballot.max(ballot);
    }

    /// Returns this node's lowest ballot above all that it has seen, unless ballots are exhausted.
    pub(super) fn next_ballot(&self, nodes: u16) -> Option<Ballot> {
        self.highest_ballot.max(self.promised).next(self.me, nodes)
    }

    /// Returns the first invariant that this state violates.
    pub(super) fn broken_invariant(&self) -> Option<&'static str> {
        let is_proposing = self.round.is_some() || self.backing_off;
        let invariants = [
            (
                "the accepted ballot has been promised",
                self.accepted.is_none_or(|accepted| accepted.ballot <= self.promised),
            ),
            (
                "a proposer has promised its own ballot and no higher one",
                self.round.as_ref().is_none_or(|round| round.ballot == self.promised),
            ),
            ("no round runs during a backoff", self.round.is_none() || !self.backing_off),
            (
                "a node proposes exactly while requests wait",
                is_proposing != self.waiting.is_empty(),
            ),
            ("no request waits after the decision", self.decided.is_none() || !is_proposing),
        ];
        invariants.into_iter().find(|(_, holds)| !holds).map(|(statement, _)| statement)
    }
}
