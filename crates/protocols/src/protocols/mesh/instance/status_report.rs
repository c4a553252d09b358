//! Builds a service instance's status summary, utilisation figures and detailed report, for display
//! in the UI.

use faultlab_sim::{NodeStatus, Pool, Report, Role, Utilisation};

use super::state::{Phase, State};
use crate::protocols::mesh::{ResolvedService, ServiceGraph};

/// Returns the status summary. All protocols share `NodeStatus`, and a service puts its number of
/// busy workers in the generic `length` field.
pub(crate) fn node_status(state: &State) -> NodeStatus {
    NodeStatus { role: Role::Member, length: u64::from(state.busy), ..NodeStatus::default() }
}

/// Returns the use of the workers, the queue and each connection pool, as (used, capacity).
pub(crate) fn utilisation(service: &ResolvedService, state: &State) -> Utilisation {
    let dependencies = 0..service.dependency_count();
    Utilisation {
        workers: (u64::from(state.busy), u64::from(state.workers(service))),
        queue: (state.queue.len() as u64, u64::from(service.spec.queue)),
        pools: dependencies
            .map(|dependency| pool_utilisation(service, state, dependency))
            .collect(),
    }
}

fn pool_utilisation(service: &ResolvedService, state: &State, dependency: usize) -> Pool {
    let pool = &state.dependencies[dependency];
    let pool_size = service.dependency_spec(dependency).pool;
    Pool {
        in_use: (u64::from(pool.connections_in_use), u64::from(pool_size)),
        waiting: pool.waiting.len() as u64,
        // The dependency's instances that this caller considers unhealthy.
        ejected: pool.balancer.unhealthy().collect(),
    }
}

/// Returns a labelled row for each resource and feature that the instance has. For example:
///
/// ```text
/// service      api
/// workers      14 of 200 busy
/// queue        0 of 100
/// connections  10 of 10 to db (4 waiting)
/// in rotation  1 of 1 db
/// ```
pub(crate) fn node_report(
    graph: &ServiceGraph,
    service: &ResolvedService,
    state: &State,
) -> Report {
    let spec = &service.spec;
    let mut rows = vec![
        ("service", service.name.clone()),
        ("workers", format!("{} of {} busy", state.busy, state.workers(service))),
        ("queue", format!("{} of {}", state.queue.len(), spec.queue)),
    ];
    if service.dependency_count() > 0 {
        rows.push(("connections", describe_connections(service, state)));
        rows.push(("in rotation", describe_rotation(graph, service, state)));
    }
    if let Some(cache) = spec.cache.as_ref() {
        rows.push(("cache", format!("{} of {} keys", state.cache.entry_count, cache.keys)));
    }
    if let Some(limit) = spec.max_connections {
        let idle = state.connections.idle_count();
        let open = state.connections.in_use + idle;
        rows.push(("accepted", format!("{open} of {limit} connections ({idle} idle)")));
    }
    if spec.message_queue.is_some() {
        rows.push(("backlog", state.backlog.len().to_string()));
    }
    if state.liveness.restarts > 0 {
        rows.push(("restarts", state.liveness.restarts.to_string()));
    }
    match state.phase {
        Phase::Running => {}
        Phase::Starting => rows.push(("process", "starting".to_owned())),
        Phase::Standby => rows.push(("process", "on standby".to_owned())),
    }
    Report { glance: node_status(state), rows, ..Report::default() }
}

/// Describes the connection pools that are in use: `10 of 10 to db (4 waiting)`.
fn describe_connections(service: &ResolvedService, state: &State) -> String {
    let mut descriptions = Vec::new();
    for (dependency, pool) in state.dependencies.iter().enumerate() {
        if pool.connections_in_use == 0 {
            continue;
        }
        let pool_size = service.dependency_spec(dependency).pool;
        let callee = service.dependency_name(dependency);
        let waiting = match pool.waiting.len() {
            0 => String::new(),
            count => format!(" ({count} waiting)"),
        };
        descriptions
            .push(format!("{} of {pool_size} to {callee}{waiting}", pool.connections_in_use));
    }
    if descriptions.is_empty() { "0".to_owned() } else { descriptions.join(", ") }
}

/// Says how many instances of each dependency receive requests: `2 of 3 api, 1 of 1 db`.
fn describe_rotation(graph: &ServiceGraph, service: &ResolvedService, state: &State) -> String {
    let mut descriptions = Vec::new();
    for (dependency, &callee_index) in service.dependencies.iter().enumerate() {
        let callee = &graph.services[callee_index];
        let in_rotation = state.dependencies[dependency].balancer.ready();
        descriptions.push(format!("{in_rotation} of {} {}", callee.spec.replicas, callee.name));
    }
    descriptions.join(", ")
}
