//! Tracks which version of one key each replica stores, and which versions have yet to reach all
//! replicas.
//!
//! An `Option<Version>` of `None` means "no version", and compares as older than every version.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, Instant, Record};

use super::is_alive;
use crate::oracles::GroundTruth;
use crate::oracles::progress::TimedEvent;
use crate::oracles::progress::open_writes::Version;

/// Maximum number of versions per key that are tracked as missing from some replica. Beyond that,
/// the second oldest is dropped; the oldest is kept because lag is measured from it.
const VERSIONS_MAX: usize = 64;

#[derive(Clone, Debug, Default)]
pub(super) struct KeyState {
    /// The version stored by each replica.
    pub stored_versions: SmallMap<Address, Version>,
    /// The versions that some replica lacks, in the order in which they were first stored.
    unreplicated: Vec<Unreplicated>,
    /// Time since which at least one running replica has been lagging on this key, without
    /// interruption.
    pub lagging_since: Option<Instant>,
    /// The newest version that was acknowledged to a client.
    pub acknowledged: Option<Version>,
}

#[derive(Clone, Copy, Debug)]
struct Unreplicated {
    version: Version,
    first_stored: TimedEvent,
}

impl KeyState {
    pub(crate) fn record_stored(
        &mut self,
        record: &Record,
        replica: Address,
        version: Version,
        replica_count: usize,
    ) {
        self.stored_versions.insert(replica, version);

        // Start to track a version when the first replica stores it, unless a newer one is already
        // on its way.
        let is_on_another_replica = self
            .stored_versions
            .iter()
            .any(|(other, other_version)| *other != replica && *other_version >= version);
        if !is_on_another_replica && self.is_newer_than_unreplicated(version) {
            self.add_unreplicated(record, version);
            if self.unreplicated.len() > VERSIONS_MAX {
                self.unreplicated.remove(1);
            }
        }

        // Once every replica has the key, stop tracking the versions that all of them have reached.
        if self.stored_versions.len() == replica_count {
            let oldest_stored = self.stored_versions.values().min().copied();
            self.unreplicated.retain(|entry| Some(entry.version) > oldest_stored);
        }
    }

    /// Forgets the unacknowledged versions that only crashed replicas have. Returns whether there
    /// were any. A replica reports its versions again if it restarts.
    pub(crate) fn forget_unacknowledged(&mut self, record: &Record, truth: &GroundTruth) -> bool {
        let alive = self.stored_versions.iter().filter(|(replica, _)| is_alive(truth, **replica));
        let newest_alive = alive.map(|(_, version)| *version).max();
        let newest_required = newest_alive.max(self.acknowledged);
        if self.newest_stored() <= newest_required {
            return false;
        }

        self.stored_versions.retain(|_, version| Some(*version) <= newest_required);
        self.unreplicated.retain(|entry| Some(entry.version) <= newest_required);

        // `record_stored` skips a version if a newer one is already tracked. The newer ones are
        // gone now, so track the newest version that a live replica has.
        if let Some(version) = newest_alive
            && self.is_newer_than_unreplicated(version)
        {
            self.add_unreplicated(record, version);
        }
        true
    }

    pub(crate) fn forget_replica(&mut self, record: &Record, replica: Address) {
        let newest_before = self.newest_stored();
        self.stored_versions.remove(&replica);

        // If all replicas had the newest version, it was no longer tracked. Track it again, because
        // this replica may have lost it.
        if let Some(version) = newest_before
            && self.unreplicated.is_empty()
        {
            self.add_unreplicated(record, version);
        }

        // A version that is newer than what the replicas still store can no longer spread.
        let newest_left = self.newest_stored();
        self.unreplicated.retain(|entry| Some(entry.version) <= newest_left);
    }

    fn add_unreplicated(&mut self, record: &Record, version: Version) {
        self.unreplicated.push(Unreplicated { version, first_stored: TimedEvent::of(record) });
    }

    fn is_newer_than_unreplicated(&self, version: Version) -> bool {
        self.unreplicated.iter().all(|entry| entry.version < version)
    }

    pub(crate) fn newest_stored(&self) -> Option<Version> {
        self.stored_versions.values().max().copied()
    }

    /// Returns when the oldest version that `replica` lacks was first stored.
    pub(crate) fn oldest_missing(&self, replica: Address) -> Option<TimedEvent> {
        let stored = self.stored_versions.get(&replica).copied();
        let missing = self.unreplicated.iter().find(|entry| stored < Some(entry.version))?;
        Some(missing.first_stored)
    }
}
