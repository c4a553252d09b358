//! Detects elections, and leaders that are impaired, deposed or replaced.
//!
//! "Leader" includes a primary, and an *epoch* is a term, ballot or view. The rule logs these
//! conditions:
//!
//! * `Elected` and `VoteAfterDiskLoss`, when a node becomes leader.
//! * `AwaitingDetection`, when a node crashes and the protocol must wait to notice.
//! * `RoleImpaired`, while the leader, coordinator or lock service is impaired.
//! * `HeartbeatsArrive`, for each heartbeat that hides an impairment (see `hidden_impairments`).
//! * `DeposedLeader`, when a client gets a result from a node that still considers itself leader,
//!   although another has been elected in a later epoch.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::client::ANSWER;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Outcome, ProtocolEvent, Record, Role,
};

use super::Rule;
use super::hidden_impairments::HiddenImpairments;
use super::vote_tally::VoteTally;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Cluster, Tenure};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::trace::index::first_cause;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Vote {
    voter: Address,
    candidate: Address,
    epoch: u64,
}

#[derive(Debug, Default)]
pub(super) struct Leadership {
    /// The nodes that consider themselves leader.
    leaders: SmallMap<Address, Tenure>,
    last_elected: Option<Tenure>,
    tally: VoteTally,
    /// The nodes that have lost writes to their disks, and the votes that they have cast since.
    lost_disk: BTreeSet<Address>,
    votes_after_disk_loss: BTreeSet<Vote>,
    /// The responses that deposed leaders have sent, keyed by the send event and, once delivered,
    /// by the delivery event.
    deposed_responses: BTreeMap<EventId, Fact>,
    hidden_impairments: HiddenImpairments,
    impaired_roles: OpenStates,
}

impl Rule for Leadership {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        self.follow_deposed_response(observation, log);
        self.tally.observe(record);
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Role { .. }), Some(node)) => {
                self.on_role_change(observation, node, log);
            }
            (&EventKind::Noted(ProtocolEvent::Voted { epoch, candidate }), Some(voter)) => {
                self.on_vote(observation, Vote { voter, candidate, epoch }, log);
            }
            (EventKind::StateChanged(_), Some(node))
                if cluster.impairment(node) == Some(Impairment::Down) =>
            {
                self.on_crash(observation, node, log);
            }
            (EventKind::Noted(ProtocolEvent::Suspects(suspect)), _) => {
                self.hidden_impairments.on_suspicion(cluster, *suspect, log);
            }
            // A crash has lost at least one disk write.
            (EventKind::Forgot { writes: 1.. }, Some(node)) => {
                self.lost_disk.insert(node);
            }
            (EventKind::Delivered { from, detail }, _) => {
                self.hidden_impairments.on_delivery(observation, *from, detail, log);
            }
            _ => {}
        }
        if cluster.has_changed {
            self.update_impaired_roles(observation, log);
        }
    }
}

impl Leadership {
    fn on_role_change(
        &mut self,
        observation: &Observation<'_>,
        node: Address,
        log: &mut ConditionLog,
    ) {
        let cluster = observation.cluster;
        let Some(tenure) = cluster.tenure(node) else { return };
        // A candidate that cannot reach a quorum cannot depose the leader.
        if tenure.role == Role::Candidate && cluster.has_quorum(node) {
            self.hidden_impairments.on_election(log);
        }
        let is_leader_or_primary = tenure.role.is_leader_or_primary();
        if !is_leader_or_primary {
            self.leaders.remove(&node);
            return;
        }
        self.leaders.insert(node, tenure);

        // If a restarted primary resumes the view that it already led, there was no election to
        // log.
        let predecessor = self.last_elected.replace(tenure);
        let is_resuming = predecessor
            .is_some_and(|previous| previous.node == node && previous.epoch == tenure.epoch);
        if is_resuming && !self.tally.has_votes(node) {
            return;
        }
        self.hidden_impairments.on_election(log);
        self.log_election(observation, tenure, predecessor, log);
    }

    fn log_election(
        &mut self,
        observation: &Observation<'_>,
        winner: Tenure,
        predecessor: Option<Tenure>,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        let Tenure { node, role, epoch } = winner;
        let mut voters = self.tally.take_voters(node, epoch);
        for &voter in &voters {
            if self.votes_after_disk_loss.contains(&Vote { voter, candidate: node, epoch }) {
                let kind = ConditionKind::VoteAfterDiskLoss { epoch };
                log.add_event(Fact::between(voter, node, kind), record);
            }
        }

        // A Byzantine node's vote is not recorded, so the list would be too short for a quorum.
        if !cluster.byzantine_nodes().is_empty() {
            voters.clear();
        }
        let failed_leader = predecessor
            .map(|previous| previous.node)
            .filter(|previous| *previous != node && cluster.is_unavailable(*previous));
        let fact = Fact::at_node(node, ConditionKind::Elected { role, epoch, voters });
        log.add_event(Fact { peer: failed_leader, ..fact }, record);
    }

