//! Byzantine behavior and bit flips for two-phase commit.

use faultlab_sim::{Flip, LieKind};

use super::message::Message;
use super::{Stable, State, TwoPhaseCommit};
use crate::protocols::common::transaction_participant::{FALSE_VALUE, flip_value};

/// Returns the message that a Byzantine node sends instead of `msg`, if any.
pub(super) fn forge(msg: &Message, lie_kind: LieKind, is_coordinator: bool) -> Option<Message> {
    Some(match (lie_kind, *msg) {
        // A Byzantine node of kind `Opposite` reports the opposite outcome or vote.
        (LieKind::Opposite, Message::Outcome(transaction, commit)) => {
            Message::Outcome(transaction, !commit)
        }
        (LieKind::Opposite, Message::Vote(transaction, yes)) => Message::Vote(transaction, !yes),
        // A Byzantine coordinator asks participants to write a value that the client never sent.
        (LieKind::Value, Message::Prepare(transaction, mut write)) => {
            write.value += FALSE_VALUE;
            Message::Prepare(transaction, write)
        }
        // A Byzantine participant of kind `Denial` turns its NO vote into YES. When a peer asks for
        // the outcome, it answers "aborted", even if it is in doubt or has committed.
        (LieKind::Denial, Message::Vote(transaction, false)) => Message::vote_yes(transaction),
        (LieKind::Denial, Message::Uncertain(transaction)) => Message::abort(transaction),
        (LieKind::Denial, Message::Outcome(transaction, true)) if !is_coordinator => {
            Message::abort(transaction)
        }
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
