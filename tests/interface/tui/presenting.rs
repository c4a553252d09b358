//! Tests of presenting a talk: presentation remotes, audience votes, key bindings and the notes
//! window.

#![allow(clippy::unwrap_used)]

use faultlab::testing::State;
use faultlab::testing::app::{self};
use faultlab::testing::input::Event;
use faultlab::testing::input::keymap::{Keymap, parse};
use faultlab::testing::screen::buttons::{self, Button};
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions, TalkStart};
use faultlab::testing::talk::presenter::Presenter;
use faultlab_course::talks::{Phase, TalkPosition, Votes};
use faultlab_sim::ProcessState;

use crate::common::{FORMER_TALKS, former_talk, text};
use faultlab::testing::talk::navigate;

/// The position of the first audience question in the built-in talk `silence`.
const QUESTION: TalkPosition = TalkPosition::slide_start(1);

fn open(name: &str, stop: TalkPosition, keys: &str) -> State {
    let mut show = TalkStart::new(name.to_owned(), former_talk(name));
    show.stop = stop;
    let keys = Some(("keys.ron".to_owned(), keys.to_owned()));
    State::new(
        StartScreen::Talk(Box::new(show)),
        StartupOptions { keys, ..StartupOptions::default() },
    )
}

fn press(state: &mut State, keys: &str) {
    for key in keys.split(' ') {
        app::input(state, parse(key).unwrap());
    }
}

fn show(state: &State) -> &Presenter {
    state.presenter().unwrap()
}

fn screen(state: &mut State) -> String {
    text(state, 80, 24)
}

fn votes(state: &State) -> Votes {
    show(state).progress().votes.remove("stop").unwrap_or_default()
}

#[test]
#[ignore = "slow"]
fn remote_buttons_blank_the_screen_and_never_leave_the_talk() {
    for name in FORMER_TALKS {
        let mut state = open(name, TalkPosition::TITLE, "");
        for stop in former_talk(name).stops().take(4) {
            navigate::jump_to(&mut state, stop);
            let before = screen(&mut state);
            for (blanks, restores) in [(".", "."), ("b", "b"), (".", "esc"), ("b", "right")] {
                press(&mut state, blanks);
                assert_eq!(screen(&mut state).trim(), "", "{name}: {blanks}");
                press(&mut state, restores);
                assert_eq!(screen(&mut state), before, "{name}: {restores}");
            }
            for key in ["f5", "esc", "shift-f5", "esc", "esc", "esc"] {
                press(&mut state, key);
                assert_eq!(screen(&mut state), before, "{name}: {key}");
            }
        }
    }
}

#[test]
fn arrows_move_through_the_talk() {
    for (on, back) in [("right", "left"), ("down", "up"), ("pagedown", "pageup")] {
        let mut state = open("silence", TalkPosition::slide_end(0), "");
        press(&mut state, on);
        assert_eq!(show(&state).stop, QUESTION);
        press(&mut state, back);
        assert_eq!(show(&state).stop, TalkPosition::slide_end(0));
    }
}

#[test]
fn an_experiment_has_the_keys_of_the_lab_and_ends_at_the_same_step() {
    for ends in ["r", "f5", "esc esc esc esc"] {
        let mut state = open("silence", TalkPosition::slide_end(0), "");
        let before = screen(&mut state);
        press(&mut state, "x right . 1");
        assert!(screen(&mut state).contains("experiment"));
        press(&mut state, ends);
        assert_eq!((state.stack.is_home(), screen(&mut state)), (false, before), "{ends}");
    }
}

