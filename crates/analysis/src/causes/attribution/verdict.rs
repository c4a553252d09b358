//! Decides what each fault is to blame for, from the reruns without it.
//!
//! A fault caused an effect, such as failed requests, if the effect drops in the rerun without the
//! fault. With several faults, that can be a coincidence: without F1, another node may lead, so
//! that F2 crashes a mere follower. A drop is therefore *sure* only if it also holds:
//!
//! 1. a little later in the run,
//! 2. when the other faults are moved to the rerun's leader, and
//! 3. with other seeds.
//!
//! The start and end of each fault divide the run into periods. Each period is tested separately,
//! and so is the whole run.

use std::collections::BTreeMap;
use std::iter::zip;

use faultlab_lab::assessment::Bar;
use faultlab_sim::{FaultId, Instant, TimedInput};

use super::comparison::{Amounts, Ledgers, compare};
use super::ledger::{Ledger, RequestHarm};
use super::question::{Effect, Question};
use super::rerun::{Rerun, Variation};
use super::{Blame, Blames, Share};
use crate::causes::analysis::blame_faults::{NOISE_TOLERANCE, is_tail};
use crate::causes::counterfactual::leader_swap::LeaderSwap;

/// With several faults, a drop must also show in reruns with this many other seeds. A harmless
/// fault can change the harm of another one merely by shifting its timing.
const OTHER_SEEDS: u64 = 2;

/// Answers a question from the reruns so far. A method that needs a rerun that has not been made
/// returns it as `Err`.
pub(super) struct Evaluator<'a> {
    pub question: &'a Question,
    /// A time at or a little after the present, at which a drop must still hold.
    pub horizon: Instant,
    /// The run's inputs, with targets such as "the leader" replaced by nodes.
    pub inputs: &'a [TimedInput],
    /// The reruns, all of which have reached the horizon.
    pub reruns: &'a BTreeMap<Variation, Rerun>,
}

