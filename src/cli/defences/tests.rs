use std::collections::BTreeSet;

use faultlab_lab::run_source::RunSource;
use faultlab_lab::scenario::switch_overrides::with_settings;
use faultlab_lab::{Session, read_scenario};
use faultlab_protocols::mechanisms;
use faultlab_sim::{Address, EventKind, Instant};

use super::services::{self, Guard};
use super::{Defence, Regression, WhyUnharmed, find, wording};
use crate::cli::resolve_run_argument::read_source;

/// Pauses the primary n2 for longer than its lease.
fn paused(settings: &str, load: &str) -> Session {
    let text = format!(
        r#"Scenario(title: "t", protocol: PrimaryBackup({settings}), nodes: 4, {load} until: "2500ms",
            faults: [(id: "gc", at: "1s", fault: Pause(node: Leader, lasts: "1s"))])"#
    );
    let mut session = Session::new(read_scenario("t", &text).expect("it is valid"), 1);
    session.advance_to(Instant(2_500_000), u64::MAX);
    session
}

const BUSY: &str = r#"disk: (sync: Fixed("50ms")), workload: Register(rate_per_second: 100),"#;

#[test]
fn fencing_reports_the_writes_that_it_refused() {
    let session = paused("fencing: true", BUSY);
    let found = find(&session, &[], false);
    let Some(Defence::On { switch: "fencing", activity: Some(activity), without }) = found.first()
    else {
        panic!("{found:?}")
    };
    let resumed = session.newest_records().take_while(|it| it.at.0 >= 2_000_000);
    let late = resumed.filter(|it| matches!(it.what, EventKind::Delivered { from: Address::Node(2), detail } if detail.kind.name == "Update" && detail.values[0] == 1));
    assert!(activity.writes > 0 && matches!(without, Some(Regression::Unsafe)), "{found:?}");
    assert_eq!(activity.writes, late.count() as u64);
}

#[test]
fn a_run_without_fencing_is_told_what_saved_it_only_if_it_was_saved() {
    let found = find(&paused("fencing: false", ""), &[], false);
    assert!(
        matches!(
            found[..],
            [Defence::Off("fencing", WhyUnharmed::Mechanism("check_lease", Some(_), _)), ..]
        ),
        "{found:?}"
    );
    let found = find(&paused("fencing: false", BUSY), &[], true);
    assert!(
        matches!(found[0], Defence::Lacking("fencing", Some(_), Regression::Unsafe)),
        "{found:?}"
    );
}

