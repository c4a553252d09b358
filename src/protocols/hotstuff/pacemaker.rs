//! The pacemaker: view timeouts, view synchronisation and catch-up.
//!
//! The paper requires only that all honest replicas eventually share a view with an honest leader
//! for long enough, and leaves the mechanism open (section 4.4). Here a replica enters a view on
//! proof: either a certificate showing that the previous view decided or that other replicas are in
//! the new one, or `n - f` signed timeout votes for the previous view. A replica also times out on
//! seeing `f + 1` timeout votes, since one of them is honest. Up to `f` consecutive leaders may
//! have crashed, which does not imply that the timeout is too short, so it doubles only after
//! `f + 1` consecutive views without a decision.
//!
//! A restarted replica returns to the last view that it stored, without the proof for that view, so
//! restarts can leave replicas in different views. Three rules reunite them. A timeout vote also
//! counts for every earlier view. A replica that cannot prove its view to a lagging peer times out
//! in it at once. And a replica stores its view if many have passed without a vote, so that none
//! falls far behind.
//!
//! A successful view costs the pacemaker one message from each replica to the next leader. A failed
//! view costs `n (n - 1)` timeout votes. The paper's linear view change refers to its votes and
//! certificates, not to the pacemaker.
//!
//! In field names, a *wish* is a timeout vote, and `wished` means that this replica has sent one
//! for its view. An `Entry` is the proof with which a replica enters a view. `has_rules_of_0_7`
//! keeps the earlier behaviour for runs that were recorded with release 0.7.0 or before.
//!
//! `state.promise` is the voting state that survives a crash, and `state.waiting` a commit
//! certificate whose block cannot be executed until its ancestors arrive. `high` is the newest
//! certificate of prepare votes.

use std::sync::Arc;

use super::event_handlers::Step;
use super::message::{Certificate, Entry, Message, Phase, TimeoutVote, is_replica};
use super::state::DecidedBlock;
use super::{PATIENCE_DOUBLINGS_MAX, Timer};
use crate::protocols::common::blocks_and_mempool::{Block, faults_tolerated};
use crate::protocols::{TIMER_MAX, TIMER_MIN};
use crate::sim::{Awaited, Counted, DecisionKind, Peers, Reaction, Reason, Signed, Span, Until};

/// Target number of decided blocks per catch-up message. A message must end with a block that has a
/// commit certificate, so it may run past this number to reach one.
pub const CATCH_UP_BLOCKS_MAX: u64 = 32;

