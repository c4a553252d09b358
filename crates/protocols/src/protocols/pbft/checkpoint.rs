//! Checkpoints, log garbage collection and state transfer to lagging replicas (§4.3).
//!
//! A checkpoint's *mark* is its sequence number and the digest of its state. The checkpoint is
//! *stable* once a quorum has signed the same mark, and its sequence number is then the low
//! watermark.
//!
//! Replicas accept sequence numbers only between the low and high watermarks. A checkpoint goes
//! through these steps:
//!
//! 1. `take_checkpoint` snapshots the store at a fixed interval and broadcasts the signed mark.
//! 2. `count_checkpoint` collects the marks until a quorum match.
//! 3. `stabilise` advances the watermarks and discards the log below them.
//! 4. `verify_local_checkpoint` compares this replica's snapshot with the quorum's mark.
//!
//! A replica that lags, or whose snapshot differs, gets the state from a peer in `on_state`.

use std::sync::Arc;

use faultlab_sim::{Address, Counted, ProtocolEvent, Reaction, Reason, Signed};

use super::MARKS_MAX;
use super::certificates::Proof;
use super::event_handlers::Step;
use super::message::{CheckpointStatement, Message, Snapshot, request_id};
use super::state::{Checkpoint, Delta};

impl Step<'_> {
    /// Takes a checkpoint: snapshots the current state and broadcasts its digest (§4.3).
    pub(super) fn take_checkpoint(&mut self) {
        let checkpoint = Checkpoint::of(self.state.executed, &self.state.store);
        let mark = checkpoint.statement;
        if mark.seq < self.state.low_watermark() {
            return; // Far behind the quorum's stable checkpoint.
        }
        self.state.checkpoints.insert(mark.seq, checkpoint);
        // The checkpoint became stable before this replica reached it, so it needs no more
        // signatures. Only check that the local state matches.
        if mark.seq == self.state.low_watermark() {
            return self.verify_local_checkpoint();
        }

        self.drop_finished_requests();
        self.log_executed_requests(mark.seq);
        let signed = self.out.sign(mark);
        self.broadcast(&Message::Checkpoint(signed));
        self.count_checkpoint(self.state.me, signed);
    }

    /// Handles a checkpoint message from another replica.
    pub(super) fn on_checkpoint(&mut self, from: Address, signed: Signed<CheckpointStatement>) {
        let Some(signer) = self.pbft.signer(&signed) else {
            return self.report_containment("signature", from);
        };
        let seq = signed.value().seq;
        if seq <= self.state.low_watermark() || !seq.is_multiple_of(self.pbft.spec.checkpoint_every)
        {
            return self.out.ignore(Reason::OutOfRange);
        }
        // A checkpoint above the high watermark suggests that this replica lags behind its signer.
        if seq > self.high_watermark() {
            self.state.ahead.insert(signer);
        }
        self.count_checkpoint(signer, signed);
    }

    /// Records a checkpoint message. The checkpoint becomes stable once a quorum has signed the
    /// same digest (§4.3).
    fn count_checkpoint(&mut self, signer: u16, signed: Signed<CheckpointStatement>) {
        let checkpoint = *signed.value();
        let signer_marks = self.state.checkpoint_messages.entry(signer).or_default();
        let Err(index) =
            signer_marks.binary_search_by_key(&checkpoint.seq, |stored| stored.value().seq)
        else {
            return self.out.ignore(Reason::Known); // Only the first one counts.
        };
        signer_marks.insert(index, signed);
        // Drop the signer's lowest checkpoint, so that a Byzantine signer cannot exhaust memory.
        if signer_marks.len() > MARKS_MAX {
            signer_marks.remove(0);
        }

        let all_marks = self.state.checkpoint_messages.values().flatten();
        let matching: Vec<_> =
            all_marks.filter(|stored| *stored.value() == checkpoint).copied().collect();
        self.out.count(Counted::Checkpoints, matching.len(), self.pbft.quorum());
        if matching.len() >= self.pbft.quorum() {
            self.stabilise(Arc::new(Proof { checkpoint, signed: matching }));
            // The higher watermarks may leave room for requests that were waiting.
            self.propose();
        }
    }

    /// Advances the watermarks to a stable checkpoint and discards everything below it (§4.3).
    pub(super) fn stabilise(&mut self, proof: Arc<Proof>) {
        let seq = proof.checkpoint.seq;
        if seq <= self.state.low_watermark() {
            return;
        }
        self.save(Delta::Proof(proof.clone()));
        self.state.stable = proof;
        self.collect_garbage(seq);
        self.out.note(ProtocolEvent::Other("stable checkpoint", [seq, 0]));
        self.verify_local_checkpoint();
    }

    /// Discards the slots and checkpoint messages up to `seq`, and the snapshots before it.
    fn collect_garbage(&mut self, seq: u64) {
        let (_, later_slots) = self.state.slots.split(&seq);
        self.state.slots = later_slots;

        let (_, stable_checkpoint, later_checkpoints) = self.state.checkpoints.split_lookup(&seq);
        self.state.checkpoints = later_checkpoints;
        if let Some(checkpoint) = stable_checkpoint {
            self.state.checkpoints.insert(seq, checkpoint);
        }

        for marks in self.state.checkpoint_messages.values_mut() {
            marks.retain(|mark| mark.value().seq > seq);
        }
    }

    /// Compares the local checkpoint with the stable one. If they differ, the local state is
    /// corrupt: the replica stops serving it to others and requests the correct state. A checkpoint
    /// that was rebuilt after a restart is installed if it matches, and otherwise just discarded.
    pub(super) fn verify_local_checkpoint(&mut self) {
        let seq = self.state.low_watermark();
        let Some(checkpoint) = self.state.checkpoints.get(&seq).cloned() else { return };
        // A snapshot beyond the last executed request can only come from replaying the log on disk
        // (see `recovery.rs`).
        let is_rebuilt = self.state.executed < seq;
        if checkpoint.statement != self.state.stable.checkpoint {
            self.state.checkpoints.remove(&seq);
            if !is_rebuilt {
                self.state.diverged = true;
                self.out.note(ProtocolEvent::Other("state differs from the quorum's", [seq, 0]));
            }
        } else if is_rebuilt {
            self.install(checkpoint);
            self.execute();
        } else {
            self.save(Delta::Checkpoint(checkpoint));
        }
    }

    /// Handles a stable checkpoint proof, and installs the attached state if this replica is behind
    /// or has diverged (state transfer, §4.3).
    pub(super) fn on_state(&mut self, from: Address, snapshot: &Snapshot) {
        let Snapshot { proof, store } = snapshot;
        let is_valid = self.pbft.is_proof(proof)
            && store.as_ref().is_none_or(|store| store.digest() == proof.checkpoint.digest);
        if !is_valid {
            return self.report_containment("checkpoint quorum", from);
        }
        self.out.react(Reaction::CatchesUp);
        self.stabilise(proof.clone());

        let Some(store) = store else { return };
        // Install the state only if it is needed and belongs to the current stable checkpoint. The
        // peer may have sent an older one.
        let statement = self.state.stable.checkpoint;
        let needs_state = self.state.executed < statement.seq || self.state.diverged;
        if !needs_state || proof.checkpoint != statement {
            return;
        }
        self.install(Checkpoint { statement, store: store.clone() });
        let sender = u64::from(from.node().unwrap_or(0));
        self.out.note(ProtocolEvent::Other("state transfer", [statement.seq, sender]));
        self.execute();
        self.propose();
    }

    /// Replaces the replica's state with the state in the stable checkpoint.
    fn install(&mut self, checkpoint: Checkpoint) {
        let seq = checkpoint.statement.seq;
        self.state.store = checkpoint.store.clone();
        self.state.executed = seq;
        self.state.diverged = false;
        // Peers may have gone beyond the checkpoint, so ask them at the next retransmission.
        self.state.behind = true;
        self.state.ahead.clear();
        self.state.checkpoints.insert(seq, checkpoint.clone());
        self.save(Delta::Checkpoint(checkpoint));
        self.drop_finished_requests();
    }

    /// Stops waiting for requests that the store has executed, or rejects as too old. No primary
    /// would order them, so they would expire the view timer.
    fn drop_finished_requests(&mut self) {
        let store = &self.state.store;
        self.state.waiting.retain(|_, waiting| store.known(request_id(&waiting.request)).is_none());
    }
}
