//! Messages of the gossip protocol.
//!
//! Rumour mongering uses `Rumours`, `Ask` and `Feedback` to spread recent updates. Anti-entropy
//! uses `Compare` and `Updates` to reconcile whole stores. Section numbers refer to Demers et al.,
//! "Epidemic algorithms for replicated database maintenance".

use std::fmt;

use faultlab_sim::client::DELETED;
use faultlab_sim::{
    Address, CallId, MessageClass, MessageKind, MessageSummary, Op, Signed, StoredVersion,
};
use smallvec::SmallVec;

use crate::protocols::message_facts::Label;

/// The version of a value. For each key, the highest version wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// The write's timestamp: the accepting node's clock in microseconds, raised if needed to
    /// exceed the key's previous timestamp.
    pub(crate) stamp: u64,
    /// The node that accepted the write.
    pub(crate) writer: u16,
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}.n{}", self.stamp, self.writer))
    }
}

/// A client's signature over the request that caused an update.
pub(crate) type ClientSignature = Signed<(CallId, Op)>;

/// A versioned value, ordered for conflict resolution. If versions are equal, the larger value
/// wins, so that replicas converge even after a bit flip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Claim {
    pub version: Version,
    /// The value. `DELETED` marks a death certificate (tombstone).
    pub value: u64,
}

impl Claim {
    /// Returns whether this is a death certificate (tombstone).
    pub(crate) const fn is_certificate(self) -> bool {
        self.value == DELETED
    }
}

/// An update to one key, as sent between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Update {
    pub(crate) key: u64,
    /// The versioned value.
    pub(crate) claim: Claim,
    /// The client's signature, if update signatures are enabled.
    pub(crate) signature: Option<ClientSignature>,
}

impl Update {}

// Plain names for the published methods above.
impl Update {
    pub(super) fn has_valid_signature(&self) -> bool {
        self.signature.is_some_and(|signature| {
            let (call, op) = *signature.value();
            let expected = Op::Write { key: self.key, value: self.claim.value };
            signature.signer() == call.client && op == expected
        })
    }

    pub(super) fn stored_version(&self) -> StoredVersion {
        let Claim { version: Version { stamp, writer }, value } = self.claim;
        StoredVersion { key: self.key, version: (stamp, Address::Node(writer)), value }
    }
}

/// One entry in an anti-entropy digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DigestEntry {
    pub(crate) key: u64,
    /// The version that the sender stores.
    pub(crate) version: Version,
    /// A checksum of the value, which detects different values with the same version.
    pub(crate) checksum: u32,
}

impl DigestEntry {}

/// A receiver's feedback on one rumour: whether it already knew the update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RumourFeedback {
    /// The key that the rumour updates.
    pub(crate) key: u64,
    /// The version of the update that the rumour carried.
    pub(crate) version: Version,
    /// Whether the node that received the rumour already knew it.
    pub(crate) already_known: bool,
}

/// The updates in one message, usually just one.
pub type Batch = SmallVec<Update, 1>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// The updates that the sender is actively spreading, called hot rumours (§1.4).
    Rumours {
        updates: Batch,
        /// Whether the receiver should reply with its own rumours.
        wants_reply: bool,
    },
    /// Requests the rumours that the receiver is actively spreading.
    Ask,
    /// The reply to `Rumours`: reports which of the rumours the replying node already knew.
    Feedback {
        /// For each rumour received, whether the sender of this feedback already knew it.
        heard: SmallVec<RumourFeedback, 1>,
    },
    /// An anti-entropy digest of the sender's keys in `first..=last` (§1.3).
    Compare {
        /// The first key of the range that the digest covers.
        first: u64,
        /// The last key of the range that the digest covers, inclusive.
        last: u64,
        /// One entry for each key that the sender stores in the digest's range, with the key's
        /// version and a checksum of its value.
        lines: Vec<DigestEntry>,
        /// Whether the sender requests the updates that it lacks.
        pulls: bool,
        /// Whether the sender offers the updates that the receiver lacks.
        pushes: bool,
    },
    /// Resolves the differences that a digest revealed.
    Updates {
        /// Updates that the receiver lacks.
        updates: Batch,
        /// Keys whose values the sender requests.
        wants: SmallVec<u64, 2>,
    },
}

/// Trace and display metadata for `Message::Rumours`.
pub(crate) static RUMOURS: MessageKind = MessageKind {
    name: "Rumours",
    glyph: '◆',
    nature: MessageClass::Request,
    fields: &["updates", "key", "stamp"],
};
/// Trace and display metadata for `Message::Ask`.
pub(crate) static ASK: MessageKind =
    MessageKind { name: "Ask", glyph: '?', nature: MessageClass::Probe, fields: &[] };
/// Trace and display metadata for `Message::Feedback`.
pub(crate) static FEEDBACK: MessageKind = MessageKind {
    name: "Feedback",
    glyph: '◇',
    nature: MessageClass::Reply,
    fields: &["rumours", "knew"],
};
/// Trace and display metadata for `Message::Compare`.
pub(crate) static COMPARE: MessageKind =
    MessageKind { name: "Compare", glyph: '≡', nature: MessageClass::Probe, fields: &["keys"] };
/// Trace and display metadata for `Message::Updates`.
pub(crate) static UPDATES: MessageKind = MessageKind {
    name: "Updates",
    glyph: '▬',
    nature: MessageClass::Reply,
    fields: &["updates", "wants"],
};

impl Message {
    /// Returns the message's summary for the trace.
    /// Its four numbers are the values of the kind's `fields`, padded with zeros.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Rumours { updates, .. } => {
                let first = updates.first();
                let key = first.map_or(0, |update| update.key);
                let stamp = first.map_or(0, |update| update.claim.version.stamp);
                MessageSummary::new(&RUMOURS, [updates.len() as u64, key, stamp, 0])
            }
            Message::Ask => MessageSummary::new(&ASK, [0; 4]),
            Message::Feedback { heard: feedback } => {
                let known = feedback.iter().filter(|entry| entry.already_known).count() as u64;
                MessageSummary::new(&FEEDBACK, [feedback.len() as u64, known, 0, 0])
            }
            Message::Compare { lines: digest, .. } => {
                MessageSummary::new(&COMPARE, [digest.len() as u64, 0, 0, 0])
            }
            Message::Updates { updates, wants } => {
                MessageSummary::new(&UPDATES, [updates.len() as u64, wants.len() as u64, 0, 0])
            }
        }
    }
}

/// Returns the long and short display labels of a message, or `None` to use the name of its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Compare" => ("digest", "digest"),
        "Updates" => ("anti-entropy", "anti-ent."),
        "Ask" => ("pull", "pull"),
        "Rumours" => ("rumour", "rumour"),
        "Feedback" => ("feedback", "feedback"),
        _ => return None,
    })
}
