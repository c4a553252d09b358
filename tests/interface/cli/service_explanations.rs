//! Tests of what `faultlab run` says about the pools, rotation and recovery of a service graph.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::commands::{ends, faultlab, file, refused, unwrapped};

const SLOW_DB: &str = r#"at: "5s", until: "15s", fault: Slow(node: Node("db"), by: "480ms")"#;
const NEVER_ANSWERS: &str =
    r#"at: "5s", until: "25s", fault: Gray(node: Node("api.2"), rate: 1.0)"#;
const THREE_APIS: &str = r#"
    "users": (rate: "15/s", depends_on: {"api": (timeout: "1s")}),
    "api": (replicas: 3, service_time: "10ms"),
"#;

fn scenario(services: &str, fault: &str) -> String {
    static FILES: AtomicUsize = AtomicUsize::new(0);
    let text = format!(
        r#"Scenario(title: "t", protocol: Mesh({{{services}}}), faults: [(id: "f", {fault})],
            until: "30s")"#
    );
    let name = format!("explained-graph-{}.ron", FILES.fetch_add(1, Ordering::Relaxed));
    file(&name, &text).display().to_string()
}

fn report(services: &str, fault: &str, flags: &[&str]) -> String {
    let output = faultlab(&[&["run", &scenario(services, fault)], flags].concat());
    assert!(output.stderr.is_empty(), "{output:?}");
    unwrapped(&String::from_utf8_lossy(&output.stdout))
}

