//! Compares service levels with a scenario's objectives (SLOs).
//!
//! An objective sets a target for one [`Indicator`] of a group of requests or of a queue, such as
//! "the p99 latency of reads is at most 200 ms". Each gives an [`ObjectiveResult`].

use std::cmp::Ordering;
use std::ops::Range;

use faultlab_sim::{Instant, Rate, Span, SpanRange};

use super::{
    GroupServiceLevel, Phase, QueueLevel, Recovery, Request, ServiceLevels, State, Stats,
    percentile,
};
use crate::scenario::slo::{Objectives, Slo};

/// Minimum number of requests that must be measured before an objective can count as met.
pub const REQUESTS_MIN: u64 = 10;

/// The quantity that an objective limits (an SLI).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Indicator {
    /// The share of requests that succeeded, even if with a partial response.
    Success,
    /// The share of requests that got a response with nothing missing.
    Complete,
    /// The median latency.
    P50,
    P99,
    /// The time to recover from a fault.
    Recovery,
    /// Successful requests per second.
    Goodput,
    /// The longest time that a message spent in a queue.
    Age,
    /// The number of messages that a queue gave up on.
    DeadLetters,
}

impl Indicator {
    pub(crate) const fn is_of_queue(self) -> bool {
        matches!(self, Indicator::Age | Indicator::DeadLetters)
    }

    /// Returns the name of the objective's field in a scenario.
    pub const fn field(self) -> &'static str {
        match self {
            Indicator::Success => "success",
            Indicator::Complete => "complete",
            Indicator::P50 => "p50",
            Indicator::P99 => "p99",
            Indicator::Recovery => "recovery",
            Indicator::Goodput => "goodput",
            Indicator::Age => "age",
            Indicator::DeadLetters => "dead_letters",
        }
    }

    /// Returns the target that `objectives` set for this indicator, if any.
    fn target(self, objectives: &Objectives) -> Option<Value> {
        match self {
            Indicator::Success => objectives.success.map(Value::Rate),
            Indicator::Complete => objectives.complete.map(Value::Rate),
            Indicator::P50 => objectives.p50.map(Value::Time),
            Indicator::P99 => objectives.p99.map(Value::Time),
            Indicator::Recovery => objectives.recovery.map(Value::Time),
            Indicator::Goodput => objectives.goodput.map(Value::PerSecond),
            Indicator::Age => objectives.age.map(Value::Time),
            Indicator::DeadLetters => objectives.dead_letters.map(Value::Count),
        }
    }
}

/// The target or measured value of a service level indicator. Values are ordered from best to
/// worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value {
    Rate(Rate),
    Time(Span),
    /// Successful requests per second, rounded down.
    PerSecond(u32),
    Count(u32),
    /// An infinite recovery time: the service had not recovered by the end of the run.
    Never,
}

impl Value {
    /// Returns a sort key that is greater for a worse value: a lower rate, or a longer time. Rates
    /// are inverted for that. The first element puts `Never` after every time.
    fn badness(self) -> (u8, u64) {
        match self {
            Value::Rate(rate) => (0, u64::from(u32::MAX - rate.as_ppm())),
            Value::PerSecond(count) => (0, u64::from(u32::MAX - count)),
            Value::Time(span) => (1, span.0),
            Value::Count(count) => (1, count.into()),
            Value::Never => (2, 0),
        }
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        self.badness().cmp(&other.badness())
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Whether an objective was met, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    Met,
    /// The measurements are within the objective, but there were too few requests to count it as
    /// met.
    TooFewRequests,
    Missed,
}

/// One objective and the value that a run achieved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectiveResult {
    /// The objective's key in the scenario's `slo` map.
    pub name: String,
    /// The name of the group of requests that it is about.
    pub group: String,
    pub indicator: Indicator,
    pub target: Value,
    /// The value that the run achieved, or `None` if there were no requests to measure.
    pub measured: Option<Value>,
    /// The number of requests on which the measurement is based.
    pub requests: u64,
    pub status: Status,
    /// The latency above which a request did not count as a success.
    pub within: Option<Span>,
    /// The period in which the requests started, if the objective names one.
    pub window: Option<Range<Instant>>,
}

impl ObjectiveResult {
    pub fn is_met(&self) -> bool {
        self.status == Status::Met
    }
}

impl Status {
    /// Judges a value that was measured on `samples` requests or messages.
    fn of(measured: Option<Value>, target: Value, samples: u64) -> Status {
        match measured {
            Some(measured) if measured > target => Status::Missed,
            Some(_) if samples >= REQUESTS_MIN => Status::Met,
            _ => Status::TooFewRequests,
        }
    }
}

