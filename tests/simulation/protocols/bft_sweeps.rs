//! Tests of Tendermint and `HotStuff` with Byzantine nodes, message loss and crashes, over many
//! seeds. Safety must always hold, and progress must resume once the faults end.

use std::ops::ControlFlow;

use faultlab::experiments::Trials;
use faultlab::experiments::matrix::{Cell, cells, judge, sweep};
use faultlab::lab::{Scenario, Trial, read_scenario};
use faultlab::oracles::{State, Verdict};
use faultlab::sim::rng::mix;
use faultlab::sim::{Instant, Span, TraceLevel};

use crate::share::share;
use crate::traffic::Traffic;

/// Number of seeds, and of random fault schedules, for each scenario in the fault tolerance matrix.
const CELL_SEEDS: u64 = 12;

/// Runs a scenario to its end and returns the verdicts.
fn play(scenario: &Scenario, seed: u64) -> Vec<Verdict> {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let until = Instant(scenario.until.0);
    trial.run(until, |_, _| ControlFlow::Continue(()));
    trial.oracles().verdicts(until)
}

fn read(text: &str) -> Scenario {
    match read_scenario("chains.ron", text) {
        Ok(scenario) => scenario,
        Err(report) => panic!("{report}"),
    }
}

/// Builds a scenario with as many Byzantine or crashed nodes as the protocol tolerates, plus
/// message loss, a partition and a restart. The injected faults end within four seconds.
fn random_scenario(protocol: &str, seed: u64) -> Scenario {
    let mut rng_state = seed;
    let mut below = |end: u64| {
        rng_state = mix(rng_state);
        rng_state % end
    };
    let nodes = [4, 4, 7, 5, 10][below(5) as usize];
    let tolerated = (nodes - 1) / 3;
    let mut faults = Vec::new();
    let first = below(nodes);
    for k in 0..tolerated {
        let node = (first + k) % nodes + 1;
        let other = node % nodes + 1;
        let (at, lasts) = (300 + below(1500), 500 + below(1500));
        let until = at + lasts;
        let what = match below(10) {
            0 | 1 => format!("Equivocate(nodes: Node(\"n{node}\"))"),
            2 => format!("Equivocate(nodes: Node(\"n{node}\"), second: Node(\"n{other}\"))"),
            3 => format!("Lie(nodes: Node(\"n{node}\"), says: Contrary)"),
            4 => format!("Lie(nodes: Node(\"n{node}\"), says: Value)"),
            5 => format!("Lie(nodes: Node(\"n{node}\"), says: Denial)"),
            6 => format!("Withhold(nodes: Node(\"n{node}\"))"),
            7 => format!("Replay(nodes: Node(\"n{node}\"), rate: 0.3)"),
            8 => format!("CrashStop(node: Node(\"n{node}\"))"),
            _ => format!("CrashRecovery(node: Node(\"n{node}\"), disk: UnsyncedLost)"),
        };
        faults.push(format!("(id: \"f{k}\", at: \"{at}ms\", until: \"{until}ms\", fault: {what})"));
    }
    let (a, b) = (below(nodes) + 1, below(nodes) + 1);
    if a != b {
        let side = format!("Nodes([\"n{a}\", \"n{b}\"])");
        let cut = format!("Partition(kind: Complete, isolate: {side})");
        faults.push(format!("(id: \"cut\", at: \"1s\", until: \"2500ms\", fault: {cut})"));
    }
    let crash = format!("CrashRecovery(node: Node(\"n{a}\"), down: \"400ms\")");
    faults.push(format!("(id: \"crash\", at: \"2600ms\", fault: {crash})"));
    let loss = [0, 0, 2, 5, 10][below(5) as usize];
    let faults = faults.join(", ");
    read(&format!(
        "Scenario(title: \"storm\", protocol: {protocol}(), nodes: {nodes}, network: (loss: \
         {}, duplicate: 0.02, reorder: 0.05), workload: Register(clients: 4, rate_per_second: 60, \
         keys: 3), faults: [{faults}], until: \"9s\")",
        f64::from(loss) / 100.0
    ))
}

