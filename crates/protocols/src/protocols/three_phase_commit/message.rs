//! Three-phase commit messages, in protocol order.
//!
//! Without faults, a transaction takes three round trips: `Prepare` and `Vote`, `PreCommit` and
//! `PreAck`, then `Outcome` and `Ack`. A participant is *in doubt* from its YES vote until it
//! learns the outcome. If it waits too long, it takes over as *backup coordinator*. The remaining
//! messages serve such a takeover, and recovery after a restart.

use faultlab_sim::{CallId, MessageClass, MessageKind, MessageSummary};

use crate::protocols::common::transaction_participant::{Phase, Write};
use crate::protocols::message_facts::Label;

/// Round number of a transaction. Round 0 belongs to the coordinator, later rounds to backup
/// coordinators. A participant that has joined a round rejects earlier ones.
pub type Ballot = u32;

/// The round in which the original coordinator leads a transaction.
pub(super) const COORDINATOR_ROUND: Ballot = 0;

// The values of the flag in `Message::Vote`.
pub(super) const YES: bool = true;
pub(super) const NO: bool = false;

// The values of the flag in `Message::Outcome`.
pub(super) const COMMITTED: bool = true;
pub(super) const ABORTED: bool = false;

/// A participant's transaction state, as reported to a backup coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Condition {
    /// The participant is in doubt in the given phase, and has not crashed since it voted.
    Operational(Phase),
    /// In doubt after a restart: the participant knows the phase that it logged, but not which
    /// messages it missed while down.
    Recovering(Phase),
}

/// A protocol message. The `CallId` identifies the transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Phase one: requests a vote.
    Prepare(CallId, Write),
    /// A participant's vote; `true` is YES.
    Vote(CallId, bool),
    /// Phase two: all participants voted YES.
    PreCommit(CallId, Ballot),
    /// Acknowledges `PreCommit`.
    PreAck(CallId, Ballot),
    /// Phase three: the outcome; `true` is commit. Also the response to a query for the outcome.
    Outcome(CallId, bool),
    /// Confirms that the outcome is on disk.
    Ack(CallId),
    /// A backup coordinator, having taken over, requests each node's state for the transaction.
    StateRequest(CallId, Ballot),
    /// A participant's response to `StateRequest`. If it names a later round, it rejects a backup
    /// coordinator's `StateRequest` or `PreCommit`.
    StateReply(CallId, Ballot, Condition),
    /// Recovery: a restarted node asks for the outcome.
    DecisionRequest(CallId),
    /// The reply to `DecisionRequest` from a node that has also restarted and does not know the
    /// outcome. It carries the transaction's phase according to that node's log.
    StillInDoubt(CallId, Phase),
}

impl Message {
    /// Returns the message kind and the field values to display.
    pub(crate) fn detail(&self) -> MessageSummary {
        match *self {
            Message::Prepare(transaction, write) => {
                summary(&PREPARE, transaction, [write.key, write.value])
            }
            Message::Vote(transaction, YES) => attempt_summary(&VOTE_YES, transaction),
            Message::Vote(transaction, NO) => attempt_summary(&VOTE_NO, transaction),
            Message::PreCommit(transaction, ballot) => {
                round_summary(&PRE_COMMIT, transaction, ballot)
            }
            Message::PreAck(transaction, ballot) => round_summary(&PRE_ACK, transaction, ballot),
            Message::Outcome(transaction, COMMITTED) => attempt_summary(&COMMIT, transaction),
            Message::Outcome(transaction, ABORTED) => attempt_summary(&ABORT, transaction),
            Message::Ack(transaction) => attempt_summary(&ACK, transaction),
            Message::StateRequest(transaction, ballot) => {
                round_summary(&STATE_REQUEST, transaction, ballot)
            }
            Message::StateReply(transaction, ballot, Condition::Operational(phase)) => {
                state_summary(&STATE_REPLY, transaction, ballot, phase)
            }
            Message::StateReply(transaction, ballot, Condition::Recovering(phase)) => {
                state_summary(&STATE_RECOVERING, transaction, ballot, phase)
            }
            Message::DecisionRequest(transaction) => {
                attempt_summary(&DECISION_REQUEST, transaction)
            }
            Message::StillInDoubt(transaction, phase) => {
                state_summary(&STILL_IN_DOUBT, transaction, COORDINATOR_ROUND, phase)
            }
        }
    }
}

