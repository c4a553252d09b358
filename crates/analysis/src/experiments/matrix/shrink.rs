//! Shrinking of a failing run to a minimal set of faults.

use faultlab_lab::Scenario;

use super::verdict::{Judgement, Played, play};

/// A scenario with only the faults that its failure needs, and its run.
pub(super) struct Shrunk {
    pub scenario: Scenario,
    pub run: Played,
}

/// Removes faults one at a time while the run keeps the same verdict on the same property, until no
/// single fault can be removed (a 1-minimal set: Zeller and Hildebrandt 2002).
pub(super) fn shrink(scenario: &Scenario, seed: u64, original: &Played) -> Shrunk {
    let mut smallest = Shrunk { scenario: scenario.clone(), run: original.clone() };
    // The index of the next fault to try removing. It wraps around.
    let mut next = 0;
    // The number of consecutive faults that could not be removed.
    let mut needed = 0;
    while needed < smallest.scenario.faults.len() {
        next %= smallest.scenario.faults.len();
        let mut candidate = smallest.scenario.clone();
        candidate.faults.remove(next);

        let run = play(&candidate, seed);
        if is_same_failure(&run.judgement, &original.judgement) {
            smallest = Shrunk { scenario: candidate, run };
            needed = 0;
        } else {
            next += 1;
            needed += 1;
        }
    }
    smallest
}

/// Compares two verdicts, ignoring when the property failed.
fn is_same_failure(a: &Judgement, b: &Judgement) -> bool {
    a.state == b.state && a.property == b.property && a.as_expected == b.as_expected
}
