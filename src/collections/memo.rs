//! What is remembered by key for the rest of a run.

use std::hash::Hash;

use imbl::OrdMap;

use super::Table;

/// How many keys are kept in plain memory at most, and so copied with each snapshot.
const RECENT_MAX: usize = 1_792;

/// Values by key, of which none is ever forgotten.
#[derive(Clone, Debug)]
pub struct Memo<K: Ord, V> {
    /// What was asked for lately. It counts where both have a key.
    recent: Table<K, V>,
    shared: OrdMap<K, V>,
}

impl<K: Ord, V> Default for Memo<K, V> {
    fn default() -> Self {
        Memo { recent: Table::default(), shared: OrdMap::new() }
    }
}

impl<K: Copy + Ord + Hash, V: Clone> Memo<K, V> {
    pub fn get(&self, key: K) -> Option<&V> {
        self.recent.get(key).or_else(|| self.shared.get(&key))
    }

    /// Returns the value of a key, which is made where there is none.
    pub fn get_or(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        if self.recent.len() >= RECENT_MAX {
            self.shared.extend(self.recent.drain());
        }
        self.recent.get_or(key, || self.shared.get(&key).cloned().unwrap_or_else(make))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_shared_long_ago_is_found_and_changed_and_no_copy_sees_that() {
        let mut memo = Memo::default();
        let keys = 0..3 * RECENT_MAX;
        keys.clone().for_each(|key| _ = memo.get_or(key, || key));
        let copy = memo.clone();
        keys.clone().for_each(|key| *memo.get_or(key, || 0) += 1);
        for key in keys.clone() {
            assert_eq!((memo.get(key), copy.get(key)), (Some(&(key + 1)), Some(&key)));
        }
        assert_eq!(memo.get(keys.end), None);
    }
}
