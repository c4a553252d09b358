//! Log replication (§5.3) and the commit rule (§5.4.2).
//!
//! The leader sends each follower batches of entries without waiting for acks (pipelining). If a
//! follower rejects a batch, the leader *probes*: it moves back through the log, one batch at a
//! time, until the logs match. Heartbeats are numbered in *rounds*. Replies echo the round, which
//! lets the leader confirm its leadership before it serves a read.
//!
//! `out.note`, `out.decide`, `out.react`, `out.ignore` and `report_containment` only explain the
//! node's behaviour to the UI and the invariant checks. They do not affect the protocol.

use faultlab_sim::{Address, DecisionKind, ProtocolEvent, Reaction, Reason, Role};

use super::event_handlers::Step;
use super::log::Entries;
use super::message::{Check, Message};
use super::{ENTRIES_MAX, Timer, UNANSWERED_MAX};
use crate::mechanisms::rules;

/// The round in a reply that acknowledges none. Each leader counts its rounds from 1.
const NO_ROUND: u64 = 0;

/// The term in a rejection that names no conflicting entry, as when the follower's log is too
/// short.
const NO_TERM: u64 = 0;

/// The log entries most recently sent to a follower, cached so that followers at the same index can
/// share them.
#[derive(Default)]
struct CachedBatch {
    first_index: u64,
    entries: Entries,
}

