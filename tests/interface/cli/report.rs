//! The report of `faultlab run`, checked against the history of the same run.

use faultlab::lab::scenario::Expectation;
use faultlab::lab::{read_scenario, token};
use serde_json::Value;

use super::commands::{file, unwrapped};
use super::text::fitting;

/// A follower lags, the other loses its disk, and the two form a majority without the writes.
const LOST_WRITES: &str = r#"Scenario(
    title: "Lost writes",
    protocol: Raft(),
    nodes: 3,
    faults: [
        (id: "cut", at: "1s", until: "2500ms",
         fault: Partition(kind: Complete, isolate: Node("n3"))),
        (id: "wipe", at: "2300ms",
         fault: CrashRecovery(node: Node("n2"), disk: Wiped, down: "300ms")),
        (id: "stop", at: "2400ms", fault: CrashStop(node: Node("n1"))),
    ],
    until: "5s",
)"#;

const SLOW_DATABASE: &str = r#"Scenario(
    title: "A slow database",
    protocol: Mesh({
        "users": (calls: "20/s", needs: {"api": (timeout: "2s")}),
        "api": (copies: 2, needs: {"db": (timeout: "1s", pool: 3)}),
        "db": (),
    }),
    faults: [(id: "slow", at: "5s", until: "25s", fault: Slow(node: Node("db"), by: "480ms"))],
    until: "30s",
)"#;

fn run(name: &str, scenario: &str, flags: &[&str]) -> String {
    let path = file(name, scenario);
    fitting(&[&["run", path.to_str().expect("a plain name")], flags].concat())
}

/// Returns the lines that have this label, without it.
fn labelled<'a>(report: &'a str, label: &str) -> Vec<&'a str> {
    let rest = report.lines().filter_map(|line| line.trim_start().strip_prefix(label));
    rest.filter(|rest| rest.starts_with("  ")).map(str::trim).collect()
}

#[test]
fn a_failover_is_reported_as_fault_error_and_failure() {
    let report = fitting(&["run", "leader-crash", "--until", "6s"]);
    let summary = report.lines().next().expect("a summary");
    assert!(summary.starts_with("DEGRADED  9 of "), "{report}");
    assert!(summary.ends_with("Cause: crash-recovery of the leader n1."), "{report}");
    assert!(report.contains("p50 ") && report.contains("p99 "), "{report}");
    let place = |label: &str| report.find(&format!("\n  {label} ")).expect("the label is there");
    assert!(place("fault") < place("error") && place("error") < place("failure"), "{report}");
    assert!(labelled(&report, "failure")[0].contains("timing failure: 9 requests"), "{report}");
    assert!(labelled(&report, "passed")[0].starts_with("linearizability, "), "{report}");
    assert_eq!(labelled(&report, "expect"), ["6 of 6 met"]);
    assert!(!report.contains("two leaders"), "{report}");
    assert!(report.lines().last().is_some_and(token::is_meant), "{report}");
}

#[test]
fn one_incident_is_reported_once_and_its_fix_can_be_pasted() {
    let report = run("lost-writes.ron", LOST_WRITES, &[]);
    assert!(report.starts_with("UNSAFE  "), "{report}");
    assert_eq!(report.matches("(safety: ").count(), 1, "{report}");
    assert!(report.contains("Lost writes (safety: durability, "), "{report}");
    assert!(unwrapped(&report).contains("leader completeness"), "{report}");
    let fix = labelled(&report, "fix")[0];
    let flags: Vec<&str> = fix.split_whitespace().take(2).collect();
    assert_eq!(flags[0], "--set");
    assert!(!run("lost-writes.ron", LOST_WRITES, &flags).starts_with("UNSAFE"));
}

/// Runs a scenario, and returns its report and the history of its requests.
fn with_history(name: &str, scenario: &str) -> (String, Vec<Value>) {
    let history = file(&format!("{name}.jsonl"), "");
    let report = run(name, scenario, &["--history", history.to_str().expect("a plain name")]);
    let history = std::fs::read_to_string(&history).expect("it was written");
    (report, history.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect())
}

fn crash_of_all(fault: &str) -> String {
    let faults = format!("faults: [(id: \"f\", at: \"2s\", fault: {fault})]");
    format!("Scenario(title: \"t\", protocol: Raft(), nodes: 3, {faults}, until: \"2600ms\")")
}

#[test]
fn wiping_every_disk_loses_every_acknowledged_write() {
    let wipe = r#"CrashRecovery(node: All, disk: Wiped, down: "100ms")"#;
    let (report, history) = with_history("wipe-all.ron", &crash_of_all(wipe));
    let early = history.iter().filter(|line| line["at_us"].as_u64() < Some(2_100_000));
    let writes = early.filter(|line| line["operation"] == "write" && line["type"] == "ok").count();
    assert!(report.starts_with(&format!("UNSAFE  {writes} acknowledged")), "{writes}: {report}");
}

