//! Network partitions: the links between two groups of nodes fail, while every node stays healthy.
//!
//! A partition is correlated, lasting omission on a cut set of channels. Clients are on neither
//! side: they can reach every node, although that node may be unable to serve them.

use faultlab_sim::{Address, Choice, NodeSelector, Plan};

use crate::faults::spec::{Cut, FaultSpec};
use crate::faults::target::Target;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{drop_link, listed_addresses, node_selector, plan_on};

const INTACT: &str = "Every node with its state, and the links within each side.";
const HEAL_TEXT: &str = "When you heal it. Messages dropped in the meantime are not recovered.";

/// The catalogue entry for network partitions.
pub static PARTITION: Class = Class {
    name: "partition",
    digit: '8',
    summary: "The network splits the nodes into groups that cannot communicate. No node crashes.",
    variants: &[COMPLETE, PARTIAL, CANNOT_SEND, CANNOT_RECEIVE],
};

/// A partition in which no messages pass between the two sides, in either direction.
pub(crate) const COMPLETE: Variant = Variant {
    letter: 'c',
    name: "complete partition",
    summary: "No message passes between the two sides, in either direction.",
    lost: "Every message between the sides.",
    preserves: INTACT,
    observed: "To each side, the other side looks crashed.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "S. Gilbert and N. Lynch, Brewer's conjecture, SIGACT News 33(2), 2002",
    make: |target, _| fault_spec(target, Cut::Complete),
};

/// A partition in which one bridge node reaches both sides.
pub(crate) const PARTIAL: Variant = Variant {
    letter: 'b',
    name: "partial partition",
    summary: "The two sides can't reach each other, but both still reach one bridge node.",
    lost: "Every message between the sides, except to and from the bridge.",
    preserves: INTACT,
    observed: "Nodes disagree on which peers are up, and each is right about its own links.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::Partial),
};

/// An asymmetric partition that drops the isolated side's outbound messages.
pub(crate) const CANNOT_SEND: Variant = Variant {
    letter: 'm',
    name: "one-way, cannot send",
    summary: "Messages from the isolated side are dropped. Messages to it arrive.",
    lost: "Every message from the isolated side to the others.",
    preserves: INTACT,
    observed: "To the others it looks crashed. It receives their messages, but its own requests \
               time out.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::CannotSend),
};

/// An asymmetric partition that drops the isolated side's inbound messages.
pub(crate) const CANNOT_RECEIVE: Variant = Variant {
    letter: 'd',
    name: "one-way, cannot receive",
    summary: "Messages to the isolated side are dropped. Messages from it arrive.",
    lost: "Every message from the others to the isolated side.",
    preserves: INTACT,
    observed: "The others still receive its heartbeats, so an isolated leader keeps its followers \
               but commits nothing.",
    heals: HEAL_TEXT,
    target_kinds: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::CannotReceive),
};

/// A complete partition with half of the nodes, rounded down, on the target's side.
///
/// Only the interactive menu offers it. It is not in `PARTITION.variants`, because random faults
/// are drawn from that list, and another entry would change what existing seeds produce.
pub const SPLIT: Variant = Variant {
    letter: 's',
    name: "split in two",
    summary: "The cluster splits into halves that cannot communicate. If one is smaller, the \
              target is in that one.",
    target_kinds: &[TargetKind::Node],
    make: |target, nodes| fault_spec(&half_with(target, nodes), Cut::Complete),
    ..COMPLETE
};

/// Grows the target to half of the nodes, rounded down. A numbered node is joined by those after
/// it, or also by those before it if too few follow: of six nodes, n2 gives n2 n3 n4, and n5 gives
/// n4 n5 n6.
fn half_with(target: &Target, nodes: u16) -> Target {
    let size = nodes / 2;
    match *target {
        Target::Leader if size > 1 => Target::Chosen(Choice::LeaderAnd(size - 1)),
        Target::Node(Address::Node(number)) if size > 1 => {
            let first = number.min(nodes - size + 1);
            Target::Nodes((first..first + size).map(Address::Node).collect())
        }
        _ => target.clone(),
    }
}

fn fault_spec(target: &Target, kind: Cut) -> FaultSpec {
    FaultSpec::Partition { kind, isolate: target.clone() }
}

