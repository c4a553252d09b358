//! The users of a service graph, modelled as one client.
//!
//! As in `register`, the load is open-loop: requests arrive regardless of how earlier ones ended.
//! Inter-arrival times are exponentially distributed, as with many independent users (a Poisson
//! process).
//!
//! A request calls its dependencies in sequence, each at an instance that passes the load
//! balancer's health check. For each instance, the client records both the results of user requests
//! and the results of health checks. If only the requests fail, that is a gray failure. If only the
//! checks fail, it is a false alarm.

use std::collections::BTreeMap;

use super::register::EXTRA_SERIALS;
#[doc(hidden)]
pub use crate::compat::types::workloads_service_users::*;
use crate::mechanisms::circuit_breaker::{Breaker, Ending, Permit};
use crate::mechanisms::load_balancer::LoadBalancer;
use crate::mechanisms::retry::Retry;
use crate::sim::model::network::{TAIL_STEPS, tail};
use crate::sim::{
    Address, CallEvent, CallFailure, CallId, Client, ClientEvent, ClientOutbox, ClientReport,
    ClientTimer, HealthMessage, Instant, Op, Outcome, Sample, Span,
};

/// Maximum number of user requests in progress at once. Further requests are dropped.
pub const OPEN_MAX: usize = 100_000;
/// Time after which a call attempt fails if the dependency has no instance to send it to.
const NO_INSTANCE_DELAY: Span = Span::millis(1);
/// The name under which the load balancer's health check appears in the trace.
const HEALTH_CHECK_NAME: &str = "health check";

/// The operation that represents a request of the default type. Its key is arbitrary, since
/// requests carry no data.
const DEFAULT_OP: Op = Op::Read { key: 1 };

/// Configuration and state for calling one service that users depend on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CalledService {
    /// Load balancer over the service's instances.
    pub copies: LoadBalancer,
    /// Time without a passed health check after which an instance is taken out of rotation.
    pub within: Span,
    /// Timeout of a single attempt.
    pub timeout: Span,
    /// How often one user request calls this service, as (guaranteed calls, probability of one
    /// extra call in parts per million).
    pub times: (u32, u32),
    /// Whether the request can succeed, with a degraded response, if this service fails.
    pub optional: bool,
    /// Retry policy and state.
    pub retry: Retry,
    /// Circuit breaker for the service's instances.
    pub breaker: Breaker,
}

/// A user request that has neither completed nor been abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct OpenRequest {
    /// Index of the next service that the request will call.
    next_service: usize,
    calls_left: u32,
    /// Number of attempts so far, across all calls that the request has made.
    attempt: u16,
    call_attempts: u16,
    target: Option<Address>,
    sent_at: Instant,
    /// The failure to report if the current attempt's timer expires. `None` once the attempt has
    /// ended.
    timeout_failure: Option<CallFailure>,
    /// The permit of the current attempt, if that was sent and has not ended.
    permit: Option<Permit>,
    /// The deadline of the current call.
    deadline: Option<Instant>,
    /// The outcome to report if the request completes. It starts as `Outcome::Written`, which here
    /// means full success. It changes if a service's response is degraded or stale.
    outcome: Outcome,
    op: Op,
}

impl OpenRequest {
    /// Ends the current attempt, and tells the balancer and the breaker. Returns `false` if it had
    /// ended already, so that the request was waiting for a retry.
    fn end_attempt(&mut self, service: &mut CalledService, ending: Ending, now: Instant) -> bool {
        if let Some(permit) = self.permit.take() {
            service.copies.finish_request(permit.node);
            service.breaker.finish(permit, ending, now);
        } else if let Some(instance) = self.target {
            service.breaker.record_late(instance, ending, now);
        }
        self.timeout_failure.take().is_some()
    }

    const fn awaits_retry(&self) -> bool {
        self.timeout_failure.is_none()
    }
}

