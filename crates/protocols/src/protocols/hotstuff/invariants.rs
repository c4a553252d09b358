//! Internal invariants of a correct replica, which tests check after each step.
//!
//! `state.chain` holds the decided blocks, and `state.tree` the undecided ones.
//! `state.voting_state` is the voting state that survives a crash.

use super::HotStuff;
use super::message::Phase;
use super::state::State;
use crate::protocols::common::blocks_and_mempool::quorum;

impl HotStuff {
    /// Returns the description of the first invariant that `state` violates, if any.
    pub(super) fn first_broken_invariant(&self, state: &State) -> Option<&'static str> {
        let is_timer_armed = state.is_view_timer_armed;
        let has_timed_out = state.has_sent_timeout;
        // A replica with pending requests or blocks must be able to leave a view that stalls.
        let work_times_out = !state.has_work() || is_timer_armed || has_timed_out;
        let invariants = [
            (state.voting_state.view <= state.view, "no vote is from a later view"),
            (self.entry_proves_view(state), "the view's certificate proves that view"),
            (work_times_out, "a view with pending work times out"),
            (has_ancestors_of_vote(state), "the ancestors of a block that it voted for are kept"),
        ];
        invariants.into_iter().find(|(holds, _)| !holds).map(|(_, invariant)| invariant)
    }

    /// Checks the certificate with which the replica entered its view.
    fn entry_proves_view(&self, state: &State) -> bool {
        let Some(entry) = &state.entry else { return true };
        entry.view(self.nodes, quorum(self.nodes)) == Some(state.view)
    }
}

/// Returns whether the replica still holds the parent of the block that it last voted for. A later
/// leader may need the ancestors of that block, and only the voters are sure to have had them.
fn has_ancestors_of_vote(state: &State) -> bool {
    let Some(vote) = state.last_vote.map(|signed| *signed.value()) else { return true };
    let Some(block) = state.tree.get(&vote.block) else { return true };
    // Only a prepare vote requires the ancestors, because later phases vote on a certificate alone.
    // Once the parent's height is decided, the parent is either in the chain or abandoned.
    let needs_parent = vote.phase == Phase::Prepare && block.height() > state.height() + 1;
    !needs_parent || state.tree.contains_key(&block.parent())
}
