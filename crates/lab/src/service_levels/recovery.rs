//! Decides whether and when each stream of requests recovered from the faults.
//!
//! A *stream* is the requests of one kind from one traffic source. A *fault period* is a time in
//! which at least one fault was active. `degradation` finds the requests that a fault degraded.
//!
//! A stream has recovered when enough successes follow its last degraded request. Nothing else is
//! evidence: not a request in flight, not the absence of requests, and not the start of another
//! fault.
//!
//! In this example, `x` is a degraded request and `.` is a success:
//!
//! ```text
//! fault period       [=========]
//! requests      .....xx.xxx.xxxxx.xx..........
//!                              |<->|  Recovery::AfterFault
//! ```
//!
//! The *baseline* is the statistics of the requests before the first fault.

use faultlab_protocols::protocols::mesh::Kind;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Instant, Span};

use super::degradation::{Baseline, PROBATION};
use super::{FaultPeriod, Phase, Request, State, Stats};

/// Minimum number of successes that show a recovery.
const SUCCESSES_MIN: usize = 2;
/// Fewer failures than this, and nothing else, do not show that a stream is down.
const FAILURES_MIN: usize = 3;

/// Whether and when a group of requests recovered from the faults, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Recovery {
    /// Recovery cannot be judged: no request succeeded before the fault, or none after it began.
    Unknown,
    /// The fault did not make requests fail more often or take longer.
    Unaffected,
    /// The service returned to normal while the fault was still active. Holds the time from the
    /// start of the fault to the recovery.
    DuringFault(Span),
    /// The service returned to normal this long after the fault ended.
    AfterFault(Span),
    /// The fault degraded requests, and too few have finished since it ended to tell.
    Unconfirmed,
    /// Requests were still failing, partial or slow at the end of the run.
    NotRecovered,
}

impl Recovery {
    /// Returns whether the faults degraded requests, even if those have recovered since.
    pub(crate) const fn was_degraded(self) -> bool {
        !matches!(self, Recovery::Unknown | Recovery::Unaffected)
    }

    /// Returns whether the faults degraded requests, and no recovery has been seen since.
    pub const fn is_outstanding(self) -> bool {
        matches!(self, Recovery::Unconfirmed | Recovery::NotRecovered)
    }
}

/// The recovery analysis for the requests of one type from one traffic source.
pub(super) struct StreamRecovery {
    pub source: usize,
    pub kind: Kind,
    /// The worst recovery from any of the run's fault periods.
    pub recovery: Recovery,
    /// For each period in which a fault was active, the start time of the last degraded (failed,
    /// partial or slow) request, if any.
    pub degraded_until: Vec<Option<Instant>>,
    /// Whether its last requests all failed, even if they also failed before the faults.
    pub is_down: bool,
}

/// Marks long-unanswered requests as overdue, then computes the recovery time for each combination
/// of traffic source and request type.
pub(super) fn analyse(requests: &mut [Request], faults: &[FaultPeriod]) -> Vec<StreamRecovery> {
    let all_streams = Stats::of(requests.iter().filter(|request| request.phase == Phase::Before));
    let mut streams: SmallMap<(usize, Kind), Vec<&mut Request>> = SmallMap::new();
    for request in requests {
        streams.entry((request.source, request.kind)).or_default().push(request);
    }

    let mut results = Vec::new();
    for ((source, kind), mut requests) in streams {
        let before = requests.iter().filter(|request| request.phase == Phase::Before);
        let baseline =
            Baseline { stream: Stats::of(before.map(|request| &**request)), all_streams };
        baseline.mark_overdue(&mut requests);
        assign_periods(&mut requests, &baseline, faults);

        let requests: Vec<&Request> = requests.iter().map(|request| &**request).collect();
        let mut result = StreamRecovery {
            source,
            kind,
            recovery: if faults.is_empty() { Recovery::Unaffected } else { Recovery::Unknown },
            degraded_until: vec![None; faults.len()],
            is_down: is_down(&requests),
        };
        Stream { baseline, faults }.measure(&requests, &mut result);
        results.push(result);
    }
    results
}

/// Sets the fault period to which any harm to each request is due.
fn assign_periods(requests: &mut [&mut Request], baseline: &Baseline, faults: &[FaultPeriod]) {
    // The period of the previous request, if that request failed.
    let mut failing_in = None;
    for request in requests {
        let next = faults.partition_point(|period| period.start <= request.start);
        let latest = next.saturating_sub(1);
        request.period = latest;

        // A request that was proceeding normally when the next fault began belongs to that fault.
        if let Some(next_period) = faults.get(next) {
            let waited = next_period.start.since(request.start);
            let was_in_flight = waited <= request.latency;
            // It was not proceeding normally if it had already waited far too long, or if the
            // request before it failed in the earlier period.
            let was_healthy = !baseline.is_outlier(waited) && failing_in != Some(latest);
            if was_in_flight && was_healthy {
                request.period = next;
            }
        }
        failing_in = request.is_failure().then_some(request.period);
    }
}

/// Returns whether a stream's last finished requests all failed.
fn is_down(requests: &[&Request]) -> bool {
    let finished = requests.iter().rev().filter(|request| request.state != State::Pending);
    let last: Vec<_> = finished.take(PROBATION).collect();
    last.len() >= FAILURES_MIN && last.iter().all(|request| request.is_failure())
}

