//! Counts the nodes that hold a corrupt copy of one update, as the trace goes on.

use std::collections::BTreeSet;

use crate::sim::names::RunNames;
use crate::sim::{Address, EventKind, ProtocolEvent, Record, StoredVersion};

/// A bit flip changes the value of an update, and leaves its key and its timestamp.
pub(crate) struct CorruptCopies<'a> {
    pub key: u64,
    pub stamp: u64,
    pub names: RunNames<'a>,
    pub holders: BTreeSet<Address>,
}

impl CorruptCopies<'_> {
    /// Returns whether a node stores a corrupt copy in this record.
    pub fn is_stored_in(&self, record: &Record) -> bool {
        self.stored(record).is_some_and(|held| {
            held.version.0 == self.stamp && !self.names.is_written(held.key, held.value)
        })
    }

    /// Updates the holders. A later update of the key replaces a corrupt copy.
    pub fn observe(&mut self, record: &Record) {
        let (Some(node), Some(_)) = (record.who, self.stored(record)) else { return };
        if self.is_stored_in(record) {
            self.holders.insert(node);
        } else {
            self.holders.remove(&node);
        }
    }

    fn stored(&self, record: &Record) -> Option<StoredVersion> {
        match record.what {
            EventKind::Noted(ProtocolEvent::Holds(held)) if held.key == self.key => Some(held),
            _ => None,
        }
    }
}
