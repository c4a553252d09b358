//! Tests of the lesson screen: the offered keys are enough to finish a lesson, and locked keys
//! explain why.

use crossterm::event::KeyCode;
use faultlab::testing::exercise::ExerciseScreen;
use faultlab::testing::{State, app};
use faultlab_course::lessons::Input;
use faultlab_lessons::LESSONS;

use crate::common::{open_former as begin, press, text};
use faultlab::testing::lab::Lab;

fn guide(state: &State) -> &ExerciseScreen {
    state.stack.get().expect("a lesson is open")
}

/// Ticks until the lesson's playback stops.
fn wait(state: &mut State) {
    for _ in 0..20_000 {
        if !state.is_busy() {
            return;
        }
        app::tick(state, 100_000, &mut || false);
    }
    panic!("time runs and the lesson does not go on:\n{}", text(state, 120, 36));
}

/// Returns the key for the first action that the current lesson page offers.
fn next_key(state: &State) -> Option<KeyCode> {
    let offers = &guide(state).page.offers;
    let skip = offers.iter().find(|offer| offer.input == Input::Skip);
    let first = offers.first()?;
    Some(match first.input {
        Input::Digit(_) => KeyCode::Char('1'),
        // A prompt for the learner's reasoning is also submitted with Enter.
        Input::Next | Input::Reason(_) => KeyCode::Enter,
        Input::Hint => KeyCode::Char('i'),
        _ if skip.is_some() => KeyCode::Char('x'),
        _ => return None,
    })
}

#[test]
#[ignore = "slow"]
fn offered_keys_are_enough_to_finish_every_lesson() {
    let mut incidents = 0;
    // The on-call cases of these two have another screen, and their own tests.
    for (name, _) in LESSONS.iter().filter(|(name, _)| !["exam", "guided-case"].contains(name)) {
        let mut state = begin(name);
        let mut pressed = 0;
        // Stop on reaching the lesson's last step, because pressing the key offered there would
        // open the next lesson.
        while guide(&state).page.step_number < guide(&state).page.step_count {
            let key = next_key(&state).expect("there is a way on");
            pressed += 1;
            assert!(pressed < 300, "{name} does not end:\n{}", text(&mut state, 120, 36));
            press(&mut state, key);
            if guide(&state).lets_time_run() && pressed % 2 == 0 {
                // Let the simulation play for one frame after every second key press, so that the
                // test covers normal playback as well as skipping ahead.
                app::tick(&mut state, 30_000, &mut || false);
            }
            text(&mut state, 80, 24);
        }
        let page = &guide(&state).page;
        assert_eq!(page.step_number, page.step_count, "{name} ended early");
        assert!(pressed >= page.step_count, "{name} asks something at some beats");
        if text(&mut state, 120, 36).contains("Real outage") {
            press(&mut state, KeyCode::Char('i'));
            assert!(text(&mut state, 120, 36).contains(" UTC"), "{name} opens no incident");
            incidents += 1;
        }
    }
    assert_eq!(incidents, 3);
}

#[test]
fn the_experiment_is_locked_until_the_prediction_is_made() {
    let mut state = begin("fault-error-failure");
    press(&mut state, KeyCode::Enter);
    wait(&mut state);
    press(&mut state, KeyCode::Enter);
    assert_eq!(guide(&state).page.kind, "predict");
    press(&mut state, KeyCode::Char('8'));
    let message = state.toast.as_ref().expect("a locked key says why").text.clone();
    assert!(message.contains("make a prediction"), "{message}");
    assert!(text(&mut state, 120, 36).contains("make a prediction"));
    assert!(state.lab().is_some_and(|lab| lab.session().faults().is_empty()));
    // The first digit key picks an answer, and the second picks a confidence level. Only after that
    // do digit keys inject faults.
    press(&mut state, KeyCode::Char('1'));
    press(&mut state, KeyCode::Char('3'));
    assert_eq!(guide(&state).page.kind, "do");
    press(&mut state, KeyCode::Char('2'));
    assert!(text(&mut state, 120, 36).contains("or a letter"));
    press(&mut state, KeyCode::Char('f'));
    assert!(state.lab().is_some_and(|lab| lab.session().faults().len() == 1));
}

