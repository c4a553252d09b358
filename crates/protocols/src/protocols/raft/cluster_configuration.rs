//! Cluster configurations and their majorities (§6; Raft dissertation ch. 4).
//!
//! This module has the data types, including the schedule of configurations that an operator
//! requests. The leader applies the changes in `membership_change.rs`.

use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Span};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::protocols::InvalidSetting;
use crate::protocols::common::vote_set::majority;

/// Highest node ID allowed in a cluster with membership changes, because a set of members is stored
/// as a 64-bit mask.
pub(crate) const MEMBERS_MAX: u16 = 64;

/// A set of node IDs, stored as a bit mask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Group(u64);

impl Group {
    /// Returns whether `node` is in the set.
    pub(crate) const fn contains(self, node: u16) -> bool {
        1 <= node && node <= MEMBERS_MAX && self.0 & (1 << (node - 1)) != 0
    }

    /// Returns the union of two sets.
    #[must_use]
    pub(crate) const fn and(self, other: Group) -> Group {
        Group(self.0 | other.0)
    }

    /// Returns the set difference: the nodes that are not in `other`.
    #[must_use]
    pub(crate) const fn difference(self, other: Group) -> Group {
        Group(self.0 & !other.0)
    }

    /// Returns the set with `node` added.
    pub(super) fn with_node(self, node: u16) -> Group {
        self.and(Group::from_iter([node]))
    }

    /// Returns the set with `node` removed.
    pub(super) fn without_node(self, node: u16) -> Group {
        self.difference(Group::from_iter([node]))
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the number of nodes in the set.
    pub(crate) const fn len(self) -> u16 {
        self.0.count_ones() as u16
    }

    /// Returns the size of a majority of the set.
    pub(crate) const fn majority(self) -> u16 {
        majority(self.len())
    }

    /// Iterates over the node IDs in ascending order.
    pub(crate) fn iter(self) -> impl Iterator<Item = u16> {
        (1..=MEMBERS_MAX).filter(move |node| self.contains(*node))
    }

    /// Formats the set as `n1, n2, n3`.
    pub(crate) fn names(self) -> String {
        let names: Vec<String> = self.iter().map(|node| Address::Node(node).to_string()).collect();
        names.join(", ")
    }
}

impl FromIterator<u16> for Group {
    fn from_iter<I: IntoIterator<Item = u16>>(nodes: I) -> Group {
        let known = nodes.into_iter().filter(|node| (1..=MEMBERS_MAX).contains(node));
        Group(known.fold(0, |bits, node| bits | 1 << (node - 1)))
    }
}

/// A cluster configuration, as stored in a log entry. During joint consensus, decisions need a
/// majority of both the old and the new members (§6).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Members {
    /// The voting members. During a joint-consensus change, these are the members from before the
    /// change.
    pub current: Group,
    /// The new members during joint consensus, and empty otherwise.
    pub next: Group,
}

impl Members {
    /// Creates a non-joint configuration.
    pub(crate) const fn only(current: Group) -> Members {
        Members { current, next: Group(0) }
    }

    /// Returns whether this is a joint configuration.
    pub(crate) const fn is_joint(self) -> bool {
        !self.next.is_empty()
    }

    /// Returns all voting members, old and new.
    pub(crate) const fn all(self) -> Group {
        self.current.and(self.next)
    }

    /// Returns whether the members that satisfy `predicate` form a majority (of both the old and
    /// new members, during joint consensus). An empty configuration never has a majority.
    pub(crate) fn agree(self, predicate: impl Fn(u16) -> bool) -> bool {
        let agrees = |group: Group| {
            let yes = group.iter().filter(|node| predicate(*node)).count();
            yes >= usize::from(group.majority())
        };
        agrees(self.current) && (!self.is_joint() || agrees(self.next))
    }

    /// Returns the highest value, such as a match index, that a majority of the members has
    /// reached. `numbers` holds each node's value, indexed by node ID - 1. In a joint
    /// configuration, majorities of both the old and the new members must have reached it.
    pub(crate) fn reached(self, numbers: &[u64]) -> u64 {
        let reached = |group: Group| {
            let known = group.iter().filter_map(|node| numbers.get(usize::from(node) - 1));
            let mut known: SmallVec<u64, 16> = known.copied().collect();
            // In descending order, a majority has reached the value at rank `majority`: with 9, 7,
            // 5, 3 and 1, three of five nodes have reached 5.
            known.sort_unstable_by(|a, b| b.cmp(a));
            known.get(usize::from(group.majority()) - 1).copied().unwrap_or(0)
        };
        let now = reached(self.current);
        if self.is_joint() { now.min(reached(self.next)) } else { now }
    }

    /// Returns a hash of the configuration, so that invariant checks can tell configuration entries
    /// apart. The hash is never 0, because those checks use 0 for a log entry that holds no
    /// configuration.
    pub(crate) const fn content(self) -> u64 {
        mix(self.current.0 ^ mix(self.next.0)) | 1
    }

    /// Formats the member list for display, such as `n1, n2; changing to n1, n2, n3`.
    pub(crate) fn describe(self) -> String {
        if self.current.is_empty() {
            "none known".to_owned()
        } else if self.is_joint() {
            format!("{}; changing to {}", self.current.names(), self.next.names())
        } else {
            self.current.names()
        }
    }
}

/// The schedule of configurations that an operator requests, each with its start time. If it is
/// empty, all nodes are permanent members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MembershipSchedule {
    /// Each configuration's start time and members, in order of time.
    lists: Vec<(Span, Vec<Address>)>,
    /// Index in `lists` of the configuration that the operator currently wants.
    #[serde(skip)]
    requested: usize,
}

