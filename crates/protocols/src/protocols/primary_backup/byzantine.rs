//! Message forgery by Byzantine replicas, and the effect of bit flips.
//!
//! The primary sends all its data to the backups in an `Update`. A replica sends all its data to a
//! new primary in a `FenceReply`. `LieKind` is the configured kind of misbehaviour: `Opposite` and
//! `Value` falsify data, and `Denial` hides it.

use faultlab_sim::{ByzantineSigner, Flip, LieKind};

use super::message::{Message, Version};
use super::{PrimaryBackup, Stable, State};
use crate::protocols::common::kv_store::Store;

/// The bit that a Byzantine replica flips in its key-value data to produce a forged copy.
const FORGED_BIT: u64 = 7;

/// Returns the message that a Byzantine replica sends instead of `msg`, or `None` if its `LieKind`
/// does not affect this message.
pub(super) fn forge(msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    Some(match (signer.lie_kind(), msg) {
        // Replace the key-value data in the message with a corrupted copy.
        (LieKind::Opposite | LieKind::Value, Message::Update { version, store }) => {
            Message::Update { version: *version, store: forge_store(store) }
        }
        (LieKind::Value, Message::FenceReply { epoch, version, store }) => {
            Message::FenceReply { epoch: *epoch, version: *version, store: forge_store(store) }
        }
        // When a new primary asks for this replica's data, claim to have none.
        (LieKind::Denial, Message::FenceReply { epoch, .. }) => Message::FenceReply {
            epoch: *epoch,
            version: Version::default(),
            store: Store::default(),
        },
        _ => return None,
    })
}

fn forge_store(store: &Store) -> Store {
    let mut forged = store.clone();
    forged.flip(FORGED_BIT);
    forged
}

/// Flips one bit of a value in the key-value data held in memory, on disk or in a message. Returns
/// whether there was a value to corrupt.
pub(super) fn flip_bit(what: &mut Flip<'_, PrimaryBackup>, bit: u64) -> bool {
    match what {
        Flip::State(State { store, .. })
        | Flip::Stable(Stable { store, .. })
        | Flip::Msg(Message::Update { store, .. } | Message::FenceReply { store, .. }) => {
            store.flip(bit)
        }
        Flip::Msg(_) => false,
    }
}
