//! End-to-end tests of the command line: they run the binary and check its output and exit codes.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use faultlab_lab::replay::token;
use serde_json::Value;

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");

pub fn faultlab(arguments: &[&str]) -> Output {
    let mut command = Command::new(PROGRAM);
    command.args(arguments).stdin(Stdio::null()).env_remove("RUST_BACKTRACE");
    // Standard error must not depend on how busy the machine is.
    command.env("FAULTLAB_NOTE_SECONDS", "3600");
    command.output().expect("the program starts")
}

/// Runs the program, asserts its exit code, and returns its standard output.
#[track_caller]
pub fn ends(arguments: &[&str], code: i32) -> String {
    let output = faultlab(arguments);
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    String::from_utf8(output.stdout).expect("it writes text")
}

/// Asserts that the program rejects its input with exit code 2, one error and no other output.
/// Returns the error text.
#[track_caller]
pub fn refused(arguments: &[&str]) -> String {
    let output = faultlab(arguments);
    let text = String::from_utf8(output.stderr).expect("it writes text");
    assert_eq!(output.status.code(), Some(2), "{arguments:?}: {text}");
    assert!(output.stdout.is_empty(), "{arguments:?}: it wrote something else");
    assert_eq!(text.matches("error: ").count(), 1, "{arguments:?}: {text}");
    assert!(!text.contains("panicked"), "{arguments:?}: {text}");
    unwrapped(&text)
}

/// Joins wrapped lines, so that a phrase is found wherever the line breaks are.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub fn json(arguments: &[&str]) -> Value {
    serde_json::from_str(&ends(arguments, 0)).expect("one JSON object")
}

/// Runs a scenario or replay token and returns the JSON result, whether or not its expectations are
/// met.
#[track_caller]
fn run_json(what: &str, more: &[&str]) -> Value {
    let output = faultlab(&[&["run", what, "--json"], more].concat());
    assert!(matches!(output.status.code(), Some(0 | 1)), "{what} {more:?}");
    serde_json::from_slice(&output.stdout).expect("one JSON object")
}

/// Writes a file into the tests' temporary directory and returns its path.
pub fn file(name: &str, text: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("command");
    std::fs::create_dir_all(&folder).expect("the folder of the tests");
    let path = folder.join(name);
    std::fs::write(&path, text).expect("the folder can be written to");
    path
}

/// A scenario with one expectation that cannot be met.
const UNMET_EXPECTATION: &str = r#"Scenario(
    title: "A majority is expected to live through its own death",
    protocol: Raft(),
    nodes: 3,
    faults: [(id: "all", at: "1s", fault: CrashStop(node: Nodes(["n1", "n2", "n3"])))],
    expect: [Held("election safety"), Held("available")],
    until: "6s",
)"#;

#[test]
fn run_prints_its_result_as_one_json_object() {
    let run = json(&["run", "steady", "--until", "3s", "--json"]);
    assert_eq!((&run["seed"], &run["virtual_us"]), (&Value::from(1), &Value::from(3_000_000)));
    let digest = run["digest"].as_str().expect("a text");
    assert!(digest.len() == 16 && digest.bytes().all(|byte| byte.is_ascii_hexdigit()), "{digest}");
    assert!(run["events"].as_u64().is_some_and(|events| events > 500));
    let verdicts = run["verdicts"].as_array().expect("a list");
    assert!(verdicts.len() > 10);
    for verdict in verdicts {
        assert!(verdict["property"].is_string() && verdict["grade"].is_string(), "{verdict}");
        let word = verdict["verdict"].as_str().expect("a word");
        assert!(["held", "violated", "stalled"].contains(&word), "{verdict}");
        assert_eq!(verdict["at_us"].is_null(), word == "held", "{verdict}");
    }
    let expectations = run["expectations"].as_array().expect("a list");
    assert!(!expectations.is_empty() && expectations.iter().all(|one| one["met"] == true));
    assert!(run["token"].as_str().is_some_and(token::is_meant));
    assert_eq!(run["chains"], Value::Array(Vec::new()), "nothing went wrong");
}

