//! Scheduled events: messages in flight, timers, disk completions and fault actions.

use std::sync::Arc;

use crate::address::Address;
use crate::client::{CallId, ClientTimer, HealthMessage, Op, Outcome};
use crate::injection::fault_primitive::{FaultId, FaultPrimitive, Plan};
use crate::kernel::host::{MessageHandle, TimerKey};
use crate::protocol::WriteId;
use crate::rng::Identity;
use crate::time::Instant;
use crate::trace::EventId;

/// The payload of a message.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Payload {
    /// A protocol message.
    Peer(MessageHandle),
    /// A client request.
    Request(CallId, Op),
    /// The response to a client request.
    Response(CallId, Outcome),
    /// A health message.
    Health(HealthMessage),
}

/// A message in flight.
#[derive(Clone, Debug)]
pub(crate) struct Envelope {
    pub from: Address,
    pub to: Address,
    pub payload: Payload,
    pub sent: EventId,
    pub sent_at: Instant,
    pub identity: Identity,
    /// The event that delayed the message, if any.
    pub delayed_by: Option<EventId>,
    /// Set if a gray fault delayed this request at its receiver. Holds the receiver's incarnation
    /// number when the delay began. If that number has changed by the end of the delay, the
    /// receiver crashed in between.
    pub delayed_in_incarnation: Option<u32>,
    /// The fault event that corrupted the message in transit, which a checksum can detect.
    pub corrupted_by: Option<EventId>,
}

impl Envelope {
    /// Creates a message that has not been sent yet.
    pub(crate) const fn new(
        from: Address,
        to: Address,
        payload: Payload,
        identity: Identity,
    ) -> Envelope {
        Envelope {
            from,
            to,
            payload,
            sent: EventId(0),
            sent_at: Instant::ZERO,
            identity,
            delayed_by: None,
            delayed_in_incarnation: None,
            corrupted_by: None,
        }
    }
}

/// An event in the queue.
#[derive(Clone, Debug)]
pub(crate) enum PendingEvent {
    /// A message arrives.
    Deliver(Envelope),
    /// The scrubber finishes reading a node's disk.
    Scrub { node: Address },
    /// A node's timer expires, unless it has been rescheduled or disarmed.
    Timer { node: Address, timer: TimerKey },
    /// A client's timer expires, unless it has been rescheduled or disarmed.
    ClientTimer { client: Address, timer: ClientTimer },
    /// A disk acknowledges all writes up to `write_id`.
    Synced {
        node: Address,
        write_id: WriteId,
        incarnation: u32,
        identity: Identity,
        saved: EventId,
    },
    /// The watchdog checks whether write `write_id` has completed.
    Watchdog { node: Address, write_id: WriteId, incarnation: u32 },
    /// A node's worker finishes processing its current event. `worker` is the index of its work
    /// queue.
    WorkDone { node: Address, worker: usize, incarnation: u32 },
    /// A process that crashed itself restarts.
    Restart { node: Address, fault: FaultId, incarnation: u32 },
    /// A liveness probe restarts a hung service instance. `since` is the trace event at which the
    /// hang began, and nothing happens if that hang has already ended.
    KillHung { node: Address, since: EventId },
    /// A staged rollout runs its final health check on the nodes that it changed.
    CheckRollout { fault: FaultId, injected: EventId },
    /// The event that a deferred fault was waiting for has occurred, so the fault starts.
    StartFault { fault: FaultId, injected: EventId, plan: Box<Plan> },
    /// A fault primitive is applied.
    ApplyPrimitive { fault: FaultId, injected: EventId, primitive: Arc<FaultPrimitive> },
    /// A fault heals automatically, because its duration has elapsed or operators have repaired it.
    Heal { fault: FaultId },
}

impl PendingEvent {
    /// Returns whether this is the delivery of a client request.
    pub(crate) fn is_client_request(&self) -> bool {
        matches!(self, PendingEvent::Deliver(Envelope { payload: Payload::Request(..), .. }))
    }

    /// Returns the node that must process this event. `None` if a client, a monitor or the kernel
    /// handles it.
    pub(crate) fn node(&self) -> Option<Address> {
        match self {
            PendingEvent::Deliver(envelope) => Some(envelope.to).filter(|to| to.is_node()),
            PendingEvent::Timer { node, .. } | PendingEvent::Synced { node, .. } => Some(*node),
            PendingEvent::ClientTimer { .. }
            | PendingEvent::Scrub { .. }
            | PendingEvent::Watchdog { .. }
            | PendingEvent::WorkDone { .. }
            | PendingEvent::Restart { .. }
            | PendingEvent::KillHung { .. }
            | PendingEvent::CheckRollout { .. }
            | PendingEvent::StartFault { .. }
            | PendingEvent::ApplyPrimitive { .. }
            | PendingEvent::Heal { .. } => None,
        }
    }
}
