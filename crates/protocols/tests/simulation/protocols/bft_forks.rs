//! Tests of BFT clusters with as many Byzantine or crashed nodes as they tolerate, and with one
//! more.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use faultlab_lab::{Trial, read_scenario};
use faultlab_protocols::oracles::{State, Verdict};
use faultlab_sim::{Address, EventKind, Instant, ProtocolEvent, TraceLevel};

/// Maximum number of trace records per run. Exceeding it indicates an endless message loop.
const RECORDS_MAX: usize = 400_000;

/// The outcome of one simulated run: the verdict on each property, and the accused nodes.
struct Run {
    verdicts: Vec<Verdict>,
    /// Nodes that an honest node has accused of Byzantine behaviour.
    accused: BTreeSet<Address>,
}

impl Run {
    fn verdict(&self, property: &str) -> &Verdict {
        let found = self.verdicts.iter().find(|verdict| verdict.property == property);
        found.expect("the property is judged")
    }
}

/// Runs a cluster for eight seconds, with a fault injected after one second.
fn play(protocol: &str, nodes: u16, network: &str, fault: &str, seed: u64) -> Run {
    let text = format!(
        "Scenario(title: \"forks\", protocol: {protocol}(), nodes: {nodes}, network: ({network}), \
         workload: Register(clients: 3, rate_per_second: 20, keys: 4), \
         faults: [(id: \"it\", at: \"1s\", fault: {fault})], until: \"8s\")"
    );
    let scenario = read_scenario("forks.ron", &text).unwrap_or_else(|report| panic!("{report}"));
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Everything);
    let (mut accusations, mut records) = (Vec::new(), 0);
    trial.run(Instant(scenario.until.0), |record, _| {
        if let (EventKind::Noted(ProtocolEvent::Accuses { culprit, .. }), Some(by)) =
            (&record.what, record.who)
        {
            accusations.push((by, *culprit));
        }
        records += 1;
        assert!(records < RECORDS_MAX, "they talk without end: {protocol}, {fault}");
        ControlFlow::Continue(())
    });
    let panel = trial.oracles();
    let honest = accusations.into_iter().filter(|(by, _)| !panel.byzantine().contains(by));
    let accused = honest.map(|(_, culprit)| culprit).collect();
    Run { verdicts: panel.verdicts(Instant(scenario.until.0)), accused }
}

#[test]
#[ignore = "slow"]
fn fork_violates_agreement_and_identifies_the_byzantine_nodes() {
    for seed in 1..=4 {
        let lie = "Lie(nodes: Nodes([\"n1\", \"n2\"]), says: Contrary)";
        let run = play("Tendermint", 4, "", lie, seed);
        assert_eq!(run.verdict("agreement").state, State::Violated, "seed {seed}");
        assert_eq!(run.verdict("accountability").state, State::Held, "seed {seed}");
        assert_eq!(run.accused, BTreeSet::from([Address::Node(1), Address::Node(2)]));
    }
}

#[test]
#[ignore = "slow"]
fn byzantine_denials_cause_no_message_loop() {
    for protocol in ["Tendermint", "HotStuff", "Pbft"] {
        let lie = "Lie(nodes: Nodes([\"n2\", \"n5\"]), says: Denial)";
        let run = play(protocol, 7, "duplicate: 0.05", lie, 1);
        assert_eq!(run.verdict("agreement").state, State::Held, "{protocol}");
    }
}

#[test]
fn forked_honest_replicas_cause_no_message_loop() {
    let lie = "Equivocate(nodes: Nodes([\"n1\", \"n2\"]))";
    let run = play("HotStuff", 4, "duplicate: 0.05", lie, 1);
    assert_eq!(run.verdict("agreement").state, State::Violated);
}

#[test]
#[ignore = "slow"]
fn progress_continues_after_f_consecutive_leaders_crash() {
    let stop = "CrashStop(node: Nodes([\"n1\", \"n2\", \"n3\", \"n4\"]))";
    for protocol in ["HotStuff", "Tendermint"] {
        let run = play(protocol, 13, "", stop, 1);
        for property in ["progress", "available"] {
            assert_eq!(run.verdict(property).count, 0, "{protocol}: {property}");
        }
    }
}
