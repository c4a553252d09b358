//! The leader and replica rules for each phase of a view (algorithm 2).
//!
//! `high` is the paper's `highQC`: the prepare certificate with the highest view, or `None` before
//! any block has been prepared. `state.voting_state` is the voting state that survives a crash.
//! Calls of `out.react`, `out.ignore`, `out.count` and `out.decide` only tell the UI what the
//! replica did.
//!
//! In a view, the leader collects `NewView` messages (`on_new_view`) and broadcasts a block
//! (`propose`). Replicas vote for it (`on_prepare`). Three times, the leader then combines `n - f`
//! votes into a *certificate* (`on_vote`), and replicas act on it (`on_certificate`): they store
//! the prepare certificate, lock on the pre-commit one, and execute on the commit one.
//!
//! A *branch* lists a block's undecided ancestors. `ProtocolEvent::Contained` records in the trace
//! that a safeguard caught a fault.

use std::sync::Arc;

use faultlab_sim::{Address, Counted, DecisionKind, ProtocolEvent, Reaction, Reason, Signed};

use super::event_handlers::Step;
use super::message::{Branch, Certificate, Entry, Message, Phase, Vote, is_replica};
use super::state::view_of;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId};

/// The position of a new block.
struct ExtensionPoint {
    /// The new block's undecided ancestors, oldest first.
    ancestors: Vec<Arc<Block>>,
    parent: BlockId,
    height: u64,
}

