//! Service times and bounded work queues at a node.
//!
//! A node processes events one at a time, in arrival order. When its queue is full, a message is
//! dropped, or a request is rejected immediately if load shedding is on. Without a bulkhead all
//! events share one queue, so a flood of requests delays heartbeats. With one, requests have their
//! own queue and worker. A node with zero service time bypasses the queues and generates no extra
//! events.

use std::collections::VecDeque;

use super::node_runtime_state::{ArmedTimer, INBOX_MAX, Node, ProcessState};
use crate::sim::address::Address;
use crate::sim::client::Outcome;
use crate::sim::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::sim::kernel::{Kernel, draws};
use crate::sim::protocol::trace_events::ProtocolEvent;
use crate::sim::rng::{Identity, mix};
use crate::sim::time::Span;
use crate::sim::trace::{CausalParent, Causes, DropReason, EventId, EventKind, TraceSink};

/// A node's service times and queueing policy, before any fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Service {
    /// Service time per client request.
    pub call: Span,
    /// Service time per peer message. Timers take no time, but still wait in the queue.
    pub message: Span,
    /// Maximum number of waiting events per queue.
    pub room: usize,
    /// Whether a request is rejected immediately when the queue is full.
    pub shedding: bool,
    /// Whether client requests have their own queue and worker (a bulkhead), so that they cannot
    /// delay peer messages.
    pub bulkhead: bool,
    /// Whether a request that has outlived its client's timeout is dropped when it is dequeued.
    pub deadlines: bool,
    /// The clients' timeout per attempt, after which a queued request counts as expired.
    pub patience: Span,
}

