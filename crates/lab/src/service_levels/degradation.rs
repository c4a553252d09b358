//! Finds the requests that a fault degraded.
//!
//! The requests of one kind from one traffic source form a stream, which is compared with its own
//! baseline before the first fault. A baseline may have failures and slow responses too, so a
//! change is detected with a CUSUM test (Page, "Continuous Inspection Schemes", 1954). That test
//! needs several bad requests. So simpler rules cover the end of a degradation and the end of the
//! run, where one failure is enough to put a recovery in doubt.
//!
//! A request's *symptom* is that it failed, got a partial response or was slow.
//!
//! [`Baseline::find_degraded`] marks a request as degraded if any of four rules applies:
//!
//! - A CUSUM test raises an alarm. Each test keeps a cumulative sum, which rises with each request
//!   that has its symptom and falls with each that does not.
//! - The request ran during a fault, and has a new symptom or is extremely slow.
//! - The request is bad, and closely follows a degraded one.
//! - Several requests in a row have a symptom that the baseline lacks.
//!
//! [`Baseline::find_final_outage`] covers the end of the run.

use faultlab_sim::Span;

use super::{Phase, Request, State, Stats};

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
/// The number of successes for which a stream stays on probation after a degraded request. Until
/// then, a single symptom that the baseline lacks continues the degradation.
pub(super) const PROBATION: usize = 10;
/// This many requests in a row with a symptom that the baseline lacks are a degradation.
const RELAPSE_MIN: usize = 3;
/// Failures at the end of a run are a degradation if the baseline makes them less likely than this.
const CHANCE_MAX: f64 = 1e-4;
/// Slow means above the baseline's p99 latency, so the normal rate of slow requests is 1%.
const USUAL_SLOW_RATE: f64 = 0.01;

/// The statistics from before the first fault. A stream is compared with them.
#[derive(Clone, Copy)]
pub(super) struct Baseline {
    /// The statistics of the stream itself.
    pub stream: Stats,
    /// The statistics of all streams together.
    pub all_streams: Stats,
}

impl Baseline {
    fn is_exceeded_by(&self, latency: Span, factor: u64) -> bool {
        self.stream.p99.is_some_and(|p99| latency.0 > p99.0 * factor)
    }

    /// Returns whether a request that has taken this long is degraded, whatever happens to it next.
    pub(crate) fn is_outlier(&self, latency: Span) -> bool {
        self.is_exceeded_by(latency, OUTLIER_FACTOR)
    }

    fn is_slow(&self, request: &Request) -> bool {
        request.state != State::Failed && self.is_exceeded_by(request.latency, SLOW_FACTOR)
    }

    /// Returns whether a request is in flight, and may yet turn out to be normal.
    pub(crate) fn is_undecided(&self, request: &Request) -> bool {
        request.state == State::Pending && !self.is_slow(request)
    }

    /// Estimates the probability of a symptom that occurred `count` times in the baseline. The
    /// added half keeps the estimate strictly between 0 and 1, so that the CUSUM weights are
    /// finite.
    fn usual_rate(&self, count: u64) -> f64 {
        (count as f64 + 0.5) / (self.stream.requests as f64 + 1.0)
    }

    /// Marks an unanswered request as overdue if it has waited far longer than usual, and also
    /// longer than the slowest successful request. Without the second condition, a service that is
    /// merely slow would appear to fail.
    pub(crate) fn mark_overdue(&self, requests: &mut [&mut Request]) {
        let successes = requests.iter().filter(|request| request.is_success());
        let slowest = successes.map(|request| request.latency).max();
        let usual = self.stream.p99.map(|p99| Span(p99.0 * SLOW_FACTOR));
        let limit = slowest.max(usual).unwrap_or_default().max(OVERDUE_MIN);
        for request in requests {
            if request.state == State::Pending && request.latency > limit {
                request.state = State::Overdue;
            }
        }
    }

