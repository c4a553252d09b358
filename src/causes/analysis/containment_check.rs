//! Selects the fault-tolerance mechanisms that contained the effects of the causing faults, and
//! checks with reruns whether they prevented failures.

use super::blame::NOISE;
use super::collect_evidence::Case;
use super::{CauseAnalysis, Rerun};
use crate::causes::chain::Containment;
use crate::causes::containment::{self, Stopped};
use crate::mechanisms;
use crate::oracles::harm::{Harm, HarmLog};

fn is_built_in(mechanism: &str) -> bool {
    mechanisms::find(mechanism).is_some_and(|found| found.switch.is_none())
}

/// Returns whether `rerun` has a new kind of harm (other than slow responses), or clearly more of
/// an existing kind, compared with `original`. If `is_outage`, only slow, partial and failed
/// requests are compared.
fn is_worse(rerun: &HarmLog, original: &HarmLog, is_outage: bool) -> bool {
    rerun.kinds().into_iter().filter(|harm| !is_outage || harm.is_counted()).any(|harm| {
        let [there, here] = [rerun, original].map(|log| log.size(harm, HarmLog::WHOLE_RUN));
        here == 0 && harm != Harm::Slow || there > here + NOISE.max(here / 10)
    })
}

impl CauseAnalysis {
    /// Returns how often `mechanism` contained an error in the rerun without the causing faults.
    fn routine_count(&self, mechanism: &str) -> u32 {
        let baseline = self.results.get(&Rerun::Baseline);
        baseline.and_then(|(answer, _)| answer.ruled.get(mechanism)).copied().unwrap_or(0)
    }

    /// Returns whether the finding only reflects normal operation: it is about an always-on
    /// mechanism that fires more than half as often without the faults as with them.
    pub fn is_of_every_day(&self) -> bool {
        let by = self.finding.property;
        let here = self.case.as_ref().and_then(|case| case.contained.get(by)).copied().unwrap_or(0);
        is_built_in(by) && self.routine_count(by) * 2 > here
    }

    /// Returns the mechanisms that contained effects of the faults reported as causes.
    pub(super) fn containers(&self, case: &Case) -> Vec<Stopped> {
        let (named, harm) = (self.named(case), Harm::of(&self.finding));
        // Credit no mechanism if safety was violated. In an outage, credit only mechanisms that a
        // rerun can disable and so test.
        let is_creditable = |stopped: &Stopped| match harm {
            None => {
                let by = stopped.what.by;
                by == self.finding.property || !is_built_in(by) || self.routine_count(by) == 0
            }
            Some(Harm::Unsafe(_)) => false,
            Some(Harm::Slow) => stopped.test().is_some() || stopped.what.by == containment::QUORUM,
            Some(_) => stopped.test().is_some(),
        };
        let is_ours = |stopped: &&Stopped| {
            let is_caused = |it: &Stopped| named.iter().any(|n| it.faults.contains(&n.fault));
            !named.is_empty()
                && is_creditable(stopped)
                && (stopped.faults.is_empty() || is_caused(stopped))
        };
        let mut all = containment::together(case.stopped.iter().filter(is_ours));
        // If the finding is itself an instance of a mechanism containing an error, report that
        // instance instead of the mechanism's earliest one.
        for stopped in &mut all {
            let own = (stopped.what.by, self.finding.event);
            if let Some(own) = case.stopped.iter().find(|it| (it.what.by, it.what.at) == own) {
                stopped.what = own.what.clone();
            }
        }
        all
    }

    pub(super) fn containment(&self, case: &Case) -> Vec<Containment> {
        let until = (self.finding.at + containment::LOOK_AHEAD).min(self.end);
        let judged = self.containers(case).into_iter().filter_map(|stopped| {
            let rerun = stopped.test().and_then(|it| self.results.get(&Rerun::Containment(it)));
            let confirmed = rerun.map(|(_, rerun)| {
                is_worse(&rerun.harm, &case.readings.harm, self.target.harm.is_some())
            });
            if stopped.is_presumed() && confirmed != Some(true) {
                return None;
            }
            let Stopped { what, times, .. } = stopped;
            let text = match times {
                1 => what.text,
                times => format!("{} ({times} times in all, up to t = {until})", what.text),
            };
            Some(Containment { text, confirmed, ..what })
        });
        judged.collect()
    }
}
