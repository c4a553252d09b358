//! Messages between quorum store replicas, in protocol order.
//!
//! The replica that coordinates a client's request reads with `Get` and `GetReply`, and writes with
//! `Put` and `PutAck`. In the background, replicas reconcile their stores (*anti-entropy*) with
//! `Digest` and `Differences`.
//!
//! Each `MessageKind` describes a message for the trace and the UI. Its `fields` name the numbers
//! in the message's summary, where `stamp` and `by` are the timestamp and the node of a version.

use faultlab_sim::{CallId, MessageClass, MessageKind, MessageSummary};

use super::replica_store::{Version, VersionedValue};
use crate::protocols::message_facts::Label;

/// `Get`, a read request to a replica.
pub(crate) static ASK: MessageKind =
    MessageKind { name: "Ask", glyph: '?', nature: MessageClass::Request, fields: &["key"] };
/// `GetReply`, the response to `Get`.
pub(crate) static TELL: MessageKind = MessageKind {
    name: "Tell",
    glyph: '=',
    nature: MessageClass::Reply,
    fields: &["key", "value", "stamp", "by"],
};
/// `Put`, a write request to a replica.
pub(crate) static PUT: MessageKind = MessageKind {
    name: "Put",
    glyph: '+',
    nature: MessageClass::Request,
    fields: &["key", "value", "stamp", "by"],
};
/// A `Put` that repairs a stale replica.
pub(crate) static REPAIR: MessageKind = MessageKind {
    name: "Repair",
    glyph: '+',
    nature: MessageClass::Request,
    fields: &["key", "value", "stamp", "by"],
};
/// `PutAck`, the ack of a `Put`.
pub(crate) static KEPT: MessageKind =
    MessageKind {
        name: "Kept", glyph: '✓', nature: MessageClass::Reply, fields: &["stamp", "by"]
    };
/// `Digest`, which starts an anti-entropy exchange.
pub(crate) static DIGEST: MessageKind = MessageKind {
    name: "Digest",
    glyph: '#',
    nature: MessageClass::Control,
    fields: &["keys", "from"],
};
/// `Differences`, the response to `Digest`.
pub(crate) static DIFFERENCES: MessageKind = MessageKind {
    name: "Differences",
    glyph: '≠',
    nature: MessageClass::Control,
    fields: &["copies", "wanted"],
};

/// A message between replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Requests the receiver's value and version for a key.
    Get {
        /// ID of the client request.
        call: CallId,
        key: u64,
    },
    /// Response to `Get`.
    GetReply {
        /// ID of the client request.
        call: CallId,
        /// The key that was read.
        key: u64,
        /// The stored value and version, if any.
        stored: Option<VersionedValue>,
        /// The version assigned to an earlier attempt of this write, if the replica has seen one.
        made: Option<Version>,
    },
    /// Requests that the receiver store a versioned value.
    Put {
        /// ID of the client request.
        call: CallId,
        key: u64,
        /// The value and its version.
        versioned: VersionedValue,
        /// Whether this is a read repair or write-back instead of a client write.
        repairs: bool,
    },
    /// Acknowledges a `Put`: the replica has stored this version or a newer one.
    PutAck {
        /// ID of the client request.
        call: CallId,
        /// The acknowledged version.
        version: Version,
    },
    /// Anti-entropy: lists the sender's versions for a range of keys.
    Digest {
        /// The first key of the range that the digest covers.
        from: u64,
        /// The last key of the range that the digest covers, inclusive.
        to: u64,
        /// The sender's keys in the range with their versions, in ascending key order.
        versions: Vec<(u64, Version)>,
    },
    /// Anti-entropy: exchanges the entries on which two replicas differ.
    Differences {
        /// Entries that are missing or stale on the receiver.
        entries: Vec<(u64, VersionedValue)>,
        /// Keys that are missing or stale on the sender.
        wanted: Vec<u64>,
    },
}

impl Message {
    /// Returns the message's kind and key fields, for display.
    pub(super) fn trace_summary(&self) -> MessageSummary {
        match self {
            Message::Get { key, .. } => MessageSummary::new(&ASK, [*key, 0, 0, 0]),
            Message::GetReply { key, stored: Some(versioned), .. } => {
                MessageSummary::new(&TELL, value_fields(*key, versioned))
            }
            Message::GetReply { key, stored: None, .. } => {
                MessageSummary::new(&TELL, [*key, 0, 0, 0])
            }
            Message::Put { key, versioned, repairs, .. } => MessageSummary::new(
                if *repairs { &REPAIR } else { &PUT },
                value_fields(*key, versioned),
            ),
            Message::PutAck { version, .. } => {
                MessageSummary::new(&KEPT, [version.stamp, u64::from(version.coordinator), 0, 0])
            }
            Message::Digest { from, versions, .. } => {
                MessageSummary::new(&DIGEST, [versions.len() as u64, *from, 0, 0])
            }
            Message::Differences { entries, wanted } => {
                MessageSummary::new(&DIFFERENCES, [entries.len() as u64, wanted.len() as u64, 0, 0])
            }
        }
    }

    /// Returns the first versioned value in the message, if any.
    pub(super) fn versioned_mut(&mut self) -> Option<&mut VersionedValue> {
        match self {
            Message::GetReply { stored: versioned, .. } => versioned.as_mut(),
            Message::Put { versioned, .. } => Some(versioned),
            Message::Differences { entries, .. } => {
                entries.first_mut().map(|(_, versioned)| versioned)
            }
            Message::Get { .. } | Message::PutAck { .. } | Message::Digest { .. } => None,
        }
    }
}

/// Returns the summary fields of a message that carries a versioned value.
fn value_fields(key: u64, versioned: &VersionedValue) -> [u64; 4] {
    [key, versioned.value, versioned.version.stamp, u64::from(versioned.version.coordinator)]
}

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Kept" => ("ack", "ack"),
        "Ask" => ("Get", "Get"),
        "Tell" => ("Get reply", "reply"),
        "Repair" => ("read repair", "repair"),
        "Digest" => ("digest", "digest"),
        "Differences" => ("anti-entropy", "anti-ent."),
        _ => return None,
    })
}
