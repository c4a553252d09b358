//! Follows the 30-minute path, and reads the lists that lead to the course and to practice.

use std::collections::BTreeSet;

use faultlab_analysis::experiments::tolerance;
use faultlab_course::lessons::course::format::{Beat, Choice};
use faultlab_course::oncall::case::number::Level;
use faultlab_course::oncall::{Class, System};
use faultlab_lessons::{GUIDED_CASE, LESSONS};

use super::course_tests::{guide, screen_of};
use super::learner::{TODAY, assert_shows, press, saved, screen, start};
use crate::tui::course::LessonScreen;
use crate::tui::lab::Lab;
use crate::tui::oncall::OnCall;
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::{State, app};

fn lesson(state: &State) -> &LessonScreen {
    state.stack.get().expect("a lesson is open")
}

/// Plays a lesson to its last page, with right answers or with none.
fn finish(state: &mut State, knows: bool) {
    while !lesson(state).player.is_over {
        let right = match lesson(state).player.beat() {
            Beat::Ask { options, .. } if knows => options.iter().position(Choice::is_right),
            _ => None,
        };
        press(state, &right.map_or("x".to_owned(), |index| (index + 1).to_string()));
        press(state, "⏎");
    }
}

fn title(state: &mut State) -> String {
    let screen = screen(state);
    let panel = screen.lines().nth(1).and_then(|row| row.split_once('╭')).expect("a panel").1;
    panel.trim_matches(['─', '╮', ' ']).to_owned()
}

#[test]
#[ignore = "slow"]
fn enter_leads_through_the_path_and_into_the_course_also_after_quitting() {
    let mut state = start(StartScreen::Home);
    press(&mut state, "↓⏎↑");
    assert_shows(&mut state, "► The 30-minute path");
    press(&mut state, "⏎");
    assert_eq!(lesson(&state).name, "fault-error-failure");
    finish(&mut state, true);
    press(&mut state, "⏎");

    let mut classes = BTreeSet::new();
    for place in 0..9 {
        if place == 4 {
            state = start(StartScreen::Home);
            assert_shows(&mut state, "resume: the 30-minute path");
            press(&mut state, "↓⏎⏎");
        }
        assert_shows(&mut state, "The nine failure classes");
        classes.insert(title(&mut state));
        press(&mut state, "⏎");
    }
    assert_eq!(classes.len(), 9, "{classes:?}");

    assert_eq!(lesson(&state).name, "facebook");
    finish(&mut state, true);
    assert_shows(&mut state, "path ends here");
    press(&mut state, "⏎");
    assert_eq!(lesson(&state).name, LESSONS[1].0);
    assert_eq!(lesson(&state).next_stop, None);

    state = start(StartScreen::Home);
    press(&mut state, "↓⏎");
    assert_shows(&mut state, "path ✓");
}

#[test]
#[ignore = "slow"]
fn the_path_goes_on_after_a_failed_lesson_and_after_a_visit_to_the_lab() {
    let mut state = start(StartScreen::Home);
    press(&mut state, "↓⏎↑⏎");
    finish(&mut state, false);
    press(&mut state, "x⏎⏎");
    let class = title(&mut state);
    press(&mut state, " ");
    assert_eq!(state.lab().map(|lab| lab.injected_classes().len()), Some(1));
    while state.lab().is_some() {
        press(&mut state, "⎋");
    }
    assert_eq!(title(&mut state), class);
}

#[test]
fn the_home_screen_names_the_key_of_the_classes_and_the_list_names_the_task() {
    let mut state = start(StartScreen::Home);
    assert_shows(&mut state, "T shows the nine failure classes");
    press(&mut state, "↓⏎↓↓↓↓↓↓↓↓");
    let screen = screen(&mut state);
    let row = |text| screen.lines().position(|row| row.contains(text)).expect("it is listed");
    assert_eq!(row("lesson's task") + 1, row("Break it: no alarm"), "{screen}");
    assert!(row("Break it: no alarm") < row("Optional"), "{screen}");
    assert_eq!(row("Optional") + 1, row("Name it"), "{screen}");
}

#[test]
fn the_tolerance_table_shows_every_class_from_80_columns_on() {
    let mut state = start(StartScreen::Home);
    for keys in ["t", "b", "T\t"] {
        press(&mut state, keys);
        for width in [80, 100, 115, 120] {
            let screen = screen_of(&mut state, (width, 24));
            let raft = screen.lines().find(|row| row.starts_with("Raft  ")).expect("it is listed");
            let cells = raft.replace("no bound", "none").split_whitespace().count() - 1;
            assert_eq!(cells, tolerance::classes().count(), "{screen}");
            assert!(!screen.contains("more ►") && !screen.contains('…'), "{screen}");
        }
    }
}

#[test]
fn a_task_is_saved_when_it_is_solved_but_not_when_its_solution_is_shown() {
    let mut state = start(StartScreen::Lesson("old-value".into()));
    press(&mut state, "xx");
    assert!(guide(&state).tutor().is_closed() && !saved("old-value").is_passed());

    state = start(StartScreen::Lesson("old-value".into()));
    press(&mut state, "8c");
    assert!(!saved("old-value").is_passed());
    while !state.lab().is_some_and(Lab::has_reached_goal) {
        app::tick(&mut state, 500_000, &mut || false);
    }
    assert!(saved("old-value").is_passed());
    press(&mut state, "⏎⏎");
    assert!(guide(&state).is_over());
    assert_eq!(saved("old-value").finished, 1);
}

#[test]
fn the_first_case_is_a_crash_in_the_store_on_any_day() {
    let state = start(StartScreen::Home);
    let mut numbers = BTreeSet::new();
    for day in 20_000..20_100 {
        TODAY.set(day);
        let number = OnCall::deal(None, None, None, &state.options).0.number;
        assert_eq!(number.class(), Class::CrashStop);
        assert_eq!((number.level(), number.system()), (Level::One, System::Store));
        numbers.insert(number);
    }
    assert!(numbers.len() > 50);
}

#[test]
#[ignore = "slow"]
fn the_guided_case_of_practice_leads_to_a_case_and_not_to_the_exam() {
    let mut state = start(StartScreen::Home);
    press(&mut state, "↓↓↓⏎↓⏎");
    assert_eq!(guide(&state).name, GUIDED_CASE);
    press(&mut state, "n⏎↓pe8⏎⏎⏎");
    assert_shows(&mut state, "An on-call case without the guide");
    press(&mut state, "⏎");
    let case = state.stack.page::<OnCall>().expect("a case is open");
    assert_eq!(case.number.class(), Class::CrashStop);
}

#[test]
#[ignore = "slow"]
fn a_debrief_says_that_it_accepts_two_classes() {
    for (class, word) in [('5', "ACCEPTED"), ('6', "RIGHT")] {
        let mut state = start(StartScreen::Home);
        super::on_call::open(&mut state, "62032".parse().ok(), None);
        press(&mut state, &format!("i↓↓{class}⏎"));
        assert_shows(&mut state, &format!("DIAGNOSIS ✓ {word}"));
        assert_shows(&mut state, "Byzantine and gray are accepted");
    }
}
