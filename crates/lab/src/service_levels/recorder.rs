//! Collects the requests and fault periods of a run from its trace.
//!
//! Pass each trace record to [`Recorder::observe`], and then call [`Recorder::levels`] to measure
//! the run as it was at any time so far. A *fault period* is a time in which at least one fault was
//! active. A request's *traffic source* is the index of its client or, in a service graph, of its
//! group of clients.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, PoisonError};

use faultlab_protocols::protocols::facts::RefusedWrite;
use faultlab_protocols::protocols::mesh::{Kind, ServiceGraph};
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, FaultId, Instant, Op, Outcome, Record, Span,
};

use super::queues::MessageLog;
use super::{FaultPeriod, Phase, Request, ServiceLevels, State};
use crate::scenario::slo::{READS, RequestGroup, WRITES};
use crate::{Scenario, Trial};

/// The interval of simulated time at which [`Recorder::sampled`] recomputes the service levels.
const SAMPLE_PERIOD: Span = Span::secs(1);

/// The time and identity of a trace record.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stamp {
    pub at: Instant,
    pub id: EventId,
}

#[derive(Clone, Copy, Debug)]
struct RequestEntry {
    /// The request's `CallId`, packed into a number.
    key: u64,
    source: usize,
    kind: Kind,
    start: Stamp,
    end: Option<RequestEnd>,
}

#[derive(Clone, Copy, Debug)]
struct RequestEnd {
    stamp: Stamp,
    state: State,
}

impl RequestEntry {
    /// Returns the request as it was at the time `now`, given the fault periods up to then.
    fn as_of(&self, now: Instant, faults: &[FaultPeriod]) -> Request {
        let start = self.start.at;
        let (end, state) = match self.end {
            Some(RequestEnd { stamp, state }) if stamp.at <= now => (stamp.at, state),
            _ => (now, State::Pending),
        };

        // Skip the periods that ended before the request began. Only the next one can be the first
        // to overlap it.
        let past_periods =
            faults.partition_point(|period| period.end.is_some_and(|end| end <= start));
        let phase = match faults.get(past_periods) {
            Some(period) if period.overlaps(start, end) => Phase::During,
            _ if past_periods == 0 => Phase::Before,
            _ => Phase::After,
        };
        let latency = end.since(start);
        Request { source: self.source, kind: self.kind, start, latency, state, phase, period: 0 }
    }
}

#[derive(Clone, Copy, Debug)]
struct FaultEntry {
    fault: FaultId,
    start: Stamp,
    end: Option<Stamp>,
}

/// Collects requests and fault periods from a trace, so that service levels can be computed. The
/// trace level must be `TraceLevel::Milestones` or above.
#[derive(Clone, Debug)]
pub struct Recorder {
    /// The services, or `None` if clients read and write a single cluster.
    graph: Option<Arc<ServiceGraph>>,
    /// Whether refusing a write is correct service, as when Paxos has chosen its value.
    may_decline: bool,
    groups: Vec<(RequestGroup, String)>,
    requests: Vec<RequestEntry>,
    /// The index in `requests` of each open request.
    open: BTreeMap<u64, usize>,
    faults: Vec<FaultEntry>,
    messages: MessageLog,
    /// The service levels that `Recorder::sampled` last computed, cached for its next call.
    cached_levels: Arc<Mutex<Option<Arc<ServiceLevels>>>>,
}

impl Recorder {
    /// Creates a recorder, or returns `None` if the scenario has neither a service graph nor an
    /// SLO.
    pub fn new(scenario: &Scenario) -> Option<Recorder> {
        let graph = scenario.service_graph().map(Arc::new);
        if graph.is_none() && scenario.slo.is_empty() {
            return None;
        }
        Some(Recorder {
            graph,
            may_decline: scenario.protocol.facts().refused_write != RefusedWrite::Failure,
            groups: RequestGroup::of(scenario),
            requests: Vec::new(),
            open: BTreeMap::new(),
            faults: Vec::new(),
            messages: MessageLog::default(),
            cached_levels: Arc::default(),
        })
    }

