//! Reads the pages that end the exam and a review.

use faultlab_course::lessons::format::Choice;
use faultlab_course::lessons::{LessonProgress, Progress};
use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_lessons::{EXAM, LESSONS};

use super::course_tests::{guide, screen_of};
use super::learner::{SAVED, TODAY, assert_shows, press, saved, screen, start};
use crate::tui::State;
use crate::tui::oncall::OnCall;
use crate::tui::results::ExamResult;
use crate::tui::screen::startup_options::StartScreen;

/// A decision that was answered wrongly.
struct Miss {
    /// The screen at 80x24 and at 120x36.
    screens: [String; 2],
    chosen: String,
    right: String,
    why: String,
}

/// Opens the exam with a fixed salt, which is otherwise random.
fn begin_exam() -> State {
    SAVED.with_borrow_mut(|saved| saved.lessons.entry(EXAM.to_owned()).or_default().add_salt(7));
    start(StartScreen::Lesson(EXAM.into()))
}

fn diagnose(state: &mut State, knows: bool) {
    let number = state.stack.page::<OnCall>().expect("a case is open").number;
    let answer = &Dealer::deal(number).answers[0];
    let is_overload = answer.accepted().iter().any(|class| class.digit() == '9');
    let wrong = if is_overload { '6' } else { '9' };
    let digit = if knows { answer.class.digit() } else { wrong };
    press(state, &format!("{}{digit}⏎", "↓".repeat(answer.suspect.0)));
}

/// Misses the first `cases` cases and the first `decisions` decisions, and gets the others right.
fn sit(state: &mut State, mut cases: usize, decisions: usize) -> Vec<Miss> {
    let mut missed = Vec::new();
    while state.stack.page::<ExamResult>().is_none() {
        if state.lab().is_none() {
            diagnose(state, cases == 0);
            cases = cases.saturating_sub(1);
            continue;
        }
        if let Some(question) = guide(state).tutor().current_step().question() {
            let options = question.options.to_vec();
            let right = options.iter().position(Choice::is_right).expect("one is");
            let mut choice = right;
            if missed.len() < decisions {
                choice = (right + 1) % options.len();
                state.toast = None;
                missed.push(Miss {
                    screens: [(80, 24), (120, 36)].map(|size| screen_of(state, size)),
                    chosen: options[choice].text().to_owned(),
                    right: options[right].text().to_owned(),
                    why: options[right].why().to_owned(),
                });
            }
            press(state, &(choice + 1).to_string());
        }
        press(state, "⏎");
    }
    missed
}

/// Returns the rows from the picture's heading to the question.
fn picture(screen: &str) -> Vec<&str> {
    let rows = screen.lines().skip_while(|row| !row.contains("─ t = "));
    rows.take_while(|row| {
        !["Which one", "Every node", "Clients complain", "This store"]
            .iter()
            .any(|text| row.contains(text))
    })
    .collect()
}

/// Lists what a picture says of its run. Its lines depend on the room that it gets.
fn facts(screen: &str) -> Vec<String> {
    let rows = picture(screen);
    assert!(rows.len() > 8, "{screen}");
    let words: Vec<&str> = rows.iter().flat_map(|row| row.split_whitespace()).collect();
    let mut facts = vec![rows[0].split(['─', ';']).next().unwrap_or_default().trim().to_owned()];
    for three in words.windows(3) {
        let is_role = ["CRASHED", "leader"].contains(&three[1]) && three[2] != "elected";
        if is_role || three[1] == "queued" {
            facts.push(three[..2].join(" "));
        }
    }
    // The marks of the slow and failed requests differ with every seed.
    let marks = rows.iter().skip_while(|row| !row.contains("REQUESTS")).nth(1);
    facts.extend(marks.map(|row| row.trim().to_owned()));
    facts.sort();
    facts
}

