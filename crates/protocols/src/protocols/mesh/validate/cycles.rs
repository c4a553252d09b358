//! Checks that no dependency cycle can make a request recurse forever.
//!
//! A cycle is allowed if one of its dependencies has a recursion limit (`max_depth`). It is also
//! allowed if its traffic dies out: on average, one request to a service leads to less than one
//! further request to that service (a subcritical branching process).
//!
//! For example, if `a` calls `b` twice per request and `b` calls `a` in 10% of its requests, one
//! request to `a` causes 0.2 further ones, which is allowed.

use std::iter;

use faultlab_sim::collections::SmallMap;
use itertools::Itertools;

use super::PathSegment::{Entry, Field};
use super::{Checked, InvalidGraph, invalid};
use crate::protocols::mesh::{MeshSpec, ServiceSpec};

/// Maximum number of hops that the cycle check follows. A cycle whose traffic has not died out by
/// then is rejected.
const HOPS_MAX: usize = 5_000;
/// The cycle check treats traffic as having died out once the expected number of requests falls
/// below this.
const NEGLIGIBLE: f64 = 1e-6;
/// A cycle is rejected if one request to a service causes this many further requests to it. The
/// exact limit is 1, but a sum over a finite number of hops may only approach that.
const RETURNS_LIMIT: f64 = 0.999;

/// A service's calls to one dependency that has no recursion limit.
struct Edge {
    /// Index in the caller's list of dependencies.
    dependency: usize,
    /// Index of the called service.
    callee: usize,
    calls_per_request: f64,
}

/// The outgoing edges of each service.
type CallGraph = [Vec<Edge>];

struct Cycle {
    /// The indices of the services in call order. The first is repeated at the end.
    services: Vec<usize>,
    /// The dependency of the first service with which the cycle starts.
    first_dependency: usize,
}

/// Checks that requests of type `kind` cannot recurse forever. `None` is the default type.
pub(super) fn check(spec: &MeshSpec, kind: Option<&str>) -> Checked {
    let graph: Vec<Vec<Edge>> =
        spec.services.iter().map(|(_, service)| unbounded_edges(spec, service, kind)).collect();
    if all_traffic_dies_out(&graph) {
        return Ok(());
    }

    for start in 0..graph.len() {
        if let Some(cycle) = find_cycle(&graph, start)
            && !traffic_dies_out(&graph, start)
        {
            return Err(cycle_error(spec, &cycle, kind).with_path_prefix(&[Entry(start)]));
        }
    }
    Ok(())
}

/// Lists a service's calls to the dependencies that have no recursion limit.
fn unbounded_edges(spec: &MeshSpec, service: &ServiceSpec, kind: Option<&str>) -> Vec<Edge> {
    let means = worst_case_calls(service, kind);
    let mut edges = Vec::new();
    for (dependency, (name, settings)) in service.depends_on.iter().enumerate() {
        let calls_per_request = means[dependency];
        if settings.max_depth.is_none()
            && calls_per_request > 0.0
            && let Some(callee) = spec.services.index_of(name)
        {
            edges.push(Edge { dependency, callee, calls_per_request });
        }
    }
    edges
}

/// Returns the mean number of calls per request to each of a service's dependencies, assuming that
/// every call fails, so that its fallback is called too.
fn worst_case_calls(service: &ServiceSpec, kind: Option<&str>) -> Vec<f64> {
    let overrides = kind.and_then(|kind| service.kinds.get(kind));
    let mut means = vec![0.0; service.depends_on.len()];
    for (dependency, (name, settings)) in service.depends_on.iter().enumerate() {
        // A call order may list a dependency several times. An unlisted one counts as one step.
        let steps = service.call_order.iter().filter(|step| *step == name).count().max(1);
        let overridden = overrides.and_then(|overrides| overrides.per_request.get(name));
        let calls_per_step = overridden.unwrap_or(&settings.per_request).mean();
        // Add the calls to the dependency itself, to its fallback, to that one's fallback, and so
        // on.
        for called in iter::successors(Some(dependency), |&failed| service.fallback_of(failed)) {
            means[called] += calls_per_step * steps as f64;
        }
    }
    means
}

/// Sends one request to every service, follows the calls hop by hop, and returns whether they die
/// out. If so, no cycle is endless, and `check` can skip its slower search from each service.
fn all_traffic_dies_out(graph: &CallGraph) -> bool {
    let mut requests = vec![1.0; graph.len()];
    for _ in 0..HOPS_MAX {
        let mut next_requests = vec![0.0; graph.len()];
        for (edges, &count) in graph.iter().zip(&requests).filter(|(_, count)| **count > 0.0) {
            for edge in edges {
                next_requests[edge.callee] += count * edge.calls_per_request;
            }
        }
        requests = next_requests;
        if requests.iter().sum::<f64>() < NEGLIGIBLE {
            return true;
        }
    }
    false
}

/// Finds a chain of calls from the service `start` back to itself.
fn find_cycle(graph: &CallGraph, start: usize) -> Option<Cycle> {
    // Walk the graph, and record the caller and the edge by which each service is first reached.
    let mut reached_from = vec![None; graph.len()];
    let mut to_visit = vec![start];
    while let Some(caller) = to_visit.pop() {
        for edge in &graph[caller] {
            if reached_from[edge.callee].is_none() {
                reached_from[edge.callee] = Some((caller, edge));
                to_visit.push(edge.callee);
            }
        }
    }

    // Follow those records backwards until they return to `start`.
    let mut services = vec![start];
    let mut callee = start;
    loop {
        let (caller, edge) = reached_from[callee]?;
        services.push(caller);
        if caller == start {
            services.reverse();
            return Some(Cycle { services, first_dependency: edge.dependency });
        }
        callee = caller;
    }
}

/// Returns whether one request to the service `start` causes, on average, less than one further
/// request to that service.
fn traffic_dies_out(graph: &CallGraph, start: usize) -> bool {
    let mut requests = SmallMap::from_iter([(start, 1.0)]);
    let mut returns = 0.0;
    for _ in 0..HOPS_MAX {
        let mut next_requests = SmallMap::new();
        for (service, count) in requests {
            for edge in &graph[service] {
                *next_requests.entry(edge.callee).or_insert(0.0) += count * edge.calls_per_request;
            }
        }

        // Count the requests that have come back to `start`, and do not follow them around again.
        returns += next_requests.remove(&start).unwrap_or(0.0);
        if returns >= RETURNS_LIMIT {
            return false;
        }
        if next_requests.values().sum::<f64>() < NEGLIGIBLE {
            return true;
        }
        requests = next_requests;
    }
    false
}

fn cycle_error(spec: &MeshSpec, cycle: &Cycle, kind: Option<&str>) -> InvalidGraph {
    let names = cycle.services.iter().map(|&service| spec.services.name_at(service)).join(" → ");
    let for_kind = kind.map_or_default(|kind| format!(" for `{kind}` requests"));
    invalid(
        &[Field("depends_on"), Entry(cycle.first_dependency)],
        format!("the dependencies form a cycle{for_kind}: {names}"),
        "a cycle that ends: give one dependency a `max_depth`, or a lower `per_request`",
    )
}
