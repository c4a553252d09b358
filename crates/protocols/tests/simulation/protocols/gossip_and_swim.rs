//! Compares gossip and SWIM membership with published results and theoretical bounds.
//!
//! The tests use a fixed seed and fewer trials than the command's default, so the results are
//! deterministic. The tolerances allow for changes that only alter the random sequence.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use faultlab_analysis::experiments::{Row, Trials, find};
use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::State;
use faultlab_sim::{EventKind, Instant, ProtocolEvent, TraceLevel};

fn rows(name: &str, trials: u64, settings: &[&str]) -> (Vec<Row>, Option<Vec<Row>>) {
    let settings: Vec<String> = settings.iter().map(|text| (*text).to_owned()).collect();
    let experiment = find(name).expect("it is in the catalogue");
    let outcome = experiment.run(&settings, Some(trials), 3, 2).expect("good settings");
    (outcome.rows, outcome.published.map(|published| published.rows))
}

fn number(row: &Row, column: &str) -> f64 {
    row.number(column).unwrap_or_else(|| panic!("no number in `{column}` of {row:?}"))
}

#[track_caller]
fn assert_within(share: f64, found: f64, expected: f64, what: &str) {
    let off = (found / expected - 1.0).abs();
    assert!(off <= share, "{what}: {found} is {:.1}% off {expected}", off * 100.0);
}

/// Compares with tables 1 and 2 of Demers et al. (1987): traffic is within 3% plus rounding, and
/// the time of the last delivery within 6%. The residue (the fraction of nodes never reached) is
/// within 10% if it is large enough to measure with this few trials.
#[test]
#[ignore = "slow"]
fn rumour_residue_matches_published_results() {
    for variant in [["counts=feedback", "interest=counter"], ["counts=blind", "interest=coin"]] {
        let (found, published) = rows("rumour", 60, &[variant[0], variant[1]]);
        let published = published.expect("the table has them all");
        assert_eq!((found.len(), published.len()), (5, 5));
        for (row, line) in found.iter().zip(&published) {
            let k = number(row, "k");
            // With k = 1, the "blind" variant of rumour spreading (table 2 of Demers et al.) stops
            // after about forty messages. That sample is too small, so skip the traffic and timing
            // checks.
            let is_noisy = k < 1.5 && variant[0] == "counts=blind";
            let share = if k < 3.5 { 0.1 } else { 0.35 };
            let what = |column: &str| format!("{column}, {}, k = {k}", variant[0]);
            let (residue, traffic) = (number(row, "residue"), number(row, "traffic"));
            assert_within(share, residue, number(line, "residue"), &what("residue"));
            if !is_noisy {
                let off = (traffic - number(line, "traffic")).abs();
                assert!(off <= traffic * 0.03 + 0.05, "{}: {traffic}", what("traffic"));
                assert_within(0.06, number(row, "t_last"), number(line, "t_last"), &what("t_last"));
                // Demers et al. predict s = e^-m for push gossip, where s is the fraction of nodes
                // never reached and m is the number of messages per node.
                assert_within(0.25, number(row, "exp_minus_traffic"), residue, &what("law"));
            }
        }
    }
}

/// In this variant, nodes start to spread a rumour as soon as they receive it. The fraction of
/// nodes never reached must then match the differential equation in Demers et al. (1987). The
/// paper's table does not apply to this variant.
#[test]
#[ignore = "slow"]
fn immediate_updates_match_the_differential_equation() {
    let (found, published) = rows("rumour", 60, &["knows=now", "k=1;2;3"]);
    assert_eq!(published, None, "the table is of the other reading");
    for row in &found {
        let expected = number(row, "differential_equation");
        assert_within(0.12, number(row, "residue"), expected, &format!("{row:?}"));
    }
}

/// Anti-entropy reaches all n nodes. The push variant needs slightly more than log2 n + ln n gossip
/// cycles. Pull needs fewer, and push-pull about half as many as push.
#[test]
#[ignore = "slow"]
fn anti_entropy_converges_in_logarithmic_time() {
    for (way, expected) in
        [("way=push", [12.2, 18.2]), ("way=pull", [9.5, 13.7]), ("way=push-pull", [6.6, 9.2])]
    {
        let (found, _) = rows("rumour", 24, &["by=anti-entropy", "sites=100;1000", way]);
        for (row, cycles) in found.iter().zip(expected) {
            assert!(number(row, "residue") <= 0.0, "{row:?}");
            assert_within(0.1, number(row, "cycles"), cycles, &format!("{way} {row:?}"));
        }
        if way == "way=push" {
            let (cycles, first) = (number(&found[1], "cycles"), number(&found[1], "log2_plus_ln"));
            assert!((0.0..3.0).contains(&(cycles - first)), "{cycles} {first}");
        }
    }
}

