//! Measures the symptoms of a run that has defeated a learner's design.
//!
//! A design challenge explains a bad choice with a sentence, such as "a request that meets the dead
//! leader is never sent again". The sentence is shown only if the run has the matching `Symptom`.
//! To find out, an `Examination` repeats the run with a full trace and collects what the symptoms
//! need.
//!
//! Call `step` until it returns `true`, and then `measure` for each symptom. A symptom whose name
//! ends in `From` holds a lower bound: `FsyncFrom(min)` means that the median fsync takes at least
//! `min`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use faultlab_lab::service_levels::percentile;
use faultlab_lab::session::request_log::AttemptEvent;
use faultlab_lab::{Session, Trial};
use faultlab_sim::{
    Address, ClientReport, DecisionKind, DropReason, EventKind, Instant, ProcessState,
    ProtocolEvent, Record, Span, StoredVersion, TraceLevel,
};
use itertools::Itertools;

use super::symptoms::{Measurement, Symptom};

/// The simulated time of one step.
const STEP: Span = Span::millis(500);
/// The time for a failover, or for a new version to reach every replica.
const SETTLING_TIME: Span = Span::secs(2);

/// A rerun with a full trace, and what it has shown so far.
#[derive(Debug)]
pub struct Examination {
    trial: Trial,
    now: Instant,
    end: Instant,
    facts: Facts,
}

/// What the trace has shown so far.
#[derive(Debug, Default)]
struct Facts {
    first_fault: Option<Instant>,
    crashed: BTreeSet<Address>,
    requests: BTreeMap<u64, Request>,
    /// When each disk write began that is not yet synced, by node and write number.
    pending_writes: BTreeMap<(Address, u64), Instant>,
    fsync_times: Vec<Span>,
    /// The number of unsynced writes that were lost.
    lost_writes: u64,
    dropped_peer_messages: usize,
    /// When a node first became leader after the first fault.
    election: Option<Instant>,
    /// The log slots in which each request was committed.
    slots_by_request: BTreeMap<u64, BTreeSet<u64>>,
    /// For each key, the version that each replica has.
    versions: BTreeMap<u64, BTreeMap<Address, ReplicaVersion>>,
    health_reports: Vec<HealthReport>,
    /// Whether any client has avoided a node.
    is_any_node_avoided: bool,
    /// How often the nodes took each kind of decision.
    decisions: BTreeMap<DecisionKind, usize>,
}

#[derive(Debug)]
struct Request {
    client: Address,
    /// When each attempt began. Never empty.
    attempts: Vec<Instant>,
    status: RequestStatus,
}

#[derive(Debug)]
enum RequestStatus {
    Pending,
    Served(Instant),
    Failed,
}

#[derive(Debug)]
struct ReplicaVersion {
    stored: StoredVersion,
    since: Instant,
}

/// A failure detector's report that a node is healthy or unhealthy.
#[derive(Debug)]
struct HealthReport {
    at: Instant,
    detector: &'static str,
    node: Address,
    is_healthy: bool,
}

impl Examination {
    /// Begins to rerun `session` up to its current time.
    pub fn new(session: &Session) -> Examination {
        let trial = Trial::new(session.scenario(), session.seed(), TraceLevel::Everything);
        Examination { trial, now: Instant::ZERO, end: session.clock(), facts: Facts::default() }
    }

    /// Simulates one `STEP`. Returns whether the rerun is complete.
    pub fn step(&mut self) -> bool {
        self.now = (self.now + STEP).min(self.end);
        self.trial.run(self.now, |record, _| {
            self.facts.observe(record);
            ControlFlow::Continue(())
        });
        self.now == self.end
    }