impl Step<'_> {
    // Handlers that run on the leader.

    /// Appends entries to the leader's log and replicates them in parallel with its own disk write.
    /// The leader counts itself toward a majority only once that write is durable (Raft
    /// dissertation §10.2.1).
    pub(super) fn append_and_replicate(&mut self, entries: Entries) {
        let first_index = self.state.log.last_index() + 1;
        self.append(entries.clone());
        self.replicate(&mut CachedBatch { first_index, entries });
        self.save();
        // Without `fsync_before_acknowledging`, the leader counts its own copy without waiting for
        // the disk.
        if !self.raft.spec.fsync_before_acknowledging {
            self.advance_commit();
        }
    }

    fn replicate(&mut self, batch: &mut CachedBatch) {
        for node in 1..=self.raft.nodes {
            if self.replicates_to(node) {
                self.replicate_to(node, batch);
            }
        }
    }

    /// Sends a follower its missing entries, stopping once `UNANSWERED_MAX` messages to it are
    /// unacknowledged.
    fn replicate_to(&mut self, node: u16, batch: &mut CachedBatch) {
        let last = self.state.log.last_index();
        loop {
            let peer = self.state.peer(node);
            if peer.probing || peer.next > last || peer.unanswered >= UNANSWERED_MAX {
                return;
            }
            let sent = self.send_entries(node, batch);
            let peer = self.state.peer_mut(node);
            peer.next += sent;
            peer.unanswered += 1;
        }
    }

    /// Sends a follower one batch, starting at its `next` index. Returns the number of entries.
    fn send_entries(&mut self, node: u16, batch: &mut CachedBatch) -> u64 {
        let next = self.state.peer(node).next;
        if batch.first_index != next || batch.entries.is_empty() {
            *batch =
                CachedBatch { first_index: next, entries: self.state.log.slice(next, ENTRIES_MAX) };
        }
        let sent = batch.entries.len();
        self.send_append(node, next, batch.entries.clone());
        sent
    }

    fn send_append(&mut self, node: u16, next: u64, entries: Entries) {
        let previous_index = next - 1;
        let msg = Message::AppendEntries {
            term: self.state.term,
            previous_index,
            previous_term: self.state.log.term_at(previous_index).unwrap_or(0),
            entries,
            commit: self.state.commit,
            round: self.state.round,
        };
        self.send(node, msg);
    }

    pub(super) fn arm_heartbeat(&mut self) {
        let wait = self.raft.spec.heartbeat;
        self.out.arm(Timer::Heartbeat, wait..=wait);
    }

    /// Handles the heartbeat timer (§5.2).
    pub(super) fn on_heartbeat_timeout(&mut self) {
        if self.state.role != Role::Leader {
            return;
        }
        self.arm_heartbeat();
        self.arm_check_quorum();
        self.begin_round();
        self.change_members();
        self.forget_old_replies();
    }

    /// Starts a heartbeat round: sends each follower an empty `AppendEntries`, which also detects
    /// lost entries.
    pub(super) fn begin_round(&mut self) {
        self.state.round += 1;
        for node in 1..=self.raft.nodes {
            if self.replicates_to(node) {
                let next = self.state.peer(node).next;
                self.send_append(node, next, Entries::NONE);
            }
        }
    }

    /// Handles an `AppendReply` (§5.3).
    pub(super) fn on_append_reply(&mut self, node: u16, round: u64, check: Check) {
        let peer = self.state.peer_mut(node);
        peer.is_recently_active = true;
        peer.has_replied = true;
        peer.unanswered = peer.unanswered.saturating_sub(1);
        let is_new_round = round > peer.round;
        peer.round = peer.round.max(round);

        match check {
            Check::Matched { index } => self.on_match(node, index),
            Check::Conflict { at, term, first } => self.backtrack(node, at, term, first),
        }
        if is_new_round {
            self.serve_reads();
        }
    }

    /// Handles a follower's report that its log matches the leader's up to `index`.
    fn on_match(&mut self, node: u16, index: u64) {
        let peer = self.state.peer_mut(node);
        peer.probing = false;
        peer.matched = peer.matched.max(index);
        peer.next = peer.next.max(index + 1);
        let has_acked_everything = index + 1 == peer.next;
        if has_acked_everything {
            peer.unanswered = 0;
        }

        let matched = peer.matched;
        self.out.react(if index < matched {
            Reaction::KeepsMatch { index: matched }
        } else {
            Reaction::NotesMatch { index }
        });
        if matched > self.state.commit {
            self.advance_commit();
        }
        self.replicate_to(node, &mut CachedBatch::default());
    }

    /// Handles a follower's report that its log does not match the leader's. Moves the follower's
    /// `next` index back, and resends one batch of entries from there. Each call can skip a whole
    /// term of entries (the optimization at the end of §5.3).
    fn backtrack(&mut self, node: u16, conflict_index: u64, conflict_term: u64, term_start: u64) {
        let peer = self.state.peer(node);
        // Ignore an outdated rejection. While probing, only the reply to the latest probe counts.
        // Otherwise, the rejection of an earlier request counts too, unless the follower has since
        // acknowledged that index.
        let answers_latest_request = conflict_index + 1 == peer.next;
        let is_outdated = if peer.probing {
            !answers_latest_request
        } else {
            !answers_latest_request && conflict_index <= peer.matched
        };
        if is_outdated {
            return self.out.ignore(Reason::NotWaiting);
        }

        // If the leader also has entries of the conflicting term, resend from just after the last
        // one. Otherwise resend from where that term starts in the follower's log.
        let after_term = self.state.log.first_since(conflict_term + 1);
        let has_term = conflict_term != NO_TERM
            && self.state.log.term_at(after_term - 1) == Some(conflict_term);
        let resend_from = if has_term { after_term } else { term_start };
        // Always move back to the rejected index or earlier, but not before the first entry.
        let next = resend_from.clamp(1, conflict_index.max(1));

        let peer = self.state.peer_mut(node);
        peer.next = next;
        peer.probing = true;
        peer.unanswered = 0;
        self.out.react(Reaction::BacksUp { next });
        self.send_entries(node, &mut CachedBatch::default());
    }

    /// Advances the commit index to the highest entry on a majority of disks (§5.3, §5.4.2).
    pub(super) fn advance_commit(&mut self) {
        if self.state.role != Role::Leader {
            return;
        }
        let own_index = if self.raft.spec.fsync_before_acknowledging {
            self.state.synced
        } else {
            self.state.log.last_index()
        };
        // Fast path: return if no majority has entries beyond the commit index. That is the usual
        // case, and testing for it is cheaper than calling `majority_value` below.
        let commit = self.state.commit;
        if !self.has_majority(own_index > commit, |peer| peer.matched > commit) {
            return;
        }
        let index = self.majority_value(own_index, |peer| peer.matched);
        if index <= commit {
            return;
        }

        // Commit only if the entry at `index` is from the current term. A later leader may still
        // overwrite an entry from an older term, even one stored on a majority (§5.4.2, figure 8).
        // A scenario can turn this rule off.
        let is_current_term = self.state.log.term_at(index) == Some(self.state.term);
        if !is_current_term {
            let is_rule_off = !self.out.follows(rules::COMMIT_OWN_TERM);
            self.out.decide(DecisionKind::CountsOldEntry { commits: is_rule_off });
            if !is_rule_off {
                return;
            }
        }
        self.commit_to(index);
        self.serve_reads();
    }

    // Handlers that run on a follower.

    /// Rejects an `AppendEntries` from a stale leader. The reply carries the newer term (§5.1).
    ///
    /// The reply must not echo the round. The sender may be the leader of that newer term by now.
    /// It would then mistake the old round for one of its new term, and confirm reads too early.
    pub(super) fn reject_stale_append(&mut self, from: u16, msg: &Message) {
        let Message::AppendEntries { previous_index, .. } = *msg else { return };
        self.report_containment("term check", Address::Node(from));
        self.out.decide(DecisionKind::RejectsStaleLeader(Address::Node(from)));
        let first = self.state.log.last_index() + 1;
        let check = Check::Conflict { at: previous_index, term: NO_TERM, first };
        self.reply(from, Message::AppendReply { term: self.state.term, round: NO_ROUND, check });
    }

    /// Handles an `AppendEntries` or heartbeat (figure 2).
    pub(super) fn on_append_entries(&mut self, from: u16, msg: Message) {
        let Message::AppendEntries {
            previous_index, previous_term, entries, commit, round, ..
        } = msg
        else {
            return;
        };
        if self.state.role == Role::Leader {
            // Two nodes are leaders in the same term. That can happen only after a fault, such as a
            // voter forgetting its vote in a crash. Record it in the trace and keep leading, so
            // that the invariant checks can detect the consequences.
            self.out
                .note(ProtocolEvent::Other("another leader", [self.state.term, u64::from(from)]));
            return self.out.ignore(Reason::Conflicts);
        }
        self.become_follower(self.state.term, Some(from));
        self.state.last_leader_contact = self.out.now();
        self.arm_election();
        let check = self.check_and_append(from, previous_index, previous_term, &entries);
        if let Check::Matched { index } = check {
            // Entries after `index` have not been checked against the leader's log, so do not
            // commit them.
            self.commit_to(commit.min(index));
        }
        self.reply(from, Message::AppendReply { term: self.state.term, round, check });
    }

    /// Appends `entries` if the log has an entry with `previous_term` at `previous_index`. This is
    /// the `AppendEntries` consistency check (§5.3).
    fn check_and_append(
        &mut self,
        from: u16,
        previous_index: u64,
        previous_term: u64,
        entries: &Entries,
    ) -> Check {
        let leader = Address::Node(from);
        let found_term = self.state.log.term_at(previous_index);
        if found_term != Some(previous_term) {
            self.report_containment("log check", leader);
            self.out.react(Reaction::LogDiffers {
                index: previous_index,
                is_missing: found_term.is_none(),
            });
            let first = match found_term {
                Some(term) => self.state.log.first_since(term),
                None => self.state.log.last_index() + 1,
            };
            return Check::Conflict {
                at: previous_index,
                term: found_term.unwrap_or(NO_TERM),
                first,
            };
        }

        // Skip the entries that the log already has, and truncate only where a term differs. A
        // delayed, older `AppendEntries` must not remove entries that arrived after it (§5.3).
        let known = self.count_known(previous_index, entries);
        let last_known = previous_index + known as u64;
        let last_sent = previous_index + entries.len();
        if entries.is_empty() {
            self.out.react(Reaction::HearsLeader);
        } else if last_known == last_sent {
            self.out.react(Reaction::HasEntries);
        } else {
            self.discard_conflicting(last_known, leader);
            self.out.react(Reaction::Appends { first: last_known + 1, last: last_sent });
            self.append(entries.skip(known));
        }
        Check::Matched { index: last_sent }
    }

    /// Counts how many of `entries`, from the first, the log already has after `previous_index`.
    fn count_known(&self, previous_index: u64, entries: &Entries) -> usize {
        let indexed = entries.as_slice().iter().zip(previous_index + 1..);
        indexed
            .take_while(|(entry, index)| self.state.log.term_at(*index) == Some(entry.term))
            .count()
    }

    /// Removes any entries after `last_kept`, since they conflict with the leader's.
    fn discard_conflicting(&mut self, last_kept: u64, leader: Address) {
        let last = self.state.log.last_index();
        if last_kept >= last {
            return;
        }
        self.report_containment("log repair", leader);
        let was_committed = last_kept < self.state.commit;
        self.out.decide(DecisionKind::Discards {
            first: last_kept + 1,
            last,
            leader,
            was_committed,
        });
        self.truncate(last_kept);
    }
}