impl Evaluator<'_> {
    /// Returns the blame of each tested fault.
    pub(crate) fn blames(&self) -> Result<Blames, Variation> {
        let measures_all_failures = self.measures_all_failures()?;
        let overdetermined = self.overdetermined_periods()?;

        let mut blames = Blames::new();
        for fault in &self.question.faults {
            let is_active_in =
                |period: &Bar| fault.active.start < period.end && period.start < fault.active.end;
            let blame = match self.blame_for_failures(fault.id)? {
                Blame::NotACause if overdetermined.iter().any(is_active_in) => Blame::NotNeeded,
                // Give no verdict, since the fault may have caused a failure that reruns miss.
                Blame::NotACause if !measures_all_failures => continue,
                Blame::NotACause => self.blame_for_errors(fault.id)?,
                blame => blame,
            };
            blames.insert(fault.id, blame);
        }
        Ok(blames)
    }

    /// Returns whether the unchanged rerun has every failure that the UI shows.
    fn measures_all_failures(&self) -> Result<bool, Variation> {
        let mut measures_all = !self.question.has_unmeasured_failure;
        for &effect in &self.question.effects {
            let periods = self.compare(effect, Variation::default())?;
            measures_all &= periods.iter().any(|amounts| amounts.run > 0);
        }
        Ok(measures_all)
    }

    /// Lists the periods whose harm needs some fault, but no particular one. For example, three of
    /// three replicas crash, and any two of those crashes would lose the quorum.
    fn overdetermined_periods(&self) -> Result<Vec<Bar>, Variation> {
        let mut overdetermined = Vec::new();
        for &effect in &self.question.effects {
            let mut without_each_fault = Vec::new();
            for fault in &self.question.faults {
                without_each_fault.push(self.compare(effect, Variation::without([fault.id]))?);
            }

            // Find the periods whose harm survives the omission of each fault alone, but not of all
            // faults together.
            let noise = if matches!(effect, Effect::Requests(_)) { NOISE_TOLERANCE } else { 0 };
            let persists = |amounts: Amounts| amounts.run > noise && !amounts.has_dropped();
            for (index, period) in self.question.periods().enumerate() {
                if !without_each_fault.iter().all(|periods| persists(periods[index])) {
                    continue;
                }
                let without_faults = Variation::without(self.question.all_faults.clone());
                if self.compare(effect, without_faults)?[index].is_better() {
                    overdetermined.push(period);
                }
            }
        }
        Ok(overdetermined)
    }

    /// Combines the fault's blames for all effects.
    fn blame_for_failures(&self, fault: FaultId) -> Result<Blame, Variation> {
        let mut caused = Vec::new();
        let mut strongest_other = Blame::NotACause;
        for &effect in &self.question.effects {
            match self.blame_for(effect, fault)? {
                Blame::Caused(shares) => caused.extend(shares),
                // `Blame` sorts the strongest first.
                other => strongest_other = strongest_other.min(other),
            }
        }
        Ok(if caused.is_empty() { strongest_other } else { Blame::Caused(caused) })
    }

    /// Returns the blame of a fault that has caused no failure.
    fn blame_for_errors(&self, fault: FaultId) -> Result<Blame, Variation> {
        for &property in &self.question.errors {
            if let Blame::Caused(_) = self.blame_for(Effect::Violation(property), fault)? {
                return Ok(Blame::CausedError(property));
            }
        }
        Ok(Blame::NotACause)
    }

    /// Returns the fault's blame as if `effect` were the only one.
    fn blame_for(&self, effect: Effect, fault: FaultId) -> Result<Blame, Variation> {
        let ledgers = self.ledgers(Variation::without([fault]))?;
        // One entry for each period, and a last one for the whole run.
        let amounts = compare(self.question, effect, ledgers);
        // Whether the drop is sure, for each entry of `amounts`. Each check below can only change
        // entries to false.
        let mut is_sure: Vec<bool> = amounts.iter().map(|entry| entry.is_better()).collect();

        // A single fault cannot shift the timing or the target of another, so skip the checks.
        if self.question.all_faults.len() <= 1 {
            return Ok(self.classify(effect, ledgers, &Drops::of(amounts, is_sure)));
        }

        // Check that the drops still hold a little later, at the horizon.
        self.confirm(effect, &mut is_sure, Variation::without([fault]))?;
        if !is_sure.contains(&true) {
            return Ok(self.classify(effect, ledgers, &Drops::of(amounts, is_sure)));
        }

        // Check that they hold when the other faults move to the rerun's leader.
        let Ledgers { run, rerun } = ledgers;
        let now = self.question.now;
        for swap in LeaderSwap::all(self.inputs, fault, &run.leaders, &rerun.leaders, now) {
            is_sure = self.confirm_with_swap(effect, fault, &swap, &is_sure)?;
        }
        if !is_sure.contains(&true) {
            return Ok(Blame::ChangedLeader);
        }

        // Check that they hold with other seeds.
        for seed in 1..=OTHER_SEEDS {
            let reseeded = Variation { seed: Some(seed), ..Variation::without([fault]) };
            self.confirm(effect, &mut is_sure, reseeded)?;
        }
        Ok(self.classify(effect, ledgers, &Drops::of(amounts, is_sure)))
    }

    /// Clears `is_sure` for each period in which the rerun has no drop, counted up to the horizon.
    fn confirm(
        &self,
        effect: Effect,
        is_sure: &mut [bool],
        variation: Variation,
    ) -> Result<(), Variation> {
        if !is_sure.contains(&true) {
            return Ok(());
        }
        let is_swapped = variation.swap.is_some();
        let ledgers = self.ledgers(variation)?;
        let at_horizon = Question { now: self.horizon, ..self.question.clone() };
        let periods = compare(&at_horizon, effect, ledgers);
        let slow_periods = compare(&at_horizon, Effect::Requests(RequestHarm::Slow), ledgers);

        for (index, (amounts, slow)) in zip(periods, slow_periods).enumerate() {
            // After a swap, a safety violation has to disappear, not just become rarer.
            let is_still_unsafe = effect.is_unsafe() && amounts.rerun > 0;
            // A few failures among many slow requests can disappear by chance on another node, so
            // the slow requests must drop too.
            let is_chance = effect == Effect::Requests(RequestHarm::Failed)
                && is_tail(amounts.run, slow.run)
                && !slow.has_dropped();
            if !amounts.has_dropped() || (is_swapped && (is_still_unsafe || is_chance)) {
                is_sure[index] = false;
            }
        }
        Ok(())
    }

    /// Returns which of the sure drops also hold after `swap`. A safety violation is tried with
    /// several seeds, and its drop has to hold with only one of them.
    fn confirm_with_swap(
        &self,
        effect: Effect,
        fault: FaultId,
        swap: &LeaderSwap,
        is_sure: &[bool],
    ) -> Result<Vec<bool>, Variation> {
        let seeds_max = if effect.is_unsafe() { usize::MAX } else { 1 };
        let mut has_held = vec![false; is_sure.len()];
        for seeded_swap in swap.with_each_seed().take(seeds_max) {
            // Test only the drops that have not held with an earlier seed.
            let mut holds: Vec<bool> =
                zip(is_sure, &has_held).map(|(is_sure, has_held)| *is_sure && !has_held).collect();
            let swapped = Variation { swap: Some(seeded_swap), ..Variation::without([fault]) };
            self.confirm(effect, &mut holds, swapped)?;
            for (has_held, holds) in zip(&mut has_held, holds) {
                *has_held |= holds;
            }
        }
        Ok(has_held)
    }

    /// Turns the drops of `effect` without a fault into a blame.
    fn classify(&self, effect: Effect, ledgers: Ledgers<'_>, drops: &Drops) -> Blame {
        use RequestHarm::{Corrupt, Failed, Partial, Slow, Stale};
        if drops.sure_total == 0 && !drops.is_whole_run_sure {
            let is_unclear = drops.has_doubtful_period || drops.whole_run.has_dropped();
            return if is_unclear { Blame::Unclear } else { Blame::NotACause };
        }

        // Report the drop that the user can see.
        let reduction = self.displayed_drop(effect, ledgers);
        if reduction == 0 {
            return Blame::Mixed;
        }
        // Suppose that 100 fewer requests fail in one period, but only 10 fewer in the whole run.
        // Most of the harm has then only moved to another period.
        let has_moved = reduction * 2 < drops.sure_total && !drops.whole_run.has_dropped();
        let share = Share { effect, reduction, confirmed_reduction: drops.confirmed(reduction) };
        match effect {
            Effect::Requests(Failed | Partial | Slow) if has_moved => Blame::Mixed,
            // Even one wrong read violates safety. Unless the rerun has none in some period, the
            // fault only made the violation worse.
            Effect::Requests(Corrupt | Stale) if !drops.is_eliminated => Blame::Worsened(share),
            _ => Blame::Caused(vec![share]),
        }
    }

    /// Returns the difference in `effect` that the user sees when comparing the two runs.
    fn displayed_drop(&self, effect: Effect, ledgers: Ledgers<'_>) -> u64 {
        let Effect::Requests(harm) = effect else { return 1 };
        let now = self.question.now;
        let in_run = ledgers.run.displayed_count(harm, now);
        in_run.saturating_sub(ledgers.rerun.displayed_count(harm, now))
    }

    fn compare(&self, effect: Effect, variation: Variation) -> Result<Vec<Amounts>, Variation> {
        Ok(compare(self.question, effect, self.ledgers(variation)?))
    }

    fn ledgers(&self, variation: Variation) -> Result<Ledgers<'_>, Variation> {
        Ok(Ledgers { run: self.ledger(Variation::default())?, rerun: self.ledger(variation)? })
    }

    fn ledger(&self, variation: Variation) -> Result<&Ledger, Variation> {
        self.reruns.get(&variation).map(|rerun| &rerun.ledger).ok_or(variation)
    }
}

