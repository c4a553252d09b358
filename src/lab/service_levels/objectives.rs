//! Compares service levels with a scenario's objectives.

use std::cmp::Ordering;
use std::ops::Range;

use super::{
    GroupServiceLevel, Phase, QueueLevel, Recovery, Request, ServiceLevels, State, Stats,
    percentile,
};
use crate::lab::scenario::slo::{Objectives, Slo};
use crate::sim::{Instant, Rate, Span};

/// Minimum number of requests that must be measured before an objective can count as met.
pub(crate) const REQUESTS_MIN: u64 = 10;

/// The quantity that an objective limits (an SLI).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Indicator {
    Success,
    Complete,
    P50,
    P99,
    Recovery,
    Goodput,
    Age,
    DeadLetters,
}

impl Indicator {
    pub(crate) const fn is_of_queue(self) -> bool {
        matches!(self, Indicator::Age | Indicator::DeadLetters)
    }

    /// Returns the name of the objective's field in a scenario.
    pub(crate) const fn field(self) -> &'static str {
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
}

/// The target or measured value of a service level indicator. Values are ordered from best to
/// worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Rate(Rate),
    Time(Span),
    /// Successful requests per second, rounded down.
    PerSecond(u32),
    Count(u32),
    /// An infinite recovery time: the service had not recovered by the end of the run.
    Never,
}

impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        let badness = |value: &Value| match *value {
            Value::Rate(rate) => (0, u64::from(u32::MAX - rate.as_ppm())),
            Value::PerSecond(count) => (0, u64::from(u32::MAX - count)),
            Value::Time(span) => (1, span.0),
            Value::Count(count) => (1, count.into()),
            Value::Never => (2, 0),
        };
        badness(self).cmp(&badness(other))
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Whether an objective was met, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Met,
    /// The measurements are within the objective, but there were too few requests to count it as
    /// met.
    TooFewRequests,
    Missed,
}

/// One objective and the value that a run achieved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObjectiveResult {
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
    pub(crate) fn is_met(&self) -> bool {
        self.status == Status::Met
    }
}

impl Status {
    /// Judges a value that was measured on `support` requests or messages.
    fn of(measured: Option<Value>, target: Value, support: u64) -> Status {
        match measured {
            Some(measured) if measured > target => Status::Missed,
            Some(_) if support >= REQUESTS_MIN => Status::Met,
            _ => Status::TooFewRequests,
        }
    }
}

impl QueueLevel {
    fn check(&self, objectives: &Objectives) -> Vec<ObjectiveResult> {
        let dead_letters = Some(Value::Count(self.dead_letters));
        let rows = [
            (Indicator::Age, objectives.age.map(Value::Time), self.max_age.map(Value::Time)),
            (Indicator::DeadLetters, objectives.dead_letters.map(Value::Count), dead_letters),
        ];
        let judge = |(indicator, target, measured): (_, Option<Value>, _)| {
            Some(ObjectiveResult {
                name: self.name.clone(),
                group: self.name.clone(),
                indicator,
                target: target?,
                measured,
                requests: self.messages,
                status: Status::of(measured, target?, self.messages),
                within: None,
                window: None,
            })
        };
        rows.into_iter().filter_map(judge).collect()
    }
}

impl ServiceLevels {
    /// Checks each objective in `slo` against the measured service levels, in file order.
    pub(crate) fn check_objectives(&self, slo: &Slo) -> Vec<ObjectiveResult> {
        let judge = |(name, objectives): (&str, &Objectives)| {
            if objectives.is_for_queue() {
                return Some(self.queues.iter().find(|it| it.name == name)?.check(objectives));
            }
            let level = self.levels.iter().find(|level| level.name == objectives.group(name))?;
            Some(self.check_level(name, level, objectives))
        };
        slo.iter().filter_map(judge).flatten().collect()
    }

