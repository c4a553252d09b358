//! Checks the sentences about disks, clocks, stored values and transactions.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::client::CALL;
use faultlab_sim::{
    CallId, DecisionKind, DiskFault, EventKind, FaultPrimitive, Op, Outcome, ProcessState,
    ProtocolEvent, Record,
};

use super::conditions::Claim;

impl Claim<'_> {
    pub(crate) fn is_late_write(&self, epoch: u64, is_after_pause: bool) -> bool {
        let sent = self.trace.cause(self.record).expect("it was sent");
        let was_paused = |it: &Record| {
            it.who == sent.who && it.what == EventKind::StateChanged(ProcessState::Paused)
        };
        let is_newer = |it: &ProtocolEvent| matches!(it, ProtocolEvent::Stored { epoch: later } if *later > epoch);
        sent.who == Some(self.node)
            && self.trace.all_notes(self.record.id).any(|it| is_newer(it.1))
            && self
                .trace
                .effects(self.record.id)
                .any(|it| it.what == EventKind::Noted(ProtocolEvent::Stored { epoch }))
            && (!is_after_pause || self.trace.until(sent.id).iter().any(was_paused))
    }

    pub(crate) fn loses_writes(&self) -> bool {
        self.is_at(self.node) && matches!(self.record.what, EventKind::Forgot { writes: 1.. })
    }

    pub(crate) fn crashes_on_full_disk(&self) -> bool {
        self.note_by(self.node).is_some()
            && self.trace.primitives(self.record.id).any(|it| {
                matches!(it, FaultPrimitive::Write { node, fault: DiskFault::Full }
                    if node.members().contains(&self.node))
            })
    }

    pub(crate) fn votes_after_disk_loss(&self, epoch: u64) -> bool {
        let own = self.trace.until(self.record.id).iter().filter(|it| it.who == Some(self.node));
        let mut after_loss =
            own.skip_while(|it| !matches!(it.what, EventKind::Forgot { writes: 1.. }));
        after_loss.any(|it| {
            it.what == EventKind::Noted(ProtocolEvent::Voted { epoch, candidate: self.peer })
        })
    }

    pub(crate) fn clock_jumps(&self, step: i64) -> bool {
        let EventKind::PrimitiveApplied { primitive, .. } = &self.record.what else { return false };
        matches!(&**primitive, FaultPrimitive::Clock { node, step_us, .. }
            if node.members().contains(&self.node) && *step_us == step)
    }

    pub(crate) fn clock_drifts(&self, drift: i32) -> bool {
        self.ends().into_iter().all(|at| {
            self.trace.primitives(at).any(|it| {
                matches!(it, FaultPrimitive::Clock { node, drift_ppm, .. }
                    if node.members().contains(&self.node) && *drift_ppm == drift)
            })
        })
    }

    pub(crate) fn overruns_lease(&self) -> bool {
        let past = self.trace.until(self.record.id);
        let has_clock_fault = past.iter().any(|record| {
            let EventKind::PrimitiveApplied { primitive, .. } = &record.what else { return false };
            matches!(&**primitive, FaultPrimitive::Clock { node, .. }
                if node.members().contains(&self.node))
        });
        let last_primary = past.iter().rev().find(|record| {
            matches!(record.what, EventKind::Noted(ProtocolEvent::Role { role, .. })
                if role.is_leader_or_primary())
        });
        let reads_under_lease = self.record.decision().is_some_and(|(who, decision)| {
            who == self.node && decision.kind == DecisionKind::ReadsLocally { has_lease: true }
        });
        has_clock_fault
            && reads_under_lease
            && last_primary.is_some_and(|record| record.who != Some(self.node))
    }

    pub(crate) fn answers_read(
        &self,
        read: Request,
        key: u64,
        value: Option<u64>,
        write: Option<Request>,
    ) -> bool {
        let read = self.trace.requests[&read];
        let mut earlier = self.trace.requests.values().filter(|it| it.called.1 < self.record.id);
        let writer =
            earlier.find(|it| matches!(it.op, Op::Write { value: it, .. } if Some(it) == value));
        matches!(self.cause(), Some(EventKind::Delivered { from, .. }) if *from == self.node)
            && (read.op, read.outcome) == (Op::Read { key }, Some(Outcome::Read(value)))
            && writer.map(|it| it.id) == write
    }

    /// Returns the timestamps with which nodes have stored the value of a write.
    pub(crate) fn reads_unfinished(&self, write: Request, read: Request) -> bool {
        let [write, read] = [write, read].map(|id| self.trace.requests[&id]);
        read.outcome == Some(Outcome::Read(write.value()))
            && read.ended.is_some_and(|it| it.1 == self.record.id)
            && (write.is_unanswered() || write.ended.is_none_or(|it| it.1 > self.record.id))
    }

    fn timestamps(&self, write: Request) -> BTreeSet<u64> {
        let value = self.trace.requests[&write].value();
        let stored = self.trace.records.iter().filter_map(|it| match it.what {
            EventKind::Noted(ProtocolEvent::ValueStored(held)) if Some(held.value) == value => {
                Some(held.version.0)
            }
            _ => None,
        });
        stored.collect()
    }

    pub(crate) fn timestamps_are_reversed(&self, newer: Request, older: Request) -> bool {
        let [new, old] = [newer, older].map(|id| self.trace.requests[&id]);
        // A write with a lower timestamp may never be stored.
        old.precedes(&new)
            && old.op.key() == new.op.key()
            && (self.timestamps(newer).first() < self.timestamps(older).last()
                || self.arrives_twice(newer, true))
    }

    pub(crate) fn arrives_twice(&self, write: Request, is_restamped: bool) -> bool {
        let slots = self.trace.all_notes(self.record.id).filter_map(|(_, note)| match note {
            ProtocolEvent::Decided { slot, entry }
                if CallId::of_key(entry.value) == Some(write) =>
            {
                Some(*slot)
            }
            _ => None,
        });
        let arrivals = self.trace.until(self.record.id).iter().filter(|it| {
            matches!(it.what, EventKind::Delivered { from, detail }
                if detail.kind == &CALL && (from, detail.values[0] as u32) == write)
        });
        if is_restamped { arrivals.count() > 1 } else { slots.collect::<BTreeSet<_>>().len() > 1 }
    }

    pub(crate) fn ends_transaction(&self, request: Request, is_commit: bool) -> bool {
        let note = self.note_by(self.node);
        matches!(note, Some(ProtocolEvent::TransactionEnded { transaction, commit })
            if (transaction.client, transaction.serial) == request && *commit == is_commit)
    }
}
