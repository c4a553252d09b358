//! Tests of `faultlab grade`: parsing lists of student submissions, and grading them fairly.

#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::process::Command;

use crate::share::share;
use faultlab::faults::{FAULTS, FaultSpec, Target};
use faultlab::lab::scenario::builtin;
use faultlab::lab::{Replay, RunCommand, Session, read_scenario};
use faultlab::sim::{Address, Instant};
use faultlab::talks::homework_grading::mark;
use faultlab::talks::{self, TALKS, read_talk};
use unicode_width::UnicodeWidthStr;

use crate::common::{former_talk, former_talk_file};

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
    Graded { code: output.status.code(), out, err }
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

/// Returns a replay token that passes grading both without a homework exercise and for the exercise
/// of the former talk `silence`.
fn token(seed: u64) -> String {
    play("steady", seed, &[keys('5', 'w')], 2_000).to_token()
}

fn reason(replay: &Replay, talk: &str) -> Option<String> {
    mark(replay, former_talk(talk).homework.as_ref()).unwrap().lacks
}

#[test]
#[ignore = "slow"]
fn reads_the_lists_that_programs_and_people_write() {
    let [a, b, c] = [1, 2, 3].map(token);
    let (first, rest) = a.split_at(a.len() / 3);
    let (second, third) = rest.split_at(a.len() / 3);
    let changed = format!("{}{}", if second.starts_with('x') { 'y' } else { 'x' }, &second[1..]);
    let slots = [
        ("$A1", first),
        ("$A2", second),
        ("$A3", third),
        ("$AX", &changed),
        ("$A", &a),
        ("$B", &b),
        ("$C", &c),
        ("\\t", "\t"),
    ];
    let mut wrong = Vec::new();
    for case in include_str!("grade_lists.txt").split("\n== ").skip(1) {
        let (description, rest) = case.split_once('\n').unwrap();
        let (list, expected) = rest.rsplit_once("=> ").unwrap();
        let list = slots.iter().fold(list.to_owned(), |list, (slot, to)| list.replace(slot, to));
        let graded = grade(list.replace('\n', "\r\n"), &["--csv"]);
        let code = i32::from(expected.contains('='));
        if graded.marks() != expected.trim() || graded.code != Some(code) {
            wrong.push(format!("{description}: {} {}", graded.marks(), graded.err));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn reads_any_common_encoding_and_line_ending() {
    let token = token(1);
    let list = |name: &str| format!("{name};{token}\r\nEve;\r\n");
    let utf16 = |text: String| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let legacy = |encoding: &'static encoding_rs::Encoding, text: String| {
        encoding.encode(&text).0.into_owned()
    };
    for (name, bytes) in [
        ("Zoë", format!("\u{feff}{}", list("Zoë")).into_bytes()),
        ("Zoë", list("Zoë").replace('\n', "").into_bytes()),
        ("李明", utf16(format!("\u{feff}{}", list("李明")))),
        ("Müller", legacy(encoding_rs::WINDOWS_1252, list("Müller"))),
        ("Müller", legacy(encoding_rs::MACINTOSH, list("Müller").replace('\n', ""))),
        ("Мария Иванова", legacy(encoding_rs::WINDOWS_1251, list("Мария Иванова"))),
        ("山田さくら", legacy(encoding_rs::SHIFT_JIS, list("山田さくら"))),
    ] {
        assert_eq!(grade(bytes, &["--csv"]).marks(), format!("{name} | Eve=missing"));
    }
}

#[test]
#[ignore = "slow"]
fn repairs_rewritten_and_wrapped_tokens() {
    let has_punctuation = |token: &String| token.contains("--") && token.contains('_');
    let replay = play("steady", 1, &[keys('5', 'w')], 2_000);
    let later =
        |micros: u64| Replay { clock: Instant(2_000_000 + micros), ..replay.clone() }.to_token();
    let token = (0..5_000).map(later).find(has_punctuation).unwrap();
    let mut forms = vec![
        token.replace("--", "—"),
        token.replace('-', "–"),
        token.replace('-', "%2D").replace('_', "%5F"),
        token.replace('_', "\\_"),
        token.replace('_', "_\u{200b}"),
        token.replace('-', "-2D").replace('_', "-5F"),
    ];
    for width in [2, 7, 72, token.len() - 1] {
        let lines = token.as_bytes().chunks(width).map(|line| str::from_utf8(line).unwrap());
        forms.push(lines.collect::<Vec<_>>().join("\n> "));
    }
    for form in forms {
        assert_eq!(grade(format!("Ada {form}\nEve\n"), &["--csv"]).marks(), "Ada | Eve=missing");
    }
}

#[test]
fn unusable_files_are_refused_with_the_cause() {
    let yaml = format!("s1:\n  - :name: Ana\n    :sid: '1'\n  :answers:\n    '1': {}\n", token(1));
    let transposed = format!("Ada,Bob\n{},{}\n", token(1), token(2));
    for (bytes, cause) in [
        (&b""[..], "the list is empty"),
        (b"Name,Token\nEve,\n", "has no replay token"),
        (b"PK\x03\x04\x14\x00", "export it as CSV"),
        (yaml.as_bytes(), "YAML"),
        (transposed.as_bytes(), "line 2 has 2 tokens but no name"),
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
    let graded = grade(format!("Homework 1,\nAda,\"{start}\n{end}\"\n\nBob,{start}\n"), &["--csv"]);
    assert!(graded.err.ends_with("note: skipped line 1: Homework 1\n"), "{}", graded.err);
    let reason = &graded.rows()[1][4];
    assert!(reason.contains("on line 5 cannot be read: the token is truncated"), "{reason}");
}

#[test]
#[ignore = "slow"]
fn copies_are_found_by_scenario_seed_and_actions() {
    let longer = play("steady", 1, &[keys('5', 'w')], 2_500).to_token();
    let (ada, other) = (token(1), token(2));
    let list = format!("Ada {ada}\nBob {longer}\nCy \"{ada}\".\nDan {other}\nAda {longer}\n");
    let rows = grade(list, &["--csv", "--talk", &former_talk_file("silence")]).rows();
    let is_copy: Vec<bool> = rows.iter().map(|it| it[4].contains("the same run as Ada")).collect();
    assert_eq!(is_copy, [false, true, true, false, false]);
    assert!(rows[4][4].ends_with("This is submission 2 of 2."), "{rows:?}");
}

#[test]
#[ignore = "slow"]
fn names_cannot_control_the_terminal_or_shift_the_table() {
    let token = token(1);
    let names = ["李明", "Zoe\u{308}", "\x1b[31m\x1b[2JRed\x07", &"x".repeat(300), "=1+1"];
    let list = names.map(|name| format!("{name} {token}\n")).concat();
    let (table, csv) = (grade(&list, &[]).out, grade(&list, &["--csv"]).out);
    assert!(!table.contains('\x1b') && !csv.contains('\x1b') && csv.contains("\"'=1+1\""));
    let columns = table.lines().filter_map(|line| Some(line.split_once("  yes ")?.0.width()));
    assert_eq!(columns.collect::<Vec<_>>(), [8; 5], "{table}");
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
    assert_eq!(mark(&play("steady", 1, &[limit, keys('9', '9')], 1_100), None).unwrap().faults, 1);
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
    let list = format!("Name,Partner,Draft,Final\nAda,Bob,{},{}\n", token(1), token(2));
    let guessed = grade(&list, &["--csv"]);
    assert!(guessed.err.contains("names are from column 1 (Name)"), "{}", guessed.err);
    assert_eq!(guessed.marks(), "Ada | Ada");
    assert_eq!(
        grade(&list, &["--csv", "--name-column", "partner", "--token-column", "4"]).marks(),
        "Bob"
    );
    assert_eq!(grade(&list, &["--name-column", "Pupil"]).code, Some(2));
    let by_year = list.replace("Draft,Final", "2024,2025");
    let chosen = |column| grade(&by_year, &["--csv", "--token-column", column]).out;
    assert!(chosen("2025") == chosen("4") && chosen("2025") != chosen("2024"));
}

pub(super) fn stale_read() -> Replay {
    let switch = RunCommand::Set { switch: "read_index".to_owned(), on: false };
    // It depends on the seed whether a client is still reading at the old leader.
    let mut runs =
        (1..6).map(|seed| play("steady", seed, &[switch.clone(), keys('8', 'c')], 2_500));
    runs.find(|it| mark(it, None).unwrap().broke.contains(&"linearizable")).unwrap()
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
            mark(&play(&it.scenario, 1, &commands, 7_000), Some(it)).unwrap().lacks.is_none()
        });
        solved.extend(passed.map(|it| format!("{pressed:?}: {}", it.task)));
    }
    assert_eq!(solved, [""; 0]);
    // This run is on `steady`, on which 0.4.0 set the exercise.
    assert_eq!(mark(&stale_read(), Some(&exercises[1])).unwrap().lacks, None);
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