    /// Finds the requests that a fault degraded. Failed, partial or slow requests count as degraded
    /// if they occur significantly more often than before the fault.
    pub(crate) fn find_degraded(&self, requests: &[&Request]) -> Degraded {
        let mut detector = Detector::new(self, requests);
        for (index, request) in requests.iter().enumerate() {
            detector.observe(index, request);
        }
        detector.degraded
    }

    /// Returns whether a symptom first appeared with the fault. A baseline can lack it by chance,
    /// so its rate during the fault must also be over three times its earlier rate across all
    /// traffic.
    fn is_new(&self, count: fn(&Stats) -> u64, during: &Stats) -> bool {
        let all = &self.all_streams;
        let expected = (count(all) * during.requests).div_ceil(all.requests.max(1));
        count(&self.stream) == 0 && count(during) > 3 * expected
    }

    /// Returns the index of the last request that failed or hangs, if no success follows it and the
    /// baseline does not explain that. `requests` are the last of their stream.
    pub(crate) fn find_final_outage(&self, requests: &[&Request]) -> Option<usize> {
        let decided = self.decided(requests);
        let last_success = decided.iter().rposition(|request| request.is_success());
        let after_success = last_success.map_or(0, |index| index + 1);
        let failures: Vec<usize> = (after_success..decided.len())
            .filter(|&index| decided[index].is_failure() || self.is_hanging(decided[index]))
            .collect();

        // Compute the chance of this many failures in a row at the baseline's failure rate. If the
        // stream itself had no failures, use the rate of all streams.
        let usual = if self.stream.failed() > 0 { self.stream } else { self.all_streams };
        let failure_rate = usual.failed() as f64 / usual.requests.max(1) as f64;
        let chance = libm::pow(failure_rate, failures.len() as f64);
        if chance >= CHANCE_MAX {
            return None;
        }
        failures.last().copied()
    }

    fn is_hanging(&self, request: &Request) -> bool {
        request.state == State::Pending
            && request.latency > OVERDUE_MIN
            && self.is_outlier(request.latency)
    }

    /// Returns the requests before the first whose outcome is still unknown. Of those that started
    /// later, mostly the fast ones have finished, so they are no fair sample.
    pub(crate) fn decided<'a, 'r>(&self, requests: &'a [&'r Request]) -> &'a [&'r Request] {
        let count = requests.iter().take_while(|request| !self.is_undecided(request)).count();
        &requests[..count]
    }
}

/// Returns whether a request failed or was partial, although no request in `baseline` had that
/// symptom.
fn has_unseen_symptom(request: &Request, baseline: &Stats) -> bool {
    (request.is_failure() && baseline.failed() == 0)
        || (request.state == State::Partial && baseline.partial == 0)
}

/// Decides for each request of a stream, in order, whether it is degraded.
struct Detector<'a> {
    baseline: &'a Baseline,
    /// Whether failures first appeared with the fault.
    are_failures_new: bool,
    are_partials_new: bool,
    /// The CUSUM tests for failed, partial and slow requests, in that order.
    tests: [Cusum; 3],
    degraded: Degraded,
    /// The number of successes since the last degraded request.
    successes_since: usize,
    /// The number of consecutive requests with a symptom that the stream's baseline lacks.
    unseen_in_a_row: usize,
}