/// The value of one indicator for a group of requests.
struct Measurement {
    indicator: Indicator,
    value: Option<Value>,
    /// The number of requests that are evidence for the value.
    samples: u64,
}

impl Measurement {
    const fn new(indicator: Indicator, value: Option<Value>, samples: u64) -> Measurement {
        Measurement { indicator, value, samples }
    }
}

impl QueueLevel {
    fn check(&self, objectives: &Objectives) -> Vec<ObjectiveResult> {
        let measurements = [
            (Indicator::Age, self.max_age.map(Value::Time)),
            (Indicator::DeadLetters, Some(Value::Count(self.dead_letters))),
        ];
        let mut results = Vec::new();
        for (indicator, measured) in measurements {
            let Some(target) = indicator.target(objectives) else { continue };
            results.push(ObjectiveResult {
                name: self.name.clone(),
                group: self.name.clone(),
                indicator,
                target,
                measured,
                requests: self.messages,
                status: Status::of(measured, target, self.messages),
                within: None,
                window: None,
            });
        }
        results
    }
}

impl ServiceLevels {
    /// Checks each objective in `slo` against the measured service levels, in file order.
    pub fn check_objectives(&self, slo: &Slo) -> Vec<ObjectiveResult> {
        let mut results = Vec::new();
        for (name, objectives) in slo.iter() {
            if objectives.is_for_queue() {
                if let Some(queue) = self.queues.iter().find(|queue| queue.name == name) {
                    results.extend(queue.check(objectives));
                }
                continue;
            }
            let group = objectives.group(name);
            if let Some(level) = self.levels.iter().find(|level| level.name == group) {
                results.extend(self.check_level(name, level, objectives));
            }
        }
        results
    }

    /// Checks the objectives with the key `name` against the group of requests that they are about.
    fn check_level(
        &self,
        name: &str,
        level: &GroupServiceLevel,
        objectives: &Objectives,
    ) -> Vec<ObjectiveResult> {
        let window = window_of(objectives);
        let is_window_unfinished = window.as_ref().is_some_and(|window| window.end > self.now);
        let requests = match &window {
            Some(window) => {
                let in_group = self.requests.iter().filter(|request| request.is_in(level.group));
                in_group.filter(|request| window.contains(&request.start)).collect()
            }
            None => self.evaluated_requests(level),
        };
        let stats = Stats::of(requests.iter().copied());

        let mut results = Vec::new();
        for measurement in self.measure(level, objectives, &requests, &stats) {
            let Measurement { indicator, value, samples } = measurement;
            let Some(target) = indicator.target(objectives) else { continue };
            // Do not judge an objective before its window of time has ended.
            let status = if is_window_unfinished {
                Status::TooFewRequests
            } else {
                Status::of(value, target, samples)
            };

            // A rate reports the requests that it was computed from. A recovery that cannot be
            // judged reports its too few successes. Anything else reports all requests with an
            // outcome. The latency limit applies only to rates, and the window does not apply to
            // recovery.
            let counts_successes = matches!(target, Value::Rate(_) | Value::PerSecond(_));
            let is_recovery = indicator == Indicator::Recovery;
            let reports_samples =
                counts_successes || (is_recovery && status == Status::TooFewRequests);
            results.push(ObjectiveResult {
                name: name.to_owned(),
                group: level.name.clone(),
                indicator,
                target,
                measured: value,
                requests: if reports_samples { samples } else { stats.requests },
                status,
                within: if counts_successes { objectives.within } else { None },
                window: if is_recovery { None } else { window.clone() },
            });
        }
        results
    }

    /// Measures every indicator of a group on the selected `requests`, whose statistics are
    /// `stats`.
    fn measure(
        &self,
        level: &GroupServiceLevel,
        objectives: &Objectives,
        requests: &[&Request],
        stats: &Stats,
    ) -> [Measurement; 6] {
        // For the rates, a response counts only if it came within the objectives' latency limit.
        let judged: Vec<Request> =
            requests.iter().map(|request| request.judged(objectives.within)).collect();
        let timely = Stats::of(judged.iter());
        let success = timely.success_rate().map(Value::Rate);
        let complete = timely.complete_rate().map(Value::Rate);
        let goodput = window_of(objectives).map(|window| per_second(timely.succeeded, &window));

        let p50 = latency(requests, 50).map(Value::Time);
        let p99 = latency(requests, 99).map(Value::Time);
        let recovery = self.recovery_time(level, objectives.recovery);
        [
            Measurement::new(Indicator::Success, success, timely.requests),
            Measurement::new(Indicator::Complete, complete, timely.requests),
            Measurement::new(Indicator::P50, p50, stats.succeeded),
            Measurement::new(Indicator::P99, p99, stats.succeeded),
            Measurement::new(Indicator::Recovery, recovery, self.successes_since_recovery(level)),
            Measurement::new(Indicator::Goodput, goodput, timely.requests),
        ]
    }

