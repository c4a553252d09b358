//! Decides which faults caused a failure, by comparing the client-visible harm (such as the number
//! of failed requests) in reruns that omit some of the faults.
//!
//! Runs are chaotic, so without a harmless fault other requests may fail at other times. A fault is
//! therefore a cause only if the same kind of harm shrinks or disappears without it.

use std::collections::BTreeSet;

use crate::causes::chain::Confirmed;
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::causes::counterfactual::necessary_faults::{self, Causes, Suspect, Unknown};
use crate::causes::counterfactual::rerun::Shows;
use crate::causes::trace::backward_slice::Strength;
use crate::sim::{FaultId, Span};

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

/// Returns whether so few requests failed that they are just the worst of the slow ones. On another
/// node, the same fault may then fail none by chance.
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

/// Reference values for judging a rerun: the amount of harm (such as failed requests) with all
/// faults and with none.
#[derive(Clone, Copy, Debug)]
struct HarmScale {
    with_all_faults: u64,
    without_faults: u64,
}

impl HarmScale {
    fn persists(self, size: u64) -> bool {
        let (left, of) =
            (size.saturating_sub(self.without_faults), self.with_all_faults - self.without_faults);
        left > 0 && (left + NOISE_TOLERANCE) * 100 >= of * PERSISTS_PERCENT
    }

    fn persists_in(
        self,
        rerun: Omission,
        ask: &dyn Fn(Omission) -> Result<u64, Omission>,
    ) -> Result<bool, Omission> {
        match rerun {
            // A violation counts as 1, so a single rerun says little about how likely it is.
            Omission::Swapped(fault, swap) if self.with_all_faults == 1 => {
                swap.repeated().try_fold(true, |all, it| {
                    Ok(all && self.persists(ask(Omission::Swapped(fault, it))?))
                })
            }
            _ => Ok(self.persists(ask(rerun)?)),
        }
    }

    fn is_gone(self, size: u64) -> bool {
        size * 100 <= self.with_all_faults * GONE_PERCENT
    }
}

/// Returns the faults that caused a failure, or `None` if reruns cannot tell.
///
/// `proposed` holds the faults that the trace points to, most likely first. `all` holds every fault
/// that began early enough to be a cause. `size` returns the amount of harm in a rerun, or `None`
/// if that rerun has not been made yet. `retargeted` lists the reruns without a fault in which the
/// others hit the same roles instead of the same nodes.
///
/// # Errors
/// Returns the rerun that is needed next.
pub(crate) fn find_causes(
    proposed: &[FaultId],
    all: &BTreeSet<FaultId>,
    size: &dyn Fn(&Omission) -> Option<u64>,
    retargeted: &dyn Fn(FaultId) -> Vec<Omission>,
) -> Result<Option<Causes>, Omission> {
    let ask = |omission: Omission| size(&omission).ok_or(omission);
    let without = |faults: &BTreeSet<FaultId>| ask(Omission::Faults(faults.clone()));
    let with_all_faults = without(&BTreeSet::new())?;
    if with_all_faults == 0 {
        return Ok(None);
    }
    let without_faults = without(all)?;
    // Far more harm without the faults is another failure, which says nothing about this one.
    if without_faults > (with_all_faults + NOISE_TOLERANCE) * OTHER_FAILURE_FACTOR {
        return Ok(None);
    }
    if without_faults > 0
        && with_all_faults.saturating_sub(without_faults)
            <= NOISE_TOLERANCE.max(with_all_faults / 5)
    {
        return Ok(Some(Causes::new()));
    }
    let scale = HarmScale { with_all_faults, without_faults };
    // `proposed` (the faults that the trace points to) usually includes every cause. Confirm that
    // with two reruns, one without those faults and one with only them. The other faults then need
    // no individual tests.
    let named: BTreeSet<FaultId> = proposed.iter().copied().collect();
    let others: BTreeSet<FaultId> = all.difference(&named).copied().collect();
    let suffice = !scale.persists(without(&named)?) && scale.persists(without(&others)?);
    let wider = others.iter().rev().filter(|_| !suffice);
    let suspects = proposed.iter().chain(wider).take(SUSPECTS_MAX);
    let mut suspects: Vec<Suspect> = suspects.map(|fault| (*fault, Strength::Strong)).collect();
    suspects.reverse();
    let shows = |faults: &BTreeSet<FaultId>| match without(faults) {
        Ok(size) if scale.persists(size) => Ok(Shows::Exactly),
        Ok(_) => Ok(Shows::Nothing),
        Err(_) => Err(Unknown(faults.clone())),
    };
    let found = necessary_faults::decide(&suspects, shows).map_err(|it| Omission::Faults(it.0))?;
    let Some(mut causes) = found.filter(|causes| !causes.is_empty()) else { return Ok(None) };
    for (fault, confirmed) in causes.clone() {
        if confirmed != Confirmed::ButFor {
            continue;
        }
        // A fault may seem necessary only because it changed when or where another fault hit. Omit
        // it in more reruns, with other seeds or with targets such as "the leader" resolved again.
        // If the failure persists in any of them, it is not a cause.
        let reseeded = (1..=RESEEDED_RERUNS).map(|seed| Omission::Reseeded(fault, seed));
        let variations = retargeted(fault).into_iter().chain(reseeded);
        let mut is_replaceable = false;
        for variation in variations.take_while(|_| causes.len() > 1) {
            is_replaceable = is_replaceable || scale.persists_in(variation, &ask)?;
        }
        if is_replaceable {
            causes.remove(&fault);
        } else if !scale.is_gone(without(&BTreeSet::from([fault]))?) {
            causes.insert(fault, Confirmed::Minimal);
        }
    }
    Ok(Some(causes))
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
