//! Loads the user's own lessons, and reloads them when their files change.

use crate::tui::home::user_lessons::{self, UserLesson};
use crate::tui::screen::State;
use crate::tui::screen::startup_options::HomeEntry;

/// Returns the home screen entries for the user's lessons.
pub(crate) fn listed(state: &State) -> impl Iterator<Item = HomeEntry> {
    state.home().user_lessons.iter().map(UserLesson::home_entry)
}

/// Finds a user's lesson by name.
pub(crate) fn find<'a>(state: &'a State, name: &str) -> Option<&'a UserLesson> {
    state.home().user_lessons.iter().find(|lesson| lesson.name() == name)
}

/// Reloads the user's lessons. Returns whether any changed.
pub fn read(state: &mut State) -> bool {
    let files = (state.options.read_user_lessons)(&state.options.lesson_paths);
    let has_changed = user_lessons::update(&mut state.home_mut().user_lessons, files);
    if !has_changed {
        return false;
    }

    state.home_mut().mark_outdated();
    super::lessons::reload(state);
    true
}
