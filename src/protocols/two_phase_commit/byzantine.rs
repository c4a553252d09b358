//! Byzantine behavior and bit flips for two-phase commit.

use super::message::Message;
use super::{Stable, State, TwoPhaseCommit};
use crate::protocols::common::transaction_participant::{FALSE_VALUE, flip_value};
use crate::sim::{ByzantineSigner, Flip, LieKind};

/// Returns the message that a Byzantine node sends instead of `msg`, if any.
pub(super) fn forge(msg: &Message, signer: &ByzantineSigner, coordinates: bool) -> Option<Message> {
    Some(match (signer.lie_kind(), *msg) {
        // A Byzantine node of kind `Contrary` reports the opposite outcome or vote.
        (LieKind::Contrary, Message::Outcome(t, commit)) => Message::Outcome(t, !commit),
        (LieKind::Contrary, Message::Vote(t, yes)) => Message::Vote(t, !yes),
        // A Byzantine coordinator asks participants to write a value that the client never sent.
        (LieKind::Value, Message::Prepare(t, mut write)) => {
            write.value += FALSE_VALUE;
            Message::Prepare(t, write)
        }
        // A Byzantine participant of kind `Denial` turns its NO vote into YES. When a peer asks for
        // the outcome, it answers "aborted", even if it is in doubt or has committed.
        (LieKind::Denial, Message::Vote(t, false)) => Message::Vote(t, true),
        (LieKind::Denial, Message::Uncertain(t)) => Message::Outcome(t, false),
        (LieKind::Denial, Message::Outcome(t, true)) if !coordinates => Message::Outcome(t, false),
        _ => return None,
    })
}

/// Flips a bit in a stored value or a message. Returns whether anything changed.
pub(super) fn flip_bit(what: &mut Flip<'_, TwoPhaseCommit>, bit: u64) -> bool {
    match what {
        Flip::State(State { records, .. }) | Flip::Stable(Stable { records, .. }) => {
            records.flip(bit)
        }
        Flip::Msg(Message::Prepare(_, write)) => {
            write.value = flip_value(write.value, bit);
            true
        }
        Flip::Msg(Message::Vote(_, outcome) | Message::Outcome(_, outcome)) => {
            *outcome = !*outcome;
            true
        }
        Flip::Msg(_) => false,
    }
}
