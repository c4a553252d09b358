//! Byzantine message forgery and bit flips for single-decree Paxos.

use faultlab_sim::{Flip, LieKind};

use super::Paxos;
use super::message::{Message, Proposal, Value};
use super::state::{Phase, State};

/// Offset added to forge a value that no client writes.
const FORGED_VALUE_OFFSET: u64 = 1_000_000_000_000;
/// Bit set in a request's serial number to forge an ID that no client uses.
const FORGED_SERIAL_BIT: u32 = 1 << 31;
/// Number of low bits of a proposed value that a bit-flip fault can hit. Limited so that the
/// corrupted value is still plausible.
const FLIPPABLE_BITS: u64 = 24;

/// Returns the message that a Byzantine node sends instead of `msg`, if any. The forgery depends on
/// `lie_kind`:
///
/// - `Value`: puts a fabricated value into every proposal.
/// - `Opposite`: the same forgery, but only some recipients get it.
/// - `Denial`: hides the accepted proposal, and replies `VotingState` instead of `Refusal`.
pub(super) fn forge(msg: &Message, lie_kind: LieKind) -> Option<Message> {
    if lie_kind == LieKind::Denial {
        return match *msg {
            Message::Promise { ballot, accepted: Some(_) } | Message::Refusal { ballot, .. } => {
                Some(Message::Promise { ballot, accepted: None })
            }
            _ => None,
        };
    }
    match *msg {
        Message::Promise { ballot, accepted: Some(last) } => {
            Some(Message::Promise { ballot, accepted: Some(with_forged_value(last)) })
        }
        Message::Accept(proposal) => Some(Message::Accept(with_forged_value(proposal))),
        Message::Accepted(proposal) => Some(Message::Accepted(with_forged_value(proposal))),
        Message::Learn(proposal) => Some(Message::Learn(with_forged_value(proposal))),
        Message::Prepare { .. } | Message::Promise { .. } | Message::Refusal { .. } => None,
    }
}

fn with_forged_value(mut proposal: Proposal) -> Proposal {
    let write = &mut proposal.value;
    write.call.serial |= FORGED_SERIAL_BIT;
    write.value = write.value.wrapping_add(FORGED_VALUE_OFFSET);
    proposal
}

/// Flips a bit of the proposed value in a node's memory, on its disk or in a message. Returns
/// `false` if the target contains no value.
pub(super) fn flip_bit(what: Flip<'_, Paxos>, bit: u64) -> bool {
    let target = match what {
        // `bit` is a random number. Its quotient selects the value, and its remainder the bit.
        Flip::State(state) => pick_value_in_memory(state, bit / FLIPPABLE_BITS),
        Flip::Stable(stable) => stable.accepted.as_mut().map(|last| &mut last.value),
        Flip::Msg(
            Message::Accept(proposal)
            | Message::Accepted(proposal)
            | Message::Learn(proposal)
            | Message::Promise { accepted: Some(proposal), .. },
        ) => Some(&mut proposal.value),
        Flip::Msg(_) => None,
    };
    let Some(write) = target else { return false };
    write.value ^= 1 << (bit % FLIPPABLE_BITS);
    true
}

/// Selects the node's decided, accepted or currently proposed value, using the random number
/// `pick`.
fn pick_value_in_memory(state: &mut State, pick: u64) -> Option<&mut Value> {
    let proposed = match state.round.as_mut().map(|round| &mut round.phase) {
        Some(Phase::Accept { value, .. }) => Some(value),
        _ => None,
    };
    let decided = state.decided.as_mut().map(|proposal| &mut proposal.value);
    let accepted = state.accepted.as_mut().map(|proposal| &mut proposal.value);
    let mut values: Vec<&mut Value> = [decided, accepted, proposed].into_iter().flatten().collect();
    if values.is_empty() {
        return None;
    }
    let index = (pick % values.len() as u64) as usize;
    Some(values.swap_remove(index))
}
