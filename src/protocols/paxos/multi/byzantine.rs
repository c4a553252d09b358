//! Byzantine message forgery and bit flips for Multi-Paxos.

use super::MultiPaxos;
use super::message::{Entries, Entry, Message};
use super::state::Log;
use crate::protocols::common::kv_store;
use crate::protocols::common::kv_store::Command;
use crate::sim::{Flip, LieKind};

/// Bit set in a request's serial number to forge an ID that no client uses.
const FORGED_SERIAL_BIT: u32 = 1 << 31;

/// Returns the message that a Byzantine node sends instead of `msg`, if any. The forgery depends on
/// `lie_kind`:
///
/// - `Value`: puts fabricated commands into `Accept`, `Promise` and `Teach` (catch-up) messages.
/// - `Contrary`: the same forgery, but only some recipients get it.
/// - `Denial`: hides accepted entries, and replies `Promise` or `Accepted` instead of `Refusal`.
pub(super) fn forge(msg: &Message, lie_kind: LieKind) -> Option<Message> {
    if lie_kind == LieKind::Denial {
        return match *msg {
            Message::Promise { ballot, .. } | Message::Refusal { ballot, slot: 0, .. } => {
                Some(Message::Promise { ballot, decided: 0, accepted: Entries::NONE })
            }
            Message::Refusal { ballot, slot, .. } => Some(Message::Accepted { ballot, slot }),
            _ => None,
        };
    }
    let other = |entries: &Entries| -> Entries {
        let entries = entries.as_slice().iter();
        entries
            .map(|(slot, entry)| {
                (*slot, Entry { command: fabricate_command(entry.command), ..*entry })
            })
            .collect()
    };
    match msg {
        Message::Promise { ballot, decided, accepted } => {
            Some(Message::Promise { ballot: *ballot, decided: *decided, accepted: other(accepted) })
        }
        Message::Accept { ballot, slot, command } => Some(Message::Accept {
            ballot: *ballot,
            slot: *slot,
            command: fabricate_command(*command),
        }),
        Message::Teach { entries } => Some(Message::Teach { entries: other(entries) }),
        _ => None,
    }
}

/// Fabricates a command with a value and request ID that no client used.
fn fabricate_command(command: Option<Command>) -> Option<Command> {
    let mut command = command?.with_false_value();
    command.call.serial |= FORGED_SERIAL_BIT;
    Some(command)
}

/// Flips a bit of a value in the store, the log or a message.
pub(super) fn flip_bit(what: Flip<'_, MultiPaxos>, bit: u64) -> bool {
    match what {
        Flip::State(state) => state.store.flip(bit) || flip_log(&mut state.log, bit),
        Flip::Stable(stable) => flip_log(&mut stable.log, bit),
        Flip::Msg(Message::Accept { command: Some(command), .. }) => {
            kv_store::flip_one(std::iter::once(command), bit)
        }
        Flip::Msg(Message::Promise { accepted: entries, .. } | Message::Teach { entries }) => {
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

fn flip_log(log: &mut Log, bit: u64) -> bool {
    let writes = |entry: &Entry| entry.command.as_ref().is_some_and(Command::writes);
    let count = log.values().filter(|entry| writes(entry)).count() as u64;
    let picked = bit.checked_rem(count).unwrap_or(0) as usize;
    let slot = log.iter().filter(|(_, entry)| writes(entry)).nth(picked).map(|(slot, _)| *slot);
    let command = slot.and_then(|slot| log.get_mut(&slot)).and_then(|entry| entry.command.as_mut());
    kv_store::flip_one(command.into_iter(), bit)
}
