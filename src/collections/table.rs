//! Values by key, found by a hash that is the same in every run.

use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

use hashbrown::HashTable;

/// A table; a copy of it shares nothing.
#[derive(Clone)]
pub struct Table<K, V>(HashTable<(K, V)>);

impl<K, V> Default for Table<K, V> {
    fn default() -> Self {
        Table(HashTable::new())
    }
}

impl<K: Copy + Eq + Hash, V> Table<K, V> {
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[inline]
    pub fn get(&self, key: K) -> Option<&V> {
        self.0.find(hash(key), |(known, _)| *known == key).map(|(_, value)| value)
    }

    /// Returns the value of a key, which is made where there is none.
    #[inline]
    pub fn get_or(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let entry = self.0.entry(hash(key), |(known, _)| *known == key, |(known, _)| hash(*known));
        &mut entry.or_insert_with(|| (key, make())).into_mut().1
    }

    #[inline]
    pub fn remove(&mut self, key: K) -> Option<V> {
        let ((_, value), _) =
            self.0.find_entry(hash(key), |(known, _)| *known == key).ok()?.remove();
        Some(value)
    }

    /// Takes everything out, for a collection that has an order of its own.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = (K, V)> {
        self.0.drain()
    }
}

/// In the order of the keys, so that tables which hold the same read the same.
impl<K: Ord + Debug, V: Debug> Debug for Table<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut entries: Vec<&(K, V)> = self.0.iter().collect();
        entries.sort_unstable_by_key(|(key, _)| key);
        f.debug_list().entries(entries).finish()
    }
}

fn hash(key: impl Hash) -> u64 {
    let mut hasher = Folding(0);
    key.hash(&mut hasher);
    hasher.0
}

/// One multiplication for each number: keys are the run's own, and nobody chooses them to collide.
struct Folding(u64);

impl Hasher for Folding {
    fn finish(&self) -> u64 {
        self.0
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        for bytes in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..bytes.len()].copy_from_slice(bytes);
            let product = u128::from(self.0 ^ u64::from_le_bytes(word)) * 0x9E37_79B9_7F4A_7C15;
            self.0 = product as u64 ^ (product >> 64) as u64;
        }
    }
}
