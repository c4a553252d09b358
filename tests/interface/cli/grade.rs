//! Tests of `faultlab grade`: which exercise it uses, the marks, and what it says about them.

#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::process::Command;

use faultlab_assets::TALKS;
use faultlab_course::talks::homework_grading::mark;
use faultlab_course::talks::{self, read_talk};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Homework, Replay, RunCommand, Session, read_scenario};
use faultlab_protocols::faults::{FAULTS, FaultSpec, Target};
use faultlab_sim::{Address, Instant, Rate};
use faultlab_support::share;
use unicode_width::UnicodeWidthStr;

use crate::common::former_talk;

struct Graded {
    code: Option<i32>,
    out: String,
    err: String,
}

impl Graded {
    fn rows(&self) -> Vec<csv::StringRecord> {
        csv::Reader::from_reader(self.out.as_bytes()).records().map(Result::unwrap).collect()
    }

    /// Formats the graded students as `Ada | Eve=missing`: each name, followed by its result unless
    /// the student passed.
    fn marks(&self) -> String {
        let mark = |row: &csv::StringRecord| format!("{}={}", &row[0], &row[1]).replace("=yes", "");
        self.rows().iter().map(mark).collect::<Vec<_>>().join(" | ")
    }
}

fn grade(list: impl AsRef<[u8]>, options: &[&str]) -> Graded {
    let folder = tempfile::tempdir_in(Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
    let path = folder.path().join("list.csv");
    std::fs::write(&path, list).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    let output = command.arg("grade").arg(path).args(options).output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    Graded { code: output.status.code(), out, err: super::commands::unwrapped(&err) }
}

/// Returns the command that injects a fault into the leader, given the fault's key sequence in the
/// lab: a digit for the class and a letter for the variant.
pub(super) fn keys(digit: char, letter: char) -> RunCommand {
    let class = FAULTS.iter().find(|class| class.digit == digit).unwrap();
    let variant = class.variants.iter().find(|variant| variant.letter == letter);
    let fault = (variant.unwrap_or(&class.variants[0]).make)(&Target::Leader, 5);
    RunCommand::Inject { fault, heal_after: None }
}

/// Runs a built-in scenario for `millis` milliseconds, applying `commands` at 1 s, and returns the
/// replay.
pub(super) fn play(scenario: &str, seed: u64, commands: &[RunCommand], millis: u64) -> Replay {
    let scenario = read_scenario(scenario, builtin::find(scenario).unwrap()).unwrap();
    let mut session = Session::new(scenario, seed);
    session.advance_to(Instant(1_000_000), u64::MAX);
    for command in commands {
        session.apply(command.clone());
    }
    session.advance_to(Instant(millis * 1_000), u64::MAX);
    Replay::of(&session)
}

pub(super) fn homework(talk: &str) -> Homework {
    talks::find(talk).unwrap().unwrap().homework.unwrap()
}

/// Plays a run that records the exercise of the former talk `silence`, which stands for a teacher's
/// own. The keys `5` and `w` solve it.
pub(super) fn play_own_homework(seed: u64, commands: &[RunCommand], millis: u64) -> Replay {
    Replay { homework: former_talk("silence").homework, ..play("steady", seed, commands, millis) }
}

/// Returns a replay token that solves the exercise that it records.
fn token(seed: u64) -> String {
    play_own_homework(seed, &[keys('5', 'w')], 2_000).to_token()
}

fn reason(replay: &Replay, talk: &str) -> Option<String> {
    mark(replay, &former_talk(talk).homework.unwrap()).unwrap().failure_reason
}

/// Plays the homework of `silence`: turns `read_index` off at 1 s, and partitions the leader at
/// the given microsecond.
fn solve_silence(partition_at: u64) -> Replay {
    let homework = homework("silence");
    let mut session = play(&homework.scenario, 1, &[read_index_off()], 1_000).open().unwrap();
    session.advance_to(Instant(partition_at), u64::MAX);
    session.apply(keys('8', 'c'));
    session.advance_to(Instant(partition_at + 2_000_000), u64::MAX);
    Replay { homework: Some(homework), ..Replay::of(&session) }
}

pub(super) fn read_index_off() -> RunCommand {
    RunCommand::Set { switch: "read_index".to_owned(), on: false }
}

/// Grades a list of Ada, Bob and Cy, or as many of them as there are runs.
fn grade_runs(runs: &[&Replay], options: &[&str]) -> Graded {
    let line = |(name, run): (&str, &&Replay)| format!("{name},{}\n", run.to_token());
    let list: String = ["Ada", "Bob", "Cy"].into_iter().zip(runs).map(line).collect();
    grade(list, &[&["--csv"], options].concat())
}

#[test]
#[ignore = "slow"]
fn the_recorded_exercise_is_used_only_if_the_class_agrees_on_it() {
    let solved = solve_silence(1_100_000);
    // This violates a guarantee, but not the one that the exercise asks for.
    let pause = play("round-robin-clients", 1, &[keys('5', 'w')], 3_000);
    let unsolved = Replay { homework: solved.homework.clone(), ..pause.clone() };
    let graded = grade_runs(&[&solved, &unsolved], &[]);
    assert_eq!((&*graded.marks(), graded.code), ("Ada | Bob=no", Some(1)));
    assert!(graded.err.contains("the talk `silence`"), "{}", graded.err);

    let unrecorded = Replay { homework: None, ..solved.clone() };
    let rules = Homework { forbids: Vec::new(), expect: Vec::new(), ..homework("silence") };
    let forged = Replay { homework: Some(rules), ..pause };
    for (runs, without_talk, with_talk) in [
        (&[&unrecorded][..], "Ada=ungraded", "Ada"),
        (&[&solved, &unrecorded], "Ada | Bob=ungraded", "Ada | Bob"),
        (&[&solved, &forged], "Ada=ungraded | Bob=ungraded", "Ada | Bob=no"),
        (&[&forged], "Ada=ungraded", "Ada=no"),
    ] {
        let graded = grade_runs(runs, &[]);
        assert_eq!((&*graded.marks(), graded.code), (without_talk, Some(2)));
        assert!(graded.err.contains("--talk"), "{}", graded.err);
        assert_eq!(grade_runs(runs, &["--talk", "silence"]).marks(), with_talk);
    }
}

#[test]
#[ignore = "slow"]
fn a_corrupt_read_is_no_stale_read_however_long_the_run() {
    let homework =
        Homework { expect: homework("silence").expect[..1].to_vec(), ..homework("silence") };
    // Now and then, this core turns a value into one that was overwritten.
    let fault = FaultSpec::FaultyCore { node: Target::Leader, rate: Rate::ALWAYS };
    let core = RunCommand::Inject { fault, heal_after: None };
    for millis in [1_500, 30_000] {
        let run = play(&homework.scenario, 1, std::slice::from_ref(&core), millis);
        let marked = mark(&run, &homework).unwrap();
        assert!(marked.violated.contains(&"linearizable"), "{marked:?}");
        assert!(
            marked.failure_reason.unwrap().contains("requires a stale read"),
            "after {millis} ms"
        );
    }
}

#[test]
#[ignore = "slow"]
fn attempts_are_numbered_by_their_column_or_not_at_all() {
    let [first, second] = [1, 2].map(token);
    let ends = |header: &str, [above, below]: [&str; 2]| {
        let list = format!("Name,{header},Token\nKim,{above},{second}\nKim,{below},{first}\n");
        let rows = grade(list, &["--csv"]).rows();
        rows.iter()
            .map(|row| row[4].split_once("This is ").unwrap().1.to_owned())
            .collect::<Vec<_>>()
    };
    let newest_first = ["submission 2 of 2.", "submission 1 of 2."];
    assert_eq!(ends("attempt", ["10", "9"]), newest_first);
    assert_eq!(ends("Timestamp", ["1/12/2027 9:00:00", "1/4/2027 10:00:00"]), newest_first);
    // One address is one student, however they spell their name.
    let list =
        format!("Name,Email,attempt,Token\nKim,k@a.org,2,{first}\nK. Fern,K@a.org,1,{first}\n");
    assert!(
        grade(list, &["--csv"]).rows()[0][4]
            .ends_with("linearizability. This is submission 2 of 2.")
    );
    for (header, cells) in [("Note", ["2", "1"]), ("Date", ["1/2/2027", "2/1/2027"])] {
        let ends = ends(header, cells);
        assert!(ends[0].starts_with("one of 2 submissions, in unknown order: line 2"), "{ends:?}");
    }
}

#[test]
fn unusable_files_are_refused_with_the_cause() {
    let prose = format!("Hello,\n\nthis is my token: {}\n", token(1));
    for (bytes, cause) in [
        (&b""[..], "the list is empty"),
        (b"Name,Token\nEve,\n", "has no replay token"),
        (b"PK\x03\x04\x14\x00", "export a workbook as CSV"),
        (prose.as_bytes(), "line 1 (`Hello,`) is not"),
    ] {
        let graded = grade(bytes, &[]);
        assert_eq!((graded.code, &*graded.out), (Some(2), ""));
        assert!(graded.err.contains("list.csv") && graded.err.contains(cause), "{}", graded.err);
    }
}

#[test]
fn damaged_tokens_and_skipped_rows_are_reported_with_their_line() {
    let token = token(1);
    let (start, end) = token.split_at(80);
    let list = format!("Homework 1,\nName,Token\nAda,\"{start}\n{end}\"\n\nBob,{start}\n");
    let graded = grade(list, &["--csv"]);
    assert!(graded.err.starts_with("note: skipped line 1 of "), "{}", graded.err);
    let reason = &graded.rows()[1][4];
    assert!(
        reason.starts_with("Cannot read line 6 of ") && reason.contains("truncated"),
        "{reason}"
    );
}

#[test]
#[ignore = "slow"]
fn a_copy_is_flagged_even_after_a_trivial_edit() {
    let ada = solve_silence(1_100_000);
    let edited = |edit: &dyn Fn(&mut Replay)| {
        let mut copy = ada.clone();
        edit(&mut copy);
        copy
    };
    let mut longer = ada.open().unwrap();
    longer.apply(keys('1', '1'));
    longer.advance_to(Instant(4_000_000), u64::MAX);
    let copies = [
        ada.clone(),
        edited(&|copy| copy.commands[1].0.0 += 1),
        edited(&|copy| copy.commands[1].0.0 += 50_000),
        edited(&|copy| copy.seed += 1),
        edited(&|copy| copy.clock.0 += 1),
        edited(&|copy| (copy.digest.0, copy.commands[1].0) = (1, Instant(1_200_000))),
        // These were opened and saved again, so they match their own recordings.
        solve_silence(1_100_001),
        Replay::of(&longer),
    ];
    let own_work = solve_silence(1_120_000);
    for copy in &copies {
        let rows = grade_runs(&[copy, &own_work, &ada], &[]).rows();
        let flags = [(0, "the same run as Cy's"), (2, "the same run as Ada's")];
        assert!(flags.iter().all(|(row, flag)| rows[*row][4].contains(flag)), "{rows:?}");
        assert!(!rows[1][4].contains("same run"), "{rows:?}");
    }

    // No action of this run is at Ada's time, although both are close.
    let mut similar = edited(&|run| run.commands.iter_mut().for_each(|(at, _)| at.0 += 300));
    similar = Replay::of(&similar.reopen().unwrap().session);
    assert!(!grade_runs(&[&ada, &similar], &[]).out.contains("same run"));

    let alone = grade_runs(&[&copies[2]], &[]).out;
    assert!(
        alone.contains("A corrected bug has changed this run, unless it was edited"),
        "{alone}"
    );
    let twice = format!("Ada {0}\nAda {0}\n", ada.to_token());
    assert!(!grade(twice, &["--csv"]).out.contains("same run"));
}

#[test]
#[ignore = "slow"]
fn names_cannot_control_the_terminal_or_shift_the_table() {
    let token = token(1);
    let names = ["李明", "Zoe\u{308}", "\x1b[31m\x1b[2JRed\x07", &"Xavier ".repeat(40), "=1+1"];
    let list = "Name,Token\n".to_owned() + &names.map(|name| format!("{name},{token}\n")).concat();
    let (table, csv) = (grade(&list, &[]).out, grade(&list, &["--csv"]).out);
    assert!(!table.contains('\x1b') && !csv.contains('\x1b') && csv.contains("\"'=1+1\""));
    let columns = table.lines().filter_map(|line| Some(line.split_once("  yes ")?.0.width()));
    assert_eq!(columns.collect::<Vec<_>>(), [13; 5], "{table}");
    assert!(table.lines().all(|line| line.width() <= 100), "{table}");
}

#[test]
#[ignore = "slow"]
fn any_failure_that_health_checks_miss_is_gray() {
    for (digit, letter) in [('5', 's'), ('5', 'w'), ('4', 'w')] {
        let replay = play("steady", 1, &[keys(digit, letter)], 7_000);
        assert_eq!(reason(&replay, "silence"), None, "{digit} {letter}");
    }
    let crash =
        |node| RunCommand::Inject { fault: FaultSpec::CrashStop { node }, heal_after: None };
    for (commands, millis, why) in [
        (vec![], 3_000, "no client is affected"),
        (vec![crash(Target::Leader)], 2_000, "a node crashes or pauses"),
        (vec![crash(Target::Node(Address::Node(5)))], 5_000, "reports a node as unhealthy"),
        (vec![keys('5', 's'), keys('5', 'w')], 3_000, "at most 1 fault, but the run has 2."),
    ] {
        let reason = reason(&play("steady", 1, &commands, millis), "silence").unwrap();
        assert!(reason.contains(why), "{reason}");
    }
}

#[test]
fn overload_counts_as_one_fault() {
    let limit = RunCommand::Set { switch: "capacity_limit".to_owned(), on: true };
    let run = play("steady", 1, &[limit, keys('9', '9')], 1_100);
    assert_eq!(mark(&run, &homework("taxonomy")).unwrap().faults, 1);
}

#[test]
fn an_exercise_can_forbid_a_fault_class() {
    let reason = reason(&play("steady", 1, &[keys('6', '6')], 1_500), "assumptions").unwrap();
    assert!(reason.starts_with("The exercise allows no Byzantine fault"), "{reason}");
    let (_, text) = TALKS.iter().find(|(name, _)| *name == "assumptions").unwrap();
    let report = read_talk("talk.ron", &text.replace("[\"byzantine\"]", "[\"evil\"]")).unwrap_err();
    assert_eq!(&*report.message, "`evil` isn't a fault class");
}

#[test]
fn the_wrong_scenario_fails_without_being_replayed() {
    let mut replay = play("leader-crash", 1, &[], 1_100);
    // Corrupt the replay's digest, so that replaying it would return an error. Grading must reject
    // the wrong scenario without getting that far.
    replay.digest.0 ^= 1;
    assert_eq!(
        reason(&replay, "silence").unwrap(),
        "The exercise is about the scenario `steady`, but the run uses `leader-crash`."
    );
}

#[test]
#[ignore = "slow"]
fn the_columns_are_reported_and_can_be_chosen() {
    let list = format!("Name,Partner,Draft,Final\nAda,Bob,{},{}\n", token(1), &token(2)[..99]);
    let final_only = grade(&list, &["--csv", "--token-column", "final"]);
    assert!(final_only.err.contains("names in column 1 (Name)"), "{}", final_only.err);
    assert_eq!(final_only.marks(), "Ada=unreadable");
    assert_eq!(
        grade(&list, &["--csv", "--name-column", "partner", "--token-column", "3"]).marks(),
        "Bob"
    );
    assert_eq!(grade(&list, &["--name-column", "Pupil", "--token-column", "4"]).code, Some(2));
    let by_year = list.replace("Draft,Final", "2024,2025");
    let chosen = |column| grade(&by_year, &["--csv", "--token-column", column]).marks();
    assert!(chosen("2025") == chosen("4") && chosen("2025") != chosen("2024"));
}

pub(super) fn stale_read() -> Replay {
    // It depends on the seed whether a client is still reading at the old leader.
    let mut runs =
        (1..6).map(|seed| play("steady", seed, &[read_index_off(), keys('8', 'c')], 2_500));
    runs.find(|it| mark(it, &homework("silence")).unwrap().violated.contains(&"linearizable"))
        .unwrap()
}

#[test]
#[ignore = "slow"]
fn no_single_fault_and_no_two_digits_solve_a_builtin_homework() {
    let variants = FAULTS
        .iter()
        .flat_map(|class| class.variants.iter().map(|it| vec![(class.digit, it.letter)]));
    let pairs = ('1'..='9')
        .flat_map(|first| (first..='9').map(move |second| vec![(first, first), (second, second)]));
    let exercises: Vec<_> =
        TALKS.iter().filter_map(|it| talks::find(it.0)?.unwrap().homework).collect();
    assert_eq!(exercises.len(), 3);
    let mut solved = Vec::new();
    for pressed in share(variants.chain(pairs)) {
        let commands: Vec<_> =
            pressed.iter().map(|(digit, letter)| keys(*digit, *letter)).collect();
        let passed = exercises.iter().filter(|it| {
            mark(&play(&it.scenario, 1, &commands, 7_000), it).unwrap().failure_reason.is_none()
        });
        solved.extend(passed.map(|it| format!("{pressed:?}: {}", it.task)));
    }
    assert_eq!(solved, [""; 0]);
    // This run is on `steady`, on which 0.4.0 set the exercise.
    assert_eq!(mark(&stale_read(), &exercises[1]).unwrap().failure_reason, None);
}

#[test]
fn the_files_that_the_lab_saves_are_graded_under_their_names() {
    let folder = tempfile::tempdir_in(Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
    let solved = stale_read().to_ron();
    let unsolved = play("steady", 1, &[], 1_100).to_ron();
    for (name, text) in
        [("ada", &*solved), ("bob", &unsolved), ("eve", &solved[..solved.len() - 40])]
    {
        std::fs::write(folder.path().join(name).with_extension("ron"), text).unwrap();
    }
    let graded = grade(
        format!("Cy {}", play("steady", 2, &[], 1_100).to_token()),
        &[folder.path().to_str().unwrap(), "--csv", "--talk", "silence"],
    );
    assert_eq!(graded.marks(), "Cy=no | ada | bob=no | eve=unreadable", "{}", graded.err);
}
