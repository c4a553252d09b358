//! Shrinking of a failing run to a minimal set of faults.

use super::verdict::{Played, play};
use crate::lab::Scenario;

/// Removes faults one at a time while the run keeps the same verdict on the same property, until no
/// single fault can be removed (a 1-minimal set: Zeller and Hildebrandt 2002). Returns the reduced
/// scenario and its run.
pub fn shrink(scenario: &Scenario, seed: u64, found: &Played) -> (Scenario, Played) {
    let verdict = |run: &Played| {
        let found = &run.judgement;
        (found.state, found.property, found.as_expected)
    };
    let (mut smallest, mut run) = (scenario.clone(), found.clone());
    // `next` is the index of the next fault to try removing. `needed` counts the consecutive faults
    // that could not be removed.
    let (mut next, mut needed) = (0, 0);
    while needed < smallest.faults.len() {
        next %= smallest.faults.len();
        let mut without = smallest.clone();
        without.faults.remove(next);
        let again = play(&without, seed);
        if verdict(&again) == verdict(found) {
            (smallest, run, needed) = (without, again, 0);
        } else {
            (next, needed) = (next + 1, needed + 1);
        }
    }
    (smallest, run)
}
