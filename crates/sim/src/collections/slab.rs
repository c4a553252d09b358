//! A slab: indexed storage for short-lived values.
//!
//! Every simulated message passes through two slabs, so speed matters. This implementation inlines
//! its methods and writes values in place. The `slab` crate is not used because it makes an extra
//! copy of each inserted value.

use std::ops::{Index, IndexMut};

/// A slab: stores values in a vector and identifies them by index. The most recently freed index is
/// reused first.
#[derive(Clone, Debug)]
pub(crate) struct Slab<T> {
    entries: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Slab<T> {
    pub(crate) const fn new() -> Self {
        Slab { entries: Vec::new(), free: Vec::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len() - self.free.len()
    }

    /// Returns the largest number of items that were ever stored at once.
    pub(crate) fn peak_len(&self) -> usize {
        self.entries.len()
    }

    /// Stores a value and returns its index.
    #[inline(always)]
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        let slot = self.free.pop().unwrap_or_else(|| self.grow());
        // Store `value` and forget the slot's old content. That content is always `None`, so
        // nothing leaks, and forgetting it saves the check for whether it needs to be dropped.
        std::mem::forget(self.entries[slot as usize].replace(value));
        slot
    }

    #[cold]
    fn grow(&mut self) -> u32 {
        self.entries.push(None);
        self.entries.len() as u32 - 1
    }

    #[inline(always)]
    pub(crate) fn remove(&mut self, slot: u32) -> T {
        self.free.push(slot);
        self.entries[slot as usize].take().expect("a slot is freed only once")
    }
}

impl<T> Index<u32> for Slab<T> {
    type Output = T;

    fn index(&self, slot: u32) -> &T {
        self.entries[slot as usize].as_ref().expect("a freed slot is not used")
    }
}

impl<T> IndexMut<u32> for Slab<T> {
    fn index_mut(&mut self, slot: u32) -> &mut T {
        self.entries[slot as usize].as_mut().expect("a freed slot is not used")
    }
}
