//! Tracks which nodes hold a corrupt copy of one update, while reading the trace in order.
//!
//! A copy is *corrupt* if it has the update's key and timestamp, but a value that no client wrote.
//! Each `Record` is one event in the trace. A node emits a `ValueStored` event whenever it stores a
//! version of a key, and `Record::who` is that node.

use std::collections::BTreeSet;

use faultlab_sim::names::RunNames;
use faultlab_sim::{Address, EventKind, ProtocolEvent, Record, StoredVersion};

/// The corrupt copies of one update. Its key and timestamp identify them, because a bit flip
/// changes only the value.
pub struct CorruptCopies<'a> {
    pub key: u64,
    pub stamp: u64,
    /// Knows which values the clients wrote. Any other value is corrupt.
    pub names: RunNames<'a>,
    /// The nodes that hold a corrupt copy after the records observed so far.
    pub holders: BTreeSet<Address>,
}

impl CorruptCopies<'_> {
    /// Returns whether a node stores a corrupt copy in this record.
    pub fn is_stored_in(&self, record: &Record) -> bool {
        let Some(stored) = self.stored_version(record) else { return false };
        let (stamp, _writer) = stored.version;
        stamp == self.stamp && !self.names.is_written(stored.key, stored.value)
    }

    /// Updates the holders. A later update of the key replaces a corrupt copy.
    pub fn observe(&mut self, record: &Record) {
        let Some(node) = record.who else { return };
        if self.stored_version(record).is_none() {
            return;
        }

        if self.is_stored_in(record) {
            self.holders.insert(node);
        } else {
            self.holders.remove(&node);
        }
    }

    /// Returns the version of the key that a node stores in this record, if any.
    fn stored_version(&self, record: &Record) -> Option<StoredVersion> {
        match record.what {
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) if stored.key == self.key => {
                Some(stored)
            }
            _ => None,
        }
    }
}
