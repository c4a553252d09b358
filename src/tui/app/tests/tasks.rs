//! Plays the tasks of the course with keys and ticks, as a learner would.

use std::collections::BTreeSet;

use faultlab_course::lessons::format::ExerciseStep;
use faultlab_course::lessons::{self, Input, LessonProgress, TASKS, Tutor};
use faultlab_lab::{RunCommand, Session};
use faultlab_protocols::oracles::{Severity, Signal};
use faultlab_sim::{ClientReport, EventKind, Op};
use faultlab_support::share;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::exercise::ExerciseScreen;
use crate::tui::exercise::attempt::Phase;
use crate::tui::input::{Code, fault_keys};
use crate::tui::lab::Lab;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::{State, app};

const TICK_US: u64 = 100_000;
const SIZES: [(u16, u16); 3] = [(80, 24), (120, 36), (200, 60)];
/// The keys for each task's last injection, and those that lead up to it. `→` is the arrow, `⏎` is
/// Enter, and `.` waits for the result.
pub(in crate::tui::app) const SOLUTIONS: [(&str, &str); 14] = [
    ("2.⏎", "2"),
    ("1x⏎1.1.", "1"),
    ("", "4p"),
    ("", "4p"),
    ("", "2w"),
    ("", "3s"),
    ("", "8c"),
    ("", "4p"),
    ("", "5n"),
    ("", "6e"),
    ("→", "7z"),
    ("", "9s"),
    ("", "1"),
    ("→→→", "8c"),
];
/// The tasks that are not on the path through the course, with their keys.
const OPTIONAL: [(&str, (&str, &str)); 4] = [
    ("one-deaf-leader", ("", "3r")),
    ("silence-the-strong", ("1.", "1")),
    (GOSSIP, ("", "6t")),
    ("one-blink", ("→→→→→→", "1")),
];
const GOSSIP: &str = "spread-a-mistake";
/// The tasks whose fault is tolerated or unnoticed, or that have no clients.
const WITHOUT_FAILURE: [&str; 3] = ["break-false-suspicion", "imitate-a-crash", GOSSIP];

fn all_tasks() -> impl Iterator<Item = (&'static str, (&'static str, &'static str))> {
    TASKS.into_iter().zip(SOLUTIONS).chain(OPTIONAL)
}

struct Learner(State);

impl Learner {
    fn at(task: &str, size: (u16, u16)) -> Learner {
        let start = StartScreen::Lesson(task.to_owned());
        let mut state = State::new(start, StartupOptions::default());
        state.size = size;
        Learner(state)
    }

    fn lab(&self) -> &Lab {
        self.0.lab().expect("a run is open")
    }

    fn lesson(&self) -> &ExerciseScreen {
        self.0.stack.get().expect("a lesson is open")
    }

    fn phase(&self) -> Phase {
        self.lesson().attempt().expect("a task is open").phase
    }

    fn press(&mut self, keys: &str) {
        for key in keys.chars() {
            match key {
                '.' => _ = self.watch(|_| {}),
                '→' => _ = app::input(&mut self.0, Code::Right),
                '⏎' => _ = app::input(&mut self.0, Code::Enter),
                '⌫' => _ = app::input(&mut self.0, Code::Backspace),
                _ => _ = app::input(&mut self.0, Code::Char(key)),
            }
        }
    }

    /// Plays until there is a result, and returns the real microseconds that this has taken.
    fn watch(&mut self, mut each_second: impl FnMut(&Learner)) -> u64 {
        let mut played_us = 0;
        while self.phase() == Phase::Playing {
            assert!(played_us < 30_000_000, "{}", self.screen());
            if played_us % 1_000_000 == 0 {
                each_second(self);
            }
            app::tick(&mut self.0, TICK_US, &mut || false);
            played_us += TICK_US;
        }
        played_us
    }

    fn screen(&self) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, self.0.size.0, self.0.size.1));
        app::draw::draw(&self.0, buf.area, &mut buf);
        let mut text = String::new();
        for row in buf.area.rows() {
            text.extend(row.positions().map(|at| buf[at].symbol()));
            text.push('\n');
        }
        text
    }

    #[track_caller]
    fn sees(&self, texts: &[&str]) {
        let screen = self.screen();
        let words = screen.split_whitespace().collect::<Vec<_>>().join(" ");
        for text in texts {
            assert!(words.contains(text), "{text}\n{screen}");
        }
    }
}