/// If the run violates any of `properties`, returns a description of the violations and of the
/// injected faults.
fn describe_violations(scenario: &Scenario, seed: u64, properties: &[&str]) -> Option<String> {
    let traffic = Traffic::of(scenario, seed, Span::secs(6)..Span::secs(8));
    let mut bad: Vec<String> = traffic
        .verdicts
        .iter()
        .filter(|v| properties.contains(&v.property) && v.state != State::Held)
        .map(|v| format!("{} {:?}: {:?}", v.property, v.state, v.first.as_ref().map(|f| &f.text)))
        .collect();
    if !traffic.is_half_served() {
        bad.push(format!(
            "{} of {} requests served after the faults",
            traffic.served, traffic.sent
        ));
    }
    let faults: Vec<String> = scenario
        .faults
        .iter()
        .map(|fault| format!("{:?} {:?}..{:?}", fault.fault, fault.at, fault.until))
        .collect();
    (!bad.is_empty()).then(|| {
        let (bad, faults) = (bad.join("\n    "), faults.join("\n    "));
        format!("seed {seed}, {} nodes:\n    {bad}\n    {faults}", scenario.nodes)
    })
}

fn check_random_schedules(protocol: &str, properties: &[&str], seeds: std::ops::Range<u64>) {
    let found: Vec<String> = share(seeds)
        .filter_map(|seed| describe_violations(&random_scenario(protocol, seed), seed, properties))
        .collect();
    let shown = found.iter().take(5).cloned().collect::<Vec<_>>().join("\n");
    assert!(found.is_empty(), "{} storms:\n{shown}", found.len());
}

#[test]
#[ignore = "slow"]
fn tendermint_survives_faults_within_its_tolerance() {
    let properties =
        ["agreement", "validity", "linearizable", "accountability", "durable", "progress"];
    check_random_schedules("Tendermint", &properties, 0..120);
}

#[test]
#[ignore = "slow"]
fn hotstuff_survives_faults_within_its_tolerance() {
    let properties = ["agreement", "validity", "linearizable", "durable", "progress"];
    check_random_schedules("HotStuff", &properties, 0..120);
}

/// Runs each Tendermint and `HotStuff` scenario of the fault tolerance matrix with many seeds, and
/// checks its expected outcome. If a scenario's fault is tolerated, the test also injects it at
/// other times and tries random faults of the same class. Those must be tolerated too.
#[test]
#[ignore = "slow"]
fn matrix_cells_are_as_expected_for_many_seeds() {
    let mut wrong = Vec::new();
    let ours = |cell: &Cell| matches!(cell.protocol, "tendermint" | "hotstuff");
    for cell in share(cells().expect("they can be read").into_iter().filter(ours)) {
        for seed in 1..=CELL_SEEDS {
            if !judge(&cell.scenario, seed).as_expected {
                wrong.push(format!("{} with seed {seed}", cell.name));
            }
        }
        let trials = Trials { seed: 1, count: CELL_SEEDS, threads: 2 };
        let found = sweep(&cell, &trials);
        if !found.is_as_demanded(&cell) {
            wrong.push(format!("{} varied: {found:?}", cell.name));
        }
    }
    assert!(wrong.is_empty(), "cells that do not stand:\n{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn fault_free_runs_have_no_findings() {
    for protocol in ["Tendermint", "HotStuff"] {
        for nodes in [4, 5, 6, 7, 10, 13] {
            let scenario = read(&format!(
                "Scenario(title: \"steady\", protocol: {protocol}(), nodes: {nodes}, until: \"6s\")"
            ));
            for verdict in play(&scenario, 1) {
                assert_eq!(verdict.count, 0, "{protocol} {nodes}: {verdict:?}");
            }
        }
    }
}
