//! The JSON fields and values that scripts rely on.

use std::collections::BTreeMap;

use serde_json::Value;

use super::command::faultlab;

/// Runs the program, and returns the object that it prints.
fn object(arguments: &[&str]) -> Value {
    let output = faultlab(arguments);
    assert!(matches!(output.status.code(), Some(0 | 1)), "{arguments:?}");
    serde_json::from_slice(&output.stdout).expect("one JSON object")
}

/// Asserts that an object, or the first object of a list, has these fields. Returns that object.
#[track_caller]
fn has<'a>(value: &'a Value, fields: &str) -> &'a Value {
    let object = if value.is_array() { &value[0] } else { value };
    for field in fields.split_whitespace() {
        assert!(object.get(field).is_some(), "no `{field}` in {object}");
    }
    object
}

/// The leader crashes and restarts. The next leader has a gray failure, which the monitor misses.
const RAFT: &str = r#"Scenario(
    title: "A crash, and a gray leader under a green monitor",
    protocol: Raft(),
    nodes: 5,
    workload: Register(clients: 6, rate_per_second: 60, keys: 4),
    monitors: [(probe: Ping, every: "500ms", timeout: "200ms", misses: 3)],
    switches: [(at: "1s", switch: "pre_vote", on: true)],
    faults: [
        (id: "crash", at: "3s", fault: CrashRecovery(node: Leader, disk: Durable, down: "3s")),
        (id: "gray", at: "8s", fault: Gray(node: Leader, rate: 0.5)),
    ],
    expect: [Held("state machine safety"), Deviation("gray failure")],
    until: "14s",
)"#;

/// The coordinator crashes, which blocks the participants that have voted.
const COMMIT: &str = r#"Scenario(
    title: "The coordinator stops",
    protocol: TwoPhaseCommit(),
    nodes: 4,
    workload: Register(clients: 3, rate_per_second: 80, keys: 200, reads_percent: 20),
    faults: [(id: "stop", at: "2s", fault: CrashStop(node: Leader))],
    until: "6s",
)"#;

/// Runs a scenario. Returns its report, and the lines of the file that `flag` asks for.
fn run(scenario: &str, flag: &str) -> (Value, Vec<Value>) {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (file, lines) = (path("mine.ron"), path("lines.jsonl"));
    std::fs::write(&file, scenario).expect("it can be written");
    let run = object(&["run", &file, "--seed", "1", "--json", flag, &lines]);
    let text = std::fs::read_to_string(lines).expect("it was written");
    let lines = text.lines().map(|line| serde_json::from_str(line).expect("one object a line"));
    (run, lines.collect())
}

#[test]
fn reports_and_histories_keep_their_fields() {
    let (run, calls) = run(RAFT, "--history");
    let all = "scenario title seed digest events virtual_us verdicts faults switches views chains \
               expectations token";
    has(&run, all);
    assert_eq!((run["scenario"].as_str(), run["seed"].as_u64()), (Some("mine"), Some(1)));
    assert_eq!(run["virtual_us"], 14_000_000);
    let one_of = |value: &Value, words: &[&str]| {
        assert!(words.contains(&value.as_str().expect("text")), "{value}: {words:?}");
    };
    let verdict = has(&run["verdicts"], "property grade verdict at_us count text");
    one_of(&verdict["verdict"], &["held", "violated", "stalled"]);
    one_of(&verdict["grade"], &["deviation", "breach", "failure", "stall"]);
    let fault = has(&run["faults"], "id label planned at_us stage");
    assert_eq!((&fault["id"], &fault["planned"]), (&Value::from("F1"), &Value::from("crash")));
    one_of(&fault["stage"], &["dormant", "active", "healed"]);
    let switch = has(&run["switches"], "switch on at_us");
    assert_eq!((&switch["switch"], &switch["on"]), (&Value::from("pre_vote"), &Value::from(true)));
    has(&run["views"], "monitor probe node cell well_us alarm_us gray_us detected_us");
    let expected = Value::from("Held(\"state machine safety\")");
    let expectation = has(&run["expectations"], "expect met");
    assert_eq!((&expectation["expect"], &expectation["met"]), (&expected, &Value::from(true)));

    let chain = "finding faults errors failures containment confirmed told";
    for chain in run["chains"].as_array().expect("a list").iter().map(|found| has(found, chain)) {
        has(&chain["finding"], "property grade subject at_us text");
        for cause in chain["faults"].as_array().expect("a list") {
            has(cause, "id label confirmed");
            one_of(&cause["confirmed"], &["proposed", "but-for", "minimal", "unconfirmed"]);
        }
        for stopped in chain["containment"].as_array().expect("a list") {
            has(stopped, "by text confirmed");
        }
    }
    assert!(run["chains"].as_array().is_some_and(|chains| !chains.is_empty()));

    for call in &calls {
        has(call, "at_us client process type operation key value");
        one_of(&call["type"], &["invoke", "ok", "fail", "info"]);
        one_of(&call["operation"], &["read", "write"]);
    }
    assert!(calls.len() > 100);
}

