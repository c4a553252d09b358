//! Decides which acknowledged writes are lost, given the values of a key that remain.
//!
//! Every write has its own value, so a remaining value identifies its write. An acknowledged write
//! is lost if neither it remains, nor any write that may have replaced it. One write may replace
//! another unless it had ended before the other began:
//!
//! ```text
//! write A  |----|
//! write B          |----|    lost if only A remains
//! write C        |--------   may replace B, because it has no response
//! ```

use faultlab_sim::client::DELETED;
use faultlab_sim::{
    Address, ClientReport, DecisionKind, EventId, EventKind, Instant, Op, Outcome, ProtocolEvent,
    Record, StoredVersion,
};
use imbl::OrdMap;

use crate::oracles::finding_facts::Request;
use crate::oracles::{Kind, Signal, Subject, Subscriptions};

/// Maximum number of lost writes reported for one event, oldest first. One can lose a whole log.
pub(crate) const REPORTED_WRITES_MAX: usize = 8;

/// The writes of the clients, without those that were rejected.
#[derive(Clone, Debug, Default)]
pub struct AcknowledgedWrites {
    writes: OrdMap<WriteId, Write>,
    /// For each write that took effect more than once, the time of its last repetition.
    repeated_at: OrdMap<Request, Instant>,
}

/// Orders writes by key and value. Only deletes share a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct WriteId {
    key: u64,
    value: u64,
    request: Request,
}

#[derive(Clone, Copy, Debug)]
struct Write {
    began: Instant,
    acknowledged: Option<(Instant, EventId)>,
    /// The highest version under which a replica has stored the value, if the store has versions.
    version: Option<(u64, Address)>,
    is_lost: bool,
}

/// An acknowledged write that is lost.
#[derive(Clone, Copy, Debug)]
pub struct LostWrite {
    pub request: Request,
    pub(crate) key: u64,
    /// The record in which the client received the acknowledgement.
    pub(crate) acknowledgement: EventId,
}

impl LostWrite {
    pub(crate) const fn subject(&self) -> Subject {
        Subject::Call(self.request.0, self.request.1)
    }

    /// Reports that no node has this write, as the `Missing` record `record` shows.
    pub(crate) fn signal(&self, kind: &Kind, record: &Record) -> Signal {
        let subject = self.subject();
        let text =
            format!("write {subject} was acknowledged, but no node has its value of k{}", self.key);
        kind.raised(record, subject, &[self.acknowledgement, record.id], text)
    }
}

impl AcknowledgedWrites {
    /// The records that `observe` must receive.
    pub(crate) const NEEDS: Subscriptions = Subscriptions::CALLS
        .and(Subscriptions::COPIES)
        .and(Subscriptions::REPEATED_WORK)
        .and(Subscriptions::REST);

    /// Processes one record. Returns the writes that it shows to be on no node, oldest first.
    pub fn observe(&mut self, record: &Record) -> Vec<LostWrite> {
        match &record.what {
            EventKind::Client(report) if matches!(record.who, Some(Address::Client(_))) => {
                self.observe_client(record, *report);
            }
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                self.observe_version(record, stored);
            }
            EventKind::Missing(values) => {
                let mut lost = Vec::new();
                for missing in values.iter() {
                    lost.extend(self.take_lost(missing.key, &missing.remaining));
                }
                lost.sort_by_key(|write| write.acknowledgement);
                return lost;
            }
            _ => {
                if let Some((_, decision)) = record.decision()
                    && decision.kind == DecisionKind::AppliesAgain
                    && let Some(request) = decision.request
                {
                    self.repeated_at.insert(request, record.at);
                }
            }
        }
        Vec::new()
    }

    fn observe_client(&mut self, record: &Record, report: ClientReport) {
        match report {
            ClientReport::Called { call, op: Op::Write { key, value } } => {
                let id = WriteId { key, value, request: (call.client, call.serial) };
                let write =
                    Write { began: record.at, acknowledged: None, version: None, is_lost: false };
                self.writes.insert(id, write);
            }
            ClientReport::Returned { call, op: Op::Write { key, value }, outcome } => {
                let id = WriteId { key, value, request: (call.client, call.serial) };
                if outcome == Outcome::Refused {
                    self.writes.remove(&id);
                } else if outcome == Outcome::Written
                    && let Some(write) = self.writes.get_mut(&id)
                {
                    write.acknowledged = Some((record.at, record.id));
                }
            }
            _ => {}
        }
    }

    /// A late attempt can get a higher version than the write had, and so take effect again.
    fn observe_version(&mut self, record: &Record, stored: &StoredVersion) {
        // Only the node that assigns a version can be the first to store it.
        if record.who != Some(stored.version.1) {
            return;
        }
        // It is unknown which delete a tombstone belongs to, so take the most recent one.
        let Some((&id, _)) = self.writes_of(stored.key, stored.value).next_back() else { return };
        let Some(write) = self.writes.get_mut(&id) else { return };
        if write.version < Some(stored.version) {
            write.version = Some(stored.version);
            if write.acknowledged.is_some() {
                self.repeated_at.insert(id.request, record.at);
            }
        }
    }

    /// Returns the writes that are lost if only `stored` remains, oldest first.
    pub fn take_lost_without(&mut self, stored: &[StoredVersion]) -> Vec<LostWrite> {
        let values: OrdMap<u64, u64> = stored.iter().map(|held| (held.key, held.value)).collect();
        let mut keys: Vec<u64> = self.writes.keys().map(|id| id.key).collect();
        keys.dedup();

        let mut lost = Vec::new();
        for key in keys {
            lost.extend(self.take_lost(key, values.get(&key).copied().as_slice()));
        }
        lost.sort_by_key(|write| write.acknowledgement);
        lost
    }

    /// Returns the writes to `key` that are lost if only the values `remaining` exist. It returns
    /// each write at most once in a run.
    fn take_lost(&mut self, key: u64, remaining: &[u64]) -> Vec<LostWrite> {
        // The latest time at which a remaining write may have taken effect. A delete always counts
        // as remaining, because it need not leave anything behind.
        let mut cutoff = None;
        for value in remaining.iter().chain([&DELETED]) {
            for (id, write) in self.writes_of(key, *value) {
                let Some((acknowledged_at, _)) = write.acknowledged else { return Vec::new() };
                let repeated_at = self.repeated_at.get(&id.request).copied();
                cutoff = cutoff.max(Some(acknowledged_at)).max(repeated_at);
            }
        }

        let mut lost = Vec::new();
        let all = WriteId::first(key, 0)..=WriteId::last(key, u64::MAX);
        let ids: Vec<WriteId> = self.writes.range(all).map(|(id, _)| *id).collect();
        for id in ids {
            let write = self.writes[&id];
            if let Some((_, acknowledgement)) = write.acknowledged
                && Some(write.began) > cutoff
                && !write.is_lost
            {
                self.writes.insert(id, Write { is_lost: true, ..write });
                lost.push(LostWrite { request: id.request, key, acknowledgement });
            }
        }
        lost
    }

    fn writes_of(
        &self,
        key: u64,
        value: u64,
    ) -> impl DoubleEndedIterator<Item = (&WriteId, &Write)> {
        self.writes.range(WriteId::first(key, value)..=WriteId::last(key, value))
    }
}

impl WriteId {
    const fn first(key: u64, value: u64) -> WriteId {
        WriteId { key, value, request: (Address::Client(0), 0) }
    }

    const fn last(key: u64, value: u64) -> WriteId {
        WriteId { key, value, request: (Address::Client(u16::MAX), u32::MAX) }
    }
}
