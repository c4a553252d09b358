//! One simulation step: finds the recipient of the next event, and handles, queues or drops the
//! event.
//!
//! `process_pending` is the entry point. An event for a node is handled at once if the node is
//! free. Otherwise, `admit` drops it (the node is down), stores it in the inbox (paused) or hands
//! it to the node's work queue (busy).
//!
//! A *gray fault* makes a node drop or delay some requests while it otherwise looks healthy.

use super::faults::disk_writes::WRITEBACK_DELAY;
use super::host::{HostEvent, TimerKey};
use super::schedule::pending_event::{Envelope, Payload, PendingEvent};
use super::{HandledEvent, Kernel, draws};
use crate::address::Address;
use crate::client::{ClientEvent, ClientTimer, HealthMessage};
use crate::injection::fault_primitive::{Direction, FaultId};
use crate::model::node_runtime_state::{ArmedTimer, INBOX_MAX, ProcessState};
use crate::protocol::WriteId;
use crate::rng::{Identity, Purpose};
use crate::time::Span;
use crate::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

impl Kernel {
    /// Counts an event as processed, and mixes it into the run's hash. Virtual time advances only
    /// for events that are counted.
    pub(crate) fn count_event(&mut self, identity: Identity) {
        self.event_count += 1;
        self.update_digest(self.now.0 ^ identity.0);
    }

    /// Processes an event that has been popped from the queue.
    #[inline]
    pub(super) fn process_pending(&mut self, pending: PendingEvent, sink: &mut TraceSink) {
        match pending {
            PendingEvent::Deliver(envelope)
                if !envelope.to.is_node() || self.is_free(envelope.to) =>
            {
                self.deliver(envelope, sink);
            }
            PendingEvent::ClientTimer { client, timer } => {
                self.fire_client_timer(client, timer, sink);
            }
            PendingEvent::WorkDone { node, worker, incarnation } => {
                self.finish_work(node, worker, incarnation, sink);
            }
            PendingEvent::Timer { node, timer } => {
                let is_due = self.check_timer_entry(node, timer);
                if !is_due {
                    return;
                }
                if self.is_free(node) {
                    self.fire_timer(node, timer, sink);
                } else {
                    self.dispatch_or_defer(PendingEvent::Timer { node, timer }, sink);
                }
            }
            other => self.dispatch_or_defer(other, sink),
        }
    }

    /// Dispatches an event, unless its node is down, paused or busy.
    fn dispatch_or_defer(&mut self, pending: PendingEvent, sink: &mut TraceSink) {
        let ready = match pending.node() {
            Some(node) if !self.is_free(node) => self.admit(node, pending, sink),
            _ => Some(pending),
        };
        if let Some(pending) = ready {
            self.process_now(pending, sink);
        }
    }

    /// Returns whether a node can handle an event at once: it is running, has no queued work, and
    /// needs no processing time.
    fn is_free(&self, node: Address) -> bool {
        let node = &self.nodes[node.index()];
        // A slowdown delays every event at a replica. At a service, it only lengthens the timers
        // that model work.
        let is_slowed = !self.is_service_graph && !node.faults.slowdowns.is_empty();
        let needs_no_time = !self.queueing.takes_time() && !is_slowed;
        needs_no_time
            && node.is_idle()
            && node.process_state == ProcessState::Up
            && !node.is_retired
    }

    /// Drops or queues an event for a node that is down, paused or busy. Returns the event if it
    /// can be processed immediately.
    fn admit(
        &mut self,
        me: Address,
        pending: PendingEvent,
        sink: &mut TraceSink,
    ) -> Option<PendingEvent> {
        let node = &self.nodes[me.index()];
        // A retired node is the second instance of a Byzantine node whose fault has healed.
        if node.is_retired {
            self.discard(&pending);
            return None;
        }
        match node.process_state {
            ProcessState::Up => return self.enqueue_or_pass(me, pending, sink),
            ProcessState::Paused => self.push_to_inbox(me, pending, sink),
            ProcessState::Down => {
                if let PendingEvent::Deliver(envelope) = &pending {
                    self.drop_at_down_node(envelope, node.impaired_by(), sink);
                } else {
                    self.discard(&pending);
                }
            }
        }
        None
    }

