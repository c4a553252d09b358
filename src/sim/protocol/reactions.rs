//! What a node does with a message, as its handler reports it.
//!
//! A `Decision` is rare, and goes into the trace. A reaction comes with nearly every message, so it
//! is kept only for a run that is watched, and changes neither the trace nor the run.

use super::trace_events::Role;
use crate::sim::OrderTally;

/// `lab::text::reactions` has the sentence for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reaction {
    Ignores(Reason),
    /// It has `have` of the `needed` replies, with this one.
    Counts {
        what: Counted,
        have: u16,
        needed: u16,
    },
    /// It has nothing to do until something else arrives.
    Keeps(Until),
    /// It sends what the sender lacks, if it has any.
    HelpsCatchUp,
    /// It has received decided entries or blocks, or the state that they lead to.
    CatchesUp,
    AsksToCatchUp,
    /// It resets its election timer.
    HearsLeader,
    NotesAck,

    GrantsVote {
        epoch: u64,
    },
    GrantsPreVote,
    NotesVote,
    NotesRefusal,
    Appends {
        first: u64,
        last: u64,
    },
    /// Its log has all the entries that it was sent.
    HasEntries,
    /// Its log has no entry at this index, or one of another term.
    LogDiffers {
        index: u64,
        is_missing: bool,
    },
    /// The sender's log matches its own up to here.
    NotesMatch {
        index: u64,
    },
    /// The sender acknowledges less than before, when its log matched up to here.
    KeepsMatch {
        index: u64,
    },
    /// It sends its entries again, from here.
    BacksUp {
        next: u64,
    },
    /// It gives a request this place in its log.
    Orders {
        index: u64,
    },
    /// Like `Orders`, for a retry whose first attempt has the place `earlier`.
    OrdersAgain {
        index: u64,
        earlier: u64,
        is_applied_once: bool,
    },
    ConfirmsLeadership,

    StartsBallot(u64),
    /// `accepted` is the value that it reports, with its ballot.
    Promises {
        ballot: u64,
        accepted: Option<(u64, u64)>,
    },
    PromisesSlots {
        ballot: u64,
        reported: usize,
    },
    /// A protocol of one value has no slots.
    Accepts {
        ballot: u64,
        slot: Option<u64>,
    },
    Learns {
        slot: Option<u64>,
    },
    /// As a new leader, it proposes a no-op for this slot, and perhaps others.
    FillsGap {
        slot: u64,
    },

    BeginsTransaction,
    VotesYes,
    VotesNo,
    /// It has voted on this transaction before.
    RepeatsVote,
    AbortsOnNo,
    PreCommits,
    Applies {
        commit: bool,
    },
    /// It is told the outcome of a transaction that it does not have open.
    NeedsNoOutcome,
    /// It tells the sender the outcome, or with `None` that it is in doubt too.
    TellsOutcome(Option<bool>),
    /// It has not voted, so it is free to abort.
    AbortsUnvoted,
    TellsState {
        is_pre_committed: bool,
    },
    YieldsToBackup,
    NotesDoubt,

    /// Its fencing token is newer than that of the message.
    Refuses {
        theirs: u64,
        own: u64,
    },
    GrantsLease {
        epoch: u64,
    },
    RenewsLease,
    DeniesLease,
    TakesLease {
        epoch: u64,
    },
    ExtendsLease,
    /// It learns that it does not hold the lease.
    NotesDenial {
        steps_down: bool,
    },
    Fences {
        epoch: u64,
    },
    /// It stores what it was sent, unless it has that or something newer.
    Stores {
        is_newer: bool,
    },
    /// It compares the timestamp of a value with that of the different one that it has. On a tie, the
    /// numbers of their coordinators decide.
    ComparesTimestamps {
        held: u64,
        is_newer: bool,
        is_tie: bool,
    },
    Replicates,
    ConfirmsPrimary,

    AsksReplicas,
    /// It reports its copy of a key.
    Reports(Option<u64>),
    /// It has responded to the read already, and repairs the sender's copy if that is old.
    NotesLateReply,
    Compares {
        differs: bool,
    },
    /// It has been asked for data, and sends this many items.
    Sends(usize),
    NotesFeedback {
        was_known: bool,
    },

    /// It takes the proposal for its place, and votes for it.
    AcceptsProposal,
    /// A certificate has shown it that a quorum voted for the block in the phase before.
    AcceptsCertificate,
    ChecksEvidence,
    /// The message is about a height that it has decided.
    IsPastHeight,
    JoinsView(u64),
    EntersView(u64),

    GivesOrder,
    /// It notes an order, or the report of one.
    NotesOrder {
        relays: bool,
        tally: Option<OrderTally>,
    },

    AnswersPing,
    ProbesFor {
        target: u16,
    },
    ForwardsAck {
        to: u16,
    },
    EndsProbe {
        target: u16,
    },
    NotesHeartbeat,
}

