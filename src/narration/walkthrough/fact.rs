//! What a key event says.

use crate::lab::assessment::Evidence;
use crate::narration::shots::Topic;
use crate::oracles::Finding;
use crate::sim::names::Name;
use crate::sim::{Address, DecisionKind, EventId, Instant, Span};

#[derive(Clone, Debug)]
pub(crate) struct KeyEvent {
    /// The record with which the fact has become true.
    pub evidence: Evidence,
    /// When it is told, which is never before that record.
    pub at: Instant,
    pub who: Address,
    /// What the stage follows on the way to it.
    pub topic: Topic,
    /// The sending of the topic's messages that the stage must not leave out.
    pub shown: Vec<EventId>,
    pub fact: Fact,
}

impl KeyEvent {
    pub const fn record(&self) -> EventId {
        self.evidence.record()
    }
}

/// Why the node that stood for election first did not become the next leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Defeat {
    LogBehind,
    SplitVote,
    /// The winner stood in a higher term or ballot.
    Outbid,
    TooFewVotes,
}

/// What a fault does to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    Dropped,
    Partitioned,
    ReceiverDown,
    ReceiverPaused,
    /// The time from its sending until its receiver handles it.
    Late(Span),
    Altered,
    /// It contradicts what its sender has told another node, in the message that `sent` is the sending of.
    Contradicts {
        other: Address,
        sent: EventId,
    },
}

/// How a node comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comeback {
    Restart,
    EmptyDisk,
    Resumption,
    Reconnection,
    /// It has been reachable, but slow or lossy.
    Repair,
}

/// What a node has to make up for when it comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missed {
    /// The log entries that others know to be committed, and it does not.
    Commits {
        first: u64,
        last: u64,
    },
    /// Most replicas have a newer version of some keys.
    Keys,
    /// The primary's data has changed.
    Data,
    /// This participant does not know how a transaction has ended.
    Outcome(Address),
    /// The number of peers that suspect it.
    Trust(usize),
    Unknown,
}

/// What a node or client does. A list of voters or replicas includes the node itself, if it is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fact {
    /// A decision whose usual sentence says enough.
    Decision(DecisionKind),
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

    /// The fault hits a message, which `sent` is the sending of.
    Hit {
        sent: EventId,
        from: Address,
        to: Address,
        harm: Harm,
    },
    WaitsForDisk,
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
    KeepsLeader {
        leader: Address,
    },
    AnswersPing,
    RaisesAlarm {
        member: Address,
    },
    /// The nodes of a failure domain, such as `zone a`, lose power.
    LosePower {
        domain: String,
        nodes: Vec<Address>,
    },
    SharesBug {
        /// The nodes that it has crashed so far.
        nodes: Vec<Address>,
    },
    SeesThrough {
        sender: Address,
    },
    KeepQuorum {
        running: Vec<Address>,
    },
    CannotCommit {
        client: Address,
    },
    /// A node that has lost its disk votes for one that lacks a confirmed write.
    VotesWithoutLog {
        candidate: Address,
    },
    LeadsBeside {
        old: Address,
    },
    FillsQueue,

    ComesBack {
        how: Comeback,
        missed: Missed,
    },
    /// `after` is the time since it came back.
    MakesUp {
        missed: Missed,
        source: Address,
        after: Span,
    },
    IsHeard {
        by: Address,
    },
    EndsDoubt {
        source: Address,
        commits: bool,
    },
    Responds {
        client: Address,
    },

    StartsView {
        epoch: u64,
    },
    TakesTurn,
    MissesLeader {
        leader: Address,
    },
    /// `loser` stood for election first. `after` is the time since the leader crashed, if it did.
    Elected {
        loser: Option<(Address, Defeat)>,
        epoch: u64,
        after: Option<Span>,
        voters: Vec<Address>,
    },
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
    Replicates {
        slot: u64,
        value: Name,
        to: Vec<Address>,
    },
    CommitsOther {
        slot: u64,
        value: Name,
        peer: Address,
        peers_value: Name,
    },

    Restarts {
        nodes: Vec<Address>,
        chosen: u64,
        is_wiped: bool,
    },
    Chooses {
        value: u64,
        before: u64,
    },

    FreesLease {
        holder: Address,
    },
    GetsLease {
        epoch: u64,
    },
    Fences {
        sender: Address,
        epoch: u64,
    },
    AsksForLease {
        lock: Address,
    },

    Writes {
        value: u64,
        down: Vec<Address>,
    },
    Stores {
        value: u64,
        replicas: Vec<Address>,
    },
    Reads {
        value: u64,
        replicas: Vec<Address>,
    },
    StampsEarlier {
        value: u64,
        older: u64,
    },
    Discards {
        value: u64,
    },
    ReadsOlder {
        value: u64,
        older: u64,
    },

    /// `vote` is the name of the message, unless that is a proposal.
    Equivocates {
        vote: Option<&'static str>,
        sides: [(Name, Vec<Address>); 2],
    },
    SeesOtherVote {
        own: Name,
        peer: Address,
        peers_value: Name,
    },
    CountsQuorum {
        vote: &'static str,
        value: Name,
        voters: Vec<Address>,
    },
    Certifies {
        value: Name,
        voters: Vec<Address>,
        rival: Name,
    },
    Decides {
        value: Name,
        nodes: Vec<Address>,
    },
    Proves {
        culprits: Vec<Address>,
    },
    CatchesUp,
    Orders {
        order: Name,
    },
    CountsOrders {
        attack: usize,
        retreat: usize,
    },

    DecidesWithout {
        commits: bool,
        crashed: Address,
    },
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
    Terminates {
        commits: bool,
    },
    Unlock {
        nodes: Vec<Address>,
        commits: bool,
    },
    LosesPreCommits,
    CommitsWithoutAcks,

    StartsRumour {
        key: u64,
    },
    WastesRumour {
        to: Address,
    },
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
    Cleared {
        member: Address,
    },
    Evicts {
        member: Address,
        after: Span,
    },
    MissesHeartbeat {
        member: Address,
    },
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
    GivesUpUnnoticed {
        member: Address,
    },

    // Only a comparison tells the rest.
    DecidesOther {
        value: Name,
        peer: Address,
        peers_value: Name,
    },
    Agree {
        nodes: Vec<Address>,
        liar: Address,
    },
    DecideNeither {
        liar: Address,
    },
    ReadsNew {
        value: u64,
    },
    StaysLeader {
        leader: Address,
    },
    IsSpared {
        member: Address,
    },
}