impl Default for Service {
    /// Returns settings with zero service time.
    fn default() -> Service {
        Service {
            call: Span::ZERO,
            message: Span::ZERO,
            room: INBOX_MAX,
            shedding: false,
            bulkhead: false,
            deadlines: false,
            patience: Span::LONGEST,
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
pub(crate) const CAPACITY_LIMIT: &str = "capacity_limit";
/// The service time per request under [`CAPACITY_LIMIT`]: 100 requests per second.
pub(crate) const LIMITED_SERVICE_TIME: Span = Span::millis(10);
/// The queue length under [`CAPACITY_LIMIT`].
const LIMITED_QUEUE_LEN: usize = 64;

impl Service {
    /// Returns whether any service time is nonzero.
    pub fn takes_time(&self) -> bool {
        self.call > Span::ZERO || self.message > Span::ZERO
    }

    /// Changes the on/off setting named `switch`, and returns whether that setting exists.
    /// `capacity_limit` always exists. The other settings exist only if a service time is nonzero.
    pub fn set(&mut self, switch: &str, on: bool) -> bool {
        if switch == CAPACITY_LIMIT {
            (self.call, self.room) = if on {
                (LIMITED_SERVICE_TIME, LIMITED_QUEUE_LEN)
            } else {
                (Span::ZERO, INBOX_MAX)
            };
            return true;
        }
        let place = match switch {
            SHEDDING => &mut self.shedding,
            BULKHEAD => &mut self.bulkhead,
            DEADLINES => &mut self.deadlines,
            _ => return false,
        };
        let (call, message) = (self.call, self.message);
        *place = on;
        call > Span::ZERO || message > Span::ZERO
    }

    /// Returns the name and value of the load shedding, bulkhead and deadline settings. Empty if
    /// all service times are zero.
    pub fn switches(&self) -> Vec<(&'static str, bool)> {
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
    pub const fn is_idle(&self) -> bool {
        self.current.is_none()
    }

    /// Returns the number of events, including the one being processed.
    pub fn len(&self) -> usize {
        self.waiting.len() + usize::from(self.current.is_some())
    }

    /// Iterates over the current and waiting events.
    pub fn iter(&self) -> impl Iterator<Item = &PendingEvent> {
        self.current.iter().chain(&self.waiting)
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut PendingEvent> {
        self.current.iter_mut().chain(&mut self.waiting)
    }

    /// Dequeues the oldest event, or the oldest timer if `timers_first` is set and there is one.
    fn dequeue(&mut self, timers_first: bool) -> Option<PendingEvent> {
        let is_timer = |pending: &PendingEvent| matches!(pending, PendingEvent::Timer { .. });
        let timer = self.waiting.iter().position(is_timer).filter(|_| timers_first);
        self.waiting.remove(timer.unwrap_or(0))
    }

    /// If this worker is processing a message, returns the ID of the trace event that sent it.
    pub fn current_message(&self) -> Option<EventId> {
        match &self.current {
            Some(PendingEvent::Deliver(envelope)) => Some(envelope.sent),
            _ => None,
        }
    }
}

impl Node {
    /// Returns the number of events that wait because the node is busy or paused.
    pub fn queue_length(&self) -> usize {
        self.inbox.len() + self.workers.iter().map(Worker::len).sum::<usize>()
    }

    /// Returns whether all of the node's workers are idle.
    pub fn is_idle(&self) -> bool {
        self.workers.iter().all(Worker::is_idle)
    }
}

impl Kernel {
    fn queue_index(&self, pending: &PendingEvent) -> usize {
        if pending.is_client_request() && self.queueing.bulkhead {
            REQUEST_QUEUE
        } else {
            SHARED_QUEUE
        }
    }

    fn service_time(&self, me: Address, pending: &PendingEvent) -> Span {
        let own = match pending {
            PendingEvent::Deliver(_) if pending.is_client_request() => self.queueing.call,
            PendingEvent::Deliver(_) => self.queueing.message,
            _ => Span::ZERO,
        };
        self.nodes[me.index()].faults.processing_time(own)
    }

    /// Queues an event at a running node. Returns the event if it can be processed immediately.
    pub(crate) fn enqueue_or_pass(
        &mut self,
        me: Address,
        mut pending: PendingEvent,
        sink: &mut TraceSink,
    ) -> Option<PendingEvent> {
        if !matches!(pending, PendingEvent::Deliver(_) | PendingEvent::Timer { .. }) {
            return Some(pending); // a disk is not slowed
        }
        if let PendingEvent::Deliver(Envelope { delayed_in_incarnation: Some(_), .. }) = pending {
            return Some(pending); // Already dequeued once, then delayed by a gray fault.
        }
        let (worker, cost) = (self.queue_index(&pending), self.service_time(me, &pending));
        let slowed_by =
            self.nodes[me.index()].faults.slowdowns.last().map(|service| service.applied);
        if slowed_by.is_some() && cost > Span::ZERO {
            let origin = match pending {
                PendingEvent::Deliver(ref envelope) => Some(envelope.sent),
                PendingEvent::Timer { timer, .. } => {
                    self.program.armed(me.index(), timer).map(|it| it.armed_by.id())
                }
                _ => None,
            };
            origin.inspect(|it| self.note_influence(*it, slowed_by));
        }
        let queue = &mut self.nodes[me.index()].workers[worker];
        if queue.is_idle() && cost == Span::ZERO {
            return Some(pending);
        }
        let late = slowed_by.or(queue.current_message());
        match &mut pending {
            PendingEvent::Deliver(envelope) => {
                if queue.waiting.len() >= self.queueing.room {
                    self.handle_overflow(me, worker, envelope, sink);
                    return None;
                }
                envelope.delayed_by = late.or(envelope.delayed_by);
            }
            PendingEvent::Timer { timer, .. } => {
                let armed = self.program.armed(me.index(), *timer);
                let armed = armed.expect("a timer that runs out is armed");
                (armed.scheduled_for, armed.delayed_by) = (ArmedTimer::PARKED, late);
            }
            _ => {}
        }
        if queue.is_idle() {
            self.begin_work(me, worker, pending, cost);
        } else {
            queue.waiting.push_back(pending);
        }
        None
    }

    fn begin_work(&mut self, me: Address, worker: usize, pending: PendingEvent, cost: Span) {
        let node = &mut self.nodes[me.index()];
        node.workers[worker].current = Some(pending);
        let incarnation = node.incarnation;
        self.queue.push(self.now + cost, PendingEvent::WorkDone { node: me, worker, incarnation });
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
        if node.incarnation != incarnation {
            return;
        }
        if node.process_state == ProcessState::Paused {
            node.workers[worker].finished_while_paused = true;
            return;
        }
        if let Some(done) = node.workers[worker].current.take()
            && !self.discard_if_stale_timer(me, &done)
        {
            self.process_now(done, sink);
        }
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
            let cost = self.service_time(me, &next);
            self.begin_work(me, worker, next, cost);
            break;
        }
        self.clear_overload(me, worker, sink);
    }

    /// Reports the end of an overload once the queue is at most half full.
    fn clear_overload(&mut self, me: Address, worker: usize, sink: &mut TraceSink) {
        let queue = &mut self.nodes[me.index()].workers[worker];
        if !queue.is_overloaded || queue.waiting.len() * 2 > self.queueing.room {
            return;
        }
        queue.is_overloaded = false;
        let node = &mut self.nodes[me.index()];
        node.bulkhead_reported = false;
        if node.process_state == ProcessState::Up && node.faults.has_no_slowdown() {
            node.impaired_since = None;
            self.refresh_impaired();
        }
        self.emit(sink, Some(me), Causes::new, EventKind::Noted(ProtocolEvent::Relieved));
    }

    /// Returns whether deadline propagation is enabled and a request has outlived its client's
    /// timeout.
    fn is_expired(&self, envelope: &Envelope) -> bool {
        matches!(envelope.payload, Payload::Request(..))
            && self.queueing.deadlines
            && self.now.since(envelope.sent_at) >= self.queueing.patience
    }

    fn drop_expired(&mut self, me: Address, call: &Envelope, sink: &mut TraceSink) {
        let dropped = self.drop_at_receiver(call, DropReason::Expired, call.delayed_by, sink);
        self.record_containment(me, "deadlines", call.from, dropped, sink);
    }

    pub(crate) fn record_containment(
        &mut self,
        me: Address,
        by: &'static str,
        from: Address,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let because = || Causes::from_slice(&[CausalParent::Of(cause)]);
        self.emit(sink, Some(me), because, EventKind::Noted(ProtocolEvent::Contained { by, from }));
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
        let Envelope { from, sent, payload: ref load, identity, .. } = *envelope;
        let call = if let Payload::Request(call, _) = load { Some(*call) } else { None };
        let works_on = self.nodes[me.index()].workers[worker].current_message();
        if !self.nodes[me.index()].workers[worker].is_overloaded {
            self.report_overload(me, worker, (sent, works_on), sink);
        }
        let Some(call) = call.filter(|_| self.queueing.shedding) else {
            self.drop_at_receiver(envelope, DropReason::Overflow, works_on, sink);
            return;
        };
        let shed = self.drop_at_receiver(envelope, DropReason::Shed, works_on, sink);
        self.record_containment(me, "load shedding", from, shed, sink);
        // Send the `Busy` response directly, without waiting in the node's work queue or for its
        // pending disk writes.
        let answer = Payload::Response(call, Outcome::Busy);
        let because = || Causes::from_slice(&[CausalParent::Of(shed)]);
        self.transmit(
            Envelope::new(me, from, answer, identity.child(draws::BUSY_RESPONSE)),
            &because,
            sink,
        );
    }

    fn report_overload(
        &mut self,
        me: Address,
        worker: usize,
        (sent, works_on): (EventId, Option<EventId>),
        sink: &mut TraceSink,
    ) {
        let because = || {
            let mut causes = Causes::from_slice(&[CausalParent::Of(sent)]);
            causes.extend(works_on.map(CausalParent::Of));
            causes
        };
        let waiting = self.nodes[me.index()].workers[worker].waiting.len() as u64;
        let what = EventKind::Noted(ProtocolEvent::Overloaded { waiting });
        let id = self.emit(sink, Some(me), because, what);
        let now = self.now;
        let node = &mut self.nodes[me.index()];
        node.workers[worker].is_overloaded = true;
        node.impaired_since.get_or_insert((now, id));
        self.refresh_impaired();
    }

    /// Records in the trace that a peer's message was processed although the request queue was
    /// full. The credit goes to the bulkhead, which gives requests a separate queue. Recorded once
    /// per overload.
    pub(crate) fn report_bulkhead_pass(
        &mut self,
        me: Address,
        from: Address,
        id: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        if node.workers[REQUEST_QUEUE].is_overloaded
            && !std::mem::replace(&mut node.bulkhead_reported, true)
        {
            self.record_containment(me, "bulkhead", from, id, sink);
        }
    }

    /// Call when a paused node resumes. If processing of an event was due to finish during the
    /// pause, schedules it to finish now.
    pub(crate) fn resume_workers(&mut self, me: Address) {
        let node = &mut self.nodes[me.index()];
        let incarnation = node.incarnation;
        for (worker, queue) in node.workers.iter_mut().enumerate() {
            if std::mem::take(&mut queue.finished_while_paused) {
                self.queue.push(self.now, PendingEvent::WorkDone { node: me, worker, incarnation });
            }
        }
    }

    /// If node `me` is processing a message, returns the ID of the trace event that sent that
    /// message. The node's queued requests are waiting behind it.
    pub(crate) fn blocking_message(&self, me: Address) -> Option<EventId> {
        self.nodes[me.index()].workers.iter().rev().find_map(Worker::current_message)
    }

    /// Dispatches an event to its handler immediately, bypassing the node's work queue.
    pub(crate) fn process_now(&mut self, pending: PendingEvent, sink: &mut TraceSink) {
        match pending {
            PendingEvent::Deliver(envelope) => self.deliver(envelope, sink),
            PendingEvent::Timer { node, timer } => self.fire_timer(node, timer, sink),
            PendingEvent::ClientTimer { client, timer } => {
                self.fire_client_timer(client, timer, sink);
            }
            PendingEvent::Synced { node, ticket, incarnation, identity, saved } => {
                let writer = &mut self.nodes[node.index()];
                if writer.incarnation != incarnation {
                    return;
                }
                if writer.faults.is_disk_hung() {
                    return self.stall_write(node, pending, ticket, saved, sink);
                }
                self.complete_sync(node, ticket, saved, identity, sink);
            }
            PendingEvent::Watchdog { node, ticket, incarnation } => {
                self.on_watchdog_timeout(node, ticket, incarnation, sink);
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
            PendingEvent::WorkDone { .. } => {}
        }
    }
}
