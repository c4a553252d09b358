//! Checks that an instance has accounted for every worker, connection and trial.
//!
//! Each count is derived again from the work in progress.

use super::state::{Attempt, State, WorkOrigin};
use crate::protocols::mesh::ResolvedService;

pub(in crate::protocols::mesh) fn first_broken(
    service: &ResolvedService,
    state: &State,
) -> Option<&'static str> {
    let active = || state.jobs.values().map(|job| job.request.origin);
    let accepted = || active().chain(state.queue.iter().map(|request| request.origin));
    if active().filter(|origin| origin.needs_worker()).count() != state.busy as usize {
        return Some("each busy worker has a request");
    }
    if !state.queue.is_empty() && state.busy < state.workers(service) {
        return Some("no request waits while a worker is free");
    }
    let connections = accepted().filter(|origin| state.is_counted(*origin, service)).count();
    if connections != state.connections.in_use as usize {
        return Some("each accepted connection in use has a request");
    }
    let is_running = |probe: u32| {
        state.jobs.contains_key(&probe)
            || accepted()
                .any(|origin| matches!(origin, WorkOrigin::QueuedProbe(_, id) if id == probe))
    };
    // Nothing in the state stands for a request on its way to this instance.
    let check = if service.spec.check.sends_request() { None } else { state.check };
    if ![check, state.liveness.probe].into_iter().flatten().all(is_running) {
        return Some("each awaited probe is running");
    }
    (0..state.lines.len()).find_map(|need| first_broken_of_dependency(service, state, need))
}

fn first_broken_of_dependency(
    service: &ResolvedService,
    state: &State,
    need: usize,
) -> Option<&'static str> {
    let dependency = &state.lines[need];
    let attempts = || state.attempts.values().filter(|attempt| attempt.dependency == need);
    let held = state.jobs.values().flat_map(|job| &job.held_connections);
    let held = held.filter(|to| **to == need).count();
    let connected = attempts().filter(|attempt| attempt.has_connection()).count();
    if held + connected != dependency.connections_in_use as usize {
        return Some("each connection in use has an attempt or a request");
    }
    let pool = service.need(need).pool;
    if dependency.connections_in_use > pool
        || dependency.connections_in_use < pool && !dependency.waiting.is_empty()
    {
        return Some("attempts wait if, and only if, the pool is exhausted");
    }
    let sent = || attempts().copied().filter_map(Attempt::sent_to);
    if dependency.balancer.outstanding().is_some_and(|count| count != sent().count()) {
        return Some("the balancer counts the attempts in flight");
    }
    let breaker = &dependency.breaker;
    if !breaker.half_open().all(|circuit| sent().any(|to| breaker.circuit(to) == circuit)) {
        return Some("each half-open circuit has a trial in flight");
    }
    None
}
