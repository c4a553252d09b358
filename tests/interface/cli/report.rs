//! Tests of the report that `faultlab run` prints, checked against the request history of the same
//! run.

use faultlab_lab::read_scenario;
use faultlab_lab::replay::token;
use faultlab_lab::scenario::Expectation;
use serde_json::Value;

use super::commands::{file, json, unwrapped};
use super::output_width::fitting;

/// A Raft scenario that loses acknowledged writes: one follower is partitioned, the other loses its
/// disk, and after the leader crashes the two form a majority without those writes.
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
    fitting(&[&["run", path.to_str().expect("a plain name"), "--full"], flags].concat())
}

fn short(name: &str, scenario: &str) -> String {
    fitting(&["run", file(name, scenario).to_str().expect("a plain name")])
}

/// Returns the sentence that a short explanation marks as deciding.
fn deciding(report: &str) -> &str {
    report
        .lines()
        .find_map(|line| Some(line.split_once("► ")?.1))
        .unwrap_or_else(|| panic!("{report}"))
}

/// Returns the text after `label` on each line of the report that starts with it.
fn labelled<'a>(report: &'a str, label: &str) -> Vec<&'a str> {
    let rest = report.lines().filter_map(|line| line.trim_start().strip_prefix(label));
    rest.filter(|rest| rest.starts_with("  ")).map(str::trim).collect()
}

