//! Detects the impaired instances of a service graph that stay in the load balancer's rotation, and
//! the healthy ones that are taken out.

use std::collections::{BTreeMap, BTreeSet};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::lab::Scenario;
use crate::lab::scenario::ServiceGraph;
use crate::sim::{
    Address, CallEvent, ClientReport, EventKind, ProbeFailure, ProbeKind, ProtocolEvent,
};

#[derive(Debug)]
pub(super) struct Rotation {
    layout: ServiceGraph,
    removed: BTreeSet<Address>,
    /// Why each instance last failed its health check.
    failed_checks: BTreeMap<Address, ProbeFailure>,
    /// Each instance that a monitor reports as unhealthy, with that monitor.
    reported: BTreeSet<(Address, Address)>,
    /// The impairments as of the previous change.
    impairments: BTreeMap<Address, Impairment>,
    open: OpenStates,
}

impl Rotation {
    pub fn new(scenario: &Scenario) -> Option<Rotation> {
        Some(Rotation {
            layout: scenario.service_graph()?,
            removed: BTreeSet::new(),
            failed_checks: BTreeMap::new(),
            reported: BTreeSet::new(),
            impairments: BTreeMap::new(),
            open: OpenStates::new(),
        })
    }

    /// Records what `who` now thinks of `node`. Returns whether that changes anything.
    fn judge(&mut self, who: Address, node: Address, is_healthy: bool) -> bool {
        match (who, is_healthy) {
            (Address::Monitor(_), true) => self.reported.remove(&(node, who)),
            (Address::Monitor(_), false) => self.reported.insert((node, who)),
            (_, true) => self.removed.remove(&node),
            (_, false) => self.removed.insert(node),
        }
    }

    /// Returns the fact that an impaired instance is in rotation, as far as is known by now.
    fn in_rotation(&self, node: Address, impairment: Impairment) -> Fact {
        let fact = |stay| Fact::at_node(node, ConditionKind::InRotation(impairment, stay));
        let is_new = self.impairments.get(&node) != Some(&impairment);
        if is_new || self.open.contains_key(&fact(Stay::Throughout)) {
            fact(Stay::Throughout)
        } else {
            fact(Stay::Partly)
        }
    }

    fn facts(&self, seen: &Observation<'_>) -> Vec<Fact> {
        let mut facts = Vec::new();
        for node in seen.cluster.nodes.iter().copied() {
            let Some(service) = self.layout.of(node) else { continue };
            let is_healthy = |instance: Address| seen.cluster.impairment(instance).is_none();
            match (seen.cluster.impairment(node), self.removed.contains(&node)) {
                (Some(impairment), false) if service.copies().any(is_healthy) => {
                    facts.push(self.in_rotation(node, impairment));
                    for (_, monitor) in self.reported.iter().filter(|report| report.0 == node) {
                        facts.push(Fact::between(
                            node,
                            *monitor,
                            ConditionKind::ReportedInRotation,
                        ));
                    }
                }
                (None, true) => {
                    if let Some(why) = self.failed_checks.get(&node) {
                        facts.push(Fact::at_node(node, ConditionKind::OutOfRotation(*why)));
                    }
                }
                _ => {}
            }
        }
        facts
    }

    /// Corrects the stays that are about to end although their impairments go on.
    fn amend_stays(&self, facts: &[Fact], seen: &Observation<'_>, log: &mut ConditionLog) {
        for (fact, index) in &self.open {
            if let ConditionKind::InRotation(impairment, Stay::Throughout) = fact.kind
                && let Some(node) = fact.node
                && seen.cluster.impairment(node) == Some(impairment)
                && !facts.contains(fact)
            {
                let is_removed = self.removed.contains(&node);
                let stay = if is_removed { Stay::UntilRemoved } else { Stay::Partly };
                log.amend_state(*index, ConditionKind::InRotation(impairment, stay));
            }
        }
    }
}

impl Rule for Rotation {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let has_changed = match (seen.record.who, &seen.record.what) {
            (Some(who), EventKind::Noted(ProtocolEvent::Suspects(node))) => {
                self.judge(who, *node, false)
            }
            (Some(who), EventKind::Noted(ProtocolEvent::Trusts(node))) => {
                self.judge(who, *node, true)
            }
            (Some(who), EventKind::Client(ClientReport::Judged { node, healthy, .. })) => {
                self.judge(who, *node, *healthy)
            }
            (
                Some(who),
                EventKind::Call(CallEvent::ProbeFailed { probe: ProbeKind::Readiness, why }),
            ) => {
                self.failed_checks.insert(who, *why);
                false
            }
            _ => false,
        };
        if !has_changed && !seen.cluster.has_changed {
            return;
        }
        let facts = self.facts(seen);
        self.amend_stays(&facts, seen, log);
        log.set_open_states(&mut self.open, facts, seen.record);
        let impaired = |node: &Address| Some((*node, seen.cluster.impairment(*node)?));
        self.impairments = seen.cluster.nodes.iter().filter_map(impaired).collect();
    }
}
