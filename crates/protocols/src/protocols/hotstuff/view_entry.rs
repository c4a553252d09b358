//! How a replica enters a later view, and helps lagging peers to follow it.
//!
//! A replica normally enters a view on proof that the view has begun. The proof is an `Entry`,
//! which holds one of the following:
//!
//! - a certificate (a quorum's votes), showing that the previous view decided or that other
//!   replicas are already in the new one.
//! - `n - f` signed timeout votes for the previous view (see `pacemaker.rs`).
//!
//! The replica keeps the proof in `state.entry`, and sends it to peers that are in an earlier view.

use faultlab_sim::{Reaction, Reason, Until};

use super::Timer;
use super::event_handlers::Step;
use super::message::{Entry, Message};

impl Step<'_> {
    /// Moves to a later view if `entry` is a valid proof that the view has begun. Otherwise does
    /// nothing.
    pub(super) fn enter_with_proof(&mut self, entry: Entry) {
        if let Some(view) = entry.view(self.hotstuff.nodes, self.quorum())
            && view > self.state.view
        {
            self.enter_view(view, Some(entry));
        }
    }

    /// Enters a view and sends its leader this replica's newest prepare certificate (the `nextView`
    /// interrupt of algorithm 2).
    pub(super) fn enter_view(&mut self, view: u64, entry: Option<Entry>) {
        self.state.view = view;
        self.state.entry = entry;
        self.clear_earlier_views();
        self.out.disarm(Timer::View);
        self.out.disarm(Timer::Retry);

        self.report_role();
        self.send_new_view();
        // Retry the proposal that arrived before its view had begun.
        if let Some((from, proposal)) = self.state.early.take() {
            self.on_future_proposal(from, proposal);
        }
    }

    /// Clears the state that belongs to earlier views.
    fn clear_earlier_views(&mut self) {
        let state = &mut *self.state;
        state.proposal = None;
        state.announced = None;
        state.votes.clear();
        state.late.clear();
        state.new_views.retain(|_, (view, _)| *view >= state.view);
        state.reset_timeouts();
    }

    /// Sends `NewView` to the current view's leader. It reports `high`, this replica's newest
    /// prepare certificate, and `branch`, the undecided ancestors of the certified block.
    pub(super) fn send_new_view(&mut self) {
        if self.is_leader() {
            return;
        }
        let view = self.state.view;
        let high = self.state.voting_state.prepared.clone();
        let branch = self.undecided_ancestors(high.as_ref());
        self.send(self.hotstuff.leader(view), Message::NewView { view, high, branch });
    }

    /// Handles a proposal for a later view. If the proposal carries proof that its view has begun,
    /// enters that view and processes the proposal. Otherwise buffers the proposal, which is
    /// retried on each view change.
    pub(super) fn on_future_proposal(&mut self, from: u16, msg: Message) {
        let Message::Prepare { view, block, high, branch, entry } = &msg else { return };
        let view = *view;
        if from != self.hotstuff.leader(view) {
            return self.out.ignore(Reason::Invalid);
        }
        if view > self.state.view {
            if !self.proves_view(view, entry.as_ref()) {
                return self.buffer_proposal(from, view, msg);
            }
            self.state.early = None;
            self.enter_view(view, entry.clone());
        }
        self.on_prepare(from, view, block, high.as_ref(), branch);
    }

    /// Returns whether a proposal's `entry` proves that `view` has begun. A prepare certificate is
    /// no proof: its view may yet succeed, and the next leader must not pull replicas out of it.
    fn proves_view(&self, view: u64, entry: Option<&Entry>) -> bool {
        let nodes = self.hotstuff.nodes;
        entry.is_some_and(|entry| entry.view(nodes, self.quorum()) == Some(view))
    }

    /// Buffers a proposal for `view`, unless one for a later view is buffered already.
    fn buffer_proposal(&mut self, from: u16, view: u64, proposal: Message) {
        self.out.react(Reaction::Keeps(Until::CaughtUp));
        if let Some((_, Message::Prepare { view: buffered_view, .. })) = self.state.early
            && buffered_view > view
        {
            return;
        }
        self.state.early = Some((from, proposal));
    }

    /// Handles a vote for a past view by sending the voter the proof that it needs to enter the
    /// current view.
    ///
    /// A voter's first late vote for the view that just ended is ignored instead. Such votes are
    /// normal, because the leader moves on after `n - f` votes, and the view's result is already on
    /// its way to the voter.
    pub(super) fn on_late_vote(&mut self, from: u16, view: u64) {
        let is_previous_view = view.saturating_add(1) == self.state.view;
        if is_previous_view && !self.state.late.contains(&from) {
            self.state.late.insert(from);
        } else {
            self.send_view_proof(from);
        }
        self.out.ignore(Reason::OldEpoch { message_epoch: view, node_epoch: self.state.view });
    }

    /// Sends a replica that is in an earlier view the certificate that it needs to enter the
    /// current one.
    ///
    /// The catch-up message that carries the certificate starts at the last decided block.
    pub(super) fn send_view_proof(&mut self, from: u16) {
        let height = self.state.height();
        self.send_catch_up(from, height);
    }
}
