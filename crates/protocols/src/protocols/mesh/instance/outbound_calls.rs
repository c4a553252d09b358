//! One call to a dependency: connection pools, timeouts, deadlines, retries, hedging, and routing
//! by health check.
//!
//! A *job* (an incoming request or an internal task) makes a call, and the call consists of one or
//! more *attempts*. An attempt takes a connection from the pool, is sent to the instance that the
//! load balancer selects, and ends with a response or when its `Timer::Reply` fires. An attempt
//! that cannot be sent also fails through that timer, after a short delay.
//!
//! An attempt passes through `start_attempt`, `connect` and `send_attempt`, and ends in
//! `on_response` or `on_attempt_timeout`. Deadlines use `true_time`, which no clock fault affects,
//! because a real caller would send the remaining time and not a clock reading.

use std::ops::RangeInclusive;

use faultlab_sim::{Address, CallEvent, CallFailure, ProtocolEvent, Span};

use super::Step;
use super::cleanup::AttemptEnd;
use super::state::{Attempt, Stage, WorkOrigin};
use crate::mechanisms::circuit_breaker::Permit;
use crate::protocols::mesh::{Answer, Kind, Message, Timer};

/// If a call attempt cannot be sent, for example because no instance is available, it fails after
/// this delay.
const FAIL_FAST_DELAY: Span = Span::millis(1);

