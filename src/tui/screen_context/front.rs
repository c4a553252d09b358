//! The screen in front. `State::front` decides which that is, and all other code matches on it.

use crate::tui::incident;
use crate::tui::input::command::Scope;
use crate::tui::lab::Lab;
use crate::tui::lab::exercise_controller::ExerciseController;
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
    /// The explanation of a run's failure, which `w` opens.
    Explanation(&'a Lab),
    /// An exercise, a review or the exam.
    Exercise(&'a Lab, &'a ExerciseController),
    /// A step of a talk, until the speaker experiments with its run.
    Slide(&'a Lab, &'a Presenter),
    /// A run whose clock is stopped, so that the user decides what happens to each message.
    Manual(&'a Lab),
    /// The replay of a real outage.
    Incident(&'a Lab),
    /// An ordinary run.
    Lab(&'a Lab),
}

impl<'a> Front<'a> {
    /// Returns the screen of a run that nothing covers.
    pub(crate) fn of_run(lab: &'a Lab, presenter: Option<&'a Presenter>) -> Front<'a> {
        if let Some(exercise) = lab.controlling_exercise() {
            return Front::Exercise(lab, exercise);
        }
        // Show the slide for as long as the run is in the state that the talk prescribes.
        if let Some(presenter) = presenter
            && presenter.is_on_script(lab)
        {
            return Front::Slide(lab, presenter);
        }

        // The detail panes and a side-by-side comparison use the ordinary screen even in manual
        // mode.
        if lab.is_in_manual_mode() && !lab.panes.are_shown && !lab.is_comparing() {
            Front::Manual(lab)
        } else if incident::is_shown(lab) {
            Front::Incident(lab)
        } else {
            Front::Lab(lab)
        }
    }

    /// Returns the scope in which the keymap looks up this screen's keys.
    pub(crate) fn scope(self) -> Scope {
        match self {
            Front::Board(board) => board.scope(),
            Front::Screen(screen) => screen.scope(),
            Front::Manual(_) => Scope::Manual,
            _ => Scope::Lab,
        }
    }
}
