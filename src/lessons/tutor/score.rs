//! The learner's score, and whether it reaches the pass mark.

use super::{StepState, Tutor};
use crate::lessons::format::LessonStep;
use crate::lessons::progress::Answer;

/// The first answers to the checks of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Score {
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

    /// Returns the scores of the on-call cases, which only an exam has, and of the questions.
    pub(super) fn halves<'a>(
        checks: impl Iterator<Item = (&'a LessonStep, &'a Answer)>,
    ) -> [Score; 2] {
        let [mut cases, mut questions] = [Score { right: 0, asked: 0 }; 2];
        for (step, answer) in checks {
            let half = if matches!(step, LessonStep::Say(_)) { &mut cases } else { &mut questions };
            half.asked += 1;
            half.right += usize::from(answer.right);
        }
        [cases, questions]
    }
}

impl Tutor {
    /// Returns whether the answer to a step is scored. A prediction is not, because it comes before the
    /// teaching. Nor is a trial of fixes, whose results give the answer, unlike the clues in an exercise
    /// without tasks.
    pub(super) fn is_check(&self, step: &LessonStep) -> bool {
        match step {
            _ if self.lesson.exam => true,
            LessonStep::Predict(_) | LessonStep::Compare(_) | LessonStep::Say(_) => false,
            _ if step.has_open_probes() && self.task_count() > 0 => false,
            _ => step.scene().is_none_or(|scene| scene.until.is_none()),
        }
    }

    /// Lists the checks that this attempt has put to the learner, each with its first answer.
    pub(crate) fn checks(&self) -> impl Iterator<Item = (&LessonStep, &Answer)> {
        let steps = self.lesson.beats.iter().filter(|step| self.is_check(step));
        steps.filter_map(|step| Some((step, self.first_answers.get(step.name())?)))
    }

    pub(crate) fn score(&self) -> Score {
        let [cases, questions] = self.halves();
        Score { right: cases.right + questions.right, asked: cases.asked + questions.asked }
    }

    pub(crate) fn halves(&self) -> [Score; 2] {
        Score::halves(self.checks())
    }

    /// Returns whether the attempt passes. An exercise that is a single task also needs the
    /// learner's own solution.
    pub(crate) fn passes(&self) -> bool {
        self.halves().into_iter().all(Score::passes) && !self.was_only_task_shown()
    }

    pub(super) fn was_only_task_shown(&self) -> bool {
        self.last_shown_task.is_some() && self.task_count() == 1 && self.score().asked <= 1
    }

    fn task_count(&self) -> usize {
        self.lesson.beats.iter().filter(|step| matches!(step, LessonStep::Do(_))).count()
    }

    /// Returns a number that differs between attempts and between learners.
    pub(crate) fn sitting(&self) -> u32 {
        self.attempt.saturating_add(self.saved_progress.salt())
    }

    /// Records the answer to the current step.
    pub(crate) fn record_answer(&mut self, answer: Answer) {
        let name = self.current_step().name().to_owned();
        self.saved_progress.record_answer(self.attempt, &name, &answer);
        self.first_answers.entry(name.clone()).or_insert_with(|| answer.clone());
        self.answers.insert(name, answer);
    }

    pub(super) fn finish(&mut self) {
        self.is_finished = true;
        self.record_result();
    }

    /// Records the pass if the learner has just solved the task that decides it, and only its explanation
    /// is left. Returns whether it did.
    pub(crate) fn pass_if_solved(&mut self) -> bool {
        let is_solved = matches!(self.current_step(), LessonStep::Do(_))
            && self.step_state == StepState::Complete;
        if !is_solved || self.has_result() {
            return false;
        }
        let is_decided = self.lesson.beats[self.step_index + 1..]
            .iter()
            .all(|step| matches!(step, LessonStep::Explain(_) | LessonStep::End(_)));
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
            // An earlier version of the lesson may have had more steps.
            self.saved_progress.reached = self.saved_progress.reached.max(self.lesson.beats.len());
        }
    }

    pub(super) const fn has_result(&self) -> bool {
        self.saved_progress.finished >= self.attempt
    }
}
