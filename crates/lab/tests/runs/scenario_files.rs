//! Tests of scenario files: valid ones run and meet their expectations, and invalid ones produce an
//! error with a location and a reason.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::PathBuf;

use faultlab_lab::scenario::{Expectation, PlannedFault, Scenario};
use faultlab_lab::{Report, Trial, read_scenario};
use faultlab_protocols::faults::FAULTS;
use faultlab_protocols::oracles::{State, Verdict};
use faultlab_sim::{Instant, Span, TraceLevel};
use faultlab_support::share;
use proptest::prelude::*;

mod documented_examples;

/// A valid scenario file. Each invalid test case is made by editing it.
const GOOD: &str = r#"Scenario(
    title: "A good one",
    protocol: Raft(election_timeout: "150ms..300ms", heartbeat: "50ms"),
    nodes: 5,
    topology: Spread(zones: ["a", "b"]),
    network: (latency: Uniform("1ms..10ms"), cross_zone: Fixed("5ms"), loss: 0.1),
    disk: (sync: Exponential(min: "1ms", tail: "2ms"), mood: UnsyncedLost),
    workload: Register(
        clients: 3, rate_per_second: 50, keys: 4, timeout: "200ms", deadline: "2s",
        retry: Exponential(base: "50ms", attempts: 8),
    ),
    mechanisms: [Retry, Idempotency],
    faults: [
        (id: "cut", at: "5s", until: "8s", fault: Partition(kind: Complete, isolate: Leader)),
        (id: "slow", at: "6s", fault: SlowLink(from: Node("n1"), to: Nodes(["n2"]), by: "9s")),
    ],
    expect: [Held("linearizable"), Deviation("two leaders")],
    bounds: (on_time: "250ms"),
    until: "20s",
)
"#;

/// A test case that makes the valid file `GOOD` invalid. The first two fields are the text to
/// replace and its replacement. The others describe the resulting error: its (line, column), the
/// offending text, and a substring of its `expected` field.
struct Bad(&'static str, &'static str, (u32, u32), &'static str, &'static str);

const MECHANISMS: &str = "mechanisms: [Retry, Idempotency],";
const SWITCHED_LATE: &str =
    "mechanisms: [Retry], switches: [(at: \"20s\", switch: \"retry\", on: false)],";
const SWITCHED_UNKNOWN: &str =
    "mechanisms: [Retry], switches: [(at: \"5s\", switch: \"retri\", on: false)],";