/// For every switch, a built-in scenario or the fields of one in which its mechanism has work to
/// do.
#[rustfmt::skip]
const CASES: &[(&[&str], &str)] = &[
    (&["checksum"], "gossip-s6-flip-checksum"),
    (&["disk_watchdog"], "raft-v13-frozen-disk"),
    (&["monotonic_clock"], "phi-accrual-v3-step-ahead"),
    (&["check_quorum"], "one-way-leader-check-quorum"),
    (&["retry_budget"], "raft-s7-retry-budget"),
    (&["fencing"], "primary-backup-v1-stale-write"),
    (&["catch_up"], "primary-backup-v2-old-data-in-command"),
    (&["copy_first"], "primary-backup-v5-answered-first"),
    (&["semi_sync"], "primary-backup-s4-one-backup"),
    (&["anti_entropy"], "gossip-v2-residue"),
    (&["death_certificates"], "gossip-v4-deletes"),
    (&["update_signatures"], "gossip-v3-lie"),
    (&["incarnation_signatures"], "swim-v3-lie"),
    (&["bulkhead"], "overload-bulkhead"),
    (&["deadlines"], "raft-s8-deadlines"),
    (&["staged_rollout"], "raft-s9-staged-rollout"),
    (&["signatures"], "generals-v1-three-one-traitor"),
    (&["read_repair", "reconciliation"], "quorum-store-v4-never-mended"),
    (&["ask_first"], "quorum-store-v3-clock-ahead"),
    (&["wait_for_repair"], "quorum-read-goes-back"),
    (&["learn_by_quorum"], "paxos-v5-invented-value"),
    (&["back_off"], "paxos-v4-duel-without-end"),
    (&["commit_before_change"], "raft-members-two-majorities"),
    (&["joint_consensus", "waits_to_join"], "raft-members-joint"),
    (&["inbox_first"], r#"protocol: Raft(first_leader: "n1", pre_vote: false), nodes: 3,
        faults: [(id: "a", at: "1s", fault: Pause(node: Node("n3"), lasts: "1s"))], until: "4s""#),
    (&["pre_vote"], r#"protocol: Raft(first_leader: "n1"), nodes: 3,
        faults: [(id: "a", at: "1s", fault: ReceiveOmission(node: Node("n3"), rate: 1.0))], until: "10s""#),
    (&["deep_check", "ejection"], r#"protocol: QuorumStore(), nodes: 5, workload: Register(routing: RoundRobin), monitors: [(probe: Deep)],
        faults: [(id: "a", at: "4s", fault: Gray(node: Node("n2"), rate: 0.9))], until: "14s""#),
    (&["synthetic"], r#"protocol: QuorumStore(), nodes: 5, workload: Register(routing: RoundRobin), monitors: [(probe: Synthetic)],
        faults: [(id: "a", at: "4s", fault: Gray(node: Node("n2"), rate: 0.9))], until: "14s""#),
    (&["anomaly"], r#"protocol: QuorumStore(), nodes: 5, workload: Register(routing: RoundRobin), monitors: [(probe: Anomaly)],
        faults: [(id: "a", at: "4s", fault: Gray(node: Node("n2"), rate: 0.9))], until: "14s""#),
    (&["retry", "timeout"], r#"protocol: Raft(), nodes: 3,
        faults: [(id: "a", at: "1s", until: "5s", fault: Gray(node: Leader, rate: 0.3))], until: "8s""#),
    (&["backoff"], r#"protocol: Raft(), nodes: 3,
        workload: Register(retry: Exponential(base: "10ms", attempts: 8, jitter: Full), timeout: "50ms"),
        faults: [(id: "a", at: "1s", fault: CrashRecovery(node: All, down: "600ms"))], until: "5s""#),
    (&["jitter", "load_shedding"], r#"protocol: QuorumStore(), nodes: 3, service: (time: "5ms", queue: 8), mechanisms: [Retry, LoadShedding, Bulkhead],
        workload: Register(clients: 20, rate_per_second: 20, retry: Exponential(base: "200ms", attempts: 4, jitter: Full)),
        faults: [(id: "a", at: "1s", fault: Burst(calls: 200))], until: "5s""#),
    (&["circuit_breaker"], r#"protocol: QuorumStore(), nodes: 5, workload: Register(routing: RoundRobin),
        faults: [(id: "a", at: "1s", fault: CrashStop(node: Node("n2")))], until: "14s""#),
    (&["idempotency"], r#"protocol: MultiPaxos(), nodes: 3,
        workload: Register(clients: 2, rate_per_second: 30),
        faults: [(id: "a", at: "2s", until: "5s", fault: SendOmission(node: Leader, rate: 0.3))], until: "9s""#),
    (&["read_index"], r#"protocol: Raft(check_quorum: false), nodes: 3,
        workload: Register(clients: 6, routing: RoundRobin),
        faults: [(id: "a", at: "1s", fault: Partition(kind: Complete, isolate: Leader))], until: "4s""#),
    (&["check_lease"], r#"protocol: PrimaryBackup(fencing: false), nodes: 4,
        faults: [(id: "a", at: "1s", fault: Pause(node: Leader, lasts: "1s"))], until: "4s""#),
    (&["suspicion"], r#"protocol: Swim(), nodes: 8, workload: Silent,
        faults: [(id: "a", at: "2s", fault: Pause(node: Node("n3"), lasts: "700ms"))], until: "14s""#),
    (&["reconnect"], r#"protocol: Swim(), nodes: 8, workload: Silent,
        faults: [(id: "a", at: "1s", until: "15s", fault: Partition(kind: Complete, isolate: Nodes(["n1", "n2", "n3"])))], until: "40s""#),
    (&["sync_first"], r#"protocol: Raft(), nodes: 3, disk: (sync: Fixed("60ms")),
        faults: [(id: "a", at: "2s", fault: CrashRecovery(node: All, disk: UnsyncedLost, down: "500ms"))], until: "5s""#),
    (&["sloppy"], r#"protocol: QuorumStore(), nodes: 5,
        faults: [(id: "a", at: "1s", fault: CrashStop(node: Nodes(["n1", "n2", "n3"])))], until: "6s""#),
    (&["scrub"], r#"protocol: QuorumStore(), nodes: 3, mechanisms: [Retry, Idempotency, Checksum],
        faults: [(id: "a", at: "1s", fault: FlipBit(node: Node("n3"), place: Disk))], until: "10s""#),
];

fn run(case: &str, settings: &str) -> Session {
    let scenario = if case.starts_with("protocol") {
        read_scenario("t", &format!(r#"Scenario(title: "t", {case})"#)).expect(case)
    } else {
        let Ok(RunSource::Scenario(_, file)) = read_source(case) else { panic!("{case}") };
        file.scenario
    };
    let scenario = with_settings(&scenario, settings).expect(settings);
    let end = Instant(scenario.until.0);
    let mut session = Session::new(scenario, 1);
    session.advance_to(end, u64::MAX);
    session
}

#[test]
fn every_switch_has_a_case() {
    let tried: BTreeSet<_> = CASES.iter().flat_map(|it| it.0).copied().collect();
    assert_eq!(tried, mechanisms::all().filter_map(|it| it.switch).collect());
}

#[test]
#[ignore = "slow"]
fn every_mechanism_is_told_alike_from_both_sides() {
    let mut unneeded = BTreeSet::new();
    for (switch, case) in CASES.iter().flat_map(|(all, case)| all.iter().map(|it| (*it, *case))) {
        let [on, off] =
            [true, false].map(|it| find(&run(case, &format!("{switch}={it}")), &[switch], false));
        let with = on.iter().find_map(|it| match it {
            Defence::On { switch: own, activity, without } if *own == switch => {
                Some((activity.as_ref(), *without))
            }
            Defence::Off(_, WhyUnharmed::Mechanism(own, activity, worse)) if *own == switch => {
                Some((activity.as_ref(), Some(*worse)))
            }
            Defence::Idle(own) if *own == switch => Some((None, None)),
            _ => None,
        });
        let (activity, predicted) = with.unwrap_or_else(|| panic!("{switch}: {on:?}"));
        assert!(wording::describe_work(switch, activity).is_some(), "{switch}");
        let found = off.iter().find_map(|it| match it {
            Defence::Lacking(own, _, worse) if *own == switch => Some(*worse),
            _ => None,
        });
        // A sloppy quorum gives up a guarantee, so no report suggests it.
        assert_eq!(found, predicted.filter(|_| switch != "sloppy"), "{switch}");
        unneeded.extend(predicted.is_none().then_some(switch));
    }
    // Changing one member at a time is safe too, and the repairs only make harm rarer.
    assert_eq!(unneeded, BTreeSet::from(["joint_consensus", "read_repair", "scrub"]));
}

#[test]
#[ignore = "slow"]
fn pre_vote_counts_each_election_once() {
    let (_, case) = CASES.iter().find(|it| it.0 == ["pre_vote"]).expect("it has a case");
    let session = run(case, "pre_vote=true");
    let found = find(&session, &[], false);
    let [Defence::On { activity: Some(activity), .. }] = &found[..] else { panic!("{found:?}") };
    let timeouts = session.newest_records().filter(|it| {
        it.who == Some(Address::Node(3))
            && it.at >= activity.first
            && matches!(it.what, EventKind::Fired { .. })
    });
    assert_eq!(activity.count, timeouts.count() as u64);
}

#[test]
#[ignore = "slow"]
fn a_service_graph_credits_the_defence_that_ended_a_retry_storm() {
    let budgets =
        "web.api.retry_budget=0.1, api.orders.retry_budget=0.1, orders.db.retry_budget=0.1";
    let storm = run("mesh-retries", "db.queue=100");
    assert!(services::find(&storm, &[]).is_empty());
    let levels = storm.service_levels().expect("it is a graph").levels(storm.clock());
    for (settings, guard) in [
        (budgets, Guard::Budget),
        ("orders.db.circuit_breaker=()", Guard::Breaker),
        ("users.web.deadline=1s", Guard::Deadline),
        ("db.queue=20", Guard::Queue),
    ] {
        let found = services::find(&run("mesh-retries", settings), &[]);
        let own = found.into_iter().find(|it| it.guard == guard).expect(settings);
        assert!(own.sites.iter().all(|it| it.1 > 0), "{settings}");
        assert_eq!(
            own.without.expect(settings).without.failed(),
            levels.overall().whole_run.failed()
        );
    }
}
