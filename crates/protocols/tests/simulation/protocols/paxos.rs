//! Runs the built-in Paxos and Multi-Paxos scenarios with several seeds and checks their expected
//! outcomes.

use std::ops::ControlFlow;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::matrix::{Cell, ExpectedOutcome, sweep};
use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_sim::{Instant, TraceLevel};

/// Number of seeds per scenario.
const SEEDS: u64 = 4;

fn scenarios() -> Vec<(&'static str, Scenario)> {
    let ours = faultlab_assets::SCENARIOS.iter().filter(|(name, _)| name.contains("paxos-"));
    let read = |(name, text): &(&'static str, &str)| match read_scenario(name, text) {
        Ok(scenario) => (*name, scenario),
        Err(report) => panic!("{report}"),
    };
    let scenarios: Vec<_> = ours.map(read).collect();
    assert!(scenarios.len() > 10);
    scenarios
}

#[test]
#[ignore = "slow"]
fn scenarios_meet_their_expectations() {
    let mut wrong = Vec::new();
    for (name, scenario) in scenarios() {
        for seed in 1..=SEEDS {
            let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
            let until = Instant(scenario.until.0);
            trial.run(until, |_, _| ControlFlow::Continue(()));
            let verdicts = trial.oracles().verdicts(until);
            for expected in scenario.expect.iter().filter(|e| !e.is_met(&verdicts)) {
                let found = verdicts.iter().find(|v| v.property == expected.property());
                wrong.push(format!("{name}, seed {seed}: {expected:?}, found {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// If a built-in scenario expects Paxos to tolerate a class of fault, Paxos must also tolerate
/// random schedules of faults of that class.
#[test]
#[ignore = "slow"]
fn random_faults_of_tolerated_classes_are_survived() {
    let trials = Trials { count: SEEDS, seed: 1, threads: 2 };
    let mut wrong = Vec::new();
    for (name, scenario) in scenarios() {
        let Some(cell) = Cell::of(name, scenario) else { continue };
        if cell.demand() == ExpectedOutcome::Survive {
            let found = sweep(&cell, &trials);
            if !found.is_as_demanded(&cell) {
                wrong.push(format!("{name}: {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
