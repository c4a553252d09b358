//! Retransmission of lost messages, and catch-up for lagging replicas.
//!
//! The paper assumes that messages are retransmitted until they arrive (§2) and describes what a
//! lagging replica needs (§4.3, §4.4). This module uses a simple scheme: a replica that is missing
//! something broadcasts its status and resends its own messages, and peers reply with what it
//! needs. There is no extra traffic while nothing is missing.
//!
//! On a lossy network, nearly every sequence number lacks some vote, so a replica resends for all
//! of them at once. Repairing one number per retransmission interval would be too slow, because
//! requests arrive faster than that.
//!
//! A *slot* holds the messages for one sequence number, and a *decision* is a request with a
//! quorum's commits.

use std::sync::Arc;

use faultlab_sim::{Address, Reaction, Reason};
use smallvec::SmallVec;

use super::certificates::Decision;
use super::event_handlers::Step;
use super::message::{Message, Order, Phase, Snapshot, Status};
use super::state::Slot;
use super::{DECISIONS_MAX, PUSHED_MAX, RELAYED_MAX};

impl Step<'_> {
    /// Returns whether the replica is waiting for something and so may have missed messages. It may
    /// be waiting for a request to commit or execute, for a view to start, or for a state transfer.
    pub(super) fn needs_retransmission(&self) -> bool {
        let state = &*self.state;
        let needs_state_transfer = state.executed < state.low_watermark() || state.diverged;
        // If f + 1 replicas are ahead, at least one of them is correct.
        let may_be_lagging = state.behind || state.ahead.len() >= self.pbft.weak();
        state.is_changing_view()
            || !state.waiting.is_empty()
            || needs_state_transfer
            || may_be_lagging
            || state.unexecuted_slots().any(|slot| self.is_in_progress(slot))
    }

    /// Returns whether a sequence number is expected to commit: it is already decided, the current
    /// primary has pre-prepared it, or f + 1 replicas (so at least one correct replica) have voted
    /// on it.
    fn is_in_progress(&self, slot: &Slot) -> bool {
        let view = self.state.view;
        if slot.decided.is_some() || slot.order(self.pbft.primary(view), view).is_some() {
            return true;
        }
        let current_votes =
            slot.signed_votes.iter().filter(|(_, statement)| statement.value().view >= view);
        let mut signers: SmallVec<u16, 16> =
            current_votes.map(|((_, signer), _)| *signer).collect();
        signers.sort_unstable();
        signers.dedup();
        signers.len() >= self.pbft.weak()
    }

    /// Ignores a message for a sequence number outside the watermarks. If it is above them, records
    /// that replica `peer` is ahead. Once f + 1 replicas are ahead, this one knows that it lags.
    pub(super) fn ignore_out_of_window(&mut self, peer: u16, seq: u64) {
        self.out.ignore(Reason::OutOfRange);
        if seq > self.high_watermark() {
            self.state.ahead.insert(peer);
        }
    }

    /// Returns whether lost messages are holding up execution: a request has waited for a whole
    /// interval, although later sequence numbers have been decided.
    fn has_backlog(&self) -> bool {
        self.state.waiting.values().any(|waiting| waiting.late)
            && self.state.unexecuted_slots().any(|slot| slot.decided.is_some())
    }

    /// Handles the retransmission timer. If nothing was executed during the interval, or there is a
    /// backlog, broadcasts this replica's status and resends its messages.
    pub(super) fn on_retransmission_timeout(&mut self) {
        self.state.is_retransmission_armed = false; // The timer is no longer armed.
        let executed_when_armed = self.state.executed_then;
        let is_stuck = self.state.executed == executed_when_armed;
        let has_backlog = self.has_backlog();
        if is_stuck || has_backlog || self.state.behind || self.state.is_changing_view() {
            self.broadcast(&Message::Status(self.status()));
        }
        self.state.behind = false;

        if self.state.is_changing_view() {
            if let Some(change) = self.state.changes.get(&self.state.me).cloned() {
                self.broadcast(&Message::ViewChange(change));
            }
        } else if has_backlog {
            self.resend_messages(usize::MAX);
        } else if is_stuck {
            // Resend only for the first few slots. A quorum may be unreachable, and further
            // messages would then be wasted.
            self.resend_messages(PUSHED_MAX);
        }

        self.forward_late_requests();
        // A request that is still pending at the next expiry will have waited a full interval.
        for waiting in self.state.waiting.values_mut() {
            waiting.late = true;
        }
    }

    fn status(&self) -> Status {
        let state = &*self.state;
        // A replica whose state is corrupt reports no progress, so that peers send it their state.
        let executed = if state.diverged { 0 } else { state.executed };
        Status { view: state.view, active: state.active, stable: state.low_watermark(), executed }
    }

    /// Resends this replica's pre-prepares and votes for up to `slots_max` undecided sequence
    /// numbers, and its checkpoint messages.
    fn resend_messages(&mut self, slots_max: usize) {
        let mut messages = Vec::new();
        let undecided = self.state.unexecuted_slots().filter(|slot| slot.decided.is_none());
        for slot in undecided.take(slots_max) {
            for phase in [Phase::PrePrepare, Phase::Prepare, Phase::Commit] {
                if let Some(message) = self.message_to_resend(slot, phase) {
                    messages.push(message);
                }
            }
        }
        if let Some(checkpoints) = self.state.checkpoint_messages.get(&self.state.me) {
            messages.extend(checkpoints.iter().copied().map(Message::Checkpoint));
        }

        for message in &messages {
            self.broadcast(message);
        }
    }

    /// Returns the message of `phase` that this replica has sent for a slot in the current view.
    fn message_to_resend(&self, slot: &Slot, phase: Phase) -> Option<Message> {
        let signed = *slot.signed_by(self.state.me, phase)?;
        if signed.value().view != self.state.view {
            return None;
        }
        if phase != Phase::PrePrepare {
            return Some(Message::Vote(signed));
        }
        // Do not resend the pre-prepare of a null request (a no-op). Peers get those from the
        // new-view message.
        let request = slot.request(signed.value().digest).flatten()?;
        Some(Message::PrePrepare(Order { pre_prepare: signed, request: Some(request) }))
    }

    /// Resends to the primary the client requests that have had no sequence number for a full
    /// retransmission interval.
    fn forward_late_requests(&mut self) {
        if self.state.is_changing_view() || self.is_primary() {
            return;
        }
        let primary = self.pbft.primary(self.state.view);
        let late = self.state.waiting.values().filter(|waiting| waiting.late && !waiting.ordered);
        let requests: Vec<_> = late.map(|waiting| waiting.request).take(RELAYED_MAX).collect();
        for request in requests {
            self.send(primary, Message::Request(request));
        }
    }

    /// Handles a status message by sending what the peer is missing: the new view, the stable
    /// checkpoint and decisions.
    pub(super) fn on_status(&mut self, peer: u16, status: Status) {
        self.out.react(Reaction::HelpsCatchUp);
        self.send_missing_new_view(peer, status);
        self.send_missing_checkpoint(peer, status);
        self.send_missing_decisions(peer, status);
    }

    /// Sends the latest new-view message if the peer has not entered that view.
    fn send_missing_new_view(&mut self, peer: u16, status: Status) {
        let Some(new_view) = self.state.new_view.clone() else { return };
        let view = new_view.value().view;
        if status.view < view || (status.view == view && !status.active) {
            self.send(peer, Message::NewView(new_view));
        }
    }

    /// Sends the proof of the stable checkpoint if the peer lacks it, with the state if the peer
    /// has not executed that far. Sends nothing unless the local snapshot matches the proof.
    fn send_missing_checkpoint(&mut self, peer: u16, status: Status) {
        let seq = self.state.low_watermark();
        let Some(checkpoint) = self.state.checkpoints.get(&seq) else { return };
        if checkpoint.statement != self.state.stable.checkpoint {
            return;
        }
        let lacks_proof = status.stable < seq;
        let lacks_state = status.executed < seq;
        if lacks_proof || lacks_state {
            let store = lacks_state.then(|| checkpoint.store.clone());
            let snapshot = Snapshot { proof: self.state.stable.clone(), store };
            self.send(peer, Message::State(Arc::new(snapshot)));
        }
    }

    /// Sends up to `DECISIONS_MAX` decisions that the peer has not executed.
    fn send_missing_decisions(&mut self, peer: u16, status: Status) {
        let first_seq = status.executed.max(self.state.low_watermark()).saturating_add(1);
        // A replica stops resending its votes once it has a decision, so its peers need the
        // decisions beyond a gap too.
        let decisions: Vec<_> = self
            .state
            .slots
            .range(first_seq..)
            .filter_map(|(_, slot)| slot.decided.clone())
            .take(DECISIONS_MAX)
            .collect();
        for decision in decisions {
            self.send(peer, Message::Decision(decision));
        }
    }

    /// Handles a commit certificate from a peer.
    pub(super) fn on_decision(&mut self, from: Address, decision: Arc<Decision>) {
        if !self.is_in_window(decision.seq) {
            return self.out.ignore(Reason::OutOfRange);
        }
        if !self.pbft.is_decision(&decision) {
            return self.report_containment("commit quorum", from);
        }
        let slot = self.slot(decision.seq);
        if slot.decided.is_none() {
            slot.decided = Some(decision);
            self.out.react(Reaction::CatchesUp);
            // More decisions may be missing, so ask again at the next retransmission.
            self.state.behind = true;
            self.execute();
        } else {
            self.out.ignore(Reason::Known);
        }
    }
}