impl Step<'_> {
    /// Arms the view timer if requests or blocks are waiting to be decided, and disarms it
    /// otherwise.
    pub(super) fn update_view_timer(&mut self) {
        let is_needed = self.state.has_work() && !self.state.wished;
        let is_armed = self.state.times;
        if is_needed && !is_armed {
            let timeout = self.view_timeout();
            self.out.arm(Timer::View, timeout..=timeout);
            self.arm_retry();
        } else if !is_needed && is_armed {
            self.out.disarm(Timer::View);
            // After a timeout vote, the retry timer keeps running to resend it.
            if !self.state.wished {
                self.out.disarm(Timer::Retry);
            }
        }
        self.state.times = is_needed;
    }

    /// Returns the view timeout, which doubles after every `f + 1` consecutive failed views.
    fn view_timeout(&self) -> Span {
        let doublings =
            (self.state.failures / u32::from(self.weak_quorum())).min(PATIENCE_DOUBLINGS_MAX);
        Span(self.hotstuff.spec.timeout.0 << doublings).min(TIMER_MAX)
    }

    pub(super) fn on_view_timeout(&mut self) {
        let leader = self.hotstuff.leader(self.state.view);
        self.out.decide(DecisionKind::TimesOut(Awaited::View, Peers::of([leader])));
        self.state.times = false;
        self.send_timeout_vote();
    }

    /// Broadcasts a timeout vote for the current view, and schedules its retransmission.
    pub(super) fn send_timeout_vote(&mut self) {
        self.state.wished = true;
        self.persist_view_if_stale();
        let vote = self.out.sign(TimeoutVote { view: self.state.view });
        self.state.wishes.insert(self.state.me, vote);
        self.broadcast(&Message::Timeout { wish: vote, height: self.state.height() });
        self.arm_retry();
        self.advance_if_timed_out();
    }

    /// Stores a recent view if the stored one is more than `f` views old (at least one). This
    /// limits the work after a restart, when the replica may have to time out in each view from the
    /// stored one to that of its peers.
    ///
    /// It stores the previous view, because storing the current one would count as having voted in
    /// it.
    fn persist_view_if_stale(&mut self) {
        let lag = self.state.view.saturating_sub(self.state.promise.view);
        let lag_max = u64::from(faults_tolerated(self.hotstuff.nodes).max(1));
        if lag > lag_max && !self.out.has_rules_of_0_7() {
            self.state.promise.view = self.state.view - 1;
            self.state.promise.voted = None;
            self.save();
        }
    }

    /// Arms the retransmission timer, for 30% of the configured view timeout.
    fn arm_retry(&mut self) {
        let interval = Span(self.hotstuff.spec.timeout.0 * 3 / 10).max(TIMER_MIN);
        self.out.arm(Timer::Retry, interval..=interval);
    }

    /// Retransmits the replica's last messages for the current view in case they were lost. The
    /// paper assumes reliable links, so it has no such step.
    pub(super) fn retransmit(&mut self) {
        if self.state.wished {
            return self.send_timeout_vote();
        }
        self.arm_retry();
        if let Some(announced) = self.state.announced.clone() {
            self.broadcast(&announced);
        }

        // Resend the latest vote of this view. Without one, the leader may still be waiting for
        // this replica's `NewView`.
        let has_voted = self.state.promise.last_vote_in(self.state.view).is_some();
        if has_voted && let Some(vote) = self.state.cast {
            if !self.is_leader() {
                self.send(self.hotstuff.leader(self.state.view), Message::Vote(vote));
            }
        } else {
            self.send_new_view();
        }

        let lacks_decided_blocks = self.state.waiting.is_some();
        if lacks_decided_blocks {
            let height = self.state.height() + 1;
            self.broadcast(&Message::Fetch { height });
        }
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

    /// Handles a timeout vote from replica `from`, which has decided `height` blocks.
    pub(super) fn on_timeout_vote(&mut self, from: u16, vote: Signed<TimeoutVote>, height: u64) {
        if !is_replica(vote.signer(), self.hotstuff.nodes) {
            return self.out.ignore(Reason::Invalid);
        }
        let view = vote.value().view;
        let is_past_view = view < self.state.view;
        // Help a sender that is in an earlier view or lacks decided blocks.
        if is_past_view || height < self.state.height() {
            self.send_catch_up(from, height.saturating_add(1));
        }
        // Without the proof for its view, as after a restart, this replica cannot bring the sender
        // here. It times out at once, because its vote also counts for the sender's earlier view.
        let cannot_prove_view = is_past_view && self.state.entry.is_none();
        if cannot_prove_view && !self.state.wished && !self.out.has_rules_of_0_7() {
            return self.send_timeout_vote();
        }

        let signer = vote.signer().node().unwrap_or_default();
        let is_known =
            self.state.wishes.get(&signer).is_some_and(|stored| stored.value().view >= view);
        if is_past_view || is_known {
            return self.out.ignore(Reason::Known);
        }
        self.state.wishes.insert(signer, vote);
        let count = self.timeout_votes(view).count();
        self.out.count(Counted::Timeouts, count, self.quorum());

        // Join the timeout once `f + 1` replicas have timed out in this view or a later one. That
        // is no proof that peers would accept, so the view is entered without an `Entry`.
        if let Some(timed_out_view) = self.highest_timed_out_view()
            && timed_out_view >= self.state.view
        {
            if timed_out_view > self.state.view {
                self.enter_view(timed_out_view, None);
            }
            if !self.state.wished {
                return self.send_timeout_vote();
            }
        }
        self.advance_if_timed_out();
    }

    /// Returns the highest view `v` such that `f + 1` replicas have timed out in `v` or later. At
    /// least one of them is honest, so this replica can safely time out in `v` as well.
    fn highest_timed_out_view(&self) -> Option<u64> {
        let mut views: Vec<u64> =
            self.state.wishes.values().map(|vote| vote.value().view).collect();
        views.sort_unstable_by(|a, b| b.cmp(a));
        views.get(usize::from(self.weak_quorum()) - 1).copied()
    }

    /// Iterates over the timeout votes that count for `view`. A replica that has timed out in a
    /// later view has left this one too.
    fn timeout_votes(&self, view: u64) -> impl Iterator<Item = &Signed<TimeoutVote>> {
        let last_view = if self.out.has_rules_of_0_7() { view } else { u64::MAX };
        self.state
            .wishes
            .values()
            .filter(move |vote| (view..=last_view).contains(&vote.value().view))
    }

    /// Advances to the next view if `n - f` replicas have sent timeout votes for this one.
    fn advance_if_timed_out(&mut self) {
        let view = self.state.view;
        let votes: Arc<[Signed<TimeoutVote>]> = self.timeout_votes(view).copied().collect();
        if votes.len() >= usize::from(self.quorum()) {
            self.state.failures = self.state.failures.saturating_add(1);
            self.enter_view(view.saturating_add(1), Some(Entry::Wished(votes)));
        }
    }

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
    fn enter_view(&mut self, view: u64, entry: Option<Entry>) {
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
        state.wishes.retain(|_, vote| vote.value().view >= state.view);
        state.times = false;
        state.wished = false;
    }

    /// Sends `NewView` to the current view's leader.
    pub(super) fn send_new_view(&mut self) {
        if self.is_leader() {
            return;
        }
        let view = self.state.view;
        let high = self.state.promise.prepared.clone();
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
            if !self.proves_view(view, entry.as_ref(), high.as_deref()) {
                return self.buffer_proposal(from, view, msg);
            }
            let proof = entry.clone().or_else(|| high.clone().map(Entry::Certified));
            self.state.early = None;
            self.enter_view(view, proof);
        }
        self.on_prepare(from, view, block, high.as_ref(), branch);
    }

    /// Returns whether the certificates in a proposal prove that `view` has begun.
    fn proves_view(&self, view: u64, entry: Option<&Entry>, high: Option<&Certificate>) -> bool {
        let nodes = self.hotstuff.nodes;
        // A prepare certificate does not show that its view is over. Release 0.7 took it as proof,
        // which let the next leader pull replicas out of a view that was succeeding.
        if self.out.has_rules_of_0_7()
            && let Some(high) = high
            && high.view.checked_add(1) == Some(view)
            && high.is_proven(nodes, self.quorum())
        {
            return true;
        }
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

    /// Sends replica `to` the decided blocks from height `first` onwards, and the certificate that
    /// it needs to enter the current view.
    pub(super) fn send_catch_up(&mut self, to: u16, first: u64) {
        self.out.react(Reaction::HelpsCatchUp);
        let first = first.max(1);
        let mut blocks = Vec::new();
        let mut proof = None;
        // Heights start at 1. Stop at the last block with a commit certificate, because the
        // receiver could not verify any later one.
        let proven = self.state.chain.iter().take(self.state.proven_height());
        for decided in proven.skip(first as usize - 1) {
            blocks.push(Arc::clone(&decided.block));
            proof.clone_from(&decided.proof);
            if blocks.len() as u64 >= CATCH_UP_BLOCKS_MAX && proof.is_some() {
                break;
            }
        }

        let entry = self.state.entry.clone();
        self.send(to, Message::Decided { blocks: blocks.into(), proof, entry });
    }

    /// Applies decided blocks that another replica sent to help this one catch up. The last block's
    /// certificate also proves all its ancestors.
    pub(super) fn on_catch_up(
        &mut self,
        from: u16,
        blocks: &[Arc<Block>],
        proof: Option<&Arc<Certificate>>,
        entry: Option<&Entry>,
    ) {
        self.out.react(Reaction::CatchesUp);
        if let Some(proof) = proof
            && self.proves_last_block(proof, blocks)
        {
            let old_height = self.state.height();
            self.learn_decided(blocks, proof);
            // Ask for more blocks only if this batch was full and extended the local chain. Without
            // the second condition, a replica whose chain has diverged would fetch the same batch
            // forever.
            let height = self.state.height();
            if blocks.len() as u64 >= CATCH_UP_BLOCKS_MAX && height > old_height {
                self.send(from, Message::Fetch { height: height + 1 });
            }
        }

        if let Some(certificate) = self.state.waiting.take() {
            self.retry_pending_decision(&certificate);
        }
        if let Some(entry) = entry {
            self.enter_with_proof(entry.clone());
        }
    }

    /// Returns whether `proof` is a valid commit certificate for the last of `blocks`.
    fn proves_last_block(&self, proof: &Certificate, blocks: &[Arc<Block>]) -> bool {
        proof.phase == Phase::Commit
            && blocks.last().is_some_and(|last| last.id() == proof.block.id())
            && proof.is_proven(self.hotstuff.nodes, self.quorum())
    }

    /// Executes the blocks that this replica has not decided yet, provided that they all extend its
    /// chain.
    fn learn_decided(&mut self, blocks: &[Arc<Block>], proof: &Arc<Certificate>) {
        let height = self.state.height();
        let new_blocks: Vec<&Arc<Block>> =
            blocks.iter().filter(|block| block.height() > height).collect();
        let mut parent = self.state.tip();
        for (block, expected_height) in new_blocks.iter().zip(height + 1..) {
            if block.parent() != parent || block.height() != expected_height {
                return;
            }
            parent = block.id();
        }

        for block in new_blocks {
            let proof = (block.id() == proof.block.id()).then(|| Arc::clone(proof));
            self.execute(DecidedBlock { block: Arc::clone(block), proof });
        }
        self.prune_decided();
    }

    /// Retries a decision that was postponed because ancestors of the commit certificate's block
    /// were missing. If some are still missing, the decision stays pending.
    fn retry_pending_decision(&mut self, certificate: &Arc<Certificate>) {
        if certificate.block.height() <= self.state.height() {
            return;
        }
        if self.state.path(&certificate.block).is_some() {
            self.decide(self.state.me, certificate);
        } else {
            self.state.waiting = Some(Arc::clone(certificate));
        }
    }
}
