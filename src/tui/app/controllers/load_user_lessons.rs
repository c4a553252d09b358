//! Loads the user's own lessons, and reloads them when their files change.

use crate::tui::app::controllers;
use crate::tui::app::state::State;
use crate::tui::home::user_lessons;
use crate::tui::home::user_lessons::UserLesson;
use crate::tui::screen_context::startup_options::HomeEntry;

/// Returns the home screen entries for the user's lessons.
pub(crate) fn listed(state: &State) -> impl Iterator<Item = HomeEntry> {
    state.user_lessons.iter().map(UserLesson::home_entry)
}

/// Finds a user's lesson by name.
pub(crate) fn find<'a>(state: &'a State, name: &str) -> Option<&'a UserLesson> {
    state.user_lessons.iter().find(|lesson| lesson.name() == name)
}

/// Reloads the user's lessons. Returns whether any changed.
pub fn read(state: &mut State) -> bool {
    let files = (state.options.read_user_lessons)(&state.options.lesson_paths);
    let has_changed = user_lessons::update(&mut state.user_lessons, files);
    if !has_changed {
        return false;
    }

    state.home.mark_outdated();
    controllers::drive_lesson::reload(state);
    true
}
