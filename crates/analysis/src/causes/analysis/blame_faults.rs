//! Decides which faults caused a failure, by comparing the client-visible harm (such as the number
//! of failed requests) in reruns that omit some of the faults.
//!
//! Runs are chaotic, so without a harmless fault other requests may fail at other times. A fault is
//! therefore a cause only if the same kind of harm shrinks or disappears without it.
//!
//! `find_causes` first measures the harm with all faults and with none, which sets the scale. It
//! then tests the suspects with `necessary_faults::decide`, and rechecks those that seem necessary.
//! It runs no simulation itself: a function that needs a rerun that has not been made returns it as
//! `Err`, and the caller makes that rerun and calls `find_causes` again.

use std::collections::BTreeSet;

use faultlab_sim::{FaultId, Span};

use crate::causes::chain::Confirmed;
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::causes::counterfactual::necessary_faults::{self, Causes, Suspect, Unknown};
use crate::causes::counterfactual::rerun::Reproduction;
use crate::causes::trace::backward_slice::Strength;

/// How much earlier or later a violation can come in a rerun, and still be the same one.
pub(crate) const SHIFT_MAX: Span = Span::secs(1);
/// Two runs whose numbers of failed requests differ by at most this much are treated as equal.
pub(crate) const NOISE_TOLERANCE: u64 = 2;
/// A failure counts as persisting in a rerun if at least this percentage of its harm (such as
/// failed requests) remains.
const PERSISTS_PERCENT: u64 = 70;
/// A failure counts as gone in a rerun if at most this percentage of its harm (such as failed
/// requests) remains.
const GONE_PERCENT: u64 = 25;
/// A rerun with this many times the harm has a different failure.
const OTHER_FAILURE_FACTOR: u64 = 3;
/// Maximum number of faults that are tested one by one.
pub(super) const SUSPECTS_MAX: usize = 10;
/// Number of reruns with different random seeds used to check that a fault is really a necessary
/// cause.
const RESEEDED_RERUNS: u64 = 3;

/// Returns whether so few requests failed (at most a tenth of the slow ones) that they are just the
/// worst of the slow ones. On another node, the same fault may then fail none by chance.
pub(crate) const fn is_tail(failed: u64, slow: u64) -> bool {
    failed * 10 <= slow
}

/// A rerun that omits some faults, to measure how much of the failure remains without them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Omission {
    /// The rerun omits these faults and keeps the original seed.
    Faults(BTreeSet<FaultId>),
    /// The rerun omits this fault, and lets the other faults resolve targets such as "the leader"
    /// again instead of reusing their original nodes.
    Retargeted(FaultId),
    /// The rerun omits this fault, and switches to the given seed at the time when the fault would
    /// have begun.
    Reseeded(FaultId, u64),
    /// The rerun omits this fault, and moves others to the node that leads in its absence.
    Swapped(FaultId, LeaderSwap),
}

/// Returns the amount of harm in a rerun, or `None` if that rerun has not been made yet.
type MeasureHarm<'a> = &'a dyn Fn(&Omission) -> Option<u64>;

/// Returns the faults that caused a failure, or `None` if reruns cannot tell.
///
/// `proposed` holds the faults that the trace points to, most likely first. `all` holds every fault
/// that began early enough to be a cause. `retargeted` lists the reruns without a fault in which
/// the others hit the same roles instead of the same nodes.
///
/// # Errors
/// Returns the rerun that is needed next.
pub(crate) fn find_causes(
    proposed: &[FaultId],
    all: &BTreeSet<FaultId>,
    measure: MeasureHarm<'_>,
    retargeted: &dyn Fn(FaultId) -> Vec<Omission>,
) -> Result<Option<Causes>, Omission> {
    let with_all_faults = harm_in(Omission::Faults(BTreeSet::new()), measure)?;
    // The unchanged rerun does not reproduce the failure, so there is nothing to compare.
    if with_all_faults == 0 {
        return Ok(None);
    }
    let without_faults = harm_in(Omission::Faults(all.clone()), measure)?;
    // Far more harm without the faults is another failure, which says nothing about this one.
    if without_faults > (with_all_faults + NOISE_TOLERANCE) * OTHER_FAILURE_FACTOR {
        return Ok(None);
    }

    // No fault is a cause if the failure also occurs without faults, and they add no more than
    // noise or a fifth of the harm.
    let added_harm = with_all_faults.saturating_sub(without_faults);
    if without_faults > 0 && added_harm <= NOISE_TOLERANCE.max(with_all_faults / 5) {
        return Ok(Some(Causes::new()));
    }

    let scale = HarmScale { measure, with_all_faults, without_faults };
    let suspects = choose_suspects(proposed, all, &scale)?;
    let causes = necessary_faults::decide(&suspects, |omitted| scale.match_without(omitted))
        .map_err(|Unknown(omitted)| Omission::Faults(omitted))?;
    match causes {
        Some(causes) if !causes.is_empty() => {
            recheck_necessary(causes, &scale, retargeted).map(Some)
        }
        _ => Ok(None),
    }
}

