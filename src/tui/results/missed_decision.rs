//! A design decision that was missed in the exam: its picture, the choices and the feedback.
//!
//! A *design decision* is a multiple-choice question. The exam is a lesson, and the exercise screen
//! draws a lesson's step from a `Lab`, the state of an open run. This page therefore builds a lab
//! that is positioned at the question, and replaces the step's text with the feedback.

use faultlab_course::lessons::page_content::Block;
use faultlab_course::lessons::tutor::marked_exam::MarkedQuestion;
use faultlab_lessons::EXAM;
use ratatui::layout::Rect;

use crate::tui::exercise::{self, ExerciseScreen};
use crate::tui::lab::Lab;
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;

/// The question, reopened in a lab of its own so that the exercise screen can draw it.
#[derive(Debug)]
pub(super) struct MissedDecision {
    lab: Box<Lab>,
    exercise: Box<ExerciseScreen>,
}

impl MissedDecision {
    pub(crate) fn new(question: MarkedQuestion) -> MissedDecision {
        let MarkedQuestion { tutor, session, mut feedback } = question;
        // Keep only the question's last sentence, to leave room on screen for the feedback.
        if let Some(Block::Question(text)) = feedback.first_mut()
            && let Some((_, last)) = text.rsplit_once(". ")
        {
            *text = last.to_owned();
        }

        let mut lab = Box::new(Lab::new(session, EXAM.to_owned()));
        let mut exercise = Box::new(ExerciseScreen::new(EXAM.to_owned(), tutor));
        exercise.reset_view(&mut lab);
        exercise.page.blocks = feedback;
        // Step 1 is drawn with the subtitle of the whole exam, so use 0 to leave that out.
        exercise.page.step_number = 0;
        MissedDecision { lab, exercise }
    }

    pub(crate) fn draw(&self, context: &Context<'_>, area: Rect, canvas: &mut Canvas<'_>) {
        let drawn = &mut Drawn::default();
        exercise::drawing::draw_step(context, &self.lab, &self.exercise, area, canvas, drawn);
    }

    /// Returns the page as plain text, for a screen reader.
    pub(crate) fn aloud(&self) -> String {
        self.exercise.page.plain()
    }
}
