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
//!
//! A request is identified by its serial number. It makes *calls* to its dependencies, and each
//! call consists of one or more *attempts*. `ClientTimer::AttemptTimeout` is an attempt's timeout.
//!
//! A request passes through `start_request`, `advance` and `send_attempt`. After `on_response` or
//! `on_attempt_failed`, it retries, advances to its next call, or ends.

use std::collections::BTreeMap;

use faultlab_sim::model::network::{TAIL_STEPS, tail};
use faultlab_sim::{
    Address, CallEvent, CallFailure, CallId, Client, ClientEvent, ClientOutbox, ClientReport,
    ClientTimer, HealthMessage, Instant, Op, Outcome, Sample, Span,
};

use super::register::EXTRA_SERIALS;
use crate::mechanisms::circuit_breaker::{Breaker, Ending, Permit};
use crate::mechanisms::load_balancer::LoadBalancer;
use crate::mechanisms::retry::Retry;

/// Maximum number of user requests in progress at once. Further requests are dropped.
pub(crate) const OPEN_MAX: usize = 100_000;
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
    pub balancer: LoadBalancer,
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

impl CalledService {
    fn balancer(&mut self) -> &mut LoadBalancer {
        &mut self.balancer
    }

    fn has_instance(&self, address: Address) -> bool {
        self.balancer.all().any(|instance| instance == address)
    }

    /// Samples how many calls one user request makes to this service.
    fn sample_call_count(&self, out: &mut ClientOutbox) -> u32 {
        let (guaranteed, extra_ppm) = self.times;
        if extra_ppm == 0 {
            return guaranteed;
        }
        let has_extra_call = out.draw(&(1..=1_000_000)) <= u64::from(extra_ppm);
        if has_extra_call { guaranteed + 1 } else { guaranteed }
    }

    /// Selects an instance that the circuit breaker allows, other than `avoid` if possible.
    fn select_instance(
        &mut self,
        avoid: Option<Address>,
        out: &mut ClientOutbox,
    ) -> Result<Permit, CallFailure> {
        let now = out.now();
        self.balancer.select(avoid, &mut self.breaker, now, |count| out.draw(&(0..=count - 1)))
    }
}

