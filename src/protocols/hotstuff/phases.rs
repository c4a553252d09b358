//! The leader and replica rules for each phase of a view (algorithm 2).

use std::sync::Arc;

use super::message::{Branch, Certificate, Entry, Message, Phase, Vote, is_replica};
use super::state::view_of;
use super::step::Step;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId};
use crate::sim::{Address, ProtocolEvent, Signed};

// Leader rules.
impl Step<'_> {
    /// Handles `NewView`: records the sender's view and its newest prepare certificate.
    pub(super) fn new_view(
        &mut self,
        from: u16,
        view: u64,
        high: Option<Arc<Certificate>>,
        branch: &Branch,
    ) {
        let known = self.s.new_views.get(&from).map_or(0, |(known, _)| *known);
        if view < self.s.view || view < known || self.h.leader(view) != self.s.me {
            return;
        }
        if high.as_ref().is_some_and(|high| !self.is_prepared(high)) {
            return;
        }
        branch.iter().for_each(|block| self.store_block(block));
        if let Some(high) = &high {
            self.store_block(&high.block);
        }
        self.s.new_views.insert(from, (view, high));
    }

    /// Returns whether `high` is a valid quorum certificate for the prepare phase.
    fn is_prepared(&self, high: &Certificate) -> bool {
        high.phase == Phase::Prepare && high.is_proven(self.h.nodes, self.quorum())
    }

    /// Prepare phase, leader: waits for `n - f` `NewView` messages, then proposes a block that
    /// extends the highest prepared block among them.
    pub(super) fn propose(&mut self) {
        let view = self.s.view;
        let waits = self.h.leader(view) == self.s.me && self.s.proposal.is_none();
        if !waits || self.s.promise.view >= view || !self.s.has_work() {
            return;
        }
        let here = self.s.new_views.values().filter(|(of, _)| *of == view);
        let highs: Vec<&Arc<Certificate>> = here.clone().filter_map(|(_, h)| h.as_ref()).collect();
        // Wait for `NewView` messages from a quorum. The `+ 1` counts the leader, which does not
        // send one to itself.
        if here.count() + 1 < usize::from(self.quorum()) {
            return;
        }
        let mine = self.s.promise.prepared.as_ref();
        let high = highs.into_iter().chain(mine).max_by_key(|high| high.view).cloned();
        let Some((path, parent, height)) = self.extension_point(high.as_ref()) else {
            // The leader cannot propose yet, because it cannot link the highest prepared block to
            // its decided chain. It waits until a peer supplies the missing blocks or the view
            // times out.
            return;
        };
        let taken = |request: &_| path.iter().any(|block: &Arc<Block>| block.holds(request));
        let requests = self.s.pool.next(taken);
        if requests.is_empty() && path.is_empty() {
            return;
        }
        let block = Block::new(height, parent, view, requests);
        self.s.proposal = Some(Arc::clone(&block));
        self.store_block(&block);
        let (branch, entry) = (self.branch(high.as_ref()), self.s.entry.clone());
        let proposal = Message::Prepare {
            view,
            block: Arc::clone(&block),
            high: high.clone(),
            branch: Arc::clone(&branch),
            entry,
        };
        self.broadcast(&proposal);
        self.s.announced = Some(proposal);
        self.prepare(self.s.me, view, &block, high.as_ref(), &branch);
    }

    /// Works out where to attach a new block: on top of the block that `high` certifies. Returns
    /// the new block's undecided ancestors, its parent's hash and its height.
    fn extension_point(
        &self,
        high: Option<&Arc<Certificate>>,
    ) -> Option<(Vec<Arc<Block>>, BlockId, u64)> {
        let parent = high.map(|high| &high.block);
        let id = parent.map_or(BlockId::GENESIS, |block| block.id());
        if id == self.s.tip() {
            return Some((Vec::new(), id, self.s.height() + 1));
        }
        let path = self.s.path(parent?)?;
        Some((path, id, parent?.height() + 1))
    }

    /// Collects a vote for the leader's proposal. On `n - f` votes, forms a certificate and
    /// broadcasts it.
    pub(super) fn on_vote(&mut self, signed: Signed<Vote>) {
        let vote = *signed.value();
        let Some(block) = self.s.proposal.clone().filter(|block| block.id() == vote.block) else {
            return;
        };
        if vote.view != self.s.view || !is_replica(signed.by(), self.h.nodes) {
            return;
        }
        let quorum = usize::from(self.quorum());
        let votes = self.s.votes.entry(vote.phase).or_default();
        if votes.len() >= quorum {
            return;
        }
        votes.insert(signed.by().node().unwrap_or_default(), signed);
        if votes.len() < quorum {
            return;
        }
        let votes = votes.values().copied().collect();
        let Vote { phase, view, .. } = vote;
        let certificate = Arc::new(Certificate { phase, view, block, votes });
        let announced = Message::Certified(Arc::clone(&certificate));
        self.broadcast(&announced);
        self.s.announced = Some(announced);
        self.on_certificate(self.s.me, &certificate);
    }
}

