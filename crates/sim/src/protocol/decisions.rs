//! The decisions that protocols record where they make them, each with its reason.
//!
//! A *decision* is a turning point in a handler, such as refusing a vote or stepping down. It goes
//! into the trace, so that the UI can explain it, and does not change the run.
//!
//! An *epoch* is a term, ballot or view. In the comments on variants, "this node", "this key" and
//! the like mean the value that the variant holds.

use crate::Instant;
use crate::address::Address;

/// A decision of a node or client. Its trace record can be described like any other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Decision {
    pub kind: DecisionKind,
    /// The client and serial number of the request that it concerns, if there is only one.
    pub request: Option<(Address, u32)>,
}

/// A set of nodes, of which only the first few are known by name. This keeps trace records small.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Peers {
    /// Node numbers, padded with 0.
    first: [u16; 3],
    pub has_more: bool,
}

impl Peers {
    pub fn of(nodes: impl IntoIterator<Item = u16>) -> Peers {
        let mut nodes = nodes.into_iter().fuse();
        let first = std::array::from_fn(|_| nodes.next().unwrap_or(0));
        Peers { first, has_more: nodes.next().is_some() }
    }

    pub fn named(self) -> impl Iterator<Item = Address> {
        self.first.into_iter().filter(|node| *node > 0).map(Address::Node)
    }
}

/// Byzantine generals: the orders among which a lieutenant takes the majority. A missing order
/// counts as retreat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OrderTally {
    pub attacks: u16,
    pub retreats: u16,
}

/// What a timeout was waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Awaited {
    /// Any message from the leader.
    Leader,
    Votes,
    /// Like `Votes`, in a pre-vote, which keeps the node from raising its term.
    PreVotes,
    Promises,
    Acceptances,
    /// The participants' votes on a transaction.
    TransactionVotes,
    PreCommitAcks,
    /// The replies that complete a read or write quorum.
    Replies,
    /// The execution of a request that the primary should have ordered.
    Execution,
    NewView,
    /// A decision in the view that the peer leads.
    View,
    Proposal,
    /// A quorum of precommits for one block, in the round of the peer's proposal.
    Precommits,
    /// The ack to a failure detector's probe.
    Ack,
    /// A suspect's proof that it is alive.
    Refutation,
    Heartbeat,
    LeaseRenewal,
}

/// Why a node refuses its vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Refusal {
    /// The candidate's term is out of date.
    OldEpoch,
    VotedFor(Address),
    /// The candidate's log is less up to date than the node's.
    LogBehind,
    /// The node still has a leader.
    LeaderAlive,
}

