//! Tests of overload, correlated failures and bad configuration changes, and of the mechanisms that
//! contain them.

use std::ops::ControlFlow;

use faultlab_analysis::causes::{CauseAnalysis, Chain};
use faultlab_lab::scenario::{Mechanism, builtin};
use faultlab_lab::{Scenario, Session, Trial, read_scenario};
use faultlab_protocols::mechanisms::retry::RetrySpec;
use faultlab_protocols::oracles::{Finding, Signal, State, Verdict};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{
    Address, ClientReport, EventKind, FaultPrimitive, Instant, Record, Span, TraceLevel,
};

fn scenario(name: &str) -> Scenario {
    read_scenario(name, builtin::find(name).expect("it comes with the program")).expect("it reads")
}

fn verdicts(scenario: &Scenario, seed: u64, mut see: impl FnMut(&Record)) -> Vec<Verdict> {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let end = Instant(scenario.until.0);
    trial.run(end, |record, _| {
        see(record);
        ControlFlow::Continue(())
    });
    trial.oracles().verdicts(end)
}

fn state(scenario: &Scenario, seed: u64, property: &str) -> State {
    let verdicts = verdicts(scenario, seed, |_| {});
    verdicts.iter().find(|verdict| verdict.property == property).expect("it is judged").state
}

fn explained(scenario: Scenario, seed: u64, property: &str) -> (Chain, Vec<String>) {
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, seed);
    assert!(session.advance_to(until, u64::MAX), "a run comes to its end");
    let found: Option<Finding> = session.signals().find_map(|signal| match signal {
        Signal::Raised(finding) if finding.property == property => Some(finding.clone()),
        _ => None,
    });
    let found = found.unwrap_or_else(|| panic!("the run has `{property}`"));
    let chain = CauseAnalysis::new(&session, &found).finish();
    let text = chain.tell(&session);
    (chain, text)
}

fn names(chain: &Chain) -> Vec<u32> {
    chain.faults.iter().map(|named| named.fault.0).collect()
}

fn contained(chain: &Chain, by: &str) -> Option<bool> {
    chain.containment.iter().find(|containment| containment.mechanism == by)?.confirmed
}

/// A retry storm keeps the cluster overloaded after the load surge that triggered it has ended.
/// Only mechanisms that remove the retry load let the cluster recover.
#[test]
#[ignore = "slow"]
fn retry_storm_outlasts_its_trigger_unless_retries_are_limited() {
    let storm = scenario("raft-v9-retry-storm");
    let cured = |change: fn(&mut Scenario)| {
        let mut cured = storm.clone();
        change(&mut cured);
        state(&cured, 1, "metastable")
    };
    assert_eq!(cured(|_| {}), State::Stalled);
    // A retry budget limits the retry storm, so the cluster's spare capacity can drain the backlog.
    assert_eq!(state(&scenario("raft-s7-retry-budget"), 1, "metastable"), State::Held);
    assert_eq!(cured(|of| of.mechanisms.push(Mechanism::Deadlines)), State::Held);
    // As a control, remove the load surge. Retries alone do not overload the cluster.
    assert_eq!(cured(|of| of.faults.clear()), State::Held);
    // Load shedding alone does not end the retry storm, because the requests that are admitted
    // still wait in the queue for longer than the client's timeout.
    assert_eq!(cured(|of| of.mechanisms.push(Mechanism::LoadShedding)), State::Stalled);
}

/// A retry budget keeps retries from refilling a queue, but the requests that are in it must still
/// be served. After a large surge, that takes longer than `progress` allows.
#[test]
#[ignore = "slow"]
fn retry_budget_ends_a_storm_but_does_not_empty_the_queue() {
    let states = |scenario: &Scenario| ["metastable", "progress"].map(|it| state(scenario, 1, it));
    let mut small_surge = scenario("raft-s7-retry-budget");
    assert_eq!(states(&small_surge), [State::Held, State::Held]);
    small_surge.mechanisms.retain(|it| *it != Mechanism::RetryBudget);
    assert_eq!(states(&small_surge), [State::Stalled, State::Stalled]);
    let mut large_surge = scenario("raft-v9-retry-storm");
    large_surge.mechanisms.push(Mechanism::RetryBudget);
    assert_eq!(states(&large_surge), [State::Held, State::Stalled]);
}

#[test]
#[ignore = "slow"]
fn metastable_failure_is_traced_to_its_trigger() {
    let (chain, explanation) = explained(scenario("raft-v9-retry-storm"), 1, "metastable");
    assert_eq!(names(&chain), [1], "{explanation:#?}");
}

#[test]
#[ignore = "slow"]
fn surge_does_not_change_regular_requests() {
    let calls = |scenario: &Scenario| {
        let mut calls = Vec::new();
        verdicts(scenario, 3, |record| {
            if let EventKind::Client(ClientReport::Called { call, op }) = record.what
                && call.serial < 100_000_000
            {
                calls.push((record.at, call, op));
            }
        });
        calls
    };
    let mut calm = scenario("overload-bulkhead");
    let surged = calls(&calm);
    calm.faults.clear();
    assert_eq!(surged, calls(&calm));
}

