//! Event dispatch and helpers shared by all Raft roles.
//!
//! A bare § or figure refers to the Raft paper: Ongaro and Ousterhout, "In search of an
//! understandable consensus algorithm" (extended version).
//!
//! A handler updates the state in memory and then writes to disk once, before the first message
//! that depends on the change (figure 2). The simulator holds back messages that follow a write
//! until the write is durable.
//!
//! Besides sending messages and arming timers, a handler explains itself through its outbox, `out`.
//! These calls do not affect the protocol:
//!
//! - `note` adds a protocol event to the *trace*, the simulator's record of the run, which the
//!   invariant checks read.
//! - `decide` records a choice that the node made, such as stepping down.
//! - `react` and `ignore` report what the node did with the current message.

use faultlab_sim::{
    Address, DecisionKind, Event, Outbox, ProtocolEvent, Reason, Refusal, Role, Span, WriteId,
};
use faultlab_support::invariant;
use smallvec::SmallVec;

use super::log::{Entries, Entry};
use super::message::Message;
use super::state::{Delta, Peer, State};
use super::{Raft, Timer};
use crate::protocols::common::kv_store::Applied;
use crate::protocols::common::vote_set::majority;

/// A node's configuration, state and outbox, borrowed while it handles one event. Also collects the
/// changes to write to disk.
pub(super) struct Step<'a> {
    pub raft: &'a Raft,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Raft>,
    /// Whether the term or vote has changed since the last disk write.
    term_or_vote_changed: bool,
    /// If the log was truncated since the last disk write, the index of the last entry that was
    /// kept.
    truncated_after: Option<u64>,
    /// Entries appended since the last disk write.
    unsaved_entries: Entries,
}

