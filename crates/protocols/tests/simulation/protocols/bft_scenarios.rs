//! Runs the built-in scenarios of Tendermint and `HotStuff` with many seeds, and at many sizes.

use std::ops::ControlFlow;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::matrix::{Cell, cells, judge, sweep};
use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::Verdict;
use faultlab_sim::{Instant, TraceLevel};
use faultlab_support::share;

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
