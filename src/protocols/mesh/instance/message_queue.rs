//! A message queue with at-least-once delivery, in the manner of Amazon SQS.
//!
//! The queue stores a message on disk, responds to its producer, and delivers it when a consumer
//! has room. A successful response acknowledges it. Otherwise it returns to the end of the queue
//! when its visibility timeout expires, even if the consumer is still working on it.

use std::collections::{BTreeMap, VecDeque};
use std::mem;

use super::Step;
use super::durable_state::{DiskContents, DiskWrite};
use super::state::{Request, WorkOrigin};
use crate::protocols::mesh::{Answer, Kind, ResolvedService, Timer};
use crate::sim::DecisionKind;
use crate::sim::event_and_timer_text::{
    BACKLOG, DEAD_LETTERS, EXPIRED_MESSAGES, FAILING_MESSAGES, REDELIVERING,
};
use crate::sim::{CallEvent, CallFailure, Instant, ProtocolEvent, Span};

/// Delay before the queue retries a message that no consumer was available to receive.
const POLL_INTERVAL: Span = Span::secs(1);

/// A message in a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct QueuedMessage {
    pub(super) id: u64,
    kind: Kind,
    /// The recursion depth of the request that enqueued this message. The consumer inherits it, so
    /// that the `max_depth` setting also limits dependency cycles that pass through the queue.
    depth: u8,
    enqueued_at: Instant,
    deliveries: u16,
    /// Whether the last delivery ended with an error, as opposed to a timeout.
    was_rejected: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Delivery {
    message: QueuedMessage,
    job: u32,
    /// Whether a consumer may have received the message.
    is_received: bool,
    /// Whether the consumer responded to this delivery with an error. That consumer is then free to
    /// take another message.
    has_failed: bool,
    /// Whether an attempt has failed at a consumer, even if a later one is never sent.
    was_attempted: bool,
}

/// The unacknowledged messages of a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Backlog {
    last_id: u64,
    waiting: VecDeque<QueuedMessage>,
    in_flight: BTreeMap<u64, Delivery>,
    /// Number of messages in flight whose delivery has failed.
    failed: u32,
    /// The problems, such as a backlog or dead letters, that the queue has reported in the trace
    /// since it last caught up.
    reported_problems: Vec<&'static str>,
}

impl Backlog {
    pub fn len(&self) -> u32 {
        (self.waiting.len() + self.in_flight.len()) as u32
    }
}

/// Returns whether delivering `message` takes at most one call to a consumer, on average.
fn is_one_call(queue: &ResolvedService, message: QueuedMessage) -> bool {
    queue.call_order.iter().map(|need| queue.times(*need, message.kind).mean()).sum::<f64>() <= 1.0
}