/// A user request that has neither completed nor been abandoned.
///
/// Three fields hold the state of its latest attempt. Each `mark_` method enters one state:
///
/// | State  | Meaning                              | `target`  | `permit` | `timeout_failure` |
/// |--------|--------------------------------------|-----------|----------|-------------------|
/// | sent   | Awaits a response or its timeout.    | `Some`    | `Some`   | `Some`            |
/// | unsent | Could not be sent; fails on a timer. | `None`    | `None`   | `Some`            |
/// | ended  | Has succeeded or failed.             | unchanged | `None`   | `None`            |
///
/// A failed attempt keeps its `target`, so that a late response is recognised and the retry can
/// avoid that instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct OpenRequest {
    /// Index of the next service that the request will call.
    next_service: usize,
    /// Number of calls to the current service that have not finished, including the current call.
    calls_left: u32,
    /// Number of attempts so far, across all calls that the request has made.
    attempt: u16,
    /// Number of attempts of the current call.
    call_attempts: u16,
    /// The instance that the latest attempt was sent to.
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
    /// Returns the index of the service that the request is calling.
    const fn current_service(&self) -> usize {
        self.next_service - 1
    }

    /// Records that the attempt goes to the permit's instance, and how it fails on a timeout.
    const fn mark_sent(&mut self, permit: Permit, timeout_failure: CallFailure) {
        self.target = Some(permit.node);
        self.permit = Some(permit);
        self.timeout_failure = Some(timeout_failure);
    }

    /// Records that the attempt cannot be sent, and fails with `why` when its timer expires.
    const fn mark_unsent(&mut self, why: CallFailure) {
        self.target = None;
        self.permit = None;
        self.timeout_failure = Some(why);
    }

    /// Ends the current attempt, and tells the balancer and the breaker.
    fn mark_ended(&mut self, service: &mut CalledService, ending: Ending, now: Instant) {
        if let Some(permit) = self.permit.take() {
            service.balancer().finish_request(permit.node);
            service.breaker.finish(permit, ending, now);
        }
        self.timeout_failure = None;
    }

    /// Returns whether the latest attempt, sent or unsent, has yet to end.
    const fn is_attempt_pending(&self) -> bool {
        self.timeout_failure.is_some()
    }

    /// Returns whether the request is waiting to retry. Between events, that is the only reason
    /// to have no pending attempt: otherwise the next call starts at once, or the request ends.
    const fn awaits_retry(&self) -> bool {
        !self.is_attempt_pending()
    }

    /// Returns whether a response from `from` belongs to the latest attempt, ended or not.
    fn is_latest_attempt(&self, call: CallId, from: Address) -> bool {
        self.attempt == call.attempt && self.target == Some(from)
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
        Users {
            me: Address::Client(number),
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
        let drawn = out.draw(&(1..=1_000_000));
        let mut cumulative_share = 0;
        for &(op, share) in &self.request_mix {
            cumulative_share += u64::from(share);
            if drawn <= cumulative_share {
                return op;
            }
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
        let Some(request) = self.open.get_mut(&serial) else { return };
        // Move on to the next service that this request calls at least once.
        while request.calls_left == 0 {
            let Some(dependency) = self.dependencies.get(request.next_service) else {
                return self.complete(serial, out);
            };
            request.calls_left = dependency.sample_call_count(out);
            request.next_service += 1;
        }

        let retry = &mut self.dependencies[request.current_service()].retry;
        // Each new call adds tokens to the retry budget.
        retry.called();
        request.call_attempts = 0;
        request.target = None;
        request.deadline = retry.limits.deadline.map(|allowed| out.now() + allowed);
        self.send_attempt(serial, out);
    }

    fn complete(&mut self, serial: u32, out: &mut ClientOutbox) {
        let Some(request) = self.open.remove(&serial) else { return };
        // Attempts are numbered from 1, even if the request happened to make no call.
        let call = CallId { client: self.me, serial, attempt: request.attempt.max(1) };
        out.note(ClientReport::Returned { call, op: request.op, outcome: request.outcome });
    }

    /// Sends an attempt to the next instance that the load balancer and circuit breaker allow.
    fn send_attempt(&mut self, serial: u32, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        let dependency = &mut self.dependencies[request.current_service()];
        let now = out.now();
        request.attempt = request.attempt.saturating_add(1);
        request.call_attempts += 1;
        request.sent_at = now;

        let previous_target = request.target;
        let time_left = request.deadline.map(|deadline| deadline.since(now));
        let selected = if time_left == Some(Span::ZERO) {
            Err(CallFailure::Deadline)
        } else {
            dependency.select_instance(previous_target, out)
        };
        let timer = ClientTimer::AttemptTimeout { serial };
        let permit = match selected {
            Ok(permit) => permit,
            Err(why) => {
                // The attempt cannot be sent. Fail it through its timer, after a short delay.
                request.mark_unsent(why);
                return out.arm(timer, NO_INSTANCE_DELAY..=NO_INSTANCE_DELAY);
            }
        };

        let (timeout, failure) = match time_left {
            Some(time_left) if time_left < dependency.timeout => (time_left, CallFailure::Deadline),
            _ => (dependency.timeout, CallFailure::Timeout),
        };
        request.mark_sent(permit, failure);

        let to = permit.node;
        let call = CallId { client: self.me, serial, attempt: request.attempt };
        if request.call_attempts > 1 {
            out.note(ClientReport::Retried { call, to });
        }
        // If the call has a deadline, tell the service when this attempt will time out.
        let has_deadline = request.deadline.is_some();
        let op = if has_deadline { request.op.with_deadline(now + timeout) } else { request.op };
        out.call(to, call, op);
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
        if !request.is_latest_attempt(call, from) {
            return; // The response is to an earlier attempt.
        }
        // This attempt may have timed out already. A late success still makes the retry
        // unnecessary. A late failure is ignored, so that the attempt fails only once.
        let is_late_failure = request.awaits_retry() && outcome.failure().is_some();
        if is_late_failure {
            return;
        }

        out.disarm(ClientTimer::AttemptTimeout { serial: call.serial });
        if let Some(why) = outcome.failure() {
            return self.on_attempt_failed(call.serial, why, out);
        }

        let took = out.now().since(request.sent_at);
        out.note(ClientReport::Saw(Sample { node: from, took, answered: true }));
        let dependency = &mut self.dependencies[request.current_service()];
        request.mark_ended(dependency, Ending::Succeeded, out.now());
        // `Written` means full success. Any other success is degraded or stale, and so is the
        // request.
        if outcome != Outcome::Written {
            request.outcome = outcome;
        }
        request.calls_left -= 1;
        request.target = None;
        self.advance(call.serial, out);
    }

    /// Handles a failed call attempt. Retries if allowed; otherwise skips the dependency if it is
    /// optional, or abandons the request.
    fn on_attempt_failed(&mut self, serial: u32, why: CallFailure, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        let dependency = &mut self.dependencies[request.current_service()];
        // The trace names a service by its first instance.
        let service = dependency.balancer().all().next().expect("a service has an instance");
        // Trace each attempt's failure only once.
        if request.is_attempt_pending() {
            out.trace(CallEvent::Failed { service, instance: request.target, why });
        }
        request.mark_ended(dependency, Ending::Failed, out.now());
        if let Some(node) = request.target {
            let took = out.now().since(request.sent_at);
            out.note(ClientReport::Saw(Sample { node, took, answered: false }));
        }

        let time_left = request.deadline.map(|deadline| deadline.since(out.now()));
        if let Some(delay) = dependency.retry.retry_delay(request.call_attempts, why, time_left) {
            return out.arm(ClientTimer::Retry { serial }, delay);
        }
        if dependency.optional {
            out.trace(CallEvent::Skipped { service });
            request.calls_left -= 1;
            request.outcome = Outcome::IN_PART;
            return self.advance(serial, out);
        }

        let call = CallId { client: self.me, serial, attempt: request.attempt };
        out.note(ClientReport::Abandoned { call, op: request.op });
        self.open.remove(&serial);
    }

    /// Handles a passed health check of an instance.
    fn on_check_passed(&mut self, instance: Address, out: &mut ClientOutbox) {
        let Some(node_number) = instance.node() else { return };
        for dependency in self.services_of(instance) {
            out.arm(health_timer(node_number), dependency.within..=dependency.within);
            let was_unhealthy = dependency.balancer().join(instance);
            if was_unhealthy {
                out.note(ClientReport::HealthChanged {
                    node: instance,
                    healthy: true,
                    by: HEALTH_CHECK_NAME,
                });
            }
        }
    }

    /// Takes an instance out of rotation because it has not passed a health check in time.
    fn on_check_expired(&mut self, instance: Address, out: &mut ClientOutbox) {
        for dependency in self.services_of(instance) {
            let was_in_rotation = dependency.balancer().leave(instance);
            if was_in_rotation {
                out.note(ClientReport::HealthChanged {
                    node: instance,
                    healthy: false,
                    by: HEALTH_CHECK_NAME,
                });
            }
        }
    }

    /// Lists the dependencies that `instance` belongs to.
    fn services_of(&mut self, instance: Address) -> impl Iterator<Item = &mut CalledService> {
        self.dependencies.iter_mut().filter(move |dependency| dependency.has_instance(instance))
    }

    fn on_timer(&mut self, timer: ClientTimer, out: &mut ClientOutbox) {
        match timer {
            ClientTimer::Next => {
                schedule_arrival(ClientTimer::Next, self.mean_interval, out);
                self.serial = self.serial.saturating_add(1);
                self.start_request(self.serial, out);
            }
            ClientTimer::Extra => {
                if let Some(interval) = self.surge_interval {
                    schedule_arrival(ClientTimer::Extra, interval, out);
                    self.burst(1, out);
                }
            }
            ClientTimer::AttemptTimeout { serial } => {
                let why = self.open.get(&serial).and_then(|request| request.timeout_failure);
                self.on_attempt_failed(serial, why.unwrap_or(CallFailure::Timeout), out);
            }
            ClientTimer::Retry { serial } => {
                // A late response may have moved the request on to its next call.
                if self.open.get(&serial).is_some_and(OpenRequest::awaits_retry) {
                    self.send_attempt(serial, out);
                }
            }
            ClientTimer::Probe { serial } => {
                self.on_check_expired(health_timer_instance(serial), out);
            }
            ClientTimer::Deadline { .. } => {}
        }
    }
}

/// Arms `timer` for the next request, after an exponentially distributed delay.
fn schedule_arrival(timer: ClientTimer, mean_interval: Span, out: &mut ClientOutbox) {
    let delay = tail(out.draw(&(1..=TAIL_STEPS)), mean_interval);
    out.arm(timer, delay..=delay);
}

/// Returns the timer that fires if a node sends no health report in time. `Probe` has no field
/// for a node, so its `serial` holds the node's number, not a request's.
fn health_timer(node_number: u16) -> ClientTimer {
    ClientTimer::Probe { serial: u32::from(node_number) }
}

/// Returns the instance that a `health_timer` watches, given the timer's `serial` field.
const fn health_timer_instance(node_number: u32) -> Address {
    Address::Node(node_number as u16)
}

impl Client for Users {
    fn boot(&mut self, out: &mut ClientOutbox) {
        let within =
            self.dependencies.iter().map(|dependency| dependency.within).max().unwrap_or_default();
        out.note(ClientReport::Watches { probe: HEALTH_CHECK_NAME, within });

        for dependency in &mut self.dependencies {
            // An instance is taken out of rotation if it sends no health report for `within`. Allow
            // twice that for its first report, which may come a whole check interval late.
            let timeout = Span(dependency.within.0 * 2);
            for node_number in dependency.balancer().all().filter_map(Address::node) {
                out.arm(health_timer(node_number), timeout..=timeout);
            }
        }
        schedule_arrival(ClientTimer::Next, self.mean_interval, out);
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(timer) => self.on_timer(timer, out),
            // An instance's periodic health report arrives as a `Pong`.
            ClientEvent::HealthReport { from, aside: HealthMessage::Pong(_) } => {
                self.on_check_passed(from, out);
            }
            // The sender is shutting down.
            ClientEvent::HealthReport { from, aside: HealthMessage::Unhealthy(..) } => {
                for dependency in self.services_of(from) {
                    dependency.balancer().deregister(from);
                }
            }
            ClientEvent::HealthReport { .. } => {}
            ClientEvent::Answer { from, call, outcome } => {
                self.on_response(from, call, outcome, out);
            }
        }
    }

    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        if factor <= 1 {
            self.surge_interval = None;
            return out.disarm(ClientTimer::Extra);
        }
        // The usual requests continue, so extra ones arrive at `factor - 1` times their rate.
        let interval = Span((self.mean_interval.0 / u64::from(factor - 1)).max(1));
        self.surge_interval = Some(interval);
        out.arm(ClientTimer::Extra, Span::ZERO..=interval);
    }

    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        for _ in 0..calls {
            self.extra_requests = self.extra_requests.saturating_add(1);
            self.start_request(EXTRA_SERIALS.saturating_add(self.extra_requests), out);
        }
    }
}
