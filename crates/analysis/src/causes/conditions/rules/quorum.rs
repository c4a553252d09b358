//! Detects lost or impaired quorums, and more faulty nodes than the protocol tolerates.
//!
//! Whenever the cluster changes, this finds the largest group of voters that one of them can reach.
//! If that group is too small, the quorum is *lost*. Otherwise the quorum is *impaired* if it
//! cannot be formed without a slow or faulty node, or without a slow or lossy link.
//!
//! A *coordinator* is either the node that runs a transaction, or, in a leaderless protocol, any
//! node that has received a client's request.

use std::collections::BTreeSet;

use faultlab_protocols::protocols::common::quorum_and_timeout_summary::TimeoutReaction;
use faultlab_sim::{Address, EventKind, FaultPrimitive, ProtocolEvent, Rate, Role};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Applied, Cluster, Electorate};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::causes::conditions::impairment::Impairment;

#[derive(Debug, Default)]
pub(super) struct Quorum {
    /// The nodes that have coordinated a client request. Used only for leaderless protocols.
    coordinators: BTreeSet<Address>,
    open: OpenStates,
}

impl Rule for Quorum {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let needs_update = match (&record.what, record.who) {
            (EventKind::Delivered { from: Address::Client(_), .. }, Some(node)) => {
                self.add_coordinator(cluster, node)
            }
            (EventKind::Noted(ProtocolEvent::Role { role, .. }), node) => {
                self.is_relevant_role_change(cluster, node, *role)
            }
            _ => cluster.has_changed,
        };
        if needs_update {
            let mut facts = self.quorum_facts(cluster);
            facts.extend(too_many_faulty(cluster));
            log.set_open_states(&mut self.open, facts, record);
        }
    }
}

impl Quorum {
    /// Notes that `node` has received a client's request. Returns whether that makes it a new
    /// coordinator, which happens only in a leaderless protocol.
    fn add_coordinator(&mut self, cluster: &Cluster, node: Address) -> bool {
        if !cluster.protocol.is_leaderless {
            return false;
        }
        self.coordinators.insert(node)
    }

    /// Returns whether the quorum must be evaluated again now that `node` has taken on `role`.
    fn is_relevant_role_change(
        &self,
        cluster: &Cluster,
        node: Option<Address>,
        role: Role,
    ) -> bool {
        if role.is_leading() {
            // Skip other leading roles: a blockchain may have a new proposer for every block.
            return role.is_leader_or_primary();
        }
        // A node that steps down may end its own `Minority` condition.
        cluster.has_changed || self.open.keys().any(|fact| fact.node == node)
    }

    fn quorum_facts(&self, cluster: &Cluster) -> Vec<Fact> {
        let Some(connectivity) = Connectivity::of(cluster) else { return Vec::new() };
        if connectivity.reachable.len() >= connectivity.needed {
            let mut facts = connectivity.weak_links();
            facts.extend(connectivity.impaired_quorum());
            facts.extend(self.minorities(&connectivity));
            return facts;
        }

        // The rule in `leadership.rs` reports an unavailable coordinator.
        if connectivity.lacks_only_coordinator() {
            return Vec::new();
        }
        // Return the ongoing `Minority` conditions together with `QuorumLost`. The log treats any
        // condition that is not returned as having ended.
        let minorities = self.open.keys().filter(|fact| connectivity.is_still_minority(fact));
        let mut facts: Vec<Fact> = minorities.cloned().collect();
        facts.push(connectivity.into_lost_quorum());
        facts
    }

    /// Lists the running leaders and coordinators that cannot reach a quorum.
    fn minorities(&self, connectivity: &Connectivity<'_>) -> Vec<Fact> {
        let Connectivity { cluster, needed, .. } = *connectivity;
        let mut facts = Vec::new();
        for &node in &connectivity.voters {
            let role = cluster.role(node).filter(|role| role.is_leader_or_primary());
            let coordinates = role.is_some() || self.coordinators.contains(&node);
            let reachable = connectivity.reachable_from(node).len();
            // A stopped node reaches 0 voters, and a running one reaches at least itself.
            if coordinates && (1..needed).contains(&reachable) {
                facts
                    .push(Fact::at_node(node, ConditionKind::Minority { role, reachable, needed }));
            }
        }
        facts
    }
}

/// Which voters of the leader's configuration can communicate.
struct Connectivity<'a> {
    cluster: &'a Cluster,
    voters: Vec<Address>,
    /// The size of a quorum.
    needed: usize,
    /// The largest group of voters that one of them can reach.
    reachable: Vec<Address>,
    /// The voters outside that group that are stopped or partitioned.
    unavailable: Vec<(Impairment, Address)>,
}

