//! Chooses and prepares the reruns of a root-cause analysis.
//!
//! The search for causes is written as if the result of every rerun were known. If one is missing,
//! the search returns `Err` with the rerun that it needs. It starts again from the top once that
//! rerun has finished.
//!
//! The reruns come in this order:
//!
//! 1. Reruns that omit some faults (each an `Omission`), until the causes are known.
//! 2. The *baseline*, which omits all of those causes.
//! 3. For each mechanism that seems to have contained an error, a rerun without that mechanism.
//!
//! Most reruns use *pinned* inputs, in which each fault hits the same nodes as in the original run.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::client_harm::{Harm, HarmLog, Period};
use faultlab_sim::{FaultId, TimedInput};

use super::blame_faults::{self, Omission, SHIFT_MAX, SUSPECTS_MAX};
use super::collect_evidence::OriginalRun;
use super::same_failure_criteria::FailureWindow;
use super::{CauseAnalysis, RerunPurpose, RerunResult, Verdict};
use crate::causes::containment::ContainmentEvent;
use crate::causes::counterfactual::leader_swap::LeaderSwap;
use crate::causes::counterfactual::necessary_faults::{self, Causes, Suspect, Unknown};
use crate::causes::counterfactual::pin_fault_targets;
use crate::causes::counterfactual::rerun::{Question, Reproduction, RerunSetup, Retrial};
use crate::causes::trace::backward_slice::Strength;

impl CauseAnalysis {
    /// Returns the next rerun needed, or `None` if there are no more. Stores the verdict as soon as
    /// the results allow one.
    pub(super) fn next_rerun(&mut self) -> Option<RerunPurpose> {
        let original = self.original.as_ref()?;
        if matches!(self.verdict, Verdict::Undecided) {
            self.verdict = match self.decide_causes(original) {
                Ok(Some(causes)) => Verdict::Causes(causes),
                Ok(None) => Verdict::Untestable,
                Err(omission) => return Some(RerunPurpose::Blame(omission)),
            };
        }

        let has_causes = !self.blamed_faults(original).is_empty();
        if has_causes && !self.results.contains_key(&RerunPurpose::Baseline) {
            return Some(RerunPurpose::Baseline);
        }

        self.credited_mechanisms(original)
            .iter()
            .filter_map(ContainmentEvent::confirming_rerun)
            .map(RerunPurpose::Containment)
            .find(|purpose| !self.results.contains_key(purpose))
    }

    /// Returns the faults that caused the finding, or `None` if reruns cannot tell.
    fn decide_causes(&self, original: &OriginalRun) -> Result<Option<Causes>, Omission> {
        let eligible = original.faults_until(self.failure_window.cutoff);
        let proposals =
            original.slice.proposals.iter().filter(|proposal| eligible.contains(&proposal.fault));

        // Without harm to clients, the finding is an internal error. The list of suspects is
        // reversed because `necessary_faults` expects the least likely first.
        let Some(harm) = self.failure_window.harm else {
            let suspects: Vec<Suspect> =
                proposals.rev().map(|proposal| (proposal.fault, proposal.strength)).collect();
            return self.decide_causes_of_error(original, &suspects, &eligible);
        };
        let proposed: Vec<FaultId> = proposals.map(|proposal| proposal.fault).collect();
        let harm_in = |omission: &Omission| self.harm_in_rerun(original, harm, omission);
        let retargeted = |fault| self.retargeted_reruns(original, fault);
        blame_faults::find_causes(&proposed, &eligible, &harm_in, &retargeted)
    }

    /// Returns the amount of `harm` in a rerun, or `None` if the rerun has not been made yet.
    fn harm_in_rerun(
        &self,
        original: &OriginalRun,
        harm: Harm,
        omission: &Omission,
    ) -> Option<u64> {
        let rerun = &self.result_of(omission)?.measurements.harm;
        let period = self.period_of(omission);
        let amount = rerun.amount(harm, period);

        if matches!(omission, Omission::Swapped(..))
            && let Some(expected) =
                expected_failures(&original.measurements.harm, rerun, harm, period)
        {
            return Some(amount.max(expected));
        }
        // Failed requests also count as slow and as partial. A follow-up analysis subtracts them,
        // because the earlier analysis has explained them.
        if self.is_follow_up && matches!(harm, Harm::Partial | Harm::Slow) {
            return Some(amount - rerun.amount(Harm::Failed, period));
        }
        Some(amount)
    }

