//! Service levels of a run: success rate, latency and time to recover, for each request
//! kind and traffic source, and whether they meet the scenario's objectives.
//!
//! A [`Recorder`] collects the requests from a trace, and [`Recorder::levels`] measures them.
//! `docs/service-levels.md` describes the objectives.

mod degradation;
mod objectives;
mod queues;
mod recorder;
mod recovery;
mod stats;
#[cfg(test)]
mod tests;

use std::ops::Range;

#[cfg(feature = "terminal")]
pub(crate) use objectives::REQUESTS_MIN;
pub(crate) use objectives::{Indicator, ObjectiveResult, Status, Value};
pub(crate) use queues::QueueLevel;
pub(crate) use recorder::Recorder;
pub(crate) use recovery::Recovery;
pub(crate) use stats::{Stats, percentile};

pub(crate) use crate::lab::scenario::slo::RequestGroup;
use crate::protocols::mesh::Kind;
use crate::sim::collections::SmallMap;
use crate::sim::{Instant, Span};

/// The state of a request at the time of the measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Complete,
    /// The response lacked the data of an optional dependency.
    Partial,
    Failed,
    /// The request is still in flight, and has waited much longer than any completed request took.
    Overdue,
    /// The request is still in flight, and may yet succeed.
    Pending,
}

/// Whether a request ran before, during or after the injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Before,
    During,
    After,
}

/// A client request, in its state at the time when the service levels are computed.
#[derive(Clone, Copy, Debug)]
struct Request {
    source: usize,
    kind: Kind,
    start: Instant,
    /// The request's latency if it has finished, or else the time that it has waited so far.
    latency: Span,
    state: State,
    phase: Phase,
    /// The index of the fault period to which any harm is due. `recovery::analyse` sets it.
    period: usize,
}

impl Request {
    const fn is_success(&self) -> bool {
        matches!(self.state, State::Complete | State::Partial)
    }

    const fn is_failure(&self) -> bool {
        matches!(self.state, State::Failed | State::Overdue)
    }

    /// Returns the request as an objective with the latency limit `within` sees it. It has failed
    /// once it has taken longer, and until then it is undecided.
    fn judged(self, within: Option<Span>) -> Request {
        let state = match within {
            Some(within) if self.latency > within => State::Failed,
            Some(_) if self.state == State::Overdue => State::Pending,
            _ => self.state,
        };
        Request { state, ..self }
    }
}

/// A period in which at least one fault was active.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FaultPeriod {
    pub start: Instant,
    /// When the last fault of the period healed, or `None` if one is still active.
    pub end: Option<Instant>,
}

impl FaultPeriod {
    /// Returns whether a fault was active at any time from `first` to `last`, inclusive.
    pub(crate) fn overlaps(&self, first: Instant, last: Instant) -> bool {
        self.start <= last && self.end.is_none_or(|end| first < end)
    }
}

/// The service level of one group of requests.
#[derive(Clone, Debug)]
pub(crate) struct GroupServiceLevel {
    pub group: RequestGroup,
    /// The name of this group of requests, as used in the scenario's `slo` map.
    pub name: String,
    pub whole_run: Stats,
    /// Statistics of the requests that ended before the first fault, or of all requests if there
    /// was no fault.
    pub before: Stats,
    /// Requests that started while a fault was active, or were in flight when one began.
    pub during: Stats,
    /// Requests that started after a fault had ended, while no other was active.
    pub after: Stats,
    /// The group's slowest recovery from a fault. Recovery is measured separately for each
    /// combination of request type and traffic source.
    pub recovery: Recovery,
    /// For each period in which a fault was active, the start time of the last degraded (failed,
    /// partial or slow) request, if any.
    degraded_until: Vec<Option<Instant>>,
    /// Whether the last requests of some kind and source in the group all failed.
    is_partly_down: bool,
}

/// The success rates, latencies and recovery times of a run, measured up to a given time.
#[derive(Clone, Debug)]
pub(crate) struct ServiceLevels {
    /// The time of the measurement.
    pub now: Instant,
    /// The periods in which any fault was active, oldest first. They do not overlap.
    pub faults: Vec<FaultPeriod>,
    /// The service level of each group of requests: first all requests together, then each request
    /// type, then each traffic source.
    pub levels: Vec<GroupServiceLevel>,
    pub queues: Vec<QueueLevel>,
    /// All client requests, ordered by start time.
    requests: Vec<Request>,
}