    /// Returns the evidence for `symptom`, if the run shows it.
    pub fn measure(&self, symptom: Symptom, session: &Session) -> Option<Measurement> {
        let facts = &self.facts;
        match symptom {
            Symptom::TooFewNodes => facts.too_few_nodes(session),
            Symptom::LatencyFrom(min) => {
                let period = Instant::ZERO..facts.first_fault.unwrap_or(self.end);
                median_if_at_least(facts.latencies(&period), min).map(Measurement::Latency)
            }
            Symptom::LaterLatencyFrom(min) => {
                let period = (facts.first_fault? + SETTLING_TIME)..self.end;
                median_if_at_least(facts.latencies(&period), min).map(Measurement::LaterLatency)
            }
            Symptom::FsyncFrom(min) => {
                median_if_at_least(facts.fsync_times.clone(), min).map(Measurement::Fsync)
            }
            Symptom::UnsyncedFrom(min) => {
                (facts.lost_writes >= min).then_some(Measurement::Unsynced(facts.lost_writes))
            }
            Symptom::FailsAfter(attempts) => facts.failures_after(attempts),
            Symptom::RetryWaitFrom(min) => {
                median_if_at_least(facts.retry_waits(), min).map(Measurement::RetryWait)
            }
            Symptom::TimeoutsFrom(min) => {
                let percent = timeout_percent(session)?;
                (percent >= min).then_some(Measurement::Timeouts { percent })
            }
            Symptom::RetriesFrom(min) => {
                let requests = count_attempts(session, AttemptEvent::First);
                let retries = count_attempts(session, AttemptEvent::Retry);
                // `min` is in retries per 100 requests.
                (retries * 100 >= requests * min)
                    .then_some(Measurement::Retries { retries, requests })
            }
            Symptom::FailoverFrom(min) => {
                facts.failover_time().filter(|time| *time >= min).map(Measurement::Failover)
            }
            Symptom::QueueFrom(min) => {
                let longest =
                    session.snapshot().nodes.iter().map(|node| node.inbox as u64).max()?;
                (longest >= min).then_some(Measurement::Queue(longest))
            }
            Symptom::DropsPeerMessages => {
                let dropped = facts.dropped_peer_messages;
                (dropped > 0).then_some(Measurement::DroppedPeerMessages(dropped))
            }
            Symptom::AcknowledgesEarly => {
                let writes = facts.decisions.get(&DecisionKind::AcknowledgesEarly)?;
                Some(Measurement::EarlyAcks(*writes))
            }
            Symptom::Election => facts.failover_time().map(Measurement::Election),
            Symptom::OneSideFails => facts.failing_clients(),
            Symptom::StaleReplicas => facts.stale_keys(self.end, session.scenario().nodes.into()),
            Symptom::UnnoticedFrom(min) => {
                let percent = facts.unnoticed_percent(self.end)?;
                (percent >= min).then_some(Measurement::Unnoticed { percent })
            }
            // An alarm was not ignored if any client avoided a node.
            Symptom::IgnoredAlarm if facts.is_any_node_avoided => None,
            Symptom::IgnoredAlarm => facts.first_suspect().map(Measurement::IgnoredAlarm),
            _ => facts.has_symptom_without_figure(symptom, session).then_some(Measurement::Seen),
        }
    }
}

fn median_if_at_least(mut spans: Vec<Span>, min: Span) -> Option<Span> {
    percentile(&mut spans, 50).filter(|median| *median >= min)
}

fn count_attempts(session: &Session, event: AttemptEvent) -> usize {
    session.requests().attempts(event, Instant::ZERO, session.next_record())
}

/// Returns the percentage of attempts that timed out, or `None` if there was no attempt.
fn timeout_percent(session: &Session) -> Option<usize> {
    let attempts =
        count_attempts(session, AttemptEvent::First) + count_attempts(session, AttemptEvent::Retry);
    (count_attempts(session, AttemptEvent::Timeout) * 100).checked_div(attempts)
}

