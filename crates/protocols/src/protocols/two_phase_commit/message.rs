//! Two-phase commit messages, in protocol order.
//!
//! Nodes exchange [`Message`]s. The trace keeps only a summary of each: a `MessageKind`, which
//! gives its name, its symbol on screen and the names of its fields, and up to four numbers.

use faultlab_sim::{CallId, MessageClass, MessageKind, MessageSummary};

use crate::protocols::common::transaction_participant::Write;
use crate::protocols::message_facts::Label;

/// A protocol message. The `CallId` identifies the transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Phase one: the coordinator asks for a vote.
    Prepare(CallId, Write),
    /// A participant's vote. YES (`true`) is binding, and NO aborts the transaction.
    Vote(CallId, bool),
    /// Phase two: the outcome, from the coordinator or from a peer that knows it. `true` is commit.
    Outcome(CallId, bool),
    /// The participant has persisted the commit, so the coordinator may discard its record.
    Ack(CallId),
    /// A participant in doubt asks for the outcome.
    DecisionRequest(CallId),
    /// A peer replies that it does not know the outcome either.
    Uncertain(CallId),
}

impl Message {
    pub(super) const fn vote_yes(transaction: CallId) -> Message {
        Message::Vote(transaction, true)
    }

    pub(super) const fn vote_no(transaction: CallId) -> Message {
        Message::Vote(transaction, false)
    }

    pub(super) const fn commit(transaction: CallId) -> Message {
        Message::Outcome(transaction, true)
    }

    pub(super) const fn abort(transaction: CallId) -> Message {
        Message::Outcome(transaction, false)
    }

    /// Returns the message kind and the field values to display.
    pub(crate) fn detail(&self) -> MessageSummary {
        let (kind, transaction) = match *self {
            Message::Prepare(transaction, write) => {
                let [client, serial, ..] = transaction_fields(transaction);
                return MessageSummary::new(&PREPARE, [client, serial, write.key, write.value]);
            }
            Message::Vote(transaction, true) => (&VOTE_YES, transaction),
            Message::Vote(transaction, false) => (&VOTE_NO, transaction),
            Message::Outcome(transaction, true) => (&COMMIT, transaction),
            Message::Outcome(transaction, false) => (&ABORT, transaction),
            Message::Ack(transaction) => (&ACK, transaction),
            Message::DecisionRequest(transaction) => (&DECISION_REQUEST, transaction),
            Message::Uncertain(transaction) => (&UNCERTAIN, transaction),
        };
        MessageSummary::new(kind, transaction_fields(transaction))
    }
}

/// Returns the fields that identify a transaction: client, request serial and attempt.
const fn transaction_fields(transaction: CallId) -> [u64; 4] {
    // `CallId::key` has the client's number in its upper 32 bits.
    let client = transaction.key() >> 32;
    [client, transaction.serial as u64, transaction.attempt as u64, 0]
}

/// Names of the fields that identify a transaction.
const TRANSACTION_FIELDS: &[&str] = &["client", "call", "attempt"];

pub(crate) static PREPARE: MessageKind = MessageKind {
    name: "Prepare",
    glyph: '◇',
    nature: MessageClass::Request,
    fields: &["client", "call", "key", "value"],
};
/// A YES vote.
pub(crate) static VOTE_YES: MessageKind = MessageKind {
    name: "VoteYes",
    glyph: '◆',
    nature: MessageClass::Reply,
    fields: TRANSACTION_FIELDS,
};
/// A NO vote.
pub(crate) static VOTE_NO: MessageKind = MessageKind {
    name: "VoteNo",
    glyph: '×',
    nature: MessageClass::Reply,
    fields: TRANSACTION_FIELDS,
};
/// A commit outcome.
pub(crate) static COMMIT: MessageKind = MessageKind {
    name: "Commit",
    glyph: '■',
    nature: MessageClass::Control,
    fields: TRANSACTION_FIELDS,
};
/// An abort outcome.
pub(crate) static ABORT: MessageKind = MessageKind {
    name: "Abort",
    glyph: '▢',
    nature: MessageClass::Control,
    fields: TRANSACTION_FIELDS,
};
pub(crate) static ACK: MessageKind = MessageKind {
    name: "Ack",
    glyph: '□',
    nature: MessageClass::Reply,
    fields: TRANSACTION_FIELDS,
};
pub(crate) static DECISION_REQUEST: MessageKind = MessageKind {
    name: "DecisionRequest",
    glyph: '?',
    nature: MessageClass::Request,
    fields: TRANSACTION_FIELDS,
};
pub(crate) static UNCERTAIN: MessageKind = MessageKind {
    name: "Uncertain",
    glyph: '~',
    nature: MessageClass::Reply,
    fields: TRANSACTION_FIELDS,
};

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Ack" => ("ack", "ack"),
        "VoteYes" => ("vote yes", "vote yes"),
        "VoteNo" => ("vote no", "vote no"),
        "DecisionRequest" => (summary.kind.name, "DecReq"),
        "Uncertain" => ("in doubt", "in doubt"),
        _ => return None,
    })
}
