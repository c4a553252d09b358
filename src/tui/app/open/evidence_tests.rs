//! Solves the decisions of the exam from nothing but the drawn screen.

use std::collections::BTreeSet;

use faultlab_course::lessons::{Input, LessonProgress, Tutor, find};
use faultlab_lessons::EXAM;

use super::course_tests::{begin, screen_of};
use crate::tui::exercise::ExerciseScreen;
use crate::tui::lab::Lab;

const SIZES: [(u16, u16); 7] =
    [(80, 24), (80, 27), (90, 25), (100, 30), (120, 36), (160, 24), (200, 60)];

/// Lists the zone of each card that also shows a version, with the line beneath it.
fn cards(screen: &str) -> Vec<(char, String)> {
    let rows: Vec<Vec<char>> = screen.lines().map(|it| it.chars().collect()).collect();
    let text = |x: usize, y: usize| rows[y].iter().skip(x).take(18).collect::<String>();
    let places = (0..rows.len() - 1).flat_map(|y| (0..rows[y].len()).map(move |x| (x, y)));
    let cards =
        places.filter(|&(x, y)| text(x, y).starts_with("zone ") && text(x, y).contains("1."));
    cards.map(|(x, y)| (rows[y][x + "zone ".len()], text(x, y + 1))).collect()
}

fn number_before(screen: &str, words: &str) -> Option<usize> {
    screen.split_once(words)?.0.split_whitespace().last()?.parse().ok()
}

/// Returns a part of the answer that the screen supports.
fn solve(screen: &str) -> Option<&'static str> {
    let (has, nodes) = (|it: &str| screen.contains(it), number_before(screen, " nodes")?);
    if has("Spreading") {
        let cards = Some(cards(screen)).filter(|it| it.len() == nodes)?;
        let crashed = || cards.iter().filter(|it| it.1.starts_with("crashed"));
        return match crashed().map(|it| it.0).collect::<BTreeSet<_>>().len() {
            0 => (has("╌╌╌") && has("╳") && has(" leader ")).then_some("check its quorum"),
            1 => Some("Spreading"),
            _ if crashed().any(|it| it.1.contains("times")) => Some("Upgrading"),
            _ => Some("Adding one"),
        };
    }
    if has("retry budget") {
        return match number_before(screen, "queued at") {
            Some(50..) => Some("retry budget"),
            Some(_) if has("leader elected") => (has("▲▲") || has("retries")).then_some("leader"),
            // A crash takes one election, and its alarm is for the first leader.
            _ if has("alarm for n1") && has("✗✗") => Some("Halving"),
            _ => has("leaders elected").then_some("Doubling"),
        };
    }
    let words: Vec<&str> = screen.split_whitespace().collect();
    let entries = words.windows(3).filter(|it| it[0] == "entry" && it[1].ends_with(':'));
    let differ = entries.map(|it| it[2]).collect::<BTreeSet<_>>().len() > 1;
    match screen.matches("CRASHED").count() {
        0 => (differ || has(" committed ") && has(" aborted ")).then_some("PBFT"),
        down if 2 * down < nodes => has("phase commit").then_some("Raft"),
        _ => Some("seven"),
    }
}

#[test]
#[ignore = "slow"]
fn every_decision_can_be_solved_from_its_screen() {
    let (mut state, mut names, mut unsolved) = (begin(EXAM), BTreeSet::new(), Vec::new());
    for (learner, finished) in (0..6).flat_map(|it| [(7 * it, 0), (7 * it, 1)]) {
        let mut kept = LessonProgress { finished, ..LessonProgress::default() };
        kept.add_salt(learner);
        let (mut tutor, mut run) = Tutor::begin(
            find(EXAM).expect("listed").expect("valid").into_exercise().expect("it is an exercise"),
            kept,
        );
        while !tutor.is_over() {
            if let Some(asked) = tutor.current_step().question() {
                let lab = Lab::new(run.clone(), EXAM.to_owned());
                state.open_run(
                    ExerciseScreen::new(EXAM.to_owned(), tutor.clone()).into_screens(lab),
                );
                let right = asked.options.iter().find(|it| it.is_right()).expect("one is").text();
                let mut screens = SIZES.into_iter().map(|size| screen_of(&mut state, size));
                let wrong = screens.find(|it| solve(it).is_none_or(|part| !right.contains(part)));
                unsolved.extend(wrong.map(|it| format!("{}, learner {learner}\n{it}", asked.name)));
                names.insert(asked.name.to_owned());
                _ = tutor.step(&mut run, Input::Skip);
            }
            tutor.step(&mut run, Input::Next).expect("the step is done");
        }
    }
    assert!(unsolved.is_empty(), "{}", unsolved.concat());
    assert_eq!(names.len(), 22);
}