// Replica rules.
impl Step<'_> {
    /// Prepare phase: votes for the leader's block if it is safe.
    pub(super) fn prepare(
        &mut self,
        from: u16,
        view: u64,
        block: &Arc<Block>,
        high: Option<&Arc<Certificate>>,
        branch: &Branch,
    ) {
        let voted = self.s.promise.view >= view;
        if view != self.s.view || from != self.h.leader(view) || voted {
            return;
        }
        if high.is_some_and(|high| high.view >= view || !self.is_prepared(high)) {
            return;
        }
        branch.iter().for_each(|block| self.store_block(block));
        if let Some(high) = high {
            self.store_block(&high.block);
        }
        let Some((path, parent, height)) = self.extension_point(high) else {
            let height = self.s.height() + 1;
            return self.send(from, Message::Fetch { height });
        };
        let by = Address::Node(from);
        if block.parent() != parent || block.height() != height || !self.is_valid(block, &path) {
            if from != self.s.me {
                self.out.note(ProtocolEvent::Contained { by: "validity check", from: by });
            }
            return;
        }
        if !self.is_safe(&path, high) {
            self.out.note(ProtocolEvent::Contained { by: "lock", from: by });
            return;
        }
        self.store_block(block);
        self.vote(Phase::Prepare, block);
    }

    /// Returns whether `block` is valid and repeats no request from `path`, its undecided
    /// ancestors. An empty block is valid only if it has undecided ancestors, because deciding it
    /// decides them too.
    fn is_valid(&self, block: &Block, path: &[Arc<Block>]) -> bool {
        if block.requests().is_empty() {
            return !path.is_empty();
        }
        let again = |request| path.iter().any(|below| below.holds(request));
        block.is_valid(&self.s.store) && !block.requests().iter().any(again)
    }

    /// Returns whether it is safe to vote for a proposal (`safeNode` in the paper). It must extend
    /// the locked block, or have a certificate newer than the lock, which shows that a quorum has
    /// moved on.
    fn is_safe(&self, path: &[Arc<Block>], high: Option<&Arc<Certificate>>) -> bool {
        let Some(locked) = &self.s.promise.locked else { return true };
        let extends = locked.block.height() <= self.s.height()
            || path.iter().any(|block| block.id() == locked.block.id());
        extends || view_of(high) > locked.view
    }

    /// Handles a quorum certificate from the leader: votes in the next phase, or executes the block
    /// if it is a commit certificate.
    pub(super) fn on_certificate(&mut self, from: u16, certificate: &Arc<Certificate>) {
        if !certificate.is_proven(self.h.nodes, self.quorum()) {
            return;
        }
        if certificate.phase == Phase::Commit {
            self.decide(from, certificate);
            return self.enter_with_proof(Entry::Certified(Arc::clone(certificate)));
        }
        if certificate.view > self.s.view {
            // The certificate proves that an honest replica has reached a later view, so enter that
            // view.
            self.enter_with_proof(Entry::Certified(Arc::clone(certificate)));
        }
        self.store_block(&certificate.block);
        match certificate.phase {
            Phase::Prepare if certificate.view > view_of(self.s.promise.prepared.as_ref()) => {
                self.s.promise.prepared = Some(Arc::clone(certificate));
            }
            Phase::PreCommit if certificate.view > view_of(self.s.promise.locked.as_ref()) => {
                self.s.promise.locked = Some(Arc::clone(certificate));
            }
            _ => return,
        }
        let next = match certificate.phase {
            Phase::Prepare => Phase::PreCommit,
            _ => Phase::Commit,
        };
        if certificate.view == self.s.view {
            self.vote(next, &certificate.block);
        } else {
            self.save();
        }
    }

    /// Sends a vote to the leader, at most once per phase and view.
    fn vote(&mut self, phase: Phase, block: &Arc<Block>) {
        let view = self.s.view;
        let promise = &mut self.s.promise;
        let before = promise.voted.filter(|_| promise.view == view);
        if promise.view > view || before.is_some_and(|before| before >= phase) {
            return;
        }
        (promise.view, promise.voted) = (view, Some(phase));
        self.save();
        let signed = self.out.sign(Vote { phase, view, block: block.id() });
        self.s.cast = Some(signed);
        let leader = self.h.leader(view);
        if leader == self.s.me {
            self.on_vote(signed);
        } else {
            self.send(leader, Message::Vote(signed));
        }
    }
}

/// Clears the state that belongs to earlier views.
pub(super) fn clear_view_state(step: &mut Step<'_>) {
    (step.s.proposal, step.s.announced) = (None, None);
    step.s.votes.clear();
    step.s.late.clear();
    let view = step.s.view;
    step.s.new_views.retain(|_, (of, _)| *of >= view);
    step.s.wishes.retain(|_, wish| wish.value().view >= view);
}
