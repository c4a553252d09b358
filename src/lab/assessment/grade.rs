//! The worst that has happened in the whole run so far.

use super::{Assessment, properties};
use crate::lab::scenario::Expectation;
use crate::lab::service_levels::{GroupServiceLevel, QueueLevel, Recovery, Status};

use crate::oracles::errors::gray_failure;
use crate::oracles::failures::{available, windowed_slos};
use crate::oracles::{Finding, Severity};
use crate::sim::Instant;

/// The most severe outcome of a run, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Grade {
    /// A safety property was violated.
    Unsafe,
    /// The availability guarantee was violated: requests went unanswered, or all writes failed.
    Unavailable,
    /// Another liveness property was violated.
    Stalled,
    /// Requests were slow or incomplete, or so few failed that no guarantee was violated.
    Degraded,
    Ok,
}

impl Grade {
    /// Returns the grade that a finding gives to its run.
    fn of(finding: &Finding) -> Grade {
        match finding.grade {
            Severity::Deviation => Grade::Ok,
            Severity::Stall => Grade::Stalled,
            _ if finding.is_safety() => Grade::Unsafe,
            _ if properties::is(finding, &[&available::KIND, &windowed_slos::SERVED]) => {
                Grade::Unavailable
            }
            _ => Grade::Degraded,
        }
    }
}

impl Assessment<'_> {
    /// Grades the whole run. For a service graph, this measures every request, so it is too slow to
    /// call for each frame.
    pub(crate) fn grade(&self) -> Grade {
        let verdicts = self.session.panel().verdicts(self.now);
        let findings = verdicts.iter().filter_map(|verdict| verdict.first.as_ref());
        let counts = self.counts_since(Instant::ZERO);
        let misses_slo = self.session.objectives().iter().any(|it| it.status == Status::Missed);
        let is_degraded = counts.failed() + counts.slow > 0 || misses_slo;
        let of_requests = if is_degraded { Grade::Degraded } else { Grade::Ok };
        findings.map(Grade::of).chain(self.grade_of_services()).fold(of_requests, Grade::min)
    }

    fn grade_of_services(&self) -> Option<Grade> {
        let (session, scenario) = (self.session, self.session.scenario());
        let levels = session.service_levels()?.levels(self.now);
        let is_down = |it: &GroupServiceLevel| it.during.failed() > it.during.succeeded.max(1);
        // An outage may have too few requests for the success rate to be judged. If that rate was
        // judged and held, only a few requests failed, and the grade must not contradict it.
        let served = Expectation::Held(windowed_slos::SERVED.property.to_owned());
        if levels.levels.iter().any(is_down) && !served.judge(session.panel(), self.now).is_met() {
            return Some(Grade::Unavailable);
        }
        let is_gray = self.findings.episodes.iter().any(|episode| {
            properties::is(episode.finding, &[&gray_failure::KIND])
                && !episode.is_plain_outage(session)
        });
        let mut requests = session.requests().newest(session.next_record());
        let all = levels.overall();
        let is_degraded = all.recovery > Recovery::Unaffected
            || levels.queues.iter().any(QueueLevel::is_harmed)
            || all.whole_run.failed() + all.whole_run.partial > 0
            || is_gray && requests.any(|request| request.latency > scenario.bounds.on_time);
        is_degraded.then_some(Grade::Degraded)
    }
}
