//! Detects the impaired instances of a service that stay in the load balancer's rotation, and the
//! healthy ones that are taken out.
//!
//! An instance is out of rotation while a caller suspects it. A *monitor* only reports an instance
//! as unhealthy, and does not take it out.
//!
//! Each period in rotation has a `Stay`, which says whether it covered the whole impairment. That
//! is known only at its end, so one that begins with the impairment is logged as `Throughout`, and
//! corrected by `amend_stays`.

use std::collections::{BTreeMap, BTreeSet};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Cluster, Impairment};
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::lab::Scenario;
use crate::lab::scenario::ServiceGraph;
use crate::sim::{
    Address, CallEvent, ClientReport, EventKind, ProbeFailure, ProbeKind, ProtocolEvent, Record,
};

#[derive(Debug)]
pub(super) struct Rotation {
    graph: ServiceGraph,
    /// The instances that are out of rotation.
    removed: BTreeSet<Address>,
    /// Why each instance last failed its health check.
    failed_checks: BTreeMap<Address, ProbeFailure>,
    /// Each instance that a monitor reports as unhealthy, with that monitor.
    reported: BTreeSet<(Address, Address)>,
    /// The impairments as of the previous change.
    impairments: BTreeMap<Address, Impairment>,
    open: OpenStates,
}

impl Rule for Rotation {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let has_health_changed = self.observe_health(record);
        if !has_health_changed && !cluster.has_changed {
            return;
        }
        let facts = self.facts(cluster);
        self.amend_stays(&facts, cluster, log);
        log.set_open_states(&mut self.open, facts, record);
        self.impairments = cluster
            .nodes
            .iter()
            .filter_map(|&node| Some((node, cluster.impairment(node)?)))
            .collect();
    }
}

impl Rotation {
    pub fn new(scenario: &Scenario) -> Option<Rotation> {
        Some(Rotation {
            graph: scenario.service_graph()?,
            removed: BTreeSet::new(),
            failed_checks: BTreeMap::new(),
            reported: BTreeSet::new(),
            impairments: BTreeMap::new(),
            open: OpenStates::new(),
        })
    }

    /// Notes what `record` says about an instance's health. Returns whether that changes the
    /// rotation or a monitor's reports.
    fn observe_health(&mut self, record: &Record) -> bool {
        let Some(source) = record.who else { return false };
        match record.what {
            EventKind::Noted(ProtocolEvent::Suspects(instance))
            | EventKind::Client(ClientReport::Judged { node: instance, healthy: false, .. }) => {
                match source {
                    Address::Monitor(_) => self.reported.insert((instance, source)),
                    _ => self.removed.insert(instance),
                }
            }
            EventKind::Noted(ProtocolEvent::Trusts(instance))
            | EventKind::Client(ClientReport::Judged { node: instance, healthy: true, .. }) => {
                match source {
                    Address::Monitor(_) => self.reported.remove(&(instance, source)),
                    _ => self.removed.remove(&instance),
                }
            }
            EventKind::Call(CallEvent::ProbeFailed {
                probe: ProbeKind::Readiness,
                why: failure,
            }) => {
                self.failed_checks.insert(source, failure);
                false
            }
            _ => false,
        }
    }

    /// Lists the conditions that hold now.
    fn facts(&self, cluster: &Cluster) -> Vec<Fact> {
        let mut facts = Vec::new();
        for &node in &cluster.nodes {
            let Some(service) = self.graph.of(node) else { continue };
            let impairment = cluster.impairment(node);
            if self.removed.contains(&node) {
                // Removing an impaired instance is correct, so report only a healthy one.
                if impairment.is_none()
                    && let Some(failure) = self.failed_checks.get(&node)
                {
                    facts.push(Fact::at_node(node, ConditionKind::OutOfRotation(*failure)));
                }
            } else if let Some(impairment) = impairment
                && service.copies().any(|instance| cluster.impairment(instance).is_none())
            {
                // The service has a healthy instance that could have taken the traffic.
                facts.push(self.in_rotation(node, impairment));
                for (_, monitor) in self.reported.iter().filter(|(instance, _)| *instance == node) {
                    facts.push(Fact::between(node, *monitor, ConditionKind::ReportedInRotation));
                }
            }
        }
        facts
    }

    /// Returns the fact that an impaired instance is in rotation. Its stay is `Throughout` if that
    /// has been so since the impairment began, and otherwise `Partly`.
    fn in_rotation(&self, node: Address, impairment: Impairment) -> Fact {
        let throughout =
            Fact::at_node(node, ConditionKind::InRotation(impairment, Stay::Throughout));
        let is_newly_impaired = self.impairments.get(&node) != Some(&impairment);
        if is_newly_impaired || self.open.contains_key(&throughout) {
            throughout
        } else {
            Fact::at_node(node, ConditionKind::InRotation(impairment, Stay::Partly))
        }
    }

    /// Corrects the `Stay` of each `InRotation` state that is about to end, because it is not among
    /// `facts`, although its instance is still impaired.
    fn amend_stays(&self, facts: &[Fact], cluster: &Cluster, log: &mut ConditionLog) {
        for (fact, index) in &self.open {
            if let ConditionKind::InRotation(impairment, Stay::Throughout) = fact.kind
                && let Some(node) = fact.node
                && cluster.impairment(node) == Some(impairment)
                && !facts.contains(fact)
            {
                let is_removed = self.removed.contains(&node);
                let stay = if is_removed { Stay::UntilRemoved } else { Stay::Partly };
                log.amend_state(*index, ConditionKind::InRotation(impairment, stay));
            }
        }
    }
}