// Leader rules.
impl Step<'_> {
    /// Handles `NewView`: records the sender's view and its newest prepare certificate.
    pub(super) fn on_new_view(
        &mut self,
        from: u16,
        view: u64,
        high: Option<Arc<Certificate>>,
        branch: &Branch,
    ) {
        // Accept only the sender's newest message, for a current or future view that this replica
        // leads.
        let previous_view = self.state.new_views.get(&from).map_or(0, |(previous, _)| *previous);
        let is_stale = view < self.state.view || view < previous_view;
        if is_stale || self.hotstuff.leader(view) != self.state.me {
            return self.out.ignore(Reason::Invalid);
        }
        if high.as_ref().is_some_and(|high| !self.is_prepare_certificate(high)) {
            return self.out.ignore(Reason::Invalid);
        }

        self.store_prepared_blocks(branch, high.as_ref());
        self.state.new_views.insert(from, (view, high));
        self.out.count(Counted::NewViews, self.state.new_view_count(view), self.quorum());
    }

    /// Stores the block that `high` certifies, after its ancestors in `branch`.
    fn store_prepared_blocks(&mut self, branch: &[Arc<Block>], high: Option<&Arc<Certificate>>) {
        for block in branch {
            self.store_block(block);
        }
        if let Some(high) = high {
            self.store_block(&high.block);
        }
    }

    /// Returns whether `high` is a valid quorum certificate for the prepare phase.
    fn is_prepare_certificate(&self, high: &Certificate) -> bool {
        high.phase == Phase::Prepare && high.is_proven(self.hotstuff.nodes, self.quorum())
    }

    /// Prepare phase, leader: waits for `n - f` `NewView` messages, then proposes a block that
    /// extends the highest prepared block among them.
    pub(super) fn propose(&mut self) {
        let view = self.state.view;
        // A restart loses `proposal`, but the stored vote shows that the leader has been in this
        // view.
        let has_proposed = self.state.proposal.is_some() || self.state.voting_state.view >= view;
        if !self.is_leader() || has_proposed || !self.state.has_work() {
            return;
        }
        if self.state.new_view_count(view) < usize::from(self.quorum()) {
            return;
        }
        let high = self.highest_prepare_certificate();
        let Some(block) = self.build_block(high.as_ref()) else { return };

        self.state.proposal = Some(Arc::clone(&block));
        self.store_block(&block);
        let branch = self.undecided_ancestors(high.as_ref());
        self.announce(Message::Prepare {
            view,
            block: Arc::clone(&block),
            high: high.clone(),
            branch: Arc::clone(&branch),
            entry: self.state.entry.clone(),
        });
        // The leader votes on its own proposal like any other replica.
        self.on_prepare(self.state.me, view, &block, high.as_ref(), &branch);
    }

    /// Returns the newest prepare certificate among this view's `NewView` messages and the leader's
    /// own (`highQC`).
    fn highest_prepare_certificate(&self) -> Option<Arc<Certificate>> {
        let new_views = self.state.new_views.values().filter(|(view, _)| *view == self.state.view);
        let reported = new_views.filter_map(|(_, high)| high.as_ref());
        reported.chain(&self.state.voting_state.prepared).max_by_key(|high| high.view).cloned()
    }

    /// Builds a block of pending requests on top of the block that `high` certifies. Returns `None`
    /// if there is nothing to decide, or if the leader lacks the blocks between its last decided
    /// block and that one. It then waits until a peer supplies them or the view times out.
    fn build_block(&self, high: Option<&Arc<Certificate>>) -> Option<Arc<Block>> {
        let ExtensionPoint { ancestors, parent, height } = self.extension_point(high)?;
        let is_proposed = |request: &_| ancestors.iter().any(|ancestor| ancestor.holds(request));
        let requests = self.state.pool.next_unapplied(&self.state.store, is_proposed);
        if requests.is_empty() && ancestors.is_empty() {
            return None;
        }
        Some(Block::new(height, parent, self.state.view, requests))
    }

    /// Broadcasts a message of the leader, and keeps it for retransmission.
    fn announce(&mut self, msg: Message) {
        self.broadcast(&msg);
        self.state.announced = Some(msg);
    }

    /// Finds the position of a child of the block that `high` certifies. Returns `None` if that
    /// block does not extend the decided chain, or a block in between is missing.
    fn extension_point(&self, high: Option<&Arc<Certificate>>) -> Option<ExtensionPoint> {
        let parent = high.map_or(BlockId::GENESIS, |high| high.block.id());
        if parent == self.state.tip() {
            let height = self.state.height() + 1;
            return Some(ExtensionPoint { ancestors: Vec::new(), parent, height });
        }
        let parent_block = &high?.block;
        let ancestors = self.state.path(parent_block)?;
        Some(ExtensionPoint { ancestors, parent, height: parent_block.height() + 1 })
    }

    /// Collects a vote for the leader's proposal. On `n - f` votes, forms a certificate and
    /// broadcasts it.
    pub(super) fn on_vote(&mut self, signed: Signed<Vote>) {
        let vote = *signed.value();
        let Some(block) = self.state.proposal.clone().filter(|block| block.id() == vote.block)
        else {
            return self.out.ignore(Reason::Unknown);
        };
        if vote.view != self.state.view || !is_replica(signed.signer(), self.hotstuff.nodes) {
            return self.out.ignore(Reason::Invalid);
        }

        let quorum = usize::from(self.quorum());
        let votes = self.state.votes.entry(vote.phase).or_default();
        if votes.len() >= quorum {
            return self.out.ignore(Reason::HasQuorum);
        }
        votes.insert(signed.signer().node().unwrap_or_default(), signed);
        self.out.count(Counted::Votes, votes.len(), quorum);
        if votes.len() < quorum {
            return;
        }

        let votes = votes.values().copied().collect();
        let Vote { phase, view, .. } = vote;
        let certificate = Arc::new(Certificate { phase, view, block, votes });
        self.announce(Message::Certified(Arc::clone(&certificate)));
        self.on_certificate(self.state.me, &certificate);
    }
}

