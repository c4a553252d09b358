//! Tells the steps that a scenario dictates from those that its run produces.

use super::format::{Condition, Incident, Measure};
use crate::faults::FaultSpec;
use crate::lab::Scenario;
use crate::lab::session::service_samples::{PERIOD, State};
use crate::protocols::mesh::MeshSpec;
use crate::sim::Span;

/// Lists the samples that are the first to show one of the scenario's timed inputs.
pub(super) fn input_samples(scenario: &Scenario, graph: &MeshSpec) -> Vec<usize> {
    let faults = scenario.faults.iter().flat_map(|it| {
        let lasts = match it.fault {
            FaultSpec::CrashRecovery { down, .. } => Some(down),
            FaultSpec::Kill { down, .. } => down,
            FaultSpec::Pause { lasts, .. } => lasts,
            _ => None,
        };
        [Some(it.at), it.until, lasts.map(|lasts| it.at + lasts)]
    });
    let commands = graph.parts.iter().flat_map(|(_, part)| {
        let actions = part.repairs.iter().flat_map(|it| &it.actions).map(|action| action.at);
        actions
            .chain(part.command.iter().map(|it| it.at))
            .chain(part.release.iter().map(|it| it.at))
    });
    // A command is a message, so it takes effect just after its time.
    let times = faults.flatten().chain(commands.map(|at| at + Span(1)));
    times.map(|at| at.0.div_ceil(PERIOD.0) as usize).collect()
}

impl Incident {
    /// Returns whether a condition reads only what an input can set directly.
    pub(super) fn reads_only_inputs(&self, condition: &Condition) -> bool {
        use State::{Connected, Disconnected, Paused, Published, Restoring, Running, Starting};
        let (Condition::Above(gauge, _) | Condition::Below(gauge, _)) = condition else {
            return condition.parts().iter().all(|part| self.reads_only_inputs(part));
        };
        match self.gauges.get(gauge).map(|gauge| &gauge.is) {
            Some(Measure::Instances(_, state) | Measure::Share(_, state)) => {
                [Running, Connected, Disconnected, Starting, Paused, Published, Restoring]
                    .contains(state)
            }
            _ => false,
        }
    }
}