/// Lists the faults to test one by one, least likely first.
fn choose_suspects(
    proposed: &[FaultId],
    all: &BTreeSet<FaultId>,
    scale: &HarmScale<'_>,
) -> Result<Vec<Suspect>, Omission> {
    // `proposed` (the faults that the trace points to) usually includes every cause. Confirm that
    // with two reruns, one without those faults and one with only them. The other faults then need
    // no individual tests.
    let proposed_set: BTreeSet<FaultId> = proposed.iter().copied().collect();
    let others: BTreeSet<FaultId> = all.difference(&proposed_set).copied().collect();
    let includes_every_cause = !scale.persists_in(Omission::Faults(proposed_set))?
        && scale.persists_in(Omission::Faults(others.clone()))?;

    let mut faults = proposed.to_vec();
    if !includes_every_cause {
        faults.extend(others.iter().rev());
    }
    faults.truncate(SUSPECTS_MAX);
    Ok(faults.into_iter().rev().map(|fault| (fault, Strength::Strong)).collect())
}

/// Tests the causes that seem necessary again. Removes those that only seem so by coincidence, and
/// downgrades those without which much of the harm remains.
fn recheck_necessary(
    mut causes: Causes,
    scale: &HarmScale<'_>,
    retargeted: &dyn Fn(FaultId) -> Vec<Omission>,
) -> Result<Causes, Omission> {
    for (fault, confirmed) in causes.clone() {
        if confirmed != Confirmed::ButFor {
            continue;
        }
        // A coincidence involves another fault, so a sole cause is not tested for one.
        if causes.len() > 1 && is_coincidence(fault, scale, retargeted(fault))? {
            causes.remove(&fault);
        } else if !scale.is_gone_without(fault)? {
            causes.insert(fault, Confirmed::Minimal);
        }
    }
    Ok(causes)
}

