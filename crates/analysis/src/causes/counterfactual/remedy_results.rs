//! Says which of the changes that a remedy search has tried help with one failure, and ranks them.
//!
//! A [`Remedy`] describes any change that was tried. A [`Fix`] is a change that reruns with several
//! seeds have confirmed.
//!
//! Each candidate change has been rerun with the run's own seed, and the promising ones with more
//! seeds. The *baseline* is the same reruns without a change.

use std::collections::BTreeSet;

use faultlab_lab::Change;
use faultlab_protocols::oracles::Subject;
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog, Period};
use faultlab_protocols::oracles::run_failure_impact::GIVEN_UP;

use super::broken_rule::RuleRank;
use super::confirm_remedy::{AGREEING_SEEDS_MIN, Fix, Grade, harm_amount, is_reduced};
use super::remedy_candidates::{SafetyEffect, safety_effect};
use super::remedy_search::{BASELINE, Outcome, Remedies, Remedy, count_unsafe};
use super::rerun::GRACE;
use super::{broken_rule, standard_fixes};
use crate::causes::chain::Chain;

/// Maximum number of fixes reported for one failure.
const FIXES_MAX: usize = 3;
/// An unconfirmed change makes a failure worse if it exceeds twice its size by more than this.
const WORSE_MARGIN: u64 = 4;

impl Remedies {
    /// Returns the effect of each candidate change on the failure that `chain` explains, best
    /// first. Empty if an unchanged rerun does not reproduce the failure.
    pub fn of(&self, chain: &Chain) -> Vec<Remedy> {
        let mut remedies: Vec<Remedy> =
            (0..self.candidates.len()).filter_map(|index| self.remedy(chain, index)).collect();
        let fixes = self.fixes(chain);
        // Within each outcome, put the reported fixes first. Sort the others by `failure_score`,
        // which is the weighted number of failures that remain.
        remedies.sort_by_key(|remedy| {
            let position = fixes.iter().position(|fix| fix.change == remedy.change);
            (remedy.outcome, position.unwrap_or(FIXES_MAX), remedy.failure_score)
        });
        remedies
    }

    /// Describes the effect of the candidate at `index` with the run's own seed.
    fn remedy(&self, chain: &Chain, index: usize) -> Option<Remedy> {
        let harm = Harm::of(&chain.finding)?;
        let unchanged = self.baseline().first()?;
        let before = failure_size(chain, harm, unchanged);
        if before == 0 {
            return None;
        }
        let change = self.candidates[index].change.clone()?;
        let rerun = self.candidates[index].runs.first()?;
        let after = failure_size(chain, harm, rerun);

        // List the safety properties that the change breaks, unless the run was already unsafe.
        let breaks = if unchanged.is_unsafe() { Vec::new() } else { violated_properties(rerun) };
        let grade = self.confirmed_fix(chain, index).map(|fix| fix.grade);
        let outcome =
            if breaks.is_empty() { outcome_of(grade, before, after) } else { Outcome::Worse };
        Some(Remedy {
            change,
            outcome,
            failures: (after as u32, before as u32),
            failure_score: weighted_failures(rerun),
            violated_properties: breaks,
            is_apt: grade.is_some_and(|grade| grade != Grade::Unsafe),
        })
    }

    /// Returns the best confirmed fixes for the failure that `chain` explains, best first.
    pub fn fixes(&self, chain: &Chain) -> Vec<Fix> {
        let mut fixes: Vec<Fix> = (0..self.candidates.len())
            .filter_map(|index| self.confirmed_fix(chain, index))
            .collect();
        // Put first the fixes that turn a protocol rule back on, and then those that work best. On
        // a tie, rank added redundancy (such as more nodes) last: it helps against almost any
        // failure, so a specific fix is more informative.
        fixes.sort_by_key(|fix| {
            let rule_rank = self.rule_rank(&fix.change);
            let restores_no_rule = rule_rank.is_none();
            let remaining_harm = fix.effects[0].after;
            let is_redundancy = fix.safety_effect == SafetyEffect::Redundancy;
            let total_harm: u64 = fix.effects.iter().map(|effect| effect.after).sum();
            (restores_no_rule, rule_rank, fix.grade, remaining_harm, is_redundancy, total_harm)
        });

        // If a complete fix exists, drop the changes that only make a safety violation less likely.
        if fixes.first().is_some_and(|best| best.grade == Grade::Complete) {
            fixes.retain(|fix| fix.grade != Grade::Probabilistic);
        }
        Fix::keep_best(first_per_setting(fixes), FIXES_MAX)
    }

