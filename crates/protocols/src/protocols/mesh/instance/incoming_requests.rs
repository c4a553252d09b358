//! Incoming requests: the queue, the workers and the response.
//!
//! A request waits for a worker (`on_request`, `admit`) and occupies it for the service time
//! (`start_request`). The instance then responds, or first calls its dependencies
//! (`on_work_finished`). A request in progress is a *job*, and `job_completion` ends it. Internal
//! tasks, such as a cache revalidation, are jobs too, but do not take a worker.
//!
//! Health probes reach the workers in three ways:
//!
//! - The instance queues its own probe, to test that it can get a worker (`QueuedProbe`).
//! - Another instance's probe checks this one as a dependency (`IncomingProbe`).
//! - A monitor, or the instance's own health check, sends an ordinary request
//!   (`is_health_check_request`).
//!
//! A response's status is an `Answer`, in which `Whole` means full success and `Busy` overload.

use faultlab_sim::{CallEvent, ProtocolEvent, Span};

use super::Step;
use super::state::{Job, Phase, Request, WorkOrigin};
use crate::protocols::mesh::{Answer, Message, Timer};

impl Step<'_> {
    /// Handles an incoming request: starts it on a worker, queues it or rejects it.
    pub(super) fn on_request(&mut self, request: Request) {
        let origin = request.origin;
        if self.state.phase == Phase::Starting {
            return self.respond(origin, Answer::Refused);
        }
        // An instance that the autoscaler has removed still serves the request, but reminds the
        // caller to stop sending.
        if self.state.phase == Phase::Standby {
            self.remind_caller_of_standby(origin);
        }
        // The instance may be in a crash loop, be a demoted primary or have no lease.
        if let Some(status) = self.refusal() {
            return self.respond(origin, status);
        }
        if !self.admit_during_ramp_up(origin) {
            return self.respond(origin, Answer::Busy);
        }
        if !self.accept_connection(origin) {
            return self.respond(origin, Answer::TooManyConnections);
        }
        if !self.admit(request) {
            self.free_connection(origin);
            self.respond(origin, Answer::Busy);
        }
    }

    /// Starts a request on a free worker, or queues it. Returns `false` if the queue is full.
    pub(super) fn admit(&mut self, request: Request) -> bool {
        self.drop_expired();
        if self.has_free_worker() {
            self.start_request(request);
            return true;
        }
        if self.state.queue.len() < self.service.spec.queue as usize {
            self.state.queue.push_back(request);
            return true;
        }

        // Report the overload only once. `end_overload` clears the flag.
        if !self.state.is_overloaded {
            self.state.is_overloaded = true;
            self.out.note(ProtocolEvent::Overloaded { waiting: self.state.queue.len() as u64 });
        }
        false
    }

    fn has_free_worker(&self) -> bool {
        self.state.busy < self.state.workers(self.service)
    }

    fn has_expired(&self, request: Request) -> bool {
        request.deadline.is_some_and(|deadline| deadline <= self.out.true_time())
    }

    /// Rejects the requests at the head of the queue whose deadlines have passed.
    fn drop_expired(&mut self) {
        while let Some(&request) = self.state.queue.front()
            && self.has_expired(request)
        {
            self.state.queue.pop_front();
            self.reject_expired(request.origin);
        }
    }

    fn reject_expired(&mut self, origin: WorkOrigin) {
        self.out.trace(CallEvent::Expired);
        self.free_connection(origin);
        self.respond(origin, Answer::Failed);
    }

    /// Gives a request a worker, and starts the timer for its service time.
    fn start_request(&mut self, request: Request) {
        if self.has_expired(request) {
            return self.reject_expired(request.origin);
        }
        self.state.busy += 1;
        let job = self.create_job(request);
        let service_time = match request.origin {
            // The instance's own probe only tests that it can get a worker.
            WorkOrigin::QueuedProbe(..) => Span::ZERO,
            origin => self.service.service_time(origin.kind()).sample(|range| self.out.draw(range)),
        };
        self.arm(Timer::Work(job), service_time);
    }

    /// Creates a job and returns its ID. On a lagging replica, its response is stale from the
    /// outset.
    pub(super) fn create_job(&mut self, request: Request) -> u32 {
        let job = self.next_id();
        let worst_status = self.success_status();
        self.state.jobs.insert(job, Job { worst_status, ..Job::new(request) });
        job
    }

    /// Starts an internal task, such as a cache revalidation or a lease renewal. It does not occupy
    /// a worker.
    pub(in crate::protocols::mesh) fn start_internal_job(&mut self, origin: WorkOrigin) {
        if !self.state.is_serving() {
            return self.on_abandoned(origin);
        }
        let job = self.create_job(origin.into());
        self.advance_job(job);
    }

    /// Continues a request once its service time has elapsed: responds at once (for example, from
    /// the cache) or starts calling dependencies.
    pub(super) fn on_work_finished(&mut self, id: u32) {
        let Some(job) = self.state.jobs.get(&id) else { return };
        match self.process_locally(job.request) {
            Some(status) => self.complete_job(id, Ok(status)),
            None => self.advance_job(id),
        }
    }

    /// Does the instance's own part of a job that has a worker. Returns the status of the response,
    /// or `None` if the dependencies must be called first.
    fn process_locally(&mut self, request: Request) -> Option<Answer> {
        // The instance's own probe has got a worker, which is all that this job tests.
        if matches!(request.origin, WorkOrigin::QueuedProbe(..)) {
            return Some(Answer::Whole);
        }
        if matches!(request.origin, WorkOrigin::Instance(..) | WorkOrigin::User(..)) {
            return self.process_ordinary_request(request);
        }
        // The only other job that takes a worker is another instance's probe. It does not count as
        // a write, never fails at random, and is not added to a message queue.
        self.look_up_cache()
    }

    fn process_ordinary_request(&mut self, request: Request) -> Option<Answer> {
        // Requests carry no data, so replication counts each as one write, except a health check's.
        if !self.is_health_check_request(request.origin) {
            self.count_write();
        }
        if self.with_probability(self.service.spec.error_rate.as_ppm().into()) {
            return Some(Answer::Failed);
        }
        if self.service.spec.message_queue.is_some() {
            return Some(self.enqueue(request));
        }
        self.look_up_cache()
    }

    /// Releases a worker, and starts the next queued request on it.
    pub(super) fn free_worker(&mut self) {
        self.state.busy -= 1;
        self.drop_expired();
        if self.has_free_worker()
            && let Some(next) = self.state.queue.pop_front()
        {
            self.start_request(next);
        }
        self.end_overload();
    }

    /// Starts queued requests on any free workers, after the number of workers has changed.
    pub(super) fn start_queued(&mut self) {
        while self.has_free_worker()
            && let Some(next) = self.state.queue.pop_front()
        {
            self.start_request(next);
        }
        self.end_overload();
    }

    pub(super) fn respond(&mut self, origin: WorkOrigin, status: Answer) {
        match origin {
            WorkOrigin::Instance(caller, call, _) | WorkOrigin::IncomingProbe(caller, call) => {
                self.out.send(caller, Message::Answer { call, with: status });
            }
            WorkOrigin::User(call, _) => self.out.answer(call, status.outcome()),
            // No caller waits for an internal task.
            _ => {}
        }
    }

    /// Reports in the trace that this instance is no longer overloaded. Does nothing until a worker
    /// is free, and the request queue and connection pools are at most half full.
    pub(super) fn end_overload(&mut self) {
        if !self.state.is_overloaded {
            return;
        }
        let queue_has_room = self.state.queue.len() * 2 <= self.service.spec.queue as usize;
        let pools_have_room =
            (0..self.service.dependency_count()).all(|dependency| self.pool_has_room(dependency));
        if self.has_free_worker() && queue_has_room && pools_have_room {
            self.state.is_overloaded = false;
            self.out.note(ProtocolEvent::OverloadCleared);
        }
    }

    fn pool_has_room(&self, dependency: usize) -> bool {
        let pool = &self.state.dependencies[dependency];
        let pool_size = self.service.dependency_spec(dependency).pool;
        pool.waiting.is_empty() && pool.connections_in_use * 2 <= pool_size
    }
}
