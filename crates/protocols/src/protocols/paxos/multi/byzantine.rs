//! Byzantine message forgery and bit flips for Multi-Paxos.
//!
//! The simulator calls `forge` for a message that a Byzantine node is about to send, and `flip_bit`
//! to corrupt a node's memory, its disk or a message. `bit` is a random number that selects the
//! value and the bit.

use faultlab_sim::{Flip, LieKind};

use super::MultiPaxos;
use super::event_handlers::NO_SLOT;
use super::message::{Entries, Entry, Message};
use super::state::Log;
use crate::protocols::common::kv_store::{self, Command};

/// Bit set in a request's serial number to forge an ID that no client uses.
const FORGED_SERIAL_BIT: u32 = 1 << 31;

/// Returns the message that a Byzantine node sends instead of `msg`, if any. The forgery depends on
/// `lie_kind`:
///
/// - `Value`: puts fabricated commands into `Accept`, `VotingState` and `Teach` (catch-up)
///   messages.
/// - `Opposite`: the same forgery, but only some recipients get it.
/// - `Denial`: hides accepted entries, and replies `VotingState` or `Accepted` instead of
///   `Refusal`.
pub(super) fn forge(msg: &Message, lie_kind: LieKind) -> Option<Message> {
    match lie_kind {
        LieKind::Value | LieKind::Opposite => forge_commands(msg),
        LieKind::Denial => forge_denial(msg),
    }
}

fn forge_denial(msg: &Message) -> Option<Message> {
    let empty_promise = |ballot| Message::Promise { ballot, decided: 0, accepted: Entries::NONE };
    match *msg {
        Message::Promise { ballot, .. } => Some(empty_promise(ballot)),
        Message::Refusal { ballot, slot, .. } => {
            // A refusal without a slot rejects a `Prepare` or a heartbeat.
            let rejects_accept = slot != NO_SLOT;
            Some(if rejects_accept {
                Message::Accepted { ballot, slot }
            } else {
                empty_promise(ballot)
            })
        }
        _ => None,
    }
}

fn forge_commands(msg: &Message) -> Option<Message> {
    match msg {
        Message::Promise { ballot, decided, accepted } => Some(Message::Promise {
            ballot: *ballot,
            decided: *decided,
            accepted: fabricate_entries(accepted),
        }),
        Message::Accept { ballot, slot, command } => Some(Message::Accept {
            ballot: *ballot,
            slot: *slot,
            command: fabricate_command(*command),
        }),
        Message::Teach { entries } => Some(Message::Teach { entries: fabricate_entries(entries) }),
        _ => None,
    }
}

fn fabricate_entries(entries: &Entries) -> Entries {
    let entries = entries.as_slice().iter();
    entries
        .map(|&(slot, entry)| (slot, Entry { command: fabricate_command(entry.command), ..entry }))
        .collect()
}

/// Fabricates a command with a value and request ID that no client used.
fn fabricate_command(command: Option<Command>) -> Option<Command> {
    let mut command = command?.with_false_value();
    command.call.serial |= FORGED_SERIAL_BIT;
    Some(command)
}

/// Flips a bit of a value in the store, the log or a message. In memory, the log is hit only if the
/// store is empty. Returns `false` if the target contains no value.
pub(super) fn flip_bit(what: Flip<'_, MultiPaxos>, bit: u64) -> bool {
    match what {
        Flip::State(state) => {
            let flipped_store = state.store.flip(bit);
            if flipped_store {
                return true;
            }
            flip_log(&mut state.log, bit)
        }
        Flip::Stable(stable) => flip_log(&mut stable.log, bit),
        Flip::Msg(Message::Accept { command: Some(command), .. }) => {
            kv_store::flip_one(std::iter::once(command), bit)
        }
        Flip::Msg(Message::Promise { accepted: entries, .. } | Message::Teach { entries }) => {
            // Clones of a message share their entries, so change a copy.
            let mut copy = entries.as_slice().to_vec();
            let commands = copy.iter_mut().filter_map(|(_, entry)| entry.command.as_mut());
            let flipped = kv_store::flip_one(commands, bit);
            if flipped {
                *entries = copy.into_iter().collect();
            }
            flipped
        }
        Flip::Msg(_) => false,
    }
}

/// Flips a bit in one of the log's writes. Returns `false` if there is none.
fn flip_log(log: &mut Log, bit: u64) -> bool {
    let writes =
        log.iter().filter(|(_, entry)| entry.command.as_ref().is_some_and(Command::writes));
    let slots: Vec<u64> = writes.map(|(slot, _)| *slot).collect();
    if slots.is_empty() {
        return false;
    }
    let slot = slots[(bit % slots.len() as u64) as usize];
    let Some(entry) = log.get_mut(&slot) else { return false };
    kv_store::flip_one(entry.command.iter_mut(), bit)
}
