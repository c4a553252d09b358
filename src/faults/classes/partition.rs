//! Network partitions: the links between two groups of nodes fail, while every node stays healthy.
//!
//! A partition is correlated, lasting omission on a cut set of channels. Clients are on neither
//! side: they can reach every node, although that node may be unable to serve them.

use crate::faults::spec::{Cut, FaultSpec, Target};
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::{listed_addresses, node_selector, start_condition};
use crate::sim::{Address, Choice, FaultPrimitive, LinkImpairment, NodeSelector, Plan};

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
pub const COMPLETE: Variant = Variant {
    letter: 'c',
    name: "complete partition",
    summary: "No message passes between the two sides, in either direction.",
    lost: "Every message between the sides.",
    kept: INTACT,
    observed: "To each side, the other side looks crashed.",
    heals: HEAL_TEXT,
    takes: &[TargetKind::Node, TargetKind::Group],
    source: "S. Gilbert and N. Lynch, Brewer's conjecture, SIGACT News 33(2), 2002",
    make: |target, _| fault_spec(target, Cut::Complete),
};

/// A partition in which one bridge node reaches both sides.
pub const PARTIAL: Variant = Variant {
    letter: 'b',
    name: "partial partition",
    summary: "The two sides can't reach each other, but both still reach one bridge node.",
    lost: "Every message between the sides, except to and from the bridge.",
    kept: INTACT,
    observed: "Nodes disagree on which peers are up, and each is right about its own links.",
    heals: HEAL_TEXT,
    takes: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::Partial),
};

/// An asymmetric partition that drops the isolated side's outbound messages.
pub const CANNOT_SEND: Variant = Variant {
    letter: 'm',
    name: "one-way, cannot send",
    summary: "Messages from the isolated side are dropped. Messages to it arrive.",
    lost: "Every message from the isolated side to the others.",
    kept: INTACT,
    observed: "To the others it looks crashed. It receives their messages, but its own requests \
               time out.",
    heals: HEAL_TEXT,
    takes: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::CannotSend),
};

/// An asymmetric partition that drops the isolated side's inbound messages.
pub const CANNOT_RECEIVE: Variant = Variant {
    letter: 'd',
    name: "one-way, cannot receive",
    summary: "Messages to the isolated side are dropped. Messages from it arrive.",
    lost: "Every message from the others to the isolated side.",
    kept: INTACT,
    observed: "The others still receive its heartbeats, so an isolated leader keeps its followers \
               but commits nothing.",
    heals: HEAL_TEXT,
    takes: &[TargetKind::Node, TargetKind::Group],
    source: "A. Alquraan et al., An analysis of network-partitioning failures, OSDI 2018",
    make: |target, _| fault_spec(target, Cut::CannotReceive),
};

/// A complete partition with half of the nodes, rounded down, on the target's side.
///
/// Only the lab's menu offers it. Seeds choose among `PARTITION.variants`, so another entry there
/// would change their faults.
pub(crate) const SPLIT: Variant = Variant {
    letter: 's',
    name: "split in two",
    summary: "The cluster splits into halves that cannot communicate. If one is smaller, the \
              target is in that one.",
    takes: &[TargetKind::Node],
    make: |target, nodes| fault_spec(&half_with(target, nodes), Cut::Complete),
    ..COMPLETE
};

/// Adds the target's neighbours to it, until they are half of the nodes.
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
    let (here, there) = sides(kind, isolate, nodes);
    let out = (start_condition(isolate), drop_link(&here, &there));
    let back = (start_condition(isolate), drop_link(&there, &here));
    let steps = match kind {
        Cut::Complete | Cut::Partial => vec![out, back],
        Cut::CannotSend => vec![out],
        Cut::CannotReceive => vec![back],
    };
    Plan { steps, ..Plan::default() }
}

/// Returns the two sides of a partition. A bridge node belongs to neither.
fn sides(kind: Cut, isolate: &Target, nodes: u16) -> (NodeSelector, NodeSelector) {
    if let Target::Chosen(choice) = isolate {
        return (NodeSelector::Chosen(*choice), NodeSelector::Unchosen(*choice));
    }
    let Some(named) = listed_addresses(isolate) else {
        let there =
            if kind == Cut::Partial { NodeSelector::BeyondBridge } else { NodeSelector::NotLeader };
        return (node_selector(isolate), there);
    };
    let all = (1..=nodes).map(Address::Node);
    let mut here = named.to_vec();
    let mut there: Vec<Address> = all.filter(|node| !named.contains(node)).collect();
    if kind == Cut::Partial {
        let larger = if here.len() > there.len() { &mut here } else { &mut there };
        let bridge = larger.iter().copied().min();
        larger.retain(|node| Some(*node) != bridge);
    }
    (NodeSelector::Only(here), NodeSelector::Only(there))
}

fn drop_link(from: &NodeSelector, to: &NodeSelector) -> FaultPrimitive {
    FaultPrimitive::Link { from: from.clone(), to: to.clone(), fate: LinkImpairment::CUT }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::StartCondition;

    fn only(numbers: &[u16]) -> NodeSelector {
        NodeSelector::Only(numbers.iter().copied().map(Address::Node).collect())
    }

    fn group(numbers: &[u16]) -> Target {
        Target::Nodes(numbers.iter().copied().map(Address::Node).collect())
    }

    #[test]
    fn the_bridge_is_the_lowest_of_the_larger_side() {
        let small = sides(Cut::Partial, &group(&[1, 4]), 5);
        assert_eq!(small, (only(&[1, 4]), only(&[3, 5])), "n2 bridges for the other side");
        let large = sides(Cut::Partial, &group(&[5, 2, 3]), 5);
        assert_eq!(large, (only(&[5, 3]), only(&[1, 4])), "n2 bridges from the named side");
        let equal = sides(Cut::Partial, &group(&[1, 2]), 4);
        assert_eq!(equal, (only(&[1, 2]), only(&[4])), "where equal, the side that was not named");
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
