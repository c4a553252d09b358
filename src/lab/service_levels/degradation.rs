//! Finds the requests that a fault degraded.
//!
//! The requests of one kind from one traffic source form a stream, which is compared with its own
//! baseline before the first fault. A baseline may have failures and slow responses too, so a
//! change is detected with a CUSUM test (Page, "Continuous Inspection Schemes", 1954). That test
//! needs several bad requests. So simpler rules cover the end of a degradation and the end of the
//! run, where one failure is enough to put a recovery in doubt.

use super::{Phase, Request, State, Stats};
use crate::sim::Span;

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
/// Until this many requests have succeeded, a symptom that the baseline lacks continues a
/// degradation.
pub(super) const PROBATION: usize = 10;
/// This many requests in a row with a symptom that the baseline lacks are a degradation.
const RELAPSE_MIN: usize = 3;
/// Failures at the end of a run are a degradation if the baseline makes them less likely than this.
const CHANCE_MAX: f64 = 1e-4;

/// The statistics from before the first fault with which a stream is compared.
#[derive(Clone, Copy)]
pub(super) struct Baseline {
    pub own: Stats,
    /// The statistics of all streams together.
    pub background: Stats,
}

impl Baseline {
    fn is_exceeded_by(&self, latency: Span, factor: u64) -> bool {
        self.own.p99.is_some_and(|p99| latency.0 > p99.0 * factor)
    }

    /// Returns whether a request that has taken this long is degraded, whatever happens to it next.
    pub fn is_outlier(&self, latency: Span) -> bool {
        self.is_exceeded_by(latency, OUTLIER_FACTOR)
    }

    fn is_slow(&self, request: &Request) -> bool {
        request.state != State::Failed && self.is_exceeded_by(request.latency, SLOW_FACTOR)
    }

    /// Returns whether a request is in flight, and may yet turn out to be normal.
    pub fn is_undecided(&self, request: &Request) -> bool {
        request.state == State::Pending && !self.is_slow(request)
    }

    /// Estimates the probability of a symptom that occurred `count` times.
    fn usual_rate(&self, count: u64) -> f64 {
        (count as f64 + 0.5) / (self.own.requests as f64 + 1.0)
    }

    /// Returns whether a request failed or was partial, although none did so before the fault.
    fn has_never_seen(&self, request: &Request) -> bool {
        request.is_failure() && self.own.failed() == 0
            || request.state == State::Partial && self.own.partial == 0
    }

    /// Like `has_never_seen`, for all streams. A rare kind can have missed the usual failures by
    /// chance.
    fn has_nobody_seen(&self, request: &Request) -> bool {
        request.is_failure() && self.background.failed() == 0
            || request.state == State::Partial && self.background.partial == 0
    }

    /// Marks an unanswered request as overdue if it has waited far longer than usual, and also
    /// longer than the slowest successful request. Without the second condition, a service that is
    /// merely slow would appear to fail.
    pub fn mark_overdue(&self, requests: &mut [&mut Request]) {
        let successes = requests.iter().filter(|request| request.is_success());
        let slowest = successes.map(|request| request.latency).max();
        let usual = self.own.p99.map(|p99| Span(p99.0 * SLOW_FACTOR));
        let limit = slowest.max(usual).unwrap_or_default().max(OVERDUE_MIN);
        for request in requests {
            if request.state == State::Pending && request.latency > limit {
                request.state = State::Overdue;
            }
        }
    }

