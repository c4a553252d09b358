//! The exercise file format: a scenario and a sequence of steps.

pub(crate) mod accessors;
pub mod diagrams_and_metrics;
pub(crate) mod extract_text;
pub(crate) mod incident_steps;
pub(crate) mod learner_experiment;
pub mod side_runs;
pub(crate) mod step_start_state;
pub mod text_placeholders;

use diagrams_and_metrics::{LiveData, Measure, Picture};
use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{FaultId, Span};
use incident_steps::{Choose, Classify};
use learner_experiment::Probe;
use serde::{Deserialize, Serialize};
use side_runs::{Compare, Scene};

use super::conditions::predicate::{NodeRef, Predicate};

/// An exercise. Any text in it may contain placeholders that are filled from the run, such as
/// `{crash.time}` for the time of the event named `crash`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Lesson")]
pub struct Exercise {
    /// One-line title.
    pub title: String,
    /// The learning objective, in one sentence.
    pub goal: String,
    /// Estimated duration in minutes.
    pub minutes: u32,
    /// The question that the exercise answers, in the learner's words: `Is it dead, or just
    /// silent?`
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub question: Option<String>,
    /// The sources that the exercise is based on. At least one is required.
    pub sources: Vec<String>,
    /// The scenario to run.
    pub scenario: ScenarioRef,
    pub seed: u64,
    /// Simulated time at which the exercise starts. Defaults to zero.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub starts: Span,
    /// The exercise's steps, in order.
    #[serde(alias = "beats")]
    pub steps: Vec<ExerciseStep>,
    /// The version of the file format: 1 if absent, or 2. In version 2, the linter reports
    /// unverified node names or numbers as errors instead of warnings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// The diagram shown during exercise steps that do not specify their own. Defaults to the
    /// cluster diagram.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<Picture>,
    /// Numbers in the text that come from a cited source or from arithmetic, such as `"90 ms"`. The
    /// linter accepts them without finding them in the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<String>,
    /// Whether the exercise is an exam, in which each attempt uses new seeds and shuffles the
    /// questions and their options.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub exam: bool,
}

/// One step of an exercise. Later steps refer to it by its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ExerciseStep")]
pub enum ExerciseStep {
    /// Shows text for the learner to read.
    Say(Say),
    /// Asks the learner to predict an outcome. The simulation is locked until they give an answer
    /// and a confidence level. A later `Explain` step compares the answer with the outcome.
    Predict(Question),
    /// Gives the learner a task, which is complete once its goal predicate holds, however the
    /// learner achieves that.
    Do(Task),
    /// Runs the simulation until a predicate holds, then pauses.
    Watch(Watch),
    /// Shows an event and asks whether it is a fault, an error or a failure from the viewpoint of a
    /// given component.
    Label(Label),
    /// Gives an explanation based on the events of this run.
    Explain(Explain),
    /// Asks a question and gives immediate feedback.
    Quiz(Question),
    /// Plays two to five runs side by side, from the same instant.
    Compare(Compare),
    /// Ends the exercise with a summary of the learner's answers, the skill learned and the next
    /// exercise.
    End(End),
    /// Shows one event in an incident's failure cascade, and asks for its failure class and whether
    /// it is a fault, an error or a failure.
    Classify(Classify),
    /// Asks for changes that would have mitigated an incident.
    Choose(Choose),
}

/// An exercise step that shows text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Say {
    /// The name by which later exercise steps refer to this one.
    pub(crate) name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// The text, in Markdown.
    pub(crate) text: String,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Metrics of the run to display prominently during this exercise step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) measures: Vec<Measure>,
}