#[test]
#[ignore = "slow"]
fn a_run_that_fails_is_explained_by_its_fault() {
    let path = file("disappointed.ron", UNMET_EXPECTATION);
    let path = path.to_str().expect("a plain name");
    let run: Value =
        serde_json::from_str(&ends(&["run", path, "--json"], 1)).expect("one JSON object");
    assert_eq!(run["expectations"][0]["met"], true);
    assert_eq!(
        run["expectations"][1],
        serde_json::json!({
            "expect": "Held(\"available\")", "met": false, "judged": true
        })
    );
    assert_eq!(run["faults"][0]["planned"], "all");
    let chains = run["chains"].as_array().expect("a list");
    let explained = chains.iter().find(|chain| chain["faults"][0]["id"] == "F1");
    let chain = explained.unwrap_or_else(|| panic!("no chain names the crash: {chains:?}"));
    assert_eq!(chain["confirmed"], true, "{chain}");
    assert!(chain["failures"].as_array().is_some_and(|failures| !failures.is_empty()), "{chain}");
    let words = ends(&["run", path], 1);
    assert!(words.contains("not met  Held(\"available\")"), "{words}");
    assert!(words.contains("F1"), "{words}");
    assert!(ends(&["check", path], 1).contains("not met: Held(\"available\")"));
}

#[test]
#[ignore = "slow"]
fn seed_determines_the_run() {
    let digest =
        |seed| run_json("leader-cut-off", &["--seed", seed, "--until", "6s"])["digest"].clone();
    assert_eq!(digest("7"), digest("7"));
    assert_ne!(digest("7"), digest("8"));
}

#[test]
#[ignore = "slow"]
fn token_reproduces_its_run() {
    let path =
        file("odd.ron", &UNMET_EXPECTATION.replace("Held(\"available\")", "Held(\"durable\")"));
    for scenario in ["leader-cut-off", path.to_str().expect("a plain name")] {
        let first = run_json(scenario, &["--seed", "9", "--until", "5s"]);
        let token = first["token"].as_str().expect("a text");
        let again = run_json(token, &[]);
        for field in ["digest", "events", "virtual_us", "seed", "title", "token", "verdicts"] {
            assert_eq!(again[field], first[field], "{field} of {scenario}");
        }
        let kept = file("kept.txt", token);
        let kept = kept.to_str().expect("a plain name");
        assert_eq!(run_json(kept, &[])["digest"], first["digest"]);
        let longer = run_json(token, &["--until", "5500ms"]);
        assert_eq!(longer["virtual_us"], 5_500_000);
        let direct = run_json(scenario, &["--seed", "9", "--until", "5500ms"]);
        assert_eq!(longer["digest"], direct["digest"]);
    }
}

#[test]
#[ignore = "slow"]
fn token_of_a_remedy_replays_the_whole_run() {
    let first = run_json("majority-crash", &[]);
    let token = &first["chains"][0]["remedies"][0]["token"];
    let changed = run_json(token.as_str().expect("a text"), &[]);
    assert_eq!(changed["virtual_us"], first["virtual_us"]);
    assert_ne!(changed["digest"], first["digest"], "something is changed");
}

#[test]
#[ignore = "slow"]
fn invalid_token_is_rejected_with_a_message() {
    let run = json(&["run", "steady", "--until", "1s", "--json"]);
    let good = run["token"].as_str().expect("a text").to_owned();
    let changed = |place: usize| {
        let mut bytes = good.clone().into_bytes();
        bytes[place] = if bytes[place] == b'x' { b'y' } else { b'x' };
        String::from_utf8(bytes).expect("still ASCII")
    };
    let carrying = |text: &str| token::wrap(text.as_bytes());
    let inside = token::unwrap(&good).expect("a good token");
    let inside = String::from_utf8(inside).expect("text");
    let with = |from: &str, to: &str| {
        assert!(inside.contains(from), "{from} is not in {inside}");
        carrying(&inside.replacen(from, to, 1))
    };
    let table = [
        ("FL3-".to_owned(), "truncated"),
        ("FL3-A".to_owned(), "truncated"),
        (good[..good.len() / 2].to_owned(), "truncated"),
        (good[..good.len() - 1].to_owned(), "truncated"),
        (format!("{good}A"), "extra text"),
        (format!("{good}{good}"), "extra text"),
        (changed(good.len() / 2), "checksum"),
        (changed(good.len() - 3), "checksum"),
        (format!("{}!{}", &good[..20], &good[21..]), "has `!` at position 21"),
        (format!("{}é{}", &good[..20], &good[21..]), "letters, digits, - and _"),
        (good.replacen("FL3-", "FL1-", 1), "version 1; expected version 3"),
        (good.replacen("FL3-", "FL99999999999999999999-", 1), "expected version 3"),
        (token::wrap(&vec![b' '; 1 << 21]), "more than 1048576 bytes"),
        (token::wrap(&[0xff, 0xfe]), "cannot be decompressed"),
        (carrying("hello"), "token:1:1"),
        (carrying(&"[".repeat(1_000)), "too deeply"),
        (with("version:3", "version:7"), "version 7"),
        (with("name:\"steady\"", "name:\"gone\""), "`gone`, which isn't built"),
        (with("hash:\"", "hash:\"0123456789abcdef\",was:\""), "token:1:"),
        (with("digest:\"", "digest:\"x"), "16 hexadecimal digits"),
        (with("reached:", "reached:9999999"), "expected at most 20000000"),
        (with("seed:1", "seed:-1"), "token:1:"),
    ];
    for (token, expected) in table {
        let message = refused(&["run", &token, "--json"]);
        assert!(message.contains(expected), "{token:.60}: {message}");
    }
    assert!(refused(&["run", &good, "--seed", "3"]).contains("has its own seed"));
}

