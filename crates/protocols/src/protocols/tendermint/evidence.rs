//! Evidence of misbehavior from conflicting signed votes, and fork detection.
//!
//! Two kinds of misbehavior can be proved from two votes alone:
//!
//! - **Equivocation**: two different votes of the same kind in one round. A correct validator casts
//!   each vote once (lines 22 to 45) and persists it.
//! - **Amnesia**: a precommit for a value in round `r`, and a prevote for another value in a later
//!   round, justified by a round before `r`. A validator that precommits is locked (line 38), and
//!   prevotes another value only if a quorum prevoted it in `r` or later (line 29).
//!
//! # Why a fork exposes `f + 1` validators
//!
//! Suppose that two different blocks of the same height are decided in rounds `r` and `s ≥ r`. Any
//! two quorums share at least `f + 1` validators. If `s = r`, those validators precommitted twice.
//! Otherwise, take the first round after `r` in which a quorum prevoted a different block. The
//! validators that it shares with the deciding quorum of `r` were locked. A validator counts a
//! prevote only after it has seen the justification (`reason`), a prevote quorum from an earlier
//! round. No such quorum exists after `r`. In `r` itself it would be a second quorum, whose overlap
//! with the first prevoted twice. In each case there is evidence against `f + 1` validators, and
//! never against a correct one. The argument needs a correct validator that counted the votes, so
//! fewer than two thirds may be Byzantine.
//!
//! The paper proves only safety. This argument is fork accountability as described for `CometBFT`,
//! where an accused validator is asked for the prevotes that justify its vote. Here each prevote
//! names its justification, which is therefore covered by the signature.
//!
//! # How a fork is detected
//!
//! A decision is proved by its precommits, so validators on different chains detect the fork when
//! they communicate. The one that is behind receives a block with an unknown parent and replies
//! with its own latest decisions. The two walk back until one of them finds the first block that
//! differs. It broadcasts the votes that it saw at that height, as does every validator that
//! decided differently.

use std::sync::Arc;

use faultlab_sim::{Address, ProtocolEvent, Signed};

use super::catch_up::DECISIONS_MAX;
use super::event_handlers::Step;
use super::message::{self, Commit, Message, Vote, VoteKind};
use super::received_votes::ROUNDS_MAX;
use crate::protocols::common::blocks_and_mempool::BlockId;

/// The type of message in which a peer sent a commit.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum CommitSource {
    CatchUp,
    Testimony,
}

/// Returns a description of the misbehavior, such as voting twice in one round, that votes `a` and
/// `b` prove. Both must be from the same validator. Returns `None` if they do not conflict.
pub(crate) fn convicting(a: &Vote, b: &Vote) -> Option<&'static str> {
    if a.height != b.height {
        return None;
    }
    if a.kind == b.kind && a.round == b.round {
        let is_equivocation = a.block != b.block || a.reason != b.reason;
        return is_equivocation.then_some("two votes of one round");
    }
    (is_amnesia(a, b) || is_amnesia(b, a)).then_some("a vote against its lock")
}

/// Returns whether `earlier` locked a block, and `later` prevotes another without justification.
fn is_amnesia(earlier: &Vote, later: &Vote) -> bool {
    let (Some(locked_block), Some(later_block)) = (earlier.block, later.block) else {
        return false;
    };
    earlier.kind == VoteKind::Precommit
        && later.kind == VoteKind::Prevote
        && earlier.round < later.round
        && locked_block != later_block
        && later.reason.is_none_or(|cited_round| cited_round < earlier.round)
}