/// A multiple-choice question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The name by which later exercise steps refer to this one.
    pub name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// A separate simulation run that this question is about, used instead of the exercise's main
    /// run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scene: Option<Scene>,
    /// Label of two or three words for the question in the exercise's summary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short: Option<String>,
    /// Text of the question.
    pub question: String,
    /// Two to four answer options, of which exactly one is right.
    pub options: Vec<Choice>,
    /// Whether the learner is asked for an optional one-line reason.
    #[serde(default)]
    pub reason: bool,
    /// Experiments that the learner may try on the run before answering.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub probes: Vec<Probe>,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<Picture>,
    /// Metrics of the run to display prominently during this exercise step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub measures: Vec<Measure>,
    /// Introductory text for spaced review, where the question is asked without the exercise steps
    /// that lead up to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// In an exam, the lesson to recommend if the answer is wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revisit: Option<String>,
}

/// An answer option.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Choice {
    /// The correct option.
    Right {
        /// Text of the option.
        text: String,
        /// Feedback for choosing this option. Placeholders such as `{seen.time}` in the text refer
        /// to the event that the `shown_by` predicate matched.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reply: String,
        /// Explanation shown to every learner, whichever option they chose.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        why: String,
        /// Matches the event in the run that confirms this answer.
        #[serde(default)]
        shown_by: Option<Predicate>,
    },
    /// An incorrect option.
    Wrong {
        /// Text of the option.
        text: String,
        /// The misconception that leads learners to choose this option, in a few words.
        misconception: String,
        /// Feedback that explains why this option is wrong. Placeholders such as `{seen.time}` in
        /// the text refer to the event that the `refuted_by` predicate matched.
        reply: String,
        /// Matches the event in the run that refutes this answer. Required in a `Predict` step.
        #[serde(default)]
        refuted_by: Option<Predicate>,
    },
}

/// A step in which the learner must achieve a goal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// Name of this exercise step. Later steps use it to refer to the event that met the task's
    /// goal.
    pub name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// The node that is selected when the task starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) select: Option<NodeRef>,
    /// Fault-injection key bindings that override the default ones during this task.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<Key>,
    /// Maximum number of faults that the learner may inject. Unlimited by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<u32>,
    /// The instructions shown to the learner.
    pub task: String,
    /// The condition that completes the task.
    pub goal: Predicate,
    /// Hints, from the least to the most revealing.
    pub hints: Vec<String>,
    /// Reference solutions, which the linter checks and the learner can ask to see.
    pub solutions: Vec<Vec<Move>>,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Metrics of the run to display prominently during this exercise step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) measures: Vec<Measure>,
}

/// A custom key binding that injects a fault during an exercise task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Key {
    /// The keys to press, as in free play: a digit for the fault class and a letter for its
    /// variant, such as `4s`. The letter is omitted if the class has only one variant.
    pub key: String,
    /// The fault to inject. The selected node replaces its target, unless the target is a group.
    #[serde(rename = "does")]
    pub fault: FaultSpec,
    /// Delay until the fault heals automatically. `None` uses the default for this class of fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Span>,
}

/// One scripted action, used in a task's solution or to make one run of a `Compare` step differ
/// from the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Move {
    /// Injects a fault.
    Inject(FaultSpec),
    /// Injects a fault that heals after the given duration.
    For(Span, FaultSpec),
    /// Presses a key binding that the task defines in `keys`: `Press("4s")`.
    Press(String),
    /// Heals a fault, by its number in the run.
    Heal(FaultId),
    /// Turns a feature switch, such as `fencing`, on or off.
    Set {
        /// Name of the feature switch, such as `fencing`.
        #[serde(deserialize_with = "faultlab_protocols::mechanisms::deserialize_switch")]
        switch: String,
        /// Whether to turn the feature switch on or off.
        on: bool,
    },
    /// Advances simulated time by the given duration.
    Wait(Span),
}

/// A step that runs the simulation until a condition holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Watch {
    /// Name of this exercise step. Later steps use it to refer to the event at which the run
    /// paused.
    pub(crate) name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// Text that tells the learner what to look at.
    pub(crate) text: String,
    /// The condition at which the run pauses.
    pub(crate) until: Predicate,
    /// Maximum simulated time to wait for the condition.
    pub(crate) limit: Span,
    /// Data from the run to show below the text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) shows: Vec<LiveData>,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Metrics of the run to display prominently during this exercise step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) measures: Vec<Measure>,
}

