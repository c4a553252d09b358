//! Determines which faults caused a finding, using reruns that omit some of them.
//!
//! First, each candidate is omitted on its own. If the finding disappears, that fault is a
//! necessary (but-for) cause. This misses faults that are each sufficient, so the rest are reduced
//! to a set that still produces the finding and from which no fault can be removed (a 1-minimal
//! set; Zeller and Hildebrandt, 2002). The search is then repeated without that set, since there
//! may be another.
//!
//! The code is written as if rerun results were available immediately. If one is missing, it
//! returns early and is called again later. Results are cached, so no rerun is repeated.
//!
//! A rerun's result is a `Reproduction`, which is ordered `Nothing < Alike < Exactly`. So
//! `rerun_without(faults)? >= with_all_faults` means that the finding recurs without `faults` as
//! closely as in an unchanged rerun.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::FaultId;

use super::rerun::Reproduction;
use crate::causes::chain::Confirmed;
use crate::causes::trace::backward_slice::Strength;

/// Signals that the search cannot continue until a rerun without these faults has been made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unknown(pub BTreeSet<FaultId>);

/// The faults that caused a finding, and how each was confirmed.
pub type Causes = BTreeMap<FaultId, Confirmed>;

/// Maximum number of minimal sets of faults, each sufficient to cause the finding, to search for.
const SETS_MAX: usize = 3;

/// A candidate fault, and how strongly the trace links it to the finding. Lists of candidates are
/// ordered least likely first.
pub(crate) type Suspect = (FaultId, Strength);

/// Takes a set of faults to omit, and returns how closely that rerun reproduces the finding.
type RerunWithout<'a> = dyn FnMut(&BTreeSet<FaultId>) -> Result<Reproduction, Unknown> + 'a;

/// Returns the candidate faults in `suspects` that caused the finding. Returns `None` if a rerun
/// with all faults does not reproduce the finding. `rerun_without` takes a set of faults to omit,
/// and returns how closely that rerun reproduces the finding.
///
/// # Errors
/// Returns the rerun that is needed before the search can continue.
pub(crate) fn decide(
    suspects: &[Suspect],
    mut rerun_without: impl FnMut(&BTreeSet<FaultId>) -> Result<Reproduction, Unknown>,
) -> Result<Option<Causes>, Unknown> {
    let with_all_faults = rerun_without(&BTreeSet::new())?;
    if with_all_faults == Reproduction::Nothing {
        return Ok(None);
    }

    // If the finding recurs with all candidate faults omitted, none of them is a cause.
    let mut causes = Causes::new();
    let candidates: BTreeSet<FaultId> = suspects.iter().map(|(fault, _)| *fault).collect();
    if rerun_without(&candidates)? >= with_all_faults {
        return Ok(Some(causes));
    }

    for (fault, strength) in suspects {
        if rerun_without(&BTreeSet::from([*fault]))? < required_match(*strength, with_all_faults) {
            causes.insert(*fault, Confirmed::ButFor);
        }
    }
    add_minimal_sets(&mut causes, suspects, with_all_faults, &mut rerun_without)?;
    Ok(Some(causes))
}

/// Adds the minimal sets of faults that reproduce the finding to `causes`, which holds the
/// necessary faults. `with_all_faults` says how closely an unchanged rerun reproduces it.
fn add_minimal_sets(
    causes: &mut Causes,
    suspects: &[Suspect],
    with_all_faults: Reproduction,
    rerun_without: &mut RerunWithout<'_>,
) -> Result<(), Unknown> {
    // The faults of the sets found so far. Later reruns omit them, and so find a different set.
    let mut found: BTreeSet<FaultId> = BTreeSet::new();

    for _ in 0..SETS_MAX {
        let candidates = suspects.iter().map(|(fault, _)| *fault);
        let remaining: BTreeSet<FaultId> =
            candidates.filter(|fault| !causes.contains_key(fault)).collect();

        let search = SetSearch { suspects, found: &found, remaining: &remaining, with_all_faults };
        if search.is_explained(causes, rerun_without)? || !search.has_another_set(rerun_without)? {
            break;
        }

        let set = minimal_set(suspects, &remaining, &found, with_all_faults, rerun_without)?;
        if set.is_empty() {
            break;
        }
        causes.extend(set.iter().map(|fault| (*fault, Confirmed::Minimal)));
        found.extend(set);
    }
    Ok(())
}

