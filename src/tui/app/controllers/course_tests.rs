//! Sits the exam with the keyboard, and follows lessons into their practice.

use crate::lessons::{COURSE, EXAM, Input, LESSONS, Tutor};
use crate::oncall::course::{classes_taught, exam_case};
use crate::tui::design::Designer;
use crate::tui::input::Code;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::oncall::OnCall;
use crate::tui::{Options, Start, State, app};

fn begin(name: &str) -> State {
    State::new(Start::Lesson(name.into()), Options::default()).expect("the standard keys")
}

fn guide(state: &State) -> &LessonController {
    state.lab.as_ref().and_then(|lab| lab.guide.as_deref()).expect("a lesson is open")
}

fn skip_to_end(state: &mut State) {
    while !guide(state).is_over() {
        let can_skip = guide(state).page.offers.iter().any(|it| it.input == Input::Skip);
        app::input(state, if can_skip { Code::Char('x') } else { Code::Enter });
    }
}

fn answer(state: &mut State, is_right: bool) {
    let asked = guide(state).tutor().current_step().asked().expect("a question");
    let choice = asked.options.iter().position(|it| it.is_right() == is_right).expect("both kinds");
    for key in [char::from(b'1' + choice as u8), '3'] {
        app::input(state, Code::Char(key));
    }
}

/// Calls every case a false alarm, and tries to change each answer afterwards.
fn sit_exam(knows_designs: bool) -> Tutor {
    let mut state = begin(EXAM);
    while state.screen().is_some() || !guide(&state).is_over() {
        if state.screen().is_some() {
            while state.is_busy() {
                app::tick(&mut state, 33_000, &mut || true);
            }
            app::input(&mut state, Code::Char('0'));
        } else if let Some(asked) = guide(&state).tutor().current_step().asked() {
            let why: String = asked.options.iter().map(|option| option.why().to_owned()).collect();
            answer(&mut state, knows_designs);
            assert!(!guide(&state).page.plain().contains(&why), "feedback waits for the end");
            for key in [Code::Enter, Code::Backspace] {
                app::input(&mut state, key);
            }
            answer(&mut state, !knows_designs);
        }
        app::input(&mut state, Code::Enter);
    }
    assert!(!guide(&state).page.plain().contains("You can now"));
    guide(&state).tutor().clone()
}

#[test]
#[ignore = "slow"]
fn the_first_answer_counts_and_designs_alone_do_not_pass_the_exam() {
    let [weak, strong] = [false, true].map(sit_exam);
    assert_eq!((weak.score().asked, weak.score().needed()), (14, 10));
    assert_eq!(strong.score().right, weak.score().right + 8);
    assert!(!strong.passes());
}

#[test]
fn an_exam_that_is_opened_again_leaves_no_old_case_behind() {
    let mut state = begin(EXAM);
    while state.screen().is_none() {
        app::input(&mut state, Code::Enter);
    }
    state.open(Start::Lesson(EXAM.into()));
    assert!(state.app().top().is_none());
}

#[test]
fn each_attempt_has_other_cases() {
    let cases = (1..=5).flat_map(|it| (1..=6).map(move |k| exam_case(it, &format!("case-{k}"))));
    let numbers: std::collections::BTreeSet<_> =
        cases.flatten().map(|case| case.to_string()).collect();
    assert_eq!(numbers.len(), 30);
}

#[test]
#[ignore = "slow"]
fn every_lesson_after_the_first_ends_in_practice() {
    for (name, _) in &LESSONS[1..COURSE] {
        let mut state = begin(name);
        skip_to_end(&mut state);
        app::input(&mut state, Code::Char('p'));
        assert!(state.screen().is_some());
        match state.app().top_as::<OnCall>() {
            Some(case) => assert!(classes_taught(name).contains(&case.number.class())),
            None => assert!(state.app().top_as::<Designer>().is_some()),
        }
    }
}

#[test]
#[ignore = "slow"]
fn trials_of_fixes_are_not_scored_but_diagnoses_are() {
    for (name, is_scored) in [("how-long", false), ("name-busy-database", true)] {
        let mut state = begin(name);
        skip_to_end(&mut state);
        let mut checks = guide(&state).tutor().checks();
        assert_eq!(checks.any(|(step, _)| !step.probes().is_empty()), is_scored, "{name}");
    }
}
