//! Probes: experiments that a learner may run before answering a question.

use serde::{Deserialize, Serialize};

use super::{ExerciseStep, Move};
use crate::lessons::conditions::predicate::Predicate;

/// Maximum number of experiments that a question may offer. Each needs a letter key and a row on
/// the page.
pub(crate) const PROBES_MAX: usize = 4;

/// An experiment that the learner can run before answering.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Probe {
    /// Description of the experiment, such as `Wait three more seconds`.
    #[serde(rename = "tries")]
    pub(crate) label: String,
    /// A scenario override for this experiment, in `--set` syntax. It applies from the start of the
    /// run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) with: Option<String>,
    /// The actions that the experiment applies to the run, such as injecting a fault or waiting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) change: Vec<Move>,
    /// Matches the event that is the experiment's result. Only events from the last action in
    /// `change` onward are considered.
    pub(crate) finds: Predicate,
    /// Description of the experiment's result. Placeholders such as `{seen.time}` in the text refer
    /// to the event that the `finds` predicate matched.
    pub(crate) text: String,
}

impl ExerciseStep {
    /// Returns whether the question has *open* probes: experiments whose outcome the screen may
    /// show. Probes are not open if the question has its own run (`scene`) that hides a node
    /// (`hide`), or that continues after the answer to reveal the outcome (`until`).
    pub(crate) fn has_open_probes(&self) -> bool {
        !self.probes().is_empty()
            && self.scene().is_none_or(|scene| scene.hide.is_none() && scene.until.is_none())
    }

    /// Returns the experiments that the learner may run before answering this step's question.
    pub const fn probes(&self) -> &[Probe] {
        match self {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                question.probes.as_slice()
            }
            _ => &[],
        }
    }
}
