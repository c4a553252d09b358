//! Tests that no key loses an unsaved run without a question, or the way back to a talk.

#![allow(clippy::unwrap_used)]

use faultlab::testing::app::open::{design, on_call};
use faultlab::testing::input::keymap::parse;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::{Shared, StartScreen, StartupOptions};
use faultlab::testing::{State, app};
use faultlab_lab::{Replay, RunCommand};
use faultlab_sim::Instant;
use faultlab_sim::rng::mix;

use crate::common::text;
use faultlab::testing::app::unsaved::Confirmation;
use faultlab::testing::lab::dialogs::share::Share;

fn open(link: &str) -> State {
    let share = |session: &_| Ok(Shared { token: Replay::of(session).to_token(), file: None });
    State::new(
        builtin_content::named(link).unwrap(),
        StartupOptions { share, ..StartupOptions::default() },
    )
}

/// Presses named keys. A word after a colon is typed into the palette.
fn press(state: &mut State, keys: &str) {
    for key in keys.split(' ') {
        if key.starts_with(':') {
            let typed = key.chars().map(|it| if it == '_' { ' ' } else { it });
            typed.for_each(|it| _ = app::input(state, faultlab::testing::input::Code::Char(it)));
        } else {
            app::input(state, parse(key).unwrap());
        }
        app::should_exit(state);
        text(state, 80, 24);
    }
}

fn manual_run() -> State {
    let mut state = open("raft");
    press(&mut state, "m ! W D D");
    state
}

fn commands(state: &State) -> Vec<(Instant, RunCommand)> {
    state.lab().map_or_default(|lab| lab.session().commands().to_vec())
}

fn asks(state: &State) -> bool {
    state.stack.top_is::<Confirmation>()
}

#[test]
#[ignore = "slow"]
fn each_way_to_discard_a_run_asks_every_time() {
    for keys in [
        "q",
        "r",
        "b",
        "P down enter",
        "d :another_seed enter 7 enter",
        "T 1 enter",
        "d :split-brain enter",
    ] {
        let mut state = manual_run();
        let made = commands(&state);
        press(&mut state, keys);
        assert!(text(&mut state, 80, 24).contains("isn't saved yet"), "{keys}");
        press(&mut state, "esc");
        assert!(commands(&state) == made && state.has_unsaved_run() && !state.quit, "{keys}");

        let mut state = manual_run();
        press(&mut state, &format!("{keys} s"));
        assert!(state.stack.top_is::<Share>(), "{keys}");
        press(&mut state, &format!("esc {}", keys.trim_start_matches("d ")));
        assert!(state.quit || commands(&state) != made, "{keys}");

        let mut state = manual_run();
        press(&mut state, &format!("{keys} enter"));
        assert!(state.quit || commands(&state) != made, "{keys}");
    }
}

#[test]
fn the_same_key_again_discards_the_run() {
    for keys in ["q q", "r r", "b b"] {
        let mut state = manual_run();
        press(&mut state, keys);
        // A restart stops the clock again, which is its only command.
        assert!(state.quit || commands(&state).len() == usize::from(keys == "r r"), "{keys}");
    }
}

#[test]
fn a_run_that_differs_from_the_saved_one_is_unsaved() {
    for (keys, is_unsaved) in [
        ("left", false),
        (", ,", false),
        (", , W", true),
        (", , W W", true),
        (", , .", true),
        (".", true),
        (", , W s esc d :switch_branch enter enter", true),
    ] {
        let mut state = manual_run();
        press(&mut state, &format!("s esc {keys} q"));
        assert_eq!((asks(&state), state.quit), (is_unsaved, !is_unsaved), "{keys}");
    }
}

#[test]
#[ignore = "slow"]
fn no_key_on_any_screen_closes_an_unsaved_run_unasked() {
    let keys: Vec<_> = "H H enter enter enter down down down right up esc t T P b r q 1 l i : tab"
        .split(' ')
        .collect();
    let mut questions = 0;
    for seed in 0..150 {
        let mut state = manual_run();
        let first = commands(&state)[..2].to_vec();
        let mut pressed = Vec::new();
        for step in 0..40 {
            pressed.push(keys[(mix(seed * 100 + step) % keys.len() as u64) as usize]);
            press(&mut state, pressed[pressed.len() - 1]);
            assert!(commands(&state).starts_with(&first) && !state.quit, "{pressed:?}");
            if asks(&state) {
                questions += 1;
                press(&mut state, "esc");
            }
        }
    }
    assert!(questions > 300, "{questions}");
}

#[test]
fn a_crashed_node_cannot_crash_after_a_message() {
    let mut state = open("two-phase-commit");
    press(&mut state, "m space W :crash_n1 enter");
    let made = commands(&state);
    press(&mut state, "X");
    assert!(text(&mut state, 80, 24).contains("receiver has crashed already"));
    assert_eq!(commands(&state), made);
}

#[test]
fn one_undo_takes_back_a_delivery_with_its_crash() {
    let mut state = open("two-phase-commit");
    press(&mut state, "m W X ,");
    assert!(!text(&mut state, 120, 36).contains("crash n1 after"));
}

#[test]
#[ignore = "slow"]
fn the_keys_of_a_talk_lead_back_from_every_screen() {
    let screens: [fn(&mut State); 5] = [
        |state| on_call::open(state, "4817".parse().ok(), None),
        |state| design::open(state, None),
        |state| state.open(StartScreen::Lesson("fault-error-failure".to_owned())),
        |state| state.open(StartScreen::Lesson("exam".to_owned())),
        State::open_first_run,
    ];
    for (index, leave) in screens.into_iter().enumerate() {
        for keys in ["f5", "r", "H f5", "? f5", ": f5", "pageup pagedown pagedown"] {
            let mut state = open("talk/blocking/2");
            let slide = text(&mut state, 100, 30);
            press(&mut state, "x H");
            leave(&mut state);
            press(&mut state, keys);
            assert_eq!(text(&mut state, 100, 30), slide, "{index}: {keys}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_run_that_replaces_another_after_a_question_inherits_its_tried_classes() {
    let mut state = open("raft");
    press(&mut state, "g 2 enter 1 t enter");
    assert!(asks(&state));
    press(&mut state, "enter T");
    assert!(text(&mut state, 80, 24).contains("injected 1 of 9"));
}
