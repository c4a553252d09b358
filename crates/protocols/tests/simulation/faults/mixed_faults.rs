//! Runs every protocol under faults that it need not tolerate, mixed with benign ones. Nothing may
//! panic, and runs must be deterministic.

use std::ops::ControlFlow;

use faultlab_lab::scenario::PlannedFault;
use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::faults::random_schedule::{FaultMix, storm};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Instant, Span, TraceLevel};
use faultlab_support::share;

/// Number of random fault schedules to run per protocol configuration.
const MIXES: u64 = 10;
/// Duration of each run.
const UNTIL: Span = Span::secs(8);

/// Protocol configurations, each with the smallest and largest cluster to test.
const CONFIGS: [(&str, (u16, u16)); 17] = [
    ("Raft()", (1, 9)),
    ("Paxos()", (1, 7)),
    ("MultiPaxos()", (1, 7)),
    ("Pbft()", (1, 10)),
    ("Tendermint()", (4, 10)),
    ("HotStuff()", (4, 10)),
    ("TwoPhaseCommit()", (2, 7)),
    ("ThreePhaseCommit()", (2, 6)),
    ("PrimaryBackup(fencing: true)", (3, 6)),
    ("PrimaryBackup(fencing: false)", (2, 6)),
    ("QuorumStore()", (1, 7)),
    ("QuorumStore(ask_first: true, wait_for_repair: true)", (1, 7)),
    ("QuorumStore(sloppy: true)", (2, 7)),
    ("Generals()", (4, 9)),
    ("Gossip()", (2, 20)),
    ("Swim()", (2, 20)),
    ("PhiAccrual()", (2, 8)),
];

/// Fault classes that can violate safety. The rest of a schedule consists of crashes, omissions,
/// timing faults and partitions.
const UNSAFE_CLASSES: [&str; 3] = ["byzantine", "silent corruption", "configuration"];

/// Builds the scenario for a seed, with one fault from `UNSAFE_CLASSES`.
fn mixed(protocol: &str, (fewest, most): (u16, u16), seed: u64) -> Scenario {
    let nodes = fewest + (mix(seed) % u64::from(most - fewest + 1)) as u16;
    let loss = ["0.0", "0.1"][(mix(seed ^ 1) % 2) as usize];
    let text = format!(
        "Scenario(title: \"mix\", protocol: {protocol}, nodes: {nodes}, \
         network: (loss: {loss}, duplicate: {loss}, reorder: {loss}))"
    );
    let mut scenario = match read_scenario("mix.ron", &text) {
        Ok(scenario) => scenario,
        Err(report) => panic!("{report}"),
    };
    scenario.until = UNTIL;
    let more = UNSAFE_CLASSES[(mix(seed ^ 2) % UNSAFE_CLASSES.len() as u64) as usize];
    // Limit a single-node cluster to crash-recovery faults, because partitions and link faults need
    // at least two nodes.
    let only = (nodes == 1).then_some("crash-recovery");
    for (only, fault_count, salt) in [(only, 3, 0), (only.or(Some(more)), 1, 7)] {
        let fault_mix = FaultMix {
            nodes,
            has_leader: scenario.protocol.has_leader(),
            fault_count,
            from: Span::millis(200),
            until: Span::secs(7),
            only: only.map(str::to_owned),
            byzantine_nodes: vec![Address::Node(nodes)],
            amnesia: false,
        };
        let fault_count = storm(seed ^ salt, &fault_mix).into_iter().zip(1..);
        scenario.faults.extend(fault_count.map(|(scheduled, k)| PlannedFault {
            id: format!("strike-{salt}-{k}"),
            at: scheduled.at,
            until: Some(scheduled.until),
            fault: scheduled.fault,
        }));
    }
    scenario
}

fn play(scenario: &Scenario, seed: u64) -> Trial {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    trial.run(Instant(UNTIL.0), |_, _| ControlFlow::Continue(()));
    trial
}

#[test]
#[ignore = "slow"]
fn every_mix_runs_deterministically_without_panicking() {
    for (protocol, sizes) in CONFIGS {
        for seed in share(0..MIXES) {
            let scenario = mixed(protocol, sizes, seed);
            let digest = || {
                let trial = play(&scenario, seed);
                assert!(trial.world().events() > 0);
                trial.world().digest()
            };
            assert_eq!(digest(), digest(), "{protocol}, seed {seed}");
        }
    }
}
