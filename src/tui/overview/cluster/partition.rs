//! The shape of a network partition, as read from the links that are cut.
//!
//! The simulator only knows directed links that drop every message. This module groups them into
//! *walls*, which can be drawn as one line around a group of nodes. If every link between {n1, n2}
//! and {n3, n4, n5} is cut in both directions, there is one wall, around n1 and n2.

use std::collections::BTreeSet;

use faultlab_sim::Address;

use crate::tui::views::view_inputs::RunView;

/// The links between nodes that drop every message, grouped as far as they form walls.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::tui::overview) struct Partition {
    /// The sides: groups that exchange no message with any other node. The largest is left out.
    pub(super) walled: Vec<Vec<Address>>,
    pub(super) one_way: Option<OneWay>,
    /// The other cut links, from sender to receiver.
    pub(super) cuts: BTreeSet<(Address, Address)>,
}

/// An asymmetric partition between a group and the rest of its side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OneWay {
    pub group: Vec<Address>,
    pub passes: Passes,
}

/// The direction in which messages still pass a wall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Passes {
    Inwards,
    Outwards,
}

impl Partition {
    pub(crate) fn of(run: &RunView<'_>) -> Partition {
        let cut_links = run.snapshot.links.iter().filter(|link| link.cut);

        // If two sides are equally large, `new` puts the wall around the one with the first node.
        // List the newest fault's targets first, so that their side gets the wall.
        let newest_fault = cut_links.clone().map(|link| link.fault).max();
        let targets =
            newest_fault.and_then(|fault| run.session.targets_of(fault)).unwrap_or_default();
        let mut nodes: Vec<Address> = run.snapshot.nodes.iter().map(|node| node.address).collect();
        nodes.sort_by_key(|node| !targets.contains(node));

        let cuts = cut_links
            .filter(|link| link.from != link.to && link.from.is_node() && link.to.is_node())
            .map(|link| (link.from, link.to))
            .collect();
        Partition::new(nodes, cuts)
    }

    /// Groups `cuts`, the directed links that are cut, into walls and at most one asymmetric
    /// partition.
    pub(super) fn new(nodes: Vec<Address>, mut cuts: BTreeSet<(Address, Address)>) -> Partition {
        if cuts.is_empty() {
            return Partition::default();
        }

        // The walls account for every cut between two sides.
        let mut sides = connected_components(nodes, &cuts);
        let side_of = |node: &Address| sides.iter().position(|side| side.contains(node));
        cuts.retain(|(from, to)| side_of(from) == side_of(to));

        let one_way = OneWay::from_cuts(&cuts, &sides);
        if one_way.is_some() {
            cuts.clear();
        }

        // The largest side needs no wall of its own.
        sides.sort_by_key(Vec::len);
        sides.pop();
        Partition { walled: sides, one_way, cuts }
    }

    /// Returns the number of sides that are partitioned from each other.
    pub(crate) fn sides(&self) -> usize {
        self.walled.len() + 1
    }

    /// Returns whether a node is inside a wall.
    pub(super) fn encloses(&self, node: Address) -> bool {
        self.walled.iter().any(|side| side.contains(&node))
            || self.one_way.as_ref().is_some_and(|one_way| one_way.group.contains(&node))
    }
}

impl OneWay {
    /// Recognises `cuts` that divide one side into senders and receivers, and cut every link from a
    /// sender to a receiver. The smaller group gets the wall. For example, if n1→n2 and n1→n3 are
    /// cut, n1 can only receive: the wall is around n1, and messages pass inwards.
    fn from_cuts(cuts: &BTreeSet<(Address, Address)>, sides: &[Vec<Address>]) -> Option<OneWay> {
        let senders: BTreeSet<Address> = cuts.iter().map(|(from, _)| *from).collect();
        let receivers: BTreeSet<Address> = cuts.iter().map(|(_, to)| *to).collect();
        let mut involved: Vec<Address> = senders.iter().chain(&receivers).copied().collect();
        involved.sort_by_key(|node| *node);

        let is_every_link_cut = cuts.len() == senders.len() * receivers.len();
        if !is_every_link_cut || !sides.contains(&involved) {
            return None;
        }
        Some(if senders.len() <= receivers.len() {
            OneWay { group: senders.into_iter().collect(), passes: Passes::Inwards }
        } else {
            OneWay { group: receivers.into_iter().collect(), passes: Passes::Outwards }
        })
    }
}

/// Groups the nodes that are joined by links that work in at least one direction. Each group is
/// sorted.
fn connected_components(
    mut unvisited: Vec<Address>,
    cuts: &BTreeSet<(Address, Address)>,
) -> Vec<Vec<Address>> {
    let are_linked = |one, other| !cuts.contains(&(one, other)) || !cuts.contains(&(other, one));
    let mut components = Vec::new();
    while !unvisited.is_empty() {
        // A breadth-first search, with the component itself as the queue.
        let mut component = vec![unvisited.remove(0)];
        let mut next = 0;
        while let Some(&node) = component.get(next) {
            component.extend(unvisited.extract_if(.., |other| are_linked(node, *other)));
            next += 1;
        }
        component.sort_by_key(|node| *node);
        components.push(component);
    }
    components
}
