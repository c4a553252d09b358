//! Tests that the liveness and delivery oracles give the right verdict on whole runs.

use std::ops::ControlFlow;

use faultlab_lab::scenario::{build_simulation, builtin, overrides};
use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::{OracleSet, Severity, State, Subject, Verdict};
use faultlab_sim::{Instant, Span, TraceLevel};

const LOAD: &str = "workload: Register(clients: 6, rate_per_second: 20, keys: 4)";
const ISOLATE: &str = r#"Partition(kind: Complete, isolate: Node("n1"))"#;

/// Builds a scenario with one fault, which starts at 3 s. `fault` may be followed by its `until`.
fn scenario(settings: &str, fault: &str, seconds: u64) -> Scenario {
    let text = format!(
        r#"Scenario(title: "verdicts", {settings}, until: "{seconds}s",
                    faults: [(id: "f", at: "3s", fault: {fault})])"#
    );
    read_scenario("verdicts.ron", &text).unwrap_or_else(|report| panic!("{report}"))
}

fn verdict(scenario: &Scenario, seed: u64, property: &str) -> Verdict {
    let (mut trial, end) =
        (Trial::new(scenario, seed, TraceLevel::Milestones), Instant(scenario.until.0));
    trial.run(end, |_, _| ControlFlow::Continue(()));
    let mut verdicts = trial.oracles().verdicts(end).into_iter();
    verdicts.find(|verdict| verdict.property == property).expect("the property is checked")
}