    /// An internal error has no client-visible harm to compare, so this checks whether each rerun
    /// reproduces it. `eligible` holds every fault that began early enough to be a cause.
    fn decide_causes_of_error(
        &self,
        original: &OriginalRun,
        proposed: &[Suspect],
        eligible: &BTreeSet<FaultId>,
    ) -> Result<Option<Causes>, Omission> {
        let Some(mut causes) = self.test_suspects(proposed)? else { return Ok(None) };

        // If reruns ruled out every fault that the trace points to, test the most recent faults
        // instead. The trace can miss a cause: if two partitions cut the same link, it may blame
        // only one of them.
        if causes.is_empty() && eligible.len() > proposed.len() {
            let recent = eligible.iter().rev().take(SUSPECTS_MAX);
            let suspects: Vec<Suspect> = recent.map(|fault| (*fault, Strength::Strong)).collect();
            let Some(recent_causes) = self.test_suspects(&suspects)? else { return Ok(None) };
            causes = recent_causes;
        }

        self.remove_coincidences(&mut causes, original)?;
        Ok(Some(causes))
    }

    /// Removes the causes of an internal error that only changed which node leads. For example,
    /// without F1 another node leads, and so F2 hits a mere follower. F1 is not a cause if the
    /// error recurs once F2 is moved to that leader. The last remaining cause is always kept.
    fn remove_coincidences(
        &self,
        causes: &mut Causes,
        original: &OriginalRun,
    ) -> Result<(), Omission> {
        for fault in causes.clone().into_keys() {
            let seems_necessary = self.match_without(&[fault].into()) == Ok(Reproduction::Nothing);
            if !seems_necessary {
                continue;
            }
            for omission in self.retargeted_reruns(original, fault) {
                if causes.len() <= 1 {
                    break;
                }
                let Some(result) = self.result_of(&omission) else { return Err(omission) };
                if result.answer.reproduces_finding() {
                    causes.remove(&fault);
                }
            }
        }
        Ok(())
    }

    fn test_suspects(&self, suspects: &[Suspect]) -> Result<Option<Causes>, Omission> {
        necessary_faults::decide(suspects, |omitted| self.match_without(omitted))
            .map_err(|Unknown(omitted)| Omission::Faults(omitted))
    }

    /// Returns how closely the rerun without the `omitted` faults reproduces the finding.
    fn match_without(&self, omitted: &BTreeSet<FaultId>) -> Result<Reproduction, Unknown> {
        match self.result_without(omitted.clone()) {
            Some(result) => Ok(result.answer.reproduction),
            None => Err(Unknown(omitted.clone())),
        }
    }

    fn result_of(&self, omission: &Omission) -> Option<&RerunResult> {
        self.results.get(&RerunPurpose::Blame(omission.clone()))
    }

    /// Lists the reruns without `fault` in which the other faults hit the same roles as in the run.
    fn retargeted_reruns(&self, original: &OriginalRun, fault: FaultId) -> Vec<Omission> {
        let mut reruns = Vec::new();
        if let Some(without_fault) = self.result_without([fault].into()) {
            let swaps = LeaderSwap::all(
                &self.without_later_faults(original, &original.pinned_inputs),
                fault,
                &original.measurements.leaders,
                &without_fault.measurements.leaders,
                self.failure_window.until,
            );
            reruns.extend(swaps.into_iter().map(|swap| Omission::Swapped(fault, swap)));
        }
        reruns.push(Omission::Retargeted(fault));
        reruns
    }

    /// Returns the period in which a rerun's harm counts. For a safety violation, the reruns that
    /// check for a coincidence count until at least `SHIFT_MAX` after it. A rerun that only delays
    /// the violation would otherwise seem to prevent it.
    fn period_of(&self, omission: &Omission) -> Period {
        let FailureWindow { harm, period, cutoff, .. } = self.failure_window;
        let checks_coincidence = !matches!(omission, Omission::Faults(_));
        if checks_coincidence && harm.is_some_and(Harm::is_unsafe) {
            Period { end: period.end.max(cutoff + SHIFT_MAX), ..period }
        } else {
            period
        }
    }