/// Skips through a lesson, and returns the screen of each step as it begins and ends.
fn screens(lesson: &str, (width, height): (u16, u16)) -> Vec<String> {
    let (mut state, mut screens) = (begin(lesson), Vec::new());
    loop {
        screens.push(text(&mut state, width, height));
        if guide(&state).is_over() {
            return screens;
        }
        let can_skip = guide(&state).page.offers.iter().any(|offer| offer.input == Input::Skip);
        press(&mut state, if can_skip { KeyCode::Char('x') } else { KeyCode::Enter });
        if state.stack.has_overlay() {
            press(&mut state, KeyCode::Enter);
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_picture_shows_the_subject_of_the_lesson_at_every_size() {
    for (lesson, subject) in [
        ("fault-error-failure", &["FAULT ", "ERROR ", "FAILURE "][..]),
        ("split", &["minority", "━╳"]),
        ("all-green", &["MONITOR: no alarm", "MONITOR: █ alarm", "▲ slow"]),
        ("still-down", &["queue", "████████"]),
    ] {
        for size in [(80, 24), (120, 36), (200, 60)] {
            let is_empty = |row: &str| row.starts_with(" FAILURE ") && !row.contains('━');
            let shows = |screen: &String| {
                subject.iter().all(|part| screen.contains(part)) && !screen.lines().any(is_empty)
            };
            assert!(screens(lesson, size).iter().any(shows), "{lesson} at {size:?}");
        }
    }
}

#[test]
fn a_term_is_looked_up_without_leaving_the_lesson() {
    let mut state = begin("all-green");
    let page = guide(&state).page.clone();
    for key in "gfencing".chars() {
        press(&mut state, KeyCode::Char(key));
    }
    let glossary = text(&mut state, 80, 24);
    assert!(glossary.contains("fencing token") && glossary.contains("Glossary"), "{glossary}");
    press(&mut state, KeyCode::Enter);
    assert!(!state.stack.has_overlay() && guide(&state).page == page);
}

#[test]
fn a_page_that_is_too_long_scrolls_from_its_top() {
    let mut state = begin("fault-error-failure");
    let top = text(&mut state, 40, 10);
    assert!(top.contains("more below") && !top.contains("more above"), "{top}");
    for _ in 0..3 {
        press(&mut state, KeyCode::PageDown);
    }
    let end = text(&mut state, 40, 10);
    assert!(end.contains("more above") && !end.contains("more below"), "{end}");
}

#[test]
#[ignore = "slow"]
fn question_shows_the_run_but_hides_its_verdict() {
    let mut state = begin("facebook");
    while guide(&state).page.kind != "name it" {
        let key = next_key(&state).expect("there is a way on");
        press(&mut state, key);
    }
    for (width, height) in [(80, 24), (100, 30), (160, 45)] {
        let asks = text(&mut state, width, height);
        assert!(asks.contains("1 crash-stop") && asks.contains("BACKBONE"), "{asks}");
        assert!(asks.contains("?   "), "{asks}");
    }
}

#[test]
fn experiments_before_answering_are_undone() {
    let clock = |state: &State| state.lab().expect("a run is open").session().clock();
    let mut state = begin("name-no-successor");
    let asked = clock(&state);
    press(&mut state, KeyCode::Char('c'));
    let tried = text(&mut state, 120, 36);
    assert!(clock(&state) > asked && tried.contains(" → "), "{tried}");
    press(&mut state, KeyCode::Char('3'));
    press(&mut state, KeyCode::Char('3'));
    assert_eq!(clock(&state), asked);
}

#[test]
fn arrow_keys_reach_every_node_in_a_lesson_diagram() {
    let mut state = begin("silence-five");
    while guide(&state).page.kind != "do" {
        let key = next_key(&state).expect("there is a way on");
        press(&mut state, key);
    }
    let mut select = |_| {
        press(&mut state, KeyCode::Right);
        state.lab().and_then(Lab::target_node)
    };
    assert_eq!((0..5).filter_map(&mut select).collect::<std::collections::BTreeSet<_>>().len(), 5);
}

/// Goes to a step of the open lesson and lets it play to its end.
fn play_to(state: &mut State, step: usize) {
    while guide(state).page.step_number < step {
        let key = next_key(state).expect("the page offers a key");
        press(state, key);
        wait(state);
    }
}

fn explanation(state: &mut State) -> String {
    press(state, KeyCode::Char('w'));
    wait(state);
    let screen = text(state, 120, 36);
    press(state, KeyCode::Esc);
    screen
}

#[test]
#[ignore = "slow"]
fn explanation_belongs_to_the_run_of_the_current_step() {
    let mut state = begin("no-answer");
    play_to(&mut state, 2);
    let screen = text(&mut state, 80, 24);
    assert!(!screen.contains("HEALTHY") && screen.contains("log 5"), "{screen}");
    press(&mut state, KeyCode::Char('x'));
    let screen = explanation(&mut state);
    assert!(screen.contains("In the first run"), "{screen}");

    play_to(&mut state, 4);
    press(&mut state, KeyCode::Char('3'));
    press(&mut state, KeyCode::Char('c'));
    wait(&mut state);
    let screen = explanation(&mut state);
    assert!(screen.contains("arrives twice") && !screen.contains("1000004"), "{screen}");
    assert!(screen.contains("idempotency key on"), "{screen}");

    play_to(&mut state, 6);
    press(&mut state, KeyCode::Char('x'));
    let screen = explanation(&mut state);
    assert!(screen.contains(" drops ") && !screen.contains("idempotency key on"), "{screen}");
}
