//! Checks that an instance leaks no worker, connection or trial request of a circuit breaker.
//!
//! Each counter is compared with a count of the work in progress: the requests, the internal tasks,
//! and their attempts at calls to dependencies.

use super::state::{State, WorkOrigin};
use crate::protocols::mesh::ResolvedService;

/// Returns the first invariant that does not hold.
pub(in crate::protocols::mesh) fn first_broken(
    service: &ResolvedService,
    state: &State,
) -> Option<&'static str> {
    let busy_workers = active_work(state).filter(|origin| origin.needs_worker()).count();
    if busy_workers != state.busy as usize {
        return Some("each busy worker has a request");
    }
    if !state.queue.is_empty() && state.busy < state.workers(service) {
        return Some("no request waits while a worker is free");
    }

    let connections =
        accepted_work(state).filter(|origin| state.uses_connection(*origin, service)).count();
    if connections != state.connections.in_use as usize {
        return Some("each accepted connection in use has a request");
    }

    // `state.health_check_id` and `liveness.probe` are the IDs of the probes in progress. Skip a
    // health check that sends a request: the request may be in the network, where the state has no
    // record of it.
    let readiness_probe =
        if service.spec.effective_check().sends_request { None } else { state.health_check_id };
    for probe in [readiness_probe, state.liveness.probe] {
        if probe.is_some_and(|id| !is_probe_running(state, id)) {
            return Some("each awaited probe is running");
        }
    }

    (0..service.dependency_count())
        .find_map(|dependency| first_broken_of_dependency(service, state, dependency))
}

/// Lists the requests and internal tasks that have started.
fn active_work(state: &State) -> impl Iterator<Item = WorkOrigin> {
    state.jobs.values().map(|job| job.request.origin)
}

/// Lists the work that has started or is waiting for a worker.
fn accepted_work(state: &State) -> impl Iterator<Item = WorkOrigin> {
    active_work(state).chain(state.queue.iter().map(|request| request.origin))
}

fn is_probe_running(state: &State, probe_id: u32) -> bool {
    state.jobs.contains_key(&probe_id)
        || accepted_work(state)
            .any(|origin| matches!(origin, WorkOrigin::QueuedProbe(_, id) if id == probe_id))
}

/// Checks the connection pool, load balancer and circuit breaker for the dependency at this index.
fn first_broken_of_dependency(
    service: &ResolvedService,
    state: &State,
    dependency: usize,
) -> Option<&'static str> {
    let dependency_state = &state.dependencies[dependency];
    let attempts = state.attempts.values().filter(|attempt| attempt.dependency == dependency);

    // A connection belongs to an attempt, or to a job that keeps it because of `hold_connection`.
    let in_use = dependency_state.connections_in_use;
    let all_held = state.jobs.values().flat_map(|job| &job.held_connections);
    let held_by_jobs = all_held.filter(|held| **held == dependency).count();
    let held_by_attempts = attempts.clone().filter(|attempt| attempt.has_connection()).count();
    if held_by_jobs + held_by_attempts != in_use as usize {
        return Some("each connection in use has an attempt or a request");
    }

    let pool_size = service.dependency_spec(dependency).pool;
    let waits_needlessly = in_use < pool_size && !dependency_state.waiting.is_empty();
    if in_use > pool_size || waits_needlessly {
        return Some("attempts wait if, and only if, the pool is exhausted");
    }

    let targets = attempts.filter_map(|attempt| attempt.sent_to());
    if let Some(outstanding) = dependency_state.balancer.outstanding()
        && outstanding != targets.clone().count()
    {
        return Some("the balancer counts the attempts in flight");
    }

    let breaker = &dependency_state.breaker;
    // A half-open circuit refuses all calls until its one trial request ends.
    for circuit in breaker.half_open() {
        if !targets.clone().any(|target| breaker.circuit(target) == circuit) {
            return Some("each half-open circuit has a trial in flight");
        }
    }
    None
}
