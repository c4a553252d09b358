//! Current traffic in a service graph: request, timeout and error rates between services.

use std::collections::{BTreeMap, BTreeSet};

#[doc(hidden)]
pub use crate::compat::types::lab_query_service_traffic::*;
use crate::lab::session::Session;
use crate::lab::session::track_service_calls::{CallStats, Instance, Phase};
use crate::oracles::state::observed_health::Cell;
use crate::protocols::mesh::{ResolvedService, ServiceGraph};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, CallFailure, ProcessState, WorldSnapshot};

/// Traffic on one edge of the service graph, as rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct EdgeTraffic {
    /// Call attempts sent per second.
    pub calls: f64,
    /// Call attempts per second that timed out.
    pub timeouts: f64,
    /// Call attempts per second that failed for a reason other than a timeout, including those that
    /// were never sent.
    pub errors: f64,
}

impl EdgeTraffic {
    /// Returns the percentage of attempts that timed out or failed.
    pub fn bad_percent(&self) -> f64 {
        let bad = self.timeouts + self.errors;
        if bad > 0.0 { (bad * 100.0 / self.calls.max(bad)).min(100.0) } else { 0.0 }
    }
}

/// Traffic from a group of external clients, as rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Visits {
    /// Requests started per second.
    pub begun: f64,
    /// Requests per second that received a response.
    pub served: f64,
    /// Requests per second that the clients gave up on.
    pub lost: f64,
}

impl Visits {
    /// Returns the percentage of finished requests that failed.
    pub fn bad_percent(&self) -> f64 {
        if self.lost > 0.0 { self.lost * 100.0 / (self.served + self.lost) } else { 0.0 }
    }
}

/// A service graph with its current traffic.
#[derive(Clone, Debug)]
pub struct Flow {
    /// The services and the addresses of their instances.
    pub layout: ServiceGraph,
    /// Traffic per edge, keyed by the service indices of the caller and the callee.
    pub ways: BTreeMap<(usize, usize), EdgeTraffic>,
    /// Traffic per group of external clients, keyed by service index.
    pub visits: BTreeMap<usize, Visits>,
    /// The number of call attempts with each outcome, keyed by caller and callee. The per-second
    /// rates in the `ways` field are computed from these counts.
    pub(crate) calls: SmallMap<(usize, usize), CallStats>,
    /// The number of requests with each outcome, for each group of external clients. The per-second
    /// rates in the `visits` field are computed from these counts.
    pub(crate) requests: SmallMap<usize, CallStats>,
    instances: SmallMap<Address, Instance>,
}

impl Flow {
    /// Measures the traffic at the session's position. Returns `None` if the scenario is not a
    /// service graph.
    pub fn of(session: &Session) -> Option<Flow> {
        let (layout, meter) = (session.scenario().service_graph()?, session.call_meter()?);
        let (mut calls, mut requests, now) = (SmallMap::new(), SmallMap::new(), session.clock());
        for (caller, part) in layout.parts.iter().enumerate() {
            let queue = part.spec.message_queue.as_ref();
            for (need, callee) in part.needs.iter().enumerate() {
                let timeout = queue.map_or(part.need(need).timeout, |it| it.visibility_timeout);
                calls.insert((caller, *callee), meter.edge((caller, *callee), now, timeout));
            }
            if part.is_outside() {
                requests.insert(caller, meter.source(caller, now));
            }
        }
        let way = |calls: &CallStats| {
            let count = |why| calls.counts.failed.get(&why).copied().unwrap_or(0);
            let timeouts = count(CallFailure::Timeout) + count(CallFailure::Deadline);
            let counts = [calls.counts.sent, timeouts, calls.counts.failures() - timeouts];
            let [calls, timeouts, errors] = counts.map(|count| calls.per_second(count));
            EdgeTraffic { calls, timeouts, errors }
        };
        let visits = |calls: &CallStats| {
            let counts = [calls.counts.sent, calls.counts.succeeded, calls.counts.failures()];
            let [begun, served, lost] = counts.map(|count| calls.per_second(count));
            Visits { begun, served, lost }
        };
        let members = layout.parts.iter().flat_map(ResolvedService::copies);
        Some(Flow {
            ways: calls.iter().map(|(edge, calls)| (*edge, way(calls))).collect(),
            visits: requests.iter().map(|(source, calls)| (*source, visits(calls))).collect(),
            instances: members.map(|address| (address, meter.instance(address))).collect(),
            layout,
            calls,
            requests,
        })
    }