impl Facts {
    /// Updates the facts with one trace record. `record.who` is the node at which it happened.
    fn observe(&mut self, record: &Record) {
        let at = record.at;
        if let Some((_, decision)) = record.decision() {
            *self.decisions.entry(decision.kind).or_default() += 1;
        }
        match &record.what {
            EventKind::Injected(_) if self.first_fault.is_none() => self.first_fault = Some(at),
            EventKind::StateChanged(ProcessState::Down) if let Some(node) = record.who => {
                self.crashed.insert(node);
            }
            // A disk write is issued (`Saved`), and later becomes durable (`Synced`).
            EventKind::Saved { write_id: write } if let Some(node) = record.who => {
                self.pending_writes.insert((node, *write), at);
            }
            EventKind::Synced { write_id: write } if let Some(node) = record.who => {
                if let Some(began) = self.pending_writes.remove(&(node, *write)) {
                    self.fsync_times.push(at.since(began));
                }
            }
            // A crash lost disk writes.
            EventKind::Forgot { writes } => self.lost_writes += writes,
            // A message from another node was dropped because of overload.
            EventKind::Dropped { from, why: DropReason::Overflow | DropReason::Shed, .. }
                if from.is_node() =>
            {
                self.dropped_peer_messages += 1;
            }
            EventKind::Noted(ProtocolEvent::Role { role, .. })
                if role.is_leading() && self.first_fault.is_some() =>
            {
                self.election.get_or_insert(at);
            }
            // A log entry was committed. Its value is the request's key, or 0 for a no-op.
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) if entry.value != 0 => {
                self.slots_by_request.entry(entry.value).or_default().insert(*slot);
            }
            // A replica stored a new version of a key.
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) if let Some(node) = record.who => {
                let replicas = self.versions.entry(stored.key).or_default();
                replicas.insert(node, ReplicaVersion { stored: *stored, since: at });
            }
            EventKind::Client(report) => self.observe_client(*report, at),
            _ => {}
        }
    }

    /// Tracks the attempts and outcome of each client request, and the reports of failure
    /// detectors.
    fn observe_client(&mut self, report: ClientReport, at: Instant) {
        let request = report.call().and_then(|call| self.requests.get_mut(&call.key()));
        match (report, request) {
            (ClientReport::Called { call, .. }, _) if matches!(call.client, Address::Client(_)) => {
                let status = RequestStatus::Pending;
                self.requests.insert(
                    call.key(),
                    Request { client: call.client, attempts: vec![at], status },
                );
            }
            (ClientReport::Retried { .. }, Some(request)) => request.attempts.push(at),
            (ClientReport::Returned { outcome, .. }, Some(request)) => {
                let is_served = outcome.failure().is_none();
                request.status =
                    if is_served { RequestStatus::Served(at) } else { RequestStatus::Failed };
            }
            (ClientReport::Abandoned { .. }, Some(request)) => {
                request.status = RequestStatus::Failed;
            }
            (ClientReport::HealthChanged { node, healthy: is_healthy, by: detector }, _) => {
                self.health_reports.push(HealthReport { at, detector, node, is_healthy });
            }
            (ClientReport::Avoided { .. }, _) => self.is_any_node_avoided = true,
            _ => {}
        }
    }

    /// Returns whether the run shows a symptom that has no figure.
    fn has_symptom_without_figure(&self, symptom: Symptom, session: &Session) -> bool {
        let mut decisions = self.decisions.keys();
        match symptom {
            // A detector reported a node in a run that has no fault.
            Symptom::FalseAlarm => self.first_fault.is_none() && self.first_suspect().is_some(),
            // A request was committed in two log slots, and no node ignored a duplicate.
            Symptom::AppliedTwice => {
                self.slots_by_request.values().any(|slots| slots.len() > 1)
                    && !self.decisions.contains_key(&DecisionKind::IgnoresDuplicate)
            }
            Symptom::WrongRead => {
                session.requests().counts(Instant::ZERO, session.next_record()).wrong_reads > 0
            }
            // With R + W <= N, a read quorum can miss a write quorum.
            Symptom::DisjointQuorums => session
                .quorum(&session.snapshot())
                .is_some_and(|quorum| quorum.to_read + quorum.needed <= quorum.voters.len()),
            Symptom::StepsDown => decisions.any(|kind| matches!(kind, DecisionKind::StepsDown(_))),
            Symptom::ReadsLocally => {
                decisions.any(|kind| matches!(kind, DecisionKind::ReadsLocally { .. }))
            }
            Symptom::SkipsCatchUp => self.decisions.contains_key(&DecisionKind::SkipsCatchUp),
            Symptom::AcceptsStalePrimary => {
                decisions.any(|kind| matches!(kind, DecisionKind::AcceptsStalePrimary { .. }))
            }
            Symptom::SloppyAnswer => {
                decisions.any(|kind| matches!(kind, DecisionKind::SloppyAnswer { .. }))
            }
            Symptom::ReadsUnsettled => self.decisions.contains_key(&DecisionKind::ReadsUnsettled),
            _ => false,
        }
    }

    /// Counts the voters that never crashed and were never a fault's target. Returns `None` if they
    /// are enough for a quorum.
    fn too_few_nodes(&self, session: &Session) -> Option<Measurement> {
        let quorum = session.quorum(&session.snapshot())?;
        let mut faulty = self.crashed.clone();
        for (fault, _) in session.faults() {
            faulty.extend(session.targets_of(fault.id).unwrap_or_default());
        }
        let left = quorum.voters.iter().filter(|node| !faulty.contains(node)).count();
        let needed = quorum.needed;
        (left < needed).then_some(Measurement::Nodes { left, of: quorum.voters.len(), needed })
    }

    /// Lists the latencies of the requests that were served within `period`.
    fn latencies(&self, period: &Range<Instant>) -> Vec<Span> {
        let mut latencies = Vec::new();
        for request in self.requests.values() {
            let began = request.attempts[0];
            if let RequestStatus::Served(ended) = request.status
                && period.contains(&began)
                && period.contains(&ended)
            {
                latencies.push(ended.since(began));
            }
        }
        latencies
    }

    /// Counts the requests that failed after exactly this many attempts.
    fn failures_after(&self, attempts: usize) -> Option<Measurement> {
        let failed = self
            .requests
            .values()
            .filter(|request| matches!(request.status, RequestStatus::Failed));
        let requests = failed.filter(|request| request.attempts.len() == attempts).count();
        (requests > 0).then_some(Measurement::Failed { requests, attempts })
    }

    /// Lists the time between each retry and the attempt before it.
    fn retry_waits(&self) -> Vec<Span> {
        self.requests
            .values()
            .flat_map(|request| request.attempts.iter().tuple_windows())
            .map(|(previous, retry)| retry.since(*previous))
            .collect()
    }

    fn failover_time(&self) -> Option<Span> {
        Some(self.election?.since(self.first_fault?))
    }

    /// Lists the clients for which most requests since the first fault were not served, if that is
    /// true of some clients but not of all.
    fn failing_clients(&self) -> Option<Measurement> {
        let since = self.first_fault.unwrap_or(Instant::ZERO);
        let mut served_minus_unserved: BTreeMap<Address, i32> = BTreeMap::new();
        for request in self.requests.values().filter(|request| request.attempts[0] >= since) {
            let is_served = matches!(request.status, RequestStatus::Served(_));
            *served_minus_unserved.entry(request.client).or_default() +=
                if is_served { 1 } else { -1 };
        }

        let failing: Vec<Address> = served_minus_unserved
            .iter()
            .filter(|(_, balance)| **balance < 0)
            .map(|(client, _)| *client)
            .collect();
        let is_one_sided = !failing.is_empty() && failing.len() < served_minus_unserved.len();
        is_one_sided.then_some(Measurement::FailingClients(failing))
    }

    /// Counts the keys that have a stale replica, if there are any.
    fn stale_keys(&self, now: Instant, nodes: usize) -> Option<Measurement> {
        let keys = self
            .versions
            .values()
            .filter(|replicas| has_stale_replica(replicas, now, nodes))
            .count();
        (keys > 0).then_some(Measurement::StaleKeys(keys))
    }

    /// Returns the first node that a detector reported as unhealthy.
    fn first_suspect(&self) -> Option<Address> {
        self.health_reports.iter().find(|report| !report.is_healthy).map(|report| report.node)
    }

    /// Returns the share of the time since the first fault in which no detector reported any node.
    fn unnoticed_percent(&self, now: Instant) -> Option<u64> {
        let first_fault = self.first_fault?;
        // Replay the reports in order. `alarms` holds the (detector, node) pairs that are currently
        // unhealthy, and the time between two reports is quiet if it is empty.
        let mut alarms = BTreeSet::new();
        let mut quiet_us = 0;
        let mut counted_until = first_fault;
        for report in &self.health_reports {
            let at = report.at.max(first_fault);
            if alarms.is_empty() {
                quiet_us += at.since(counted_until).0;
            }
            counted_until = at;

            let alarm = (report.detector, report.node);
            if report.is_healthy {
                alarms.remove(&alarm);
            } else {
                alarms.insert(alarm);
            }
        }
        if alarms.is_empty() {
            quiet_us += now.since(counted_until).0;
        }
        (quiet_us * 100).checked_div(now.since(first_fault).0)
    }
}

/// Returns whether one of the `nodes` lacks a version that another has had for `SETTLING_TIME`.
fn has_stale_replica(
    replicas: &BTreeMap<Address, ReplicaVersion>,
    now: Instant,
    nodes: usize,
) -> bool {
    let settled = replicas.values().filter(|replica| now.since(replica.since) >= SETTLING_TIME);
    let Some(newest) = settled.map(|replica| replica.stored.version).max() else { return false };
    let up_to_date = replicas.values().filter(|replica| replica.stored.version >= newest).count();
    up_to_date < nodes
}
