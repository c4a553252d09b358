//! Trace records: the events of a run and their causes.
//!
//! The world does not own its records. It emits them to a `TraceSink`, which retains as much as its
//! owner configured. Event IDs are the same at every trace level.
//!
//! Each `Record` lists the earlier records that caused it, so a failure can be followed back to a
//! fault: a timer fired for lack of a message, which was dropped because a link was cut.

use std::fmt;
use std::sync::Arc;

use smallvec::SmallVec;

use super::address::Address;
use super::client::ClientReport;
use super::injection::fault_primitive::{CorruptionSite, FaultId, FaultPrimitive};
use super::model::node_runtime_state::ProcessState;
use super::protocol::MessageSummary;
use super::protocol::decisions::Decision;
use super::protocol::service_events::CallEvent;
use super::protocol::trace_events::ProtocolEvent;
use super::time::Instant;

/// The zero-based index of a trace record in its run. 32 bits suffice, because a run ends before it
/// reaches 2^32 records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventId(pub u32);

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("#{}", self.0))
    }
}

/// A cause of a trace event: either another event, or the absence of an expected message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CausalParent {
    /// The referenced event directly caused this one.
    Of(EventId),
    /// The referenced event, such as a message drop or a crash, may have kept an expected message
    /// from arriving. It is only a candidate cause: a rerun without the fault must confirm it.
    LackOf(EventId),
}

impl CausalParent {
    /// Returns the ID of the referenced record.
    pub const fn id(self) -> EventId {
        match self {
            CausalParent::Of(id) | CausalParent::LackOf(id) => id,
        }
    }
}

/// The causes of one record. There are usually few, so they are stored inline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Causes(SmallVec<CausalParent, 2>);

impl Causes {
    #[inline]
    pub const fn new() -> Causes {
        Causes(SmallVec::new())
    }

    #[inline]
    pub(crate) fn from_slice(parents: &[CausalParent]) -> Causes {
        Causes(SmallVec::from(parents))
    }

    #[inline]
    pub(crate) fn push(&mut self, parent: CausalParent) {
        self.0.push(parent);
    }
}

impl std::ops::Deref for Causes {
    type Target = [CausalParent];

    #[inline]
    fn deref(&self) -> &[CausalParent] {
        &self.0
    }
}

impl FromIterator<CausalParent> for Causes {
    fn from_iter<I: IntoIterator<Item = CausalParent>>(parents: I) -> Causes {
        Causes(parents.into_iter().collect())
    }
}

impl Extend<CausalParent> for Causes {
    fn extend<I: IntoIterator<Item = CausalParent>>(&mut self, parents: I) {
        self.0.extend(parents);
    }
}

impl<'a> IntoIterator for &'a Causes {
    type Item = &'a CausalParent;
    type IntoIter = std::slice::Iter<'a, CausalParent>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

/// Why a message did not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DropReason {
    /// Lost to the network's baseline loss rate.
    Network,
    /// The network was congested: too many messages were already in flight.
    Congested,
    /// Dropped by a fault.
    Fault(FaultId),
    /// The receiver was down.
    Down,
    /// The receiver's inbox was full.
    Overflow,
    /// The receiver was at capacity and rejected the request immediately.
    Shed,
    /// The request's deadline passed while it was queued.
    Expired,
    /// The receiver's checksum detected corruption in transit.
    Checksum,
    /// The sender or the receiver has taken its network links down.
    LinkDown,
}

/// The request or the response of a call between services. Each holds the callee's address and the
/// call's number, which matches a response to its request.
#[derive(Clone, Copy, Debug)]
pub enum CallLeg {
    Request(Address, u64),
    Response(Address, u64),
}

impl EventKind {
    /// Creates the event that records that a primitive of `fault` was applied.
    pub(crate) const fn primitive_applied(
        fault: FaultId,
        primitive: Arc<FaultPrimitive>,
    ) -> EventKind {
        EventKind::PrimitiveApplied { fault, primitive }
    }

    /// Returns the leg of a call if this event sends a request or delivers a response. Meaningful
    /// only if the nodes are services, whose messages have the call's number as their first field.
    pub fn call_leg(&self) -> Option<CallLeg> {
        use super::MessageClass::{Reply, Request};
        match self {
            EventKind::Sent { to, detail } if detail.kind.nature == Request => {
                Some(CallLeg::Request(*to, detail.values[0]))
            }
            EventKind::Delivered { from, detail } if detail.kind.nature == Reply => {
                Some(CallLeg::Response(*from, detail.values[0]))
            }
            _ => None,
        }
    }
}