/// The mean time until SWIM first detects a crash matches the exact formula, which tends to e/(e-1)
/// protocol periods.
#[test]
#[ignore = "slow"]
fn crash_detection_time_matches_the_formula() {
    let (found, published) = rows("swim", 1_200, &["periods=1"]);
    let published = published.expect("it is a formula");
    for (row, line) in found.iter().zip(&published) {
        let (noticed, expected) = (number(row, "first_detection"), number(line, "first_detection"));
        assert!((noticed - expected).abs() < 0.09, "{noticed} {expected}");
        let members = number(row, "members");
        let known = number(row, "all_know");
        assert!(known - noticed < 2.0 * libm::log2(members), "news rides on probes: {row:?}");
    }
}

/// If a member is falsely suspected shortly before it crashes, the experiment must not count that
/// suspicion as the detection of the crash.
#[test]
#[ignore = "slow"]
fn earlier_false_suspicion_does_not_count_as_detection() {
    let (found, published) = rows("swim", 400, &["members=10", "loss=0.3", "helpers=0"]);
    let expected = number(&published.expect("it is a formula")[0], "first_detection");
    assert_within(0.1, number(&found[0], "first_detection"), expected, "first detection");
}

/// With round-robin probing of a shuffled list, every member is probed within two rounds.
#[test]
#[ignore = "slow"]
fn round_robin_probing_detects_within_two_rounds() {
    let (found, _) = rows("swim", 400, &["members=6", "order=turn", "periods=7"]);
    assert!(number(&found[0], "first_detection") < 2.0, "{found:?}");
}

/// The number of messages per member does not grow with the group.
#[test]
#[ignore = "slow"]
fn the_load_of_a_member_is_constant() {
    let (found, _) = rows("swim", 12, &["members=8;32;128;256", "periods=20"]);
    for row in &found {
        assert_within(0.02, number(row, "sent"), 2.0, &format!("{row:?}"));
        assert!(number(row, "unanswered") <= 0.0, "{row:?}");
    }
}

/// With 5% message loss, each additional helper for SWIM's indirect probes makes it about 5.4 times
/// less likely that a probe of a live member goes unanswered.
#[test]
#[ignore = "slow"]
fn indirect_probes_reduce_false_suspicions() {
    let settings = ["members=50", "helpers=0;1;2", "loss=0.05", "periods=40"];
    let (found, _) = rows("swim", 80, &settings);
    for row in &found {
        let what = format!("{row:?}");
        let expected = number(row, "expected_unanswered");
        assert_within(0.12, number(row, "unanswered"), expected, &what);
    }
    for pair in found.windows(2) {
        let ratio = number(&pair[0], "unanswered") / number(&pair[1], "unanswered");
        assert_within(0.15, ratio, 5.39, "ratio");
    }
}

fn scenario(protocol: &str, faults: &str) -> Scenario {
    let text = format!(
        "Scenario(title: \"members\", protocol: {protocol}, nodes: 20, workload: Silent, \
         faults: [{faults}], bounds: (progress_within: \"8s\"), until: \"20s\")"
    );
    match read_scenario("members.ron", &text) {
        Ok(scenario) => scenario,
        Err(report) => panic!("{report}"),
    }
}

fn is_violated(scenario: &Scenario, seed: u64, property: &str) -> bool {
    let until = Instant(scenario.until.0);
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    trial.run(until, |_, _| ControlFlow::Continue(()));
    let verdicts = trial.oracles().verdicts(until);
    let found = verdicts.iter().find(|verdict| verdict.property == property);
    found.expect("it is judged").state == State::Violated
}