#[test]
#[ignore = "slow"]
fn a_failover_is_reported_as_fault_error_and_failure() {
    let report = fitting(&["run", "leader-crash", "--until", "6s", "--full"]);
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
#[ignore = "slow"]
fn one_incident_is_reported_once_and_its_fix_can_be_pasted() {
    let report = run("lost-writes.ron", LOST_WRITES, &[]);
    assert!(report.starts_with("UNSAFE  "), "{report}");
    assert_eq!(report.matches("(safety: ").count(), 1, "{report}");
    assert!(report.contains("Lost writes (safety: durability, "), "{report}");
    assert!(unwrapped(&report).contains("leader completeness"), "{report}");
    // The report labels its suggestion "partial fix", because Raft can lose writes when disks are
    // lost, however many nodes it has.
    let fix = labelled(&report, "partial fix")[0];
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
#[ignore = "slow"]
fn wiping_every_disk_loses_every_acknowledged_write() {
    let wipe = r#"CrashRecovery(node: All, disk: Wiped, down: "100ms")"#;
    let (report, history) = with_history("wipe-all.ron", &crash_of_all(wipe));
    let early = history.iter().filter(|line| line["at_us"].as_u64() < Some(2_100_000));
    let writes = early.filter(|line| line["operation"] == "write" && line["type"] == "ok").count();
    assert!(report.starts_with(&format!("UNSAFE  {writes} acknowledged")), "{writes}: {report}");
}

#[test]
#[ignore = "slow"]
fn requests_that_are_overdue_at_the_end_are_counted_and_explained() {
    let (report, history) = with_history("overdue.ron", &crash_of_all("CrashStop(node: All)"));
    let early = history.iter().filter(|line| line["at_us"].as_u64() < Some(2_350_000));
    let open: i32 = early.map(|line| if line["type"] == "invoke" { 1 } else { -1 }).sum();
    assert!(report.starts_with(&format!("DEGRADED  {open} of ")), "{open}: {report}");
    assert!(labelled(&report, "fault")[0].contains("F1 crash-stop"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_crash_that_ends_with_a_restart_is_called_crash_recovery() {
    for (crash, class) in [
        (r#"script: ["crash n3", "wait 1s", "restart n3"]"#, "crash-recovery"),
        (r#"script: ["crash n3", "wait 1s"]"#, "crash-stop"),
        (
            r#"faults: [(id: "f", at: "1s", until: "1.5s", fault: CrashStop(node: Node("n3")))]"#,
            "crash-recovery",
        ),
    ] {
        let scenario =
            format!(r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "2s", {crash})"#);
        let report = run("restart.ron", &scenario, &[]);
        let other = if class == "crash-stop" { "crash-recovery" } else { "crash-stop" };
        assert!(report.contains(class) && !report.contains(other), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn the_size_of_an_outage_is_counted_from_the_requests() {
    let (report, history) = with_history("slow-database.ron", SLOW_DATABASE);
    let failed = history.iter().filter(|line| line["type"] == "info").count();
    assert!(failed > 100, "{failed}");
    assert!(report.starts_with(&format!("UNAVAILABLE  {failed} of ")), "{failed}: {report}");
    assert!(labelled(&report, "fault")[0].contains("timing (slow node) on db"), "{report}");
}

#[test]
#[ignore = "slow"]
fn run_without_failures_reports_masked_faults() {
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
#[ignore = "slow"]
fn aborted_transactions_are_part_of_the_summary() {
    let scenario = r#"Scenario(title: "t", protocol: TwoPhaseCommit(), nodes: 3, until: "3s",
        faults: [(id: "f", at: "1s", fault: CrashStop(node: Node("n3")))])"#;
    let (report, history) = with_history("aborts.ron", scenario);
    let aborted = history.iter().filter(|line| line["type"] == "fail").count();
    let summary = report.lines().next().expect("a summary");
    assert!(summary.starts_with(&format!("UNAVAILABLE  {aborted} of ")), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_switch_can_be_set_from_the_command_line() {
    let arguments = ["run", "leader-crash", "--until", "6s", "--set", "retry=false", "--full"];
    let report = fitting(&arguments);
    assert!(
        report.starts_with("UNAVAILABLE") && report.contains("retry off at 0.000 s"),
        "{report}"
    );
}

#[test]
fn standard_names_in_expectations_are_aliases_of_the_ids() {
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

/// A scenario with both a safety violation and an outage: a bit flips, and a load spike leaves more
/// work than the rest of the run can clear.
const CORRUPT_AND_OVERLOADED: &str = r#"Scenario(
    title: "t", protocol: MultiPaxos(), nodes: 3, service: (time: "10ms"), until: "7s",
    faults: [
        (id: "s", at: "2s", until: "3s", fault: Surge(factor: 10)),
        (id: "f", at: "1s", fault: FlipBit(node: Leader, place: Memory)),
    ],
)"#;

/// Asserts that a `faultlab run` report does not contradict itself and that its numbers are well
/// formatted.
#[track_caller]
fn assert_consistent(report: &str) {
    let text = unwrapped(report);
    let paragraphs: Vec<&str> = report.split("\n\n").collect();
    for pair in paragraphs.windows(2).filter(|pair| !labelled(pair[0], "fault").is_empty()) {
        assert!(!labelled(pair[0], "error").is_empty(), "{report}");
        let has_failure = !labelled(pair[0], "failure").is_empty();
        assert_eq!(has_failure, labelled(pair[1], "no failure").is_empty(), "{report}");
    }
    for word in text.split([' ', ',', ';', ':', '(', ')']).filter(|word| !token::is_meant(word)) {
        let is_number = |digits: &str| digits.parse::<f64>().is_ok();
        let decimals = word.split_once('.').filter(|_| is_number(word)).map_or("", |(_, d)| d);
        assert!(decimals.len() <= 3 && !word.contains("#1000000"), "{word}: {report}");
        let is_joined = word.contains('.') && word.strip_suffix('s').is_some_and(is_number);
        assert!(!is_joined, "{word}: {report}");
    }
    let totals = labelled(report, "requests")[0];
    assert!(totals.contains("timed out") || !text.contains("requests timed out"), "{report}");
    if totals.contains(" 0 failed") {
        assert!(!text.contains("failed requests but passed"), "{report}");
    }
}

fn consistent(scenario: &str) -> String {
    let report = fitting(&["run", scenario, "--full"]);
    assert_consistent(&report);
    report
}

#[test]
#[ignore = "slow"]
fn untested_property_is_not_listed_as_passed() {
    let report = consistent("paxos-v4-duel-without-end");
    assert!(labelled(&report, "passed").is_empty(), "{report}");
    assert!(labelled(&report, "not tested")[0].contains("availability"), "{report}");
    let text = unwrapped(&report);
    assert!(text.contains("none has succeeded since 1.003 s"), "{report}");
    assert!(text.contains("the links from n1, n2 and n3 to n1, n2 and n3 are slow"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_safety_violation_does_not_hide_an_outage() {
    let report = run("corrupt-and-overloaded.ron", CORRUPT_AND_OVERLOADED, &[]);
    assert_consistent(&report);
    assert!(report.lines().nth(1).is_some_and(|line| line.contains("timed out")), "{report}");
    assert_eq!(labelled(&report, "not tested"), ["recovery from overload"]);
    assert!(report.contains("request c1#s3 ") && report.contains("c1#s7 is"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_request_times_out_only_at_its_deadline() {
    let report = consistent("phi-accrual-v1-gray");
    assert!(report.contains("failed after 200 ms") && !report.contains("timed out"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_violation_without_clients_has_no_failure() {
    assert_eq!(labelled(&consistent("swim-v1-long-pause"), "no failure").len(), 1);
}

#[test]
#[ignore = "slow"]
fn a_difference_within_the_noise_is_not_reported_as_an_improvement() {
    let report = consistent("two-phase-commit-v1-blocked");
    assert!(labelled(&report, "unsafe fix")[0].contains("heuristic=true"), "{report}");
    assert!(!unwrapped(&report).contains("failed requests instead of"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_slow_dependency_degrades_a_service_without_making_it_gray() {
    let scenario = faultlab_assets::SCENARIO_TEMPLATE;
    let report = run("start.ron", scenario, &["--set", "slow.by=200ms", "--until", "55s"]);
    assert_consistent(&report);
    assert!(report.starts_with("DEGRADED  ") && report.contains("p50 latency rose"), "{report}");
    assert!(labelled(&report, "gray failure").is_empty(), "{report}");
    let own = scenario.replace("Node(\"db\"), by: \"480ms\"", "Node(\"web.1\"), by: \"900ms\"");
    let report = run("own.ron", &own, &["--until", "58s"]);
    assert!(labelled(&report, "gray failure")[0].contains("web.1 responded slowly"), "{report}");
}

#[test]
#[ignore = "slow"]
fn an_error_precedes_the_failure_of_a_service_graph() {
    let services = r#"{"users": (calls: "20/s", needs: {"api": (timeout: "2s")}),
        "db": (), "ads": (),
        "api": (needs: {"db": (timeout: "1s"), "ads": (timeout: "100ms", optional: true)})}"#;
    for (fault, callee) in [
        (r#"SendOmission(node: Node("db"), rate: "50%")"#, "db"),
        (r#"Slow(node: Node("ads"), by: "1s")"#, "ads"),
    ] {
        let scenario = format!(
            r#"Scenario(title: "t", protocol: Mesh({services}), until: "12s",
                faults: [(id: "f", at: "5s", fault: {fault})])"#
        );
        let report = run("dependency.ron", &scenario, &[]);
        assert_consistent(&report);
        assert!(report.find("\n  error ") < report.find("\n  failure "), "{report}");
        assert!(labelled(&report, "error")[0].contains(callee), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn an_unmet_expectation_is_quoted_as_the_file_spells_it() {
    for spelling in [r#"Violated("availability")"#, r#"Violated("available")"#] {
        let scenario = format!(
            r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "1s",
                expect: [NotSeen("two leaders"), {spelling}],
                what_if: {{"nodes = 5": {spelling}}})"#
        );
        let path = file("spelling.ron", &scenario);
        for command in ["run", "check"] {
            let output = fitting(&[command, path.to_str().expect("a plain name")]);
            assert_eq!(output.matches(spelling).count(), 2, "{output}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn json_names_changes_and_latent_conditions_by_their_stable_names() {
    let result = json(&["run", "paxos-v4-duel-without-end", "--json"]);
    let chains = result["chains"].as_array().expect("a list");
    let all =
        |field: &'static str| chains.iter().filter_map(move |c| c[field].as_array()).flatten();
    assert!(all("remedies").any(|remedy| remedy["change"] == "back-off on"));
    assert!(all("dormant").any(|condition| condition == "no back-off"));
}

#[test]
#[ignore = "slow"]
fn a_pasted_fix_has_the_effect_that_was_printed() {
    let scenario = faultlab_lab::scenario::builtin::find("hotstuff-s2-silent-leader");
    let scenario = scenario.expect("it is built in");
    let report = run("silent.ron", scenario, &[]);
    assert!(unwrapped(&report).contains(" 0 slow requests instead of "), "{report}");
    let flags: Vec<&str> = labelled(&report, "fix")[0].split_whitespace().take(2).collect();
    assert!(flags[1].starts_with("protocol.timeout="), "{report}");
    assert!(labelled(&run("silent.ron", scenario, &flags), "failure").is_empty());
}

#[test]
fn verdicts_can_be_printed_without_an_explanation() {
    let report = run("unexplained.ron", LOST_WRITES, &["--no-explain"]);
    assert!(report.starts_with("UNSAFE  ") && !report.contains("Cause:"), "{report}");
    assert!(!labelled(&report, "failure").is_empty(), "{report}");
    assert!(labelled(&report, "confirmed").is_empty() && !report.contains("--set"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_rare_kind_of_request_that_always_fails_is_an_outage() {
    let scenario = r#"Scenario(title: "t", until: "30s", protocol: Mesh({
            "users": (calls: "100/s", asks: {"checkout": 0.04}, needs: {"shop": ()}),
            "shop": (needs: {"payment": (times: 0)}, kinds: {"checkout": (times: {"payment": 1})}),
            "payment": (),
        }), faults: [(id: "f", at: "5s", fault: CrashStop(node: Node("payment")))])"#;
    let report = run("checkout.ron", scenario, &[]);
    assert!(report.starts_with("UNAVAILABLE  "), "{report}");
    assert!(unwrapped(&report).contains("Cause: crash-stop of payment"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_period_with_two_leaders_is_explained() {
    let scenario = r#"Scenario(title: "Cut", protocol: Raft(check_quorum: false), nodes: 5,
        faults: [(id: "cut", at: "2s", until: "5s",
            fault: Partition(kind: Complete, isolate: Leader))], until: "6s")"#;
    let report = run("two-leaders.ron", scenario, &[]);
    assert_eq!(labelled(&report, "two leaders").len(), 1, "{report}");
    assert!(unwrapped(&report).contains("and n1 has not learned of term 2"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_partition_is_named_after_the_side_that_was_isolated() {
    for kind in ["Complete", "CannotSend", "CannotReceive"] {
        let scenario = format!(
            r#"Scenario(title: "Cut", protocol: TwoPhaseCommit(), nodes: 5, until: "5s",
            faults: [(id: "cut", at: "1s",
                fault: Partition(kind: {kind}, isolate: Nodes(["n3", "n4", "n5"])))])"#
        );
        let report = unwrapped(&run("larger-side.ron", &scenario, &[]));
        assert!(report.contains("Cause: partition of n3, n4 and n5."), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn the_report_starts_with_the_short_explanation_and_a_flag_prints_the_rest() {
    let (short, full) = (short("short", LOST_WRITES), run("short", LOST_WRITES, &[]));
    let (explanation, _) =
        short.split_once("\n\nshort").or(short.split_once(", digest")).expect("a heading");
    assert!(full.starts_with(explanation), "{short}\n{full}");
    assert!(
        short.lines().count() <= 24 && full.lines().count() > short.lines().count() + 10,
        "{short}"
    );
    let sentences = explanation.split_once("FAULT").expect("a fault").1.split("confirmed").next();
    assert!(
        sentences
            .is_some_and(|it| it.contains("FAILURE") && !it.contains('#') && !it.contains("0 s")),
        "{short}"
    );
}

#[test]
#[ignore = "slow"]
fn the_deciding_sentence_is_the_step_inside_the_protocol() {
    let cases = [
        (
            r#"protocol: TwoPhaseCommit(heuristic: true, cooperative: false, heuristic_by: Some("n2"),
                heuristic_asks: 4, vote_timeout: "300ms..350ms", decision_timeout: "200ms..250ms"),
            nodes: 4, network: (latency: Uniform("20ms..40ms")),
            workload: Register(clients: 3, rate_per_second: 80, keys: 200, reads_percent: 20),
            faults: [(id: "f", at: "3s", fault: CrashRecovery(node: Leader, down: "2s"))]"#,
            "guesses and commits",
        ),
        (
            r#"protocol: QuorumStore(sloppy: true), nodes: 5, workload: Register(routing: RoundRobin), faults: [
            (id: "f", at: "1s", fault: Partition(kind: Complete, isolate: Nodes(["n1", "n2"])))]"#,
            "too few replies",
        ),
        (
            r#"protocol: Raft(), nodes: 3, faults: [(id: "f", at: "1s", fault: GrayLink(node: Leader, rate: 0.7))]"#,
            "heartbeats",
        ),
        (
            r#"protocol: Mesh({"users": (rate: "40/s", depends_on: ["names"]),
            "names": (cache: (hit_rate: 1.0, keys: 1, ttl: "2s"), depends_on: {"zone": (timeout: "200ms")}),
            "zone": ()}), faults: [(id: "f", at: "1s", fault: CrashStop(node: Node("zone")))]"#,
            "its cache entry has expired",
        ),
    ];
    for (settings, step) in cases {
        let report =
            short("deciding", &format!(r#"Scenario(title: "t", {settings}, until: "6s")"#));
        assert!(deciding(&report).contains(step), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_stall_does_not_end_at_a_commit_for_a_client_that_has_left() {
    let scenario = r#"Scenario(title: "t", protocol: Pbft(), nodes: 4, service: (time: "8ms", queue: 32),
        workload: Register(clients: 3, rate_per_second: 20), until: "8s",
        faults: [(id: "f", at: "3s", until: "5s", fault: Surge(factor: 15))])"#;
    let report = unwrapped(&run("stall", scenario, &["--no-explain"]));
    assert!(report.contains("no progress: ") && !report.contains("no progress until"), "{report}");
}

#[test]
#[ignore = "slow"]
fn two_successes_for_one_value_are_a_failure_that_clients_saw() {
    let scenario = r#"Scenario(title: "t", nodes: 4, until: "2s",
        protocol: Paxos(prepare_quorum: 2, accept_quorum: 2, disjoint_quorums: true),
        workload: Register(clients: 4, keys: 1, reads_percent: 0, start: "100ms"),
        faults: [(id: "f", at: "0s", fault: Partition(kind: Complete, isolate: Nodes(["n1", "n2"])))])"#;
    let report = unwrapped(&run("successes", scenario, &[]));
    assert!(report.contains("is told that") && !report.contains("no client observed"), "{report}");
}

#[test]
#[ignore = "slow"]
fn an_overload_that_ends_by_itself_is_not_called_metastable() {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("sale.ron");
    for (attempts, is_metastable) in [(1, false), (2, false), (5, true)] {
        let text = format!(
            r#"Scenario(title: "a sale", until: "30s", protocol: Mesh({{
                "users": (rate: "20/s", depends_on: {{"shop": (timeout: "1s", attempts: {attempts})}}),
                "shop": (workers: 1, service_time: (p50: "20ms", p99: "20ms"), queue: 200),
            }}), faults: [(id: "sale", at: "4s", until: "6s", fault: Surge(factor: 10))])"#
        );
        std::fs::write(&file, text).expect("the folder is writable");
        let report = super::commands::ends(&["run", file.to_str().expect("a name"), "--full"], 0);
        assert_eq!(report.to_lowercase().contains("metastable"), is_metastable, "{report}");
        assert_eq!(report.contains("Recovered "), !is_metastable, "{report}");
    }
}

/// Runs a scenario, and returns its full report on one line.
fn full_report(name: &str, text: &str, seed: u64) -> String {
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&file, text).expect("the folder is writable");
    let arguments = ["run", file.to_str().expect("a name"), "--full", "--seed", &seed.to_string()];
    super::commands::ends(&arguments, 0).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow"]
fn a_timeout_that_only_postpones_aborts_is_no_fix() {
    let text = r#"Scenario(title: "t", protocol: ThreePhaseCommit(), nodes: 5, until: "5s",
        workload: Register(rate_per_second: 50, keys: 1000),
        faults: [(id: "crash", at: "2s", fault: CrashStop(node: "n3"))])"#;
    let report = full_report("postponed.ron", text, 1);
    assert!(report.contains("aborts") && !report.contains("vote_timeout"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_fault_without_which_a_run_is_safe_is_not_cleared() {
    let scenario = |omission: &str| {
        format!(
            r#"Scenario(title: "t", protocol: Generals(), nodes: 5, until: "2s", faults: [{omission}
            (id: "cut", at: "1140ms", until: "1350ms",
             fault: Partition(kind: CannotReceive, isolate: "n3"))])"#
        )
    };
    let omission =
        r#"(id: "loss", at: "1s", until: "1350ms", fault: SendOmission(node: "n5", rate: 0.5)),"#;
    let mut needed = 0;
    for seed in 1..=12 {
        let both = full_report("both.ron", &scenario(omission), seed);
        if both.starts_with("UNSAFE")
            && !full_report("one.ron", &scenario(""), seed).starts_with("UNSAFE")
        {
            assert!(!both.contains("not a cause F1"), "{both}");
            needed += 1;
        }
    }
    assert!(needed > 0);
}

#[test]
#[ignore = "slow"]
fn the_readme_shows_a_real_report() {
    let readme = include_str!("../../../README.md");
    let sample = readme.split_once("```text\n").and_then(|it| it.1.split_once("```"));
    let sample = sample.expect("the README has a sample").0;
    let printed = super::commands::ends(&["run", "majority-crash"], 0);
    assert!(sample.lines().count() > 5 && printed.starts_with(sample), "{printed}");
}

#[test]
fn a_refused_second_candidate_is_no_double_vote() {
    for name in ["raft-split-vote", "raft-figure-8e"] {
        let report = unwrapped(&fitting(&["run", name, "--full"]));
        assert!(
            report.contains("one vote per term") && !report.contains("double vote"),
            "{report}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_mechanism_that_limited_the_harm_is_not_called_idle() {
    let mut credited = 0;
    for (rate, seed) in [(25, "1"), (25, "2"), (10, "3"), (15, "4")] {
        let rate = format!("rate_per_second={rate}");
        let flags = ["--full", "--seed", seed, "--set", &rate, "--set", "retry=true"];
        let report = fitting(&[&["run", "leader-crash"], &flags[..]].concat());
        if report.lines().any(|line| line.contains("limited by") && line.contains("retry")) {
            credited += 1;
            assert!(unwrapped(&report).contains("With --set retry=false, the run has"), "{report}");
        }
    }
    assert!(credited > 0);
}

#[test]
fn a_fault_that_a_failure_detector_has_met_is_not_called_untested() {
    let scenario = r#"Scenario(title: "t", protocol: PhiAccrual(), nodes: 3, workload: Silent,
        faults: [(id: "cut", at: "2s", fault: SendOmission(node: "n2", rate: 1.0))], until: "8s")"#;
    let report = unwrapped(&short("untested.ron", scenario));
    assert!(report.contains("Active: omission") && report.contains("false suspicion"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_fault_that_causes_only_an_error_is_not_cleared() {
    let scenario = r#"Scenario(title: "t", protocol: PrimaryBackup(), nodes: 4, until: "5s",
        faults: [(id: "cut", at: "2s", fault: Partition(kind: Complete, isolate: "n2")),
            (id: "ntp", at: "2050ms", fault: ClockStep(node: "n2", by: "-1500ms"))])"#;
    let report = unwrapped(&run("error-only.ron", scenario, &[]));
    assert!(report.contains(r#"without it reports no "two leaders""#), "{report}");
    assert!(!report.contains("not a cause"), "{report}");
    let report = run("error-only.ron", scenario, &["--set", "ntp.by=-1us"]);
    assert!(!report.contains("two leaders") && !report.contains("error only"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_named_mechanism_gets_a_line_although_the_run_is_unsafe() {
    let scenario = r#"Scenario(title: "t", protocol: PrimaryBackup(), nodes: 4, until: "3s",
        faults: [(id: "core", at: "1s", fault: WrongCore(node: Leader, rate: 0.5))])"#;
    let report = unwrapped(&run("unavailing.ron", scenario, &["--set", "checksum=true"]));
    assert!(report.starts_with("UNSAFE") && report.contains("checksum never acted"), "{report}");
}
