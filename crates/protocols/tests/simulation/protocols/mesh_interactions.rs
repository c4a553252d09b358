//! Tests that a feature of a service graph keeps its meaning when another one is added.
//!
//! Nodes are numbered in file order. Times are in seconds.

use faultlab_sim::{CallEvent, CallFailure, InstanceEvent, Outcome};

use super::mesh_runs::{USERS, assert_near, assert_serves, chain, during, run};

/// Adds operators who notice an outage at 1 s, and then carry out `actions`.
fn with_operators(services: &str, actions: &str) -> (String, String) {
    let graph = format!(
        r#"{USERS}, {services}, "status": (), "ops": (depends_on: ["status"],
            health_check: (interval: "100ms"), repairs: (actions: [{actions}]))"#
    );
    (graph, during(0.5, 1.5, "Kill(node: @status)"))
}

#[test]
#[ignore = "slow"]
fn a_restore_continues_after_a_restart() {
    let (graph, outage) = with_operators(
        r#""api": (health_check: None), "replica": (replica_of: (primary: "api", promote_after: "2s"))"#,
        r#"(id: "restore", at: "12s", on: "api", does: Restore((p50: "5s", p99: "5s"))),
           (id: "promote", at: "20s", on: "api", does: Promote)"#,
    );
    let partition = during(3.0, 8.0, "Partition(kind: Complete, isolate: @replica)");
    let run = run(&graph, &[&outage, &partition, &during(14.0, 14.01, "Kill(node: @api)")], 30);
    assert_near(run.failed(10.0..20.0), 1.0);
    assert_serves(&run, 25.0);
}

