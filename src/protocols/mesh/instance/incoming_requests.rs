//! Incoming requests: the queue, the workers and the response.
//!
//! A request takes a worker, is processed, calls the dependencies, and receives a response.
//! While it is in progress, it is a *job*. Internal tasks, such as a cache revalidation, are jobs
//! too, but do not take a worker. A job's `WorkOrigin` says where its result goes.
//!
//! A request passes through `on_request`, `admit`, `start_request`, `on_work_finished` and
//! `complete_job`, in that order. Its response is an `Answer`, in which `Whole` means full success
//! and `Busy` means overload.

use super::Step;
use super::state::{FailedCall, Job, Phase, Request, WorkOrigin};
use crate::protocols::mesh::{Answer, Message, Timer};
use crate::sim::{CallEvent, ProtocolEvent, Span};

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
            self.repeat_leaving(origin);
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
        if !self.state.full {
            self.state.full = true;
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
        self.state.jobs.insert(job, Job { worst_status: self.freshness(), ..Job::new(request) });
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

    /// Does the instance's own part of a request. Returns the status of the response, or `None` if
    /// the dependencies must be called first.
    fn process_locally(&mut self, request: Request) -> Option<Answer> {
        match request.origin {
            // The instance's own probe has got a worker, which is all that this job tests.
            WorkOrigin::QueuedProbe(..) => return Some(Answer::Whole),
            WorkOrigin::Instance(..) | WorkOrigin::User(..) => {}
            // Another instance's probe is no write, has no random errors, and is not enqueued.
            _ => return self.look_up_cache(),
        }

        // Requests carry no data, so replication counts each as one write.
        if !self.is_probe(request.origin) {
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

    /// Completes a request or internal task, and passes its result to whatever started it.
    pub(super) fn complete_job(&mut self, id: u32, result: Result<Answer, FailedCall>) {
        let Some(job) = self.end_job(id) else { return };
        let origin = job.request.origin;
        let status = result.unwrap_or(Answer::Failed);
        let is_served = status.serves();

        // A cache hit completes before the first step of the call order, and refreshes nothing.
        let has_reached_dependencies = job.next_step > 0;
        if is_served && has_reached_dependencies && self.fills_cache(origin) {
            self.update_cache(origin);
        }

        match origin {
            WorkOrigin::RunningProbe(probe) => {
                self.on_probe_calls_finished(probe, id, result.err());
            }
            WorkOrigin::QueueDelivery(message, _) => {
                self.on_delivery_result(message, result.err().map(|call| call.why));
            }
            WorkOrigin::CacheRevalidation => {}
            WorkOrigin::LeaseRenewal => self.on_renewal(status),
            WorkOrigin::AdminCommand => self.on_approval_result(is_served),
            // The operators' tools have failed, so they try their out-of-band access.
            WorkOrigin::Repair if !is_served && self.out_of_band().is_some() => {
                self.start_internal_job(WorkOrigin::OutOfBand);
            }
            WorkOrigin::Repair | WorkOrigin::OutOfBand => self.on_tools_result(is_served),
            WorkOrigin::QueuedProbe(probe, probe_id) => {
                self.release_request(origin);
                self.resume_probe(probe, probe_id);
            }
            WorkOrigin::Instance(..) | WorkOrigin::IncomingProbe(..) | WorkOrigin::User(..) => {
                self.record_user_result(origin, is_served);
                if is_served {
                    self.report_processed(origin);
                }
                self.respond(origin, status);
                self.release_request(origin);
            }
        }
    }

    /// Returns whether a job's success refreshes the cache. A probe or a lease renewal does not
    /// refresh it, because it may call only dependencies whose responses are not cached. In
    /// recordings up to release 0.7.0, every job refreshed it.
    fn fills_cache(&self, origin: WorkOrigin) -> bool {
        origin.is_request()
            || origin == WorkOrigin::CacheRevalidation
            || self.out.has_rules_of_0_7()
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
            _ => {}
        }
    }

    /// Reports in the trace that this instance is no longer overloaded. Does nothing until a worker
    /// is free, and the request queue and connection pools are at most half full.
    pub(super) fn end_overload(&mut self) {
        if !self.state.full {
            return;
        }
        let queue_has_room = self.state.queue.len() * 2 <= self.service.spec.queue as usize;
        let pools_have_room =
            (0..self.service.dependency_count()).all(|dependency| self.pool_has_room(dependency));
        if self.has_free_worker() && queue_has_room && pools_have_room {
            self.state.full = false;
            self.out.note(ProtocolEvent::Relieved);
        }
    }

    fn pool_has_room(&self, dependency: usize) -> bool {
        let pool = self.state.dependency_state(dependency);
        let pool_size = self.service.dependency_spec(dependency).pool;
        pool.waiting.is_empty() && pool.connections_in_use * 2 <= pool_size
    }
}
