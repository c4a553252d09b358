//! Facts about each node, gathered once per frame: its followers, the nodes that suspect it, and
//! its faulty links.

use std::collections::BTreeSet;

use super::gossip_and_suspicion_status;
use super::gossip_and_suspicion_status::LeaderlessKind;
use crate::sim::{
    Address, EventKind, FaultId, NodeSnapshot, ProcessState, ProtocolEvent, WorldSnapshot,
};
use crate::tui::views::RECORDS_READ_MAX;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::event_glyphs;

/// Facts about one node that come from its peers and links, rather than from its own status report.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeFacts {
    /// The other nodes that consider this node their leader.
    pub followers: Vec<Address>,
    /// The nodes that recently suspected this node of having failed, and still do.
    pub suspected_by: Vec<Address>,
    /// The peers that this node cannot send to.
    pub blocked_outbound: Vec<Address>,
    /// The peers that this node cannot receive from.
    pub blocked_inbound: Vec<Address>,
    /// Faults that degrade this node's links without cutting them.
    pub impaired_by: Vec<FaultId>,
    /// Faults that cut this node's links.
    pub cut_by: Vec<FaultId>,
}

/// The `NodeFacts` of every node in the cluster, and the kind of protocol that they run.
#[derive(Debug)]
pub(super) struct ClusterFacts {
    nodes: Vec<NodeFacts>,
    /// The kind of leaderless protocol, if any.
    pub leaderless_kind: LeaderlessKind,
    /// Whether the protocol is leaderless.
    pub is_leaderless: bool,
}

impl ClusterFacts {
    /// Gathers each node's followers, faulty links and suspicions from the current state of the
    /// run.
    pub fn read(run: &RunView<'_>) -> ClusterFacts {
        let nodes = &run.scene.nodes;
        let mut about = ClusterFacts {
            nodes: vec![NodeFacts::default(); nodes.len()],
            leaderless_kind: LeaderlessKind::from_run(run),
            is_leaderless: event_glyphs::are_equals(nodes),
        };
        about.collect_followers(run.scene);
        about.collect_link_faults(run.scene);
        about.collect_suspicions(run);
        about
    }

    /// Returns the facts about one node.
    pub fn node(&self, who: Address) -> &NodeFacts {
        &self.nodes[who.index()]
    }

    fn get(&mut self, who: Address) -> Option<&mut NodeFacts> {
        self.nodes.get_mut(who.index()).filter(|_| who.is_node())
    }

    fn collect_followers(&mut self, scene: &WorldSnapshot) {
        // Do not count a leader as a follower of another node, even if its `leader` field still
        // names one.
        let follows =
            |node: &&NodeSnapshot| node.life != ProcessState::Down && !node.glance.role.is_alone();
        for node in scene.nodes.iter().filter(follows) {
            let leader = node.glance.leader.filter(|leader| *leader != node.address);
            if let Some(facts) = leader.and_then(|leader| self.get(leader)) {
                facts.followers.push(node.address);
            }
        }
    }

    fn collect_link_faults(&mut self, scene: &WorldSnapshot) {
        for link in scene.links.iter().filter(|link| link.from.is_node() && link.to.is_node()) {
            for (who, other, sends) in [(link.from, link.to, true), (link.to, link.from, false)] {
                let Some(facts) = self.get(who) else { continue };
                let faults = if link.cut { &mut facts.cut_by } else { &mut facts.impaired_by };
                if !faults.contains(&link.fault) {
                    faults.push(link.fault);
                }
                if link.cut {
                    let cut = if sends {
                        &mut facts.blocked_outbound
                    } else {
                        &mut facts.blocked_inbound
                    };
                    if cut.last() != Some(&other) {
                        cut.push(other);
                    }
                }
            }
        }
    }

    /// Finds which nodes currently suspect which others, from the recent trace records and the
    /// oracles' false suspicion findings.
    fn collect_suspicions(&mut self, run: &RunView<'_>) {
        let mut settled: BTreeSet<(Address, Address)> = BTreeSet::new();
        let mut restarted: BTreeSet<Address> = BTreeSet::new();
        for record in run.session.newest_records().take(RECORDS_READ_MAX) {
            let Some(who) = record.who else { continue };
            let (about, suspects) = match &record.what {
                EventKind::Noted(ProtocolEvent::Suspects(about)) => (*about, true),
                EventKind::Noted(ProtocolEvent::Trusts(about)) => (*about, false),
                EventKind::Booted => {
                    restarted.insert(who);
                    continue;
                }
                _ => continue,
            };
            // Records are read newest first, so only the first record of what `who` thinks of the
            // node `about` is current. Ignore a suspicion if `who` has restarted since.
            if settled.insert((who, about)) && suspects && !restarted.contains(&who) {
                self.add_suspicion(run.scene, who, about);
            }
        }
        for (who, target) in gossip_and_suspicion_status::false_suspicions(run) {
            if let Some(facts) = self.get(target) {
                facts.suspected_by.push(who);
            }
        }
        for facts in &mut self.nodes {
            facts.suspected_by.sort_unstable();
            facts.suspected_by.dedup();
        }
    }

    fn add_suspicion(&mut self, scene: &WorldSnapshot, who: Address, about: Address) {
        // Ignore a suspicion if the suspecting node has crashed, or now follows the suspected node
        // as its leader.
        let observer = scene.nodes.get(who.index()).filter(|node| node.life != ProcessState::Down);
        if observer.is_some_and(|node| node.glance.leader != Some(about))
            && let Some(facts) = self.get(about)
        {
            facts.suspected_by.push(who);
        }
    }
}
