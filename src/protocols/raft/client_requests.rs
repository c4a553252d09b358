//! Client requests, including reads that bypass the log (§8; Raft dissertation ch. 6).

use super::READS_MAX;
use super::log::{Entries, Entry};
use super::state::WaitingRead;
use super::step::Step;
use crate::protocols::common::kv_store::{Applied, Command};
use crate::sim::{CallId, Op, Outcome, Role};

impl Step<'_> {
    /// Handles a client request, or redirects the client to the leader (Raft dissertation §6.2).
    pub(super) fn request(&mut self, call: CallId, op: Op) {
        if self.s.role != Role::Leader {
            let leader = self.s.leader_address();
            self.out.answer(call, Outcome::Redirect(leader));
            return;
        }
        match op {
            Op::Read { key } if self.raft.spec.read_index => self.on_read(call, key),
            // With `read_index` off, answer from local state without confirming leadership. A
            // leader that does not know it has been deposed then serves stale reads.
            Op::Read { key } => self.out.answer(call, Outcome::Read(self.s.store.read(key))),
            Op::Write { .. } => self.on_write(call, op),
        }
    }

    /// Appends a write to the log unless it has already been applied (Raft dissertation §6.3).
    fn on_write(&mut self, call: CallId, op: Op) {
        let once = self.raft.spec.idempotency;
        if once && let Some(before) = self.s.store.known(call) {
            self.report_containment("request id", call.client);
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = before {
                self.out.answer(call, outcome);
            }
            return;
        }
        let command = Some(Command { call, op, once });
        self.append_and_replicate(Entries::one(Entry { term: self.s.term, command }));
    }

    /// Queues a linearizable read (Raft dissertation §6.4). Records the current commit index, then
    /// waits for a majority to ack a new heartbeat round, which confirms that this node was still
    /// the leader.
    fn on_read(&mut self, call: CallId, key: u64) {
        if self.s.reads.len() >= READS_MAX {
            return; // Drop the request; the client will retry.
        }
        // Make the read wait at least until the first entry of this term (`term_start`) commits.
        // Until then, a new leader's commit index may be out of date (Raft dissertation §6.4, step
        // 1).
        let index = self.s.commit.max(self.s.term_start);
        // The leader confirms its leadership for this read with the next heartbeat round. Start
        // that round now only if no other read is waiting; otherwise the read shares a later round.
        let alone = self.s.reads.is_empty();
        let round = self.s.round + 1;
        self.s.reads.push_back(WaitingRead { call, key, index, round });
        if alone {
            self.begin_round();
            self.serve_reads();
        }
    }

    /// Responds to the waiting reads whose heartbeat round a majority has acked, and starts a new
    /// round if the remaining reads need one.
    pub(super) fn serve_reads(&mut self) {
        while let Some(WaitingRead { index, round, .. }) = self.s.reads.front().copied() {
            let commit = self.s.commit;
            // Check whether a majority has acked the oldest read's heartbeat round. Usually it has
            // not, and this count is cheaper than the search for the highest acked round below.
            let confirmed = self.has_majority(self.s.round >= round, |peer| peer.round >= round);
            if index <= commit && confirmed {
                let confirmed = self.reached(self.s.round, |peer| peer.round);
                let ready =
                    |read: &mut WaitingRead| read.index <= commit && read.round <= confirmed;
                while let Some(read) = self.s.reads.pop_front_if(ready) {
                    self.out.answer(read.call, Outcome::Read(self.s.store.read(read.key)));
                }
            }
            match self.s.reads.front() {
                Some(next) if next.round > self.s.round => self.begin_round(),
                _ => return,
            }
        }
    }
}