#[test]
#[ignore = "slow"]
fn answering_never_injects_a_fault() {
    for keys in ["1", "2 2", "3 enter", "8 8", "0", "a", "c", "d", "A", "B", "C", "é é"] {
        let mut state = open("silence", QUESTION, r#"{ "crash-stop": ["1", "d"] }"#);
        press(&mut state, keys);
        let shown = screen(&mut state);
        assert!(shown.contains("A  All of them") && shown.contains("C  The one"), "{shown}");
        assert!(state.lab().unwrap().session().commands().is_empty(), "{keys}");
    }
    let mut state = open("silence", QUESTION, "");
    press(&mut state, "pagedown 1 8 8");
    assert_eq!(state.lab().unwrap().session().commands().len(), 1, "only the talk's own fault");
}

#[test]
fn a_fault_after_a_failover_targets_the_new_leader() {
    for beat in [2, 4, 7] {
        let mut state = open("silence", TalkPosition::slide_end(beat), "");
        press(&mut state, "1");
        app::tick(&mut state, 33_000, &mut || true);
        press(&mut state, ". .");
        let n3 = &state.lab().unwrap().session().snapshot().nodes[2];
        assert_eq!(n3.process_state, ProcessState::Down, "step {beat}");
    }
}

#[test]
fn typed_counts_are_kept_when_the_talk_moves() {
    for key in ["pagedown", "right", "pageup"] {
        let mut state = open("silence", QUESTION, "");
        press(&mut state, "enter 1 2 space 7 . . f5 space 3");
        press(&mut state, key);
        assert_eq!(votes(&state).first, [12, 7, 3], "{key}");
        assert_ne!(show(&state).stop, QUESTION);
    }
}

#[test]
fn pasted_text_is_only_ever_counts() {
    let mut state = open("silence", QUESTION, "");
    app::input(&mut state, Event::Paste("12\t7\t3\n".to_owned()));
    press(&mut state, "enter enter");
    app::input(&mut state, Event::Paste("x r v b".to_owned()));
    assert!(screen(&mut state).contains("How many votes for A, B, C?"));
    assert_eq!(votes(&state).first, [12, 7, 3]);
}

#[test]
fn invalid_counts_are_refused_without_trapping_the_speaker() {
    let mut state = open("silence", QUESTION, "");
    press(&mut state, "5 space 4 space 1 enter 1 space 9 space 0 enter 0 space 0 space 0 enter");
    assert!(screen(&mut state).contains("All counts are zero"));
    press(&mut state, "esc 4 pagedown");
    assert!(screen(&mut state).contains("Found 1 number; expected 3"));
    assert_eq!(show(&state).stop, QUESTION);
    press(&mut state, "pagedown");
    assert_eq!(
        (show(&state).stop, votes(&state).second),
        (TalkPosition::slide_end(1), vec![1, 9, 0])
    );
}

#[test]
#[ignore = "slow"]
fn votes_are_bars_as_long_as_their_shares() {
    for (name, stop) in [("silence", QUESTION), ("facebook-2021", TalkPosition::slide_start(1))] {
        let mut state = open(name, stop, "");
        press(&mut state, "6 space 3 space 1 enter");
        assert!(!screen(&mut state).contains("60%"));
        press(&mut state, "v");
        assert!(screen(&mut state).contains("60% (6)"));
        press(&mut state, "5 space 1 5 space 0 enter");
        for (width, height) in [(80, 24), (120, 36), (200, 60)] {
            let shown = text(&mut state, width, height);
            for share in ["60% → 25% (6 → 5)", "30% → 75% (3 → 15)", "10% → 0% (1 → 0)"]
            {
                assert!(shown.contains(share), "{shown}");
            }
            let long = "█".repeat(usize::from(width) / 3);
            assert!(shown.lines().filter(|row| row.contains(&long)).count() >= 2, "{shown}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn answers_and_explanations_are_whole_on_a_small_screen() {
    for name in FORMER_TALKS {
        let talk = former_talk(name);
        let mut state = open(name, TalkPosition::TITLE, "");
        for stop in talk.stops().filter(|stop| stop.phase == Phase::SlideEnd) {
            let Some(question) = &talk.slides[stop.slide].poll else { continue };
            navigate::jump_to(&mut state, stop);
            let shown = screen(&mut state).split_whitespace().collect::<Vec<_>>().join(" ");
            for answer in &question.answers {
                assert!(shown.contains(answer.text()) && shown.contains(answer.why()), "{shown}");
            }
        }
    }
}

#[test]
fn talk_keys_can_be_rebound() {
    let keys = r#"{ "talk-next": ["space", "enter"], "talk-blank": ["x"], "talk-previous": [] }"#;
    let mut state = open("silence", TalkPosition::TITLE, keys);
    assert!(state.toast_history.is_empty(), "{:?}", state.toast_history);
    let shown = screen(&mut state);
    assert!(shown.contains("Space next  x blank"), "{shown}");
    press(&mut state, "space enter pageup x");
    assert_eq!((show(&state).stop, show(&state).is_blank), (QUESTION, true));
    let twice = r#"{ "talk-next": ["n"], "talk-blank": ["n"] }"#;
    let error = Keymap::default().apply_file("keys.ron", twice).remove(0);
    assert_eq!(error.message, "the key `n` is bound to `talk-next` and to `talk-blank`");
}

#[test]
fn touch_buttons_move_through_a_talk() {
    let mut state = open("silence", TalkPosition::slide_end(0), "");
    let buttons = buttons::of(&state);
    assert!(buttons.iter().all(|button| Button::parse_key(&button.key).is_some()), "{buttons:?}");
    press(&mut state, &buttons.iter().find(|button| button.label == "next").unwrap().key);
    assert_eq!(show(&state).stop, QUESTION);
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn the_notes_window_has_the_keys_of_the_talk() {
    use crate::pty::Pty;

    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("notes-window");
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("keys.ron"), r#"{ "talk-replay": ["y"], "talk-results": ["u"] }"#)
        .unwrap();
    let environment = ["FAULTLAB_DATA", "FAULTLAB_CONFIG"].map(|n| (n, folder.to_str().unwrap()));
    let start = |arguments: &[&str]| {
        Pty::start(env!("CARGO_BIN_EXE_faultlab"), arguments, &environment, (80, 24))
    };
    let (talk, mut notes) = (start(&["present", "silence"]), start(&["notes"]));
    notes.wait_text("The title screen is shown.");
    // The second key ends the motion of the first slide.
    notes.send("\x1b[6~\x1b[6~\x1b[C");
    notes.wait_text("► B   Neither");
    talk.wait_text("Neither");
    notes.send(".");
    talk.wait_gone("Neither");
    notes.send("b");
    talk.wait_text("Neither");
    notes.send("0, 0, 0\r");
    notes.wait_text("All counts are zero");
    notes.send("\x7f4u");
    talk.wait_text("100% (4)");
    notes.send("\x1b[15~\x1b[D");
    notes.wait_text("step 1 of 11");
    notes.send("q");
    assert_eq!(notes.exit_code(), 0);
    notes.assert_restored();
}
