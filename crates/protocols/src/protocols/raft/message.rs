//! Raft messages, in protocol order.
//!
//! The trace does not store whole messages. `Message::detail` reduces each to a `MessageSummary`: a
//! `MessageKind` and four numbers, padded with zeros. The kind's `fields` name those numbers.

use faultlab_sim::{MessageClass, MessageKind, MessageSummary};

use super::log::Entries;
use crate::protocols::message_facts::Label;

/// The position of a log's last entry. Logs are compared by term, then by index (§5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogEnd {
    /// The term of the last entry.
    pub(crate) term: u64,
    /// The index of the last entry.
    pub(crate) index: u64,
}

/// A Raft message. The envelope identifies the sender, so there are no candidate or leader ID
/// fields.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Asks whether the sender could win an election, before it increments its term (Raft
    /// dissertation §9.6).
    PreVote {
        /// The proposed term: the sender's term plus one.
        term: u64,
        /// The term and index of the sender's last log entry.
        log: LogEnd,
    },
    /// Response to `PreVote`.
    PreVoteReply {
        /// The responder's current term.
        term: u64,
        /// The term that the `PreVote` request proposed.
        proposed_term: u64,
        /// Whether the responder would grant its vote.
        granted: bool,
    },
    /// Requests a vote (§5.2).
    RequestVote {
        /// The candidate's term.
        term: u64,
        /// The term and index of the candidate's last log entry.
        log: LogEnd,
    },
    /// Response to `RequestVote`.
    Vote {
        /// The voter's term.
        term: u64,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// Replicates entries. With no entries, it is a heartbeat (§5.2, §5.3).
    AppendEntries {
        /// The leader's term.
        term: u64,
        /// The index of the entry before the new ones.
        previous_index: u64,
        /// The term of the entry at `previous_index`.
        previous_term: u64,
        /// The new entries.
        entries: Entries,
        /// The leader's commit index.
        commit: u64,
        /// The number of the leader's current heartbeat round, echoed in the reply. Replies from a
        /// majority prove that the sender was still the leader when the round began (Raft
        /// dissertation §6.4).
        round: u64,
    },
    /// Response to `AppendEntries`.
    AppendReply {
        /// The follower's term.
        term: u64,
        /// The heartbeat round number, copied from the `AppendEntries` that this message answers.
        /// It is 0 if that was from an earlier term.
        round: u64,
        /// Whether the follower's log matched the leader's at `previous_index` (the consistency
        /// check).
        check: Check,
    },
}

/// Result of the `AppendEntries` consistency check (§5.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Check {
    /// The follower's log matches the leader's, and is durable, up to `index`.
    Matched {
        /// The last index at which the follower's log is known to match the leader's.
        index: u64,
    },
    /// The follower's entry at the previous index is missing or has a different term. The fields
    /// let the leader skip back a whole term (the optimization at the end of §5.3).
    Conflict {
        /// The `previous_index` of the rejected `AppendEntries`.
        at: u64,
        /// The term of the follower's entry at index `at`, or 0 if its log is too short.
        term: u64,
        /// The index of the follower's first entry with the conflicting term, or one past its last
        /// entry if its log is too short.
        first: u64,
    },
}

impl Message {
    /// Returns the sender's term, or the proposed term for a `PreVote`.
    pub(crate) const fn term(&self) -> u64 {
        match self {
            Message::PreVote { term, .. }
            | Message::PreVoteReply { term, .. }
            | Message::RequestVote { term, .. }
            | Message::Vote { term, .. }
            | Message::AppendEntries { term, .. }
            | Message::AppendReply { term, .. } => *term,
        }
    }

    /// Returns the message's kind and key fields, for display.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::PreVote { term, log } => {
                MessageSummary::new(&PRE_VOTE, [*term, log.term, log.index, 0])
            }
            Message::PreVoteReply { term, proposed_term, granted } => MessageSummary::new(
                &PRE_VOTE_REPLY,
                [*term, *proposed_term, u64::from(*granted), 0],
            ),
            Message::RequestVote { term, log } => {
                MessageSummary::new(&REQUEST_VOTE, [*term, log.term, log.index, 0])
            }
            Message::Vote { term, granted } => {
                MessageSummary::new(&VOTE, [*term, u64::from(*granted), 0, 0])
            }
            Message::AppendEntries { term, previous_index, entries, commit, round, .. } => {
                if entries.is_empty() {
                    MessageSummary::new(&HEARTBEAT, [*term, *previous_index, *commit, *round])
                } else {
                    let values = [*term, *previous_index, entries.len(), *commit];
                    MessageSummary::new(&APPEND_ENTRIES, values)
                }
            }
            Message::AppendReply { term, round, check } => match check {
                Check::Matched { index } => {
                    MessageSummary::new(&APPEND_REPLY, [*term, *index, *round, 0])
                }
                Check::Conflict { at, first, .. } => {
                    MessageSummary::new(&APPEND_REFUSAL, [*term, *at, *first, *round])
                }
            },
        }
    }
}

pub(crate) static PRE_VOTE: MessageKind = MessageKind {
    name: "PreVote",
    glyph: '△',
    nature: MessageClass::Control,
    fields: &["term", "last_term", "last_index"],
};
pub(crate) static PRE_VOTE_REPLY: MessageKind = MessageKind {
    name: "PreVoteReply",
    glyph: '▲',
    nature: MessageClass::Control,
    fields: &["term", "asked", "granted"],
};
pub(crate) static REQUEST_VOTE: MessageKind = MessageKind {
    name: "RequestVote",
    glyph: '◇',
    nature: MessageClass::Control,
    fields: &["term", "last_term", "last_index"],
};
pub static VOTE: MessageKind = MessageKind {
    name: "Vote",
    glyph: '◆',
    nature: MessageClass::Control,
    fields: &["term", "granted"],
};
/// An `AppendEntries` with entries.
pub(crate) static APPEND_ENTRIES: MessageKind = MessageKind {
    name: "AppendEntries",
    glyph: '■',
    nature: MessageClass::Request,
    fields: &["term", "previous", "entries", "commit"],
};
/// An empty `AppendEntries`.
pub(crate) static HEARTBEAT: MessageKind = MessageKind {
    name: "Heartbeat",
    glyph: '•',
    nature: MessageClass::Probe,
    fields: &["term", "previous", "commit", "round"],
};
/// A successful `AppendReply`.
pub(crate) static APPEND_REPLY: MessageKind = MessageKind {
    name: "AppendReply",
    glyph: '□',
    nature: MessageClass::Reply,
    fields: &["term", "matched", "round"],
};
/// An `AppendReply` that reports a conflict.
pub(crate) static APPEND_REFUSAL: MessageKind = MessageKind {
    name: "AppendRefusal",
    glyph: '×',
    nature: MessageClass::Reply,
    fields: &["term", "at", "first", "round"],
};

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    // `values[2]` of a `PreVoteReply` and `values[1]` of a `Vote` are the `granted` field.
    Some(match summary.kind.name {
        "Heartbeat" => ("heartbeat", "heartbeat"),
        "PreVoteReply" if summary.values[2] == 1 => ("pre-vote granted", "granted"),
        "PreVoteReply" => ("pre-vote denied", "denied"),
        "RequestVote" => (summary.kind.name, "ReqVote"),
        "Vote" if summary.values[1] == 1 => ("vote granted", "granted"),
        "Vote" => ("vote denied", "denied"),
        "AppendEntries" => (summary.kind.name, "append"),
        "AppendReply" => ("ack", "ack"),
        "AppendRefusal" => ("append rejected", "rejected"),
        _ => return None,
    })
}