const SYNTAX: &[Bad] = &[
    Bad("Scenario(\n", "Scenaro(\n", (1, 1), "Scenaro", "`Scenario`"),
    Bad("Scenario(\n", "Scenario\n", (2, 5), "title", "`(`"),
    Bad("    nodes: 5,\n", "", (19, 1), ")", "`nodes: …`"),
    Bad("nodes: 5,", "nodes: 5", (5, 5), "topology", "`,`"),
    Bad("nodes: 5,", "nodes: 5, nodes: 6,", (4, 15), "nodes", "each field once"),
    Bad("nodes: 5,", "nodes 5,", (4, 11), "5", "`:`"),
    Bad("nodes: 5,", "nodse: 5,", (4, 5), "nodse", "`title`, `cell`, `protocol`, `nodes`, "),
    Bad("nodes: 5,", "nodes: \"five\",", (4, 12), "\"five\"", "a whole number"),
    Bad("nodes: 5,", "nodes: 5, # five", (4, 15), "#", "`//`"),
    Bad("nodes: 5,", "nodes: 5.5,", (4, 12), "5.5", "from 1 to 1000"),
    Bad("nodes: 5,", "nodes: -5,", (4, 12), "-5", "from 1 to 1000"),
    Bad("nodes: 5,", "nodes: 70000,", (4, 12), "70000", "from 1 to 1000"),
    Bad("keys: 4", "keys: 99999999999999999999", (9, 48), "99999999999999999999", "range"),
    Bad("\"A good one\"", "A good one", (2, 12), "A", "text in quotes"),
    Bad("\"A good one\"", "5 good nodes, no faults", (2, 12), "5", "text in quotes"),
    Bad("\"A good one\"", "\"A good one", (2, 12), "\"A good one,…", "a closing quote"),
    Bad("\"A good one\"", "\u{201c}A good one", (2, 12), "\u{201c}A good one,…", "a closing quote"),
    Bad("\"A good one\"", "\"A \"good\" one\"", (2, 12), "\"A \"", "inside a string"),
    Bad("[\"a\", \"b\"]", "[\"a, \"b\"]", (5, 35), "b\"]),…", "a closing quote"),
    Bad("\"A good one\"", "\"A \\q one\"", (2, 12), "\"A \\q one\"", "an escape"),
    Bad("until: \"20s\",\n)", "until: \"20s\",\n) more", (20, 3), "more", "the end of the file"),
    Bad(
        "until: \"20s\",\n)\n",
        "until: \"20s\",\n",
        (20, 1),
        "the end of the file",
        "a closing bracket",
    ),
    Bad("\n    nodes", "\n    /* nodes", (21, 1), "the end of the file", "`*/`"),
    Bad("zones: [\"a\", \"b\"]", "zones: \"a\"", (5, 29), "\"a\"", "a list"),
    Bad("zones: [\"a\", \"b\"]", "zones: [\"a\" \"b\"]", (5, 34), "\"b\"", "`,`"),
];

const VALUES: &[Bad] = &[
    Bad("protocol: Raft", "protocol: Rift", (3, 15), "Rift", "`Raft`"),
    Bad("\"50ms\")", "50)", (3, 65), "50", "a number and a unit"),
    Bad("\"50ms\")", "\"50 ma\")", (3, 65), "\"50 ma\"", "a number and a unit"),
    Bad("\"50ms\")", "\"0ms\")", (3, 65), "\"0ms\"", "from 1ms to 1m"),
    Bad("\"50ms\")", "\"150ms\")", (3, 65), "\"150ms\"", "less than the shortest election timeout"),
    Bad("\"50ms\")", "\"50ms\", pre_vote: yes)", (3, 83), "yes", "`true` or `false`"),
    Bad(
        "\"150ms..300ms\"",
        "\"300ms..150ms\"",
        (3, 38),
        "\"300ms..150ms\"",
        "the shorter duration",
    ),
    Bad("\"150ms..300ms\"", "\"0ms..300ms\"", (3, 38), "\"0ms..300ms\"", "from 1ms to 1m"),
    Bad("nodes: 5,", "nodes: 0,", (4, 12), "0", "from 1 to 1000"),
    Bad("nodes: 5,", "nodes: 1001,", (4, 12), "1001", "from 1 to 1000"),
    Bad("clients: 3", "clients: 3.5", (9, 18), "3.5", "a whole number"),
    Bad("\"A good one\"", "\"\"", (2, 12), "\"\"", "one line of 1 to 120"),
    Bad("zones: [\"a\", \"b\"]", "zones: []", (5, 29), "[", "1 to 100 zones"),
    Bad("zones: [\"a\", \"b\"]", "zones: [\"a\", \"a\"]", (5, 35), "\"a\"", "each zone once"),
    Bad("zones: [\"a\", \"b\"]", "zones: [\"a\", \"b c\"]", (5, 35), "\"b c\"", "letters, digits"),
    Bad("Spread(zones: [\"a\", \"b\"])", "Places([()])", (5, 22), "[", "5 places"),
    Bad("loss: 0.1", "loss: 1.1", (6, 78), "1.1", "from 0.0 to 1.0"),
    Bad("loss: 0.1", "loss: often", (6, 78), "often", "a number"),
    Bad("Fixed(\"5ms\")", "Fixed(\"0ms\")", (6, 64), "\"0ms\"", "from 1us to 1m"),
    Bad("Uniform(\"1ms..10ms\")", "Uniform(\"1ms..2h\")", (6, 32), "\"1ms..2h\"", "from 1us to 1m"),
    Bad("Uniform(\"1ms..10ms\")", "Normal(\"1ms\")", (6, 24), "Normal", "`Fixed`, `Uniform` or"),
    Bad("tail: \"2ms\"", "tail: \"2h\"", (7, 48), "\"2h\"", "to 1m"),
    Bad("mood: UnsyncedLost", "mood: Wipd", (7, 62), "Wipd", "`UnsyncedLost` or `Wiped`"),
    Bad("clients: 3", "clients: 101", (9, 18), "101", "from 0 to 100"),
    Bad("rate_per_second: 50", "rate_per_second: 0", (9, 38), "0", "from 1 to 10000"),
    Bad("keys: 4", "keys: 0", (9, 48), "0", "from 1 to 1000000"),
    Bad("attempts: 8", "attempts: 8, budget: 3", (10, 55), "budget", "`base`, `attempts`"),
    Bad("tail: \"2ms\"", "tail: \"2ms\", max: \"9ms\"", (7, 55), "max", "`min` or `tail`"),
    Bad("deadline: \"2s\"", "deadline: \"1ms\"", (9, 79), "\"1ms\"", "at least the timeout"),
    Bad("keys: 4", "keys: 4, start: \"2h\"", (9, 58), "\"2h\"", "to 1h"),
    Bad("attempts: 8", "attempts: 0", (10, 52), "0", "from 1 to 100"),
    Bad("base: \"50ms\"", "base: \"0s\"", (10, 34), "\"0s\"", "from 1ms"),
    Bad("[Retry, Idempotency]", "[Retry, Retry]", (12, 25), "Retry", "each mechanism once"),
    Bad("[Retry, Idempotency]", "[Retry, Hope]", (12, 25), "Hope", "`Retry`, `Idempotency`"),
    Bad("on_time: \"250ms\"", "on_time: \"0s\"", (18, 23), "\"0s\"", "from 1us to 1h"),
    Bad("until: \"20s\"", "until: \"2h\"", (19, 12), "\"2h\"", "to 1h"),
];

