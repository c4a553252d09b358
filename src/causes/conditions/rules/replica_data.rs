//! Detects anomalies in what replicas store and serve: lost disk state, reversed timestamps,
//! duplicate writes, and the incorrect read that exposed them.

use std::collections::{BTreeMap, BTreeSet};

use super::{Rule, is_switch_off};
use crate::causes::conditions::Observation;

use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::lab::Scenario;
use crate::lab::scenario::QuorumRule;
use crate::lab::scenario::message_facts::MessageFacts;
use crate::oracles::finding_facts::Request;
use crate::sim::client::DELETED;
use crate::sim::kernel::faults::disk_writes::NO_ROOM;
use crate::sim::{Address, CallId, ClientReport, EventKind, Op, Outcome, ProtocolEvent, Record};

const IDEMPOTENCY: &str = "idempotency";

#[derive(Clone, Copy, Debug)]
struct Write {
    request: Request,
    /// The highest timestamp that any node has assigned to this write.
    timestamp: Option<u64>,
    /// The timestamp and ID of the newest write to the same key that had completed when this write
    /// began.
    predecessor: Option<(u64, Request)>,
}

#[derive(Debug, Default)]
pub(super) struct Replicas {
    /// Whether a request that is in the log twice is executed only once.
    deduplicates: bool,
    /// All writes, keyed by the value written, which is unique within a run.
    writes: BTreeMap<u64, Write>,
    /// For each key, the completed write with the highest timestamp.
    newest: BTreeMap<u64, (u64, Request)>,
    /// For each request involved in the failure, the first log slot in which it was committed.
    slots: BTreeMap<Request, u64>,
    /// The sender of the latest message that was delivered.
    responder: Option<Address>,
    /// The write that an earlier read of the failure saw, that read, and its response.
    early_read: Option<(Request, Request, Record)>,
    /// The writes of the failure that have been acknowledged.
    acknowledged: BTreeSet<Request>,
}

impl Replicas {
    pub fn new(scenario: &Scenario) -> Replicas {
        Replicas { deduplicates: !is_switch_off(scenario, IDEMPOTENCY), ..Replicas::default() }
    }

    fn on_timestamp(
        &mut self,
        seen: &Observation<'_>,
        (value, stamp): (u64, u64),
        log: &mut ConditionLog,
    ) {
        let (Some(write), Some(node)) = (self.writes.get_mut(&value), seen.record.who) else {
            return;
        };
        let (request, focus) = (write.request, &seen.focus.requests);
        let kind = match (write.timestamp, write.predecessor) {
            (Some(known), _) if stamp <= known => return,
            (Some(_), _) if focus.contains(&request) => {
                Some(ConditionKind::AppliedTwice { write: request, is_restamped: true })
            }
            (None, Some((higher, older))) if higher > stamp && focus.contains(&request) => {
                Some(ConditionKind::TimestampsReversed { newer: request, older })
            }
            _ => None,
        };
        write.timestamp = Some(stamp);
        if let Some(kind) = kind {
            log.add_event(Fact::at_node(node, kind), seen.record);
        }
    }

    /// Only a finished write is on enough replicas for every read quorum to include one of them.
    fn log_unfinished_write(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        if let Some((write, read, record)) = self.early_read.take()
            && matches!(seen.cluster.protocol.quorum_rule, QuorumRule::ReadWrite { .. })
            && seen.cluster.byzantine_nodes().is_empty()
            && !self.acknowledged.contains(&write)
        {
            log.add_event(
                Fact::of_cluster(ConditionKind::UnfinishedWrite { write, read }),
                &record,
            );
        }
    }

    fn on_client_event(
        &mut self,
        seen: &Observation<'_>,
        report: &ClientReport,
        log: &mut ConditionLog,
    ) {
        match *report {
            ClientReport::Called { call, op: Op::Write { key, value } } if value != DELETED => {
                let (request, predecessor) =
                    ((call.client, call.serial), self.newest.get(&key).copied());
                self.writes.insert(value, Write { request, timestamp: None, predecessor });
            }
            ClientReport::Returned {
                call,
                op: Op::Write { key, value },
                outcome: Outcome::Written,
            } => {
                self.acknowledged.extend(seen.focus.requests.get(&(call.client, call.serial)));
                if let Some(Write { request, timestamp: Some(stamp), .. }) = self.writes.get(&value)
                {
                    let newest = self.newest.entry(key).or_insert((*stamp, *request));
                    *newest = (*stamp, *request).max(*newest);
                }
            }
            // Log only the read that exposed the violation. That read is the last record in the
            // finding's evidence, unless the oracle only noticed a passed deadline at that record.
            ClientReport::Returned {
                call,
                op: Op::Read { key },
                outcome: Outcome::Read(value),
            } if seen.focus.evidence.last() == Some(&seen.record.id)
                && seen.focus.requests.contains(&(call.client, call.serial)) =>
            {
                let Some(from) = self.responder else { return };
                let write = value.and_then(|value| self.writes.get(&value)).map(|it| it.request);
                let kind =
                    ConditionKind::BadRead { read: (call.client, call.serial), key, value, write };
                log.add_event(Fact::at_node(from, kind), seen.record);
                self.log_unfinished_write(seen, log);
            }
            ClientReport::Returned { call, outcome: Outcome::Read(Some(value)), .. }
                if seen.focus.evidence.contains(&seen.record.id) =>
            {
                let read = (call.client, call.serial);
                self.early_read =
                    self.writes.get(&value).map(|it| (it.request, read, seen.record.clone()));
            }
            _ => {}
        }
    }
}

impl Rule for Replicas {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        match (&record.what, record.who) {
            (EventKind::Switched { switch: IDEMPOTENCY, on }, _) => self.deduplicates = *on,
            (EventKind::Forgot { writes: 1.. }, Some(node)) => {
                log.add_event(Fact::at_node(node, ConditionKind::DiskLoss), record);
            }
            (EventKind::Noted(ProtocolEvent::Other(NO_ROOM, _)), Some(node)) => {
                log.add_event(Fact::at_node(node, ConditionKind::DiskFull), record);
            }
            (EventKind::Delivered { from, .. }, _) => self.responder = Some(*from),
            (EventKind::Client(report), _) => self.on_client_event(seen, report, log),
            (EventKind::Sent { detail, .. }, _) => {
                let facts = MessageFacts::of(detail, None);
                if let Some(version) = facts.value().zip(facts.timestamp) {
                    self.on_timestamp(seen, version, log);
                }
            }
            (EventKind::Noted(ProtocolEvent::Holds(held)), _) => {
                self.on_timestamp(seen, (held.value, held.version.0), log);
            }
            (EventKind::Noted(ProtocolEvent::Decided { slot, entry }), _) if !self.deduplicates => {
                let request = CallId::of_key(entry.value);
                let is_write =
                    |it: &Request| self.writes.values().any(|write| write.request == *it);
                if let Some(write) =
                    request.filter(|it| seen.focus.requests.contains(it)).filter(is_write)
                    && *self.slots.entry(write).or_insert(*slot) != *slot
                {
                    let kind = ConditionKind::AppliedTwice { write, is_restamped: false };
                    log.add_event(Fact::of_cluster(kind), record);
                }
            }
            _ => {}
        }
    }
}
