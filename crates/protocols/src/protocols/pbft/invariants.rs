//! Internal invariants of a correct replica, which tests check after each step.
//!
//! The *watermarks* bound the sequence numbers that a replica accepts, and `state.low_watermark()`,
//! the last stable checkpoint, is the lower one. `state.active` is false during a view change.

use faultlab_sim::Address;

use super::Pbft;
use super::state::State;

impl Pbft {
    /// Returns the description of the first invariant that `state` violates, if any.
    pub(super) fn first_broken_invariant(&self, state: &State) -> Option<&'static str> {
        let is_idle = state.active && state.waiting.is_empty();
        let is_retransmission_armed = state.is_retransmission_armed;
        let invariants = [
            (self.is_within_watermarks(state), "the log lies between the watermarks"),
            (
                can_prove_view(state),
                "a replica holds the message that started or requests its view",
            ),
            (
                has_signed_state(state),
                "a replica has the state of a stable checkpoint that it signed",
            ),
            (
                is_idle || is_retransmission_armed,
                "a replica that waits has armed its retransmission timer",
            ),
        ];
        invariants.into_iter().find(|(holds, _)| !holds).map(|(_, invariant)| invariant)
    }

    fn is_within_watermarks(&self, state: &State) -> bool {
        let high_watermark = state.low_watermark() + self.window();
        state.executed <= high_watermark
            && state.slots.get_min().is_none_or(|(seq, _)| *seq > state.low_watermark())
            && state.slots.get_max().is_none_or(|(seq, _)| *seq <= high_watermark)
    }
}

/// Returns whether the replica holds the new-view message that started its view or, during a view
/// change, its own request for that view. View 0 starts without a message.
fn can_prove_view(state: &State) -> bool {
    if state.active {
        state.new_view.as_ref().map_or(0, |new_view| new_view.value().view) == state.view
    } else {
        state.changes.get(&state.me).is_some_and(|change| change.value().view == state.view)
    }
}

/// Returns whether a replica that signed the stable checkpoint still has its state. The log below
/// the checkpoint is gone, so lagging peers depend on the signers for that state. A replica that
/// knows its state to be corrupt (`diverged`) is exempt.
fn has_signed_state(state: &State) -> bool {
    let me = Address::Node(state.me);
    let is_signer = state.stable.signed.iter().any(|checkpoint| checkpoint.signer() == me);
    !is_signer || state.executed >= state.low_watermark() || state.diverged
}
