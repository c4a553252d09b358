//! The armed timers of one node.
//!
//! Most nodes have so few that a list is faster than a tree. A service that awaits hundreds of
//! responses overflows into the tree.

use std::collections::BTreeMap;

use crate::model::node_runtime_state::ArmedTimer;

/// Number of timers stored in a `Vec`, where linear search is fastest. Further timers overflow into
/// a `BTreeMap`.
const LIST_MAX: usize = 8;

/// A map from keys to armed timers. Iteration order is unspecified.
#[derive(Clone, Debug)]
pub(crate) struct Timers<K> {
    list: Vec<(K, ArmedTimer)>,
    overflow: BTreeMap<K, ArmedTimer>,
}

impl<K: Ord> Timers<K> {
    pub(crate) const fn new() -> Timers<K> {
        Timers { list: Vec::new(), overflow: BTreeMap::new() }
    }

    fn position(&self, key: &K) -> Option<usize> {
        self.list.iter().position(|(stored, _)| stored == key)
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut ArmedTimer> {
        match self.position(key) {
            Some(place) => Some(&mut self.list[place].1),
            None if self.overflow.is_empty() => None,
            None => self.overflow.get_mut(key),
        }
    }

    /// Inserts a timer, which must not already be armed.
    pub(crate) fn add(&mut self, key: K, armed: ArmedTimer) {
        if self.list.len() < LIST_MAX {
            self.list.push((key, armed));
        } else {
            self.overflow.insert(key, armed);
        }
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<ArmedTimer> {
        match self.position(key) {
            Some(place) => Some(self.list.swap_remove(place).1),
            None if self.overflow.is_empty() => None,
            None => self.overflow.remove(key),
        }
    }

    pub(crate) fn clear(&mut self) {
        self.list.clear();
        self.overflow.clear();
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &ArmedTimer)> {
        self.list.iter().map(|(key, armed)| (key, armed)).chain(self.overflow.iter())
    }
}
