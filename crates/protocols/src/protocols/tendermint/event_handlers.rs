//! Event handling for one validator, and the casting of its votes.
//!
//! Any validator may relay a proposal or vote, so its sender (`from`) can differ from its `signer`.
//! Calls of `out.react`, `out.ignore` and `out.count` only tell the UI what the validator did.
//!
//! Blocks are decided one *height* at a time, each in one or more *rounds*. The handlers here
//! validate and store what arrives, and `advance` in `consensus_rules.rs` then acts on it.
//! `state.voting_state` is the voting state that survives a crash. `ProtocolEvent::Contained`
//! records in the trace that a safeguard caught a fault.

use faultlab_sim::{
    Address, CallId, Counted, Event, Outbox, ProtocolEvent, Reaction, Reason, Role, Signed, Until,
};

use super::message::{self, Message, Proposal, Vote, VoteKind};
use super::received_votes::{Choice, PROPOSALS_MAX};
use super::state::{Phase, State, highest_reached};
use super::{Tendermint, Timer};
use crate::protocols::common::blocks_and_mempool::{faults_tolerated, is_genuine, quorum};
use crate::protocols::common::kv_store::Applied;

/// Maximum number of messages for the next height that are buffered per sending validator: one
/// round's worth, plus a margin.
const BUFFERED_MAX: usize = 6;

/// A validator's configuration, state and outbox, borrowed while it handles one event.
pub(super) struct Step<'a> {
    pub config: &'a Tendermint,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Tendermint>,
}

