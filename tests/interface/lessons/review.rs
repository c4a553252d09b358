//! Tests of spaced review, which repeats due questions on new runs, and of the view that shows only
//! what one node or client knows.

use std::sync::Mutex;

use crossterm::event::KeyCode;
use faultlab::testing::State;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_course::lessons::progress::Answer;
use faultlab_course::lessons::{Input, LessonProgress, Tutor};
use faultlab_lab::Session;
use faultlab_lab::trace_queries::received_messages;
use faultlab_sim::{Address, Instant, Span};

use crate::common::{former_lesson, press, text};

const FIRST: &str = "fault-error-failure";

#[test]
fn review_repeats_a_question_on_a_new_run() {
    let [lesson, exam] = [FIRST, "exam"].map(former_lesson);
    let (_, run) = Tutor::review(&exam, "design-zone", 7).expect("it can be asked again");
    let scene = exam.question("design-zone").and_then(|question| question.scene.as_ref());
    assert_ne!(run.seed(), scene.expect("it has a run of its own").seed);
    let (mut tutor, mut run) = Tutor::review(&lesson, "when", 7).expect("it can be asked again");
    for digit in [1, 3] {
        tutor.step(&mut run, Input::Digit(digit)).expect("an answer");
    }
    assert!(tutor.is_reviewed());
    let page = tutor.screen(&run).plain();
    assert!(
        page.to_lowercase().contains("correct.") && !page.contains("(not in this run)"),
        "{page}"
    );
    assert!(Tutor::review(&lesson, "nothing", 7).is_none());
}

/// In-memory storage for the simulated learner's lesson progress.
static STORED_PROGRESS: Mutex<Option<LessonProgress>> = Mutex::new(None);

fn learner() -> StartupOptions {
    let wrong = Answer { choice: Some(0), confidence: Some(3), ..Answer::default() };
    let answers = ["when", "checksum"].map(|name| (name.to_owned(), wrong.clone())).into();
    let begun = LessonProgress { answers, reached: 3, ..LessonProgress::default() };
    *STORED_PROGRESS.lock().expect("one test alone") = Some(begun);
    StartupOptions {
        load_progress: |name| {
            // Return the stored progress for the first lesson, and empty progress for any other.
            let kept = STORED_PROGRESS.lock().expect("one test alone").clone();
            Ok(kept.filter(|_| name == FIRST).unwrap_or_default())
        },
        save_progress: |name, now| {
            if name != FIRST {
                return Ok(());
            }
            STORED_PROGRESS
                .lock()
                .expect("one test alone")
                .get_or_insert_default()
                .go_on(now.clone());
            Ok(())
        },
        today: || 100,
        ..StartupOptions::default()
    }
}

#[test]
fn review_asks_due_questions_once_per_day() {
    let mut state = State::new(StartScreen::Review, learner());
    let shown = text(&mut state, 160, 48);
    assert!(
        shown.trim_start().starts_with("Review") && shown.matches(['●', '○']).eq(["●"]),
        "{shown}"
    );
    for key in [KeyCode::Char('1'), KeyCode::Char('3'), KeyCode::Char('x'), KeyCode::Enter] {
        press(&mut state, key);
    }
    let message = text(&mut state, 80, 24);
    assert!(state.lab().is_none() && message.contains("of 1 correct"), "{message}");
    state.open(StartScreen::Review);
    let message = &state.toast.as_ref().expect("it says why it doesn't begin").text;
    assert!(state.lab().is_none() && message.contains("nothing is due"), "{message}");
}

#[test]
fn local_view_shows_silence_instead_of_a_crash() {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    state.open_first_run();
    let lab = state.lab_mut().expect("a run is open");
    lab.run.running = false;
    lab.simulate_to(Instant(2_000_000), u64::MAX);
    lab.refresh();
    let leader = lab.run.leader().expect("there is one");
    press(&mut state, KeyCode::Char('1'));
    let lab = state.lab_mut().expect("a run is open");
    lab.run.running = false;
    let now = lab.session().clock();
    lab.simulate_to(Instant(now.0 + 100_000), u64::MAX);
    lab.refresh();
    assert!(text(&mut state, 160, 48).contains("CRASHED"), "{}", text(&mut state, 160, 48));
    press(&mut state, KeyCode::Char('o'));
    press(&mut state, KeyCode::Char('o'));
    let seen = text(&mut state, 160, 48);
    assert!(seen.contains("as c1 sees it") && seen.contains("last message"), "{seen}");
    assert!(!seen.to_lowercase().contains("crashed") && !seen.contains("NO LEADER"), "{seen}");
    let other = Address::Node(if leader == Address::Node(1) { 2 } else { 1 });
    let words =
        received_messages::latest_messages(state.lab().expect("it is open").session(), &[other]);
    assert!(words[&leader].at.since(now) < Span::millis(10), "{words:?}");
}

#[test]
fn local_knowledge_is_empty_before_any_message() {
    let run = Session::new(faultlab::testing::screen::startup_options::first_run(), 1);
    assert!(received_messages::latest_messages(&run, &[Address::Node(1)]).is_empty());
}
