//! Detects heartbeats that hide an impairment of their sender. The `leadership` rule drives this.
//!
//! For example, the leader n1 has a blocked disk and commits nothing. Its heartbeats still arrive,
//! so no follower starts an election.
//!
//! Such heartbeats are logged as `UNNOTICED`. If an election or a suspicion follows while the node
//! is still impaired, the log entry is amended to `NOTICED_LATER`. In Raft and Paxos, a suspicion
//! alone does not count while there is a leader.

use std::collections::BTreeSet;

use faultlab_protocols::protocols::message_facts::{MessageFacts, Purpose};
use faultlab_sim::{Address, Instant, MessageClass, MessageSummary, Span};

use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Cluster, Tenure};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;

/// If a leader stays impaired this long without an election, its heartbeats are reported as hiding
/// the fault.
const FAILOVER_MAX: Span = Span::millis(500);
const UNNOTICED: ConditionKind = ConditionKind::HeartbeatsArrive { is_temporary: false };
const NOTICED_LATER: ConditionKind = ConditionKind::HeartbeatsArrive { is_temporary: true };

#[derive(Debug, Default)]
pub(super) struct HiddenImpairments {
    /// The nodes that some failure detector has suspected.
    suspected: BTreeSet<Address>,
    /// Time since which the leader has been impaired without any node starting an election.
    unchallenged_since: Option<Instant>,
    /// What has been logged as `UNNOTICED` about the nodes that are still impaired.
    unnoticed: BTreeSet<Fact>,
}

impl HiddenImpairments {
    /// Logs `message`, which has just been delivered, if it hides that its sender is impaired.
    pub(crate) fn on_delivery(
        &mut self,
        observation: &Observation<'_>,
        sender: Address,
        message: &MessageSummary,
        log: &mut ConditionLog,
    ) {
        let fact = match observation.cluster.leader {
            Some(leader) => self.hidden_at_leader(observation, leader, sender, message),
            None => self.hidden_gray_failure(observation, sender, message),
        };
        if let Some(fact) = fact {
            self.unnoticed.insert(fact.clone());
            log.add_event(fact, observation.record);
        }
    }

    /// Returns a fact if `message` keeps an impaired leader in office.
    fn hidden_at_leader(
        &self,
        observation: &Observation<'_>,
        leader: Tenure,
        sender: Address,
        message: &MessageSummary,
    ) -> Option<Fact> {
        let Observation { record, cluster, .. } = *observation;
        // A primary with views sends no heartbeats. Its backups watch for progress instead.
        let is_sign_of_life =
            message.kind.nature == MessageClass::Probe || cluster.protocol.has_views;
        let is_from_leader = leader.node == sender && leader.role.is_leader_or_primary();
        let is_failover_overdue = record.at > self.unchallenged_since? + FAILOVER_MAX;
        (is_sign_of_life && is_from_leader && is_failover_overdue)
            .then(|| Fact::at_node(sender, UNNOTICED).caused_by(cluster.worst_fault_at(sender)))
    }

    /// In a cluster without a leader, returns a fact if `message` is a heartbeat from a node that
    /// has a gray failure, and that no node has suspected.
    fn hidden_gray_failure(
        &self,
        observation: &Observation<'_>,
        sender: Address,
        message: &MessageSummary,
    ) -> Option<Fact> {
        let Observation { record, cluster, .. } = *observation;
        if !matches!(record.who, Some(Address::Node(_))) {
            return None;
        }
        let is_gray = cluster.impairment(sender) == Some(Impairment::Gray);
        if !is_gray || self.suspected.contains(&sender) {
            return None;
        }
        let is_heartbeat = MessageFacts::of(message, None).purpose == Purpose::Heartbeat;
        is_heartbeat.then(|| Fact::at_node(sender, UNNOTICED).labelled(message.kind.name))
    }

    pub(crate) fn on_suspicion(
        &mut self,
        cluster: &Cluster,
        suspect: Address,
        log: &mut ConditionLog,
    ) {
        self.suspected.insert(suspect);
        // In Raft and Paxos, wait for `on_election`. The campaign that follows a suspicion may come
        // to nothing.
        if cluster.leader.is_some() && !cluster.protocol.has_views {
            return;
        }
        for fact in self.unnoticed.extract_if(.., |fact| fact.node == Some(suspect)) {
            log.amend(&fact, NOTICED_LATER);
        }
        self.unchallenged_since = None;
    }

    /// Handles an election that begins or is won. The leader's heartbeats no longer keep it in
    /// office.
    pub(crate) fn on_election(&mut self, log: &mut ConditionLog) {
        self.unchallenged_since = None;
        for fact in std::mem::take(&mut self.unnoticed) {
            log.amend(&fact, NOTICED_LATER);
        }
    }

    /// Starts to time how long a newly impaired leader stays in office.
    pub(crate) const fn on_leader_impaired(&mut self, now: Instant) {
        self.unchallenged_since = Some(now);
    }

    /// Handles a change after which no leader is impaired. If one was, and it has crashed or
    /// stepped down, that counts as an election. Call `forget_recovered` first.
    pub(crate) fn on_no_impaired_leader(&mut self, log: &mut ConditionLog) {
        if self.unchallenged_since.is_some() {
            self.on_election(log);
        }
    }

    /// Forgets the nodes that have recovered, so that their log entries stay `UNNOTICED`.
    pub(crate) fn forget_recovered(&mut self, cluster: &Cluster) {
        self.unnoticed
            .retain(|fact| fact.node.is_some_and(|node| cluster.impairment(node).is_some()));
    }
}
