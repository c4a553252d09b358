//! Retransmission of lost messages, and catch-up for lagging validators.
//!
//! The paper assumes gossip: any message that one correct process receives eventually reaches all
//! of them. Here each validator sends its own messages once, which keeps normal-case message counts
//! exact. After a round timeout it broadcasts its status, and peers reply with what it is missing.
//!
//! A peer replies to `Status` according to the sender's height:
//!
//! - lower than its own: `Decisions`, the decided blocks with their *commits* (a quorum's
//!   precommits).
//! - the same: `Known`, the proposals and votes that it has received.
//! - higher: its own `Status`, so that the sender helps it.

use std::sync::Arc;

use faultlab_sim::{Address, Reaction, Signed};

use super::Timer;
use super::event_handlers::Step;
use super::evidence::CommitSource;
use super::message::{Commit, Message, Vote, VoteKind};

/// Maximum number of decided blocks in one catch-up message.
pub(crate) const DECISIONS_MAX: u64 = 32;

impl Step<'_> {
    /// Arms the retransmission timer if it is not running.
    pub(super) fn arm_resend_timer(&mut self) {
        if !self.state.is_resend_timer_armed {
            self.state.set_resend_timer_armed(true);
            self.out.arm(Timer::Resend, self.config.round_timeout(self.state.round));
        }
    }

    /// Resends this validator's messages for the current round and broadcasts its status.
    pub(super) fn resend(&mut self) {
        self.state.set_resend_timer_armed(false);
        // Keep retransmitting while a round is in progress or blocks are missing.
        if self.state.has_round_started || self.is_behind() {
            self.arm_resend_timer();
        }
        if self.state.has_round_started {
            for msg in self.messages_sent_in_round() {
                self.broadcast(&msg);
            }
        }
        self.broadcast(&self.status());
    }

    /// Returns this validator's proposal and votes in the current round.
    fn messages_sent_in_round(&self) -> Vec<Message> {
        let mut messages = Vec::new();
        let Some(received) = self.state.rounds.get(self.state.round) else { return messages };
        if let Some(proposal) = received.proposals.first()
            && proposal.signer() == self.state.address()
        {
            messages.push(Message::Propose(proposal.clone()));
        }
        for kind in [VoteKind::Prevote, VoteKind::Precommit] {
            if let Some(vote) = received.first(kind, self.state.me) {
                messages.push(Message::Vote(vote));
            }
        }
        messages
    }

    fn status(&self) -> Message {
        Message::Status { height: self.state.height(), round: self.state.round }
    }

    /// Handles a peer's `Status` by sending the decided blocks, proposals or votes that the peer is
    /// missing. If the peer is ahead, replies with this validator's own `Status` instead, to
    /// request what this validator is missing.
    pub(super) fn on_status(&mut self, from: u16, height: u64, round: u64) {
        if height > self.state.height() {
            self.out.react(Reaction::AsksToCatchUp);
            self.state.record_height(from, height);
            return self.out.send(Address::Node(from), self.status());
        }

        self.out.react(Reaction::HelpsCatchUp);
        if height < self.state.height() {
            self.send_catch_up(from, height);
        } else {
            self.send_proposals_and_votes(Address::Node(from), round);
        }
    }

    /// Sends a peer at the same height the proposals and votes of up to four rounds: the peer's
    /// current round, and this validator's current round, locked round and valid round (the last
    /// one in which it saw a prevote quorum).
    fn send_proposals_and_votes(&mut self, peer: Address, peer_round: u64) {
        let locked_round = self.state.locked().map(|(round, _)| round);
        let rounds =
            [Some(peer_round), Some(self.state.round), self.state.valid_round(), locked_round];
        let is_included = |round| rounds.contains(&Some(round));
        let peer_may_lack = |vote: &&Signed<Vote>| Self::may_lack_vote(peer, peer_round, vote);

        let mut proposals = Vec::new();
        let mut votes = Vec::new();
        for (round, received) in self.state.rounds.iter() {
            if is_included(round) {
                proposals.extend(received.proposals.iter().cloned());
                votes.extend(received.votes().filter(peer_may_lack).copied());
            }
        }
        // Add the prevotes of other rounds that justify the locked block and the block of the valid
        // round.
        let justifying = self.state.voting_state.justifying_prevotes.iter().filter(peer_may_lack);
        votes.extend(justifying.filter(|vote| !is_included(vote.value().round)).copied());

        if !proposals.is_empty() || !votes.is_empty() {
            self.out
                .send(peer, Message::Known { proposals: proposals.into(), votes: votes.into() });
        }
    }

    /// Returns whether a peer that is in `peer_round` may be missing `vote`.
    fn may_lack_vote(peer: Address, peer_round: u64, vote: &Signed<Vote>) -> bool {
        if vote.signer() != peer {
            return true;
        }
        // Even the peer's own vote can be missing: a restart makes it forget its votes of earlier
        // rounds, which it may need to complete a quorum.
        vote.value().round < peer_round
    }

    /// Sends a peer a batch of decided blocks with their commit proofs, starting at height `first`.
    pub(super) fn send_catch_up(&mut self, to: u16, first: u64) {
        let first = first.max(1);
        let end = (first + DECISIONS_MAX).min(self.state.height());
        let batch = (first..end).filter_map(|height| self.state.decided(height));
        let commits: Arc<[Arc<Commit>]> =
            batch.map(|decided| Arc::clone(&decided.commit)).collect();
        if !commits.is_empty() {
            self.out.send(Address::Node(to), Message::Decisions(commits));
        }
    }

    /// Handles decided blocks sent by a peer. The sender need not be trusted, because each block is
    /// accepted only if its commit proof is valid.
    pub(super) fn on_catch_up(&mut self, from: u16, commits: &[Arc<Commit>]) {
        let mut adopted = 0;
        for commit in commits.iter().take(DECISIONS_MAX as usize) {
            if !commit.is_proven(self.config.nodes, self.quorum()) {
                return;
            }
            if self.conflicts_with_decision(commit) {
                return self.on_conflicting_commit(from, commit, CommitSource::CatchUp);
            }
            // Only the block of the current height can be adopted. The batch may start earlier.
            if commit.block.height() != self.state.height() {
                continue;
            }
            if commit.block.parent() != self.state.tip() {
                return self.on_unknown_parent(from);
            }
            if !self.is_valid(&commit.block) {
                return;
            }
            self.adopt_commit(Arc::clone(commit));
            adopted += 1;
        }

        // Ask for more if the batch was full, or if it helped but peers are still ahead.
        let may_lack_more = adopted == DECISIONS_MAX || (adopted > 0 && self.is_behind());
        if may_lack_more {
            self.out.send(Address::Node(from), self.status());
        }
    }

    /// Handles a proposal or vote for a height that this validator has already decided. If the
    /// message names a block other than the decided one, its sender is either behind or on a fork.
    /// This validator then sends it the decided block and its proof.
    pub(super) fn on_past_height(&mut self, from: u16, signer: u16, height: u64, msg: &Message) {
        let Some(decided) = self.state.decided(height) else { return };
        let decided_block = decided.commit.block.id();
        let named_block = match msg {
            Message::Propose(proposal) => Some(proposal.value().block.id()),
            Message::Vote(vote) => {
                let known_votes = Arc::clone(&decided.votes);
                let is_accused = self.accuse_if_conflicting(signer, vote, &known_votes);
                if is_accused {
                    return;
                }
                vote.value().block
            }
            _ => None,
        };
        if named_block.is_some_and(|block| block != decided_block) {
            self.send_catch_up(from, height);
        }
    }
}
