//! The send path: applies faults to a message, holds it until preceding writes are durable, and
//! decides its latency, loss and duplication.

use smallvec::SmallVec;

use super::Kernel;
use super::host::MessageHandle;
use super::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::sim::address::Address;
use crate::sim::client::HealthMessage;
use crate::sim::injection::fault_primitive::Direction;
use crate::sim::model::node_runtime_state::HeldMessage;
use crate::sim::protocol::outbox::RULES_AFTER_0_7;
use crate::sim::rng::{Identity, Purpose};
use crate::sim::time::{Instant, Span};
use crate::sim::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

/// Maximum extra delay of a reordered message, as a multiple of the link's longest latency.
const REORDER_LATENCIES: u64 = 3;
/// The network drops new messages once the event queue is this long, so that a runaway message loop
/// cannot exhaust memory. Large clusters get a higher limit.
const IN_FLIGHT_MAX: usize = 1 << 18;

/// Returns the event queue length at which the network starts to drop new messages. The limit is
/// high enough for every node to have a request and a response in flight to every other node.
const fn in_flight_max(nodes: usize) -> usize {
    let pairs = 2 * nodes * nodes;
    if pairs > IN_FLIGHT_MAX { pairs } else { IN_FLIGHT_MAX }
}

impl Kernel {
    /// Sends a protocol message from a node.
    #[inline]
    pub(crate) fn send_protocol_message(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        if let Some(names) = &mut self.names {
            names.name_subject(self.program.message(handle));
        }
        let node = &self.nodes[me.index()];
        let is_honest = node.faults.byzantine_faults.is_empty() && node.faults.flips.is_empty();
        if to.is_node()
            && is_honest
            && node.last_synced == node.last_write
            && self.can_use_fast_path(sink)
        {
            // Fast path for the common case: no fault alters the message and no write is pending.
            let mut envelope = Envelope::new(me, to, Payload::Peer(handle), identity);
            envelope.sent = self.skip_record();
            return self.schedule_delivery(envelope, sink);
        }
        self.send_with_faults(me, to, handle, identity, cause, sink);
    }

    /// Returns whether messages can skip routing and tracing: no node is equivocating, and the
    /// trace omits messages.
    fn can_use_fast_path(&self, sink: &TraceSink) -> bool {
        self.second_instances.is_empty() && !super::causality::keeps_messages(sink)
    }

    /// Sends a message after applying any Byzantine faults and bit flips.
    fn send_with_faults(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        if !to.is_node() {
            let Some(health_message) = self.program.take_health_message(handle) else { return };
            let envelope = Envelope::new(me, to, Payload::Health(health_message), identity);
            return self.send(envelope, (cause, None), sink);
        }
        let node = &self.nodes[me.index()];
        if node.faults.byzantine_faults.is_empty() && node.faults.flips.is_empty() {
            let envelope = Envelope::new(me, to, Payload::Peer(handle), identity);
            return self.send(envelope, (cause, None), sink);
        }
        let draft = |kernel: &Kernel| {
            let (names, program) = (kernel.names.as_ref()?, &kernel.program);
            Some(names.draft(program.message(handle), program.describe(handle)))
        };
        let honest = draft(self);
        let altered_by = self.forge_message(me, to, handle);
        if altered_by.is_none() {
            self.note_prevented_forgery(me, to, handle, cause);
        }
        self.replay_message(me, to, handle, identity, cause, sink);
        let corrupted_by = self.corrupt_message(me, handle, identity);
        let primitive = altered_by.or(corrupted_by.map(|(primitive, _)| primitive));
        if let (Some(honest), Some(altered), Some(names)) =
            (honest, primitive.and_then(|_| draft(self)), &mut self.names)
        {
            names.observe_alteration(identity, &honest, &altered);
        }
        let broken = corrupted_by
            .filter(|(_, is_detectable)| *is_detectable)
            .map(|(primitive, _)| primitive);
        let envelope = Envelope {
            corrupted_by: broken,
            ..Envelope::new(me, to, Payload::Peer(handle), identity)
        };
        self.send(envelope, (cause, primitive), sink);
    }

