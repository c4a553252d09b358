//! The consensus rules from algorithm 1 of the Tendermint paper, labeled with their line numbers
//! there.
//!
//! Each `try_` method is one of the paper's `upon` rules. It acts if its condition holds, and
//! returns whether it did. In a round without faults, the rules fire in this order:
//!
//! 1. `try_propose`: the round's proposer broadcasts a block.
//! 2. `try_prevote`: each validator prevotes the block, or *nil* (no block) if it rejects it.
//! 3. `try_lock`: on a *polka*, a quorum of prevotes for the block, it locks and precommits.
//! 4. `try_decide`: on a quorum of precommits, it decides the block.
//!
//! `state.voting_state` is the voting state that survives a crash, including the lock.

use std::sync::Arc;

use faultlab_sim::{Address, Awaited, DecisionKind, Peers, ProtocolEvent};

use super::Timer;
use super::event_handlers::Step;
use super::message::{Commit, Message, Proposal, VoteKind};
use super::received_votes::Choice;
use super::state::{DecidedBlock, Delta, Phase, VotingState, highest_reached};
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, faults_tolerated};
use crate::protocols::common::kv_store::Applied;

/// A vote for no block, which needs no justification.
const NIL: Choice = (None, None);

impl Step<'_> {
    /// Applies the consensus rules repeatedly until none can make progress.
    pub(super) fn advance(&mut self) {
        while self.try_one_rule() {}
        self.arm_vote_timeouts();
    }

    /// Applies the first rule whose condition holds. Returns whether there was one.
    fn try_one_rule(&mut self) -> bool {
        let rules = [
            Self::try_decide,
            Self::try_skip_rounds,
            Self::try_propose,
            Self::try_prevote,
            Self::try_lock,
            Self::try_precommit_nil,
        ];
        for rule in rules {
            if rule(self) {
                return true;
            }
        }
        false
    }

    /// Starts a round of the current height (algorithm 1, line 11).
    pub(super) fn start_round(&mut self, round: u64) {
        self.state.round = round;
        self.state.phase = Phase::Propose;
        self.state.saw_polka = false;
        self.state.waits_prevotes = false;
        self.state.waits_precommits = false;

        self.out.disarm(Timer::Prevote);
        self.out.disarm(Timer::Precommit);
        // Start the timeout for the proposal (line 21 of the paper's algorithm). Unlike in the
        // paper, the proposer starts it too, because it may have nothing to propose.
        self.out.arm(Timer::Propose, self.config.round_timeout(round));
        self.report_role();
    }

    /// If this validator is the round's proposer, proposes the last block that it saw a quorum
    /// prevote (`validValue`), or else a new block (algorithm 1, lines 14 to 19).
    fn try_propose(&mut self) -> bool {
        let height = self.state.height();
        let round = self.state.round;
        let has_proposed =
            self.state.voting_state.round == round && self.state.voting_state.proposed;
        if !self.is_in_phase(Phase::Propose) || self.proposer() != self.state.me || has_proposed {
            return false;
        }
        let block = match &self.state.voting_state.valid {
            Some((_, valid_block)) => Arc::clone(valid_block),
            None if self.state.pool.is_empty() => return false,
            None => {
                // A new block has no undecided ancestors, so no request is already proposed.
                let requests = self.state.pool.next_unapplied(&self.state.store, |_| false);
                Block::new(height, self.state.tip(), round, requests)
            }
        };

        let promise = &mut self.state.voting_state;
        promise.height = height;
        promise.round = round;
        promise.phase = Phase::Propose;
        promise.proposed = true;
        promise.prevote = None;
        promise.precommit = None;
        self.persist_voting_state();

        let valid_round = self.state.valid_round();
        let signed = self.out.sign(Proposal { height, round, block, valid_round });
        self.broadcast(&Message::Propose(signed.clone()));
        self.state.round_mut(round).proposals.push(signed);
        true
    }

    /// Returns whether the current round has started and is in the given step.
    fn is_in_phase(&self, phase: Phase) -> bool {
        self.state.has_round_started && self.state.phase == phase
    }

    /// Prevotes the proposal, or nil if it is invalid or conflicts with this validator's lock
    /// (algorithm 1, lines 22 and 28).
    fn try_prevote(&mut self) -> bool {
        if !self.is_in_phase(Phase::Propose) {
            return false;
        }
        self.update_polkas();
        let received = self.state.rounds.get(self.state.round);
        let Some(signed) = received.and_then(|received| received.proposals.first()) else {
            return false;
        };
        let proposer = signed.signer();
        let proposal = signed.value();
        if !self.has_seen_cited_polka(proposal) {
            return false;
        }

        let is_valid = self.is_valid(&proposal.block);
        let violates_lock = self.violates_lock(proposal);
        let choice = if is_valid && !violates_lock { self.prevote_for(proposal) } else { NIL };
        if !is_valid {
            self.report_rejection("validity check", proposer);
        }
        if violates_lock {
            self.report_rejection("lock", proposer);
            self.out.decide(DecisionKind::KeepsLock(proposer)); // Only informs the UI.
        }
        self.cast_vote(VoteKind::Prevote, choice);
        true
    }

    /// Works out which of the stored rounds have a polka, given the prevotes received so far.
    fn update_polkas(&mut self) {
        self.state.rounds.settle(self.quorum());
    }

    /// Returns whether this validator has seen the polka that the proposal cites, if any. A block
    /// that is proposed again cites the earlier round in which a quorum prevoted it, and the
    /// validator waits until it has those prevotes too (algorithm 1, line 28).
    fn has_seen_cited_polka(&self, proposal: &Proposal) -> bool {
        let Some(cited_round) = proposal.valid_round else { return true };
        cited_round < self.state.round
            && self.state.rounds.polka(cited_round) == Some(proposal.block.id())
    }

    /// Returns whether this validator's lock forbids a prevote for the proposal.
    fn violates_lock(&self, proposal: &Proposal) -> bool {
        let Some((locked_round, locked_block)) = self.state.locked() else { return false };
        if locked_block == proposal.block.id() {
            return false;
        }
        // A lock on another block rules out a new block (line 23), and a block whose cited quorum
        // is older than the lock (line 29).
        proposal.valid_round.is_none_or(|cited_round| cited_round < locked_round)
    }

    /// Returns the content of a prevote for the proposal.
    ///
    /// A prevote cites an earlier round as its justification. If this validator is locked on the
    /// proposed block, it cites the lock's round or a later one. Without that, a peer could mistake
    /// the prevote for a violation of a lock that this validator once held on another block.
    fn prevote_for(&self, proposal: &Proposal) -> Choice {
        let block = proposal.block.id();
        let mut cited_round = proposal.valid_round;
        if let Some((locked_round, locked_block)) = self.state.locked()
            && locked_block == block
        {
            cited_round = cited_round.max(Some(locked_round));
        }
        (Some(block), cited_round)
    }

    /// Records in the trace that a safeguard rejected another validator's proposal.
    fn report_rejection(&mut self, safeguard: &'static str, proposer: Address) {
        if proposer != self.state.address() {
            self.out.note(ProtocolEvent::Contained { by: safeguard, from: proposer });
        }
    }

    /// Once a quorum has prevoted the proposal, records it as the block to propose in later rounds
    /// (`validValue`). If this validator has not yet precommitted, it also locks and precommits the
    /// proposal (algorithm 1, line 36).
    fn try_lock(&mut self) -> bool {
        let has_prevoted = self.state.has_round_started && self.state.phase != Phase::Propose;
        if !has_prevoted {
            return false;
        }
        if self.state.saw_polka {
            return false; // The rule applies only once per round.
        }
        self.update_polkas();
        let round = self.state.round;
        let Some(received) = self.state.rounds.get(round) else { return false };
        let Some(id) = received.polka else { return false };
        let Some(block) = received.block(id).cloned() else { return false };
        if !self.is_valid(&block) {
            return false;
        }

        self.state.saw_polka = true;
        self.state.voting_state.valid = Some((round, Arc::clone(&block)));
        if self.state.phase == Phase::Prevote {
            self.state.voting_state.locked = Some((round, block));
            self.out.decide(DecisionKind::Locks);
            self.keep_prevotes(id);
            let cited_round = None; // Only prevotes cite a round.
            self.cast_vote(VoteKind::Precommit, (Some(id), cited_round));
        } else {
            // The polka came too late: this validator has already precommitted in this round.
            self.keep_prevotes(id);
            self.persist_voting_state();
        }
        true
    }

    /// Copies the prevotes for `valid_block` and for the locked block into the voting state, so
    /// that the validator can still prove their polkas to its peers after a restart.
    fn keep_prevotes(&mut self, valid_block: BlockId) {
        let locked_block = self.state.locked().map_or(valid_block, |(_, block)| block);
        let prevotes = self.state.rounds.prevotes_for(&[valid_block, locked_block]);
        self.state.voting_state.set_justifying_votes(prevotes);
    }

    /// Precommits nil once a quorum has prevoted nil (algorithm 1, line 44).
    fn try_precommit_nil(&mut self) -> bool {
        if !self.is_in_phase(Phase::Prevote) {
            return false;
        }
        let received = self.state.rounds.get(self.state.round);
        if !received.is_some_and(|received| received.is_nil(self.quorum())) {
            return false;
        }
        self.cast_vote(VoteKind::Precommit, NIL);
        true
    }

    /// Starts the prevote or precommit timer once a quorum has cast that kind of vote, whether or
    /// not the votes agree. The timer limits the wait for the remaining validators' votes
    /// (algorithm 1, lines 34 and 47).
    fn arm_vote_timeouts(&mut self) {
        if !self.state.has_round_started {
            return;
        }
        let Some(received) = self.state.rounds.get(self.state.round) else { return };
        let has_prevote_quorum = received.has_quorum(VoteKind::Prevote, self.quorum());
        let has_precommit_quorum = received.has_quorum(VoteKind::Precommit, self.quorum());
        if has_prevote_quorum && self.state.phase == Phase::Prevote && !self.state.waits_prevotes {
            self.state.waits_prevotes = true;
            self.out.arm(Timer::Prevote, self.config.round_timeout(self.state.round));
        }
        if has_precommit_quorum && !self.state.waits_precommits {
            self.state.waits_precommits = true;
            self.out.arm(Timer::Precommit, self.config.round_timeout(self.state.round));
        }
    }

    /// Decides a block that a quorum precommitted in any single round (algorithm 1, line 49).
    fn try_decide(&mut self) -> bool {
        let Some(commit) = self.find_commit() else { return false };
        if !self.is_valid(&commit.block) {
            return false;
        }
        self.adopt_commit(Arc::new(commit));
        true
    }

    /// Finds the first round in which a quorum precommitted a block that this validator has.
    fn find_commit(&self) -> Option<Commit> {
        let quorum = self.quorum();
        for (round, received) in self.state.rounds.iter() {
            if let Some((id, votes)) = received.committed(quorum)
                && let Some(block) = self.state.rounds.block(id)
            {
                return Some(Commit { block: Arc::clone(block), round, votes });
            }
        }
        None
    }

    /// Adopts a verified commit for the current height, responds to the clients and moves to the
    /// next height (algorithm 1, lines 50 to 54).
    pub(super) fn adopt_commit(&mut self, commit: Arc<Commit>) {
        // Look for evidence of misbehavior before this height's votes are cleared.
        for vote in &*commit.votes {
            self.check_commit_vote(vote);
        }
        self.relay_conflicting_vote(&commit);

        let votes = self.state.rounds.all_votes();
        self.out.save(Delta::Decided(Arc::clone(&commit)));
        self.execute(&commit.block);
        self.state.pool.settle(&commit.block, &self.state.store);
        self.state.chain.push_back(DecidedBlock { commit, votes });
        self.next_height();
    }

    /// Applies a decided block's requests to the store and responds to their clients. Every
    /// validator does so, and a client waits for `f + 1` matching responses.
    fn execute(&mut self, block: &Block) {
        block.execute(&mut self.state.store, |call, applied| {
            self.state.slots += 1;
            let entry = block.slot(call);
            let decided = ProtocolEvent::Decided { slot: self.state.slots, entry };
            self.state.own_vote.report(decided, self.out);
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = applied {
                self.out.answer(call, outcome);
            }
        });
    }

    /// Moves to the next height. Round 0 starts only once there is a request to propose, or a
    /// proposal or vote for the new height has arrived.
    fn next_height(&mut self) {
        let height = self.state.height();
        // Reset the voting state, unless it is already for this height or a later one. That happens
        // while the validator fetches blocks that it lost to disk corruption.
        if self.state.voting_state.height < height {
            self.state.voting_state = VotingState { height, ..VotingState::default() };
        }
        self.state.rounds.clear();
        self.state.ahead.clear();
        self.wait_before_round(0);
        self.state.set_resend_timer_armed(false);
        for timer in [Timer::Propose, Timer::Prevote, Timer::Precommit, Timer::Resend] {
            self.out.disarm(timer);
        }

        self.resume_stored_round();
        self.process_buffered();
        if !self.state.has_round_started {
            self.report_role();
        }
        if !self.state.pool.is_empty() {
            self.ensure_round_started();
        }
        if self.is_behind() {
            self.arm_resend_timer();
        }
    }

    /// Skips to a later round that `f + 1` validators have reached, since at least one of them is
    /// honest (algorithm 1, line 55).
    fn try_skip_rounds(&mut self) -> bool {
        let rounds_of_validators = &self.state.ahead;
        let Some(round) = highest_reached(rounds_of_validators, self.weak_quorum()) else {
            return false;
        };
        if !self.state.has_round_started || round <= self.state.round {
            return false;
        }
        self.start_round(round);
        true
    }

    /// Handles an expired timer. The propose and prevote timers cause a nil vote, and the precommit
    /// timer starts the next round (algorithm 1, lines 57 to 67). The resend timer retransmits
    /// messages.
    pub(super) fn on_timeout(&mut self, timer: Timer) {
        let proposer = Peers::of([self.proposer()]);
        match timer {
            Timer::Propose if self.state.phase == Phase::Propose => {
                self.out.decide(DecisionKind::TimesOut(Awaited::Proposal, proposer));
                self.cast_vote(VoteKind::Prevote, NIL);
            }
            Timer::Prevote if self.state.phase == Phase::Prevote => {
                self.cast_vote(VoteKind::Precommit, NIL);
            }
            Timer::Precommit => {
                self.out.decide(DecisionKind::TimesOut(Awaited::Precommits, proposer));
                self.next_round();
            }
            Timer::Resend => self.resend(),
            _ => {}
        }
    }

    /// Moves to the next round. If there is nothing to decide, the round starts only once a
    /// request, a proposal or a vote arrives, as round 0 does.
    fn next_round(&mut self) {
        let next = self.state.round.saturating_add(1);
        let has_work = !self.state.pool.is_empty()
            || self.state.voting_state.valid.is_some()
            || self.state.rounds.get(next).is_some();
        // Keep going until `f + 2` rounds (0 to `f + 1`) have failed. Until then, the rounds may
        // have failed only because their proposers have crashed.
        let has_tried_enough = self.state.round > u64::from(faults_tolerated(self.config.nodes));
        if has_work || !has_tried_enough {
            return self.start_round(next);
        }

        self.wait_before_round(next);
        self.out.disarm(Timer::Propose);
        self.out.disarm(Timer::Prevote);
        self.report_role();
    }

    /// Moves to `round` without starting it. `ensure_round_started` does that later.
    fn wait_before_round(&mut self, round: u64) {
        self.state.has_round_started = false;
        self.state.round = round;
        self.state.phase = Phase::Propose;
    }

    /// Returns whether the block extends this validator's chain and its requests are valid
    /// (`valid(v)` in the paper).
    pub(super) fn is_valid(&self, block: &Block) -> bool {
        block.parent() == self.state.tip() && block.is_valid(&self.state.store)
    }

    /// Reports a validator, at most once, for signing messages that no honest validator would sign.
    pub(super) fn accuse(&mut self, culprit: u16, height: u64, proof: &'static str) {
        if self.state.accused.insert(culprit) {
            let culprit = Address::Node(culprit);
            self.out.note(ProtocolEvent::Accuses { culprit, slot: height, proof });
        }
    }
}
