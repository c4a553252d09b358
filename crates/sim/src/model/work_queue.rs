//! Service times and bounded work queues at a node.
//!
//! A node processes events one at a time, in arrival order. When its queue is full, a message is
//! dropped, or a request is rejected immediately if load shedding is on. Without a bulkhead all
//! events share one queue, so a flood of requests delays heartbeats. With one, requests have their
//! own queue and worker. A node with zero service time bypasses the queues and generates no extra
//! events.
//!
//! An event's path starts in `Kernel::enqueue_or_pass`. When a worker takes it, a `WorkDone` event
//! is scheduled for the end of its service time. `Kernel::finish_work` then hands it to
//! `Kernel::process_now`, which runs its handler. Throughout, `me` is the node that owns the queue,
//! and `worker` is the index of the queue and its worker.

use std::collections::VecDeque;

use super::node_runtime_state::{ArmedTimer, INBOX_MAX, Node, ProcessState};
use crate::address::Address;
use crate::client::Outcome;
use crate::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::kernel::{Kernel, draws};
use crate::protocol::trace_events::ProtocolEvent;
use crate::rng::{Identity, mix};
use crate::time::Span;
use crate::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

/// A node's service times and queueing policy, before any fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Service {
    /// Service time per client request.
    pub request_time: Span,
    /// Service time per peer message. Timers take no time, but still wait in the queue.
    pub message: Span,
    /// Maximum number of waiting events per queue.
    pub queue_capacity: usize,
    /// Whether a request is rejected immediately when the queue is full.
    pub shedding: bool,
    /// Whether client requests have their own queue and worker (a bulkhead), so that they cannot
    /// delay peer messages.
    pub bulkhead: bool,
    /// Whether a request that has outlived its client's timeout is dropped when it is dequeued.
    pub deadlines: bool,
    /// The clients' timeout per attempt, after which a queued request counts as expired.
    pub client_timeout: Span,
}

impl Default for Service {
    /// Returns settings with zero service time.
    fn default() -> Service {
        Service {
            request_time: Span::ZERO,
            message: Span::ZERO,
            queue_capacity: INBOX_MAX,
            shedding: false,
            bulkhead: false,
            deadlines: false,
            client_timeout: Span::LONGEST,
        }
    }
}

/// Name of the on/off setting that enables load shedding.
pub const SHEDDING: &str = "load_shedding";
/// Name of the on/off setting that gives client requests their own queue (a bulkhead).
pub const BULKHEAD: &str = "bulkhead";
/// Name of the on/off setting that makes a paused or slow node handle queued messages before
/// expired timers.
pub const INBOX_FIRST: &str = "inbox_first";
/// Name of the on/off setting that enables deadline propagation.
pub const DEADLINES: &str = "deadlines";

/// Name of the on/off setting that gives nodes a finite capacity in a scenario that specifies no
/// service times. Without it, requests take no time and nodes cannot be overloaded.
pub const CAPACITY_LIMIT: &str = "capacity_limit";
/// The service time per request under [`CAPACITY_LIMIT`]: 100 requests per second.
pub const LIMITED_SERVICE_TIME: Span = Span::millis(10);
/// The queue length under [`CAPACITY_LIMIT`].
const LIMITED_QUEUE_LEN: usize = 64;

impl Service {
    /// Returns whether any service time is nonzero.
    pub(crate) fn takes_time(&self) -> bool {
        self.request_time > Span::ZERO || self.message > Span::ZERO
    }

    /// Changes the on/off setting named `switch`, and returns whether that setting exists.
    /// `capacity_limit` always exists. The other settings exist only if a service time is nonzero.
    pub(crate) fn set(&mut self, switch: &str, on: bool) -> bool {
        if switch == CAPACITY_LIMIT {
            self.request_time = if on { LIMITED_SERVICE_TIME } else { Span::ZERO };
            self.queue_capacity = if on { LIMITED_QUEUE_LEN } else { INBOX_MAX };
            return true;
        }
        match switch {
            SHEDDING => self.shedding = on,
            BULKHEAD => self.bulkhead = on,
            DEADLINES => self.deadlines = on,
            _ => return false,
        }
        self.takes_time()
    }