#[test]
fn requests_that_are_overdue_at_the_end_are_counted_and_explained() {
    let (report, history) = with_history("overdue.ron", &crash_of_all("CrashStop(node: All)"));
    let early = history.iter().filter(|line| line["at_us"].as_u64() < Some(2_350_000));
    let open: i32 = early.map(|line| if line["type"] == "invoke" { 1 } else { -1 }).sum();
    assert!(report.starts_with(&format!("DEGRADED  {open} of ")), "{open}: {report}");
    assert!(labelled(&report, "fault")[0].contains("F1 crash-stop"), "{report}");
}

#[test]
fn the_size_of_an_outage_is_counted_from_the_requests() {
    let (report, history) = with_history("slow-database.ron", SLOW_DATABASE);
    let failed = history.iter().filter(|line| line["type"] == "info").count();
    assert!(failed > 100, "{failed}");
    assert!(report.starts_with(&format!("UNAVAILABLE  {failed} of ")), "{failed}: {report}");
    assert!(labelled(&report, "fault")[0].contains("timing (slow node) on db"), "{report}");
}

#[test]
fn a_run_without_failures_says_what_became_of_its_faults() {
    let scenario = |more: &str| {
        format!("Scenario(title: \"t\", protocol: Raft(), nodes: 5, until: \"2s\", {more})")
    };
    let report = run("no-fault.ron", &scenario(""), &[]);
    assert!(report.starts_with("OK  ") && report.contains("No fault was injected"), "{report}");
    let report = run("no-clients.ron", &scenario("workload: Silent"), &[]);
    assert!(report.contains("requests  none") && !report.contains("availability"), "{report}");
    let crash = r#"faults: [(id: "f", at: "1s", fault: CrashStop(node: Followers(1)))]"#;
    let report = run("masked.ron", &scenario(crash), &[]);
    assert!(report.starts_with("OK  ") && labelled(&report, "failure").is_empty(), "{report}");
    assert!(labelled(&report, "masked")[0].starts_with("F1 crash-stop on n"), "{report}");
}

#[test]
fn aborted_transactions_are_part_of_the_summary() {
    let scenario = r#"Scenario(title: "t", protocol: TwoPhaseCommit(), nodes: 3, until: "3s",
        faults: [(id: "f", at: "1s", fault: CrashStop(node: Node("n3")))])"#;
    let (report, history) = with_history("aborts.ron", scenario);
    let aborted = history.iter().filter(|line| line["type"] == "fail").count();
    let summary = report.lines().next().expect("a summary");
    assert!(summary.contains(&format!("{aborted} requests were rejected")), "{report}");
}

#[test]
fn a_switch_can_be_set_from_the_command_line() {
    let arguments = ["run", "leader-crash", "--until", "6s", "--set", "retry=false"];
    let report = fitting(&arguments);
    assert!(
        report.starts_with("UNAVAILABLE") && report.contains("retry off at 0.000s"),
        "{report}"
    );
}

#[test]
fn standard_names_in_expectations_read_as_the_ids_do() {
    let read = |protocol: &str, expect: &str| {
        let text =
            format!("Scenario(title: \"t\", protocol: {protocol}(), nodes: 3, expect: [{expect}])");
        read_scenario("t.ron", &text).map(|scenario| scenario.expect)
    };
    for (standard, id) in [
        (r#"NotSeen("two leaders")"#, r#"Held("two leaders")"#),
        (r#"Seen("two leaders")"#, r#"Deviation("two leaders")"#),
        (r#"Seen("lagging replica")"#, r#"Deviation("lacks acknowledged data")"#),
        (r#"Held("linearizability")"#, r#"Held("linearizable")"#),
        (r#"Violated("latency SLO")"#, r#"Violated("on time")"#),
        (r#"NotSeen("split-brain")"#, r#"Held("election safety")"#),
        (r#"Seen("lost write")"#, r#"Violated("durable")"#),
        (r#"Seen("no progress")"#, r#"Stalled("progress")"#),
    ] {
        assert_eq!(read("Raft", standard), Ok(read("Raft", id).expect("a valid id")));
    }
    let lost = Expectation::Violated("no lost write".to_owned());
    assert_eq!(read("PrimaryBackup", r#"Seen("lost write")"#), Ok(vec![lost]));
    assert!(read("Raft", r#"Seen("no stale leader")"#).is_err(), "it would mean the opposite");
}