/// Why a node ignores a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// It is of an earlier term, ballot or view than the node's.
    OldEpoch {
        theirs: u64,
        own: u64,
    },
    /// It is from a coordinator that a later one has replaced.
    Superseded,
    /// It is about starting a view that the node is in already.
    ViewBegun,
    /// It is a reply, and the node does not have the role in which it asked.
    NoLonger(Role),
    /// It is a reply to something for which the node is not waiting any more.
    NotWaiting,
    HasQuorum,
    Known,
    /// It comes after the deadline of its round or lease.
    TooLate,
    /// It is outside the part of the log that the node works on.
    OutOfRange,
    /// It is about a proposal or a transaction that the node does not have.
    Unknown,
    /// Its sender may not send it to this node, or its signature or proof is not valid.
    Invalid,
    /// It conflicts with what the node has from the same round.
    Conflicts,
    /// It is a request on which the node is working already.
    InProgress,
    /// The node has no room for another request.
    Full,
    /// It asks for an outcome that the node does not know.
    Undecided,
    /// The node has restarted, and stays out of what began before.
    Recovering,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Counted {
    Votes,
    Promises,
    Acceptances,
    YesVotes,
    Acks,
    Replies,
    Prepares,
    Commits,
    Prevotes,
    Precommits,
    Checkpoints,
    ViewChanges,
    NewViews,
    Timeouts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Until {
    /// The node reaches the message's view or height.
    ItGetsThere,
    /// The request is proposed, or a value is chosen.
    Ordered,
    /// The proposal that the vote is for arrives.
    Proposed,
}

impl Reaction {
    /// Returns whether it goes without saying which message the node sends.
    pub const fn implies_its_message(self) -> bool {
        use Reaction as R;
        !matches!(
            self,
            R::Counts { .. }
                | R::Keeps(_)
                | R::HelpsCatchUp
                | R::AsksToCatchUp
                | R::NotesMatch { .. }
                | R::KeepsMatch { .. }
                | R::NotesAck
                | R::IsPastHeight
                | R::Orders { .. }
                | R::OrdersAgain { .. }
                | R::StartsBallot(_)
                | R::Learns { .. }
                | R::BeginsTransaction
                | R::TakesLease { .. }
                | R::Replicates
                | R::NotesLateReply
                | R::AcceptsProposal
                | R::AcceptsCertificate
                | R::GivesOrder
        )
    }

    pub fn counts(what: Counted, have: impl Into<usize>, needed: impl Into<usize>) -> Reaction {
        let small = |number: usize| number.min(u16::MAX.into()) as u16;
        Reaction::Counts { what, have: small(have.into()), needed: small(needed.into()) }
    }
}

impl Reason {
    /// Explains a reply of the epoch `theirs` that a node in the epoch `own` has no use for.
    pub const fn late(theirs: u64, own: u64, otherwise: Reason) -> Reason {
        if theirs < own { Reason::OldEpoch { theirs, own } } else { otherwise }
    }
}
