//! Things that are kept by number for a short while.
//!
//! Each message passes through two of these. So they are inlined, and a thing is written where it
//! stays; the `slab` crate hands it to a function that copies it there.

use std::ops::{Index, IndexMut};

/// Numbered places, of which the last that was freed is the first to be used again.
#[derive(Clone, Debug)]
pub struct Slots<T> {
    places: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Slots<T> {
    pub const fn new() -> Self {
        Slots { places: Vec::new(), free: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }

    /// Keeps a thing; returns its number.
    #[inline(always)]
    pub fn insert(&mut self, thing: T) -> u32 {
        let slot = self.free.pop().unwrap_or_else(|| self.grow());
        // A free place holds nothing that would have to be dropped.
        std::mem::forget(self.places[slot as usize].replace(thing));
        slot
    }

    #[cold]
    fn grow(&mut self) -> u32 {
        self.places.push(None);
        self.places.len() as u32 - 1
    }

    #[inline(always)]
    pub fn remove(&mut self, slot: u32) -> T {
        self.free.push(slot);
        self.places[slot as usize].take().expect("a number is given back once")
    }
}

impl<T> Index<u32> for Slots<T> {
    type Output = T;

    fn index(&self, slot: u32) -> &T {
        self.places[slot as usize].as_ref().expect("a number is not used once it is given back")
    }
}

impl<T> IndexMut<u32> for Slots<T> {
    fn index_mut(&mut self, slot: u32) -> &mut T {
        self.places[slot as usize].as_mut().expect("a number is not used once it is given back")
    }
}
