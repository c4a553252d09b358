//! The user's own lessons, reloaded while the UI is open so that an author sees edits immediately.
//!
//! If a file becomes invalid or unreadable, its last valid version stays loaded and the error is
//! shown.

#[doc(hidden)]
pub use crate::compat::types::tui_home_user_lessons::*;
use crate::lab::Report;
use crate::lessons::{Lesson, read_lesson};
use crate::tui::screen_context::startup_options::{EntryKind, HomeEntry, OwnLesson};

/// A lesson loaded from one of the user's files.
#[derive(Clone, Debug)]
pub struct UserLesson {
    file: OwnLesson,
    /// The last version that loaded without errors.
    pub lesson: Option<Lesson>,
    /// The file's current error, as a one-line message.
    pub wrong: Option<String>,
}

impl UserLesson {
    fn read(file: OwnLesson, before: Option<Lesson>) -> UserLesson {
        let read = match &file.text {
            Ok(text) => read_lesson(&file.name, text).map_err(|report| in_a_line(&report)),
            Err(why) => Err(why.clone()),
        };
        let (lesson, wrong) = match read {
            Ok(lesson) => (Some(lesson), None),
            Err(wrong) => (before, Some(wrong)),
        };
        UserLesson { file, lesson, wrong }
    }

    /// Returns the name used to open the lesson and to save its progress.
    pub fn name(&self) -> &str {
        &self.file.name
    }

    pub(crate) fn home_entry(&self) -> HomeEntry {
        let title = self.lesson.as_ref().map(|lesson| lesson.title.clone());
        let line = self.wrong.clone().or(title).unwrap_or_default();
        HomeEntry { room: EntryKind::Lesson, name: self.name().to_owned(), protocol: "", line }
    }
}

/// Formats a file error and its position as one line.
pub fn in_a_line(report: &Report) -> String {
    let Report { line, column, message, expected, .. } = report;
    format!("line {line}, column {column}: {message}; expected {expected}")
}

/// Updates `own` to match `files`, and returns whether anything changed.
pub(crate) fn update(own: &mut Vec<UserLesson>, files: Vec<OwnLesson>) -> bool {
    if files.iter().eq(own.iter().map(|own| &own.file)) {
        return false;
    }
    let mut before = std::mem::take(own);
    let again = |file: OwnLesson| {
        let known = before.iter().position(|own| own.name() == file.name);
        match known.map(|place| before.swap_remove(place)) {
            Some(known) if known.file == file => known,
            known => UserLesson::read(file, known.and_then(|known| known.lesson)),
        }
    };
    *own = files.into_iter().map(again).collect();
    true
}
