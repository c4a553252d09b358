//! A replica's local storage: the newest version of each key, and recent request IDs for
//! deduplication.
//!
//! The highest version wins. A retried write must therefore reuse the version of its first attempt,
//! or it could overwrite a later write. A `call` here is a request ID packed into a `u64`, with the
//! client in the high 32 bits and the request's serial number in the low 32.

use std::collections::VecDeque;

use faultlab_sim::{Address, CallId, StoredVersion};
use imbl::OrdMap;

/// Maximum number of keys per replica. Writes that would add more are not stored.
pub(crate) const KEYS_MAX: usize = 1_000_000;
/// Number of request IDs remembered per client: twice as many as a client can have in progress.
pub(crate) const CALLS_KEPT: usize = 2 * CallId::OPEN_MAX;

/// The version of a value, ordered by timestamp and then by node ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// Timestamp: the coordinator's clock in microseconds, or its logical counter.
    pub(crate) stamp: u64,
    /// ID of the node that coordinated the write, which breaks ties between equal timestamps.
    pub(crate) coordinator: u16,
}

/// A value with its version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VersionedValue {
    pub(crate) version: Version,
    pub(crate) value: u64,
    /// The ID of the client request that wrote the value, packed by `CallId::key`.
    pub(crate) call: u64,
}

/// One client's recent writes as (packed request ID, assigned version), oldest first. Used to
/// deduplicate retries.
type RecentWrites = VecDeque<(u64, Version)>;

/// A replica's local storage. Clones share unchanged data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ReplicaStore {
    values: OrdMap<u64, VersionedValue>,
    /// Keyed by client.
    recent_writes: OrdMap<u64, RecentWrites>,
}

impl ReplicaStore {
    /// Returns the versioned value for a key.
    pub(crate) fn get(&self, key: u64) -> Option<VersionedValue> {
        self.values.get(&key).copied()
    }

    /// Iterates over the entries from `key` onward, in ascending order.
    pub(crate) fn from(&self, key: u64) -> impl Iterator<Item = (u64, VersionedValue)> + '_ {
        self.values.range(key..).map(|(key, versioned)| (*key, *versioned))
    }

    /// Returns the number of keys.
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns the version assigned to a request's write, if known.
    pub(crate) fn version_of(&self, call: u64) -> Option<Version> {
        let calls = self.recent_writes.get(&client_of(call))?;
        calls.iter().rev().find(|(known, _)| *known == call).map(|(_, version)| *version)
    }

    /// Returns whether `versioned` would be stored: it is newer than the current value, or the key
    /// is new and the store is not full.
    pub(crate) fn is_newer(&self, key: u64, versioned: &VersionedValue) -> bool {
        match self.values.get(&key) {
            Some(stored) => versioned.version > stored.version,
            None => self.values.len() < KEYS_MAX,
        }
    }

    /// Stores `versioned` if it is newer than the current value, and records its request ID either
    /// way.
    pub(crate) fn store_if_newer(&mut self, key: u64, versioned: VersionedValue) {
        if self.is_newer(key, &versioned) {
            self.values.insert(key, versioned);
        }
        if self.version_of(versioned.call).is_some() {
            return;
        }
        let calls = self.recent_writes.entry(client_of(versioned.call)).or_default();
        calls.push_back((versioned.call, versioned.version));
        if calls.len() > CALLS_KEPT {
            calls.pop_front();
        }
    }

    /// Returns the highest timestamp among the stored values.
    pub(crate) fn highest_stamp(&self) -> u64 {
        self.values.values().map(|versioned| versioned.version.stamp).max().unwrap_or(0)
    }

    /// Simulates corruption by flipping one bit of one stored value. Returns `false` if the store
    /// is empty.
    pub(super) fn flip_bit(&mut self, bit: u64) -> bool {
        // `bit / 32` selects the value, and `bit % 32` the bit within it.
        let Some(index) = (bit / 32).checked_rem(self.len() as u64) else { return false };
        let Some(key) = self.values.keys().nth(index as usize).copied() else { return false };
        let Some(versioned) = self.values.get_mut(&key) else { return false };
        versioned.flip_bit(bit);
        true
    }
}

/// Returns the client's part of a request ID that `CallId::key` has packed.
const fn client_of(call: u64) -> u64 {
    call >> 32
}

impl VersionedValue {
    /// Simulates corruption by flipping one of the low 32 bits of the value.
    pub(super) const fn flip_bit(&mut self, bit: u64) {
        self.value ^= 1 << (bit % 32);
    }

    /// Returns this versioned value of `key` in the form that trace events record.
    pub(crate) const fn stored_version(&self, key: u64) -> StoredVersion {
        let version = (self.version.stamp, Address::Node(self.version.coordinator));
        StoredVersion { key, version, value: self.value }
    }
}