#[test]
fn aborted_writes_are_not_progress() {
    for protocol in ["TwoPhaseCommit()", "ThreePhaseCommit()"] {
        let settings = format!("protocol: {protocol}, nodes: 5, {LOAD}");
        let found =
            verdict(&scenario(&settings, r#"CrashStop(node: Node("n4"))"#, 9), 1, "progress");
        assert_eq!((found.state, found.count), (State::Stalled, 1), "{protocol}");
    }
}

#[test]
fn paxos_makes_progress_while_it_refuses_later_writes() {
    let settings = format!("protocol: Paxos(), nodes: 5, {LOAD}");
    let found = verdict(&scenario(&settings, r#"CrashStop(node: Node("n4"))"#, 9), 1, "progress");
    assert_eq!((found.state, found.count), (State::Held, 0));
}

#[test]
fn an_acknowledged_order_that_never_arrives_is_a_failure() {
    for protocol in ["Generals()", "Generals(signatures: true)"] {
        let settings = format!("protocol: {protocol}, nodes: 4, {LOAD}");
        for fault in [
            ISOLATE,
            &format!(r#"{ISOLATE}, until: "3800ms""#),
            r#"Partition(kind: CannotSend, isolate: Node("n1"))"#,
            r#"CrashStop(node: Nodes(["n2", "n3", "n4"]))"#,
        ] {
            let found = verdict(&scenario(&settings, fault, 8), 1, "order delivery");
            assert_eq!(
                (found.severity, found.state),
                (Severity::Failure, State::Violated),
                "{fault}"
            );
            assert!(matches!(found.first.map(|it| it.subject), Some(Subject::Call(..))));
        }
    }
}

#[test]
#[ignore = "slow"]
fn orders_are_delivered_despite_one_faulty_general() {
    for protocol in ["Generals()", r#"Generals(signatures: true, round: "300ms..600ms")"#] {
        let settings = format!("protocol: {protocol}, nodes: 4, {LOAD}");
        for fault in [
            r#"Partition(kind: Complete, isolate: Node("n2"))"#,
            r#"Pause(node: Node("n1"), lasts: "2s")"#,
            r#"CrashRecovery(node: Node("n1"), down: "1s")"#,
            r#"Equivocate(nodes: Node("n1"))"#,
            r#"Lie(nodes: Node("n1"), says: Contrary)"#,
        ] {
            let found = verdict(&scenario(&settings, fault, 8), 1, "order delivery");
            assert_eq!(found.first, None, "{protocol} {fault}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn failure_detectors_meet_their_default_bounds() {
    let crash = r#"CrashStop(node: Node("n2"))"#;
    for (settings, property) in [
        ("protocol: PhiAccrual(), nodes: 5", "strong completeness"),
        (r#"protocol: PhiAccrual(), nodes: 3, bounds: (lag: "3s")"#, "strong completeness"),
        ("protocol: PhiAccrual(detector: Cassandra), nodes: 3", "strong completeness"),
        ("protocol: Swim(), nodes: 5", "completeness"),
        ("protocol: Swim(), nodes: 20", "completeness"),
    ] {
        let scenario = scenario(&format!("{settings}, workload: Silent"), crash, 26);
        for seed in 1..=5 {
            let found = verdict(&scenario, seed, property);
            assert_eq!((found.state, found.count), (State::Held, 0), "{settings}, seed {seed}");
        }
    }
}

#[test]
fn a_default_bound_follows_overrides_and_an_explicit_one_is_kept() {
    let crash = r#"CrashStop(node: Node("n2"))"#;
    let state = |settings: &str| {
        let scenario = scenario(&format!("protocol: PhiAccrual(), nodes: 3{settings}"), crash, 20);
        let changed = overrides::set(&scenario, "acceptable_pause = 10s").expect("it is valid");
        verdict(&changed, 1, "strong completeness").state
    };
    assert_eq!(state(""), State::Held);
    assert_eq!(state(r#", bounds: (progress_within: "2s")"#), State::Stalled);
}

/// Isolates n1 for `span`, and checks that every seed ends with a report of it.
fn assert_isolation_is_reported(base: &Scenario, kind: &str, span: Span) {
    let fault = ISOLATE.replace("Complete", kind);
    let faults = scenario("protocol: Gossip(), nodes: 3", &fault, 9).faults;
    let isolated = Scenario { faults, until: Span::secs(3) + span, ..base.clone() };
    let is_missed = |seed: &u64| {
        let found = verdict(&isolated, *seed, "eventual delivery");
        found.state != State::Stalled || found.first.is_none()
    };
    let missed: Vec<u64> = (1..=10).filter(is_missed).collect();
    assert_eq!(missed, [0; 0], "{kind}, {:?}", base.bounds);
}

#[test]
#[ignore = "slow"]
fn an_isolated_gossip_node_is_reported() {
    for bound in [2, 6, 8] {
        let settings = format!(
            r#"protocol: Gossip(), nodes: 5, bounds: (progress_within: "{bound}s"),
               workload: Register(clients: 6, rate_per_second: 20, keys: 4, pick: InTurn)"#
        );
        let base = scenario(&settings, ISOLATE, 9);
        // A node that can receive has an unsent update for only part of the time.
        for (kind, seconds) in
            [("Complete", bound + 3), ("CannotReceive", bound + 3), ("CannotSend", 3 * bound + 2)]
        {
            assert_isolation_is_reported(&base, kind, Span::secs(seconds));
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_isolated_node_is_reported_in_the_default_gossip_scenario() {
    let text = builtin::find("gossip-steady").expect("it is built in");
    let base = read_scenario("steady", text).expect("it is valid");
    for kind in ["Complete", "CannotReceive"] {
        assert_isolation_is_reported(&base, kind, base.bounds.progress_within + Span::secs(3));
    }
}

#[test]
#[ignore = "slow"]
fn a_frequently_written_key_is_not_mistaken_for_isolation() {
    for (nodes, clients) in [(2, 6), (3, 2), (20, 2)] {
        let text = format!(
            r#"Scenario(title: "hot", protocol: Gossip(), nodes: {nodes}, until: "10s",
                        workload: Register(clients: {clients}, rate_per_second: 60, keys: 1))"#
        );
        let hot = read_scenario("hot.ron", &text).expect("it is valid");
        for seed in 1..=5 {
            assert_eq!(verdict(&hot, seed, "eventual delivery").first, None, "{nodes}, {seed}");
        }
    }
}

/// Judges one run with several bounds, and checks twice a second that no looser bound gives a worse
/// verdict, and that every stall has a finding to show. Returns whether the bound ever mattered.
fn assert_monotonic(scenario: &Scenario, seed: u64) -> bool {
    let bounds = [300, 1_000, 2_000, 3_000, 5_000, 6_000, 10_000, 20_000].map(Span::millis);
    let mut sets: [OracleSet; 8] = bounds.map(|bound| {
        let mut scenario = scenario.clone();
        let all = &mut scenario.bounds;
        (all.progress_within, all.lag) = (bound, bound);
        build_simulation::build_oracles(&scenario)
    });
    let (mut trial, mut mattered) = (Trial::new(scenario, seed, TraceLevel::Milestones), false);
    for now in (0..=scenario.until.0).step_by(500_000).map(Instant) {
        trial.run(now, |record, _| {
            for set in &mut sets {
                set.observe(record, &mut Vec::new());
            }
            ControlFlow::Continue(())
        });
        let verdicts = sets.each_ref().map(|set| set.verdicts(now));
        for (pair, bound) in verdicts.windows(2).zip(&bounds[1..]) {
            let rank = |verdict: &Verdict| (verdict.state != State::Held, verdict.first.is_some());
            for (tight, loose) in pair[0].iter().zip(&pair[1]) {
                let context = || format!("{bound} at {now}, seed {seed}: {}", scenario.to_ron());
                assert!(rank(loose) <= rank(tight), "{tight:?}\n{loose:?}\n{}", context());
                assert!(
                    tight.state == State::Held || tight.first.is_some(),
                    "{tight:?} {}",
                    context()
                );
                mattered |= rank(loose) < rank(tight);
            }
        }
    }
    mattered
}

fn assert_monotonic_under_faults(protocols: &[&str], seeds: u64) {
    for protocol in protocols {
        let mut mattered = false;
        for fault in [
            ISOLATE,
            r#"Partition(kind: Complete, isolate: Nodes(["n1", "n2"])), until: "9s""#,
            r#"CrashStop(node: Node("n1"))),
               (id: "g", at: "4s", fault: Pause(node: Node("n3"), lasts: "6s")"#,
            r#"SendOmission(node: All, rate: 0.7), until: "10s""#,
            "Gray(node: All, rate: 0.9)",
        ] {
            let load = "workload: Register(clients: 3, rate_per_second: 5, keys: 4)";
            let scenario = scenario(&format!("protocol: {protocol}, nodes: 4, {load}"), fault, 16);
            for seed in 1..=seeds {
                mattered |= assert_monotonic(&scenario, seed);
            }
        }
        assert!(mattered, "{protocol}");
    }
}

#[test]
#[ignore = "slow"]
fn a_looser_bound_never_gives_a_worse_verdict() {
    let protocols = ["PhiAccrual()", "Swim()", "Gossip()", "QuorumStore()", "TwoPhaseCommit()"];
    assert_monotonic_under_faults(&protocols, 1);
}

#[test]
#[ignore = "slow"]
fn a_looser_bound_never_gives_a_worse_verdict_in_any_protocol() {
    let protocols = "Raft() Paxos() MultiPaxos() PrimaryBackup() QuorumStore() TwoPhaseCommit() \
                     ThreePhaseCommit() Pbft() Tendermint() HotStuff() Generals() Gossip() Swim() \
                     PhiAccrual()";
    assert_monotonic_under_faults(&protocols.split(' ').collect::<Vec<_>>(), 3);
}
