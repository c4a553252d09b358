//! Sits the exam with the keyboard, and follows lessons into their practice.

use std::collections::BTreeSet;

use faultlab_course::lessons::tutor::Score;
use faultlab_course::lessons::{Input, LessonProgress, Tutor, find};
use faultlab_course::oncall::course::{classes_taught, exam_case};
use faultlab_lessons::{COURSE, EXAM, LESSONS};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::course::LessonScreen;
use crate::tui::design::Designer;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::oncall::OnCall;
use crate::tui::results::ExamResult;
use crate::tui::screen::Layer;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::{State, app};

pub(super) fn begin(name: &str) -> State {
    State::new(StartScreen::Lesson(name.into()), StartupOptions::default())
}

pub(super) fn guide(state: &State) -> &ExerciseScreen {
    state.stack.get::<ExerciseScreen>().expect("a lesson is open")
}

fn skip_to_end(state: &mut State) {
    while !guide(state).is_over() {
        let keys_can_skip = guide(state).page.offers.iter().any(|it| it.input == Input::Skip);
        app::input(state, if keys_can_skip { Code::Char('x') } else { Code::Enter });
    }
}

fn answer(state: &mut State, is_right: bool) {
    let asked = guide(state).tutor().current_step().question().expect("a question");
    let choice = asked.options.iter().position(|it| it.is_right() == is_right).expect("both kinds");
    app::input(state, Code::Char(char::from(b'1' + choice as u8)));
}

/// Calls every case a false alarm, and tries to change each answer afterwards.
fn sit_exam(knows_designs: bool) -> String {
    let mut state = begin(EXAM);
    while state.stack.page::<ExamResult>().is_none() {
        if state.lab().is_none() {
            while state.is_busy() {
                app::tick(&mut state, 33_000, &mut || true);
            }
            app::input(&mut state, Code::Char('0'));
        } else if let Some(asked) = guide(&state).tutor().current_step().question() {
            let why: String = asked.options.iter().map(|option| option.why().to_owned()).collect();
            answer(&mut state, knows_designs);
            assert!(!guide(&state).page.plain().contains(&why), "feedback waits for the end");
            for key in [Code::Backspace, Code::Enter] {
                app::input(&mut state, key);
            }
            answer(&mut state, !knows_designs);
        }
        app::input(&mut state, Code::Enter);
    }
    screen(&mut state)
}

#[test]
#[ignore = "slow"]
fn the_first_answer_counts_and_designs_alone_do_not_pass_the_exam() {
    let [weak, strong] = [false, true].map(sit_exam);
    assert!(weak.contains(" 0 of 11 design decisions (pass mark 8)"), "{weak}");
    assert!(strong.contains("11 of 11 design decisions"), "{strong}");
    assert!(strong.contains("of 6 on-call cases (pass mark 4)"), "{strong}");
    assert!(strong.contains("Not passed") && !strong.contains("complete"), "{strong}");
}

#[test]
#[ignore = "slow"]
fn an_exam_that_is_opened_again_leaves_no_old_case_behind() {
    let mut state = begin(EXAM);
    while state.lab().is_some() {
        app::input(&mut state, Code::Enter);
    }
    state.open(StartScreen::Lesson(EXAM.into()));
    assert!(!state.stack.has(Layer::Page));
}

#[test]
fn each_attempt_has_other_cases() {
    let cases = (1..=5).flat_map(|it| (1..=6).map(move |k| exam_case(it, &format!("case-{k}"))));
    let numbers: BTreeSet<_> = cases.flatten().map(|case| case.to_string()).collect();
    assert_eq!(numbers.len(), 30);
}

#[test]
#[ignore = "slow"]
fn every_lesson_after_the_first_ends_in_practice() {
    for (name, _) in &LESSONS[1..COURSE] {
        let mut state = begin(name);
        while state.stack.page::<LessonScreen>().is_some_and(|it| !it.player.is_over) {
            for key in [Code::Char('x'), Code::Enter] {
                _ = app::input(&mut state, key);
            }
        }
        app::input(&mut state, Code::Char('p'));
        assert!(state.lab().is_none());
        match state.stack.page::<OnCall>() {
            Some(case) => assert!(classes_taught(name).contains(&case.number.class())),
            None => assert!(state.stack.page::<Designer>().is_some()),
        }
    }
}

#[test]
#[ignore = "slow"]
fn diagnoses_are_scored() {
    let mut state = begin("name-busy-database");
    skip_to_end(&mut state);
    assert!(guide(&state).tutor().scored_answers().any(|(step, _)| !step.probes().is_empty()));
}

fn screen(state: &mut State) -> String {
    screen_of(state, (120, 36))
}

pub(super) fn screen_of(state: &mut State, size: (u16, u16)) -> String {
    let mut buf = Buffer::empty(Rect::new(0, 0, size.0, size.1));
    state.size = size;
    app::draw::draw(state, buf.area, &mut buf);
    let row =
        |row: Rect| row.positions().map(|at| buf[at].symbol()).chain(["\n"]).collect::<String>();
    buf.area.rows().map(row).collect()
}

