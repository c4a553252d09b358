//! The current quorum. With membership changes, its voters may be a subset of the nodes.

use crate::lab::Scenario;
use crate::protocols::facts::{Quorum, Switches};
use crate::protocols::{ProtocolSpec, raft};
use crate::sim::{NodeSnapshot, Role};

impl Scenario {
    /// Returns the quorum after the membership changes and switch changes so far.
    pub(crate) fn current_quorum(
        &self,
        nodes: &[NodeSnapshot],
        switches: &Switches,
    ) -> Option<Quorum> {
        match &self.protocol {
            ProtocolSpec::Raft(spec) if !spec.members.is_empty() => {
                // A Raft node that is not a voting member has the role `Listener`.
                let members = nodes.iter().filter(|node| node.status.role != Role::Listener);
                Some(raft::facts::quorum_of(members.map(|node| node.address).collect()))
            }
            protocol => protocol.quorum_with(self.nodes, switches),
        }
    }
}
