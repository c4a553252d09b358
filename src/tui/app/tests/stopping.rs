//! Work that the user stops leaves no trace, and kept layouts show what fresh ones would.

use std::sync::atomic::{AtomicUsize, Ordering};

use faultlab_course::lessons::TASKS;
use faultlab_course::lessons::meter::Meter;
use faultlab_lessons::LESSONS;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::course::LessonScreen;
use crate::tui::help::Help;
use crate::tui::input::Code;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::{State, app};

fn open(start: StartScreen, options: StartupOptions) -> (State, Meter) {
    let mut state = State::new(StartScreen::Home, options);
    let meter = state.meter.get_or_insert_default().clone();
    state.open(start);
    (state, meter)
}

/// Draws the screen without its toast.
fn screen(state: &mut State) -> Buffer {
    state.toast = None;
    let mut buf = Buffer::empty(Rect::new(0, 0, state.size.0, state.size.1));
    app::draw::draw(state, buf.area, &mut buf);
    buf
}

/// Presses a key whose work is stopped at its first chance. Returns whether it had any.
fn press_and_stop(state: &mut State, meter: &Meter, key: Code) -> bool {
    meter.ask_to_stop();
    app::input(state, key);
    let has_stopped = meter.has_stopped();
    meter.reset();
    has_stopped
}

#[test]
#[ignore = "slow"]
fn a_stopped_key_changes_neither_a_lesson_nor_its_progress() {
    static SAVES: AtomicUsize = AtomicUsize::new(0);
    let save_progress = |_: &str, _: &_| {
        SAVES.fetch_add(1, Ordering::Relaxed);
        Ok(())
    };
    let options =
        StartupOptions { save_progress, reduced_motion: true, ..StartupOptions::default() };
    let start = || StartScreen::Lesson(LESSONS[0].0.to_owned());
    let (mut stopped, meter) = open(start(), options);
    let (mut undisturbed, _) =
        open(start(), StartupOptions { reduced_motion: true, ..StartupOptions::default() });
    let mut stops = 0;
    while stopped.stack.get::<LessonScreen>().is_some_and(|lesson| !lesson.player.is_over) {
        for key in [Code::Char('2'), Code::Char('x'), Code::Enter] {
            let before = screen(&mut stopped);
            let saves = SAVES.load(Ordering::Relaxed);
            if press_and_stop(&mut stopped, &meter, key) {
                stops += 1;
                assert_eq!(screen(&mut stopped), before);
                assert_eq!(SAVES.load(Ordering::Relaxed), saves);
                app::input(&mut stopped, key);
            }
            app::input(&mut undisturbed, key);
            for state in [&mut stopped, &mut undisturbed] {
                app::tick(state, 0, &mut || false);
            }
            assert_eq!(screen(&mut stopped), screen(&mut undisturbed));
        }
    }
    assert!(stops >= 5, "{stops}");
}

#[test]
fn a_lesson_or_a_task_does_not_open_if_that_is_stopped() {
    for name in [LESSONS[0].0, TASKS[0]] {
        let (mut state, meter) = open(StartScreen::Home, StartupOptions::default());
        let home = screen(&mut state);
        meter.ask_to_stop();
        state.open(StartScreen::Lesson(name.to_owned()));
        assert_eq!(screen(&mut state), home, "{name}");
    }
}

#[test]
fn a_stopped_search_for_a_milestone_leaves_the_run_in_place() {
    let start = builtin_content::named("majority-crash").expect("it comes with the program");
    let (mut state, meter) = open(start, StartupOptions::default());
    let before = screen(&mut state);
    assert!(press_and_stop(&mut state, &meter, Code::Char(']')));
    assert_eq!(screen(&mut state), before);

    app::input(&mut state, Code::Char(']'));
    assert_ne!(screen(&mut state), before);
    assert!(!meter.is_stoppable(), "the result is final");
}

#[test]
#[ignore = "slow"]
fn a_stopped_key_leaves_a_talk_on_its_slide() {
    let start = || builtin_content::open_talk("blocking").expect("it comes with the program");
    let options = || StartupOptions { reduced_motion: true, ..StartupOptions::default() };
    let (mut stopped, meter) = open(start(), options());
    let (mut undisturbed, _) = open(start(), options());
    let mut stops = 0;
    for _ in 0..8 {
        let before = screen(&mut stopped);
        if press_and_stop(&mut stopped, &meter, Code::PageDown) {
            stops += 1;
            assert_eq!(screen(&mut stopped), before);
            app::input(&mut stopped, Code::PageDown);
        }
        app::input(&mut undisturbed, Code::PageDown);
        assert_eq!(screen(&mut stopped), screen(&mut undisturbed));
    }
    assert!(stops >= 2, "{stops}");
}

#[test]
#[ignore = "slow"]
fn the_help_follows_a_run_that_changes_behind_it() {
    let start = builtin_content::named("majority-crash").expect("it comes with the program");
    let (mut state, _) = open(start, StartupOptions::default());
    app::input(&mut state, Code::Char('?'));
    let first = screen(&mut state);
    for _ in 0..60 {
        app::tick(&mut state, 500_000, &mut || false);
        let kept = screen(&mut state);
        let help = std::mem::take(state.stack.get_mut::<Help>().expect("it is open"));
        assert!(help.layout.is_some());
        assert_eq!(kept, screen(&mut state));
        *state.stack.get_mut().expect("it is open") = help;
    }
    assert_ne!(screen(&mut state), first);
}