/// Builds a summary from the client and serial number of a transaction, and two more fields.
fn summary(
    kind: &'static MessageKind,
    transaction: CallId,
    [third, fourth]: [u64; 2],
) -> MessageSummary {
    // `key` packs the client into the high 32 bits.
    let client = transaction.key() >> 32;
    MessageSummary::new(kind, [client, u64::from(transaction.serial), third, fourth])
}

fn attempt_summary(kind: &'static MessageKind, transaction: CallId) -> MessageSummary {
    summary(kind, transaction, [u64::from(transaction.attempt), 0])
}

fn round_summary(
    kind: &'static MessageKind,
    transaction: CallId,
    ballot: Ballot,
) -> MessageSummary {
    summary(kind, transaction, [u64::from(ballot), 0])
}

fn state_summary(
    kind: &'static MessageKind,
    transaction: CallId,
    ballot: Ballot,
    phase: Phase,
) -> MessageSummary {
    let is_pre_committed = phase == Phase::PreCommitted;
    summary(kind, transaction, [u64::from(ballot), u64::from(is_pre_committed)])
}

// The names of the numbers in each summary. `call` is the request's serial number, and `turn` is
// the round number (`Ballot`).
const TRANSACTION_FIELDS: &[&str] = &["client", "call", "attempt"];
const ROUND_FIELDS: &[&str] = &["client", "call", "turn"];
const STATE_FIELDS: &[&str] = &["client", "call", "turn", "pre_committed"];

const fn kind(
    name: &'static str,
    glyph: char,
    class: MessageClass,
    fields: &'static [&'static str],
) -> MessageKind {
    MessageKind { name, glyph, nature: class, fields }
}

pub(crate) static PREPARE: MessageKind =
    kind("Prepare", '◇', MessageClass::Request, &["client", "call", "key", "value"]);
/// A YES vote.
pub(crate) static VOTE_YES: MessageKind =
    kind("VoteYes", '◆', MessageClass::Reply, TRANSACTION_FIELDS);
/// A NO vote.
pub(crate) static VOTE_NO: MessageKind =
    kind("VoteNo", '×', MessageClass::Reply, TRANSACTION_FIELDS);
pub(crate) static PRE_COMMIT: MessageKind =
    kind("PreCommit", '△', MessageClass::Control, ROUND_FIELDS);
pub(crate) static PRE_ACK: MessageKind = kind("PreAck", '▲', MessageClass::Reply, ROUND_FIELDS);
/// A commit outcome.
pub(crate) static COMMIT: MessageKind =
    kind("Commit", '■', MessageClass::Control, TRANSACTION_FIELDS);
/// An abort outcome.
pub(crate) static ABORT: MessageKind =
    kind("Abort", '▢', MessageClass::Control, TRANSACTION_FIELDS);
pub(crate) static ACK: MessageKind = kind("Ack", '□', MessageClass::Reply, TRANSACTION_FIELDS);
pub(crate) static STATE_REQUEST: MessageKind =
    kind("StateRequest", '?', MessageClass::Request, ROUND_FIELDS);
/// A `StateReply` from an operational participant.
pub(crate) static STATE_REPLY: MessageKind =
    kind("StateReply", '~', MessageClass::Reply, STATE_FIELDS);
/// A `StateReply` from a recovering participant.
pub(crate) static STATE_RECOVERING: MessageKind =
    kind("StateRecovering", '~', MessageClass::Reply, STATE_FIELDS);
pub(crate) static DECISION_REQUEST: MessageKind =
    kind("DecisionRequest", '?', MessageClass::Request, TRANSACTION_FIELDS);
pub(crate) static STILL_IN_DOUBT: MessageKind =
    kind("StillInDoubt", '~', MessageClass::Reply, STATE_FIELDS);

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Ack" => ("ack", "ack"),
        "VoteYes" => ("vote yes", "vote yes"),
        "VoteNo" => ("vote no", "vote no"),
        "PreAck" => ("PreCommit ack", "ack"),
        "DecisionRequest" => (summary.kind.name, "DecReq"),
        "StillInDoubt" => ("in doubt", "in doubt"),
        "StateRequest" => (summary.kind.name, "StateReq"),
        "StateReply" => (summary.kind.name, "state"),
        "StateRecovering" => ("recovering StateReply", "state"),
        _ => return None,
    })
}
