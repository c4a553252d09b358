//! Decides each fault's mark from the reruns without it.

use super::comparison::{Amounts, compare};
use super::ledger::{Fate, Ledger};
use super::question::{Effect, Question};
use super::rerun::Variation;
use super::{Blame, Blames, Share};
use crate::causes::analysis::blame_faults::{NOISE_TOLERANCE, is_tail};
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::lab::assessment::Bar;
use crate::sim::{FaultId, Instant, TimedInput};

/// With several faults, a drop must also show in reruns with this many other seeds. A harmless fault
/// can change the harm of another one merely by shifting its timing.
const OTHER_SEEDS: u64 = 2;

/// The reruns that have reached the horizon. Each method fails with one that has not.
pub(super) struct Judge<'a> {
    pub question: &'a Question,
    /// The time at which a drop must still hold.
    pub horizon: Instant,
    /// The inputs, with every fault aimed at nodes.
    pub journal: &'a [TimedInput],
    pub ledger: &'a dyn Fn(&Variation) -> Option<&'a Ledger>,
}

impl Judge<'_> {
    /// Returns the ledgers of the run and of a rerun.
    fn ledgers(&self, variation: Variation) -> Result<[&Ledger; 2], Variation> {
        let ledger = |variation| (self.ledger)(&variation).ok_or(variation);
        Ok([ledger(Variation::default())?, ledger(variation)?])
    }

    fn compare(&self, effect: Effect, variation: Variation) -> Result<Vec<Amounts>, Variation> {
        Ok(compare(self.question, effect, self.ledgers(variation)?))
    }

    fn without(&self, effect: Effect, fault: FaultId) -> Result<Vec<Amounts>, Variation> {
        self.compare(effect, Variation::without([fault]))
    }

    /// Clears `is_sure` for each period that has no drop in one of the reruns. Returns whether any
    /// period is left.
    fn confirm(
        &self,
        effect: Effect,
        is_sure: &mut [bool],
        variations: impl IntoIterator<Item = Variation>,
    ) -> Result<bool, Variation> {
        let later = Question { now: self.horizon, ..self.question.clone() };
        for variation in variations {
            if is_sure.contains(&true) {
                let is_swapped = variation.swap.is_some();
                let may_be_tail = is_swapped && effect == Effect::Requests(Fate::Failed);
                let runs = self.ledgers(variation)?;
                let [own, slow] =
                    [effect, Effect::Requests(Fate::Slow)].map(|it| compare(&later, it, runs));
                for ((is_sure, own), slow) in is_sure.iter_mut().zip(own).zip(slow) {
                    let is_tail = may_be_tail && is_tail(own.run, slow.run);
                    let has_dropped =
                        own.has_dropped() && !(is_swapped && effect.is_unsafe() && own.rerun > 0);
                    *is_sure &= has_dropped && (!is_tail || slow.has_dropped());
                }
            }
        }
        Ok(is_sure.contains(&true))
    }

    /// Returns the fault's mark as if `effect` were the only one.
    fn blame_for(&self, effect: Effect, fault: FaultId) -> Result<Blame, Variation> {
        let plain = || Variation::without([fault]);
        let (runs, now) = (self.ledgers(plain())?, self.question.now);
        let mut amounts = compare(self.question, effect, runs);
        let mut is_sure: Vec<bool> = amounts.iter().map(|it| it.is_better()).collect();
        if self.question.all_faults.len() > 1 && self.confirm(effect, &mut is_sure, [plain()])? {
            for swap in LeaderSwap::all(self.journal, fault, runs.map(|it| &it.leaders), now) {
                let mut held = vec![false; is_sure.len()];
                for swap in swap.repeated().take(if effect.is_unsafe() { usize::MAX } else { 1 }) {
                    let mut open: Vec<bool> =
                        is_sure.iter().zip(&held).map(|(sure, held)| *sure && !held).collect();
                    self.confirm(effect, &mut open, [Variation { swap: Some(swap), ..plain() }])?;
                    held.iter_mut().zip(open).for_each(|(held, holds)| *held |= holds);
                }
                is_sure = held;
            }
            if !is_sure.contains(&true) {
                return Ok(Blame::ChangedLeader);
            }
            let reseeded = (1..=OTHER_SEEDS).map(|it| Variation { seed: Some(it), ..plain() });
            self.confirm(effect, &mut is_sure, reseeded)?;
        }
        let is_needed = amounts.iter().zip(&is_sure).any(|(it, is_sure)| *is_sure && it.rerun == 0);
        let (whole, is_whole_sure) =
            (amounts.pop().unwrap_or_default(), is_sure.pop() == Some(true));
        let periods = || amounts.iter().zip(&is_sure);
        let sure: u64 = periods().filter(|(_, is_sure)| **is_sure).map(|(it, _)| it.drop()).sum();
        let is_doubtful = |(it, is_sure): (&Amounts, &bool)| {
            !is_sure && it.drop() > NOISE_TOLERANCE && (it.has_dropped() || it.drop() * 4 >= it.run)
        };
        let has_doubt = periods().any(is_doubtful);
        if sure == 0 && !is_whole_sure {
            return Ok(if has_doubt || whole.has_dropped() {
                Blame::Unclear
            } else {
                Blame::NotACause
            });
        }
        let drop = match effect {
            Effect::Requests(fate) => {
                runs[0].shown(fate, now).saturating_sub(runs[1].shown(fate, now))
            }
            Effect::Unsafe(_) | Effect::Violation(_) => 1,
        };
        let share =
            Share { effect, drop, sure: if has_doubt && sure > 0 { sure.min(drop) } else { drop } };
        Ok(match effect {
            _ if drop == 0 => Blame::Mixed,
            // Most of the harm only moves to another period, so the difference is not its size.
            Effect::Requests(Fate::Failed | Fate::Partial | Fate::Slow)
                if drop * 2 < sure && !whole.has_dropped() =>
            {
                Blame::Mixed
            }
            // One wrong read violates safety, so the explanation blames only what all of them need.
            Effect::Requests(Fate::Corrupt | Fate::Stale) if !is_needed => Blame::Worsened(share),
            _ => Blame::Caused(vec![share]),
        })
    }

    fn blame(&self, fault: FaultId) -> Result<Blame, Variation> {
        let (mut caused, mut otherwise) = (Vec::new(), Blame::NotACause);
        for &effect in &self.question.effects {
            match self.blame_for(effect, fault)? {
                Blame::Caused(shares) => caused.extend(shares),
                other => otherwise = otherwise.min(other),
            }
        }
        Ok(if caused.is_empty() { otherwise } else { Blame::Caused(caused) })
    }

    /// Returns the mark of a fault that has caused no failure.
    fn blame_for_errors(&self, fault: FaultId) -> Result<Blame, Variation> {
        for &property in &self.question.errors {
            if let Blame::Caused(_) = self.blame_for(Effect::Violation(property), fault)? {
                return Ok(Blame::CausedError(property));
            }
        }
        Ok(Blame::NotACause)
    }

    /// Lists the periods whose harm needs some fault, but no particular one.
    fn overdetermined(&self) -> Result<Vec<Bar>, Variation> {
        let mut found = Vec::new();
        for &effect in &self.question.effects {
            let singles =
                self.question.faults.iter().map(|(fault, _)| self.without(effect, *fault));
            let singles = singles.collect::<Result<Vec<_>, _>>()?;
            let least = if matches!(effect, Effect::Requests(_)) { NOISE_TOLERANCE } else { 0 };
            for (index, period) in self.question.periods().enumerate() {
                let is_open = |it: &Vec<Amounts>| it[index].run > least && !it[index].has_dropped();
                if singles.iter().all(is_open) {
                    let variation = Variation::without(self.question.all_faults.clone());
                    found.extend(
                        self.compare(effect, variation)?[index].is_better().then_some(period),
                    );
                }
            }
        }
        Ok(found)
    }

    /// Returns whether the unchanged rerun has every failure that the lanes show.
    fn measures_all(&self) -> Result<bool, Variation> {
        let mut measures_all = !self.question.is_partial;
        for &effect in &self.question.effects {
            measures_all &= self.compare(effect, Variation::default())?.iter().any(|it| it.run > 0);
        }
        Ok(measures_all)
    }

    pub fn blames(&self) -> Result<Blames, Variation> {
        let (measures_all, shared) = (self.measures_all()?, self.overdetermined()?);
        let mut blames = Blames::new();
        for &(fault, active) in &self.question.faults {
            let is_during = |period: &Bar| active.start < period.end && period.start < active.end;
            let blame = match self.blame(fault)? {
                Blame::NotACause if shared.iter().any(is_during) => Blame::NotNeeded,
                Blame::NotACause if !measures_all => continue,
                Blame::NotACause => self.blame_for_errors(fault)?,
                blame => blame,
            };
            blames.insert(fault, blame);
        }
        Ok(blames)
    }
}