const FAULTS_AND_EXPECTATIONS: &[Bad] = &[
    Bad(MECHANISMS, SWITCHED_LATE, (12, 42), "\"20s\"", "before 20s"),
    Bad(MECHANISMS, SWITCHED_UNKNOWN, (12, 56), "\"retri\"", "`retry`"),
    Bad("from: Node(\"n1\")", "from: Node(\"m1\")", (15, 59), "\"m1\"", "no monitors"),
    Bad("from: Node(\"n1\")", "from: Node(\"c4\")", (15, 59), "\"c4\"", "from c1 to c3"),
    Bad("id: \"slow\"", "id: \"cut\"", (15, 14), "\"cut\"", "a unique id"),
    Bad("id: \"slow\"", "id: \"\"", (15, 14), "\"\"", "such as \"cut-1\""),
    Bad("at: \"5s\"", "at: \"20s\"", (14, 25), "\"20s\"", "before 20s"),
    Bad("until: \"8s\"", "until: \"5s\"", (14, 38), "\"5s\"", "after 5s"),
    Bad("until: \"8s\"", "until: 8", (14, 38), "8", "a number and a unit"),
    Bad("fault: Partition(", "fault: Partitoin(", (14, 51), "Partitoin", "`Partition`"),
    Bad("kind: Complete", "kind: Total", (14, 67), "Total", "`CannotReceive`"),
    Bad("isolate: Leader", "isolate: Leeder", (14, 86), "Leeder", "`Leader`"),
    Bad("isolate: Leader", "isolate: 1.5", (14, 86), "1.5", "`Leader`, `NextLeader`, `Node`"),
    Bad("isolate: Leader", "isolate: \"n9\"", (14, 86), "\"n9\"", "from n1 to n5"),
    Bad("isolate: Leader", "isolate: Node(\"n9\")", (14, 91), "\"n9\"", "from n1 to n5"),
    Bad("isolate: Leader", "isolate: Node(\"c1\")", (14, 91), "\"c1\"", "from n1 to n5"),
    Bad("isolate: Leader", "isolate: Node(\"five\")", (14, 91), "\"five\"", "such as \"n1\""),
    Bad("isolate: Leader", "isolate: Nodes([])", (14, 86), "Nodes", "at least one node"),
    Bad(
        "isolate: Leader",
        "isolate: Nodes([\"n1\", \"n1\"])",
        (14, 99),
        "\"n1\"",
        "each node once",
    ),
    Bad(", isolate: Leader", "", (14, 75), ")", "`isolate: …`"),
    Bad("to: Nodes([\"n2\"])", "to: Node(\"n1\")", (15, 70), "Node", "other than the sender"),
    Bad("by: \"9s\"", "by: \"0s\"", (15, 89), "\"0s\"", "more than 0s"),
    Bad("by: \"9s\"", "rate: 0.5", (15, 85), "rate", "`by` or `jitter`"),
    Bad("Held(\"linear", "Held(\"lineer", (17, 19), "\"lineerizable\"", "`linearizability`"),
    Bad("Held(\"linear", "Kept(\"linear", (17, 14), "Kept", "`Stalled`, `Deviation`"),
    Bad("Held(\"linear", "Deviation(\"linear", (17, 24), "\"linearizable\"", "`two leaders`"),
    Bad(
        "Held(\"linearizable\")",
        "Held(\"two leaders\")",
        (17, 45),
        "\"two leaders\"",
        "each property",
    ),
];