impl MembershipSchedule {
    /// Creates a schedule from (start time, members) pairs.
    pub fn new(lists: Vec<(Span, Vec<Address>)>) -> MembershipSchedule {
        MembershipSchedule { lists, requested: 0 }
    }

    /// Returns whether no configurations are scheduled, in which case all nodes are permanent
    /// members.
    pub fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    fn at(&self, index: usize) -> Group {
        let list = self.lists.get(index).map_or(&[][..], |(_, nodes)| nodes);
        list.iter().filter_map(|node| node.node()).collect()
    }

    /// Returns the initial configuration.
    pub(crate) fn first(&self) -> Group {
        self.at(0)
    }

    /// Returns the currently requested configuration.
    pub(crate) fn wanted(&self) -> Group {
        self.at(self.requested)
    }

    /// Requests the next configuration in the schedule if `on` is true, or the previous one
    /// otherwise. Returns `false`, and changes nothing, if there is no such configuration.
    pub(crate) fn ask(&mut self, on: bool) -> bool {
        let index = if on { self.requested.checked_add(1) } else { self.requested.checked_sub(1) };
        let Some(index) = index.filter(|index| *index < self.lists.len()) else { return false };
        self.requested = index;
        true
    }

    /// Iterates over the times of the scheduled changes.
    pub fn changes(&self) -> impl Iterator<Item = Span> {
        self.lists.iter().skip(1).map(|(at, _)| *at)
    }

    /// Returns the size of the smallest configuration, or `None` if the schedule is empty.
    pub(crate) fn fewest(&self) -> Option<u16> {
        (0..self.lists.len()).map(|index| self.at(index).len()).min()
    }

    /// Validates the schedule for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if the times do not start at 0 and increase, or if a configuration is empty or has a
    /// duplicate or unknown node.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        let invalid = |message: String, expected: String| {
            Err(InvalidSetting { field: "members", message, expected })
        };
        let highest = nodes.min(MEMBERS_MAX);
        let mut previous_start = None;
        for (at, list) in &self.lists {
            let is_in_order = match previous_start {
                None => *at == Span::ZERO,
                Some(previous) => *at > previous,
            };
            if !is_in_order {
                let expected = "the first configuration at \"0s\", and the others in order of time";
                return invalid(format!("a configuration starts at `{at}`"), expected.to_owned());
            }
            previous_start = Some(*at);

            let is_known = |who: &Address| who.node().is_some_and(|node| node <= highest);
            if let Some(who) = list.iter().find(|who| !is_known(who)) {
                return invalid(format!("`{who}` can't be a member"), format!("n1 to n{highest}"));
            }
            let group: Group = list.iter().filter_map(|who| who.node()).collect();
            if group.is_empty() || usize::from(group.len()) != list.len() {
                let message = format!("the configuration at `{at}` isn't a valid list of nodes");
                return invalid(message, "at least one node, and no duplicates".to_owned());
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups(of: u64) -> impl Iterator<Item = Group> {
        (1..1_u64 << of).map(Group)
    }

    /// Returns whether some majority of `one` and some majority of `two` have no node in common.
    fn have_disjoint_majorities(one: Members, two: Members) -> bool {
        let agrees = |members: Members, who: Group| members.agree(|node| who.contains(node));
        groups(5).any(|who| agrees(one, who) && agrees(two, Group(0b1_1111 & !who.0)))
    }

    #[test]
    fn majorities_overlap_after_one_change_but_not_always_after_two() {
        for now in groups(5) {
            for next in groups(5) {
                let differing = now.difference(next).len() + next.difference(now).len();
                let parts = have_disjoint_majorities(Members::only(now), Members::only(next));
                assert!(differing > 1 || !parts, "{now:?} {next:?}");
            }
        }
        let [four, five, three] =
            [0b0_1111, 0b1_1111, 0b0_1110].map(|bits| Members::only(Group(bits)));
        assert!(!have_disjoint_majorities(four, five) && !have_disjoint_majorities(four, three));
        assert!(have_disjoint_majorities(five, three), "two changes that don't know of each other");
    }

    #[test]
    fn joint_majority_overlaps_both_configurations() {
        for current in groups(5) {
            for next in groups(5) {
                let joint = Members { current, next };
                assert!(!have_disjoint_majorities(joint, Members::only(current)), "{joint:?}");
                assert!(!have_disjoint_majorities(joint, Members::only(next)), "{joint:?}");
            }
        }
    }

    #[test]
    fn reached_returns_the_highest_value_on_a_majority() {
        let numbers = [9, 7, 5, 3, 1];
        let of = |now, next| Members { current: Group(now), next: Group(next) }.reached(&numbers);
        assert_eq!([of(0b111, 0), of(0b1_1111, 0), of(0b11, 0), of(0, 0)], [7, 5, 7, 0]);
        assert_eq!(of(0b111, 0b1_1001), 3, "the slower of both lists");
    }

    #[test]
    fn schedule_needs_known_unique_nodes_and_increasing_times() {
        let lists = |lists: &[(u64, &[u16])]| {
            let nodes = |nodes: &[u16]| nodes.iter().map(|node| Address::Node(*node)).collect();
            MembershipSchedule::new(
                lists.iter().map(|(at, list)| (Span::secs(*at), nodes(list))).collect(),
            )
        };
        assert_eq!(lists(&[]).check(3), Ok(()));
        assert_eq!(lists(&[(0, &[1, 2]), (5, &[1, 2, 3])]).check(3), Ok(()));
        for wrong in [
            lists(&[(1, &[1])]),
            lists(&[(0, &[1]), (0, &[2])]),
            lists(&[(0, &[])]),
            lists(&[(0, &[1, 1])]),
            lists(&[(0, &[4])]),
        ] {
            assert!(wrong.check(3).is_err(), "{wrong:?}");
        }
    }
}