    /// Sends a message, or holds it until the sender's preceding writes are durable.
    pub(crate) fn send(
        &mut self,
        envelope: Envelope,
        causes: (EventId, Option<EventId>),
        sink: &mut TraceSink,
    ) {
        let instance = envelope.from.index();
        let node = &self.nodes[instance];
        let mut released_by = None;
        if node.last_synced < node.last_write && !self.program.replies_before_fsync(instance) {
            released_by = node.faults.early_sends.first().map(|active| active.applied);
            let late = node.faults.write_faults.last().map(|active| active.applied);
            // Heartbeats must not start to wait for a slow write when its fault is healed.
            let is_disk_late = late.is_some()
                || (node.last_synced < node.last_delayed_write
                    && self.program.follows(RULES_AFTER_0_7));
            if released_by.is_none() && !(is_disk_late && self.is_liveness_probe(&envelope)) {
                let awaited_write = node.last_write;
                let causes = (causes.0, causes.1.or(late));
                return self.nodes[instance].held_messages.push_back(HeldMessage {
                    awaited_write,
                    causes,
                    envelope,
                });
            }
        }
        self.route_and_transmit(envelope, causes, released_by, sink);
    }

    /// Routes and transmits a message. `released_by` is the event that allowed the message to
    /// leave, and is recorded as one of its causes. It is either the disk sync that the message
    /// waited for, or a fault that let the message skip that wait.
    #[inline]
    fn route_and_transmit(
        &mut self,
        mut envelope: Envelope,
        (cause, altered_by): (EventId, Option<EventId>),
        released_by: Option<EventId>,
        sink: &mut TraceSink,
    ) {
        if self.can_use_fast_path(sink) {
            envelope.sent = self.skip_record();
            return self.schedule_delivery(envelope, sink);
        }
        let Some(route) = self.route(envelope.from, envelope.to) else {
            return self.discard_payload(envelope.payload);
        };
        envelope.to = route.to;
        let from = &self.nodes[envelope.from.index()];
        let (altered_by, corrupted_by) =
            (altered_by.or(route.equivocation), from.state_corrupted_by);
        let slow = from.impaired_since.filter(|_| self.is_service_graph).map(|(_, id)| id);
        let others = [released_by, altered_by, corrupted_by.or(self.influencing_fault), slow];
        // If the sender is a service, list its ongoing degradations (such as a full queue) in the
        // trace as causes of this message.
        let mut degradations = SmallVec::<[EventId; 2]>::new();
        if self.is_service_graph {
            degradations.extend(from.degradations.start_events());
        }
        let because = || {
            let others =
                others.iter().flatten().chain(degradations.iter().filter(|id| Some(**id) != slow));
            std::iter::once(&cause).chain(others).copied().map(CausalParent::Of).collect()
        };
        self.transmit(envelope, &because, sink);
    }

    /// Sends the messages that were waiting for disk writes that are now durable. `synced` is the
    /// trace event that completed those writes.
    pub(crate) fn send_held_messages(
        &mut self,
        me: Address,
        synced: EventId,
        sink: &mut TraceSink,
    ) {
        loop {
            let node = &mut self.nodes[me.index()];
            let ready = node.last_synced;
            let Some(held) = node.held_messages.pop_front_if(|held| held.awaited_write <= ready)
            else {
                return;
            };
            self.route_and_transmit(held.envelope, held.causes, Some(synced), sink);
        }
    }

    /// Responds to a ping without involving the protocol.
    pub(super) fn answer_ping(
        &mut self,
        (me, to): (Address, Address),
        serial: u32,
        (cause, identity): (EventId, Identity),
        sink: &mut TraceSink,
    ) {
        let pong =
            Envelope::new(me, to, Payload::Health(HealthMessage::Pong(serial)), identity.child(0));
        self.transmit(pong, &|| Causes::from_slice(&[CausalParent::Of(cause)]), sink);
    }

    /// Records a send and puts the message on its link.
    #[inline]
    pub(crate) fn transmit(
        &mut self,
        mut envelope: Envelope,
        because: &dyn Fn() -> Causes,
        sink: &mut TraceSink,
    ) {
        let (from, to) = (self.public_address(envelope.from), self.public_address(envelope.to));
        envelope.from = from;
        envelope.sent = if super::causality::keeps_messages(sink) {
            let what = EventKind::Sent { to, detail: self.describe(envelope.payload) };
            let sent = self.emit(sink, Some(from), because, what);
            if let (Some(names), Payload::Peer(handle)) = (&mut self.names, envelope.payload) {
                names.observe_send(sent, envelope.identity, self.program.message(handle));
            }
            sent
        } else {
            self.skip_record()
        };
        self.schedule_delivery(envelope, sink);
    }

