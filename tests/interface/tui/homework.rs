//! Tests of the built-in homework, played with keys as a student plays it.

#![allow(clippy::unwrap_used)]

use faultlab::testing::input::keymap::parse;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::{Shared, StartupOptions};
use faultlab::testing::views::view_inputs::Selection;
use faultlab::testing::{State, app};
use faultlab_course::talks;
use faultlab_course::talks::homework_grading::mark;
use faultlab_lab::Replay;
use faultlab_sim::{Address, Span};
use faultlab_support::share;
use itertools::Itertools;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::common::text;
use faultlab::testing::lab::dialogs::share::Share;

const READ_INDEX_OFF: &str = "M down down enter esc";
const FSYNC_OFF: &str = "M down down down down enter esc";

fn wait(state: &mut State, millis: u64) {
    let lab = state.lab_mut().unwrap();
    lab.simulate_to(lab.session().clock() + Span::millis(millis), u64::MAX);
    lab.refresh();
}

/// Presses each group of keys after a pause, and then lets the run settle. `n2` selects that node.
fn play(talk: &str, groups: &[&str], mut pause_ms: impl FnMut() -> u64) -> State {
    let start = builtin_content::named(&format!("homework/{talk}")).unwrap();
    let mut state = State::new(start, StartupOptions::default());
    for keys in groups {
        wait(&mut state, pause_ms());
        for key in keys.split(' ') {
            match key.strip_prefix('n') {
                Some(node) => state
                    .lab_mut()
                    .unwrap()
                    .select(Selection::Member(Address::Node(node.parse().unwrap()))),
                None => _ = app::input(&mut state, parse(key).unwrap()),
            }
        }
    }
    wait(&mut state, 4_000);
    state
}

/// Returns why `grade` would fail the run.
fn lacks(talk: &str, state: &State) -> Option<String> {
    let homework = talks::find(talk).unwrap().unwrap().homework;
    mark(&Replay::of(state.lab().unwrap().session()), &homework.unwrap()).unwrap().failure_reason
}

