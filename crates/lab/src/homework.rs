//! The exercise that a talk sets as homework. A run that is made for it carries it along, so that
//! the run reopens with its task, and can be graded without naming the talk.
//!
//! Non-goals: judging a run (`faultlab-course`).

use faultlab_sim::Span;
use serde::{Deserialize, Serialize};

use super::scenario::{Expectation, Scenario, read_scenario};

/// The scenarios of the exercises that were set on the scenario `steady` in release 0.4.0. These
/// exercises also accept a run of `steady`, so that runs from that release keep their grades.
const FORMERLY_STEADY: [&str; 2] = ["round-robin-clients", "slow-disks"];

/// An exercise that is submitted as a replay token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Homework {
    /// The instructions for the homework exercise.
    pub task: String,
    /// Name of the built-in scenario to use.
    pub scenario: String,
    /// Maximum number of faults that a solution may use.
    pub faults: u32,
    /// Names of the fault classes that a solution may not use, such as `byzantine`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forbids: Vec<String>,
    /// Expectations that the submitted run must meet.
    pub expect: Vec<Expectation>,
}

impl Homework {
    /// Returns whether `scenario` is the exercise's, in its current or a former revision.
    pub fn accepts(&self, scenario: &Scenario) -> bool {
        let was_steady = FORMERLY_STEADY.contains(&self.scenario.as_str());
        let simulated = simulated_part(scenario.clone());
        let revisions = faultlab_assets::SCENARIOS.iter().chain(faultlab_assets::FORMER_SCENARIOS);
        revisions
            .filter(|(name, _)| *name == self.scenario || (was_steady && *name == "steady"))
            .filter_map(|(name, text)| read_scenario(name, text).ok())
            .any(|revision| simulated_part(revision) == simulated)
    }
}

/// Clears the fields of a scenario that do not affect an interactive run, such as its title, so
/// that two scenarios can be compared.
pub fn simulated_part(scenario: Scenario) -> Scenario {
    Scenario { title: String::new(), cell: None, expect: Vec::new(), until: Span::ZERO, ..scenario }
}
