//! Multi-Paxos messages, in protocol order.
//!
//! Nodes exchange [`Message`]s. The trace keeps only a summary of each: a `MessageKind`, which
//! gives its name, its symbol on screen and the names of its fields, and up to four numbers.
//! Section numbers refer to "Paxos Made Simple".

use std::sync::Arc;

use faultlab_sim::{MessageClass, MessageKind, MessageSummary, Slot};

use crate::protocols::common::kv_store::{self, Command};
use crate::protocols::message_facts::Label;
use crate::protocols::paxos::Ballot;

/// The proposal accepted in one slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry {
    /// The ballot in which the proposal was accepted.
    pub ballot: Ballot,
    /// The command, or `None` for a no-op with which a new leader fills a gap (§3).
    pub command: Option<Command>,
}

impl Entry {
    /// Converts the entry to the protocol-independent `Slot` that the property checkers (oracles)
    /// read.
    pub fn slot(&self) -> Slot {
        kv_store::slot(self.ballot.0, self.command.as_ref())
    }
}

/// Accepted entries in slot order. Clones share one allocation, and an empty list does not
/// allocate.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entries(Option<Arc<[(u64, Entry)]>>);

impl Entries {
    /// An empty list of entries, which needs no allocation.
    pub(crate) const NONE: Entries = Entries(None);

    /// Returns the (slot, entry) pairs.
    pub(crate) fn as_slice(&self) -> &[(u64, Entry)] {
        self.0.as_deref().unwrap_or(&[])
    }
}

impl FromIterator<(u64, Entry)> for Entries {
    fn from_iter<I: IntoIterator<Item = (u64, Entry)>>(iter: I) -> Entries {
        let entries: Arc<[(u64, Entry)]> = iter.into_iter().collect();
        if entries.is_empty() { Entries::NONE } else { Entries(Some(entries)) }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Asks acceptors to promise to reject lower ballots, for all slots from `first` onwards (phase
    /// 1a).
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The first slot that the proposer does not know to be decided.
        first: u64,
    },
    /// An acceptor's promise to reject lower ballots, for all the requested slots at once (phase
    /// 1b).
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The slot up to which the acceptor knows all entries to be decided.
        decided: u64,
        /// The entries that the acceptor has accepted in the requested slots.
        accepted: Entries,
    },
    /// Asks acceptors to accept a command for one slot (phase 2a).
    Accept {
        /// The leader's ballot.
        ballot: Ballot,
        slot: u64,
        /// The proposed command, or `None` for a no-op.
        command: Option<Command>,
    },
    /// Confirms that an acceptor accepted the command for one slot (phase 2b).
    Accepted {
        /// The leader's ballot.
        ballot: Ballot,
        slot: u64,
    },
    /// Rejects a ballot because a higher one was promised (§2.5).
    Refusal {
        /// The rejected ballot.
        ballot: Ballot,
        /// The higher ballot that the acceptor has promised.
        promised: Ballot,
        /// The log slot of the rejected `Accept`, or 0 if a `Prepare` or `Heartbeat` was rejected.
        slot: u64,
    },
    /// Announces that the value proposed for `slot` in `ballot` is chosen (§2.3).
    Learn {
        /// The leader's ballot.
        ballot: Ballot,
        slot: u64,
    },
    /// The leader's periodic heartbeat.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot up to which the leader knows all entries to be decided.
        decided: u64,
    },
    /// A lagging node's request for the decided log entries that it is missing.
    Ask {
        /// The first log slot that the sender is missing.
        first: u64,
    },
    /// The response to `Ask`: a batch of decided log entries for a lagging node.
    Teach {
        /// Decided entries in consecutive slots.
        entries: Entries,
    },
}

impl Message {
    /// Returns the message's kind and key fields for the trace.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Prepare { ballot, first } => {
                MessageSummary::new(&PREPARE, [ballot.0, *first, 0, 0])
            }
            Message::Promise { ballot, decided, accepted } => {
                let count = accepted.as_slice().len() as u64;
                MessageSummary::new(&PROMISE, [ballot.0, *decided, count, 0])
            }
            Message::Accept { ballot, slot, command } => {
                let serial = command.map_or(0, |command| u64::from(command.call.serial));
                MessageSummary::new(&ACCEPT, [ballot.0, *slot, serial, 0])
            }
            Message::Accepted { ballot, slot } => {
                MessageSummary::new(&ACCEPTED, [ballot.0, *slot, 0, 0])
            }
            Message::Refusal { ballot, promised, slot } => {
                MessageSummary::new(&REFUSAL, [ballot.0, promised.0, *slot, 0])
            }
            Message::Learn { ballot, slot } => MessageSummary::new(&LEARN, [ballot.0, *slot, 0, 0]),
            Message::Heartbeat { ballot, decided } => {
                MessageSummary::new(&HEARTBEAT, [ballot.0, *decided, 0, 0])
            }
            Message::Ask { first } => MessageSummary::new(&ASK, [*first, 0, 0, 0]),
            Message::Teach { entries } => {
                let entries = entries.as_slice();
                let first = entries.first().map_or(0, |(slot, _)| *slot);
                MessageSummary::new(&TEACH, [first, entries.len() as u64, 0, 0])
            }
        }
    }
}

const fn kind(
    name: &'static str,
    glyph: char,
    class: MessageClass,
    fields: &'static [&'static str],
) -> MessageKind {
    MessageKind { name, glyph, nature: class, fields }
}

pub(crate) static PREPARE: MessageKind =
    kind("Prepare", '◇', MessageClass::Control, &["ballot", "first"]);
pub(crate) static PROMISE: MessageKind =
    kind("Promise", '◆', MessageClass::Control, &["ballot", "decided", "accepted"]);
pub(crate) static ACCEPT: MessageKind =
    kind("Accept", '■', MessageClass::Request, &["ballot", "slot", "call"]);
pub(crate) static ACCEPTED: MessageKind =
    kind("Accepted", '□', MessageClass::Reply, &["ballot", "slot"]);
pub(crate) static REFUSAL: MessageKind =
    kind("Refusal", '×', MessageClass::Reply, &["ballot", "promised", "slot"]);
pub(crate) static LEARN: MessageKind =
    kind("Learn", '▣', MessageClass::Control, &["ballot", "slot"]);
pub(crate) static HEARTBEAT: MessageKind =
    kind("Heartbeat", '•', MessageClass::Probe, &["ballot", "decided"]);
/// `Ask`, the catch-up request.
pub(crate) static ASK: MessageKind = kind("Ask", '?', MessageClass::Request, &["first"]);
/// `Teach`, the catch-up response.
pub(crate) static TEACH: MessageKind =
    kind("Teach", '▤', MessageClass::Reply, &["first", "entries"]);

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Heartbeat" => ("heartbeat", "heartbeat"),
        "Refusal" => ("stale ballot", "stale"),
        "Ask" => ("catch-up request", "catch-up"),
        "Teach" => ("catch-up reply", "catch-up"),
        _ => return None,
    })
}
