//! A finished attempt at an exam, rebuilt from the saved answers.
//!
//! The answers name its questions. The attempt's number and the learner's *salt*, a saved random
//! number, decide their order and their seeds. An exam has two halves: on-call cases, in which the
//! learner diagnoses a live outage, and multiple-choice questions.

use std::collections::BTreeMap;

use faultlab_lab::Session;

use super::shuffle_questions::{exam_paper, reseeded};
use super::{Halves, StepState, Tutor};
use crate::lessons::format::{Choice, Exercise, ExerciseStep};
use crate::lessons::page_content::Block;
use crate::lessons::progress::{Answer, LessonProgress};

#[derive(Clone, Debug)]
pub struct MarkedExam {
    /// The number of the attempt, from 1.
    pub(crate) attempt: u32,
    salt: u32,
    /// The exam with the questions of this attempt, in their order.
    exam: Exercise,
    answers: BTreeMap<String, Answer>,
}

/// A question of the exam as the learner saw it, with its feedback.
pub struct MarkedQuestion {
    pub tutor: Tutor,
    pub session: Session,
    pub feedback: Vec<Block>,
}

impl MarkedExam {
    /// Returns the latest finished attempt, unless that was at an exam with other questions.
    pub fn latest(exam: &Exercise, saved: &LessonProgress) -> Option<MarkedExam> {
        let earlier_attempts = saved.finished.checked_sub(1)?;
        // The attempt may have been made before the learner had a salt, so also try 0 (no salt).
        // The saved answers show which of the two exams was taken.
        let candidates = [saved.salt(), 0].map(|salt| MarkedExam {
            attempt: saved.finished,
            salt,
            exam: exam_paper(exam.clone(), saved, earlier_attempts, salt),
            answers: saved.answers_of(saved.finished),
        });
        candidates.into_iter().find(MarkedExam::has_every_answer)
    }

    /// Returns whether every question has a saved answer that agrees with the order of its options.
    fn has_every_answer(&self) -> bool {
        self.exam.steps().iter().filter_map(ExerciseStep::question).all(|question| {
            let Some(answer) = self.answers.get(question.name) else { return false };
            let chosen = answer.choice.and_then(|index| question.options.get(index));
            chosen.is_some_and(Choice::is_right) == answer.right
        })
    }

    pub const fn exam(&self) -> &Exercise {
        &self.exam
    }

    /// Returns the number that chose the attempt's on-call cases.
    pub const fn case_seed(&self) -> u32 {
        self.attempt.saturating_add(self.salt)
    }

    /// Lists the cases and the questions in the order in which they were asked.
    pub fn scored_answers(&self) -> impl Iterator<Item = (&ExerciseStep, &Answer)> {
        self.exam.steps().iter().filter_map(|step| Some((step, self.answers.get(step.name())?)))
    }

    /// Returns the scores of the on-call cases and of the questions.
    pub fn halves(&self) -> Halves {
        Halves::tally(self.scored_answers())
    }

    pub fn passes(&self) -> bool {
        self.halves().both_pass()
    }

    /// Simulates the run of one question again.
    pub fn reopen(&self, step: &ExerciseStep) -> MarkedQuestion {
        let step = reseeded(&self.exam, step, self.attempt - 1, self.salt);
        let mut answer = self.answers.get(step.name()).cloned().unwrap_or_default();
        let options = step.question().map_or(&[][..], |question| question.options);
        let chosen = answer.choice.and_then(|index| options.get(index));
        let note = match chosen {
            None => Some("You skipped this question."),
            // An answer saves its option's misconception, which shows whether the option at that
            // index is still the same.
            Some(choice) if choice.misconception() == answer.misconception.as_deref() => None,
            Some(_) => Some("The choice that you made has been replaced since."),
        };
        if note.is_some() {
            answer.choice = None;
        }

        let single_question = Exercise { steps: vec![step], ..self.exam.clone() };
        let (mut tutor, session) =
            Tutor::start_unshuffled(single_question, LessonProgress::default());

        let mut feedback = feedback_on(answer, &tutor, &session);
        if let Some(note) = note {
            feedback.push(Block::Text(note.to_owned()));
        }

        // Put the tutor in exam mode, so that it shows the run as it looked then, with nothing
        // revealed.
        tutor.withheld_feedback = Some(BTreeMap::new());
        MarkedQuestion { tutor, session, feedback }
    }
}

/// Returns the page that follows an answer to the tutor's current question, without its events.
fn feedback_on(answer: Answer, tutor: &Tutor, session: &Session) -> Vec<Block> {
    let mut answered = tutor.clone();
    answered.record_answer(answer);
    answered.step_state = StepState::Complete;
    let mut blocks = answered.screen(session).blocks;
    blocks.retain(|block| !matches!(block, Block::Event { .. }));
    blocks
}