impl Step<'_> {
    /// Starts a call to a dependency on behalf of a job. If `is_optional` is set, the job continues
    /// even if the call fails.
    pub(super) fn start_call(&mut self, job_id: u32, dependency: usize, is_optional: bool) {
        let Some(job) = self.state.jobs.get_mut(&job_id) else { return };
        job.calls_in_flight += 1;

        // The earlier of the call's own deadline and the one that the job inherited applies.
        let time_allowed = self.service.dependency_spec(dependency).deadline;
        let call_deadline = time_allowed.map(|allowed| self.out.true_time() + allowed);
        let deadline = [call_deadline, job.request.deadline].into_iter().flatten().min();

        // If the job still holds a connection from its previous call to this dependency, reuse it.
        // To do so, return it to the pool, from which `start_attempt` below takes it again.
        if job.take_held_connection(dependency) {
            self.state.dependencies[dependency].connections_in_use -= 1;
        }

        // Each new call adds tokens to the retry budget.
        self.state.dependencies[dependency].retry.called();

        let attempt = Attempt {
            job: job_id,
            dependency,
            number: 1,
            stage: Stage::Waiting,
            target: None,
            expiry_failure: CallFailure::Timeout,
            deadline,
            is_optional,
            hedge_partner: None,
        };
        let id = self.next_id();
        self.state.attempts.insert(id, attempt);
        self.start_attempt(id);
    }

    /// Starts one attempt. It waits for a connection if the pool is exhausted.
    pub(super) fn start_attempt(&mut self, id: u32) {
        let Some(&attempt) = self.state.attempts.get(&id) else { return };
        let timeout = self.pool_timeout(attempt).unwrap_or_else(|| self.attempt_timeout(attempt));
        self.start_timer(id, timeout, CallFailure::Timeout);

        let pool_size = self.service.dependency_spec(attempt.dependency).pool;
        let pool = &mut self.state.dependencies[attempt.dependency];
        if pool.connections_in_use < pool_size {
            return self.connect(id);
        }

        // A breaker is there to fail fast, so a call that it rejects does not wait for the pool.
        if pool.balancer.are_all_refused(&pool.breaker, self.out.monotonic()) {
            let stage = Stage::Rejected { has_connection: false };
            self.state.attempts.insert(id, Attempt { stage, target: None, ..attempt });
            return self.start_timer(id, FAIL_FAST_DELAY, CallFailure::BreakerOpen);
        }

        pool.waiting.push_back(id);
        let waiting = pool.waiting.len() as u64;
        // Report the exhausted pool only once.
        if !self.state.is_overloaded {
            self.state.is_overloaded = true;
            self.out
                .note(ProtocolEvent::PoolExhausted { connections: u64::from(pool_size), waiting });
        }
    }

    fn attempt_origin(&self, attempt: Attempt) -> Option<WorkOrigin> {
        self.state.jobs.get(&attempt.job).map(|job| job.request.origin)
    }

    /// Returns the timeout of one attempt. It is the dependency's timeout, except that a probe's
    /// call may not outlast the probe, and a queue waits for a consumer until the visibility
    /// timeout.
    fn attempt_timeout(&self, attempt: Attempt) -> Span {
        let timeout = self.service.dependency_spec(attempt.dependency).timeout;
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
        let timeout = self.service.dependency_spec(attempt.dependency).pool_timeout?;
        let is_probe = matches!(self.attempt_origin(attempt), Some(WorkOrigin::RunningProbe(_)));
        if is_probe { None } else { Some(timeout) }
    }

    fn time_left(&self, attempt: Attempt) -> Option<Span> {
        attempt.deadline.map(|deadline| deadline.since(self.out.true_time()))
    }

    /// Arms the timer that fails call attempt `id` with the error `why` after `timeout`. If the
    /// call's deadline is earlier, the timer fires at the deadline instead, with a deadline error.
    fn start_timer(&mut self, id: u32, timeout: Span, why: CallFailure) {
        let (delay, failure) = match self.time_left(self.state.attempts[&id]) {
            Some(time_left) if time_left < timeout => (time_left, CallFailure::Deadline),
            _ => (timeout, why),
        };
        let attempt = self.state.attempts.get_mut(&id).expect("the attempt is in progress");
        attempt.expiry_failure = failure;
        self.arm(Timer::Reply(id), delay);
    }

    /// Takes a connection and sends the attempt to an available instance.
    pub(super) fn connect(&mut self, id: u32) {
        let Some(mut attempt) = self.state.attempts.get(&id).copied() else { return };
        self.state.dependencies[attempt.dependency].connections_in_use += 1;

        let selected = self.select_instance(attempt);
        attempt.stage = selected.map_or(Stage::Rejected { has_connection: true }, Stage::Sent);
        attempt.target = attempt.sent_to();
        self.state.attempts.insert(id, attempt);
        match selected {
            Ok(permit) => self.send_attempt(id, attempt, permit.node),
            Err(why) => self.start_timer(id, FAIL_FAST_DELAY, why),
        }
    }

    /// Selects an instance for an attempt. A retry or hedge avoids the previous attempt's target.
    fn select_instance(&mut self, attempt: Attempt) -> Result<Permit, CallFailure> {
        if self.time_left(attempt) == Some(Span::ZERO) {
            return Err(CallFailure::Deadline);
        }
        let now = self.out.monotonic();
        let state = &mut self.state.dependencies[attempt.dependency];
        let draw = |count: u64| self.out.draw(&(0..=count - 1));
        state.balancer.select(attempt.target, &mut state.breaker, now, draw)
    }

    fn send_attempt(&mut self, id: u32, attempt: Attempt, to: Address) {
        self.out.send(to, self.attempt_message(id, attempt));
        if self.service.spec.message_queue.is_some()
            && let Some(WorkOrigin::QueueDelivery(message, _)) = self.attempt_origin(attempt)
        {
            self.report_delivery(message, id);
        }

        // With a separate pool timeout, the attempt's own timeout starts only now.
        if self.pool_timeout(attempt).is_some() {
            self.start_timer(id, self.attempt_timeout(attempt), CallFailure::Timeout);
        }
        // Hedge only calls for requests, and never an attempt that is already one of a hedged pair.
        if let Some(delay) = self.service.dependency_spec(attempt.dependency).hedge
            && attempt.hedge_partner.is_none()
            && self.attempt_origin(attempt).is_some_and(WorkOrigin::is_request)
        {
            self.arm(Timer::Hedge(id), delay);
        }
    }

    /// Returns the message for an attempt: a request, a probe or a request for approval.
    fn attempt_message(&self, call: u32, attempt: Attempt) -> Message {
        let Some(job) = self.state.jobs.get(&attempt.job) else {
            return Message::Ask { call, kind: Kind::default() };
        };
        let origin = job.request.origin;
        let spec = &self.service.spec;
        // Operators monitor a service with real requests.
        if matches!(origin, WorkOrigin::RunningProbe(_)) && !spec.is_operator_team() {
            return Message::Probe { call };
        }
        if let Some(command) = &spec.command
            && origin == WorkOrigin::AdminCommand
        {
            return self.approval_request(call, command);
        }

        // The deadline sent to the callee is the call's deadline or the end of this attempt's
        // timeout, whichever is earlier. The caller would ignore any later response.
        let times_out_at = self.out.true_time() + self.attempt_timeout(attempt);
        let deadline = attempt.deadline.map(|deadline| deadline.min(times_out_at));
        let mut depth = job.request.depth;
        if self.service.dependency_spec(attempt.dependency).max_depth.is_some() {
            depth = depth.saturating_add(1);
        }

        let kind = origin.kind();
        // `Ask` is the plain request, for when there is neither a deadline nor a depth to pass on.
        if deadline.is_none() && depth == 0 {
            Message::Ask { call, kind }
        } else {
            Message::BoundedRequest { call, kind, deadline, depth }
        }
    }

    /// Sends a hedged (duplicate) request for slow attempt `id`, if the connection pool and the
    /// retry budget allow it.
    pub(super) fn hedge(&mut self, id: u32) {
        let Some(&slow) = self.state.attempts.get(&id) else { return };
        let state = &mut self.state.dependencies[slow.dependency];
        if state.connections_in_use >= self.service.dependency_spec(slow.dependency).pool {
            return;
        }
        if !state.retry.spend_budget() {
            return;
        }

        let hedge_id = self.next_id();
        let hedge = Attempt { hedge_partner: Some(id), stage: Stage::Waiting, ..slow };
        self.state.attempts.insert(id, Attempt { hedge_partner: Some(hedge_id), ..slow });
        self.state.attempts.insert(hedge_id, hedge);
        self.out.trace(CallEvent::Hedged { service: self.callee_address(slow.dependency) });
        self.start_attempt(hedge_id);
    }

    /// Handles a response. It is ignored if the attempt has already ended, or was not sent to
    /// `from`.
    pub(super) fn on_response(&mut self, from: Address, id: u32, status: Answer) {
        if self.state.attempts.get(&id).is_none_or(|attempt| attempt.sent_to() != Some(from)) {
            return;
        }

        let end = if status.serves() { AttemptEnd::Served } else { AttemptEnd::Error };
        let attempt = self.end_attempt(id, end).expect("the attempt is in progress");
        if let Some(why) = status.failure() {
            self.on_attempt_failed(attempt, why);
        } else {
            // The first success of a hedged pair makes the other attempt unnecessary.
            if let Some(partner) = attempt.hedge_partner {
                self.cancel_attempt(partner);
            }
            self.on_call_finished(attempt, Ok(status));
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
        let service = self.callee_address(attempt.dependency);
        self.out.trace(CallEvent::Failed { service, instance: attempt.sent_to(), why });
        let Some(origin) = self.attempt_origin(attempt) else { return };
        if let WorkOrigin::QueueDelivery(message, _) = origin {
            self.on_delivery_attempt_failed(message, why);
        }

        // The other attempt of a hedged call may still succeed.
        if attempt.hedge_partner.is_some_and(|partner| self.state.attempts.contains_key(&partner)) {
            return;
        }

        let time_left = self.time_left(attempt);
        let retry = &mut self.state.dependencies[attempt.dependency].retry;
        // An internal task never retries.
        if origin.is_request()
            && let Some(delay) = retry.retry_delay(attempt.number, why, time_left)
        {
            return self.schedule_retry(attempt, delay);
        }
        self.on_call_finished(attempt, Err(why));
    }

    fn schedule_retry(&mut self, failed: Attempt, delay: RangeInclusive<Span>) {
        let id = self.next_id();
        let number = failed.number + 1;
        let retry = Attempt { number, stage: Stage::Waiting, hedge_partner: None, ..failed };
        self.state.attempts.insert(id, retry);
        let retry_timer = Timer::Again(id);
        self.out.arm(retry_timer, delay);
    }

    /// Returns the index of the dependency that `instance` belongs to.
    fn dependency_index_of(&self, instance: Address) -> Option<usize> {
        let service = self.graph.index_of(instance)?;
        self.service.dependencies.iter().position(|callee| *callee == service)
    }

    /// Handles a report that `instance`, an instance of a dependency, is healthy. The load balancer
    /// keeps sending it requests, or resumes doing so.
    pub(super) fn on_healthy_report(&mut self, instance: Address) {
        let Some(dependency) = self.dependency_index_of(instance) else { return };
        let next_report_timeout = self.callee(dependency).spec.report_timeout();
        let report_overdue = Timer::Silence { dependency, instance };
        self.arm(report_overdue, next_report_timeout);

        let was_unhealthy = self.state.dependencies[dependency].balancer.join(instance);
        if was_unhealthy {
            self.out.note(ProtocolEvent::Trusts(instance));
        }
        // If this service is a message queue, it may have gained a consumer.
        self.deliver_messages();
    }

    /// Stops sending requests to an instance of a dependency that has missed too many health
    /// reports.
    pub(super) fn on_health_reports_missed(&mut self, dependency: usize, instance: Address) {
        let was_in_rotation = self.state.dependencies[dependency].balancer.leave(instance);
        if was_in_rotation {
            self.out.note(ProtocolEvent::Suspects(instance));
        }
    }

    /// Handles the shutdown of another instance: removes it from the load balancer and closes its
    /// idle connections.
    pub(super) fn on_instance_shutdown(&mut self, instance: Address) {
        if let Some(dependency) = self.dependency_index_of(instance) {
            self.state.dependencies[dependency].balancer.deregister(instance);
        }
        self.close_idle_connections(instance);
    }
}