impl Step<'_> {
    /// Checks a vote for the current height against its signer's earlier votes, and accuses the
    /// signer if they conflict.
    pub(super) fn check_vote(&mut self, signer: u16, signed: &Signed<Vote>) {
        if self.state.accused.contains(&signer) {
            return;
        }
        let vote = signed.value();
        let proof =
            self.state.rounds.votes_of(signer).find_map(|known| convicting(known.value(), vote));
        if let Some(proof) = proof {
            self.accuse(signer, vote.height, proof);
        }
    }

    /// Checks whether one precommit from a commit proof conflicts with its signer's earlier votes
    /// at the current height. Does nothing if the signer is not a validator.
    pub(super) fn check_commit_vote(&mut self, signed: &Signed<Vote>) {
        if let Some(signer) = message::signer(signed, self.config.nodes) {
            self.check_vote(signer, signed);
        }
    }

    /// Checks a vote by validator `signer` against that validator's votes in `known`. If they
    /// conflict, accuses the validator and returns `true`.
    pub(super) fn accuse_if_conflicting(
        &mut self,
        signer: u16,
        signed: &Signed<Vote>,
        known: &[Signed<Vote>],
    ) -> bool {
        let vote = signed.value();
        let mut same_signer = known.iter().filter(|other| other.signer() == Address::Node(signer));
        let proof = same_signer.find_map(|other| convicting(other.value(), vote));
        if let Some(proof) = proof {
            self.accuse(signer, vote.height, proof);
        }
        proof.is_some()
    }

    /// Shares evidence against an equivocating proposer after a block is decided. If the proposer
    /// of `commit`'s round voted for some other block in that round, forwards that vote to the
    /// other validators. They may have seen only the proposer's vote for the decided block.
    ///
    /// The paper needs no such step, because it assumes that gossip delivers every vote to every
    /// validator.
    pub(super) fn relay_conflicting_vote(&mut self, commit: &Commit) {
        let Some(received) = self.state.rounds.get(commit.round) else { return };
        let proposer = self.config.proposer(commit.block.height(), commit.round);
        let conflicting = received
            .votes_of(proposer)
            .find(|vote| vote.value().block.is_some_and(|id| id != commit.block.id()));
        let Some(vote) = conflicting else { return };

        for node in 1..=self.config.nodes {
            if node != self.state.me && node != proposer {
                self.out.send(Address::Node(node), Message::Vote(*vote));
            }
        }
    }

    /// Returns whether `commit` conflicts with the local decision at its height.
    pub(super) fn conflicts_with_decision(&self, commit: &Commit) -> bool {
        let decided = self.state.decided(commit.block.height());
        decided.is_some_and(|decided| decided.commit.block.id() != commit.block.id())
    }

    /// Handles a block from peer `from` whose parent is not this validator's last decided block,
    /// which means that the chain has forked. Sends the peer this validator's latest decided
    /// blocks, so that the fork can be located.
    pub(super) fn on_unknown_parent(&mut self, from: u16) {
        let height = self.state.height();
        if height > 1 {
            self.send_decisions_below(from, height);
        }
    }

    /// Sends a peer the batch of decided blocks that leads up to `height`.
    fn send_decisions_below(&mut self, peer: u16, height: u64) {
        self.send_catch_up(peer, height.saturating_sub(DECISIONS_MAX));
    }

    /// Handles a valid commit that conflicts with this validator's decision at the same height.
    ///
    /// If the two blocks have different parents, the chain forked at a lower height. This validator
    /// then sends `from` earlier blocks, so that the fork can be located.
    ///
    /// If they have the same parent, the chain forked at this height, and this validator broadcasts
    /// the votes that it saw at this height as evidence. It skips the broadcast if it already knew
    /// of a fork at this height or below. In that case it sends the votes to `from` alone, provided
    /// that the commit came in a catch-up message.
    pub(super) fn on_conflicting_commit(
        &mut self,
        from: u16,
        commit: &Arc<Commit>,
        source: CommitSource,
    ) {
        let height = commit.block.height();
        let previous = self.state.decided(height.saturating_sub(1));
        let parent = previous.map_or(BlockId::GENESIS, |decided| decided.commit.block.id());
        if commit.block.parent() != parent {
            return self.send_decisions_below(from, height);
        }

        let Some(decided) = self.state.decided(height).cloned() else { return };
        self.cross_check_votes(&commit.votes, &decided.votes);
        self.cross_check_votes(&commit.votes, &decided.commit.votes);

        let testimony = Message::Testimony { commit: decided.commit, votes: decided.votes };
        if self.state.fork.is_none_or(|known| height < known) {
            self.state.fork = Some(height);
            self.out.note(ProtocolEvent::Other("the chain forks", [height, u64::from(from)]));
            self.broadcast(&testimony);
        } else if source == CommitSource::CatchUp {
            self.out.send(Address::Node(from), testimony);
        }
    }

    /// Handles a `Testimony` message, which lists the votes that a peer saw at the height where the
    /// chain forked. Checks those votes for evidence of misbehavior.
    pub(super) fn on_testimony(&mut self, from: u16, commit: &Arc<Commit>, votes: &[Signed<Vote>]) {
        // A prevote and a precommit from every validator in every stored round.
        let votes_max = 2 * ROUNDS_MAX * usize::from(self.config.nodes);
        if votes.len() > votes_max || !commit.is_proven(self.config.nodes, self.quorum()) {
            return;
        }
        let Some(decided) = self.state.decided(commit.block.height()).cloned() else { return };
        if self.conflicts_with_decision(commit) {
            self.on_conflicting_commit(from, commit, CommitSource::Testimony);
        }
        // Compare the peer's votes with the local ones, and then with each other.
        for peer_votes in [votes, &commit.votes] {
            self.cross_check_votes(peer_votes, &decided.votes);
            self.cross_check_votes(peer_votes, &decided.commit.votes);
        }
        self.cross_check_votes(votes, votes);
    }

    /// Checks two sets of votes against each other for evidence of misbehavior.
    fn cross_check_votes(&mut self, votes: &[Signed<Vote>], others: &[Signed<Vote>]) {
        for vote in votes {
            if let Some(signer) = message::signer(vote, self.config.nodes)
                && !self.state.accused.contains(&signer)
            {
                self.accuse_if_conflicting(signer, vote, others);
            }
        }
    }
}
