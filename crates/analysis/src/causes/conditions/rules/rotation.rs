//! Detects the impaired instances of a service that stay in the load balancer's rotation, and the
//! healthy ones that are taken out.
//!
//! An instance is out of rotation while a caller suspects it. A *monitor* only reports an instance
//! as unhealthy, and does not take it out.
//!
//! The explanation also says for how much of its impairment an instance stayed in rotation, which
//! is its [`Stay`]. Suppose that n3 becomes slow at 2 s, and is taken out at 5 s while still slow.
//! At 2 s the rule cannot know what will happen, so it logs `Stay::Throughout`. At 5 s it corrects
//! that to `Stay::UntilRemoved`.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Scenario;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{
    Address, CallEvent, ClientReport, EventKind, ProbeFailure, ProbeKind, ProtocolEvent, Record,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Cluster;
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::causes::conditions::impairment::Impairment;

/// A monitor's current report that an instance is unhealthy.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct UnhealthyReport {
    instance: Address,
    monitor: Address,
}

#[derive(Debug)]
pub(super) struct Rotation {
    graph: ServiceGraph,
    /// The instances that are out of rotation.
    removed: BTreeSet<Address>,
    /// Why each instance last failed its health check.
    failed_checks: BTreeMap<Address, ProbeFailure>,
    reports: BTreeSet<UnhealthyReport>,
    /// Each instance's impairment as of the previous update, to tell when a new one begins.
    previous_impairments: BTreeMap<Address, Impairment>,
    /// The conditions that this rule has logged, and that still hold.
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
        // Correct the states that are about to end first, because `set_open_states` forgets them.
        self.correct_stays(&facts, cluster, log);
        log.set_open_states(&mut self.open, facts, record);
        self.previous_impairments = cluster
            .nodes
            .iter()
            .filter_map(|&node| Some((node, cluster.impairment(node)?)))
            .collect();
    }
}

impl Rotation {
    pub(crate) fn new(scenario: &Scenario) -> Option<Rotation> {
        Some(Rotation {
            graph: scenario.service_graph()?,
            removed: BTreeSet::new(),
            failed_checks: BTreeMap::new(),
            reports: BTreeSet::new(),
            previous_impairments: BTreeMap::new(),
            open: OpenStates::new(),
        })
    }

    /// Notes what `record` says about an instance's health. Returns whether that changes the
    /// rotation or a monitor's reports.
    fn observe_health(&mut self, record: &Record) -> bool {
        let Some(source) = record.who else { return false };
        match record.what {
            EventKind::Noted(ProtocolEvent::Suspects(instance))
            | EventKind::Client(ClientReport::HealthChanged {
                node: instance,
                healthy: false,
                ..
            }) => match source {
                Address::Monitor(_) => {
                    self.reports.insert(UnhealthyReport { instance, monitor: source })
                }
                _ => self.removed.insert(instance),
            },
            EventKind::Noted(ProtocolEvent::Trusts(instance))
            | EventKind::Client(ClientReport::HealthChanged {
                node: instance,
                healthy: true,
                ..
            }) => match source {
                Address::Monitor(_) => {
                    self.reports.remove(&UnhealthyReport { instance, monitor: source })
                }
                _ => self.removed.remove(&instance),
            },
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
            let Some(service) = self.graph.service_of(node) else { continue };
            let impairment = cluster.impairment(node);
            if self.removed.contains(&node) {
                // Removing an impaired instance is correct, so report only a healthy one.
                if impairment.is_none()
                    && let Some(failure) = self.failed_checks.get(&node)
                {
                    facts.push(Fact::at_node(node, ConditionKind::OutOfRotation(*failure)));
                }
            } else if let Some(impairment) = impairment
                && service.instances().any(|instance| cluster.impairment(instance).is_none())
            {
                // The service has a healthy instance that could have taken the traffic.
                facts.push(self.in_rotation(node, impairment));
                for report in self.reports.iter().filter(|report| report.instance == node) {
                    facts.push(Fact::between(
                        node,
                        report.monitor,
                        ConditionKind::ReportedInRotation,
                    ));
                }
            }
        }
        facts
    }

    /// Returns the fact that an impaired instance is in rotation now.
    fn in_rotation(&self, node: Address, impairment: Impairment) -> Fact {
        let with_stay = |stay| Fact::at_node(node, ConditionKind::InRotation(impairment, stay));
        let is_newly_impaired = self.previous_impairments.get(&node) != Some(&impairment);
        if is_newly_impaired || self.open.contains_key(&with_stay(Stay::Throughout)) {
            with_stay(Stay::Throughout)
        } else {
            // The impairment began earlier. For example, the instance was taken out and is back.
            with_stay(Stay::Partly)
        }
    }

    /// Corrects each `Stay::Throughout` that ends before its impairment does. `current_facts` are
    /// the conditions that hold now.
    fn correct_stays(&self, current_facts: &[Fact], cluster: &Cluster, log: &mut ConditionLog) {
        for (fact, index) in &self.open {
            let ConditionKind::InRotation(impairment, Stay::Throughout) = fact.kind else {
                continue;
            };
            let Some(node) = fact.node else { continue };
            let is_ending = !current_facts.contains(fact);
            let is_still_impaired = cluster.impairment(node) == Some(impairment);
            if is_ending && is_still_impaired {
                // Either the instance was taken out, or its service has no healthy instance left.
                let is_removed = self.removed.contains(&node);
                let stay = if is_removed { Stay::UntilRemoved } else { Stay::Partly };
                log.amend_state(*index, ConditionKind::InRotation(impairment, stay));
            }
        }
    }
}
