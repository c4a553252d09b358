//! Byzantine message forgery and bit flips for gossip.
//!
//! A Byzantine node can fabricate any version and value, but cannot forge a client's signature.
//!
//! `LieKind` selects the forgery: `Value` fabricates a value, `Opposite` fabricates a delete, and
//! `Denial` withholds updates. A `Claim` is a value with its version, and `DELETED` is the value of
//! a tombstone.

use faultlab_sim::client::DELETED;
use faultlab_sim::{ByzantineSigner, Flip, LieKind, Span};
use smallvec::SmallVec;

use super::Gossip;
use super::message::{Batch, Claim, Message, RumourFeedback, Update, Version};
use super::state::{Item, State};

/// Offset added to a forged version so that it wins over the real one.
pub(super) const FORGED_VERSION_OFFSET: Span = Span::secs(3_600);
/// Offset that moves a forged value out of the range that clients write.
const FORGED_VALUE_OFFSET: u64 = 500_000_000;
/// Number of low bits of a stored value that a bit-flip fault can hit.
const FLIPPABLE_BITS: u64 = 40;

/// Returns the message that a Byzantine node sends instead of `msg`, if any.
pub(super) fn forge(state: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    if signer.lie_kind() == LieKind::Denial {
        return forge_denial(msg);
    }
    let forged = |update: &Update| forge_update(signer, update);
    match msg {
        Message::Rumours { updates, wants_reply } => Some(Message::Rumours {
            updates: updates.iter().map(forged).collect(),
            wants_reply: *wants_reply,
        }),
        Message::Updates { updates, wants } => Some(Message::Updates {
            updates: updates.iter().map(forged).collect(),
            wants: wants.clone(),
        }),
        // A digest (`Compare`) has no values to falsify, so send a forged update instead of it.
        Message::Compare { .. } => {
            let (key, item) = state.items.iter().next()?;
            let updates = Batch::inline([forged(&item.update(*key))]);
            Some(Message::Updates { updates, wants: SmallVec::new() })
        }
        Message::Ask | Message::Feedback { .. } => None,
    }
}

/// Forges an update whose version is high enough to override the real one. The forged update
/// normally has a fabricated value. With `LieKind::Opposite`, it is a delete instead, unless the
/// real update is already a delete.
fn forge_update(signer: &ByzantineSigner, update: &Update) -> Update {
    let Claim { version, value } = update.claim;
    let forges_delete = signer.lie_kind() == LieKind::Opposite && value != DELETED;
    // The remainder keeps a value that is already forged from growing with each forgery.
    let value =
        if forges_delete { DELETED } else { value % FORGED_VALUE_OFFSET + FORGED_VALUE_OFFSET };
    let writer = signer.me().node().unwrap_or(version.writer);

    // Move the timestamp ahead so that the forged update wins. Real timestamps are below
    // `FORGED_VERSION_OFFSET`, so a larger one is already forged and is left as it is.
    let stamp = if version.stamp < FORGED_VERSION_OFFSET.0 {
        version.stamp + FORGED_VERSION_OFFSET.0
    } else {
        version.stamp
    };
    Update { claim: Claim { version: Version { stamp, writer }, value }, ..*update }
}

/// Forges a denial: the node claims to know every rumour already and to have no updates.
fn forge_denial(msg: &Message) -> Option<Message> {
    match msg {
        Message::Rumours { wants_reply, .. } => {
            Some(Message::Rumours { updates: Batch::new(), wants_reply: *wants_reply })
        }
        Message::Feedback { heard } => {
            let heard = heard
                .iter()
                .map(|feedback| RumourFeedback { already_known: true, ..*feedback })
                .collect();
            Some(Message::Feedback { heard })
        }
        Message::Updates { .. } => {
            Some(Message::Updates { updates: Batch::new(), wants: SmallVec::new() })
        }
        Message::Ask | Message::Compare { .. } => None,
    }
}

/// Flips a bit of a value in memory, on disk or in a message. Returns whether there was a value.
///
/// `bit` selects both the value (`bit / FLIPPABLE_BITS`, wrapping around) and the bit within it
/// (`bit % FLIPPABLE_BITS`).
pub(super) fn flip_bit(what: Flip<'_, Gossip>, bit: u64) -> bool {
    match what {
        Flip::State(state) => flip_item(&mut state.items, bit),
        Flip::Stable(stable) => flip_item(&mut stable.items, bit),
        Flip::Msg(Message::Rumours { updates, .. } | Message::Updates { updates, .. }) => {
            let index = (bit / FLIPPABLE_BITS % updates.len().max(1) as u64) as usize;
            let Some(update) = updates.get_mut(index) else { return false };
            flip_value(&mut update.claim, bit);
            true
        }
        Flip::Msg(_) => false,
    }
}

fn flip_item(items: &mut imbl::OrdMap<u64, Item>, bit: u64) -> bool {
    let index = (bit / FLIPPABLE_BITS % items.len().max(1) as u64) as usize;
    let Some(key) = items.keys().nth(index).copied() else { return false };
    let Some(item) = items.get_mut(&key) else { return false };
    flip_value(&mut item.claim, bit);
    true
}

fn flip_value(claim: &mut Claim, bit: u64) {
    claim.value ^= 1 << (bit % FLIPPABLE_BITS);
}
