//! The web build's replacement for the file system: it stores lesson progress and dropped lesson
//! files.

use std::cell::RefCell;

use faultlab::lab::Session;
use faultlab::lab::replay::Replay;
use faultlab::lessons::{LessonProgress, Progress};
use faultlab::tui::screen::builtin_entries;
use faultlab::tui::screen::startup_options::{
    EntryKind, Listed, Options, OwnLesson, Shared, Start,
};

/// The text that the share dialog shows in place of a file name, since the web build shares a run
/// by its URL.
const SHARE_LOCATION: &str = "the address of this page: copy it to share this run";

/// Global storage. It is global because the callbacks in `Options` are plain function pointers.
#[derive(Default)]
struct Storage {
    progress: Progress,
    /// Whether there is progress that the browser has not stored yet.
    is_new: bool,
    /// Current date in days since 1970.
    today: u32,
    lessons: Vec<OwnLesson>,
}

thread_local! {
    static SHELF: RefCell<Storage> = RefCell::default();
}

/// Returns the TUI options for the web build.
pub fn options() -> Options {
    Options {
        listing: || SHELF.with_borrow(listed),
        open,
        share,
        kept: |lesson| {
            let known = SHELF.with_borrow(|shelf| shelf.progress.lessons.get(lesson).cloned());
            Ok(known.unwrap_or_default())
        },
        keep: |lesson, of_it| {
            SHELF.with_borrow_mut(|shelf| keep(shelf, lesson, of_it));
            Ok(())
        },
        today: || SHELF.with_borrow(|shelf| shelf.today),
        read_own: |_| SHELF.with_borrow(|shelf| shelf.lessons.clone()),
        ..Options::default()
    }
}

fn listed(shelf: &Storage) -> Vec<Listed> {
    let driver = builtin_entries::course(&shelf.progress.lessons, shelf.today);
    driver.into_iter().chain(builtin_entries::scenarios()).collect()
}

fn open(room: EntryKind, name: &str) -> Result<Start, String> {
    builtin_entries::lesson(room, name).map_or_else(|| builtin_entries::named(name), Ok)
}

fn share(session: &Session) -> Result<Shared, String> {
    let token = Replay::of(session).to_token();
    Ok(Shared { token, file: Some(SHARE_LOCATION.to_owned()) })
}

fn keep(shelf: &mut Storage, lesson: &str, of_it: &LessonProgress) {
    shelf.progress.lessons.entry(lesson.to_owned()).or_default().go_on(of_it.clone());
    shelf.is_new = true;
}

/// Sets the current date in days since 1970.
pub fn set_today(today: u32) {
    SHELF.with_borrow_mut(|shelf| shelf.today = today);
}

/// Merges progress stored by the browser, possibly from another window. Fails if it is invalid.
pub fn take_in(kept: &str) -> Result<(), String> {
    let progress = Progress::read(kept).map_err(|damage| damage.to_string())?;
    SHELF.with_borrow_mut(|shelf| shelf.progress.merge(progress));
    Ok(())
}

/// Returns the serialised progress if it has changed since the last call.
pub fn to_keep() -> Option<String> {
    SHELF.with_borrow_mut(|shelf| std::mem::take(&mut shelf.is_new).then(|| shelf.progress.write()))
}

/// Adds a user's lesson, replacing any earlier one with the same name.
pub fn put_lesson(name: &str, text: String) {
    SHELF.with_borrow_mut(|shelf| {
        shelf.lessons.retain(|lesson| lesson.name != name);
        shelf.lessons.push(OwnLesson { name: name.to_owned(), text: Ok(text) });
    });
}