pub(crate) fn plan(kind: Cut, isolate: &Target, nodes: u16) -> Plan {
    let Sides { isolated, others } = sides(kind, isolate, nodes);
    let outbound = drop_link(&isolated, &others);
    let inbound = drop_link(&others, &isolated);
    let primitives = match kind {
        Cut::Complete | Cut::Partial => vec![outbound, inbound],
        Cut::CannotSend => vec![outbound],
        Cut::CannotReceive => vec![inbound],
    };
    plan_on(isolate, primitives)
}

/// The two sides of a partition. A bridge node belongs to neither.
struct Sides {
    isolated: NodeSelector,
    others: NodeSelector,
}

fn sides(kind: Cut, isolate: &Target, nodes: u16) -> Sides {
    if let Some(addresses) = listed_addresses(isolate) {
        return listed_sides(kind, addresses, nodes);
    }
    // The simulator resolves these sides when the fault starts. `BeyondBridge` is every node except
    // the leader and the bridge, which is the lowest-numbered other node.
    let others = match isolate {
        Target::Chosen(choice) => NodeSelector::Unchosen(*choice),
        _ if kind == Cut::Partial => NodeSelector::BeyondBridge,
        _ => NodeSelector::NotLeader,
    };
    Sides { isolated: node_selector(isolate), others }
}

/// Returns the sides of a partition that isolates `addresses`. In a partial partition, the bridge
/// is the lowest-numbered node of the larger side.
fn listed_sides(kind: Cut, addresses: &[Address], nodes: u16) -> Sides {
    let mut isolated = addresses.to_vec();
    let mut others: Vec<Address> =
        (1..=nodes).map(Address::Node).filter(|node| !addresses.contains(node)).collect();
    if kind == Cut::Partial {
        let larger = if isolated.len() > others.len() { &mut isolated } else { &mut others };
        let bridge = larger.iter().copied().min();
        larger.retain(|node| Some(*node) != bridge);
    }
    Sides { isolated: NodeSelector::Only(isolated), others: NodeSelector::Only(others) }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::StartCondition;

    use super::*;

    fn only(numbers: &[u16]) -> NodeSelector {
        NodeSelector::Only(numbers.iter().copied().map(Address::Node).collect())
    }

    fn group(numbers: &[u16]) -> Target {
        Target::Nodes(numbers.iter().copied().map(Address::Node).collect())
    }

    #[test]
    fn the_bridge_is_the_lowest_of_the_larger_side() {
        let small = sides(Cut::Partial, &group(&[1, 4]), 5);
        assert_eq!(
            (small.isolated, small.others),
            (only(&[1, 4]), only(&[3, 5])),
            "n2 bridges for the other side"
        );
        let large = sides(Cut::Partial, &group(&[5, 2, 3]), 5);
        assert_eq!(
            (large.isolated, large.others),
            (only(&[5, 3]), only(&[1, 4])),
            "n2 bridges from the named side"
        );
        let equal = sides(Cut::Partial, &group(&[1, 2]), 4);
        assert_eq!(
            (equal.isolated, equal.others),
            (only(&[1, 2]), only(&[4])),
            "where equal, the side that was not named"
        );
    }

    #[test]
    fn a_one_way_partition_cuts_one_direction() {
        let node = Target::Node(Address::Node(2));
        let outbound = plan(Cut::CannotSend, &node, 3);
        assert_eq!(outbound.steps, [(StartCondition::NOW, drop_link(&only(&[2]), &only(&[1, 3])))]);
        let inbound = plan(Cut::CannotReceive, &node, 3);
        assert_eq!(inbound.steps, [(StartCondition::NOW, drop_link(&only(&[1, 3]), &only(&[2])))]);
    }

    #[test]
    fn partitioning_the_next_leader_defers_both_directions() {
        let plan = plan(Cut::Partial, &Target::NextLeader, 5);
        let (out, back) = (
            drop_link(&NodeSelector::Leader, &NodeSelector::BeyondBridge),
            drop_link(&NodeSelector::BeyondBridge, &NodeSelector::Leader),
        );
        assert_eq!(plan.steps, [(StartCondition::OnLeader, out), (StartCondition::OnLeader, back)]);
    }
}
