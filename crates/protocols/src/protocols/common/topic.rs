//! The *topic* of a trace event: the request, election or other activity that it belongs to.
//!
//! A cluster does many things at once, so the lab (the screen that shows a run) *follows* one topic
//! at a time, and shows only its messages. The user manual calls that topic the lab's subject.
//!
//! The `Topic::of_*` functions find the topic of a trace record. Each protocol uses those that fit
//! it for `Facts::topic`.

use faultlab_sim::{Address, CallId, EventKind, Instant, ProtocolEvent, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// A request or transaction with all its attempts, by client and serial number.
    Request(Address, u32),
    /// One instance of agreement, as the protocol's word for it and its number: `height` 7.
    Instance(&'static str, u64),
    /// The replacement of a leader by a vote, a view change or a new lease.
    Election,
    /// The heartbeats or lease messages that keep a leader in office.
    Leadership,
    /// A gossip update, identified by its key and timestamp.
    Update { key: u64, stamp: u64 },
    /// Whether a node is alive.
    Member(u16),
    /// Anything else that a timer starts, such as anti-entropy.
    Background,
}

/// A topic that a diagram is asked to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Followed {
    pub topic: Topic,
    /// The sender of the first message that is shown.
    pub initiator: Option<Address>,
    /// For a gossip update, when each node first stores it. The node's state cannot tell this once
    /// a newer update has replaced it.
    pub arrivals: Vec<(Address, Instant)>,
}

impl From<Topic> for Followed {
    fn from(topic: Topic) -> Followed {
        Followed { topic, initiator: None, arrivals: Vec::new() }
    }
}

impl From<CallId> for Topic {
    fn from(call: CallId) -> Topic {
        Topic::Request(call.client, call.serial)
    }
}

impl Topic {
    /// Returns whether following this topic also shows the events of `other`.
    pub fn includes(self, other: Topic) -> bool {
        self == other || (self == Topic::Election && other == Topic::Leadership)
    }

    /// Returns whether the topic is short-lived: it ends within a few round trips.
    pub const fn is_short_lived(self) -> bool {
        matches!(self, Topic::Request(..) | Topic::Instance(..))
    }

    /// Returns whether the topic is information that spreads from node to node over many rounds.
    pub const fn is_gossiped(self) -> bool {
        matches!(self, Topic::Update { .. } | Topic::Member(_))
    }

    /// Unpacks the request that `CallId::key` has packed into a number. The low 32 bits are the
    /// serial number. The bits above are the client's number, a monitor's number plus
    /// `MONITOR_OFFSET`, or 0 for a no-op, which belongs to no request.
    fn of_key(key: u64) -> Option<Topic> {
        let client = match (key >> 32) as u16 {
            0 => return None,
            number if number > CallId::MONITOR_OFFSET => {
                Address::Monitor(number - CallId::MONITOR_OFFSET)
            }
            number => Address::Client(number),
        };
        Some(Topic::Request(client, key as u32))
    }

    /// Returns the request whose log entry a record commits. The record cannot inherit its topic
    /// from the message that caused it, because a node may learn of the commit from any later
    /// message, such as a heartbeat.
    pub(crate) fn of_log_entry(record: &Record) -> Option<Topic> {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Decided { entry, .. }) => Topic::of_key(entry.value),
            _ => None,
        }
    }

    /// Returns the transaction that a record of two-phase or three-phase commit is about. Votes and
    /// outcomes name it directly, and messages in their fields `client` and `call`.
    pub(crate) fn of_transaction(record: &Record) -> Option<Topic> {
        if let EventKind::Noted(
            ProtocolEvent::TransactionVoted { transaction, .. }
            | ProtocolEvent::TransactionEnded { transaction, .. },
        ) = record.what
        {
            return Some(transaction.into());
        }
        let client = field(record, "client")?;
        let serial = field(record, "call")?;
        Topic::of_key((client << 32) | serial)
    }

    /// Returns the node that a failure detector suspects, trusts again or declares dead.
    pub(crate) fn of_suspicion(record: &Record) -> Option<Topic> {
        use ProtocolEvent::{DeclaredDead, Suspects, Trusts};
        match record.what {
            EventKind::Noted(Suspects(node) | Trusts(node) | DeclaredDead(node)) => {
                node.node().map(Topic::Member)
            }
            _ => None,
        }
    }
}

/// Returns a field of the message that a record sends.
pub(crate) fn field(record: &Record, name: &str) -> Option<u64> {
    let EventKind::Sent { detail: message, .. } = &record.what else { return None };
    let index = message.kind.fields.iter().position(|field| *field == name)?;
    Some(message.values[index])
}
