//! Tests of service levels and SLOs in `faultlab run`, checked against the request history of the
//! same run.

use std::collections::BTreeMap;

use serde_json::Value;

use super::commands::{ends, faultlab, file, refused, unwrapped};
use super::output_width::fitting;

const SHOP: &str = r#"
    "users": (rate: "40/s", mix: {"checkout": 0.05}, depends_on: {"shop": (timeout: "3s")}),
    "shop": (
        service_time: "10ms",
        depends_on: {"payment": (per_request: 0, timeout: "500ms")},
        kinds: {"checkout": (per_request: {"payment": 1})},
    ),
    "payment": (service_time: "20ms"),
"#;
const API: &str = r#"
    "users": (rate: "40/s", depends_on: {"api": (timeout: "20s")}),
    "api": (service_time: "5ms"),
"#;
const KILL_PAYMENT: &str = r#"Kill(node: Node("payment"))"#;

/// Writes a 30 s service graph scenario whose fault is active from 10 s to 20 s, and returns its
/// path.
fn scenario(name: &str, services: &str, fault: &str, more: &str) -> String {
    let faults = format!("faults: [(id: \"f\", at: \"10s\", until: \"20s\", fault: {fault})]");
    let text = format!(
        "Scenario(title: \"t\", protocol: Mesh({{{services}}}), {faults}, until: \"30s\",\n{more})"
    );
    file(&format!("levels-{name}.ron"), &text).display().to_string()
}

fn report(path: &str, flags: &[&str]) -> String {
    fitting(&[&["run", path, "--no-explain"], flags].concat())
}

fn run_json(path: &str, flags: &[&str]) -> Value {
    let output = faultlab(&[&["run", path, "--json", "--no-explain"], flags].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

fn level<'a>(run: &'a Value, name: &str) -> &'a Value {
    let mut levels = run["service_levels"].as_array().into_iter().flatten();
    levels.find(|level| level["name"] == name).expect("the group is measured")
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("`{value}` is not a whole number"))
}

/// A finished request, parsed from the output of `faultlab run --history`.
struct Request {
    key: u64,
    start: u64,
    end: u64,
    is_ok: bool,
}

fn with_history(path: &str) -> (Value, Vec<Request>) {
    let history = format!("{path}.jsonl");
    let run = run_json(path, &["--history", &history]);
    let (mut starts, mut requests) = (BTreeMap::new(), Vec::new());
    for line in std::fs::read_to_string(history).expect("it was written").lines() {
        let line: Value = serde_json::from_str(line).expect("JSON");
        let (end, key, is_ok) =
            (number(&line["at_us"]), number(&line["key"]), line["type"] == "ok");
        if let Some(start) = starts.insert(line["process"].to_string(), end) {
            requests.push(Request { key, start, end, is_ok });
        }
    }
    (run, requests)
}