impl<'a> Step<'a> {
    pub(crate) fn new(raft: &'a Raft, state: &'a mut State, out: &'a mut Outbox<Raft>) -> Step<'a> {
        Step {
            raft,
            state,
            out,
            term_or_vote_changed: false,
            truncated_after: None,
            unsaved_entries: Entries::NONE,
        }
    }

    /// Handles the event, then persists any unsaved state.
    pub(crate) fn handle(mut self, event: Event<Raft>) {
        match event {
            Event::Deliver { from, msg } => self.deliver(from, msg),
            Event::Timeout(Timer::Election) => self.on_election_timeout(),
            Event::Timeout(Timer::Heartbeat) => self.on_heartbeat_timeout(),
            Event::Timeout(Timer::CheckQuorum) => self.check_quorum(),
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Saved(write_id) => self.on_saved(write_id),
        }
        self.update_role_for_membership();
        self.save();
    }

    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.raft.nodes) else { return };
        // Any message from a former leader ends the suspicion that it has failed.
        if self.state.suspected.contains(&from) {
            self.state.suspected.remove(&from);
            self.out.note(ProtocolEvent::Trusts(from));
        }
        // Drop a `RequestVote` for a newer term while the current leader seems alive (Raft
        // dissertation §4.2.3).
        if let Message::RequestVote { term, .. } = msg
            && term > self.state.term
            && self.ignores_candidates()
        {
            self.out.note(ProtocolEvent::Other("leader stickiness", [term, u64::from(node)]));
            self.out.decide(DecisionKind::RefusesVote(from, Refusal::LeaderAlive));
            return;
        }
        // A `PreVote` never raises the receiver's term (Raft dissertation §9.6).
        let is_pre_vote = matches!(msg, Message::PreVote { .. });
        if !is_pre_vote && msg.term() > self.state.term {
            // The message has a newer term, so adopt that term and become a follower (§5.1). If the
            // message is an `AppendEntries`, its sender is the new leader.
            let leader = matches!(msg, Message::AppendEntries { .. }).then_some(node);
            if self.state.role == Role::Leader {
                self.out.decide(DecisionKind::StepsDown(from));
            }
            self.become_follower(msg.term(), leader);
        }
        match msg {
            Message::PreVote { term, log } => self.on_pre_vote(node, term, log),
            Message::PreVoteReply { proposed_term, granted, .. } => {
                self.on_pre_vote_reply(node, proposed_term, granted);
            }
            Message::RequestVote { term, log } => self.on_request_vote(node, term, log),
            Message::Vote { term, granted } => self.on_vote_reply(node, term, granted),
            Message::AppendEntries { term, .. } if term < self.state.term => {
                self.reject_stale_append(node, &msg);
            }
            Message::AppendEntries { .. } => self.on_append_entries(node, msg),
            Message::AppendReply { term, round, check } => {
                if term == self.state.term && self.state.role == Role::Leader {
                    self.on_append_reply(node, round, check);
                } else {
                    self.out.ignore(Reason::late(
                        term,
                        self.state.term,
                        Reason::NoLonger(Role::Leader),
                    ));
                }
            }
        }
    }

    /// Handles the completion of a disk write. It and all earlier writes are now durable.
    fn on_saved(&mut self, write_id: WriteId) {
        // Emit the trace events of the votes that were waiting for this write.
        self.state.deferred_events.emit_durable(write_id, self.out);
        let synced_before = self.state.synced;
        while let Some((_, index)) = self.state.saves.pop_front_if(|(write, _)| *write <= write_id)
        {
            self.state.synced = self.state.synced.max(index);
        }
        let own_vote_write = self.state.own_vote;
        match self.state.role {
            // The candidate's vote for itself counts once it is on disk.
            Role::Candidate if write_id >= own_vote_write => {
                let me = self.state.me;
                self.on_vote_reply(me, self.state.term, true);
            }
            // The leader's own copy of the new entries may complete a majority.
            Role::Leader if self.state.synced > synced_before => self.advance_commit(),
            _ => {}
        }
    }

    /// Returns the size of a majority of all nodes.
    pub(crate) fn quorum(&self) -> u16 {
        majority(self.raft.nodes)
    }

    /// Returns whether the followers that satisfy `predicate` form a majority. The leader counts
    /// too if `counts_leader` is true.
    pub(crate) fn has_majority(
        &self,
        counts_leader: bool,
        predicate: impl Fn(&Peer) -> bool,
    ) -> bool {
        let me = self.state.me;
        if let Some(members) = self.members() {
            return members.agree(|node| {
                if node == me { counts_leader } else { predicate(self.state.peer(node)) }
            });
        }
        // `peers` has an element for the leader too, which must be skipped.
        let count = |peers: &[Peer]| peers.iter().filter(|peer| predicate(peer)).count();
        let own_index = usize::from(me) - 1;
        let followers =
            count(&self.state.peers[..own_index]) + count(&self.state.peers[own_index + 1..]);
        followers + usize::from(counts_leader) >= usize::from(self.quorum())
    }

    /// Returns the highest value, such as a log index or heartbeat round, that a majority has
    /// reached. `own` is the leader's value, and `value_of` returns a follower's.
    pub(crate) fn majority_value(&self, own: u64, value_of: impl Fn(&Peer) -> u64) -> u64 {
        let mut values: SmallVec<u64, 16> = self.state.peers.iter().map(value_of).collect();
        values[usize::from(self.state.me) - 1] = own;
        if let Some(members) = self.members() {
            return members.reached(&values);
        }
        // In descending order, a majority has reached the value at this rank.
        let rank = usize::from(self.quorum()) - 1;
        let (_, value, _) = values.select_nth_unstable_by(rank, |a, b| b.cmp(a));
        *value
    }

    /// Returns the minimum election timeout.
    pub(crate) fn min_election_timeout(&self) -> Span {
        *self.raft.spec.election_timeout.0.start()
    }

    #[inline]
    pub(crate) fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    /// Sends a reply once the pending state changes are durable. With `fsync_before_acknowledging`
    /// off, sends the reply immediately, so a crash can lose a vote or entry that the reply
    /// acknowledged.
    pub(crate) fn reply(&mut self, to: u16, msg: Message) {
        if self.raft.spec.fsync_before_acknowledging {
            self.save();
        }
        self.send(to, msg);
    }

    /// Writes any unsaved state, and returns the ID of the write.
    #[inline]
    pub(crate) fn save(&mut self) -> Option<WriteId> {
        let log_changed = self.truncated_after.is_some() || !self.unsaved_entries.is_empty();
        if !self.term_or_vote_changed && !log_changed {
            return None;
        }
        Some(self.write_to_disk(log_changed))
    }

    fn write_to_disk(&mut self, log_changed: bool) -> WriteId {
        let truncate_after = self.truncated_after.take();
        let entries = std::mem::take(&mut self.unsaved_entries);
        let vote = self.state.vote.map(Address::Node);
        self.term_or_vote_changed = false;
        let write_id =
            self.out.save(Delta { term: self.state.term, vote, truncate_after, entries });
        if log_changed {
            self.state.saves.push_back((write_id, self.state.log.last_index()));
        }
        write_id
    }

    /// Sets the term and vote in memory, and flags them for the next disk write.
    pub(crate) fn set_term_and_vote(&mut self, term: u64, vote: Option<u16>) {
        self.state.term = term;
        self.state.vote = vote;
        self.term_or_vote_changed = true;
    }

    /// Sets the role and emits it to the trace.
    pub(crate) fn set_role(&mut self, role: Role) {
        self.state.role = role;
        self.report_role();
    }

    /// Emits the node's role to the trace. A follower that is not a voter is reported as a
    /// `Listener`, so the reported role can change while `state.role` does not.
    pub(crate) fn report_role(&mut self) {
        let reported_role = self.raft.role(self.state);
        self.state.set_reported_role(reported_role);
        self.out.note(ProtocolEvent::Role { role: reported_role, epoch: self.state.term });
    }

    /// Records in the trace that the safeguard named `by`, such as "term check", rejected or
    /// corrected a message from `from`.
    pub(crate) fn report_containment(&mut self, by: &'static str, from: Address) {
        self.out.note(ProtocolEvent::Contained { by, from });
    }

    /// Removes all log entries after index `last` (§5.3).
    pub(crate) fn truncate(&mut self, last: u64) {
        self.state.log.truncate(last);
        // The removed entries no longer count as durable, even when a pending write completes.
        self.state.synced = self.state.synced.min(last);
        for (_, index) in &mut self.state.saves {
            *index = (*index).min(last);
        }
        self.truncated_after = Some(last);
        self.out.note(ProtocolEvent::Truncated { from: last + 1 });
        if last < self.state.commit {
            // The truncation removed a committed entry, which cannot happen in a correct run.
            // Record that in the trace, but do not roll back the store. The invariant checks will
            // detect that this node has diverged.
            self.out.note(ProtocolEvent::Other(
                "committed entry overwritten",
                [last + 1, self.state.term],
            ));
        }
    }

    /// Appends entries to the log. May be called at most once per handled event.
    pub(crate) fn append(&mut self, entries: Entries) {
        invariant!(self.unsaved_entries.is_empty(), "a step appends once");
        let first = self.state.log.last_index() + 1;
        self.state.log.extend(&entries);
        for (index, entry) in (first..).zip(entries.as_slice()) {
            let traced_entry = self.state.log.slot(index, entry);
            self.out.note(ProtocolEvent::Appended { slot: index, entry: traced_entry });
        }
        self.unsaved_entries = entries;
    }

    /// Advances the commit index to `index` and applies the newly committed entries (§5.3).
    pub(crate) fn commit_to(&mut self, index: u64) {
        while self.state.commit < index {
            let Some(entry) = self.state.log.get(self.state.commit + 1) else { break };
            self.state.commit += 1;
            let committed_index = self.state.commit;
            let traced_entry = self.state.log.slot(committed_index, &entry);
            self.out.note(ProtocolEvent::Decided { slot: committed_index, entry: traced_entry });
            self.apply(&entry);
        }
    }

    fn apply(&mut self, entry: &Entry) {
        let Some(command) = entry.command else { return };
        if self.state.store.would_repeat(&command) {
            self.out.apply_again(command.call);
        }
        let applied = self.state.store.apply(&command);
        if self.state.role != Role::Leader {
            return;
        }
        if !matches!(applied, Applied::Fresh(_)) {
            self.out.ignore_duplicate(command.call);
        }
        // Respond to the client only if the entry was created in the current term. Clients whose
        // requests went to an earlier leader will retry.
        if entry.term == self.state.term
            && let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = applied
        {
            self.out.answer(command.call, outcome);
        }
    }
}