    /// Appends an event to a paused node's inbox. A full inbox drops messages, but never a timer or
    /// a disk's confirmation, because nothing would repeat those.
    fn push_to_inbox(&mut self, me: Address, mut pending: PendingEvent, sink: &mut TraceSink) {
        let node = &mut self.nodes[me.index()];
        let paused_by = node.impaired_by();
        if node.inbox.len() >= INBOX_MAX
            && let PendingEvent::Deliver(envelope) = &pending
        {
            self.drop_at_receiver(envelope, DropReason::Overflow, paused_by, sink);
            return;
        }
        // Blame the pause for a message's delay. Mark a timer as expired but not yet handled.
        match &mut pending {
            PendingEvent::Deliver(envelope) => envelope.delayed_by = paused_by,
            PendingEvent::Timer { timer, .. } => {
                let armed = self.program.armed(me.index(), *timer);
                armed.expect("a timer that runs out is armed").scheduled_for = ArmedTimer::PARKED;
            }
            _ => {}
        }
        node.inbox.push_back(pending);
    }

    /// Drops a message on arrival at its receiver, and counts the drop as a processed event.
    pub(crate) fn drop_at_receiver(
        &mut self,
        envelope: &Envelope,
        why: DropReason,
        primitive: Option<EventId>,
        sink: &mut TraceSink,
    ) -> EventId {
        self.count_event(envelope.identity);
        self.drop_message(envelope, why, primitive, sink)
    }

    /// Passes a message to its receiver, unless a fault at the receiver drops, delays or rejects
    /// it.
    #[inline]
    pub(crate) fn deliver(&mut self, mut envelope: Envelope, sink: &mut TraceSink) {
        if let Some((fault, applied)) = self.omitted_on_receipt(&envelope) {
            self.drop_at_receiver(&envelope, DropReason::Fault(fault), Some(applied), sink);
            return;
        }
        if self.is_service_graph
            && let Some(since) = self.link_down(&envelope)
        {
            self.drop_at_receiver(&envelope, DropReason::LinkDown, Some(since), sink);
            return;
        }
        if let Some(corruption) = envelope.corrupted_by
            && self.safeguards.checksum
        {
            self.reject_corrupted(envelope.to, envelope.from, corruption, sink);
            self.drop_at_receiver(&envelope, DropReason::Checksum, Some(corruption), sink);
            return;
        }
        if self.may_be_gray(&envelope) {
            let Some(request) = self.apply_gray_faults(envelope, sink) else { return };
            envelope = request;
        }

        let Envelope { from, to, payload, identity, .. } = envelope;
        self.count_event(identity);
        let record = self.record_delivery(&envelope, sink);
        if to.is_node() {
            let counters = &mut self.nodes[to.index()].counters;
            counters.received += 1;
            counters.requests += u64::from(matches!(payload, Payload::Request(..)));
            // A "poisoned" node has a misconfiguration that crashes it on any input.
            if self.crash_if_poisoned(to, sink) {
                return self.discard_payload(payload);
            }
            if self.is_service_graph && self.respond_with_error(&envelope, record, sink) {
                return self.discard_payload(payload);
            }
        }
        self.dispatch_to_receiver(from, to, payload, HandledEvent { record, identity }, sink);
    }

    #[inline]
    fn record_delivery(&mut self, envelope: &Envelope, sink: &mut TraceSink) -> EventId {
        if !super::causality::keeps_messages(sink) {
            return self.skip_record();
        }
        let because = || {
            let mut causes = Causes::from_slice(&[CausalParent::Of(envelope.sent)]);
            causes.extend(envelope.delayed_by.map(CausalParent::Of));
            causes
        };
        let what =
            EventKind::Delivered { from: envelope.from, detail: self.describe(envelope.payload) };
        self.emit(sink, Some(envelope.to), because, what)
    }

