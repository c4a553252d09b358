//! Detects the errors that a fault causes directly: a wrong clock, and a crash that comes later.
//!
//! A clock can jump (an event) or drift (a state). If it lags, its node may also serve reads under
//! a lease that has really expired.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, DecisionKind, EventKind, FaultId, FaultPrimitive, Instant, ProcessState, Record,
};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Applied;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};

/// What is needed to detect that a fault's first crash comes late, as with a memory leak.
#[derive(Debug)]
struct FaultHistory {
    began: Instant,
    has_caused_crash: bool,
}

#[derive(Debug, Default)]
pub(super) struct FaultEffects {
    histories: SmallMap<FaultId, FaultHistory>,
    /// The `ClockDrift` states that have not ended.
    drifts: OpenStates,
    /// The fault that has set back or slowed down each node's clock.
    lagging_clocks: SmallMap<Address, FaultId>,
}

impl Rule for FaultEffects {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        match (&record.what, record.who) {
            (EventKind::PrimitiveApplied { fault, primitive }, _) => {
                self.on_fault_applied(record, *fault, primitive, log);
            }
            (EventKind::StateChanged(ProcessState::Down), Some(node)) => {
                self.on_crash(observation, node, log);
            }
            _ => {}
        }
        if let Some(fact) = self.lease_overrun(observation) {
            log.add_event(fact, record);
        }
        if cluster.has_changed {
            self.update_drifts(observation, log);
        }
    }
}

impl FaultEffects {
    fn on_fault_applied(
        &mut self,
        record: &Record,
        fault: FaultId,
        primitive: &FaultPrimitive,
        log: &mut ConditionLog,
    ) {
        self.histories
            .entry(fault)
            .or_insert(FaultHistory { began: record.at, has_caused_crash: false });

        // Log a clock jump at once. If its effect is that something does not happen, no later
        // record will cite it.
        let FaultPrimitive::Clock { node: targets, step_us, drift_ppm } = primitive else { return };
        for node in targets.members() {
            if *step_us < 0 || *drift_ppm < 0 {
                self.lagging_clocks.insert(*node, fault);
            }
            if *step_us != 0 {
                let fact = Fact::at_node(*node, ConditionKind::ClockJump(*step_us));
                log.add_event(fact.caused_by(Some(fault)), record);
            }
        }
    }

    /// Logs a crash if it is the first that its fault causes, and comes after that fault began.
    fn on_crash(&mut self, observation: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Some(fault) = cluster.fault_cited_by(record) else { return };
        let Some(history) = self.histories.get_mut(&fault) else { return };
        if history.has_caused_crash {
            return;
        }
        history.has_caused_crash = true;
        if history.began < record.at {
            let fact = Fact::at_node(node, ConditionKind::LateCrash);
            log.add_event(fact.caused_by(Some(fault)), record);
        }
    }

    /// Detects a read under a lease that only a lagging clock keeps valid.
    fn lease_overrun(&self, observation: &Observation<'_>) -> Option<Fact> {
        let Observation { record, cluster, .. } = *observation;
        let (node, decision) = record.decision()?;
        if !matches!(decision.kind, DecisionKind::ReadsLocally { has_lease: true }) {
            return None;
        }
        let fault = *self.lagging_clocks.get(&node)?;
        // The node is deposed if a leader has been elected in a later epoch than its own.
        let is_deposed = cluster.leader?.epoch > cluster.tenure(node)?.epoch;
        is_deposed.then(|| Fact::at_node(node, ConditionKind::LeaseOverrun).caused_by(Some(fault)))
    }

    fn update_drifts(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let mut drifts = Vec::new();
        for Applied { fault, primitive } in observation.cluster.primitives() {
            if let FaultPrimitive::Clock { node: targets, drift_ppm, .. } = primitive.as_ref()
                && *drift_ppm != 0
            {
                for node in targets.members() {
                    let fact = Fact::at_node(*node, ConditionKind::ClockDrift(*drift_ppm));
                    drifts.push(fact.caused_by(Some(*fault)));
                }
            }
        }
        log.set_open_states(&mut self.drifts, drifts, observation.record);
    }
}