#[test]
fn invalid_input_is_rejected_with_its_location() {
    let typo = file("typo.ron", &UNMET_EXPECTATION.replace("nodes: 3", "nodez: 3"));
    let message = refused(&["run", typo.to_str().expect("a plain name")]);
    assert!(message.contains("typo.ron:4:5") && message.contains("nodez"), "{message}");
    let many = file("many.ron", &UNMET_EXPECTATION.replace("nodes: 3", "nodes: 3000"));
    assert!(refused(&["run", many.to_str().expect("a plain name")]).contains("1 to 1000"));
    let message = refused(&["run", "stedy"]);
    assert!(
        message.contains("there is no scenario `stedy`") && message.contains("steady"),
        "{message}"
    );
    assert!(refused(&["run", "no/such/file.ron"]).contains("no/such/file.ron"));
    assert!(refused(&["run", "."]).contains("cannot read"));
    assert!(refused(&["run", "steady", "--until", "5"]).contains("isn't a duration"));
    assert!(refused(&["run", "steady", "--until", "2h"]).contains("at most 1h"));
    assert!(refused(&["run", "steady", "--seed", "x"]).contains("invalid digit"));
    assert!(refused(&["run"]).contains("SCENARIO.ron|TOKEN"));
    assert!(refused(&["rum"]).contains("run"));
    assert!(
        refused(&["render", "steady", "--at", "1s", "--size", "9x9", "--svg", "x"])
            .contains("from 40x10 to 500x300")
    );
    let output = faultlab(&["check", typo.to_str().expect("a plain name")]);
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn invalid_setting_is_rejected_with_a_message() {
    for (experiment, setting, expected) in [
        ("raft-election", "servers", "expected `name=value`"),
        ("raft-election", "servers=", "a whole number from 3 to 99"),
        ("raft-election", "servers=2", "a whole number from 3 to 99"),
        ("raft-election", "servers=five", "found `five`"),
        ("raft-election", "server=5", "expected one of servers, timeout_ms"),
        ("raft-election", "timeout_ms=300..150", "ranges `a..b` within"),
        ("raft-election", "timeout_ms=150..", "ranges `a..b` within"),
        ("raft-election", "timeout_ms=150..300;;", "separated by `;`"),
        ("raft-election", "latency_ms=-1", "a number from 0"),
        ("raft-election", "latency_ms=NaN", "a number from 0"),
        ("raft-election", "heartbeat=quarter", "`half` or a number"),
        ("raft-election", "heartbeat=200", "less than the shortest timeout"),
        ("raft-election", "electable=5", "at most the 4 that survive"),
        ("split-vote", "failed=5", "less than the 5 servers"),
        ("split-vote", "latency=2", "within 0 to 1"),
        ("split-vote", "latency=0.2..0.1", "a range `a..b`"),
    ] {
        let message = refused(&["experiment", experiment, "--set", setting, "--trials", "1"]);
        assert!(message.contains(expected), "{setting}: {message}");
    }
    let message = refused(&["experiment", "raft"]);
    assert!(message.contains("expected one of") && message.contains("raft-election"), "{message}");
    assert!(refused(&["experiment", "split-vote", "--trials", "0"]).contains("1 to 1000000"));
}

#[test]
fn experiment_output_includes_published_results() {
    let found = json(&["experiment", "raft-election", "--trials", "50", "--seed", "3", "--json"]);
    assert_eq!(found["experiment"], "raft-election");
    assert_eq!((&found["seed"], &found["trials"]), (&Value::from(3), &Value::from(50)));
    assert_eq!(found["parameters"]["timeout_ms"], "150..300");
    assert!(found["rows"][0]["median_ms"].as_f64().is_some_and(|median| median > 75.0));
    assert_eq!(found["published"]["rows"][0]["median_ms"], 171.0);
    let words = ends(&["experiment", "split-vote", "--trials", "100"], 0);
    assert!(words.contains("p_split_formula") && words.contains("published: Ongaro"), "{words}");
}

/// Scripts read these names, whatever the Rust types call them.
#[test]
fn a_trace_names_each_fault_primitive_as_scripts_expect() {
    let cases = [
        (r#"SendOmission(node: Node("n1"), rate: 0.5)"#, ["Omit {", "way: "]),
        (r#"ChannelOmission(from: Node("n1"), to: Node("n2"), rate: 0.5)"#, ["Link {", "fate: "]),
        (r#"FullDisk(node: Node("n1"))"#, ["Write {", "trouble: "]),
        (r#"EarlyAnswer(node: Node("n1"))"#, ["Early {", "node: "]),
        (r#"Lie(nodes: Node("n1"), kind: Opposite)"#, ["Lie {", "Tell { says: Contrary"]),
    ];
    for (fault, [name, field]) in cases {
        let text = format!(
            r#"(title: "t", protocol: Raft(), nodes: 3, until: "20ms",
                faults: [(id: "f", at: "10ms", fault: {fault})])"#
        );
        let (scenario, trace) = (file("lever.ron", &text), file("lever.jsonl", ""));
        let [scenario_path, trace_path] =
            [&scenario, &trace].map(|it| it.to_str().expect("a name"));
        json(&["run", scenario_path, "--json", "--trace", trace_path]);
        let records = std::fs::read_to_string(trace).expect("it was written");
        let lever = records.lines().find(|line| line.contains(&format!(r#""lever":"{name}"#)));
        assert!(lever.is_some_and(|line| line.contains(field)), "{fault}: {lever:?}");
    }
}

#[test]
#[ignore = "slow"]
fn trace_and_history_are_written_as_json_lines() {
    let (trace, history) = (file("trace.jsonl", "old"), file("history.jsonl", "old"));
    let arguments = ["run", "leader-crash", "--until", "7s", "--json", "--trace"];
    let paths = [trace.to_str().expect("a name"), "--history", history.to_str().expect("a name")];
    let run = json(&[&arguments[..], &paths[..]].concat());
    let lines = |path: &Path| -> Vec<Value> {
        let text = std::fs::read_to_string(path).expect("it was written");
        text.lines().map(|line| serde_json::from_str(line).expect("a JSON line")).collect()
    };
    let records = lines(&trace);
    assert!(records.iter().enumerate().all(|(number, record)| record["id"] == number));
    let causes = records.iter().flat_map(|record| {
        let because = record["because"].as_array().expect("a list");
        let id = record["id"].as_u64().expect("a number");
        because.iter().map(move |cause| (id, cause["of"].as_u64().or(cause["lack_of"].as_u64())))
    });
    let (mut count, mut forward) = (0, 0);
    for (id, cause) in causes {
        count += 1;
        forward += u64::from(cause.is_none_or(|cause| cause >= id));
    }
    assert!(count > 1_000 && forward == 0, "{forward} of {count} causes are no earlier records");
    assert!(records.iter().any(|record| record["what"] == "injected"));

    let calls = lines(&history);
    let of_type = |kind: &str| calls.iter().filter(|call| call["type"] == kind).count();
    assert!(of_type("invoke") > 100 && of_type("ok") > 100, "{}", calls.len());
    assert!(of_type("invoke") >= of_type("ok") + of_type("info"));
    let mut processes = BTreeSet::new();
    for call in &calls {
        let text = |field: &str| call[field].as_str().expect("it is text");
        let (client, process) = (text("client"), text("process"));
        assert!(process.starts_with(client) && client.starts_with('c'), "{call}");
        let begins = call["type"] == "invoke";
        assert_eq!(begins, processes.insert(process), "a process makes one call: {call}");
        assert!(call["at_us"].as_u64().is_some_and(|at| at <= 7_000_000), "{call}");
        assert!(call["operation"] == "read" || call["value"].is_u64(), "{call}");
    }
    assert_eq!(run["virtual_us"], 7_000_000);
}

/// `--trace /dev/stdout` must not reopen standard output, because that would truncate a file that
/// it is redirected to.
#[cfg(unix)]
#[test]
fn trace_to_stdout_does_not_truncate_the_file() {
    let log = file("log.txt", "earlier\n");
    let out = std::fs::OpenOptions::new().append(true).open(&log).expect("it is there");
    let arguments = ["run", "steady", "--until", "1500ms", "--trace", "/dev/stdout"];
    let ended = Command::new(PROGRAM).args(arguments).stdout(out).status().expect("it starts");
    assert_eq!(ended.code(), Some(0));
    let text = std::fs::read_to_string(&log).expect("it was written");
    let mut lines = text.lines();
    assert_eq!(lines.next(), Some("earlier"));
    assert!(lines.next().is_some_and(|line| line.starts_with("{\"at_us\":0")), "{text:.200}");
    assert!(text.contains("seed 1"), "what came of it follows");
}

#[test]
#[ignore = "slow"]
fn names_ignore_case_and_separators_and_typos_get_suggestions() {
    let digest = |name: &str| run_json(name, &["--until", "1s"])["digest"].clone();
    assert_eq!(digest("Leader_Crash"), digest("leader-crash"));
    assert_eq!(digest("Two phase commit"), digest("two-phase-commit-steady"));
    assert_eq!(ends(&["protocols", "RAFT"], 0), ends(&["protocols", "raft"], 0));
    for (arguments, meant) in [
        (["lab", "rafd"], "raft"),
        (["run", "leader-crahs"], "leader-crash"),
        (["learn", "fault-error-falure"], "fault-error-failure"),
        (["learn", "partitons"], "partitions"),
        (["protocols", "pbtf"], "pbft"),
    ] {
        assert!(refused(&arguments).contains(&format!("did you mean `{meant}`?")), "{meant}");
    }
}

#[test]
#[ignore = "slow"]
fn progress_is_not_written_to_a_log() {
    let output = faultlab(&["matrix", "--protocol", "generals", "--demand", "survive"]);
    assert_eq!((output.status.code(), &*output.stderr), (Some(0), &b""[..]));
}

#[test]
#[ignore = "slow"]
fn list_commands_print_every_entry() {
    for (list, least) in [
        ("experiments", 2),
        ("protocols", 1),
        ("classes", 5),
        ("mechanisms", 8),
        ("scenarios", 10),
        ("lessons", 1),
    ] {
        let found = json(&[list, "--json"]);
        let field = if list == "classes" { "faults" } else { list };
        let entries = found[field].as_array().unwrap_or_else(|| panic!("{list}: {found}"));
        assert!(entries.len() >= least, "{list}: {found}");
        let verbose: &[&str] = if list == "mechanisms" { &["--verbose"] } else { &[] };
        let words = ends(&[&[list], verbose].concat(), 0).to_lowercase();
        for entry in entries {
            let name = entry["name"].as_str().expect("a name");
            assert!(words.contains(&name.to_lowercase()), "{list}: {name}");
        }
    }
}

#[test]
fn mechanisms_are_listed_with_limitations_and_costs() {
    let joined = unwrapped(&ends(&["mechanisms", "--verbose"], 0));
    let found = json(&["mechanisms", "--json"]);
    for mechanism in found["mechanisms"].as_array().expect("a list") {
        let labels = ["protects against", "limitations", "cost"];
        for (field, label) in ["contains", "misses", "costs"].into_iter().zip(labels) {
            let text = unwrapped(mechanism[field].as_str().expect("a text"));
            assert!(joined.contains(&format!("{label} {text}")), "{mechanism}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_builtin_lesson_scenario_and_incident_passes_the_check() {
    let output = faultlab(&["check"]);
    let [results, warnings] =
        [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert_eq!(output.status.code(), Some(0), "{results}{warnings}");
    assert!(!warnings.contains("warning: "), "{warnings}");
    let lessons = faultlab_lessons::LESSONS.iter().map(|it| it.0);
    for name in lessons.chain(["leader-crash", "paxos-adopts", "facebook-2021"]) {
        assert!(results.lines().any(|it| it == format!("{name}: ok")), "{name} in {results}");
    }
}

#[test]
#[ignore = "slow"]
fn svg_export_is_deterministic() {
    let path = file("picture.svg", "");
    let name = path.to_str().expect("a plain name");
    let draw = |theme: &str| {
        let arguments = ["render", "leader-cut-off", "--at", "6s", "--size", "100x30", "--theme"];
        ends(&[&arguments[..], &[theme, "--svg", name]].concat(), 0);
        std::fs::read_to_string(&path).expect("it was written")
    };
    let first = draw("default");
    assert!(first.starts_with("<svg") && first.contains("n5"), "{first:.200}");
    assert_eq!(first, draw("default"));
    assert_ne!(first, draw("light"));
}

#[test]
fn completions_man_page_and_help_list_the_commands() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = ends(&["completions", shell], 0);
        assert!(script.contains("experiment") && script.contains("history"), "{shell}");
    }
    let page = ends(&["man"], 0);
    assert!(page.starts_with(".ie") && page.contains("faultlab"), "{page:.100}");
    assert!(ends(&["man", "run"], 0).contains("trace"));
    assert!(refused(&["man", "walk"]).contains("no subcommand `walk`"));
    let (short, help) = (ends(&["--help"], 0), ends(&["help"], 0));
    assert!(short.lines().count() <= 22 && short.lines().all(|it| it.len() <= 80), "{short}");
    let (examples, listed): (Vec<&str>, Vec<&str>) = short
        .lines()
        .filter(|it| it.starts_with("  "))
        .partition(|it| it.starts_with("  faultlab "));
    assert!(examples.len() == 2 && (1..=12).contains(&listed.len()), "{short}");
    let others = [ends(&["man"], 0), ends(&["completions", "bash"], 0)];
    let commands = [
        "lab",
        "learn",
        "replay",
        "run",
        "new",
        "check",
        "render",
        "experiment",
        "experiments",
        "lessons",
        "protocols",
        "classes",
        "effects",
        "tolerance",
        "mechanisms",
        "scenarios",
        "completions",
        "man",
    ];
    for command in commands {
        assert!(help.lines().any(|line| line.trim_start().starts_with(command)), "{command}");
        assert!(others.iter().all(|it| it.contains(command)), "{command}");
    }
    assert!(help.contains(
        "Exit codes: 0 on success, 1 if an expectation fails or an SLO is missed, 2 for"
    ));
    assert_eq!(ends(&["--version"], 0).trim(), concat!("faultlab ", env!("CARGO_PKG_VERSION")));
}

#[test]
fn tui_does_not_start_without_a_terminal() {
    for arguments in [&["lab"][..], &["lab", "raft"], &["lab", "lossy"], &["learn"], &[]] {
        let output = faultlab(arguments);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{arguments:?}: {text}");
        assert!(output.stdout.is_empty() && text.lines().count() == 1, "{text}");
        assert!(text.contains("faultlab run"), "{text}");
    }
    assert!(refused(&["lab", "rafd"]).contains("there is no scenario `rafd`"));
    assert!(refused(&["replay", "steady"]).contains("expected a replay"));
}

#[test]
fn a_name_in_place_of_a_command_suggests_a_command_that_opens_it() {
    for (typed, command, name) in [
        ("pbft", "lab", "pbft"),
        ("3PC", "lab", "three-phase-commit"),
        ("majority_crash", "lab", "majority-crash"),
        ("paxos-adopts", "lab", "paxos-adopts"),
        ("fault-error-failure", "learn", "fault-error-failure"),
        ("partitions", "learn", "split"),
        ("github", "replay", "github-2018"),
        ("assumptions", "present", "assumptions"),
    ] {
        let message = refused(&[typed]);
        assert!(message.contains(&format!("'faultlab {command} {name}'")), "{message}");
        let opened = String::from_utf8(faultlab(&[command, name]).stderr).expect("it writes text");
        assert!(opened.contains("needs a terminal"), "{opened}");
    }
    assert!(refused(&["lern"]).contains("'learn'"));
}

#[test]
fn part_of_an_incidents_name_suggests_the_whole() {
    for (typed, meant) in [
        ("facebook", "`facebook-2021`"),
        ("Dynamo", "`dynamodb-2015`"),
        ("202", "`facebook-2021` or `crowdstrike-2024`"),
    ] {
        let message = refused(&["replay", typed]);
        assert!(message.ends_with(&format!("did you mean {meant}?")), "{message}");
    }
}

/// A consumer such as `head` may close the pipe early, which is not an error.
#[test]
fn closed_pipe_is_not_an_error() {
    let mut child = Command::new(PROGRAM)
        .args(["classes", "--json"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts");
    let mut reader = BufReader::new(child.stdout.take().expect("it is piped"));
    reader.read_line(&mut String::new()).expect("a first line");
    drop(reader);
    assert_eq!(child.wait().expect("it ends").code(), Some(0));
    let mut text = String::new();
    child.stderr.take().expect("it is piped").read_to_string(&mut text).expect("text");
    assert_eq!(text, "");
}