    #[inline]
    fn dispatch_to_receiver(
        &mut self,
        from: Address,
        to: Address,
        payload: Payload,
        handled: HandledEvent,
        sink: &mut TraceSink,
    ) {
        match payload {
            Payload::Peer(handle) => {
                self.report_bulkhead_pass(to, from, handled.record, sink);
                let host_event = HostEvent::Deliver { from, handle };
                self.step_node(to, &host_event, handled, Some(from), sink);
            }
            Payload::Request(call, op) => {
                self.track_read(to, call, op);
                let host_event = HostEvent::Request { call, op };
                self.step_node(to, &host_event, handled, Some(from), sink);
            }
            Payload::Response(call, outcome) => {
                let event = ClientEvent::Answer { from, call, outcome };
                self.step_client(to, event, handled, sink);
            }
            Payload::Health(HealthMessage::Ping(serial)) if to.is_node() => {
                self.answer_ping(to, from, serial, handled, sink);
            }
            // Other health messages mean nothing to a node.
            Payload::Health(_) if to.is_node() => {}
            Payload::Health(health_message) => {
                let event = ClientEvent::HealthReport { from, aside: health_message };
                self.step_client(to, event, handled, sink);
            }
        }
    }

    fn omitted_on_receipt(&self, envelope: &Envelope) -> Option<(FaultId, EventId)> {
        if !envelope.to.is_node() {
            return None;
        }
        let faults = &self.nodes[envelope.to.index()].faults;
        faults.omission_fault(Direction::Receive, envelope.identity, self.rng)
    }

    /// Returns whether a gray fault may affect this request. That is the case if the receiver has
    /// an active fault that drops or delays requests, or if such a fault has already delayed this
    /// request.
    fn may_be_gray(&self, envelope: &Envelope) -> bool {
        // Between services, protocol messages can be requests too.
        let may_be_request =
            matches!(envelope.payload, Payload::Request(..)) || self.is_service_graph;
        if !may_be_request || !envelope.to.is_node() {
            return false;
        }
        let is_delayed = envelope.delayed_in_incarnation.is_some();
        let has_gray_fault = !self.nodes[envelope.to.index()].faults.gray_faults.is_empty();
        (is_delayed || has_gray_fault) && self.is_request(envelope)
    }

    /// Applies the receiver's gray faults to a request. Returns the request, or `None` if a fault
    /// dropped or delayed it.
    fn apply_gray_faults(
        &mut self,
        mut request: Envelope,
        sink: &mut TraceSink,
    ) -> Option<Envelope> {
        let Envelope { from, to, identity, .. } = request;
        let node = &self.nodes[to.index()];
        // A delayed request comes through here again when its delay ends.
        if let Some(incarnation) = request.delayed_in_incarnation {
            if incarnation == node.incarnation {
                return Some(request);
            }
            // A gray fault delayed this request, and the receiving node crashed during the delay.
            // The request is therefore lost.
            self.drop_at_receiver(&request, DropReason::Down, None, sink);
            return None;
        }
        let mut delay = Span::ZERO;
        for active in &node.faults.gray_faults {
            // A gray fault with no delay drops the request instead.
            let drops = active.delay == Span::ZERO;
            let key = identity.child(if drops { draws::GRAY_DROP } else { draws::GRAY_DELAY });
            if !self.rng.hits(key, Purpose::Fault(active.fault.0), active.rate) {
                continue;
            }
            if drops {
                let why = DropReason::Fault(active.fault);
                self.drop_at_receiver(&request, why, Some(active.applied), sink);
                return None;
            }
            delay = delay + active.delay;
            request.delayed_by = Some(active.applied);
        }
        if delay == Span::ZERO {
            return Some(request);
        }
        request.delayed_in_incarnation = Some(node.incarnation);
        let applied = request.delayed_by.expect("a delayed request records its fault");
        self.note_influence(request.sent, Some(applied));
        self.queue.push(self.now + delay, PendingEvent::Deliver(request));
        self.record_missed_message(from, applied, to);
        None
    }

