//! A growable list whose clones share everything except a short tail.
//!
//! Older items are stored in fixed-size, reference-counted chunks, which are copied on write. The
//! newest items are in a plain vector, the *tail*. When the tail grows long, its older items move
//! into new chunks.
//!
//! Popping from the front only counts the items as gone, until their whole chunk can be dropped.
//! With chunks of 4 items instead of 32:
//!
//! ```text
//! shared                      tail
//! [x x 0 1] [2 3 4 5]         [6 7 8 9 10]
//!  ^^^ popped = 2              ^ shared_len = 6
//! ```

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use imbl::Vector;

/// Number of items in each shared chunk. When items move from the list's unshared tail into chunks,
/// at least this many stay behind, so the newest items can be accessed without a tree lookup.
const CHUNK_LEN: usize = 32;

/// A list that is cheap to clone. Equality depends only on the items, not on how they are chunked.
#[derive(Clone)]
pub struct ChunkedList<T: Clone> {
    shared: Vector<Arc<[T]>>,
    /// Number of items already popped from the front of the first chunk.
    popped: usize,
    /// Number of items in the shared chunks, which is also the index of the first item in the
    /// unshared tail.
    shared_len: usize,
    tail: Vec<T>,
}

impl<T: Clone> Default for ChunkedList<T> {
    fn default() -> Self {
        ChunkedList { shared: Vector::new(), popped: 0, shared_len: 0, tail: Vec::new() }
    }
}

impl<T: Clone> ChunkedList<T> {
    pub fn len(&self) -> usize {
        self.shared_len + self.tail.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    pub fn get(&self, index: usize) -> Option<&T> {
        if let Some(tail_index) = index.checked_sub(self.shared_len) {
            return self.tail.get(tail_index);
        }
        let position = index + self.popped;
        Some(&self.shared[position / CHUNK_LEN][position % CHUNK_LEN])
    }

    pub fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        if let Some(tail_index) = index.checked_sub(self.shared_len) {
            return self.tail.get_mut(tail_index);
        }
        let position = index + self.popped;
        let chunk = Arc::make_mut(&mut self.shared[position / CHUNK_LEN]);
        Some(&mut chunk[position % CHUNK_LEN])
    }

    #[inline]
    pub fn last(&self) -> Option<&T> {
        self.get(self.len().checked_sub(1)?)
    }

    #[inline]
    pub fn push(&mut self, item: T) {
        if self.tail.len() >= 2 * CHUNK_LEN {
            self.share();
        }
        self.tail.push(item);
    }

    /// Inserts an item at `index`. The cost grows with the number of items after it.
    pub fn insert(&mut self, index: usize, item: T) {
        if index == self.len() {
            return self.push(item);
        }
        self.unshare_from(index);
        self.tail.insert(index - self.shared_len, item);
        if self.tail.len() > 2 * CHUNK_LEN {
            self.share();
        }
    }

    pub fn truncate(&mut self, len: usize) {
        if len < self.shared_len {
            // Drop everything after the chunk that contains index `len`, and make that chunk the
            // tail.
            self.shared.truncate((len + self.popped) / CHUNK_LEN + 1);
            self.shared_len = self.shared.len() * CHUNK_LEN - self.popped;
            self.tail.clear();
            self.unshare_from(len);
        }
        self.tail.truncate(len - self.shared_len);
    }

    pub fn pop_front(&mut self) -> Option<T> {
        let first = self.get(0)?.clone();
        if self.shared_len == 0 {
            self.tail.remove(0);
            return Some(first);
        }
        self.popped = (self.popped + 1) % CHUNK_LEN;
        self.shared_len -= 1;
        if self.popped == 0 {
            self.shared.pop_front();
        }
        Some(first)
    }