    /// Runs a freshly created `trial` to the end of `scenario`, and returns its service levels, or
    /// `None` if the scenario has neither a service graph nor an SLO.
    pub fn measure(scenario: &Scenario, trial: &mut Trial) -> Option<ServiceLevels> {
        let mut recorder = Recorder::new(scenario);
        let end = Instant(scenario.until.0);
        trial.run(end, |record, _| {
            if let Some(recorder) = &mut recorder {
                recorder.observe(record);
            }
            ControlFlow::Continue(())
        });
        recorder.map(|recorder| recorder.levels(end))
    }

    pub fn observe(&mut self, record: &Record) {
        let stamp = Stamp { at: record.at, id: record.id };
        match record.what {
            EventKind::Client(report) => self.observe_request(report, stamp),
            EventKind::Call(event) => {
                if let Some(instance) = record.who {
                    self.messages.observe(instance, event, stamp);
                }
            }
            // Start the fault period when the fault takes effect (`PrimitiveApplied`), not when it
            // is injected. An injected fault may first wait for a trigger.
            EventKind::PrimitiveApplied { fault, .. } if self.active_fault(fault).is_none() => {
                self.faults.push(FaultEntry { fault, start: stamp, end: None });
                self.cached_levels = Arc::default();
            }
            EventKind::Healed(fault) => {
                if let Some(entry) = self.active_fault(fault) {
                    entry.end = Some(stamp);
                }
                self.cached_levels = Arc::default();
            }
            _ => {}
        }
    }

    fn active_fault(&mut self, fault: FaultId) -> Option<&mut FaultEntry> {
        self.faults.iter_mut().rfind(|entry| entry.fault == fault && entry.end.is_none())
    }

    fn observe_request(&mut self, report: ClientReport, stamp: Stamp) {
        match report {
            ClientReport::Called { call, op } => self.begin_request(call, op, stamp),
            ClientReport::Returned { call, outcome, .. } => {
                self.end_request(call, RequestEnd { stamp, state: self.state_after(outcome) });
            }
            ClientReport::Abandoned { call, .. } => {
                self.end_request(call, RequestEnd { stamp, state: State::Failed });
            }
            _ => {}
        }
    }

    fn begin_request(&mut self, call: CallId, op: Op, start: Stamp) {
        let Some((source, kind)) = self.source_and_kind(call.client, op) else { return };
        let key = call.key();
        self.open.insert(key, self.requests.len());
        self.requests.push(RequestEntry { key, source, kind, start, end: None });
    }

    fn end_request(&mut self, call: CallId, end: RequestEnd) {
        if let Some(index) = self.open.remove(&call.key()) {
            self.requests[index].end = Some(end);
        }
    }

    /// Returns a request's traffic source and kind, unless it is a monitor's probe.
    fn source_and_kind(&self, client: Address, op: Op) -> Option<(usize, Kind)> {
        if let Some(graph) = &self.graph {
            return Some((graph.index_of(client)?, Kind::of(op)));
        }
        let Address::Client(_) = client else { return None };
        let kind = match op {
            Op::Read { .. } => READS,
            Op::Write { .. } => WRITES,
        };
        Some((client.index(), kind))
    }

    fn state_after(&self, outcome: Outcome) -> State {
        match outcome {
            // The service responded without the data of an optional dependency.
            Outcome::IN_PART => State::Partial,
            Outcome::Busy => State::Failed,
            Outcome::Refused if !self.may_decline => State::Failed,
            _ => State::Complete,
        }
    }

    /// Discards everything recorded from trace record `next` onward, so that a new branch of the
    /// run can continue from there.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.requests.retain(|request| request.start.id < next);
        self.messages.truncate(next);
        self.open.clear();
        for (index, request) in self.requests.iter_mut().enumerate() {
            request.end.take_if(|end| end.stamp.id >= next);
            if request.end.is_none() {
                self.open.insert(request.key, index);
            }
        }

