//! Decides whether and when each stream of requests recovered from the faults.
//!
//! A stream has recovered when enough successes follow its last degraded request. Nothing else is
//! evidence: not a request in flight, not the absence of requests, and not the start of another
//! fault.

use super::degradation::{Baseline, PROBATION};
use super::{FaultPeriod, Phase, Request, State, Stats};
use crate::protocols::mesh::Kind;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{Instant, Span};

/// Minimum number of successes that show a recovery.
const SUCCESSES_MIN: usize = 2;
/// Fewer failures than this, and nothing else, do not show that a stream is down.
const FAILURES_MIN: usize = 3;

/// Whether and when a group of requests recovered from the faults, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recovery {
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
    /// Returns whether the faults degraded requests, and no recovery has been seen since.
    pub(crate) const fn is_outstanding(self) -> bool {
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
    /// Whether its last requests all failed, even if that is no change from before the faults.
    pub is_down: bool,
}

/// Marks long-unanswered requests as overdue, then computes the recovery time for each combination
/// of traffic source and request type.
pub(super) fn analyse(requests: &mut [Request], faults: &[FaultPeriod]) -> Vec<StreamRecovery> {
    let is_before = |request: &&Request| request.phase == Phase::Before;
    let background = Stats::of(requests.iter().filter(is_before));
    let mut streams: SmallMap<(usize, Kind), Vec<&mut Request>> = SmallMap::new();
    for request in requests {
        streams.entry((request.source, request.kind)).or_default().push(request);
    }
    let mut results = Vec::new();
    for ((source, kind), mut requests) in streams {
        let own = Stats::of(requests.iter().map(|request| &**request).filter(is_before));
        let baseline = Baseline { own, background };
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
    let mut failing_in = None;
    for request in requests {
        let next = faults.partition_point(|period| period.start <= request.start);
        let latest = next.saturating_sub(1);
        // If all was well when the next fault caught a request, it says nothing about the last one.
        let is_caught = faults.get(next).is_some_and(|period| {
            let waited = period.start.since(request.start);
            waited <= request.latency && !baseline.is_outlier(waited) && failing_in != Some(latest)
        });
        request.period = if is_caught { next } else { latest };
        failing_in = if request.is_failure() { Some(request.period) } else { None };
    }
}

fn is_down(requests: &[&Request]) -> bool {
    let finished = requests.iter().rev().filter(|request| request.state != State::Pending);
    let last: Vec<_> = finished.take(PROBATION).collect();
    last.len() >= FAILURES_MIN && last.iter().all(|request| request.is_failure())
}

/// What the requests of one stream are judged against.
struct Stream<'a> {
    baseline: Baseline,
    faults: &'a [FaultPeriod],
}

impl Stream<'_> {
    /// Measures the recovery from each fault period, and keeps the worst in `result`.
    fn measure(&self, requests: &[&Request], result: &mut StreamRecovery) {
        let mut by_period = vec![Vec::new(); self.faults.len()];
        for request in requests.iter().filter(|request| request.phase != Phase::Before) {
            by_period[request.period].push(*request);
        }
        let Some(final_period) = by_period.iter().rposition(|own| !own.is_empty()) else { return };
        // The requests since the last recovery. They span several periods if a fault begins too
        // soon.
        let mut open: Vec<&Request> = Vec::new();
        // The end of the first of those periods that the degradation outlasted.
        let mut outlasted: Option<Instant> = None;
        for (index, own) in by_period.into_iter().enumerate().take(final_period + 1) {
            open.extend(own);
            open.order_by_key(|request| request.start);
            let is_final = index == final_period;
            let degraded = self.baseline.find_degraded(&open);
            let outage = if is_final { self.baseline.find_final_outage(&open) } else { None };
            let mut recovery = self.without_degradation(&open);
            if let Some(last) = degraded.last.max(outage) {
                let at = open[last].start;
                let period = open[last].period;
                result.degraded_until[period] = result.degraded_until[period].max(Some(at));
                let streak = degraded.normal_streak_needed();
                recovery = self.classify(&open, last, streak, is_final);
                if recovery.is_outstanding() && !is_final {
                    outlasted = outlasted.or(self.faults[period].end.filter(|end| *end <= at));
                    continue;
                }
                if let Some(end) = outlasted {
                    recovery = recovery.max(Recovery::AfterFault(at.since(end)));
                }
            }
            result.recovery = result.recovery.max(recovery);
            open.clear();
            outlasted = None;
        }
    }

    /// Judges requests of which none stands out from the baseline.
    fn without_degradation(&self, requests: &[&Request]) -> Recovery {
        if self.baseline.own.succeeded > 0 && requests.iter().any(|request| request.is_success()) {
            Recovery::Unaffected
        } else {
            Recovery::Unknown
        }
    }

    /// Determines whether and when `requests` recovered. `last` is the index of the last degraded
    /// one, and `streak` the number of successes that rules out a lull in the degradation.
    fn classify(
        &self,
        requests: &[&Request],
        last: usize,
        streak: usize,
        is_final: bool,
    ) -> Recovery {
        let at = requests[last].start;
        let period = self.faults[requests[last].period];
        let later = self.baseline.decided(requests).get(last + 1..).unwrap_or_default();
        let successes = later.iter().filter(|request| request.is_success());
        let has_ended_by = |time: Instant| period.end.is_some_and(|end| end <= time);
        let after_fault = successes.clone().filter(|request| has_ended_by(request.start)).count();
        let in_fault = successes.count() - after_fault;
        if in_fault >= streak {
            return Recovery::DuringFault(at.since(period.start));
        }
        let Some(end) = period.end else { return Recovery::NotRecovered };
        // A long streak is needed only if the degradation outlasted its fault, and no later period
        // would show that it goes on.
        let needed = if is_final && end <= at { streak } else { streak.min(PROBATION) };
        if after_fault >= SUCCESSES_MIN && in_fault + after_fault >= needed {
            Recovery::AfterFault(at.since(end))
        } else if at < end {
            Recovery::Unconfirmed
        } else {
            Recovery::NotRecovered
        }
    }
}
