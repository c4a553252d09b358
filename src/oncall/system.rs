//! The two systems that a learner is on call for, as their operators know them.

use crate::lab::{Scenario, read_scenario};
use crate::sim::{Address, Span};

/// The latency above which a request is slow.
pub(crate) const SLO: Span = Span::millis(250);
/// The requests per second that clients normally send to either system.
pub(crate) const USUAL_RATE: u32 = 40;
/// The software version of the nodes without and with the latest deploy.
pub(crate) const VERSIONS: [&str; 2] = ["1.0", "1.1"];

/// The replicas that the store needs to commit.
pub(crate) const QUORUM: usize = STORE.len() / 2 + 1;

/// The name and zone of each node, in the order of their addresses.
const STORE: [(&str, &str); 5] = [("n1", "a"), ("n2", "b"), ("n3", "c"), ("n4", "a"), ("n5", "b")];
const SERVICES: [(&str, &str); 6] =
    [("web.1", "a"), ("web.2", "b"), ("api.1", "a"), ("api.2", "b"), ("db.1", "a"), ("db.2", "b")];
/// The zones that have more than one node, in either system.
pub(crate) const LARGE_ZONES: [&str; 2] = ["a", "b"];

/// A node, by its row on the dashboard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Node(pub usize);

impl Node {
    pub const fn address(self) -> Address {
        Address::Node(self.0 as u16 + 1)
    }

    pub fn at(address: Address) -> Option<Node> {
        address.is_node().then(|| Node(address.index()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum System {
    /// A key-value store on five Raft nodes.
    Store,
    /// Three services in a chain, with two instances each.
    Services,
}

impl System {
    const fn layout(self) -> &'static [(&'static str, &'static str)] {
        match self {
            System::Store => &STORE,
            System::Services => &SERVICES,
        }
    }

    pub fn nodes(self) -> impl DoubleEndedIterator<Item = Node> + Clone + use<> {
        (0..self.layout().len()).map(Node)
    }

    pub fn nodes_except(self, these: &[Node]) -> Vec<Node> {
        self.nodes().filter(|node| !these.contains(node)).collect()
    }

    pub const fn name(self, node: Node) -> &'static str {
        self.layout()[node.0].0
    }

    pub const fn zone(self, node: Node) -> &'static str {
        self.layout()[node.0].1
    }

    pub fn nodes_in(self, zone: &str) -> Vec<Node> {
        self.nodes().filter(|node| self.zone(*node) == zone).collect()
    }

    /// Returns how many services a request passes before it reaches this node.
    pub const fn depth(self, node: Node) -> usize {
        match self {
            System::Store => 0,
            System::Services => node.0 / 2,
        }
    }

    /// Returns the store's other replicas, or the other instance of the node's service.
    pub fn peers(self, node: Node) -> Vec<Node> {
        self.nodes().filter(|it| *it != node && self.depth(*it) == self.depth(node)).collect()
    }

    /// Returns how many of a node's peers must work for the system to do without that node.
    pub const fn peers_needed(self) -> usize {
        match self {
            System::Store => QUORUM,
            System::Services => 1,
        }
    }

    /// Returns whether the node stands for one that stores data. The simulated `db` has none.
    pub const fn has_data(self, node: Node) -> bool {
        matches!(self, System::Store) || self.depth(node) == 2
    }

    /// Returns the system without faults.
    pub fn scenario(self) -> Scenario {
        let text = match self {
            System::Store => include_str!("../../assets/oncall/store.ron"),
            System::Services => include_str!("../../assets/oncall/services.ron"),
        };
        read_scenario("on call", text).expect("a test reads both systems")
    }
}
