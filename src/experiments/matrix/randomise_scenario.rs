//! Randomised variations of a scenario in the matrix of protocols and failure classes.
//!
//! A variation runs the scenario with another seed, and delays all its faults by a random time.
//! There is no delay if a fault starts at time zero. A scenario can also ask for extra random
//! faults of its failure class.

use crate::faults::random_schedule::{FaultMix, storm};
use crate::faults::{Target, class};
use crate::lab::Scenario;
use crate::lab::scenario::PlannedFault;
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::{Address, Span};

/// Upper bound on the random delay that a variation adds to all of the scenario's faults.
const DELAY_MAX: Span = Span::millis(500);
/// Random faults are confined to the first part of a run, given here in tenths: 5 is the first
/// half. Liveness is checked in the rest of the run.
const RANDOM_FAULT_TENTHS: u64 = 5;

/// Returns a copy of `scenario` randomised by `seed`: its faults are delayed, and random faults are
/// added if its `cell` field asks for them.
pub fn randomise(scenario: &Scenario, seed: u64) -> Scenario {
    let mut varied = scenario.clone();
    // Delay all faults by the same random time. If any fault starts at time zero, delay none of
    // them: such a fault sets up the initial state and must not move.
    let has_initial_faults = scenario.faults.iter().any(|fault| fault.at == Span::ZERO);
    let later_max = if has_initial_faults { Span::ZERO } else { DELAY_MAX };
    let later = KeyedRng::new(seed).span(Identity(seed), Purpose::Own, &(Span::ZERO..=later_max));
    for fault in &mut varied.faults {
        fault.at = fault.at + later;
        fault.until = fault.until.map(|until| until + later);
    }
    for switch in &mut varied.switches {
        switch.at = switch.at + later;
    }
    varied.until = varied.until + later;
    let Some(cell) = &scenario.cell else { return varied };
    let fault_mix = FaultMix {
        nodes: scenario.nodes,
        led: scenario.protocol.has_leader(),
        strikes: cell.storm,
        from: Span::millis(500),
        until: Span(scenario.until.0 * RANDOM_FAULT_TENTHS / 10),
        only: Some(cell.class.clone()),
        liars: byzantine_candidates(scenario),
        amnesia: false,
    };
    let scheduled = storm(seed, &fault_mix).into_iter().zip(1..);
    varied.faults.extend(scheduled.map(|(strike, k)| PlannedFault {
        id: format!("strike-{k}"),
        at: strike.at,
        until: Some(strike.until),
        fault: strike.fault,
    }));
    varied
}

/// Returns the nodes that random faults may make Byzantine: those that the scenario already makes
/// Byzantine or silently corrupts, or else the last `(n - 1) / 3` nodes (at least one).
fn byzantine_candidates(scenario: &Scenario) -> Vec<Address> {
    let byzantine = scenario.faults.iter().map(|planned| &planned.fault).filter(|fault| {
        let name = class(fault).name;
        name == "byzantine" || name == "silent corruption"
    });
    let named: Vec<Address> = byzantine
        .flat_map(|fault| match fault.target() {
            Some(Target::Node(node)) => vec![*node],
            Some(Target::Nodes(nodes)) => nodes.clone(),
            Some(_) | None => Vec::new(),
        })
        .collect();
    if named.is_empty() {
        let tolerated = (scenario.nodes.saturating_sub(1) / 3).max(1);
        return (scenario.nodes - tolerated + 1..=scenario.nodes).map(Address::Node).collect();
    }
    named
}
