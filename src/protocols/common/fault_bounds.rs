//! The number of faults that each protocol tolerates for a cluster size, according to its paper.
//!
//! Bounds are displayed but not enforced, because exceeding them is the most instructive case.

use crate::protocols::ProtocolSpec;
use crate::protocols::paxos::Quorums;
use crate::sim::Address;

/// The numbers of crashed and Byzantine nodes that a cluster tolerates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Bound {
    /// Number of nodes that can be down at once while the others make progress.
    pub down: u16,
    /// Number of nodes that can be Byzantine without violating safety.
    pub liars: u16,
}

/// Returns the fault bound for a protocol configuration and cluster size.
pub fn bound(spec: &ProtocolSpec, nodes: u16) -> Bound {
    let minority = nodes.saturating_sub(1) / 2;
    let third = nodes.saturating_sub(1) / 3;
    let (down, byzantine_nodes) = match spec {
        // Raft and Paxos need a majority to be up (Ongaro and Ousterhout 2014, §5.1; Lamport 2001,
        // §2.2). If Raft's membership changes during the run, compute the bound for the smallest
        // scheduled membership.
        ProtocolSpec::Raft(spec) => {
            (spec.members.fewest().map_or(minority, |members| (members - 1) / 2), 0)
        }
        ProtocolSpec::Paxos(spec) => (
            crashes_tolerated(Quorums::of(nodes, spec.prepare_quorum, spec.accept_quorum), nodes),
            0,
        ),
        ProtocolSpec::MultiPaxos(spec) => (
            crashes_tolerated(Quorums::of(nodes, spec.prepare_quorum, spec.accept_quorum), nodes),
            0,
        ),
        // The BFT protocols tolerate faults in fewer than a third of the nodes (Castro and Liskov
        // 1999, §2; Buchman, Kwon and Milosevic 2018).
        ProtocolSpec::Pbft(_) | ProtocolSpec::Tendermint(_) | ProtocolSpec::HotStuff(_) => {
            (third, third)
        }
        // The Byzantine generals protocol treats a crashed general as a silent traitor, so both
        // bounds are the same (Lamport, Shostak and Pease 1982, theorems 1 and 2).
        ProtocolSpec::Generals(spec) => (spec.bears(nodes), spec.bears(nodes)),
        // Two-phase commit tolerates no crash: if the coordinator is down, a participant that has
        // voted YES stays blocked.
        ProtocolSpec::TwoPhaseCommit(_) => (0, 0),
        // In a synchronous network, all nodes but one may crash (Skeen 1981).
        ProtocolSpec::ThreePhaseCommit(_) => (nodes.saturating_sub(1), 0),
        ProtocolSpec::PrimaryBackup(_) => (minority, 0),
        // Both the read and the write quorum must be available (Gifford 1979).
        ProtocolSpec::QuorumStore(spec) => {
            let majority = nodes / 2 + 1;
            let needed = spec.read.unwrap_or(majority).max(spec.write.unwrap_or(majority));
            (nodes.saturating_sub(needed), 0)
        }
        // The fault tolerance of a service mesh depends on its dependency graph and cannot be given
        // as a node count.
        ProtocolSpec::Mesh(_) => (0, 0),
        // These protocols need no quorum, so a single surviving node can continue.
        ProtocolSpec::Gossip(_) | ProtocolSpec::Swim(_) | ProtocolSpec::PhiAccrual(_) => {
            (nodes.saturating_sub(1), 0)
        }
    };
    Bound { down, liars: byzantine_nodes }
}

/// Returns the nodes that take part in serving a request, and how many of them are required.
pub fn quorum(spec: &ProtocolSpec, nodes: u16, writes: bool) -> (Vec<Address>, usize) {
    let all: Vec<Address> = (1..=nodes).map(Address::Node).collect();
    match spec {
        // Count only the replicas, leaving out the node that runs the lock service (`spec.lock`).
        ProtocolSpec::PrimaryBackup(spec) => {
            let replicas: Vec<Address> = all.into_iter().filter(|who| *who != spec.lock).collect();
            let needed = match (writes && !spec.copy_first, spec.semi_sync) {
                (true, false) => 1,
                (true, true) => 2,
                (false, _) => replicas.len() / 2 + 1,
            };
            (replicas, needed)
        }
        // In two-phase and three-phase commit, a read needs only one node, because every node has a
        // full copy of the data.
        ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) if !writes => (all, 1),
        _ => {
            let needed = all.len().saturating_sub(usize::from(bound(spec, nodes).down));
            (all, needed)
        }
    }
}

/// Returns how many nodes can crash while enough remain for the quorums of both Paxos phases.
fn crashes_tolerated(quorums: Quorums, nodes: u16) -> u16 {
    nodes.saturating_sub(quorums.prepare.max(quorums.accept))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocols::find;

    #[test]
    fn the_bounds_are_those_of_the_papers() {
        let of = |name: &str, nodes| {
            let made = (find(name).expect("it is in the catalogue").make)();
            let Bound { down, liars } = bound(&made, nodes);
            (down, liars)
        };
        assert_eq!([3, 4, 5, 6, 7].map(|n| of("raft", n).0), [1, 1, 2, 2, 3]);
        assert_eq!([3, 4, 5].map(|n| of("multi-paxos", n)), [(1, 0), (1, 0), (2, 0)]);
        assert_eq!([4, 6, 7, 10].map(|n| of("pbft", n)), [(1, 1), (1, 1), (2, 2), (3, 3)]);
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