// Replica rules.
impl Step<'_> {
    /// Prepare phase: votes for the leader's block if it is safe.
    pub(super) fn on_prepare(
        &mut self,
        from: u16,
        view: u64,
        block: &Arc<Block>,
        high: Option<&Arc<Certificate>>,
        branch: &Branch,
    ) {
        // Vote once per view, and only for a proposal from the current view's leader.
        let has_voted = self.state.voting_state.view >= view;
        if has_voted || view != self.state.view || from != self.hotstuff.leader(view) {
            let reason = if has_voted { Reason::Known } else { Reason::Invalid };
            return self.out.ignore(Reason::late(view, self.state.view, reason));
        }
        // The proposal must be justified by a valid prepare certificate from an earlier view.
        if high.is_some_and(|high| high.view >= view || !self.is_prepare_certificate(high)) {
            return self.out.ignore(Reason::Invalid);
        }

        self.store_prepared_blocks(branch, high);
        // The block cannot be checked without its ancestors, so ask the leader for missing blocks.
        let Some(ExtensionPoint { ancestors, parent, height }) = self.extension_point(high) else {
            self.out.react(Reaction::AsksToCatchUp);
            return self.send(from, Message::Fetch { height: self.state.height() + 1 });
        };

        let leader = Address::Node(from);
        let extends_high = block.parent() == parent && block.height() == height;
        if !extends_high || !self.is_valid(block, &ancestors) {
            if from != self.state.me {
                self.out.note(ProtocolEvent::Contained { by: "validity check", from: leader });
            }
            return;
        }
        if !self.is_safe(&ancestors, high) {
            self.out.note(ProtocolEvent::Contained { by: "lock", from: leader });
            self.out.decide(DecisionKind::KeepsLock(leader));
            return;
        }

        self.store_block(block);
        self.out.react(Reaction::AcceptsProposal);
        self.vote(Phase::Prepare, block);
    }

    /// Returns whether `block` is valid and repeats no request from its undecided `ancestors`. A
    /// block without requests is valid only if it has such ancestors: its only use is to get them
    /// decided.
    fn is_valid(&self, block: &Block, ancestors: &[Arc<Block>]) -> bool {
        if block.requests().is_empty() {
            return !ancestors.is_empty();
        }
        let is_repeated = |request| ancestors.iter().any(|ancestor| ancestor.holds(request));
        block.is_valid(&self.state.store) && !block.requests().iter().any(is_repeated)
    }

    /// Returns whether it is safe to vote for a proposal (`safeNode` in the paper). It must extend
    /// the locked block, or have a certificate newer than the lock, which shows that a quorum has
    /// moved on.
    fn is_safe(&self, ancestors: &[Arc<Block>], high: Option<&Arc<Certificate>>) -> bool {
        let Some(locked) = &self.state.voting_state.locked else { return true };
        // A lock at a height that is already decided no longer restricts the vote.
        let extends_lock = locked.block.height() <= self.state.height()
            || ancestors.iter().any(|block| block.id() == locked.block.id());
        extends_lock || view_of(high) > locked.view
    }

    /// Handles a quorum certificate from the leader: votes in the next phase, or executes the block
    /// if it is a commit certificate.
    pub(super) fn on_certificate(&mut self, from: u16, certificate: &Arc<Certificate>) {
        if !certificate.is_proven(self.hotstuff.nodes, self.quorum()) {
            return self.out.ignore(Reason::Invalid);
        }
        self.out.react(Reaction::AcceptsCertificate);
        if certificate.phase == Phase::Commit {
            self.decide(from, certificate);
            return self.enter_with_proof(Entry::Certified(Arc::clone(certificate)));
        }

        if certificate.view > self.state.view {
            // The certificate proves that an honest replica has reached a later view, so enter that
            // view.
            self.enter_with_proof(Entry::Certified(Arc::clone(certificate)));
        }
        self.store_block(&certificate.block);

        let promise = &mut self.state.voting_state;
        let next_phase = match certificate.phase {
            Phase::Prepare if certificate.view > view_of(promise.prepared.as_ref()) => {
                promise.prepared = Some(Arc::clone(certificate));
                Phase::PreCommit
            }
            Phase::PreCommit if certificate.view > view_of(promise.locked.as_ref()) => {
                promise.locked = Some(Arc::clone(certificate));
                self.out.decide(DecisionKind::Locks);
                Phase::Commit
            }
            // The replica already has a certificate of this phase that is at least as new.
            _ => return,
        };
        // It is too late to vote in an earlier view, but its certificate must still be stored.
        if certificate.view == self.state.view {
            self.vote(next_phase, &certificate.block);
        } else {
            self.save();
        }
    }

    /// Sends a vote to the leader, at most once per phase and view.
    fn vote(&mut self, phase: Phase, block: &Arc<Block>) {
        let view = self.state.view;
        let promise = &mut self.state.voting_state;
        let has_voted = promise.last_vote_in(view).is_some_and(|last| last >= phase);
        if has_voted || promise.view > view {
            return;
        }
        promise.view = view;
        promise.voted = Some(phase);
        self.save();

        let signed = self.out.sign(Vote { phase, view, block: block.id() });
        self.state.last_vote = Some(signed);
        if self.is_leader() {
            self.on_vote(signed);
        } else {
            self.send(self.hotstuff.leader(view), Message::Vote(signed));
        }
    }
}
