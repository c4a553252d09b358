//! Measures a run, to check that it shows the mechanism that a brief gives for a losing value.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use super::symptoms::{Measurement, Symptom};
use crate::lab::service_levels::percentile;
use crate::lab::session::request_log::AttemptEvent;
use crate::lab::{Session, Trial};
use crate::sim::{
    Address, ClientReport, DecisionKind, DropReason, EventKind, Instant, ProcessState,
    ProtocolEvent, Record, Span, StoredVersion, TraceLevel,
};

/// The simulated time of one step.
const STEP: Span = Span::millis(500);
/// The time for a failover, or for a new version to reach every replica.
const SETTLING: Span = Span::secs(2);

/// A rerun with a full trace, and what it has shown so far.
#[derive(Debug)]
pub(crate) struct Examination {
    trial: Trial,
    now: Instant,
    end: Instant,
    seen: Seen,
}

#[derive(Debug)]
struct Request {
    client: Address,
    attempts: Vec<Instant>,
    /// When it ended, and whether it succeeded.
    end: Option<(Instant, bool)>,
}

#[derive(Debug, Default)]
struct Seen {
    first_fault: Option<Instant>,
    crashed: BTreeSet<Address>,
    requests: BTreeMap<u64, Request>,
    open_writes: BTreeMap<(Address, u64), Instant>,
    fsyncs: Vec<Span>,
    unsynced: u64,
    dropped_peer_messages: usize,
    /// When a node first became leader after the first fault.
    election: Option<Instant>,
    /// The log entries of each request.
    entries: BTreeMap<u64, BTreeSet<u64>>,
    /// For each key and replica, its version and since when it has had it.
    versions: BTreeMap<u64, BTreeMap<Address, (StoredVersion, Instant)>>,
    /// Each verdict of a detector: its time and name, the node, and whether that is healthy.
    verdicts: Vec<(Instant, &'static str, Address, bool)>,
    is_avoided: bool,
    decisions: BTreeMap<DecisionKind, usize>,
}

impl Examination {
    /// Begins to rerun `session` up to its present.
    pub fn new(session: &Session) -> Examination {
        let trial = Trial::new(session.scenario(), session.seed(), TraceLevel::Everything);
        Examination { trial, now: Instant::ZERO, end: session.clock(), seen: Seen::default() }
    }

    /// Returns whether the rerun is complete.
    pub fn step(&mut self) -> bool {
        self.now = (self.now + STEP).min(self.end);
        self.trial.run(self.now, |record, _| {
            self.seen.observe(record);
            ControlFlow::Continue(())
        });
        self.now == self.end
    }

