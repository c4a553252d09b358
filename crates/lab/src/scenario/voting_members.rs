//! The current quorum. With membership changes, its voters may be a subset of the nodes.

use faultlab_protocols::protocols::facts::{Quorum, Switches};
use faultlab_protocols::protocols::{ProtocolSpec, raft};
use faultlab_sim::{NodeSnapshot, Role};

use crate::Scenario;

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
