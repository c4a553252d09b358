//! Follows `Enter` through the course: the tasks, the retries and the guided case.

use std::cell::RefCell;
use std::collections::BTreeSet;

use faultlab_course::lessons::course::format::Beat;
use faultlab_course::lessons::course::player::Player;
use faultlab_course::lessons::{LessonProgress, TASKS};
use faultlab_lessons::{COURSE, EXAM, GUIDED_CASE, LESSONS};

use super::course_tests::{begin, guide, screen_of};
use crate::tui::app::tests::tasks::SOLUTIONS;
use crate::tui::course::LessonScreen;
use crate::tui::input::Code;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::{State, app};

thread_local! {
static SAVED: RefCell<LessonProgress> = RefCell::default();
}

/// Starts the program again, with the progress that this test has saved.
fn reopen(name: &str) -> State {
    let options = StartupOptions {
        load_progress: |_| Ok(SAVED.with_borrow(Clone::clone)),
        save_progress: |_, now| {
            SAVED.with_borrow_mut(|it| it.go_on(now.clone()));
            Ok(())
        },
        ..StartupOptions::default()
    };
    State::new(StartScreen::Lesson(name.into()), options)
}

fn press(state: &mut State, keys: &str) {
    for key in keys.chars() {
        app::input(
            state,
            match key {
                '\n' => Code::Enter,
                '→' => Code::Right,
                '↓' => Code::Down,
                _ => Code::Char(key),
            },
        );
    }
}

fn screen(state: &mut State) -> String {
    screen_of(state, (80, 24))
}

fn player(state: &State) -> &Player {
    &state.stack.get::<LessonScreen>().expect("a lesson is open").player
}

fn answer(state: &mut State, knows: bool) {
    let key = match player(state).beat() {
        Beat::Ask { options, .. } => options.iter().position(|it| it.is_right() == knows),
        _ => None,
    };
    press(state, &key.map_or("x".to_owned(), |it| (it + 1).to_string()));
}

fn finish(state: &mut State, knows: bool) {
    while !player(state).is_over {
        answer(state, knows);
        press(state, "\n");
    }
}

#[test]
#[ignore = "slow"]
fn enter_and_the_right_faults_lead_through_every_task_to_the_exam() {
    let mut state = begin(LESSONS[0].0);
    for (((lesson, _), task), (before, last)) in LESSONS[..COURSE].iter().zip(TASKS).zip(SOLUTIONS)
    {
        assert_eq!(state.stack.get::<LessonScreen>().map(|it| &*it.name), Some(*lesson));
        finish(&mut state, true);
        press(&mut state, "\n");
        assert_eq!(guide(&state).name, task);
        let keys = format!("{before}{last}.⏎⏎");
        press(&mut state, &keys.replace('.', "x").replace('⏎', "\n"));
        assert!(guide(&state).is_over() && guide(&state).tutor().passes(), "{task}");
        press(&mut state, "\n");
    }
    assert_eq!(guide(&state).name, GUIDED_CASE);
    press(&mut state, "\n");
    while state.is_busy() {
        app::tick(&mut state, 33_000, &mut || true);
    }
    // The guide's sentences must be true of this case, and a wrong answer must not end it.
    for (keys, seen) in [
        ("\n", "select n2"),
        ("↓", "p ping"),
        ("Rp", "20 of 20 answered"),
        ("e", "n1:0/20, n3:20/20"),
        ("1\n", "Not crash-stop"),
        ("8", "hand in"),
    ] {
        press(&mut state, keys);
        assert!(screen(&mut state).contains(seen), "{seen}\n{}", screen(&mut state));
    }
    press(&mut state, "\n\n\n\n");
    assert_eq!(guide(&state).name, EXAM);
}

#[test]
#[ignore = "slow"]
fn a_retry_asks_other_questions_also_after_quitting() {
    let (name, mut state) = ("no-answer", reopen("no-answer"));
    finish(&mut state, false);
    let mut seen: BTreeSet<String> = player(&state).lesson.beats().map(|it| it.1.text()).collect();
    // Reading it again, with the answers in mind, earns nothing.
    press(&mut state, "r");
    finish(&mut state, true);
    for knows in [true, false, true, true, true] {
        state = reopen(name);
        assert!(
            screen(&mut state).contains("Not passed")
                && !SAVED.with_borrow(LessonProgress::is_passed)
        );
        press(&mut state, "\n");
        assert!(seen.insert(player(&state).beat().text()));
        answer(&mut state, knows);
    }
    press(&mut state, "\n");
    assert!(screen(&mut state).contains("Passed") && SAVED.with_borrow(LessonProgress::is_passed));
}

#[test]
#[ignore = "slow"]
fn one_answer_short_the_last_page_offers_one_more_question_and_the_task() {
    let mut state = reopen("no-answer");
    while !player(&state).is_over {
        let knows = player(&state).beat().key().is_none_or(|key| key != "beat:tcp");
        answer(&mut state, knows);
        press(&mut state, "\n");
    }
    let page = screen(&mut state);
    for text in ["One more question", "Your turn", "Enter retry", "x your turn"] {
        assert!(page.contains(text), "{text}\n{page}");
    }
    assert!(!page.contains("Not passed") && !page.contains("next lesson"), "{page}");
    press(&mut state, "x");
    assert_eq!(guide(&state).name, "applied-twice");
    assert!(!SAVED.with_borrow(LessonProgress::is_passed));

    state = reopen("no-answer");
    press(&mut state, "\n");
    assert!(screen(&mut state).contains("TCP"));
    answer(&mut state, true);
    press(&mut state, "\n");
    let page = screen(&mut state);
    assert!(page.contains("Enter your turn") && page.contains("x next lesson"), "{page}");
    assert!(SAVED.with_borrow(LessonProgress::is_passed));
}

#[test]
#[ignore = "slow"]
fn a_lesson_that_resumes_earlier_says_so_wherever_it_was_left() {
    for name in ["fault-error-failure", "restarted"] {
        SAVED.take();
        let mut state = reopen(name);
        while !player(&state).is_over {
            let again = reopen(name);
            let is_earlier = player(&again).position() < player(&state).position();
            assert_eq!(again.toast.is_some(), is_earlier, "{name} {:?}", player(&state).position());
            answer(&mut state, true);
            press(&mut state, "\n");
        }
    }
}

#[test]
fn an_answer_to_a_removed_question_brings_the_notice() {
    let answers = ["beat:wait", "beat:rule"]
        .map(|it| (it.to_owned(), faultlab_course::lessons::progress::Answer::default()));
    SAVED.set(LessonProgress { answers: answers.into(), ..LessonProgress::default() });
    assert!(screen(&mut reopen("which-protocol")).contains("has changed"));
}

#[test]
fn a_users_own_key_for_a_fault_does_not_skip_the_task() {
    let keys = Some(("keys.ron".to_owned(), r#"{ "partition": ["n"] }"#.to_owned()));
    let options = StartupOptions { keys, ..StartupOptions::default() };
    let mut state = State::new(StartScreen::Lesson("old-value".into()), options);
    press(&mut state, "nc");
    assert!(guide(&state).lets_time_run());
}