/// SWIM's suspicion mechanism cuts the number of slow nodes falsely declared dead to a fifth or
/// less, but not to zero. A node that pauses for longer than the suspicion timeout is still
/// declared dead.
#[test]
#[ignore = "slow"]
fn suspicion_reduces_false_deaths_of_slow_nodes() {
    let pauses = |lasts: &str| {
        let pause = |k: u64| {
            let (at, node) = (1_000 + 900 * k, 2 * k + 1);
            let fault = format!("Pause(node: Node(\"n{node}\"), lasts: \"{lasts}\")");
            format!("(id: \"p{k}\", at: \"{at}ms\", fault: {fault})")
        };
        (0..6).map(pause).collect::<Vec<_>>().join(", ")
    };
    let declared_dead = |protocol: &str, lasts: &str| {
        let scenario = scenario(protocol, &pauses(lasts));
        let found = Trials { count: 20, seed: 1, threads: 2 }
            .run(|seed| is_violated(&scenario, seed, "accuracy"));
        found.into_iter().filter(|violated| *violated).count()
    };
    let without = declared_dead("Swim(suspicion: false)", "700ms");
    let with = declared_dead("Swim()", "700ms");
    assert!(without >= 15, "{without}");
    assert!(with * 5 <= without, "{with} of {without}");
    assert_eq!(declared_dead("Swim()", "9s"), 20, "longer than a suspicion lasts");
}

/// No node may be declared dead if a partition heals before SWIM's suspicion timeout. This holds
/// even if the partition drops all gossip about a suspicion, because the suspecting node probes the
/// suspect again before the timeout.
#[test]
#[ignore = "slow"]
fn partition_shorter_than_the_suspicion_timeout_causes_no_false_death() {
    let cut = "(id: \"cut\", at: \"3s\", until: \"4s\", fault: Partition(kind: Complete, isolate: \
               Nodes([\"n1\", \"n2\", \"n3\"])))";
    let scenario = Scenario { nodes: 30, ..scenario("Swim()", cut) };
    for seed in 1..=10 {
        assert!(!is_violated(&scenario, seed, "accuracy"), "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn every_member_rejoins_after_a_fault_has_healed() {
    for fault in [
        r#"Partition(kind: CannotSend, isolate: Node("n1"))"#,
        r#"Partition(kind: CannotReceive, isolate: Node("n1"))"#,
        r#"Partition(kind: CannotSend, isolate: Nodes(["n1", "n2", "n3"]))"#,
        r#"Partition(kind: Complete, isolate: Nodes(["n1", "n2", "n3"]))"#,
        r#"SendOmission(node: Node("n1"), rate: 0.95)"#,
        r#"Pause(node: Node("n1"))"#,
    ] {
        let planned = format!(r#"(id: "f", at: "1s", until: "10s", fault: {fault})"#);
        let scenario = Scenario { nodes: 8, ..scenario("Swim()", &planned) };
        for seed in 1..=10 {
            let mut dead = BTreeSet::new();
            Trial::new(&scenario, seed, TraceLevel::Milestones).run(
                Instant(30_000_000),
                |it, _| {
                    match it.what {
                        EventKind::Noted(ProtocolEvent::DeclaredDead(of)) => {
                            dead.insert((it.who, of));
                        }
                        EventKind::Noted(ProtocolEvent::Trusts(of)) => {
                            dead.remove(&(it.who, of));
                        }
                        _ => {}
                    }
                    ControlFlow::Continue(())
                },
            );
            assert!(dead.is_empty(), "{fault}, seed {seed}: {dead:?}");
        }
    }
}

/// Simulating a thousand nodes must be cheap enough for interactive use. The test bounds the number
/// of events rather than the time, so that it does not depend on the machine.
#[test]
fn events_per_node_are_independent_of_cluster_size() {
    for (protocol, most) in [("Gossip()", 12.0), ("Swim()", 22.0)] {
        let events = |nodes: u16| {
            let text = format!(
                "Scenario(title: \"many\", protocol: {protocol}, nodes: {nodes}, until: \"3s\", \
                 workload: Silent)"
            );
            let scenario = read_scenario("many.ron", &text).unwrap_or_else(|_| panic!("{text}"));
            let mut trial = Trial::new(&scenario, 1, TraceLevel::Nothing);
            trial.run(Instant(scenario.until.0), |_, _| ControlFlow::Continue(()));
            trial.world().events() as f64 / f64::from(nodes) / 3.0
        };
        let (few, many) = (events(10), events(1_000));
        assert!(many < most, "{protocol}: {many} events a second each");
        assert!((many / few - 1.0).abs() < 0.15, "{protocol}: {few} {many}");
    }
}
