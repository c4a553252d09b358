//! Tests that service graphs and their mechanisms recover, and do the right thing meanwhile.
//!
//! Nodes are numbered in file order. Times are in seconds.

use faultlab_sim::{CallEvent, CallFailure, InstanceEvent};

use super::mesh_runs::{
    ALWAYS, USERS, assert_near, assert_serves, assert_zero, chain, during, run,
};

#[test]
#[ignore = "slow"]
fn a_restart_during_a_trial_leaves_no_circuit_half_open() {
    let graph = format!(
        r#"{USERS}, "db": (health_check: None), "api": (
            liveness: (depends_on: ["db"], interval: "4s", failure_threshold: 1),
            depends_on: {{"db": (timeout: "1500ms", circuit_breaker: (failures: 1, open: "1ms"))}})"#
    );
    let run = run(&graph, &[&during(5.0, 12.0, "CrashStop(node: @db)")], 50);
    assert!(!run.times_of(|event| matches!(event, InstanceEvent::Restarted(_))).is_empty());
    assert_serves(&run, 40.0);
}

#[test]
#[ignore = "slow"]
fn a_restarted_process_has_closed_circuits() {
    let graph = format!(
        r#"{USERS}, "db": (), "api": (liveness: (depends_on: ["db"], interval: "1s"),
            depends_on: {{"db": (circuit_breaker: (open: "1h"))}})"#
    );
    assert_serves(&run(&graph, &[&during(5.0, 6.0, "Errors(node: @db, rate: 1.0)")], 20), 12.0);
}

#[test]
#[ignore = "slow"]
fn a_trial_among_parallel_calls_closes_its_circuit() {
    let call = "per_request: 2, parallel: true, circuit_breaker: (failures: 1)";
    let graph = chain(20, call, r#"service_time: (p50: "5ms", p99: "5ms")"#);
    assert_serves(&run(&graph, &[&during(2.0, 3.0, "Kill(node: @db)")], 10), 5.0);
}

#[test]
#[ignore = "slow"]
fn a_late_success_leaves_a_circuit_open() {
    let graph = r#""db": (service_time: (p50: "1s", p99: "1s")), "users": (rate: "100/s",
        depends_on: {"db": (timeout: "5s", circuit_breaker: (open: "1h"))})"#;
    let run = run(graph, &[&during(5.0, 5.5, "Errors(node: @db, rate: 1.0)")], 10);
    assert_near(run.failed(5.5..10.0), 1.0);
}

#[test]
#[ignore = "slow"]
fn timeouts_of_older_calls_do_not_open_a_circuit_that_has_closed() {
    let graph = chain(50, r#"timeout: "5s", circuit_breaker: ()"#, "health_check: None");
    let run = run(&graph, &[&during(2.0, 6.5, "Gray(node: @db, rate: 1.0)")], 14);
    assert!(run.failed(7.2..8.0) > 0.9, "the first timeouts open it");
    assert_serves(&run, 8.5);
}

#[test]
#[ignore = "slow"]
fn an_open_circuit_fails_fast_although_the_pool_is_exhausted() {
    let call = r#"pool: 1, timeout: "5s", circuit_breaker: (failures: 1, open: "1ms")"#;
    let faults = [&*during(1.0, 2.0, "Kill(node: @db)"), &during(2.0, 9.0, "Pause(node: @db)")];
    let run = run(&chain(50, call, ""), &faults, 7);
    let behind_trial = run.requests.iter().filter(|request| (3.0..6.0).contains(&request.began));
    assert!(behind_trial.filter(|request| request.latency < 0.01).count() > 100);
}

#[test]
#[ignore = "slow"]
fn every_balancer_retries_the_only_instance_whose_circuit_is_closed() {
    for balancer in ["RoundRobin", "Random", "LeastRequest"] {
        let graph = format!(
            r#""users": (rate: "200/s", depends_on: {{"api": (timeout: "100ms", attempts: 2,
                circuit_breaker: (failures: 20, open: "1h"))}}),
            "api": (replicas: 2, error_rate: 0.2, health_check: None, balancer: {balancer})"#
        );
        let run = run(&graph, &[&during(1.0, 20.0, "Kill(node: @api.2)")], 20);
        assert_near(1.0 - run.failed(3.0..20.0), 1.0 - 0.2 * 0.2);
    }
}

