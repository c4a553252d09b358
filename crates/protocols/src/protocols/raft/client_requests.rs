//! Client requests, including reads that bypass the log (§8; Raft dissertation ch. 6).
//!
//! A write is appended to the log, and answered once it is applied. With `read_index` on, a read
//! waits in a queue until a majority has acked a *heartbeat round* (a numbered broadcast of
//! heartbeats) that began after the read arrived. This proves that the node was still the leader.
//!
//! `out.answer` responds to the client. The other calls on `out` only explain the node's behaviour
//! to the UI. `call` is the ID of a request.

use faultlab_sim::{CallId, DecisionKind, Op, Outcome, Reaction, Reason, Role};

use super::READS_MAX;
use super::event_handlers::Step;
use super::log::{Entries, Entry};
use super::state::WaitingRead;
use crate::protocols::common::kv_store::{Applied, Command, append_reaction};

impl Step<'_> {
    /// Handles a client request, or redirects the client to the leader (Raft dissertation §6.2).
    pub(super) fn on_client_request(&mut self, call: CallId, op: Op) {
        if self.state.role != Role::Leader {
            let leader = self.state.leader_address();
            self.out.answer(call, Outcome::Redirect(leader));
            return;
        }
        match op {
            Op::Read { key } if self.raft.spec.read_index => self.on_read(call, key),
            // With `read_index` off, answer from local state without confirming leadership. A
            // leader that does not know it has been deposed then serves stale reads.
            Op::Read { key } => {
                self.out.decide_on(call, DecisionKind::ReadsLocally { has_lease: false });
                self.out.answer(call, Outcome::Read(self.state.store.read(key)));
            }
            Op::Write { .. } => self.on_write(call, op),
        }
    }

    /// Appends a write to the log unless it has already been applied (Raft dissertation §6.3).
    fn on_write(&mut self, call: CallId, op: Op) {
        let deduplicates = self.raft.spec.idempotency;
        if deduplicates && let Some(applied) = self.state.store.known(call) {
            self.out.ignore_duplicate(call);
            // Repeat the earlier response, unless the request is so old that the store has
            // forgotten its outcome.
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = applied {
                self.out.answer(call, outcome);
            }
            return;
        }

        let command = Command { call, op, is_idempotent: deduplicates };
        let log = &self.state.log;
        self.out
            .react(append_reaction(command, log.last_index() + 1, |index| log.get(index)?.command));
        let entry = Entry { term: self.state.term, command: Some(command) };
        self.append_and_replicate(Entries::one(entry));
    }

    /// Queues a linearizable read (Raft dissertation §6.4). Records the current commit index, then
    /// waits for a majority to ack a new heartbeat round, which confirms that this node was still
    /// the leader.
    fn on_read(&mut self, call: CallId, key: u64) {
        if self.state.reads.len() >= READS_MAX {
            return self.out.ignore(Reason::Full); // Drop the request; the client will retry.
        }
        // Make the read wait at least until the first entry of this term (`term_start`) commits.
        // Until then, a new leader's commit index may be out of date (Raft dissertation §6.4, step
        // 1).
        let index = self.state.commit.max(self.state.term_start);
        // The read must wait for a majority to ack the next heartbeat round. If no other read is
        // waiting, start that round now. Otherwise `serve_reads` or the heartbeat timer starts it
        // later.
        self.out.react(Reaction::ConfirmsLeadership);
        let is_only_read = self.state.reads.is_empty();
        let round = self.state.round + 1;
        self.state.reads.push_back(WaitingRead { call, key, index, round });
        if is_only_read {
            self.begin_round();
            // A leader that is a majority by itself needs no acks, and can respond at once.
            self.serve_reads();
        }
    }

    /// Responds to the waiting reads whose heartbeat round a majority has acked, and starts a new
    /// round if the remaining reads need one.
    pub(super) fn serve_reads(&mut self) {
        while let Some(oldest) = self.state.reads.front().copied() {
            if self.can_serve(&oldest) {
                self.respond_to_ready_reads();
            }
            let needs_new_round =
                self.state.reads.front().is_some_and(|read| read.round > self.state.round);
            if !needs_new_round {
                return;
            }
            self.begin_round();
        }
    }

    /// Returns whether a majority has acked the read's heartbeat round, and its index is committed.
    /// This is usually false, and cheaper to test than calling `respond_to_ready_reads`.
    fn can_serve(&self, read: &WaitingRead) -> bool {
        let has_begun_round = self.state.round >= read.round;
        let is_confirmed = self.has_majority(has_begun_round, |peer| peer.round >= read.round);
        is_confirmed && read.index <= self.state.commit
    }

    /// Responds to the waiting reads, oldest first, up to the first that must wait longer.
    fn respond_to_ready_reads(&mut self) {
        let commit = self.state.commit;
        let confirmed_round = self.majority_value(self.state.round, |peer| peer.round);
        let is_ready =
            |read: &mut WaitingRead| read.index <= commit && read.round <= confirmed_round;
        while let Some(read) = self.state.reads.pop_front_if(is_ready) {
            self.out.answer(read.call, Outcome::Read(self.state.store.read(read.key)));
        }
    }
}
