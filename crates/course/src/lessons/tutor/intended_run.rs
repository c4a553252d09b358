//! Makes sure that, after a task, the exercise continues with a run that fits its later steps.
//!
//! A task accepts any run that meets its goal, but the steps that continue that run may need more.
//! The learner's run is kept if they work with it. Otherwise the exercise's solution replaces it.
//!
//! To find out, a copy of the tutor plays those later steps. They *work* if the run has every event
//! that their texts and their feedback refer to.

use faultlab_lab::Session;

use super::Tutor;
use crate::lessons::format::step_start_state::StartState;
use crate::lessons::format::{ExerciseStep, Move, Task};
use crate::lessons::page_content::Input;
use crate::lessons::progress::Answer;

const REPLACED: &str =
    "The next steps need other faults than yours, so the lesson continues from its own solution.";

impl Tutor {
    /// Redoes a completed task with its first solution, if the learner's run would mislead later
    /// steps.
    pub(super) fn replace_unsuitable_run(&mut self, session: &mut Session) {
        let ExerciseStep::Do(task) = self.current_step() else { return };
        // The run already comes from one of the exercise's own solutions.
        if self.is_reference_run {
            return;
        }
        let Some(last) = self.last_dependent_step() else { return };
        let has_extra_commands = self.commands_in_step(session).len() > commands_needed(task);
        if has_extra_commands || !self.works_until(session, last) {
            let is_replaced = self.show_first_solution(session).is_ok();
            self.notice = is_replaced.then_some(REPLACED);
        }
    }

    /// Returns whether the learner has done as much as a solution does, without meeting the goal.
    pub fn has_missed_goal(&self, session: &Session) -> bool {
        let ExerciseStep::Do(task) = self.current_step() else { return false };
        let has_used_all_commands = match self.faults_left(session) {
            Some(left) => left == 0,
            None => self.commands_in_step(session).len() >= commands_needed(task),
        };
        let meets_goal = self.will_complete() || self.is_closed();
        has_used_all_commands && !meets_goal
    }

    /// Takes the pending message for the learner, which says that their run has been replaced.
    pub const fn take_notice(&mut self) -> Option<&'static str> {
        self.notice.take()
    }

    /// Returns the index of the last step that uses the run in which the current step ends.
    fn last_dependent_step(&self) -> Option<usize> {
        let exercise = &self.exercise;
        let end_of_current_step = StartState::End(self.step_index);
        (self.step_index + 1..exercise.steps().len()).rfind(|&index| {
            let mut history = exercise.history(exercise.start_state(index));
            self.uses_main_run(&exercise.steps()[index])
                && history.any(|state| state == end_of_current_step)
        })
    }

    /// Returns whether a step draws the exercise's run or needs its events.
    fn uses_main_run(&self, step: &ExerciseStep) -> bool {
        if step.scene().is_some() {
            return false;
        }
        let is_only_text = match step {
            ExerciseStep::Say(_) | ExerciseStep::End(_) => true,
            ExerciseStep::Quiz(quiz) => {
                quiz.options.iter().all(|option| option.evidence().is_none())
            }
            _ => false,
        };
        let picture = step.picture().or(self.exercise.picture).unwrap_or_default();
        picture.shows_run() || !is_only_text
    }

    /// Returns whether the steps up to `last` have all their events if they continue `session`.
    fn works_until(&self, session: &Session, last: usize) -> bool {
        let mut tutor = self.clone();
        let mut session = session.clone();
        // Otherwise finishing the task would start this check again.
        tutor.is_reference_run = true;
        tutor.simulates_ahead = false;

        while tutor.step_index < last {
            tutor.finish_step(&mut session);
            if !tutor.try_step(&mut session) {
                return false;
            }
        }
        true
    }

    /// Plays the current step, and returns whether the run has every event that the step needs,
    /// whichever answer the learner gives.
    fn try_step(&mut self, session: &mut Session) -> bool {
        match self.current_step() {
            // A prediction's feedback is checked at its `Explain` step, and a `Choose` step
            // simulates a run of its own.
            ExerciseStep::Predict(_) | ExerciseStep::Choose(_) => return true,
            ExerciseStep::Do(_) => {
                self.judge(session);
                if self.is_closed() {
                    // The goal holds already, so the learner would have nothing to do.
                    return false;
                }
                return self.show_first_solution(session).is_ok();
            }
            _ => {}
        }
        if !self.missing_after_probes(session).is_empty() {
            return false;
        }
        // A step can have two parts to skip: its question, and its run.
        for _ in 0..2 {
            let _ = self.step(session, Input::Skip);
        }
        !self.is_missed()
            && self.build_page(session).missing.is_empty()
            && self.missing_after_wrong_answers(session).is_empty()
    }

    /// Writes the feedback for each wrong answer, and lists the placeholders that this run cannot
    /// fill. Answers do not affect the run, so one run suffices for all of them.
    pub(crate) fn missing_after_wrong_answers(&self, session: &Session) -> Vec<String> {
        let Some(question) = self.current_step().question().or_else(|| self.revealed_prediction())
        else {
            return Vec::new();
        };
        let mut missing = Vec::new();
        for (index, option) in question.options.iter().enumerate() {
            if option.is_right() {
                continue;
            }
            let mut tutor = self.clone();
            let answer = Answer { choice: Some(index), ..Answer::default() };
            tutor.answers.insert(question.name.to_owned(), answer);
            missing.extend(tutor.build_page(session).missing);
        }
        missing
    }
}

/// Returns the number of commands in the task's longest solution, or its fault limit if that is
/// higher. A learner who issues more may have injected faults that later texts do not expect.
fn commands_needed(task: &Task) -> usize {
    let command_counts = task
        .solutions
        .iter()
        .map(|solution| solution.iter().filter(|action| !matches!(action, Move::Wait(_))).count());
    let faults_allowed = task.faults.unwrap_or(0) as usize;
    command_counts.max().unwrap_or(0).max(faults_allowed)
}
