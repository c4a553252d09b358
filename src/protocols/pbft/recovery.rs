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
//!
//! Runs that were recorded with release 0.7.0 or earlier (`has_rules_of_0_7`) skip steps 1 and 3.
//!
//! `disk.kept` is the log on disk, and a *slot* is its entry for one sequence number. An `Order` is
//! normally a pre-prepare with its request, but `log_executed_requests` stores a commit in that
//! form too. `state.given` is the last sequence number assigned as primary, and `state.low()` that
//! of the last stable checkpoint.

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
            self.state.given = opening.last_seq();
            self.store_initial_pre_prepares(&new_view, &opening);
        }
        for (seq, stored) in &disk.kept {
            if self.is_in_window(*seq) {
                self.restore_slot(*seq, stored);
            }
        }
        // The log cannot be replayed if the snapshot that it continues is corrupt (`diverged`).
        if !self.state.diverged && !self.out.has_rules_of_0_7() {
            self.rebuild_checkpoints(disk);
        }

        // Resume the view, or the view change that the crash interrupted.
        if self.state.active {
            self.accept_all();
        } else {
            self.sign_view_change();
        }
    }

    /// Restores the pre-prepare, the prepared certificate and this replica's votes for `seq`.
    fn restore_slot(&mut self, seq: u64, stored: &DurableSlot) {
        self.slot(seq).prepared.clone_from(&stored.prepared);
        match stored.order {
            Some(order) if order.statement().phase == Phase::Commit => {
                // `log_executed_requests` wrote this commit over any stored pre-prepare. Restore
                // the commit so that the replica accepts no other pre-prepare in that view, and
                // advance `given` so that it does not assign the number again.
                let me = self.state.me;
                self.slot(seq).put(me, order.said);
                self.state.given = self.state.given.max(seq);
            }
            Some(order) => self.restore_vote(Phase::Prepare, &order),
            None => {}
        }
        if let Some(certificate) = &stored.prepared {
            self.restore_vote(Phase::Commit, &certificate.order);
        }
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
            self.state.given = self.state.given.max(statement.seq);
        }
        match order.request {
            Some(request) if is_current => self.mark_ordered(&request),
            // Unless the new view carried the request over, it needs a new sequence number.
            Some(request) => self.add_unless_executed(request),
            None => {}
        }
    }

    /// Replays the log on a copy of the stored snapshot. Some of these requests may never have
    /// committed, but a checkpoint that includes one cannot match a stable checkpoint.
    fn rebuild_checkpoints(&mut self, disk: &Stable) {
        let mut seq = self.state.executed;
        let mut store = self.state.store.clone();
        while let Some(order) = disk.kept.get(&(seq + 1)).and_then(DurableSlot::latest_order) {
            seq += 1;
            if let Some(request) = &order.request {
                store.apply(&command(request));
            }
            if seq >= self.state.low() && seq.is_multiple_of(self.pbft.spec.checkpoint_every) {
                self.state.checkpoints.insert(seq, Checkpoint::of(seq, &store));
            }
        }
        // If the stored snapshot is older than the stable checkpoint, try the rebuilt one.
        if self.state.executed < self.state.low() {
            self.verify_local_checkpoint();
        }
    }

    /// Completes the log on disk before this replica signs the checkpoint at `seq`. It writes only
    /// the requests that the replica executed without having voted for them.
    pub(super) fn log_executed_requests(&mut self, seq: u64) {
        if self.out.has_rules_of_0_7() {
            return;
        }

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
            self.save(Delta::Accepted(Order { said: signed, request }));
        }
    }

    /// Returns whether this replica wrote the decided request to its disk when it voted. A vote
    /// from before the deciding view does not count, because another request may yet replace it.
    fn is_logged(&self, slot: &Slot, decision: &Decision) -> bool {
        let digest = decision.digest();
        let sent = |phase| {
            let statement = slot.signed_by(self.state.me, phase)?.value();
            (statement.view >= decision.view && statement.digest == digest).then_some(statement)
        };
        if sent(Phase::Commit).is_some() || sent(Phase::Prepare).is_some() {
            return true;
        }

        // A primary's own pre-prepare also counts, unless it was part of the new-view message. The
        // disk keeps only the latest such message, so the next view change would erase it.
        let last_carried_over =
            self.state.new_view.as_ref().and_then(|new_view| new_view.value().orders.last());
        let is_carried_over =
            last_carried_over.is_some_and(|last| decision.seq <= last.value().seq);
        !is_carried_over
            && sent(Phase::PrePrepare)
                .is_some_and(|pre_prepare| pre_prepare.view == self.state.view)
    }
}
