//! Detects anomalies in what replicas store and serve: lost disk state, reversed timestamps,
//! duplicate writes, and the incorrect read that exposed them.
//!
//! Anomalies of a single request are logged only if it is in the *focus*, that is, if it is
//! involved in the failure that is being explained.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Scenario;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::QuorumRule;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::client::DELETED;
use faultlab_sim::kernel::faults::disk_writes::NO_ROOM;
use faultlab_sim::{Address, CallId, ClientReport, EventKind, Op, Outcome, ProtocolEvent, Record};

use super::{Rule, is_switch_off};
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};

/// The name of the switch that makes replicas execute a repeated request only once.
const IDEMPOTENCY: &str = "idempotency";

#[derive(Clone, Copy, Debug)]
struct Write {
    request: Request,
    /// The highest timestamp that any node has assigned to this write.
    timestamp: Option<u64>,
    /// The newest write to the same key that had completed when this write began.
    predecessor: Option<CompletedWrite>,
}

/// Ordered by timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CompletedWrite {
    timestamp: u64,
    request: Request,
}

/// A read that is evidence of the failure, and precedes the read that exposed it.
#[derive(Debug)]
struct EarlyRead {
    read: Request,
    /// The write whose value it returned.
    write: Request,
    response: Record,
}

#[derive(Debug, Default)]
pub(super) struct Replicas {
    /// Whether a request that is in the log twice is executed only once.
    deduplicates: bool,
    /// All writes, keyed by the value written, which is unique within a run.
    writes: BTreeMap<u64, Write>,
    /// For each key, the completed write with the highest timestamp.
    newest: BTreeMap<u64, CompletedWrite>,
    /// For each request involved in the failure, the first log slot in which it was committed.
    slots: BTreeMap<Request, u64>,
    /// The sender of the latest message that was delivered. When a client reports a result, this is
    /// the node that served it.
    responder: Option<Address>,
    early_read: Option<EarlyRead>,
    /// The writes of the failure that have been acknowledged.
    acknowledged: BTreeSet<Request>,
}

impl Rule for Replicas {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let record = observation.record;
        match (&record.what, record.who) {
            (EventKind::Switched { switch: IDEMPOTENCY, on }, _) => self.deduplicates = *on,
            // A crash has lost at least one disk write.
            (EventKind::Forgot { writes: 1.. }, Some(node)) => {
                log.add_event(Fact::at_node(node, ConditionKind::DiskLoss), record);
            }
            (EventKind::Noted(ProtocolEvent::Other(NO_ROOM, _)), Some(node)) => {
                log.add_event(Fact::at_node(node, ConditionKind::DiskFull), record);
            }
            (EventKind::Delivered { from, .. }, _) => self.responder = Some(*from),
            (EventKind::Client(report), _) => self.on_client_report(observation, report, log),
            (EventKind::Sent { detail: message, .. }, _) => {
                let facts = MessageFacts::of(message, None);
                if let Some(value) = facts.value()
                    && let Some(timestamp) = facts.timestamp
                {
                    self.on_timestamp(observation, value, timestamp, log);
                }
            }
            // The node has stored a value. Its version is a timestamp and the node that assigned
            // it.
            (EventKind::Noted(ProtocolEvent::ValueStored(stored)), _) => {
                let timestamp = stored.version.0;
                self.on_timestamp(observation, stored.value, timestamp, log);
            }
            // A log entry is committed. Its value is the key of the client's request.
            (EventKind::Noted(ProtocolEvent::Decided { slot, entry }), _) if !self.deduplicates => {
                if let Some(request) = CallId::of_key(entry.value) {
                    self.on_commit(observation, request, *slot, log);
                }
            }
            _ => {}
        }
    }
}

impl Replicas {
    pub(crate) fn new(scenario: &Scenario) -> Replicas {
        Replicas { deduplicates: !is_switch_off(scenario, IDEMPOTENCY), ..Replicas::default() }
    }

    fn on_client_report(
        &mut self,
        observation: &Observation<'_>,
        report: &ClientReport,
        log: &mut ConditionLog,
    ) {
        match *report {
            ClientReport::Called { call, op: Op::Write { key, value } } if value != DELETED => {
                let request = (call.client, call.serial);
                let predecessor = self.newest.get(&key).copied();
                self.writes.insert(value, Write { request, timestamp: None, predecessor });
            }
            ClientReport::Returned {
                call,
                op: Op::Write { key, value },
                outcome: Outcome::Written,
            } => {
                let request = (call.client, call.serial);
                if observation.focus.requests.contains(&request) {
                    self.acknowledged.insert(request);
                }
                self.complete_write(key, value);
            }
            ClientReport::Returned { call, op, outcome: Outcome::Read(value) } => {
                self.on_read(observation, (call.client, call.serial), op, value, log);
            }
            _ => {}
        }
    }

