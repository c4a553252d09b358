//! The replicated log. Entries are indexed from 1, and their terms never decrease.
//!
//! A membership change is stored as a no-op entry. Its *configuration* (the new set of voters) is
//! kept in a separate list, under the index of that entry. `Log` and `Entries` each have such a
//! list.

use std::sync::Arc;

use faultlab_sim::Slot;
use faultlab_sim::collections::ChunkedList;

use super::cluster_configuration::Members;
use crate::protocols::common::kv_store::{self, Command};

/// A Raft log entry: a command and the term in which it was created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry {
    /// The term in which a leader created the entry.
    pub term: u64,
    /// The state machine command. `None` for a new leader's no-op (§8) and for configuration
    /// entries.
    pub command: Option<Command>,
}

impl Entry {
    /// Creates a no-op entry.
    pub(crate) const fn no_op(term: u64) -> Entry {
        Entry { term, command: None }
    }

    /// Returns the entry as a protocol-independent `Slot`, the form in which the trace records it
    /// for the invariant checks.
    pub(crate) fn slot(&self) -> Slot {
        kv_store::slot(self.term, self.command.as_ref())
    }
}

/// A batch of entries, shared between the messages that carry it. An empty batch does not allocate.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entries {
    entries: Option<Arc<[Entry]>>,
    /// The cluster membership configurations that these entries carry, each with its log index.
    configurations: Option<Arc<[(u64, Members)]>>,
}

impl Entries {
    /// The empty batch, which makes an `AppendEntries` a heartbeat (§5.2).
    pub(crate) const NONE: Entries = Entries { entries: None, configurations: None };

    /// Creates a batch of one entry.
    pub(crate) fn one(entry: Entry) -> Entries {
        Entries { entries: Some(Arc::new([entry])), configurations: None }
    }

    /// Creates a batch of one entry that changes the membership.
    pub(super) fn configuration(index: u64, term: u64, members: Members) -> Entries {
        let configurations: Arc<[_]> = Arc::new([(index, members)]);
        Entries { configurations: Some(configurations), ..Entries::one(Entry::no_op(term)) }
    }

    pub(crate) fn as_slice(&self) -> &[Entry] {
        self.entries.as_deref().unwrap_or(&[])
    }

    /// Returns the number of entries in the batch.
    pub(crate) fn len(&self) -> u64 {
        self.as_slice().len() as u64
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_none()
    }

    /// Returns all but the first `count` entries, without copying if `count` is 0.
    #[must_use]
    pub(crate) fn skip(&self, count: usize) -> Entries {
        if count == 0 {
            self.clone()
        } else {
            self.with_entries(self.as_slice()[count..].iter().copied())
        }
    }

    /// Returns a copy of this batch with its log entries replaced by `entries`. The membership
    /// configurations that the batch carries are kept.
    #[must_use]
    pub(super) fn with_entries(&self, entries: impl IntoIterator<Item = Entry>) -> Entries {
        Entries { configurations: self.configurations.clone(), ..entries.into_iter().collect() }
    }
}

impl FromIterator<Entry> for Entries {
    fn from_iter<I: IntoIterator<Item = Entry>>(iter: I) -> Entries {
        let entries: Arc<[Entry]> = iter.into_iter().collect();
        Entries { entries: (!entries.is_empty()).then_some(entries), configurations: None }
    }
}

/// The Raft log. Clones share their entries, so snapshots of a long log are cheap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Log {
    entries: ChunkedList<Entry>,
    /// The cluster membership configurations in the log, each with its log index, oldest first.
    configurations: Vec<(u64, Members)>,
}

impl Log {
    /// Returns the index of the last entry, or 0 if the log is empty.
    pub fn last_index(&self) -> u64 {
        self.entries.len() as u64
    }

    /// Returns the term of the last entry, or 0 if the log is empty.
    pub(crate) fn last_term(&self) -> u64 {
        self.entries.last().map_or(0, |entry| entry.term)
    }

    /// Returns the entry at a 1-based index.
    pub(crate) fn get(&self, index: u64) -> Option<Entry> {
        self.entries.get(index.checked_sub(1)? as usize).copied()
    }

