//! The user's own lessons, reloaded while the UI is open so that an author sees edits immediately.
//!
//! If a file becomes invalid or unreadable, its last valid version stays loaded and the error is
//! shown.

use faultlab_course::lessons::{LessonFile, read_lesson};
use faultlab_lab::Report;

use crate::tui::screen::startup_options::{EntryKind, HomeEntry, UserLessonFile};

/// A lesson loaded from one of the user's files.
#[derive(Clone, Debug)]
pub(crate) struct UserLesson {
    file: UserLessonFile,
    /// The last version that loaded without errors.
    pub lesson: Option<LessonFile>,
    /// The file's current error, as a one-line message.
    pub error: Option<String>,
}

impl UserLesson {
    /// Parses a file. If that fails, the lesson stays at its `last_valid` version.
    fn read(file: UserLessonFile, last_valid: Option<LessonFile>) -> UserLesson {
        let parsed = match &file.text {
            Ok(text) => read_lesson(&file.name, text).map_err(|report| in_a_line(&report)),
            Err(read_error) => Err(read_error.clone()),
        };
        match parsed {
            Ok(lesson) => UserLesson { file, lesson: Some(lesson), error: None },
            Err(error) => UserLesson { file, lesson: last_valid, error: Some(error) },
        }
    }

    /// Returns the name used to open the lesson and to save its progress.
    pub(crate) fn name(&self) -> &str {
        &self.file.name
    }

    /// Returns the lesson's entry, which shows the file's error or else the lesson's title.
    pub(crate) fn home_entry(&self) -> HomeEntry {
        let title = self.lesson.as_ref().map(|lesson| lesson.title().to_owned());
        let description = self.error.clone().or(title).unwrap_or_default();
        HomeEntry {
            kind: EntryKind::Lesson,
            name: self.name().to_owned(),
            protocol: None,
            status: None,
            description,
        }
    }
}

/// Formats a file error and its position as one line.
pub(crate) fn in_a_line(report: &Report) -> String {
    let Report { line, column, message, expected, .. } = report;
    format!("line {line}, column {column}: {message}; expected {expected}")
}

/// Updates `lessons` to match `files`, and returns whether anything changed.
pub(crate) fn update(lessons: &mut Vec<UserLesson>, files: Vec<UserLessonFile>) -> bool {
    if files.iter().eq(lessons.iter().map(|lesson| &lesson.file)) {
        return false;
    }

    let mut old_lessons = std::mem::take(lessons);
    for file in files {
        let Some(index) = old_lessons.iter().position(|old| old.name() == file.name) else {
            lessons.push(UserLesson::read(file, None));
            continue;
        };
        let old = old_lessons.swap_remove(index);
        if old.file == file {
            lessons.push(old);
        } else {
            lessons.push(UserLesson::read(file, old.lesson));
        }
    }
    true
}
