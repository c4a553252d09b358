//! Building blocks for the scenarios and faults of experiments.

use faultlab_lab::scenario::{PlannedFault, Scenario};
use faultlab_protocols::faults::random_schedule::{FaultMix, storm};
use faultlab_sim::{
    Address, FaultId, FaultPrimitive, Input, NodeSelector, Plan, ProcessState, StartCondition,
};

/// Validates a scenario that was built from the user's settings. The error is shown to the user.
pub(crate) fn validate(scenario: &Scenario) -> Result<(), String> {
    match scenario.check() {
        Ok(()) => Ok(()),
        Err(problem) => Err(format!("{}; expected {}", problem.message, problem.expected)),
    }
}

/// Generates a random fault schedule, as entries for a scenario's list of faults.
pub(crate) fn random_faults(seed: u64, fault_mix: &FaultMix) -> Vec<PlannedFault> {
    let numbered = storm(seed, fault_mix).into_iter().zip(1..);
    let faults = numbered.map(|(scheduled, number)| PlannedFault {
        id: format!("strike-{number}"),
        at: scheduled.at,
        until: Some(scheduled.until),
        fault: scheduled.fault,
    });
    faults.collect()
}

/// Returns the simulator input that injects a fault with immediate effect.
pub(crate) fn injection(id: FaultId, primitive: FaultPrimitive) -> Input {
    Input::Inject(id, Plan { steps: vec![(StartCondition::NOW, primitive)], ..Plan::default() })
}

/// Returns the fault that crashes these nodes.
pub(crate) fn crash(nodes: Vec<Address>) -> FaultPrimitive {
    FaultPrimitive::Power { node: NodeSelector::Only(nodes), to: ProcessState::Down }
}