#[test]
fn experiments_keep_their_fields() {
    let found = object(&["experiment", "raft-election", "--trials", "20", "--json"]);
    has(&found, "experiment parameters seed trials rows published");
    has(&found["parameters"], "servers timeout_ms");
    has(&found["rows"], "timeout_ms median_ms");
    has(&found["published"], "source rows");
    let table =
        object(&["matrix", "--protocol", "paxos", "--demand", "survive", "--seeds", "1", "--json"]);
    has(&table, "seed seeds cells");
    let cell = "protocol class id scenario title demand verdict property as_expected sweep token";
    let cell = has(&table["cells"], cell);
    assert_eq!((&cell["demand"], &cell["id"]), (&Value::from("survive"), &Value::from("S1")));
    let swept = "seeds held violated stalled properties as_demanded telling_seed faults \
                 faults_needed token";
    has(&cell["sweep"], swept);
    let lattice = object(&["lattice", "--trials", "1", "--json"]);
    has(&lattice["arrows"], "by claim of holds says evidence runs token source");
    has(&lattice["bounds"], "fault synchronous asynchronous partial");
}

#[test]
fn listings_keep_their_fields() {
    for (list, fields) in [
        ("experiments", "name title trials parameters"),
        ("lessons", "name title minutes"),
        ("protocols", "name also title bears breaks source"),
        ("mechanisms", "name contains misses costs source switch"),
        ("scenarios", "name title"),
    ] {
        has(&object(&[list, "--json"])[list], fields);
    }
    has(&object(&["classes", "--json"])["faults"], "name digit summary variants");
    let page = object(&["protocols", "raft", "--json"]);
    has(&page, "name nodes settings messages judged lies cells");
    has(&page["messages"], "name glyph nature fields");
    has(&page["judged"], "property broken needs says");
    has(&page["lies"], "says means");
    has(&page["cells"], "id class scenario title");
}

/// Each kind of `--trace` record, with its fields other than `id`, `at_us`, `who` and `because`.
const RECORDS: &[(&str, &str)] = &[
    ("booted", ""),
    ("sent", "to message values"),
    ("delivered", "from message values"),
    ("withheld", "from message values why"),
    ("fired", "timer"),
    ("saved", "ticket"),
    ("synced", "ticket"),
    ("life", "life"),
    ("injected", "fault"),
    ("pulled", "fault lever"),
    ("healed", "fault"),
    ("switched", "switch on"),
    ("role", "role epoch"),
    ("appended", "slot epoch value content"),
    ("decided", "slot epoch value content"),
    ("began", "transaction attempt participants"),
    ("ended", "transaction attempt commit"),
    ("contained", "by from"),
    ("called", "call attempt"),
    ("retried", "call attempt"),
    ("returned", "call attempt"),
    ("gave up", "call attempt"),
    ("saw", "node took_us answered"),
    ("watches", "probe within_us"),
    ("judged", "node healthy by"),
];

#[test]
fn trace_records_keep_their_fields() {
    let mut seen: BTreeMap<String, Value> = BTreeMap::new();
    for scenario in [RAFT, COMMIT] {
        for (place, line) in run(scenario, "--trace").1.into_iter().enumerate() {
            has(&line, "id at_us who because what");
            assert_eq!(line["id"], place);
            let what = line["what"].as_str().expect("text").to_owned();
            seen.entry(what).or_insert(line);
        }
    }
    for (what, fields) in RECORDS {
        let line = seen.get(*what).unwrap_or_else(|| panic!("no `{what}` in {:?}", seen.keys()));
        has(line, fields);
    }
}