impl<'a> Detector<'a> {
    fn new(baseline: &'a Baseline, requests: &[&Request]) -> Detector<'a> {
        let during =
            Stats::of(requests.iter().copied().filter(|request| request.phase == Phase::During));
        let failure_rate = baseline.usual_rate(baseline.stream.failed());
        let partial_rate = baseline.usual_rate(baseline.stream.partial);
        Detector {
            baseline,
            are_failures_new: baseline.is_new(Stats::failed, &during),
            are_partials_new: baseline.is_new(|stats| stats.partial, &during),
            tests: [failure_rate, partial_rate, USUAL_SLOW_RATE].map(Cusum::new),
            degraded: Degraded::default(),
            successes_since: 0,
            unseen_in_a_row: 0,
        }
    }

    fn observe(&mut self, index: usize, request: &Request) {
        // After a long enough streak of normal requests, reset the CUSUM tests. Evidence from
        // one degradation must not count towards detecting the next.
        if let Some(last) = self.degraded.last
            && index == last + 1 + self.degraded.normal_streak_needed()
        {
            for test in &mut self.tests {
                test.sum = 0.0;
            }
        }
        if has_unseen_symptom(request, &self.baseline.stream) {
            self.unseen_in_a_row += 1;
        } else {
            self.unseen_in_a_row = 0;
        }

        let has_alarm = self.add_to_tests(request);
        let is_degraded = has_alarm
            || self.is_clearly_due_to_fault(request)
            || self.continues_degradation(request)
            || self.unseen_in_a_row >= RELAPSE_MIN;
        if is_degraded {
            self.degraded.add(index);
            self.successes_since = 0;
        } else if request.is_success() {
            self.successes_since += 1;
        }
    }

    /// Adds a request to every CUSUM test, and returns whether any of them raises an alarm.
    fn add_to_tests(&mut self, request: &Request) -> bool {
        let symptoms =
            [request.is_failure(), request.state == State::Partial, self.baseline.is_slow(request)];
        let mut has_alarm = false;
        for (test, has_symptom) in self.tests.iter_mut().zip(symptoms) {
            has_alarm |= test.add(has_symptom);
        }
        has_alarm
    }

    /// Returns whether a request during a fault has a symptom that is new, or is extremely slow.
    fn is_clearly_due_to_fault(&self, request: &Request) -> bool {
        let has_new_symptom = (request.is_failure() && self.are_failures_new)
            || (request.state == State::Partial && self.are_partials_new);
        request.phase == Phase::During && (has_new_symptom || self.is_extremely_slow(request))
    }

    /// Returns whether a bad request follows a degraded one so closely that it belongs to the same
    /// degradation.
    fn continues_degradation(&self, request: &Request) -> bool {
        if self.degraded.last.is_none() {
            return false;
        }
        // Any failure continues the degradation if nothing has succeeded in between. During the
        // probation that follows, only an unusual request does.
        let is_bad = request.is_failure() || self.unseen_in_a_row > 0;
        // A rare kind of request can have missed the usual failures by chance, so compare with all
        // streams.
        let is_unusual = has_unseen_symptom(request, &self.baseline.all_streams)
            || self.is_extremely_slow(request);
        (is_bad && self.successes_since == 0) || (is_unusual && self.successes_since < PROBATION)
    }

    fn is_extremely_slow(&self, request: &Request) -> bool {
        request.state != State::Failed && self.baseline.is_outlier(request.latency)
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
        let gap = self.last.map_or(0, |last| index - last - 1);
        self.last = Some(index);
        self.count += 1;
        self.total_gap += gap;
        self.longest_gap = self.longest_gap.max(gap);
    }

    /// Returns how many normal requests are needed to conclude that a degradation is over. A *gap*
    /// is the number of normal requests between two degraded ones. The streak must exceed both the
    /// longest gap and five times the mean gap by two, so it is at least two even without gaps.
    pub(crate) fn normal_streak_needed(&self) -> usize {
        self.longest_gap.max(5 * self.total_gap / self.count.max(1)) + 2
    }
}

/// A one-sided CUSUM test that detects a rise in the rate of a symptom, such as failed or slow
/// requests.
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
        // The odds of p are p / (1 - p). Five times those odds is the probability 5p / (1 + 4p).
        let raised = (5.0 * usual / (1.0 + 4.0 * usual)).max(0.05);
        let symptom_weight = libm::log(raised / usual);
        let normal_weight = libm::log((1.0 - raised) / (1.0 - usual));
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