impl<'a> Connectivity<'a> {
    /// Returns `None` if the protocol has no quorums.
    fn of(cluster: &'a Cluster) -> Option<Connectivity<'a>> {
        // Until there is a leader, use the configuration of the first node.
        let leader = cluster.leader.map_or(Address::Node(1), |leader| leader.node);
        let Electorate { voters, needed } = cluster.electorate(leader)?;
        // Reverse the order, so that the first voter's group wins a tie.
        let groups = voters.iter().rev().map(|node| cluster.reachable_voters(*node, &voters));
        let reachable = groups.max_by_key(Vec::len).unwrap_or_default();
        let outside = voters.iter().copied().filter(|node| !reachable.contains(node));
        let unavailable = cluster.unavailable(outside);
        Some(Connectivity { cluster, voters, needed, reachable, unavailable })
    }

    fn reachable_from(&self, node: Address) -> Vec<Address> {
        self.cluster.reachable_voters(node, &self.voters)
    }

    /// Returns whether a transaction's coordinator is the only unavailable node.
    fn lacks_only_coordinator(&self) -> bool {
        let [(_, node)] = self.unavailable[..] else { return false };
        self.cluster
            .leader
            .is_some_and(|leader| leader.node == node && leader.role == Role::Coordinator)
    }

    /// Returns whether `fact` is a `Minority` condition that still holds.
    fn is_still_minority(&self, fact: &Fact) -> bool {
        let ConditionKind::Minority { role, reachable, .. } = fact.kind else { return false };
        let Some(node) = fact.node else { return false };
        let has_same_role = role.is_none() || self.cluster.role(node) == role;
        has_same_role
            && self.reachable_from(node).len() == reachable
            && self.cluster.impairment(node).is_some()
    }

    fn into_lost_quorum(self) -> Fact {
        let Connectivity { cluster, voters, needed, reachable, mut unavailable } = self;
        // If no side has a majority, the largest is as partitioned as the others, so name no node.
        let are_all_partitioned = reachable
            .iter()
            .chain(unavailable.iter().map(|(_, node)| node))
            .all(|node| cluster.impairment(*node) == Some(Impairment::Partitioned));
        if !reachable.is_empty() && are_all_partitioned {
            unavailable.clear();
        }
        let total = voters.len();
        Fact::of_cluster(ConditionKind::QuorumLost { reachable, total, needed, unavailable })
    }

    /// Lists the slow or lossy links that impair neither end, but that no quorum can do without.
    fn weak_links(&self) -> Vec<Fact> {
        let mut facts = Vec::new();
        for Applied { fault, primitive } in self.cluster.primitives() {
            let FaultPrimitive::Link { from, to, impairment: link } = primitive.as_ref() else {
                continue;
            };
            let from = from.members();
            let to = to.members();
            let is_lossy = link.loss > Rate::NEVER;
            let is_weak = link.loss < Rate::ALWAYS && (is_lossy || link.delay.is_some());
            // If one end is smaller, the fault impairs that end, and `impaired_quorum` covers it.
            if is_weak && from.len() == to.len() && !self.has_quorum_without_link(from, to) {
                let kind = ConditionKind::WeakLink {
                    from: from.to_vec(),
                    to: to.to_vec(),
                    is_lossy,
                    unavailable: self.unavailable.clone(),
                    needed: self.needed,
                };
                facts.push(Fact::of_cluster(kind).caused_by(Some(*fault)));
            }
        }
        facts
    }

    /// Returns whether some voter can reach a quorum without using the link between two groups.
    fn has_quorum_without_link(&self, from: &[Address], to: &[Address]) -> bool {
        let crosses = |sender, receiver| {
            sender != receiver && from.contains(&sender) && to.contains(&receiver)
        };
        self.voters.iter().any(|&voter| {
            let mut peers = self.reachable_from(voter);
            peers.retain(|&peer| !crosses(voter, peer) && !crosses(peer, voter));
            peers.len() >= self.needed
        })
    }

    /// Finds a group of impaired nodes such that every quorum must include one of them.
    fn impaired_quorum(&self) -> Option<Fact> {
        let Connectivity { cluster, needed, .. } = *self;
        let mut all_impairments = cluster.all_impairments.iter().copied().collect::<Vec<_>>();
        all_impairments.retain(|&(impairment, node)| self.weakens_quorum(impairment, node));
        let mut worst_impairments = cluster.impaired(self.reachable.iter().copied());
        worst_impairments.retain(|&(impairment, node)| self.weakens_quorum(impairment, node));

        // Prefer a group whose nodes all have the same impairment, so that unrelated faults stay
        // out of the explanation.
        let uniform_groups = all_impairments.chunk_by(|(one, _), (other, _)| one == other);
        let mut groups = uniform_groups.chain([worst_impairments.as_slice()]);
        // Take the first group without which too few voters are left.
        let impaired = groups.find(|group| self.reachable.len() - group.len() < needed)?.to_vec();

        // The unavailable voters matter only if a quorum could otherwise avoid the group.
        let could_be_avoided = self.voters.len() - impaired.len() >= needed;
        let unavailable = if could_be_avoided { self.unavailable.clone() } else { Vec::new() };
        Some(Fact::of_cluster(ConditionKind::ImpairedQuorum { impaired, unavailable, needed }))
    }

    /// Returns whether `node` is a reachable voter whose impairment slows down or corrupts a quorum
    /// that includes it.
    fn weakens_quorum(&self, impairment: Impairment, node: Address) -> bool {
        use Impairment as I;
        let affects_votes = match impairment {
            I::Byzantine | I::Slow | I::SlowDisk | I::LosesMessages | I::SlowLinks => true,
            // A gray failure drops only client requests. It counts in BFT protocols with rotating
            // leaders, because a replica there acts only on the requests that it has received
            // itself.
            I::Gray => self.cluster.protocol.has_views,
            // The others make a node unavailable instead.
            _ => false,
        };
        affects_votes && self.reachable.contains(&node)
    }
}

fn too_many_faulty(cluster: &Cluster) -> Option<Fact> {
    let tolerated = cluster.protocol.byzantine_max?;
    let mut faulty = cluster.byzantine_nodes();
    // In the Byzantine generals protocol a missing order counts as "retreat", so count crashed,
    // paused and partitioned nodes as faulty too.
    if matches!(cluster.protocol.on_silence, Some(TimeoutReaction::Retreat)) {
        faulty.extend(cluster.nodes.iter().filter(|node| cluster.is_unavailable(**node)));
    }
    if faulty.len() <= tolerated {
        return None;
    }
    let faulty = Vec::from_iter(faulty);
    let total = cluster.nodes.len();
    Some(Fact::of_cluster(ConditionKind::TooManyFaulty { faulty, total, tolerated }))
}
