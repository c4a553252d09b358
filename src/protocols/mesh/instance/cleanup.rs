//! The end of attempts and jobs, whatever the reason.
//!
//! In a run, only this file removes an attempt or a job. A response, a timeout, a cancellation and
//! the end of the process therefore all release the same things:
//!
//! | Work | Releases |
//! |---|---|
//! | An attempt | Its timers, its connection or place in the pool's queue, and its permit |
//! | A job | Its attempts and held connections |
//! | A request | Its worker and its inbound connection |
//!
//! An internal task may also owe something, such as its next timer. `on_abandoned` lists what.

use std::mem;

use super::Step;
use super::state::{Attempt, Job, Stage, WorkOrigin};
use crate::mechanisms::circuit_breaker::Ending;
use crate::protocols::mesh::Timer;
use crate::sim::{ProbeKind, ProtocolEvent};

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
            self.state.lines[attempt.dependency].balancer.finish_request(instance);
        }
        // The connection goes to the next attempt at once, so the breaker must know the result
        // first.
        if self.out.has_rules_of_0_7() && end != AttemptEnd::Cancelled {
            self.end_use_of_pool(id, attempt, end);
            self.return_permit(attempt, end);
        } else {
            self.return_permit(attempt, end);
            self.end_use_of_pool(id, attempt, end);
        }
        Some(attempt)
    }

    /// Ends an attempt whose response its job no longer needs.
    ///
    /// A breaker's trial runs on without the job. The half-open circuit rejects the job's parallel
    /// calls, so it would otherwise have every trial cancelled, and never close.
    pub(super) fn cancel_attempt(&mut self, id: u32) {
        let Some(attempt) = self.state.attempts.get_mut(&id) else { return };
        let is_trial = matches!(attempt.stage, Stage::Sent(permit) if permit.is_trial);
        if is_trial && !self.out.has_rules_of_0_7() {
            attempt.job = NO_JOB;
            attempt.hedge_partner = None;
            self.out.disarm(Timer::Hedge(id));
        } else {
            self.end_attempt(id, AttemptEnd::Cancelled);
        }
    }

    fn disarm_attempt(&mut self, id: u32, attempt: Attempt, end: AttemptEnd) {
        if self.service.need(attempt.dependency).hedge.is_some() && end != AttemptEnd::Lost {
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

    fn return_permit(&mut self, attempt: Attempt, end: AttemptEnd) {
        let Stage::Sent(permit) = attempt.stage else { return };
        let ending = match end {
            AttemptEnd::Served => Ending::Succeeded,
            AttemptEnd::Error | AttemptEnd::TimedOut => Ending::Failed,
            AttemptEnd::Cancelled | AttemptEnd::Lost => Ending::Abandoned,
        };
        self.state.lines[attempt.dependency].breaker.finish(permit, ending, self.out.monotonic());
    }

    /// Takes an attempt out of the pool's queue, or passes its connection on: to its job if that
    /// holds connections, and otherwise to the pool.
    fn end_use_of_pool(&mut self, id: u32, attempt: Attempt, end: AttemptEnd) {
        let need = attempt.dependency;
        if !attempt.has_connection() {
            return self.state.lines[need].waiting.retain(|waiting| *waiting != id);
        }
        let is_held = end == AttemptEnd::Served && self.service.need(need).hold_connection;
        if is_held && let Some(job) = self.state.jobs.get_mut(&attempt.job) {
            job.held_connections.push(need);
        } else {
            self.release_connection(need);
        }
    }

    /// Releases a connection and passes it to the next waiting attempt.
    fn release_connection(&mut self, need: usize) {
        let dependency = &mut self.state.lines[need];
        dependency.connections_in_use -= 1;
        if let Some(next) = dependency.waiting.pop_front() {
            self.connect(next);
        }
    }

    /// Removes a job, cancels its outstanding calls, and releases its connections.
    pub(super) fn end_job(&mut self, id: u32) -> Option<Job> {
        if self.state.jobs.get(&id)?.calls_in_flight > 0 {
            // Jobs and attempts share one ID counter, so a job's attempts have higher IDs.
            let own = self.state.attempts.range(id..).filter(|(_, attempt)| attempt.job == id);
            // Cancel the newest attempt first. In the other order, a cancelled attempt would pass
            // its connection to a newer one, which is about to be cancelled too.
            for attempt in own.map(|(id, _)| *id).rev().collect::<Vec<_>>() {
                self.cancel_attempt(attempt);
            }
        }
        self.remove_job(id)
    }

    /// Ends the job of a probe that has timed out. Up to 0.7.0, its calls were left running.
    pub(super) fn end_probe_job(&mut self, id: u32) {
        if self.out.has_rules_of_0_7() {
            self.remove_job(id);
        } else {
            self.end_job(id);
        }
    }

    fn remove_job(&mut self, id: u32) -> Option<Job> {
        let job = self.state.jobs.remove(&id)?;
        for need in &job.held_connections {
            self.release_connection(*need);
        }
        Some(job)
    }

    /// Releases what a request that has been started holds besides its job.
    pub(super) fn release_request(&mut self, origin: WorkOrigin) {
        self.free_connection(origin);
        if origin.needs_worker() {
            self.free_worker();
        }
    }

    /// Ends all work, because the process is stopped or restarted.
    pub(super) fn abandon_work(&mut self) {
        if mem::take(&mut self.state.full) {
            self.out.note(ProtocolEvent::Relieved);
        }
        // Empty the queues first, so that nothing which is released starts other work.
        for dependency in &mut self.state.lines {
            dependency.waiting.clear();
        }
        for request in mem::take(&mut self.state.queue) {
            self.on_abandoned(request.origin);
        }
        while let Some(&id) = self.state.attempts.keys().next() {
            self.end_attempt(id, AttemptEnd::Lost);
        }
        while let Some(&id) = self.state.jobs.keys().next() {
            let origin = self.end_job(id).expect("it was there just now").request.origin;
            self.release_request(origin);
            self.on_abandoned(origin);
        }
        self.state.connections.close_all();
        *self.running_probe(ProbeKind::Readiness) = None;
        *self.running_probe(ProbeKind::Liveness) = None;
        if !self.out.has_rules_of_0_7() {
            self.forget_failures();
        }
    }

    /// A new process starts with closed circuits and full retry budgets.
    fn forget_failures(&mut self) {
        for (need, dependency) in self.state.lines.iter_mut().enumerate() {
            dependency.breaker = self.service.need(need).breaker();
            dependency.retry = self.service.need(need).retry();
        }
    }

    /// Does what the result of some work would have done, if the work is dropped or cannot start.
    pub(super) fn on_abandoned(&mut self, origin: WorkOrigin) {
        match origin {
            // Only their results arm their timers again.
            WorkOrigin::LeaseRenewal => self.on_renewal(false),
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