    /// Schedules the delivery of a message whose send has been recorded, or drops it.
    #[inline(always)]
    fn schedule_delivery(&mut self, mut envelope: Envelope, sink: &mut TraceSink) {
        let (from, to) = (envelope.from, self.public_address(envelope.to));
        envelope.sent_at = self.now;
        let travel = if self.queue.len() < in_flight_max(self.node_count) {
            self.decide_delivery(from, to, envelope.identity)
        } else {
            DeliveryOutcome::Lost(DropReason::Congested, None)
        };
        match travel {
            DeliveryOutcome::Lost(why, primitive) => {
                // Pass a reference to a clone of `envelope`, as an optimization. Taking the address
                // of the original would force the compiler to keep it on the stack instead of in
                // registers, which would slow down the common case in which the message is
                // delivered.
                self.drop_message(&envelope.clone(), why, primitive, sink);
            }
            DeliveryOutcome::Arrives { at, duplicate_at, delayed_by } => {
                envelope.delayed_by = delayed_by;
                self.note_influence(envelope.sent, delayed_by);
                if let Some(duplicate_at) = duplicate_at {
                    let (payload, identity) =
                        (self.copy_payload(envelope.payload), envelope.identity.twin());
                    let copy = Envelope { payload, identity, ..envelope };
                    self.queue.push(duplicate_at, PendingEvent::Deliver(copy));
                }
                self.queue.push(at, PendingEvent::Deliver(envelope));
                // A delayed message can make a monitor's health probe time out, just as a lost one
                // can. If either end is a monitor, record a fault's delay as a possible cause of
                // its timeouts.
                for (who, peer) in [(from, to), (to, from)] {
                    if let (Address::Monitor(_), Some(applied)) = (who, delayed_by) {
                        self.record_missed_message(who, applied, peer);
                    }
                }
            }
        }
    }

    /// Decides whether and when a message arrives. Applies the sender's faults first, then the
    /// network's normal loss and latency, and finally any faults on the link.
    #[inline(always)]
    fn decide_delivery(&self, from: Address, to: Address, identity: Identity) -> DeliveryOutcome {
        let rng = self.rng;
        if from.is_node() {
            let holds = &self.nodes[from.index()].faults;
            let dropped_by = holds
                .omission_fault(Direction::Send, identity, rng)
                .or_else(|| holds.withholding_fault(to));
            if let Some((fault, applied)) = dropped_by {
                return DeliveryOutcome::Lost(DropReason::Fault(fault), Some(applied));
            }
        }
        if rng.hits(identity, Purpose::Loss, self.network.loss) {
            return DeliveryOutcome::Lost(DropReason::Network, None);
        }
        let base = self.network.between(&self.topology, from, to);
        let mut wait = base.draw(rng, identity, Purpose::Latency);
        let mut twice = rng.hits(identity, Purpose::Duplicate, self.network.duplicate);
        let mut late = rng.hits(identity, Purpose::Reorder, self.network.reorder);
        let mut delayed = None;
        if !self.link_faults.is_empty() {
            for overlay in self.link_faults.on(from, to) {
                let purpose = Purpose::Fault(overlay.fault.0);
                if rng.hits(identity, purpose, overlay.fate.loss) {
                    return DeliveryOutcome::Lost(
                        DropReason::Fault(overlay.fault),
                        Some(overlay.pulled),
                    );
                }
                if let Some(delay) = &overlay.fate.delay {
                    wait = wait + delay.draw(rng, identity, purpose);
                    delayed = Some(overlay.pulled);
                }
                twice |= rng.hits(identity.child(2), purpose, overlay.fate.duplicate);
                if rng.hits(identity.child(3), purpose, overlay.fate.reorder) {
                    (late, delayed) = (true, Some(overlay.pulled));
                }
            }
        }
        if late {
            let most = Span(base.longest().0 * REORDER_LATENCIES);
            wait = wait + rng.span(self.redraw(identity, 4), Purpose::Reorder, &(Span(1)..=most));
        }
        let again = twice.then(|| {
            let extra = base.draw(rng, self.redraw(identity, 1), Purpose::Latency);
            self.now + wait + extra
        });
        DeliveryOutcome::Arrives { at: self.now + wait, duplicate_at: again, delayed_by: delayed }
    }

    /// Returns the identity for drawing a message's extra delay. Up to 0.7.0, the draw was shared
    /// with the receiver's effect at `former_place`.
    fn redraw(&self, message: Identity, former_place: u64) -> Identity {
        if self.program.follows(RULES_AFTER_0_7) {
            message.redraw()
        } else {
            message.child(former_place)
        }
    }
}

/// The result of sending a message over a link.
enum DeliveryOutcome {
    Lost(DropReason, Option<EventId>),
    Arrives { at: Instant, duplicate_at: Option<Instant>, delayed_by: Option<EventId> },
}
