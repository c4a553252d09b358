//! A rerun without some faults, which follows the run as that goes on.

use std::collections::BTreeSet;

use super::ledger::Ledger;
use crate::causes::counterfactual::incremental_run::IncrementalRun;
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::causes::counterfactual::pin_fault_targets::without;
use crate::lab::Session;
use crate::sim::{EventKind, FaultId, Input, Instant, Record, TimedInput, TraceLevel};

/// How a rerun differs from the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variation {
    pub omitted: BTreeSet<FaultId>,
    /// Another seed, from the time at which the first omitted fault would have been injected. With
    /// one, a fault that was aimed at a role such as "the leader" finds its node anew.
    pub seed: Option<u64>,
    pub swap: Option<LeaderSwap>,
}

impl Variation {
    pub fn without(omitted: impl Into<BTreeSet<FaultId>>) -> Variation {
        Variation { omitted: omitted.into(), ..Variation::default() }
    }

    /// Returns whether the faults have to be aimed at the nodes that they hit in the run.
    pub fn keeps_targets(&self) -> bool {
        self.seed.is_none() && !self.omitted.is_empty()
    }

    fn inputs(&self, journal: &[TimedInput]) -> Vec<TimedInput> {
        let inputs = without(journal, |fault| self.omitted.contains(&fault));
        match &self.swap {
            Some(swap) => swap.apply(inputs),
            None => inputs,
        }
    }
}

#[derive(Debug)]
pub(super) struct Rerun {
    inputs: Vec<TimedInput>,
    run: IncrementalRun,
    /// The time up to which the ledger is complete.
    reached: Option<Instant>,
    pub ledger: Ledger,
    /// When and where the faults were applied.
    pub applied: Vec<Record>,
}

/// Returns the time from which two runs have different inputs.
pub(super) fn first_difference(one: &[TimedInput], other: &[TimedInput]) -> Option<Instant> {
    let shared = one.iter().zip(other).take_while(|(one, other)| one == other).count();
    one[shared..].iter().chain(&other[shared..]).map(|input| input.at).min()
}

impl Rerun {
    pub fn new(session: &Session, journal: &[TimedInput], variation: &Variation) -> Rerun {
        let inputs = variation.inputs(journal);
        let trial = session.trial(inputs.clone(), TraceLevel::Milestones);
        let mut run = IncrementalRun::new(trial, Instant(u64::MAX));
        let is_omitted = |it: &&TimedInput| matches!(it.input, Input::Inject(fault, _) if variation.omitted.contains(&fault));
        run.reseed = journal.iter().find(is_omitted).map(|it| it.at).zip(variation.seed);
        run.reseed = run.reseed.or_else(|| variation.swap.as_ref()?.reseed());
        Rerun { inputs, run, reached: None, ledger: Ledger::new(session), applied: Vec::new() }
    }

    /// Takes over new inputs. Returns `false` if the rerun has passed one that matters at `now`, and
    /// so has to start again.
    pub fn adopt(&mut self, journal: &[TimedInput], variation: &Variation, now: Instant) -> bool {
        let inputs = variation.inputs(journal);
        let Some(changed) = first_difference(&self.inputs, &inputs) else { return true };
        let simulated = self.run.trial.position().at.max(self.reached.unwrap_or_default());
        if changed <= simulated {
            return now < changed;
        }
        self.run.trial.replan(&inputs);
        self.inputs = inputs;
        true
    }

    pub fn has_reached(&self, now: Instant) -> bool {
        self.reached >= Some(now)
    }

    /// Simulates about `events_max` more events, but not beyond `now`.
    pub fn advance(&mut self, now: Instant, events_max: u64) {
        let mut left = events_max;
        while left > 0 && !self.has_reached(now) {
            let stop = now.min(self.ledger.silent_stalls.due());
            let (spent, has_arrived) = self.run.advance(left, stop, |record, signals| {
                self.ledger.observe(record, signals);
                if matches!(record.what, EventKind::Pulled { .. }) {
                    self.applied.push(record.clone());
                }
            });
            if has_arrived {
                self.ledger.silent_stalls.observe(self.run.trial.oracles(), stop);
                self.reached = Some(stop);
            }
            left = left.saturating_sub(spent.max(1));
        }
    }
}