/// A fault may seem necessary only because it changed when or where another fault hit. This omits
/// it in more reruns, with other seeds or with targets such as "the leader" resolved again, and
/// returns whether the failure persists in any of them.
fn is_coincidence(
    fault: FaultId,
    scale: &HarmScale<'_>,
    retargeted: Vec<Omission>,
) -> Result<bool, Omission> {
    let reseeded = (1..=RESEEDED_RERUNS).map(|seed| Omission::Reseeded(fault, seed));
    for rerun in retargeted.into_iter().chain(reseeded) {
        let persists = match rerun {
            // The harm of a violation is only 0 or 1, so one rerun says little about how likely it
            // is. Require it to recur with every seed.
            Omission::Swapped(_, swap) if scale.with_all_faults == 1 => {
                scale.persists_with_every_seed(fault, &swap)?
            }
            _ => scale.persists_in(rerun)?,
        };
        if persists {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the amount of harm in `rerun`, or `Err(rerun)` if it has not been made yet.
fn harm_in(rerun: Omission, measure: MeasureHarm<'_>) -> Result<u64, Omission> {
    measure(&rerun).ok_or(rerun)
}

/// Compares the harm in a rerun with two reference values: the amounts with all faults and with
/// none.
struct HarmScale<'a> {
    measure: MeasureHarm<'a>,
    with_all_faults: u64,
    without_faults: u64,
}

impl HarmScale<'_> {
    /// Returns whether most of the harm that the faults add remains in `rerun`.
    fn persists_in(&self, rerun: Omission) -> Result<bool, Omission> {
        let remaining = harm_in(rerun, self.measure)?.saturating_sub(self.without_faults);
        let added = self.with_all_faults - self.without_faults;
        Ok(remaining > 0 && (remaining + NOISE_TOLERANCE) * 100 >= added * PERSISTS_PERCENT)
    }

    fn persists_with_every_seed(
        &self,
        omitted: FaultId,
        swap: &LeaderSwap,
    ) -> Result<bool, Omission> {
        for seeded_swap in swap.with_each_seed() {
            if !self.persists_in(Omission::Swapped(omitted, seeded_swap))? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether omitting only `fault` leaves at most `GONE_PERCENT` of the harm.
    fn is_gone_without(&self, fault: FaultId) -> Result<bool, Omission> {
        let remaining = harm_in(Omission::Faults([fault].into()), self.measure)?;
        Ok(remaining * 100 <= self.with_all_faults * GONE_PERCENT)
    }

    /// Says whether the failure persists without the `omitted` faults, in the terms of
    /// `necessary_faults::decide`.
    fn match_without(&self, omitted: &BTreeSet<FaultId>) -> Result<Reproduction, Unknown> {
        match self.persists_in(Omission::Faults(omitted.clone())) {
            Ok(true) => Ok(Reproduction::Exactly),
            Ok(false) => Ok(Reproduction::Nothing),
            Err(_) => Err(Unknown(omitted.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs `causes` on two faults, F1 and F2. `harm` models a rerun: it takes whether F1 is
    /// present, whether F2 is present and whether the seed or targets vary, and returns the amount
    /// of harm.
    fn blamed(harm: impl Fn(bool, bool, bool) -> u64) -> Vec<(u32, Confirmed)> {
        let both = [FaultId(1), FaultId(2)];
        let size = |omission: &Omission| {
            Some(match omission {
                Omission::Faults(omitted) => {
                    harm(!omitted.contains(&both[0]), !omitted.contains(&both[1]), false)
                }
                Omission::Retargeted(omitted)
                | Omission::Reseeded(omitted, _)
                | Omission::Swapped(omitted, _) => {
                    harm(*omitted != both[0], *omitted != both[1], true)
                }
            })
        };
        let found = find_causes(&both, &both.into(), &size, &|it| vec![Omission::Retargeted(it)])
            .expect("every size is known");
        found.expect("the harm recurs").into_iter().map(|(fault, how)| (fault.0, how)).collect()
    }

    #[test]
    fn a_fault_that_barely_changes_the_harm_is_not_a_cause() {
        let harm = |one, two, _| u64::from(two) * if one { 100 } else { 85 };
        assert_eq!(blamed(harm), [(2, Confirmed::ButFor)]);
    }

    #[test]
    fn a_fault_that_matters_only_with_one_seed_is_not_a_cause() {
        let harm = |one, two, varied| u64::from(two && (one || varied));
        assert_eq!(blamed(harm), [(2, Confirmed::ButFor)]);
    }

    #[test]
    fn faults_that_each_do_half_of_the_harm_are_not_called_necessary() {
        let harm = |one, two, _| 50 * (u64::from(one) + u64::from(two));
        assert_eq!(blamed(harm), [(1, Confirmed::Minimal), (2, Confirmed::Minimal)]);
    }

    #[test]
    fn a_far_larger_failure_without_faults_does_not_clear_them() {
        let size = |omission: &Omission| {
            Some(if *omission == Omission::Faults(BTreeSet::new()) { 10 } else { 500 })
        };
        let faults = [FaultId(1)];
        assert_eq!(find_causes(&faults, &faults.into(), &size, &|_| Vec::new()), Ok(None));
    }

    #[test]
    fn harm_that_occurs_without_faults_is_discounted() {
        assert_eq!(blamed(|_, _, _| 40), []);
        assert_eq!(blamed(|one, _, _| 100 + 60 * u64::from(one)), [(1, Confirmed::Minimal)]);
    }
}
