//! Measurements of one run: every request, every violation, and when each fault was active.
//!
//! They are collected by replaying the run. Along the way, the oracles (property checkers) raise
//! findings. A finding of severity `Deviation` is a tolerated error, and any other is a violation.
//! At the end, each oracle gives a verdict on its property.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use faultlab_lab::assessment::properties::is_rate;
use faultlab_lab::session::read_checker::{BadRead, ReadChecker};
use faultlab_lab::session::request_log::{Contract, Status};
use faultlab_lab::{Scenario, Session, Trial};
use faultlab_protocols::oracles::state::observed_health;
use faultlab_protocols::oracles::{Finding, History, Operation, Severity, Signal, Verdict};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, MessageClass,
    Outcome, ProtocolEvent, Record, Role, Sample, Span, TraceLevel,
};

use super::lost_writes::LostWrites;

/// A client's address, and the client's serial number for one request.
pub(crate) type RequestId = (Address, u32);

/// A client request that has ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub operation: Operation,
    pub ended: Instant,
    pub status: Status,
    /// What was wrong with the value, if this is an incorrect read.
    pub bad_read: Option<BadRead>,
}

impl Request {
    /// Returns the response, or `None` if the request got none.
    pub(crate) fn outcome(&self) -> Option<Outcome> {
        self.operation.response.map(|(_, outcome)| outcome)
    }

    /// Returns the latency, if the request succeeded.
    pub(crate) fn success_latency(&self) -> Option<Span> {
        let (at, outcome) = self.operation.response?;
        let is_success = !self.status.is_failed() && outcome != Outcome::Refused;
        is_success.then(|| at.since(self.operation.called_at))
    }

    pub(crate) fn is_success(&self) -> bool {
        self.success_latency().is_some()
    }

    /// Returns whether the request succeeded, but took longer than `slo`.
    pub(crate) fn is_slow(&self, slo: Span) -> bool {
        self.success_latency().is_some_and(|latency| latency > slo)
    }

    /// Returns whether the response was incomplete.
    pub(crate) fn is_partial(&self) -> bool {
        self.outcome() == Some(Outcome::IN_PART)
    }
}

/// When a fault was in effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActivePeriod {
    pub began: Instant,
    pub ended: Option<Instant>,
    /// The affected node that was the leader when the fault took effect.
    pub leader: Option<Leader>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Leader {
    pub node: Address,
    pub role: Role,
}

/// The two sides of a link that a fault impaired.
#[derive(Debug)]
pub(crate) struct Link {
    pub senders: Vec<Address>,
    pub receivers: Vec<Address>,
}

/// The end of a violation.
#[derive(Debug)]
struct Recovery {
    property: &'static str,
    at: Instant,
}

/// A call from one service to another.
#[derive(Debug)]
struct ServiceCall {
    callee: Address,
    sent_at: Instant,
}

/// The measurements of a run.
#[derive(Debug, Default)]
pub(crate) struct Measurements {
    /// Requests in the order in which they ended.
    pub requests: Vec<Request>,
    /// Requests still in flight at the end.
    pub in_flight: Vec<Operation>,
    /// Every violation of a safety or liveness property.
    pub violations: Vec<Finding>,
    pub verdicts: Vec<Verdict>,
    pub faults: BTreeMap<FaultId, ActivePeriod>,
    /// The scenario's limit on the latency of a request.
    pub slo: Span,
    pub end: Instant,
    /// The request attempts that got no response or a late one.
    pub bad_attempts: Vec<Sample>,
    read_checker: Option<ReadChecker>,
    recoveries: Vec<Recovery>,
    pub lost_writes: LostWrites,
    /// The nodes that each fault affected.
    pub targets: BTreeMap<FaultId, BTreeSet<Address>>,
    /// The first link that each fault impaired.
    pub links: SmallMap<FaultId, Link>,
    /// The nodes that lead at the current point of the replay.
    leaders: SmallMap<Address, Role>,
    /// The calls between services, keyed by the event that caused the call.
    service_calls: BTreeMap<EventId, ServiceCall>,
    history: History,
}

