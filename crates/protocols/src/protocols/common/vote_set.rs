//! A set of voters, for counting each node once towards a quorum.

use smallvec::SmallVec;

/// Returns the smallest count that exceeds half of `nodes`.
pub(crate) const fn majority(nodes: u16) -> u16 {
    nodes / 2 + 1
}

/// The nodes that voted in favour. This is a set because the network may duplicate votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Voters {
    /// A bit set: node `n` is bit `n % 64` of word `n / 64`.
    bits: SmallVec<u64, 2>,
    count: u16,
}

impl Voters {
    pub(crate) fn insert(&mut self, voter: u16) {
        let index = usize::from(voter) / 64;
        let mask = 1 << (voter % 64);
        if self.bits.len() <= index {
            self.bits.resize(index + 1, 0);
        }
        if self.bits[index] & mask == 0 {
            self.bits[index] |= mask;
            self.count += 1;
        }
    }

    pub(crate) fn contains(&self, voter: u16) -> bool {
        let index = usize::from(voter) / 64;
        let mask = 1 << (voter % 64);
        self.bits.get(index).is_some_and(|word| word & mask != 0)
    }

    /// Returns the number of distinct voters.
    pub(crate) fn count(&self) -> u16 {
        self.count
    }

    pub(crate) fn clear(&mut self) {
        self.bits.clear();
        self.count = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_are_a_set_of_any_size() {
        let mut voters = Voters::default();
        for voter in [1, 64, 63, 1_000, 64, 1] {
            voters.insert(voter);
        }
        assert_eq!(voters.count(), 4);
        voters.clear();
        assert_eq!(voters.count(), 0);
    }
}
