//! Message forgery by Byzantine nodes, and the effect of bit flips.
//!
//! Raft assumes that there are no Byzantine faults (§2), so none of these forgeries is detected.
//! One Byzantine node out of three can elect two leaders in a term or lose committed entries.

use faultlab_sim::{Flip, LieKind};

use super::Raft;
use super::log::{Entries, Entry};
use super::message::{Check, LogEnd, Message};
use super::state::State;
use crate::protocols::common::kv_store::{self, Command};

/// Returns the message that a Byzantine node sends instead of `msg`, or `None` if forgeries of kind
/// `lie_kind` do not apply to this message type.
pub(super) fn forge(state: &State, msg: &Message, lie_kind: LieKind) -> Option<Message> {
    match lie_kind {
        LieKind::Opposite => forge_inverted(msg),
        LieKind::Value => forge_value(msg),
        LieKind::Denial => forge_denial(state, msg),
    }
}

/// Inverts a vote or an `AppendEntries` result.
fn forge_inverted(msg: &Message) -> Option<Message> {
    Some(match msg {
        Message::Vote { term, granted } => Message::Vote { term: *term, granted: !granted },
        Message::PreVoteReply { term, proposed_term, granted } => {
            Message::PreVoteReply { term: *term, proposed_term: *proposed_term, granted: !granted }
        }
        Message::AppendReply { term, round, check } => {
            let check = match *check {
                Check::Matched { index } => Check::Conflict { at: index, term: 0, first: index },
                Check::Conflict { at, .. } => Check::Matched { index: at },
            };
            Message::AppendReply { term: *term, round: *round, check }
        }
        _ => return None,
    })
}

/// Replaces the values in log entries with ones that the client did not write.
fn forge_value(msg: &Message) -> Option<Message> {
    let mut forged = msg.clone();
    let Message::AppendEntries { entries, .. } = &mut forged else { return None };
    let falsify =
        |entry: &Entry| Entry { command: entry.command.map(Command::with_false_value), ..*entry };
    let false_entries = entries.with_entries(entries.as_slice().iter().map(falsify));
    if false_entries.as_slice() == entries.as_slice() {
        return None;
    }
    *entries = false_entries;
    Some(forged)
}

/// Forges a message that misreports this node's state. A refused vote becomes a granted one, a vote
/// request overstates the term of the last log entry, and a rejection of entries becomes an ack.
fn forge_denial(state: &State, msg: &Message) -> Option<Message> {
    Some(match msg {
        Message::Vote { term, granted: false } => Message::Vote { term: *term, granted: true },
        Message::PreVoteReply { term, proposed_term, granted: false } => {
            Message::PreVoteReply { term: *term, proposed_term: *proposed_term, granted: true }
        }
        Message::RequestVote { term, .. } => {
            let log = LogEnd { term: *term, index: state.log.last_index() };
            Message::RequestVote { term: *term, log }
        }
        Message::AppendReply { term, round, check: Check::Conflict { at, .. } } => {
            let check = Check::Matched { index: *at };
            Message::AppendReply { term: *term, round: *round, check }
        }
        _ => return None,
    })
}

/// Flips a bit in a stored or replicated value, or inverts a vote. Returns whether there was
/// anything to corrupt. In memory, the log is corrupted only if the store has no value to flip.
pub(super) fn flip_bit(what: Flip<'_, Raft>, bit: u64) -> bool {
    match what {
        Flip::State(state) => state.store.flip(bit) || state.log.flip_bit(bit),
        Flip::Stable(stable) => stable.log.flip_bit(bit),
        Flip::Msg(Message::AppendEntries { entries, .. }) => flip_entry_bit(entries, bit),
        Flip::Msg(Message::Vote { granted, .. } | Message::PreVoteReply { granted, .. }) => {
            *granted = !*granted;
            true
        }
        Flip::Msg(_) => false,
    }
}

fn flip_entry_bit(entries: &mut Entries, bit: u64) -> bool {
    let mut copy: Vec<Entry> = entries.as_slice().to_vec();
    let values = copy.iter_mut().filter_map(|entry| entry.command.as_mut());
    let flipped = kv_store::flip_one(values, bit);
    if flipped {
        *entries = entries.with_entries(copy);
    }
    flipped
}
