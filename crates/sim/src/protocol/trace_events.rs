//! The events that a protocol reports to the trace, and the roles and log entries that they refer
//! to.
//!
//! The *trace* is the run's event log. The UI displays these events, and the *oracles* check
//! guarantees against them, such as that no two nodes decide different entries at one index.

use std::sync::Arc;

use super::service_events::InstanceEvent;
use crate::address::Address;
use crate::client::{CallId, Op};
use crate::rng::mix;

/// A node's role in its protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// Follows a leader, or waits for one.
    #[default]
    Follower,
    /// Checks whether it could win an election, without starting a new term (`PreVote`).
    PreCandidate,
    /// Requests votes in an election.
    Candidate,
    /// The elected leader.
    Leader,
    /// A peer in a leaderless protocol: gossip, membership, quorum stores and failure detectors.
    Member,
    /// Gossip: is not spreading any update.
    Listener,
    /// Gossip: is still spreading an update.
    Spreader,
    /// Paxos: sends Prepare and Accept requests. Tendermint: proposes the round's block.
    Proposer,
    /// Paxos: responds to Prepare and Accept requests.
    Acceptor,
    /// The replica that orders the requests in its view, and the only one that accepts writes.
    Primary,
    /// A replica that follows the primary.
    Backup,
    /// Atomic commit: coordinates a transaction. Byzantine generals: is the commander.
    Coordinator,
    /// Atomic commit: votes on a transaction. Byzantine generals: is a lieutenant.
    Participant,
    /// Votes on proposals, and takes turns as the proposer.
    Validator,
}

impl Role {
    /// Returns the role's display name.
    pub const fn name(self) -> &'static str {
        match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
            Role::Member => "member",
            Role::Listener => "listener",
            Role::Spreader => "spreader",
            Role::Proposer => "proposer",
            Role::Acceptor => "acceptor",
            Role::Primary => "primary",
            Role::Backup => "backup",
            Role::Coordinator => "coordinator",
            Role::Participant => "participant",
            Role::Validator => "validator",
        }
    }

    /// Returns whether at most one node should have this role at a time.
    pub const fn is_leader_or_primary(self) -> bool {
        matches!(self, Role::Leader | Role::Primary)
    }

    /// Returns whether this is a leading role, and thus the target of a fault on "the leader".
    pub const fn is_leading(self) -> bool {
        matches!(self, Role::Leader | Role::Proposer | Role::Primary | Role::Coordinator)
    }
}

/// A replicated log entry, reduced to what oracles need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot {
    /// The epoch (term, ballot or view) in which the entry was proposed.
    pub epoch: u64,
    /// The ID of the client request in this log entry, encoded by `CallId::key`, or 0 for a no-op.
    pub value: u64,
    /// A hash of the agreed content: the operation, or the whole block that contains it. 0 for a
    /// no-op.
    ///
    /// The request ID alone is not enough, because a bit flip or a Byzantine node can attach
    /// different content to the same ID.
    pub content: u64,
}

impl Slot {
    /// Creates a no-op entry.
    pub const fn no_op(epoch: u64) -> Slot {
        Slot { epoch, value: 0, content: 0 }
    }

    /// Creates an entry for a request and its operation.
    pub const fn of(epoch: u64, call: CallId, op: Op) -> Slot {
        Slot { epoch, value: call.key(), content: Slot::content_of(op) }
    }

    /// Returns the `CallId::key` of the entry's request, or `None` for an entry without one.
    pub const fn request_key(&self) -> Option<u64> {
        if self.value == 0 { None } else { Some(self.value) }
    }

    /// Returns the hash of an operation.
    pub const fn content_of(op: Op) -> u64 {
        // The bit below the key tells a read (0) from a write (1).
        match op {
            Op::Read { key } => mix(key << 1),
            Op::Write { key, value } => mix(value ^ mix(key << 1 | 1)),
        }
    }

    /// Returns whether both entries have the same request and content, ignoring their epochs.
    pub const fn holds_same(&self, other: &Slot) -> bool {
        self.value == other.value && self.content == other.content
    }
}

/// A replica's versioned value for one key, in a store that orders versions instead of agreeing on
/// a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoredVersion {
    /// The key that is stored.
    pub key: u64,
    /// The value's version: a timestamp and the address that assigned it. The highest version wins.
    pub version: (u64, Address),
    /// The stored value.
    pub value: u64,
}

