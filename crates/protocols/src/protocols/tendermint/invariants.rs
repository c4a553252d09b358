//! Internal invariants of a correct validator, which tests check after each step.
//!
//! `state.voting_state` is the voting state that survives a crash: the validator's latest votes,
//! the block that it is locked on, and its *valid block*, the last one that it saw a quorum
//! prevote.

use std::collections::BTreeSet;

use faultlab_sim::Signed;

use super::Tendermint;
use super::message::VoteKind;
use super::state::{Phase, State};
use crate::protocols::common::blocks_and_mempool::quorum;

impl Tendermint {
    /// Returns the description of the first invariant that `state` violates, if any.
    pub(super) fn first_broken_invariant(&self, state: &State) -> Option<&'static str> {
        let locked_round = state.locked().map(|(round, _)| round);
        let invariants = [
            (locked_round <= state.valid_round(), "the lock is no newer than the valid block"),
            (self.can_prove_valid_block(state), "a quorum's prevotes for the valid block are kept"),
            (
                !state.has_round_started || state.is_resend_timer_armed,
                "an undecided height is retransmitted",
            ),
            (step_matches_votes(state), "the step matches the validator's stored votes"),
        ];
        invariants.into_iter().find(|(holds, _)| !holds).map(|(_, invariant)| invariant)
    }

    /// Returns whether the voting state has a quorum of prevotes for its `validValue`.
    fn can_prove_valid_block(&self, state: &State) -> bool {
        let Some((round, block)) = &state.voting_state.valid else { return true };
        let prevotes = state.voting_state.justifying_prevotes.iter().filter(|signed| {
            let vote = signed.value();
            vote.kind == VoteKind::Prevote && vote.round == *round && vote.block == Some(block.id())
        });
        let signers: BTreeSet<_> = prevotes.map(Signed::signer).collect();
        signers.len() >= usize::from(quorum(self.nodes))
    }
}

/// Returns whether the validator's round and step agree with its stored votes. A validator that is
/// behind its stored votes could vote twice in one step.
fn step_matches_votes(state: &State) -> bool {
    let promise = &state.voting_state;
    // The stored votes are for another height, so the validator must not be in a round.
    if promise.height != state.height() {
        return !state.has_round_started;
    }
    if promise.round == state.round {
        return state.phase == promise.phase;
    }
    // The validator has moved to a later round, in which it has not voted yet.
    promise.round < state.round && state.phase == Phase::Propose
}
