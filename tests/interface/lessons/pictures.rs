//! Checks that the pictures of version 2 lessons show what their text says.

use crossterm::event::KeyCode;
use faultlab::testing::State;
use faultlab::testing::exercise::ExerciseScreen;
use faultlab_course::lessons::Input;
use faultlab_course::lessons::page_content::Block;
use faultlab_lessons::{COURSE, LESSONS};

use crate::common::{former_lesson, open_former as begin, open_lesson, press, text};

const SIZES: [(u16, u16); 2] = [(80, 24), (120, 36)];

fn guide(state: &State) -> &ExerciseScreen {
    state.stack.get::<ExerciseScreen>().expect("a lesson is open")
}

fn is_over(state: &State) -> bool {
    guide(state).page.step_number == guide(state).page.step_count
}

fn can_skip(state: &State) -> bool {
    guide(state).page.offers.iter().any(|offer| offer.input == Input::Skip)
}

fn advance(state: &mut State) {
    press(state, if can_skip(state) { KeyCode::Char('x') } else { KeyCode::Enter });
}

fn open(lesson: &str, name: &str) -> State {
    let mut state = begin(lesson);
    let steps = former_lesson(lesson).steps;
    let index = steps.iter().position(|step| step.name() == name).expect("the step exists");
    while guide(&state).page.step_number <= index {
        advance(&mut state);
    }
    state
}

/// Returns the words of a node's row in each panel.
fn row<'a>(screen: &'a str, node: &str) -> Vec<Vec<&'a str>> {
    let starts = [format!(" {node}  "), format!(" {node}! ")];
    let line = screen.lines().find(|line| starts.iter().any(|start| line.starts_with(start)));
    line.expect(screen).split('│').map(|panel| panel.split_whitespace().collect()).collect()
}

#[test]
fn a_faulty_commander_and_a_faulty_lieutenant_look_the_same_to_n2() {
    let mut state = open("what-if-it-lies", "same-view");
    advance(&mut state);
    assert!(can_skip(&state), "the question is still open");
    for (width, height) in SIZES {
        let screen = text(&mut state, width, height);
        let [n1, n2, n3] = ["n1", "n2", "n3"].map(|node| row(&screen, node));
        assert_eq!(n2[0], n2[1], "{screen}");
        assert!(n2[0].ends_with(&["attack", "retreat", "retreat"]), "{screen}");
        assert!(n3[0].contains(&"traitor") && n1[1].contains(&"traitor"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn the_picture_stops_at_the_alarm_that_an_experiment_reports() {
    let mut state = open("name-half-green", "what");
    for (key, has_alarm) in [('a', false), ('b', true)] {
        press(&mut state, KeyCode::Char(key));
        let screen = text(&mut state, 80, 24);
        let monitor = screen.split(['│', '\n']).find(|it| it.starts_with(" m1 ")).expect(&screen);
        assert_eq!(monitor.contains("unhealthy"), has_alarm, "{screen}");
    }
}

#[test]
fn the_feedback_gives_the_results_of_fixes_that_were_not_tried() {
    let mut state = open("what-if-it-lies", "outvote");
    let results = |state: &State| {
        let blocks = guide(state).page.blocks.iter();
        blocks.filter(|block| matches!(block, Block::Probe { found: Some(_), .. })).count()
    };
    assert_eq!(results(&state), 0);
    advance(&mut state);
    assert_eq!(results(&state), 2);
}

#[test]
#[ignore = "slow"]
fn a_split_decision_is_the_transaction_on_screen() {
    let mut state = open("which-protocol", "cell-3pc");
    while can_skip(&state) {
        advance(&mut state);
    }
    let screen = text(&mut state, 80, 24);
    assert!(screen.contains(" n2  committed ") && screen.contains(" n4! aborted "), "{screen}");
}

#[test]
#[ignore = "slow"]
fn no_page_has_a_coded_value_or_a_sole_leader_that_is_behind() {
    let is_coded = |word: &str| {
        word.strip_suffix(['b', 'c', 'd']).is_some_and(|number| number.parse::<u32>().is_ok())
    };
    for (name, _) in &LESSONS[..COURSE] {
        let mut state = begin(name);
        while !is_over(&state) {
            for (width, height) in SIZES {
                let screen = text(&mut state, width, height);
                // These tables compare values, and a long run has more of them than there are
                // letters. A letter that was used again would mean two things.
                let titles = [" replicas, R = ", "The three phases of request "];
                let compares_values = titles.iter().any(|title| screen.contains(title));
                let has_code = screen.split(|it: char| !it.is_alphanumeric()).any(is_coded);
                assert!(compares_values || !has_code, "{screen}");
                // Only a leader's box has a thick border.
                let lags = |cell: &str| cell.starts_with("log") && cell.contains("behind");
                let is_sole = screen.matches('┏').count() == 1;
                assert!(!(is_sole && screen.split('┃').any(lags)), "{screen}");
            }
            advance(&mut state);
        }
    }
}

#[test]
fn the_history_of_a_retried_write_is_not_linearizable() {
    let screen = text(&mut open("no-answer", "undone"), 80, 24);
    let (before, after) = screen.split_once("k1 = B").expect(&screen);
    assert!(before.contains("reads A") && after.contains("reads A"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_task_does_not_accept_a_fault_that_its_text_rules_out() {
    for (lesson, task, wrong, right) in
        [("fault-error-failure", "back", "2k", "2u"), ("dead-or-silent", "cut-off", "4p", "8c")]
    {
        for keys in [wrong, right] {
            let mut state = open(lesson, task);
            keys.chars().for_each(|key| press(&mut state, KeyCode::Char(key)));
            let page = guide(&state).page.plain();
            assert_eq!(page.contains("Watch what that does"), keys == wrong, "{keys}: {page}");
        }
    }
}

#[test]
fn a_users_exercise_plays_a_weak_attempt_out_and_says_why_it_fell_short() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    // It has the name of a built-in exercise, which plays as a task.
    let file = folder.path().join("silence-the-strong.ron");
    let stored = include_str!("../../stored/b5197a8c/lessons/b06-silence-the-strong.ron");
    std::fs::write(&file, stored).expect("written");
    let mut state = open_lesson("silence-the-strong", Some(file));
    while guide(&state).page.kind != "do" {
        advance(&mut state);
    }
    press(&mut state, KeyCode::Char('1'));
    assert!(!guide(&state).page.plain().contains("succeeded"));
    for _ in 0..5_000 {
        faultlab::testing::app::tick(&mut state, 100_000, &mut || false);
        let page = guide(&state).page.plain();
        if page.contains("requests succeeded") {
            // A retry is deduplicated in this run, but that is not what tolerates the crash.
            assert!(!page.contains("idempotency"), "{page}");
            return;
        }
    }
    panic!("{}", text(&mut state, 80, 24));
}
