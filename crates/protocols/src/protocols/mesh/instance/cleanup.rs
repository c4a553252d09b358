//! Ends attempts and jobs, and releases what they hold.
//!
//! A *job* is an incoming request or an internal task, such as a health probe. An *attempt* is one
//! try at a job's call to a dependency. In a run, only this file removes either. A response, a
//! timeout, a cancellation and the end of the process therefore all release the same things:
//!
//! | Work | Releases |
//! |---|---|
//! | An attempt | Its timers, its connection or place in the pool's queue, and its breaker permit |
//! | A job | Its attempts and held connections |
//! | A request | Its worker and its inbound connection |
//!
//! Some internal tasks must also arm their next timer when they end. `on_abandoned` lists them.
//!
//! A *permit* is the circuit breaker's permission for one attempt, and goes back to it with the
//! result. `Timer::Reply` is an attempt's timeout, and `Timer::Again` its retry delay.

use std::mem;

use faultlab_sim::{ProbeKind, ProtocolEvent};

use super::Step;
use super::state::{Attempt, Job, Stage, WorkOrigin};
use crate::mechanisms::circuit_breaker::Ending;
use crate::protocols::mesh::{Answer, Timer};

/// An ID that no job has.
const NO_JOB: u32 = 0;

/// Why an attempt ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AttemptEnd {
    Served,
    Error,
    TimedOut,
    /// Its response is no longer needed. The callee is not told.
    Cancelled,
    /// The process has stopped. Its timers are left to expire, since no ID is used again.
    Lost,
}

