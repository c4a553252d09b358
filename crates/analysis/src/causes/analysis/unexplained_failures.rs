//! Finds the failures of an episode that the blamed faults do not explain.
//!
//! An episode groups failures by time, so it can mix several causes. For example, a crash fails
//! some requests, and a partition that begins a second later fails more. The analysis of the first
//! failure blames the crash, and the failures that need the partition get an analysis of their own.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::client_harm::{Harm, HarmLog, Period};
use faultlab_sim::Instant;

use super::collect_evidence::OriginalRun;
use super::{CauseAnalysis, RerunPurpose};
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::episodes::{self, Episode};

impl CauseAnalysis {
    /// Returns the failures that need a separate analysis, because they also occur without the
    /// causes that this one found, or only with a later fault. Call this once it is complete.
    pub fn rest(&self) -> Option<Episode> {
        let original = self.original.as_ref()?;
        // Every rerun that tests a cause omits the faults that began after the failure. The one
        // that omits nothing else therefore shows the run without just those later faults.
        let without_later_faults = &self.result_without(BTreeSet::new())?.measurements.harm;
        let failures = self.failures.iter();
        let unexplained =
            failures.filter(|failure| self.is_unexplained(failure, original, without_later_faults));
        episodes::from_findings(unexplained.collect())
    }

    /// Returns whether `failure`, one of the episode's harmed requests, has another cause than the
    /// blamed faults.
    fn is_unexplained(
        &self,
        failure: &Finding,
        original: &OriginalRun,
        without_later_faults: &HarmLog,
    ) -> bool {
        let Some(harm) = Harm::of(failure) else { return false };
        if !harm.is_per_request() || failure.same(&self.finding) {
            return false;
        }
        let window = &self.failure_window;
        let without_blamed_faults =
            self.results.get(&RerunPurpose::Baseline).map(|rerun| &rerun.measurements.harm);

        // The reruns stop at `window.until`, so they say nothing about a later failure of another
        // kind. Blame that on a fault that began after the analysed harm, if there is one.
        let is_other_kind = Some(harm) != Harm::of(&self.finding);
        if failure.at > window.until && is_other_kind {
            return without_blamed_faults.is_some()
                && has_fault_between(original, window.last_harm, failure.at);
        }

        let recurrence = Recurrence::of(original, self.compared_harm(harm), failure.at);
        // The failure happens even without the blamed faults.
        if without_blamed_faults.is_some_and(|rerun| recurrence.is_in(rerun)) {
            return true;
        }
        // The failure needs a fault that began too late for this analysis to test it.
        has_fault_between(original, window.cutoff, failure.at)
            && !recurrence.is_in(without_later_faults)
    }

    /// Returns the kind of harm to count in reruns, for a request that suffered `harm`. If the
    /// analysis counts only unanswered requests, this leaves out rejected requests too.
    fn compared_harm(&self, harm: Harm) -> Harm {
        match (harm, self.failure_window.harm) {
            (Harm::Failed, Some(Harm::Unanswered)) => Harm::Unanswered,
            _ => harm,
        }
    }
}

/// Returns whether a fault began after `since`, and no later than `until`.
fn has_fault_between(original: &OriginalRun, since: Instant, until: Instant) -> bool {
    original.onsets.values().any(|onset| since < onset.at && onset.at <= until)
}

/// A test of whether one failure recurs in a rerun. It does if the rerun has at least half as much
/// harm as the original run, at about the same time.
struct Recurrence {
    harm: Harm,
    period: Period,
    original_amount: u64,
}

impl Recurrence {
    fn of(original: &OriginalRun, harm: Harm, at: Instant) -> Recurrence {
        let period = Period { start: at.saturating_sub(GRACE), end: at + GRACE };
        let original_amount = original.measurements.harm.amount(harm, period).max(1);
        Recurrence { harm, period, original_amount }
    }

    fn is_in(&self, rerun: &HarmLog) -> bool {
        rerun.amount(self.harm, self.period) * 2 >= self.original_amount
    }
}