fn words(state: &mut State) -> String {
    text(state, 100, 30).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Plays with 24 timings, from the shortest pauses allowed up to some of three seconds.
fn assert_always_solves(talk: &str, groups: &[&str], least_ms: u64) {
    let mut failed = Vec::new();
    for seed in 0..24 {
        let longest = if seed == 0 { 0 } else { [5, 50, 500, 3_000][seed as usize % 4] };
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut state = play(talk, groups, || least_ms + random.random_range(0..=longest));
        let reason = lacks(talk, &state);
        assert_eq!(words(&mut state).contains("✓ SOLVED"), reason.is_none(), "timing {seed}");
        failed.extend(reason.map(|it| (seed, it)));
    }
    assert_eq!(failed, [], "{groups:?}");
}

#[test]
#[ignore = "slow"]
fn a_stale_read_needs_no_timing_and_no_order() {
    assert_always_solves("silence", &[READ_INDEX_OFF, "8 c"], 0);
    assert_always_solves("silence", &["8 c", READ_INDEX_OFF], 0);
}

#[test]
#[ignore = "slow"]
fn a_lost_write_needs_no_timing() {
    for wiped in [
        ["n1 8 c", "n2 8 c", "n1 2 w", "n2 2 w", "n3 2 w", "0 0"],
        ["n3 8 c", "n2 8 c", "n3 2 w", "n1 2 w", "n2 2 w", "0 0"],
    ] {
        assert_always_solves("assumptions", &wiped, 0);
    }
    // This answer has to wait for a write that is acknowledged without an fsync.
    assert_always_solves("assumptions", &[FSYNC_OFF, "7 r", "0 0"], 150);
}

#[test]
#[ignore = "slow"]
fn a_near_miss_says_what_is_missing_in_the_lab_and_in_the_grades() {
    for (talk, groups, missing) in [
        ("silence", &[READ_INDEX_OFF][..], "No node has gone on leading"),
        ("silence", &["8 c"], "it checks with a quorum"),
        ("silence", &["8 c", "0 0", READ_INDEX_OFF], "and now there is none"),
        ("assumptions", &[FSYNC_OFF], "No node has crashed"),
        ("assumptions", &["7 r", "0 0"], "some node still had a copy"),
        ("assumptions", &["2 w"], "some node still had a copy"),
    ] {
        let mut state = play(talk, groups, || 1_500);
        // A notice about the latest key has the row for a while.
        (0..300).for_each(|_| app::tick(&mut state, 0, &mut || true));
        assert!(words(&mut state).contains(missing), "{groups:?}: {}", words(&mut state));
        assert!(lacks(talk, &state).unwrap().contains(missing), "{groups:?}");
    }
}

#[test]
fn another_protocol_gets_no_hint_about_raft() {
    let mut homework = talks::find("assumptions").unwrap().unwrap().homework.unwrap();
    "quorum-store-steady".clone_into(&mut homework.scenario);
    let mut state =
        State::new(builtin_content::named(&homework.scenario).unwrap(), StartupOptions::default());
    wait(&mut state, 700);
    app::input(&mut state, parse("1").unwrap());
    let replay = Replay::of(state.lab().unwrap().session());
    let reason = mark(&replay, &homework).unwrap().failure_reason.unwrap();
    assert!(!reason.contains("acknowledged") && !reason.contains("leader"), "{reason}");
}

fn press(state: &mut State, keys: &str) {
    for key in keys.split(' ') {
        app::input(state, parse(key).unwrap());
    }
}

/// Returns whether the top row says SOLVED, unless the screen shows no homework.
fn top_row(state: &mut State) -> Option<bool> {
    let words = words(state);
    let is_solved = words.starts_with("✓ SOLVED");
    (is_solved || words.starts_with("NOT SOLVED")).then_some(is_solved)
}

/// Presses `s`, and returns the token that it shows.
fn hand_in(state: &mut State) -> Option<String> {
    press(state, "s");
    let shared = &state.stack.get::<Share>()?.shared;
    let token = shared.token.clone();
    press(state, "esc");
    Some(token)
}

#[test]
#[ignore = "slow"]
fn the_top_row_agrees_with_grade_after_any_keys() {
    const KEYS: [&str; 24] = [
        "1",
        "8 c",
        "6 o",
        "4 w",
        "2 w",
        "7 r",
        "0",
        "right",
        "space",
        "enter",
        "esc",
        "y",
        "w",
        "w enter",
        "f",
        ": b r a n c h e s enter enter",
        "= enter",
        "backspace",
        "backspace",
        "x",
        "r y",
        ",",
        "[",
        READ_INDEX_OFF,
    ];
    let solutions = [
        ("silence", &[READ_INDEX_OFF, "8 c"][..]),
        ("assumptions", &[FSYNC_OFF, "7 r", "0 0"]),
        ("taxonomy", &["4 w"]),
    ];
    // How often each answer was compared: in all, after a rewind, and with several branches.
    let mut compared = [[0; 3]; 2];
    for seed in share(0..48) {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let (talk, solution) = solutions[seed as usize % 3];
        let mut state = play(talk, solution, || 150);
        let mut history = Vec::new();
        for _ in 0..12 {
            let session = state.lab().unwrap().session();
            let millis = random.random_range(0..=session.frontier().at.0 / 1_000);
            let rewind = format!("g {} m s enter", millis.to_string().chars().join(" "));
            let keys =
                if random.random_bool(0.3) { &rewind } else { *KEYS.choose(&mut random).unwrap() };
            press(&mut state, keys);
            history.push(keys.to_owned());
            for _ in 0..random.random_range(0..8) {
                // Let a frame do a few slices of work.
                let mut slices = 0..3;
                app::tick(&mut state, 40_000, &mut || slices.next().is_none());
            }

            let Some(is_solved) = top_row(&mut state) else { continue };
            let Some(token) = hand_in(&mut state) else { continue };
            let replay = Replay::from_token(&token).unwrap();
            let marked = mark(&replay, replay.homework.as_ref().unwrap()).unwrap();
            let context = format!("seed {seed}, {history:?}: {marked:?}");
            assert_eq!(
                (marked.failure_reason.is_none(), marked.has_changed),
                (is_solved, false),
                "{context}"
            );
            let start = builtin_content::named(&token).unwrap();
            let mut reopened = State::new(start, StartupOptions::default());
            assert_eq!(top_row(&mut reopened), Some(is_solved), "{context}");

            let session = state.lab().unwrap().session();
            let cases = [true, session.in_past(), !session.branches().is_empty()];
            for (count, applies) in compared[usize::from(is_solved)].iter_mut().zip(cases) {
                *count += u32::from(applies);
            }
        }
    }
    assert!(compared.as_flattened().iter().all(|count| *count > 0), "{compared:?}");
}

#[test]
#[ignore = "slow"]
fn an_action_that_is_taken_back_does_not_count() {
    let mut state = play("silence", &[READ_INDEX_OFF, "8 c"], || 150);
    for (keys, is_solved) in [("1", false), ("backspace", true), ("g 6 0 0 m s enter", false)] {
        press(&mut state, keys);
        assert_eq!(top_row(&mut state), Some(is_solved), "{keys}");
        assert_eq!(lacks("silence", &state).is_none(), is_solved, "{keys}");
    }
}

#[test]
#[ignore = "slow"]
fn a_run_is_unsaved_again_once_it_solves_the_homework() {
    let start = builtin_content::named("homework/silence").unwrap();
    let share = |_: &_| Ok(Shared { token: String::new(), file: None });
    let mut state = State::new(start, StartupOptions { share, ..StartupOptions::default() });
    press(&mut state, &format!("{READ_INDEX_OFF} 8 c s esc"));
    assert_eq!(state.unsaved_homework(), []);
    wait(&mut state, 4_000);
    assert_eq!(state.unsaved_homework().len(), 1);
    press(&mut state, "s esc");
    assert_eq!(state.unsaved_homework(), []);
}
