//! Byzantine message forgery and bit flips for `HotStuff`.

use std::sync::Arc;

use super::HotStuff;
use super::message::{Message, Vote};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::BlockId;
use crate::sim::{ByzantineSigner, Flip, LieKind};

/// Returns the message that a Byzantine replica sends instead of `msg`, if any. The forgery depends
/// on the signer's `LieKind`:
///
/// - `Contrary`: proposes a conflicting block, and votes for a block that was never proposed.
/// - `Value`: proposes a block of already executed requests, and votes as for `Contrary`.
/// - `Denial`: claims to know of no prepared or decided block.
///
/// It cannot forge a certificate, which needs other replicas' signatures.
pub(super) fn forge(state: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    match (msg, signer.lie_kind()) {
        (Message::Prepare { block, .. }, lie_kind) => {
            let last = state.chain.last().map(|decided| &decided.block);
            let other = match (lie_kind, last) {
                (LieKind::Denial, _) => return None,
                (LieKind::Value, Some(last)) => block.replayed(last),
                _ => block.contrary(),
            };
            let mut lie = msg.clone();
            if let Message::Prepare { block, .. } = &mut lie {
                *block = other;
            }
            Some(lie)
        }
        (Message::Vote(signed), LieKind::Contrary | LieKind::Value) => {
            let vote = *signed.value();
            let other = Vote { block: BlockId(!vote.block.0), ..vote };
            signer.sign(signed.signer(), other).map(Message::Vote)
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
pub(super) fn flip_bit(what: Flip<'_, HotStuff>, bit: u64) -> bool {
    match what {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => {
            let len = stable.chain.len();
            let Some(decided) = stable.chain.get_mut((bit % len.max(1) as u64) as usize) else {
                return false;
            };
            decided.block = decided.block.flipped(bit);
            true
        }
        Flip::Msg(msg) => {
            *msg = Message::Garbled;
            true
        }
    }
}