    /// Returns the name and value of the load shedding, bulkhead and deadline settings. Empty if
    /// all service times are zero.
    pub(crate) fn switches(&self) -> Vec<(&'static str, bool)> {
        if !self.takes_time() {
            return Vec::new();
        }
        vec![(SHEDDING, self.shedding), (BULKHEAD, self.bulkhead), (DEADLINES, self.deadlines)]
    }
}

/// Index of the queue for peer messages and timers, and for requests if there is no bulkhead.
const SHARED_QUEUE: usize = 0;
/// Index of the separate queue that client requests use if the bulkhead is enabled.
const REQUEST_QUEUE: usize = 1;

/// One of a node's workers, with the queue of events that wait for it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Worker {
    /// The event being processed.
    current: Option<PendingEvent>,
    /// Waiting events, in arrival order.
    waiting: VecDeque<PendingEvent>,
    /// Whether the event being processed was due to finish while the node was paused. If so, it is
    /// completed when the node resumes.
    finished_while_paused: bool,
    /// Whether the queue is overloaded. Set when it overflows, and cleared when it has drained to
    /// half its capacity.
    is_overloaded: bool,
}

impl Worker {
    pub(crate) const fn is_idle(&self) -> bool {
        self.current.is_none()
    }

    /// Returns the number of events, including the one being processed.
    pub(crate) fn len(&self) -> usize {
        if self.is_idle() { self.waiting.len() } else { self.waiting.len() + 1 }
    }

    /// Iterates over the current and waiting events.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &PendingEvent> {
        self.current.iter().chain(&self.waiting)
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut PendingEvent> {
        self.current.iter_mut().chain(&mut self.waiting)
    }

    /// Dequeues the oldest event, or the oldest timer if `timers_first` is set and there is one.
    fn dequeue(&mut self, timers_first: bool) -> Option<PendingEvent> {
        if timers_first
            && let Some(index) =
                self.waiting.iter().position(|event| matches!(event, PendingEvent::Timer { .. }))
        {
            return self.waiting.remove(index);
        }
        self.waiting.pop_front()
    }

    /// If this worker is processing a message, returns the ID of the trace event that sent it.
    pub(crate) fn current_message(&self) -> Option<EventId> {
        match &self.current {
            Some(PendingEvent::Deliver(envelope)) => Some(envelope.sent),
            _ => None,
        }
    }
}

impl Node {
    /// Returns the number of events that wait because the node is busy or paused.
    pub(crate) fn queue_length(&self) -> usize {
        self.inbox.len() + self.workers.iter().map(Worker::len).sum::<usize>()
    }

    /// Returns whether all of the node's workers are idle.
    pub(crate) fn is_idle(&self) -> bool {
        self.workers.iter().all(Worker::is_idle)
    }
}

fn bypasses_queue(pending: &PendingEvent) -> bool {
    match pending {
        // A message that a gray fault has delayed was already dequeued once.
        PendingEvent::Deliver(envelope) => envelope.delayed_in_incarnation.is_some(),
        PendingEvent::Timer { .. } => false,
        // A slow node does not slow its disk.
        _ => true,
    }
}