/// The state of the search for minimal sets, before it looks for one more.
struct SetSearch<'a> {
    suspects: &'a [Suspect],
    /// The faults of the minimal sets found so far.
    found: &'a BTreeSet<FaultId>,
    /// The candidates that are neither necessary nor in one of those sets.
    remaining: &'a BTreeSet<FaultId>,
    with_all_faults: Reproduction,
}

impl SetSearch<'_> {
    /// Returns whether the search can stop early. It can if the `causes` so far explain the finding
    /// and the trace supports one of them strongly, but supports the remaining candidates only
    /// weakly.
    fn is_explained(
        &self,
        causes: &Causes,
        rerun_without: &mut RerunWithout<'_>,
    ) -> Result<bool, Unknown> {
        let is_strong = |fault: &FaultId| self.suspects.contains(&(*fault, Strength::Strong));
        if self.remaining.iter().any(is_strong) {
            return Ok(false);
        }
        // A minimal set is already known to reproduce the finding.
        if !self.found.is_empty() {
            return Ok(self.found.iter().any(is_strong));
        }
        // All causes so far are necessary faults. A rerun has to show that they are also
        // sufficient.
        if !causes.keys().any(is_strong) {
            return Ok(false);
        }
        Ok(rerun_without(self.remaining)? >= self.with_all_faults)
    }

    /// Returns whether the remaining candidates contain another minimal set. With the earlier sets
    /// omitted, the finding must recur with the remaining candidates, and not without them.
    fn has_another_set(&self, rerun_without: &mut RerunWithout<'_>) -> Result<bool, Unknown> {
        if self.remaining.is_empty() {
            return Ok(false);
        }
        let recurs_with_remaining = rerun_without(self.found)? >= self.with_all_faults;
        if !recurs_with_remaining {
            return Ok(false);
        }
        let found_and_remaining = self.found.union(self.remaining).copied().collect();
        Ok(rerun_without(&found_and_remaining)? < self.with_all_faults)
    }
}

/// Returns a minimal subset of `candidates` that reproduces the finding without the `excluded`
/// faults. It omits the candidates one at a time, and keeps each one that the finding needs.
fn minimal_set(
    suspects: &[Suspect],
    candidates: &BTreeSet<FaultId>,
    excluded: &BTreeSet<FaultId>,
    with_all_faults: Reproduction,
    rerun_without: &mut RerunWithout<'_>,
) -> Result<BTreeSet<FaultId>, Unknown> {
    let mut omitted = excluded.clone();
    let mut needed = BTreeSet::new();
    let mut current_match = with_all_faults;
    for (fault, strength) in suspects.iter().filter(|(fault, _)| candidates.contains(fault)) {
        let mut omitted_too = omitted.clone();
        omitted_too.insert(*fault);
        let rerun_match = rerun_without(&omitted_too)?;
        if rerun_match >= required_match(*strength, current_match) {
            current_match = current_match.min(rerun_match);
            omitted = omitted_too;
        } else {
            needed.insert(*fault);
        }
    }
    Ok(needed)
}