    /// Returns the candidate change at `index` as a `Fix`, if reruns confirm that it helps with the
    /// failure that `chain` explains.
    fn confirmed_fix(&self, chain: &Chain, index: usize) -> Option<Fix> {
        let candidate = &self.candidates[index];
        let change = candidate.change.as_ref()?;
        let harm = Harm::of(&chain.finding)?;
        let before = failure_size(chain, harm, self.baseline().first()?);
        let after = failure_size(chain, harm, candidate.runs.first()?);
        if candidate.is_truncated || !is_reduced(before, after) {
            return None;
        }

        let effect = self.safety_effect_against(chain, harm, change)?;
        // A scenario may have a *script*, whose lines force one exact order of messages and
        // timeouts. A change can avoid its failure just by upsetting that order, which proves
        // nothing. Reject such a change, unless it restores a protocol rule.
        let only_shifts_script =
            harm.is_unsafe() && effect == SafetyEffect::Tuning && self.has_script();
        let restores_rule = self.rule_rank(change).is_some();
        if !restores_rule && (only_shifts_script || self.derails_script(index)) {
            return None;
        }

        let fix = self.comparison(index).confirmed_fix(change, effect, harm)?;
        Some(Fix { is_standard: standard_fixes::applies(change, chain), ..fix })
    }

    /// Classifies `change` in the light of the faults of `chain`. Returns `None` if it should not
    /// be suggested.
    fn safety_effect_against(
        &self,
        chain: &Chain,
        harm: Harm,
        change: &Change,
    ) -> Option<SafetyEffect> {
        let changed = change.apply(self.scenario())?;
        if !matches!(change, Change::Nodes(_)) {
            return Some(safety_effect(change));
        }
        let targets = chain.faults.iter().filter_map(|cause| self.targets.get(&cause.fault));
        let faulty_nodes = targets.flatten().collect::<BTreeSet<_>>().len();

        // Do not suggest adding nodes if the cluster already tolerates that many being down.
        if faulty_nodes <= usize::from(self.scenario().bound().crashed) {
            return None;
        }
        // If even the enlarged cluster tolerates fewer Byzantine nodes than the faults affected,
        // adding nodes only makes the violation rarer. It is then not a real fix.
        let byzantine_max = usize::from(changed.bound().byzantine);
        if harm.is_unsafe() && faulty_nodes > byzantine_max {
            return Some(SafetyEffect::Tuning);
        }
        Some(safety_effect(change))
    }

    fn has_script(&self) -> bool {
        self.candidates.iter().any(|candidate| candidate.idle_lines.is_some())
    }

    /// Returns whether a line of the script that acts in the baseline does nothing with a
    /// candidate.
    fn derails_script(&self, index: usize) -> bool {
        let Some(idle_before) = &self.candidates[BASELINE].idle_lines else { return false };
        let Some(idle_after) = &self.candidates[index].idle_lines else { return false };
        !idle_after.is_subset(idle_before)
    }

    /// Returns the rank of a change that turns one of the protocol's rules back on.
    fn rule_rank(&self, change: &Change) -> Option<RuleRank> {
        let Change::Switch { switch, on: true } = change else { return None };
        let rules = self.scenario().protocol.facts().rules;
        rules.contains(switch).then(|| broken_rule::rank(switch))
    }

