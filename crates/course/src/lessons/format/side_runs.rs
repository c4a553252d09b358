//! The file format of runs other than an exercise's main run: runs that are compared side by side,
//! and runs that belong to a single question.

use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::scenario::PlannedFault;
use faultlab_lab::{Scenario, Session};
use faultlab_sim::{Instant, Span};
use serde::{Deserialize, Serialize};

use super::diagrams_and_metrics::{Measure, Picture};
use super::{Choice, Exercise, Move};
use crate::lessons::conditions::predicate::{NodeRef, Predicate};

/// A comparison of two to five runs that start from the same instant and advance in lockstep, each
/// with one change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compare {
    /// Name of this exercise step, for use in text placeholders. For a step named `twins`,
    /// `{twins.same}` is the number of events that the runs share, and `{twins.parts}` is the time
    /// at which they diverge.
    pub(crate) name: String,
    /// Name of an earlier exercise step or comparison run. If set, the compared runs start from
    /// where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// The runs to show side by side. Each is compared with the first.
    pub runs: Vec<Run>,
    /// A node to hide from the learner and leave out of the comparison. If set, the runs' names are
    /// also hidden until the question is answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hide: Option<NodeRef>,
    /// The stop condition. The runs stop as soon as this predicate holds in any of them. The
    /// special predicate `Parts` stops them at the last event before they diverge.
    pub(crate) until: Predicate,
    /// Maximum simulated duration of the compared runs. They are simulated this far even if
    /// playback stops earlier, so later exercise steps can search them up to this limit with the
    /// `In` predicate.
    #[serde(default = "default_time_limit")]
    pub(crate) limit: Span,
    /// Text that tells the learner what to look at.
    pub(crate) text: String,
    /// An optional multiple-choice question about the compared runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) question: Option<String>,
    /// Two to four answer options, of which exactly one is right.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<Choice>,
    /// Label of two or three words for the question in the exercise's summary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) short: Option<String>,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Metrics to display prominently for each of the compared runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) measures: Vec<Measure>,
    /// Introductory text for spaced review, where the question is asked without the exercise steps
    /// that lead up to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) context: Option<String>,
}

/// One run of a comparison.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Run {
    /// Name of the run, for use in later steps. For a run named `frozen`, `In("frozen", …)`
    /// searches it for an event, and `from: "frozen"` continues it.
    pub name: String,
    /// Overrides that apply from the start, in `--set` syntax: `election_timeout = 3s..4s`,
    /// `fencing = true`, `protocol = Paxos()`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<String>,
    /// Actions, such as injecting a fault, that are applied to this run when the comparison starts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub change: Vec<Move>,
}

/// A simulation run that belongs to a single question, separate from the exercise's main run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scene {
    /// The scenario that this question's run uses. Defaults to the exercise's scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) scenario: Option<ScenarioRef>,
    pub seed: u64,
    /// Faults to inject in addition to the scenario's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) faults: Vec<PlannedFault>,
    /// Simulated time at which the question is asked.
    pub(crate) at: Span,
    /// Simulated time to which the run continues after the answer, before the feedback is shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) until: Option<Span>,
    /// A node that is hidden until the question is answered, so the learner sees only what the
    /// other nodes can know.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hide: Option<NodeRef>,
}

const fn default_time_limit() -> Span {
    Span::secs(10)
}

/// A cell of the tolerance table, which shows the failure classes that each protocol tolerates.
#[derive(PartialEq, Eq)]
pub struct ToleranceCell {
    pub protocol: &'static str,
    pub class: &'static str,
}

impl Scene {
    /// If the learner predicts this run's outcome, returns the cell of the tolerance table that
    /// would give it away: the one for the run's protocol and its last fault's class.
    pub(crate) fn predicted_cell(&self, exercise: &Exercise) -> Option<ToleranceCell> {
        // A run that continues after the answer does so to reveal the outcome.
        let is_prediction = self.until.is_some();
        if !is_prediction {
            return None;
        }
        let scenario = self.base_scenario(exercise);
        let last = self.faults.last().or(scenario.faults.last())?;
        Some(ToleranceCell {
            protocol: scenario.protocol.entry().name,
            class: faultlab_protocols::faults::class(&last.fault).name,
        })
    }

    /// Returns the scenario of this run, without the additional faults.
    pub(crate) fn base_scenario<'a>(&'a self, exercise: &'a Exercise) -> &'a Scenario {
        self.scenario.as_ref().unwrap_or(&exercise.scenario).scenario()
    }

    /// Creates the run and advances it to the time at which the question is asked.
    pub(crate) fn begin(&self, exercise: &Exercise) -> Session {
        let mut scenario = self.base_scenario(exercise).clone();
        scenario.faults.extend(self.faults.iter().cloned());
        let mut session = Session::new(scenario, self.seed).in_lesson();
        session.advance_to(Instant(self.at.0), u64::MAX);
        session
    }
}
