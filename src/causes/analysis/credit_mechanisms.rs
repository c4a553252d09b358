//! Selects the fault-tolerance mechanisms that contained the effects of the causing faults, and
//! checks with reruns whether they prevented failures.

use super::collect_evidence::OriginalRun;
use super::{CauseAnalysis, RerunPurpose};
use crate::causes::chain::Containment;
use crate::causes::containment::{self, ContainmentEvent};
use crate::mechanisms;
use crate::oracles::client_harm::Harm;

fn is_built_in(mechanism: &str) -> bool {
    mechanisms::find(mechanism).is_some_and(|found| found.switch.is_none())
}

impl CauseAnalysis {
    /// Returns how often `mechanism` contained an error in the baseline rerun, which omits the
    /// faults found to be causes.
    fn baseline_count(&self, mechanism: &str) -> u32 {
        let baseline = self.results.get(&RerunPurpose::Baseline);
        baseline.and_then(|(answer, _)| answer.ruled.get(mechanism)).copied().unwrap_or(0)
    }

    /// Returns whether the finding only shows a mechanism doing its routine work, regardless of the
    /// faults. This requires a mechanism that cannot be disabled. In the rerun without the faults,
    /// it must act more than half as often as in the original run.
    pub fn is_of_every_day(&self) -> bool {
        let by = self.finding.property;
        let here = self
            .original
            .as_ref()
            .and_then(|original| original.containment_counts.get(by))
            .copied()
            .unwrap_or(0);
        is_built_in(by) && self.baseline_count(by) * 2 > here
    }

    /// Returns the mechanisms that contained effects of the faults reported as causes.
    pub(super) fn credited_mechanisms(&self, original: &OriginalRun) -> Vec<ContainmentEvent> {
        let (named, harm) = (self.blamed_faults(original), Harm::of(&self.finding));
        // Decide which mechanisms the explanation may credit with containing the fault. Credit none
        // after a safety violation. After an outage, credit only those that a rerun can test. If
        // requests were merely slow, also credit the quorum.
        let is_creditable = |stopped: &ContainmentEvent| match harm {
            None => {
                let by = stopped.containment.by;
                by == self.finding.property || !is_built_in(by) || self.baseline_count(by) == 0
            }
            Some(Harm::Unsafe(_)) => false,
            Some(Harm::Slow) => {
                stopped.confirming_rerun().is_some()
                    || stopped.containment.by == containment::QUORUM
            }
            Some(_) => stopped.confirming_rerun().is_some(),
        };
        let is_ours = |stopped: &&ContainmentEvent| {
            let is_caused =
                |it: &ContainmentEvent| named.iter().any(|n| it.faults.contains(&n.fault));
            !named.is_empty()
                && is_creditable(stopped)
                && (stopped.faults.is_empty() || is_caused(stopped))
        };
        let mut all = containment::merge_by_mechanism(original.containments.iter().filter(is_ours));
        // Merging kept only the earliest containment event of each mechanism. If the finding being
        // explained is itself such an event, report it in place of the earliest one.
        for stopped in &mut all {
            let own = (stopped.containment.by, self.finding.event);
            if let Some(own) = original
                .containments
                .iter()
                .find(|it| (it.containment.by, it.containment.at) == own)
            {
                stopped.containment = own.containment.clone();
            }
        }
        all
    }

    pub(super) fn containment(&self, original: &OriginalRun) -> Vec<Containment> {
        let until = (self.finding.at + containment::LOOK_AHEAD).min(self.end);
        let judged = self.credited_mechanisms(original).into_iter().filter_map(|stopped| {
            let rerun = stopped
                .confirming_rerun()
                .and_then(|it| self.results.get(&RerunPurpose::Containment(it)));
            let confirmed = rerun.map(|(_, rerun)| {
                let mut worse = rerun.harm.worse_than(&original.measurements.harm);
                worse.any(|harm| self.failure_window.harm.is_none() || harm.is_per_request())
            });
            if stopped.is_presumed() && confirmed != Some(true) {
                return None;
            }
            let ContainmentEvent { containment, occurrences, .. } = stopped;
            let text = match occurrences {
                1 => containment.text,
                occurrences => {
                    format!("{} ({occurrences} times in all, up to t = {until})", containment.text)
                }
            };
            Some(Containment { text, confirmed, ..containment })
        });
        judged.collect()
    }
}