fn parse_error(text: &str) -> Report {
    read_scenario("bad.ron", text).expect_err(text)
}

fn all_bad() -> impl Iterator<Item = &'static Bad> {
    SYNTAX.iter().chain(VALUES).chain(FAULTS_AND_EXPECTATIONS)
}

/// Each error gives the line, the column, the offending text and what was expected.
#[test]
fn invalid_files_report_location_and_reason() {
    assert!(all_bad().count() >= 40);
    let mut wrong = Vec::new();
    for Bad(old, new, place, found, expected) in all_bad() {
        assert_eq!(GOOD.matches(old).count(), 1, "`{old}` stands once in the good file");
        let report = parse_error(&GOOD.replace(old, new));
        let shown = report.to_string();
        let (line, column) = *place;
        let right = (report.line, report.column) == *place
            && &*report.found == *found
            && report.expected.contains(expected)
            && shown.contains(&format!("--> bad.ron:{line}:{column}"))
            && shown.contains(&*report.expected)
            && shown.contains(&*report.message);
        if !right {
            let (found, expected) = (&report.found, &report.expected);
            wrong.push(format!("{old} -> {new}\nfound {found:?}, expected {expected}\n{shown}\n"));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} reports are not as they should be:\n{}",
        wrong.len(),
        wrong.concat()
    );
}

/// A misspelled name produces a suggestion.
#[test]
fn typo_suggests_the_nearest_name() {
    for (old, new, meant) in [
        ("nodes: 5", "nodse: 5", "nodes"),
        ("isolate: Leader", "isolate: leeder", "Leader"),
        ("Partition(", "Partitoin(", "Partition"),
        ("\"linearizable\"", "\"linearisable\"", "linearizability"),
        ("Idempotency", "Idempotence", "Idempotency"),
        ("Uniform(\"1ms..10ms\")", "\"uniforn\"", "Uniform"),
    ] {
        let shown = parse_error(&GOOD.replace(old, new)).to_string();
        assert!(shown.contains(&format!("did you mean `{meant}`?")), "{shown}");
    }
    let shown = parse_error(&GOOD.replace("Raft(", "Zab(")).to_string();
    assert!(!shown.contains("did you mean"), "{shown}");
}

