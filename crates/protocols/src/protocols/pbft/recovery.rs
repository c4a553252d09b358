//! Crash recovery, which the paper leaves out.
//!
//! A stable checkpoint makes every replica discard the log below it. The replicas that signed the
//! checkpoint must therefore still have its state after they all restart. A replica stores a
//! snapshot only once it is stable, so until then the log on its disk replaces it:
//!
//! 1. Before a replica signs a checkpoint, its disk holds every request up to that checkpoint.
//! 2. The disk drops a request only when it stores a snapshot that includes the request.
//! 3. After a restart, the replica replays these requests to rebuild its checkpoints. It uses one
//!    only if a quorum has signed its digest.

use faultlab_sim::Signed;

use super::certificates::{Decision, Opening};
use super::event_handlers::Step;
use super::message::{Order, Phase, Statement};
use super::normal_case::command;
use super::state::{Checkpoint, Delta, DurableSlot, Slot, Stable};

impl Step<'_> {
    /// Restores the log from disk, so that the replica honors the votes it sent before the crash.
    pub(super) fn restore(&mut self, disk: &Stable) {
        // The pre-prepares with which the view started are stored in its new-view message.
        if let Some(new_view) = self.state.new_view.clone() {
            let opening = Opening::of(&new_view.value().changes);
            self.state.set_last_assigned(opening.last_seq());
            self.store_initial_pre_prepares(&new_view, &opening);
        }
        for (seq, stored) in &disk.slots {
            if self.is_in_window(*seq) {
                self.restore_slot(*seq, stored);
            }
        }
        // The log cannot be replayed if the snapshot that it continues is corrupt (`diverged`).
        if !self.state.diverged {
            self.rebuild_checkpoints(disk);
        }

        // Resume the view, or the view change that the crash interrupted.
        if self.state.is_changing_view() {
            self.sign_view_change();
        } else {
            self.accept_all();
        }
    }

    /// Restores the pre-prepare, the prepared certificate and this replica's votes for `seq`.
    fn restore_slot(&mut self, seq: u64, stored: &DurableSlot) {
        self.slot(seq).prepared.clone_from(&stored.prepared);
        // An `Order` is a request with a signed statement about it. The statement is normally the
        // primary's pre-prepare, but `log_executed_requests` stores this replica's commit there.
        if let Some(order) = &stored.order {
            if order.statement().phase == Phase::Commit {
                self.restore_logged_commit(seq, order.pre_prepare);
            } else {
                self.restore_vote(Phase::Prepare, order);
            }
        }
        if let Some(certificate) = &stored.prepared {
            self.restore_vote(Phase::Commit, &certificate.order);
        }
    }

    /// Restores a commit that `log_executed_requests` wrote over any stored pre-prepare. The
    /// replica then accepts no other pre-prepare in that view, and does not assign the number
    /// again.
    fn restore_logged_commit(&mut self, seq: u64, commit: Signed<Statement>) {
        let me = self.state.me;
        self.slot(seq).put(me, commit);
        self.state.mark_assigned(seq);
    }

    /// Restores a pre-prepare, and this replica's vote for it in `phase`.
    fn restore_vote(&mut self, phase: Phase, order: &Order) {
        let me = self.state.me;
        let statement = *order.statement();
        let primary = self.pbft.primary(statement.view);
        self.store_pre_prepare(primary, order);
        // A primary sends no prepare, because its pre-prepare counts as one.
        if phase == Phase::Commit || primary != me {
            let vote = self.out.sign(Statement { phase, ..statement });
            self.slot(statement.seq).put(me, vote);
        }

        let is_current = statement.view == self.state.view;
        if is_current && primary == me {
            self.state.mark_assigned(statement.seq);
        }
        let Some(request) = order.request else { return }; // A no-op has no client waiting.
        if is_current {
            self.mark_ordered(&request);
        } else {
            // The pre-prepare is from another view. Unless the new-view message carried the request
            // over, it needs a new sequence number.
            self.add_unless_executed(request);
        }
    }

    /// Replays the log on a copy of the stored snapshot. Some of these requests may never have
    /// committed, but a checkpoint that includes one cannot match a stable checkpoint.
    fn rebuild_checkpoints(&mut self, disk: &Stable) {
        let mut seq = self.state.executed;
        let mut store = self.state.store.clone();
        while let Some(order) = disk.slots.get(&(seq + 1)).and_then(DurableSlot::latest_order) {
            seq += 1;
            if let Some(request) = &order.request {
                store.apply(&command(request));
            }
            if seq >= self.state.low_watermark()
                && seq.is_multiple_of(self.pbft.spec.checkpoint_every)
            {
                self.state.checkpoints.insert(seq, Checkpoint::of(seq, &store));
            }
        }
        // If the stored snapshot is older than the stable checkpoint, try the rebuilt one.
        if self.state.executed < self.state.low_watermark() {
            self.verify_local_checkpoint();
        }
    }

    /// Completes the log on disk before this replica signs the checkpoint at `seq`. It writes only
    /// the requests that the replica executed without having voted for them.
    pub(super) fn log_executed_requests(&mut self, seq: u64) {
        let first_seq = seq + 1 - self.pbft.spec.checkpoint_every;
        let mut missing = Vec::new();
        for (_, slot) in self.state.slots.range(first_seq..=seq) {
            if let Some(decision) = &slot.decided
                && !self.is_logged(slot, decision)
            {
                missing.push(decision.clone());
            }
        }

        for decision in missing {
            // A quorum has sent this commit already, so one more signature cannot do harm.
            let Decision { view, seq, request, .. } = *decision;
            let commit = Statement { phase: Phase::Commit, view, seq, digest: decision.digest() };
            let signed = self.out.sign(commit);
            self.save(Delta::Accepted(Order { pre_prepare: signed, request }));
        }
    }

    /// Returns whether this replica wrote the decided request to its disk when it voted.
    fn is_logged(&self, slot: &Slot, decision: &Decision) -> bool {
        let digest = decision.digest();
        // A vote from before the deciding view does not count, because another request may yet
        // replace it on disk.
        let own_vote = |phase| {
            let statement = slot.signed_by(self.state.me, phase)?.value();
            (statement.view >= decision.view && statement.digest == digest).then_some(statement)
        };
        if own_vote(Phase::Commit).is_some() || own_vote(Phase::Prepare).is_some() {
            return true;
        }

        // A primary's own pre-prepare also counts, unless it was part of the new-view message. The
        // disk keeps only the latest such message, so the next view change would erase it.
        if self.is_carried_over(decision.seq) {
            return false;
        }
        own_vote(Phase::PrePrepare).is_some_and(|pre_prepare| pre_prepare.view == self.state.view)
    }

    /// Returns whether the latest new-view message carries over the requests up to `seq` or beyond.
    fn is_carried_over(&self, seq: u64) -> bool {
        let Some(new_view) = &self.state.new_view else { return false };
        let pre_prepares = &new_view.value().orders;
        pre_prepares.last().is_some_and(|last| seq <= last.value().seq)
    }
}
