//! The key events of a walkthrough, such as "n2 wins term 3 with 3 votes", as plain data.
//!
//! The `readers` find them in the trace, and `wording::events` has the sentence for each `Fact`.
//!
//! A *walkthrough* is the two to four events that decide the outcome of a fault. A *record* is one
//! event of the trace. An *epoch* is a Raft term, a Paxos ballot, a view or the number of a lease,
//! and a *slot* is a position in a replicated log.

use faultlab_lab::assessment::Evidence;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::names::Name;
use faultlab_sim::{Address, DecisionKind, EventId, Instant, Span};

#[derive(Clone, Debug)]
pub struct KeyEvent {
    /// The record at which the fact became true.
    pub(crate) evidence: Evidence,
    /// When it is shown, which is never before that record.
    pub at: Instant,
    /// The node or client that is the subject of the sentence.
    pub node: Address,
    /// The request, election or other topic whose messages are shown on the way to it.
    pub topic: Topic,
    /// The send records of those messages of the topic that must not be left out.
    pub shown: Vec<EventId>,
    pub fact: Fact,
}

impl KeyEvent {
    pub const fn record(&self) -> EventId {
        self.evidence.record()
    }
}

/// Why the node that became a candidate first did not become the next leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defeat {
    LogBehind,
    SplitVote,
    /// The winner had a higher term or ballot.
    Outbid,
    TooFewVotes,
}

/// What a fault does to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    Dropped,
    Partitioned,
    ReceiverDown,
    ReceiverPaused,
    /// The time from its sending until its receiver handles it.
    Late(Span),
    Altered,
    /// It contradicts the message that its sender sent to `other` in the record `sent`.
    Contradicts {
        other: Address,
        sent: EventId,
    },
}

/// How a node returns to service when its fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryKind {
    Restart,
    /// It restarts, and its disk has been wiped.
    EmptyDisk,
    /// A process pause ends.
    Resumption,
    /// A partition heals.
    Reconnection,
    /// It has been reachable, but slow or lossy.
    Repair,
}

/// What a node has to catch up on when its fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missed {
    /// The log entries that others know to be committed, and it does not.
    Commits { first: u64, last: u64 },
    /// Most replicas have a newer version of some keys.
    Keys,
    /// The primary's data has changed.
    Data,
    /// This participant does not know how a transaction has ended.
    Outcome(Address),
    /// The number of peers that suspect it.
    SuspectedBy(usize),
    /// The trace shows nothing that it has missed.
    Unknown,
}

/// One of the two values of an equivocation, with the correct nodes that it is sent to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    pub(crate) value: Name,
    pub(crate) receivers: Vec<Address>,
}

