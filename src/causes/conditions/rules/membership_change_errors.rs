//! Errors caused by changes of the cluster's membership.
//!
//! A leader reports each member that it adds or removes, and appends the new configuration to its
//! log. A node uses the latest configuration in its own log, or else the initial one. Two nodes can
//! therefore use configurations whose majorities do not overlap, and a node can keep using a stale
//! configuration.

use std::collections::{BTreeMap, BTreeSet};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, EventKind, Instant, ProtocolEvent, Record, Role};

/// The text of the protocol event that a leader reports when it adds a member.
const JOIN_EVENT: &str = "makes n# a member";
const LEAVE_EVENT: &str = "removes n# from the members";

/// Returns whether an event may change the configuration that a node uses.
pub(crate) fn changes_configuration(note: &ProtocolEvent) -> bool {
    match note {
        ProtocolEvent::Other(did, _) => [JOIN_EVENT, LEAVE_EVENT].contains(did),
        // A configuration entry has a content hash but, unlike a command, no client request ID.
        ProtocolEvent::Appended { entry, .. } => entry.value == 0 && entry.content != 0,
        ProtocolEvent::Truncated { .. } | ProtocolEvent::Restored(_) => true,
        _ => false,
    }
}

type Members = BTreeSet<Address>;

/// Tracks the membership configurations in each node's replicated log.
#[derive(Debug, Default)]
pub(crate) struct Configurations {
    initial: Members,
    /// Whether some node is not a member of the initial configuration.
    has_non_member: bool,
    /// The members of each configuration, by the content hash of its log entry.
    members_by_hash: BTreeMap<u64, Members>,
    /// The log index and content hash of each configuration entry in each node's log.
    logs: SmallMap<Address, Vec<(u64, u64)>>,
    /// The configuration that each leader is about to append.
    pending: SmallMap<Address, Members>,
}

impl Configurations {
    /// Processes a trace record, and returns whether it may have changed a node's configuration.
    pub fn observe(&mut self, record: &Record) -> bool {
        let (Some(who), EventKind::Noted(note)) = (record.who, &record.what) else { return false };
        match note {
            ProtocolEvent::Role { role, .. } if record.at == Instant::ZERO => {
                self.has_non_member |= *role == Role::Listener;
                self.initial.extend((*role != Role::Listener).then_some(who));
            }
            _ if !changes_configuration(note) => {}
            ProtocolEvent::Other(did, [node, _]) => {
                let current = self.used_by(who).unwrap_or(&self.initial).clone();
                let (members, node) = (self.pending.entry(who).or_insert(current), *node as u16);
                members.retain(|member| *member != Address::Node(node));
                members.extend((*did == JOIN_EVENT).then_some(Address::Node(node)));
            }
            ProtocolEvent::Appended { slot, entry } => {
                self.members_by_hash
                    .extend(self.pending.remove(&who).map(|next| (entry.content, next)));
                if self.members_by_hash.contains_key(&entry.content) {
                    self.logs.entry(who).or_default().push((*slot, entry.content));
                }
            }
            ProtocolEvent::Truncated { from } => {
                self.logs.entry(who).or_default().retain(|(slot, _)| slot < from);
            }
            ProtocolEvent::Restored(log) => {
                let entries = (1..).zip(log.iter()).map(|(slot, entry)| (slot, entry.content));
                let entries =
                    entries.filter(|(_, hash)| self.members_by_hash.contains_key(hash)).collect();
                self.logs.insert(who, entries);
            }
            _ => {}
        }
        !self.members_by_hash.is_empty() && changes_configuration(note)
    }

    pub fn can_change(&self) -> bool {
        self.has_non_member || !self.members_by_hash.is_empty()
    }

    /// Returns the configuration that a node uses, or `None` if all nodes are permanent members.
    pub fn used_by(&self, who: Address) -> Option<&Members> {
        let newest = self.logs.get(&who).and_then(|log| log.last());
        let newest =
            newest.and_then(|(_, hash)| self.members_by_hash.get(hash)).unwrap_or(&self.initial);
        self.can_change().then_some(newest)
    }
}

fn majorities_may_be_disjoint(one: &Members, two: &Members) -> bool {
    (one.len() / 2 + 1) + (two.len() / 2 + 1) <= one.union(two).count()
}

#[derive(Debug, Default)]
pub(super) struct Membership {
    /// The nodes that have been leaders.
    leaders: BTreeSet<Address>,
    /// The pairs of leaders already reported as having configurations with disjoint majorities.
    reported: BTreeSet<(Address, Address)>,
}

impl Rule for Membership {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *seen;
        let Some(node) = record.who else { return };
        let role = match record.what {
            EventKind::Noted(ProtocolEvent::Role { role, .. }) => Some(role),
            _ if cluster.has_changed => None,
            _ => return,
        };
        self.leaders.extend((role == Some(Role::Leader)).then_some(node));
        let of = |node: Address| cluster.configurations.used_by(node);
        let Some((leader, own)) = cluster.leader.and_then(|it| Some((it.0, of(it.0)?))) else {
            return;
        };
        if role == Some(Role::Candidate) && !own.contains(&node) {
            log.add_event(Fact::at_node(node, ConditionKind::RemovedCandidate), record);
        }
        for former in &self.leaders {
            if let Some(other) = of(*former).filter(|other| majorities_may_be_disjoint(own, other))
                && self.reported.insert((leader.min(*former), leader.max(*former)))
            {
                let [own, other] = [own, other].map(|members| members.iter().copied().collect());
                let kind = ConditionKind::DisjointConfigurations { own, other };
                log.add_event(Fact::between(leader, *former, kind), record);
            }
        }
    }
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
