//! The screen in front. `State::front` decides which that is, and all other code matches on it.

use crate::tui::incident;
use crate::tui::input::command::Scope;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::screen_context::screen::{Commands, Screen};
use crate::tui::talk::presenter::Presenter;

/// What fills the screen. The help, the search, the glossary or a prompt may lie over it.
#[derive(Clone, Copy)]
pub(crate) enum Front<'a> {
    Home,
    /// The failure classes, a table, or the run's mechanisms.
    Board(&'a dyn Commands),
    /// The top of the stack: a lesson, an on-call case, a design or a menu.
    Screen(&'a dyn Screen),
    Explanation(&'a Lab),
    /// An exercise, a review, the exam, or a lesson of an older format.
    Exercise(&'a Lab, &'a LessonController),
    /// A step of a talk, until the speaker experiments with its run.
    Slide(&'a Lab, &'a Presenter),
    Manual(&'a Lab),
    Incident(&'a Lab),
    Lab(&'a Lab),
}

impl<'a> Front<'a> {
    /// Returns the screen of a run that nothing covers.
    pub fn of_run(lab: &'a Lab, talk: Option<&'a Presenter>) -> Front<'a> {
        match (lab.leading_exercise(), talk) {
            (Some(lesson), _) => Front::Exercise(lab, lesson),
            (_, Some(talk)) if talk.has_put(lab) => Front::Slide(lab, talk),
            _ if lab.is_in_manual_mode() && !lab.details && !lab.is_comparing() => {
                Front::Manual(lab)
            }
            _ if incident::is_shown(lab) => Front::Incident(lab),
            _ => Front::Lab(lab),
        }
    }

    pub fn scope(self) -> Scope {
        match self {
            Front::Board(board) => board.scope(),
            Front::Screen(screen) => screen.scope(),
            Front::Manual(_) => Scope::Manual,
            _ => Scope::Lab,
        }
    }
}
