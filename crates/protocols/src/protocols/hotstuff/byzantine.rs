//! Byzantine message forgery and bit flips for `HotStuff`.
//!
//! The simulator passes a Byzantine node's outgoing messages through this file.
//! `signer.sign(author, value)` returns `None` unless `author` is that node or colludes with it.

use std::sync::Arc;

use faultlab_sim::{ByzantineSigner, Flip, LieKind};

use super::HotStuff;
use super::message::{Message, Vote};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::BlockId;

/// Returns the message that a Byzantine replica sends instead of `msg`, if any. The forgery depends
/// on the signer's `LieKind`:
///
/// - `Opposite`: proposes a conflicting block, and votes for a block that was never proposed.
/// - `Value`: proposes a block of already executed requests, and votes as for `Opposite`.
/// - `Denial`: claims to know of no prepared or decided block.
///
/// It cannot forge a certificate, which needs other replicas' signatures.
pub(super) fn forge(state: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    match (msg, signer.lie_kind()) {
        (
            Message::Prepare { view, block, high, branch, entry },
            LieKind::Opposite | LieKind::Value,
        ) => {
            // Before any block is decided there is nothing to replay, so `Value` acts as
            // `Opposite`.
            let forged = match state.chain.last() {
                Some(last) if signer.lie_kind() == LieKind::Value => block.replayed(&last.block),
                _ => block.contrary(),
            };
            Some(Message::Prepare {
                view: *view,
                block: forged,
                high: high.clone(),
                branch: Arc::clone(branch),
                entry: entry.clone(),
            })
        }
        (Message::Vote(signed), LieKind::Opposite | LieKind::Value) => {
            let vote = *signed.value();
            let unknown_block = BlockId(!vote.block.0);
            signer.sign(signed.signer(), Vote { block: unknown_block, ..vote }).map(Message::Vote)
        }
        (Message::NewView { view, .. }, LieKind::Denial) => {
            Some(Message::NewView { view: *view, high: None, branch: Arc::default() })
        }
        (Message::Decided { .. }, LieKind::Denial) => {
            Some(Message::Decided { blocks: Arc::default(), proof: None, entry: None })
        }
        _ => None,
    }
}

/// Injects a bit flip into a message, a block on disk or a value in memory.
///
/// A corrupted message fails signature verification. A corrupted block is detected on read, because
/// it does not match its successor or its certificate. A corrupted value goes undetected and the
/// replica returns wrong results, which clients mask by waiting for `f + 1` matching replies.
pub(super) fn flip_bit(target: Flip<'_, HotStuff>, bit: u64) -> bool {
    match target {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => {
            if stable.chain.is_empty() {
                return false;
            }
            // `bit` also selects the block to corrupt.
            let index = (bit % stable.chain.len() as u64) as usize;
            let decided = &mut stable.chain[index];
            decided.block = decided.block.flipped(bit);
            true
        }
        Flip::Msg(msg) => {
            *msg = Message::Garbled;
            true
        }
    }
}
