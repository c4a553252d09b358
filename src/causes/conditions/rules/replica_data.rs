//! Detects anomalies in what replicas store and serve: lost disk state, skewed timestamps,
//! duplicate writes, expired tombstones, and the incorrect read that exposed them.

use std::collections::BTreeMap;

use super::{Rule, field, is_off};
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Trigger;
use crate::causes::conditions::condition_kind::Kind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::lab::Scenario;
use crate::oracles::finding_facts::Request;
use crate::sim::client::DELETED;
use crate::sim::kernel::faults::disk_writes::NO_ROOM;
use crate::sim::{
    Address, CallId, ClientReport, EventKind, FaultId, FaultPrimitive, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, StoredVersion,
};

#[derive(Clone, Copy, Debug)]
struct Write {
    request: Request,
    /// The highest timestamp that any node has assigned to this write.
    stamp: Option<u64>,
    /// The timestamp and ID of the newest write to the same key that had completed when this write
    /// began.
    after: Option<(u64, Request)>,
}

#[derive(Debug, Default)]
pub(super) struct Replicas {
    /// Whether a request that is in the log twice is executed only once.
    deduplicates: bool,
    /// Every write, by its value.
    writes: BTreeMap<u64, Write>,
    /// For each key, the completed write with the highest timestamp.
    newest: BTreeMap<u64, (u64, Request)>,
    /// For each request involved in the failure, the first log slot in which it was committed.
    slots: BTreeMap<Request, u64>,
    /// The version and time of each node's latest delete of a key.
    deletes: BTreeMap<(Address, u64), ((u64, Address), Instant)>,
    /// When each fault began, used to detect a fault that crashes a node only later. The entry
    /// becomes `None` at the fault's first crash, so that the crash is logged only once.
    onsets: BTreeMap<FaultId, Option<Instant>>,
}

impl Replicas {
    pub fn new(scenario: &Scenario) -> Replicas {
        Replicas { deduplicates: !is_off(scenario, "idempotency"), ..Replicas::default() }
    }

    fn stamp(
        &mut self,
        seen: &Observation<'_>,
        (value, stamp): (u64, u64),
        log: &mut ConditionLog,
    ) {
        let (Some(write), Some(node)) = (self.writes.get_mut(&value), seen.record.who) else {
            return;
        };
        let (request, focus) = (write.request, &seen.focus.requests);
        let kind = match (write.stamp, write.after) {
            (Some(known), _) if stamp <= known => return,
            (Some(_), _) if focus.contains(&request) => {
                Some(Kind::AppliedTwice { write: request, is_restamped: true })
            }
            (None, Some((higher, older))) if higher > stamp && focus.contains(&request) => {
                Some(Kind::TimestampsReversed { newer: request, older })
            }
            _ => None,
        };
        write.stamp = Some(stamp);
        if let Some(kind) = kind {
            log.note(Fact::at(node, kind), seen.record);
        }
    }

    fn store(
        &mut self,
        seen: &Observation<'_>,
        node: Address,
        held: StoredVersion,
        log: &mut ConditionLog,
    ) {
        let StoredVersion { key, version, value } = held;
        if value == DELETED {
            self.deletes.insert((node, key), (version, seen.record.at));
            return;
        }
        self.stamp(seen, (value, version.0), log);
        if let Some((_, deleted)) = self.deletes.get(&(node, key)).filter(|it| it.0 > version)
            && let Some(Trigger::Message { from, .. }) = seen.cluster.trigger(node)
            && seen.focus.evidence.contains(&seen.record.id)
        {
            let kind = Kind::TombstoneGone {
                key,
                deleted: *deleted,
                lifetime: seen.cluster.protocol.tombstone_lifetime,
            };
            log.note(Fact::between(node, from, kind), seen.record);
        }
    }

    fn client(&mut self, seen: &Observation<'_>, report: &ClientReport, log: &mut ConditionLog) {
        match *report {
            ClientReport::Called { call, op: Op::Write { key, value } } if value != DELETED => {
                let (request, after) = ((call.client, call.serial), self.newest.get(&key).copied());
                self.writes.insert(value, Write { request, stamp: None, after });
            }
            ClientReport::Returned {
                op: Op::Write { key, value },
                outcome: Outcome::Written,
                ..
            } => {
                if let Some(Write { request, stamp: Some(stamp), .. }) = self.writes.get(&value) {
                    let newest = self.newest.entry(key).or_insert((*stamp, *request));
                    *newest = (*stamp, *request).max(*newest);
                }
            }
            // Log only the read that completed the violation, which is the finding's last evidence
            // record.
            ClientReport::Returned {
                call,
                op: Op::Read { key },
                outcome: Outcome::Read(value),
            } if seen.focus.evidence.last() == Some(&seen.record.id) => {
                let Some(Trigger::Message { from, .. }) = seen.cluster.trigger(call.client) else {
                    return;
                };
                let write = value.and_then(|value| self.writes.get(&value)).map(|it| it.request);
                let kind = Kind::BadRead { read: (call.client, call.serial), key, value, write };
                log.note(Fact::at(from, kind), seen.record);
            }
            _ => {}
        }
    }
}

impl Rule for Replicas {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        match (&record.what, record.who) {
            (EventKind::Pulled { lever: primitive, fault }, _) => {
                let onset = self.onsets.entry(*fault).or_insert(Some(record.at));
                if let FaultPrimitive::Power { node, to: ProcessState::Down } = &**primitive
                    && onset.take().is_some_and(|onset| onset < record.at)
                {
                    for node in node.members() {
                        log.note(Fact::at(*node, Kind::LateCrash).by(Some(*fault)), record);
                    }
                }
                if let FaultPrimitive::Clock { ref node, step_us, drift_ppm } = **primitive {
                    let kind = Kind::ClockSkew { step_us, drift_ppm };
                    for node in node.members() {
                        log.open(Fact::at(*node, kind.clone()).by(Some(*fault)), record);
                    }
                }
            }
            (EventKind::Forgot { writes: writes @ 1.. }, Some(node)) => {
                log.measure(Fact::at(node, Kind::DiskLoss), record, record.at, *writes);
            }
            (EventKind::Noted(ProtocolEvent::Other(NO_ROOM, _)), Some(node)) => {
                log.note(Fact::at(node, Kind::DiskFull), record);
            }
            (EventKind::Client(report), _) => self.client(seen, report, log),
            (EventKind::Sent { detail, .. }, _) => {
                if let Some(version) =
                    field(detail, "stamp").and_then(|it| Some((field(detail, "value")?, it)))
                {
                    self.stamp(seen, version, log);
                }
            }
            (EventKind::Noted(ProtocolEvent::Holds(held)), Some(node)) => {
                self.store(seen, node, *held, log);
            }
            (EventKind::Noted(ProtocolEvent::Decided { slot, entry }), _) if !self.deduplicates => {
                let request = CallId::of_key(entry.value);
                let is_write =
                    |it: &Request| self.writes.values().any(|write| write.request == *it);
                if let Some(write) =
                    request.filter(|it| seen.focus.requests.contains(it)).filter(is_write)
                    && *self.slots.entry(write).or_insert(*slot) != *slot
                {
                    let kind = Kind::AppliedTwice { write, is_restamped: false };
                    log.note(Fact::of_cluster(kind), record);
                }
            }
            _ => {}
        }
    }
}