    /// Returns whether an event-queue entry belongs to a timer that is still armed and is due now.
    /// If the timer has been postponed, queues the entry again for the new time.
    fn check_timer_entry(&mut self, me: Address, timer: TimerKey) -> bool {
        let armed = self.program.armed(me.index(), timer);
        // Disarming a timer, or moving it earlier, leaves a stale entry in the queue.
        let Some(armed) = armed.filter(|armed| armed.scheduled_for == self.now) else {
            self.program.release_timer_key(timer);
            return false;
        };
        if armed.due > self.now {
            armed.scheduled_for = armed.due;
            self.queue.push(armed.due, PendingEvent::Timer { node: me, timer });
            return false;
        }
        true
    }

    pub(crate) fn fire_timer(&mut self, me: Address, timer: TimerKey, sink: &mut TraceSink) {
        let fired = self.program.disarm(me.index(), timer);
        let (armed, kind) = fired.expect("a timer that runs out is armed");
        let identity = armed.identity;
        self.count_event(identity);
        let because = self.timer_causes(me, timer, &armed, kind.awaits, sink);
        let record = self.emit(sink, Some(me), || because, EventKind::Fired { timer: kind.name });
        self.step_node(
            me,
            &HostEvent::Timeout(timer),
            HandledEvent { record, identity },
            None,
            sink,
        );
    }

    pub(crate) fn fire_client_timer(
        &mut self,
        me: Address,
        timer: ClientTimer,
        sink: &mut TraceSink,
    ) {
        let index = self.member_index(me);
        let timers = &mut self.client_hosts[index].timers;
        // Canceling or rescheduling a client's timer leaves its old entry in the event queue.
        // Ignore this entry unless the timer is still armed and due now.
        if timers.get(timer.number()).is_none_or(|armed| armed.due != self.now) {
            return;
        }
        let armed = timers.remove(timer.number()).expect("it was there just now");
        let identity = armed.identity;
        self.count_event(identity);
        let because = self.client_timer_causes(me, &armed, timer, sink);
        let record =
            self.emit(sink, Some(me), || because, EventKind::Fired { timer: timer.name() });
        self.step_client(me, ClientEvent::Timeout(timer), HandledEvent { record, identity }, sink);
    }

    /// Acknowledges a node's writes up to `write_id`, sends the messages that waited for them, and
    /// tells the protocol. `saved` is the trace record of the write.
    pub(crate) fn complete_sync(
        &mut self,
        me: Address,
        write_id: WriteId,
        saved: EventId,
        identity: Identity,
        sink: &mut TraceSink,
    ) {
        // An acknowledged write stays in a volatile cache for a while if the disk is misconfigured,
        // or if fsync is off. Otherwise it is durable at once.
        let flush_fault = self.flush_delay(me);
        let writeback = self.safeguards.skips_fsync.then_some(WRITEBACK_DELAY);
        let time_in_cache = flush_fault.map(|(delay, _)| delay).or(writeback);
        let durable_at = time_in_cache.map(|delay| self.now + delay);
        let disk = self.program.disk_mut(me.index());
        let Some(synced) = disk.confirm(self.now, write_id, durable_at) else { return };
        self.nodes[me.index()].last_synced = synced;
        self.count_event(identity);

        let cached_by = flush_fault.map(|(_, applied)| applied);
        let delayed_by = self.nodes[me.index()].faults.latest_write_fault();
        let because = || {
            [Some(saved), cached_by, delayed_by]
                .into_iter()
                .flatten()
                .map(CausalParent::Of)
                .collect()
        };
        let record = self.emit(sink, Some(me), because, EventKind::Synced { write_id: write_id.0 });
        self.send_held_messages(me, record, sink);
        self.step_node(
            me,
            &HostEvent::Saved(write_id),
            HandledEvent { record, identity },
            None,
            sink,
        );
    }
}
