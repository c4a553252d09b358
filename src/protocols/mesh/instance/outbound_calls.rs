//! One call to a dependency: connection pools, timeouts, deadlines, retries, hedging, and routing
//! by health check.

use super::Step;
use super::cleanup::AttemptEnd;
use super::state::{Attempt, Stage, WorkOrigin};
use crate::protocols::mesh::{Answer, Kind, Message, Timer};
use crate::sim::{Address, CallEvent, CallFailure, ProtocolEvent, Span};

/// If a call attempt cannot be sent, for example because no instance is available, it fails after
/// this delay.
const FAIL_FAST_DELAY: Span = Span::millis(1);

impl Step<'_> {
    /// Starts a call to the dependency at index `dependency` on behalf of `job` (a request or
    /// internal task).
    ///
    /// Set `is_optional` to let the job continue after a failure even if this dependency is
    /// required. This is used when calling the fallback for an optional dependency.
    pub(super) fn start_call(&mut self, job: u32, dependency: usize, is_optional: bool) {
        let settings = self.service.need(dependency);
        let Some(caller) = self.state.jobs.get_mut(&job) else { return };
        caller.calls_in_flight += 1;
        let own = settings.deadline.map(|allowed| self.out.true_time() + allowed);
        let first = Attempt {
            job,
            dependency,
            number: 1,
            stage: Stage::Waiting,
            target: None,
            expiry_failure: CallFailure::Timeout,
            deadline: [own, caller.request.deadline].into_iter().flatten().min(),
            is_optional: is_optional || settings.optional,
            hedge_partner: None,
        };
        // If the job still holds a connection from its previous call to this dependency, reuse it.
        // To do so, return it to the pool, from which `start_attempt` below takes it again.
        if caller.take_held_connection(dependency) {
            self.state.lines[dependency].connections_in_use -= 1;
        }
        self.state.lines[dependency].retry.called();
        let id = self.next_id();
        self.state.attempts.insert(id, first);
        self.start_attempt(id);
    }

    /// Starts one attempt. It waits for a connection if the pool is exhausted.
    pub(super) fn start_attempt(&mut self, id: u32) {
        let Some(attempt) = self.state.attempts.get(&id).copied() else { return };
        let pool = self.service.need(attempt.dependency).pool;
        let timeout = self.pool_timeout(attempt).unwrap_or_else(|| self.attempt_timeout(attempt));
        self.start_timer(id, timeout, CallFailure::Timeout);
        if self.state.lines[attempt.dependency].connections_in_use < pool {
            return self.connect(id);
        }
        // A breaker is there to fail fast, so a call that it rejects does not wait for the pool.
        let dependency = &mut self.state.lines[attempt.dependency];
        if dependency.balancer.are_all_refused(&dependency.breaker, self.out.monotonic())
            && !self.out.has_rules_of_0_7()
        {
            let stage = Stage::Rejected { has_connection: false };
            self.state.attempts.insert(id, Attempt { stage, target: None, ..attempt });
            return self.start_timer(id, FAIL_FAST_DELAY, CallFailure::BreakerOpen);
        }
        dependency.waiting.push_back(id);
        if !std::mem::replace(&mut self.state.full, true) {
            let waiting = self.state.lines[attempt.dependency].waiting.len() as u64;
            self.out.note(ProtocolEvent::Taken { connections: u64::from(pool), waiting });
        }
    }

    fn attempt_origin(&self, attempt: Attempt) -> Option<WorkOrigin> {
        self.state.jobs.get(&attempt.job).map(|job| job.request.origin)
    }

    fn attempt_timeout(&self, attempt: Attempt) -> Span {
        let timeout = self.service.need(attempt.dependency).timeout;
        match (self.attempt_origin(attempt), &self.service.spec.message_queue) {
            (Some(WorkOrigin::RunningProbe(probe)), _) => {
                timeout.min(self.probe_spec(probe).timeout)
            }
            (Some(WorkOrigin::QueueDelivery(..)), Some(queue)) => queue.visibility_timeout,
            _ => timeout,
        }
    }

    /// Returns the timeout for acquiring a connection, if the dependency has a separate one. It
    /// does not apply to health probes.
    fn pool_timeout(&self, attempt: Attempt) -> Option<Span> {
        let timeout = self.service.need(attempt.dependency).pool_timeout;
        timeout
            .filter(|_| !matches!(self.attempt_origin(attempt), Some(WorkOrigin::RunningProbe(_))))
    }

    fn time_left(&self, attempt: Attempt) -> Option<Span> {
        attempt.deadline.map(|deadline| deadline.since(self.out.true_time()))
    }

    /// Arms the timer that fails call attempt `id` with the error `why` after `timeout`. If the
    /// call's deadline is earlier, the timer fires at the deadline instead, with a deadline error.
    fn start_timer(&mut self, id: u32, timeout: Span, why: CallFailure) {
        let left = self.time_left(self.state.attempts[&id]).filter(|left| *left < timeout);
        let attempt = self.state.attempts.get_mut(&id).expect("it was there just now");
        attempt.expiry_failure = if left.is_some() { CallFailure::Deadline } else { why };
        self.arm(Timer::Reply(id), left.unwrap_or(timeout));
    }

    /// Takes a connection and sends the attempt to an available instance.
    pub(super) fn connect(&mut self, id: u32) {
        let Some(mut attempt) = self.state.attempts.get(&id).copied() else { return };
        let (has_time, now) = (self.time_left(attempt) != Some(Span::ZERO), self.out.monotonic());
        let dependency = &mut self.state.lines[attempt.dependency];
        dependency.connections_in_use += 1;
        let draw = |count: u64| self.out.draw(&(0..=count - 1));
        let selected = if has_time {
            dependency.balancer.select(attempt.target, (&mut dependency.breaker, now), draw)
        } else {
            Err(CallFailure::Deadline)
        };
        attempt.stage = selected.map_or(Stage::Rejected { has_connection: true }, Stage::Sent);
        attempt.target = attempt.sent_to();
        self.state.attempts.insert(id, attempt);
        let to = match selected {
            Ok(permit) => permit.node,
            Err(why) => return self.start_timer(id, FAIL_FAST_DELAY, why),
        };
        self.out.send(to, self.attempt_message(id, attempt));
        if self.service.spec.message_queue.is_some()
            && let Some(WorkOrigin::QueueDelivery(message, _)) = self.attempt_origin(attempt)
        {
            self.report_delivery(message, id);
        }
        if self.pool_timeout(attempt).is_some() {
            self.start_timer(id, self.attempt_timeout(attempt), CallFailure::Timeout);
        }
        if let Some(delay) = self.service.need(attempt.dependency).hedge
            && attempt.hedge_partner.is_none()
            && self.attempt_origin(attempt).is_some_and(WorkOrigin::is_request)
        {
            self.arm(Timer::Hedge(id), delay);
        }
    }

    /// Returns the message for an attempt: a request, a probe or a request for approval.
    fn attempt_message(&self, call: u32, attempt: Attempt) -> Message {
        let Some(request) = self.state.jobs.get(&attempt.job).map(|job| job.request) else {
            return Message::Ask { call, kind: Kind::default() };
        };
        match (request.origin, &self.service.spec.command) {
            (WorkOrigin::RunningProbe(_), _) if self.service.spec.repairs.is_none() => {
                return Message::Probe { call };
            }
            (WorkOrigin::AdminCommand, Some(command)) => {
                return self.approval_request(call, command);
            }
            _ => {}
        }
        // The deadline sent to the callee is the call's deadline or the end of this attempt's
        // timeout, whichever is earlier. The caller would ignore any later response.
        let times_out_at = self.out.true_time() + self.attempt_timeout(attempt);
        let deadline = attempt.deadline.map(|deadline| deadline.min(times_out_at));
        let is_counted = self.service.need(attempt.dependency).max_depth.is_some();
        let kind = request.origin.kind();
        match (deadline, request.depth.saturating_add(is_counted.into())) {
            (None, 0) => Message::Ask { call, kind },
            (deadline, depth) => Message::BoundedRequest { call, kind, deadline, depth },
        }
    }

    /// Sends a hedged (duplicate) request for slow attempt `id`, if the connection pool and the
    /// retry budget allow it.
    pub(super) fn hedge(&mut self, id: u32) {
        let Some(slow) = self.state.attempts.get(&id).copied() else { return };
        let dependency = &mut self.state.lines[slow.dependency];
        if dependency.connections_in_use >= self.service.need(slow.dependency).pool
            || !dependency.retry.spend_budget()
        {
            return;
        }
        let hedge = self.next_id();
        self.state.attempts.insert(id, Attempt { hedge_partner: Some(hedge), ..slow });
        let second = Attempt { hedge_partner: Some(id), stage: Stage::Waiting, ..slow };
        self.state.attempts.insert(hedge, second);
        self.out.trace(CallEvent::Hedged {
            service: Address::Node(self.callee(slow.dependency).first),
        });
        self.start_attempt(hedge);
    }

    /// Handles a response. It is ignored if the attempt has already ended.
    pub(super) fn on_response(&mut self, from: Address, id: u32, with: Answer) {
        if self.state.attempts.get(&id).is_none_or(|attempt| attempt.sent_to() != Some(from)) {
            return;
        }
        let end = if with.serves() { AttemptEnd::Served } else { AttemptEnd::Error };
        let attempt = self.end_attempt(id, end).expect("it was there just now");
        if let Some(why) = with.failure() {
            self.on_attempt_failed(attempt, why);
        } else {
            if let Some(partner) = attempt.hedge_partner {
                self.cancel_attempt(partner);
            }
            self.on_call_finished(attempt, Ok(with));
        }
        self.end_overload();
    }

    /// Handles the timeout of call attempt `id`: retries or fails the call.
    pub(super) fn on_attempt_timeout(&mut self, id: u32) {
        let Some(attempt) = self.end_attempt(id, AttemptEnd::TimedOut) else { return };
        self.on_attempt_failed(attempt, attempt.timeout_reason());
        self.end_overload();
    }

    /// Handles a failed call attempt: schedules a retry, or else fails the call. Calls made by
    /// internal tasks, such as health checks, are not retried.
    fn on_attempt_failed(&mut self, attempt: Attempt, why: CallFailure) {
        let service = Address::Node(self.callee(attempt.dependency).first);
        self.out.trace(CallEvent::Failed { service, instance: attempt.sent_to(), why });
        if let Some(WorkOrigin::QueueDelivery(message, _)) = self.attempt_origin(attempt) {
            self.on_delivery_attempt_failed(message, why);
        }
        let twin_is_open =
            attempt.hedge_partner.is_some_and(|other| self.state.attempts.contains_key(&other));
        let Some(origin) = self.attempt_origin(attempt).filter(|_| !twin_is_open) else { return };
        let left = self.time_left(attempt);
        let retry = &mut self.state.lines[attempt.dependency].retry;
        // Up to 0.7.0, an internal task spent the budget on a retry that it did not make.
        let is_charged = origin.is_request() || self.out.has_rules_of_0_7();
        let delay = if is_charged { retry.retry_delay(attempt.number, why, left) } else { None };
        match delay {
            Some(delay) if origin.is_request() => {
                let (id, number) = (self.next_id(), attempt.number + 1);
                let next =
                    Attempt { number, stage: Stage::Waiting, hedge_partner: None, ..attempt };
                self.state.attempts.insert(id, next);
                self.out.arm(Timer::Again(id), delay);
            }
            _ => self.on_call_finished(attempt, Err(why)),
        }
    }

    /// Returns the index of the dependency that `instance` belongs to.
    fn dependency_index_of(&self, instance: Address) -> Option<usize> {
        let service = self.mesh.layout.index_of(instance)?;
        self.service.needs.iter().position(|callee| *callee == service)
    }

    /// Handles a report that `instance`, an instance of a dependency, is healthy. The load balancer
    /// keeps sending it requests, or resumes doing so.
    pub(super) fn on_healthy_report(&mut self, instance: Address) {
        let Some(need) = self.dependency_index_of(instance) else { return };
        self.arm(Timer::Silence { need, copy: instance }, self.callee(need).spec.check.within());
        if self.state.lines[need].balancer.join(instance) {
            self.out.note(ProtocolEvent::Trusts(instance));
        }
        self.deliver_messages();
    }

    /// Stops sending requests to an instance of a dependency that has missed too many health
    /// reports.
    pub(super) fn on_health_reports_missed(&mut self, need: usize, instance: Address) {
        if self.state.lines[need].balancer.leave(instance) {
            self.out.note(ProtocolEvent::Suspects(instance));
        }
    }

    /// Handles the shutdown of another instance: removes it from the load balancer and closes its
    /// idle connections.
    pub(super) fn on_instance_shutdown(&mut self, instance: Address) {
        if let Some(need) = self.dependency_index_of(instance) {
            self.state.lines[need].balancer.deregister(instance);
        }
        self.close_idle_connections(instance);
    }
}