#[test]
fn a_case_of_the_exam_does_not_show_its_number() {
    let mut state = begin(EXAM);
    while state.lab().is_some() {
        app::input(&mut state, Code::Enter);
    }
    let number = state.stack.page::<OnCall>().expect("a case").number.to_string();
    assert!(number.len() > 3 && !screen(&mut state).contains(&number));
    while state.is_busy() {
        app::tick(&mut state, 33_000, &mut || true);
    }
    assert!(!screen(&mut state).contains(&number));
}

/// One decision of a sitting.
struct Decision {
    name: String,
    screen: String,
    answer: String,
}

fn decisions(learner: u64, finished: u32) -> Vec<Decision> {
    let mut kept = LessonProgress { finished, ..LessonProgress::default() };
    kept.add_salt(learner);
    let (mut tutor, mut run) = Tutor::begin(
        find(EXAM).expect("listed").expect("valid").into_exercise().expect("it is an exercise"),
        kept,
    );
    let (mut state, mut all) = (begin(EXAM), Vec::new());
    while !tutor.is_over() {
        if let Some(asked) = tutor.current_step().question() {
            let lab = Lab::new(run.clone(), EXAM.to_owned());
            state.open_run(ExerciseScreen::new(EXAM.to_owned(), tutor.clone()).into_screens(lab));
            let answer =
                asked.options.iter().find(|it| it.is_right()).expect("one is").text().into();
            all.push(Decision { name: asked.name.into(), screen: screen(&mut state), answer });
            for input in [Input::Digit(1), Input::Digit(3), Input::Skip] {
                _ = tutor.step(&mut run, input);
            }
        }
        tutor.step(&mut run, Input::Next).expect("the step is done");
    }
    all
}

#[test]
#[ignore = "slow"]
fn the_words_of_one_sitting_do_not_pass_the_next_and_name_no_cause() {
    let words = |it: &Decision| -> BTreeSet<String> {
        it.screen.split(|it: char| !it.is_alphabetic()).map(str::to_lowercase).collect()
    };
    let mut papers = BTreeSet::new();
    for learner in 1..=4 {
        let [first, second] = [0, 1].map(|finished| decisions(learner, finished));
        // The rule answers as in the decision whose screen had the most similar words.
        let is_guessed = |new: &&Decision| {
            let distance = |old: &&Decision| words(old).symmetric_difference(&words(new)).count();
            first.iter().min_by_key(distance).is_some_and(|old| old.answer == new.answer)
        };
        let right = second.iter().filter(is_guessed).count();
        println!("learner {learner}: the rule scores {right} of {}", second.len());
        assert!(right < Score { right, asked: second.len() }.needed());
        for it in first.iter().chain(&second) {
            let causes = ["bug", "power", "surge", "partition", "poison", "asymmetric"];
            assert!(causes.iter().all(|cause| !words(it).contains(*cause)), "{}", it.screen);
        }
        papers.insert(first.into_iter().map(|it| it.name).collect::<BTreeSet<_>>());
    }
    assert_eq!(papers.len(), 4);
}

#[test]
fn the_exam_shows_the_values_that_a_byzantine_leader_sent_but_not_the_fault() {
    let mut exam =
        find(EXAM).expect("listed").expect("valid").into_exercise().expect("it is an exercise");
    exam.steps.retain(|it| it.name() == "design-lies");
    let (tutor, run) = Tutor::begin(exam, LessonProgress::default());
    let (mut state, lab) = (begin(EXAM), Lab::new(run, EXAM.to_owned()));
    state.open_run(ExerciseScreen::new(EXAM.to_owned(), tutor).into_screens(lab));
    for size in [(80, 24), (120, 36)] {
        let screen = screen_of(&mut state, size);
        let words: Vec<&str> = screen.split_whitespace().collect();
        let entries = words.windows(3).filter(|it| it[0] == "entry" && it[1].ends_with(':'));
        let values: BTreeSet<&str> = entries.map(|it| it[2]).collect();
        assert!(values.len() == 2 && !screen.contains("Byzantine"), "{screen}");
    }
}

#[test]
fn one_key_answers_an_exercise_and_the_choices_stay_with_their_marks() {
    let mut state = begin("name-half-green");
    answer(&mut state, false);
    let screen = screen(&mut state);
    assert!(screen.contains("Gray failure ✓") && screen.contains("Overload ✗"), "{screen}");
    assert_eq!(guide(&state).tutor().score(), Score { right: 0, asked: 1 });
}

#[test]
fn skipping_ahead_keeps_a_solution_that_is_about_to_succeed() {
    let mut state = begin("old-value");
    for key in ['8', 'c'] {
        app::input(&mut state, Code::Char(key));
    }
    assert!(guide(&state).lets_time_run());
    skip_to_end(&mut state);
    assert!(guide(&state).tutor().passes());
}
