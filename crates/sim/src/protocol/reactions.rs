//! What a node does with a message, as its handler reports it. The UI turns each `Reaction` into a
//! caption: `Appends { first: 7, last: 7 }` becomes "n2 appends entry 7 from n1".
//!
//! A `Decision`, such as stepping down, is rare, and goes into the trace. A reaction comes with
//! nearly every message, so only a `Session` keeps it, and it changes neither the trace nor the
//! run. An *epoch* is a term, ballot or view.

use super::trace_events::Role;
use crate::OrderTally;

/// What a node does with a message that it receives. "The sender" is the sender of that message.
/// `lab::text::reactions` has the sentence for each variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    Ignores(Reason),
    /// The node has `have` of the `needed` replies, including this one.
    Counts {
        counted: Counted,
        have: u16,
        needed: u16,
    },
    /// The node keeps the message, and has nothing to do until something else arrives.
    Keeps(Until),
    /// The node sends any data that it has and the sender lacks.
    HelpsCatchUp,
    /// The node has received decided entries or blocks, or the state that they lead to.
    CatchesUp,
    AsksToCatchUp,
    /// The node resets its election timer.
    HearsLeader,
    NotesAck,

    // Elections and log replication.
    GrantsVote {
        epoch: u64,
    },
    GrantsPreVote,
    /// A candidate gets a vote, and has no single tally to report because it needs two majorities
    /// (joint consensus).
    NotesVote,
    /// A candidate learns that the sender has refused to vote for it.
    NotesRefusal,
    Appends {
        first: u64,
        last: u64,
    },
    /// The node's log already has all the entries in the message.
    HasEntries,
    /// The node's log has no entry at this index, or one of another term.
    LogDiffers {
        index: u64,
        is_missing: bool,
    },
    /// The sender's log matches the node's up to `index`.
    NotesMatch {
        index: u64,
    },
    /// The sender acknowledges less than before, when its log matched up to `index`.
    KeepsMatch {
        index: u64,
    },
    /// The leader sends its entries again, starting at index `next`.
    BacksUp {
        next: u64,
    },
    /// The node gives a request this index in its log.
    Orders {
        index: u64,
    },
    /// Like `Orders`, for a retry whose first attempt has the index `earlier`. `is_applied_once`
    /// says whether the node will skip the duplicate when it applies the log.
    OrdersAgain {
        index: u64,
        earlier: u64,
        is_applied_once: bool,
    },
    /// The node checks that it is still the leader before it serves a read.
    ConfirmsLeadership,

    // Paxos.
    StartsBallot(u64),
    /// An acceptor promises `ballot`. `accepted` is the value that it reports, with its ballot.
    Promises {
        ballot: u64,
        accepted: Option<AcceptedValue>,
    },
    /// Like `Promises`, in Multi-Paxos. `reported` is the number of slots with an accepted value.
    PromisesSlots {
        ballot: u64,
        reported: usize,
    },
    /// `slot` is `None` in a protocol that decides a single value.
    Accepts {
        ballot: u64,
        slot: Option<u64>,
    },
    Learns {
        slot: Option<u64>,
    },
    /// A new leader proposes a no-op for this slot, and perhaps others.
    FillsGap {
        slot: u64,
    },

    // Atomic commit.
    BeginsTransaction,
    VotesYes,
    VotesNo,
    /// The node has voted on this transaction before.
    RepeatsVote,
    /// The node aborts the transaction, because the sender votes no.
    AbortsOnNo,
    PreCommits,
    Applies {
        commit: bool,
    },
    /// The node is told the outcome of a transaction that it does not have open.
    NeedsNoOutcome,
    /// The node tells the sender the outcome, or with `None` that it is in doubt too.
    TellsOutcome(Option<bool>),
    /// The node has not voted, so it is free to abort.
    AbortsUnvoted,
    TellsState {
        is_pre_committed: bool,
    },
    /// The node leaves the decision to the sender, which has taken over as coordinator.
    YieldsToBackup,
    /// The node learns that the sender does not know the outcome either.
    NotesDoubt,

    // Leases and replicated stores.
    /// The node rejects a message whose fencing token (`message_epoch`) is older than its own.
    Refuses {
        message_epoch: u64,
        node_epoch: u64,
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
    /// The node learns that it does not hold the lease.
    NotesDenial {
        steps_down: bool,
    },
    /// A replica accepts the sender as the primary of `epoch`, and sends it its data.
    Fences {
        epoch: u64,
    },
    /// The node stores what it was sent, unless it has that or something newer.
    Stores {
        is_newer: bool,
    },
    /// The node has received a value that differs from its stored one (`held`), and compares their
    /// timestamps. On a tie, the numbers of their coordinators decide.
    ComparesTimestamps {
        held: u64,
        is_newer: bool,
        is_tie: bool,
    },
    /// The node takes a client's write, which it will pass on to the other replicas.
    Replicates,
    ConfirmsPrimary,

    // Quorum reads and gossip.
    /// A coordinator starts a request by asking the replicas what they have.
    AsksReplicas,
    /// The node reports its copy of a key.
    Reports(Option<u64>),
    /// The node has responded to the read already, and repairs the sender's copy if that is old.
    NotesLateReply,
    /// The node compares its data with the sender's digest.
    Compares {
        differs: bool,
    },
    /// The node has been asked for data, and sends this many items.
    Sends(usize),
    /// The node learns whether the sender already knew its rumour.
    NotesFeedback {
        was_known: bool,
    },

    // PBFT, Tendermint and HotStuff.
    /// The node accepts the proposal, and votes for it.
    AcceptsProposal,
    /// A certificate has shown the node that a quorum voted for the block in the phase before.
    AcceptsCertificate,
    /// The node compares the votes that the sender has sent with those that it has.
    ChecksEvidence,
    /// The message is about a height that the node has decided.
    IsPastHeight,
    /// The node sees that a correct node must want this view, and asks for it too.
    JoinsView(u64),
    EntersView(u64),

    // Byzantine generals.
    /// The commander turns a client's request into an order.
    GivesOrder,
    /// The node notes an order, or the report of one.
    NotesOrder {
        relays: bool,
        tally: Option<OrderTally>,
    },

    // Failure detectors.
    AnswersPing,
    /// The node pings `target` on the sender's behalf.
    ProbesFor {
        target: u16,
    },
    ForwardsAck {
        to: u16,
    },
    /// The node gets the ack of `target`, directly or through the sender.
    EndsProbe {
        target: u16,
    },
    NotesHeartbeat,
}