/// What was decided, and why. `lab::text::decisions` has the sentence for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DecisionKind {
    /// A node has waited too long for something from these peers.
    TimesOut(Awaited, Peers),
    /// A node recognises a request, and does not execute it again.
    IgnoresDuplicate,
    /// A write takes effect at a node that has applied it before.
    AppliesAgain,
    /// A queue sends a message to a consumer in `call`. All calls of one delivery have the same
    /// `job`.
    Delivers { enqueued: Instant, message: u32, job: u32, call: u32 },
    /// A consumer has processed what a queue sent it in `call`.
    Processes { queue: Address, call: u32 },
    /// A client has too few matching replies when its attempt times out.
    TooFewReplies { is_broadcast: bool },

    // Elections and log replication.
    /// A node refuses to vote for this candidate.
    RefusesVote(Address, Refusal),
    /// A candidate is asked for its vote by another candidate of the same epoch.
    SplitsVote(Address),
    /// A leader has not heard from a majority.
    LosesQuorum,
    /// A leader learns of a higher epoch from this node.
    StepsDown(Address),
    /// A node rejects a message from this leader, whose epoch is out of date.
    RejectsStaleLeader(Address),
    /// A follower discards the log entries `first..=last`, which conflict with those of `leader`.
    Discards { first: u64, last: u64, leader: Address, was_committed: bool },
    /// An entry of an earlier term has reached a majority. `commits` says whether the leader
    /// commits it for that reason alone, which Raft forbids.
    CountsOldEntry { commits: bool },
    /// A node outside the initial configuration starts an election as the only member.
    FoundsCluster,
    /// A leader serves a read without asking the others.
    ReadsLocally { has_lease: bool },

    // Paxos.
    /// A proposer learns that this node has started a higher ballot.
    Preempted(Address),
    /// An acceptor gets a ballot from this node that is lower than its promise.
    LowBallot { proposer: Address, accepts: bool },
    /// A proposer picks `value`, which `acceptor` reported, instead of `own_value`. `acceptor` is
    /// `None` if the proposer no longer knows which one it was.
    Adopts {
        value: u64,
        own_value: Option<u64>,
        acceptor: Option<Address>,
        /// Whether the promises are known to have reported another value too.
        has_rival: bool,
    },
    /// A proposer picks its own value, and `ignores` says whether a promise carried another.
    ProposesOwn { value: u64, ignores: bool },
    /// A learner takes the value that this acceptor reports as chosen, without a quorum.
    LearnsWithoutQuorum(Address),
    /// A new leader's promises report no entry after this one.
    RecoversLog { last: u64 },

    // Primary-backup and quorum stores.
    /// A node's lease expires before it is renewed, so the node steps down.
    LeaseExpires,
    /// A new primary starts with its own data, without asking the other replicas.
    SkipsCatchUp,
    /// A write is acknowledged before a majority has confirmed it.
    AcknowledgesEarly,
    /// A replica whose data is from `data_epoch` accepts a write from a stale `primary`, which is
    /// still in `primary_epoch`.
    AcceptsStalePrimary { primary: Address, primary_epoch: u64, data_epoch: u64 },
    /// A coordinator responds with too few replies (a sloppy quorum).
    SloppyAnswer { is_write: bool },
    /// A read returns a value that some replicas of its quorum do not have yet.
    ReadsUnsettled,
    /// A read gets different values from its quorum.
    PicksNewest { value: u64, other: u64 },

    // Atomic commit.
    /// A participant votes NO, because this key is locked.
    KeyLocked(u64),
    /// A read waits, because an undecided transaction has locked this key.
    ReadWaitsForLock(u64),
    /// A prepared participant has no decision from this coordinator, and keeps its lock.
    StaysInDoubt(Address),
    /// A participant commits without a decision from this coordinator.
    DecidesHeuristically(Address),
    /// A coordinator has no record of a commit, and tells this participant to abort.
    PresumesAbort(Address),
    /// A participant starts the termination protocol, because this coordinator has not decided.
    StartsTermination(Address),
    /// A participant decides without the coordinator. It commits if it knows of a pre-commit.
    Terminates { commit: bool },

    // Byzantine agreement.
    /// A backup gets a request for which no proposal of this primary has arrived.
    ForwardsRequest(Address),
    /// A replica gets a vote from this node for another request than the primary proposed.
    SeesConflictingVote(Address),
    /// A validator locks on a block for which a quorum has voted.
    Locks,
    /// A validator is locked on another block, and refuses this node's proposal.
    KeepsLock(Address),
    /// A lieutenant retreats. The `silent` generals sent nothing, and the `opposed` said retreat.
    Retreats { silent: Peers, opposed: Peers, tally: OrderTally },
    /// A lieutenant attacks.
    Attacks(OrderTally),
    /// This commander has signed two different orders.
    SeesTwoOrders(Address),

    // Failure detectors, gossip and caches.
    /// A phi accrual failure detector's suspicion of this node exceeds the threshold.
    PhiExceeded(Address),
    /// A node stops spreading the rumour about this key.
    DropsRumour(u64),
    /// A node keeps no record of having deleted this key.
    ForgetsDelete { key: u64, had_tombstone: bool },
    /// A service's cache entry has expired, so it must call its dependency.
    CacheExpires,
}

impl DecisionKind {
    pub fn timeout(awaited: Awaited, peer: Address) -> DecisionKind {
        DecisionKind::TimesOut(awaited, Peers::of(peer.node()))
    }

    /// Returns the other node that the decision is about, or the first if there are several.
    pub fn peer(self) -> Option<Address> {
        use DecisionKind as D;
        match self {
            D::TimesOut(_, peers) => peers.named().next(),
            D::RefusesVote(peer, _)
            | D::SplitsVote(peer)
            | D::StepsDown(peer)
            | D::Preempted(peer)
            | D::AcceptsStalePrimary { primary: peer, .. }
            | D::StaysInDoubt(peer)
            | D::ForwardsRequest(peer)
            | D::PhiExceeded(peer) => Some(peer),
            _ => None,
        }
    }

    /// Returns whether the oracles (property checkers) need this decision to detect that a write or
    /// a queued message was processed twice.
    pub const fn shows_work(self) -> bool {
        matches!(self, Self::AppliesAgain | Self::Delivers { .. } | Self::Processes { .. })
    }

    /// Returns whether a healthy cluster makes this decision all the time.
    pub const fn is_routine(self) -> bool {
        use DecisionKind as D;
        matches!(
            self,
            D::IgnoresDuplicate
                | D::ReadsLocally { .. }
                | D::AcknowledgesEarly
                | D::ReadsUnsettled
                | D::ReadWaitsForLock(_)
                | D::Locks
                | D::PicksNewest { .. }
                | D::Attacks(_)
                | D::Delivers { .. }
                | D::Processes { .. }
                | D::DropsRumour(_)
                | D::CacheExpires
        )
    }
}