#[test]
#[ignore = "slow"]
fn rates_and_percentiles_agree_with_the_history() {
    let path = scenario("history", SHOP, r#"Errors(node: Node("payment"), rate: 0.5)"#, "");
    let (run, requests) = with_history(&path);
    let phase = |request: &Request| match (request.start, request.end) {
        (_, ..10_000_000) => "before",
        (..20_000_000, _) => "during",
        _ => "after",
    };
    for (name, keys) in [("all", 1..=2), ("default", 1..=1), ("checkout", 2..=2)] {
        for when in ["before", "during", "after"] {
            let own = || requests.iter().filter(|it| keys.contains(&it.key) && phase(it) == when);
            let mut took: Vec<u64> =
                own().filter(|it| it.is_ok).map(|it| it.end - it.start).collect();
            took.sort_unstable();
            let stats = &level(&run, name)[when];
            assert_eq!(number(&stats["requests"]), own().count() as u64, "{name} {when}");
            assert_eq!(number(&stats["succeeded"]), took.len() as u64, "{name} {when}");
            for (field, percent) in [("p50_us", 50), ("p99_us", 99)] {
                let covers = |limit: &&u64| {
                    took.iter().filter(|it| it <= limit).count() * 100 >= took.len() * percent
                };
                assert_eq!(
                    stats[field].as_u64().as_ref(),
                    took.iter().find(covers),
                    "{name} {when}"
                );
            }
        }
    }
    assert!(level(&run, "checkout")["during"]["success_rate"].as_f64() < Some(0.8));
    assert_eq!(level(&run, "default")["recovery"], "not_affected");
    let series = level(&run, "all")["series"].as_array().expect("a list");
    let in_second = requests.iter().filter(|it| it.start / 1_000_000 == 12).count();
    assert_eq!((series.len(), number(&series[12]["requests"])), (30, in_second as u64));
}

#[test]
#[ignore = "slow"]
fn the_summary_names_the_kind_or_source_that_suffers() {
    let text = report(&scenario("kind", SHOP, KILL_PAYMENT, ""), &[]);
    let summary = text.lines().next().expect("a summary");
    assert!(summary.starts_with("UNAVAILABLE"), "{text}");
    assert!(summary.contains("checkout requests failed during the fault (100%)"), "{text}");

    let staff = r#""staff": (rate: "2/s", depends_on: ["login"]), "login": (),"#;
    let (services, kill) = (format!("{API}{staff}"), r#"Kill(node: Node("login"))"#);
    let path = scenario("source", &services, kill, r#"expect: [Violated("served")]"#);
    let text = ends(&["run", &path, "--no-explain"], 0);
    assert!(text.contains("requests from staff failed during the fault (100%)"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_slowdown_below_every_guarantee_is_not_called_masked() {
    let path = scenario("slow", API, r#"Slow(node: Node("api"), by: "150ms")"#, "");
    let text = fitting(&["run", &path]);
    assert!(text.starts_with("DEGRADED  p50 latency rose from "), "{text}");
    assert!(!text.to_lowercase().contains("masked"), "{text}");
    assert_eq!(run_json(&path, &[])["harmless"], Value::Array(Vec::new()));
}

#[test]
#[ignore = "slow"]
fn requests_that_hang_until_the_end_count_as_failed_but_slow_ones_do_not() {
    let during = |name, fault| {
        let run = run_json(&scenario(name, API, fault, ""), &["--until", "15s"]);
        assert_eq!(level(&run, "all")["recovery"], "not_recovered");
        level(&run, "all")["during"].clone()
    };
    let hung = during("hung", r#"Pause(node: Node("api"))"#);
    assert!(number(&hung["overdue"]) > 150 && hung["success_rate"].as_f64() < Some(0.02), "{hung}");
    let slow = during("crawling", r#"Slow(node: Node("api"), by: "2s")"#);
    assert!(number(&slow["pending"]) > 50 && slow["success_rate"].as_f64() > Some(0.99), "{slow}");
}

#[test]
#[ignore = "slow"]
fn a_backlog_delays_recovery_until_the_last_failed_request() {
    let services = r#"
        "users": (rate: "40/s", depends_on: {"api": (timeout: "1s")}),
        "api": (workers: 1, queue: 10000, service_time: "8ms", health_check: (interval: "60s")),
    "#;
    let (run, requests) =
        with_history(&scenario("backlog", services, r#"Pause(node: Node("api"))"#, ""));
    let last_failed = requests.iter().filter(|it| !it.is_ok).map(|it| it.start).max().expect("one");
    let all = level(&run, "all");
    assert_eq!(all["recovery"], "after_fault");
    // The reported recovery time may be somewhat after the last failed request. While the last of
    // the backlog drains, requests no longer time out but are still slow.
    let recovered = 20_000_000 + number(&all["recovery_us"]);
    assert!(last_failed > 21_000_000, "{last_failed}");
    assert!(
        (last_failed..last_failed + 2_500_000).contains(&recovered),
        "{last_failed}: {recovered}"
    );
}

#[test]
#[ignore = "slow"]
fn background_errors_are_not_blamed_on_a_harmless_fault() {
    let services = r#"
        "users": (rate: "40/s", depends_on: ["api"]),
        "api": (service_time: "20ms", error_rate: 0.03),
    "#;
    let slo = r#"slo: {"all": (recovery: "0s")}"#;
    let path = scenario("noise", services, r#"Slow(node: Node("api"), by: "1ms")"#, slo);
    ends(&["run", &path, "--seeds", "8"], 0);
}

#[test]
#[ignore = "slow"]
fn a_missed_slo_fails_run_and_check_however_long_the_run() {
    let path = scenario("missed", SHOP, KILL_PAYMENT, r#"slo: {"checkout": (success: 50%)}"#);
    for until in ["until=30s", "until=60s"] {
        let text = unwrapped(&ends(&["run", &path, "--no-explain", "--set", until], 1));
        assert!(text.contains("1 of 1 SLO not met: checkout success is 0% (SLO ≥ 50%)"), "{text}");
    }
    assert!(ends(&["check", &path], 1).contains("not met: checkout success is 0%"));
    let met = "slo.checkout.success=None, slo.checkout.recovery=5s, slo.default.success=100%";
    ends(&["run", &path, "--no-explain", "--set", met], 0);
}

#[test]
#[ignore = "slow"]
fn an_slo_is_not_met_without_requests_or_by_leaving_out_timeouts() {
    let status = |fault: &str, flags: &[&str]| {
        let path = scenario("unjudged", SHOP, fault, r#"slo: {"checkout": (p99: "400ms")}"#);
        run_json(&path, flags)["slo"][0]["status"].clone()
    };
    let omission = r#"ReceiveOmission(node: Node("payment"), rate: 0.3)"#;
    assert_eq!(status(omission, &[]), "missed");
    assert_eq!(status(omission, &["--until", "1s"]), "too_few_requests");
    assert_eq!(status(KILL_PAYMENT, &[]), "too_few_requests");
    assert_eq!(status(r#"Slow(node: Node("payment"), by: "1ms")"#, &[]), "met");
}

#[test]
#[ignore = "slow"]
fn partial_responses_are_successes_but_not_complete() {
    let slo = r#"slo: {"checkout": (success: 100%, complete: 50%)}"#;
    let path = scenario("partial", SHOP, KILL_PAYMENT, slo);
    let flags = ["--set", "shop.payment.optional=true"];
    let run = run_json(&path, &flags);
    assert_eq!([0, 1].map(|index| run["slo"][index]["met"].as_bool()), [Some(true), Some(false)]);
    assert!(report(&path, &flags).starts_with("DEGRADED"));
}

#[test]
#[ignore = "slow"]
fn seeds_report_the_worst_of_the_single_runs() {
    let fault = r#"Errors(node: Node("api"), rate: 0.1)"#;
    let path = scenario("seeds", API, fault, r#"slo: {"all": (success: 90%)}"#);
    let single = |seed: u64| run_json(&path, &["--seed", &seed.to_string()])["slo"][0].clone();
    let mut runs: Vec<(u64, Value)> = (3..8).map(|seed| (seed, single(seed))).collect();
    let unmet: Vec<u64> = runs.iter().filter(|it| it.1["met"] == false).map(|it| it.0).collect();
    assert!((1..5).contains(&unmet.len()), "{unmet:?}");
    runs.sort_by_key(|(_, slo)| slo["measured"].as_f64().map(f64::to_bits));
    let flags = ["--seed", "3", "--seeds", "5"];
    let slo = run_json(&path, &flags)["slo"][0].clone();
    assert_eq!((&slo["worst"], &slo["median"]), (&runs[0].1["measured"], &runs[2].1["measured"]));
    assert_eq!(slo["unmet_seeds"], Value::from(unmet));
    let text = ends(&[&["run", &path], &flags[..]].concat(), 1);
    assert!(text.ends_with(&format!(" --seed {}\n", runs[0].0)), "{text}");
}

#[test]
fn seeds_judge_the_expectations_of_any_scenario() {
    let text = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "1s",
        expect: [Held("election safety"), Violated("durability")])"#;
    let path = file("levels-raft.ron", text).display().to_string();
    let text = unwrapped(&ends(&["run", &path, "--seeds", "2"], 1));
    assert!(text.contains("not met Violated(\"durability\") in 2 of 2"), "{text}");
    assert!(
        refused(&["run", &path, "--seeds", "2", "--seed", &u64::MAX.to_string()])
            .contains("largest")
    );
}

#[test]
fn mistakes_in_an_slo_are_located() {
    for (slo, column, says) in [
        (r#"{"chekout": (p99: "1s")}"#, 7, "did you mean `checkout`?"),
        (r#"{"all": ()}"#, 7, "has no objective"),
        (r#"{"all": (p99: "0s")}"#, 20, "out of range"),
        (r#"{"all": (success: 99.9)}"#, 24, "0.999"),
        (r#"{"all": (p99: "1s"), "all": (p50: "1s")}"#, 27, "given twice"),
    ] {
        let path = scenario("mistake", SHOP, KILL_PAYMENT, &format!("slo: {slo}"));
        let error = refused(&["run", &path]);
        let place = format!(":{}:{column}", SHOP.lines().count() + 2);
        assert!(error.contains(&place) && error.contains(says), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn breaker_rejections_are_counted_apart_from_timeouts() {
    let services = r#"
        "users": (rate: "40/s", depends_on: ["api"]),
        "api": (depends_on: {"billing": (timeout: "200ms", breaker: (failures: 5, open: "2s"))}),
        "billing": (),
    "#;
    let path =
        scenario("breaker", services, r#"ReceiveOmission(node: Node("billing"), rate: 1.0)"#, "");
    let (run, requests) = with_history(&path);
    let failed = |is_slow| {
        let failed = requests.iter().filter(|it| !it.is_ok);
        failed.filter(|it| (it.end - it.start >= 200_000) == is_slow).count() as u64
    };
    let calls = &run["calls"][1];
    assert_eq!(number(&calls["timeouts"]), failed(true), "{calls}");
    assert_eq!(number(&calls["failures"]["breaker_open"]), failed(false), "{calls}");
    assert!(failed(false) > 10 * failed(true), "{calls}");
    let text = report(&path, &[]);
    assert!(text.contains("breaker") && !text.contains("hedges"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_queue_reports_the_backlog_that_its_rates_imply() {
    let services = r#"
        "users": (rate: "40/s", depends_on: ["jobs"]),
        "jobs": (message_queue: (), depends_on: ["worker"]),
        "worker": (workers: 2, service_time: "5ms"),
    "#;
    let path = scenario("queue", services, r#"Kill(node: Node("worker"))"#, "");
    let queue = &run_json(&path, &[])["queues"]["jobs"];
    // While the consumer is down for 10 s, the backlog grows by 40 messages per second, to about
    // 400. After its restart, the consumer drains over 100 messages per second.
    assert!((340..520).contains(&number(&queue["peak_backlog"])), "{queue}");
    assert!((21_000_000..30_000_000).contains(&number(&queue["drained_at_us"])), "{queue}");
    assert!((9_000_000..13_000_000).contains(&number(&queue["age_p99_us"])), "{queue}");
    assert!(report(&path, &[]).contains("message queue  jobs: "));
}

#[test]
#[ignore = "slow"]
fn seeds_report_a_stall_that_no_event_announced() {
    let text = r#"Scenario(title: "t", protocol: PhiAccrual(), nodes: 3, workload: Silent,
        faults: [(id: "f", at: "1s", fault: CrashStop(node: Node("n2")))],
        bounds: (progress_within: "2s"), until: "4s")"#;
    let path = file("levels-silent-stall.ron", text).display().to_string();
    assert!(report(&path, &[]).starts_with("STALLED"));
    let seeds = run_json(&path, &["--seeds", "1"]);
    assert_eq!(seeds["violations"], serde_json::json!({ "strong completeness": [1] }));
}
