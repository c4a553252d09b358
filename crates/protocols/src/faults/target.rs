//! Fault targets: nodes selected by name, by role, or by the state of the run.

use std::fmt;

use faultlab_sim::{Address, Choice};
use itertools::Itertools;
use serde::{Deserialize, Serialize};

/// The nodes that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "SerializedTarget", into = "SerializedTarget")]
pub enum Target {
    /// Targets the node that is leader at the time of injection. If there is no leader, the fault
    /// waits for one.
    Leader,
    /// The next node to become leader after the injection.
    NextLeader,
    /// One node: `Node("n2")`.
    Node(Address),
    /// Every node.
    All,
    /// A group of nodes: `Nodes(["n1", "n2"])`.
    Nodes(Vec<Address>),
    /// Nodes selected by role when the fault is injected: `LeaderAnd(2)`, `Followers(1)`,
    /// `Voters(1)`.
    Chosen(Choice),
    /// Instances of a service graph, by name: `Node("db")` is every instance of that service and
    /// `Node("web.2")` is one instance. The caller must resolve these names to addresses.
    Named(Vec<String>),
}

/// The form in which a `Target` is written in scenario files.
#[derive(Serialize, Deserialize)]
#[serde(rename = "Target")]
enum SerializedTarget {
    Leader,
    NextLeader,
    Node(String),
    All,
    Nodes(Vec<String>),
    LeaderAnd(u16),
    Followers(u16),
    Voters(u16),
}

impl TryFrom<SerializedTarget> for Target {
    type Error = String;

    fn try_from(written: SerializedTarget) -> Result<Target, String> {
        let target = match written {
            SerializedTarget::Leader => Target::Leader,
            SerializedTarget::NextLeader => Target::NextLeader,
            SerializedTarget::All => Target::All,
            SerializedTarget::LeaderAnd(others) => Target::Chosen(Choice::LeaderAnd(others)),
            SerializedTarget::Followers(count) => Target::Chosen(Choice::Followers(count)),
            SerializedTarget::Voters(count) => Target::Chosen(Choice::Voters(count)),
            // A name that is not an address, such as `db`, is taken to be a service. One such name
            // in a list makes the whole list `Named`.
            SerializedTarget::Node(name) => {
                name.parse().map_or(Target::Named(vec![name]), Target::Node)
            }
            SerializedTarget::Nodes(names) => {
                let addresses: Result<Vec<Address>, _> =
                    names.iter().map(|name| name.parse()).collect();
                addresses.map_or(Target::Named(names), Target::Nodes)
            }
        };
        Ok(target)
    }
}

impl From<Target> for SerializedTarget {
    fn from(target: Target) -> SerializedTarget {
        match target {
            Target::Leader => SerializedTarget::Leader,
            Target::NextLeader => SerializedTarget::NextLeader,
            Target::All => SerializedTarget::All,
            Target::Chosen(Choice::LeaderAnd(others)) => SerializedTarget::LeaderAnd(others),
            Target::Chosen(Choice::Followers(count)) => SerializedTarget::Followers(count),
            Target::Chosen(Choice::Voters(count)) => SerializedTarget::Voters(count),
            Target::Node(node) => SerializedTarget::Node(node.to_string()),
            Target::Nodes(nodes) => {
                SerializedTarget::Nodes(nodes.iter().map(ToString::to_string).collect())
            }
            // Write a single name as `Node(..)`, and any other number as `Nodes([..])`.
            Target::Named(names) => match <[String; 1]>::try_from(names) {
                Ok([name]) => SerializedTarget::Node(name),
                Err(names) => SerializedTarget::Nodes(names),
            },
        }
    }
}

impl fmt::Display for Target {
    /// Formats the target for use in a sentence: `n2`, `n1 n2`, `the leader`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Leader => f.pad("the leader"),
            Target::All => f.pad("every node"),
            Target::NextLeader => f.pad("the next leader"),
            Target::Node(node) => node.fmt(f),
            Target::Nodes(nodes) => f.pad(&nodes.iter().join(" ")),
            Target::Named(names) => f.pad(&names.join(" ")),
            Target::Chosen(choice) => f.pad(&match choice {
                Choice::LeaderAnd(1) => "the leader and one other node".to_owned(),
                Choice::LeaderAnd(others) => format!("the leader and {others} others"),
                Choice::Followers(1) => "a follower".to_owned(),
                Choice::Followers(count) => format!("{count} followers"),
                Choice::Voters(1) => "a node that voted".to_owned(),
                Choice::Voters(count) => format!("{count} nodes that voted"),
            }),
        }
    }
}
