//! Checks that the explanations of well-known outage patterns in service graphs, such as a pool
//! deadlock, say how the failure arose.

use super::explanations::told;

/// Runs a service graph with one fault (or none if `fault` is empty), and returns the explanation
/// of why `property` was violated.
fn explained(services: &str, fault: &str, property: &str) -> String {
    let (faults, blamed) = match fault {
        "" => (String::new(), &[][..]),
        fault => (format!("(id: \"f\", at: \"10s\", {fault})"), &[1][..]),
    };
    let text = format!(
        "(title: \"t\", protocol: Mesh({{{services}}}), faults: [{faults}], until: \"50s\")"
    );
    told(&text, property, blamed).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_mentions(text: &str, phrases: &[&str]) {
    for phrase in phrases {
        assert!(text.contains(phrase), "`{phrase}` is missing from: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn probes_that_wait_for_a_worker_restart_busy_instances() {
    let graph = r#""users": (rate: "45/s", depends_on: ["web"]),
        "web": (replicas: 3, workers: 2, service_time: "100ms", startup: "5s",
            liveness: (interval: "2s", initial_delay: "5s", uses_worker: true))"#;
    let explanation = explained(graph, r#"until: "40s", fault: Surge(factor: 2)"#, "served");
    assert_mentions(&explanation, &["are restarted", "the liveness probe waits for a worker"]);
}

#[test]
#[ignore = "slow"]
fn a_health_check_that_shares_the_pool_takes_instances_out() {
    let graph = r#""users": (rate: "30/s", depends_on: ["web"]),
        "web": (replicas: 2, workers: 1000, depends_on: {"db": (pool: 1)},
            health_check: (depends_on: ["db"], interval: "2s", failure_threshold: 1)),
        "db": (service_time: "30ms")"#;
    let explanation = explained(graph, r#"until: "40s", fault: Surge(factor: 3)"#, "served");
    assert_mentions(&explanation, &["waits for a connection to db in the same pool"]);
}

#[test]
#[ignore = "slow"]
fn an_instance_that_fails_fast_attracts_a_least_request_balancer() {
    let graph = |balancer: &str| {
        format!(
            r#""users": (rate: "100/s", depends_on: ["web"]),
               "web": (replicas: 3, service_time: "200ms", balancer: {balancer})"#
        )
    };
    let fault = r#"fault: Errors(node: Node("web.3"), rate: 1.0)"#;
    assert_mentions(
        &explained(&graph("LeastRequest"), fault, "served"),
        &["balancer sends it more", "with an error"],
    );
    assert!(!explained(&graph("RoundRobin"), fault, "served").contains("balancer sends it"));
}

#[test]
fn a_connection_that_is_held_while_a_second_is_needed_deadlocks() {
    let graph = r#""users": (rate: "2/s", depends_on: ["web"]),
        "web": (call_order: ["db", "tax", "db"],
            depends_on: {"db": (pool: 8, pool_timeout: "10s", hold_connection: true), "tax": ()}),
        "db": (), "tax": (service_time: (p50: "300ms", p99: "400ms"))"#;
    let explanation = explained(graph, "fault: Burst(calls: 20)", "served");
    assert_mentions(&explanation, &["keeps its connection while it calls tax", "deadlock"]);
}

#[test]
fn a_service_that_calls_itself_waits_for_its_own_worker() {
    let graph = r#""users": (rate: "2/s", depends_on: {"web": (timeout: "5s")}),
        "web": (workers: 1, depends_on: {"web": (max_depth: 1, timeout: "4s")})"#;
    assert_mentions(&explained(graph, "", "served"), &["come back to web"]);
}

#[test]
#[ignore = "slow"]
fn a_failure_without_a_fault_names_the_call_that_is_too_slow() {
    let many = r#""users": (rate: "10/s", depends_on: {"web": (timeout: "300ms")}),
        "web": (depends_on: {"db": (per_request: 12)}), "db": (service_time: "20ms")"#;
    assert_mentions(&explained(many, "", "served"), &["12 calls to db, one after another"]);
    // Service times are exponential with a mean of 500 ms, so a fraction e^-2 = 13.5% of the calls
    // exceeds the 1 s timeout.
    let one = r#""users": (rate: "30/s", depends_on: {"web": (timeout: "1s")}),
        "web": (service_time: "500ms")"#;
    assert_mentions(&explained(one, "", "served"), &["exceeds that in 14% of calls"]);
}

#[test]
#[ignore = "slow"]
fn autoscaled_pools_use_up_the_connections_of_a_shared_database() {
    let graph = r#""users": (rate: "20/s", depends_on: ["web"]),
        "web": (workers: 10, queue: 1000, depends_on: {"db": (pool: 10)},
            autoscale: (max_replicas: 6, target: 0.5, interval: "2s", delay: "1s")),
        "db": (max_connections: 20, service_time: "200ms")"#;
    let explanation = explained(graph, "fault: Surge(factor: 6)", "served");
    assert_mentions(
        &explanation,
        &["the autoscaler adds instances of web", "all its 20 connections", "6 × 10 for web"],
    );
}

#[test]
#[ignore = "slow"]
fn work_that_outlasts_the_visibility_timeout_is_redelivered() {
    let graph = r#""shop": (rate: "4/s", depends_on: ["jobs"]),
        "jobs": (message_queue: (visibility_timeout: "2s"), depends_on: ["mailer"]),
        "mailer": (workers: 20)"#;
    let explanation =
        explained(graph, r#"fault: Slow(node: Node("mailer"), by: "3s")"#, "processed");
    assert_mentions(&explanation, &["the visibility timeout", "delivered again"]);
}

#[test]
#[ignore = "slow"]
fn a_partial_response_names_the_missing_dependency_and_the_inverted_timeouts() {
    let graph = r#""users": (rate: "10/s", depends_on: ["page"]),
        "page": (depends_on: {"ads": (timeout: "1s", optional: true)}),
        "ads": (depends_on: ["db"]), "db": ()"#;
    let explanation = explained(graph, r#"fault: Slow(node: Node("db"), by: "2s")"#, "whole");
    assert_mentions(
        &explanation,
        &["page responds without ads", "outer timeout ends before the inner"],
    );
}

#[test]
#[ignore = "slow"]
fn a_fallback_that_overloads_the_database_is_named() {
    let graph = r#""users": (rate: "100/s", depends_on: {"web": (timeout: "2s")}),
        "web": (depends_on: {"cache": (fallback: "db"), "db": (per_request: 0, timeout: "1s")}),
        "cache": (), "db": (workers: 1, service_time: "20ms")"#;
    let explanation = explained(graph, r#"fault: Kill(node: Node("cache"))"#, "served");
    assert_mentions(&explanation, &["web falls back from cache to db", "db is overloaded"]);
}

#[test]
#[ignore = "slow"]
fn a_crashed_service_is_not_called_busy_and_a_healthy_one_not_slow() {
    let graph = r#""users": (rate: "60/s", depends_on: {"web": (timeout: "10s")}),
        "web": (workers: 1000, depends_on: {"list": (per_request: 5), "pay": (timeout: "5s")}),
        "list": (service_time: "40ms"), "pay": (workers: 1)"#;
    let explanation = explained(graph, r#"fault: CrashStop(node: Node("pay"))"#, "served");
    assert!(
        !explanation.contains("workers of pay") && !explanation.contains("to list"),
        "{explanation}"
    );
}
