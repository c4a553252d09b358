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

/// Something wrong with a run that violates no guarantee, and that no request shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unobserved {
    /// The run has had no leader since then, and no client has tried it.
    NoLeader(Instant),
    NoQuorum(Instant),
    /// A liveness property was not met from the one time to the other, but is met in the end.
    PastStall(&'static str, Instant, Instant),
    RepeatedWrites(u64),
    RepeatedMessages(u64),
}

impl Grade {
    /// Returns the grade that a finding gives to its run.
    fn of(run: &Assessment<'_>, finding: &Finding) -> Grade {
        match finding.grade {
            Severity::Deviation => Grade::Ok,
            Severity::Stall if run.is_error(finding) => Grade::Degraded,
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
        let is_degraded = counts.failed() + counts.slow + counts.wrong_reads > 0 || misses_slo;
        let of_requests = if is_degraded { Grade::Degraded } else { Grade::Ok };
        let bound = self.session.scenario().bounds.progress_within;
        let unobserved = self.unobserved().into_iter().map(|it| match it {
            Unobserved::NoLeader(since) | Unobserved::NoQuorum(since)
                if self.ago(since) >= bound =>
            {
                Grade::Stalled
            }
            _ => Grade::Degraded,
        });
        findings
            .map(|finding| Grade::of(self, finding))
            .chain(self.grade_of_services())
            .chain(unobserved)
            .fold(of_requests, Grade::min)
    }

    pub(crate) fn unobserved(&self) -> Vec<Unobserved> {
        let repeats = self.all_findings().filter(|it| it.is_repeated_work()).count() as u64;
        let repeats = (repeats > 0).then_some(match self.flow {
            Some(_) => Unobserved::RepeatedMessages(repeats),
            None => Unobserved::RepeatedWrites(repeats),
        });
        self.final_outage().into_iter().chain(self.past_stall()).chain(repeats).collect()
    }

    /// Returns a stall that is in the lanes, but of which the final verdicts know nothing.
    fn past_stall(&self) -> Option<Unobserved> {
        let verdicts = self.session.panel().verdicts(self.now);
        let is_reported = |property| {
            verdicts.iter().any(|verdict| verdict.property == property && verdict.first.is_some())
        };
        let stall = self
            .session
            .silent_stalls()
            .find(|stall| !self.is_error(&stall.finding) && !is_reported(stall.finding.property))?;
        Some(Unobserved::PastStall(stall.finding.property, stall.finding.at, stall.last))
    }

    /// Returns the outage with which the run ends, if no request has met it.
    fn final_outage(&self) -> Option<Unobserved> {
        let (cluster, slo) = (&self.cluster, self.session.scenario().bounds.on_time);
        let (since, outage): (_, fn(_) -> _) = if cluster.has_stable_leader(self.session)
            && cluster.leaders.is_empty()
        {
            // A first election takes a moment.
            let has_had_time = self.now.0 >= self.session.scenario().bounds.progress_within.0;
            (
                self.leaderless_period().map(|it| it.0).or(has_had_time.then_some(Instant::ZERO))?,
                Unobserved::NoLeader,
            )
        } else {
            let voting = cluster.voting.as_ref().filter(|it| it.is_lost() && it.spare() > 0)?;
            (
                self.while_stopped(&voting.voters, voting.spare() + 1).last()?.start,
                Unobserved::NoQuorum,
            )
        };
        let is_tried = self.current.requests.open > 0 || self.counts_since(since + slo).total() > 0;
        (!is_tried).then(|| outage(since))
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
