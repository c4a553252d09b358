//! The current voting members. With membership changes, these may be a subset of the nodes.

use crate::lab::Scenario;
use crate::protocols::facts::{Quorum, Switches};
use crate::protocols::{ProtocolSpec, raft};
use crate::sim::{NodeSnapshot, Role};

/// The voting members, and how many of them may be unavailable.
#[derive(Clone, Debug)]
pub struct VotingMembers<'a> {
    /// The voting nodes, in address order.
    pub nodes: Vec<&'a NodeSnapshot>,
    /// Number of voting nodes that may be unavailable while writes still commit.
    pub spare: usize,
}

impl Scenario {
    /// Returns the voting members among `nodes`.
    pub fn deciders<'a>(&self, nodes: &'a [NodeSnapshot]) -> VotingMembers<'a> {
        // If the protocol has no quorum, count all nodes, and use the number of crashes that it
        // tolerates.
        let Some(quorum) = self.current_quorum(nodes, &[]) else {
            let spare = usize::from(self.bound().crashed);
            return VotingMembers { nodes: nodes.iter().collect(), spare };
        };
        let votes = |node: &&NodeSnapshot| quorum.voters.binary_search(&node.address).is_ok();
        VotingMembers { nodes: nodes.iter().filter(votes).collect(), spare: quorum.spare() }
    }

    /// Returns the quorum after the membership changes and switch changes so far.
    pub(crate) fn current_quorum(
        &self,
        nodes: &[NodeSnapshot],
        switches: &Switches,
    ) -> Option<Quorum> {
        match &self.protocol {
            ProtocolSpec::Raft(spec) if !spec.members.is_empty() => {
                // A Raft node that is not a voting member has the role `Listener`.
                let members = nodes.iter().filter(|node| node.status().role != Role::Listener);
                Some(raft::facts::quorum_of(members.map(|node| node.address).collect()))
            }
            protocol => protocol.quorum_with(self.nodes, switches),
        }
    }
}
