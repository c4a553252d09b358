//! Detects the errors that a fault causes directly: a wrong clock, and a crash that comes later.

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, DecisionKind, EventKind, FaultId, FaultPrimitive, Instant, ProcessState,
};

#[derive(Debug, Default)]
pub(super) struct FaultEffects {
    /// The start time of each fault, used to detect a delayed crash, such as one from a memory
    /// leak. Set to `None` at the fault's first crash, so that only that crash is logged.
    onsets: SmallMap<FaultId, Option<Instant>>,
    drifts: OpenStates,
    /// The fault that has set back or slowed down each node's clock.
    lagging_clocks: SmallMap<Address, FaultId>,
}

impl FaultEffects {
    fn update_clocks(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let mut drifts = Vec::new();
        for (_, fault, primitive) in seen.cluster.primitives() {
            let FaultPrimitive::Clock { node, drift_ppm, .. } = primitive else { continue };
            let kind = ConditionKind::ClockDrift(*drift_ppm);
            let nodes = node.members().iter().filter(|_| *drift_ppm != 0);
            drifts.extend(nodes.map(|it| Fact::at_node(*it, kind.clone()).caused_by(Some(fault))));
        }
        log.set_open_states(&mut self.drifts, drifts, seen.record);
    }

    /// Detects a read under a lease that only a lagging clock keeps valid.
    fn lease_overrun(&self, seen: &Observation<'_>) -> Option<Fact> {
        let (node, decision) = seen.record.decision()?;
        if decision.kind != (DecisionKind::ReadsLocally { has_lease: true }) {
            return None;
        }
        let fault = *self.lagging_clocks.get(&node)?;
        let (_, own_epoch) = seen.cluster.role(node)?;
        let (.., latest_epoch) = seen.cluster.leader?;
        let fact = Fact::at_node(node, ConditionKind::LeaseOverrun).caused_by(Some(fault));
        (latest_epoch > own_epoch).then_some(fact)
    }
}

impl Rule for FaultEffects {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *seen;
        match (&record.what, record.who) {
            (EventKind::Pulled { fault, lever }, _) => {
                self.onsets.entry(*fault).or_insert(Some(record.at));
                // No record cites a jump whose effect is that something does not happen.
                if let FaultPrimitive::Clock { node, step_us, drift_ppm } = &**lever {
                    if *step_us < 0 || *drift_ppm < 0 {
                        for node in node.members() {
                            self.lagging_clocks.insert(*node, *fault);
                        }
                    }
                    for node in node.members().iter().filter(|_| *step_us != 0) {
                        let fact = Fact::at_node(*node, ConditionKind::ClockJump(*step_us));
                        log.add_event(fact.caused_by(Some(*fault)), record);
                    }
                }
            }
            (EventKind::Life(ProcessState::Down), Some(node)) => {
                let fault = record.because.iter().find_map(|it| cluster.fault_applied_by(it.id()));
                let onset = fault.and_then(|fault| self.onsets.get_mut(&fault)?.take());
                if onset.is_some_and(|onset| onset < record.at) {
                    let fact = Fact::at_node(node, ConditionKind::LateCrash).caused_by(fault);
                    log.add_event(fact, record);
                }
            }
            _ => {}
        }
        if let Some(fact) = self.lease_overrun(seen) {
            log.add_event(fact, record);
        }
        if cluster.has_changed {
            self.update_clocks(seen, log);
        }
    }
}
