//! Current traffic in a service graph: request, timeout and error rates between services.
//!
//! A *traffic source* is a group of external clients.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::oracles::state::observed_health::Cell;
use faultlab_protocols::protocols::mesh::{ResolvedService, ServiceGraph};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, CallFailure, NodeSnapshot, WorldSnapshot};

use crate::session::Session;
use crate::session::track_service_calls::{CallStats, Instance, Phase};

/// Traffic on one edge of the service graph, as rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct EdgeTraffic {
    /// Call attempts sent per second.
    pub calls: f64,
    /// Call attempts per second that timed out.
    pub(crate) timeouts: f64,
    /// Call attempts per second that failed for a reason other than a timeout, including those that
    /// were never sent.
    pub(crate) errors: f64,
}

impl EdgeTraffic {
    fn of(stats: &CallStats) -> EdgeTraffic {
        let counts = &stats.counts;
        let failed_with = |reason| counts.failed.get(&reason).copied().unwrap_or(0);
        let timeouts = failed_with(CallFailure::Timeout) + failed_with(CallFailure::Deadline);
        EdgeTraffic {
            calls: stats.per_second(counts.sent),
            timeouts: stats.per_second(timeouts),
            errors: stats.per_second(counts.failures() - timeouts),
        }
    }
}

/// Traffic from a group of external clients, as rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Visits {
    /// Requests started per second.
    pub(crate) begun: f64,
    /// Requests per second that received a response.
    pub served: f64,
    /// Requests per second that the clients gave up on.
    pub lost: f64,
}

impl Visits {
    fn of(stats: &CallStats) -> Visits {
        Visits {
            begun: stats.per_second(stats.counts.sent),
            served: stats.per_second(stats.counts.succeeded),
            lost: stats.per_second(stats.counts.failures()),
        }
    }

    /// Returns the percentage of finished requests that failed.
    pub(crate) fn bad_percent(&self) -> f64 {
        if self.lost > 0.0 { self.lost * 100.0 / (self.served + self.lost) } else { 0.0 }
    }
}

/// A service graph with its current traffic.
#[derive(Clone, Debug)]
pub struct Flow {
    /// The services and the addresses of their instances.
    pub layout: ServiceGraph,
    /// Traffic per edge, keyed by the service indices of the caller and the callee.
    pub edges: BTreeMap<(usize, usize), EdgeTraffic>,
    /// Traffic per group of external clients, keyed by service index.
    pub visits: BTreeMap<usize, Visits>,
    /// The number of call attempts with each outcome, keyed by caller and callee. The per-second
    /// rates in the `edges` field are computed from these counts.
    pub calls: SmallMap<(usize, usize), CallStats>,
    /// The number of requests with each outcome, for each group of external clients. The per-second
    /// rates in the `visits` field are computed from these counts.
    pub requests: SmallMap<usize, CallStats>,
    instances: SmallMap<Address, Instance>,
}

impl Flow {
    /// Measures the traffic at the session's position. Returns `None` if the scenario is not a
    /// service graph.
    pub fn of(session: &Session) -> Option<Flow> {
        let layout = session.scenario().service_graph()?;
        let meter = session.call_meter()?;
        let now = session.clock();

        let mut calls = SmallMap::new();
        let mut requests = SmallMap::new();
        for (caller, service) in layout.services.iter().enumerate() {
            for (dependency, &callee) in service.dependencies.iter().enumerate() {
                let timeout = match &service.spec.message_queue {
                    Some(queue) => queue.visibility_timeout,
                    None => service.dependency_spec(dependency).timeout,
                };
                calls.insert((caller, callee), meter.edge((caller, callee), now, timeout));
            }
            if service.is_traffic_source() {
                requests.insert(caller, meter.source(caller, now));
            }
        }

        let addresses = layout.services.iter().flat_map(ResolvedService::instances);
        Some(Flow {
            edges: calls.iter().map(|(edge, stats)| (*edge, EdgeTraffic::of(stats))).collect(),
            visits: requests.iter().map(|(source, stats)| (*source, Visits::of(stats))).collect(),
            instances: addresses.map(|address| (address, meter.instance(address))).collect(),
            layout,
            calls,
            requests,
        })
    }

    /// Returns the index of the service that an instance belongs to.
    pub fn service_of(&self, address: Address) -> Option<usize> {
        self.layout.index_of(address)
    }