impl Measurements {
    /// Measures the run of a session by replaying it.
    pub(crate) fn of_session(session: &Session) -> Measurements {
        let scenario = session.scenario();
        // A service graph needs the full trace, since only that includes the calls between
        // services.
        let trace_level = if scenario.services().is_some() {
            TraceLevel::Everything
        } else {
            TraceLevel::Milestones
        };
        let start = Trial::with(scenario, session.seed(), session.journal().to_vec(), trace_level);

        let mut run = Measurements::of_trial(scenario, start.clone(), session.clock());
        run.lost_writes.record_election_losses(start, run.end);
        run
    }

    /// Runs `trial` until `end`, and collects everything except the losses in elections.
    fn of_trial(scenario: &Scenario, mut trial: Trial, end: Instant) -> Measurements {
        let contract = Contract::of(scenario);
        let mut run = Measurements {
            slo: scenario.bounds.on_time,
            end,
            read_checker: ReadChecker::new(scenario),
            ..Measurements::default()
        };

        trial.run(end, |record, signals| {
            run.observe_service_call(record);
            run.observe_request(record, contract);
            run.observe_event(record);
            run.lost_writes.observe(record);
            for signal in signals {
                run.observe_signal(record, signal);
            }
            ControlFlow::Continue(())
        });

        run.in_flight = run.history.open().copied().collect();
        run.verdicts = trial.oracles().verdicts(end);
        // An oracle retracts findings that proved premature, as when a metastable failure turns out
        // to be a slow recovery.
        let retracted = trial.oracles().retracted();
        run.violations.retain(|finding| !retracted.contains(&finding.property));
        run.add_violations_from_verdicts();
        run
    }

    /// Adds the violations that arise only because time passes. No event reports them during the
    /// run, so they appear only in the final verdicts.
    fn add_violations_from_verdicts(&mut self) {
        for first in self.verdicts.iter().filter_map(|verdict| verdict.first.as_ref()) {
            let is_known = self.violations.iter().any(|known| known.property == first.property);
            // Leave out properties about a rate, such as the success rate, because a service
            // graph's table of service levels already counts its overdue requests.
            if first.grade != Severity::Deviation && !is_known && !is_rate(first) {
                self.violations.push(first.clone());
            }
        }
    }

    /// Records the calls between services that time out. Unlike clients, services do not report
    /// their attempts, so timeouts are inferred from message sends and timer events.
    fn observe_service_call(&mut self, record: &Record) {
        if !record.who.is_some_and(Address::is_node) {
            return;
        }
        // A call's request and its timeout timer have the same causing event, which pairs them.
        let Some(cause) = record.because.first().map(|cause| cause.id()) else { return };

        match &record.what {
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => {
                self.service_calls.insert(cause, ServiceCall { callee: *to, sent_at: record.at });
            }
            EventKind::Fired { timer } if TimerPurpose::of(timer) == Some(TimerPurpose::Call) => {
                let Some(call) = self.service_calls.remove(&cause) else { return };
                let took = record.at.since(call.sent_at);
                self.bad_attempts.push(Sample { node: call.callee, took, answered: false });
            }
            _ => {}
        }
    }

    /// Records the client request that ends with `record`, if any.
    fn observe_request(&mut self, record: &Record, contract: Contract) {
        if let Some(checker) = &mut self.read_checker {
            checker.observe(record);
        }
        self.history.observe(record);

        if let Some(operation) = self.history.just_completed() {
            self.requests.push(Request {
                operation: *operation,
                ended: record.at,
                status: contract.status_of(operation, record.at),
                bad_read: self.read_checker.as_ref().and_then(|checker| checker.judge(operation)),
            });
        }
    }