/// Returns the match needed to rule out a fault as a cause, that is, how closely a rerun without
/// the fault must reproduce the finding. A fault that the trace links strongly to the finding needs
/// `level`. A weakly linked one needs at most `Reproduction::Alike` (a similar finding).
fn required_match(strength: Strength, level: Reproduction) -> Reproduction {
    match strength {
        Strength::Strong => level,
        Strength::Weak => level.min(Reproduction::Alike),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STRONG: Strength = Strength::Strong;

    fn suspects(count: u32) -> Vec<Suspect> {
        (1..=count).map(|k| (FaultId(k), STRONG)).collect()
    }

    /// Returns which of the faults 1 to `count` are causes. `comes(is_present)` mocks a rerun with
    /// the faults for which `is_present(id)` is true, and returns whether the finding occurs.
    fn causes(count: u32, comes: impl Fn(&dyn Fn(u32) -> bool) -> bool) -> Vec<(u32, Confirmed)> {
        let ask = |gone: &BTreeSet<FaultId>| {
            let there = comes(&|k| !gone.contains(&FaultId(k)));
            Ok(if there { Reproduction::Exactly } else { Reproduction::Nothing })
        };
        let decided = decide(&suspects(count), ask).expect("every answer is known");
        let decided = decided.expect("the finding is there with all faults");
        decided.into_iter().map(|(fault, how)| (fault.0, how)).collect()
    }

    #[test]
    fn a_single_necessary_fault_is_the_cause() {
        assert_eq!(causes(3, |has| has(2)), [(2, Confirmed::ButFor)]);
    }

    #[test]
    fn two_necessary_faults_are_both_causes() {
        let both = [(1, Confirmed::ButFor), (3, Confirmed::ButFor)];
        assert_eq!(causes(3, |has| has(1) && has(3)), both);
    }

    #[test]
    fn two_independently_sufficient_faults_are_both_found() {
        let both = [(1, Confirmed::Minimal), (3, Confirmed::Minimal)];
        assert_eq!(causes(3, |has| has(1) || has(3)), both);
    }

    #[test]
    fn finds_one_necessary_and_two_interchangeable_faults() {
        let found = causes(4, |has| has(4) && (has(1) || has(2)));
        let all = [(1, Confirmed::Minimal), (2, Confirmed::Minimal), (4, Confirmed::ButFor)];
        assert_eq!(found, all);
    }

    #[test]
    fn a_finding_that_needs_no_fault_has_no_causes() {
        assert_eq!(causes(3, |_| true), []);
    }

    #[test]
    fn a_weak_candidate_is_ruled_out_if_a_similar_finding_remains() {
        let ask = |gone: &BTreeSet<FaultId>| {
            Ok(match (gone.contains(&FaultId(1)), gone.contains(&FaultId(2))) {
                (_, true) => Reproduction::Nothing,
                (true, false) => Reproduction::Alike,
                (false, false) => Reproduction::Exactly,
            })
        };
        let suspects = [(FaultId(1), Strength::Weak), (FaultId(2), Strength::Strong)];
        let decided = decide(&suspects, ask).expect("every answer is known");
        assert_eq!(decided, Some(BTreeMap::from([(FaultId(2), Confirmed::ButFor)])));
    }

    #[test]
    fn a_strong_candidate_is_preferred_to_an_interchangeable_weak_one() {
        let ask = |gone: &BTreeSet<FaultId>| {
            let left = [1, 2].iter().any(|k| !gone.contains(&FaultId(*k)));
            Ok(if left { Reproduction::Exactly } else { Reproduction::Nothing })
        };
        let suspects = [(FaultId(1), Strength::Weak), (FaultId(2), Strength::Strong)];
        let decided = decide(&suspects, ask).expect("every answer is known");
        assert_eq!(decided, Some(BTreeMap::from([(FaultId(2), Confirmed::Minimal)])));
    }

    #[test]
    fn interchangeable_weak_candidates_are_causes_if_one_is_needed() {
        let ask = |gone: &BTreeSet<FaultId>| {
            let has = |k| !gone.contains(&FaultId(k));
            let there = has(3) && (has(1) || has(2));
            Ok(if there { Reproduction::Exactly } else { Reproduction::Nothing })
        };
        let weak = [1, 2].map(|k| (FaultId(k), Strength::Weak));
        let suspects = [weak[0], weak[1], (FaultId(3), Strength::Strong)];
        let decided = decide(&suspects, ask).expect("every answer is known");
        let decided = decided.expect("it is there with all faults");
        assert_eq!(decided.get(&FaultId(3)), Some(&Confirmed::ButFor));
        assert_eq!(decided.len(), 3, "{decided:?}");
    }

    #[test]
    fn returns_early_at_the_first_missing_result() {
        let asked = decide(&suspects(2), |gone| Err(Unknown(gone.clone())));
        assert_eq!(asked, Err(Unknown(BTreeSet::new())));
    }
}
