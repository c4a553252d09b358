//! The shape of a network partition, as read from the links that are cut.

use std::collections::BTreeSet;

use crate::sim::Address;
use crate::sim::collections::Sort;
use crate::tui::views::view_inputs::RunView;

/// The links between nodes that drop every message, grouped as far as they form walls.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::tui::overview) struct Partition {
    /// The groups that exchange no message with any other node. The largest is left out.
    pub(super) walled: Vec<Vec<Address>>,
    /// A group that is cut off from the rest of its side in one direction.
    pub(super) one_way: Option<(Vec<Address>, Passes)>,
    /// The other cut links, from sender to receiver.
    pub(super) cuts: BTreeSet<(Address, Address)>,
}

/// The direction in which messages still pass a wall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Passes {
    Inwards,
    Outwards,
}

impl Partition {
    pub fn of(run: &RunView<'_>) -> Partition {
        let links = run.scene.links.iter().filter(|link| link.cut && link.from != link.to);
        let links = links.filter(|link| link.from.is_node() && link.to.is_node());
        let mut nodes: Vec<Address> = run.scene.nodes.iter().map(|node| node.address).collect();
        // Of two equal sides, the first gets the wall, and that should be the target's.
        let faults = run.scene.links.iter().filter(|link| link.cut).map(|link| link.fault);
        let targets = faults.max().and_then(|fault| run.session.targets_of(fault));
        nodes.order_by_key(|node| !targets.unwrap_or_default().contains(node));
        Partition::new(nodes, links.map(|link| (link.from, link.to)).collect())
    }

    pub(super) fn new(nodes: Vec<Address>, mut cuts: BTreeSet<(Address, Address)>) -> Partition {
        if cuts.is_empty() {
            return Partition::default();
        }
        let mut sides = sides(nodes, &cuts);
        let side_of = |node: &Address| sides.iter().position(|side| side.contains(node));
        cuts.retain(|(from, to)| side_of(from) == side_of(to));
        let senders = Vec::from_iter(cuts.iter().map(|cut| cut.0).collect::<BTreeSet<_>>());
        let receivers = Vec::from_iter(cuts.iter().map(|cut| cut.1).collect::<BTreeSet<_>>());
        let mut ends = [&senders[..], &receivers].concat();
        ends.order_by_key(|node| *node);
        let is_one_way = cuts.len() == senders.len() * receivers.len() && sides.contains(&ends);
        let one_way = is_one_way.then(|| {
            cuts.clear();
            if senders.len() <= receivers.len() {
                (senders, Passes::Inwards)
            } else {
                (receivers, Passes::Outwards)
            }
        });
        sides.order_by_key(Vec::len);
        sides.pop();
        Partition { walled: sides, one_way, cuts }
    }

    /// Returns the number of sides that are cut off from each other.
    pub fn sides(&self) -> usize {
        self.walled.len() + 1
    }

    pub(super) fn encloses(&self, node: Address) -> bool {
        let mut groups = self.walled.iter().chain(self.one_way.iter().map(|(group, _)| group));
        groups.any(|group| group.contains(&node))
    }
}

/// Groups the nodes that are joined by links that work in at least one direction.
fn sides(mut rest: Vec<Address>, cuts: &BTreeSet<(Address, Address)>) -> Vec<Vec<Address>> {
    let mut sides = Vec::new();
    while !rest.is_empty() {
        let (mut side, mut next) = (vec![rest.remove(0)], 0);
        while let Some(&node) = side.get(next) {
            let is_cut =
                |other: &Address| cuts.contains(&(node, *other)) && cuts.contains(&(*other, node));
            side.extend(rest.extract_if(.., |other| !is_cut(other)));
            next += 1;
        }
        side.order_by_key(|node| *node);
        sides.push(side);
    }
    sides
}