/// The end of a stream's degraded requests.
#[derive(Clone, Copy)]
struct Degradation {
    /// The index of the last degraded request.
    last: usize,
    /// The number of later successes that shows a recovery, and not just a lull.
    streak: usize,
}

/// What the requests of one stream are judged against.
struct Stream<'a> {
    baseline: Baseline,
    faults: &'a [FaultPeriod],
}

impl Stream<'_> {
    /// Measures the recovery from each fault period, and keeps the worst in `result`.
    fn measure(&self, requests: &[&Request], result: &mut StreamRecovery) {
        // If a fault begins before the stream has recovered from the previous one, the requests of
        // both periods are judged together. These are the requests since the last recovery.
        let mut unresolved: Vec<&Request> = Vec::new();
        // The end of the first of those periods after which requests were still degraded.
        let mut outlasted_fault_end: Option<Instant> = None;

        let by_period = self.group_by_period(requests);
        for (index, period_requests) in by_period.iter().enumerate() {
            let is_final = index + 1 == by_period.len();
            unresolved.extend(period_requests);
            unresolved.sort_by_key(|request| request.start);

            let Some(degradation) = self.find_degradation(&unresolved, is_final) else {
                result.recovery = result.recovery.max(self.without_degradation(&unresolved));
                unresolved.clear();
                outlasted_fault_end = None;
                continue;
            };
            let Request { start, period, .. } = *unresolved[degradation.last];
            result.degraded_until[period] = result.degraded_until[period].max(Some(start));

            let recovery = self.classify(&unresolved, degradation, is_final);
            if recovery.is_outstanding() && !is_final {
                // Judge these requests again, together with those of the next period.
                let fault_end = self.faults[period].end.filter(|end| *end <= start);
                outlasted_fault_end = outlasted_fault_end.or(fault_end);
                continue;
            }

            result.recovery = result.recovery.max(recovery);
            // If the degradation outlasted an earlier fault, also count from the end of that fault.
            if let Some(end) = outlasted_fault_end.take() {
                result.recovery = result.recovery.max(Recovery::AfterFault(start.since(end)));
            }
            unresolved.clear();
        }
    }

    /// Finds where the degraded requests end, if there are any. `is_final` says that no later fault
    /// period has requests. A few failures at the very end then count as degraded too.
    fn find_degradation(&self, requests: &[&Request], is_final: bool) -> Option<Degradation> {
        let degraded = self.baseline.find_degraded(requests);
        let outage = if is_final { self.baseline.find_final_outage(requests) } else { None };
        let last = degraded.last.max(outage)?;
        Some(Degradation { last, streak: degraded.normal_streak_needed() })
    }

    /// Returns the requests of each fault period, up to the last period that has any.
    fn group_by_period<'r>(&self, requests: &[&'r Request]) -> Vec<Vec<&'r Request>> {
        let mut by_period = vec![Vec::new(); self.faults.len()];
        for request in requests.iter().filter(|request| request.phase != Phase::Before) {
            by_period[request.period].push(*request);
        }
        while by_period.last().is_some_and(Vec::is_empty) {
            by_period.pop();
        }
        by_period
    }

    /// Judges requests of which none stands out from the baseline.
    fn without_degradation(&self, requests: &[&Request]) -> Recovery {
        let has_baseline = self.baseline.stream.succeeded > 0;
        if has_baseline && requests.iter().any(|request| request.is_success()) {
            Recovery::Unaffected
        } else {
            Recovery::Unknown
        }
    }

    /// Determines whether and when `requests` recovered from a degradation. `is_final` says that no
    /// later fault period has requests.
    fn classify(
        &self,
        requests: &[&Request],
        degradation: Degradation,
        is_final: bool,
    ) -> Recovery {
        let Degradation { last, streak } = degradation;
        let degraded_until = requests[last].start;
        let period = self.faults[requests[last].period];
        let later = self.baseline.decided(requests).get(last + 1..).unwrap_or_default();
        let successes = || later.iter().filter(|request| request.is_success());
        let successes_after_fault = successes()
            .filter(|request| period.end.is_some_and(|end| end <= request.start))
            .count();
        let all_successes = successes().count();
        let successes_during_fault = all_successes - successes_after_fault;

        if successes_during_fault >= streak {
            return Recovery::DuringFault(degraded_until.since(period.start));
        }
        let Some(fault_end) = period.end else { return Recovery::NotRecovered };

        // The fault has ended, so `PROBATION` successes are normally enough. Require the whole
        // streak if requests were degraded even after the fault, and the run has no later fault
        // period in which a relapse would show.
        let has_outlasted_fault = fault_end <= degraded_until;
        let needed = if is_final && has_outlasted_fault { streak } else { streak.min(PROBATION) };
        if successes_after_fault >= SUCCESSES_MIN && all_successes >= needed {
            Recovery::AfterFault(degraded_until.since(fault_end))
        } else if has_outlasted_fault {
            Recovery::NotRecovered
        } else {
            Recovery::Unconfirmed
        }
    }
}
