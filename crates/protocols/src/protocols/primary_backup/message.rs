//! Messages between the lock server and the replicas, in protocol order.
//!
//! The lock server grants a *lease* to one replica, which becomes the primary. Each new lease has a
//! higher number, its *epoch*. A replica *fences off* the epochs below the highest that it has
//! seen, by rejecting their messages.

use faultlab_sim::{Address, Instant, MessageClass, MessageKind, MessageSummary};

use crate::protocols::common::kv_store::Store;
use crate::protocols::message_facts::Label;

/// Identifies one snapshot of the replicated data. The primary of each epoch numbers its snapshots
/// from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// Epoch of the primary that produced the snapshot.
    pub(crate) epoch: u64,
    /// Sequence number of the snapshot within its epoch.
    pub(crate) number: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Requests the lease from the lock server.
    Acquire {
        /// When this request was sent, on the requester's clock. The lock server echoes it in
        /// `Granted`.
        at: Instant,
    },
    /// Requests renewal of the lease.
    Renew {
        /// The epoch of the lease.
        epoch: u64,
        /// When this request was sent, on the requester's clock. The lock server echoes it in
        /// `Granted`.
        at: Instant,
    },
    /// Grants or renews the lease, which runs from the time of the request.
    Granted {
        /// Epoch of the lease, used as the fencing token.
        epoch: u64,
        /// When the requester sent the `Acquire` or `Renew` that this grants, on the requester's
        /// clock.
        at: Instant,
    },
    /// Rejects an `Acquire` or `Renew`.
    Denied {
        /// The latest epoch (lease number) that the lock server has granted.
        epoch: u64,
        /// The current holder, or `None` if the lease has expired.
        holder: Option<Address>,
    },
    /// Sent by a new primary to fence off earlier epochs and request the receiver's state.
    Fence {
        /// The new primary's epoch.
        epoch: u64,
    },
    /// Response to `Fence`, with the replica's state.
    FenceReply {
        /// Epoch from the `Fence` request.
        epoch: u64,
        /// Version of the data in `store`.
        version: Version,
        /// The replica's data.
        store: Store,
    },
    /// The primary's full state, which replaces the receiver's.
    Update {
        /// Version of the data in `store`.
        version: Version,
        /// The primary's data.
        store: Store,
    },
    /// Acknowledges that an update is durable.
    Ack {
        /// Version of the data that the acknowledging replica now holds.
        version: Version,
    },
    /// Asks whether the receiver still accepts this epoch, before the primary serves a read.
    Confirm {
        /// The primary's epoch.
        epoch: u64,
        /// Sequence number of this request, which the `Confirmed` reply echoes.
        round: u64,
    },
    /// Response to `Confirm`: the epoch is still accepted.
    Confirmed {
        /// The epoch from the `Confirm` request that this message answers.
        epoch: u64,
        /// The sequence number of the `Confirm` request that this message answers.
        round: u64,
    },
    /// Rejects a primary's message because the replica has already seen a higher epoch.
    Closed {
        /// The highest epoch that the sender has seen.
        epoch: u64,
    },
}

impl Message {
    /// Returns the message's kind and key fields, for display.
    /// The four numbers are the values of the kind's `fields`, padded with zeros.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Acquire { .. } => MessageSummary::new(&ACQUIRE, [0; 4]),
            Message::Renew { epoch, .. } => MessageSummary::new(&RENEW, [*epoch, 0, 0, 0]),
            Message::Granted { epoch, .. } => MessageSummary::new(&GRANTED, [*epoch, 0, 0, 0]),
            Message::Denied { epoch, holder } => {
                let holder = holder.and_then(Address::node).unwrap_or(0);
                MessageSummary::new(&DENIED, [*epoch, u64::from(holder), 0, 0])
            }
            Message::Fence { epoch } => MessageSummary::new(&FENCE, [*epoch, 0, 0, 0]),
            Message::FenceReply { epoch, version, .. } => {
                MessageSummary::new(&COPY, [*epoch, version.epoch, version.number, 0])
            }
            Message::Update { version, .. } => version_summary(&UPDATE, *version),
            Message::Ack { version } => version_summary(&ACK, *version),
            Message::Confirm { epoch, round } => {
                MessageSummary::new(&CONFIRM, [*epoch, *round, 0, 0])
            }
            Message::Confirmed { epoch, round } => {
                MessageSummary::new(&CONFIRMED, [*epoch, *round, 0, 0])
            }
            Message::Closed { epoch } => MessageSummary::new(&CLOSED, [*epoch, 0, 0, 0]),
        }
    }
}

const fn version_summary(kind: &'static MessageKind, version: Version) -> MessageSummary {
    MessageSummary::new(kind, [version.epoch, version.number, 0, 0])
}

const EPOCH_FIELDS: &[&str] = &["epoch"];
const VERSION_FIELDS: &[&str] = &["epoch", "number"];
const ROUND_FIELDS: &[&str] = &["epoch", "round"];

const fn kind(
    name: &'static str,
    glyph: char,
    class: MessageClass,
    fields: &'static [&'static str],
) -> MessageKind {
    MessageKind { name, glyph, nature: class, fields }
}

pub(crate) static ACQUIRE: MessageKind = kind("Acquire", '◇', MessageClass::Probe, &[]);
pub(crate) static RENEW: MessageKind = kind("Renew", '•', MessageClass::Probe, EPOCH_FIELDS);
pub(crate) static GRANTED: MessageKind = kind("Granted", '◆', MessageClass::Control, EPOCH_FIELDS);
pub(crate) static DENIED: MessageKind =
    kind("Denied", '×', MessageClass::Control, &["epoch", "holder"]);
pub(crate) static FENCE: MessageKind = kind("Fence", '△', MessageClass::Control, EPOCH_FIELDS);
pub(crate) static COPY: MessageKind =
    kind("Copy", '▲', MessageClass::Reply, &["epoch", "copy_epoch", "copy_number"]);
pub(crate) static UPDATE: MessageKind = kind("Update", '■', MessageClass::Request, VERSION_FIELDS);
pub(crate) static ACK: MessageKind = kind("Ack", '□', MessageClass::Reply, VERSION_FIELDS);
pub(crate) static CONFIRM: MessageKind = kind("Confirm", '?', MessageClass::Request, ROUND_FIELDS);
pub(crate) static CONFIRMED: MessageKind =
    kind("Confirmed", '!', MessageClass::Reply, ROUND_FIELDS);
pub(crate) static CLOSED: MessageKind = kind("Closed", '⊘', MessageClass::Reply, EPOCH_FIELDS);

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Ack" => ("ack", "ack"),
        "Confirmed" => ("Confirm ack", "ack"),
        "Acquire" => ("lease request", "lease req"),
        "Renew" => ("lease renewal", "renew"),
        "Granted" => ("lease granted", "granted"),
        "Denied" => ("lease denied", "denied"),
        "Copy" => ("state transfer", "state"),
        "Closed" => ("stale epoch", "stale"),
        _ => return None,
    })
}
