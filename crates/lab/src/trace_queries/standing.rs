//! The role that a node believes it has, and its *epoch*: its term, view or ballot.
//!
//! A `scene` is a snapshot of the simulated world.

use faultlab_sim::{Address, NodeStatus, ProcessState, Role, Terminology, WorldSnapshot};

use crate::Session;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRole {
    pub process_state: ProcessState,
    pub role: Role,
    /// The protocol's name for the role. It is empty if all nodes are alike.
    pub role_name: &'static str,
    /// A word such as `term`, and its number. A crashed node has none.
    pub epoch: Option<(&'static str, u64)>,
    /// Whether it considers itself leader, although another node leads in a later epoch.
    pub is_stale: bool,
}

impl NodeRole {
    /// Returns `None` for anything but a node.
    pub fn of(scene: &WorldSnapshot, terms: &Terminology, address: Address) -> Option<NodeRole> {
        if !address.is_node() {
            return None;
        }
        let node = scene.nodes.get(address.index())?;
        let NodeStatus { role, epoch, .. } = node.status;

        let has_protocol_name = terms.roles.iter().any(|(named, _)| *named == role);
        let is_plain_peer = matches!(role, Role::Member | Role::Listener) && !has_protocol_name;
        let has_epoch = !node.is_crashed() && !terms.epoch.is_empty();
        Some(NodeRole {
            process_state: node.process_state,
            role,
            role_name: if is_plain_peer { "" } else { terms.role(role) },
            epoch: has_epoch.then_some((terms.epoch, epoch)),
            is_stale: role.is_leader_or_primary() && has_leader_after(scene, epoch),
        })
    }
}

/// Returns whether any node considers itself leader in an epoch later than `epoch`.
fn has_leader_after(scene: &WorldSnapshot, epoch: u64) -> bool {
    let mut statuses = scene.nodes.iter().map(|node| node.status);
    statuses.any(|status| status.role.is_leader_or_primary() && status.epoch > epoch)
}

impl Session {
    /// Returns a node's role at the current position, of which `scene` is the snapshot.
    pub fn role_of(&self, scene: &WorldSnapshot, node: Address) -> Option<NodeRole> {
        let terms = &self.scenario().protocol.entry().terminology;
        let mut node_role = NodeRole::of(scene, terms, node)?;
        // In some protocols, the round that a node's messages carry is not the epoch of its status.
        if node_role.epoch.is_some()
            && let Some(round) = self.own_epoch(scene, node)
        {
            node_role.epoch = Some(round);
        }
        Some(node_role)
    }
}
