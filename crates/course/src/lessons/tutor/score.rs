//! The learner's score, and whether it reaches the pass mark.
//!
//! A *check* is a step whose first answer counts towards the score. An exam has two halves, and the
//! learner must pass both: on-call cases, which its file lists as `Say` steps, and questions.

use super::{StepState, Tutor};
use crate::lessons::format::ExerciseStep;
use crate::lessons::progress::Answer;

/// The first answers to the checks of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Score {
    pub right: usize,
    pub asked: usize,
}

impl Score {
    /// Returns the pass mark, which is two thirds of the checks.
    pub const fn needed(self) -> usize {
        (2 * self.asked).div_ceil(3)
    }

    pub const fn passes(self) -> bool {
        self.right >= self.needed()
    }
}

/// The scores of an attempt's two halves.
#[derive(Clone, Copy)]
pub struct Halves {
    /// The on-call cases, which only an exam has.
    pub cases: Score,
    pub questions: Score,
}

impl Halves {
    pub(super) fn tally<'a>(
        checks: impl Iterator<Item = (&'a ExerciseStep, &'a Answer)>,
    ) -> Halves {
        let mut cases = Score { right: 0, asked: 0 };
        let mut questions = Score { right: 0, asked: 0 };
        for (step, answer) in checks {
            let half =
                if matches!(step, ExerciseStep::Say(_)) { &mut cases } else { &mut questions };
            half.asked += 1;
            if answer.right {
                half.right += 1;
            }
        }
        Halves { cases, questions }
    }

    pub(super) const fn both_pass(self) -> bool {
        self.cases.passes() && self.questions.passes()
    }
}

impl Tutor {
    /// Returns whether the answer to a step counts towards the score.
    pub(super) fn is_check(&self, step: &ExerciseStep) -> bool {
        if self.exercise.exam {
            return true;
        }
        if matches!(step, ExerciseStep::Say(_)) {
            return false;
        }
        // A prediction is not scored, because it is made before the exercise has taught the answer.
        // A question whose own run continues after the answer (`until`) is a prediction too.
        let is_prediction = matches!(step, ExerciseStep::Predict(_) | ExerciseStep::Compare(_))
            || step.scene().is_some_and(|scene| scene.until.is_some());
        // In an exercise with a task, a question's experiments (probes) try out fixes. The results
        // give the answer away, so it is not scored. Without a task, they are only clues.
        let is_trial_of_fixes = step.has_open_probes() && self.task_count() > 0;
        !is_prediction && !is_trial_of_fixes
    }

    /// Lists the checks that this attempt has put to the learner, each with its first answer.
    pub fn scored_answers(&self) -> impl Iterator<Item = (&ExerciseStep, &Answer)> {
        let steps = self.exercise.steps().iter().filter(|step| self.is_check(step));
        steps.filter_map(|step| Some((step, self.first_answers.get(step.name())?)))
    }

    pub fn score(&self) -> Score {
        let Halves { cases, questions } = self.halves();
        Score { right: cases.right + questions.right, asked: cases.asked + questions.asked }
    }

    pub(crate) fn halves(&self) -> Halves {
        Halves::tally(self.scored_answers())
    }

    /// Returns whether the attempt passes. An exercise that is a single task also needs the
    /// learner's own solution.
    pub fn passes(&self) -> bool {
        self.halves().both_pass() && !self.was_only_task_shown()
    }

    /// Returns whether the exercise is a single task with at most one scored question, and the
    /// learner had the task's solution shown.
    pub(super) fn was_only_task_shown(&self) -> bool {
        self.last_shown_task.is_some() && self.task_count() == 1 && self.score().asked <= 1
    }

    fn task_count(&self) -> usize {
        self.exercise.steps().iter().filter(|step| matches!(step, ExerciseStep::Do(_))).count()
    }

    /// Returns the number that selects an exam's on-call cases. It differs between attempts and,
    /// through the salt (a saved random number), between learners.
    pub fn case_seed(&self) -> u32 {
        self.attempt.saturating_add(self.saved_progress.salt())
    }

    /// Records the answer to the current step.
    pub fn record_answer(&mut self, answer: Answer) {
        let name = self.current_step().name().to_owned();
        self.saved_progress.record_answer(self.attempt, &name, &answer);
        self.first_answers.entry(name.clone()).or_insert_with(|| answer.clone());
        self.answers.insert(name, answer);
    }

    /// Ends the exercise, and records whether the attempt passed.
    pub(super) fn finish(&mut self) {
        self.is_finished = true;
        self.record_result();
    }

    /// Records the pass if the learner has just solved the task that decides it, and only its
    /// explanation is left. Returns whether it did.
    pub fn pass_if_solved(&mut self) -> bool {
        let is_solved = matches!(self.current_step(), ExerciseStep::Do(_))
            && self.step_state == StepState::Complete;
        if !is_solved || self.has_result() {
            return false;
        }
        let is_decided = self.exercise.steps()[self.step_index + 1..]
            .iter()
            .all(|step| matches!(step, ExerciseStep::Explain(_) | ExerciseStep::End(_)));
        if !is_decided || !self.passes() {
            return false;
        }
        self.record_result();
        true
    }

    fn record_result(&mut self) {
        // Going back from the last page does not begin another attempt.
        if !self.has_result() {
            let is_pass = self.passes();
            self.saved_progress.record_result(is_pass);
            // An earlier version of the exercise may have had more steps.
            self.saved_progress.reached =
                self.saved_progress.reached.max(self.exercise.steps().len());
        }
    }

    /// Returns whether this attempt has been recorded as passed or failed.
    pub(super) const fn has_result(&self) -> bool {
        self.saved_progress.finished >= self.attempt
    }
}