    pub fn instance(&self, address: Address) -> Instance {
        self.instances.get(&address).copied().unwrap_or_default()
    }

    /// Groups the services by call depth: clients first, storage last.
    pub fn layers(&self) -> Vec<Vec<usize>> {
        let services = &self.layout.services;
        let mut depths = vec![0_usize; services.len()];
        // Make each callee deeper than its callers, repeating once per service, which is enough for
        // the longest acyclic path. Repeating until nothing changes is unsafe, because health
        // checks can make the graph cyclic.
        for _ in 0..services.len() {
            for (caller, service) in services.iter().enumerate() {
                let below_caller = (depths[caller] + 1).min(services.len() - 1);
                for &callee in service.dependencies.iter().filter(|callee| **callee != caller) {
                    depths[callee] = depths[callee].max(below_caller);
                }
            }
        }

        let mut layers = vec![Vec::new(); services.len()];
        for (service, depth) in depths.into_iter().enumerate() {
            layers[depth].push(service);
        }
        layers.retain(|layer| !layer.is_empty());
        layers
    }
}

/// Finds the instances of the service with the index `service` that some caller has taken out of
/// rotation after failed health checks.
pub fn out_of_rotation(
    session: &Session,
    scene: &WorldSnapshot,
    flow: &Flow,
    service: usize,
) -> BTreeSet<Address> {
    let callee = &flow.layout.services[service];
    let mut removed = BTreeSet::new();
    for &caller in &callee.callers {
        // Ignore callers that are not running, because their health check results are stale.
        if is_running(scene, flow, caller)
            && let Some(dependency) = dependency_index(flow, caller, service)
            && let Some(load) = session.utilisation(caller)
            && let Some(pool) = load.pools.get(dependency)
        {
            removed.extend(pool.ejected.iter().copied());
        }
    }

    let instances = callee.instances().filter(|address| address.is_node());
    removed.extend(instances.filter(|instance| is_unhealthy_to_clients(session, *instance)));
    removed
}

fn is_running(scene: &WorldSnapshot, flow: &Flow, instance: Address) -> bool {
    let is_up = scene.nodes.get(instance.index()).is_some_and(NodeSnapshot::is_running);
    is_up && flow.instance(instance).phase == Phase::Running
}

/// Returns the position of `service` among the dependencies of the instance `caller`.
fn dependency_index(flow: &Flow, caller: Address, service: usize) -> Option<usize> {
    let dependencies = &flow.layout.services[flow.service_of(caller)?].dependencies;
    dependencies.iter().position(|dependency| *dependency == service)
}

/// Returns whether the load balancer of the users who call an instance directly considers it
/// unhealthy. A monitor's report does not count, because it takes no instance out of rotation.
fn is_unhealthy_to_clients(session: &Session, instance: Address) -> bool {
    let mut reports = session.oracles().truth().observed_health().of(instance);
    reports.any(|(observer, health)| {
        // `Alarm` and `Detected` are the two states in which the observer sees the instance as
        // unhealthy.
        matches!(observer.monitor, Address::Client(_))
            && matches!(health.cell, Cell::Alarm | Cell::Detected)
    })
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Instant;

    use super::*;
    use crate::read_scenario;
    use crate::scenario::builtin;

    #[test]
    fn measures_request_rates_and_timeouts() {
        let text = builtin::find("mesh-pool").expect("it is there");
        let scenario = read_scenario("mesh-pool", text).expect("it is good");
        let mut session = Session::new(scenario, 1);
        session.advance_to(Instant(19_000_000), u64::MAX);
        let flow = Flow::of(&session).expect("it is a system");
        assert_eq!(flow.layers(), [[0], [1], [2], [3]]);
        let calm = |way: &EdgeTraffic| {
            (70.0..130.0).contains(&way.calls) && way.timeouts + way.errors < 1.0
        };
        assert!(flow.edges.len() == 3 && flow.edges.values().all(calm), "{:?}", flow.edges);
        assert!(flow.visits[&0].bad_percent() < 1.0, "{:?}", flow.visits);
        session.advance_to(Instant(28_000_000), u64::MAX);
        let flow = Flow::of(&session).expect("it is a system");
        let way = flow.edges[&(2, 3)];
        assert!(way.timeouts + way.errors > 20.0 && flow.visits[&0].bad_percent() > 30.0);
    }
}