    /// Lists the changes that restore a safety rule and avoid the violation, but cannot be
    /// confirmed because too few seeds reproduce the violation in the first place.
    pub fn unconfirmed(&self, chain: &Chain) -> Vec<&Change> {
        let is_rare_violation = Harm::of(&chain.finding).is_some_and(Harm::is_unsafe)
            && (1..AGREEING_SEEDS_MIN).contains(&count_unsafe(self.baseline()));
        if !is_rare_violation {
            return Vec::new();
        }
        self.candidates
            .iter()
            .filter(|candidate| candidate.has_other_seeds() && count_unsafe(&candidate.runs) == 0)
            .filter_map(|candidate| candidate.change.as_ref())
            .filter(|change| safety_effect(change) == SafetyEffect::Guarantee)
            .collect()
    }

    /// Describes the latent weaknesses behind the failure that `chain` explains: what the scenario
    /// lacks that would have prevented it.
    pub fn dormant(&self, chain: &Chain, remedies: &[Remedy]) -> Vec<String> {
        match Remedies::best_preventive_change(chain, remedies) {
            Some(change) => vec![change.lack(self.scenario())],
            None => Vec::new(),
        }
    }

    /// Returns the best change that prevents the failure that `chain` explains. The lack of this
    /// change is reported as a latent weakness of the system.
    pub fn best_preventive_change<'a>(chain: &Chain, remedies: &'a [Remedy]) -> Option<&'a Change> {
        if chain.faults.is_empty() {
            return None;
        }
        let best = remedies.first()?;
        (best.outcome == Outcome::Prevented && best.is_apt).then_some(&best.change)
    }
}

/// Classifies a change that breaks no safety property. `grade` is `None` unless the change is a
/// confirmed fix. `before` and `after` are the sizes of the failure without and with it.
const fn outcome_of(grade: Option<Grade>, before: u64, after: u64) -> Outcome {
    match grade {
        Some(Grade::Complete) => Outcome::Prevented,
        Some(_) => Outcome::Less,
        None if after > before * 2 + WORSE_MARGIN => Outcome::Worse,
        None => Outcome::Same,
    }
}

/// Returns how much of the failure that `chain` explains occurs in `run`, for example as a number
/// of failed requests. `run` must be a rerun with the original seed.
fn failure_size(chain: &Chain, harm: Harm, run: &HarmLog) -> u64 {
    // If the failure consists of individual requests, count only those around its time. Otherwise
    // count the whole run.
    if harm.is_per_request()
        && let Some(first) = chain.failures.first()
        && let Some(last) = chain.failures.last()
        && first.subject != Subject::World
    {
        let period = Period { start: first.at.saturating_sub(GRACE), end: last.at + GRACE };
        return run.amount(harm, period);
    }
    harm_amount(run, harm)
}

/// Lists the safety properties that `run` violates.
fn violated_properties(run: &HarmLog) -> Vec<&'static str> {
    let mut properties = Vec::new();
    for harm in run.kinds() {
        if let Harm::Unsafe(property) = harm {
            properties.push(property);
        }
    }
    properties
}

/// Counts the failures of `run`, with a weight of 1 for a slow response and `GIVEN_UP` for others.
fn weighted_failures(run: &HarmLog) -> u32 {
    let serious_kinds = run.kinds().into_iter().filter(|harm| *harm != Harm::Slow);
    let serious: u64 = serious_kinds.map(|harm| run.count(harm)).sum();
    (serious * u64::from(GIVEN_UP) + run.count(Harm::Slow)) as u32
}

/// Keeps only the first fix for each setting, even if other fixes use a different value or apply
/// the setting to a different service.
fn first_per_setting(fixes: Vec<Fix>) -> Vec<Fix> {
    let mut seen = BTreeSet::new();
    let mut distinct = Vec::new();
    for fix in fixes {
        let setting = fix.change.setting_name().rsplit('.').next().map(str::to_owned);
        if seen.insert(setting) {
            distinct.push(fix);
        }
    }
    distinct
}
