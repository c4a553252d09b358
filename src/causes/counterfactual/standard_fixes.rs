//! The standard fixes for particular failures of a service graph.
//!
//! A larger pool or one more retry often removes more failures from a run, but a reader should also
//! learn the usual answer to the step that the explanation names. So these changes are always
//! tried, and are listed if reruns confirm them.

use std::collections::BTreeSet;

use crate::causes::Chain;
use crate::causes::conditions::condition_kind::{IN_ROTATION, POOL_WAIT};
use crate::faults::FaultSpec;
use crate::lab::scenario::ServiceGraph;
use crate::lab::scenario::suggested_overrides::scaled;
use crate::lab::{Change, Scenario, Session};
use crate::oracles::errors::overloaded;
use crate::oracles::{Signal, Subject};
use crate::sim::{Address, Span};

/// Maximum number of pools for which a limit on the wait is tried.
const POOLS_MAX: usize = 3;
/// The limits to try, as percentages of the time for which a request's callers wait.
const WAIT_PERCENTS: [u64; 2] = [25, 5];
/// The interval to try for a health check that sends a request.
const CHECK_INTERVAL: Span = Span::secs(1);

/// Lists the standard fixes for what happened in `session`, whose scenario is `written`.
pub(super) fn candidates(session: &Session, written: &Scenario) -> Vec<Change> {
    let Some(graph) = written.service_graph() else { return Vec::new() };
    let settings = [pool_timeouts(session, &graph), real_health_checks(session, &graph)].concat();
    let changes = settings.into_iter().map(Change::Setting);
    changes.filter(|change| change.apply(written).is_some()).collect()
}

/// Returns the ID of the step for which `change` is the standard fix, if there is one.
pub(super) fn step_fixed_by(change: &Change) -> Option<&'static str> {
    match change.setting_name().rsplit('.').next()? {
        "pool_timeout" => Some(POOL_WAIT),
        "sends_request" if !change.to_string().ends_with("false") => Some(IN_ROTATION),
        _ => None,
    }
}

/// Returns whether `change` is the standard fix for one of the errors of `chain`.
pub(super) fn applies(change: &Change, chain: &Chain) -> bool {
    let Some(step) = step_fixed_by(change) else { return false };
    chain.errors.iter().any(|error| {
        // Calls that time out in a pool have waited for it too.
        error.property == step || step == POOL_WAIT && error.property == "pool timeouts"
    })
}

/// Lists limits on the wait for a connection, for the pools of the services that were overloaded.
fn pool_timeouts(session: &Session, graph: &ServiceGraph) -> Vec<String> {
    let mut overloaded = BTreeSet::new();
    for finding in session.signals().filter_map(Signal::raised) {
        if let Subject::Node(node) = finding.subject
            && finding.property == overloaded::KIND.property
        {
            overloaded.extend(graph.index_of(node));
        }
    }
    let mut pools = Vec::new();
    for service in overloaded {
        let caller = &graph.parts[service];
        for index in 0..caller.needs.len() {
            let need = caller.need(index);
            if need.pool < caller.spec.workers || need.parallel || need.hold_connection {
                pools.push((need.pool, service, index));
            }
        }
    }
    // The smallest pools are the likeliest to have run out.
    pools.sort_unstable();
    let mut settings = Vec::new();
    for (_, service, index) in pools.into_iter().take(POOLS_MAX) {
        let caller = &graph.parts[service];
        let need = caller.need(index);
        let callee = &graph.parts[caller.needs[index]].name;
        let longest = patience(graph, service).min(need.pool_timeout.unwrap_or(need.timeout));
        for percent in WAIT_PERCENTS {
            let limit = scaled(longest, percent);
            settings.push(format!("{}.{callee}.pool_timeout = {limit}", caller.name));
        }
    }
    settings
}

/// Lists real requests as health checks, for the services that have an instance which fails
/// requests while its process runs, and another instance to turn to.
fn real_health_checks(session: &Session, graph: &ServiceGraph) -> Vec<String> {
    let mut faulty: BTreeSet<Address> = BTreeSet::new();
    for (fault, _) in session.faults() {
        use FaultSpec::{Errors, Gray, ReceiveOmission, Slow};
        if matches!(
            fault.spec.inner(),
            Errors { .. } | Gray { .. } | ReceiveOmission { .. } | Slow { .. }
        ) {
            faulty.extend(session.targets_of(fault.id).unwrap_or_default());
        }
    }
    let mut settings = Vec::new();
    for service in &graph.parts {
        let check = &service.spec.check;
        let count = service.copies().filter(|instance| faulty.contains(instance)).count();
        if count == 0
            || count == service.copies().count()
            || check.is_absent()
            || check.sends_request()
        {
            continue;
        }
        let path = format!("{}.health_check", service.name);
        settings.push(format!("{path}.sends_request = true"));
        // At the default interval, three failed checks take longer than many a fault lasts.
        if check.every > CHECK_INTERVAL {
            settings
                .push(format!("{path}.sends_request = true, {path}.interval = {CHECK_INTERVAL}"));
        }
    }
    settings
}

/// Returns the shortest timeout or deadline of the calls that wait for a service, at any depth.
fn patience(graph: &ServiceGraph, service: usize) -> Span {
    let mut shortest = Span::LONGEST;
    let mut seen = BTreeSet::from([service]);
    let mut unvisited = vec![service];
    while let Some(callee) = unvisited.pop() {
        for (index, caller) in graph.parts.iter().enumerate() {
            let Some(place) = caller.needs.iter().position(|need| *need == callee) else {
                continue;
            };
            // Nobody waits for what is beyond a queue, except the queue itself.
            if let Some(queue) = &caller.spec.message_queue {
                shortest = shortest.min(queue.visibility_timeout);
                continue;
            }
            let need = caller.need(place);
            shortest = shortest.min(need.timeout).min(need.deadline.unwrap_or(Span::LONGEST));
            if seen.insert(index) {
                unvisited.push(index);
            }
        }
    }
    shortest
}
