//! Finds the requests that a fault degraded, and from them the time to recover.
//!
//! The requests of one kind from one traffic source form a stream, which is compared with its own
//! baseline before the first fault. A baseline may have failures and slow responses too, so a
//! change is detected with a CUSUM test (Page, "Continuous Inspection Schemes", 1954).

use super::{FaultPeriod, Phase, Request, State, Stats};
use crate::protocols::mesh::Kind;
use crate::sim::collections::SmallMap;
use crate::sim::{Instant, Span};

/// A response counts as slow if it takes more than this many times the p99 latency measured before
/// the first fault.
const SLOW_FACTOR: u64 = 2;
/// A single request counts as degraded if it takes more than this many times the p99 latency
/// measured before the first fault.
const OUTLIER_FACTOR: u64 = 10;
/// Minimum time that an unanswered request must wait before it counts as failed.
const OVERDUE_MIN: Span = Span::millis(250);
/// The alarm threshold of the CUSUM test: requests count as degraded once the log-likelihood ratio
/// reaches it. On average, a false alarm occurs at most once in e^12 (about 160,000) requests.
const ALARM_THRESHOLD: f64 = 12.0;

/// Whether and when a group of requests recovered from the faults, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recovery {
    /// Recovery cannot be judged: there were no requests before the fault, or none after it began.
    Unknown,
    /// The fault did not make requests fail more often or take longer.
    Unaffected,
    /// The service returned to normal while the fault was still active. Holds the time from the
    /// start of the fault to the recovery.
    DuringFault(Span),
    /// The service returned to normal this long after the fault ended.
    AfterFault(Span),
    /// Requests were still failing, partial or slow at the end of the run.
    NotRecovered,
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
}

/// Marks long-unanswered requests as overdue, then computes the recovery time for each combination
/// of traffic source and request type.
pub(super) fn analyse(requests: &mut [Request], faults: &[FaultPeriod]) -> Vec<StreamRecovery> {
    let background = Stats::of(requests.iter().filter(|it| it.phase == Phase::Before));
    let mut streams: SmallMap<(usize, Kind), Vec<&mut Request>> = SmallMap::new();
    for request in requests {
        streams.entry((request.source, request.kind)).or_default().push(request);
    }
    let analyse = |((source, kind), mut requests): ((usize, Kind), Vec<&mut Request>)| {
        let before = requests.iter().map(|it| &**it).filter(|it| it.phase == Phase::Before);
        let baseline = Stats::of(before);
        mark_overdue(&mut requests, &baseline);
        // Stop the analysis at the first request whose outcome is still unknown. Of the requests
        // that started later, mostly the fast ones have finished, so including them would bias the
        // result.
        let is_decided = |it: &&Request| it.state != State::Pending || is_slow(it, &baseline);
        let decided: Vec<&Request> =
            requests.iter().map(|it| &**it).take_while(is_decided).collect();
        let (recovery, degraded_until) =
            measure_recovery(&decided, [&baseline, &background], faults);
        StreamRecovery { source, kind, recovery, degraded_until }
    };
    streams.into_iter().map(analyse).collect()
}

/// Marks an unanswered request as overdue if it has waited far longer than usual, and also longer
/// than the slowest successful request. Without the second condition, a service that is merely slow
/// would appear to fail.
fn mark_overdue(requests: &mut [&mut Request], baseline: &Stats) {
    let slowest = requests.iter().filter(|it| it.is_success()).map(|it| it.latency).max();
    let usual = baseline.p99.map(|p99| Span(p99.0 * SLOW_FACTOR));
    let limit = slowest.max(usual).unwrap_or_default().max(OVERDUE_MIN);
    for request in requests.iter_mut().filter(|it| it.state == State::Pending && it.latency > limit)
    {
        request.state = State::Overdue;
    }
}

fn is_slow(request: &Request, baseline: &Stats) -> bool {
    exceeds(request, baseline, SLOW_FACTOR)
}

fn exceeds(request: &Request, baseline: &Stats, factor: u64) -> bool {
    request.state != State::Failed
        && baseline.p99.is_some_and(|p99| request.latency.0 > p99.0 * factor)
}

/// Measures how `requests` recovered from each fault period. Returns the worst recovery and, for
/// each period, the start time of the last degraded request.
///
/// `baseline` and `background` are statistics from before the first fault. `baseline` covers the
/// same request type and traffic source as `requests`, and `background` covers all traffic.
fn measure_recovery(
    requests: &[&Request],
    [baseline, background]: [&Stats; 2],
    faults: &[FaultPeriod],
) -> (Recovery, Vec<Option<Instant>>) {
    let mut worst = if faults.is_empty() { Recovery::Unaffected } else { Recovery::Unknown };
    let (mut rest, mut degraded_until) = (requests, Vec::new());
    for (index, period) in faults.iter().enumerate() {
        let next = faults.get(index + 1);
        let count =
            next.map_or(rest.len(), |next| rest.partition_point(|it| it.start < next.start));
        let own = rest[..count].iter().copied().filter(|it| it.phase != Phase::Before);
        let own: Vec<&Request> = own.collect();
        rest = &rest[count..];
        let degraded = find_degraded(&own, baseline, background);
        degraded_until.push(degraded.last.map(|last| own[last].start));
        worst = worst.max(match degraded.last {
            None if own.is_empty() || baseline.requests == 0 => Recovery::Unknown,
            None => Recovery::Unaffected,
            Some(last) => classify_recovery(
                &own,
                last,
                degraded.normal_streak_needed(),
                period,
                next.is_some(),
            ),
        });
    }
    (worst, degraded_until)
}