/// How much an effect drops without one fault, and how much of that is sure.
struct Drops {
    /// The sum of the sure drops in the separate periods.
    sure_total: u64,
    /// Whether some period has a notable drop that is not sure.
    has_doubtful_period: bool,
    /// Whether a sure drop goes all the way to zero, in some period or in the whole run.
    is_eliminated: bool,
    whole_run: Amounts,
    is_whole_run_sure: bool,
}

impl Drops {
    /// Both lists have an entry for each period, and a last one for the whole run.
    fn of(mut amounts: Vec<Amounts>, mut is_sure: Vec<bool>) -> Drops {
        let is_eliminated =
            zip(&amounts, &is_sure).any(|(entry, is_sure)| *is_sure && entry.rerun == 0);
        let whole_run = amounts.pop().unwrap_or_default();
        let is_whole_run_sure = is_sure.pop() == Some(true);

        let mut sure_total = 0;
        let mut has_doubtful_period = false;
        for (period, is_sure) in zip(amounts, is_sure) {
            if is_sure {
                sure_total += period.reduction();
            } else if is_notable_drop(period) {
                has_doubtful_period = true;
            }
        }
        Drops { sure_total, has_doubtful_period, is_eliminated, whole_run, is_whole_run_sure }
    }

    /// Returns how much of `reduction` counts as confirmed. If only some periods are sure, that is
    /// at most the drop in those.
    fn confirmed(&self, reduction: u64) -> u64 {
        if self.has_doubtful_period && self.sure_total > 0 {
            self.sure_total.min(reduction)
        } else {
            reduction
        }
    }
}

/// Returns whether a reduction is too large to ignore, even if it is not sure.
const fn is_notable_drop(amounts: Amounts) -> bool {
    let reduction = amounts.reduction();
    reduction > NOISE_TOLERANCE && (amounts.has_dropped() || reduction * 4 >= amounts.run)
}
