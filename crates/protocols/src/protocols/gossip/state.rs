//! A gossip node's state: the durable key-value store, and the volatile list of rumours that it is
//! spreading.
//!
//! A *death certificate* is a tombstone: an item that records a delete. A *digest* lists the
//! versions in a store, so that two nodes can find their differences (anti-entropy).

use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Instant, StoredVersion};
use imbl::OrdMap;

use super::message::{Claim, ClientSignature, DigestEntry, Update, Version};

/// The stored state of one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Item {
    /// The stored value and its version.
    pub(crate) claim: Claim,
    /// The client's signature.
    pub(crate) signature: Option<ClientSignature>,
    /// Local time at which this node received the item.
    pub learnt: Instant,
}

impl Item {
    /// Converts the item to an update for sending.
    pub(crate) const fn update(&self, key: u64) -> Update {
        Update { key, claim: self.claim, signature: self.signature }
    }

    /// A plain name for `digest_entry`.
    pub(super) const fn digest_entry(&self, key: u64) -> DigestEntry {
        DigestEntry { key, version: self.claim.version, checksum: mix(self.claim.value) as u32 }
    }

    /// Converts the item to the form in which it is reported to the correctness checks (oracles).
    pub(crate) fn stored_version(&self, key: u64) -> StoredVersion {
        self.update(key).stored_version()
    }
}

/// A hot rumour: an update that the node is still spreading.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ActiveRumour {
    /// The key whose update is being spread. The rumour carries whatever the node currently stores
    /// for this key.
    pub(crate) key: u64,
    /// Number of times that the rumour was sent redundantly. The node stops spreading it when this
    /// reaches the configured `k`.
    pub(crate) redundant_sends: u16,
    /// Whether the rumour was new to any recipient in the current period.
    pub(crate) useful: bool,
    /// Whether any recipient in the current period already knew the rumour.
    pub(crate) useless: bool,
}

impl ActiveRumour {
    /// Creates a rumour that has not been sent yet.
    pub(crate) const fn new(key: u64) -> ActiveRumour {
        ActiveRumour { key, redundant_sends: 0, useful: false, useless: false }
    }
}

/// Durable state, which survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    pub(crate) items: OrdMap<u64, Item>,
}

/// An update to the durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Delta {
    /// Stores an item under a key.
    Put(u64, Item),
    /// Removes a key.
    Drop(u64),
}

impl Delta {
    /// Applies the update to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        match self {
            Delta::Put(key, item) => stable.items.insert(*key, *item),
            Delta::Drop(key) => stable.items.remove(key),
        };
    }
}

/// A node's in-memory state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's number.
    pub(crate) me: u16,
    /// Offset of this node's periodic timers, in microseconds, so that nodes do not all gossip at
    /// the same moment. It is zero in synchronous mode.
    pub(crate) phase: u64,

    // `items` and `certificates` hold the data that survives a crash, because it is also on disk.
    /// The stored value and version of each key.
    pub items: OrdMap<u64, Item>,
    /// Index of the death certificates in `items`, as (version, key), oldest first.
    pub(crate) certificates: OrdMap<(Version, u64), ()>,

    // The remaining fields are kept only in memory.
    /// The highest version that this node has seen.
    pub(crate) newest: Version,
    /// The updates that the node is still spreading, oldest first.
    pub hot: Vec<ActiveRumour>,
    /// Whether the rumour timer is armed.
    pub(crate) armed: bool,
    /// The first key of the next anti-entropy digest.
    pub(crate) cursor: u64,
    /// Total number of rumours that this node has sent.
    pub rumours_sent: u64,
}

impl State {
    /// Creates the state from the disk's contents.
    pub(crate) fn new(me: u16, phase: u64, disk: Stable) -> State {
        let tombstones = disk.items.iter().filter(|(_, item)| item.claim.is_certificate());
        let certificates = tombstones.map(|(key, item)| ((item.claim.version, *key), ()));
        let newest = disk.items.values().map(|item| item.claim.version).max();
        State {
            me,
            phase,
            certificates: certificates.collect(),
            newest: newest.unwrap_or_default(),
            items: disk.items,
            hot: Vec::new(),
            armed: false,
            cursor: 0,
            rumours_sent: 0,
        }
    }

    /// Returns the value of a key, or `None` if it is absent or deleted.
    pub(crate) fn read(&self, key: u64) -> Option<u64> {
        let item = self.items.get(&key).filter(|item| !item.claim.is_certificate());
        item.map(|item| item.claim.value)
    }

    pub(crate) const fn address(&self) -> Address {
        Address::Node(self.me)
    }

    /// Returns an invariant that this state violates, if any. To stay cheap with many keys, this
    /// checks only the latest rumour and the next certificate to expire.
    pub(super) fn broken_invariant(&self) -> Option<&'static str> {
        if let Some(hot) = self.hot.last() {
            if !self.armed {
                return Some("a node that has rumours has armed its rumour timer");
            }
            if self.items.get(&hot.key).is_none_or(|item| item.claim.version > self.newest) {
                return Some("a rumour is about a stored item, no newer than the newest version");
            }
        }

        let ((version, key), ()) = self.certificates.get_min()?;
        let claim = self.items.get(key).map(|item| item.claim);
        let is_stored =
            claim.is_some_and(|claim| claim.is_certificate() && claim.version == *version);
        (!is_stored).then_some("an indexed death certificate is stored")
    }
}