impl Step<'_> {
    /// Removes an attempt and releases all that it holds.
    pub(super) fn end_attempt(&mut self, id: u32, end: AttemptEnd) -> Option<Attempt> {
        let attempt = self.state.attempts.remove(&id)?;
        self.disarm_attempt(id, attempt, end);
        if let Some(instance) = attempt.sent_to() {
            self.state.dependencies[attempt.dependency].balancer.finish_request(instance);
        }

        // Return the permit first: the connection passes to a waiting attempt at once, and the
        // breaker must know this result before it decides on that attempt.
        self.return_permit(attempt, end);
        self.end_use_of_pool(id, attempt, end);
        Some(attempt)
    }

    /// Ends an attempt whose response its job no longer needs.
    ///
    /// The exception is the one trial request that a half-open circuit allows. It is detached from
    /// its job and keeps running. While the trial is in flight, the circuit rejects the job's other
    /// parallel calls, so the job fails. If that failure cancelled the trial, no trial would ever
    /// finish, and the circuit would never close.
    pub(super) fn cancel_attempt(&mut self, id: u32) {
        let Some(attempt) = self.state.attempts.get_mut(&id) else { return };
        let is_trial = matches!(attempt.stage, Stage::Sent(permit) if permit.is_trial);
        if is_trial {
            attempt.job = NO_JOB;
            attempt.hedge_partner = None;
            self.out.disarm(Timer::Hedge(id));
        } else {
            self.end_attempt(id, AttemptEnd::Cancelled);
        }
    }

    /// Cancels an attempt's timers. A timeout has already fired its `Timer::Reply`, and the
    /// timers of a lost attempt are left to expire.
    fn disarm_attempt(&mut self, id: u32, attempt: Attempt, end: AttemptEnd) {
        if self.service.dependency_spec(attempt.dependency).hedge.is_some()
            && end != AttemptEnd::Lost
        {
            self.out.disarm(Timer::Hedge(id));
        }
        match end {
            AttemptEnd::Served | AttemptEnd::Error => self.out.disarm(Timer::Reply(id)),
            AttemptEnd::Cancelled => {
                self.out.disarm(Timer::Reply(id));
                self.out.disarm(Timer::Again(id));
            }
            AttemptEnd::TimedOut | AttemptEnd::Lost => {}
        }
    }

    /// Tells the circuit breaker how an attempt ended, if the attempt was sent.
    fn return_permit(&mut self, attempt: Attempt, end: AttemptEnd) {
        let Stage::Sent(permit) = attempt.stage else { return };
        let ending = match end {
            AttemptEnd::Served => Ending::Succeeded,
            AttemptEnd::Error | AttemptEnd::TimedOut => Ending::Failed,
            AttemptEnd::Cancelled | AttemptEnd::Lost => Ending::Abandoned,
        };
        let breaker = &mut self.state.dependencies[attempt.dependency].breaker;
        breaker.finish(permit, ending, self.out.monotonic());
    }

    /// Takes an attempt out of the pool's queue, or passes its connection on: to its job if that
    /// holds connections, and otherwise to the pool.
    fn end_use_of_pool(&mut self, id: u32, attempt: Attempt, end: AttemptEnd) {
        let dependency = attempt.dependency;
        if !attempt.has_connection() {
            self.state.dependencies[dependency].waiting.retain(|waiting| *waiting != id);
            return;
        }

        let is_held =
            end == AttemptEnd::Served && self.service.dependency_spec(dependency).hold_connection;
        if is_held && let Some(job) = self.state.jobs.get_mut(&attempt.job) {
            job.held_connections.push(dependency);
        } else {
            self.release_connection(dependency);
        }
    }

    /// Releases a connection and passes it to the next waiting attempt.
    fn release_connection(&mut self, dependency: usize) {
        let pool = &mut self.state.dependencies[dependency];
        pool.connections_in_use -= 1;
        if let Some(next) = pool.waiting.pop_front() {
            self.connect(next);
        }
    }

    /// Removes a job, cancels its outstanding calls, and releases its connections.
    pub(super) fn end_job(&mut self, id: u32) -> Option<Job> {
        if self.state.jobs.get(&id)?.calls_in_flight > 0 {
            let attempts: Vec<u32> =
                self.state.attempts_of(id).map(|(attempt, _)| *attempt).collect();
            // Cancel the newest attempt first. In the other order, a cancelled attempt would pass
            // its connection to a newer one, which is about to be cancelled too.
            for attempt in attempts.into_iter().rev() {
                self.cancel_attempt(attempt);
            }
        }
        let job = self.state.jobs.remove(&id)?;
        for &dependency in &job.held_connections {
            self.release_connection(dependency);
        }
        Some(job)
    }

    /// Releases the inbound connection and the worker of a request that has been started.
    pub(super) fn release_request(&mut self, origin: WorkOrigin) {
        self.free_connection(origin);
        if origin.needs_worker() {
            self.free_worker();
        }
    }

    /// Ends all work, because the process is stopped or restarted.
    pub(super) fn abandon_work(&mut self) {
        let was_overloaded = mem::take(&mut self.state.is_overloaded);
        if was_overloaded {
            self.out.note(ProtocolEvent::OverloadCleared);
        }

        // Empty the queues first, so that nothing which is released starts other work.
        for dependency_state in &mut self.state.dependencies {
            dependency_state.waiting.clear();
        }
        for request in mem::take(&mut self.state.queue) {
            self.on_abandoned(request.origin);
        }

        while let Some(&id) = self.state.attempts.keys().next() {
            self.end_attempt(id, AttemptEnd::Lost);
        }
        while let Some(&id) = self.state.jobs.keys().next() {
            let origin = self.end_job(id).expect("the job is in progress").request.origin;
            self.release_request(origin);
            self.on_abandoned(origin);
        }

        self.state.connections.close_all();
        *self.running_probe(ProbeKind::Readiness) = None;
        *self.running_probe(ProbeKind::Liveness) = None;
        // Circuits and retry budgets are lost with the process.
        self.reset_breakers_and_budgets();
    }

    /// Closes all circuits and refills all retry budgets, as they are in a new process.
    fn reset_breakers_and_budgets(&mut self) {
        for (dependency, state) in self.state.dependencies.iter_mut().enumerate() {
            let spec = self.service.dependency_spec(dependency);
            state.breaker = spec.breaker();
            state.retry = spec.retry();
        }
    }

    /// Reschedules a recurring task that was dropped or could not start.
    pub(super) fn on_abandoned(&mut self, origin: WorkOrigin) {
        match origin {
            // These tasks have no periodic timer: each result schedules the next run.
            WorkOrigin::LeaseRenewal => self.on_renewal(Answer::Failed),
            WorkOrigin::Repair | WorkOrigin::OutOfBand => self.try_tools_later(),
            // A caller has a timeout, a message has its visibility timeout, and probes and
            // revalidations have periodic timers. A command is tried only once.
            WorkOrigin::Instance(..)
            | WorkOrigin::IncomingProbe(..)
            | WorkOrigin::User(..)
            | WorkOrigin::QueueDelivery(..)
            | WorkOrigin::QueuedProbe(..)
            | WorkOrigin::RunningProbe(_)
            | WorkOrigin::CacheRevalidation
            | WorkOrigin::AdminCommand => {}
        }
    }
}
