//! A map that retains its entries for the rest of a run and is cheap to snapshot.

use std::hash::Hash;

use imbl::OrdMap;

use super::Table;

/// Maximum number of entries in the `recent` hash table, which is copied in full on every clone.
/// Older entries move to a persistent map that clones share. This many entries fit in a table of
/// 2,048 buckets, which grows when it is 7/8 full.
const RECENT_MAX: usize = 1_792;

/// An insert-only map that is cheap to clone, because clones share all but the recently updated
/// entries.
#[derive(Clone, Debug)]
pub struct SnapshotMap<K: Ord, V> {
    /// Entries that were recently inserted or accessed through `get_or_insert_with`. Lookups check
    /// this table before the `shared` map.
    recent: Table<K, V>,
    shared: OrdMap<K, V>,
}

impl<K: Ord, V> Default for SnapshotMap<K, V> {
    fn default() -> Self {
        SnapshotMap { recent: Table::default(), shared: OrdMap::new() }
    }
}

impl<K: Copy + Ord + Hash, V: Clone> SnapshotMap<K, V> {
    pub fn get(&self, key: K) -> Option<&V> {
        self.recent.get(key).or_else(|| self.shared.get(&key))
    }

    /// Returns the value for `key`, inserting the result of `make` if it is absent.
    pub fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        if self.recent.len() >= RECENT_MAX {
            self.shared.extend(self.recent.drain());
        }
        // The caller may modify the value, so copy a shared entry into `recent`, where it hides the
        // shared one.
        self.recent.get_or_insert_with(key, || self.shared.get(&key).cloned().unwrap_or_else(make))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn updating_shared_entries_does_not_affect_clones() {
        let mut memo = SnapshotMap::default();
        let keys = 0..3 * RECENT_MAX;
        keys.clone().for_each(|key| _ = memo.get_or_insert_with(key, || key));
        let copy = memo.clone();
        keys.clone().for_each(|key| *memo.get_or_insert_with(key, || 0) += 1);
        for key in keys.clone() {
            assert_eq!((memo.get(key), copy.get(key)), (Some(&(key + 1)), Some(&key)));
        }
        assert_eq!(memo.get(keys.end), None);
    }
}