/// The reason given in an `Impaired` event when operators are locked out because their tools depend
/// on a failed service.
pub const LOCKED_OUT: &str = "their tools need what is broken: they are locked out";

/// A structured event that a node reports to the trace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProtocolEvent {
    /// The node took a role in an epoch.
    Role {
        /// The new role.
        role: Role,
        /// Term, ballot or view.
        epoch: u64,
    },
    /// The node voted in an election.
    Voted {
        /// The epoch of the election.
        epoch: u64,
        /// The candidate voted for.
        candidate: Address,
    },
    /// The node appended an entry to its log.
    Appended {
        /// The entry's log index, starting at 1.
        slot: u64,
        /// The appended entry.
        entry: Slot,
    },
    /// The node removed a suffix of its log.
    Truncated {
        /// The log index of the first removed entry.
        from: u64,
    },
    /// The node restored this log from disk. It starts at log index 1.
    Restored(Arc<[Slot]>),
    /// The node knows that a quorum accepted this entry at its log index, so no other entry can be
    /// accepted there in the same epoch (a prepared certificate, Castro and Liskov 1999, §4.2).
    Prepared {
        /// The prepared entry's log index, starting at 1.
        slot: u64,
        /// The prepared entry.
        entry: Slot,
    },
    /// The node learned that an entry is decided (committed).
    Decided {
        /// The decided entry's log index, starting at 1.
        slot: u64,
        /// The decided entry.
        entry: Slot,
    },
    /// The node replaced its stored value of a key with this version.
    ValueStored(StoredVersion),
    /// Gossip: the node received this version, but already has a newer one.
    Superseded(StoredVersion),
    /// The node reports the versioned values that it holds, either after restoring them from disk
    /// or when it takes over in a failover.
    Found(Arc<[StoredVersion]>),
    /// The node suspects that another has failed.
    Suspects(Address),
    /// The node no longer suspects another.
    Trusts(Address),
    /// The node declared another dead and removed it from its membership.
    DeclaredDead(Address),
    /// The coordinator began a transaction and requested the participants' votes.
    TransactionBegan {
        /// The transaction ID, which is the ID of the client request attempt that started it.
        transaction: CallId,
        /// Number of participants that must vote.
        participants: u16,
    },
    /// A participant voted on a transaction, or restarted with a YES vote on disk. After YES, it is
    /// in doubt until it learns the outcome.
    TransactionVoted {
        /// The transaction ID.
        transaction: CallId,
        /// Whether the vote is YES.
        yes: bool,
    },
    /// The node decided or learned a transaction's outcome.
    TransactionEnded {
        /// The transaction ID.
        transaction: CallId,
        /// `true` for commit, `false` for abort.
        commit: bool,
    },
    /// Primary-backup: the node stored new data, either its own as primary or data that the primary
    /// sent.
    Stored {
        /// The epoch of the primary that produced the state.
        epoch: u64,
    },
    /// A fault-tolerance mechanism, such as `term check`, contained an error.
    Contained {
        /// Name of the fault-tolerance mechanism that contained the error, such as `checksum`.
        by: &'static str,
        /// The sender of the message that the mechanism rejected or otherwise neutralized.
        from: Address,
    },
    /// The node has signed messages which prove that another node is Byzantine.
    Accuses {
        /// The Byzantine node that signed the incriminating messages.
        culprit: Address,
        /// The block height or log slot that the incriminating messages refer to.
        slot: u64,
        /// The kind of misbehavior, such as `two votes of one round`.
        proof: &'static str,
    },
    /// The node's queue is full.
    Overloaded {
        /// Number of requests and messages waiting in the queue.
        waiting: u64,
    },
    /// The node's connection pool for a dependency is exhausted.
    PoolExhausted {
        /// Number of connections in use. The pool is exhausted, so this equals its size.
        connections: u64,
        /// Number of calls waiting for a connection.
        waiting: u64,
    },
    /// The queue overload or connection pool exhaustion has cleared.
    OverloadCleared,
    /// The node keeps running in a degraded state.
    Impaired {
        /// The kind of degradation, such as a cold cache.
        by: &'static str,
    },
    /// The node recovered from a degradation.
    Recovered {
        /// The kind of degradation that ended.
        by: &'static str,
    },
    /// Operators completed a repair, which heals all active faults except software bugs. Occurs
    /// only in service graphs.
    Repairs,
    /// A service instance was added, removed or restarted.
    Instance(InstanceEvent),
    /// Any other event to show to the user, with a label and two numbers.
    Other(&'static str, [u64; 2]),
}
