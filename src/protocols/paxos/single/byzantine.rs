//! Byzantine message forgery and bit flips for single-decree Paxos.

use super::Paxos;
use super::message::{Message, Proposal, Value};
use super::state::{Phase, State};
use crate::sim::{Flip, LieKind};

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
/// - `Contrary`: the same forgery, but only some recipients get it.
/// - `Denial`: hides the accepted proposal, and replies `Promise` instead of `Refusal`.
pub(super) fn forge(msg: &Message, lie_kind: LieKind) -> Option<Message> {
    if lie_kind == LieKind::Denial {
        return match *msg {
            Message::Promise { ballot, accepted: Some(_) } | Message::Refusal { ballot, .. } => {
                Some(Message::Promise { ballot, accepted: None })
            }
            _ => None,
        };
    }
    let other =
        |proposal: Proposal| Proposal { value: fabricate_value(proposal.value), ..proposal };
    match *msg {
        Message::Promise { ballot, accepted: Some(last) } => {
            Some(Message::Promise { ballot, accepted: Some(other(last)) })
        }
        Message::Accept(proposal) => Some(Message::Accept(other(proposal))),
        Message::Accepted(proposal) => Some(Message::Accepted(other(proposal))),
        Message::Learn(proposal) => Some(Message::Learn(other(proposal))),
        Message::Prepare { .. } | Message::Promise { .. } | Message::Refusal { .. } => None,
    }
}

fn fabricate_value(mut value: Value) -> Value {
    value.call.serial |= FORGED_SERIAL_BIT;
    value.value = value.value.wrapping_add(FORGED_VALUE_OFFSET);
    value
}

/// Flips a bit of the proposed value in a node's memory, on its disk or in a message. Returns
/// `false` if the target contains no value.
pub(super) fn flip_bit(what: Flip<'_, Paxos>, bit: u64) -> bool {
    let place = match what {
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
    place.map(|value| value.value ^= 1 << (bit % FLIPPABLE_BITS)).is_some()
}

/// Selects the node's decided, accepted or currently proposed value, using the random number
/// `pick`.
fn pick_value_in_memory(state: &mut State, pick: u64) -> Option<&mut Value> {
    let under_way = match state.round.as_mut().map(|round| &mut round.phase) {
        Some(Phase::Accept { value, .. }) => Some(value),
        _ => None,
    };
    let decided = state.decided.as_mut().map(|proposal| &mut proposal.value);
    let accepted = state.accepted.as_mut().map(|proposal| &mut proposal.value);
    let mut values: Vec<&mut Value> =
        [decided, accepted, under_way].into_iter().flatten().collect();
    let count = values.len() as u64;
    (count > 0).then(|| values.swap_remove((pick % count) as usize))
}