/// A population of users, modelled as one client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Users {
    me: Address,
    mean_interval: Span,
    /// Mean time between the extra requests of a traffic surge, or `None` if no surge is active.
    surge_interval: Option<Span>,
    dependencies: Vec<CalledService>,
    /// The request mix: each non-default request type, encoded as an operation, with its share in
    /// parts per million.
    request_mix: Vec<(Op, u32)>,
    serial: u32,
    extra_requests: u32,
    open: BTreeMap<u32, OpenRequest>,
}

impl Users {
    /// Creates client `number`, with a mean time of `mean_interval` between requests. `request_mix`
    /// lists operations other than the default, each with its share in parts per million.
    pub fn new(
        number: u16,
        mean_interval: Span,
        dependencies: Vec<CalledService>,
        request_mix: Vec<(Op, u32)>,
    ) -> Users {
        let me = Address::Client(number);
        Users {
            me,
            mean_interval,
            surge_interval: None,
            dependencies,
            request_mix,
            serial: 0,
            extra_requests: 0,
            open: BTreeMap::new(),
        }
    }

    /// Picks a random operation from the request mix.
    fn random_op(&self, out: &mut ClientOutbox) -> Op {
        if self.request_mix.is_empty() {
            return DEFAULT_OP;
        }
        let mut left = out.draw(&(1..=1_000_000));
        for (op, share) in &self.request_mix {
            if left <= u64::from(*share) {
                return *op;
            }
            left -= u64::from(*share);
        }
        DEFAULT_OP
    }

    fn start_request(&mut self, serial: u32, out: &mut ClientOutbox) {
        if self.open.len() >= OPEN_MAX {
            return;
        }
        let call = CallId { client: self.me, serial, attempt: 1 };
        let op = self.random_op(out);
        out.note(ClientReport::Called { call, op });
        let request = OpenRequest {
            next_service: 0,
            calls_left: 0,
            attempt: 0,
            call_attempts: 0,
            target: None,
            sent_at: out.now(),
            timeout_failure: None,
            permit: None,
            deadline: None,
            outcome: Outcome::Written,
            op,
        };
        self.open.insert(serial, request);
        self.advance(serial, out);
    }

    /// Makes the request's next call, or completes the request if no calls remain.
    fn advance(&mut self, serial: u32, out: &mut ClientOutbox) {
        loop {
            let me = self.me;
            let Some(request) = self.open.get_mut(&serial) else { return };
            if request.calls_left > 0 {
                (request.call_attempts, request.target) = (0, None);
                let retry = &mut self.dependencies[request.next_service - 1].retry;
                retry.called();
                request.deadline = retry.limits.deadline.map(|allowed| out.now() + allowed);
                return self.send_attempt(serial, out);
            }
            let Some(dependency) = self.dependencies.get(request.next_service) else {
                let (attempt, outcome, op) = (request.attempt.max(1), request.outcome, request.op);
                let call = CallId { client: me, serial, attempt };
                self.open.remove(&serial);
                return out.note(ClientReport::Returned { call, op, outcome });
            };
            let (always, chance) = dependency.times;
            let once_more = chance > 0 && out.draw(&(1..=1_000_000)) <= u64::from(chance);
            request.calls_left = always + u32::from(once_more);
            request.next_service += 1;
        }
    }

