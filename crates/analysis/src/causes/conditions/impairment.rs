//! The ways in which a fault can impair a node, and which node it impairs.
//!
//! A fault acts through *primitives*, such as "drop the messages on this link". Most primitives
//! name their nodes. A link fault instead has two ends, each a group of nodes, and is blamed on the
//! smaller end: if the link between n1 and the four other nodes is slow, n1 is the impaired node.

use faultlab_sim::{
    Address, Direction, DiskFault, FaultPrimitive, Lie, LinkImpairment, NodeSelector, Rate,
    Rejection,
};

/// A way in which a fault impairs a node. Variants are ordered most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impairment {
    Down,
    Paused,
    DiskBlocked,
    Partitioned,
    CannotSend,
    /// Is Byzantine, and sends nothing to most nodes.
    Withholds,
    CannotReceive,
    Byzantine,
    Slow,
    SlowDisk,
    LosesMessages,
    SlowLinks,
    /// Drops or delays client requests, but treats its peers normally.
    Gray,
}

impl Impairment {
    /// Returns whether a node with this impairment cannot vote or acknowledge at all.
    pub(crate) const fn is_stopped(self) -> bool {
        matches!(self, Impairment::Down | Impairment::Paused | Impairment::DiskBlocked)
    }

    /// Returns whether a node with this impairment is stopped or partitioned.
    pub(crate) const fn is_unavailable(self) -> bool {
        use Impairment::{CannotReceive, CannotSend, Partitioned, Withholds};
        self.is_stopped() || matches!(self, Partitioned | CannotSend | Withholds | CannotReceive)
    }
}

/// What lies at the two ends of a link fault.
enum LinkEnds<'a> {
    /// One end has only clients, and the other has these servers.
    ClientsAndServers(&'a [Address]),
    /// Both ends have nodes of the cluster, and one end is smaller.
    UnequalGroups,
    /// Neither end is to blame: they are the same size, or one has no node of the cluster.
    Other,
}

impl<'a> LinkEnds<'a> {
    fn of(from: &'a NodeSelector, to: &'a NodeSelector) -> LinkEnds<'a> {
        if has_only_clients(from) != has_only_clients(to) {
            let servers = if has_only_clients(from) { to } else { from };
            return LinkEnds::ClientsAndServers(servers.members());
        }
        if has_nodes(from) && has_nodes(to) && from.members().len() != to.members().len() {
            return LinkEnds::UnequalGroups;
        }
        LinkEnds::Other
    }
}

/// Returns the impairment that a primitive causes at the nodes that `impaired_by` lists.
///
/// Returns `None` for a crash, a pause or a partition too. `Cluster` finds those from the nodes'
/// process states and from all of their links together.
pub(super) fn impairment_of(primitive: &FaultPrimitive) -> Option<Impairment> {
    use FaultPrimitive as P;
    match primitive {
        P::Link { from, to, impairment: link } => impairment_of_link(&LinkEnds::of(from, to), link),
        P::Omit { rate, .. } if *rate != Rate::ALWAYS => Some(Impairment::LosesMessages),
        P::Write { fault: DiskFault::Hangs, .. } => Some(Impairment::DiskBlocked),
        P::Write { fault: DiskFault::Slow(_), .. } => Some(Impairment::SlowDisk),
        // `Service` lengthens the time that a node needs to handle each message.
        P::Service { .. } => Some(Impairment::Slow),
        P::Gray { rate, .. } if *rate != Rate::NEVER => Some(Impairment::Gray),
        P::Reject { rejection: Rejection::Error, .. } => Some(Impairment::Gray),
        P::Lie { .. } => Some(Impairment::Byzantine),
        _ => None,
    }
}

fn impairment_of_link(ends: &LinkEnds<'_>, link: &LinkImpairment) -> Option<Impairment> {
    let is_lossy = link.loss != Rate::NEVER;
    let is_cut = link.loss == Rate::ALWAYS;
    let is_slow = link.delay.is_some();
    match ends {
        // Only the clients notice, and the servers' peers do not. That is a gray failure.
        LinkEnds::ClientsAndServers(_) => (is_lossy || is_slow).then_some(Impairment::Gray),
        LinkEnds::UnequalGroups => {
            // A link that loses every message is a partition instead.
            if is_lossy && !is_cut {
                return Some(Impairment::LosesMessages);
            }
            is_slow.then_some(Impairment::SlowLinks)
        }
        LinkEnds::Other => None,
    }
}

/// Returns the nodes that suffer the impairment of a primitive, if it causes one.
pub(super) fn impaired_by(primitive: &FaultPrimitive) -> &[Address] {
    if let FaultPrimitive::Link { from, to, .. } = primitive
        && let LinkEnds::ClientsAndServers(servers) = LinkEnds::of(from, to)
    {
        return servers;
    }
    targets_of(primitive)
}

/// Returns the nodes that a primitive targets. For a link, they are the smaller of its two ends, or
/// the senders if the ends are the same size.
pub(super) fn targets_of(primitive: &FaultPrimitive) -> &[Address] {
    primitive.targets().unwrap_or_default()
}

/// Returns whether a primitive is a link fault whose two ends are the same size.
pub(super) fn has_equal_ends(primitive: &FaultPrimitive) -> bool {
    let FaultPrimitive::Link { from, to, .. } = primitive else { return false };
    from.members().len() == to.members().len()
}

/// Returns whether a primitive drops every message from `sender` to `receiver`.
pub(super) fn drops_all(primitive: &FaultPrimitive, sender: Address, receiver: Address) -> bool {
    match primitive {
        FaultPrimitive::Link { from, to, impairment: link } => {
            link.loss == Rate::ALWAYS
                && from.members().contains(&sender)
                && to.members().contains(&receiver)
        }
        FaultPrimitive::Omit { node: targets, direction, rate } => {
            let end = if *direction == Direction::Send { sender } else { receiver };
            *rate == Rate::ALWAYS && targets.members().contains(&end)
        }
        FaultPrimitive::Lie { node: senders, lie: Lie::Withhold { from: receivers } } => {
            senders.members().contains(&sender) && receivers.members().contains(&receiver)
        }
        _ => false,
    }
}

fn has_nodes(group: &NodeSelector) -> bool {
    group.members().iter().any(|member| member.is_node())
}

fn has_only_clients(group: &NodeSelector) -> bool {
    group.members().iter().all(|member| matches!(member, Address::Client(_)))
}
