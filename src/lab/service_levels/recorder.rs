//! Collects the requests and fault periods of a run from its trace.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, PoisonError};

use super::queues::MessageLog;
use super::{FaultPeriod, Phase, Request, RequestGroup, ServiceLevels, State};
use crate::lab::scenario::ServiceGraph;
use crate::lab::scenario::slo::{READS, WRITES};
use crate::lab::{Scenario, Trial};
use crate::protocols::facts::RefusedWrite;
use crate::protocols::mesh::Kind;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, FaultId, Instant, Op, Outcome, Record, Span,
};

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
    key: u64,
    source: usize,
    kind: Kind,
    start: Stamp,
    end: Option<(Stamp, State)>,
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
pub(crate) struct Recorder {
    /// The services, or `None` for a register workload.
    layout: Option<Arc<ServiceGraph>>,
    /// Whether a refused write is the specified service, as when Paxos has chosen its value.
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
    /// Creates a recorder, or returns `None` if the scenario is no service graph and has no SLO.
    pub(crate) fn new(scenario: &Scenario) -> Option<Recorder> {
        let layout = scenario.service_graph().map(Arc::new);
        if layout.is_none() && scenario.slo.is_empty() {
            return None;
        }
        let groups = RequestGroup::of(scenario);
        let may_decline = scenario.protocol.facts().refused_write != RefusedWrite::Failure;
        let (requests, open, faults, messages, cached_levels) = Default::default();
        Some(Recorder {
            layout,
            may_decline,
            groups,
            requests,
            open,
            faults,
            messages,
            cached_levels,
        })
    }

    /// Runs a freshly created `trial` to the end of `scenario`, and returns its service levels, or
    /// `None` if the scenario is no service graph and has no SLO.
    pub(crate) fn measure(scenario: &Scenario, trial: &mut Trial) -> Option<ServiceLevels> {
        let (mut recorder, end) = (Recorder::new(scenario), Instant(scenario.until.0));
        trial.run(end, |record, _| {
            if let Some(recorder) = &mut recorder {
                recorder.observe(record);
            }
            ControlFlow::Continue(())
        });
        recorder.map(|recorder| recorder.levels(end))
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        let stamp = Stamp { at: record.at, id: record.id };
        match record.what {
            EventKind::Client(report) => self.observe_request(report, stamp),
            EventKind::Call(event) => {
                if let Some(who) = record.who {
                    self.messages.observe(who, event, stamp);
                }
            }
            // Start the fault period when the fault takes effect (`Pulled`), not when it is
            // injected. An injected fault may first wait for a trigger.
            EventKind::Pulled { fault, .. } if self.active_fault(fault).is_none() => {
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

    /// Returns a request's source and kind, unless it is a monitor's probe.
    fn classify(&self, client: Address, op: Op) -> Option<(usize, Kind)> {
        match (&self.layout, client, op) {
            (Some(layout), ..) => Some((layout.index_of(client)?, Kind::of(op))),
            (None, Address::Client(_), Op::Read { .. }) => Some((client.index(), READS)),
            (None, Address::Client(_), Op::Write { .. }) => Some((client.index(), WRITES)),
            (None, ..) => None,
        }
    }

    fn observe_request(&mut self, report: ClientReport, stamp: Stamp) {
        let (call, state) = match report {
            ClientReport::Called { call, op } => {
                let Some((source, kind)) = self.classify(call.client, op) else { return };
                let key = call.key();
                self.open.insert(key, self.requests.len());
                return self.requests.push(RequestEntry {
                    key,
                    source,
                    kind,
                    start: stamp,
                    end: None,
                });
            }
            ClientReport::Returned { call, outcome: Outcome::IN_PART, .. } => {
                (call, State::Partial)
            }
            ClientReport::Returned { call, outcome, .. }
                if outcome == Outcome::Busy || outcome == Outcome::Refused && !self.may_decline =>
            {
                (call, State::Failed)
            }
            ClientReport::Returned { call, .. } => (call, State::Complete),
            ClientReport::GaveUp { call, .. } => (call, State::Failed),
            _ => return,
        };
        if let Some(index) = self.open.remove(&call.key()) {
            self.requests[index].end = Some((stamp, state));
        }
    }

    /// Discards everything recorded from trace record `next` onward, so that a new branch of the
    /// run can continue from there.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.requests.retain(|request| request.start.id < next);
        self.messages.truncate(next);
        self.open.clear();
        for (index, request) in self.requests.iter_mut().enumerate() {
            request.end.take_if(|(end, _)| end.id >= next);
            if request.end.is_none() {
                self.open.insert(request.key, index);
            }
        }
        self.faults.retain(|fault| fault.start.id < next);
        self.faults.iter_mut().for_each(|fault| _ = fault.end.take_if(|end| end.id >= next));
        self.cached_levels = Arc::default();
    }

    /// Computes the service levels as they were at the time `now`. The cost is linear in the number
    /// of requests.
    pub(crate) fn levels(&self, now: Instant) -> ServiceLevels {
        self.levels_since(Instant::ZERO, now)
    }

    /// Like [`Recorder::levels`], but without the requests and messages of a warm-up.
    pub(crate) fn levels_since(&self, since: Instant, now: Instant) -> ServiceLevels {
        let faults = self.fault_periods(now);
        let started = self.requests.iter().take_while(|entry| entry.start.at <= now);
        let started = started.skip_while(|entry| entry.start.at < since);
        let requests = started.map(|&RequestEntry { source, kind, start, end, .. }| {
            let end = end.map(|(end, state)| (end.at, state)).filter(|(at, _)| *at <= now);
            let (start, (end, state)) = (start.at, end.unwrap_or((now, State::Pending)));
            let next = faults.partition_point(|it| it.end.is_some_and(|end| end <= start));
            let phase = match faults.get(next) {
                Some(period) if period.overlaps(start, end) => Phase::During,
                _ if next == 0 => Phase::Before,
                _ => Phase::After,
            };
            Request { source, kind, start, latency: end.since(start), state, phase, period: 0 }
        });
        let requests = requests.collect();
        let first_fault = faults.first().map(|period| period.start);
        let queues =
            self.layout.iter().flat_map(|it| self.messages.levels(it, (since, now), first_fault));
        ServiceLevels {
            queues: queues.collect(),
            ..ServiceLevels::new(&self.groups, requests, faults, now)
        }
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
            let (start, end) = (fault.start.at, fault.end.map(|it| it.at).filter(|at| *at <= now));
            match periods.last_mut().filter(|last| last.end.is_none_or(|end| start <= end)) {
                Some(last) => last.end = last.end.zip(end).map(|(one, other)| one.max(other)),
                None => periods.push(FaultPeriod { start, end }),
            }
        }
        periods
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::scenario::builtin;
    use crate::lab::{Session, read_scenario};
    use crate::sim::TraceLevel;

    #[test]
    fn looking_back_and_truncating_give_the_levels_of_a_shorter_run() {
        let mut scenario = read_scenario("start", builtin::START).expect("it is valid");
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
