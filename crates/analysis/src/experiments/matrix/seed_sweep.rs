//! Runs a matrix cell (one protocol under one fault scenario) with many seeds, and summarises the
//! results. Each seed also randomises the scenario's faults, which gives a *variation* of the cell.
//!
//! A cell *demands* one of two outcomes: the protocol must survive the faults, or must break in the
//! way that the scenario expects. To save time, a variation stops at its first expected violation.
//! One failing variation is then rerun to its end, shrunk to the faults that it needs, and reported
//! as the example.

use std::collections::BTreeMap;

use faultlab_lab::Scenario;
use faultlab_protocols::oracles::State;

use super::randomise_scenario::randomise;
use super::shrink::shrink;
use super::verdict::{Judgement, Played, expects_failure, judge_soon, play};
use super::{Cell, ExpectedOutcome};
use crate::experiments::Trials;

/// Maximum number of failing runs that are rerun to the end when choosing the example failure that
/// a sweep reports.
const CANDIDATES_MAX: usize = 5;

/// Aggregate results of running a matrix cell with many seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sweep {
    /// Number of seeds tried.
    pub(crate) seeds: u64,
    /// Number of runs in which every property held.
    pub(crate) held: u64,
    /// Number of runs in which a property was violated.
    pub(crate) violated: u64,
    /// Number of runs that stalled without a violation.
    pub(crate) stalled: u64,
    /// Number of failing runs, by property name.
    pub(crate) properties: BTreeMap<&'static str, u64>,
    /// A representative failing run: an unexpected failure if there is one, otherwise the earliest
    /// expected one.
    pub(crate) representative_failure: Option<Counterexample>,
}

/// One failing run, reported as an example after a scenario was run with many seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Counterexample {
    pub seed: u64,
    /// The verdict of the run.
    pub state: State,
    /// The property that did not hold.
    pub property: Option<&'static str>,
    /// The number of faults in the failing run, and the number left after removing those that the
    /// failure does not need.
    pub faults: (usize, usize),
    /// Replay token of the failing run, with only the faults that the failure needs.
    pub token: String,
}

/// The verdict of one randomised run of a cell.
pub(super) struct Variation {
    seed: u64,
    judgement: Judgement,
}

/// A failing variation that was rerun to its end.
struct FullRun {
    seed: u64,
    scenario: Scenario,
    played: Played,
}

/// Runs `trials.count` randomised variations of a matrix cell's scenario, and summarises the
/// verdicts.
pub fn sweep(cell: &Cell, trials: &Trials) -> Sweep {
    Sweep::of(cell, &trials.run(|seed| run_variation(cell, seed)))
}

/// Runs a matrix cell's scenario with its faults randomised by `seed`.
pub(super) fn run_variation(cell: &Cell, seed: u64) -> Variation {
    Variation { seed, judgement: judge_soon(&randomise(&cell.scenario, seed), seed) }
}

/// Picks one failing run to report as an example, and shrinks it to the faults that it needs.
fn counterexample(cell: &Cell, variations: &[Variation]) -> Option<Counterexample> {
    let FullRun { seed, scenario, played } = representative_failure(cell, variations)?;
    let shrunk = shrink(&scenario, seed, &played);
    Some(Counterexample {
        seed,
        state: played.judgement.state,
        property: played.judgement.property,
        faults: (scenario.faults.len(), shrunk.scenario.faults.len()),
        token: shrunk.run.token(&shrunk.scenario),
    })
}

/// Returns the earliest unexpected failure. If all failures are expected, returns the earliest that
/// meets all of the scenario's expectations, or else the earliest of all.
fn representative_failure(cell: &Cell, variations: &[Variation]) -> Option<FullRun> {
    let mut failures: Vec<&Variation> =
        variations.iter().filter(|variation| variation.judgement.state != State::Held).collect();
    // Sort unexpected failures first, and then by the time of the failure.
    failures.sort_by_key(|failure| (is_expected_failure(cell, failure), failure.judgement.at));

    // A variation may have stopped early, so only a full run shows whether it meets all of the
    // scenario's expectations.
    let mut earliest = None;
    for failure in failures.into_iter().take(CANDIDATES_MAX) {
        let seed = failure.seed;
        let scenario = randomise(&cell.scenario, seed);
        let run = FullRun { seed, played: play(&scenario, seed), scenario };
        if !is_expected_failure(cell, failure) || run.played.judgement.as_expected {
            return Some(run);
        }
        earliest.get_or_insert(run);
    }
    earliest
}

/// Returns whether the cell is meant to fail, and on the property on which this run failed.
fn is_expected_failure(cell: &Cell, failure: &Variation) -> bool {
    cell.demand() == ExpectedOutcome::Break
        && failure.judgement.property.is_some_and(|name| expects_failure(&cell.scenario, name))
}

impl Sweep {
    /// Summarises the verdicts of a matrix cell's randomised runs.
    pub(super) fn of(cell: &Cell, variations: &[Variation]) -> Sweep {
        let count = |state| variations.iter().filter(|run| run.judgement.state == state).count();
        let mut properties = BTreeMap::new();
        for property in variations.iter().filter_map(|run| run.judgement.property) {
            *properties.entry(property).or_insert(0) += 1;
        }
        Sweep {
            seeds: variations.len() as u64,
            held: count(State::Held) as u64,
            violated: count(State::Violated) as u64,
            stalled: count(State::Stalled) as u64,
            properties,
            representative_failure: counterexample(cell, variations),
        }
    }

    /// Returns whether the sweep had the expected outcome. A `Survive` cell must hold with every
    /// seed. A `Break` cell must fail at least once, and only on properties that its scenario
    /// expects to fail.
    pub fn is_as_demanded(&self, cell: &Cell) -> bool {
        match cell.demand() {
            ExpectedOutcome::Survive => self.held == self.seeds,
            ExpectedOutcome::Break => {
                let is_expected = |property: &&str| expects_failure(&cell.scenario, property);
                self.held < self.seeds && self.properties.keys().all(is_expected)
            }
        }
    }

    /// Returns the sweep's example of a failing run if the sweep's outcome is not what `cell`
    /// expects. Otherwise returns `None`.
    pub(super) fn unexpected_example(&self, cell: &Cell) -> Option<&Counterexample> {
        if self.is_as_demanded(cell) { None } else { self.representative_failure.as_ref() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiments::matrix::cells;

    #[test]
    fn cell_may_fail_only_on_expected_properties() {
        let found = |held, properties: &[(&'static str, u64)]| Sweep {
            seeds: 10,
            held,
            violated: 10 - held,
            stalled: 0,
            properties: properties.iter().copied().collect(),
            representative_failure: None,
        };
        let cells = cells().expect("they can be read");
        let named = |name| cells.iter().find(|cell| cell.name == name).expect("it is a cell");
        let breaks = named("raft-v1-double-vote");
        assert!(found(9, &[("election safety", 1)]).is_as_demanded(breaks));
        assert!(!found(10, &[]).is_as_demanded(breaks), "it never broke");
        let otherwise = [("election safety", 9), ("log matching", 1)];
        assert!(!found(0, &otherwise).is_as_demanded(breaks));
        let survives = named("raft-s4-power-cut");
        assert!(found(10, &[]).is_as_demanded(survives));
        assert!(!found(9, &[("durable", 1)]).is_as_demanded(survives));
    }
}
