//! A finished attempt at an exam, rebuilt from the saved answers.
//!
//! The attempt's number and the learner's salt decide its questions, their order and their seeds, so
//! the answers are all that has to be saved.

use std::collections::BTreeMap;

use super::shuffle_questions::{paper, reseeded};
use super::{Score, StepState, Tutor};
use crate::lab::Session;
use crate::lessons::format::{Choice, Lesson, LessonStep};
use crate::lessons::page_content::Block;
use crate::lessons::progress::{Answer, LessonProgress};

#[derive(Clone, Debug)]
pub(crate) struct MarkedExam {
    /// The number of the attempt, from 1.
    pub attempt: u32,
    salt: u32,
    paper: Lesson,
    answers: BTreeMap<String, Answer>,
}

/// A question of the exam as the learner saw it, with its feedback.
pub(crate) struct MarkedQuestion {
    pub tutor: Tutor,
    pub session: Session,
    pub feedback: Vec<Block>,
}

impl MarkedExam {
    /// Returns the latest finished attempt, unless that was at an exam with other questions.
    pub fn latest(exam: &Lesson, saved: &LessonProgress) -> Option<MarkedExam> {
        let earlier = saved.finished.checked_sub(1)?;
        // The attempt may be older than the learner's salt.
        let candidates = [saved.salt(), 0].map(|salt| MarkedExam {
            attempt: saved.finished,
            salt,
            paper: paper(exam.clone(), earlier, salt),
            answers: saved.answers_of(saved.finished),
        });
        candidates.into_iter().find(MarkedExam::has_every_answer)
    }

    fn has_every_answer(&self) -> bool {
        self.paper.beats.iter().filter_map(LessonStep::asked).all(|question| {
            let Some(answer) = self.answers.get(question.name) else { return false };
            let chosen = answer.choice.and_then(|index| question.options.get(index));
            chosen.is_some_and(Choice::is_right) == answer.right
        })
    }

    pub const fn paper(&self) -> &Lesson {
        &self.paper
    }

    /// Returns the number that chose the attempt's on-call cases.
    pub const fn sitting(&self) -> u32 {
        self.attempt.saturating_add(self.salt)
    }

    /// Lists the cases and the questions in the order in which they were asked.
    pub fn checks(&self) -> impl Iterator<Item = (&LessonStep, &Answer)> {
        self.paper.beats.iter().filter_map(|step| Some((step, self.answers.get(step.name())?)))
    }

    /// Returns the scores of the cases and of the questions.
    pub fn halves(&self) -> [Score; 2] {
        Score::halves(self.checks())
    }

    pub fn passes(&self) -> bool {
        self.halves().into_iter().all(Score::passes)
    }

    /// Simulates the run of one question again.
    pub fn reopen(&self, step: &LessonStep) -> MarkedQuestion {
        let step = reseeded(&self.paper, step, self.attempt - 1, self.salt);
        let mut answer = self.answers.get(step.name()).cloned().unwrap_or_default();
        let options = step.asked().map_or(&[][..], |question| question.options);
        let chosen = answer.choice.and_then(|index| options.get(index));
        let note = match chosen {
            None => Some("You skipped this question."),
            Some(choice) if choice.misconception() == answer.misconception.as_deref() => None,
            Some(_) => Some("The choice that you made has been replaced since."),
        };
        if note.is_some() {
            answer.choice = None;
        }
        let alone = Lesson { beats: vec![step], ..self.paper.clone() };
        let (mut tutor, session) = Tutor::start_unshuffled(alone, LessonProgress::default());

        let mut answered = tutor.clone();
        answered.record_answer(answer);
        answered.step_state = StepState::Complete;
        let mut feedback = answered.screen(&session).blocks;
        feedback.retain(|block| !matches!(block, Block::Event { .. }));
        feedback.extend(note.map(|text| Block::Text(text.to_owned())));

        tutor.withheld_feedback = Some(BTreeMap::new());
        MarkedQuestion { tutor, session, feedback }
    }
}
