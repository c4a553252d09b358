//! The armed timers of one node.
//!
//! Most nodes have so few that a list is faster than a tree. A service that awaits hundreds of
//! responses overflows into the tree.

use std::collections::BTreeMap;

use crate::sim::model::node::Armed;

/// Number of timers stored in a `Vec`, where linear search is fastest. Further timers overflow into
/// a `BTreeMap`.
const FEW: usize = 8;

/// A map from keys to armed timers. Iteration order is unspecified.
#[derive(Clone, Debug)]
pub(crate) struct Timers<K> {
    few: Vec<(K, Armed)>,
    more: BTreeMap<K, Armed>,
}

impl<K: Ord> Timers<K> {
    pub const fn new() -> Timers<K> {
        Timers { few: Vec::new(), more: BTreeMap::new() }
    }

    fn place(&self, key: &K) -> Option<usize> {
        self.few.iter().position(|(known, _)| known == key)
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut Armed> {
        match self.place(key) {
            Some(place) => Some(&mut self.few[place].1),
            None if self.more.is_empty() => None,
            None => self.more.get_mut(key),
        }
    }

    /// Inserts a timer, which must not already be armed.
    pub fn add(&mut self, key: K, armed: Armed) {
        if self.few.len() < FEW {
            self.few.push((key, armed));
        } else {
            self.more.insert(key, armed);
        }
    }

    pub fn remove(&mut self, key: &K) -> Option<Armed> {
        match self.place(key) {
            Some(place) => Some(self.few.swap_remove(place).1),
            None if self.more.is_empty() => None,
            None => self.more.remove(key),
        }
    }

    pub fn clear(&mut self) {
        self.few.clear();
        self.more.clear();
    }

    pub fn iter(&self) -> impl Iterator<Item = (&K, &Armed)> {
        self.few.iter().map(|(key, armed)| (key, armed)).chain(self.more.iter())
    }
}
