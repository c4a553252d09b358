//! A growable list whose clones share everything except a short tail.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use imbl::Vector;

/// Number of items in a shared chunk. After moving items into chunks, the tail retains at least
/// this many, so recently pushed items never need a tree lookup.
const CHUNK: usize = 32;

/// A list that is cheap to clone. Equality depends only on the items, not on how they are chunked.
#[derive(Clone)]
pub struct Chunks<T: Clone> {
    shared: Vector<Arc<[T]>>,
    /// Number of items already popped from the front of the first chunk.
    gone: usize,
    /// Number of items in the shared chunks, which is also the index of the first item in the
    /// unshared tail.
    before: usize,
    end: Vec<T>,
}

impl<T: Clone> Default for Chunks<T> {
    fn default() -> Self {
        Chunks { shared: Vector::new(), gone: 0, before: 0, end: Vec::new() }
    }
}

impl<T: Clone> Chunks<T> {
    pub fn len(&self) -> usize {
        self.before + self.end.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    pub fn get(&self, place: usize) -> Option<&T> {
        match place.checked_sub(self.before) {
            Some(place) => self.end.get(place),
            None => Some(&self.shared[(place + self.gone) / CHUNK][(place + self.gone) % CHUNK]),
        }
    }

    pub fn get_mut(&mut self, place: usize) -> Option<&mut T> {
        if let Some(place) = place.checked_sub(self.before) {
            return self.end.get_mut(place);
        }
        let place = place + self.gone;
        Some(&mut Arc::make_mut(&mut self.shared[place / CHUNK])[place % CHUNK])
    }

    #[inline]
    pub fn last(&self) -> Option<&T> {
        self.get(self.len().checked_sub(1)?)
    }

    #[inline]
    pub fn push(&mut self, item: T) {
        if self.end.len() >= 2 * CHUNK {
            self.share();
        }
        self.end.push(item);
    }

    /// Inserts an item at `index`. The cost grows with the number of items after it.
    pub fn insert(&mut self, place: usize, item: T) {
        if place == self.len() {
            return self.push(item);
        }
        self.own_from(place);
        self.end.insert(place - self.before, item);
        if self.end.len() > 2 * CHUNK {
            self.share();
        }
    }

    pub fn truncate(&mut self, len: usize) {
        if len < self.before {
            self.shared.truncate((len + self.gone) / CHUNK + 1);
            self.before = self.shared.len() * CHUNK - self.gone;
            self.end.clear();
            self.own_from(len);
        }
        self.end.truncate(len - self.before);
    }

    pub fn pop_front(&mut self) -> Option<T> {
        let first = self.get(0)?.clone();
        if self.before == 0 {
            self.end.remove(0);
            return Some(first);
        }
        (self.gone, self.before) = ((self.gone + 1) % CHUNK, self.before - 1);
        if self.gone == 0 {
            self.shared.pop_front();
        }
        Some(first)
    }

    /// Binary-searches a list sorted by key. Returns the index of `key`, or the index at which it
    /// would be inserted. Fastest for keys near the end.
    #[inline]
    pub fn search<K: Ord + Copy>(&self, key: K, of: impl Fn(&T) -> K) -> Result<usize, usize> {
        let (mut low, mut high) = (0, self.len());
        if self.last().is_none_or(|last| of(last) < key) {
            return Err(high);
        }
        if self.end.first().is_some_and(|first| of(first) <= key) {
            low = self.before;
        }
        while low < high {
            let middle = low + (high - low) / 2;
            if of(&self[middle]) < key { low = middle + 1 } else { high = middle }
        }
        if of(&self[low]) == key { Ok(low) } else { Err(low) }
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        let shared = self.shared.iter().flat_map(|chunk| chunk.iter());
        shared.skip(self.gone).chain(&self.end)
    }

    /// Iterates mutably over the items. Afterwards none of them is shared with a clone.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.own_from(0);
        self.end.iter_mut()
    }

