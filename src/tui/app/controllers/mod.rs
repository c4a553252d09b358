//! Connects the screens to the application state.
//!
//! A screen reads a `Context` and changes only its own state. The functions here pass input to it
//! and carry out what it asks for, such as opening a run or showing a message.

pub(crate) mod common_keys;
#[cfg(test)]
mod course_tests;
pub mod design;
pub mod drive_lesson;
#[cfg(test)]
mod ending_tests;
#[cfg(test)]
mod evidence_tests;
pub(super) mod exam;
pub(super) mod explanation_jumps;
pub(crate) mod help_text;
#[cfg(test)]
mod learner;
pub mod load_user_lessons;
pub(crate) mod manual;
pub mod navigate_talk;
pub mod on_call;
pub(crate) mod open_explanation;
pub(crate) mod open_full_screen_pages;
pub mod open_home_selection;
pub(crate) mod palette_keys;
#[cfg(test)]
mod path_tests;
mod pending_request;
pub(crate) mod prompt_keys;
pub(crate) mod run_spaced_review;
pub(super) mod short_path;
#[cfg(test)]
mod short_path_tests;
pub(crate) mod talk_experiments;
pub(crate) mod talk_keys;
pub(crate) mod talk_votes;
pub(super) mod try_fix;
pub(crate) mod what_if;

use crate::tui::app::state::State;
use crate::tui::lab::exercise_controller::ExerciseController;

/// Returns the exercise of the run that is on the screen.
fn shown_exercise(state: &State) -> Option<&ExerciseController> {
    state.shown_lab_ref()?.exercise.as_deref()
}

fn shown_exercise_mut(state: &mut State) -> Option<&mut ExerciseController> {
    state.shown_lab()?.exercise.as_deref_mut()
}
