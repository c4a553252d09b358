//! Says that requests to a service graph suffer only because they share a resource with others.
//!
//! There are two sentences, such as:
//!
//! - `even requests that do not need db fail, because they share the workers of api`
//! - `the export requests take up most of the workers of api, so the others that share them fail
//!   too`
//!
//! The trace does not follow a request through the services. So this module counts the requests of
//! each source and kind during the failure, and estimates from the graph how many of them call a
//! service. It writes a sentence only if clearly more requests were harmed than that explains.

use faultlab_lab::Session;
use faultlab_lab::service_levels::Traffic;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, CallFailure, FaultId, InstanceEvent, ProbeFailure, Span};
use faultlab_support::english;

use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind as K};
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::exposure::HarmedRequest;

/// The requests that began while a failure lasted, and how many of them it harmed.
pub(super) struct Sharing {
    graph: ServiceGraph,
    traffic: Traffic,
    harmed_count: f64,
    /// The indexes in `graph` of the blamed faults' services. Empty if a fault has no target node.
    faulty: Vec<usize>,
}

impl Sharing {
    pub(crate) fn of(
        session: &Session,
        harmed: &[HarmedRequest],
        faults: &[FaultId],
    ) -> Option<Sharing> {
        let graph = session.scenario().service_graph()?;
        let starts = harmed.iter().map(|request| request.period.start);
        let first_start = starts.clone().min()?;
        let last_start = starts.max()?;
        let levels = session.service_levels()?.levels(session.clock());
        let traffic = levels.traffic(first_start..last_start + Span(1));
        let faulty = faulty_services(session, &graph, faults);
        Some(Sharing { graph, traffic, harmed_count: harmed.len() as f64, faulty })
    }

    /// Returns one of the two sentences, if `fact` is about a shared resource that other requests
    /// have used up. `harm` is what the affected requests suffered.
    pub(crate) fn sentence(&self, fact: &Fact, harm: Harm) -> Option<String> {
        let resource = self.resource(fact)?;
        let verb = match harm {
            Harm::Slow => "are slow",
            Harm::Partial => "are incomplete",
            _ => "fail",
        };
        if self.harms_independent_requests() {
            let names = self.faulty.iter().map(|service| &self.graph.services[*service].name);
            let faulty = english::list(names, "or");
            return Some(format!(
                "even requests that do not need {faulty} {verb}, because they share {resource}"
            ));
        }
        let heavy = self.heavy_requests(fact)?;
        Some(format!(
            "{heavy} take up most of {resource}, so the others that share them {verb} too"
        ))
    }

    /// Names the shared resource that `fact` is about, if it is about one.
    fn resource(&self, fact: &Fact) -> Option<String> {
        let service_name = |node: Option<Address>| Some(&self.graph.service_of(node?)?.name);
        let service = service_name(fact.node)?;
        Some(match fact.kind {
            K::WorkersBlocked { .. }
            | K::Queueing
            | K::OverCapacity { bottleneck: Bottleneck::Requests, .. } => {
                format!("the workers of {service}")
            }
            K::CallsFail { reason: CallFailure::PoolTimeout, .. }
            | K::Reported("overloaded", _) => {
                format!("the connection pool of {}", service_name(fact.peer).unwrap_or(service))
            }
            K::PoolWait { .. } => format!("the connection pool of {service}"),
            K::CallsFail { reason: CallFailure::ConnectionLimit, .. } => {
                format!("the connections of {service}")
            }
            K::CallsFail { reason: CallFailure::BreakerOpen, .. } => {
                format!("the circuit breaker for {service}")
            }
            K::OutOfRotation(ProbeFailure::Call(..))
            | K::InstanceChange(InstanceEvent::Restarted(ProbeFailure::Call(..))) => {
                format!("the instances of {service}")
            }
            _ => return None,
        })
    }

    /// Returns whether requests were harmed although they call no faulty service. For example,
    /// about 100 requests call the faulty db, but 300 fail.
    fn harms_independent_requests(&self) -> bool {
        self.harms_more_than(self.dependent_requests())
    }

    /// Returns whether clearly more requests were harmed than `expected`. A random count has a
    /// standard deviation of about its square root. The margin is three of those, plus 2 requests.
    fn harms_more_than(&self, expected: f64) -> bool {
        expected > 0.0 && self.harmed_count > expected + 3.0 * expected.sqrt() + 2.0
    }

    /// Returns the most requests that can be expected to have called a faulty service.
    fn dependent_requests(&self) -> f64 {
        let per_stream = self.traffic.iter().map(|(&(source, kind), count)| {
            let calls =
                self.faulty.iter().map(|service| self.graph.mean_calls_to(source, kind, *service));
            let dependent_share = calls.sum::<f64>().min(1.0);
            dependent_share * *count as f64
        });
        per_stream.sum()
    }

    /// Names the requests that are a minority, but bring an overloaded service most of its own
    /// work.
    fn heavy_requests(&self, fact: &Fact) -> Option<String> {
        if !matches!(fact.kind, K::OverCapacity { .. } | K::Queueing) {
            return None;
        }
        let graph = &self.graph;
        let service = graph.index_of(fact.node?)?;
        // The graph's service times and numbers of calls are wrong for a faulty service, or behind
        // a cache.
        if self.faulty.contains(&service) || graph.has_cache() {
            return None;
        }

        // The time that the service spends on `count` requests of one source and kind.
        let work = |source, kind, count: u64| {
            let Span(micros_per_call) = graph.services[service].mean_service_time_of(kind);
            graph.mean_calls_to(source, kind, service) * micros_per_call as f64 * count as f64
        };
        let total_work: f64 =
            self.traffic.iter().map(|(&(source, kind), &count)| work(source, kind, count)).sum();
        let total_requests: u64 = self.traffic.values().sum();
        // Find a source and kind with over half of the work, but under half of the requests.
        let (&(source, kind), &count) =
            self.traffic.iter().find(|&(&(source, kind), &count)| {
                work(source, kind, count) * 2.0 > total_work && count * 2 < total_requests
            })?;
        // Say that the other requests suffer only if the heavy ones cannot account for the harm.
        if !self.harms_more_than(count as f64) {
            return None;
        }

        // Named kinds are numbered from 1. Kind 0 has no name, so name its source instead.
        Some(match kind.0.checked_sub(1) {
            Some(index) => format!("the {} requests", graph.kinds[usize::from(index)]),
            None => format!("the requests from {}", graph.services[source].name),
        })
    }
}

/// Lists the services that `faults` hit, or none if one of the faults has no target node.
fn faulty_services(session: &Session, graph: &ServiceGraph, faults: &[FaultId]) -> Vec<usize> {
    let mut services = Vec::new();
    for fault in faults {
        let targets = session.fault_history(*fault).targets;
        if targets.is_empty() {
            return Vec::new();
        }
        services.extend(targets.iter().filter_map(|(_, node)| graph.index_of(*node)));
    }
    services.sort_unstable();
    services.dedup();
    services
}
