//! Runs random mixes of all fault classes on every protocol at many cluster sizes. Nothing may
//! panic, runs must be deterministic, and safety properties that do not depend on timing must hold.

use std::ops::ControlFlow;

use faultlab::faults::random_schedule::{FaultMix, storm};
use faultlab::lab::scenario::PlannedFault;
use faultlab::lab::{Scenario, Trial, read_scenario};
use faultlab::oracles::{Severity, State};
use faultlab::sim::rng::mix;
use faultlab::sim::{Address, Instant, Span, TraceLevel};

use crate::share::share;

/// Number of random fault schedules to run per protocol configuration.
const MIXES: u64 = 40;
/// Duration of each run.
const UNTIL: Span = Span::secs(8);

/// A protocol configuration, with the minimum and maximum cluster size to test.
struct ProtocolConfig {
    protocol: &'static str,
    nodes: (u16, u16),
    /// The enabled mechanisms, as in a scenario file.
    mechanisms: &'static str,
}

const fn setting(protocol: &'static str, nodes: (u16, u16)) -> ProtocolConfig {
    ProtocolConfig { protocol, nodes, mechanisms: "Retry, Idempotency" }
}

/// Configurations that are safe without timing assumptions, given only crash faults and disks that
/// keep acknowledged writes.
const SAFE: [ProtocolConfig; 9] = [
    setting("Raft()", (1, 9)),
    setting("Paxos()", (1, 7)),
    setting("MultiPaxos()", (1, 7)),
    setting("Pbft()", (1, 10)),
    setting("Tendermint()", (4, 10)),
    setting("HotStuff()", (4, 10)),
    setting("TwoPhaseCommit()", (2, 7)),
    setting("PrimaryBackup(fencing: true)", (3, 6)),
    // This configuration runs without client retries. A quorum store would treat a retried write
    // that reaches a different coordinator node as a second write.
    ProtocolConfig {
        protocol: "QuorumStore(ask_first: true, wait_for_repair: true)",
        nodes: (1, 7),
        mechanisms: "Idempotency",
    },
];

/// Protocol configurations that are safe only under assumptions that the random fault schedules
/// violate, such as bounded message delays.
const CONDITIONAL: [ProtocolConfig; 8] = [
    setting("ThreePhaseCommit()", (2, 6)),
    setting("PrimaryBackup(fencing: false)", (2, 6)),
    setting("QuorumStore()", (1, 7)),
    setting("QuorumStore(sloppy: true)", (2, 7)),
    setting("Generals()", (4, 9)),
    setting("Gossip()", (2, 20)),
    setting("Swim()", (2, 20)),
    setting("PhiAccrual()", (2, 8)),
];

/// Fault classes from which each random schedule draws one extra fault. The rest of a schedule
/// consists of crashes, omissions, timing faults and partitions.
const EXTRA_CLASSES: [&str; 3] = ["gray", "overload", "correlated"];
/// Fault classes that can violate safety. They are used only in tests that do not check safety.
const UNSAFE_CLASSES: [&str; 3] = ["byzantine", "silent corruption", "configuration"];

/// Builds the scenario for a seed, with a random fault schedule that includes one fault from a
/// class in `extra_classes`.
fn mixed(setting: &ProtocolConfig, seed: u64, extra_classes: &[&str]) -> Scenario {
    let (fewest, most) = setting.nodes;
    let nodes = fewest + (mix(seed) % u64::from(most - fewest + 1)) as u16;
    let (protocol, mechanisms) = (setting.protocol, setting.mechanisms);
    let loss = ["0.0", "0.1"][(mix(seed ^ 1) % 2) as usize];
    let text = format!(
        "Scenario(title: \"mix\", protocol: {protocol}, nodes: {nodes}, mechanisms: \
         [{mechanisms}], network: (loss: {loss}, duplicate: {loss}, reorder: {loss}))"
    );
    let mut scenario = match read_scenario("mix.ron", &text) {
        Ok(scenario) => scenario,
        Err(report) => panic!("{report}"),
    };
    scenario.until = UNTIL;
    let more = extra_classes[(mix(seed ^ 2) % extra_classes.len() as u64) as usize];
    // Limit a single-node cluster to crash-recovery faults, because partitions and link faults need
    // at least two nodes.
    let only = (nodes == 1).then_some("crash-recovery");
    for (only, strikes, salt) in [(only, 3, 0), (only.or(Some(more)), 1, 7)] {
        let fault_mix = FaultMix {
            nodes,
            led: scenario.protocol.has_leader(),
            strikes,
            from: Span::millis(200),
            until: Span::secs(7),
            only: only.map(str::to_owned),
            liars: vec![Address::Node(nodes)],
            amnesia: false,
        };
        let strikes = storm(seed ^ salt, &fault_mix).into_iter().zip(1..);
        scenario.faults.extend(strikes.map(|(scheduled, k)| PlannedFault {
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

/// Returns the safety properties that a run violated.
fn broken(trial: &Trial) -> Vec<String> {
    let verdicts = trial.oracles().verdicts(Instant(UNTIL.0));
    let wrong = verdicts.into_iter().filter(|verdict| {
        let safety = verdict.grade == Severity::Breach
            || ["linearizable", "durable", "regular"].contains(&verdict.property);
        safety && verdict.state == State::Violated
    });
    wrong.map(|v| format!("{}: {:?}", v.property, v.first.map(|first| first.text))).collect()
}

#[test]
#[ignore = "slow"]
fn asynchronous_protocols_are_safe_in_every_mix() {
    let mut wrong = Vec::new();
    for setting in &SAFE {
        for seed in share(0..MIXES) {
            let scenario = mixed(setting, seed, &EXTRA_CLASSES);
            let found = broken(&play(&scenario, seed));
            if !found.is_empty() {
                let faults: Vec<_> = scenario.faults.iter().map(|fault| &fault.fault).collect();
                let (name, nodes) = (setting.protocol, scenario.nodes);
                wrong.push(format!("{name}, seed {seed}, {nodes} nodes: {found:?}\n  {faults:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn every_mix_runs_deterministically_without_panicking() {
    for setting in SAFE.iter().chain(&CONDITIONAL) {
        for seed in share(0..MIXES / 4) {
            let scenario = mixed(setting, seed, &UNSAFE_CLASSES);
            let digest = || {
                let trial = play(&scenario, seed);
                assert!(trial.world().events() > 0);
                trial.world().digest()
            };
            assert_eq!(digest(), digest(), "{}, seed {seed}", setting.protocol);
        }
    }
}

/// Checks that the random fault schedules are harsh enough: each deliberately unsafe configuration
/// violates safety under some of them.
#[test]
#[ignore = "slow"]
fn mixes_break_unsafe_configurations() {
    let broken_by = |protocol, nodes, mechanisms| {
        let setting = ProtocolConfig { protocol, nodes, mechanisms };
        let runs = (0..MIXES).map(|seed| play(&mixed(&setting, seed, &EXTRA_CLASSES), seed));
        runs.filter(|trial| !broken(trial).is_empty()).count()
    };
    let always = "Retry, Idempotency";
    assert!(broken_by("QuorumStore(read: 1, write: 1)", (3, 7), always) > 0);
    assert!(broken_by("PrimaryBackup(fencing: false, catch_up: false)", (3, 6), always) > 0);
    assert!(broken_by("ThreePhaseCommit()", (3, 6), always) > 0);
}
