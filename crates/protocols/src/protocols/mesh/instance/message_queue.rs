//! A message queue with at-least-once delivery, in the manner of Amazon SQS.
//!
//! The queue stores a message on disk, responds to its producer, and delivers it when a consumer
//! has room. A successful response acknowledges it. Otherwise it returns to the end of the queue
//! when its visibility timeout expires, even if the consumer is still working on it.
//!
//! The consumers are the queue's dependencies. Each delivery runs as a *job*, which calls them just
//! as a request would.

use std::collections::{BTreeMap, VecDeque};
use std::mem;

use faultlab_sim::event_and_timer_text::{
    BACKLOG, DEAD_LETTERS, EXPIRED_MESSAGES, FAILING_MESSAGES, REDELIVERING,
};
use faultlab_sim::{CallEvent, CallFailure, DecisionKind, Instant, Span};

use super::Step;
use super::durable_state::{DiskContents, DiskWrite};
use super::state::{Request, WorkOrigin};
use crate::protocols::mesh::{Answer, Kind, QueueSpec, ResolvedService, Timer};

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

/// A message that has been delivered but not acknowledged.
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
    pub(crate) fn len(&self) -> u32 {
        (self.waiting.len() + self.in_flight.len()) as u32
    }
}

/// Returns whether delivering `message` takes at most one call to a consumer, on average.
fn is_one_call(queue: &ResolvedService, message: QueuedMessage) -> bool {
    let calls = queue
        .call_order
        .iter()
        .map(|&consumer| queue.calls_per_request(consumer, message.kind).mean());
    calls.sum::<f64>() <= 1.0
}