    /// Selects the requests that objectives are checked on: those from the start of each fault
    /// until it has ended and the service has recovered, so that healthy periods do not dilute the
    /// result. Without a fault, it selects all requests.
    fn evaluated_requests(&self, level: &GroupServiceLevel) -> Vec<&Request> {
        let mut selected = Vec::new();
        let mut finished = 0;
        for request in self.requests.iter().filter(|request| request.is_in(level.group)) {
            let is_selected = match request.phase {
                Phase::Before => self.faults.is_empty(),
                Phase::During => true,
                Phase::After => {
                    // The latest fault period that began before the request. One exists in this
                    // phase.
                    let period =
                        self.faults.partition_point(|period| period.start <= request.start) - 1;
                    // Include a request that started after the fault if the service was still
                    // degraded then. Also include it while fewer than `REQUESTS_MIN` finished
                    // requests have been selected, which happens if the fault was short.
                    finished < REQUESTS_MIN || Some(request.start) <= level.degraded_until[period]
                }
            };
            if !is_selected {
                continue;
            }
            selected.push(request);
            if request.state != State::Pending {
                finished += 1;
            }
        }
        selected
    }

    /// Counts the successes that show a group's recovery: those since its last degraded request, or
    /// else since the first fault began.
    fn successes_since_recovery(&self, level: &GroupServiceLevel) -> u64 {
        if level.is_partly_down || level.recovery.is_outstanding() {
            return 0;
        }
        let degraded_until = level.degraded_until.iter().copied().max().flatten();
        let is_evidence = |request: &&Request| {
            request.is_in(level.group)
                && request.is_success()
                && Some(request.start) > degraded_until
                && (request.phase != Phase::Before || self.faults.is_empty())
        };
        self.requests.iter().filter(is_evidence).count() as u64
    }

    /// Returns the time that a group of requests took to recover, measured from the end of the
    /// fault. If the fault never ends, the time is measured from its start.
    fn recovery_time(&self, level: &GroupServiceLevel, target: Option<Span>) -> Option<Value> {
        // The longest time for which a degradation went on after its fault.
        let periods = self.faults.iter().zip(&level.degraded_until);
        let overruns = periods.filter_map(|(period, until)| {
            Some((*until)?.since(period.end.unwrap_or(period.start)))
        });
        let overrun = overruns.max().unwrap_or_default();
        match level.recovery {
            Recovery::NotRecovered => Some(Value::Never),
            // The true time is unknown, and at least `overrun`. Report that only if it has missed
            // the target already.
            Recovery::Unconfirmed if Some(overrun) <= target => None,
            Recovery::Unknown => None,
            // Some requests keep failing as they did before the fault, so no recovery can be shown.
            Recovery::Unaffected if level.is_partly_down => None,
            Recovery::Unaffected | Recovery::DuringFault(_) | Recovery::Unconfirmed => {
                Some(Value::Time(overrun))
            }
            Recovery::AfterFault(time) => Some(Value::Time(time.max(overrun))),
        }
    }
}

/// Returns the period to whose requests the objectives are limited, if they name one.
fn window_of(objectives: &Objectives) -> Option<Range<Instant>> {
    let SpanRange(window) = objectives.window.as_ref()?;
    Some(Instant(window.start().0)..Instant(window.end().0))
}

fn per_second(count: u64, window: &Range<Instant>) -> Value {
    let micros = window.end.since(window.start).0.max(1);
    Value::PerSecond((count * 1_000_000 / micros) as u32)
}

/// Returns a latency percentile: the highest of those of the successful requests, the finished ones
/// and all of them. Omitting timeouts or requests that still wait, or including requests that
/// failed fast, could each make the latency look better than it was.
fn latency(requests: &[&Request], percent: usize) -> Option<Span> {
    let of_finished = latency_of(requests, |request| request.state != State::Pending, percent)?;
    let of_successful = latency_of(requests, Request::is_success, percent);
    let of_all = latency_of(requests, |_| true, percent);
    Some(of_finished).max(of_successful).max(of_all)
}

fn latency_of(
    requests: &[&Request],
    is_included: fn(&Request) -> bool,
    percent: usize,
) -> Option<Span> {
    let included = requests.iter().filter(|request| is_included(request));
    let mut latencies: Vec<Span> = included.map(|request| request.latency).collect();
    percentile(&mut latencies, percent)
}
