//! Service levels of a run: success rate, latency and time to recover, for each request
//! kind and traffic source, and whether they meet the scenario's objectives.
//!
//! A [`Recorder`] collects the requests from a trace, and [`Recorder::levels`] measures them.
//! `docs/service-levels.md` describes the objectives.
//!
//! A *traffic source* is a client or a group of clients. A *stream* is the requests of one kind
//! from one source. Recovery is measured for each stream, and then summarised for each *group*: all
//! requests, those of one kind, or those from one source.

mod degradation;
mod objectives;
mod queues;
mod recorder;
mod recovery;
mod stats;
#[cfg(test)]
mod tests;

use std::ops::Range;

pub use objectives::REQUESTS_MIN;
pub use objectives::{Indicator, ObjectiveResult, Status, Value};
pub(crate) use queues::QueueLevel;
pub use recorder::Recorder;
pub use recovery::Recovery;
use recovery::StreamRecovery;
pub use stats::{Stats, percentile};

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::protocols::mesh::Kind;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Instant, Span};

use crate::scenario::slo::RequestGroup;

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
    fn is_in(&self, group: RequestGroup) -> bool {
        group.contains(self.source, self.kind)
    }

    const fn is_success(&self) -> bool {
        matches!(self.state, State::Complete | State::Partial)
    }

    const fn is_failure(&self) -> bool {
        matches!(self.state, State::Failed | State::Overdue)
    }

    /// Returns the request as an objective with the latency limit `within` sees it. The request has
    /// failed if it took longer. If it is unanswered and still within the limit, it is pending,
    /// even if it is overdue by the usual measure.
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
pub struct FaultPeriod {
    pub start: Instant,
    /// When the last fault of the period healed, or `None` if one is still active.
    pub end: Option<Instant>,
}

impl FaultPeriod {
    /// Returns whether a fault was active at any time from `first` to `last`, inclusive.
    pub fn overlaps(&self, first: Instant, last: Instant) -> bool {
        self.start <= last && self.end.is_none_or(|end| first < end)
    }
}

/// The service level of one group of requests.
#[derive(Clone, Debug)]
pub struct GroupServiceLevel {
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

impl GroupServiceLevel {
    /// Measures one group. `requests` and `streams` are those of all groups, and `periods` is the
    /// number of fault periods.
    fn new(
        group: RequestGroup,
        name: &str,
        requests: &[Request],
        streams: &[StreamRecovery],
        periods: usize,
    ) -> GroupServiceLevel {
        let requests = || requests.iter().filter(|request| request.is_in(group));
        let stats_of = |phase| Stats::of(requests().filter(|request| request.phase == phase));
        let streams: Vec<&StreamRecovery> =
            streams.iter().filter(|stream| group.contains(stream.source, stream.kind)).collect();

        let slowest_recovery = streams.iter().map(|stream| stream.recovery).max();
        let without_requests = if periods == 0 { Recovery::Unaffected } else { Recovery::Unknown };
        let degraded_until = (0..periods)
            .map(|period| streams.iter().filter_map(|stream| stream.degraded_until[period]).max());
        GroupServiceLevel {
            group,
            name: name.to_owned(),
            whole_run: Stats::of(requests()),
            before: stats_of(Phase::Before),
            during: stats_of(Phase::During),
            after: stats_of(Phase::After),
            recovery: slowest_recovery.unwrap_or(without_requests),
            degraded_until: degraded_until.collect(),
            is_partly_down: streams.iter().any(|stream| stream.is_down),
        }
    }
}

/// The success rates, latencies and recovery times of a run, measured up to a given time.
#[derive(Clone, Debug)]
pub struct ServiceLevels {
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
pub type Traffic = SmallMap<(usize, Kind), u64>;

impl ServiceLevels {
    fn new(
        groups: &[(RequestGroup, String)],
        mut requests: Vec<Request>,
        faults: Vec<FaultPeriod>,
        now: Instant,
    ) -> ServiceLevels {
        let streams = recovery::analyse(&mut requests, &faults);
        let levels = groups
            .iter()
            .map(|(group, name)| {
                GroupServiceLevel::new(*group, name, &requests, &streams, faults.len())
            })
            .collect();
        ServiceLevels { now, faults, levels, queues: Vec::new(), requests }
    }

    /// Returns the service level of all requests together.
    pub fn overall(&self) -> &GroupServiceLevel {
        &self.levels[0]
    }

    /// Lists each period from the start of a fault to the last request that it degraded.
    pub(crate) fn degraded_periods(&self) -> impl Iterator<Item = Period> {
        let periods = self.faults.iter().zip(&self.overall().degraded_until);
        periods.filter_map(|(fault, until)| {
            Some(Period { start: fault.start, end: (*until)?.max(fault.start) })
        })
    }

    /// Lists the service levels per request type and per traffic source. Omits any group that is
    /// empty, and any that contains every request and so would repeat [`ServiceLevels::overall`].
    pub fn breakdown(&self) -> impl Iterator<Item = &GroupServiceLevel> {
        let total = self.overall().whole_run.started();
        self.levels.iter().filter(move |level| (1..total).contains(&level.whole_run.started()))
    }

    fn started_in(&self, period: Range<Instant>) -> &[Request] {
        let first = self.requests.partition_point(|request| request.start < period.start);
        let end = self.requests.partition_point(|request| request.start < period.end);
        &self.requests[first..end.max(first)]
    }

    /// Iterates over the requests that started in `period`, except those from before the faults.
    fn started_since_faults(&self, period: Range<Instant>) -> impl Iterator<Item = &Request> {
        self.started_in(period).iter().filter(|request| request.phase != Phase::Before)
    }

    /// Finds the first request in `period` that took longer than `slo`, and returns when it became
    /// late. Requests from before the faults do not count.
    pub(crate) fn first_late_response(&self, period: Range<Instant>, slo: Span) -> Option<Instant> {
        let late = self.started_since_faults(period).find(|request| request.latency > slo)?;
        Some(late.start + slo)
    }

    /// Finds the first request in `period` that got a partial response, and returns when it did.
    /// Requests from before the faults do not count.
    pub(crate) fn first_partial_response(&self, period: Range<Instant>) -> Option<Instant> {
        let partial =
            self.started_since_faults(period).find(|request| request.state == State::Partial)?;
        Some(partial.start + partial.latency)
    }

    /// Counts the requests that started during `period`, by traffic source and kind.
    pub fn traffic(&self, period: Range<Instant>) -> Traffic {
        let mut counts = SmallMap::new();
        for request in self.started_in(period) {
            *counts.entry((request.source, request.kind)).or_default() += 1;
        }
        counts
    }

    /// Computes statistics for the requests in `group` that started during `period`.
    pub(crate) fn stats_between(&self, group: RequestGroup, period: Range<Instant>) -> Stats {
        let requests = self.started_in(period).iter();
        Stats::of(requests.filter(|request| request.is_in(group)))
    }

    /// Returns the statistics of a group's requests for each interval of length `step` from `start`
    /// until now, for plotting.
    pub fn series(&self, group: RequestGroup, start: Instant, step: Span) -> Vec<Stats> {
        let starts = (start.0..self.now.0).step_by(step.0.max(1) as usize).map(Instant);
        starts.map(|start| self.stats_between(group, start..start + step)).collect()
    }
}