    /// Moves the older items of the unshared tail into chunks that clones can share.
    fn share(&mut self) {
        let count = (self.end.len() / CHUNK - 1) * CHUNK;
        for chunk in self.end[..count].chunks(CHUNK) {
            self.shared.push_back(chunk.into());
        }
        self.end.drain(..count);
        self.before += count;
    }

    /// Copies shared chunks into the unshared tail, so that all items from `index` on can be
    /// modified in place.
    fn own_from(&mut self, place: usize) {
        if place >= self.before {
            return;
        }
        let owned = self.shared.split_off((place + self.gone) / CHUNK);
        let gone = if self.shared.is_empty() { std::mem::take(&mut self.gone) } else { 0 };
        let mut end = Vec::with_capacity(owned.len() * CHUNK + self.end.len() + 1);
        owned.iter().for_each(|chunk| end.extend_from_slice(chunk));
        end.drain(..gone);
        self.before -= end.len();
        end.append(&mut self.end);
        self.end = end;
    }
}

impl<T: Clone> Index<usize> for Chunks<T> {
    type Output = T;

    fn index(&self, place: usize) -> &T {
        self.get(place).expect("a place lies within the list")
    }
}

impl<T: Clone> IndexMut<usize> for Chunks<T> {
    fn index_mut(&mut self, place: usize) -> &mut T {
        self.get_mut(place).expect("a place lies within the list")
    }
}

impl<T: Clone + PartialEq> PartialEq for Chunks<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<T: Clone + Eq> Eq for Chunks<T> {}

impl<T: Clone + Ord> PartialOrd for Chunks<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Clone + Ord> Ord for Chunks<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

/// Hashes only the length and the items. Digests of stored data appear in trace records, so
/// changing the hash input would change recorded runs.
impl<T: Clone + Hash> Hash for Chunks<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|item| item.hash(state));
    }
}

impl<T: Clone + Debug> Debug for Chunks<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn behaves_like_a_vec_and_clones_are_unaffected(
            changes in prop::collection::vec((0..7_u8, 0..1_000_usize), 0..60),
        ) {
            let (mut chunks, mut plain) = (Chunks::default(), Vec::new());
            let mut copies = Vec::new();
            for (change, number) in changes {
                copies.push((chunks.clone(), plain.clone()));
                let place = number % (plain.len() + 1);
                match change {
                    0 | 1 => (number..number + number % 150).for_each(|item| {
                        chunks.push(item);
                        plain.push(item);
                    }),
                    2 => {
                        chunks.insert(place, number);
                        plain.insert(place, number);
                    }
                    3 => {
                        chunks.truncate(number / 2);
                        plain.truncate(number / 2);
                    }
                    4 => for _ in 0..number % 70 {
                        let first = (!plain.is_empty()).then(|| plain.remove(0));
                        prop_assert_eq!(chunks.pop_front(), first);
                    },
                    5 => chunks.get_mut(place).into_iter().chain(plain.get_mut(place))
                        .for_each(|item| *item += 1),
                    _ => chunks.iter_mut().chain(&mut plain).for_each(|item| *item += 1),
                }
            }
            for (chunks, plain) in copies {
                prop_assert!(chunks.iter().eq(&plain));
                prop_assert!((0..=plain.len()).all(|place| chunks.get(place) == plain.get(place)));
                prop_assert_eq!((chunks.len(), chunks.last()), (plain.len(), plain.last()));
            }
        }
    }

    #[test]
    fn search_matches_binary_search() {
        let mut chunks = Chunks::default();
        (0..200).for_each(|item| chunks.push(2 * item + 1));
        (0..5).for_each(|_| _ = chunks.pop_front());
        let plain: Vec<u32> = chunks.iter().copied().collect();
        for key in 0..403 {
            assert_eq!(chunks.search(key, |item| *item), plain.binary_search(&key), "{key}");
        }
    }
}
