//! The two systems that a learner is on call for, as their operators know them.

use faultlab_lab::{Scenario, read_scenario};
use faultlab_sim::{Address, Span};

/// The latency above which a request is slow.
pub(crate) const SLO: Span = Span::millis(250);
/// The requests per second that clients normally send to either system.
pub const USUAL_RATE: u32 = 40;
/// The software version of the nodes that lack the latest deploy, and of those that have it.
pub const OLD_VERSION: &str = "1.0";
pub const NEW_VERSION: &str = "1.1";

/// The replicas that the store needs to commit: a majority.
pub(crate) const QUORUM: usize = STORE.len() / 2 + 1;

/// The nodes of each system, in the order of their addresses.
const STORE: [NodeInfo; 5] = [
    NodeInfo { name: "n1", zone: "a" },
    NodeInfo { name: "n2", zone: "b" },
    NodeInfo { name: "n3", zone: "c" },
    NodeInfo { name: "n4", zone: "a" },
    NodeInfo { name: "n5", zone: "b" },
];
const SERVICES: [NodeInfo; 6] = [
    NodeInfo { name: "web.1", zone: "a" },
    NodeInfo { name: "web.2", zone: "b" },
    NodeInfo { name: "api.1", zone: "a" },
    NodeInfo { name: "api.2", zone: "b" },
    NodeInfo { name: "db.1", zone: "a" },
    NodeInfo { name: "db.2", zone: "b" },
];
/// The zones that have more than one node, in either system.
pub(crate) const LARGE_ZONES: [&str; 2] = ["a", "b"];

struct NodeInfo {
    name: &'static str,
    zone: &'static str,
}

/// A node, by its row on the dashboard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Node(pub usize);

impl Node {
    pub const fn address(self) -> Address {
        Address::Node(self.0 as u16 + 1)
    }

    /// Returns the node that has this address. A client or a monitor is not a node.
    pub(crate) fn at(address: Address) -> Option<Node> {
        address.is_node().then(|| Node(address.index()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    /// A key-value store on five Raft nodes.
    Store,
    /// Three services in a chain, with two instances each.
    Services,
}

impl System {
    const fn layout(self) -> &'static [NodeInfo] {
        match self {
            System::Store => &STORE,
            System::Services => &SERVICES,
        }
    }

    pub fn nodes(self) -> impl DoubleEndedIterator<Item = Node> + Clone + use<> {
        (0..self.layout().len()).map(Node)
    }

    pub fn nodes_except(self, excluded: &[Node]) -> Vec<Node> {
        self.nodes().filter(|node| !excluded.contains(node)).collect()
    }

    pub const fn name(self, node: Node) -> &'static str {
        self.layout()[node.0].name
    }

    pub const fn zone(self, node: Node) -> &'static str {
        self.layout()[node.0].zone
    }

    pub(crate) fn nodes_in(self, zone: &str) -> Vec<Node> {
        self.nodes().filter(|node| self.zone(*node) == zone).collect()
    }

    /// Returns how many services a request passes before it reaches this node.
    pub(crate) const fn depth(self, node: Node) -> usize {
        match self {
            System::Store => 0,
            // The rows have the two instances of `web`, then of `api`, and then of `db`.
            System::Services => node.0 / 2,
        }
    }

    /// Returns the store's other replicas, or the other instance of the node's service.
    pub fn peers(self, node: Node) -> Vec<Node> {
        let depth = self.depth(node);
        self.nodes().filter(|other| *other != node && self.depth(*other) == depth).collect()
    }

    /// Returns how many of a node's peers must work for the system to do without that node.
    pub(crate) const fn peers_needed(self) -> usize {
        match self {
            System::Store => QUORUM,
            System::Services => 1,
        }
    }

    /// Returns whether the node counts as storing data. An instance of `db` does, although the
    /// simulation gives it none.
    pub(crate) const fn has_data(self, node: Node) -> bool {
        const DB_DEPTH: usize = 2;
        matches!(self, System::Store) || self.depth(node) == DB_DEPTH
    }

    /// Returns the system without faults.
    pub(crate) fn scenario(self) -> Scenario {
        let text = match self {
            System::Store => faultlab_assets::ON_CALL_STORE,
            System::Services => faultlab_assets::ON_CALL_SERVICES,
        };
        read_scenario("on call", text).expect("a test reads both systems")
    }
}