    /// Binary-searches a list sorted by key. Returns the index of `key`, or the index at which it
    /// would be inserted. Fastest for keys near the end.
    #[inline]
    pub fn binary_search<K: Ord + Copy>(
        &self,
        key: K,
        key_of: impl Fn(&T) -> K,
    ) -> Result<usize, usize> {
        // Handle a key beyond the last item first. After this, the search ends on an existing item.
        if self.last().is_none_or(|last| key_of(last) < key) {
            return Err(self.len());
        }

        let belongs_in_tail = self.tail.first().is_some_and(|first| key_of(first) <= key);
        let mut low = if belongs_in_tail { self.shared_len } else { 0 };
        let mut high = self.len();
        while low < high {
            let middle = low + (high - low) / 2;
            if key_of(&self[middle]) < key {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        if key_of(&self[low]) == key { Ok(low) } else { Err(low) }
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        let shared = self.shared.iter().flat_map(|chunk| chunk.iter());
        shared.skip(self.popped).chain(&self.tail)
    }

    /// Iterates mutably over the items. Afterwards none of them is shared with a clone.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.unshare_from(0);
        self.tail.iter_mut()
    }

    /// Moves the older items of the unshared tail into chunks that clones can share.
    fn share(&mut self) {
        // Move whole chunks only, and leave at least one chunk's worth of items in the tail.
        let count = (self.tail.len() / CHUNK_LEN - 1) * CHUNK_LEN;
        for chunk in self.tail[..count].chunks(CHUNK_LEN) {
            self.shared.push_back(chunk.into());
        }
        self.tail.drain(..count);
        self.shared_len += count;
    }

    /// Copies shared chunks into the unshared tail, so that all items from `index` on can be
    /// modified in place.
    fn unshare_from(&mut self, index: usize) {
        if index >= self.shared_len {
            return;
        }
        let chunks = self.shared.split_off((index + self.popped) / CHUNK_LEN);
        let mut new_tail = Vec::with_capacity(chunks.len() * CHUNK_LEN + self.tail.len() + 1);
        for chunk in &chunks {
            new_tail.extend_from_slice(chunk);
        }
        if self.shared.is_empty() {
            // The first chunk was copied too, including the items that were popped from it.
            new_tail.drain(..self.popped);
            self.popped = 0;
        }

        self.shared_len -= new_tail.len();
        new_tail.append(&mut self.tail);
        self.tail = new_tail;
    }
}

impl<T: Clone> Index<usize> for ChunkedList<T> {
    type Output = T;

    fn index(&self, index: usize) -> &T {
        self.get(index).expect("the index is within the list")
    }
}

impl<T: Clone> IndexMut<usize> for ChunkedList<T> {
    fn index_mut(&mut self, index: usize) -> &mut T {
        self.get_mut(index).expect("the index is within the list")
    }
}

impl<T: Clone + PartialEq> PartialEq for ChunkedList<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl<T: Clone + Eq> Eq for ChunkedList<T> {}

impl<T: Clone + Ord> PartialOrd for ChunkedList<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Clone + Ord> Ord for ChunkedList<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

/// Hashes only the length and the items, not how they are split into chunks. Keep this hash stable:
/// trace records contain hashes of stored data, so a change would alter recorded runs.
impl<T: Clone + Hash> Hash for ChunkedList<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        for item in self.iter() {
            item.hash(state);
        }
    }
}

impl<T: Clone + Debug> Debug for ChunkedList<T> {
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
        #[ignore = "slow"]
        fn behaves_like_a_vec_and_clones_are_unaffected(
            changes in prop::collection::vec((0..7_u8, 0..1_000_usize), 0..60),
        ) {
            let (mut chunks, mut plain) = (ChunkedList::default(), Vec::new());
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
        let mut chunks = ChunkedList::default();
        (0..200).for_each(|item| chunks.push(2 * item + 1));
        (0..5).for_each(|_| _ = chunks.pop_front());
        let plain: Vec<u32> = chunks.iter().copied().collect();
        for key in 0..403 {
            assert_eq!(chunks.binary_search(key, |item| *item), plain.binary_search(&key), "{key}");
        }
    }
}
