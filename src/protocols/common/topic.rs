//! What an event is about. The lab follows one topic at a time, which the manual calls its subject.

use crate::sim::{Address, CallId, EventKind, Instant, ProtocolEvent, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    /// A request or transaction with all its attempts, by client and serial number.
    Request(Address, u32),
    /// One instance of agreement, as the protocol's word for it and its number: `height` 7.
    Instance(&'static str, u64),
    /// The replacement of a leader by a vote, a view change or a new lease.
    Election,
    /// The heartbeats or lease messages that keep a leader in office.
    Leadership,
    /// A gossip update.
    Update { key: u64, stamp: u64 },
    /// Whether a node is alive.
    Member(u16),
    /// Anything else that a timer starts, such as anti-entropy.
    Background,
}

/// A topic that a diagram is asked to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Followed {
    pub topic: Topic,
    /// The sender of the first message that is shown.
    pub initiator: Option<Address>,
    /// When each node first stores the update, which it forgets if a newer one replaces that.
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
    /// Returns whether a picture of this topic shows the events of another.
    pub fn includes(self, other: Topic) -> bool {
        self == other || (self, other) == (Topic::Election, Topic::Leadership)
    }

    /// Returns whether it is one of many that come and go within a few round trips.
    pub const fn is_passing(self) -> bool {
        matches!(self, Topic::Request(..) | Topic::Instance(..))
    }

    /// Returns whether it is news that spreads over many rounds.
    pub const fn is_news(self) -> bool {
        matches!(self, Topic::Update { .. } | Topic::Member(_))
    }

    /// Returns the request that `CallId::key` has packed into a number, unless that is a no-op.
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

    /// For replicated logs. A node may learn that an entry is committed from any later message.
    pub fn of_log_entry(record: &Record) -> Option<Topic> {
        match &record.what {
            EventKind::Noted(ProtocolEvent::Decided { entry, .. }) => Topic::of_key(entry.value),
            _ => None,
        }
    }

    /// For commit protocols, whose messages all name their transaction.
    pub fn of_transaction(record: &Record) -> Option<Topic> {
        match record.what {
            EventKind::Noted(
                ProtocolEvent::TransactionVoted { transaction, .. }
                | ProtocolEvent::TransactionEnded { transaction, .. },
            ) => Some(transaction.into()),
            _ => Topic::of_key(field(record, "client")? << 32 | field(record, "call")?),
        }
    }

    /// For failure detectors: the node about which another changes its mind.
    pub fn of_belief(record: &Record) -> Option<Topic> {
        use ProtocolEvent::{Buries, Suspects, Trusts};
        match record.what {
            EventKind::Noted(Suspects(node) | Trusts(node) | Buries(node)) => {
                node.node().map(Topic::Member)
            }
            _ => None,
        }
    }
}

/// Returns a field of the message that a record sends.
pub(crate) fn field(record: &Record, name: &str) -> Option<u64> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    Some(detail.values[detail.kind.fields.iter().position(|it| *it == name)?])
}
