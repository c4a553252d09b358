//! Lists the actions that a page offers to the learner, each with its default key.
//!
//! Each action is an [`Offer`], shown as in `1-3: choose | x: give up | F: lab`. One offer stands
//! for a whole range of keys, and holds the input of the last key. "Lab" is the label for free
//! play, in which the learner leaves the exercise to experiment with its run.

use crate::lessons::format::incident_steps::{CLASS_COUNT, Choose};
use crate::lessons::format::{ExerciseStep, Tag, Task};
use crate::lessons::page_content::{Input, Offer};
use crate::lessons::tutor::learner_experiment::letter;
use crate::lessons::tutor::{CONFIDENCE_MAX, StepState, Tutor};

impl Tutor {
    /// Lists the actions of the current step, followed by the ways to leave it.
    pub(super) fn available_actions(&self) -> Vec<Offer> {
        if self.is_free_play() {
            return vec![offer(Input::FreePlay, "F", "back to the lesson")];
        }
        let mut offers = self.incident_actions().unwrap_or_else(|| self.step_actions());

        let is_mid_answer =
            matches!(self.step_state, StepState::AwaitingConfidence(_) | StepState::AwaitingReason);
        let has_previous_step = self.step_index > 0 && !self.is_review();
        if has_previous_step && !is_mid_answer {
            offers.push(offer(Input::Back, "backspace", "back"));
        }
        // Offer free play, except while the learner is typing a reason or taking an exam.
        if self.step_state != StepState::AwaitingReason && !self.withholds_feedback() {
            offers.push(offer(Input::FreePlay, "F", "lab"));
        }
        offers
    }

    fn step_actions(&self) -> Vec<Offer> {
        match self.step_state {
            StepState::AwaitingConfidence(_) => vec![
                choose_digit(CONFIDENCE_MAX.into(), "how sure"),
                offer(Input::Back, "backspace", "another answer"),
            ],
            StepState::AwaitingReason => vec![offer(Input::Reason(String::new()), "enter", "done")],
            StepState::PlayingOutcome => vec![offer(Input::Skip, "x", "skip ahead")],
            StepState::Open | StepState::Complete | StepState::EventMissed if self.is_finished => {
                Vec::new()
            }
            StepState::Complete => vec![offer(Input::Next, "enter", "next")],
            StepState::EventMissed => vec![
                offer(Input::Next, "enter", "next"),
                offer(Input::Restart, "r", "restart this step"),
            ],
            StepState::Open => self.open_step_actions(),
        }
    }

    fn open_step_actions(&self) -> Vec<Offer> {
        let step = self.current_step();
        // A comparison asks its question only once its runs have stopped.
        if let Some(question) = step.question()
            && !self.is_comparison_running()
        {
            return self.question_actions(question.options.len(), step.probes().len());
        }
        match step {
            ExerciseStep::Label(_) => {
                vec![choose_digit(Tag::ALL.len(), "choose"), self.skip_question()]
            }
            ExerciseStep::Do(task) => self.task_actions(task),
            ExerciseStep::Watch(_) | ExerciseStep::Compare(_) => {
                vec![offer(Input::Skip, "x", "skip ahead")]
            }
            _ => Vec::new(),
        }
    }

    fn question_actions(&self, option_count: usize, probe_count: usize) -> Vec<Offer> {
        let mut offers = Vec::new();
        if option_count == 2 {
            offers.push(offer(Input::Digit(2), "1/2", "choose"));
        } else {
            offers.push(choose_digit(option_count, "choose"));
        }
        if let Some(last) = probe_count.checked_sub(1) {
            offers.push(offer(Input::Probe(last), &format!("a-{}", letter(last)), "try it"));
        }
        offers.push(self.skip_question());
        offers
    }

    /// Offers to leave the current question unanswered, with a label that says what that costs.
    fn skip_question(&self) -> Offer {
        let label = if self.withholds_feedback() {
            "skip (counts as wrong)"
        } else if self.is_check(self.current_step()) {
            "give up"
        } else {
            "show me"
        };
        offer(Input::Skip, "x", label)
    }

    fn task_actions(&self, task: &Task) -> Vec<Offer> {
        let will_succeed = self.will_complete();
        let mut offers = Vec::new();
        if self.hints_shown < task.hints.len() && !will_succeed {
            offers.push(offer(Input::Hint, "i", "hint"));
        }
        offers.push(offer(Input::Skip, "x", if will_succeed { "skip ahead" } else { "show me" }));
        offers.push(offer(Input::Restart, "r", "restart"));
        offers
    }

    /// Lists the actions of a step about an incident. Returns `None` if the usual ones apply.
    fn incident_actions(&self) -> Option<Vec<Offer>> {
        Some(match (self.current_step(), self.step_state) {
            (ExerciseStep::Classify(_), StepState::Open) => {
                vec![choose_digit(CLASS_COUNT, "class"), offer(Input::Skip, "x", "show the answer")]
            }
            // In a `Classify` step, this state means that the class is chosen and the role is next.
            (ExerciseStep::Classify(_), StepState::AwaitingConfidence(_)) => vec![
                choose_digit(Tag::ALL.len(), "role"),
                offer(Input::Back, "backspace", "another class"),
            ],
            (ExerciseStep::Choose(task), StepState::Open) => self.what_if_actions(task),
            (ExerciseStep::Choose(_), StepState::EventMissed) => vec![
                offer(Input::Next, "enter", "continue"),
                offer(Input::Restart, "r", "try again"),
            ],
            _ => return None,
        })
    }

    fn what_if_actions(&self, task: &Choose) -> Vec<Offer> {
        let mut offers = Vec::new();
        if !self.chosen_changes.is_empty() {
            offers.push(offer(Input::Next, "enter", "rerun"));
        }
        offers.push(choose_digit(task.offers.len(), "choose"));
        if self.hints_shown < task.hints.len() {
            offers.push(offer(Input::Hint, "i", "hint"));
        }
        offers.push(offer(Input::Skip, "x", "show how"));
        offers
    }
}

fn offer(input: Input, key: &str, label: &'static str) -> Offer {
    Offer { input, key: key.to_owned(), label }
}

/// Offers the digit keys from 1 to `highest`.
fn choose_digit(highest: usize, label: &'static str) -> Offer {
    offer(Input::Digit(highest as u8), &format!("1-{highest}"), label)
}