    /// Sends an attempt to the next instance that the load balancer and circuit breaker allow.
    fn send_attempt(&mut self, serial: u32, out: &mut ClientOutbox) {
        let (me, now) = (self.me, out.now());
        let Some(request) = self.open.get_mut(&serial) else { return };
        let dependency = &mut self.dependencies[request.next_service - 1];
        (request.attempt, request.call_attempts) =
            (request.attempt.saturating_add(1), request.call_attempts + 1);
        request.sent_at = now;
        let call = CallId { client: me, serial, attempt: request.attempt };
        let before = request.target.take();
        let left = request.deadline.map(|deadline| deadline.since(now));
        let selected = if left == Some(Span::ZERO) {
            Err(CallFailure::Deadline)
        } else {
            dependency
                .copies
                .select(before, (&mut dependency.breaker, now), |count| out.draw(&(0..=count - 1)))
        };
        let timer = ClientTimer::Patience { serial };
        request.permit = selected.ok();
        let to = match selected {
            Ok(permit) => permit.node,
            Err(why) => {
                request.timeout_failure = Some(why);
                return out.arm(timer, NO_INSTANCE_DELAY..=NO_INSTANCE_DELAY);
            }
        };
        let (timeout, expiry) = match left {
            Some(left) if left < dependency.timeout => (left, CallFailure::Deadline),
            _ => (dependency.timeout, CallFailure::Timeout),
        };
        (request.target, request.timeout_failure) = (Some(to), Some(expiry));
        if request.call_attempts > 1 {
            out.note(ClientReport::Retried { call, to });
        }
        out.call(to, call, left.map_or(request.op, |_| request.op.with_deadline(now + timeout)));
        out.arm(timer, timeout..=timeout);
    }

    fn on_response(
        &mut self,
        from: Address,
        call: CallId,
        outcome: Outcome,
        out: &mut ClientOutbox,
    ) {
        let Some(request) = self.open.get_mut(&call.serial) else { return };
        if request.attempt != call.attempt || request.target != Some(from) {
            return; // The request has already ended.
        }
        // A late success still saves the retry, but an attempt fails only once.
        if request.awaits_retry() && outcome.failure().is_some() && !out.has_rules_of_0_7 {
            return;
        }
        out.disarm(ClientTimer::Patience { serial: call.serial });
        if let Some(why) = outcome.failure() {
            return self.on_attempt_failed(call.serial, why, out);
        }
        let took = out.now().since(request.sent_at);
        out.note(ClientReport::Saw(Sample { node: from, took, answered: true }));
        let dependency = &mut self.dependencies[request.next_service - 1];
        request.end_attempt(dependency, Ending::Succeeded, out.now());
        if outcome != Outcome::Written {
            request.outcome = outcome;
        }
        (request.calls_left, request.target) = (request.calls_left - 1, None);
        self.advance(call.serial, out);
    }

    /// Handles a failed call attempt. Retries if allowed; otherwise skips the dependency if it is
    /// optional, or abandons the request.
    fn on_attempt_failed(&mut self, serial: u32, why: CallFailure, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        let dependency = &mut self.dependencies[request.next_service - 1];
        let service = dependency.copies.all().next().expect("a service has an instance");
        if request.end_attempt(dependency, Ending::Failed, out.now()) {
            out.trace(CallEvent::Failed { service, instance: request.target, why });
        }
        if let Some(node) = request.target {
            let took = out.now().since(request.sent_at);
            out.note(ClientReport::Saw(Sample { node, took, answered: false }));
        }
        let left = request.deadline.map(|deadline| deadline.since(out.now()));
        if let Some(wait) = dependency.retry.retry_delay(request.call_attempts, why, left) {
            return out.arm(ClientTimer::Retry { serial }, wait);
        }
        if dependency.optional {
            out.trace(CallEvent::Skipped { service });
            (request.calls_left, request.outcome) = (request.calls_left - 1, Outcome::IN_PART);
            return self.advance(serial, out);
        }
        let (call, op) = (CallId { client: self.me, serial, attempt: request.attempt }, request.op);
        self.open.remove(&serial);
        out.note(ClientReport::GaveUp { call, op });
    }

    /// Handles a passed health check of an instance.
    fn on_check_passed(&mut self, instance: Address, out: &mut ClientOutbox) {
        let Some(node) = instance.node() else { return };
        for dependency in &mut self.dependencies {
            if dependency.copies.all().any(|one| one == instance) {
                let serial = u32::from(node);
                out.arm(ClientTimer::Probe { serial }, dependency.within..=dependency.within);
                if dependency.copies.join(instance) {
                    out.note(ClientReport::Judged {
                        node: instance,
                        healthy: true,
                        by: HEALTH_CHECK_NAME,
                    });
                }
            }
        }
    }

