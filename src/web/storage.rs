//! The web build's replacement for the file system: it stores lesson progress and dropped lesson
//! files.

use std::cell::RefCell;

use faultlab_course::lessons::{LessonProgress, Progress};
use faultlab_lab::Session;
use faultlab_lab::replay::Replay;

use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::{
    EntryKind, HomeEntry, Shared, StartScreen, StartupOptions, UserLessonFile,
};

/// The text that the share dialog shows in place of a file name, since the web build shares a run
/// by its URL.
const SHARE_LOCATION: &str = "the address of this page: copy it to share this run";

/// The web build's saved data, such as lesson progress. It is kept in a global, because the
/// callbacks in `StartupOptions` are plain function pointers and cannot capture state.
#[derive(Default)]
struct Storage {
    progress: Progress,
    /// Whether there is progress that the browser has not stored yet.
    is_dirty: bool,
    /// Current date in days since 1970.
    today: u32,
    lessons: Vec<UserLessonFile>,
}

thread_local! {
    static STORAGE: RefCell<Storage> = RefCell::default();
}

/// Returns the TUI options for the web build.
pub(crate) fn options() -> StartupOptions {
    StartupOptions {
        list_home_entries: || STORAGE.with_borrow(listed),
        open,
        share,
        load_progress: |lesson| {
            let known =
                STORAGE.with_borrow(|storage| storage.progress.lessons.get(lesson).cloned());
            Ok(known.unwrap_or_default())
        },
        save_progress: |lesson, progress| {
            STORAGE.with_borrow_mut(|storage| save_progress(storage, lesson, progress));
            Ok(())
        },
        today: || STORAGE.with_borrow(|storage| storage.today),
        read_user_lessons: |_| STORAGE.with_borrow(|storage| storage.lessons.clone()),
        ..StartupOptions::default()
    }
}

fn listed(storage: &Storage) -> Vec<HomeEntry> {
    let lessons = builtin_content::course(&storage.progress.lessons, storage.today);
    lessons.into_iter().chain(builtin_content::scenarios()).collect()
}

fn open(kind: EntryKind, name: &str) -> Result<StartScreen, String> {
    builtin_content::lesson(kind, name).map_or_else(|| builtin_content::named(name), Ok)
}

#[expect(clippy::unnecessary_wraps, reason = "the UI takes a function that can fail")]
fn share(session: &Session) -> Result<Shared, String> {
    let token = Replay::of(session).to_token();
    Ok(Shared { token, file: Some(SHARE_LOCATION.to_owned()) })
}

fn save_progress(storage: &mut Storage, lesson: &str, progress: &LessonProgress) {
    storage.progress.lessons.entry(lesson.to_owned()).or_default().go_on(progress.clone());
    storage.is_dirty = true;
}

/// Sets the current date in days since 1970.
pub(crate) fn set_today(today: u32) {
    STORAGE.with_borrow_mut(|storage| storage.today = today);
}

/// Merges progress stored by the browser, possibly from another window. Fails if it is invalid.
pub(crate) fn merge_progress(kept: &str) -> Result<(), String> {
    let progress = Progress::read(kept).map_err(|damage| damage.to_string())?;
    STORAGE.with_borrow_mut(|storage| storage.progress.merge(progress));
    Ok(())
}

pub(crate) fn progress() -> String {
    STORAGE.with_borrow(|storage| storage.progress.write())
}

/// Returns the serialised progress if it has changed since the last call.
pub(crate) fn take_unsaved_progress() -> Option<String> {
    STORAGE.with_borrow_mut(|storage| {
        std::mem::take(&mut storage.is_dirty).then(|| storage.progress.write())
    })
}

/// Adds a user's lesson, replacing any earlier one with the same name.
pub(crate) fn put_lesson(name: &str, text: String) {
    STORAGE.with_borrow_mut(|storage| {
        storage.lessons.retain(|lesson| lesson.name != name);
        storage.lessons.push(UserLessonFile { name: name.to_owned(), text: Ok(text) });
    });
}