impl Kernel {
    /// Queues an event at a running node. Returns the event if it can be processed immediately.
    pub(crate) fn enqueue_or_pass(
        &mut self,
        me: Address,
        mut pending: PendingEvent,
        sink: &mut TraceSink,
    ) -> Option<PendingEvent> {
        if bypasses_queue(&pending) {
            return Some(pending);
        }

        let worker = self.queue_index(&pending);
        let service_time = self.service_time(me, &pending);
        // If a fault slows the node, report this event as one that the fault has affected. The UI
        // uses that to show when the fault first acted.
        let slowed_by =
            self.nodes[me.index()].faults.slowdowns.last().map(|slowdown| slowdown.applied);
        if slowed_by.is_some()
            && service_time > Span::ZERO
            && let Some(origin) = self.queued_event_origin(me, &pending)
        {
            self.note_influence(origin, slowed_by);
        }

        let queue = &mut self.nodes[me.index()].workers[worker];
        if queue.is_idle() && service_time == Span::ZERO {
            return Some(pending);
        }

        // The event will be handled late. Record why, so that the trace can cite the cause.
        let delayed_by = slowed_by.or(queue.current_message());
        match &mut pending {
            PendingEvent::Deliver(envelope) => {
                let is_full = queue.waiting.len() >= self.queueing.queue_capacity;
                if is_full {
                    self.handle_overflow(me, worker, envelope, sink);
                    return None;
                }
                envelope.delayed_by = delayed_by.or(envelope.delayed_by);
            }
            PendingEvent::Timer { timer, .. } => {
                let armed =
                    self.program.armed(me.index(), *timer).expect("a timer that runs out is armed");
                // Mark the timer as expired but not yet handled. Rearming it overwrites the mark,
                // which is how `discard_if_stale_timer` detects a stale queue entry.
                armed.scheduled_for = ArmedTimer::PARKED;
                armed.delayed_by = delayed_by;
            }
            _ => {}
        }

        if queue.is_idle() {
            self.begin_work(me, worker, pending, service_time);
        } else {
            queue.waiting.push_back(pending);
        }
        None
    }

    fn queue_index(&self, pending: &PendingEvent) -> usize {
        if pending.is_client_request() && self.queueing.bulkhead {
            REQUEST_QUEUE
        } else {
            SHARED_QUEUE
        }
    }

    fn service_time(&self, me: Address, pending: &PendingEvent) -> Span {
        let base_time = match pending {
            PendingEvent::Deliver(_) if pending.is_client_request() => self.queueing.request_time,
            PendingEvent::Deliver(_) => self.queueing.message,
            _ => Span::ZERO,
        };
        self.nodes[me.index()].faults.processing_time(base_time)
    }

    /// Returns the trace event that sent a message or armed a timer.
    fn queued_event_origin(&mut self, me: Address, pending: &PendingEvent) -> Option<EventId> {
        match pending {
            PendingEvent::Deliver(envelope) => Some(envelope.sent),
            PendingEvent::Timer { timer, .. } => {
                self.program.armed(me.index(), *timer).map(|armed| armed.armed_by.id())
            }
            _ => None,
        }
    }

    fn begin_work(
        &mut self,
        me: Address,
        worker: usize,
        pending: PendingEvent,
        service_time: Span,
    ) {
        let node = &mut self.nodes[me.index()];
        node.workers[worker].current = Some(pending);
        let incarnation = node.incarnation;
        self.queue.push(
            self.now + service_time,
            PendingEvent::WorkDone { node: me, worker, incarnation },
        );
    }

    /// Finishes the event that one of a node's workers is processing, and starts the next in its
    /// queue. `worker` is the worker's index.
    pub(crate) fn finish_work(
        &mut self,
        me: Address,
        worker: usize,
        incarnation: u32,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        // The node has crashed since this work began, so the work is lost.
        if node.incarnation != incarnation {
            return;
        }
        if node.process_state == ProcessState::Paused {
            node.workers[worker].finished_while_paused = true;
            return;
        }

        if let Some(finished) = node.workers[worker].current.take() {
            let was_discarded = self.discard_if_stale_timer(me, &finished);
            if !was_discarded {
                self.process_now(finished, sink);
            }
        }

        // Handling the event may have crashed the node.
        if self.nodes[me.index()].incarnation == incarnation {
            self.start_next_queued(me, worker, sink);
        }
    }

    /// Discards a timer that was rescheduled or disarmed while it was queued. Returns whether it
    /// did.
    fn discard_if_stale_timer(&mut self, me: Address, pending: &PendingEvent) -> bool {
        let PendingEvent::Timer { timer, .. } = *pending else { return false };
        let armed = self.program.armed(me.index(), timer);
        let is_stale = armed.is_none_or(|armed| armed.scheduled_for != ArmedTimer::PARKED);
        if is_stale {
            self.program.release_timer_key(timer);
        }
        is_stale
    }

