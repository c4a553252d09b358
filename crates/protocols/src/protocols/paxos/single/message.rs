//! Single-decree Paxos messages, in protocol order.
//!
//! Nodes exchange [`Message`]s. The trace keeps only a summary of each: a `MessageKind`, which
//! gives its name, its symbol on screen and the names of its fields, and up to four numbers.
//! Section numbers refer to "Paxos Made Simple".

use faultlab_sim::{CallId, MessageClass, MessageKind, MessageSummary, Op, Slot};

use crate::protocols::message_facts::Label;
use crate::protocols::paxos::Ballot;

/// A proposed value: a client's write to the register. The request ID distinguishes writes of the
/// same value and ties the proposal to a real request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(clippy::struct_field_names, reason = "Paxos chooses a value, which here is a write")]
pub struct Value {
    /// ID of the client request that this write came from.
    pub call: CallId,
    /// The key to write.
    pub(crate) key: u64,
    /// The value to write.
    pub value: u64,
}

/// A proposal: a ballot and a value (§2.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Proposal {
    /// The proposal number. Declared first so that proposals are ordered by it.
    pub ballot: Ballot,
    pub value: Value,
}

impl Proposal {
    /// Converts the proposal to the log entry that the property checkers (oracles) read.
    pub(crate) fn slot(&self) -> Slot {
        let Value { call, key, value } = self.value;
        Slot::of(self.ballot.0, call, Op::Write { key, value })
    }

    /// Returns the proposed value, if it is for `key`.
    pub(super) fn value_for(self, key: u64) -> Option<u64> {
        (self.value.key == key).then_some(self.value.value)
    }

    const fn summary_fields(&self) -> [u64; 4] {
        [self.ballot.0, self.value.value, 0, 0]
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Phase 1a: requests a promise and the last accepted proposal.
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
    },
    /// Phase 1b: promises not to accept any lower ballot.
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The last proposal that the acceptor accepted, if any.
        accepted: Option<Proposal>,
    },
    /// Phase 2a: asks an acceptor to accept a proposal.
    Accept(Proposal),
    /// Phase 2b: reports an accepted proposal to the learner (§2.3).
    Accepted(Proposal),
    /// Rejects a ballot because a higher one was promised, so that the proposer need not wait for a
    /// timeout. This is only an optimisation (§2.5).
    Refusal {
        /// The rejected ballot.
        ballot: Ballot,
        /// The higher ballot that the acceptor has promised.
        promised: Ballot,
    },
    /// Announces the chosen proposal. Sent by the proposer, which is the distinguished learner
    /// (§2.3).
    Learn(Proposal),
}

impl Message {
    /// Returns the message's kind and key fields for the trace.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Prepare { ballot } => MessageSummary::new(&PREPARE, [ballot.0, 0, 0, 0]),
            Message::Promise { ballot, accepted: None } => {
                MessageSummary::new(&PROMISE, [ballot.0, 0, 0, 0])
            }
            Message::Promise { ballot, accepted: Some(last) } => {
                MessageSummary::new(&PROMISE_BOUND, [ballot.0, last.ballot.0, last.value.value, 0])
            }
            Message::Accept(proposal) => MessageSummary::new(&ACCEPT, proposal.summary_fields()),
            Message::Accepted(proposal) => {
                MessageSummary::new(&ACCEPTED, proposal.summary_fields())
            }
            Message::Refusal { ballot, promised } => {
                MessageSummary::new(&REFUSAL, [ballot.0, promised.0, 0, 0])
            }
            Message::Learn(proposal) => MessageSummary::new(&LEARN, proposal.summary_fields()),
        }
    }
}

pub(crate) static PREPARE: MessageKind =
    MessageKind {
        name: "Prepare", glyph: '◇', nature: MessageClass::Control, fields: &["ballot"]
    };
/// A `VotingState` from an acceptor that has accepted nothing.
pub(crate) static PROMISE: MessageKind =
    MessageKind {
        name: "Promise", glyph: '◆', nature: MessageClass::Control, fields: &["ballot"]
    };
/// A `VotingState` that reports an accepted proposal, which constrains the
/// proposer's value.
pub(crate) static PROMISE_BOUND: MessageKind = MessageKind {
    name: "Promise",
    glyph: '◈',
    nature: MessageClass::Control,
    fields: &["ballot", "accepted", "value"],
};
pub(crate) static ACCEPT: MessageKind = MessageKind {
    name: "Accept",
    glyph: '■',
    nature: MessageClass::Request,
    fields: &["ballot", "value"],
};
pub(crate) static ACCEPTED: MessageKind = MessageKind {
    name: "Accepted",
    glyph: '□',
    nature: MessageClass::Reply,
    fields: &["ballot", "value"],
};
pub(crate) static REFUSAL: MessageKind = MessageKind {
    name: "Refusal",
    glyph: '×',
    nature: MessageClass::Reply,
    fields: &["ballot", "promised"],
};
pub(crate) static LEARN: MessageKind = MessageKind {
    name: "Learn",
    glyph: '▣',
    nature: MessageClass::Control,
    fields: &["ballot", "value"],
};

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    (summary.kind.name == "Refusal").then_some(("stale ballot", "stale"))
}