impl Step<'_> {
    /// Dispatches one event to its handler, then applies the consensus rules whose conditions now
    /// hold.
    pub(crate) fn handle(mut self, event: Event<Tendermint>) {
        match event {
            Event::Deliver { from, msg } => {
                let Some(node) = from.node().filter(|node| *node <= self.config.nodes) else {
                    return;
                };
                self.deliver(node, msg);
            }
            Event::Timeout(timer) => self.on_timeout(timer),
            Event::Request { call, .. } => self.on_request(call),
            Event::Saved(write_id) => return self.state.own_vote.on_saved(write_id, self.out),
        }
        self.advance();
    }

    /// Returns the quorum size: more than two thirds of the validators.
    pub(crate) fn quorum(&self) -> u16 {
        quorum(self.config.nodes)
    }

    /// Returns `f + 1`, the smallest number of validators that must include an honest one.
    pub(crate) fn weak_quorum(&self) -> u16 {
        faults_tolerated(self.config.nodes) + 1
    }

    /// Returns the proposer of the current round.
    pub(crate) fn proposer(&self) -> u16 {
        self.config.proposer(self.state.height(), self.state.round)
    }

    /// Adds a request to the mempool, or resends the response if it was already applied.
    fn on_request(&mut self, call: CallId) {
        match self.state.store.known(call) {
            Some(Applied::Fresh(outcome) | Applied::Duplicate(outcome)) => {
                self.out.ignore_duplicate(call);
                return self.out.answer(call, outcome);
            }
            Some(Applied::Forgotten) => return self.out.ignore(Reason::Known),
            None => {}
        }
        if let Some(request) = self.out.signed_request().filter(is_genuine) {
            self.state.pool.insert(request);
            self.out.react(Reaction::Keeps(Until::Ordered));
            self.ensure_round_started();
        }
    }

    /// Dispatches a received message to its handler. Proposals and votes are only stored here;
    /// `advance` then applies the consensus rules to them.
    fn deliver(&mut self, from: u16, msg: Message) {
        match msg {
            Message::Propose(signed) => self.on_proposal(from, signed),
            Message::Vote(signed) => self.on_vote(from, signed),
            Message::Status { height, round } => self.on_status(from, height, round),
            Message::Known { proposals, votes } => {
                self.out.react(Reaction::ChecksEvidence);
                for proposal in &*proposals {
                    self.on_proposal(from, proposal.clone());
                }
                for vote in &*votes {
                    self.on_vote(from, *vote);
                }
            }
            Message::Decisions(commits) => {
                self.out.react(Reaction::CatchesUp);
                self.on_catch_up(from, &commits);
            }
            Message::Testimony { commit, votes } => {
                self.out.react(Reaction::ChecksEvidence);
                self.on_testimony(from, &commit, &votes);
            }
            Message::Garbled => {
                let from = Address::Node(from);
                self.out.note(ProtocolEvent::Contained { by: "signature", from });
            }
        }
    }

    /// Handles a proposal. It must be signed by the round's proposer, but any validator may relay
    /// it.
    fn on_proposal(&mut self, from: u16, signed: Signed<Proposal>) {
        let Proposal { height, round, .. } = *signed.value();
        let block = &signed.value().block;
        let proposer = self.config.proposer(height, round);
        let is_from_proposer = message::signer(&signed, self.config.nodes) == Some(proposer);
        if !is_from_proposer || block.height() != height {
            return self.out.ignore(Reason::Invalid);
        }
        if height != self.state.height() {
            return self.on_other_height(from, proposer, height, Message::Propose(signed));
        }
        // A parent other than the last decided block suggests a fork (see `evidence.rs`).
        if block.parent() != self.state.tip() {
            self.out.ignore(Reason::Unknown);
            return self.on_unknown_parent(from);
        }

        self.ensure_round_started();
        self.record_round(proposer, round);
        if !self.should_store(proposer, round) {
            return self.out.ignore(Reason::OutOfRange);
        }

        let proposals = &mut self.state.round_mut(round).proposals;
        if proposals.contains(&signed) {
            return self.out.ignore(Reason::Known);
        }
        self.out.react(Reaction::AcceptsProposal);
        // A second, different proposal for one round proves that the proposer equivocated.
        let is_second_proposal = proposals.len() == 1;
        if proposals.len() < PROPOSALS_MAX {
            proposals.push(signed);
        }
        if is_second_proposal {
            self.accuse(proposer, height, "two proposals of one round");
        }
    }

    /// Handles a vote, which any validator may relay.
    fn on_vote(&mut self, from: u16, signed: Signed<Vote>) {
        let Vote { kind, height, round, block, .. } = *signed.value();
        let Some(signer) = message::signer(&signed, self.config.nodes) else {
            return self.out.ignore(Reason::Invalid);
        };
        if height != self.state.height() {
            return self.on_other_height(from, signer, height, Message::Vote(signed));
        }

        self.ensure_round_started();
        self.check_vote(signer, &signed);
        self.record_round(signer, round);
        if !self.should_store(signer, round) {
            return self.out.ignore(Reason::OutOfRange);
        }

        // A signer's further votes are stored only if they are for nil or for a proposed block.
        let is_block_known = block.is_none_or(|id| self.state.rounds.block(id).is_some());
        let received = self.state.round_mut(round);
        received.add(signer, signed, is_block_known);

        // Tell the UI how many votes now agree with this one.
        let votes = received.ballots(kind).values().flatten();
        let matching = votes.filter(|vote| vote.value().block == block).count();
        let counted = match kind {
            VoteKind::Prevote => Counted::Prevotes,
            VoteKind::Precommit => Counted::Precommits,
        };
        self.out.count(counted, matching, self.quorum());
    }

    /// Records that `signer` has reached `round`. If its previous round was two or more ahead of
    /// this validator's, discards its votes in that round (see `should_store`).
    fn record_round(&mut self, signer: u16, round: u64) {
        let previous = self.highest_round_of(signer);
        if round <= previous {
            return;
        }
        self.state.ahead.insert(signer, round);
        if self.is_far_ahead(previous) {
            self.state.rounds.forget(previous, signer);
        }
    }

    /// Returns whether to store a message that `signer` signed for `round`.
    ///
    /// A validator may be two or more rounds ahead of this one. Of its messages for such rounds,
    /// only those for the highest round are kept. That is enough to decide when to skip ahead, and
    /// it keeps a Byzantine validator from exhausting memory.
    fn should_store(&self, signer: u16, round: u64) -> bool {
        !self.is_far_ahead(round) || round >= self.highest_round_of(signer)
    }

    fn is_far_ahead(&self, round: u64) -> bool {
        round > self.state.round.saturating_add(1)
    }

    fn highest_round_of(&self, node: u16) -> u64 {
        self.state.ahead.get(&node).copied().unwrap_or(0)
    }

    /// Handles a proposal or vote for a past or future height. Messages for the next height are
    /// buffered until it starts.
    fn on_other_height(&mut self, from: u16, signer: u16, height: u64, msg: Message) {
        if height < self.state.height() {
            self.out.react(Reaction::IsPastHeight);
            return self.on_past_height(from, signer, height, &msg);
        }

        self.out.react(Reaction::Keeps(Until::CaughtUp));
        self.state.record_height(signer, height);
        if height == self.state.height() + 1 {
            let buffered = self.state.early.iter().filter(|(node, _)| *node == signer).count();
            if buffered < BUFFERED_MAX {
                self.state.early.push((signer, msg));
            }
        }
        self.arm_resend_timer();
    }

    /// Processes the messages that were buffered for the new height.
    pub(crate) fn process_buffered(&mut self) {
        for (signer, msg) in std::mem::take(&mut self.state.early) {
            match msg {
                Message::Propose(signed) => self.on_proposal(signer, signed),
                Message::Vote(signed) => self.on_vote(signer, signed),
                _ => {}
            }
        }
    }

    /// Returns whether an honest validator is known to be at a later height.
    pub(crate) fn is_behind(&self) -> bool {
        let honest_height = highest_reached(&self.state.heights, self.weak_quorum());
        honest_height.is_some_and(|height| height > self.state.height())
            || self.has_voted_at_later_height()
    }

    /// Starts the round that the validator has been waiting to start, if any. That is usually round
    /// 0 of a new height.
    ///
    /// A validator that has lost decided blocks to disk corruption starts no round until it has
    /// them again, because it may already have voted at this height.
    pub(crate) fn ensure_round_started(&mut self) {
        if !self.state.has_round_started && !self.has_voted_at_later_height() {
            self.state.has_round_started = true;
            self.arm_resend_timer();
            self.start_round(self.state.round);
        }
    }

    /// Sends to every other validator.
    pub(crate) fn broadcast(&mut self, msg: &Message) {
        for node in (1..=self.config.nodes).filter(|node| *node != self.state.me) {
            self.out.send(Address::Node(node), msg.clone());
        }
    }

    /// Records in the trace whether this validator is the proposer of the current round.
    pub(crate) fn report_role(&mut self) {
        let is_proposer = self.proposer() == self.state.me;
        let role = if is_proposer { Role::Proposer } else { Role::Validator };
        self.out.note(ProtocolEvent::Role { role, epoch: self.state.height() });
    }

    /// Persists and broadcasts a vote in the current round.
    pub(crate) fn cast_vote(&mut self, kind: VoteKind, choice: Choice) {
        self.record_vote(kind, choice);
        self.persist_voting_state();

        let (block, reason) = choice;
        let vote =
            Vote { kind, height: self.state.height(), round: self.state.round, block, reason };
        let signed = self.out.sign(vote);
        self.broadcast(&Message::Vote(signed));
        self.state.add_trusted_vote(self.state.me, signed);

        // The vote ends the previous step, so its timeout no longer applies.
        self.out.disarm(match kind {
            VoteKind::Prevote => Timer::Propose,
            VoteKind::Precommit => Timer::Prevote,
        });
    }

    /// Records this validator's vote in its voting state, and moves to the step of that vote.
    fn record_vote(&mut self, kind: VoteKind, choice: Choice) {
        let height = self.state.height();
        let promise = &mut self.state.voting_state;
        // The first vote of a round replaces the record of the earlier round.
        if promise.round != self.state.round {
            promise.proposed = false;
            promise.prevote = None;
            promise.precommit = None;
        }
        promise.height = height;
        promise.round = self.state.round;
        match kind {
            VoteKind::Prevote => {
                promise.prevote = Some(choice);
                promise.phase = Phase::Prevote;
            }
            VoteKind::Precommit => {
                promise.precommit = Some(choice);
                promise.phase = Phase::Precommit;
            }
        }
        self.state.phase = promise.phase;
    }
}