/// Why a node ignores a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The message has an earlier epoch than the node.
    OldEpoch { message_epoch: u64, node_epoch: u64 },
    /// The message is from a coordinator that a later one has replaced.
    Superseded,
    /// The message is about starting a view that the node is in already.
    ViewBegun,
    /// The message is a reply, and the node no longer has the role in which it asked.
    NoLonger(Role),
    /// The message is a reply to something for which the node is not waiting any more.
    NotWaiting,
    /// The node already has a quorum.
    HasQuorum,
    /// The node already knows what the message says.
    Known,
    /// The message comes after the deadline of its round or lease.
    TooLate,
    /// The message is outside the part of the log that the node works on.
    OutOfRange,
    /// The message is about a proposal or a transaction that the node does not have.
    Unknown,
    /// The sender may not send this message to this node, or its signature or proof is not valid.
    Invalid,
    /// The message conflicts with what the node has from the same round.
    Conflicts,
    /// The message is a request on which the node is working already.
    InProgress,
    /// The node has no room for another request.
    Full,
    /// The message asks for an outcome that the node does not know.
    Undecided,
    /// The node has restarted, and stays out of what began before.
    Recovering,
}

/// A value that a Paxos acceptor has accepted, and the ballot it was accepted in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcceptedValue {
    pub value: u64,
    pub ballot: u64,
}

/// The kind of message that a node counts towards a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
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

/// The event that a node waits for before it acts on a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// The node reaches the message's view or height.
    CaughtUp,
    /// The request is proposed, or a value is chosen.
    Ordered,
    /// The proposal that the vote is for arrives.
    Proposed,
}

impl Reaction {
    /// Returns whether the reaction implies which message the node sends in response, so that a
    /// caption need not mention that message. For example, "votes for n1" implies the vote. The
    /// reactions listed here are the exceptions.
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

    /// Creates a `Counts` reaction, capping both numbers at `u16::MAX`.
    pub fn counts(what: Counted, have: impl Into<usize>, needed: impl Into<usize>) -> Reaction {
        let have = u16::try_from(have.into()).unwrap_or(u16::MAX);
        let needed = u16::try_from(needed.into()).unwrap_or(u16::MAX);
        Reaction::Counts { counted: what, have, needed }
    }
}

impl Reason {
    /// Returns why a node ignores a reply: `OldEpoch` if the reply is from an earlier epoch than
    /// the node's, or else `otherwise`.
    pub const fn late(message_epoch: u64, node_epoch: u64, otherwise: Reason) -> Reason {
        if message_epoch < node_epoch {
            Reason::OldEpoch { message_epoch, node_epoch }
        } else {
            otherwise
        }
    }
}
