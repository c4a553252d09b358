//! Says that requests to a service graph suffer only because they share a resource with others.
//!
//! The trace does not follow a request through the services. So this counts the requests of each
//! source and kind during the failure, and takes from the graph what they call.

use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind as K};
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::exposure::Harmed;
use crate::english;
use crate::lab::Session;
use crate::lab::scenario::ServiceGraph;
use crate::lab::service_levels::Traffic;
use crate::sim::{Address, CallFailure, FaultId, InstanceEvent, ProbeFailure, Span};

/// The requests that began while a failure lasted, and how many of them it harmed.
pub(super) struct Sharing {
    graph: ServiceGraph,
    traffic: Traffic,
    harmed: f64,
    /// The services of the blamed faults. Empty if one of those has no service.
    faulty: Vec<usize>,
}

impl Sharing {
    pub fn of(session: &Session, harmed: &[Harmed], faults: &[FaultId]) -> Option<Sharing> {
        let graph = session.scenario().service_graph()?;
        let starts = harmed.iter().map(|it| it.period.0);
        let period = starts.clone().min()?..starts.max()? + Span(1);
        let traffic = session.service_levels()?.levels(session.clock()).traffic(period);
        let targets: Vec<_> = faults.iter().map(|it| session.fault_history(*it).targets).collect();
        let nodes = targets.iter().flatten().filter(|_| !targets.iter().any(Vec::is_empty));
        let mut faulty: Vec<usize> = nodes.filter_map(|it| graph.index_of(it.1)).collect();
        faulty.sort_unstable();
        faulty.dedup();
        Some(Sharing { graph, traffic, harmed: harmed.len() as f64, faulty })
    }

    /// Returns the sentence for a step that held up the harmed requests, if it is about a resource
    /// that others have used up. `verb` says what happens to them.
    pub fn sentence(&self, fact: &Fact, verb: &str) -> Option<String> {
        let resource = self.resource(fact)?;
        if self.harms_more_than(self.dependent_requests()) {
            let names: Vec<_> = self.faulty.iter().map(|it| &self.graph.parts[*it].name).collect();
            let names = english::list(&names, "or");
            return Some(format!(
                "even requests that do not need {names} {verb}, because they share {resource}"
            ));
        }
        let heavy = self.heavy_requests(fact)?;
        Some(format!(
            "{heavy} take up most of {resource}, so the others that share them {verb} too"
        ))
    }

    fn resource(&self, fact: &Fact) -> Option<String> {
        let name = |node: Option<Address>| Some(&self.graph.of(node?)?.name);
        let node = name(fact.node)?;
        Some(match fact.kind {
            K::WorkersBlocked { .. }
            | K::Queueing
            | K::OverCapacity { bottleneck: Bottleneck::Requests, .. } => {
                format!("the workers of {node}")
            }
            K::CallsFail { reason: CallFailure::PoolTimeout, .. }
            | K::Reported("overloaded", _) => {
                format!("the connection pool of {}", name(fact.peer).unwrap_or(node))
            }
            K::PoolWait { .. } => format!("the connection pool of {node}"),
            K::CallsFail { reason: CallFailure::ConnectionLimit, .. } => {
                format!("the connections of {node}")
            }
            K::CallsFail { reason: CallFailure::BreakerOpen, .. } => {
                format!("the circuit breaker for {node}")
            }
            K::OutOfRotation(ProbeFailure::Call(..))
            | K::InstanceChange(InstanceEvent::Restarted(ProbeFailure::Call(..))) => {
                format!("the instances of {node}")
            }
            _ => return None,
        })
    }

    /// Returns whether more requests were harmed than an expected number, by three standard deviations.
    fn harms_more_than(&self, expected: f64) -> bool {
        expected > 0.0 && self.harmed > expected + 3.0 * expected.sqrt() + 2.0
    }

    /// Returns the most requests that can be expected to have called a faulty service.
    fn dependent_requests(&self) -> f64 {
        let streams = self.traffic.iter().map(|(&(source, kind), count)| {
            let calls: f64 = self.faulty.iter().map(|it| self.graph.calls(source, kind, *it)).sum();
            calls.min(1.0) * *count as f64
        });
        streams.sum()
    }

    /// Names the requests that are a minority, but bring an overloaded service most of its own work.
    fn heavy_requests(&self, fact: &Fact) -> Option<String> {
        let graph = &self.graph;
        let is_own_work = matches!(fact.kind, K::OverCapacity { .. } | K::Queueing);
        // The graph's service times and numbers of calls are wrong for a faulty service, or behind a cache.
        let service = graph
            .index_of(fact.node?)
            .filter(|it| is_own_work && !self.faulty.contains(it) && !graph.has_cache())?;
        let work = self.traffic.iter().map(|(&(source, kind), count)| {
            let each =
                graph.calls(source, kind, service) * graph.parts[service].takes(kind).0 as f64;
            (each * *count as f64, *count, source, kind)
        });
        let work: Vec<_> = work.collect();
        let (all, requests) =
            (work.iter().map(|it| it.0).sum::<f64>(), self.traffic.values().sum::<u64>());
        let &(_, count, source, kind) =
            work.iter().find(|it| it.0 * 2.0 > all && it.1 * 2 < requests)?;
        self.harms_more_than(count as f64).then(|| match kind.0.checked_sub(1) {
            Some(index) => format!("the {} requests", graph.kinds[usize::from(index)]),
            None => format!("the requests from {}", graph.parts[source].name),
        })
    }
}
