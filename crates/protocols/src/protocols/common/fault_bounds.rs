//! The number of faults that each protocol tolerates for a cluster size, according to its paper.
//!
//! Bounds are displayed but not enforced, because exceeding them is the most instructive case.

use faultlab_sim::Address;

use super::blocks_and_mempool::faults_tolerated as tolerated_byzantine;
use super::vote_set::majority;
use crate::protocols::ProtocolSpec;

/// The numbers of crashed and Byzantine nodes that a cluster tolerates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Bound {
    /// Number of nodes that can be down at once while the others make progress.
    pub crashed: u16,
    /// Number of nodes that can be Byzantine without violating safety.
    pub byzantine: u16,
}

/// Returns the fault bound for a protocol configuration and cluster size.
pub fn bound(spec: &ProtocolSpec, nodes: u16) -> Bound {
    // The largest of the quorums must remain, so that both requests and a failover can complete.
    let spare = spec.quorum(nodes).map_or(0, |quorum| {
        let largest = quorum.needed.max(quorum.to_read).max(quorum.to_elect);
        quorum.voters.len().saturating_sub(largest) as u16
    });
    let (crashed, byzantine_nodes) = match spec {
        // If Raft's membership changes during the run, the smallest membership sets the bound.
        ProtocolSpec::Raft(spec) => {
            let fewest_members = spec.members.fewest();
            (fewest_members.map_or(spare, |members| members - majority(members)), 0)
        }
        // The BFT protocols are safe while fewer than a third of the nodes are Byzantine (Castro
        // and Liskov 1999, §2; Buchman, Kwon and Milosevic 2018).
        ProtocolSpec::Pbft(_) | ProtocolSpec::Tendermint(_) | ProtocolSpec::HotStuff(_) => {
            (spare, tolerated_byzantine(nodes))
        }
        // The Byzantine generals protocol treats a crashed general as a silent traitor, so both
        // bounds are the same (Lamport, Shostak and Pease 1982, theorems 1 and 2).
        ProtocolSpec::Generals(spec) => {
            let traitors = spec.faults_tolerated(nodes);
            (traitors, traitors)
        }
        // In a synchronous network, every transaction ends even if all nodes but one crash (Skeen
        // 1981). New transactions then end by aborting, because a commit needs every vote.
        ProtocolSpec::ThreePhaseCommit(_) => (nodes.saturating_sub(1), 0),
        // The guarantees need both the read and the write quorum (Gifford 1979). A sloppy quorum
        // responds with fewer replicas, but gives those guarantees up.
        ProtocolSpec::QuorumStore(spec) => {
            let larger_quorum = spec.read_size(nodes).max(spec.write_size(nodes));
            (nodes.saturating_sub(larger_quorum), 0)
        }
        // The fault tolerance of a service mesh depends on its dependency graph and cannot be given
        // as a node count.
        ProtocolSpec::Mesh(_) => (0, 0),
        // These protocols need no quorum, so a single surviving node can continue.
        ProtocolSpec::Gossip(_) | ProtocolSpec::Swim(_) | ProtocolSpec::PhiAccrual(_) => {
            (nodes.saturating_sub(1), 0)
        }
        _ => (spare, 0),
    };
    Bound { crashed, byzantine: byzantine_nodes }
}

/// Returns the nodes that take part in serving a request, and how many of them are required.
pub fn quorum(spec: &ProtocolSpec, nodes: u16, is_write: bool) -> (Vec<Address>, usize) {
    // A protocol without a quorum needs all nodes but those that its fault bound lets fail.
    let Some(quorum) = spec.quorum(nodes) else {
        let needed = nodes.saturating_sub(bound(spec, nodes).crashed);
        return ((1..=nodes).map(Address::Node).collect(), needed.into());
    };
    (quorum.voters, if is_write { quorum.needed } else { quorum.to_read })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocols::find;

    #[test]
    fn the_bounds_are_those_of_the_papers() {
        let of = |name: &str, nodes| {
            let made = (find(name).expect("it is in the catalogue").make)();
            let Bound { crashed, byzantine } = bound(&made, nodes);
            (crashed, byzantine)
        };
        assert_eq!([3, 4, 5, 6, 7].map(|n| of("raft", n).0), [1, 1, 2, 2, 3]);
        assert_eq!([3, 4, 5].map(|n| of("multi-paxos", n)), [(1, 0), (1, 0), (2, 0)]);
        assert_eq!([4, 6, 7, 10].map(|n| of("pbft", n)), [(1, 1), (2, 1), (2, 2), (3, 3)]);
        assert_eq!(of("tendermint", 13), (4, 4));
        assert_eq!([3, 4, 7].map(|n| of("generals", n).1), [0, 1, 2]);
        assert_eq!(of("two-phase-commit", 4), (0, 0));
    }

    #[test]
    fn quorum_includes_only_nodes_that_serve_the_request() {
        let of = |name: &str, writes| {
            let made = (find(name).expect("it is in the catalogue").make)();
            let (who, needed) = quorum(&made, 5, writes);
            (who.len(), needed)
        };
        assert_eq!(of("raft", true), (5, 3));
        assert_eq!(of("primary-backup", true), (4, 3), "the lock server has no copy");
        assert_eq!([of("two-phase-commit", true), of("two-phase-commit", false)], [(5, 5), (5, 1)]);
    }
}
