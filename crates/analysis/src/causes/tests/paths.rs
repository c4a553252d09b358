//! Tests that an explanation is a path from its faults to its failure. Each test works an answer
//! out a second way: from a rerun, from the scenario's settings, or from the raw trace.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventKind, FaultId, Instant, ProtocolEvent};

use crate::causes::conditions::Focus;
use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind as K};
use crate::causes::conditions::condition_log::{Condition, Fact};
use crate::causes::conditions::throughput::Rates;
use crate::causes::testing::cases::{
    BLACKOUT, LATE_ORDER, LOSSY_LINK, ONE_OF_TWO, ONLY_DEPENDENCY, RETRY_STORM, SILENT_COMMANDER,
    SLOW_ZONE, SURGE, UNFINISHED_WRITE,
};
use crate::causes::testing::{Case, Trace, Verdicts, cases, detect, nodes_in};
use crate::causes::{Brief, CauseAnalysis, Exhibit, Line, Stage};

const BACKLOG: Case = Case(
    r#"until: "24s", protocol: Mesh({
        "users": (rate: "30/s", depends_on: {"jobs": (timeout: "1s")}),
        "jobs": (message_queue: (max_age: "3s"), depends_on: ["mailer"]),
        "mailer": (workers: 4, service_time: "100ms")})"#,
    &[r#"at: "2s", fault: Kill(node: Node("mailer"), down: "8s")"#],
);
const RESTARTS: Case = Case(
    r#"until: "30s", protocol: Mesh({
        "users": (rate: "40/s", depends_on: {"api": (timeout: "1s", attempts: 2)}),
        "api": (replicas: 2, workers: 3, queue: 200, service_time: "100ms", startup: "8s",
                liveness: (interval: "1s", timeout: "500ms", failure_threshold: 3,
                           uses_worker: true, initial_delay: "9s"))})"#,
    &[r#"at: "12s", until: "18s", fault: Surge(factor: 4)"#],
);
const DEAD_IN_ROTATION: Case = Case(
    r#"until: "14s", protocol: Mesh({
        "users": (rate: "40/s", depends_on: {"pay": (timeout: "1s", attempts: 2, retry_on: [Refused])}),
        "pay": (replicas: 2, workers: 5, queue: 20, service_time: "100ms")})"#,
    &[r#"at: "3s", fault: Kill(node: Node("pay.1"))"#, r#"at: "5s", fault: Surge(factor: 2)"#],
);
const POWER_CUT: Case = Case(
    r#"protocol: Raft(), nodes: 3, topology: Spread(zones: ["a"]), until: "5s""#,
    &[r#"at: "2s", until: "3s", fault: Correlated(domain: Zone, name: "a", effect: PowerLoss)"#],
);
const ALREADY_CHOSEN: Case = Case(
    r#"protocol: Paxos(), nodes: 3, workload: Register(clients: 3, rate_per_second: 10), until: "5s""#,
    &[
        r#"at: "2s", fault: CrashRecovery(node: Node("n1"), disk: Wiped, down: "600ms")"#,
        r#"at: "2300ms", fault: CrashRecovery(node: Node("n2"), disk: Wiped, down: "500ms")"#,
    ],
);

/// Lists the steps of the short explanation, each with the faults that it stands for.
pub(super) fn told(
    analysis: &CauseAnalysis,
    brief: &Brief,
) -> Vec<(Line, Fact, BTreeSet<FaultId>)> {
    let mut all = Vec::new();
    analysis.visit_steps(&mut |step, error, _| {
        let lines = brief.lines.iter().filter(|it| it.stage == Stage::Error && it.at == error.at);
        let own = lines.filter(|it| {
            let start = |text: &str| text.to_lowercase().chars().take(24).collect::<String>();
            start(&it.text) == start(&error.text)
        });
        all.extend(own.map(|it| (it.clone(), step.main().fact.clone(), step.faults.clone())));
    });
    all
}

fn marked(case: Case) -> Option<K> {
    let (session, analysis) = case.explain(1);
    let steps = told(&analysis, &analysis.brief(&session));
    steps.into_iter().find(|it| it.0.is_deciding).map(|it| it.1.kind)
}

#[test]
#[ignore = "slow"]
fn each_blamed_fault_has_a_step_that_a_run_without_it_lacks() {
    for (case, seed) in cases().into_iter().flat_map(|it| [(it, 1), (it, 2)]) {
        let (session, analysis) = case.explain(seed);
        let steps = told(&analysis, &analysis.brief(&session));
        for fault in analysis.chain().faults.iter().map(|it| it.fault) {
            let without = detect(&Trace::of(&case.run(seed, Some(fault))), Focus::default(), None);
            let is_lacking = |fact: &Fact| {
                let mut all = without.log.conditions.iter();
                all.all(|it| (&it.fact.kind, it.fact.node) != (&fact.kind, fact.node))
            };
            let has_step = steps.iter().any(|it| it.2.contains(&fault) && is_lacking(&it.1));
            assert!(has_step, "{fault} of {} with seed {seed}: {steps:#?}", case.0);
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_raw_trace_refutes_no_step() {
    let mut verdicts = Verdicts::default();
    for case in cases() {
        let (session, analysis) = case.explain(1);
        let trace = Trace::of(&session);
        case.0.clone_into(&mut verdicts.run);
        for condition in &detect(&trace, Focus::default(), None).log.conditions {
            verdicts.check_condition(&trace, condition);
        }
        verdicts.check_lines(&trace, &analysis);
    }
    verdicts.assert_clean();
}

#[test]
#[ignore = "slow"]
fn the_mark_is_on_what_the_harmed_requests_waited_for() {
    assert!(matches!(marked(LOSSY_LINK), Some(K::WeakLink { .. })));
    assert!(matches!(marked(ONE_OF_TWO), Some(K::OverCapacity { .. })));
    assert!(matches!(marked(SLOW_ZONE), Some(K::ImpairedQuorum { .. })));
    assert!(matches!(marked(ONLY_DEPENDENCY), Some(K::Timeouts { is_partitioned: true, .. })));
    assert!(matches!(marked(DEAD_IN_ROTATION), Some(K::OverCapacity { .. })));
    assert!(matches!(marked(RESTARTS), Some(K::InstanceChange(_))));
    assert!(matches!(marked(RETRY_STORM), Some(K::Retries)));
    assert!(matches!(marked(POWER_CUT), Some(K::QuorumLost { .. })));
    assert!(!matches!(marked(ALREADY_CHOSEN), Some(K::QuorumLost { .. })));
}

#[test]
#[ignore = "slow"]
fn the_mark_of_a_lost_order_points_at_that_order() {
    let mut checked = 0;
    for seed in 1..12 {
        let (session, analysis) = SILENT_COMMANDER.explain(seed);
        let (trace, finding) = (Trace::of(&session), analysis.chain().finding);
        let order_of = |id| match &trace.get(id).what {
            EventKind::Dropped { detail, .. } => Some(detail.values[0]),
            EventKind::Noted(ProtocolEvent::Decided { slot, .. }) => Some(*slot),
            _ => None,
        };
        if finding.property != "order delivery" {
            continue;
        }
        let lines = analysis.brief(&session).lines;
        let mark = lines.iter().find(|it| it.is_deciding).map(|it| &it.exhibit);
        let Some(Exhibit::Event(id, copies)) = mark else { panic!("seed {seed}: {lines:#?}") };
        let lost = order_of(finding.evidence[0]).expect("the oracle cites the order");
        assert!(copies.iter().chain([id]).all(|it| order_of(*it) == Some(lost)), "seed {seed}");
        assert_eq!(copies.len(), 3, "no lieutenant got it, with seed {seed}");
        checked += 1;
    }
    assert!(checked >= 3);
}

#[test]
#[ignore = "slow"]
fn a_late_order_has_a_step_of_its_own() {
    let (session, analysis) = LATE_ORDER.explain(1);
    let steps = told(&analysis, &analysis.brief(&session));
    assert!(steps.iter().any(|it| matches!(it.1.kind, K::Delayed { .. })), "{steps:#?}");
}

#[test]
#[ignore = "slow"]
fn connections_that_a_restart_resets_do_not_count_as_handled() {
    // Three workers that take 100 ms each handle about 30 requests a second.
    let detector = detect(&Trace::of(&RESTARTS.run(1, None)), Focus::default(), None);
    let seconds =
        detector.throughput.rates(Address::Node(1), Bottleneck::Requests).expect("an instance");
    assert!(seconds.iter().all(|it| it.handled <= 45), "{seconds:?}");
}

#[test]
#[ignore = "slow"]
fn a_read_that_goes_back_is_traced_to_the_unfinished_write() {
    assert!(matches!(marked(UNFINISHED_WRITE), Some(K::UnfinishedWrite { .. })));
}

#[test]
#[ignore = "slow"]
fn a_stall_that_outlasts_its_fault_has_a_line_at_the_restart() {
    let (session, analysis) = BACKLOG.explain(1);
    let lines = analysis.brief(&session).lines;
    let restart = Instant(10_000_000);
    assert!(lines.iter().any(|it| it.stage == Stage::Error && it.at == restart), "{lines:#?}");
}

#[test]
fn measured_capacity_is_what_the_settings_allow() {
    // Four workers that take 50 ms each serve 80 of the 120 requests a second.
    let detector = detect(&Trace::of(&ONE_OF_TWO.run(1, None)), Focus::default(), None);
    let over = detector.log.conditions.iter();
    let over = over.filter(|it| matches!(it.fact.kind, K::OverCapacity { .. }));
    let seconds: Vec<_> =
        over.flat_map(Condition::events).map(|it| Rates::unpack(it.detail)).collect();
    let mean = |of: fn(&Rates) -> u32| seconds.iter().map(of).sum::<u32>() / seconds.len() as u32;
    assert!(seconds.len() >= 6, "{seconds:?}");
    assert!(mean(|it| it.handled).abs_diff(80) <= 8, "{seconds:?}");
    assert!(mean(|it| it.arrived).abs_diff(120) <= 12, "{seconds:?}");
}

#[test]
#[ignore = "slow"]
fn a_line_is_at_the_end_of_a_fault_exactly_if_requests_fail_long_after_it() {
    for (case, is_expected) in [(SURGE, true), (SLOW_ZONE, false), (ONLY_DEPENDENCY, false)] {
        let (session, analysis) = case.explain(1);
        let trace = Trace::of(&session);
        let healed = trace.records.iter().find(|it| matches!(it.what, EventKind::Healed(_)));
        let end = healed.expect("it ends").at;
        let mut later = trace.client_requests().filter(|it| it.called.0.since(end).0 > 2_000_000);
        assert_eq!(
            later.any(crate::causes::testing::RawRequest::is_unanswered),
            is_expected,
            "{}",
            case.0
        );
        let brief = analysis.brief(&session);
        let is_said = brief.lines.iter().any(|it| it.stage == Stage::Error && it.at == end);
        assert_eq!(is_said, is_expected, "{:#?}", brief.lines);
    }
}

#[test]
#[ignore = "slow"]
fn a_loss_of_data_names_every_node_that_lost_any() {
    for seed in 1..4 {
        let (session, analysis) = BLACKOUT.explain(seed);
        let records = Trace::of(&session).records.into_iter();
        let losses = records.filter(|it| matches!(it.what, EventKind::Forgot { writes: 1.. }));
        let lost: BTreeSet<Address> = losses.filter_map(|it| it.who).collect();
        let steps = told(&analysis, &analysis.brief(&session));
        let line = steps.iter().find(|it| it.1.kind == K::DiskLoss).expect("it is told");
        assert_eq!(BTreeSet::from_iter(nodes_in(&line.0.text)), lost);
    }
}