/// The kind of a trace event, with its data.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum EventKind {
    /// A node or client started or restarted.
    Booted,
    /// A message was sent.
    Sent {
        /// The receiver.
        to: Address,
        /// Summary of the message.
        detail: MessageSummary,
    },
    /// A message arrived.
    Delivered {
        /// The sender.
        from: Address,
        /// Summary of the delivered message.
        detail: MessageSummary,
    },
    /// A message was dropped. The trace record is attributed to the intended receiver.
    Dropped {
        /// The sender of the dropped message.
        from: Address,
        /// Summary of the message.
        detail: MessageSummary,
        /// The reason for the drop.
        why: DropReason,
    },
    /// A timer expired.
    Fired {
        /// The timer's name.
        timer: &'static str,
    },
    /// A disk write was issued.
    Saved {
        /// Sequence number of the write.
        write_id: u64,
    },
    /// The disk acknowledged all writes up to a sequence number.
    Synced {
        /// Sequence number of the last acknowledged write.
        write_id: u64,
    },
    /// A crash lost disk writes: either the unsynced ones or the whole disk.
    Forgot {
        /// Number of writes lost.
        writes: u64,
    },
    /// No node has these acknowledged values any more, in memory or on disk.
    Missing(Arc<[MissingValue]>),
    /// A bit flipped silently.
    Corrupted {
        /// Where the bit flipped: in memory, on disk, in transit or in the CPU.
        site: CorruptionSite,
    },
    /// A node reported a protocol event.
    Noted(ProtocolEvent),
    /// A service or client recorded an RPC-level event, such as a failed attempt or an enqueued
    /// message.
    Call(CallEvent),
    /// A client or monitor recorded an event, such as the start or end of a request.
    Client(ClientReport),
    /// A node crashed, paused, restarted or resumed, and is now in this state.
    StateChanged(ProcessState),
    /// A fault was injected. It may stay dormant until it affects something.
    Injected(FaultId),
    /// A fault primitive (one low-level effect of a fault, such as cutting a link) was applied to
    /// its target nodes.
    PrimitiveApplied {
        /// The fault that the primitive belongs to.
        fault: FaultId,
        /// The primitive that was applied.
        primitive: Arc<FaultPrimitive>,
    },
    /// A fault was healed.
    Healed(FaultId),
    /// A named on/off setting was changed.
    Switched {
        /// Name of the setting that changed.
        switch: &'static str,
        /// The new value of the setting.
        on: bool,
    },
}

/// The value of a key's last acknowledged write, which no node has.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MissingValue {
    pub key: u64,
    pub value: u64,
    /// The other values of the key that some node has.
    pub remaining: Vec<u64>,
}

/// One event in the trace.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Record {
    /// Virtual time of the event.
    pub at: Instant,
    pub id: EventId,
    /// The node, client or monitor at which the event occurred, if any.
    pub who: Option<Address>,
    /// The event's causal parents.
    pub because: Causes,
    /// The kind of event, with its data.
    pub what: EventKind,
}

/// How much of the trace a sink retains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TraceLevel {
    /// Retains no records. For callers that need only the final state of the simulation.
    Nothing,
    /// Retains only what the property checkers need: protocol events, client reports, process state
    /// changes and faults. Omits messages and causal links.
    Milestones,
    /// Retains all records, with their causal links.
    #[default]
    Everything,
}

/// The buffer to which a world writes its records.
#[derive(Clone, Debug, Default)]
pub struct TraceSink {
    /// The trace level: which records are retained.
    pub level: TraceLevel,
    /// The retained trace records. They accumulate here until the owner of the sink removes them.
    pub records: Vec<Record>,
}

impl TraceSink {
    /// Creates an empty sink with the given trace level.
    pub fn new(level: TraceLevel) -> TraceSink {
        TraceSink { level, records: Vec::new() }
    }
}

impl Record {
    /// If this records a decision, returns the node or client that made it, and the decision.
    pub const fn decision(&self) -> Option<(Address, Decision)> {
        match (self.who, &self.what) {
            (Some(decider), EventKind::Call(CallEvent::Decision(decision))) => {
                Some((decider, *decision))
            }
            _ => None,
        }
    }
}
