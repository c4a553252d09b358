//! Byzantine behavior and bit flips for three-phase commit.
//!
//! `LieKind` is the configured kind of misbehaviour. A `StateReply` tells a backup coordinator
//! whether a participant has only voted or is pre-committed, and whether it is recovering from a
//! restart. The backup commits or aborts on that basis.

use faultlab_sim::{ByzantineSigner, Flip, LieKind};

use super::message::{Condition, Message, NO, YES};
use super::{Stable, State, ThreePhaseCommit};
use crate::protocols::common::transaction_participant::{FALSE_VALUE, Phase, flip_value};

/// Returns the message that a Byzantine node sends instead of `msg`, if any.
pub(super) fn forge(msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    Some(match (signer.lie_kind(), *msg) {
        // A Byzantine node of kind `Opposite` reports the opposite outcome, vote or phase.
        (LieKind::Opposite, Message::Outcome(transaction, commit)) => {
            Message::Outcome(transaction, !commit)
        }
        (LieKind::Opposite, Message::Vote(transaction, yes)) => Message::Vote(transaction, !yes),
        (LieKind::Opposite, Message::StateReply(transaction, ballot, condition)) => {
            let condition = match condition {
                Condition::Operational(phase) => Condition::Operational(opposite_phase(phase)),
                Condition::Recovering(phase) => Condition::Recovering(opposite_phase(phase)),
            };
            Message::StateReply(transaction, ballot, condition)
        }
        // A Byzantine coordinator asks participants to write a value that the client never sent.
        (LieKind::Value, Message::Prepare(transaction, mut write)) => {
            write.value += FALSE_VALUE;
            Message::Prepare(transaction, write)
        }
        // A Byzantine participant of kind `Denial` turns its NO vote into YES. It also reports its
        // state as "voted", even if it is pre-committed or recovering.
        (LieKind::Denial, Message::Vote(transaction, NO)) => Message::Vote(transaction, YES),
        (LieKind::Denial, Message::StateReply(transaction, ballot, _)) => {
            Message::StateReply(transaction, ballot, Condition::Operational(Phase::Voted))
        }
        _ => return None,
    })
}

const fn opposite_phase(phase: Phase) -> Phase {
    match phase {
        Phase::Voted => Phase::PreCommitted,
        Phase::PreCommitted => Phase::Voted,
    }
}

/// Flips a bit in a stored value or a message. Returns whether anything changed.
pub(super) fn flip_bit(what: &mut Flip<'_, ThreePhaseCommit>, bit: u64) -> bool {
    match what {
        Flip::State(State { records, .. }) | Flip::Stable(Stable { records, .. }) => {
            records.flip(bit)
        }
        Flip::Msg(Message::Prepare(_, write)) => {
            write.value = flip_value(write.value, bit);
            true
        }
        Flip::Msg(Message::Vote(_, flag) | Message::Outcome(_, flag)) => {
            *flag = !*flag;
            true
        }
        Flip::Msg(_) => false,
    }
}