/// If `mechanisms` lists a mechanism that is configured in another field, the error names that
/// field.
#[test]
fn misplaced_mechanism_error_shows_the_right_setting() {
    for (name, place) in [
        ("Timeout", "Register(timeout: …)"),
        ("Backoff", "Exponential(…)"),
        ("Jitter", "jitter: Full"),
        ("Lease", "check_lease: true"),
        ("Fencing", "fencing: true"),
        ("CatchUp", "catch_up: true"),
        ("StagedRollout", "guarded: true"),
        ("Placement", "topology: Spread"),
        ("IdempotencyKey", "`Idempotency`"),
    ] {
        let shown =
            parse_error(&GOOD.replace("[Retry, Idempotency]", &format!("[{name}]"))).to_string();
        assert!(shown.contains(place), "{shown}");
    }
}

/// If a struct is preceded by the wrong type name, as in `disk: Storage(…)`, the error shows the
/// correct syntax.
#[test]
fn unexpected_type_name_error_shows_the_right_syntax() {
    let shown = |new| parse_error(&GOOD.replace("nodes: 5,", new)).to_string();
    assert!(
        shown("nodes: 5, faults: [CrashStop(node: Leader)],").contains("`(id: …, at: …, fault")
    );
    let named = GOOD.replace("disk: (", "disk: Disk(");
    assert!(read_scenario("named", &named).is_ok(), "a struct may have its own name");
    let network = shown("nodes: 5, disk: Storage(mood: Wiped),");
    assert!(network.contains("expected `(` and the fields, without a name"), "{network}");
}

/// Unambiguous variations of the syntax are accepted, and errors keep their original position.
#[test]
fn parser_accepts_unambiguous_variations() {
    let good = read_scenario("good.ron", GOOD).expect("it is good");
    for (old, new) in [
        ("Scenario(\n", "(\n"),
        ("Scenario(\n", "scenario(\n"),
        ("Scenario(\n", "\u{feff}Scenario (\r\n"),
        ("title: \"A good one\"", "title:\u{a0}\u{201c}A good one\u{201d}"),
        ("title: \"A good one\"", "\"title\": \u{201e}A good one\u{201c}"),
        ("title: \"A good one\"", "Title = 'A good one'"),
        ("nodes: 5", "nodes:\u{3000}\"5\""),
        ("nodes: 5,", "nodes\u{ff1a}5\u{ff0c}"),
        ("zones: [\"a\", \"b\"]", "zones: [a, 'b']"),
        ("Fixed(\"5ms\")", "fixed(5ms)"),
        ("loss: 0.1", "loss: 10%"),
        ("loss: 0.1", "loss: \"10 %\""),
        ("disk: (sync", "disk: {sync"),
        ("rate_per_second", "rate-per-second"),
        ("rate_per_second", "ratePerSecond"),
        ("[Retry, Idempotency]", "[\"Retry\", idempotency,]"),
        ("kind: Complete", "kind: \"complete\""),
        ("Node(\"n1\")", "\"node 1\""),
        ("Node(\"n1\")", "Node(1)"),
        ("Nodes([\"n2\"])", "[n2]"),
        ("\"linearizable\"", "\"Linearizable\""),
        ("\"two leaders\"", "two-leaders"),
    ] {
        assert_eq!(GOOD.matches(old).count(), 1, "`{old}` stands once in the good file");
        let mut text = GOOD.replace(old, new);
        if new.ends_with("{sync") {
            text = text.replace("mood: UnsyncedLost)", "mood: UnsyncedLost}");
        }
        let read = read_scenario("good.ron", &text).unwrap_or_else(|report| panic!("{report}"));
        assert_eq!(read, good, "{new}");
        // Now add a real mistake later in the file. It must be reported at its original position,
        // even though the lenient parser has rewritten the text before it.
        let (line, column) = (19, 12);
        let report = parse_error(&text.replace("until: \"20s\"", "until: \"20\""));
        assert_eq!((report.line, report.column), (line, column), "{new}");
    }
    let without = read_scenario("x.ron", "(title: \"a\", protocol: raft, nodes: 3)");
    assert_eq!(without, read_scenario("x.ron", "(title: \"a\", protocol: Raft(), nodes: 3)"));
}