    /// Tracks leaders, bad client attempts and faults.
    fn observe_event(&mut self, record: &Record) {
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Role { role, .. }), Some(node))
                if role.is_leading() =>
            {
                self.leaders.insert(node, *role);
            }
            // A node stops leading if it takes any other role or restarts.
            (EventKind::Noted(ProtocolEvent::Role { .. }) | EventKind::Booted, Some(node)) => {
                self.leaders.remove(&node);
            }
            // A client reports the result of one attempt at a request.
            (EventKind::Client(ClientReport::Saw(attempt)), Some(_))
                if observed_health::is_bad(attempt, self.slo) =>
            {
                self.bad_attempts.push(*attempt);
            }
            (EventKind::PrimitiveApplied { fault, primitive }, _) => {
                self.observe_fault(*fault, primitive, record.at);
            }
            (EventKind::Healed(fault), _) => {
                if let Some(period) = self.faults.get_mut(fault) {
                    period.ended = Some(record.at);
                }
            }
            _ => {}
        }
    }

    /// Records that the simulator applied `primitive`, which is one of the effects of `fault`.
    fn observe_fault(&mut self, fault: FaultId, primitive: &FaultPrimitive, at: Instant) {
        let targets = primitive.targets().unwrap_or_default();
        self.targets.entry(fault).or_default().extend(targets);

        let leader = targets.iter().find_map(|&node| {
            let role = *self.leaders.get(&node)?;
            Some(Leader { node, role })
        });
        self.faults.entry(fault).or_insert(ActivePeriod { began: at, ended: None, leader });

        // Only a primitive that acts on a link has a second group of nodes.
        if let (senders, Some(receivers)) = primitive.groups() {
            self.links.entry(fault).or_insert_with(|| Link {
                senders: senders.members().to_vec(),
                receivers: receivers.members().to_vec(),
            });
        }
    }

    /// Records that an oracle raised or cleared a finding. Tolerated errors are ignored.
    fn observe_signal(&mut self, record: &Record, signal: &Signal) {
        match signal {
            Signal::Raised(finding) if finding.grade == Severity::Deviation => {}
            Signal::Raised(finding) => {
                self.lost_writes.observe_violation(record, finding);
                self.violations.push(finding.clone());
            }
            Signal::Cleared { property, at, .. } => {
                self.recoveries.push(Recovery { property, at: *at });
            }
        }
    }

    /// Returns whether the property of `finding` was reported as violated while the run was in
    /// progress. If not, the violation appears only in the final verdict.
    pub(crate) fn was_reported_live(&self, finding: &Finding) -> bool {
        self.verdicts
            .iter()
            .any(|verdict| verdict.property == finding.property && verdict.count > 0)
    }

    /// Returns when a violation ended, if it did.
    pub(crate) fn recovered_at(&self, finding: &Finding) -> Option<Instant> {
        self.recoveries
            .iter()
            .find(|recovery| recovery.property == finding.property && recovery.at >= finding.at)
            .map(|recovery| recovery.at)
    }

    /// Iterates over the requests that are still in flight at the end and have missed the SLO.
    pub(crate) fn overdue(&self) -> impl Iterator<Item = &Operation> {
        self.in_flight.iter().filter(|request| self.end.since(request.called_at) > self.slo)
    }

    /// Returns the number of requests, including those still in flight.
    pub(crate) fn total(&self) -> u64 {
        (self.requests.len() + self.in_flight.len()) as u64
    }

    /// Counts the ended requests that satisfy a condition.
    pub(crate) fn count(&self, condition: impl Fn(&Request) -> bool) -> u64 {
        self.requests.iter().filter(|request| condition(request)).count() as u64
    }

    pub(crate) fn failed_count(&self) -> u64 {
        self.count(|request| request.status.is_failed())
    }

    pub(crate) fn rejected_count(&self) -> u64 {
        self.count(|request| request.status == Status::Rejected)
    }
}