impl Step<'_> {
    /// Queues the messages that are on disk at boot, and starts delivering them.
    pub(super) fn recover_messages(&mut self, disk: Option<&DiskContents>) {
        if let Some(disk) = disk {
            for message in disk.messages.values() {
                self.state.backlog.waiting.push_back(*message);
                self.state.backlog.last_id = message.id;
            }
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
        if self.is_health_check_request(request.origin) {
            return Answer::Whole;
        }

        let backlog = &mut self.state.backlog;
        backlog.last_id += 1;
        let message = QueuedMessage {
            id: backlog.last_id,
            kind: request.origin.kind(),
            depth: request.depth,
            enqueued_at: self.out.monotonic(),
            deliveries: 0,
            was_rejected: false,
        };
        backlog.waiting.push_back(message);
        self.out.save(DiskWrite::Add(message));
        self.out.trace(CallEvent::Enqueued { backlog: backlog.len() });
        self.deliver_messages();
        Answer::Whole
    }

    /// Delivers waiting messages to the consumers, up to the limit on messages in flight.
    pub(super) fn deliver_messages(&mut self) {
        let Some(spec) = &self.service.spec.message_queue else { return };
        // By default, deliver one message for each worker of the first consumer, whose workers the
        // queue's instances share equally. A failed delivery stays in flight until its visibility
        // timeout but occupies no worker, so it does not count towards that limit.
        let queue_instances = u32::from(self.service.spec.replicas);
        let workers = self.consumer_workers(self.first_consumer()).div_ceil(queue_instances);
        let default_limit = workers + self.state.backlog.failed;
        let in_flight_limit = spec.max_in_flight.unwrap_or(default_limit);
        self.report_old_messages(spec, in_flight_limit.max(default_limit));

        if !self.state.is_serving() || self.state.recovery.is_paused() {
            return;
        }
        while self.state.backlog.in_flight.len() < in_flight_limit as usize {
            let Some(message) = self.state.backlog.waiting.pop_front() else { break };
            let age = self.out.monotonic().since(message.enqueued_at);
            if spec.ttl.is_some_and(|ttl| age > ttl) {
                self.dead_letter(message.id, EXPIRED_MESSAGES);
            } else {
                self.start_delivery(message, spec.visibility_timeout);
            }
        }
    }

    /// Returns the index of the first dependency that messages are delivered to, skipping any that
    /// is configured with zero calls per request.
    fn first_consumer(&self) -> usize {
        let mut call_order = self.service.call_order.iter().copied();
        call_order
            .find(|&dependency| !self.service.dependency_spec(dependency).per_request.is_never())
            .unwrap_or(0)
    }

    /// Counts the workers that can take messages for the dependency at index `consumer`.
    fn consumer_workers(&self, consumer: usize) -> u32 {
        let state = &self.state.dependencies[consumer];
        let workers_per_instance = state.workers.unwrap_or(self.callee(consumer).spec.workers);
        let healthy = state.balancer.ready() as u32;
        if healthy > 0 {
            return healthy * workers_per_instance;
        }

        // No instance is healthy, but a panic threshold, a fallback or `optional` still lets
        // messages pass.
        let selectable = state.balancer.selectable() as u32;
        if selectable > 0 {
            selectable * workers_per_instance
        } else if let Some(fallback) = self.service.fallback(consumer) {
            self.consumer_workers(fallback)
        } else if self.service.dependency_spec(consumer).optional {
            workers_per_instance
        } else {
            0
        }
    }

    /// Reports a problem if the next message has waited longer than `max_age`. `capacity` is the
    /// number of messages that the consumers could take at once.
    fn report_old_messages(&mut self, spec: &QueueSpec, capacity: u32) {
        let backlog = &self.state.backlog;
        let Some(next) = backlog.waiting.front() else { return };
        if self.out.monotonic().since(next.enqueued_at) <= spec.max_age {
            return;
        }
        // If the consumers have room for every message, a rejected one is old because it keeps
        // failing, and not because of a backlog.
        let consumers_keep_up = backlog.len() <= capacity;
        let problem =
            if next.was_rejected && consumers_keep_up { FAILING_MESSAGES } else { BACKLOG };
        self.report_queue_problem(problem);
    }

    fn start_delivery(&mut self, message: QueuedMessage, visibility_timeout: Span) {
        let origin = WorkOrigin::QueueDelivery(message.id, message.kind);
        let job = self.create_job(Request { origin, deadline: None, depth: message.depth });
        let delivery =
            Delivery { message, job, is_received: true, has_failed: false, was_attempted: false };
        self.state.backlog.in_flight.insert(message.id, delivery);

        // Start the delivery from a zero-delay timer. If it started here and finished at once, it
        // would call `deliver_messages` recursively.
        self.arm(Timer::Deliver(job), Span::ZERO);
        // The delivery's call also times out after `visibility_timeout`. The extra microsecond
        // makes this timer the later of the two.
        self.arm(Timer::VisibilityTimeout(message.id), visibility_timeout + Span::micros(1));
    }

    /// Records in the trace which message a call carries, because the call itself does not say.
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
            && let Some(sender) = self.graph.service_of(queue)
            && sender.spec.message_queue.is_some()
        {
            self.out.decide(DecisionKind::Processes { queue, call });
        }
    }

    /// Records the failure of one attempt to deliver message `id`. An error or a timeout means that
    /// a consumer may have received it.
    pub(super) fn on_delivery_attempt_failed(&mut self, id: u64, why: CallFailure) {
        if let Some(delivery) = self.state.backlog.in_flight.get_mut(&id) {
            delivery.was_attempted |= matches!(why, CallFailure::Error | CallFailure::Timeout);
        }
    }

    /// Handles the result of delivering message `id` to the consumers. `failure` is `None` on
    /// success.
    pub(super) fn on_delivery_result(&mut self, id: u64, failure: Option<CallFailure>) {
        let backlog = &mut self.state.backlog;
        let Some(delivery) = backlog.in_flight.get_mut(&id) else { return };
        let message = delivery.message;
        let Some(why) = failure else { return self.acknowledge(message) };
        if matches!(why, CallFailure::Timeout | CallFailure::Deadline) {
            // The message returns to the queue when its visibility timeout expires.
            return;
        }

        // A real consumer that is down or full would not have pulled the message. So mark it as not
        // received, and shorten its visibility timeout in order to retry soon. Do so only if the
        // delivery is a single call. If it calls consumers `a` and `b`, and `b` is down, `a` may
        // still have received the message.
        let was_unavailable = why != CallFailure::Error && !delivery.was_attempted;
        if was_unavailable && is_one_call(self.service, message) {
            delivery.is_received = false;
            return self.arm(Timer::VisibilityTimeout(id), POLL_INTERVAL);
        }

        delivery.has_failed = true;
        backlog.failed += 1;
        self.deliver_messages();
    }

    /// Deletes a message that the consumers have processed.
    fn acknowledge(&mut self, message: QueuedMessage) {
        self.state.backlog.in_flight.remove(&message.id);
        let age = self.out.monotonic().since(message.enqueued_at);
        self.out.trace(CallEvent::Acknowledged { backlog: self.state.backlog.len(), age });
        self.out.disarm(Timer::VisibilityTimeout(message.id));
        self.out.save(DiskWrite::Remove(message.id));

        self.deliver_messages();
        self.report_if_caught_up();
    }

    /// Returns an unacknowledged message to the queue, or dead-letters it.
    pub(super) fn make_visible(&mut self, id: u64) {
        let Some(spec) = &self.service.spec.message_queue else { return };
        let Some(delivery) = self.state.backlog.in_flight.remove(&id) else { return };
        self.end_job(delivery.job);
        if delivery.has_failed {
            self.state.backlog.failed -= 1;
        }

        let mut message = QueuedMessage { was_rejected: delivery.has_failed, ..delivery.message };
        // A message that no consumer received keeps its place, and its delivery is not counted.
        if !delivery.is_received {
            self.state.backlog.waiting.push_front(message);
            return self.deliver_messages();
        }

        message.deliveries = message.deliveries.saturating_add(1);
        if spec.max_deliveries.is_some_and(|max| message.deliveries >= max) {
            self.dead_letter(id, DEAD_LETTERS);
        } else {
            self.state.backlog.waiting.push_back(message);
            self.out.trace(CallEvent::Requeued);
            self.report_queue_problem(REDELIVERING);
        }
        self.deliver_messages();
    }

    /// Deletes a message that will not be delivered again, and reports `problem` as the reason.
    fn dead_letter(&mut self, id: u64, problem: &'static str) {
        self.out.save(DiskWrite::Remove(id));
        self.out.trace(CallEvent::DeadLettered);
        self.report_queue_problem(problem);
    }

    fn report_queue_problem(&mut self, problem: &'static str) {
        if !self.state.backlog.reported_problems.contains(&problem) {
            self.state.backlog.reported_problems.push(problem);
            self.report_impaired(problem);
        }
    }

    /// Reports in the trace that the message queue has caught up, if no message is waiting or being
    /// redelivered.
    fn report_if_caught_up(&mut self) {
        let backlog = &mut self.state.backlog;
        if !backlog.reported_problems.is_empty()
            && backlog.waiting.is_empty()
            && backlog.in_flight.values().all(|delivery| delivery.message.deliveries == 0)
        {
            for problem in mem::take(&mut backlog.reported_problems) {
                self.report_recovered(problem);
            }
        }
    }
}