    fn start_next_queued(&mut self, me: Address, worker: usize, sink: &mut TraceSink) {
        let timers_first = self.safeguards.timers_first;
        while let Some(next) = self.nodes[me.index()].workers[worker].dequeue(timers_first) {
            if self.discard_if_stale_timer(me, &next) {
                continue;
            }
            if let PendingEvent::Deliver(envelope) = &next
                && self.is_expired(envelope)
            {
                self.drop_expired(me, envelope, sink);
                continue;
            }
            let service_time = self.service_time(me, &next);
            self.begin_work(me, worker, next, service_time);
            break;
        }
        self.clear_overload(me, worker, sink);
    }

    /// Reports the end of an overload once the queue is at most half full.
    fn clear_overload(&mut self, me: Address, worker: usize, sink: &mut TraceSink) {
        let queue = &mut self.nodes[me.index()].workers[worker];
        let is_over_half_full = queue.waiting.len() * 2 > self.queueing.queue_capacity;
        if !queue.is_overloaded || is_over_half_full {
            return;
        }
        queue.is_overloaded = false;
        let node = &mut self.nodes[me.index()];
        node.bulkhead_reported = false;
        // The node is no longer impaired, unless a fault still stops or slows it.
        if node.process_state == ProcessState::Up && node.faults.has_no_slowdown() {
            node.impaired_since = None;
            self.refresh_impaired();
        }
        self.emit(sink, Some(me), Causes::new, EventKind::Noted(ProtocolEvent::OverloadCleared));
    }

    /// Returns whether deadline propagation is enabled and a request has outlived its client's
    /// timeout.
    fn is_expired(&self, envelope: &Envelope) -> bool {
        matches!(envelope.payload, Payload::Request(..))
            && self.queueing.deadlines
            && self.now.since(envelope.sent_at) >= self.queueing.client_timeout
    }

    fn drop_expired(&mut self, me: Address, request: &Envelope, sink: &mut TraceSink) {
        let dropped = self.drop_at_receiver(request, DropReason::Expired, request.delayed_by, sink);
        self.record_containment(me, "deadlines", request.from, dropped, sink);
    }

    /// Records in the trace that a fault-tolerance mechanism, such as load shedding, *contained* an
    /// error (kept it from spreading). `from` is the sender of the message concerned.
    pub(crate) fn record_containment(
        &mut self,
        me: Address,
        mechanism: &'static str,
        from: Address,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let causes = || Causes::from_slice(&[CausalParent::Of(cause)]);
        let event = EventKind::Noted(ProtocolEvent::Contained { by: mechanism, from });
        self.emit(sink, Some(me), causes, event);
    }

    /// Handles queue overflow: drops the message, and sends a rejection if it is a request and load
    /// shedding is on.
    fn handle_overflow(
        &mut self,
        me: Address,
        worker: usize,
        envelope: &Envelope,
        sink: &mut TraceSink,
    ) {
        let queue = &self.nodes[me.index()].workers[worker];
        let blocked_by = queue.current_message();
        if !queue.is_overloaded {
            self.report_overload(me, worker, envelope.sent, sink);
        }

        let call = match envelope.payload {
            Payload::Request(call, _) if self.queueing.shedding => call,
            _ => {
                self.drop_at_receiver(envelope, DropReason::Overflow, blocked_by, sink);
                return;
            }
        };
        let dropped = self.drop_at_receiver(envelope, DropReason::Shed, blocked_by, sink);
        self.record_containment(me, "load shedding", envelope.from, dropped, sink);

        // Send the `Busy` response directly, without waiting in the node's work queue or for its
        // pending disk writes.
        let busy = Payload::Response(call, Outcome::Busy);
        let identity = envelope.identity.child(draws::BUSY_RESPONSE);
        let causes = || Causes::from_slice(&[CausalParent::Of(dropped)]);
        self.transmit(Envelope::new(me, envelope.from, busy, identity), &causes, sink);
    }