fn has_failed_clients(session: &Session) -> bool {
    session.signals().filter_map(Signal::raised).any(|finding| finding.grade == Severity::Failure)
}

fn solve(task: &str, (before, keys): (&str, &str), size: (u16, u16)) {
    let mut learner = Learner::at(task, size);
    learner.press(before);
    learner.press(keys);
    let played_us = learner.watch(|learner| {
        learner.sees(&["GOAL", "FAULT", "ERROR", "FAILURE"]);
        let told = learner.screen() + &app::draw::aloud(&learner.0);
        assert!(!told.to_lowercase().contains("done"), "{told}");
    });
    assert!((4_000_000..20_000_000).contains(&played_us), "{task}: {played_us}");
    learner.sees(&["✓ DONE", "FAULT", "ERROR", "FAILURE", "Enter why", "Space replay"]);
    let has_failure = has_failed_clients(learner.lab().session());
    assert_eq!(has_failure, !WITHOUT_FAILURE.contains(&task), "{task}");

    let end = learner.lab().session().digest();
    learner.press(" ");
    assert!(learner.watch(|_| {}) >= 4_000_000, "{task}");
    assert_eq!(
        (learner.phase(), learner.lab().session().digest()),
        (Phase::Reached, end),
        "{task}"
    );

    learner.press("⏎");
    app::tick(&mut learner.0, 0, &mut || false);
    learner.sees(&["FAULT", "ERROR", "FAILURE", "Enter next"]);
    assert_eq!(learner.screen().contains("None so far"), !has_failure, "{}", learner.screen());
    assert!(!learner.lesson().is_over());
    learner.press("⏎");
    assert!(learner.lesson().is_over() && learner.lesson().tutor().passes(), "{task}");
}

#[test]
#[ignore = "slow"]
fn each_task_tells_its_run_before_the_result_replays_it_and_ends_on_the_explanation() {
    for (index, (task, keys)) in share(all_tasks().enumerate()) {
        solve(task, keys, SIZES[index % SIZES.len()]);
    }
}

/// Asks the released tutor, which knows nothing of attempts, whether a command meets the goal.
fn meets_goal(task: &str, command: RunCommand) -> bool {
    let lesson = lessons::find(task)
        .expect("it is built in")
        .expect("it is valid")
        .into_exercise()
        .expect("it is an exercise");
    let (mut tutor, mut session) = Tutor::begin(lesson, LessonProgress::default());
    tutor.apply(&mut session, command).expect("the task is open");
    tutor.due().is_some()
}

