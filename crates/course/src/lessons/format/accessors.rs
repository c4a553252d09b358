//! Accessors for exercises and their steps, independent of the kind of step.

use faultlab_lab::{RunCommand, Scenario};
use faultlab_protocols::faults::Target;

use super::side_runs::{Compare, Scene};
use super::{Choice, Exercise, ExerciseStep, Key, Question};
use crate::lessons::conditions::predicate::Predicate;

/// A borrowed view of a step's multiple-choice question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuestionRef<'a> {
    /// Name of the exercise step that asks the question.
    pub name: &'a str,
    /// Text of the question.
    pub(crate) question: &'a str,
    /// The answer options.
    pub options: &'a [Choice],
    /// Whether the learner is asked for a one-line reason.
    pub(crate) reason: bool,
    /// Label for the question in the exercise's summary.
    pub(crate) short: Option<&'a str>,
}

impl Exercise {
    /// Returns the exercise's scenario.
    pub fn scenario(&self) -> &Scenario {
        self.scenario.scenario()
    }

    /// Returns the exercise's steps, in order.
    pub fn steps(&self) -> &[ExerciseStep] {
        &self.steps
    }

    /// If the step at index `at` asks for a prediction, returns the index of the `Explain` step
    /// that compares the prediction with the outcome.
    pub(crate) fn explain_step_index(&self, at: usize) -> Option<usize> {
        let name = self.steps()[at].name();
        let reveals_outcome = |step: &ExerciseStep| match step {
            ExerciseStep::Explain(explain) => explain.compares.as_deref() == Some(name),
            _ => false,
        };
        self.steps().iter().position(reveals_outcome)
    }

    /// Returns whether the linter reports unverified node names or numbers as errors instead of
    /// warnings. It does so from format version 2 onward.
    pub(crate) fn is_strict(&self) -> bool {
        self.version.is_some_and(|version| version >= 2)
    }

    /// Finds a question by its name.
    pub fn question(&self, name: &str) -> Option<&Question> {
        self.steps().iter().find_map(|step| match step {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question)
                if question.name == name =>
            {
                Some(question)
            }
            _ => None,
        })
    }
}

impl ExerciseStep {
    pub fn name(&self) -> &str {
        match self {
            ExerciseStep::Say(say) => &say.name,
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => &question.name,
            ExerciseStep::Do(task) => &task.name,
            ExerciseStep::Watch(watch) => &watch.name,
            ExerciseStep::Label(label) => &label.name,
            ExerciseStep::Explain(explain) => &explain.name,
            ExerciseStep::Compare(compare) => &compare.name,
            ExerciseStep::End(end) => &end.name,
            ExerciseStep::Classify(classify) => &classify.name,
            ExerciseStep::Choose(task) => &task.name,
        }
    }

    /// Returns the on-screen label for this kind of exercise step, such as `predict`.
    pub(crate) const fn label(&self) -> &'static str {
        match self {
            ExerciseStep::Say(_) => "read",
            ExerciseStep::Predict(_) => "predict",
            ExerciseStep::Do(_) | ExerciseStep::Choose(_) => "do",
            ExerciseStep::Watch(_) => "watch",
            ExerciseStep::Label(_) | ExerciseStep::Classify(_) => "name it",
            ExerciseStep::Explain(_) => "explain",
            ExerciseStep::Quiz(_) => "check",
            ExerciseStep::Compare(_) => "compare",
            ExerciseStep::End(_) => "the end",
        }
    }

    /// Returns the name of the earlier exercise step or comparison run whose simulation this step
    /// continues, if it specifies one.
    pub(crate) fn from(&self) -> Option<&str> {
        let from = match self {
            ExerciseStep::Say(say) => &say.from,
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => &question.from,
            ExerciseStep::Do(task) => &task.from,
            ExerciseStep::Watch(watch) => &watch.from,
            ExerciseStep::Label(label) => &label.from,
            ExerciseStep::Explain(explain) => &explain.from,
            ExerciseStep::Compare(compare) => &compare.from,
            ExerciseStep::End(_) | ExerciseStep::Classify(_) | ExerciseStep::Choose(_) => &None,
        };
        from.as_deref()
    }

    /// Returns the separate run that this step's question is about, or `None` if the step uses the
    /// exercise's run.
    pub(crate) const fn scene(&self) -> Option<&Scene> {
        match self {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                question.scene.as_ref()
            }
            _ => None,
        }
    }

    pub(crate) const fn scene_mut(&mut self) -> Option<&mut Scene> {
        match self {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                question.scene.as_mut()
            }
            _ => None,
        }
    }

    /// Returns whether the step has a right answer that counts towards the score.
    pub(crate) fn is_question(&self) -> bool {
        self.question().is_some()
            || matches!(self, ExerciseStep::Label(_) | ExerciseStep::Classify(_))
    }

    /// Returns the question's introductory text for spaced review, where it is asked without the
    /// exercise steps that lead up to it.
    pub(crate) fn review_intro(&self) -> Option<&str> {
        match self {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                question.context.as_deref()
            }
            ExerciseStep::Compare(compare) => compare.context.as_deref(),
            ExerciseStep::Label(label) => label.context.as_deref(),
            _ => None,
        }
    }

    /// Returns the lesson that an exam recommends if this question is missed.
    pub fn recommended_lesson(&self) -> Option<&str> {
        if let ExerciseStep::Quiz(question) = self { question.revisit.as_deref() } else { None }
    }

    /// Returns the step's multiple-choice question, if it has one.
    pub fn question(&self) -> Option<QuestionRef<'_>> {
        match self {
            ExerciseStep::Predict(question) | ExerciseStep::Quiz(question) => {
                Some(question.to_ref())
            }
            ExerciseStep::Compare(compare) => compare.question_ref(),
            _ => None,
        }
    }
}

