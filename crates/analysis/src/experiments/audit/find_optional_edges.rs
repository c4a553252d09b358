//! Finds the dependencies that are marked `optional` and should therefore contain a fault.
//!
//! A request carries on if a call to an optional dependency fails. In this graph, a fault in `ads`
//! or `ads-db` should not fail any request, and `optional_edges_to` returns the edge from `web` to
//! `ads` for both. For `db` it returns nothing, because `db` is required.
//!
//! ```text
//! users --> web --> db
//!            '--(optional)--> ads --> ads-db
//! ```
//!
//! Services are identified by their index in the graph. Different request types may call different
//! dependencies, so each *stream* (one request type from one traffic source) is followed
//! separately.

use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_protocols::protocols::mesh::{Kind, ResolvedService, ServiceGraph};

use super::configured_request_rates::streams_in;
use super::fix_settings::Edge;

/// The dependencies that a walk through the service graph follows.
#[derive(Clone, Copy)]
enum Follow {
    Required,
    All,
}

/// Lists the optional dependencies through which a request type or traffic source (`group`) reaches
/// `service`. Returns an empty list if any of its requests also reach `service` by a path with no
/// optional dependency.
pub(super) fn optional_edges_to(
    layout: &ServiceGraph,
    group: RequestGroup,
    service: usize,
) -> Vec<Edge> {
    if needs_service(layout, group, service) {
        return Vec::new();
    }
    let mut edges = Vec::new();
    for stream in streams_in(layout, group) {
        let reachable_from = |from| reachable_services(layout, from, stream.kind, Follow::All);
        let is_reachable = reachable_from(stream.source);
        for (caller, caller_service) in layout.services.iter().enumerate() {
            if !is_reachable[caller] {
                continue;
            }
            for dependency_index in called_dependencies(caller_service, stream.kind) {
                let callee = caller_service.dependencies[dependency_index];
                let is_optional = caller_service.dependency_spec(dependency_index).optional;
                if is_optional && reachable_from(callee)[service] {
                    edges.push(Edge { caller, dependency_index });
                }
            }
        }
    }
    edges
}

/// Returns whether any request of `group` cannot succeed without `service`.
pub(super) fn needs_service(layout: &ServiceGraph, group: RequestGroup, service: usize) -> bool {
    streams_in(layout, group).any(|stream| {
        reachable_services(layout, stream.source, stream.kind, Follow::Required)[service]
    })
}

/// Iterates over the indices in `service.dependencies` of the dependencies that a request of type
/// `kind` calls.
fn called_dependencies(service: &ResolvedService, kind: Kind) -> impl Iterator<Item = usize> {
    (0..service.dependencies.len())
        .filter(move |index| !service.calls_per_request(*index, kind).is_never())
}

/// Returns, for each service, whether a request of `kind` to `from` reaches it.
fn reachable_services(layout: &ServiceGraph, from: usize, kind: Kind, follow: Follow) -> Vec<bool> {
    let mut is_reachable = vec![false; layout.services.len()];
    let mut to_visit = vec![from];
    while let Some(index) = to_visit.pop() {
        if is_reachable[index] {
            continue;
        }
        is_reachable[index] = true;

        let service = &layout.services[index];
        for dependency_index in called_dependencies(service, kind) {
            if matches!(follow, Follow::All) || !service.dependency_spec(dependency_index).optional
            {
                to_visit.push(service.dependencies[dependency_index]);
            }
        }
    }
    is_reachable
}
