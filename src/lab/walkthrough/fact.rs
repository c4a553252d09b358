//! What a key event says.

use crate::lab::following::Topic;
use crate::sim::names::Name;
use crate::sim::{Address, DecisionKind, EventId, Instant, Span};

#[derive(Clone, Debug)]
pub(crate) struct KeyEvent {
    /// The record with which the fact has become true.
    pub record: EventId,
    /// When it is told, which is never before that record.
    pub at: Instant,
    pub who: Address,
    /// What the stage follows on the way to it.
    pub topic: Topic,
    pub fact: Fact,
}

/// What a node or client does. A list of voters or replicas includes the node itself, if it is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fact {
    /// A decision whose usual sentence says enough.
    Decision(DecisionKind),
    GivesUp {
        after: Span,
    },

    MissesLeader {
        leader: Address,
    },
    /// `is_rival` if another node stood for election first.
    Elected {
        is_rival: bool,
        epoch: u64,
        after: Span,
        voters: Vec<Address>,
    },
    RecoversLog {
        is_rival: bool,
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
}