#[test]
#[ignore = "slow"]
fn a_held_fallback_has_a_connection_of_its_own() {
    let graph = format!(
        r#"{USERS}, "db": (), "spare": (), "api": (depends_on: {{
            "db": (pool: 10, per_request: 2, hold_connection: true, fallback: "spare"),
            "spare": (pool: 1, per_request: 0, hold_connection: true, timeout: "200ms")}})"#
    );
    assert_serves(&run(&graph, &[&during(2.0, 7.0, "Kill(node: @db)")], 12), 0.0);
}

#[test]
#[ignore = "slow"]
fn a_response_to_the_previous_process_answers_no_call() {
    let graph = chain(50, "", r#"service_time: (p50: "1s", p99: "1s")"#);
    let faults = [
        &*during(10.0, 10.01, "Kill(node: @api)"),
        &during(10.0, 11.0, "Errors(node: @db, rate: 1.0)"),
        &during(10.0, 11.0, r#"SlowLink(from: @db, to: Node("api"), by: "1500ms")"#),
        &during(11.0, 11.01, "Kill(node: @api)"),
    ];
    assert_serves(&run(&graph, &faults, 16), 11.02);
}

#[test]
#[ignore = "slow"]
fn a_late_response_cancels_the_retry() {
    let graph = r#""users": (rate: "20/s", depends_on: {
            "auth": (timeout: "100ms", attempts: 2, retry_delay: "200ms", backoff: false),
            "api": (timeout: "5s")}),
        "auth": (), "api": (service_time: (p50: "500ms", p99: "500ms"))"#;
    let run = run(graph, &[&during(1.0, 20.0, r#"Slow(node: @auth, by: "120ms")"#)], 30);
    assert_near(run.calls_per_request(2), 1.0);
    assert!(run.percentile_millis(100) < 700.0);
}

#[test]
#[ignore = "slow"]
fn an_error_after_the_timeout_does_not_spend_the_budget_again() {
    let graph = r#""api": (error_rate: 1.0, service_time: (p50: "120ms", p99: "120ms")),
        "users": (rate: "100/s", depends_on: {"api": (timeout: "100ms", attempts: 2,
            retry_delay: "200ms", backoff: false, retry_budget: 0.5)})"#;
    assert_near(run(graph, &[], 30).calls_per_request(1), 1.5);
}

#[test]
#[ignore = "slow"]
fn probes_do_not_spend_the_retry_budget() {
    let graph = r#""users": (rate: "1/h", depends_on: ["api"]), "db": (), "api": (
        health_check: (depends_on: ["db"], interval: "100ms", failure_threshold: 100),
        depends_on: {"db": (attempts: 2, retry_budget: 0.01, retry_delay: "1s", backoff: false)})"#;
    let faults = [&*during(1.0, 5.5, "Kill(node: @db)"), r#"at: "5s", fault: Burst(calls: 8)"#];
    let run = run(graph, &faults, 8);
    assert!(run.requests.len() >= 8);
    assert_zero(run.failed(ALWAYS));
}

#[test]
#[ignore = "slow"]
fn a_wrong_clock_expires_no_deadline() {
    let graph = chain(20, r#"deadline: "500ms""#, "");
    for fault in [r#"ClockStep(node: @db, by: "+2s")"#, "ClockDrift(node: @api, ppm: -300000)"] {
        assert_serves(&run(&graph, &[&during(1.0, 8.0, fault)], 10), 0.0);
    }
}

#[test]
#[ignore = "slow"]
fn a_lease_is_renewed_after_its_renewal_was_dropped() {
    let graph = format!(
        r#"{USERS}, "db": (), "tool": (command: (at: "5s", stops: "api", confirm: "1s")),
        "api": (lease: (from: "db", duration: "4s", renew_after: "1s"), depends_on: ["db"])"#
    );
    assert_serves(&run(&graph, &[&during(3.0, 6.0, "Pause(node: @db)")], 20), 12.0);
}

#[test]
#[ignore = "slow"]
fn a_started_instance_requests_its_lease_at_once() {
    let graph = format!(
        r#"{USERS}, "db": (), "api": (startup: "30s", depends_on: ["db"],
            lease: (from: "db", duration: "1h", renew_after: "30m"))"#
    );
    assert_serves(&run(&graph, &[&during(1.0, 2.0, "Kill(node: @api)")], 40), 32.1);
}

fn with_replica(others: &str) -> String {
    format!(
        r#"{USERS}, {others}
        "api": (depends_on: {{"db": (timeout: "500ms", fallback: "replica"), "replica": (per_request: 0)}}),
        "db": (), "replica": (replica_of: (primary: "db", promote_after: "3s", max_lag: "4s"))"#
    )
}

#[test]
#[ignore = "slow"]
fn there_is_one_primary_after_either_side_of_a_failover_restarts() {
    let partition = during(2.0, 8.0, "Partition(kind: Complete, isolate: @db)");
    for (node, disk) in [("replica", "Durable"), ("replica", "Wiped"), ("db", "Durable")] {
        let crash = format!(r#"CrashRecovery(node: @{node}, disk: {disk}, down: "100ms")"#);
        let run = run(&with_replica(""), &[&partition, &during(12.0, 13.0, &crash)], 30);
        assert_serves(&run, 13.0);
        // Every call to the demoted primary is refused.
        let since_restart = |at: f64| (12.2..29.0).contains(&at);
        let is_fallback = |event: &CallEvent| matches!(event, CallEvent::FellBack { .. });
        let fallbacks =
            run.events.iter().filter(|(at, event)| since_restart(*at) && is_fallback(event));
        let requests = run.requests.iter().filter(|request| since_restart(request.began));
        assert!(fallbacks.count() >= requests.count(), "{node} {disk}");
        let promotions = run.times_of(|event| *event == InstanceEvent::Promoted);
        let is_promoted_at_boot = promotions.iter().any(|at| (12.0..12.2).contains(at));
        assert_eq!(is_promoted_at_boot, (node, disk) == ("replica", "Durable"));
    }
}

#[test]
#[ignore = "slow"]
fn a_stopped_replica_is_not_promoted() {
    let tool = r#""tool": (command: (at: "2s", stops: "replica", confirm: "7s")),"#;
    let run = run(&with_replica(tool), &[], 15);
    assert_eq!(run.times_of(|event| *event == InstanceEvent::Promoted).len(), 0);
}

#[test]
#[ignore = "slow"]
fn a_command_and_a_release_survive_an_earlier_restart() {
    let graph = format!(
        r#"{USERS}, "api": (), "tool": (command: (at: "5s", stops: "api"), release: (at: "4s"))"#
    );
    let run = run(&graph, &[&during(1.0, 2.0, "Kill(node: @tool)")], 10);
    assert_eq!(run.times_of(|event| *event == InstanceEvent::Published), [4.0]);
    assert_near(run.failed(5.0..7.0), 1.0);
}

#[test]
#[ignore = "slow"]
fn a_delayed_pause_does_not_undo_a_later_resume() {
    let graph = format!(
        r#"{USERS}, "api": (message_queue: (), depends_on: ["db"]), "db": (), "status": (),
        "ops": (health_check: (interval: "200ms"), depends_on: ["status"], repairs: (actions: [
            (id: "pause", at: "3s", on: "api", does: Pause),
            (id: "resume", at: "4s", on: "api", does: Resume)]))"#
    );
    let slow = during(2.5, 3.5, r#"SlowLink(from: @ops, to: Node("api"), by: "2s")"#);
    assert_near(
        run(&graph, &[&during(1.0, 2.5, "Kill(node: @status)"), &slow], 15).calls_per_request(2),
        1.0,
    );
}

#[test]
#[ignore = "slow"]
fn callers_without_a_health_check_stop_using_a_standby_instance() {
    let graph = format!(
        r#"{USERS}, "db": (), "api": (health_check: None, depends_on: ["db"],
            autoscale: (max_replicas: 2, interval: "2s", delay: "1s", scale_down_delay: "4s"),
            lease: (from: "db", duration: "6s", renew_after: "3s"))"#
    );
    let first = during(5.0, 15.0, "Kill(node: @api.1)");
    let unheard = during(15.0, 25.0, r#"ChannelOmission(from: @api.2, to: Node("c1"), rate: 1.0)"#);
    for (second, from) in [(during(14.0, 15.0, "Kill(node: @api.2)"), 15.1), (unheard, 26.0)] {
        assert_serves(&run(&graph, &[&first, &second], 40), from);
    }
}

#[test]
#[ignore = "slow"]
fn a_queue_uses_the_fallback_of_an_unhealthy_consumer() {
    let graph = format!(
        r#"{USERS}, "spare": (), "db": (health_check: (interval: "100ms")),
        "api": (message_queue: (), depends_on: {{"db": (fallback: "spare"), "spare": (per_request: 0)}})"#
    );
    assert_near(
        run(&graph, &[&during(0.0, 20.0, "Kill(node: @db)")], 20).calls_per_request(1),
        1.0,
    );
}

#[test]
#[ignore = "slow"]
fn a_probe_has_one_timeout_for_all_its_calls() {
    let graph = format!(
        r#"{USERS}, "db": (service_time: (p50: "800ms", p99: "800ms")),
        "disk": (service_time: (p50: "800ms", p99: "800ms")),
        "api": (health_check: (depends_on: ["db", "disk"], interval: "2s"), depends_on: ["db", "disk"])"#
    );
    assert!(run(&graph, &[], 30).failures(CallFailure::NoInstance) > 100.0);
}

#[test]
#[ignore = "slow"]
fn only_a_check_that_sends_a_request_removes_a_gray_instance() {
    let faults = ["Gray(node: @db.2, rate: 1.0)", r#"Gray(node: @db.2, rate: 1.0, delay: "3s")"#];
    for fault in faults.into_iter().chain(["Errors(node: @db.2, rate: 1.0)"]) {
        let with_check = |check: &str| {
            let db = format!(r#"replicas: 3, health_check: (interval: "1s", {check})"#);
            run(&chain(100, r#"timeout: "500ms""#, &db), &[&during(2.0, 20.0, fault)], 30)
        };
        assert_near(with_check("uses_worker: true").failed(7.0..19.0), 1.0 / 3.0);
        let deep = with_check("sends_request: true");
        assert_serves(&deep, 7.0);
        // It was in rotation for about 5 s before it was removed, and 9 s after the fault.
        assert!(deep.received[&3] > 0.4 * deep.received[&2], "it returns to rotation");
    }
}

#[test]
#[ignore = "slow"]
fn a_check_that_sends_a_request_follows_dependencies_and_stores_nothing() {
    let check = r#"health_check: (interval: "100ms", sends_request: true)"#;
    let graph = format!(r#"{USERS}, "api": ({check}, depends_on: ["db"]), "db": ()"#);
    let down = run(&graph, &[&during(2.0, 6.0, "Kill(node: @db)")], 10);
    assert!(down.failures(CallFailure::NoInstance) > 20.0);
    assert_serves(&down, 6.5);
    let graph =
        format!(r#"{USERS}, "api": ({check}, message_queue: (), depends_on: ["db"]), "db": ()"#);
    assert_near(run(&graph, &[], 10).calls_per_request(2), 1.0);
}
