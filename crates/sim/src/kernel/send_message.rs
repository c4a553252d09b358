//! The send path: applies faults to a message, holds it until preceding writes are durable, and
//! decides its latency, loss and duplication.
//!
//! A node's protocol message passes through these steps, unless a fast path skips those that have
//! nothing to do:
//!
//! 1. `send_with_faults` forges, replays or corrupts it.
//! 2. `send` holds it until the sender's writes are durable. Responses to clients start here.
//! 3. `route_and_transmit` picks the receiving instance, since an equivocating (Byzantine) node
//!    runs two, and collects the causes for the trace.
//! 4. `transmit` records the send. Messages from clients and from the kernel itself start here.
//! 5. `schedule_delivery` queues its arrival, or drops it.
//!
//! `self.names` collects display names for the values in messages, and never affects the run.

use smallvec::SmallVec;

use super::host::MessageHandle;
use super::schedule::pending_event::{Envelope, Payload, PendingEvent};
use super::{HandledEvent, Kernel, draws};
use crate::address::Address;
use crate::client::HealthMessage;
use crate::injection::fault_primitive::Direction;
use crate::model::network::Overlay;
use crate::model::node_runtime_state::{HeldMessage, SendCauses};
use crate::names::MessageSnapshot;
use crate::rng::{Identity, Purpose};
use crate::time::{Instant, Span};
use crate::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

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
        // Name the value or block in the message before a fault can alter it, so that the honest
        // version gets the plain name.
        if let Some(names) = &mut self.names {
            names.name_subject(self.program.message(handle));
        }
        let node = &self.nodes[me.index()];

        if to.is_node()
            && !node.faults.may_alter_messages()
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
        let unaltered = SendCauses { handled: cause, fault: None };
        // Clients and monitors do not understand protocol messages. Convert this one to a health
        // message, or drop it if it has no such equivalent.
        if !to.is_node() {
            let Some(health_message) = self.program.take_health_message(handle) else { return };
            let envelope = Envelope::new(me, to, Payload::Health(health_message), identity);
            return self.send(envelope, unaltered, sink);
        }
        let mut envelope = Envelope::new(me, to, Payload::Peer(handle), identity);
        if !self.nodes[me.index()].faults.may_alter_messages() {
            return self.send(envelope, unaltered, sink);
        }

        let original = self.snapshot_for_display(handle);
        let forged_by = self.forge_message(me, to, handle);
        if forged_by.is_none() {
            self.note_prevented_forgery(me, to, handle, cause);
        }
        self.replay_message(me, to, handle, identity, cause, sink);
        let flip = self.corrupt_message(me, handle, identity);

        let altered_by = forged_by.or(flip.map(|flip| flip.applied));
        if altered_by.is_some()
            && let Some(original) = original
            && let Some(altered) = self.snapshot_for_display(handle)
            && let Some(names) = &mut self.names
        {
            names.observe_alteration(identity, &original, &altered);
        }
        // Mark a flip that the receiver's checksum can detect.
        if let Some(flip) = flip
            && flip.is_detectable()
        {
            envelope.corrupted_by = Some(flip.applied);
        }
        self.send(envelope, SendCauses { handled: cause, fault: altered_by }, sink);
    }

    /// Captures a message's current contents, so that the display can show how a fault changed
    /// them. Returns `None` if the run collects no display names.
    fn snapshot_for_display(&self, handle: MessageHandle) -> Option<MessageSnapshot> {
        let names = self.names.as_ref()?;
        Some(names.snapshot(self.program.message(handle), self.program.describe(handle)))
    }

    /// Sends a message, or holds it until the sender's preceding writes are durable.
    pub(crate) fn send(&mut self, envelope: Envelope, causes: SendCauses, sink: &mut TraceSink) {
        let released_by = match self.departure(&envelope) {
            Departure::Now => None,
            Departure::NowByFault(applied) => Some(applied),
            Departure::AfterSync => return self.hold_until_synced(envelope, causes),
        };
        self.route_and_transmit(envelope, causes, released_by, sink);
    }

    /// Decides when a message leaves its sender. As a rule, it must not reveal state that a crash
    /// could still lose, so it waits for the sender's pending writes.
    #[inline]
    fn departure(&self, envelope: &Envelope) -> Departure {
        let instance = envelope.from.index();
        let node = &self.nodes[instance];
        let has_pending_write = node.last_synced < node.last_write;
        if !has_pending_write || self.program.replies_before_fsync(instance) {
            return Departure::Now;
        }
        if let Some(early_send) = node.faults.early_sends.first() {
            return Departure::NowByFault(early_send.applied);
        }
        if self.overtakes_slow_disk(envelope) { Departure::Now } else { Departure::AfterSync }
    }

    #[inline]
    fn hold_until_synced(&mut self, envelope: Envelope, causes: SendCauses) {
        let node = &mut self.nodes[envelope.from.index()];
        let fault = causes.fault.or(node.faults.latest_write_fault());
        node.held_messages.push_back(HeldMessage {
            awaited_write: node.last_write,
            causes: SendCauses { fault, ..causes },
            envelope,
        });
    }

    /// Returns whether a message may skip the wait for a faulty disk. Heartbeats and probes may,
    /// because a real node sends them from another thread.
    fn overtakes_slow_disk(&self, envelope: &Envelope) -> bool {
        let node = &self.nodes[envelope.from.index()];
        // A delayed write can outlast its fault, and heartbeats must not start to wait for it when
        // the fault is healed.
        let is_disk_slow = node.faults.latest_write_fault().is_some()
            || node.last_synced < node.last_delayed_write;
        is_disk_slow && self.is_liveness_probe(envelope)
    }

    /// Routes and transmits a message. `released_by` is the event that allowed the message to
    /// leave, and is recorded as one of its causes. It is either the disk sync that the message
    /// waited for, or a fault that let the message skip that wait.
    #[inline]
    fn route_and_transmit(
        &mut self,
        mut envelope: Envelope,
        causes: SendCauses,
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

        let sender = &self.nodes[envelope.from.index()];
        let altered_by = causes.fault.or(route.equivocation);
        let misled_by = sender.state_corrupted_by.or(self.influencing_fault);
        let impaired_by = if self.is_service_graph { sender.impaired_by() } else { None };
        let parents = [Some(causes.handled), released_by, altered_by, misled_by, impaired_by];
        // If the sender is a service, list its ongoing degradations (such as a full queue) in the
        // trace as causes of this message.
        let mut degradations = SmallVec::<EventId, 2>::new();
        if self.is_service_graph {
            degradations.extend(sender.degradations.start_events());
        }
        let because = || {
            let other_degradations = degradations.iter().filter(|id| Some(**id) != impaired_by);
            parents
                .iter()
                .flatten()
                .chain(other_degradations)
                .copied()
                .map(CausalParent::Of)
                .collect()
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
            let last_synced = node.last_synced;
            let Some(held) =
                node.held_messages.pop_front_if(|held| held.awaited_write <= last_synced)
            else {
                return;
            };
            self.route_and_transmit(held.envelope, held.causes, Some(synced), sink);
        }
    }

    /// Responds to a ping without involving the protocol.
    pub(super) fn answer_ping(
        &mut self,
        me: Address,
        to: Address,
        serial: u32,
        ping: HandledEvent,
        sink: &mut TraceSink,
    ) {
        let identity = ping.identity.child(draws::RESPONSE);
        let pong = Envelope::new(me, to, Payload::Health(HealthMessage::Pong(serial)), identity);
        self.transmit(pong, &|| Causes::from_slice(&[CausalParent::Of(ping.record)]), sink);
    }

    /// Records a send and puts the message on its link.
    #[inline]
    pub(crate) fn transmit(
        &mut self,
        mut envelope: Envelope,
        because: &dyn Fn() -> Causes,
        sink: &mut TraceSink,
    ) {
        let from = self.public_address(envelope.from);
        let to = self.public_address(envelope.to);
        envelope.from = from;
        envelope.sent = if super::causality::keeps_messages(sink) {
            let what = EventKind::Sent { to, detail: self.describe(envelope.payload) };
            let sent = self.emit(sink, Some(from), because, what);
            if let Some(names) = &mut self.names
                && let Payload::Peer(handle) = envelope.payload
            {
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
        let from = envelope.from;
        let to = self.public_address(envelope.to);
        envelope.sent_at = self.now;
        let outcome = if self.queue.len() < in_flight_max(self.node_count) {
            self.decide_delivery(from, to, envelope.identity)
        } else {
            DeliveryOutcome::Lost(DropReason::Congested, None)
        };
        match outcome {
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
                    let payload = self.copy_payload(envelope.payload);
                    let identity = envelope.identity.twin();
                    let copy = Envelope { payload, identity, ..envelope };
                    self.queue.push(duplicate_at, PendingEvent::Deliver(copy));
                }
                self.queue.push(at, PendingEvent::Deliver(envelope));
                // A delayed message can make a monitor's health probe time out, just as a lost one
                // can. If either end is a monitor, record a fault's delay as a possible cause of
                // its timeouts.
                if let Some(applied) = delayed_by {
                    for (who, peer) in [(from, to), (to, from)] {
                        if matches!(who, Address::Monitor(_)) {
                            self.record_missed_message(who, applied, peer);
                        }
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
            let faults = &self.nodes[from.index()].faults;
            let dropped_by = faults
                .omission_fault(Direction::Send, identity, rng)
                .or_else(|| faults.withholding_fault(to));
            if let Some((fault, applied)) = dropped_by {
                return DeliveryOutcome::Lost(DropReason::Fault(fault), Some(applied));
            }
        }
        if rng.hits(identity, Purpose::Loss, self.network.loss) {
            return DeliveryOutcome::Lost(DropReason::Network, None);
        }

        let latency = self.network.between(&self.topology, from, to);
        let mut delay = latency.draw(rng, identity, Purpose::Latency);
        let mut is_duplicated = rng.hits(identity, Purpose::Duplicate, self.network.duplicate);
        let mut is_reordered = rng.hits(identity, Purpose::Reorder, self.network.reorder);
        let mut delayed_by = None;
        if !self.link_faults.is_empty() {
            for link_fault in self.link_faults.on(from, to) {
                let Overlay { fault, applied_at: applied, impairment } = link_fault;
                let purpose = Purpose::Fault(fault.0);
                if rng.hits(identity, purpose, impairment.loss) {
                    return DeliveryOutcome::Lost(DropReason::Fault(*fault), Some(*applied));
                }
                if let Some(extra) = &impairment.delay {
                    delay = delay + extra.draw(rng, identity, purpose);
                    delayed_by = Some(*applied);
                }
                if rng.hits(identity.child(draws::LINK_DUPLICATES), purpose, impairment.duplicate) {
                    is_duplicated = true;
                }
                if rng.hits(identity.child(draws::LINK_REORDERS), purpose, impairment.reorder) {
                    is_reordered = true;
                    delayed_by = Some(*applied);
                }
            }
        }

        if is_reordered {
            let longest = Span(latency.longest().0 * REORDER_LATENCIES);
            delay = delay + rng.span(identity.redraw(), Purpose::Reorder, &(Span(1)..=longest));
        }
        let at = self.now + delay;
        let mut duplicate_at = None;
        if is_duplicated {
            duplicate_at = Some(at + latency.draw(rng, identity.redraw(), Purpose::Latency));
        }
        DeliveryOutcome::Arrives { at, duplicate_at, delayed_by }
    }
}

/// When a message leaves its sender.
enum Departure {
    Now,
    /// At once, because the fault applied at this record lets it skip the wait for fsync.
    NowByFault(EventId),
    /// Once the sender's pending writes are durable.
    AfterSync,
}

/// The result of sending a message over a link.
enum DeliveryOutcome {
    /// The reason, and the record that applied the responsible fault, if any.
    Lost(DropReason, Option<EventId>),
    Arrives {
        at: Instant,
        duplicate_at: Option<Instant>,
        delayed_by: Option<EventId>,
    },
}
