//! Grades a run by the worst that has happened in it so far.
//!
//! The grade is the worst of four: those of the oracles' verdicts, of the request counts, of a
//! service graph's service levels, and of the problems that no request shows.
//!
//! An *oracle* checks one property, and its *verdict* has the first *finding*, or violation, if
//! there was one. A finding's own `grade` field is its [`Severity`], which is not a [`Grade`].
//! Grades are ordered worst first, so `min` picks the worse of two.

use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::failures::{available, windowed_slos};
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::Instant;

use super::{Assessment, properties};
use crate::scenario::Expectation;
use crate::service_levels::{GroupServiceLevel, QueueLevel, Status};

/// The most severe outcome of a run, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grade {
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
pub enum Unobserved {
    /// The run has had no leader since then, and no client has tried it.
    NoLeader(Instant),
    /// The same for a lost quorum.
    NoQuorum(Instant),
    /// A liveness property was not met between the two times, but is met in the end.
    PastStall(&'static str, Instant, Instant),
    RepeatedWrites(u64),
    RepeatedMessages(u64),
}

impl Grade {
    /// Returns the grade that a finding gives to its run.
    fn of(run: &Assessment<'_>, finding: &Finding) -> Grade {
        match finding.grade {
            // A deviation is a tolerated error, such as a lagging replica.
            Severity::Deviation => Grade::Ok,
            // A liveness violation that clients cannot see, such as replicas that stay different.
            Severity::Stall if run.is_error(finding) => Grade::Degraded,
            Severity::Stall => Grade::Stalled,
            Severity::Breach | Severity::Failure => Grade::of_violation(finding),
        }
    }

    fn of_violation(finding: &Finding) -> Grade {
        if finding.is_safety() {
            Grade::Unsafe
        } else if properties::is(finding, &[&available::KIND, &windowed_slos::SERVED]) {
            Grade::Unavailable
        } else {
            Grade::Degraded
        }
    }
}

impl Assessment<'_> {
    /// Grades the whole run. For a service graph, this measures every request, so it is too slow to
    /// call for each frame.
    pub fn grade(&self) -> Grade {
        let mut worst = self.grade_of_requests();
        for verdict in &self.session.oracles().verdicts(self.now) {
            if let Some(finding) = &verdict.first {
                worst = worst.min(Grade::of(self, finding));
            }
        }
        for problem in self.unobserved() {
            worst = worst.min(self.grade_of_unobserved(problem));
        }
        worst.min(self.grade_of_services())
    }

    fn grade_of_requests(&self) -> Grade {
        let counts = self.counts_since(Instant::ZERO);
        let has_bad_requests = counts.failed() + counts.slow + counts.wrong_reads > 0;
        let misses_slo =
            self.session.objectives().iter().any(|objective| objective.status == Status::Missed);
        if has_bad_requests || misses_slo { Grade::Degraded } else { Grade::Ok }
    }

    fn grade_of_unobserved(&self, problem: Unobserved) -> Grade {
        let bound = self.session.scenario().bounds.progress_within;
        match problem {
            // An outage that has outlasted the deadline for progress is a stall, even without
            // clients.
            Unobserved::NoLeader(since) | Unobserved::NoQuorum(since)
                if self.ago(since) >= bound =>
            {
                Grade::Stalled
            }
            _ => Grade::Degraded,
        }
    }

    fn grade_of_services(&self) -> Grade {
        let Some(recorder) = self.session.service_levels() else { return Grade::Ok };
        let measured = recorder.levels(self.now);

        // The oracle for the success rate can miss an outage that has too few requests, so check
        // the groups here. But do not contradict that oracle if it says that the rate held.
        if measured.levels.iter().any(has_mostly_failed) && !self.has_success_rate_held() {
            return Grade::Unavailable;
        }

        let overall = measured.overall();
        let is_degraded = overall.recovery.was_degraded()
            || measured.queues.iter().any(QueueLevel::is_harmed)
            || overall.whole_run.failed() + overall.whole_run.partial > 0
            || (self.has_had_gray_failure() && self.has_had_late_response());
        if is_degraded { Grade::Degraded } else { Grade::Ok }
    }