    /// Returns the evidence for `symptom`, if the run shows it.
    pub fn measure(&self, symptom: Symptom, session: &Session) -> Option<Measurement> {
        let seen = &self.seen;
        let attempts =
            |event| session.requests().attempts(event, Instant::ZERO, session.next_record());
        let [requests, retries] = [AttemptEvent::First, AttemptEvent::Retry].map(attempts);
        let median =
            |mut spans: Vec<Span>, least| percentile(&mut spans, 50).filter(|it| *it >= least);
        match symptom {
            Symptom::TooFewNodes => seen.too_few_nodes(session),
            Symptom::LatencyFrom(least) => {
                let period = Instant::ZERO..seen.first_fault.unwrap_or(self.end);
                median(seen.latencies(&period), least).map(Measurement::Latency)
            }
            Symptom::LaterLatencyFrom(least) => {
                let period = seen.first_fault? + SETTLING..self.end;
                median(seen.latencies(&period), least).map(Measurement::LaterLatency)
            }
            Symptom::FsyncFrom(least) => median(seen.fsyncs.clone(), least).map(Measurement::Fsync),
            Symptom::UnsyncedFrom(least) => {
                (seen.unsynced >= least).then_some(Measurement::Unsynced(seen.unsynced))
            }
            Symptom::FailsAfter(attempts) => {
                let requests = seen
                    .requests
                    .values()
                    .filter(|it| it.has_failed() && it.attempts.len() == attempts)
                    .count();
                (requests > 0).then_some(Measurement::Failed { requests, attempts })
            }
            Symptom::RetryWaitFrom(least) => {
                let pairs = seen.requests.values().flat_map(|it| it.attempts.windows(2));
                median(pairs.map(|it| it[1].since(it[0])).collect(), least)
                    .map(Measurement::RetryWait)
            }
            Symptom::TimeoutsFrom(least) => {
                let percent =
                    (attempts(AttemptEvent::Timeout) * 100).checked_div(requests + retries)?;
                (percent >= least).then_some(Measurement::Timeouts { percent })
            }
            Symptom::RetriesFrom(least) => (retries * 100 >= requests * least)
                .then_some(Measurement::Retries { retries, requests }),
            Symptom::FailoverFrom(least) => {
                let took = seen.election?.since(seen.first_fault?);
                (took >= least).then_some(Measurement::Failover(took))
            }
            Symptom::QueueFrom(least) => {
                let longest = session.scene().nodes.iter().map(|it| it.inbox as u64).max()?;
                (longest >= least).then_some(Measurement::Queue(longest))
            }
            Symptom::DropsPeerMessages => Some(seen.dropped_peer_messages)
                .filter(|it| *it > 0)
                .map(Measurement::DroppedPeerMessages),
            Symptom::AcknowledgesEarly => seen
                .decisions
                .get(&DecisionKind::AcknowledgesEarly)
                .copied()
                .map(Measurement::EarlyAcks),
            Symptom::Election => {
                Some(Measurement::Election(seen.election?.since(seen.first_fault?)))
            }
            Symptom::OneSideFails => seen.failing_clients(),
            Symptom::StaleReplicas => seen.stale_keys(self.end, session.scenario().nodes.into()),
            Symptom::UnnoticedFrom(least) => {
                let percent = seen.unnoticed_percent(self.end)?;
                (percent >= least).then_some(Measurement::Unnoticed { percent })
            }
            Symptom::IgnoredAlarm => {
                seen.first_alarm().filter(|_| !seen.is_avoided).map(Measurement::IgnoredAlarm)
            }
            _ => seen.shows(symptom, session).then_some(Measurement::Seen),
        }
    }
}

impl Request {
    fn has_failed(&self) -> bool {
        self.end.is_some_and(|(_, is_served)| !is_served)
    }
}

impl Seen {
    fn observe(&mut self, record: &Record) {
        let at = record.at;
        if let Some((_, decision)) = record.decision() {
            *self.decisions.entry(decision.kind).or_default() += 1;
        }
        match (&record.what, record.who) {
            (EventKind::Injected(_), _) => _ = self.first_fault.get_or_insert(at),
            (EventKind::Life(ProcessState::Down), Some(node)) => _ = self.crashed.insert(node),
            (EventKind::Saved { ticket }, Some(node)) => {
                _ = self.open_writes.insert((node, *ticket), at);
            }
            (EventKind::Synced { ticket }, Some(node)) => {
                self.fsyncs
                    .extend(self.open_writes.remove(&(node, *ticket)).map(|it| at.since(it)));
            }
            (EventKind::Forgot { writes }, _) => self.unsynced += writes,
            (EventKind::Withheld { from, why: DropReason::Overflow | DropReason::Shed, .. }, _) => {
                self.dropped_peer_messages += usize::from(from.is_node());
            }
            (EventKind::Noted(ProtocolEvent::Role { role, .. }), _)
                if role.leads() && self.first_fault.is_some() =>
            {
                self.election.get_or_insert(at);
            }
            (EventKind::Noted(ProtocolEvent::Decided { slot, entry }), _) if entry.value != 0 => {
                self.entries.entry(entry.value).or_default().insert(*slot);
            }
            (EventKind::Noted(ProtocolEvent::Holds(version)), Some(node)) => {
                self.versions.entry(version.key).or_default().insert(node, (*version, at));
            }
            (EventKind::Client(report), _) => self.observe_client(*report, at),
            _ => {}
        }
    }

    fn observe_client(&mut self, report: ClientReport, at: Instant) {
        let request = report.call().and_then(|call| self.requests.get_mut(&call.key()));
        match (report, request) {
            (ClientReport::Called { call, .. }, _) if matches!(call.client, Address::Client(_)) => {
                self.requests.insert(
                    call.key(),
                    Request { client: call.client, attempts: vec![at], end: None },
                );
            }
            (ClientReport::Retried { .. }, Some(request)) => request.attempts.push(at),
            (ClientReport::Returned { outcome, .. }, Some(request)) => {
                request.end = Some((at, outcome.failure().is_none()));
            }
            (ClientReport::GaveUp { .. }, Some(request)) => request.end = Some((at, false)),
            (ClientReport::Judged { node, healthy, by }, _) => {
                self.verdicts.push((at, by, node, healthy));
            }
            (ClientReport::Avoided { .. }, _) => self.is_avoided = true,
            _ => {}
        }
    }

