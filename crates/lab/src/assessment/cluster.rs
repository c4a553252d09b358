//! The nodes at one moment: how many are running, which lead, and whether a quorum is left.
//!
//! A `scene` is a snapshot of the simulated world. An *epoch* is a term, view or ballot.

use std::cmp::Reverse;

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_sim::{Address, NodeSnapshot, NodeStatus, Role, WorldSnapshot};

use crate::Session;
use crate::session::backlogs::BACKLOG_MIN;
use crate::session::track_service_calls::Phase;

/// The state of the nodes.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub leadership: Leadership,
    /// Number of nodes that are meant to run, which excludes service instances on standby.
    pub desired: usize,
    /// Number of nodes that are not crashed, paused or still starting.
    pub running: usize,
    pub crashed: Vec<Address>,
    pub has_clients: bool,
    /// Whether the protocol is a failure detector, which gives clients no guarantee.
    pub is_failure_detector: bool,
    /// The quorum, if the protocol has one.
    pub voting: Option<Voting>,
    /// The nodes that have not crashed and consider themselves leader, highest epoch first.
    pub leaders: Vec<(Address, NodeStatus)>,
    /// Whether a running node is in a role that needs a leader.
    pub awaits_leader: bool,
    /// The configured coordinator or commander, if the protocol has one.
    pub coordinator: Option<Address>,
    /// The running nodes that are backlogged, each with its queue length, longest first.
    pub backlogs: Vec<(Address, usize)>,
    /// The version of the newest gossip update on any node that has not crashed.
    pub newest_update: Option<u64>,
    /// Number of running nodes that have that update.
    pub informed: usize,
}

/// The voting members, and how many of them a write needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voting {
    pub voters: Vec<Address>,
    pub needed: usize,
    /// Number of voters that may crash. Reads and elections can need more voters than writes do.
    pub(crate) tolerated: usize,
    /// Number of voters that are neither crashed nor paused.
    pub running: usize,
}

impl Voting {
    /// Returns the number of voters beyond those that a write needs.
    pub fn spare(&self) -> usize {
        self.voters.len().saturating_sub(self.needed)
    }

    /// Returns whether the quorum is lost.
    pub const fn is_lost(&self) -> bool {
        self.running < self.needed
    }
}

impl Cluster {
    pub(super) fn of(session: &Session, scene: &WorldSnapshot) -> Cluster {
        let leadership = session.facts().leadership;
        let newest_update = newest_update(session, scene);
        let desired = scene.nodes.iter().filter(|node| phase(session, node) != Phase::Standby);
        let running = up_nodes(scene).filter(|node| phase(session, node) == Phase::Running);
        let crashed = scene.nodes.iter().filter(|node| node.is_crashed());
        let informed = up_nodes(scene).filter(|node| Some(node.status.epoch) == newest_update);
        Cluster {
            leadership,
            desired: desired.count(),
            running: running.count(),
            crashed: crashed.map(|node| node.address).collect(),
            has_clients: scene.clients > 0,
            is_failure_detector: matches!(
                session.scenario().protocol,
                ProtocolSpec::PhiAccrual(_) | ProtocolSpec::Swim(_)
            ),
            voting: voting(session, scene),
            leaders: leaders(scene).iter().map(|node| (node.address, node.status)).collect(),
            awaits_leader: up_nodes(scene).any(|node| needs_leader(node.status.role)),
            coordinator: coordinator(scene, leadership),
            backlogs: backlogs(scene),
            newest_update,
            informed: informed.count(),
        }
    }

    /// Returns those of `nodes` that are crashed.
    pub(super) fn crashed_among(&self, nodes: &[Address]) -> Vec<Address> {
        nodes.iter().copied().filter(|node| self.crashed.contains(node)).collect()
    }

    /// Returns whether one node leads until it is replaced. A custom protocol does not declare its
    /// kind of leadership, so it qualifies once any node has been leader.
    pub fn has_stable_leader(&self, session: &Session) -> bool {
        if self.leadership == Leadership::Stable {
            return true;
        }
        session.custom_protocol().is_some() && session.oracles().truth().last_led().is_some()
    }
}

/// Lists the nodes that have not crashed and consider themselves leader, highest epoch first.
pub fn leaders(scene: &WorldSnapshot) -> Vec<&NodeSnapshot> {
    let leads = |node: &&NodeSnapshot| node.status.role.is_leading() && !node.is_crashed();
    let mut leaders: Vec<&NodeSnapshot> = scene.nodes.iter().filter(leads).collect();
    leaders.sort_by_key(|node| Reverse(node.status.epoch));
    leaders
}

/// Iterates over the nodes that are neither crashed nor paused.
fn up_nodes(scene: &WorldSnapshot) -> impl Iterator<Item = &NodeSnapshot> {
    scene.nodes.iter().filter(|node| node.is_running())
}

/// Returns the phase of a service instance. Any other node counts as running.
fn phase(session: &Session, node: &NodeSnapshot) -> Phase {
    session.call_meter().map_or(Phase::Running, |meter| meter.instance(node.address).phase)
}

const fn needs_leader(role: Role) -> bool {
    matches!(role, Role::Backup | Role::Candidate | Role::Follower | Role::PreCandidate)
}

fn coordinator(scene: &WorldSnapshot, leadership: Leadership) -> Option<Address> {
    if leadership != Leadership::Fixed {
        return None;
    }
    let node = scene.nodes.iter().find(|node| node.status.role == Role::Coordinator)?;
    Some(node.address)
}

fn backlogs(scene: &WorldSnapshot) -> Vec<(Address, usize)> {
    let backlogged = up_nodes(scene).filter(|node| node.inbox >= BACKLOG_MIN);
    let mut backlogs: Vec<_> = backlogged.map(|node| (node.address, node.inbox)).collect();
    backlogs.sort_by_key(|(_, queued)| Reverse(*queued));
    backlogs
}

/// Returns the version of the newest gossip update, which a node's status gives as its epoch.
fn newest_update(session: &Session, scene: &WorldSnapshot) -> Option<u64> {
    let is_gossip = session.custom_protocol().is_none()
        && matches!(session.scenario().protocol, ProtocolSpec::Gossip(_));
    if !is_gossip {
        return None;
    }
    let alive = scene.nodes.iter().filter(|node| !node.is_crashed());
    alive.map(|node| node.status.epoch).max()
}

fn voting(session: &Session, scene: &WorldSnapshot) -> Option<Voting> {
    let quorum = session.quorum(scene)?;
    let is_up =
        |voter: &&Address| scene.nodes.get(voter.index()).is_some_and(NodeSnapshot::is_running);
    let running = quorum.voters.iter().filter(is_up).count();
    let largest = quorum.needed.max(quorum.to_read).max(quorum.to_elect);
    let tolerated = quorum.voters.len().saturating_sub(largest);
    Some(Voting { voters: quorum.voters, needed: quorum.needed, tolerated, running })
}
