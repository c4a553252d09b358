//! Persistent and volatile state of a Raft node, grouped by role (figure 2).
//!
//! `Stable` is what a node has on its disk, and a `Delta` is one write to it. `State` is what the
//! node has in memory. The *trace* is the simulator's record of the run, from which the invariant
//! checks and the UI learn what each node did.

use std::collections::{BTreeSet, VecDeque};

use faultlab_sim::{Address, CallId, Instant, Role, WriteId};

use super::log::{Entries, Entry, Log};
use super::message::LogEnd;
use crate::protocols::common::defer_until_durable::DeferredEvents;
use crate::protocols::common::kv_store::Store;
use crate::protocols::common::vote_set::Voters;

/// Persistent state of a node (figure 2).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// The latest term that the node has seen, initially 0.
    pub term: u64,
    /// The candidate that the node voted for in `term`, if any.
    pub vote: Option<Address>,
    pub log: Log,
}

impl Stable {
    /// Creates persistent state whose log holds only no-op entries, with the terms listed in
    /// `terms`. The node's current term is `term`, or the last entry's term if that is higher.
    pub fn with_terms(term: u64, terms: impl IntoIterator<Item = u64>) -> Stable {
        let mut log = Log::default();
        for entry_term in terms {
            log.push(Entry::no_op(entry_term));
        }
        Stable { term: term.max(log.last_term()), vote: None, log }
    }
}

/// A write to persistent state. The term and vote are small, so every write carries them.
#[derive(Clone, Debug)]
pub struct Delta {
    /// Current term.
    pub(crate) term: u64,
    /// The candidate that the node voted for in `term`, if any.
    pub(crate) vote: Option<Address>,
    /// If set, log entries after this index are removed before `entries` is appended.
    pub(crate) truncate_after: Option<u64>,
    /// Entries to append, after any truncation.
    pub(crate) entries: Entries,
}

impl Delta {
    /// Applies the write to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        stable.term = self.term;
        stable.vote = self.vote;
        if let Some(last) = self.truncate_after {
            stable.log.truncate(last);
        }
        stable.log.extend(&self.entries);
    }
}

/// The leader's replication state for one follower (figure 2, volatile state on leaders).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Peer {
    /// Index of the next entry to send (`nextIndex`). The leader advances it without waiting for an
    /// ack, so that sends can be pipelined.
    pub next: u64,
    /// Highest index known to match the leader's log (`matchIndex`).
    pub matched: u64,
    /// The latest heartbeat round that the follower has acknowledged.
    pub round: u64,
    /// Estimated number of non-empty `AppendEntries` messages that the follower has not yet
    /// acknowledged.
    pub unanswered: u16,
    /// Whether the leader is searching for the point where the logs diverge. Pipelining is off
    /// while it does.
    pub probing: bool,
    /// Whether the follower has responded since the last quorum check.
    pub is_recently_active: bool,
    /// Whether the node has replied since the last heartbeat. Only membership changes reset this.
    pub(super) has_replied: bool,
}

/// A read that is waiting for the leader to confirm its leadership (Raft dissertation §6.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct WaitingRead {
    /// ID of the client's read request.
    pub call: CallId,
    pub key: u64,
    /// The read index: the commit index that must be reached before the read is served.
    pub index: u64,
    /// The heartbeat round that a majority must acknowledge before this read is served.
    pub round: u64,
}

