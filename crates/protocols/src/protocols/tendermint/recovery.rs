//! The voting state that a validator persists, and how it resumes from that state after a restart.
//!
//! The paper has no restarts. `CometBFT` logs every message of the current height and replays the
//! log. Here a validator stores less:
//!
//! | Stored | Needed so that |
//! |---|---|
//! | its votes in its latest round, and its lock | it never votes twice or against its lock |
//! | the prevotes for its locked and valid blocks | peers accept those blocks when it proposes them |
//! | the precommits of the round before | peers that are still in that round can leave it |
//!
//! Peers send back its own votes of earlier rounds (see `catch_up.rs`).
//!
//! The voting state is `state.voting_state`. Its `justifying_prevotes` are those of the last two
//! rows.
//!
//! The *valid block* is the last one that the validator saw a quorum prevote.

use super::event_handlers::Step;
use super::message::{Vote, VoteKind};
use super::state::{Delta, VotingState};

impl Step<'_> {
    /// Persists the voting state. Messages sent afterwards are held until the write is durable;
    /// otherwise a crash could make the validator vote twice.
    pub(super) fn persist_voting_state(&mut self) {
        let mut promise = self.state.voting_state.clone();
        let previous =
            self.state.round.checked_sub(1).and_then(|round| self.state.rounds.get(round));
        // Store the previous round's precommits too. This validator may be the only one that
        // received a quorum of them and moved on. Peers skip to a later round only if `f + 1`
        // validators are in it, so they need those precommits to follow.
        if let Some(previous) = previous {
            let precommits = previous.precommits.values().flatten();
            let votes = promise.justifying_prevotes.iter().chain(precommits).copied().collect();
            promise.set_justifying_votes(votes);
        }
        self.state.own_vote.cast(self.out.save(Delta::Promise(promise)));
    }

    /// Returns whether the validator has lost decided blocks to disk corruption, and has not yet
    /// fetched them again. It no longer knows how it voted at their heights, so it must not vote.
    pub(super) fn has_voted_at_later_height(&self) -> bool {
        self.state.voting_state.height > self.state.height()
    }

    /// Resumes after a start or restart.
    pub(super) fn recover(&mut self) {
        self.resume_stored_round();
        // Resuming a round has reported the role already.
        if !self.state.has_round_started {
            self.report_role();
        }
        // Arm the resend timer. When it fires, this validator asks its peers for the messages that
        // it missed while it was down.
        self.arm_resend_timer();
    }

    /// Returns to the round in which the validator last proposed or voted, if that was at the
    /// current height. Restores the stored votes, including its own, so that they can be resent.
    pub(super) fn resume_stored_round(&mut self) {
        let promise = &self.state.voting_state;
        let has_signed =
            promise.proposed || promise.prevote.is_some() || promise.precommit.is_some();
        if !has_signed || self.has_voted_at_later_height() {
            return;
        }
        self.restore_votes();

        self.state.has_round_started = true;
        self.start_round(self.state.voting_state.round);
        self.state.phase = self.state.voting_state.phase;
        self.arm_resend_timer();
    }

    /// Adds the votes in the voting state to the received votes, and signs the validator's own
    /// again.
    fn restore_votes(&mut self) {
        let VotingState { height, round, prevote, precommit, justifying_prevotes, .. } =
            self.state.voting_state.clone();
        for vote in &*justifying_prevotes {
            let signer = vote.signer().node().unwrap_or_default();
            self.state.add_trusted_vote(signer, *vote);
        }
        for (kind, choice) in [(VoteKind::Prevote, prevote), (VoteKind::Precommit, precommit)] {
            if let Some((block, reason)) = choice {
                let vote = self.out.sign(Vote { kind, height, round, block, reason });
                self.state.add_trusted_vote(self.state.me, vote);
            }
        }

        // Keep only the prevotes, because each write adds the precommits anew.
        let prevotes =
            justifying_prevotes.iter().filter(|vote| vote.value().kind == VoteKind::Prevote);
        self.state.voting_state.set_justifying_votes(prevotes.copied().collect());
    }
}
