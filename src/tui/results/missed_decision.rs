//! A design decision that was missed in the exam: its picture, the choices and the feedback.

use ratatui::layout::Rect;

use crate::lessons::EXAM;
use crate::lessons::page_content::Block;
use crate::lessons::tutor::marked_exam::MarkedQuestion;
use crate::tui::exercise;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;

#[derive(Debug)]
pub(super) struct MissedDecision {
    lab: Box<Lab>,
}

impl MissedDecision {
    pub fn new(question: MarkedQuestion) -> MissedDecision {
        let MarkedQuestion { tutor, session, mut feedback } = question;
        // The feedback needs the rows of the sentences that led up to the question.
        if let Some(Block::Question(text)) = feedback.first_mut()
            && let Some((_, last)) = text.rsplit_once(". ")
        {
            *text = last.to_owned();
        }
        let mut lab = Box::new(Lab::new(session, EXAM.to_owned()));
        lab.guide = Some(Box::new(LessonController::new(EXAM.to_owned(), tutor)));
        lab.reset_view();
        if let Some(lesson) = lab.exercise_mut() {
            lesson.page.blocks = feedback;
            // The first step would begin with the subtitle of the whole exam.
            lesson.page.beat = 0;
        }
        MissedDecision { lab }
    }

    pub fn draw(&self, context: &Context<'_>, area: Rect, canvas: &mut Canvas<'_>) {
        if let Some(lesson) = &self.lab.guide {
            let drawn = &mut Drawn::default();
            exercise::screen::draw_step(context, &self.lab, lesson, area, canvas, drawn);
        }
    }

    pub fn aloud(&self) -> String {
        self.lab.exercise().map(|lesson| lesson.page.plain()).unwrap_or_default()
    }
}
