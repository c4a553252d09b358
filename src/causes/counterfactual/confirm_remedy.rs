//! Decides whether a configuration change fixes a failure, from reruns with several seeds.
//!
//! Any change perturbs the timing, so one rerun can look better by chance. A change is a fix only
//! if it removes at least a third of the harm, helps with four in five seeds, and does not cause a
//! more serious kind of harm.

use std::collections::BTreeSet;

use super::remedy_candidates::SafetyEffect;
use crate::causes::analysis::blame_faults::NOISE_TOLERANCE;
use crate::lab::Change;
use crate::oracles::client_harm::{Harm, HarmLog};

/// Minimum number of seeds with which a configuration change must reduce the harm to count as a
/// fix.
pub(super) const AGREEING_SEEDS_MIN: u64 = 3;

/// How well a fix works, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Grade {
    Complete,
    Partial,
    /// The fix avoided a safety violation only by changing the timing, so the violation remains
    /// possible.
    Probabilistic,
    /// The fix reduces the failure, but weakens or violates a safety guarantee.
    Unsafe,
}

/// The amount of one kind of harm without (`before`) and with (`after`) a change, summed over all
/// seeds. It counts affected requests or, for a violation, the seeds in which it occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Effect {
    pub harm: Harm,
    pub before: u64,
    pub after: u64,
}

/// A change that has been confirmed to help.
#[derive(Clone, Debug)]
pub(crate) struct Fix {
    pub change: Change,
    pub grade: Grade,
    pub safety_effect: SafetyEffect,
    pub seeds: u64,
    /// The change's effect on the failure being fixed, followed by any other clear effects.
    pub effects: Vec<Effect>,
    /// The guarantee that the change gives up.
    pub risk: Option<&'static str>,
    /// Whether this is the standard fix for a step of the failure's explanation.
    pub is_standard: bool,
}

impl Fix {
    /// Keeps the first `most` of `fixes`, except that a standard fix displaces any but the first.
    pub fn keep_best(mut fixes: Vec<Fix>, most: usize) -> Vec<Fix> {
        while fixes.len() > most {
            let other = fixes.iter().rposition(|fix| !fix.is_standard).filter(|index| *index > 0);
            fixes.remove(other.unwrap_or(fixes.len() - 1));
        }
        fixes
    }
}

/// Returns the amount of `harm` in a whole run: a number of requests, or 1 for a violation that
/// occurs. All safety violations count as one kind, because trading one for another fixes nothing.
pub(super) fn harm_amount(run: &HarmLog, harm: Harm) -> u64 {
    if harm.is_unsafe() { u64::from(run.is_unsafe()) } else { run.amount(harm, HarmLog::WHOLE_RUN) }
}

/// Returns whether `after` is at least a third lower than a nonzero `before`.
pub(super) const fn is_reduced(before: u64, after: u64) -> bool {
    before > 0 && after * 3 <= before * 2
}

/// The harm to clients in the reruns without (`before`) and with (`after`) a change, one log per
/// seed.
#[derive(Clone, Copy)]
pub(super) struct Comparison<'a> {
    pub before: &'a [HarmLog],
    pub after: &'a [HarmLog],
}