    fn check_level(
        &self,
        name: &str,
        level: &GroupServiceLevel,
        objectives: &Objectives,
    ) -> Vec<ObjectiveResult> {
        let period =
            objectives.window.as_ref().map(|it| Instant(it.0.start().0)..Instant(it.0.end().0));
        let window = match &period {
            Some(period) => {
                let own =
                    self.requests.iter().filter(|it| level.group.contains(it.source, it.kind));
                own.filter(|request| period.contains(&request.start)).collect()
            }
            None => self.evaluated_requests(level),
        };
        let stats = Stats::of(window.iter().copied());
        let timely = Stats::of(
            window.iter().map(|it| it.judged(objectives.within)).collect::<Vec<_>>().iter(),
        );
        let goodput = period.as_ref().map(|period| {
            Value::PerSecond(
                (timely.succeeded * 1_000_000 / period.end.since(period.start).0.max(1)) as u32,
            )
        });
        let [p50, p99] = [50, 99].map(|percent| latency(&window, percent).map(Value::Time));
        let [success, complete] =
            [timely.success_rate(), timely.complete_rate()].map(|rate| rate.map(Value::Rate));
        let (rate, time) = (Value::Rate, Value::Time);
        let recovery = self.recovery_time(level, objectives.recovery);
        let recovered = self.successes_since_recovery(level);
        let rows = [
            (Indicator::Success, objectives.success.map(rate), success, timely.requests),
            (Indicator::Complete, objectives.complete.map(rate), complete, timely.requests),
            (Indicator::P50, objectives.p50.map(time), p50, stats.succeeded),
            (Indicator::P99, objectives.p99.map(time), p99, stats.succeeded),
            (Indicator::Recovery, objectives.recovery.map(time), recovery, recovered),
            (
                Indicator::Goodput,
                objectives.goodput.map(Value::PerSecond),
                goodput,
                timely.requests,
            ),
        ];
        let judge =
            |(indicator, target, measured, support): (_, Option<Value>, Option<Value>, u64)| {
                let target = target?;
                let is_cut_short = period.as_ref().is_some_and(|period| period.end > self.now);
                let status = Status::of(measured.filter(|_| !is_cut_short), target, support);
                let is_count = matches!(target, Value::Rate(_) | Value::PerSecond(_));
                let (name, within) = (name.to_owned(), objectives.within.filter(|_| is_count));
                let requests = match (indicator, status) {
                    _ if is_count => timely.requests,
                    (Indicator::Recovery, Status::TooFewRequests) => support,
                    _ => stats.requests,
                };
                let window = period.clone().filter(|_| indicator != Indicator::Recovery);
                Some(ObjectiveResult {
                    name,
                    group: level.name.clone(),
                    indicator,
                    target,
                    measured,
                    requests,
                    status,
                    within,
                    window,
                })
            };
        rows.into_iter().filter_map(judge).collect()
    }

    /// Selects the requests that objectives are checked on: those from the start of each fault
    /// until it has ended and the service has recovered, so that healthy periods do not dilute the
    /// result. Without a fault, it selects all requests.
    fn evaluated_requests(&self, level: &GroupServiceLevel) -> Vec<&Request> {
        let (mut window, mut decided) = (Vec::new(), 0);
        for request in self.requests.iter().filter(|it| level.group.contains(it.source, it.kind)) {
            let is_judged = match request.phase {
                Phase::Before => self.faults.is_empty(),
                Phase::During => true,
                Phase::After => {
                    let period = self.faults.partition_point(|it| it.start <= request.start) - 1;
                    // Include a request that started after the fault if the service was still
                    // degraded then. Also include it while fewer than `REQUESTS_MIN` finished
                    // requests have been selected, which happens if the fault was short.
                    decided < REQUESTS_MIN || Some(request.start) <= level.degraded_until[period]
                }
            };
            if is_judged {
                decided += u64::from(request.state != State::Pending);
                window.push(request);
            }
        }
        window
    }

    /// Counts the successes that show a group's recovery: those since its last degraded request, or
    /// else since the first fault began.
    fn successes_since_recovery(&self, level: &GroupServiceLevel) -> u64 {
        if level.is_partly_down || level.recovery.is_outstanding() {
            return 0;
        }
        let degraded_until = level.degraded_until.iter().copied().max().flatten();
        let is_evidence = |request: &&Request| {
            level.group.contains(request.source, request.kind)
                && request.is_success()
                && Some(request.start) > degraded_until
                && (request.phase != Phase::Before || self.faults.is_empty())
        };
        self.requests.iter().filter(is_evidence).count() as u64
    }

    /// Returns the time that a group of requests took to recover, measured from the end of the
    /// fault. If the fault never ends, the time is measured from its start.
    fn recovery_time(&self, level: &GroupServiceLevel, target: Option<Span>) -> Option<Value> {
        let periods = self.faults.iter().zip(&level.degraded_until);
        let overruns = periods.filter_map(|(period, until)| {
            Some((*until)?.since(period.end.unwrap_or(period.start)))
        });
        let overrun = overruns.max().unwrap_or_default();
        match level.recovery {
            Recovery::NotRecovered => Some(Value::Never),
            // The true time is unknown, but one stream may have missed the target already.
            Recovery::Unconfirmed if Some(overrun) <= target => None,
            Recovery::Unknown => None,
            Recovery::Unaffected if level.is_partly_down => None,
            Recovery::Unaffected | Recovery::DuringFault(_) | Recovery::Unconfirmed => {
                Some(Value::Time(overrun))
            }
            Recovery::AfterFault(time) => Some(Value::Time(time.max(overrun))),
        }
    }
}

/// Returns a latency percentile: the highest of those of the successful requests, the finished ones
/// and all of them. Omitting timeouts or requests that still wait, or including requests that
/// failed fast, could each make the latency look better than it was.
fn latency(requests: &[&Request], percent: usize) -> Option<Span> {
    let of = |is_included: fn(&Request) -> bool| {
        let included = requests.iter().filter(|request| is_included(request));
        percentile(&mut included.map(|request| request.latency).collect::<Vec<_>>(), percent)
    };
    let finished = of(|request| request.state != State::Pending)?;
    Some(finished).max(of(Request::is_success)).max(of(|_| true))
}