    /// Marks a queue as overloaded, and records that in the trace. `sent` is the trace event that
    /// sent the message which did not fit.
    fn report_overload(&mut self, me: Address, worker: usize, sent: EventId, sink: &mut TraceSink) {
        let queue = &self.nodes[me.index()].workers[worker];
        let blocked_by = queue.current_message();
        let waiting = queue.waiting.len() as u64;
        let causes = || match blocked_by {
            Some(blocker) => {
                Causes::from_slice(&[CausalParent::Of(sent), CausalParent::Of(blocker)])
            }
            None => Causes::from_slice(&[CausalParent::Of(sent)]),
        };
        let event = EventKind::Noted(ProtocolEvent::Overloaded { waiting });
        let overloaded = self.emit(sink, Some(me), causes, event);

        let node = &mut self.nodes[me.index()];
        node.workers[worker].is_overloaded = true;
        node.impaired_since.get_or_insert((self.now, overloaded));
        self.refresh_impaired();
    }

    /// Records in the trace that a peer's message was processed although the request queue was
    /// full. The credit goes to the bulkhead, which gives requests a separate queue. Recorded once
    /// per overload.
    pub(crate) fn report_bulkhead_pass(
        &mut self,
        me: Address,
        from: Address,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        if node.workers[REQUEST_QUEUE].is_overloaded && !node.bulkhead_reported {
            node.bulkhead_reported = true;
            self.record_containment(me, "bulkhead", from, cause, sink);
        }
    }

    /// Call when a paused node resumes. If processing of an event was due to finish during the
    /// pause, schedules it to finish now.
    pub(crate) fn resume_workers(&mut self, me: Address) {
        let node = &mut self.nodes[me.index()];
        let incarnation = node.incarnation;
        for (worker, queue) in node.workers.iter_mut().enumerate() {
            if queue.finished_while_paused {
                queue.finished_while_paused = false;
                self.queue.push(self.now, PendingEvent::WorkDone { node: me, worker, incarnation });
            }
        }
    }

    /// If node `me` is processing a message, returns the ID of the trace event that sent that
    /// message. The node's queued requests are waiting behind it.
    pub(crate) fn blocking_message(&self, me: Address) -> Option<EventId> {
        // Search in reverse, so that the worker of `REQUEST_QUEUE` comes first.
        self.nodes[me.index()].workers.iter().rev().find_map(Worker::current_message)
    }

    /// Dispatches an event to its handler immediately, bypassing the node's work queue. Some arms
    /// first call `count_event`, which adds the event to the run's event count and hash.
    pub(crate) fn process_now(&mut self, pending: PendingEvent, sink: &mut TraceSink) {
        match pending {
            PendingEvent::Deliver(envelope) => self.deliver(envelope, sink),
            PendingEvent::Timer { node, timer } => self.fire_timer(node, timer, sink),
            PendingEvent::ClientTimer { client, timer } => {
                self.fire_client_timer(client, timer, sink);
            }
            PendingEvent::Synced { node, write_id, incarnation, identity, saved } => {
                let writer = &mut self.nodes[node.index()];
                // Ignore the completion of a write that was issued before a crash.
                if writer.incarnation != incarnation {
                    return;
                }
                if writer.faults.is_disk_hung() {
                    return self.stall_write(node, pending, write_id, saved, sink);
                }
                self.complete_sync(node, write_id, saved, identity, sink);
            }
            PendingEvent::Watchdog { node, write_id, incarnation } => {
                self.on_watchdog_timeout(node, write_id, incarnation, sink);
            }
            PendingEvent::Scrub { node } => {
                self.count_event(Identity(mix(node.index() as u64)));
                self.scrub(node, sink);
            }
            PendingEvent::StartFault { fault, injected, plan } => {
                self.count_event(fault.into());
                self.begin_fault(fault, injected, &plan, sink);
            }
            PendingEvent::ApplyPrimitive { fault, injected, primitive } => {
                self.count_event(fault.into());
                self.apply_primitive(fault, injected, &primitive, sink);
            }
            PendingEvent::Heal { fault } => {
                self.count_event(fault.into());
                self.heal(fault, sink);
            }
            PendingEvent::Restart { node, fault, incarnation } => {
                self.restart(node, fault, incarnation, sink);
            }
            PendingEvent::KillHung { node, since } => self.kill_hung(node, since, sink),
            PendingEvent::CheckRollout { fault, injected } => {
                self.check_rollout(fault, injected, sink);
            }
            // `finish_work` handles this event.
            PendingEvent::WorkDone { .. } => {}
        }
    }
}
