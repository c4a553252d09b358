//! Decides whether a configuration change fixes a failure, from reruns with several seeds.
//!
//! Any change perturbs the timing, so one rerun can look better by chance. A change is a fix only
//! if it removes at least a third of the harm, helps with four in five seeds, and does not cause a
//! more serious kind of harm.

use std::collections::BTreeSet;
use std::iter::zip;

use faultlab_lab::Change;
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog};

use super::remedy_candidates::SafetyEffect;
use crate::causes::analysis::blame_faults::NOISE_TOLERANCE;

/// Minimum number of seeds with which a configuration change must reduce the harm to count as a
/// fix.
pub(super) const AGREEING_SEEDS_MIN: u64 = 3;
/// Harm counts as gone if at most the original amount divided by this remains (2%).
const NEGLIGIBLE_DIVISOR: u64 = 50;
/// Stands for all safety violations, which `harm_amount` counts as one kind.
const ANY_SAFETY_VIOLATION: Harm = Harm::Unsafe("");

/// How well a fix works, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grade {
    Complete,
    Partial,
    /// The fix avoided a safety violation only by changing the timing, so the violation remains
    /// possible.
    Probabilistic,
    /// The fix reduces the failure, but weakens or violates a safety guarantee.
    Unsafe,
}

/// The amount of one kind of harm without (`before`) and with (`after`) a change, normally summed
/// over all seeds. It counts affected requests or, for a violation, the seeds in which it occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effect {
    pub(crate) harm: Harm,
    pub(crate) before: u64,
    pub(crate) after: u64,
}

impl Effect {
    const fn is_increase(&self) -> bool {
        self.after > self.before
    }
}

/// A change that has been confirmed to help.
#[derive(Clone, Debug)]
pub struct Fix {
    pub change: Change,
    pub grade: Grade,
    pub(crate) safety_effect: SafetyEffect,
    pub(crate) seeds: u64,
    /// The change's effect on the failure being fixed, followed by any other clear effects.
    pub(crate) effects: Vec<Effect>,
    /// The guarantee that the change gives up.
    pub(crate) risk: Option<&'static str>,
    /// Whether this is the standard fix for a step of the failure's explanation.
    pub is_standard: bool,
}

impl Fix {
    /// Shortens `fixes` to `count_max`. Removes the last ones that are not standard fixes before
    /// any others, but always keeps the first.
    pub fn keep_best(mut fixes: Vec<Fix>, count_max: usize) -> Vec<Fix> {
        while fixes.len() > count_max {
            let removed = match fixes.iter().rposition(|fix| !fix.is_standard) {
                Some(index) if index > 0 => index,
                _ => fixes.len() - 1,
            };
            fixes.remove(removed);
        }
        fixes
    }
}

/// Returns the amount of `harm` in a whole run: a number of requests, or 1 for a violation that
/// occurs. All safety violations count as one kind, because trading one for another fixes nothing.
pub(super) fn harm_amount(run: &HarmLog, harm: Harm) -> u64 {
    if harm.is_unsafe() { u64::from(run.is_unsafe()) } else { run.amount(harm, HarmLog::WHOLE_RUN) }
}

/// Like `harm_amount`, but a request counts under one kind of harm only. A failed request, for
/// example, is not also slow.
fn exact_harm_amount(run: &HarmLog, harm: Harm) -> u64 {
    if harm.is_per_request() { run.count(harm) } else { harm_amount(run, harm) }
}

