//! A learner for tests, whose progress outlasts each start of the program.
//!
//! `start` creates a `State` that saves its progress in `SAVED` instead of a file, and reads the
//! date from `TODAY`. A test can thus restart the program, or let days pass.

use std::cell::{Cell, RefCell};

use faultlab_course::lessons::{LessonProgress, Progress};
use itertools::Itertools;

use super::course_tests::screen_of;
use super::home_entries;
use crate::tui::app::tests::is_page_busy;
use crate::tui::input::Code;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::{State, app};

thread_local! {
    pub(super) static SAVED: RefCell<Progress> = RefCell::default();
    /// Days since the Unix epoch. The first value is 5 January 2027.
    pub(super) static TODAY: Cell<u32> = const { Cell::new(20_823) };
}

pub(super) fn saved(name: &str) -> LessonProgress {
    SAVED.with_borrow(|progress| progress.lessons.get(name).cloned().unwrap_or_default())
}

pub(super) fn start(start: StartScreen) -> State {
    let options = StartupOptions {
        list_home_entries: || {
            SAVED.with_borrow(|saved| builtin_content::course(&saved.lessons, TODAY.get()))
        },
        open: |kind, name| builtin_content::lesson(kind, name).ok_or_else(String::new),
        load_progress: |name| Ok(saved(name)),
        save_progress: |name, now| {
            SAVED.with_borrow_mut(|saved| {
                saved.lessons.entry(name.to_owned()).or_default().go_on(now.clone());
            });
            Ok(())
        },
        today: || TODAY.get(),
        ..StartupOptions::default()
    };
    let mut state = State::new(start, options);
    home_entries::list(&mut state);
    state
}

/// Presses each key, and waits for what it computes.
pub(super) fn press(state: &mut State, keys: &str) {
    for key in keys.chars() {
        let code = match key {
            '⏎' => Code::Enter,
            '⎋' => Code::Esc,
            '\t' => Code::Tab,
            '↑' => Code::Up,
            '↓' => Code::Down,
            '→' => Code::Right,
            _ => Code::Char(key),
        };
        app::input(state, code);
        while is_page_busy(state) {
            app::tick(state, 33_000, &mut || false);
        }
        if state.home().listed.is_none() {
            home_entries::list(state);
        }
    }
}

/// Returns the screen at 80x24.
pub(super) fn screen(state: &mut State) -> String {
    screen_of(state, (80, 24))
}

/// Fails unless the screen has these words, on one row or wrapped.
#[track_caller]
pub(super) fn assert_shows(state: &mut State, words: &str) {
    let screen = screen(state);
    let unwrapped = screen.split_whitespace().join(" ");
    assert!(unwrapped.contains(words), "no `{words}` in\n{screen}");
}