/// If an expectation uses the wrong verdict for a property, the error suggests the right one.
#[test]
fn wrong_verdict_for_a_property_suggests_the_right_one() {
    for (new, help) in [
        ("Violated(\"progress\")", "write `Stalled(\"progress\")`"),
        ("Stalled(\"linearizable\")", "write `Violated(\"linearizable\")`"),
        ("Deviation(\"gray failure\")", "it needs `monitors` in the scenario"),
    ] {
        let shown = parse_error(&GOOD.replace("Held(\"linearizable\")", new)).to_string();
        assert!(shown.contains(help), "{shown}");
    }
}

/// An enum variant that wraps a struct may be written with one pair of parentheses, or with two as
/// in standard RON.
#[test]
fn parentheses_are_written_once_or_twice() {
    for (old, new) in [
        ("nodes: 5,", "nodes: 5, service: Some<time: \"2ms\">,"),
        (
            "Raft(election_timeout: \"150ms..300ms\", heartbeat: \"50ms\")",
            "Raft<heartbeat: \"40ms\">",
        ),
    ] {
        assert_eq!(GOOD.matches(old).count(), 1, "{old}");
        let with = |pairs: usize| {
            let new = new.replace('<', &"(".repeat(pairs)).replace('>', &")".repeat(pairs));
            GOOD.replace(old, &new)
        };
        let once = read_scenario("x.ron", &with(1)).expect("one pair");
        assert_eq!(read_scenario("x.ron", &with(2)), Ok(once));
        let report = parse_error(&with(3));
        assert_eq!((&*report.found, &*report.expected), ("(", "one pair of parentheses"));
    }
}

/// Deeply nested, oversized and degenerate files are rejected with an error.
#[test]
#[ignore = "slow"]
fn hostile_files_are_refused() {
    let deep = format!("Scenario(title: {}", "(".repeat(500_000));
    assert_eq!(&*parse_error(&deep).found, "(");
    let large = format!("{GOOD}//{}", " ".repeat(1 << 20));
    assert!(parse_error(&large).message.contains("too large"));
    let wide = GOOD.replace("[\"n2\"]", &format!("[{}]", "\"n2\",".repeat(100_000)));
    let report = parse_error(&wide);
    assert_eq!((&*report.found, &*report.expected), ("\"n2\"", "each node once"));
    assert!(report.to_string().len() < 1_000, "a report is for a screen");
    let odd = GOOD.replace("[Retry, Idempotency]", &format!("[{}]", "\"Retry\",".repeat(100_000)));
    assert_eq!(&*parse_error(&odd).expected, "`Retry`");
    for text in ["", " ", "//", "/*", "\u{feff}", "\0", "(", ")", "\"", "r#\"", "Scenario("] {
        assert_eq!(parse_error(text).line, 1, "{text:?}");
    }
}

/// Serialisation round-trips for every fault variant.
#[test]
fn scenario_round_trips_through_ron() {
    let mut scenario = read_scenario("good.ron", GOOD).expect("it is good");
    for (k, variant) in FAULTS.iter().flat_map(|class| class.variants).enumerate() {
        let target = scenario.faults[0].fault.target().expect("a node is struck").clone();
        scenario.faults.push(PlannedFault {
            id: format!("f{k}"),
            at: Span::secs(1),
            until: Some(Span::millis(1_500)),
            fault: (variant.make)(&target, scenario.nodes),
        });
    }
    let text = scenario.to_ron();
    let again = read_scenario("again.ron", &text).unwrap_or_else(|report| panic!("{report}{text}"));
    assert_eq!(again, scenario);
}