    /// Returns the index of the service that an instance belongs to.
    pub fn part(&self, address: Address) -> Option<usize> {
        self.layout.index_of(address)
    }

    pub(crate) fn instance(&self, address: Address) -> Instance {
        self.instances.get(&address).copied().unwrap_or_default()
    }

    /// Groups the services by call depth: clients first, storage last.
    pub fn layers(&self) -> Vec<Vec<usize>> {
        let parts = &self.layout.parts;
        let mut depth = vec![0_usize; parts.len()];
        // Make each callee deeper than its callers, repeating once per service, which is enough for
        // the longest acyclic path. Repeating until nothing changes is unsafe, because health
        // checks can make the graph cyclic.
        for _ in 0..parts.len() {
            for (from, part) in parts.iter().enumerate() {
                for to in part.needs.iter().filter(|to| **to != from) {
                    depth[*to] = depth[*to].max((depth[from] + 1).min(parts.len() - 1));
                }
            }
        }
        let mut layers = vec![Vec::new(); parts.len()];
        (0..parts.len()).for_each(|place| layers[depth[place]].push(place));
        layers.retain(|layer| !layer.is_empty());
        layers
    }
}

/// Finds the instances that some caller has taken out of rotation after failed health checks.
pub(crate) fn out_of_rotation(
    session: &Session,
    scene: &WorldSnapshot,
    flow: &Flow,
    index: usize,
) -> BTreeSet<Address> {
    let part = &flow.layout.parts[index];
    let mut out = BTreeSet::new();
    // Ignore callers that are not running, because their health check results are stale.
    let is_running = |who: &&Address| {
        let node = scene.nodes.get(who.index());
        node.is_some_and(|node| node.life == ProcessState::Up)
            && flow.instance(**who).phase == Phase::Running
    };
    for caller in part.callers.iter().filter(is_running) {
        let needs = flow.part(*caller).map(|caller| &flow.layout.parts[caller].needs);
        let need = needs.and_then(|needs| needs.iter().position(|need| *need == index));
        let pool = need.and_then(|need| session.pressure(*caller)?.pools.get(need).cloned());
        out.extend(pool.into_iter().flat_map(|pool| pool.out));
    }
    // An instance that users call directly is judged by their load balancer. A monitor's report
    // takes no instance out of rotation.
    let views = session.panel().truth().observed_health();
    let is_out = |address: &Address| {
        views.of(*address).any(|(observer, health)| {
            matches!(observer.monitor, Address::Client(_))
                && matches!(health.cell, Cell::Alarm | Cell::Detected)
        })
    };
    out.extend(part.copies().filter(|address| address.is_node()).filter(is_out));
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::builtin;
    use crate::sim::Instant;

    #[test]
    fn measures_request_rates_and_timeouts() {
        let text = builtin::find("mesh-pool").expect("it is there");
        let scenario = read_scenario("mesh-pool", text).expect("it is good");
        let mut session = Session::new(scenario, 1);
        session.advance_to(Instant(19_000_000), u64::MAX);
        let flow = Flow::of(&session).expect("it is a system");
        assert_eq!(flow.layers(), [[0], [1], [2], [3]]);
        let calm =
            |way: &EdgeTraffic| (70.0..130.0).contains(&way.calls) && way.bad_percent() < 1.0;
        assert!(flow.ways.len() == 3 && flow.ways.values().all(calm), "{:?}", flow.ways);
        assert!(flow.visits[&0].bad_percent() < 1.0, "{:?}", flow.visits);
        session.advance_to(Instant(28_000_000), u64::MAX);
        let flow = Flow::of(&session).expect("it is a system");
        let way = flow.ways[&(2, 3)];
        assert!(way.timeouts + way.errors > 20.0 && flow.visits[&0].bad_percent() > 30.0);
    }
}