        self.faults.retain(|fault| fault.start.id < next);
        for fault in &mut self.faults {
            fault.end.take_if(|end| end.id >= next);
        }
        self.cached_levels = Arc::default();
    }

    /// Computes the service levels as they were at the time `now`. The cost is linear in the number
    /// of requests.
    pub fn levels(&self, now: Instant) -> ServiceLevels {
        self.levels_since(Instant::ZERO, now)
    }

    /// Like [`Recorder::levels`], but without the requests and messages of a warm-up.
    pub fn levels_since(&self, since: Instant, now: Instant) -> ServiceLevels {
        let faults = self.fault_periods(now);
        let requests = self
            .requests
            .iter()
            .take_while(|entry| entry.start.at <= now)
            .skip_while(|entry| entry.start.at < since)
            .map(|entry| entry.as_of(now, &faults))
            .collect();
        let first_fault = faults.first().map(|period| period.start);

        let mut levels = ServiceLevels::new(&self.groups, requests, faults, now);
        if let Some(graph) = &self.graph {
            levels.queues = self.messages.levels(graph, &(since..=now), first_fault);
        }
        levels
    }

    /// Like [`Recorder::levels`], but as of the last whole second and cached, so that a screen can
    /// call it for every frame.
    pub(crate) fn sampled(&self, now: Instant) -> Arc<ServiceLevels> {
        let now = Instant(now.0 - now.0 % SAMPLE_PERIOD.0);
        let mut sample = self.cached_levels.lock().unwrap_or_else(PoisonError::into_inner);
        sample.take_if(|levels| levels.now != now);
        Arc::clone(sample.get_or_insert_with(|| Arc::new(self.levels(now))))
    }

    /// Returns the periods up to `now` in which any fault was active, merging those that overlap.
    fn fault_periods(&self, now: Instant) -> Vec<FaultPeriod> {
        let mut periods: Vec<FaultPeriod> = Vec::new();
        for fault in self.faults.iter().take_while(|fault| fault.start.at <= now) {
            let start = fault.start.at;
            let end = fault.end.map(|end| end.at).filter(|at| *at <= now);
            match periods.last_mut() {
                Some(last) if last.end.is_none_or(|last_end| start <= last_end) => {
                    // The merged period has an end only if both have one.
                    last.end = last.end.zip(end).map(|(one, other)| one.max(other));
                }
                _ => periods.push(FaultPeriod { start, end }),
            }
        }
        periods
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::TraceLevel;

    use super::*;

    use crate::{Session, read_scenario};

    #[test]
    fn looking_back_and_truncating_give_the_levels_of_a_shorter_run() {
        let mut scenario =
            read_scenario("start", faultlab_assets::SCENARIO_TEMPLATE).expect("it is valid");
        scenario.until = Span::secs(23);
        let mut session = Session::new(scenario.clone(), 1);
        let (end, later) = (Instant(scenario.until.0), Instant(Span::secs(26).0));
        session.advance_to(end, u64::MAX);
        let next = session.next_record();
        session.advance_to(later, u64::MAX);
        let mut recorder = session.service_levels().expect("a service graph").clone();

        let mut trial = Trial::new(&scenario, 1, TraceLevel::Milestones);
        let expected = Recorder::measure(&scenario, &mut trial).expect("a service graph");
        let expected = expected.overall().whole_run;
        assert!(expected.failed() > 0 && expected.pending > 0, "{expected:?}");
        assert_eq!(recorder.sampled(end + Span::millis(900)).overall().whole_run, expected);
        recorder.truncate(next);
        let truncated = recorder.sampled(later).overall().whole_run;
        assert_eq!(truncated.started(), expected.started());
        assert_eq!(truncated.succeeded, expected.succeeded);
        assert_eq!(recorder.open.len() as u64, expected.pending + expected.overdue);
    }
}
