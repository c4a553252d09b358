//! The standard fixes for two errors in a service graph: a timeout on the wait for a connection
//! pool, and a health check that sends a real request.
//!
//! A larger pool or one more retry often removes more failures from a run, but the user should also
//! learn the usual remedy for the error that the explanation names. So these changes are always
//! tried, and are listed if reruns confirm them.
//!
//! A fix is built as the text of a setting, such as `api.db.pool_timeout = 50ms`.

use std::collections::BTreeSet;

use faultlab_lab::scenario::suggested_overrides::scaled;
use faultlab_lab::{Change, Scenario, Session};
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::errors::overloaded;
use faultlab_protocols::oracles::{Signal, Subject};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, Span};

use crate::causes::Chain;
use crate::causes::conditions::condition_kind::{IN_ROTATION, POOL_WAIT};

/// Maximum number of pools for which a limit on the wait is tried.
const POOLS_MAX: usize = 3;
/// The limits to try, as percentages of the time for which a request's callers wait.
const WAIT_PERCENTS: [u64; 2] = [25, 5];
/// The interval to try for a health check that sends a request.
const CHECK_INTERVAL: Span = Span::secs(1);

/// Lists the standard fixes for what happened in `session`, as changes to `scenario`.
pub(super) fn candidates(session: &Session, scenario: &Scenario) -> Vec<Change> {
    let Some(graph) = scenario.service_graph() else { return Vec::new() };
    let settings = [pool_timeouts(session, &graph), real_health_checks(session, &graph)].concat();
    let changes = settings.into_iter().map(Change::Setting);
    changes.filter(|change| change.apply(scenario).is_some()).collect()
}

/// Returns the ID of the error for which `change` is the standard fix, if there is one.
pub(super) fn error_fixed_by(change: &Change) -> Option<&'static str> {
    match change.setting_name().rsplit('.').next()? {
        "pool_timeout" => Some(POOL_WAIT),
        "sends_request" if !change.to_string().ends_with("false") => Some(IN_ROTATION),
        _ => None,
    }
}

/// Returns whether `change` is the standard fix for one of the errors of `chain`.
pub(super) fn applies(change: &Change, chain: &Chain) -> bool {
    let Some(fixed) = error_fixed_by(change) else { return false };
    chain.errors.iter().any(|error| {
        // Calls that time out in a pool have waited for it too.
        error.property == fixed || (fixed == POOL_WAIT && error.property == "pool timeouts")
    })
}

/// A service's pool of connections to one of its dependencies. Pools sort by size.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Pool {
    size: u64,
    /// Index of the service in the graph.
    service: usize,
    /// Index of the dependency among those of the service.
    dependency: usize,
}

/// Lists limits on the wait for a connection, for the pools of the services that were overloaded.
fn pool_timeouts(session: &Session, graph: &ServiceGraph) -> Vec<String> {
    let mut pools = Vec::new();
    for service in overloaded_services(session, graph) {
        let caller = &graph.services[service];
        for dependency in 0..caller.dependencies.len() {
            let call = caller.dependency_spec(dependency);
            // A pool with a connection for each worker cannot run out, unless a worker makes calls
            // in parallel or holds on to its connection.
            let can_run_out =
                call.pool < caller.spec.workers || call.parallel || call.hold_connection;
            if can_run_out {
                pools.push(Pool { size: call.pool.into(), service, dependency });
            }
        }
    }
    // The smallest pools are the likeliest to have run out.
    pools.sort_unstable();

    let mut settings = Vec::new();
    for Pool { service, dependency, .. } in pools.into_iter().take(POOLS_MAX) {
        let caller = &graph.services[service];
        let call = caller.dependency_spec(dependency);
        let callee = &graph.services[caller.dependencies[dependency]].name;
        // The wait now ends when a caller gives up, or at the call's own timeout. Try fractions of
        // that time.
        let longest_wait =
            shortest_caller_timeout(graph, service).min(call.pool_timeout.unwrap_or(call.timeout));
        for percent in WAIT_PERCENTS {
            let limit = scaled(longest_wait, percent);
            settings.push(format!("{}.{callee}.pool_timeout = {limit}", caller.name));
        }
    }
    settings
}

/// Returns the indexes in `graph` of the services that had an overloaded instance.
fn overloaded_services(session: &Session, graph: &ServiceGraph) -> BTreeSet<usize> {
    let mut services = BTreeSet::new();
    for finding in session.signals().filter_map(Signal::raised) {
        if let Subject::Node(node) = finding.subject
            && finding.property == overloaded::KIND.property
        {
            services.extend(graph.index_of(node));
        }
    }
    services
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
    for service in &graph.services {
        let Some(check) = &service.spec.health_check else { continue };
        let has_faulty_instance = service.instances().any(|instance| faulty.contains(&instance));
        let has_healthy_instance = service.instances().any(|instance| !faulty.contains(&instance));
        if check.sends_request || !(has_faulty_instance && has_healthy_instance) {
            continue;
        }
        let path = format!("{}.health_check", service.name);
        settings.push(format!("{path}.sends_request = true"));
        // Also try a shorter interval. At the default one, three failed checks take longer than
        // many faults last.
        if check.interval > CHECK_INTERVAL {
            settings
                .push(format!("{path}.sends_request = true, {path}.interval = {CHECK_INTERVAL}"));
        }
    }
    settings
}

/// Returns the shortest timeout or deadline of the calls that wait for a service, at any depth.
fn shortest_caller_timeout(graph: &ServiceGraph, service: usize) -> Span {
    let mut shortest = Span::LONGEST;
    let mut seen = BTreeSet::from([service]);
    let mut unvisited = vec![service];
    while let Some(callee) = unvisited.pop() {
        for (index, caller) in graph.services.iter().enumerate() {
            let Some(dependency) = caller.dependencies.iter().position(|needed| *needed == callee)
            else {
                continue;
            };
            // Only the queue itself waits for its consumers. Its callers do not.
            if let Some(queue) = &caller.spec.message_queue {
                shortest = shortest.min(queue.visibility_timeout);
                continue;
            }
            let call = caller.dependency_spec(dependency);
            shortest = shortest.min(call.timeout).min(call.deadline.unwrap_or(Span::LONGEST));
            if seen.insert(index) {
                unvisited.push(index);
            }
        }
    }
    shortest
}
