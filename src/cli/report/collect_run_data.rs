//! Measurements of one run: every request, every violation, and when each fault was active.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::session::read_checker::{BadRead, ReadChecker};
use crate::lab::session::request_log::{Contract, Status};
use crate::lab::{Scenario, Session, Trial};
use crate::oracles::failures::{durable, no_lost_write};
use crate::oracles::state::observed_health;
use crate::oracles::{Finding, History, Operation, Severity, Signal, Subject, Verdict};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, CallId, ClientReport, EventId, EventKind, FaultId, Instant, MessageClass, Op, Outcome,
    ProcessState, ProtocolEvent, Record, Role, Sample, Span, TraceLevel,
};

/// A client request that has ended.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub operation: Operation,
    pub ended: Instant,
    pub status: Status,
    /// What was wrong with the value, if this is an incorrect read.
    pub read: Option<BadRead>,
}

impl Request {
    /// Returns the latency, if the request succeeded.
    pub fn success(&self) -> Option<Span> {
        let (at, outcome) = self.operation.returned?;
        let is_success = !self.status.is_failed() && outcome != Outcome::Refused;
        is_success.then(|| at.since(self.operation.called_at))
    }

    /// Returns the key and the value, if this is a write.
    pub fn written(&self) -> Option<(u64, u64)> {
        match self.operation.op {
            Op::Write { key, value } => Some((key, value)),
            Op::Read { .. } => None,
        }
    }
}

/// When a fault was in effect.
#[derive(Clone, Copy, Debug)]
pub struct ActivePeriod {
    pub began: Instant,
    pub ended: Option<Instant>,
    /// The affected node that was the leader when the fault took effect, and its role.
    pub leader: Option<(Address, Role)>,
}

/// The measurements of a run.
#[derive(Debug, Default)]
pub struct Measured {
    /// Requests in the order in which they ended.
    pub requests: Vec<Request>,
    /// Requests still in flight at the end.
    pub in_flight: Vec<Operation>,
    /// Every violation of a safety or liveness property.
    pub violations: Vec<Finding>,
    pub verdicts: Vec<Verdict>,
    pub faults: BTreeMap<FaultId, ActivePeriod>,
    pub slo: Span,
    pub end: Instant,
    /// The request attempts that got no response or a late one, each with its end time and its
    /// caller.
    pub bad_attempts: Vec<(Instant, Address, Sample)>,
    pub has_decision: bool,
    pub has_crash: bool,
    reads: Option<ReadChecker>,
    /// Each time that a violation ended, with the name of its property.
    recoveries: Vec<(&'static str, Instant)>,
    /// The acknowledged writes lost in each failover, keyed by the failover's event. Findings name
    /// only a few of these writes.
    lost_in_failover: BTreeMap<EventId, BTreeSet<(Address, u32)>>,
    /// The elections in which the new leader's log lacked acknowledged writes. Each value is the
    /// election's time, the new leader and its term.
    lossy_elections: BTreeMap<EventId, (Instant, Address, u64)>,
    /// The writes in the last leader's log, used to detect lost writes that were later restored.
    /// Empty unless some leader was elected without all acknowledged writes.
    pub final_log_writes: BTreeSet<(Address, u32)>,
    /// The nodes that each fault affected.
    pub targets: BTreeMap<FaultId, BTreeSet<Address>>,
    /// The senders and the receivers on the first link that each fault impaired.
    pub links: SmallMap<FaultId, [Vec<Address>; 2]>,
    leaders: SmallMap<Address, Role>,
    /// The callee and send time of each call between services, keyed by the event that caused the
    /// call.
    calls: BTreeMap<EventId, (Address, Instant)>,
    history: History,
}

impl Measured {
    /// Measures the run of a session by replaying it.
    pub fn of_session(session: &Session) -> Measured {
        let (scenario, journal) = (session.scenario(), session.journal().to_vec());
        // A service graph needs the full trace, since only that includes the calls between
        // services.
        let keep = if scenario.services().is_some() {
            TraceLevel::Everything
        } else {
            TraceLevel::Milestones
        };
        let start = Trial::with(scenario, session.seed(), journal, keep);
        let mut run = Measured::of_trial(scenario, start.clone(), session.clock());
        run.count_election_losses(start);
        run
    }