/// Numbers of requests, by traffic source and kind.
pub(crate) type Traffic = SmallMap<(usize, Kind), u64>;

impl ServiceLevels {
    fn new(
        groups: &[(RequestGroup, String)],
        mut requests: Vec<Request>,
        faults: Vec<FaultPeriod>,
        now: Instant,
    ) -> ServiceLevels {
        let streams = recovery::analyse(&mut requests, &faults);
        let level = |(group, name): &(RequestGroup, String)| {
            let own = || requests.iter().filter(|it| group.contains(it.source, it.kind));
            let [before, during, after] = [Phase::Before, Phase::During, Phase::After]
                .map(|phase| Stats::of(own().filter(|it| it.phase == phase)));
            let streams = || streams.iter().filter(|it| group.contains(it.source, it.kind));
            let last = |period: usize| streams().filter_map(|it| it.degraded_until[period]).max();
            let unknown = if faults.is_empty() { Recovery::Unaffected } else { Recovery::Unknown };
            GroupServiceLevel {
                group: *group,
                name: name.clone(),
                whole_run: Stats::of(own()),
                before,
                during,
                after,
                recovery: streams().map(|it| it.recovery).max().unwrap_or(unknown),
                degraded_until: (0..faults.len()).map(last).collect(),
                is_partly_down: streams().any(|stream| stream.is_down),
            }
        };
        let levels = groups.iter().map(level).collect();
        ServiceLevels { now, faults, levels, queues: Vec::new(), requests }
    }

    /// Returns the service level of all requests together.
    pub(crate) fn overall(&self) -> &GroupServiceLevel {
        &self.levels[0]
    }

    /// Lists each period from the start of a fault to the last request that it degraded.
    pub(crate) fn degraded_periods(&self) -> impl Iterator<Item = (Instant, Instant)> {
        let periods = self.faults.iter().zip(&self.overall().degraded_until);
        periods.filter_map(|(fault, until)| Some((fault.start, (*until)?.max(fault.start))))
    }

    /// Lists the service levels per request type and per traffic source. Omits any group that is
    /// empty, and any that contains every request and so would repeat [`ServiceLevels::overall`].
    pub(crate) fn breakdown(&self) -> impl Iterator<Item = &GroupServiceLevel> {
        let total = self.overall().whole_run.started();
        self.levels.iter().filter(move |level| (1..total).contains(&level.whole_run.started()))
    }

    fn started_in(&self, period: Range<Instant>) -> &[Request] {
        let [first, end] =
            [period.start, period.end].map(|at| self.requests.partition_point(|it| it.start < at));
        &self.requests[first..end.max(first)]
    }

    /// Returns when the first request of `period` to follow a fault was later than `slo` or, without one,
    /// got a partial response.
    pub(crate) fn first_degraded(
        &self,
        period: Range<Instant>,
        slo: Option<Span>,
    ) -> Option<Instant> {
        let mut requests = self.started_in(period).iter().filter(|it| it.phase != Phase::Before);
        let first =
            requests.find(|it| slo.map_or(it.state == State::Partial, |slo| it.latency > slo))?;
        Some(first.start + slo.unwrap_or(first.latency))
    }

    /// Counts the requests that started during `period`, by traffic source and kind.
    pub(crate) fn traffic(&self, period: Range<Instant>) -> Traffic {
        let mut counts = SmallMap::new();
        for request in self.started_in(period) {
            *counts.entry((request.source, request.kind)).or_default() += 1;
        }
        counts
    }

    /// Computes statistics for the requests in `group` that started during `period`.
    pub(crate) fn stats_between(&self, group: RequestGroup, period: Range<Instant>) -> Stats {
        let requests = self.started_in(period).iter();
        Stats::of(requests.filter(|request| group.contains(request.source, request.kind)))
    }

    /// Returns the statistics of a group's requests for each interval of length `step` from `start`
    /// until now, for plotting.
    pub(crate) fn series(&self, group: RequestGroup, start: Instant, step: Span) -> Vec<Stats> {
        let starts = (start.0..self.now.0).step_by(step.0.max(1) as usize).map(Instant);
        starts.map(|start| self.stats_between(group, start..start + step)).collect()
    }
}