/// Returns whether `one` is more serious than `other`. From most to least serious, the kinds are:
/// safety violation, failed request, stall, partial response, slow response.
fn is_more_serious(one: Harm, other: Harm) -> bool {
    one < other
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
    /// Returns `change` as a `Fix` if the reruns confirm that it reduces `harm` without increasing
    /// a more serious kind of harm.
    pub(crate) fn confirmed_fix(
        &self,
        change: &Change,
        safety_effect: SafetyEffect,
        harm: Harm,
    ) -> Option<Fix> {
        // Never suggest removing a safety rule, or giving up a guarantee to fix a violation.
        let risk = match safety_effect {
            SafetyEffect::RemovesSafetyRule => return None,
            SafetyEffect::Risk(_) if harm.is_unsafe() => return None,
            SafetyEffect::Risk(risk) => Some(risk),
            _ => None,
        };
        let reduction = self.confirmed_reduction(harm)?;
        let residual = self.residual_harm(reduction);
        // A tuning change, such as another timeout, leaves a safety violation possible.
        let only_makes_rarer = harm.is_unsafe() && safety_effect == SafetyEffect::Tuning;

        let mut effects = self.main_effects(harm, residual)?;
        if self.trades_for_other_harm(harm, &effects, only_makes_rarer) {
            return None;
        }

        // New stalls are acceptable only in the fix for a safety violation or for failed requests.
        let stalls = self.increased_stalls();
        let fixes_minor_harm = is_more_serious(Harm::Failed, harm);
        if fixes_minor_harm && !stalls.is_empty() {
            return None;
        }
        effects.extend(stalls);
        let violations = self.effect(ANY_SAFETY_VIOLATION);
        if violations.is_increase() {
            effects.push(violations);
        }

        // Grade the fix. One that ends a stall is not complete while requests still fail.
        let still_fails = matches!(harm, Harm::Stalled(_)) && residual.is_some();
        let grade = if risk.is_some() || violations.is_increase() {
            Grade::Unsafe
        } else if only_makes_rarer {
            Grade::Probabilistic
        } else if reduction.after * NEGLIGIBLE_DIVISOR <= reduction.before && !still_fails {
            Grade::Complete
        } else {
            Grade::Partial
        };
        let change = change.clone();
        let seeds = self.seed_count();
        Some(Fix { change, grade, safety_effect, seeds, effects, risk, is_standard: false })
    }

    /// Returns whether a change that reduces `harm` pays too much for it in other `effects`.
    fn trades_for_other_harm(
        &self,
        harm: Harm,
        effects: &[Effect],
        only_makes_rarer: bool,
    ) -> bool {
        // Normally a change may increase only the kinds of harm that are no more serious than the
        // one that it fixes. One that only makes a violation rarer is not worth failed requests.
        let worst_allowed = if only_makes_rarer { Harm::Partial } else { harm };
        let mut increases = effects.iter().filter(|effect| effect.is_increase());
        if increases.any(|effect| is_more_serious(effect.harm, worst_allowed)) {
            return true;
        }
        // A change that ends a stall does not count as a fix if requests fail instead.
        matches!(harm, Harm::Stalled(_)) && self.has_more_failed_requests()
    }

    /// Returns the total amounts of `harm`, if the change reduces it enough and with enough seeds.
    fn confirmed_reduction(&self, harm: Harm) -> Option<Effect> {
        if self.before.len() != self.after.len() {
            return None;
        }
        let before: u64 = self.effect_by_seed(harm).map(|seed| seed.before).sum();
        let mut after: u64 = self.effect_by_seed(harm).map(|seed| seed.after).sum();
        if harm.is_per_request() {
            // Require a mean of at least 1.5 harmed requests per seed.
            if before * 2 < self.seed_count() * 3 {
                return None;
            }
            // If more requests are still pending at the end of the run with the change than without
            // it, count the extra ones as harmed. The change has only postponed their failure.
            let pending =
                |runs: &[HarmLog]| runs.iter().map(|run| run.undecided(harm)).sum::<u64>();
            after += pending(self.after).saturating_sub(pending(self.before));
        }

        // Require four seeds that improve for each one that hardly does.
        let agreeing =
            self.effect_by_seed(harm).filter(|seed| seed.after < seed.before).count() as u64;
        let is_confirmed = is_reduced(before, after)
            && agreeing >= AGREEING_SEEDS_MIN
            && self.dissenting_seeds(harm) * 4 <= agreeing;
        is_confirmed.then_some(Effect { harm, before, after })
    }

    /// Returns the lesser harm that remains despite the change, with the same amount before and
    /// after. A change that ends a stall may leave some requests failing, and one that prevents
    /// failed requests may leave many slow.
    fn residual_harm(&self, reduction: Effect) -> Option<Effect> {
        if reduction.harm.is_unsafe() {
            return None;
        }
        let is_stall = matches!(reduction.harm, Harm::Stalled(_));
        let lesser = self.effect(if is_stall { Harm::Failed } else { Harm::Slow });
        let remains = lesser.after * NEGLIGIBLE_DIVISOR > lesser.before;
        // Failed requests after a stall always matter. Slow ones matter only if they are well above
        // noise, and outnumber the requests that were harmed without the change.
        let is_notable = is_stall || lesser.after > reduction.before.max(NOISE_TOLERANCE * 10);
        (remains && is_notable).then_some(Effect { before: lesser.after, ..lesser })
    }

    /// Lists the effect on `harm`, the clear effects on other harm to requests, and the `residual`
    /// harm if it is of another kind than those. Returns `None` if `harm` does not decrease.
    fn main_effects(&self, harm: Harm, residual: Option<Effect>) -> Option<Vec<Effect>> {
        let main = self.effect(harm);
        if main.after >= main.before {
            return None;
        }
        let mut effects = vec![main];
        for other in [Harm::Failed, Harm::Partial, Harm::Slow] {
            if other != harm {
                effects.extend(self.clear_effect(other));
            }
        }
        if let Some(residual) = residual
            && effects.iter().all(|effect| effect.harm != residual.harm)
        {
            effects.push(residual);
        }
        Some(effects)
    }

    /// Returns whether the change adds over 10% to the failed requests, plus a margin for noise.
    fn has_more_failed_requests(&self) -> bool {
        let failed = self.effect(Harm::Failed);
        failed.after * 10 > failed.before * 11 + NOISE_TOLERANCE * 100
    }

    /// Lists the kinds of stall that clearly occur with more seeds after the change.
    fn increased_stalls(&self) -> Vec<Effect> {
        let harms: BTreeSet<Harm> = self.after.iter().flat_map(HarmLog::kinds).collect();
        harms
            .into_iter()
            .filter(|harm| matches!(harm, Harm::Stalled(_)))
            .filter_map(|stall| self.clear_effect(stall))
            .filter(Effect::is_increase)
            .collect()
    }

    /// Returns the change's effect on `harm`, if it is large and enough seeds agree on its
    /// direction.
    fn clear_effect(&self, harm: Harm) -> Option<Effect> {
        let effect = self.effect(harm);
        let Effect { before, after, .. } = effect;
        let direction = after.cmp(&before);
        let agreeing = zip(self.before, self.after)
            .filter(|(unchanged, changed)| {
                exact_harm_amount(changed, harm).cmp(&exact_harm_amount(unchanged, harm))
                    == direction
            })
            .count() as u64;

        let noise = if harm.is_per_request() { NOISE_TOLERANCE * self.seed_count() } else { 0 };
        let is_large =
            is_reduced(before.max(after), before.min(after)) && before.abs_diff(after) > noise;
        (is_large && agreeing >= AGREEING_SEEDS_MIN).then_some(effect)
    }

    /// Counts the seeds with which more than 80% of `harm` remains despite the change.
    pub(crate) fn dissenting_seeds(&self, harm: Harm) -> u64 {
        self.effect_by_seed(harm).filter(|seed| seed.after * 5 > seed.before * 4).count() as u64
    }

    /// Sums the `exact_harm_amount` over all seeds. These are the amounts that the user is shown.
    fn effect(&self, harm: Harm) -> Effect {
        let total = |runs: &[HarmLog]| runs.iter().map(|run| exact_harm_amount(run, harm)).sum();
        Effect { harm, before: total(self.before), after: total(self.after) }
    }

    /// Lists the `harm_amount` with each seed. These amounts decide whether a change helps. A
    /// failed request also counts as slow here, so making slow requests fail gains nothing.
    fn effect_by_seed(&self, harm: Harm) -> impl Iterator<Item = Effect> {
        zip(self.before, self.after).map(move |(unchanged, changed)| Effect {
            harm,
            before: harm_amount(unchanged, harm),
            after: harm_amount(changed, harm),
        })
    }

    const fn seed_count(&self) -> u64 {
        self.before.len() as u64
    }
}