/// The bulkhead gives peer messages their own queue, so an overloaded leader stays leader. The
/// cause analysis must credit the bulkhead with containing the overload.
#[test]
#[ignore = "slow"]
fn bulkhead_protects_the_leader_and_is_credited() {
    let (chain, explanation) = explained(scenario("overload-bulkhead"), 1, "overloaded");
    assert_eq!(names(&chain), [1], "{explanation:#?}");
    assert_eq!(contained(&chain, "bulkhead"), Some(true), "{explanation:#?}");
}

#[test]
#[ignore = "slow"]
fn staged_rollout_stops_at_the_first_unhealthy_node() {
    let guarded = scenario("raft-s9-staged-rollout");
    let mut changed = Vec::new();
    verdicts(&guarded, 1, |record| {
        if let EventKind::PrimitiveApplied { primitive, .. } = &record.what
            && let FaultPrimitive::Link { from, .. } = &**primitive
            && let [only] = from.members()
        {
            changed.push(*only);
        }
    });
    assert_eq!(changed, [Address::Node(1)], "nobody else was touched");
    let (chain, explanation) = explained(guarded, 1, "false suspicion");
    assert_eq!(names(&chain), [1], "{explanation:#?}");
    assert_eq!(contained(&chain, "staged rollout"), Some(true), "{explanation:#?}");
}

/// Requests to a crashed node time out until the client's circuit breaker opens. After that, the
/// client rarely tries that node.
#[test]
fn circuit_breaker_avoids_a_crashed_node() {
    let tried = |breaker: bool| {
        let mut crashed = scenario("minority-crash");
        if let WorkloadSpec::Register(spec) = &mut crashed.workload {
            // Make clients retry quickly and pick nodes in turn, so that they keep trying the
            // crashed node.
            spec.retry = RetrySpec::Fixed { wait: Span::millis(1), attempts: 10 };
            spec.routing = faultlab_protocols::workloads::EndpointPolicy::RoundRobin;
        }
        if breaker {
            crashed.mechanisms.push(Mechanism::CircuitBreaker);
        }
        let (mut suppressed, mut opened) = (0, 0);
        let late = verdicts(&crashed, 1, |record| match record.what {
            EventKind::Client(ClientReport::Suppressed { .. }) => suppressed += 1,
            EventKind::Client(ClientReport::Circuit { .. }) => opened += 1,
            _ => {}
        });
        (opened, suppressed, late.iter().find(|v| v.property == "on time").map_or(0, |v| v.count))
    };
    let (without, with) = (tried(false), tried(true));
    assert_eq!((without.0, without.1), (0, 0));
    assert!(with.0 > 0, "it opens: {with:?}");
    assert!(with.2 <= without.2, "no call is later for it: {with:?} {without:?}");
}

/// A shop that serves 50 requests per second, with 20 per second arriving and a sale at 4 s.
fn shop(retries: &str, queue: u32, sale_ends: u32) -> Scenario {
    let text = format!(
        r#"Scenario(title: "a sale", until: "60s", protocol: Mesh({{
            "users": (rate: "20/s", depends_on: {{"shop": (timeout: "1s", backoff: false, {retries})}}),
            "shop": (workers: 1, service_time: (p50: "20ms", p99: "20ms"), queue: {queue}),
        }}), faults: [(id: "sale", at: "4s", until: "{sale_ends}s", fault: Surge(factor: 10))])"#
    );
    read_scenario("shop", &text).unwrap_or_else(|report| panic!("{report}"))
}

#[test]
#[ignore = "slow"]
fn an_overload_is_metastable_exactly_if_it_does_not_end_by_itself() {
    let policies = ["attempts: 1", "attempts: 2", "attempts: 5", "attempts: 5, retry_budget: 0.1"];
    let mut outcomes = Vec::new();
    for retries in policies {
        for (queue, sale_ends) in [(20, 6), (200, 6), (400, 7)] {
            let scenario = shop(retries, queue, sale_ends);
            let traffic = crate::traffic::Traffic::of(&scenario, 1, Span::secs(50)..Span::secs(55));
            let verdict = traffic.verdicts.iter().find(|it| it.property == "metastable");
            let verdict = verdict.expect("it is judged");
            let case = format!("{retries}, queue {queue}: {verdict:?}");
            assert_eq!(verdict.state == State::Held, traffic.is_half_served(), "{case}");
            assert_eq!(verdict.count == 0, traffic.is_half_served(), "{case}");
            outcomes.push(verdict.state);
        }
    }
    assert!(outcomes.contains(&State::Held) && outcomes.contains(&State::Stalled));
}
