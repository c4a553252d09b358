//! Errors caused by changes of the cluster's membership.
//!
//! A leader reports each member that it adds or removes, and appends the new configuration to its
//! log. A node uses the latest configuration in its own log, or else the initial one. Two nodes can
//! therefore use configurations whose majorities do not overlap, and a node can keep using a stale
//! configuration.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventKind, Instant, ProtocolEvent, Record, Role};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::majority_of;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};

/// The text of the protocol event that a leader reports when it adds a member. `n#` is a
/// placeholder for the event's first argument.
const JOIN_EVENT: &str = "makes n# a member";
const LEAVE_EVENT: &str = "removes n# from the members";

/// Returns whether an event may change the configuration that a node uses.
pub(crate) fn changes_configuration(event: &ProtocolEvent) -> bool {
    match event {
        ProtocolEvent::Other(name, _) => [JOIN_EVENT, LEAVE_EVENT].contains(name),
        // A configuration entry has a content hash but, unlike a command, no client request ID.
        ProtocolEvent::Appended { entry, .. } => entry.value == 0 && entry.content != 0,
        ProtocolEvent::Truncated { .. } | ProtocolEvent::Restored(_) => true,
        _ => false,
    }
}

type Members = BTreeSet<Address>;

/// A configuration entry in a node's replicated log.
#[derive(Debug)]
struct LogEntry {
    slot: u64,
    hash: u64,
}

/// Tracks the membership configurations in each node's replicated log.
#[derive(Debug, Default)]
pub(crate) struct Configurations {
    initial: Members,
    /// Whether some node is not a member of the initial configuration.
    has_non_member: bool,
    /// The members of each configuration, by the content hash of its log entry.
    members_by_hash: BTreeMap<u64, Members>,
    /// The configuration entries in each node's log, oldest first.
    logs: SmallMap<Address, Vec<LogEntry>>,
    /// The configuration that each leader is about to append.
    pending: SmallMap<Address, Members>,
}

impl Configurations {
    /// Processes a trace record, and returns whether it may have changed a node's configuration.
    pub(crate) fn observe(&mut self, record: &Record) -> bool {
        let Some(node) = record.who else { return false };
        let EventKind::Noted(event) = &record.what else { return false };
        // The roles at time zero give the initial configuration. A `Listener` is not a member.
        if let ProtocolEvent::Role { role, .. } = event
            && record.at == Instant::ZERO
        {
            if *role == Role::Listener {
                self.has_non_member = true;
            } else {
                self.initial.insert(node);
            }
        }
        if !changes_configuration(event) {
            return false;
        }
        self.apply_change(node, event);
        // Until the first configuration entry is appended, every node uses the initial one.
        !self.members_by_hash.is_empty()
    }

    /// Applies an event for which `changes_configuration` holds.
    ///
    /// The trace shows only the hash of a log entry. So the members are worked out from the joins
    /// and leaves that the leader reports just before it appends the entry. Followers then append
    /// the same hash.
    fn apply_change(&mut self, node: Address, event: &ProtocolEvent) {
        match event {
            ProtocolEvent::Other(name, [member_number, _]) => {
                let member = Address::Node(*member_number as u16);
                let current = self.used_by(node).unwrap_or(&self.initial).clone();
                let members = self.pending.entry(node).or_insert(current);
                if *name == JOIN_EVENT {
                    members.insert(member);
                } else {
                    members.remove(&member);
                }
            }
            ProtocolEvent::Appended { slot, entry } => {
                let hash = entry.content;
                if let Some(members) = self.pending.remove(&node) {
                    self.members_by_hash.insert(hash, members);
                }
                if self.members_by_hash.contains_key(&hash) {
                    self.logs.entry(node).or_default().push(LogEntry { slot: *slot, hash });
                }
            }
            ProtocolEvent::Truncated { from } => {
                self.logs.entry(node).or_default().retain(|entry| entry.slot < *from);
            }
            // The node has replaced its whole log. Slots start at 1.
            ProtocolEvent::Restored(log) => {
                let entries = (1..)
                    .zip(log.iter())
                    .map(|(slot, entry)| LogEntry { slot, hash: entry.content })
                    .filter(|entry| self.members_by_hash.contains_key(&entry.hash));
                self.logs.insert(node, entries.collect());
            }
            _ => {}
        }
    }

    /// Returns whether the membership has changed, or some node is waiting outside it.
    pub(crate) fn can_change(&self) -> bool {
        self.has_non_member || !self.members_by_hash.is_empty()
    }

    /// Returns the configuration that a node uses, or `None` if all nodes are permanent members.
    pub(crate) fn used_by(&self, node: Address) -> Option<&Members> {
        if !self.can_change() {
            return None;
        }
        let newest_entry = self.logs.get(&node).and_then(|log| log.last());
        let newest = newest_entry.and_then(|entry| self.members_by_hash.get(&entry.hash));
        Some(newest.unwrap_or(&self.initial))
    }
}

/// Detects removed nodes that start elections, and leaders whose majorities need not overlap.
#[derive(Debug, Default)]
pub(super) struct Membership {
    /// The nodes that have been leaders.
    leaders: BTreeSet<Address>,
    /// The pairs of leaders already reported as having configurations with disjoint majorities.
    reported: BTreeSet<(Address, Address)>,
}

impl Rule for Membership {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Some(node) = record.who else { return };
        let new_role = match record.what {
            EventKind::Noted(ProtocolEvent::Role { role, .. }) => Some(role),
            _ => None,
        };
        if new_role.is_none() && !cluster.has_changed {
            return;
        }
        if new_role == Some(Role::Leader) {
            self.leaders.insert(node);
        }

        let Some(leader) = cluster.leader else { return };
        let Some(members) = cluster.configurations.used_by(leader.node) else { return };
        if new_role == Some(Role::Candidate) && !members.contains(&node) {
            log.add_event(Fact::at_node(node, ConditionKind::RemovedCandidate), record);
        }
        self.log_disjoint_majorities(observation, leader.node, members, log);
    }
}

impl Membership {
    /// Compares the current leader's configuration, `members`, with each former leader's.
    fn log_disjoint_majorities(
        &mut self,
        observation: &Observation<'_>,
        leader: Address,
        members: &Members,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        for &former in &self.leaders {
            let Some(former_members) = cluster.configurations.used_by(former) else { continue };
            if !majorities_may_be_disjoint(members, former_members) {
                continue;
            }
            let is_new = self.reported.insert((leader.min(former), leader.max(former)));
            if is_new {
                let kind = ConditionKind::DisjointConfigurations {
                    own: members.iter().copied().collect(),
                    other: former_members.iter().copied().collect(),
                };
                log.add_event(Fact::between(leader, former, kind), record);
            }
        }
    }
}

/// Returns whether there are enough nodes for a majority of each configuration without sharing one.
/// For example, {1, 4, 5} is a majority of {1, 2, 3, 4, 5}, and {2, 3} of {2, 3, 4}.
fn majorities_may_be_disjoint(one: &Members, two: &Members) -> bool {
    majority_of(one.len()) + majority_of(two.len()) <= one.union(two).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn majorities_can_be_disjoint_after_two_concurrent_changes() {
        let list = |nodes: &[u16]| nodes.iter().map(|node| Address::Node(*node)).collect();
        let [five, four, three]: [Members; 3] =
            [list(&[1, 2, 3, 4, 5]), list(&[1, 2, 3, 4]), list(&[2, 3, 4])];
        assert!(majorities_may_be_disjoint(&five, &three));
        assert!(!majorities_may_be_disjoint(&five, &four));
        assert!(!majorities_may_be_disjoint(&four, &three));
    }
}