#[track_caller]
fn assert_says(text: &str, phrases: &[&str]) {
    for phrase in phrases {
        assert!(text.contains(phrase), "`{phrase}` is not in: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_pool_is_named_even_if_it_is_often_full_without_the_fault() {
    let services = r#"
        "users": (rate: "30/s", depends_on: {"orders": (timeout: "2s", attempts: 3)}),
        "orders": (workers: 20000, depends_on: {"ledger": (pool: 4, timeout: "5m")}),
        "ledger": (service_time: "90ms"),
    "#;
    assert_says(
        &report(services, r#"at: "5s", fault: Burst(calls: 400)"#, &[]),
        &[
            "Requests at orders wait for the pool to ledger, which has 4 connections.",
            "fix --set orders.ledger.pool_timeout=",
        ],
    );
}

#[test]
#[ignore = "slow"]
fn the_innermost_exhausted_pool_is_named_and_not_its_idle_twin() {
    let services = r#"
        "users": (rate: "30/s", depends_on: {"web": (timeout: "2s")}),
        "web": (workers: 2000, depends_on: {"api": (timeout: "30s", pool: 40)}),
        "api": (depends_on: {"cache": (pool: 5), "db": (pool: 5, timeout: "30s")}),
        "cache": (),
        "db": (service_time: "100ms"),
    "#;
    let text = report(services, SLOW_DB, &[]);
    assert_says(&text, &["at api wait for the pool to db", "fix --set api.db.pool_timeout="]);
    assert!(!text.contains("pool to cache"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_pool_of_held_connections_is_named() {
    let services = r#"
        "users": (rate: "20/s", depends_on: {"api": (timeout: "2s")}),
        "api": (depends_on: {"store": (pool: 5, hold_connection: true), "db": ()}),
        "store": (service_time: "5ms"),
        "db": (service_time: "20ms"),
    "#;
    assert_says(&report(services, SLOW_DB, &[]), &["at api wait for the pool to store"]);
}

#[test]
#[ignore = "slow"]
fn a_limit_on_the_wait_that_outlasts_the_users_is_shortened() {
    let services = r#"
        "users": (rate: "20/s", depends_on: {"api": (timeout: "1s")}),
        "api": (depends_on: {"db": (pool: 3, pool_timeout: "30s")}),
        "db": (service_time: "80ms"),
    "#;
    let text = report(services, r#"at: "5s", until: "15s", fault: Surge(factor: 3)"#, &[]);
    assert_says(&text, &["wait for the pool to db", "fix --set api.db.pool_timeout=250ms"]);
}

#[test]
#[ignore = "slow"]
fn a_pool_with_room_is_neither_blamed_nor_limited() {
    let services = r#"
        "users": (rate: "10/s", depends_on: {"api": (timeout: "400ms")}),
        "api": (depends_on: {"db": (pool: 50)}),
        "db": (service_time: "20ms"),
    "#;
    let text = report(services, SLOW_DB, &["--full"]);
    assert!(!text.contains("for the pool") && !text.contains("pool_timeout"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_monitor_takes_no_instance_out_of_rotation() {
    let text = report(THREE_APIS, NEVER_ANSWERS, &["--full", "--set", "monitors=[(probe: Deep)]"]);
    assert_says(
        &text,
        &[
            "api.2 has a gray failure, but stays in rotation the whole time.",
            "(monitoring aside, F1 drops 100 messages in the run",
            "m1 reports api.2 as unhealthy, but a monitor takes no instance out of rotation.",
        ],
    );
    assert!(!text.contains("for a while") && !text.contains("deadline"), "{text}");
}

#[test]
#[ignore = "slow"]
fn unanswered_requests_at_the_end_are_no_recovery() {
    let services = r#"
        "users": (rate: "20/s", depends_on: {"api": (timeout: "2s")}),
        "api": (depends_on: {
            "db": (circuit_breaker: (open: "1h"), fallback: "archive"),
            "archive": (per_request: 0, timeout: "400ms"),
        }),
        "db": (),
        "archive": (service_time: (p50: "1s", p99: "1s")),
    "#;
    let path = scenario(services, r#"at: "10s", until: "12s", fault: Kill(node: Node("db"))"#);
    let text =
        unwrapped(&ends(&["run", &path, "--no-explain", "--set", "slo.all.recovery=60s"], 1));
    assert_says(&text, &["Not recovered by the end of the run", "recovery was not reached"]);
}

#[test]
#[ignore = "slow"]
fn a_real_health_check_is_offered_for_an_instance_that_never_answers() {
    let text = report(THREE_APIS, NEVER_ANSWERS, &[]);
    assert_says(&text, &["fix --set api.health_check.sends_request=true"]);
}

#[test]
#[ignore = "slow"]
fn a_real_health_check_is_offered_deep_in_a_graph_but_not_for_a_crash() {
    let services = r#"
        "users": (rate: "15/s", depends_on: ["web"]),
        "web": (depends_on: {"api": (timeout: "1s")}),
        "api": (replicas: 2, depends_on: ["db"]),
        "db": (),
    "#;
    let errors = r#"at: "5s", fault: Errors(node: Node("api.1"), rate: 1.0)"#;
    assert_says(&report(services, errors, &[]), &["fix --set api.health_check.sends_request=true"]);
    let text = report(services, r#"at: "5s", fault: CrashStop(node: Node("api.1"))"#, &["--full"]);
    assert!(!text.contains("sends_request"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_real_health_check_ends_the_stay_in_rotation_and_is_no_call() {
    let check = r#"api.health_check=(sends_request: true, interval: "2s")"#;
    let text = report(THREE_APIS, NEVER_ANSWERS, &["--full", "--set", check]);
    assert_says(&text, &["s before its health check removes it"]);
    for phrase in ["whole time", "api → api", "from api.2", "dependencies"] {
        assert!(!text.contains(phrase), "`{phrase}` is in: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_real_health_check_that_fails_with_a_dependency_is_named() {
    let services = r#"
        "users": (rate: "15/s", depends_on: ["api"]),
        "api": (replicas: 2, depends_on: ["db"], health_check: (sends_request: true, interval: "1s")),
        "db": (),
    "#;
    let text =
        report(services, r#"at: "5s", until: "20s", fault: Kill(node: Node("db"))"#, &["--full"]);
    assert_says(&text, &["out of rotation: its health check sends a real request, which fails"]);
}

#[test]
fn the_advice_for_a_deep_check_points_to_the_health_check() {
    let error = refused(&["run", &scenario(THREE_APIS, NEVER_ANSWERS), "--set", "deep_check=true"]);
    assert_says(&error, &["health_check.sends_request=true"]);
}