    /// Returns whether the run shows a symptom that has no figure.
    fn shows(&self, symptom: Symptom, session: &Session) -> bool {
        let decides = |is: fn(&DecisionKind) -> bool| self.decisions.keys().any(is);
        match symptom {
            Symptom::FalseAlarm => self.first_fault.is_none() && self.first_alarm().is_some(),

            Symptom::AppliedTwice => {
                self.entries.values().any(|slots| slots.len() > 1)
                    && !decides(|it| *it == DecisionKind::IgnoresDuplicate)
            }
            Symptom::WrongRead => {
                session.requests().counts(Instant::ZERO, session.next_record()).wrong_reads > 0
            }
            Symptom::DisjointQuorums => session
                .quorum(&session.scene())
                .is_some_and(|it| it.to_read + it.needed <= it.voters.len()),
            Symptom::StepsDown => decides(|it| matches!(it, DecisionKind::StepsDown(_))),
            Symptom::ReadsLocally => decides(|it| matches!(it, DecisionKind::ReadsLocally { .. })),
            Symptom::SkipsCatchUp => decides(|it| *it == DecisionKind::SkipsCatchUp),

            Symptom::AcceptsStalePrimary => {
                decides(|it| matches!(it, DecisionKind::AcceptsStalePrimary { .. }))
            }
            Symptom::SloppyAnswer => decides(|it| matches!(it, DecisionKind::SloppyAnswer { .. })),
            Symptom::ReadsUnsettled => decides(|it| *it == DecisionKind::ReadsUnsettled),
            _ => false,
        }
    }

    fn too_few_nodes(&self, session: &Session) -> Option<Measurement> {
        let quorum = session.quorum(&session.scene())?;
        let faults = session.faults();
        let targets: Vec<Address> = faults
            .iter()
            .filter_map(|(it, _)| session.targets_of(it.id))
            .flatten()
            .copied()
            .collect();
        let is_sound = |node: &&Address| !self.crashed.contains(node) && !targets.contains(node);
        let (left, of, needed) =
            (quorum.voters.iter().filter(is_sound).count(), quorum.voters.len(), quorum.needed);
        (left < needed).then_some(Measurement::Nodes { left, of, needed })
    }

    /// Lists the latencies of the requests that were served within `period`.
    fn latencies(&self, period: &Range<Instant>) -> Vec<Span> {
        let latency = |request: &Request| {
            let (began, (ended, is_served)) = (request.attempts[0], request.end?);
            (is_served && period.contains(&began) && period.contains(&ended))
                .then(|| ended.since(began))
        };
        self.requests.values().filter_map(latency).collect()
    }

    fn failing_clients(&self) -> Option<Measurement> {
        let mut balance: BTreeMap<Address, i32> = BTreeMap::new();
        for request in self.requests.values().filter(|it| Some(it.attempts[0]) >= self.first_fault)
        {
            let is_served = request.end.is_some_and(|(_, is_served)| is_served);
            *balance.entry(request.client).or_default() += if is_served { 1 } else { -1 };
        }
        let failing: Vec<Address> =
            balance.iter().filter(|(_, it)| **it < 0).map(|(client, _)| *client).collect();
        (1..balance.len()).contains(&failing.len()).then_some(Measurement::FailingClients(failing))
    }

    fn stale_keys(&self, now: Instant, nodes: usize) -> Option<Measurement> {
        let is_stale = |replicas: &&BTreeMap<Address, (StoredVersion, Instant)>| {
            let settled = replicas.values().filter(|(_, since)| now.since(*since) >= SETTLING);
            settled.map(|(it, _)| it.version).max().is_some_and(|newest| {
                replicas.values().filter(|(it, _)| it.version >= newest).count() < nodes
            })
        };
        Some(self.versions.values().filter(is_stale).count())
            .filter(|it| *it > 0)
            .map(Measurement::StaleKeys)
    }

    fn first_alarm(&self) -> Option<Address> {
        self.verdicts.iter().find(|(.., is_healthy)| !is_healthy).map(|(_, _, node, _)| *node)
    }

    /// Returns the share of the time since the first fault in which no detector reported any node.
    fn unnoticed_percent(&self, now: Instant) -> Option<u64> {
        let (fault, mut alarms) = (self.first_fault?, BTreeSet::new());
        let (mut since, mut quiet) = (fault, 0);
        for &(at, by, node, is_healthy) in &self.verdicts {
            quiet += if alarms.is_empty() { at.max(fault).since(since).0 } else { 0 };
            since = at.max(fault);
            if is_healthy {
                alarms.remove(&(by, node))
            } else {
                alarms.insert((by, node))
            };
        }
        quiet += if alarms.is_empty() { now.since(since).0 } else { 0 };
        (quiet * 100).checked_div(now.since(fault).0)
    }
}
