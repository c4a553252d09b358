//! Distinguishes the steps that a scenario dictates from those that its run produces.
//!
//! A step is an event of an incident's timeline. An *input* is something that the scenario
//! schedules: the start or end of a fault, an operator's action, a command or a release. A step
//! counts as scripted if it occurs at one of the `input_samples` and its condition
//! `reads_only_inputs`. For example, instances that stop at the time of a scheduled crash are
//! scripted, but the resulting drop in the success rate is not.

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::mesh::MeshSpec;
use faultlab_sim::Span;

use super::format::{Condition, Incident, Measure};
use crate::Scenario;
use crate::session::service_samples::{PERIOD, State};

/// Lists the samples that are the first to show one of the scenario's timed inputs.
pub(super) fn input_samples(scenario: &Scenario, graph: &MeshSpec) -> Vec<usize> {
    let first_sample_from = |time: Span| time.0.div_ceil(PERIOD.0) as usize;
    // A command is a message, so it takes effect just after its time.
    let first_sample_after = |time: Span| first_sample_from(time + Span(1));

    let mut samples = Vec::new();
    for planned in &scenario.faults {
        samples.push(first_sample_from(planned.at));
        if let Some(until) = planned.until {
            samples.push(first_sample_from(until));
        }
        if let Some(duration) = fault_duration(&planned.fault) {
            samples.push(first_sample_from(planned.at + duration));
        }
    }
    for (_, service) in graph.services.iter() {
        if let Some(repairs) = &service.repairs {
            samples.extend(repairs.actions.iter().map(|action| first_sample_after(action.at)));
        }
        if let Some(command) = &service.command {
            samples.push(first_sample_after(command.at));
        }
        if let Some(release) = &service.release {
            samples.push(first_sample_after(release.at));
        }
    }
    samples
}

/// Returns how long a fault lasts, if it ends by itself.
const fn fault_duration(fault: &FaultSpec) -> Option<Span> {
    match *fault {
        FaultSpec::CrashRecovery { down, .. } => Some(down),
        FaultSpec::Kill { down, .. } => down,
        FaultSpec::Pause { lasts, .. } => lasts,
        _ => None,
    }
}

impl Incident {
    /// Returns whether every gauge in a condition counts instances in a state that an input can set
    /// directly.
    pub(super) fn reads_only_inputs(&self, condition: &Condition) -> bool {
        use State::{Connected, Disconnected, Paused, Published, Restoring, Running, Starting};
        let (Condition::Above(gauge, _) | Condition::Below(gauge, _)) = condition else {
            return condition.parts().iter().all(|part| self.reads_only_inputs(part));
        };
        match self.measure_of(gauge) {
            Some(Measure::Instances(_, state) | Measure::Share(_, state)) => {
                [Running, Connected, Disconnected, Starting, Paused, Published, Restoring]
                    .contains(state)
            }
            _ => false,
        }
    }
}
