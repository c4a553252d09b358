//! Detects leaders that are impaired, deposed or replaced, and elections.

use std::collections::{BTreeMap, BTreeSet};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::{Cluster, Impairment};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::lab::scenario::message_facts::{MessageFacts, Purpose};
use crate::sim::client::ANSWER;
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, Instant, MessageClass, Outcome, ProtocolEvent,
    Record, Role, Span,
};

/// If a leader stays impaired this long without an election, its heartbeats are reported as hiding
/// the fault.
const FAILOVER_MAX: Span = Span::millis(500);
const UNNOTICED: ConditionKind = ConditionKind::HeartbeatsArrive { is_temporary: false };

#[derive(Debug, Default)]
pub(super) struct Leadership {
    /// The nodes that consider themselves leader, with their role and epoch.
    leaders: SmallMap<Address, (Role, u64)>,
    /// The votes on their way, by voter and candidate: the epoch, and the record of the vote's cause.
    cast: BTreeMap<(Address, Address), (u64, EventId)>,
    /// The votes that each candidate has received in its latest epoch.
    votes: SmallMap<Address, (u64, BTreeSet<Address>)>,
    lost_disk: BTreeSet<Address>,
    /// The votes that were cast after a loss of disk state, as (candidate, epoch, voter).
    votes_after_loss: BTreeSet<(Address, u64, Address)>,
    /// The responses that deposed leaders have sent, by their latest record.
    deposed_responses: BTreeMap<EventId, Fact>,
    last_elected: Option<(Address, u64)>,
    /// The nodes that some failure detector has suspected.
    suspected: BTreeSet<Address>,
    /// Time since which the leader has been impaired without any node starting an election.
    unchallenged_since: Option<Instant>,
    /// What has been logged about the heartbeats of nodes that are still impaired.
    unnoticed: BTreeSet<Fact>,
    open: OpenStates,
}

impl Leadership {
    /// Lists the impaired nodes that others depend on: the leader, coordinator or lock service.
    /// Excludes proposers (a temporary role), crashed leaders, and partitioned leaders, which the
    /// quorum rule reports.
    fn impaired_roles(&self, cluster: &Cluster) -> Vec<Fact> {
        let leader = cluster.leader.filter(|(node, role, _)| {
            *role == Role::Coordinator
                || self.leaders.contains_key(node)
                    && cluster.impairment(*node) != Some(Impairment::Partitioned)
        });
        let leader = leader.map(|(node, role, _)| (node, role));
        let holders = leader
            .into_iter()
            .chain(cluster.protocol.lock_service.map(|node| (node, Role::Member)));
        let impaired = |(node, role)| {
            let kind = ConditionKind::RoleImpaired { role, impairment: cluster.impairment(node)? };
            Some(Fact::at_node(node, kind).caused_by(cluster.worst_fault_at(node)))
        };
        holders.filter_map(impaired).collect()
    }

    fn update_roles(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *seen;
        let facts = self.impaired_roles(cluster);
        // A node that has recovered was never found out. One that has crashed or stepped down was.
        self.unnoticed.retain(|it| it.node.is_some_and(|node| cluster.impairment(node).is_some()));
        if facts.is_empty() && self.unchallenged_since.is_some() {
            self.challenge(log);
        } else if !facts.iter().all(|fact| self.open.contains_key(fact)) {
            self.unchallenged_since = Some(record.at);
        }
        log.set_open_states(&mut self.open, facts, record);
    }

    fn log_heartbeat(&mut self, fact: Fact, record: &Record, log: &mut ConditionLog) {
        self.unnoticed.insert(fact.clone());
        log.add_event(fact, record);
    }

    /// Notes that the leader's heartbeats no longer keep it in office.
    fn challenge(&mut self, log: &mut ConditionLog) {
        self.unchallenged_since = None;
        for fact in std::mem::take(&mut self.unnoticed) {
            log.amend(&fact, ConditionKind::HeartbeatsArrive { is_temporary: true });
        }
    }

    fn count_vote(&mut self, voter: Address, candidate: Address, epoch: u64) {
        let votes = self.votes.entry(candidate).or_default();
        if votes.0 < epoch {
            *votes = (epoch, BTreeSet::new());
        }
        votes.1.extend((votes.0 == epoch).then_some(voter));
    }

    /// Counts a vote once its candidate gets a message that the voter has sent since.
    fn follow_vote(&mut self, record: &Record) {
        if let (EventKind::Delivered { from, .. }, Some(candidate)) = (&record.what, record.who)
            && let Some((epoch, voted)) = self.cast.get(&(*from, candidate)).copied()
            && record.because.first().is_some_and(|sent| sent.id() > voted)
        {
            self.cast.remove(&(*from, candidate));
            self.count_vote(*from, candidate, epoch);
        }
    }

    fn take_role(&mut self, seen: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        let Some((role, epoch)) = seen.cluster.role(node) else { return };
        if role == Role::Candidate && seen.cluster.has_quorum(node) {
            self.challenge(log);
        }
        if !role.is_alone() {
            self.leaders.remove(&node);
            return;
        }
        self.leaders.insert(node, (role, epoch));
        // If a restarted primary resumes the view that it already led, there was no election to
        // log.
        let predecessor = self.last_elected.replace((node, epoch));
        if predecessor == Some((node, epoch)) && !self.votes.contains_key(&node) {
            return;
        }
        self.challenge(log);
        let voters = self.votes.remove(&node).filter(|(voted_in, _)| *voted_in == epoch);
        let voters = Vec::from_iter(voters.map(|(_, voters)| voters).unwrap_or_default());
        for voter in voters.iter().filter(|it| self.votes_after_loss.contains(&(node, epoch, **it)))
        {
            log.add_event(
                Fact::between(*voter, node, ConditionKind::VoteAfterDiskLoss { epoch }),
                seen.record,
            );
        }
        // A liar's vote is not recorded, so the list would be too short for a quorum.
        let voters = if seen.cluster.byzantine_nodes().is_empty() { voters } else { Vec::new() };
        let replaced = predecessor.map(|it| it.0).filter(|it| *it != node);
        let peer = seen.cluster.unavailable(replaced.into_iter()).first().map(|it| it.1);
        let fact = Fact::at_node(node, ConditionKind::Elected { role, epoch, voters });
        log.add_event(Fact { peer, ..fact }, seen.record);
    }