fn scenarios() -> Vec<(String, Scenario)> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../assets/scenarios");
    let list = |folder: PathBuf| {
        let entries = std::fs::read_dir(folder).expect("the folder is part of the project");
        entries.map(|entry| entry.expect("an entry").path())
    };
    let topics = list(folder).filter(|topic| topic.is_dir() && !topic.ends_with("former"));
    let paths: BTreeSet<PathBuf> = topics.flat_map(list).collect();
    assert_eq!(paths.len(), faultlab_assets::SCENARIOS.len());
    let read = |path: PathBuf| {
        let name = path.file_name().expect("a file").to_string_lossy().into_owned();
        let text = std::fs::read_to_string(&path).expect("a file that can be read");
        let scenario = read_scenario(&name, &text).unwrap_or_else(|report| panic!("{report}"));
        (name, scenario)
    };
    paths.into_iter().map(read).collect()
}

fn holds(expectation: &Expectation, verdicts: &[Verdict]) -> bool {
    let named = verdicts.iter().find(|verdict| verdict.property == expectation.property());
    let state = named.expect("a scenario names only properties that are watched").state;
    state
        == match expectation {
            Expectation::Held(_) => State::Held,
            Expectation::Violated(_) | Expectation::Deviation(_) => State::Violated,
            Expectation::Stalled(_) => State::Stalled,
        }
}

/// Number of seeds with which each built-in scenario is run.
const SEEDS: u64 = 10;

/// Each built-in scenario meets its expectations with every seed.
#[test]
#[ignore = "slow"]
fn builtin_scenarios_meet_their_expectations() {
    let scenarios = scenarios();
    assert!(scenarios.len() >= 10);
    for (name, scenario) in scenarios {
        assert!(!scenario.expect.is_empty(), "{name} expects nothing");
        for seed in share(1..=SEEDS) {
            let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
            let end = Instant(scenario.until.0);
            assert!(trial.run(end, |_, _| ControlFlow::Continue(())));
            let verdicts = trial.oracles().verdicts(end);
            for expectation in &scenario.expect {
                assert!(holds(expectation, &verdicts), "{name}, seed {seed}: {expectation:?}");
            }
        }
    }
}

/// Applies edits that mimic typos or corruption: delete, duplicate, insert and truncate.
fn mutate(text: &str, changes: &[(u16, u8, u8)]) -> String {
    let mut bytes = text.as_bytes().to_vec();
    for (place, what, with) in changes {
        let at = usize::from(*place) % bytes.len().max(1);
        let end = (at + usize::from(*with % 32)).min(bytes.len());
        match what % 4 {
            0 => drop(bytes.drain(at..end)),
            1 => drop(bytes.splice(at..at, text.as_bytes()[..usize::from(*with)].to_vec())),
            2 => bytes.insert(at.min(bytes.len()), *with),
            _ => bytes.truncate(at),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// A mutated file either parses or produces an error whose position is inside the file.
    #[test]
    #[ignore = "slow"]
    fn mutated_file_never_panics_the_parser(
        changes in prop::collection::vec(any::<(u16, u8, u8)>(), 1..6),
    ) {
        let text = mutate(GOOD, &changes);
        if let Err(report) = read_scenario("broken.ron", &text) {
            let lines = text.matches('\n').count() + 1;
            prop_assert!((1..=lines).contains(&(report.line as usize)), "{report}");
            prop_assert!(!report.found.is_empty() && !report.expected.is_empty());
            let place = format!("broken.ron:{}:{}", report.line, report.column);
            prop_assert!(report.to_string().contains(&place), "{report}");
        }
    }
}
