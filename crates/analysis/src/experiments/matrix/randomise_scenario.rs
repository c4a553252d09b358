//! Randomised variations of a scenario in the matrix of protocols and failure classes.
//!
//! A variation runs the scenario with another seed, and delays all its faults by a random time.
//! There is no delay if a fault starts at time zero. A scenario can also ask for extra random
//! faults of its failure class.

use faultlab_lab::Scenario;
use faultlab_protocols::faults::random_schedule::FaultMix;
use faultlab_protocols::faults::{Target, class};
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{Address, Span};

use crate::experiments::harness::scenarios::random_faults;

/// Upper bound on the random delay that a variation adds to all of the scenario's faults.
const DELAY_MAX: Span = Span::millis(500);
/// The earliest time at which a random fault starts.
const RANDOM_FAULTS_START: Span = Span::millis(500);
/// Random faults are confined to the first part of a run, given here in tenths: 5 is the first
/// half. Liveness is checked in the rest of the run.
const RANDOM_FAULT_TENTHS: u64 = 5;

/// Returns a copy of `scenario` randomised by `seed`: its faults are delayed, and random faults are
/// added if its `cell` field asks for them.
pub(crate) fn randomise(scenario: &Scenario, seed: u64) -> Scenario {
    let mut varied = scenario.clone();
    delay_faults(&mut varied, seed);

    let Some(cell) = &scenario.cell else { return varied };
    // `cell.storm` is the number of random faults to add, and may be zero.
    let fault_mix = FaultMix {
        nodes: scenario.nodes,
        has_leader: scenario.protocol.has_leader(),
        fault_count: cell.storm,
        from: RANDOM_FAULTS_START,
        until: Span(scenario.until.0 * RANDOM_FAULT_TENTHS / 10),
        only: Some(cell.class.clone()),
        byzantine_nodes: byzantine_candidates(scenario),
        amnesia: false,
    };
    varied.faults.extend(random_faults(seed, &fault_mix));
    varied
}

/// Delays all faults and switches, and the end of the run, by the same random time.
fn delay_faults(scenario: &mut Scenario, seed: u64) {
    // If any fault starts at time zero, delay none of them: such a fault sets up the initial state
    // and must not move.
    let has_initial_faults = scenario.faults.iter().any(|fault| fault.at == Span::ZERO);
    let delay_max = if has_initial_faults { Span::ZERO } else { DELAY_MAX };
    let delay = KeyedRng::new(seed).span(Identity(seed), Purpose::Own, &(Span::ZERO..=delay_max));

    for fault in &mut scenario.faults {
        fault.at = fault.at + delay;
        fault.until = fault.until.map(|until| until + delay);
    }
    for switch in &mut scenario.switches {
        switch.at = switch.at + delay;
    }
    for line in &mut scenario.script {
        line.at = line.at + delay;
    }
    scenario.until = scenario.until + delay;
}

/// Returns the nodes that random faults may make Byzantine: those that the scenario already makes
/// Byzantine or silently corrupts, or else the last `(n - 1) / 3` nodes (at least one).
fn byzantine_candidates(scenario: &Scenario) -> Vec<Address> {
    let mut targets = Vec::new();
    for planned in &scenario.faults {
        if !matches!(class(&planned.fault).name, "byzantine" | "silent corruption") {
            continue;
        }
        match planned.fault.target() {
            Some(Target::Node(node)) => targets.push(*node),
            Some(Target::Nodes(nodes)) => targets.extend_from_slice(nodes),
            Some(_) | None => {}
        }
    }
    if targets.is_empty() {
        // Byzantine fault-tolerant protocols need `n >= 3f + 1` nodes to tolerate `f` faulty ones.
        let tolerated = (scenario.nodes.saturating_sub(1) / 3).max(1);
        return (scenario.nodes - tolerated + 1..=scenario.nodes).map(Address::Node).collect();
    }
    targets
}