/// Volatile state of a node, lost on a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's ID.
    pub(crate) me: u16,

    // In-memory copy of the state that is on disk or being written to it.
    /// The latest term that the node has seen.
    pub term: u64,
    /// The candidate that the node voted for in `term`, if any.
    pub vote: Option<u16>,
    pub log: Log,
    /// Highest log index that is durable.
    pub synced: u64,
    /// Disk writes in progress. Each is paired with the highest log index that will be durable once
    /// it completes.
    pub(crate) saves: VecDeque<(WriteId, u64)>,

    // Volatile state that a node keeps in every role.
    /// Whether this node is a follower, pre-candidate, candidate or leader.
    pub role: Role,
    /// The role last reported to the trace. It equals `role`, except that a follower outside the
    /// voting membership is reported as `Listener`.
    pub(crate) reported_role: Role,
    /// The commit index. Entries are applied as soon as they commit, so this is also the paper's
    /// `lastApplied`.
    pub commit: u64,
    /// The key-value store to which committed entries are applied.
    pub store: Store,
    /// The leader of the current term, if known.
    pub leader: Option<u16>,
    /// Time of the last message from the current leader, on the local clock. A non-voter discards
    /// it when its election timer expires.
    pub(crate) last_leader_contact: Instant,
    /// Former leaders that this node suspects: its election timer expired while they led, and it
    /// has not heard from them since.
    pub(crate) suspected: BTreeSet<Address>,

    /// Trace events for this node's votes, held back until each vote is durable.
    pub(crate) deferred_events: DeferredEvents,

    // Candidate state.
    /// Nodes that granted their vote or pre-vote.
    pub(crate) voters: Voters,
    /// ID of the disk write that records the candidate's vote for itself. That vote counts only
    /// once the write completes.
    pub(crate) own_vote: WriteId,

    // Leader state.
    /// The leader's replication state for each node, indexed by node ID - 1. Empty unless this node
    /// is the leader.
    pub(crate) peers: Vec<Peer>,
    /// Index of the first log entry of this leader's term.
    pub(crate) term_start: u64,
    /// Number of the latest heartbeat round that this leader has started.
    pub round: u64,
    /// Pending reads, oldest first.
    pub(crate) reads: VecDeque<WaitingRead>,
    /// Whether the `CheckQuorum` timer is armed.
    pub(crate) is_check_quorum_armed: bool,
    /// Whether the leader can stop replicating to the nodes that the latest membership change
    /// removed. This is set once the change is committed and those nodes have been sent a last
    /// heartbeat.
    pub(crate) settled: bool,
}

impl State {
    /// Creates the state of a node that boots with `stable` on its disk.
    pub(crate) fn new(me: u16, stable: Stable) -> State {
        State {
            me,
            term: stable.term,
            vote: stable.vote.and_then(Address::node),
            synced: stable.log.last_index(),
            log: stable.log,
            saves: VecDeque::new(),
            role: Role::Follower,
            reported_role: Role::Follower,
            commit: 0,
            store: Store::default(),
            leader: None,
            last_leader_contact: Instant::ZERO,
            suspected: BTreeSet::new(),
            deferred_events: DeferredEvents::default(),
            voters: Voters::default(),
            own_vote: WriteId::default(),
            peers: Vec::new(),
            term_start: 0,
            round: 0,
            reads: VecDeque::new(),
            is_check_quorum_armed: false,
            settled: true,
        }
    }

    /// Returns the term and index of the last log entry.
    pub(crate) fn log_end(&self) -> LogEnd {
        LogEnd { term: self.log.last_term(), index: self.log.last_index() }
    }

    /// Returns the address of the known leader.
    pub(crate) fn leader_address(&self) -> Option<Address> {
        self.leader.map(Address::Node)
    }

    /// Returns the leader's replication state for a node.
    pub(super) fn peer(&self, node: u16) -> &Peer {
        &self.peers[usize::from(node) - 1]
    }

    pub(super) fn peer_mut(&mut self, node: u16) -> &mut Peer {
        &mut self.peers[usize::from(node) - 1]
    }

    pub(super) const fn set_reported_role(&mut self, role: Role) {
        self.reported_role = role;
    }

    /// Returns whether the leader still replicates to the nodes that the latest membership change
    /// removed.
    pub(super) const fn replicates_to_removed(&self) -> bool {
        !self.settled
    }

    pub(super) const fn set_replicates_to_removed(&mut self, replicates: bool) {
        self.settled = !replicates;
    }

    /// Returns the first invariant that this state violates.
    pub(super) fn broken_invariant(&self) -> Option<&'static str> {
        let leads = self.role == Role::Leader;
        let last = self.log.last_index();
        let has_campaigned = leads || self.role == Role::Candidate;
        let invariants = [
            (
                "no peer has acknowledged a round that the leader has not sent",
                self.peers.iter().all(|peer| peer.round <= self.round),
            ),
            (
                "no peer has acknowledged an entry that the leader lacks",
                self.peers.iter().all(|peer| peer.matched <= last),
            ),
            ("committed and synced entries are in the log", self.commit.max(self.synced) <= last),
            ("no entry is from a later term", self.log.last_term() <= self.term),
            (
                "a candidate or leader has voted for itself",
                !has_campaigned || self.vote == Some(self.me),
            ),
            ("only a leader holds reads", leads || self.reads.is_empty()),
            (
                "the oldest read waits for a round that has been sent",
                self.reads.front().is_none_or(|read| read.round <= self.round),
            ),
        ];
        invariants.into_iter().find(|(_, holds)| !holds).map(|(statement, _)| statement)
    }
}
