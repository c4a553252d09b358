//! A design decision that was missed in the exam: its picture, the choices and the feedback.
//!
//! A *design decision* is a multiple-choice question. The exam is a lesson, and the exercise screen
//! draws a lesson's step from a `Lab`, the state of an open run. This page therefore builds a lab
//! that is positioned at the question, and replaces the step's text with the feedback.

use faultlab_course::lessons::page_content::Block;
use faultlab_course::lessons::tutor::marked_exam::MarkedQuestion;
use faultlab_lessons::EXAM;
use ratatui::layout::Rect;

use crate::tui::exercise;
use crate::tui::lab::Lab;
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;

/// The question, reopened in a lab of its own so that the exercise screen can draw it.
#[derive(Debug)]
pub(super) struct MissedDecision {
    lab: Box<Lab>,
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
        lab.exercise = Some(Box::new(ExerciseController::new(EXAM.to_owned(), tutor)));
        lab.reset_view();
        if let Some(lesson) = lab.exercise.as_deref_mut() {
            lesson.page.blocks = feedback;
            // Step 1 is drawn with the subtitle of the whole exam, so use 0 to leave that out.
            lesson.page.step_number = 0;
        }
        MissedDecision { lab }
    }

    pub(crate) fn draw(&self, context: &Context<'_>, area: Rect, canvas: &mut Canvas<'_>) {
        if let Some(lesson) = self.lab.exercise.as_deref() {
            let drawn = &mut Drawn::default();
            exercise::screen::draw_step(context, &self.lab, lesson, area, canvas, drawn);
        }
    }

    /// Returns the page as plain text, for a screen reader.
    pub(crate) fn aloud(&self) -> String {
        self.lab.exercise.as_deref().map_or_default(|lesson| lesson.page.plain())
    }
}