    /// Returns a `DeposedLeader` condition if `server` still considers itself leader although
    /// another node has replaced it.
    fn deposed(&self, cluster: &Cluster, server: Address) -> Option<Fact> {
        let (role, epoch) = *self.leaders.get(&server)?;
        let (successor, _, successor_epoch) = cluster.leader.filter(|it| it.2 > epoch)?;
        let kind = ConditionKind::DeposedLeader { role, epoch, successor_epoch };
        Some(Fact::between(server, successor, kind))
    }

    /// Follows a response from a deposed leader to its client, and logs it if it is a result.
    fn follow_deposed_response(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        let mut earlier = || self.deposed_responses.remove(&record.because.first()?.id());
        let fact = match &record.what {
            EventKind::Sent { detail, .. } if detail.kind == &ANSWER => {
                record.who.and_then(|server| self.deposed(seen.cluster, server))
            }
            EventKind::Delivered { detail, .. } if detail.kind == &ANSWER => earlier(),
            EventKind::Client(ClientReport::Returned {
                outcome: Outcome::Read(_) | Outcome::Written,
                ..
            }) => return earlier().into_iter().for_each(|fact| log.add_event(fact, record)),
            _ => None,
        };
        self.deposed_responses.extend(fact.map(|fact| (record.id, fact)));
    }
}

impl Rule for Leadership {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *seen;
        self.follow_deposed_response(seen, log);
        self.follow_vote(record);
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Role { .. }), Some(node)) => {
                self.take_role(seen, node, log);
            }
            (EventKind::Noted(ProtocolEvent::Voted { epoch, candidate }), Some(voter)) => {
                // Voters that lost disk state are normally logged when their candidate becomes
                // leader. A proposer never becomes leader, so log such a voter as soon as it votes.
                let is_proposer = cluster.role(*candidate).is_some_and(|it| it.0 == Role::Proposer);
                if is_proposer && self.lost_disk.contains(&voter) {
                    let kind = ConditionKind::VoteAfterDiskLoss { epoch: *epoch };
                    log.add_event(Fact::between(voter, *candidate, kind), record);
                }
                if self.lost_disk.contains(&voter) {
                    self.votes_after_loss.insert((*candidate, *epoch, voter));
                }
                if voter == *candidate {
                    self.count_vote(voter, *candidate, *epoch);
                } else {
                    // An fsync releases the message of a vote just before the vote is recorded.
                    let cause = record.because.first().map_or(record.id, |cause| cause.id());
                    self.cast.insert((voter, *candidate), (*epoch, cause));
                }
            }
            (EventKind::Life(_), Some(node))
                if cluster.impairment(node) == Some(Impairment::Down) =>
            {
                let has_led = self.leaders.remove(&node).is_some();
                if cluster.protocol.detects_failures && (has_led || cluster.leader.is_none()) {
                    let is_lease = cluster.protocol.lock_service.is_some();
                    let kind = ConditionKind::AwaitingDetection { is_lease };
                    log.add_event(Fact::at_node(node, kind), record);
                }
            }
            (EventKind::Noted(ProtocolEvent::Suspects(node)), _) => {
                self.suspected.insert(*node);
                // Raft and Paxos suspect before they campaign, which may then come to nothing.
                if cluster.leader.is_none_or(|_| cluster.protocol.has_views) {
                    for fact in self.unnoticed.extract_if(.., |it| it.node == Some(*node)) {
                        log.amend(&fact, ConditionKind::HeartbeatsArrive { is_temporary: true });
                    }
                    self.unchallenged_since = None;
                }
            }
            (EventKind::Delivered { from, detail }, Some(Address::Node(_)))
                if cluster.leader.is_none()
                    && cluster.impairment(*from) == Some(Impairment::Gray)
                    && !self.suspected.contains(from)
                    && MessageFacts::of(detail, None).purpose == Purpose::Heartbeat =>
            {
                let fact = Fact::at_node(*from, UNNOTICED);
                self.log_heartbeat(fact.labelled(detail.kind.name), record, log);
            }
            (EventKind::Forgot { writes: 1.. }, Some(node)) => {
                self.lost_disk.insert(node);
            }
            // A primary with views sends no heartbeats. Its backups watch for progress instead.
            (EventKind::Delivered { from, detail }, _)
                if (detail.kind.nature == MessageClass::Probe || cluster.protocol.has_views)
                    && self.unchallenged_since.is_some_and(|it| record.at > it + FAILOVER_MAX)
                    && cluster.leader.is_some_and(|it| it.0 == *from && it.1.is_alone()) =>
            {
                let fact = Fact::at_node(*from, UNNOTICED);
                self.log_heartbeat(fact.caused_by(cluster.worst_fault_at(*from)), record, log);
            }
            _ => {}
        }
        if cluster.has_changed {
            self.update_roles(seen, log);
        }
    }
}