    fn on_vote(&mut self, observation: &Observation<'_>, vote: Vote, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Vote { voter, candidate, epoch } = vote;
        self.tally.cast(record, voter, candidate, epoch);
        if !self.lost_disk.contains(&voter) {
            return;
        }
        self.votes_after_disk_loss.insert(vote);
        // Voters that lost disk state are normally logged when their candidate becomes leader. A
        // proposer never becomes leader, so log such a voter as soon as it votes.
        if cluster.role(candidate) == Some(Role::Proposer) {
            let kind = ConditionKind::VoteAfterDiskLoss { epoch };
            log.add_event(Fact::between(voter, candidate, kind), record);
        }
    }

    fn on_crash(&mut self, observation: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let was_leader = self.leaders.remove(&node).is_some();
        // With a leader, only its crash has to be detected. Without one, any crash does.
        if cluster.protocol.detects_failures && (was_leader || cluster.leader.is_none()) {
            let is_lease = cluster.protocol.lock_service.is_some();
            log.add_event(
                Fact::at_node(node, ConditionKind::AwaitingDetection { is_lease }),
                record,
            );
        }
    }

    fn update_impaired_roles(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        self.hidden_impairments.forget_recovered(cluster);

        let facts = self.find_impaired_roles(cluster);
        if facts.is_empty() {
            self.hidden_impairments.on_no_impaired_leader(log);
        } else if facts.iter().any(|fact| !self.impaired_roles.contains_key(fact)) {
            self.hidden_impairments.on_leader_impaired(record.at);
        }
        log.set_open_states(&mut self.impaired_roles, facts, record);
    }

    /// Lists the impaired nodes that others depend on: the leader, coordinator or lock service.
    /// Excludes proposers (a temporary role), crashed leaders, and partitioned leaders, which the
    /// quorum rule reports.
    fn find_impaired_roles(&self, cluster: &Cluster) -> Vec<Fact> {
        let mut facts = Vec::new();
        if let Some(Tenure { node, role, .. }) = cluster.leader {
            let is_partitioned = cluster.impairment(node) == Some(Impairment::Partitioned);
            if role == Role::Coordinator || (self.leaders.contains_key(&node) && !is_partitioned) {
                facts.extend(impaired_role(cluster, node, role));
            }
        }
        // The lock service has no role of its own, and is logged as a `Member`.
        if let Some(lock_service) = cluster.protocol.lock_service {
            facts.extend(impaired_role(cluster, lock_service, Role::Member));
        }
        facts
    }

    /// Follows a response from a deposed leader to its client, and logs it if it is a result.
    fn follow_deposed_response(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        match &record.what {
            EventKind::Sent { detail, .. } if detail.kind == &ANSWER => {
                if let Some(fact) = record.who.and_then(|server| self.deposed(cluster, server)) {
                    self.deposed_responses.insert(record.id, fact);
                }
            }
            EventKind::Delivered { detail, .. } if detail.kind == &ANSWER => {
                if let Some(fact) = self.take_deposed_response(record) {
                    self.deposed_responses.insert(record.id, fact);
                }
            }
            EventKind::Client(ClientReport::Returned {
                outcome: Outcome::Read(_) | Outcome::Written,
                ..
            }) => {
                if let Some(fact) = self.take_deposed_response(record) {
                    log.add_event(fact, record);
                }
            }
            _ => {}
        }
    }

    /// Removes and returns the deposed leader's response that caused `record`, if one did.
    fn take_deposed_response(&mut self, record: &Record) -> Option<Fact> {
        self.deposed_responses.remove(&first_cause(record)?)
    }

    /// Returns a `DeposedLeader` condition if `server` still considers itself leader although
    /// another node has replaced it.
    fn deposed(&self, cluster: &Cluster, server: Address) -> Option<Fact> {
        let Tenure { role, epoch, .. } = *self.leaders.get(&server)?;
        let successor = cluster.leader.filter(|leader| leader.epoch > epoch)?;
        let kind = ConditionKind::DeposedLeader { role, epoch, successor_epoch: successor.epoch };
        Some(Fact::between(server, successor.node, kind))
    }
}

/// Returns a `RoleImpaired` condition if `node` is impaired.
fn impaired_role(cluster: &Cluster, node: Address, role: Role) -> Option<Fact> {
    let kind = ConditionKind::RoleImpaired { role, impairment: cluster.impairment(node)? };
    Some(Fact::at_node(node, kind).caused_by(cluster.worst_fault_at(node)))
}
