//! A run with its oracles, but without a session's history. It is quick enough for sweeps.

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, Scenario, read_scenario};
use faultlab_protocols::oracles::{Finding, Signal, State};
use faultlab_sim::{Instant, Record, TraceLevel, TraceSink};

/// Each protocol with a fixed set of nodes, by its name in a scenario file, and its smallest size.
pub const PROTOCOLS: [(&str, u16); 14] = [
    ("Raft", 1),
    ("Paxos", 1),
    ("MultiPaxos", 1),
    ("QuorumStore", 1),
    ("PrimaryBackup", 2),
    ("TwoPhaseCommit", 2),
    ("ThreePhaseCommit", 2),
    ("Pbft", 1),
    ("Generals", 2),
    ("Tendermint", 4),
    ("HotStuff", 4),
    ("Gossip", 1),
    ("Swim", 1),
    ("PhiAccrual", 2),
];

pub fn parse(fields: &str) -> Scenario {
    let text = format!(r#"Scenario(title: "test", {fields})"#);
    read_scenario("test.ron", &text).unwrap_or_else(|report| panic!("{report}"))
}

pub struct Finished {
    /// Every finding, including those that only the end of the run shows.
    pub findings: Vec<Finding>,
    pub driver: Driver,
}

/// Runs a scenario to its end. `tap` sees each record before the oracles, and may change it.
pub fn run(scenario: &Scenario, seed: u64, mut tap: impl FnMut(&mut Record)) -> Finished {
    let mut sink = TraceSink::new(TraceLevel::Milestones);
    let world = build_simulation::world(scenario, seed, &mut sink);
    let mut driver = Driver::new(world, build_simulation::journal(scenario));
    let mut oracles = build_simulation::build_oracles(scenario);
    let end = Instant::ZERO + scenario.until;
    let mut signals = Vec::new();
    while driver.step(end, &mut sink) {
        for mut record in sink.records.drain(..) {
            tap(&mut record);
            oracles.observe(&record, &mut signals);
        }
    }
    let mut findings: Vec<Finding> = signals.iter().filter_map(Signal::raised).cloned().collect();
    for verdict in oracles.verdicts(end) {
        let is_known = findings.iter().any(|finding| finding.property == verdict.property);
        if verdict.state != State::Held && !is_known {
            findings.extend(verdict.first);
        }
    }
    Finished { findings, driver }
}
