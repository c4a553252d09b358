//! Runs a matrix cell with many seeds and summarises the results.

use std::collections::BTreeMap;

use super::randomise_scenario::randomise;
use super::shrink::shrink;
use super::verdict::{Judgement, expects_failure, judge_soon, play};
use super::{Cell, ExpectedOutcome, SEED, token};
#[doc(hidden)]
pub use crate::compat::types::experiments_matrix_seed_sweep::*;
use crate::experiments::Trials;
use crate::oracles::State;
use crate::sim::collections::Sort;

/// Maximum number of failing runs that are rerun to the end when choosing the example failure that
/// a sweep reports.
const CANDIDATES_MAX: usize = 5;

/// Aggregate results of running a matrix cell with many seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sweep {
    /// Number of seeds tried.
    pub seeds: u64,
    /// Number of runs in which every property held.
    pub held: u64,
    /// Number of runs in which a property was violated.
    pub violated: u64,
    /// Number of runs that stalled without a violation.
    pub stalled: u64,
    /// Number of failing runs, by property name.
    pub properties: BTreeMap<&'static str, u64>,
    /// A representative failing run: an unexpected failure if there is one, otherwise the earliest
    /// expected one.
    pub telling: Option<Counterexample>,
}

/// One failing run, reported as an example after a scenario was run with many seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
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

/// Runs `trials.count` randomised variations of a matrix cell's scenario, and summarises the
/// verdicts.
pub fn sweep(cell: &Cell, trials: &Trials) -> Sweep {
    Sweep::of(cell, &trials.run(|seed| run_variation(cell, seed)))
}

/// Runs a matrix cell's scenario with its faults randomised by `seed`, and returns the seed and the
/// verdict.
pub(super) fn run_variation(cell: &Cell, seed: u64) -> (u64, Judgement) {
    (seed, judge_soon(&randomise(&cell.scenario, seed), seed))
}

/// Picks one failing run to report as an example, and shrinks it to the faults that it needs.
/// Prefers the earliest unexpected failure. (If the protocol must tolerate the faults, every
/// failure is unexpected.) If all failures are expected, picks the earliest that meets all of the
/// scenario's expectations.
fn representative_failure(cell: &Cell, found: &[(u64, Judgement)]) -> Option<Counterexample> {
    let mut failures: Vec<_> =
        found.iter().filter(|(_, found)| found.state != State::Held).collect();
    let is_expected = |found: &Judgement| {
        let named = found.property.is_some_and(|name| expects_failure(&cell.scenario, name));
        cell.demand() == ExpectedOutcome::Break && named
    };
    failures.order_by_key(|(_, found)| (is_expected(found), found.at));
    let mut best = None;
    for (seed, found) in failures.into_iter().take(CANDIDATES_MAX) {
        let varied = randomise(&cell.scenario, *seed);
        let run = play(&varied, *seed);
        let is_representative = !is_expected(found) || run.judgement.as_expected;
        if is_representative || best.is_none() {
            best = Some((*seed, varied, run));
        }
        if is_representative {
            break;
        }
    }
    let (seed, varied, run) = best?;
    let (least, shortest) = shrink(&varied, seed, &run);
    Some(Counterexample {
        seed,
        state: run.judgement.state,
        property: run.judgement.property,
        faults: (varied.faults.len(), least.faults.len()),
        token: shortest.token(&least),
    })
}

impl Sweep {
    /// Summarises the verdicts of a matrix cell's randomised runs, each paired with its seed.
    pub(super) fn of(cell: &Cell, found: &[(u64, Judgement)]) -> Sweep {
        let count = |state| found.iter().filter(|(_, found)| found.state == state).count() as u64;
        let mut properties = BTreeMap::new();
        for property in found.iter().filter_map(|(_, found)| found.property) {
            *properties.entry(property).or_insert(0) += 1;
        }
        Sweep {
            seeds: found.len() as u64,
            held: count(State::Held),
            violated: count(State::Violated),
            stalled: count(State::Stalled),
            properties,
            telling: representative_failure(cell, found),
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
        self.telling.as_ref().filter(|_| !self.is_as_demanded(cell))
    }
}

/// Returns the most useful replay token for a cell: that of a failing variation if the sweep had an
/// unexpected outcome, otherwise that of the scenario as written.
pub fn best_token(cell: &Cell, sweep: Option<&Sweep>) -> String {
    let telling = sweep.and_then(|sweep| sweep.unexpected_example(cell));
    telling.map_or_else(|| token(&cell.scenario, SEED), |telling| telling.token.clone())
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
            telling: None,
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