#[test]
#[ignore = "slow"]
fn a_restarted_replica_knows_how_far_it_had_got() {
    let graph = format!(r#"{USERS}, "api": (replica_of: (primary: "db")), "db": ()"#);
    let faults =
        [&*during(2.0, 40.0, "CrashStop(node: @db)"), &during(20.0, 20.01, "Kill(node: @api)")];
    let stale = run(&graph, &faults, 25);
    let mut late = stale.requests.iter().filter(|request| request.began > 20.1);
    assert!(late.all(|request| request.outcome == Some(Outcome::OLD)));

    let graph = format!(
        r#"{USERS}, "api": (), "replica": (replica_of: (primary: "api", promote_after: "2s"))"#
    );
    let faults =
        [&*during(20.0, 24.0, "Pause(node: @api)"), &during(20.1, 20.11, "Kill(node: @replica)")];
    // About 400 writes were made, and 20 since the last fetch.
    let has_few =
        |event: &InstanceEvent| matches!(event, InstanceEvent::Demoted { stranded: ..60 });
    assert_eq!(run(&graph, &faults, 28).times_of(has_few).len(), 1);
}

#[test]
#[ignore = "slow"]
fn an_instance_that_is_started_again_requests_its_lease_at_once() {
    let graph = format!(
        r#"{USERS}, "db": (), "tool": (command: (at: "1s", stops: "api", confirm: "60s")),
        "api": (lease: (from: "db", duration: "30s", renew_after: "1s"), depends_on: ["db"])"#
    );
    assert_serves(&run(&graph, &[], 70), 61.1);
}

#[test]
#[ignore = "slow"]
fn an_immediate_restart_leaves_an_instance_in_rotation() {
    let graph = format!(
        r#"{USERS}, "db": (), "api": (depends_on: {{"db": (per_request: 0)}},
            liveness: (initial_delay: "2s", interval: "1s", failure_threshold: 1, depends_on: ["db"]))"#
    );
    let jitter =
        during(0.0, 9.0, r#"SlowLink(from: @api, to: Node("c1"), by: "1ms", jitter: "20ms")"#);
    for start in [3.0, 4.0, 5.0, 6.0, 7.0] {
        let run = run(&graph, &[&jitter, &during(start, start + 1.0, "Kill(node: @db)")], 12);
        assert_eq!(run.times_of(|event| *event == InstanceEvent::Started).len(), 1);
        assert_serves(&run, start + 1.1);
    }
}

#[test]
#[ignore = "slow"]
fn a_fallback_keeps_to_its_depth_limit() {
    let graph = format!(
        r#"{USERS}, "other": (depends_on: ["api"]), "db": (),
        "api": (depends_on: {{"db": (fallback: "other"), "other": (per_request: 0, max_depth: 1)}})"#
    );
    assert_near(run(&graph, &[&during(0.0, 5.0, "Kill(node: @db)")], 5).calls_per_request(1), 1.0);
}

#[test]
#[ignore = "slow"]
fn a_delivery_counts_even_if_a_breaker_rejects_its_retry() {
    let graph = r#""users": (rate: "1/h", depends_on: ["jobs"]), "worker": (error_rate: 1.0),
        "jobs": (message_queue: (max_deliveries: 2, visibility_timeout: "1s"),
            depends_on: {"worker": (attempts: 2, circuit_breaker: (failures: 1, open: "500ms"))})"#;
    let run = run(graph, &[r#"at: "1s", fault: Burst(calls: 1)"#], 10);
    assert_near(run.calls_per_request(1), 2.0);
    assert_near(run.count(|event| *event == CallEvent::DeadLettered), 1.0);
}

#[test]
#[ignore = "slow"]
fn a_queue_is_limited_by_the_consumer_that_it_calls() {
    let graph = format!(
        r#"{USERS}, "db": (), "spare": (health_check: (interval: "100ms")),
        "api": (message_queue: (), depends_on: {{"spare": (per_request: 0), "db": (fallback: "spare")}})"#
    );
    assert_near(
        run(&graph, &[&during(0.0, 20.0, "Kill(node: @spare)")], 20).calls_per_request(1),
        1.0,
    );
}

#[test]
#[ignore = "slow"]
fn more_workers_drain_a_backlog() {
    let (graph, outage) = with_operators(
        r#""db": (workers: 1, service_time: "200ms"), "api": (message_queue: (), depends_on: ["db"])"#,
        r#"(id: "more", at: "3s", on: "db", does: Workers(16))"#,
    );
    assert_near(run(&graph, &[&outage], 20).calls_per_request(1), 1.0);
}

#[test]
#[ignore = "slow"]
fn a_lease_renewal_does_not_refresh_a_cache() {
    let graph = format!(
        r#"{USERS}, "db": (), "leases": (), "api": (cache: (hit_rate: 1.0, keys: 1, ttl: "6s"),
            lease: (from: "leases", duration: "6s", renew_after: "2s"),
            depends_on: {{"db": (), "leases": (per_request: 0)}})"#
    );
    assert_near(run(&graph, &[&during(2.0, 20.0, "Kill(node: @db)")], 15).failed(9.0..15.0), 1.0);
}

#[test]
#[ignore = "slow"]
fn one_failed_check_does_not_start_the_restore_delay() {
    let graph = format!(
        r#"{USERS}, "db": (), "api": (depends_on: {{"db": (per_request: 0)}},
            health_check: (interval: "1s", depends_on: ["db"], restore_delay: "20s..20s"))"#
    );
    assert_serves(&run(&graph, &[&during(5.0, 6.0, "Kill(node: @db)")], 15), 0.0);
}

#[test]
#[ignore = "slow"]
fn the_restore_delay_is_in_proportion_to_how_cold_an_instance_is() {
    let graph = format!(
        r#"{USERS}, "db": (health_check: None),
        "api": (depends_on: {{"db": (per_request: 0)}}, cold_after: "5s..25s",
            health_check: (interval: "100ms", timeout: "50ms", depends_on: ["db"], restore_delay: "20s..20s"))"#
    );
    for (downtime, delay) in [(4.0, 0.0), (15.0, 10.0), (40.0, 20.0)] {
        let run = run(&graph, &[&during(1.0, 1.0 + downtime, "Kill(node: @db)")], 70);
        let back_at = 1.0 + downtime + delay;
        assert_near(run.failed(back_at - 2.0..back_at - 1.0), 1.0);
        assert_serves(&run, back_at + 1.0);
    }
}

#[test]
#[ignore = "slow"]
fn the_slow_start_is_in_proportion_to_how_cold_an_instance_is() {
    let graph = format!(
        r#"{USERS}, "db": (health_check: None),
        "api": (depends_on: ["db"], slow_start: "40s", cold_after: "5s..25s")"#
    );
    for (downtime, ramp) in [(4.0, 0.0), (15.0, 20.0), (30.0, 40.0)] {
        let end = 1.0 + downtime;
        let run = run(&graph, &[&during(1.0, end, "Kill(node: @db)")], 80);
        // A ramp rejects half of the requests while it lasts.
        let rejected_seconds = run.failed(end..end + 45.0) * 45.0;
        assert!((rejected_seconds - ramp / 2.0).abs() < 2.0, "{downtime}: {rejected_seconds}");
        assert_serves(&run, end + ramp + 1.0);
    }
}

#[test]
#[ignore = "slow"]
fn a_guard_does_not_count_standby_instances() {
    let graph = format!(
        r#"{USERS}, "api": (replicas: 2, autoscale: (max_replicas: 3)), "guard": (guards: ["api"]),
        "tool": (depends_on: ["guard"], command: (at: "2s", stops: "api", replicas: 2))"#
    );
    assert_serves(&run(&graph, &[], 10), 0.0);
}

#[test]
#[ignore = "slow"]
fn a_stage_does_not_wait_for_standby_instances() {
    let graph = format!(
        r#"{USERS}, "cloud": (release: (at: "2s", stages: [0.3])),
        "db": (replicas: 2, autoscale: (max_replicas: 6), updates: (from: "cloud", interval: "1s")),
        "api": (updates: (from: "cloud", interval: "1s"), depends_on: ["db"])"#
    );
    let run = run(&graph, &[&during(1.0, 20.0, "SoftwareBug(nodes: @api)")], 10);
    assert_near(run.failed(6.0..10.0), 1.0);
}

#[test]
#[ignore = "slow"]
fn a_check_that_sends_a_request_sees_a_full_queue_but_not_idle_connections() {
    let check = r#"health_check: (interval: "1s", sends_request: true)"#;
    let graph = format!(
        r#"{USERS}, "db": (), "api": ({check}, message_queue: (capacity: 2), depends_on: ["db"])"#
    );
    let full = run(&graph, &[&during(1.0, 20.0, "Kill(node: @db)")], 10);
    assert!(full.failures(CallFailure::NoInstance) > 20.0);
    let db = format!(r#"{check}, service_time: "5ms", max_connections: 2"#);
    assert_serves(&run(&chain(50, "pool: 2", &db), &[], 15), 0.0);
}
