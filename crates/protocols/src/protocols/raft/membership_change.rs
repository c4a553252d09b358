//! Membership changes: the leader moves the cluster from the current configuration to the requested
//! one while it keeps serving (§6; Raft dissertation ch. 4).
//!
//! A *configuration* is the set of voters, and is stored as a log entry. An operator requests one
//! through the schedule in `RaftSpec::members`. After each heartbeat, the leader appends at most
//! one configuration that is a step closer. For example, to replace n3 with n4:
//!
//! ```text
//! one node at a time:  {n1 n2 n3} -> {n1 n2 n3 n4}              -> {n1 n2 n4}
//! joint consensus:     {n1 n2 n3} -> {n1 n2 n3} and {n1 n2 n4}  -> {n1 n2 n4}
//! ```
//!
//! Before it may vote, n4 catches up as a *learner*, which only receives entries.

use faultlab_sim::{ProtocolEvent, Role};

use super::cluster_configuration::{Group, Members};
use super::event_handlers::Step;
use super::log::Entries;
use super::state::State;
use super::{ENTRIES_MAX, Raft};

impl Raft {
    /// Returns the latest configuration in the node's log, committed or not (Raft dissertation
    /// §4.1), or the initial one if the log has none. `None` means that all nodes are permanent
    /// members.
    pub(super) fn members(&self, state: &State) -> Option<Members> {
        if self.spec.members.is_empty() {
            return None;
        }
        match state.log.latest_configuration() {
            Some((_, members)) => Some(members),
            None => Some(self.initial_configuration(state.me)),
        }
    }

    /// Returns the configuration that node `me` starts with. A node that is not an initial member
    /// gets an empty one, and waits to be added. With `waits_to_join` off, it instead forms a
    /// single-node cluster of its own.
    fn initial_configuration(&self, me: u16) -> Members {
        let initial = self.spec.members.first();
        let voters = if initial.contains(me) {
            initial
        } else if self.spec.waits_to_join {
            Group::default()
        } else {
            Group::from_iter([me])
        };
        Members::only(voters)
    }

    /// Returns the role to show in the trace and the UI. A follower that is not a voting member is
    /// shown as a `Listener`.
    pub(super) fn role(&self, state: &State) -> Role {
        let is_non_voter = state.role == Role::Follower
            && self.members(state).is_some_and(|members| !members.all().contains(state.me));
        if is_non_voter { Role::Listener } else { state.role }
    }
}

