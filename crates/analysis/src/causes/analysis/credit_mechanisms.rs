//! Selects the fault-tolerance mechanisms that contained the effects of the causing faults, and
//! checks with reruns whether they prevented failures.
//!
//! To *credit* a mechanism is to name it in the explanation. A *presumed* mechanism, such as
//! jitter, leaves no trace record, so it is reported only if the rerun without it is worse. An
//! *always-on* mechanism has no switch, so no rerun can test it.

use faultlab_protocols::oracles::client_harm::Harm;

use super::collect_evidence::OriginalRun;
use super::{CauseAnalysis, RerunPurpose};
use crate::causes::chain::Containment;
use crate::causes::containment::{self, ContainmentEvent};

impl CauseAnalysis {
    /// Lists the mechanisms to report in the chain, each with the result of the rerun without it.
    pub(super) fn containment(&self, original: &OriginalRun) -> Vec<Containment> {
        let until = (self.finding.at + containment::LOOK_AHEAD).min(self.end);
        let mut reported = Vec::new();
        for event in self.credited_mechanisms(original) {
            let confirmed = self.is_worse_without(&event, original);
            if event.is_presumed() && confirmed != Some(true) {
                continue;
            }
            let ContainmentEvent { containment, occurrences, .. } = event;
            let text = if occurrences == 1 {
                containment.text
            } else {
                format!("{} ({occurrences} times in all, up to t = {until})", containment.text)
            };
            reported.push(Containment { text, confirmed, ..containment });
        }
        reported
    }

    /// Returns whether the rerun without the mechanism of `event` is worse than the original run,
    /// or `None` if there has been no such rerun.
    fn is_worse_without(&self, event: &ContainmentEvent, original: &OriginalRun) -> Option<bool> {
        let rerun = self.results.get(&RerunPurpose::Containment(event.confirming_rerun()?))?;
        // For an internal error, any added harm counts. For a failure, only more harmed requests
        // do.
        let is_internal_error = self.failure_window.is_internal_error();
        let mut increased = rerun.measurements.harm.worse_than(&original.measurements.harm);
        Some(increased.any(|harm| is_internal_error || harm.is_per_request()))
    }

    /// Returns the mechanisms that contained effects of the faults reported as causes.
    pub(super) fn credited_mechanisms(&self, original: &OriginalRun) -> Vec<ContainmentEvent> {
        let causes = self.blamed_faults(original);
        if causes.is_empty() {
            return Vec::new();
        }
        let concerns_causes = |event: &ContainmentEvent| {
            let names_no_fault = event.faults.is_empty();
            names_no_fault || causes.iter().any(|cause| event.faults.contains(&cause.fault))
        };
        let events = original.containments.iter();
        let mut credited = containment::merge_by_mechanism(
            events.filter(|event| self.may_credit(event) && concerns_causes(event)),
        );

        // Merging kept only the earliest containment event of each mechanism. If the finding being
        // explained is itself such an event, report it in place of the earliest one.
        for merged in &mut credited {
            let at_finding = original.containments.iter().find(|event| {
                event.containment.mechanism == merged.containment.mechanism
                    && event.containment.at == self.finding.event
            });
            if let Some(event) = at_finding {
                merged.containment = event.containment.clone();
            }
        }
        credited
    }

    /// Returns whether the explanation may credit the mechanism of `event` with containing a fault.
    /// It credits none after a safety violation. After an outage, it credits only those that a
    /// rerun can test. If requests were merely slow, it also credits the quorum.
    fn may_credit(&self, event: &ContainmentEvent) -> bool {
        let mechanism = event.containment.mechanism;
        let Some(harm) = Harm::of(&self.finding) else {
            // The finding is an internal error.
            return mechanism == self.finding.property || !self.acts_without_faults(mechanism);
        };
        let is_testable = event.confirming_rerun().is_some();
        match harm {
            Harm::Unsafe(_) => false,
            Harm::Slow => is_testable || mechanism == containment::QUORUM,
            _ => is_testable,
        }
    }

    /// Returns whether `mechanism` is always on, and also acts in the rerun without the faults.
    fn acts_without_faults(&self, mechanism: &str) -> bool {
        containment::is_always_on(mechanism) && self.baseline_count(mechanism) > 0
    }

    /// Returns whether the finding only shows a mechanism doing its routine work, regardless of the
    /// faults. This requires a mechanism that cannot be disabled. In the rerun without the faults,
    /// it must act more than half as often as in the original run.
    pub fn is_of_every_day(&self) -> bool {
        let mechanism = self.finding.property;
        let original_count = self
            .original
            .as_ref()
            .and_then(|original| original.containment_counts.get(mechanism))
            .copied()
            .unwrap_or(0);
        containment::is_always_on(mechanism) && self.baseline_count(mechanism) * 2 > original_count
    }

    /// Returns how often `mechanism` contained an error in the baseline rerun, which omits the
    /// faults found to be causes.
    fn baseline_count(&self, mechanism: &str) -> u32 {
        let Some(baseline) = self.results.get(&RerunPurpose::Baseline) else { return 0 };
        let containment_counts = &baseline.answer.containment_counts;
        containment_counts.get(mechanism).copied().unwrap_or(0)
    }
}