impl Comparison<'_> {
    fn harm_amounts(&self, harm: Harm) -> impl Iterator<Item = (u64, u64)> {
        self.before
            .iter()
            .zip(self.after)
            .map(move |(a, b)| (harm_amount(a, harm), harm_amount(b, harm)))
    }

    /// Counts the seeds with which more than 80% of `harm` remains despite the change.
    pub fn dissenting_seeds(&self, harm: Harm) -> u64 {
        let dissents = |(before, after): &(u64, u64)| *after > 0 && after * 5 > before * 4;
        self.harm_amounts(harm).filter(dissents).count() as u64
    }

    fn effect(&self, harm: Harm) -> Effect {
        let of = |run: &HarmLog| {
            if harm.is_per_request() { run.count(harm) } else { harm_amount(run, harm) }
        };
        let [before, after] = [self.before, self.after].map(|runs| runs.iter().map(of).sum());
        Effect { harm, before, after }
    }

    /// Returns the change's effect on `harm`, if it is large and enough seeds agree on its
    /// direction.
    fn clear_effect(&self, harm: Harm) -> Option<Effect> {
        let effect @ Effect { before, after, .. } = self.effect(harm);
        let of = |run: &HarmLog| {
            if harm.is_per_request() { run.count(harm) } else { harm_amount(run, harm) }
        };
        let moves = self.before.iter().zip(self.after).map(|(a, b)| of(b).cmp(&of(a)));
        let agreeing = moves.filter(|direction| *direction == after.cmp(&before)).count() as u64;
        let least =
            if harm.is_per_request() { NOISE_TOLERANCE * self.before.len() as u64 } else { 0 };
        let is_clear = is_reduced(before.max(after), before.min(after))
            && before.abs_diff(after) > least
            && agreeing >= AGREEING_SEEDS_MIN;
        is_clear.then_some(effect)
    }

    /// Returns `change` as a `Fix` if the reruns confirm that it reduces `harm` without increasing
    /// a more serious kind of harm.
    pub fn confirmed_fix(&self, change: &Change, class: SafetyEffect, harm: Harm) -> Option<Fix> {
        let (before, after) =
            self.harm_amounts(harm).fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
        let agreeing =
            self.harm_amounts(harm).filter(|(before, after)| after < before).count() as u64;
        // If more requests are still pending at the end of the run with the change than without it,
        // count the extra ones as harmed. The change has only postponed their failure.
        let unfinished = |runs: &[HarmLog]| runs.iter().map(|run| run.undecided(harm)).sum::<u64>();
        let postponed = unfinished(self.after).saturating_sub(unfinished(self.before));
        let after = after + if harm.is_per_request() { postponed } else { 0 };
        let is_confirmed = self.before.len() == self.after.len()
            && is_reduced(before, after)
            && (!harm.is_per_request() || before * 2 >= self.before.len() as u64 * 3)
            && agreeing >= AGREEING_SEEDS_MIN
            && self.dissenting_seeds(harm) * 4 <= agreeing;
        let is_risky = matches!(class, SafetyEffect::Risk(_));
        if !is_confirmed || class == SafetyEffect::RemovesSafetyRule || harm.is_unsafe() && is_risky
        {
            return None;
        }
        let mut effects = vec![self.effect(harm)];
        let others = [Harm::Failed, Harm::Partial, Harm::Slow].into_iter().filter(|it| *it != harm);
        effects.extend(others.filter_map(|other| self.clear_effect(other)));
        // Also report any harm that remains despite the change. A change that ends a stall may
        // leave some requests failing, and one that prevents failed requests may leave many slow.
        let is_stall = matches!(harm, Harm::Stalled(_));
        let rest = self.effect(if is_stall { Harm::Failed } else { Harm::Slow });
        let remains = rest.after * 50 > rest.before
            && (is_stall || rest.after > before.max(NOISE_TOLERANCE * 10));
        if remains && !harm.is_unsafe() && effects.iter().all(|effect| effect.harm != rest.harm) {
            effects.push(Effect { before: rest.after, ..rest });
        }
        let still_fails = remains && is_stall;
        // Reject a change that increases any harm more serious than `limit`. Normally `limit` is
        // the harm being fixed. For a change that only makes a safety violation rarer, it is
        // `Harm::Partial`, so that causing more failed requests also disqualifies the change.
        let limit =
            if harm.is_unsafe() && class == SafetyEffect::Tuning { Harm::Partial } else { harm };
        let is_worse = |effect: &Effect| effect.harm < limit && effect.after > effect.before;
        let fails_more = is_stall && rest.after * 10 > rest.before * 11 + NOISE_TOLERANCE * 100;
        if effects[0].after >= effects[0].before || effects.iter().any(is_worse) || fails_more {
            return None;
        }
        let kinds: BTreeSet<Harm> = self.after.iter().flat_map(HarmLog::kinds).collect();
        let stalls = kinds.into_iter().filter(|it| matches!(it, Harm::Stalled(_)));
        for stall in stalls.filter_map(|it| self.clear_effect(it)).filter(|it| it.after > it.before)
        {
            if harm > Harm::Failed {
                return None;
            }
            effects.push(stall);
        }
        let safety = Some(self.effect(Harm::Unsafe(""))).filter(|it| it.after > it.before);
        effects.extend(safety);
        let grade = match class {
            _ if is_risky || safety.is_some() => Grade::Unsafe,
            SafetyEffect::Tuning if harm.is_unsafe() => Grade::Probabilistic,
            _ if after * 50 <= before && !still_fails => Grade::Complete,
            _ => Grade::Partial,
        };
        let risk = if let SafetyEffect::Risk(risk) = class { Some(risk) } else { None };
        let (change, seeds) = (change.clone(), self.before.len() as u64);
        Some(Fix { change, grade, safety_effect: class, seeds, effects, risk, is_standard: false })
    }
}