impl Step<'_> {
    /// Returns the current configuration, or `None` if all nodes are permanent members.
    pub(super) fn members(&self) -> Option<Members> {
        self.raft.members(self.state)
    }

    /// Returns whether the node counts only itself as a member, because it did not wait to be
    /// added.
    pub(super) fn is_own_cluster(&self) -> bool {
        let spec = &self.raft.spec;
        !spec.waits_to_join
            && !spec.members.is_empty()
            && !spec.members.first().contains(self.state.me)
            && self.configuration_index() == 0
    }

    /// Returns the log index of the latest configuration, or 0 if there is none.
    pub(super) fn configuration_index(&self) -> u64 {
        self.state.log.latest_configuration().map_or(0, |(index, _)| index)
    }

    /// Returns whether this node is a voter in the latest configuration.
    fn has_vote(&self) -> bool {
        self.members().is_none_or(|members| members.all().contains(self.state.me))
    }

    /// Returns whether this node may start an election. A removed node may still do so until it
    /// knows that its removal is committed, because it may be the only node that can win and commit
    /// the removal (Raft dissertation §4.2.2).
    pub(super) fn may_campaign(&self) -> bool {
        self.has_vote() || self.configuration_index() > self.state.commit
    }

    /// Returns whether the votes received form a majority.
    pub(super) fn is_elected(&self) -> bool {
        let voters = &self.state.voters;
        match self.members() {
            None => voters.count() >= self.quorum(),
            Some(members) => members.agree(|node| voters.contains(node)),
        }
    }

    /// Returns whether a candidate should request a vote from `node`.
    pub(super) fn should_request_vote(&self, node: u16) -> bool {
        node != self.state.me && self.members().is_none_or(|members| members.all().contains(node))
    }

    /// Returns whether the leader replicates to `node`. It replicates to members, to learners that
    /// are catching up (Raft dissertation §4.2.1), and to removed nodes until their removal is
    /// committed.
    pub(super) fn replicates_to(&self, node: u16) -> bool {
        if node == self.state.me {
            return false;
        }
        let Some(members) = self.members() else { return true };
        let is_voter = members.all().contains(node);
        let is_requested = || self.raft.spec.members.wanted().contains(node);
        let is_leaving =
            || self.state.replicates_to_removed() && self.previous_voters().contains(node);
        is_voter || is_requested() || is_leaving()
    }

    /// Returns the voters of the previous configuration.
    fn previous_voters(&self) -> Group {
        let former = self.state.log.configurations().rev().nth(1);
        let former = former.unwrap_or_else(|| self.raft.initial_configuration(self.state.me));
        former.all()
    }

    /// If the membership differs from the one that the operator requested, and a change is safe
    /// now, appends a configuration entry that moves one step closer to it. The leader calls this
    /// after sending the heartbeats of a timer tick.
    pub(super) fn change_members(&mut self) {
        let Some(members) = self.members() else { return };
        let is_committed = self.configuration_index() <= self.state.commit;
        if is_committed {
            // The caller has just sent a heartbeat with the commit index, which tells the removed
            // nodes that their removal is committed. They need no further messages.
            self.state.set_replicates_to_removed(false);
        }

        // Start no change while another may be uncommitted, because the two could have disjoint
        // majorities (Raft dissertation §4.1). An earlier leader may have begun a change that this
        // leader never saw. To rule that out, also wait until an entry of the current term is
        // committed (Ongaro, "Bug in single-server membership changes", raft-dev, 2015).
        let knows_all_changes =
            !self.raft.spec.commit_before_change || self.state.commit >= self.state.term_start;
        if !is_committed || !knows_all_changes {
            return;
        }
        if let Some(next) = self.next_members(members) {
            self.trace_change(members, next);
            self.state.set_replicates_to_removed(true);
            let index = self.state.log.last_index() + 1;
            self.append_and_replicate(Entries::configuration(index, self.state.term, next));
        }
    }

    /// Starts a new heartbeat interval, in which each node must show again that it responds. Also
    /// forgets the logs of the nodes outside the cluster, which may be wiped before they return.
    pub(super) fn forget_old_replies(&mut self) {
        if self.raft.spec.members.is_empty() {
            return;
        }
        for node in 1..=self.raft.nodes {
            let is_outside = !self.replicates_to(node);
            let peer = self.state.peer_mut(node);
            peer.has_replied = false;
            if is_outside {
                peer.matched = 0;
            }
        }
    }

    /// Returns the configuration that follows `members` on the way to the one that the operator
    /// requested. Returns `None` if no change is needed or new nodes are still catching up.
    fn next_members(&self, members: Members) -> Option<Members> {
        // The joint configuration is committed, so finish the change by dropping the old members.
        if members.is_joint() {
            return Some(Members::only(members.next));
        }
        let current = members.current;
        let wanted = self.raft.spec.members.wanted();
        let joining = wanted.difference(current);
        let leaving = current.difference(wanted);

        if self.raft.spec.joint_consensus {
            let are_ready = joining.iter().all(|node| self.has_caught_up(node));
            return (wanted != current && are_ready).then_some(Members { current, next: wanted });
        }
        // Without joint consensus, change one node at a time. Add all new nodes before removing
        // any.
        if !joining.is_empty() {
            let ready = joining.iter().find(|node| self.has_caught_up(*node))?;
            return Some(Members::only(current.with_node(ready)));
        }
        // Remove the node with the highest ID. A leader that is itself leaving goes last.
        let others = leaving.without_node(self.state.me);
        let candidates = if others.is_empty() { leaving } else { others };
        let removed = candidates.iter().max()?;
        Some(Members::only(current.without_node(removed)))
    }

    /// Returns whether `node` responds, and is within one `AppendEntries` batch of the commit
    /// index, so that making it a voter does not stall commits (Raft dissertation §4.2.1).
    fn has_caught_up(&self, node: u16) -> bool {
        // The leader has every entry of its own log.
        if node == self.state.me {
            return true;
        }
        let peer = self.state.peer(node);
        // What a node acknowledged long ago says nothing: it may have crashed since. And without
        // any acknowledged entry, a node would count as caught up while the log is short.
        let is_responsive = peer.has_replied && peer.matched > 0;
        // Compare with the commit index, because under load even the voters are always more than a
        // batch behind the end of the log.
        is_responsive && peer.matched.saturating_add(ENTRIES_MAX) >= self.state.commit
    }

    /// Emits a trace event for each added or removed node. `n#` in the text is a placeholder for
    /// the node, whose ID is the event's first value.
    fn trace_change(&mut self, from: Members, to: Members) {
        let before = from.all();
        let after = to.all();
        for node in after.difference(before).iter() {
            self.out.note(ProtocolEvent::Other("makes n# a member", [u64::from(node), 0]));
        }
        for node in before.difference(after).iter() {
            self.out
                .note(ProtocolEvent::Other("removes n# from the members", [u64::from(node), 0]));
        }
    }

    /// Updates this node's role after an event that may have changed the membership. A leader that
    /// removed itself steps down once the removal is committed (Raft dissertation §4.2.2), and a
    /// node that gained or lost its vote reports its new role.
    pub(super) fn update_role_for_membership(&mut self) {
        if self.raft.spec.members.is_empty() {
            return;
        }
        if self.state.role == Role::Leader && !self.may_campaign() {
            self.become_follower(self.state.term, None);
        }
        if self.raft.role(self.state) != self.state.reported_role {
            self.report_role();
        }
    }
}

/// Describes, for display, why a node is not a voting member. Returns `None` for a member.
pub(super) fn non_member_status(raft: &Raft, state: &State) -> Option<&'static str> {
    if raft.role(state) != Role::Listener {
        return None;
    }
    let is_requested = raft.spec.members.wanted().contains(state.me);
    let had_vote = |members: Members| members.all().contains(state.me);
    let was_member =
        had_vote(raft.initial_configuration(state.me)) || state.log.configurations().any(had_vote);
    Some(match (is_requested, was_member) {
        (true, _) => "learner, not voting yet",
        (false, true) => "removed",
        (false, false) => "waiting to be added",
    })
}