    /// Takes an instance out of rotation because it has not passed a health check in time.
    fn on_check_expired(&mut self, instance: Address, out: &mut ClientOutbox) {
        for dependency in &mut self.dependencies {
            if dependency.copies.all().any(|one| one == instance)
                && dependency.copies.leave(instance)
            {
                out.note(ClientReport::Judged {
                    node: instance,
                    healthy: false,
                    by: HEALTH_CHECK_NAME,
                });
            }
        }
    }
}

/// Draws the time until the next request.
fn next_arrival(gap: Span, out: &mut ClientOutbox) -> Span {
    tail(out.draw(&(1..=TAIL_STEPS)), gap)
}

impl Client for Users {
    fn boot(&mut self, out: &mut ClientOutbox) {
        let within =
            self.dependencies.iter().map(|dependency| dependency.within).max().unwrap_or_default();
        out.note(ClientReport::Watches { probe: HEALTH_CHECK_NAME, within });
        for dependency in &mut self.dependencies {
            dependency.breaker.has_rules_of_0_7 = out.has_rules_of_0_7;
            // An instance is taken out of rotation if it sends no health report for `within`. Allow
            // twice that for its first report, which may come a whole check interval late.
            let first = Span(dependency.within.0 * 2);
            for serial in dependency.copies.all().filter_map(Address::node).map(u32::from) {
                out.arm(ClientTimer::Probe { serial }, first..=first);
            }
        }
        let first = next_arrival(self.mean_interval, out);
        out.arm(ClientTimer::Next, first..=first);
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(ClientTimer::Next) => {
                let next = next_arrival(self.mean_interval, out);
                out.arm(ClientTimer::Next, next..=next);
                self.serial = self.serial.saturating_add(1);
                self.start_request(self.serial, out);
            }
            ClientEvent::Timeout(ClientTimer::Extra) => {
                if let Some(gap) = self.surge_interval {
                    let next = next_arrival(gap, out);
                    out.arm(ClientTimer::Extra, next..=next);
                    self.burst(1, out);
                }
            }
            ClientEvent::Timeout(ClientTimer::Patience { serial }) => {
                let why = self.open.get(&serial).and_then(|request| request.timeout_failure);
                self.on_attempt_failed(serial, why.unwrap_or(CallFailure::Timeout), out);
            }
            ClientEvent::Timeout(ClientTimer::Retry { serial }) => {
                // A late response may have moved the request on to its next call.
                if self.open.get(&serial).is_some_and(OpenRequest::awaits_retry) {
                    self.send_attempt(serial, out);
                }
            }
            ClientEvent::Timeout(ClientTimer::Probe { serial }) => {
                self.on_check_expired(Address::Node(serial as u16), out);
            }
            ClientEvent::Timeout(ClientTimer::Deadline { .. }) => {}
            ClientEvent::Heard { from, aside: HealthMessage::Pong(_) } => {
                self.on_check_passed(from, out);
            }
            ClientEvent::Heard { from, aside: HealthMessage::Ill(..) } => {
                let has_it = |dependency: &&mut CalledService| {
                    dependency.copies.all().any(|one| one == from)
                };
                self.dependencies
                    .iter_mut()
                    .filter(has_it)
                    .for_each(|dependency| dependency.copies.deregister(from));
            }
            ClientEvent::Heard { .. } => {}
            ClientEvent::Answer { from, call, outcome } => {
                self.on_response(from, call, outcome, out);
            }
        }
    }

    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        let more = u64::from(factor.saturating_sub(1));
        self.surge_interval = self.mean_interval.0.checked_div(more).map(|gap| Span(gap.max(1)));
        match self.surge_interval {
            Some(gap) => out.arm(ClientTimer::Extra, Span::ZERO..=gap),
            None => out.disarm(ClientTimer::Extra),
        }
    }

    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        for _ in 0..calls {
            self.extra_requests = self.extra_requests.saturating_add(1);
            self.start_request(EXTRA_SERIALS.saturating_add(self.extra_requests), out);
        }
    }
}
