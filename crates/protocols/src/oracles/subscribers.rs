//! Looks up the oracles that subscribe to a category of trace record.
//!
//! The lookup runs for every record, so it uses a table of bitsets.

use super::{Kind, Subscriptions};

/// The subscribed oracles of each category.
///
/// A category is one bit of `Subscriptions`, and the position of that bit is its index here.
#[derive(Clone, Debug)]
pub(super) struct Subscribers([OracleIndexes; Subscriptions::KINDS]);

impl Subscribers {
    /// Builds the table. An oracle's index is its position in `kinds`.
    pub(crate) fn new(kinds: &[&Kind]) -> Subscribers {
        Subscribers(std::array::from_fn(|bit| {
            OracleIndexes::subscribed_to(Subscriptions(1 << bit), kinds)
        }))
    }

    /// Returns the subscribers of `category`, which must be a single category.
    pub(crate) fn of(&self, category: Subscriptions) -> OracleIndexes {
        self.0[category.0.trailing_zeros() as usize].clone()
    }
}

/// A set of oracles, in which bit `i` stands for the oracle at index `i`. Iterates from the lowest
/// index to the highest.
#[derive(Clone, Debug)]
pub(super) struct OracleIndexes(u128);

impl OracleIndexes {
    /// Returns the indexes `0..count`.
    pub(crate) const fn all(count: usize) -> OracleIndexes {
        OracleIndexes((1 << count) - 1)
    }

    fn subscribed_to(category: Subscriptions, kinds: &[&Kind]) -> OracleIndexes {
        let mut bits = 0;
        for (index, kind) in kinds.iter().enumerate() {
            let subscriptions = kind.hears;
            if subscriptions.meets(category) {
                bits |= 1 << index;
            }
        }
        OracleIndexes(bits)
    }
}

impl Iterator for OracleIndexes {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        if self.0 == 0 {
            return None;
        }
        let lowest = self.0.trailing_zeros() as usize;
        // Clear the lowest set bit.
        self.0 &= self.0 - 1;
        Some(lowest)
    }
}