    fn has_success_rate_held(&self) -> bool {
        let held = Expectation::Held(windowed_slos::SERVED.property.to_owned());
        held.judge(self.session.oracles(), self.now).is_met()
    }

    fn has_had_gray_failure(&self) -> bool {
        self.findings.episodes.iter().any(|episode| {
            properties::is(episode.finding, &[&gray_failure::KIND])
                && !episode.is_plain_outage(self.session)
        })
    }

    fn has_had_late_response(&self) -> bool {
        let on_time = self.session.scenario().bounds.on_time;
        let mut requests = self.session.requests().newest(self.session.next_record());
        requests.any(|request| request.latency > on_time)
    }

    /// Lists the problems of the whole run that violate no guarantee, and that no request shows.
    pub fn unobserved(&self) -> Vec<Unobserved> {
        let problems = [self.final_outage(), self.past_stall(), self.repeated_work()];
        problems.into_iter().flatten().collect()
    }

    /// Returns the outage that lasts until the end of the run, if no request has run into it.
    fn final_outage(&self) -> Option<Unobserved> {
        let is_leaderless =
            self.cluster.has_stable_leader(self.session) && self.cluster.leaders.is_empty();
        let since =
            if is_leaderless { self.leaderless_since()? } else { self.quorum_lost_since()? };

        let on_time = self.session.scenario().bounds.on_time;
        // A request has run into the outage if it is still open, or if it finished at least
        // `on_time` after the outage began.
        let has_affected_request =
            self.current.requests.open > 0 || self.counts_since(since + on_time).total() > 0;
        if has_affected_request {
            return None;
        }
        Some(if is_leaderless { Unobserved::NoLeader(since) } else { Unobserved::NoQuorum(since) })
    }

    fn leaderless_since(&self) -> Option<Instant> {
        if let Some((start, _)) = self.leaderless_period() {
            return Some(start);
        }
        // No leader was ever lost, so none was elected. A first election takes a moment, so count
        // this as an outage only after the deadline for progress.
        let has_had_time =
            self.ago(Instant::ZERO) >= self.session.scenario().bounds.progress_within;
        has_had_time.then_some(Instant::ZERO)
    }

    fn quorum_lost_since(&self) -> Option<Instant> {
        let voting = self.cluster.voting.as_ref()?;
        if !voting.is_lost() || voting.spare() == 0 {
            return None;
        }
        Some(self.periods_without_quorum(voting).last()?.start)
    }

    /// Returns a stall that occurred during the run, but that the final verdicts do not report.
    fn past_stall(&self) -> Option<Unobserved> {
        let verdicts = self.session.oracles().verdicts(self.now);
        let is_reported = |property| {
            verdicts.iter().any(|verdict| verdict.property == property && verdict.first.is_some())
        };
        let stall = self
            .session
            .silent_stalls()
            .find(|stall| !self.is_error(&stall.finding) && !is_reported(stall.finding.property))?;
        Some(Unobserved::PastStall(stall.finding.property, stall.finding.at, stall.last))
    }

    fn repeated_work(&self) -> Option<Unobserved> {
        let repeats =
            self.all_findings().filter(|finding| finding.is_repeated_work()).count() as u64;
        if repeats == 0 {
            return None;
        }
        Some(if self.is_service_graph() {
            Unobserved::RepeatedMessages(repeats)
        } else {
            Unobserved::RepeatedWrites(repeats)
        })
    }
}

/// Returns whether most of a group's requests failed during the faults, and more than one did.
fn has_mostly_failed(group: &GroupServiceLevel) -> bool {
    group.during.failed() > group.during.succeeded.max(1)
}