    /// Finds the requests that a fault degraded. Failed, partial or slow requests count as degraded
    /// if they occur significantly more often than before the fault.
    pub fn find_degraded(&self, requests: &[&Request]) -> Degraded {
        let during = requests.iter().copied().filter(|request| request.phase == Phase::During);
        let during = Stats::of(during);
        let are_failures_new = self.is_new(Stats::failed, &during);
        let are_partials_new = self.is_new(|stats| stats.partial, &during);
        // Slow means above the baseline's p99 latency, so the normal rate of slow requests is 1%.
        let rates = [self.usual_rate(self.own.failed()), self.usual_rate(self.own.partial), 0.01];
        let fresh = rates.map(Cusum::new);
        let mut tests = fresh;
        let mut degraded = Degraded::default();
        let mut successes_since = 0;
        let mut unseen_in_a_row = 0;
        for (index, request) in requests.iter().enumerate() {
            // After a long enough streak of normal requests, reset the CUSUM tests. Evidence from
            // one degradation must not count towards detecting the next.
            let streak = degraded.normal_streak_needed();
            if degraded.last.is_some_and(|last| index == last + 1 + streak) {
                tests = fresh;
            }
            let is_partial = request.state == State::Partial;
            let is_outlier = request.state != State::Failed && self.is_outlier(request.latency);
            unseen_in_a_row = if self.has_never_seen(request) { unseen_in_a_row + 1 } else { 0 };

            let is_unprecedented = request.is_failure() && are_failures_new
                || is_partial && are_partials_new
                || is_outlier;
            let continues = (self.has_nobody_seen(request) || is_outlier)
                && successes_since < PROBATION
                || (request.is_failure() || unseen_in_a_row > 0) && successes_since == 0;
            let mut is_degraded = is_unprecedented && request.phase == Phase::During
                || continues && degraded.last.is_some()
                || unseen_in_a_row >= RELAPSE_MIN;
            let symptoms = [request.is_failure(), is_partial, self.is_slow(request)];
            for (test, has_symptom) in tests.iter_mut().zip(symptoms) {
                is_degraded |= test.add(has_symptom);
            }
            if is_degraded {
                degraded.add(index);
                successes_since = 0;
            } else if request.is_success() {
                successes_since += 1;
            }
        }
        degraded
    }

    /// Returns whether a symptom first appeared with the fault. A baseline can lack it by chance,
    /// so its rate during the fault must also be over three times its earlier rate across all
    /// traffic.
    fn is_new(&self, count: fn(&Stats) -> u64, during: &Stats) -> bool {
        let all = &self.background;
        let expected = (count(all) * during.requests).div_ceil(all.requests.max(1));
        count(&self.own) == 0 && count(during) > 3 * expected
    }

    /// Returns the index of the last request that failed or hangs, if no success follows it and the
    /// baseline does not explain that. `requests` are the last of their stream.
    pub fn find_final_outage(&self, requests: &[&Request]) -> Option<usize> {
        let hangs = |request: &Request| {
            request.state == State::Pending
                && request.latency > OVERDUE_MIN
                && self.is_outlier(request.latency)
        };
        let decided = self.decided(requests);
        let last_success = decided.iter().rposition(|request| request.is_success());
        let since = last_success.map_or(0, |index| index + 1);
        let is_bad = |index: &usize| decided[*index].is_failure() || hangs(decided[*index]);
        let bad: Vec<usize> = (since..decided.len()).filter(is_bad).collect();
        let usual = if self.own.failed() > 0 { self.own } else { self.background };
        let rate = usual.failed() as f64 / usual.requests.max(1) as f64;
        if libm::pow(rate, bad.len() as f64) >= CHANCE_MAX {
            return None;
        }
        bad.last().copied()
    }

    /// Returns the requests before the first whose outcome is still unknown. Of those that started
    /// later, mostly the fast ones have finished, so they are no fair sample.
    pub fn decided<'a, 'r>(&self, requests: &'a [&'r Request]) -> &'a [&'r Request] {
        let count = requests.iter().take_while(|request| !self.is_undecided(request)).count();
        &requests[..count]
    }
}

/// Statistics on the degraded (failed, partial or slow) requests in a sequence: how many there are,
/// and how many normal requests lie between them.
#[derive(Default)]
pub(super) struct Degraded {
    /// The index of the last degraded request.
    pub last: Option<usize>,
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

    /// Returns how many normal requests are needed to conclude that a degradation is over. It is
    /// more than the longest gap seen between degraded requests, and more than five times the mean
    /// gap.
    pub fn normal_streak_needed(&self) -> usize {
        self.longest_gap.max(5 * self.total_gap / self.count.max(1)) + 2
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
