//! A sorted map for collections whose size the scenario bounds.
//!
//! `BTreeMap` generates about 35 kB of code for every pair of key and value types, which made it
//! the largest part of the build. This map is two vectors, so its search is compiled once per key
//! type. Lookups take logarithmic time, but insertions and removals take linear time.

use std::borrow::Borrow;
use std::fmt::{self, Debug};
use std::ops::{Bound, Index, RangeBounds};
use std::{mem, slice, vec};

use serde::{Serialize, Serializer};

/// A map that iterates in key order. Its methods behave like those of `BTreeMap`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SmallMap<K, V> {
    /// Sorted and distinct.
    keys: Vec<K>,
    /// The value of the key at the same position.
    values: Vec<V>,
}

impl<K, V> SmallMap<K, V> {
    pub const fn new() -> Self {
        SmallMap { keys: Vec::new(), values: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub fn clear(&mut self) {
        self.keys.clear();
        self.values.clear();
    }

    pub fn iter(&self) -> Pairs<slice::Iter<'_, K>, slice::Iter<'_, V>> {
        Pairs { keys: self.keys.iter(), values: self.values.iter() }
    }

    pub(crate) fn iter_mut(&mut self) -> Pairs<slice::Iter<'_, K>, slice::IterMut<'_, V>> {
        Pairs { keys: self.keys.iter(), values: self.values.iter_mut() }
    }

    pub fn keys(&self) -> slice::Iter<'_, K> {
        self.keys.iter()
    }

    pub fn values(&self) -> slice::Iter<'_, V> {
        self.values.iter()
    }

    pub fn values_mut(&mut self) -> slice::IterMut<'_, V> {
        self.values.iter_mut()
    }

    pub fn into_values(self) -> vec::IntoIter<V> {
        self.values.into_iter()
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut retained = 0;
        for index in 0..self.len() {
            if keep(&self.keys[index], &mut self.values[index]) {
                self.keys.swap(retained, index);
                self.values.swap(retained, index);
                retained += 1;
            }
        }
        self.keys.truncate(retained);
        self.values.truncate(retained);
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        search(&self.keys, key).is_ok()
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.values[search(&self.keys, key).ok()?])
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        Some(&mut self.values[search(&self.keys, key).ok()?])
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let index = search(&self.keys, key).ok()?;
        self.keys.remove(index);
        Some(self.values.remove(index))
    }
}

impl<K: Ord, V> SmallMap<K, V> {
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match search(&self.keys, &key) {
            Ok(index) => Some(mem::replace(&mut self.values[index], value)),
            Err(index) => {
                self.keys.insert(index, key);
                self.values.insert(index, value);
                None
            }
        }
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    pub fn range(
        &self,
        range: impl RangeBounds<K>,
    ) -> Pairs<slice::Iter<'_, K>, slice::Iter<'_, V>> {
        let from_start = (range.start_bound(), Bound::Unbounded);
        let up_to_end = (Bound::Unbounded, range.end_bound());
        let start = self.keys.partition_point(|key| !from_start.contains(key));
        let end = self.keys.partition_point(|key| up_to_end.contains(key));
        Pairs { keys: self.keys[start..end].iter(), values: self.values[start..end].iter() }
    }
}

/// A free function, so that it does not depend on the type of the values.
fn search<K: Borrow<Q>, Q: Ord + ?Sized>(keys: &[K], key: &Q) -> Result<usize, usize> {
    keys.binary_search_by(|stored| stored.borrow().cmp(key))
}

/// The place of a key in a map, which may not have a value yet.
pub struct Entry<'a, K, V> {
    map: &'a mut SmallMap<K, V>,
    key: K,
}

impl<'a, K: Ord, V> Entry<'a, K, V> {
    pub fn and_modify(self, modify: impl FnOnce(&mut V)) -> Self {
        if let Some(value) = self.map.get_mut(&self.key) {
            modify(value);
        }
        self
    }

    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        let Entry { map, key } = self;
        let index = match search(&map.keys, &key) {
            Ok(index) => index,
            Err(index) => {
                map.values.insert(index, make());
                map.keys.insert(index, key);
                index
            }
        };
        &mut map.values[index]
    }

    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// An iterator over keys and their values. `Zip` would do the same with several times the code.
#[derive(Clone)]
pub struct Pairs<Keys, Values> {
    keys: Keys,
    values: Values,
}

impl<Keys: Iterator, Values: Iterator> Iterator for Pairs<Keys, Values> {
    type Item = (Keys::Item, Values::Item);

    fn next(&mut self) -> Option<Self::Item> {
        if let (Some(key), Some(value)) = (self.keys.next(), self.values.next()) {
            return Some((key, value));
        }
        None
    }
}

impl<K, V> IntoIterator for SmallMap<K, V> {
    type Item = (K, V);
    type IntoIter = Pairs<vec::IntoIter<K>, vec::IntoIter<V>>;

    fn into_iter(self) -> Self::IntoIter {
        Pairs { keys: self.keys.into_iter(), values: self.values.into_iter() }
    }
}

impl<'a, K, V> IntoIterator for &'a SmallMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Pairs<slice::Iter<'a, K>, slice::Iter<'a, V>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SmallMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = Pairs<slice::Iter<'a, K>, slice::IterMut<'a, V>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SmallMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = SmallMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V> Extend<(K, V)> for SmallMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SmallMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the key is in the map")
    }
}

impl<K, V> Default for SmallMap<K, V> {
    fn default() -> Self {
        SmallMap::new()
    }
}

impl<K: Debug, V: Debug> Debug for SmallMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Serialize, V: Serialize> Serialize for SmallMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::rng::mix;

    #[test]
    fn agrees_with_a_btree_map_under_random_operations() {
        let (mut small, mut btree) = (SmallMap::new(), BTreeMap::new());
        for step in 0..5_000 {
            let (key, operation) = (mix(step) % 40, mix(!step) % 20);
            match operation {
                0..8 => assert_eq!(small.insert(key, step), btree.insert(key, step)),
                8..12 => assert_eq!(small.remove(&key), btree.remove(&key)),
                12..19 => {
                    *small.entry(key).and_modify(|value| *value /= 2).or_insert(step) += 1;
                    *btree.entry(key).and_modify(|value| *value /= 2).or_insert(step) += 1;
                }
                _ => {
                    small.retain(|stored, value| (stored + *value) % 3 != 0);
                    btree.retain(|stored, value| (stored + *value) % 3 != 0);
                }
            }
            assert!(small.iter().eq(&btree), "after step {step}");
            assert_eq!(small.get(&key), btree.get(&key));
            assert!(small.range(..key).eq(btree.range(..key)));
            assert!(small.range(key..=key + 5).eq(btree.range(key..=key + 5)));
        }
        assert_eq!(format!("{small:?}"), format!("{btree:?}"));
        assert_eq!(serde_json::to_value(&small).ok(), serde_json::to_value(&btree).ok());
    }
}
