//! A rerun without some faults, which advances as the live run does.
//!
//! A run's *inputs* are its timed commands, such as fault injections. The user can add or change
//! them while the run plays, so a rerun adopts the new inputs if it can, and otherwise starts
//! again.

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_sim::{EventKind, FaultId, Input, Instant, Record, TimedInput, TraceLevel};

use super::ledger::Ledger;
use crate::causes::counterfactual::incremental_run::{Advance, IncrementalRun};
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::causes::counterfactual::pin_fault_targets::without;

/// How a rerun differs from the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Variation {
    pub omitted: BTreeSet<FaultId>,
    /// Another seed, used from the time at which the first omitted fault would have been injected.
    /// If there is one, targets such as "the leader" are resolved again.
    pub seed: Option<u64>,
    /// Moves some of the remaining faults to the node that leads in the rerun.
    pub swap: Option<LeaderSwap>,
}

impl Variation {
    pub(crate) fn without(omitted: impl Into<BTreeSet<FaultId>>) -> Variation {
        Variation { omitted: omitted.into(), ..Variation::default() }
    }

    pub(crate) fn is_unchanged(&self) -> bool {
        *self == Variation::default()
    }

    /// Returns whether the faults have to target the nodes that they hit in the run. A reseeded
    /// rerun resolves targets again, and the unchanged rerun is the one that finds those nodes.
    pub(crate) fn keeps_targets(&self) -> bool {
        let is_reseeded = self.seed.is_some();
        let omits_faults = !self.omitted.is_empty();
        omits_faults && !is_reseeded
    }

    /// Returns when the rerun changes its seed, and to what.
    fn reseed(&self, run_inputs: &[TimedInput]) -> Option<(Instant, u64)> {
        if let Some(seed) = self.seed
            && let Some(injection) = run_inputs.iter().find(|timed| self.omits(&timed.input))
        {
            return Some((injection.at, seed));
        }
        self.swap.as_ref()?.reseed()
    }

    fn omits(&self, input: &Input) -> bool {
        input.injected_fault().is_some_and(|fault| self.omitted.contains(&fault))
    }

    /// Returns the inputs of the rerun, given those of the run.
    fn inputs(&self, run_inputs: &[TimedInput]) -> Vec<TimedInput> {
        let inputs = without(run_inputs, |fault| self.omitted.contains(&fault));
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
    /// The harm that the rerun has done so far.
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
    pub(crate) fn new(
        session: &Session,
        run_inputs: &[TimedInput],
        variation: &Variation,
    ) -> Rerun {
        let inputs = variation.inputs(run_inputs);
        let trial = session.trial(inputs.clone(), TraceLevel::Milestones);
        let mut run = IncrementalRun::new(trial, Instant(u64::MAX));
        run.reseed = variation.reseed(run_inputs);
        Rerun { inputs, run, reached: None, ledger: Ledger::new(session), applied: Vec::new() }
    }

    /// Adopts the run's current inputs. Returns `false` if the rerun has to start again, because it
    /// has already passed a changed input that matters at `now`.
    pub(crate) fn update_inputs(
        &mut self,
        run_inputs: &[TimedInput],
        variation: &Variation,
        now: Instant,
    ) -> bool {
        let inputs = variation.inputs(run_inputs);
        let Some(changed_at) = first_difference(&self.inputs, &inputs) else { return true };
        let simulated_until = self.run.trial.position().at.max(self.reached.unwrap_or_default());
        // The rerun has passed the change, so only its history before the change is still valid.
        // That is enough if the user has rewound to an earlier time.
        if changed_at <= simulated_until {
            return now < changed_at;
        }
        self.run.trial.replan(&inputs);
        self.inputs = inputs;
        true
    }

    pub(crate) fn has_reached(&self, now: Instant) -> bool {
        self.reached.is_some_and(|reached| reached >= now)
    }

    /// Simulates about `events_max` more events, but not beyond `now`.
    pub(crate) fn advance(&mut self, now: Instant, events_max: u64) {
        let mut budget = events_max;
        while budget > 0 && !self.has_reached(now) {
            // Pause whenever it is time to check for a stall that leaves no trace record.
            let stop = now.min(self.ledger.silent_stalls.due());
            let Advance { simulated, is_done: has_arrived } =
                self.run.advance(budget, stop, |record, signals| {
                    self.ledger.observe(record, signals);
                    if matches!(record.what, EventKind::PrimitiveApplied { .. }) {
                        self.applied.push(record.clone());
                    }
                });
            if has_arrived {
                self.ledger.silent_stalls.observe(self.run.trial.oracles(), stop);
                self.reached = Some(stop);
            }
            budget = budget.saturating_sub(simulated.max(1));
        }
    }
}