    /// Lists the values that the entries after index `after` write to `key`, newest first.
    pub(super) fn values_of(&self, key: u64, after: u64) -> impl Iterator<Item = u64> {
        let indexes = (after + 1..=self.last_index()).rev();
        indexes.filter_map(move |index| self.get(index)?.command?.op.value_for(key))
    }

    /// Returns the term of the entry at `index`. Index 0 has term 0 in every log.
    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        if index == 0 { Some(0) } else { self.get(index).map(|entry| entry.term) }
    }

    /// Appends an entry.
    pub(crate) fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    /// Appends entries, and records any membership configurations that they carry.
    pub(crate) fn extend(&mut self, entries: &Entries) {
        let last = self.last_index();
        for entry in entries.as_slice() {
            self.push(*entry);
        }
        if let Some(configurations) = &entries.configurations {
            // A batch that `Entries::skip` has shortened still carries the configurations of the
            // skipped entries. The log already has those.
            self.configurations.extend(configurations.iter().filter(|(index, _)| *index > last));
        }
    }

    /// Returns the newest membership configuration in the log, with its index.
    pub(super) fn latest_configuration(&self) -> Option<(u64, Members)> {
        self.configurations.last().copied()
    }

    /// Iterates over the membership configurations in the log, oldest first.
    pub(super) fn configurations(&self) -> impl DoubleEndedIterator<Item = Members> + '_ {
        self.configurations.iter().map(|(_, members)| *members)
    }

    /// Returns the membership configuration that the entry at `index` carries, if any.
    pub(super) fn configuration_at(&self, index: u64) -> Option<Members> {
        self.configurations.iter().rfind(|(at, _)| *at == index).map(|(_, members)| *members)
    }

    /// Converts the entry at `index` to the protocol-independent `Slot` that the trace records. For
    /// a membership configuration entry, the slot's `content` is a hash of the members.
    pub(super) fn slot(&self, index: u64, entry: &Entry) -> Slot {
        let slot = entry.slot();
        self.configuration_at(index)
            .map_or(slot, |members| Slot { content: members.content(), ..slot })
    }

    /// Flips a bit in one entry's value. Returns `false` if no entry has a value.
    pub(super) fn flip_bit(&mut self, bit: u64) -> bool {
        kv_store::flip_one(self.entries.iter_mut().filter_map(|entry| entry.command.as_mut()), bit)
    }

    /// Removes all entries after index `last`.
    pub(crate) fn truncate(&mut self, last: u64) {
        self.entries.truncate(last as usize);
        self.configurations.retain(|(index, _)| *index <= last);
    }

    /// Returns up to `limit` entries, starting at index `first`.
    pub(crate) fn slice(&self, first: u64, limit: u64) -> Entries {
        let mut slice = if first == self.last_index() {
            self.get(first).map_or(Entries::NONE, Entries::one)
        } else {
            let limit = limit.min((self.last_index() + 1).saturating_sub(first));
            // Clamp the start position to the log's length. `first` can be past the end if a
            // follower acknowledged entries that this node has since lost.
            let skipped = first.saturating_sub(1).min(self.last_index()) as usize;
            (skipped..skipped + limit as usize).map(|place| self.entries[place]).collect()
        };

        // Attach the configurations that belong to these entries.
        let sent = first..first + slice.len();
        if self.configurations.iter().any(|(index, _)| sent.contains(index)) {
            let carried = self.configurations.iter().filter(|(index, _)| sent.contains(index));
            slice.configurations = Some(carried.copied().collect());
        }
        slice
    }

    /// Iterates over the entries in index order.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Entry> + ExactSizeIterator + '_ {
        (0..self.entries.len()).map(|place| &self.entries[place])
    }

    /// Returns the index of the first entry with a term of at least `term`, or one past the end.
    /// Uses binary search, since terms never decrease.
    pub(crate) fn first_since(&self, term: u64) -> u64 {
        let mut low = 1;
        let mut high = self.last_index() + 1;
        while low < high {
            let middle = low + (high - low) / 2;
            if self.term_at(middle).is_some_and(|found| found < term) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slice_past_the_end_is_empty() {
        assert_eq!(Log::default().slice(5, 10).len(), 0);
    }
}