/// Finds the requests that a fault degraded. Failed, partial or slow requests count as degraded if
/// they occur significantly more often than in `baseline`, the statistics from before the fault.
fn find_degraded(requests: &[&Request], baseline: &Stats, background: &Stats) -> Degraded {
    let during = Stats::of(requests.iter().copied().filter(|it| it.phase == Phase::During));
    // Tests whether a symptom (failed or partial responses) first appeared with the fault:
    // `baseline` must have no cases of it. That can happen by chance, so its rate during the fault
    // must also be over three times its earlier rate across all traffic (`background`).
    let is_new = |count: fn(&Stats) -> u64| {
        let expected = (count(background) * during.requests).div_ceil(background.requests.max(1));
        count(baseline) == 0 && count(&during) > 3 * expected
    };
    let (are_failures_new, are_partials_new) = (is_new(Stats::failed), is_new(|it| it.partial));
    let usual = |count: u64| (count as f64 + 0.5) / (baseline.requests as f64 + 1.0);
    // Start one CUSUM test each for failed, partial and slow requests, given the normal rate of
    // each. Slow means above the baseline's p99 latency, so the normal rate of slow requests is 1%.
    let fresh = [usual(baseline.failed()), usual(baseline.partial), 0.01].map(Cusum::new);
    let (mut tests, mut degraded) = (fresh, Degraded::default());
    for (index, request) in requests.iter().enumerate() {
        // After a long enough streak of normal requests, reset the CUSUM tests. Evidence from one
        // degradation must not count towards detecting the next.
        if degraded.last.is_some_and(|last| index == last + 1 + degraded.normal_streak_needed()) {
            tests = fresh;
        }
        let is_failed = matches!(request.state, State::Failed | State::Overdue);
        let is_partial = request.state == State::Partial;
        let is_unprecedented = is_failed && are_failures_new
            || is_partial && are_partials_new
            || exceeds(request, baseline, OUTLIER_FACTOR);
        let mut is_degraded = is_unprecedented && request.phase == Phase::During;
        let symptoms = [is_failed, is_partial, is_slow(request, baseline)];
        for (test, has_symptom) in tests.iter_mut().zip(symptoms) {
            is_degraded |= test.add(has_symptom);
        }
        if is_degraded {
            degraded.add(index);
        }
    }
    degraded
}

/// Statistics on the degraded (failed, partial or slow) requests in a sequence: how many there are,
/// and how many normal requests lie between them.
#[derive(Default)]
struct Degraded {
    /// The index of the last degraded request.
    last: Option<usize>,
    count: usize,
    total_gap: usize,
    longest_gap: usize,
}

impl Degraded {
    fn add(&mut self, index: usize) {
        let gap = self.last.replace(index).map_or(0, |last| index - last - 1);
        self.count += 1;
        self.total_gap += gap;
        self.longest_gap = self.longest_gap.max(gap);
    }

    /// Returns how many consecutive normal requests are needed to conclude that a degradation is
    /// over. It is more than the longest gap seen between degraded requests, and more than five
    /// times the mean gap.
    fn normal_streak_needed(&self) -> usize {
        self.longest_gap.max(5 * self.total_gap / self.count.max(1)) + 2
    }
}

/// Determines whether and when `requests` recovered from a fault. `last` is the index of the last
/// degraded (failed, partial or slow) request.
fn classify_recovery(
    requests: &[&Request],
    last: usize,
    quiet_needed: usize,
    period: &FaultPeriod,
    has_next_period: bool,
) -> Recovery {
    let (at, later) = (requests[last].start, &requests[last + 1..]);
    let in_fault = later.iter().take_while(|it| it.phase == Phase::During).count();
    match period.end {
        _ if in_fault >= quiet_needed && period.overlaps(at, period.start.max(at)) => {
            Recovery::DuringFault(at.since(period.start))
        }
        // The service recovered after the fault if at least `quiet_needed` normal requests
        // followed. If another fault follows, assume that it recovered, because only the last fault
        // decides whether the run ends unrecovered.
        Some(end) if has_next_period || later.len() >= quiet_needed => {
            Recovery::AfterFault(at.since(end))
        }
        Some(end) if at < end && later.len() > in_fault => Recovery::AfterFault(Span::ZERO),
        _ => Recovery::NotRecovered,
    }
}

/// A one-sided CUSUM test that detects a rise in the rate of a symptom, such as failed or slow
/// requests.
#[derive(Clone, Copy)]
struct Cusum {
    /// The amount added to `sum` for each request that has the symptom (such as a failure), as a
    /// log-likelihood ratio. For any other request, `normal_weight` is added instead.
    symptom_weight: f64,
    normal_weight: f64,
    sum: f64,
}

impl Cusum {
    /// Creates a CUSUM (cumulative sum) test for a symptom that normally has the probability
    /// `usual`. The test is tuned to detect a fivefold rise in the symptom's odds. If the raised
    /// probability would be below 5%, it is tuned to detect a rise to 5% instead.
    fn new(usual: f64) -> Cusum {
        let raised = (5.0 * usual / (1.0 + 4.0 * usual)).max(0.05);
        let (symptom_weight, normal_weight) =
            (libm::log(raised / usual), libm::log((1.0 - raised) / (1.0 - usual)));
        Cusum { symptom_weight, normal_weight, sum: 0.0 }
    }

    /// Adds one request to the test, and returns whether the cumulative sum has reached the alarm
    /// threshold.
    fn add(&mut self, has_symptom: bool) -> bool {
        // Cap the sum at `ALARM_THRESHOLD`, so that the alarm clears soon after the symptom stops,
        // however long it has lasted.
        let step = if has_symptom { self.symptom_weight } else { self.normal_weight };
        self.sum = (self.sum + step).clamp(0.0, ALARM_THRESHOLD);
        self.sum >= ALARM_THRESHOLD
    }
}