    fn of_trial(scenario: &Scenario, mut trial: Trial, end: Instant) -> Measured {
        let (contract, reads) = (Contract::of(scenario), ReadChecker::new(scenario));
        let mut run = Measured { slo: scenario.bounds.on_time, end, reads, ..Measured::default() };
        trial.run(end, |record, signals| {
            run.observe_call(record);
            run.observe(record, contract);
            signals.iter().for_each(|signal| run.observe_signal(record, signal));
            ControlFlow::Continue(())
        });
        run.in_flight = run.history.open().copied().collect();
        run.verdicts = trial.oracles().verdicts(end);
        let retracted = trial.oracles().retracted();
        run.violations.retain(|finding| !retracted.contains(&finding.property));
        // Some violations arise only because time passes, so no event reports them during the run.
        // Add those from the final verdicts.
        for first in run.verdicts.iter().filter_map(|verdict| verdict.first.as_ref()) {
            let is_known = run.violations.iter().any(|known| known.property == first.property);
            // A service graph's table already counts its overdue requests.
            if first.grade != Severity::Deviation
                && !is_known
                && !crate::lab::assessment::properties::is_rate(first)
            {
                run.violations.push(first.clone());
            }
        }
        run
    }

    fn observe(&mut self, record: &Record, contract: Contract) {
        self.reads.iter_mut().for_each(|reads| reads.observe(record));
        self.history.observe(record);
        if let Some(operation) = self.history.just_completed() {
            let status = contract.status_of(operation, record.at);
            let read = self.reads.as_ref().and_then(|reads| reads.judge(operation));
            self.requests.push(Request { operation: *operation, ended: record.at, status, read });
        }
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Role { role, .. }), Some(node)) if role.leads() => {
                self.leaders.insert(node, *role);
            }
            (EventKind::Noted(ProtocolEvent::Role { .. }) | EventKind::Booted, Some(node)) => {
                self.leaders.remove(&node);
            }
            (EventKind::Noted(ProtocolEvent::Decided { .. }), _) => self.has_decision = true,
            (EventKind::Life(ProcessState::Down), _) => self.has_crash = true,
            (EventKind::Client(ClientReport::Saw(sample)), Some(who))
                if observed_health::is_bad(sample, self.slo) =>
            {
                self.bad_attempts.push((record.at, who, *sample));
            }
            (EventKind::Pulled { fault, lever: primitive }, _) => {
                let mut affected = primitive.held().into_iter().flatten();
                let leader = affected.find_map(|node| Some((*node, *self.leaders.get(node)?)));
                let activity = ActivePeriod { began: record.at, ended: None, leader };
                self.faults.entry(*fault).or_insert(activity);
                self.targets
                    .entry(*fault)
                    .or_default()
                    .extend(primitive.held().unwrap_or_default());
                if let (from, Some(to)) = primitive.groups() {
                    let sides = || [from, to].map(|side| side.members().to_vec());
                    self.links.entry(*fault).or_insert_with(sides);
                }
            }
            (EventKind::Healed(fault), _) => {
                if let Some(activity) = self.faults.get_mut(fault) {
                    activity.ended = Some(record.at);
                }
            }
            _ => {}
        }
    }

    /// Records the calls between services that time out. Unlike clients, services do not report
    /// their attempts, so timeouts are inferred from message sends and timer events.
    fn observe_call(&mut self, record: &Record) {
        let Some(caller) = record.who.filter(|who| who.is_node()) else { return };
        let Some(cause) = record.because.first().map(|cause| cause.id()) else { return };
        match &record.what {
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => {
                self.calls.insert(cause, (*to, record.at));
            }
            EventKind::Fired { timer } if TimerPurpose::of(timer) == Some(TimerPurpose::Call) => {
                let Some((node, sent)) = self.calls.remove(&cause) else { return };
                let sample = Sample { node, took: record.at.since(sent), answered: false };
                self.bad_attempts.push((record.at, caller, sample));
            }
            _ => {}
        }
    }

    fn observe_signal(&mut self, record: &Record, signal: &Signal) {
        match signal {
            Signal::Raised(finding) if finding.grade == Severity::Deviation => {}
            Signal::Raised(finding) => {
                if finding.property == no_lost_write::KIND.property {
                    self.count_failover_loss(record);
                }
                if let (EventKind::Noted(ProtocolEvent::Role { epoch, .. }), Some(who)) =
                    (&record.what, record.who)
                    && finding.property == durable::KIND.property
                {
                    self.lossy_elections.insert(record.id, (record.at, who, *epoch));
                }
                self.violations.push(finding.clone());
            }
            Signal::Cleared { property, at, .. } => self.recoveries.push((property, *at)),
        }
    }

    /// Records the acknowledged writes that a failover lost. A write is lost if it is newer than
    /// the value that the new primary holds for the same key.
    fn count_failover_loss(&mut self, record: &Record) {
        let EventKind::Noted(ProtocolEvent::Found(copies)) = &record.what else { return };
        let acknowledged = self.requests.iter().filter(|r| r.success().is_some());
        let writes: BTreeMap<(u64, u64), &Request> =
            acknowledged.filter_map(|request| Some((request.written()?, request))).collect();
        let held: BTreeMap<u64, u64> = copies.iter().map(|copy| (copy.key, copy.value)).collect();
        let is_lost = |key: u64, write: &Request| match held.get(&key) {
            Some(value) => writes
                .get(&(key, *value))
                .is_some_and(|kept| write.operation.called_at > kept.ended),
            None => true,
        };
        let lost = writes.iter().filter(|((key, _), write)| is_lost(*key, write));
        let lost = lost.map(|(_, write)| write.operation.call).collect();
        self.lost_in_failover.insert(record.id, lost);
    }

    /// Finds the acknowledged writes that are missing from the log of each newly elected leader.
    fn count_election_losses(&mut self, mut trial: Trial) {
        for (event, (at, leader, term)) in &self.lossy_elections {
            trial.run(*at, |_, _| ControlFlow::Continue(()));
            let truth = trial.oracles().truth();
            let (Some(member), log_tracker) = (truth.member(*leader), truth.logs()) else {
                continue;
            };
            let last = log_tracker.acknowledged().min(log_tracker.decided_up_to(*term));
            let committed = (1..=last).filter_map(|index| Some((index, log_tracker.get(index)?)));
            let missing = committed.filter(|(index, decision)| {
                decision.acknowledged.is_some()
                    && member.log.get(*index).is_none_or(|entry| entry.slot != decision.entry)
            });
            let lost = missing.filter_map(|(_, decision)| CallId::of_key(decision.entry.value));
            self.lost_in_failover.insert(*event, lost.collect());
        }
        // If a leader was elected without some acknowledged writes, record the writes in the final
        // leader's log. Any missing write that reappears there was not lost permanently.
        if !self.lossy_elections.is_empty() {
            trial.run(self.end, |_, _| ControlFlow::Continue(()));
            let truth = trial.oracles().truth();
            let log = truth.last_led().and_then(|(_, led)| Some(&truth.member(led.by)?.log));
            let entries =
                log.into_iter().flat_map(|log| (1..=log.len()).filter_map(|it| log.get(it)));
            self.final_log_writes =
                entries.filter_map(|entry| CallId::of_key(entry.slot.value)).collect();
        }
    }

    /// Returns whether the write that a finding reports as lost is in the last leader's log.
    pub fn is_write_in_final_log(&self, finding: &Finding) -> bool {
        let Subject::Call(client, serial) = finding.subject else { return false };
        finding.property == durable::KIND.property
            && self.final_log_writes.contains(&(client, serial))
    }

    /// Lists the writes lost in the failover that a finding reports.
    pub fn lost_writes(&self, finding: &Finding) -> impl Iterator<Item = (Address, u32)> {
        self.lost_in_failover.get(&finding.event).into_iter().flatten().copied()
    }

    /// Returns whether the property of `finding` was reported as violated while the run was in
    /// progress. If not, the violation appears only in the final verdict.
    pub fn was_reported_live(&self, finding: &Finding) -> bool {
        self.verdicts.iter().any(|it| it.property == finding.property && it.count > 0)
    }

    /// Returns when a violation ended, if it did.
    pub fn recovered_at(&self, finding: &Finding) -> Option<Instant> {
        let mut recoveries = self.recoveries.iter();
        let found = recoveries.find(|(name, at)| *name == finding.property && *at >= finding.at);
        found.map(|(_, at)| *at)
    }

    /// Iterates over the requests that are still in flight at the end and have missed the SLO.
    pub fn overdue(&self) -> impl Iterator<Item = &Operation> {
        self.in_flight.iter().filter(|request| self.end.since(request.called_at) > self.slo)
    }

    /// Returns the number of requests, including those still in flight.
    pub fn total(&self) -> u64 {
        (self.requests.len() + self.in_flight.len()) as u64
    }

    /// Counts the ended requests that satisfy a condition.
    pub fn count(&self, condition: impl Fn(&Request) -> bool) -> u64 {
        self.requests.iter().filter(|request| condition(request)).count() as u64
    }
}
