//! Ballots (proposal numbers), which are totally ordered and each owned by one proposer (§2.2).
//!
//! Section numbers refer to Lamport's "Paxos Made Simple".

/// The highest valid ballot, far beyond what any run reaches. Higher ones are forged or corrupted
/// and are ignored, since one such message could otherwise exhaust the ballot space.
pub(crate) const BALLOT_MAX: u64 = 1 << 48;

/// A proposal number, starting at 1. Zero means no ballot and is lower than all others.
///
/// With `n` nodes, node `k` uses `k`, `k + n`, `k + 2n` and so on. Proposers therefore use disjoint
/// sets (§2.2), and a ballot identifies its owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot(pub u64);

impl Ballot {
    /// The absence of a ballot.
    pub(crate) const NONE: Ballot = Ballot(0);

    /// Returns the node that owns this ballot, or `None` if the ballot is invalid.
    pub(crate) const fn owner(self, nodes: u16) -> Option<u16> {
        if self.0 == 0 || self.0 > BALLOT_MAX || nodes == 0 {
            return None;
        }
        Some(((self.0 - 1) % nodes as u64) as u16 + 1)
    }

    /// Returns the lowest ballot of `node` that exceeds this one, or `None` if ballots are
    /// exhausted.
    pub(crate) const fn next(self, node: u16, nodes: u16) -> Option<Ballot> {
        let node = node as u64;
        let nodes = nodes as u64;
        if self.0 >= BALLOT_MAX - nodes {
            return None;
        }
        // Skip those of the node's ballots that are not above this one. For example, node 2 of 3
        // owns 2, 5, 8 and so on, so after ballot 6 it skips two and uses 8.
        let skipped = if self.0 < node { 0 } else { (self.0 - node) / nodes + 1 };
        Some(Ballot(node + skipped * nodes))
    }

    /// Formats the ballot with its owner: `7 (n1)`.
    pub(super) fn describe(self, nodes: u16) -> String {
        match self.owner(nodes) {
            Some(owner) => format!("{} (n{owner})", self.0),
            None => "none".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_returns_the_lowest_higher_ballot_of_the_node() {
        for nodes in 1..=7 {
            for node in 1..=nodes {
                for before in 0..40 {
                    let next = Ballot(before).next(node, nodes).expect("far from the end");
                    assert_eq!(next.owner(nodes), Some(node));
                    assert!(next.0 > before && next.0 <= before + u64::from(nodes));
                }
            }
        }
    }

    #[test]
    fn invalid_ballots_have_no_owner_and_ballots_are_bounded() {
        assert_eq!(Ballot::NONE.owner(3), None);
        assert_eq!(Ballot(u64::MAX).owner(3), None);
        assert_eq!(Ballot(u64::MAX).next(1, 3), None);
        assert_eq!(Ballot(BALLOT_MAX - 3).next(1, 3), None);
        assert!(Ballot(BALLOT_MAX - 4).next(1, 3).is_some());
    }
}