impl Question {
    /// Returns this question as a `QuestionRef`, the view shared by all kinds of exercise step that
    /// ask a question.
    pub(crate) fn to_ref(&self) -> QuestionRef<'_> {
        QuestionRef {
            name: &self.name,
            question: &self.question,
            options: &self.options,
            reason: self.reason,
            short: self.short.as_deref(),
        }
    }
}

impl Compare {
    /// Returns the question that this step asks about its side-by-side runs, if it has one.
    pub(crate) fn question_ref(&self) -> Option<QuestionRef<'_>> {
        Some(QuestionRef {
            name: &self.name,
            question: self.question.as_deref()?,
            options: &self.options,
            reason: false,
            short: self.short.as_deref(),
        })
    }
}

impl Choice {
    /// Returns the text of the option.
    pub fn text(&self) -> &str {
        match self {
            Choice::Right { text, .. } | Choice::Wrong { text, .. } => text,
        }
    }

    /// Returns the feedback for choosing this option.
    pub(crate) fn reply(&self) -> &str {
        match self {
            Choice::Right { reply, .. } | Choice::Wrong { reply, .. } => reply,
        }
    }

    /// Returns the explanation of the right answer, which is shown whichever option the learner
    /// chose. It is empty for a wrong option.
    pub fn why(&self) -> &str {
        match self {
            Choice::Right { why, .. } => why,
            Choice::Wrong { .. } => "",
        }
    }

    /// Returns the predicate for the event that confirms or refutes this option.
    pub(crate) fn evidence(&self) -> Option<&Predicate> {
        match self {
            Choice::Right { shown_by, .. } => shown_by.as_ref(),
            Choice::Wrong { refuted_by, .. } => refuted_by.as_ref(),
        }
    }

    pub const fn is_right(&self) -> bool {
        matches!(self, Choice::Right { .. })
    }

    /// Returns the misconception behind a wrong option.
    pub(crate) fn misconception(&self) -> Option<&str> {
        match self {
            Choice::Right { .. } => None,
            Choice::Wrong { misconception, .. } => Some(misconception),
        }
    }
}

impl Key {
    /// Returns the command that injects this key binding's fault into the selected target.
    pub(crate) fn command(&self, selected: Option<&Target>) -> RunCommand {
        // The selected node replaces the fault's target, unless the exercise aimed the fault at a
        // group of nodes.
        let default_target =
            self.fault.target().filter(|target| !matches!(target, Target::Nodes(_)));
        // `with_resolved_targets` visits each target of the fault, and replaces it if the closure
        // returns `Some`.
        let fault = self.fault.clone().with_resolved_targets(|target: &Target| {
            if Some(target) == default_target { selected.cloned() } else { None }
        });
        RunCommand::Inject { fault, heal_after: self.lasts }
    }
}