#[test]
#[ignore = "slow"]
fn any_fault_that_reaches_the_goal_counts_and_any_other_is_answered_in_ten_seconds() {
    let mut cases = Vec::new();
    for (task, _) in all_tasks().skip(2) {
        for digit in Learner::at(task, SIZES[0]).lesson().offered_classes() {
            let variants: Vec<_> = fault_keys::variants(digit).collect();
            let variant = variants[cases.len() % variants.len()];
            cases.push((task, digit, (variants.len() > 1).then_some(variant.letter)));
        }
    }
    for (task, digit, letter) in share(cases) {
        let mut learner = Learner::at(task, SIZES[0]);
        let start = learner.lab().session().digest();
        learner.press(&[digit].into_iter().chain(letter).collect::<String>());
        // The lab refuses a fault that has nothing to act on.
        let Some((_, command)) = learner.lab().session().commands().last().cloned() else {
            continue;
        };
        let played_us = learner.watch(|_| {});
        let screen = learner.screen();
        assert_eq!(learner.phase() == Phase::Reached, meets_goal(task, command), "{screen}");
        if learner.phase() == Phase::Missed {
            assert!(played_us <= 8_000_000, "{played_us}\n{screen}");
            assert!(!screen.contains("has not happened that"), "{screen}");
            learner.sees(&[
                "Your fault (",
                "Not the goal: ",
                "The goal needs",
                "FAULT",
                "ERROR",
                "FAILURE",
                "Enter try again",
            ]);
            learner.press("⏎");
            assert_eq!(
                (learner.phase(), learner.lab().session().digest()),
                (Phase::Choosing, start)
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn from_the_third_task_on_only_the_last_hint_names_the_keys() {
    for (task, (_, keys)) in all_tasks().skip(2) {
        let mut learner = Learner::at(task, SIZES[0]);
        let ExerciseStep::Do(step) = learner.lesson().tutor().current_step().clone() else {
            panic!("{task}")
        };
        let (premise, goal) = step.task.split_once("\n\n").expect("it has both");
        learner.sees(&[premise, goal]);
        assert!(learner.lesson().offered_classes().len() >= 2, "{task}");
        let class = format!("({})", &keys[..1]);
        let names_keys = |learner: &Learner| learner.screen().to_lowercase().contains("press ");
        for _ in 0..2 {
            assert!(!names_keys(&learner) && !learner.screen().contains(&class), "{task}");
            learner.press("i");
        }
        assert!(!names_keys(&learner) && learner.screen().contains(&class), "{task}");
        learner.press("i");
        learner.sees(&[&format!("ress {}", &keys[..1])]);
    }
}

#[test]
fn a_task_offers_the_classes_taught_so_far_and_can_be_skipped() {
    let mut learner = Learner::at("old-value", SIZES[0]);
    assert_eq!(learner.lesson().offered_classes(), ['1', '2', '3', '4', '8']);
    learner.press("→i");
    learner.sees(&["HINT 1", "target (n2)", "n skip task"]);
    learner.press("n");
    learner.sees(&["The hierarchy of failure models"]);
}

#[test]
fn a_solution_that_was_shown_plays_too_but_earns_no_tick() {
    let mut learner = Learner::at("old-value", SIZES[0]);
    learner.press("x");
    assert!(learner.lab().session().in_past() && learner.phase() == Phase::Playing);
    learner.press("x");
    learner.sees(&["SHOWN", "stale read"]);
    learner.press("⏎⏎");
    assert!(learner.lesson().is_over() && !learner.lesson().tutor().passes());
    // Going back shows the same run again.
    learner.press("⌫x");
    assert_eq!(learner.phase(), Phase::Reached);
    assert!(learner.lesson().page.offers.iter().any(|offer| offer.input == Input::Next));
}

#[test]
fn asking_why_during_an_attempt_explains_its_end() {
    let mut learner = Learner::at("write-from-the-past", SIZES[0]);
    learner.press("4pw");
    learner.sees(&["read an old value?", "FAILURE"]);
    assert!(!learner.screen().contains("CONTAINED"), "{}", learner.screen());
}

#[test]
fn the_first_task_shows_the_lost_write_in_the_words_of_its_lesson() {
    let mut learner = Learner::at(TASKS[0], SIZES[0]);
    let mut seen = learner.screen();
    for keys in ["2", "⏎2"] {
        learner.press(keys);
        learner.watch(|learner| seen += &learner.screen());
        seen += &learner.screen();
    }
    learner.sees(&["memory B → A", "disk A", "ERROR server lost B", "FAILURE stale read"]);
    learner.press("⏎");
    app::tick(&mut learner.0, 0, &mut || false);
    learner.sees(&["write B", "value A"]);
    seen += &learner.screen();
    for untaught in ["raft", "term ", "crash-recovery", "fsync", "quorum", "log ", "linearizab"] {
        assert!(!seen.to_lowercase().contains(untaught), "{untaught}\n{seen}");
    }
}

#[test]
fn the_task_on_two_phase_commit_opens_without_a_node_in_doubt() {
    let learner = Learner::at("leave-them-waiting", SIZES[0]);
    learner.sees(&["HEALTHY"]);
    assert_eq!(learner.screen().matches("in doubt").count(), 1, "only the goal says so");
}

#[test]
#[ignore = "slow"]
fn every_built_in_exercise_with_a_goal_is_a_task() {
    let mut with_goal = BTreeSet::new();
    for (name, _) in &faultlab_lessons::LESSONS[faultlab_lessons::COURSE..] {
        let lesson = lessons::find(name)
            .expect("it is built in")
            .expect("it is valid")
            .into_exercise()
            .expect("it is an exercise");
        if lesson.steps.iter().any(|step| matches!(step, ExerciseStep::Do(_))) {
            with_goal.insert(*name);
        }
    }
    assert_eq!(with_goal, all_tasks().map(|(task, _)| task).collect());
}

#[test]
#[ignore = "slow"]
fn an_optional_task_offers_the_classes_of_its_lesson_and_is_not_part_of_the_course() {
    let mut learner = Learner::at("one-deaf-leader", SIZES[0]);
    assert_eq!(learner.lesson().offered_classes(), ['1', '2', '3', '4', '8']);
    assert!(!learner.screen().contains("skip task"), "{}", learner.screen());
    learner.press("1x");
    learner.sees(&["contained by failover", "the service has not stopped"]);

    let mut learner = Learner::at("silence-the-strong", SIZES[0]);
    learner.press("1x");
    learner.sees(&["NOT YET", "contained by failover", "Faults left: 1 of 2"]);
    learner.press("1x⏎⏎");
    assert_eq!(learner.lesson().next_lesson(), Some("name-two-stories"));
}

#[test]
#[ignore = "slow"]
fn an_optional_task_is_not_solved_by_a_fault_that_its_goal_rules_out() {
    let cases = [
        ("one-deaf-leader", "8b", "the service has not stopped"),
        ("silence-the-strong", "1x→6w", "the task rules out selective silence"),
        (GOSSIP, "6v", "another fault than the task asks for"),
        ("one-blink", "7z", "web.1 has crashed"),
        ("one-blink", "7v", "web.1 has crashed"),
    ];
    for (task, keys, reason) in share(cases) {
        let mut learner = Learner::at(task, SIZES[0]);
        learner.press(keys);
        learner.press("x");
        learner.sees(&["✗ MISS", "led to a failure", reason, "The goal needs"]);
    }
}

/// Counts the nodes that report a value of `key` which no request in the trace has written to it.
fn corrupt_nodes(session: &Session, key: u64) -> usize {
    let mut written = BTreeSet::new();
    for record in session.newest_records() {
        if let EventKind::Client(ClientReport::Called { op: Op::Write { key, value }, .. }) =
            record.what
        {
            written.insert((key, value));
        }
    }
    let is_corrupt = |item: &(u64, u64)| item.0 == key && !written.contains(item);
    let mut count = 0;
    for node in session.snapshot().nodes {
        let report = session.inspect(node.address, 100).expect("it is a node").report;
        count += usize::from(report.store.iter().any(is_corrupt));
    }
    count
}

/// Returns the number that follows `text` on the screen.
fn number_after(screen: &str, text: &str) -> Option<u64> {
    let (_, rest) = screen.split_once(text)?;
    rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}

/// Checks the picture against the nodes' state. Returns the key and the count that it shows.
fn check_corruption_picture(learner: &Learner) -> Option<(u64, usize)> {
    let screen = learner.screen();
    let key = number_after(&screen, "Nodes with a corrupt value of k")?;
    let count = corrupt_nodes(learner.lab().session(), key);
    learner.sees(&[&format!("✗ {count} corrupt"), &format!("{count} of 50 running nodes")]);
    let grid = screen.lines().filter(|line| line.trim_start().starts_with('│'));
    assert_eq!(grid.map(|line| line.matches('✗').count()).sum::<usize>(), count, "{screen}");
    if let Some(told) = number_after(&screen, "gets a corrupt value of k") {
        assert_eq!(told, key, "{screen}");
    }
    Some((key, count))
}

#[test]
#[ignore = "slow"]
fn the_gossip_picture_counts_the_nodes_that_hold_the_corrupt_value_as_it_spreads() {
    // In the last case, the first corrupt value does not spread.
    let cases =
        [("6t", SIZES[0]), ("→6o", SIZES[1]), ("→→6m", SIZES[0]), ("→→→→→→→→→→6t", SIZES[2])];
    for (keys, size) in share(cases) {
        let mut learner = Learner::at(GOSSIP, size);
        learner.press(keys);
        let mut shown = BTreeSet::new();
        learner.watch(|learner| shown.extend(check_corruption_picture(learner)));
        let (key, count) = check_corruption_picture(&learner).expect("the result has the picture");
        assert!(shown.len() >= 4, "{keys}: {shown:?}");
        assert!(shown.iter().all(|(own, _)| *own == key), "{keys}: {shown:?}");
        assert_eq!(count, 50, "{keys}");
        learner.sees(&["✓ DONE", "to all 50 nodes"]);

        let mut impatient = Learner::at(GOSSIP, size);
        impatient.press(&format!("{keys}x"));
        assert_eq!(check_corruption_picture(&impatient), Some((key, count)), "{keys}");
        if keys == "6t" {
            learner.sees(&["That one corrupt value spreads"]);
        }
    }
}