    /// Makes an acknowledged write the newest of its key, unless another has a higher timestamp.
    fn complete_write(&mut self, key: u64, value: u64) {
        let Some(&Write { request, timestamp: Some(timestamp), .. }) = self.writes.get(&value)
        else {
            return;
        };
        let completed = CompletedWrite { timestamp, request };
        let newest = self.newest.entry(key).or_insert(completed);
        *newest = completed.max(*newest);
    }

    /// Handles the result of a read that is evidence of the failure. Logs the read that exposed the
    /// violation, and remembers an earlier one for `log_unfinished_write`.
    fn on_read(
        &mut self,
        observation: &Observation<'_>,
        read: Request,
        op: Op,
        value: Option<u64>,
        log: &mut ConditionLog,
    ) {
        let Observation { record, focus, .. } = *observation;
        if !focus.evidence.contains(&record.id) {
            return;
        }
        let write = value.and_then(|value| self.writes.get(&value)).map(|write| write.request);

        // The read that exposed the violation is the last record of the evidence. An oracle may
        // also cite an unrelated read last, if that is when it noticed that a deadline had passed.
        // So check that the read is one of the failure's requests too.
        let exposes_violation =
            focus.evidence.last() == Some(&record.id) && focus.requests.contains(&read);
        if exposes_violation && let Op::Read { key } = op {
            let Some(server) = self.responder else { return };
            let kind = ConditionKind::BadRead { read, key, value, write };
            log.add_event(Fact::at_node(server, kind), record);
            self.log_unfinished_write(observation, log);
        } else if value.is_some() {
            self.early_read =
                write.map(|write| EarlyRead { read, write, response: record.clone() });
        }
    }

    /// Logs that an earlier read saw a write that has not been acknowledged. Only a finished write
    /// is on enough replicas for every read quorum to include one of them.
    fn log_unfinished_write(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let cluster = observation.cluster;
        let Some(EarlyRead { read, write, response }) = self.early_read.take() else { return };
        if matches!(cluster.protocol.quorum_rule, QuorumRule::ReadWrite { .. })
            && cluster.byzantine_nodes().is_empty()
            && !self.acknowledged.contains(&write)
        {
            let kind = ConditionKind::UnfinishedWrite { write, read };
            log.add_event(Fact::of_cluster(kind), &response);
        }
    }

    /// Handles a record in which a node sends or stores `value` with `timestamp`.
    fn on_timestamp(
        &mut self,
        observation: &Observation<'_>,
        value: u64,
        timestamp: u64,
        log: &mut ConditionLog,
    ) {
        let Observation { record, focus, .. } = *observation;
        let Some(node) = record.who else { return };
        let Some(write) = self.writes.get_mut(&value) else { return };
        // Replication repeats a timestamp many times. Ignore it unless it is higher than before.
        if write.timestamp.is_some_and(|highest| timestamp <= highest) {
            return;
        }
        let is_restamped = write.timestamp.is_some();
        write.timestamp = Some(timestamp);
        if !focus.requests.contains(&write.request) {
            return;
        }

        // A second timestamp means that a retry applied the write again. A first one is wrong if it
        // is below the timestamp of a write that had already completed.
        if is_restamped {
            let kind = ConditionKind::AppliedTwice { write: write.request, is_restamped };
            log.add_event(Fact::at_node(node, kind), record);
        } else if let Some(older) = write.predecessor
            && older.timestamp > timestamp
        {
            let kind =
                ConditionKind::TimestampsReversed { newer: write.request, older: older.request };
            log.add_event(Fact::at_node(node, kind), record);
        }
    }

    /// Logs a write that is committed in a second slot of the replicated log.
    fn on_commit(
        &mut self,
        observation: &Observation<'_>,
        request: Request,
        slot: u64,
        log: &mut ConditionLog,
    ) {
        let is_write_of_failure = observation.focus.requests.contains(&request)
            && self.writes.values().any(|write| write.request == request);
        if !is_write_of_failure {
            return;
        }
        let first_slot = *self.slots.entry(request).or_insert(slot);
        if slot != first_slot {
            let kind = ConditionKind::AppliedTwice { write: request, is_restamped: false };
            log.add_event(Fact::of_cluster(kind), observation.record);
        }
    }
}