/// What the node or client of a key event does. Read each variant with `KeyEvent::node` as its
/// subject: "n2 `Commits` slot 7". A plural, such as `KeepLocks`, is about several nodes.
///
/// A list of voters or replicas includes the node itself, if it is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    // Requests, and facts of any protocol.
    /// A local decision of a node, in the words that the rest of the lab uses for it.
    Decision(DecisionKind),
    /// A client's request times out.
    GivesUp {
        after: Span,
    },
    Retries,
    /// `without` has the fault's nodes, if none of them has taken part.
    Served {
        is_write: bool,
        /// Whether that was in time, and without a retry.
        is_unharmed: bool,
        after: Span,
        without: Vec<Address>,
    },
    Rejected,
    Violates(Box<Finding>),

    // The effects of each class of fault.
    /// The fault affects the message that was sent in the record `sent`.
    AffectsMessage {
        sent: EventId,
        from: Address,
        to: Address,
        harm: Harm,
    },
    WaitsForDisk,
    /// Reaches a decision despite the fault. `without` is as in `Served`.
    DecidesAnyway {
        without: Vec<Address>,
    },
    LosesResponse {
        client: Address,
    },
    RecognisesDuplicate,
    DelaysHeartbeat {
        gap: Span,
    },
    Suspects {
        member: Address,
        is_running: bool,
    },
    TrustsAgain {
        member: Address,
    },
    /// The leader's heartbeats still arrive.
    KeepsLeader {
        leader: Address,
    },
    /// Responds to the monitor's health check.
    AnswersPing,
    RaisesAlarm {
        member: Address,
    },
    /// The nodes of a failure domain, such as `zone a`, lose power.
    LosePower {
        domain: String,
        nodes: Vec<Address>,
    },
    /// Crashes because of a bug that several nodes share.
    SharesBug {
        /// The nodes that it has crashed so far.
        nodes: Vec<Address>,
    },
    /// Detects that a message is false, and rejects it.
    RejectsFalseMessage {
        sender: Address,
    },
    /// The nodes outside a failed domain are still a quorum.
    KeepQuorum {
        running: Vec<Address>,
    },
    /// A partitioned leader accepts a write, but reaches no quorum.
    CannotCommit {
        client: Address,
    },
    /// A node that has lost its disk votes for one that lacks a confirmed write.
    VotesWithoutLog {
        candidate: Address,
    },
    /// Is the leader while a stale leader still acts as one.
    HasStaleLeader {
        old: Address,
    },
    FillsQueue,

    // Recovery after a fault ends.
    /// Restarts, resumes or is reconnected.
    Returns {
        how: RecoveryKind,
        missed: Missed,
    },
    /// Has caught up from `source`. `after` is the time since its fault ended.
    HasCaughtUp {
        missed: Missed,
        source: Address,
        after: Span,
    },
    /// One of its messages is delivered again.
    IsReachable {
        by: Address,
    },
    /// Learns the outcome of a transaction that was in doubt.
    EndsDoubt {
        source: Address,
        commits: bool,
    },
    Responds {
        client: Address,
    },

    // Failover, quorums and replicated logs.
    StartsView {
        epoch: u64,
    },
    /// Proposes a block, as the next leader in a rotation.
    TakesTurn,
    /// Times out waiting for the leader's heartbeat.
    MissesLeader {
        leader: Address,
    },
    /// `loser` became a candidate first. `after` is the time since the leader crashed, if it did.
    Elected {
        loser: Option<(Address, Defeat)>,
        epoch: u64,
        after: Option<Span>,
        voters: Vec<Address>,
    },
    /// Wins a Paxos ballot, whose promises report entries up to `last`.
    RecoversLog {
        loser: Option<(Address, Defeat)>,
        epoch: u64,
        promises: usize,
        last: u64,
    },
    Commits {
        slot: u64,
    },
    LacksQuorum {
        running: Vec<Address>,
        needed: usize,
    },
    /// Enough nodes are running, but they cannot reach each other.
    NoSideHasQuorum {
        needed: usize,
    },
    LeavesView,
    /// A Byzantine leader gets the followers `to` to append `value`.
    Replicates {
        slot: u64,
        value: Name,
        to: Vec<Address>,
    },
    /// Commits `value` in a slot in which `peer` has committed another one.
    CommitsOther {
        slot: u64,
        value: Name,
        peer: Address,
        peers_value: Name,
    },

    // Single-decree Paxos.
    /// The nodes restart after the value `chosen` has been chosen.
    Restarts {
        nodes: Vec<Address>,
        chosen: u64,
        is_wiped: bool,
    },
    /// A new ballot chooses `value`. The one that was chosen `before` the fault may differ.
    Chooses {
        value: u64,
        before: u64,
    },

    // Leases.
    /// The lock service lets a lease expire.
    FreesLease {
        holder: Address,
    },
    GetsLease {
        epoch: u64,
    },
    /// Rejects a write with an old fencing token.
    Fences {
        sender: Address,
        epoch: u64,
    },
    AsksForLease {
        lock: Address,
    },

    // The quorum store.
    /// Sends a write to all replicas, of which some are `down`.
    Writes {
        value: u64,
        down: Vec<Address>,
    },
    /// A quorum of `replicas` has stored a write.
    Stores {
        value: u64,
        replicas: Vec<Address>,
    },
    Reads {
        value: u64,
        replicas: Vec<Address>,
    },
    /// Gives a new value a lower timestamp than an `older` one has.
    StampsEarlier {
        value: u64,
        older: u64,
    },
    /// A write is acknowledged, but not stored.
    Discards {
        value: u64,
    },
    /// A read returns `older`, although `value` was written later.
    ReadsOlder {
        value: u64,
        older: u64,
    },

    // Byzantine agreement.
    /// Sends conflicting messages. `vote` is the name of the message, unless that is a proposal.
    Equivocates {
        vote: Option<&'static str>,
        sides: [Side; 2],
    },
    /// Gets a vote from `peer` that is not for the `expected` value.
    SeesOtherVote {
        expected: Name,
        peer: Address,
        peers_value: Name,
    },
    /// Decides a value on a quorum of matching votes. `vote` is the name of their message.
    CountsQuorum {
        vote: &'static str,
        value: Name,
        voters: Vec<Address>,
    },
    /// Collects a quorum of votes for `value`, which the conflicting proposal `rival` lacks.
    Certifies {
        value: Name,
        voters: Vec<Address>,
        rival: Name,
    },
    Decides {
        value: Name,
        nodes: Vec<Address>,
    },
    /// Obtains conflicting signatures from the `culprits`.
    Proves {
        culprits: Vec<Address>,
    },
    /// Learns of a quorum for another value than it was sent, and decides that value too.
    CatchesUp,
    /// The commander of the Byzantine generals gives an order.
    Orders {
        order: Name,
    },
    /// A lieutenant counts the orders that it has received, and obeys the majority.
    CountsOrders {
        attack: usize,
        retreat: usize,
    },

    // Atomic commit.
    /// The coordinator decides, but a participant crashes before it learns that.
    DecidesWithout {
        commits: bool,
        crashed: Address,
    },
    /// Restarts, and finds its vote on disk.
    FindsVote,
    LearnsOutcome {
        commits: bool,
    },
    AllVoteYes {
        coordinator: Address,
    },
    AsksPeers,
    AllInDoubt {
        coordinator: Address,
    },
    KeepLocks {
        nodes: Vec<Address>,
        after: Span,
    },
    /// Decides without the coordinator, by the termination protocol.
    Terminates {
        commits: bool,
    },
    Unlock {
        nodes: Vec<Address>,
        commits: bool,
    },
    LosesPreCommits,
    CommitsWithoutAcks,

    // Gossip.
    StartsRumour {
        key: u64,
    },
    /// Sends an update to a crashed node.
    WastesRumour {
        to: Address,
    },
    /// All running nodes have an update or, if it `is_replaced`, a newer version.
    ReachesAll {
        nodes: usize,
        is_replaced: bool,
    },
    Forges {
        key: u64,
        to: Address,
    },
    PassesForgery {
        to: Address,
    },
    ForgeryReaches {
        nodes: usize,
    },
    StoresCorrupt {
        key: u64,
        from: Address,
    },
    PassesCorrupt {
        to: Address,
    },
    /// The most nodes that hold a corrupt copy of one update at the same time.
    CorruptionPeaks {
        nodes: usize,
        /// Whether all corrupt copies up to then have had the same value.
        is_one_value: bool,
    },

    // Failure detectors.
    /// A SWIM probe fails, even through `helpers` other members.
    GetsNoAck {
        member: Address,
        helpers: usize,
    },
    SuspicionSpreads {
        member: Address,
        nodes: usize,
    },
    Refutes {
        incarnation: u64,
    },
    /// No member suspects this one any more.
    Cleared {
        member: Address,
    },
    /// Declares a paused member dead.
    Evicts {
        member: Address,
        after: Span,
    },
    MissesHeartbeat {
        member: Address,
    },
    /// Phi, the detector's level of suspicion, passes its threshold `after` the crash.
    PhiExceeded {
        member: Address,
        after: Span,
    },
    AllSuspect {
        member: Address,
        nodes: usize,
    },
    DropsRequest {
        client: Address,
    },
    HearsHeartbeat {
        member: Address,
    },
    /// A client's request times out, and no peer suspects the faulty member.
    GivesUpUnnoticed {
        member: Address,
    },

    // Facts that only a comparison of two runs shows.
    /// Decides `value`, although `peer` has decided another one.
    DecidesOther {
        value: Name,
        peer: Address,
        peers_value: Name,
    },
    Agree {
        nodes: Vec<Address>,
        byzantine: Address,
    },
    /// Neither of two conflicting proposals is decided in their round.
    DecideNeither {
        byzantine: Address,
    },
    ReadsNew {
        value: u64,
    },
    StaysLeader {
        leader: Address,
    },
    IsNotEvicted {
        member: Address,
    },
}