#[test]
#[ignore = "slow"]
fn the_result_of_a_passed_exam_stays_and_leads_to_practice() {
    let mut state = begin_exam();
    sit(&mut state, 1, 2);
    let page = screen(&mut state);
    for words in ["course is complete", "5 of 6 on-call", "9 of 11 design", "3 questions"] {
        assert_shows(&mut state, words);
    }
    assert_shows(&mut state, "not passed 14 of its lessons");
    state = start(StartScreen::Home);
    assert_shows(&mut state, "complete: the exam is passed");
    press(&mut state, "↓⏎⏎");
    assert_eq!(screen(&mut state), page);

    // An attempt that is only begun does not replace it.
    press(&mut state, "r⏎");
    state = start(StartScreen::Lesson(EXAM.into()));
    assert_shows(&mut state, "9 of 11 design");
    press(&mut state, "→");
    for words in ["case 1", "NODES", "✗ You said"] {
        assert_shows(&mut state, words);
    }
    press(&mut state, "⎋⏎");
    assert_shows(&mut state, "faultlab › Practice");
}

#[test]
#[ignore = "slow"]
fn each_missed_decision_returns_with_its_own_picture_in_both_attempts() {
    let mut state = begin_exam();
    for attempt in 1..=2 {
        let missed = sit(&mut state, 0, usize::MAX);
        assert_eq!((missed.len(), saved(EXAM).finished), (11, attempt));
        state = start(StartScreen::Lesson(EXAM.into()));
        assert_shows(&mut state, "Not passed");
        for miss in missed {
            press(&mut state, "⏎");
            for words in [format!("{} ✗", miss.chosen), format!("{} ✓", miss.right), miss.why] {
                assert_shows(&mut state, &words);
            }
            for (size, asked) in [(80, 24), (120, 36)].into_iter().zip(&miss.screens) {
                let shown = screen_of(&mut state, size);
                assert_eq!(facts(&shown), facts(asked), "{shown}\n{asked}");
            }
        }
        press(&mut state, "⏎r");
    }
}

#[test]
#[ignore = "slow"]
fn skipping_a_decision_says_that_it_counts_as_wrong() {
    let mut state = begin_exam();
    while state.lab().is_none() || guide(&state).tutor().current_step().question().is_none() {
        let keys = if state.lab().is_none() { "0⏎" } else { "⏎" };
        press(&mut state, keys);
    }
    assert_shows(&mut state, "x skip (counts as wrong)");
    press(&mut state, "⏎");
    assert_shows(&mut state, "x skips the question, and counts as wrong");
    press(&mut state, "x");
    assert_shows(&mut state, "so it counts as wrong");
}

#[test]
#[ignore = "slow"]
fn a_stray_key_repairs_nothing_in_a_case_of_the_exam() {
    let mut state = begin_exam();
    press(&mut state, "⏎⏎");
    let before = screen(&mut state);
    press(&mut state, "xnRs↓↑");
    assert_eq!(screen(&mut state), before);
}

#[test]
#[ignore = "slow"]
fn the_exam_opens_with_the_progress_of_every_release() {
    for text in [
        include_str!("../../../../tests/stored/0024192f/progress.json"),
        include_str!("../../../../tests/stored/3807767d/progress.json"),
        include_str!("../../../../tests/stored/b5197a8c/progress.json"),
        include_str!("../../../../tests/stored/50805874/progress.json"),
    ] {
        SAVED.set(Progress::read(text).expect("it is valid"));
        let before = saved(EXAM);
        let mut state = start(StartScreen::Lesson(EXAM.into()));
        assert_shows(&mut state, "Final exam");
        assert_eq!(saved(EXAM), before);
    }
}

#[test]
fn a_review_ends_with_its_score_and_the_first_day_that_has_another() {
    for (name, _) in &LESSONS[..2] {
        let finished = LessonProgress { finished: 1, ..LessonProgress::default() };
        SAVED.with_borrow_mut(|saved| saved.lessons.insert((*name).to_owned(), finished));
    }
    for (right, score, next, days) in [
        (1, "1 of 2 correct", "In 1 day, on 6 January 2027", 1),
        (2, "2 of 2 correct", "In 2 days, on 8 January 2027", 2),
    ] {
        let mut state = start(StartScreen::Review);
        for index in 0..2 {
            let question = guide(&state).tutor().current_step().question().expect("a question");
            let choice =
                question.options.iter().position(|option| option.is_right() == (index < right));
            press(&mut state, &format!("{}⏎", choice.expect("it has both kinds") + 1));
        }
        assert_shows(&mut state, score);
        assert_shows(&mut state, next);
        TODAY.set(TODAY.get() + days - 1);
        assert!(start(StartScreen::Review).lab().is_none());
        TODAY.set(TODAY.get() + 1);
        assert!(start(StartScreen::Review).lab().is_some());
    }
}