    pub(super) fn prepare_rerun(&self, original: &OriginalRun, purpose: &RerunPurpose) -> Retrial {
        let criteria = self
            .criteria
            .clone()
            .until(self.failure_window.until)
            .with_messages(*purpose == RerunPurpose::Baseline);
        let onsets = original.onsets.values().map(|onset| onset.at);
        let setup = RerunSetup {
            scenario: &self.scenario,
            custom_protocol: self.custom_protocol.as_ref(),
            seed: self.seed,
            inputs: &self.inputs_for(original, purpose),
            criteria: &criteria,
            first_fault_at: onsets.min().unwrap_or_default(),
            end: self.end,
        };
        let mut rerun = Retrial::from_setup(&setup, &self.question_for(original, purpose));

        // Schedule any change of seed, and run for as long as the rerun's harm is counted.
        if let RerunPurpose::Blame(omission) = purpose {
            rerun.run.reseed = match omission {
                Omission::Reseeded(fault, seed) => {
                    original.onsets.get(fault).map(|onset| (onset.at, *seed))
                }
                Omission::Swapped(_, swap) => swap.reseed(),
                Omission::Faults(_) | Omission::Retargeted(_) => None,
            };
            let period_end = self.period_of(omission).end;
            rerun.run.until = rerun.run.until.max(period_end);
        }
        rerun
    }

    /// Returns the inputs that a rerun starts from, before its `Question` changes them.
    fn inputs_for(&self, original: &OriginalRun, purpose: &RerunPurpose) -> Vec<TimedInput> {
        let pinned = &original.pinned_inputs;
        match purpose {
            RerunPurpose::Blame(Omission::Faults(_) | Omission::Reseeded(..))
            | RerunPurpose::Baseline => self.without_later_faults(original, pinned),
            RerunPurpose::Blame(Omission::Retargeted(_)) => {
                self.without_later_faults(original, &self.inputs)
            }
            RerunPurpose::Blame(Omission::Swapped(_, swap)) => {
                swap.apply(self.without_later_faults(original, pinned))
            }
            RerunPurpose::Containment(_) => pinned.clone(),
        }
    }

    fn question_for(&self, original: &OriginalRun, purpose: &RerunPurpose) -> Question {
        match purpose {
            RerunPurpose::Blame(Omission::Faults(faults)) => Question::Without(faults.clone()),
            RerunPurpose::Blame(Omission::Retargeted(fault)) => Question::AsWritten(*fault),
            RerunPurpose::Blame(Omission::Reseeded(fault, _) | Omission::Swapped(fault, _)) => {
                Question::Without([*fault].into())
            }
            RerunPurpose::Baseline => {
                let causes = self.blamed_faults(original).into_iter().map(|cause| cause.fault);
                Question::Without(causes.collect())
            }
            RerunPurpose::Containment(question) => question.clone(),
        }
    }

    /// Omits the faults that began after the failure: they cannot have caused it, but could cause a
    /// similar failure in a rerun.
    fn without_later_faults(
        &self,
        original: &OriginalRun,
        inputs: &[TimedInput],
    ) -> Vec<TimedInput> {
        let eligible = original.faults_until(self.failure_window.cutoff);
        pin_fault_targets::without(inputs, |fault| !eligible.contains(&fault))
    }
}

/// Estimates how many requests should fail in a rerun whose faults hit another node, if the failed
/// requests of the `original` run were only the worst of its slow ones. Otherwise returns `None`.
///
/// Suppose that 2 of 100 slow requests failed in the original run. On another node none may fail,
/// just by chance. So if 100 are slow there too, the estimate is 2.
fn expected_failures(
    original: &HarmLog,
    rerun: &HarmLog,
    harm: Harm,
    period: Period,
) -> Option<u64> {
    if !matches!(harm, Harm::Failed | Harm::Unanswered) {
        return None;
    }
    let failed = original.amount(harm, period);
    let slow = original.amount(Harm::Slow, period);
    if !blame_faults::is_tail(failed, slow) {
        return None;
    }
    // Assume that the same share of the slow requests fails, and round to the nearest.
    Some((failed * rerun.amount(Harm::Slow, period) + slow / 2) / slow.max(1))
}