/// Whether an event is a fault, an error or a failure. The answer depends on which component is
/// regarded as the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum Tag {
    /// A fault: the adjudged or hypothesised cause of an error.
    Fault,
    /// An error: the part of the system's state that may lead to a failure.
    Error,
    /// A failure: a deviation of the delivered service from correct service.
    Failure,
}

impl Tag {
    /// Fault, error and failure, in causal order.
    pub(crate) const ALL: [Tag; 3] = [Tag::Fault, Tag::Error, Tag::Failure];

    /// Returns `fault`, `error` or `failure`.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Tag::Fault => "fault",
            Tag::Error => "error",
            Tag::Failure => "failure",
        }
    }
}

/// A step that asks whether an event is a fault, an error or a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Label {
    /// Name by which later exercise steps refer to the event that the learner labels in this step
    /// as a fault, an error or a failure.
    pub(crate) name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// The predicate that finds the event that the learner must classify as a fault, an error or a
    /// failure.
    pub(crate) event: Predicate,
    /// The component from whose viewpoint the learner classifies the event as a fault, an error or
    /// a failure, such as `the disk` or `the replica`.
    pub(crate) boundary: String,
    /// Whether the event is a fault, an error or a failure for the component named in `boundary`.
    pub(crate) answer: Tag,
    /// Explanation of why the event is a fault, an error or a failure.
    pub(crate) reason: String,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Introductory text for spaced review, where the question is asked without the exercise steps
    /// that lead up to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) context: Option<String>,
}

/// A step that explains the events of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Explain {
    /// The name by which later exercise steps refer to this one.
    pub(crate) name: String,
    /// Name of an earlier exercise step or comparison run. If set, this step continues the
    /// simulation from where that one ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<String>,
    /// The text, in Markdown.
    pub text: String,
    /// Events of the run that this exercise step's text refers to. They are listed below the text.
    #[serde(default)]
    pub(crate) events: Vec<Named>,
    /// Data from the run to show below the text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) shows: Vec<LiveData>,
    /// Timelines to draw one above another, to compare when an event occurs in several runs. Each
    /// entry gives a timeline's label and the event at which it ends. If that event never occurs,
    /// the timeline says so.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) lanes: Vec<Named>,
    /// Name of an earlier `Predict` step whose answer is shown next to the actual outcome.
    #[serde(default)]
    pub(crate) compares: Option<String>,
    /// The diagram shown during this step. Defaults to the exercise's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<Picture>,
    /// Metrics of the run to display prominently during this exercise step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) measures: Vec<Measure>,
}

/// An event of the run, identified by a predicate and given a name for use in exercise text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Named {
    /// The name by which placeholders and predicates refer to the event.
    pub name: String,
    /// The predicate that identifies the event.
    pub is: Predicate,
}

/// The final step of an exercise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct End {
    /// Name of this exercise step. Defaults to `end`.
    #[serde(default = "default_end_name")]
    pub name: String,
    /// The skill that the exercise taught, as a phrase that completes "You can now …". For example:
    /// `say what a silent server may be doing`.
    pub can: String,
    /// Name of the next lesson. Defaults to the next one in the course.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The glossary terms that the exercise taught.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub terms: Vec<String>,
    /// The exercise's main point, as one sentence that the learner could say in a design review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takeaway: Option<String>,
    /// Name of a built-in real-world incident that illustrates the exercise. The last page offers
    /// to replay it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incident: Option<String>,
    /// The diagram shown on the exercise's last page. By default there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<Picture>,
}

fn default_end_name() -> String {
    "end".to_owned()
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(span: &Span) -> bool {
    *span == Span::ZERO
}
