//! The kinds of exercise step that are specific to exercises about a real-world incident, and their
//! answer options.

use std::collections::BTreeMap;

use faultlab_lab::incidents::{Class, Role};
use serde::{Deserialize, Serialize};

use super::{Exercise, ExerciseStep, Tag};

/// Number of failure classes that the learner can choose from, one per digit key.
pub(crate) const CLASS_COUNT: usize = 9;

/// The failure classes, in the order of the digit keys (1 to 9) that inject them.
const CLASSES_BY_KEY: [Class; CLASS_COUNT] = [
    Class::CrashStop,
    Class::CrashRecovery,
    Class::Omission,
    Class::Timing,
    Class::Gray,
    Class::Byzantine,
    Class::Correlated,
    Class::Partition,
    Class::Overload,
];

/// An exercise step that replays an incident up to one event in its failure cascade. The learner
/// names that event's failure class (such as omission) and its role (fault, error or failure).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Classify {
    /// The name of this exercise step.
    pub(crate) name: String,
    /// ID of the event in the incident's failure cascade that the learner must classify.
    pub(crate) step: String,
    /// What the learner reads before answering, in Markdown.
    pub(crate) text: String,
}

/// An exercise step in which the learner picks changes that might have mitigated an incident
/// (what-ifs). The incident is then rerun with those changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Choose {
    /// The name of this exercise step.
    pub(crate) name: String,
    /// The task, in Markdown.
    pub(crate) task: String,
    /// Names of the incident's what-if changes that the learner can choose from.
    pub(crate) offers: Vec<String>,
    /// Maximum number of changes that the learner may choose.
    pub(crate) budget: usize,
    /// The goal that the rerun must meet: an upper limit for each listed metric of the incident,
    /// keyed by metric name.
    pub(crate) goal: BTreeMap<String, u32>,
    /// Hints, which are shown on request.
    pub(crate) hints: Vec<String>,
    /// The reference solution: names of what-if changes that together meet the goal.
    pub(crate) solution: Vec<String>,
}

/// Lists the failure classes that the learner can choose from, in the order of their digit keys.
/// The list is the same for every question of the exercise.
///
/// Each class is selected by the digit key that normally injects it. If the exercise asks for a
/// class with no digit key, that class takes the key of a class that it does not ask for.
pub(crate) fn classes(exercise: &Exercise) -> [Class; CLASS_COUNT] {
    let needed: Vec<Class> =
        exercise.steps().iter().filter_map(|step| right_class(exercise, step)).collect();
    let mut offered = CLASSES_BY_KEY;
    for class in &needed {
        if !offered.contains(class)
            && let Some(spare) = offered.iter_mut().find(|class| !needed.contains(class))
        {
            *spare = *class;
        }
    }
    offered
}

/// Returns the failure class that a step asks for, if it is a `Classify` step.
fn right_class(exercise: &Exercise, step: &ExerciseStep) -> Option<Class> {
    let ExerciseStep::Classify(classify) = step else { return None };
    let incident = exercise.scenario.incident()?;
    incident.step(incident.step_index(&classify.step)?).class
}

/// An answer to a `Classify` step.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Classification {
    /// Index of the failure class in the result of [`classes`].
    pub class: usize,
    /// Index of the role (fault, error or failure) in [`Tag::ALL`].
    pub role: usize,
}

impl Classification {
    /// Packs both indices into the one number that saved progress holds for an answer.
    pub(crate) const fn to_choice(self) -> usize {
        self.class * Tag::ALL.len() + self.role
    }

    pub(crate) const fn from_choice(choice: usize) -> Classification {
        Classification { class: choice / Tag::ALL.len(), role: choice % Tag::ALL.len() }
    }
}

/// Returns the correct classification of the event `id` in the incident's failure cascade.
pub(crate) fn right_answer(exercise: &Exercise, id: &str) -> Option<Classification> {
    let incident = exercise.scenario.incident()?;
    let event = incident.step(incident.step_index(id)?);
    // These are indices into `Tag::ALL`.
    let role = match event.role? {
        Role::LatentFault | Role::Fault => 0,
        Role::Error => 1,
        Role::Failure => 2,
    };
    let class = classes(exercise).iter().position(|class| Some(*class) == event.class)?;
    Some(Classification { class, role })
}
