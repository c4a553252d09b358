//! Quorum sizes for the two Paxos phases: majorities, or any pair of sizes whose quorums intersect.
//!
//! Safety requires only that every phase 1 quorum intersects every phase 2 quorum (P2c, §2.2), so
//! the two sizes must add up to more than the number of nodes. Howard, Malkhi and Spiegelman
//! ("Flexible Paxos", 2016) make the sizes configurable. Majorities are the special case in which
//! both are equal.

use crate::protocols::common::vote_set::majority;
use crate::protocols::{InvalidSetting, check_range};

/// The quorum size of each phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Quorums {
    /// Number of promises needed to propose a value (phase 1).
    pub(crate) prepare: u16,
    /// Number of acceptances needed to choose a value (phase 2).
    pub accept: u16,
}

impl Quorums {
    /// Returns the quorum sizes for a cluster of `nodes`. A size that is `None` defaults to a
    /// majority.
    pub(crate) fn of(nodes: u16, prepare: Option<u16>, accept: Option<u16>) -> Quorums {
        let majority = majority(nodes);
        Quorums { prepare: prepare.unwrap_or(majority), accept: accept.unwrap_or(majority) }
    }

    /// Validates the quorum sizes.
    ///
    /// # Errors
    /// Fails if a quorum is empty or larger than the cluster, or if the quorums need not intersect
    /// and `allows_disjoint` is `false`.
    pub(crate) fn check(self, nodes: u16, allows_disjoint: bool) -> Result<(), InvalidSetting> {
        let cluster_size = u64::from(nodes);
        check_range("prepare_quorum", u64::from(self.prepare), 1..=cluster_size)?;
        check_range("accept_quorum", u64::from(self.accept), 1..=cluster_size)?;
        let together = u64::from(self.prepare) + u64::from(self.accept);
        if together > cluster_size || allows_disjoint {
            return Ok(());
        }
        let message = format!(
            "quorums of {} and {} out of {nodes} nodes may not overlap",
            self.prepare, self.accept
        );
        let expected = format!(
            "sizes that add up to more than {nodes}, or `disjoint_quorums: true` to allow it"
        );
        Err(InvalidSetting { field: "prepare_quorum", message, expected })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quorums_must_intersect_unless_disjoint_is_allowed() {
        let check = |nodes, a, b, disjoint| Quorums::of(nodes, a, b).check(nodes, disjoint);
        assert_eq!(check(5, None, None, false), Ok(()));
        assert_eq!(check(5, Some(4), Some(2), false), Ok(()));
        assert_eq!(check(5, Some(1), Some(5), false), Ok(()));
        assert!(check(5, Some(3), Some(2), false).is_err());
        assert_eq!(check(5, Some(3), Some(2), true), Ok(()));
        assert!(check(5, Some(0), None, true).is_err() && check(5, None, Some(6), true).is_err());
        assert_eq!(Quorums::of(4, None, None), Quorums { prepare: 3, accept: 3 });
    }
}