impl Step<'_> {
    pub(super) fn recover_messages(&mut self, disk: Option<&DiskContents>) {
        for message in disk.into_iter().flat_map(|stored| stored.messages.values()) {
            self.state.backlog.waiting.push_back(*message);
            self.state.backlog.last_id = message.id;
        }
        self.deliver_messages();
    }

    /// Stores a producer's message, and returns the response to the producer. A probe gets the same
    /// response, but is not stored.
    pub(super) fn enqueue(&mut self, request: Request) -> Answer {
        let queue = self.service.spec.message_queue.as_ref();
        if queue.is_some_and(|queue| self.state.backlog.len() >= queue.capacity) {
            return Answer::Busy;
        }
        if self.is_probe(request.origin) {
            return Answer::Whole;
        }
        let backlog = &mut self.state.backlog;
        backlog.last_id += 1;
        let (id, enqueued_at) = (backlog.last_id, self.out.monotonic());
        let (kind, depth) = (request.origin.kind(), request.depth);
        let message =
            QueuedMessage { id, kind, depth, enqueued_at, deliveries: 0, was_rejected: false };
        backlog.waiting.push_back(message);
        self.out.save(DiskWrite::Add(message));
        self.out.trace(CallEvent::Enqueued { backlog: backlog.len() });
        self.deliver_messages();
        Answer::Whole
    }

    /// Returns the index of the first dependency that messages are delivered to.
    fn first_consumer(&self) -> usize {
        let mut order = self.service.call_order.iter().copied();
        let called = order.find(|need| !self.service.need(*need).times.is_never());
        if self.out.has_rules_of_0_7() { 0 } else { called.unwrap_or(0) }
    }

    /// Counts the workers that can take messages for the consumer at index `need`.
    fn consumer_workers(&self, need: usize) -> u32 {
        let balancer = &self.state.lines[need].balancer;
        let settings = self.service.need(need);
        let mut instances = balancer.ready();
        if instances == 0 && !self.out.has_rules_of_0_7() {
            // A panic threshold, a fallback or `optional` still lets messages pass.
            instances = match (balancer.selectable(), self.service.fallback(need)) {
                (0, Some(fallback)) => return self.consumer_workers(fallback),
                (0, None) => usize::from(settings.optional),
                (selectable, _) => selectable,
            };
        }
        instances as u32 * self.state.lines[need].workers.unwrap_or(self.callee(need).spec.workers)
    }

    /// Delivers waiting messages to the consumers, up to the limit on messages in flight.
    pub(super) fn deliver_messages(&mut self) {
        let Some(spec) = &self.service.spec.message_queue else { return };
        let workers =
            self.consumer_workers(self.first_consumer()).div_ceil(self.service.spec.copies.into());
        let in_flight_limit = spec.max_in_flight.unwrap_or(workers + self.state.backlog.failed);
        let now = self.out.monotonic();
        let backlog = &self.state.backlog;
        if let Some(oldest) =
            backlog.waiting.front().filter(|it| now.since(it.enqueued_at) > spec.max_age)
        {
            let has_room = backlog.len() <= in_flight_limit.max(backlog.failed + workers);
            self.report_impairment(if oldest.was_rejected && has_room {
                FAILING_MESSAGES
            } else {
                BACKLOG
            });
        }
        while self.state.is_serving()
            && !self.state.recovery.is_paused()
            && self.state.backlog.in_flight.len() < in_flight_limit as usize
            && let Some(message) = self.state.backlog.waiting.pop_front()
        {
            if spec.ttl.is_some_and(|ttl| now.since(message.enqueued_at) > ttl) {
                self.out.save(DiskWrite::Remove(message.id));
                self.out.trace(CallEvent::DeadLettered);
                self.report_impairment(EXPIRED_MESSAGES);
                continue;
            }
            let origin = WorkOrigin::QueueDelivery(message.id, message.kind);
            let job = self.create_job(Request { origin, deadline: None, depth: message.depth });
            let delivery = Delivery {
                message,
                job,
                is_received: true,
                has_failed: false,
                was_attempted: false,
            };
            self.state.backlog.in_flight.insert(message.id, delivery);
            // Start the delivery from a zero-delay timer. If it started here and finished at once,
            // it would call `deliver_messages` recursively.
            self.arm(Timer::Deliver(job), Span::ZERO);
            self.arm(
                Timer::VisibilityTimeout(message.id),
                spec.visibility_timeout + Span::micros(1),
            );
        }
    }

    /// Records which message a call carries, because the call itself does not say.
    pub(super) fn report_delivery(&mut self, id: u64, call: u32) {
        if let Some(&Delivery { message, job, .. }) = self.state.backlog.in_flight.get(&id) {
            self.out.decide(DecisionKind::Delivers {
                enqueued: message.enqueued_at,
                message: id as u32,
                job,
                call,
            });
        }
    }

    /// Records that a request has been served, if it was a queue's message.
    pub(super) fn report_processed(&mut self, origin: WorkOrigin) {
        if let WorkOrigin::Instance(queue, call, _) = origin
            && self.mesh.layout.of(queue).is_some_and(|it| it.spec.message_queue.is_some())
        {
            self.out.decide(DecisionKind::Processes { queue, call });
        }
    }

    /// Records the failure of one attempt to deliver message `id`.
    pub(super) fn on_delivery_attempt_failed(&mut self, id: u64, why: CallFailure) {
        if let Some(delivery) = self.state.backlog.in_flight.get_mut(&id)
            && !self.out.has_rules_of_0_7()
        {
            delivery.was_attempted |= matches!(why, CallFailure::Error | CallFailure::Timeout);
        }
    }

    /// Handles the result of delivering message `id` to the consumers. `failure` is `None` on
    /// success.
    pub(super) fn on_delivery_result(&mut self, id: u64, failure: Option<CallFailure>) {
        let backlog = &mut self.state.backlog;
        let Some(delivery) = backlog.in_flight.get_mut(&id) else { return };
        match failure {
            Some(CallFailure::Timeout | CallFailure::Deadline) => {}
            // The consumer was down or full. A real consumer would not have pulled the message, so
            // mark it as not received and retry soon. This holds only for a delivery of one call:
            // with several calls, another one may have received the message.
            Some(why)
                if why != CallFailure::Error
                    && !delivery.was_attempted
                    && is_one_call(self.service, delivery.message) =>
            {
                delivery.is_received = false;
                self.arm(Timer::VisibilityTimeout(id), POLL_INTERVAL);
            }
            Some(_) => {
                delivery.has_failed = true;
                backlog.failed += 1;
                self.deliver_messages();
            }
            None => {
                let message = delivery.message;
                backlog.in_flight.remove(&id);
                let age = self.out.monotonic().since(message.enqueued_at);
                self.out.trace(CallEvent::Acknowledged { backlog: backlog.len(), age });
                self.out.disarm(Timer::VisibilityTimeout(id));
                self.out.save(DiskWrite::Remove(id));
                self.deliver_messages();
                self.report_recovery();
            }
        }
    }

    /// Returns an unacknowledged message to the queue, or dead-letters it.
    pub(super) fn make_visible(&mut self, id: u64) {
        let Some(spec) = &self.service.spec.message_queue else { return };
        let Some(Delivery { mut message, job, is_received, has_failed, .. }) =
            self.state.backlog.in_flight.remove(&id)
        else {
            return;
        };
        self.end_job(job);
        self.state.backlog.failed -= u32::from(has_failed);
        message.deliveries = message.deliveries.saturating_add(is_received.into());
        message.was_rejected = has_failed;
        if !is_received {
            self.state.backlog.waiting.push_front(message);
        } else if spec.max_deliveries.is_some_and(|most| message.deliveries >= most) {
            self.out.save(DiskWrite::Remove(id));
            self.out.trace(CallEvent::DeadLettered);
            self.report_impairment(DEAD_LETTERS);
        } else {
            self.state.backlog.waiting.push_back(message);
            self.out.trace(CallEvent::Requeued);
            self.report_impairment(REDELIVERING);
        }
        self.deliver_messages();
    }

    fn report_impairment(&mut self, by: &'static str) {
        if !self.state.backlog.reported_problems.contains(&by) {
            self.state.backlog.reported_problems.push(by);
            self.out.note(ProtocolEvent::Impaired { by });
        }
    }

    /// Reports in the trace that the message queue has caught up, if no message is waiting or being
    /// redelivered.
    fn report_recovery(&mut self) {
        let backlog = &mut self.state.backlog;
        if !backlog.reported_problems.is_empty()
            && backlog.waiting.is_empty()
            && backlog.in_flight.values().all(|it| it.message.deliveries == 0)
        {
            for by in mem::take(&mut backlog.reported_problems) {
                self.out.note(ProtocolEvent::Mended { by });
            }
        }
    }
}
