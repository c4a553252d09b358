//! Keeps the lesson on a run that its later steps are true of.
//!
//! A task accepts any run that meets its goal, but the steps that continue that run may need more.
//! The learner's run is kept if they work with it. Otherwise the lesson's solution replaces it.

use super::{Input, Tutor};
use crate::lab::Session;
use crate::lessons::format::step_start_state::StartState;
use crate::lessons::format::{LessonStep, Move, Question, Task};
use crate::lessons::progress::Answer;
use crate::lessons::progress::checkpoint::Step;

const REPLACED: &str =
    "The next steps need other faults than yours, so the lesson continues from its own solution.";

impl Tutor {
    /// Redoes a completed task with its first solution, if the learner's run would mislead later
    /// steps.
    pub(super) fn settle_task(&mut self, session: &mut Session) {
        let LessonStep::Do(task) = self.current_step() else { return };
        let Some(last) = self.last_dependent_step().filter(|_| !self.is_reference_run) else {
            return;
        };
        let commands = Step::of(self.step_start_snapshot(), session).acts.len();
        if commands > commands_needed(task) || !self.works_until(session, last) {
            self.notice = self.show(session, 0).ok().map(|()| REPLACED);
        }
    }

    /// Returns whether the learner has done as much as a solution does, without meeting the goal.
    pub(crate) fn has_missed_goal(&self, session: &Session) -> bool {
        let LessonStep::Do(task) = self.current_step() else { return false };
        let is_spent = match self.faults_left(session) {
            Some(left) => left == 0,
            None => {
                Step::of(self.step_start_snapshot(), session).acts.len() >= commands_needed(task)
            }
        };
        is_spent && self.completes_at.is_none() && !self.is_closed()
    }

    /// Returns a message about the last input that the page does not show.
    pub(crate) const fn take_notice(&mut self) -> Option<&'static str> {
        self.notice.take()
    }

    /// Returns the index of the last step that uses the run in which the current step ends.
    fn last_dependent_step(&self) -> Option<usize> {
        let lesson = &self.lesson;
        let before = |state: &StartState| match *state {
            StartState::Beginning => None,
            StartState::End(at) | StartState::Run(at, _) => Some(lesson.start_state(at)),
        };
        (self.step_index + 1..lesson.beats.len()).rfind(|at| {
            let step = &lesson.beats[*at];
            let picture = step.picture_and_measures().0.or(lesson.picture).unwrap_or_default();
            let is_text = match step {
                LessonStep::Say(_) | LessonStep::End(_) => true,
                LessonStep::Quiz(quiz) => quiz.options.iter().all(|it| it.evidence().is_none()),
                _ => false,
            };
            let mut origins = std::iter::successors(Some(lesson.start_state(*at)), before);
            step.scene().is_none()
                && (picture.shows_run() || !is_text)
                && origins.any(|origin| origin == StartState::End(self.step_index))
        })
    }

    /// Returns whether the steps up to `last` have all their events if they continue `session`.
    fn works_until(&self, session: &Session, last: usize) -> bool {
        let (mut tutor, mut session) = (self.clone(), session.clone());
        (tutor.is_reference_run, tutor.simulates_ahead) = (true, false);
        while tutor.step_index < last {
            tutor.finish_step(&mut session);
            if !tutor.has_events_of_step(&mut session) {
                return false;
            }
        }
        true
    }

    /// Plays the current step, and returns whether its page is complete after any answer.
    fn has_events_of_step(&mut self, session: &mut Session) -> bool {
        let step = self.current_step().clone();
        match &step {
            LessonStep::Predict(_) | LessonStep::Choose(_) => return true,
            LessonStep::Do(_) => {
                self.judge(session);
                return !self.is_closed() && self.show(session, 0).is_ok();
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
            && self.build_page(session).1.is_empty()
            && self.missing_after_wrong_answers(session).is_empty()
    }

    /// Writes the feedback for each wrong answer, and lists the placeholders that this run cannot
    /// fill. Answers do not affect the run, so one run suffices for all of them.
    pub(crate) fn missing_after_wrong_answers(&self, session: &Session) -> Vec<String> {
        let asked = match self.current_step() {
            LessonStep::Explain(explain) => {
                let name = explain.compares.as_deref();
                name.and_then(|name| self.lesson.question(name)).map(Question::asked)
            }
            step => step.asked(),
        };
        let Some(asked) = asked else { return Vec::new() };
        let wrong = asked.options.iter().enumerate().filter(|(_, choice)| !choice.is_right());
        let missing = wrong.flat_map(|(choice, _)| {
            let mut tutor = self.clone();
            let answer = Answer { choice: Some(choice), ..Answer::default() };
            tutor.answers.insert(asked.name.to_owned(), answer);
            tutor.build_page(session).1
        });
        missing.collect()
    }
}

/// Returns the most commands that a solution needs. Any more may be faults that no text expects.
fn commands_needed(task: &Task) -> usize {
    let commands =
        |moves: &Vec<Move>| moves.iter().filter(|it| !matches!(it, Move::Wait(_))).count();
    let allowed = task.faults.map(|faults| faults as usize);
    task.solutions.iter().map(commands).chain(allowed).max().unwrap_or(0)
}
