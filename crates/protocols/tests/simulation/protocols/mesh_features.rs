//! Tests each optional feature of a service graph (retries, deadlines, hedging, autoscaling and so
//! on) against a closed form or an independent calculation.

use std::ops::ControlFlow;

use faultlab_lab::replay::Digest;
use faultlab_lab::{Replay, Session, Trial, read_scenario};
use faultlab_protocols::oracles::State;
use faultlab_sim::{
    Address, CallEvent, CallFailure, InstanceEvent, Instant, Outcome, ProbeFailure, Sim, TraceLevel,
};

use super::mesh_runs::{ALWAYS, Run, assert_near, assert_zero, chain, read, run, text};

#[test]
#[ignore = "slow"]
fn a_killed_instance_fails_its_share_at_once_unless_refusals_are_retried() {
    let kill = [r#"at: "1s", fault: Kill(node: Node("db.2"))"#];
    let db = r#"replicas: 3, service_time: "10ms", health_check: (interval: "1h")"#;
    let plain = run(&chain(300, "", db), &kill, 20);
    assert_near(plain.failed(1.0..20.0), 1.0 / 3.0);
    assert!(plain.percentile_millis(100) < 200.0, "not even a call in progress waits");
    assert_zero(plain.failures(CallFailure::Timeout));
    assert_zero(run(&chain(300, "attempts: 2, retry_on: [Refused]", db), &kill, 20).failed(ALWAYS));
    let other = run(&chain(300, "attempts: 2, retry_on: [Timeout, Error]", db), &kill, 20);
    assert_near(other.failed(1.0..20.0), 1.0 / 3.0);
}

#[test]
#[ignore = "slow"]
fn independent_errors_multiply_with_attempts_and_add_up_along_a_chain() {
    let errors = [r#"at: "0s", fault: Errors(node: Node("db"), rate: 0.5)"#];
    let retried = run(&chain(1_000, "attempts: 3, retry_on: [Error]", ""), &errors, 30);
    assert_near(retried.failed(ALWAYS), 0.125);
    assert_near(retried.calls_per_request(2), 1.75);
    assert_near(
        run(&chain(500, "attempts: 3, retry_on: [Refused]", ""), &errors, 10).failed(ALWAYS),
        0.5,
    );
    assert_near(
        run(&chain(500, "", "error_rate: 0.2"), &errors, 10).failed(ALWAYS),
        1.0 - 0.5 * 0.8,
    );
}

#[test]
#[ignore = "slow"]
fn a_gray_fault_applies_to_calls_between_services() {
    let gray = [r#"at: "0s", fault: Gray(node: Node("db"), rate: 0.5)"#];
    assert_near(run(&chain(500, r#"timeout: "10ms""#, ""), &gray, 10).failed(ALWAYS), 0.5);
}

#[test]
#[ignore = "slow"]
fn a_retry_budget_below_one_percent_is_not_rounded_down() {
    let run = run(&chain(1_000, "attempts: 2, retry_budget: 0.005", "error_rate: 1.0"), &[], 20);
    // Calls to `db` (n2) minus calls to `api` (n1) is the number of retries. The budget allows 0.5%
    // of the requests to be retried, plus an initial reserve of ten.
    assert_near(run.received[&2] - run.received[&1] - 10.0, run.received[&1] * 0.005);
}

#[test]
#[ignore = "slow"]
fn service_times_have_the_given_percentiles() {
    let db = r#"workers: 10000, service_time: (p50: "20ms", p99: "150ms")"#;
    let run = run(&chain(2_000, "", db), &[], 20);
    assert_near(run.percentile_millis(50), 20.0);
    assert_near(run.percentile_millis(99), 150.0);
}

/// By Little's law, 10 connections that are each held for 0.27 s complete 37 queries per second.
/// The remaining queries must time out waiting for a connection, never after they have one.
#[test]
#[ignore = "slow"]
fn a_pool_timeout_leaves_a_query_that_has_a_connection_alone() {
    let db = r#"service_time: (p50: "270ms", p99: "270ms")"#;
    let run = run(&chain(50, r#"pool: 10, pool_timeout: "1s", timeout: "1s""#, db), &[], 400);
    assert_near(1.0 - run.failed(ALWAYS), 10.0 / 0.27 / 50.0);
    assert_zero(run.failures(CallFailure::Timeout));
    assert_near(
        run.failures(CallFailure::PoolTimeout),
        run.failed(ALWAYS) * run.requests.len() as f64,
    );
}

#[test]
#[ignore = "slow"]
fn a_deadline_bounds_all_attempts_and_the_calls_below_it() {
    let graph = |deadline: &str| {
        format!(
            r#""users": (rate: "50/s", depends_on: {{"api": (timeout: "60s", {deadline})}}),
               "api": (workers: 1000, depends_on: {{
                   "db": (timeout: "1s", attempts: 5, retry_delay: "0us")}}),
               "db": (health_check: (interval: "1h"))"#
        )
    };
    let hang = [r#"at: "0s", until: "100s", fault: CrashStop(node: Node("db"))"#];
    let unbounded = run(&graph(""), &hang, 200);
    assert_near(unbounded.percentile_millis(100), 5_000.0);
    let bounded = run(&graph(r#"deadline: "2500ms""#), &hang, 200);
    assert_near(bounded.percentile_millis(100), 2_500.0);
    // Each attempt times out after 1 s. Without the deadline, a request has five such timeouts.
    // With the 2.5 s deadline it has only two, because the third attempt is cut short.
    assert_near(
        bounded.failures(CallFailure::Timeout),
        unbounded.failures(CallFailure::Timeout) * 2.0 / 5.0,
    );
}

/// A 20 s pause leaves 1,600 requests in the queue. The service handles 100 per second while 80
/// more arrive, so this backlog shrinks by only 20 per second unless expired requests are dropped.
#[test]
#[ignore = "slow"]
fn expired_requests_are_dropped_so_a_backlog_ends_with_its_cause() {
    let graph = |call: &str| {
        format!(
            r#""users": (rate: "80/s", depends_on: {{"api": ({call}: "3s")}}),
               "api": (workers: 5, queue: 100000, depends_on: {{"db": (timeout: "60s")}}),
               "db": (service_time: (p50: "50ms", p99: "50ms"))"#
        )
    };
    let pause = [r#"at: "10s", fault: Pause(node: Node("db"), lasts: "20s")"#];
    assert_near(run(&graph("timeout"), &pause, 70).failed(30.0..60.0), 1.0);
    assert!(run(&graph("deadline"), &pause, 70).failed(33.0..60.0) < 0.02);
}

/// The expected maximum of n exponential service times is their mean times the nth harmonic number.
#[test]
#[ignore = "slow"]
fn parallel_calls_take_as_long_as_the_slowest() {
    let db = r#"workers: 10000, service_time: "30ms""#;
    let harmonic: f64 = (1..=20).map(|k| 1.0 / f64::from(k)).sum();
    let at_once = run(&chain(100, "per_request: 20, parallel: true", db), &[], 20);
    assert_near(at_once.mean_millis(), 30.0 * harmonic);
    let stages = r#""users": (rate: "20/s", depends_on: ["api"]),
        "api": (depends_on: {"a": (), "b": (parallel: true), "c": (parallel: true), "d": ()}),
        "a": (service_time: (p50: "10ms", p99: "10ms")),
        "b": (service_time: (p50: "70ms", p99: "70ms")),
        "c": (service_time: (p50: "40ms", p99: "40ms")),
        "d": (service_time: (p50: "20ms", p99: "20ms"))"#;
    assert_near(run(stages, &[], 5).mean_millis(), 10.0 + 70.0 + 20.0);
}

/// With exponential service times, a fraction e^(−delay / mean) of calls lasts longer than the
/// hedging delay. Those calls get a second attempt, which halves their expected remaining wait.
#[test]
#[ignore = "slow"]
fn hedging_cuts_the_tail_and_adds_load() {
    let db = r#"replicas: 2, workers: 10000, service_time: "100ms""#;
    let (run, hedged) = (run(&chain(500, r#"hedge: "100ms""#, db), &[], 30), (-1.0_f64).exp());
    assert_near(run.mean_millis(), 100.0 * (1.0 - hedged / 2.0));
    assert_near(run.calls_per_request(2) + run.calls_per_request(3), 1.0 + hedged);
}

#[test]
#[ignore = "slow"]
fn a_fallback_takes_the_failed_calls_and_gives_complete_responses() {
    let graph = r#""users": (rate: "1000/s", depends_on: ["api"]),
        "api": (depends_on: {"cache": (fallback: "db"), "db": (per_request: 0)}),
        "cache": (error_rate: 0.4), "db": (error_rate: 0.5)"#;
    let run = run(graph, &[], 20);
    assert_near(run.calls_per_request(3), 0.4);
    assert_near(run.failed(ALWAYS), 0.4 * 0.5);
    assert!(run.requests.iter().all(|it| it.outcome != Some(Outcome::IN_PART)));
}

#[test]
#[ignore = "slow"]
fn a_liveness_probe_ends_a_hang_after_its_threshold_and_the_start_up_time() {
    let db =
        r#"startup: "7s", liveness: (interval: "4s", failure_threshold: 2, initial_delay: "7s")"#;
    let hang = [r#"at: "10s", fault: Pause(node: Node("db"))"#];
    let run = run(&chain(50, r#"timeout: "100ms""#, db), &hang, 40);
    assert_eq!(run.times_of(|it| matches!(it, InstanceEvent::Restarted(_))), [10.0 + 8.0 + 1.0]);
    assert_near(run.failed(10.0..25.9), 1.0);
    assert_zero(run.failed(26.1..40.0));
}

#[test]
fn a_probe_that_does_not_wait_for_the_start_up_causes_a_crash_loop_with_backoff() {
    let db = r#"startup: "60s", liveness: (interval: "10ms", failure_threshold: 1)"#;
    let run =
        run(&chain(1, "", db), &[r#"at: "5s", fault: Kill(node: Node("db"), down: "1s")"#], 90);
    let restarts = run.times_of(|it| *it == InstanceEvent::Restarted(ProbeFailure::Starting));
    let gaps: Vec<u64> = restarts.windows(2).map(|it| (it[1] - it[0]).round() as u64).collect();
    assert_eq!(gaps, [0, 10, 20, 40]);
}

/// Simulates join-the-shortest-queue with four servers at 70% load as a Markov chain, and returns
/// the mean response time as a multiple of the mean service time.
fn shortest_queue_response_time() -> f64 {
    let (arrival, steps) = (2.8, 2_000_000);
    let (mut queues, mut total, mut random) = ([0_u32; 4], 0.0, 1_u64);
    for _ in 0..steps {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let event = (random >> 11) as f64 / (1_u64 << 53) as f64 * (4.0 + arrival);
        match queues.get_mut(event as usize) {
            Some(queue) => *queue = queue.saturating_sub(1),
            None => *queues.iter_mut().min().expect("there are four") += 1,
        }
        total += f64::from(queues.iter().sum::<u32>());
    }
    total / f64::from(steps) / arrival
}

#[test]
#[ignore = "slow"]
fn random_balancing_is_four_mm1_queues_and_least_request_joins_the_shortest() {
    let millis = |balancer: &str| {
        let graph = format!(
            r#""users": (rate: "280/s", depends_on: ["db"]),
               "db": (replicas: 4, workers: 1, service_time: "10ms", balancer: {balancer})"#
        );
        run(&graph, &[], 500).mean_millis()
    };
    assert_near(millis("Random"), 10.0 / (1.0 - 0.7));
    assert_near(millis("LeastRequest"), 10.0 * shortest_queue_response_time());
}

fn queue(rate: u32, settings: &str, consumer: &str) -> String {
    format!(
        r#""users": (rate: "{rate}/s", depends_on: ["queue"]),
           "queue": (message_queue: ({settings}), depends_on: ["consumer"]),
           "consumer": ({consumer})"#
    )
}

fn last_backlog(run: &Run) -> f64 {
    let backlog = |(_, event): &(f64, CallEvent)| match event {
        CallEvent::Enqueued { backlog } => Some(f64::from(*backlog)),
        _ => None,
    };
    run.events.iter().rev().find_map(backlog).expect("a message was enqueued")
}

#[test]
#[ignore = "slow"]
fn a_backlog_grows_by_the_excess_rate_while_producers_see_no_error() {
    let consumer = r#"workers: 4, service_time: (p50: "100ms", p99: "100ms")"#;
    let run = run(&queue(100, "", consumer), &[], 100);
    assert_near(last_backlog(&run), (100.0 - 40.0) * 100.0);
    assert_zero(run.failed(ALWAYS));
    assert!(run.percentile_millis(100) < 5.0);
    assert_eq!(run.verdicts["processed"], State::Stalled);
}

#[test]
#[ignore = "slow"]
fn failed_messages_are_redelivered_until_they_are_dead_lettered() {
    let settings = r#"visibility_timeout: "100ms", max_deliveries: 3"#;
    // The consumer needs only one worker, because a failed message does not hold a worker while it
    // awaits redelivery.
    let run = run(&queue(500, settings, "workers: 1, error_rate: 0.5"), &[], 60);
    assert_near(run.calls_per_request(2), 1.0 + 0.5 + 0.25);
    assert_near(run.count(|it| *it == CallEvent::DeadLettered) / run.requests.len() as f64, 0.125);
}

#[test]
#[ignore = "slow"]
fn no_accepted_message_is_lost_while_the_queue_or_its_consumer_is_down() {
    let faults = [
        r#"at: "2s", fault: Kill(node: Node("consumer"), down: "10s")"#,
        r#"at: "5s", fault: CrashRecovery(node: Node("queue"), down: "1s")"#,
    ];
    let run = run(&queue(50, "max_deliveries: 1", ""), &faults, 30);
    let accepted = run.requests.iter().filter(|it| it.outcome.is_some()).count() as f64;
    let acknowledged = run.count(|it| matches!(it, CallEvent::Acknowledged { .. }));
    assert!((acknowledged - accepted).abs() <= 1.0, "{acknowledged} of {accepted}");
}

/// At 100 requests per second and 0.1 s per request, 10 workers are busy. A threefold surge raises
/// that to 30. The autoscaler aims for 4 busy workers per instance, so it must scale from 3
/// instances to 8.
#[test]
#[ignore = "slow"]
fn the_autoscaler_follows_the_utilisation_after_its_delays() {
    let db = r#"replicas: 3, workers: 20, service_time: "100ms", startup: "4s",
        autoscale: (max_replicas: 12, target: 0.2, interval: "10s", delay: "20s",
            scale_down_delay: "50s")"#;
    let surge = [r#"at: "30s", until: "100s", fault: Surge(factor: 3)"#];
    let run = run(&chain(100, "", db), &surge, 200);
    let added = (30.0_f64 / 4.0).ceil() as usize - 3;
    assert_eq!(run.times_of(|it| *it == InstanceEvent::Started), vec![40.5 + 20.0 + 4.0; added]);
    let mut removed = run.times_of(|it| *it == InstanceEvent::Standby);
    removed.retain(|at| *at > 0.0);
    assert_eq!(removed, vec![100.5 + 50.0; added]);
    assert_zero(run.failed(ALWAYS));
    assert!(run.received.contains_key(&9) && !run.received.contains_key(&10));
}

#[test]
#[ignore = "slow"]
fn a_cycle_must_end_and_is_followed_a_geometric_number_of_times() {
    let graph = |back: &str| {
        format!(
            r#""users": (rate: "500/s", depends_on: ["a"]),
               "a": (depends_on: ["b"]), "b": (depends_on: {{"a": ({back})}})"#
        )
    };
    assert_near(run(&graph("per_request: 0.6"), &[], 20).calls_per_request(1), 1.0 / (1.0 - 0.6));
    assert_near(run(&graph("max_depth: 3"), &[], 2).calls_per_request(1), 4.0);
    let endless = read_scenario("test", &text(&graph(""), &[], 1)).expect_err("it never ends");
    assert!(endless.to_string().contains("a → b → a"), "{endless}");
}

/// By Little's law, 10 connections that are held for 0.5 s serve 20 requests a second.
#[test]
#[ignore = "slow"]
fn a_held_connection_is_busy_for_the_whole_request() {
    let graph = |hold: bool| {
        format!(
            r#""users": (rate: "40/s", depends_on: ["api"]),
               "api": (depends_on: {{"remote": (), "db": (
                   pool: 10, pool_timeout: "1s", per_request: 3, hold_connection: {hold})}},
                   call_order: ["db", "remote"]),
               "remote": (service_time: (p50: "500ms", p99: "500ms")), "db": ()"#
        )
    };
    assert_near(run(&graph(true), &[], 200).failed(ALWAYS), 0.5);
    assert_zero(run(&graph(false), &[], 20).failed(ALWAYS));
}

#[test]
fn idle_connections_use_up_the_limit_until_their_idle_timeout() {
    let graph = r#""users": (rate: "1/h", depends_on: ["app"]),
        "staff": (rate: "20/s", depends_on: ["login"]),
        "app": (depends_on: {"db": (pool: 30, idle_timeout: "10s")}),
        "login": (workers: 1, queue: 0, depends_on: {"db": (idle_timeout: "0us")}),
        "db": (max_connections: 30, service_time: (p50: "1ms", p99: "1ms"))"#;
    let mut run = run(graph, &[r#"at: "5s", fault: Burst(calls: 200)"#], 30);
    run.requests.retain(|it| it.source == Address::Client(2));

    let refused = run.events.iter().filter(|(_, event)| {
        matches!(event, CallEvent::Failed { why: CallFailure::ConnectionLimit, .. })
    });
    let last = refused.map(|(at, _)| *at).fold(0.0, f64::max);
    assert_near(last, 15.0);
    assert_near(run.failed(5.1..15.0), 1.0);
    assert!(run.failed(15.1..30.0) < 0.1);
}

#[test]
fn current_and_former_field_names_give_the_same_scenario() {
    let current = r#""u": (rate: "5/s", mix: {"k": 0.5}, depends_on: ["a"]),
        "a": (replicas: 2, service_time: "3ms", slow_start: "1s", cache: (hit_rate: 0.5, ttl: "9s"),
            depends_on: {"b": (attempts: 2, retry_delay: "1ms", per_request: 2,
                circuit_breaker: ())},
            kinds: {"k": (service_time: "1s", per_request: {"b": 1})},
            health_check: (depends_on: ["b"], interval: "1s", failure_threshold: 1,
                panic_threshold: 0.5)),
        "b": ()"#;
    let former = r#""u": (calls: "5/s", asks: {"k": 0.5}, needs: {"a": ()}),
        "a": (copies: 2, takes: "3ms", ramp: "1s", keeps: (hits: 0.5, fresh: "9s"),
            needs: {"b": (tries: 2, wait: "1ms", times: 2, breaker: ())},
            kinds: {"k": (takes: "1s", times: {"b": 1})},
            check: (asks: ["b"], every: "1s", misses: 1, keep: 0.5)),
        "b": ()"#;
    let scenario = read(&text(current, &[], 1));
    assert_eq!(scenario, read(&text(former, &[], 1)));
    let saved = scenario.to_ron();
    let graph = faultlab_lab::write_ron(&scenario.protocol).expect("it is plain data");
    let has_word = |text: &str, word: &str| text.split(['(', ' ']).any(|it| it == word);
    let names = former.split(['(', ' ']).filter(|word| word.ends_with(':') && !word.contains('"'));
    for name in names.filter(|name| !has_word(current, name)) {
        assert!(!has_word(&graph, name), "`{name}` is a former name:\n{graph}");
    }
    assert_eq!(read(&saved), scenario);
    // Saved scenarios can have both names of the service time, of which the current one counts.
    let both = current.replace("service_time:", r#"takes: "7ms", service_time:"#);
    assert_eq!(read(&text(&both, &[], 1)), scenario);
    let wrong = text(&current.replace("failure_threshold: 1", "failure_threshold: 0"), &[], 1);
    let report = read_scenario("test", &wrong).expect_err("0 is out of range");
    assert_eq!(report.line, 6, "{report}");
}

#[test]
fn the_digest_differs_with_the_outcomes_and_older_replays_still_verify() {
    let play = |call: &str| {
        let mut session = Session::new(read(&text(&chain(10, call, "error_rate: 1.0"), &[], 5)), 1);
        session.advance_to(Instant(5_000_000), u64::MAX);
        let mut trial = Trial::new(session.scenario(), 1, TraceLevel::Nothing);
        trial.run(Instant(5_000_000), |_, _| ControlFlow::Continue(()));
        (session, Sim::event_digest(trial.world()))
    };
    let ((failed, events), (partial, same_events)) = (play(""), play("optional: true"));
    assert_eq!(events, same_events);
    assert_ne!(failed.digest(), partial.digest());
    assert!(Replay { digest: Digest(events), ..Replay::of(&failed) }.open().is_ok());
}

#[test]
#[ignore = "slow"]
fn a_failover_strands_the_writes_since_the_last_fetch() {
    let services = r#"
        "users": (rate: "1000/s", depends_on: ["app"]),
        "app": (depends_on: {"db": (fallback: "standby"), "standby": (per_request: 0)}),
        "db": (),
        "standby": (replica_of: (primary: "db", interval: "100ms", promote_after: "2s")),"#;
    let cut = r#"at: "5s", until: "10s",
        fault: ChannelOmission(from: Node("standby"), to: Node("db"), rate: 1.0)"#;
    let run = run(services, &[cut], 15);
    assert_near(run.times_of(|it| *it == InstanceEvent::Promoted)[0], 7.0);
    // Count the writes that the old primary (`db`) accepted but never replicated. The link is down
    // from 5 s to 10 s, and `db` keeps accepting writes until it then learns of the failover.
    let stranded = run.instances.iter().find_map(|(_, event)| match event {
        InstanceEvent::Demoted { stranded } => Some(f64::from(*stranded)),
        _ => None,
    });
    assert_near(stranded.expect("the old primary is demoted"), 5_100.0);
    assert!(run.failed(11.0..15.0) < 0.001, "callers fall back to the new primary");
}

#[test]
#[ignore = "slow"]
fn a_lease_hides_an_outage_of_its_source_until_it_expires() {
    let services = r#"
        "users": (rate: "200/s", depends_on: ["store"]),
        "store": (
            lease: (from: "locks", duration: "5s", renew_after: "1s"),
            depends_on: {"locks": (per_request: 0, timeout: "100ms", backoff: false)},
            health_check: (interval: "1h"),
        ),
        "locks": (health_check: (interval: "1h")),"#;
    let run = run(services, &[r#"at: "5s", fault: Pause(node: Node("locks"), lasts: "10s")"#], 20);
    assert!(run.failed(0.0..9.0) < 0.001 && run.failed(15.5..20.0) < 0.001);
    assert!(run.failed(10.1..14.9) > 0.999);
}

#[test]
#[ignore = "slow"]
fn a_bad_update_survives_a_restart_and_a_staged_rollout_stops_at_the_canaries() {
    let services = |stages| {
        format!(
            r#""users": (rate: "1000/s", depends_on: ["hosts"]),
            "hosts": (replicas: 4, updates: (from: "cloud", interval: "1s"),
                health_check: (interval: "1h")),
            "cloud": (release: (at: "1s", stages: {stages})),"#
        )
    };
    let bug = r#"at: "0s", fault: SoftwareBug(nodes: Node("hosts"))"#;
    assert_near(run(&services("[0.25]"), &[bug], 10).failed(5.0..10.0), 0.25);
    let no_source = r#"at: "3s", fault: CrashStop(node: Node("cloud"))"#;
    let restart = r#"at: "4s", fault: Kill(node: Node("hosts"), down: "100ms")"#;
    assert_near(run(&services("[]"), &[bug, no_source, restart], 10).failed(5.0..10.0), 1.0);
    assert!(run(&services("[0.25]"), &[], 10).failed(ALWAYS) < 0.001);
}
