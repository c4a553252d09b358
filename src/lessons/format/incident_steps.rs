//! The kinds of lesson step that are specific to lessons about a real-world incident, and their
//! answer options.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Lesson, LessonStep};
use crate::incidents::{Class, Role};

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

/// A lesson step that replays an incident up to one event in its failure cascade. The learner names
/// that event's failure class (such as omission) and its role (fault, error or failure).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Classify {
    /// The name of this lesson step.
    pub name: String,
    /// ID of the event in the incident's failure cascade that the learner must classify.
    pub step: String,
    /// What the learner reads before answering, in Markdown.
    pub text: String,
}

/// A lesson step in which the learner picks changes that might have mitigated an incident
/// (what-ifs). The incident is then rerun with those changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Choose {
    /// The name of this lesson step.
    pub name: String,
    /// The task, in Markdown.
    pub task: String,
    /// Names of the incident's what-if changes that the learner can choose from.
    pub offers: Vec<String>,
    /// Maximum number of changes that the learner may choose.
    pub budget: usize,
    /// The goal that the rerun must meet: an upper limit for each listed metric of the incident,
    /// keyed by metric name.
    pub goal: BTreeMap<String, u32>,
    /// Hints, which are shown on request.
    pub hints: Vec<String>,
    /// The reference solution: names of what-if changes that together meet the goal.
    pub solution: Vec<String>,
}

/// Lists the failure classes that the learner can choose from, in the order of their digit keys.
/// The list is the same for every question of the lesson.
///
/// Each class is selected by the digit key that normally injects it. If the lesson asks for a class
/// with no digit key, that class takes the key of a class that it does not ask for.
pub(crate) fn classes(lesson: &Lesson) -> [Class; CLASS_COUNT] {
    let asked = lesson.beats.iter().filter_map(|step| {
        let (LessonStep::Classify(asked), incident) = (step, lesson.scenario.incident()?) else {
            return None;
        };
        incident.step(incident.step_index(&asked.step)?).class
    });
    let used: Vec<Class> = asked.collect();
    let mut classes = CLASSES_BY_KEY;
    for class in &used {
        if !classes.contains(class)
            && let Some(unused) = classes.iter_mut().find(|offered| !used.contains(offered))
        {
            *unused = *class;
        }
    }
    classes
}

/// Returns the correct classification of the event `id` in the incident's failure cascade, as two
/// option indices: its failure class and its role (fault, error or failure).
pub(crate) fn right_answer(lesson: &Lesson, id: &str) -> Option<(usize, usize)> {
    let incident = lesson.scenario.incident()?;
    let step = incident.step(incident.step_index(id)?);
    let role = match step.role? {
        Role::LatentFault | Role::Fault => 0,
        Role::Error => 1,
        Role::Failure => 2,
    };
    Some((classes(lesson).iter().position(|class| Some(*class) == step.class)?, role))
}
