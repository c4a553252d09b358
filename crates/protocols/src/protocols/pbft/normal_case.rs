//! Normal-case operation: client requests, the three phases and execution (§4.1, §4.2).
//!
//! A *slot* holds the messages for one sequence number, and an `Order` is a pre-prepare with its
//! request. Calls of `out.react`, `out.ignore` and `out.decide` only tell the UI what the replica
//! did. They do not affect the protocol.
//!
//! A request passes through these methods:
//!
//! 1. `on_client_request` adds it to the pending requests, `state.waiting`.
//! 2. On the primary, `propose` assigns it a sequence number and broadcasts a pre-prepare.
//! 3. On a backup, `on_pre_prepare` checks that message, and `accept` broadcasts a prepare.
//! 4. `on_vote` stores prepares and commits. `advance` broadcasts a commit after a quorum of
//!    prepares, and decides the request after a quorum of commits.
//! 5. `execute` applies the decided requests in order and responds to the clients.
//!
//! A replica accepts only sequence numbers between a low and a high *watermark*.
//! `report_containment` records in the trace which safeguard rejected a message.

use std::sync::Arc;

use faultlab_sim::{
    Address, CallId, DecisionKind, Outcome, ProtocolEvent, Reaction, Reason, Signed,
    Slot as LogEntry, Until, WriteId,
};

use super::WAITING_MAX;
use super::certificates::Prepared;
use super::event_handlers::Step;
use super::message::{Digest, Message, Order, Phase, Request, Statement, request_id};
use super::state::{Delta, Slot, Waiting};
use crate::protocols::common::blocks_and_mempool::is_genuine;
use crate::protocols::common::kv_store::{Applied, Command};

impl Step<'_> {
    /// Handles a client request (§4.1).
    ///
    /// A backup redirects a client's first attempt to the primary. (In the paper, clients instead
    /// infer the primary from the view number in replies.) Clients send retries to all replicas,
    /// because the primary may be faulty. A backup forwards such a retry to the primary and waits
    /// for the request to execute.
    pub(super) fn on_client_request(&mut self, call: CallId) {
        let Some(request) = self.out.signed_request() else { return };
        if let Some(applied) = self.state.store.known(call) {
            return self.respond_to_duplicate(call, applied);
        }

        let primary = self.pbft.primary(self.state.view);
        let is_active_backup = !self.state.is_changing_view() && !self.is_primary();
        if is_active_backup && call.attempt == 1 {
            return self.out.answer(call, Outcome::Redirect(Some(Address::Node(primary))));
        }

        self.add_pending(request);
        if self.is_primary() {
            self.propose();
        } else if is_active_backup && self.awaits_sequence_number(call) {
            self.out.decide_on(call, DecisionKind::ForwardsRequest(Address::Node(primary)));
            self.send(primary, Message::Request(request));
        }
        self.out.react(Reaction::Keeps(Until::Ordered));
    }

    /// Returns whether a request is pending and has no sequence number in this view.
    fn awaits_sequence_number(&self, call: CallId) -> bool {
        self.state.waiting.get(&call.key()).is_some_and(|waiting| !waiting.ordered)
    }

    /// Handles a request forwarded by a backup.
    pub(super) fn on_forwarded_request(&mut self, from: Address, request: Request) {
        if !is_genuine(&request) {
            return self.report_containment("client signature", from);
        }
        let call = request_id(&request);
        if let Some(applied) = self.state.store.known(call) {
            self.respond_to_duplicate(call, applied);
        } else {
            self.add_pending(request);
            self.propose();
            self.out.react(Reaction::Keeps(Until::Ordered));
        }
    }

    /// Responds to a duplicate request without executing it again (§4.1).
    fn respond_to_duplicate(&mut self, call: CallId, applied: Applied) {
        self.out.ignore_duplicate(call);
        if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = applied {
            self.out.answer(call, outcome);
        }
    }

    /// Adds a request to the pending set, where it stays until it is executed.
    fn add_pending(&mut self, request: Request) {
        let key = request_id(&request).key();
        let is_full = self.state.waiting.len() >= WAITING_MAX; // If dropped, the client retries.
        if is_full || self.state.waiting.contains_key(&key) {
            return;
        }
        self.state.arrivals += 1;
        let arrival = self.state.arrivals;
        let waiting = Waiting { request, arrival, ordered: false, late: false };
        self.state.waiting.insert(key, waiting);
    }

    /// Adds a request to the pending set, unless the store has applied it or rejects it as too old.
    pub(super) fn add_unless_executed(&mut self, request: Request) {
        if self.state.store.known(request_id(&request)).is_none() {
            self.add_pending(request);
        }
    }

    /// Marks a request as having a sequence number in this view.
    pub(super) fn mark_ordered(&mut self, request: &Request) {
        self.add_unless_executed(*request);
        if let Some(waiting) = self.state.waiting.get_mut(&request_id(request).key()) {
            waiting.ordered = true;
        }
    }

    /// Assigns sequence numbers to pending requests, oldest first, up to the high watermark (§4.2).
    /// Does nothing unless this replica is the primary of an active view.
    pub(super) fn propose(&mut self) {
        if self.state.is_changing_view() || !self.is_primary() {
            return;
        }
        let mut unordered: Vec<Waiting> =
            self.state.waiting.values().filter(|waiting| !waiting.ordered).copied().collect();
        unordered.sort_by_key(|waiting| waiting.arrival);

        for waiting in unordered {
            let last_assigned = self.state.last_assigned.max(self.state.low_watermark());
            let seq = last_assigned + 1;
            if seq > self.high_watermark() {
                return;
            }
            self.pre_prepare(seq, waiting.request);
        }
    }

    /// Assigns `seq` to a request, and persists and broadcasts the pre-prepare.
    fn pre_prepare(&mut self, seq: u64, request: Request) {
        self.state.set_last_assigned(seq);
        self.out.react(Reaction::Orders { index: seq });
        self.mark_ordered(&request);

        let digest = Digest::of(Some(&request));
        let statement = Statement { phase: Phase::PrePrepare, view: self.state.view, seq, digest };
        let order = Order { pre_prepare: self.out.sign(statement), request: Some(request) };
        self.save_vote(Delta::Accepted(order));
        self.store_pre_prepare(self.state.me, &order);
        self.broadcast(&Message::PrePrepare(order));
        self.advance(seq);
    }

    /// Stores a pre-prepare and its request. Returns whether the pre-prepare is new.
    pub(super) fn store_pre_prepare(&mut self, primary: u16, order: &Order) -> bool {
        let statement = order.statement();
        let slot = self.slot(statement.seq);
        let is_new = slot.put(primary, order.pre_prepare);
        if is_new && let Some(request) = order.request {
            slot.requests.insert(statement.digest, request);
            slot.drop_unreferenced_requests();
        }
        is_new
    }

    /// Handles a pre-prepare (§4.2). It must be signed by the primary, carry a client-signed
    /// request, lie between the watermarks, and be the first for its sequence number in its view.
    pub(super) fn on_pre_prepare(&mut self, from: u16, order: &Order) {
        let sender = Address::Node(from);
        // The null request (a no-op) may be pre-prepared only inside a new-view message (§4.4).
        let Some(request) = order.request else {
            return self.report_containment("signature", sender);
        };
        if !is_genuine(&request) {
            return self.report_containment("client signature", sender);
        }
        if !self.pbft.is_order(order) {
            return self.report_containment("signature", sender);
        }

        let Statement { view, seq, digest, .. } = *order.statement();
        if view < self.state.view {
            return self
                .out
                .ignore(Reason::OldEpoch { message_epoch: view, node_epoch: self.state.view });
        }
        if !self.is_in_window(seq) {
            return self.ignore_out_of_window(from, seq);
        }

        let primary = self.pbft.primary(view);
        let is_new = self.store_pre_prepare(primary, order);
        if !is_new {
            // A second pre-prepare for this view and number is a duplicate or, if it names another
            // request, equivocation by the primary.
            let stored_digest = self.slot(seq).order(primary, view);
            if stored_digest.is_some_and(|stored| stored != digest) {
                self.out.ignore(Reason::Conflicts);
                self.report_containment("one order a number", sender);
            }
            return self.out.ignore(Reason::Known);
        }

        if view == self.state.view {
            self.out.react(Reaction::AcceptsProposal);
            self.mark_ordered(&request);
            self.accept(seq);
        } else {
            // The pre-prepare stays stored until this replica enters its view.
            self.out.react(Reaction::Keeps(Until::CaughtUp));
        }
    }

    /// Accepts the current view's pre-prepare for `seq`. A backup then broadcasts its prepare,
    /// unless it has already voted in this view or a later one (§4.2).
    pub(super) fn accept(&mut self, seq: u64) {
        if self.state.is_changing_view() {
            return;
        }
        let view = self.state.view;
        let Some(slot) = self.state.slots.get(&seq) else { return };
        let Some(order) = slot.pre_prepare(self.pbft.primary(view), view) else { return };

        let has_voted = |phase| {
            slot.signed_by(self.state.me, phase).is_some_and(|vote| vote.value().view >= view)
        };
        let has_voted_already = has_voted(Phase::Prepare) || has_voted(Phase::Commit);
        if !self.is_primary() && !has_voted_already {
            self.save_vote(Delta::Accepted(order));
            let digest = order.statement().digest;
            self.cast_vote(Statement { phase: Phase::Prepare, view, seq, digest });
        }
        self.advance(seq);
    }

    /// Accepts every stored pre-prepare of the current view.
    pub(super) fn accept_all(&mut self) {
        let sequence_numbers: Vec<u64> = self.state.slots.keys().copied().collect();
        for seq in sequence_numbers {
            self.accept(seq);
        }
    }

    /// Handles a prepare or commit. The vote is attributed to the replica that signed it, which may
    /// differ from the sender `from` (§4.2).
    pub(super) fn on_vote(&mut self, from: Address, vote: Signed<Statement>) {
        let Some(signer) = self.pbft.signer(&vote) else {
            return self.report_containment("signature", from);
        };
        let Statement { phase, view, seq, digest } = *vote.value();
        // A pre-prepare is valid only in its own message, together with its request.
        if phase == Phase::PrePrepare {
            return self.report_containment("signature", from);
        }
        if !self.is_in_window(seq) {
            return self.ignore_out_of_window(signer, seq);
        }

        let quorum = self.pbft.quorum();
        let primary = self.pbft.primary(view);
        let is_current_prepare = view == self.state.view && phase == Phase::Prepare;
        let slot = self.slot(seq);
        let is_new = slot.put(signer, vote);
        if !is_new {
            return self.out.ignore(Reason::Known);
        }

        let reaction = slot.reaction_to_vote(vote.value(), primary, quorum);
        let is_conflict = is_current_prepare
            && slot.order(primary, view).is_some_and(|proposed| proposed != digest);
        if is_conflict && !slot.conflict_reported {
            // The prepare and the pre-prepare name different requests, so either the primary
            // equivocated or the sender is Byzantine. Report this once per sequence number.
            slot.conflict_reported = true;
            self.report_containment("prepare quorum", from);
            self.out.decide(DecisionKind::SeesConflictingVote(Address::Node(signer)));
        }
        self.out.react(reaction);
        self.advance(seq);
    }

    /// Advances `seq` to its next phase if it has enough votes.
    pub(super) fn advance(&mut self, seq: u64) {
        let quorum = self.pbft.quorum();
        if self.state.slots.get(&seq).is_none_or(|slot| slot.signed_votes.len() < quorum) {
            return; // Every phase needs at least this many votes.
        }
        self.commit_if_prepared(seq);
        // Decide the request once it has a quorum of commits, unless this replica's own commit must
        // first reach its disk (see `commit_if_prepared`).
        if let Some(slot) = self.state.slots.get(&seq)
            && slot.decided.is_none()
            && slot.awaited_write.is_none()
            && let Some(decision) = slot.decision(seq, quorum)
        {
            self.slot(seq).decided = Some(Arc::new(decision));
            self.execute();
        }
    }

    /// Broadcasts a commit once the request at `seq` is prepared: a quorum, including the primary,
    /// has assigned it this sequence number in this view, so no other request can get the number
    /// (§4.2).
    fn commit_if_prepared(&mut self, seq: u64) {
        if self.state.is_changing_view() {
            return;
        }
        let view = self.state.view;
        let Some(slot) = self.state.slots.get(&seq) else { return };
        let has_sent_commit =
            slot.prepared.as_ref().is_some_and(|prepared| prepared.order.statement().view == view);
        if has_sent_commit {
            return;
        }

        let primary = self.pbft.primary(view);
        let Some(order) = slot.pre_prepare(primary, view) else { return };
        let digest = order.statement().digest;
        let prepare = Statement { phase: Phase::Prepare, view, seq, digest };
        // The primary's pre-prepare counts as one more prepare.
        if slot.prepares_of_backups(prepare, primary).count() + 1 < self.pbft.quorum() {
            return;
        }
        let prepares = slot.prepares_of_backups(prepare, primary).copied().collect();
        let certificate = Arc::new(Prepared { order, prepares });

        self.slot(seq).prepared = Some(certificate.clone());
        let entry = to_log_entry(view, order.request.as_ref());
        self.state.own_vote.report(ProtocolEvent::Prepared { slot: seq, entry }, self.out);
        let write_id = self.save_vote(Delta::Prepared(certificate));
        // A crash can still undo this commit. With f = 0, the other commits of a quorum are too few
        // to carry the request into the next view, so the replica waits for its disk.
        if self.pbft.faults() == 0 {
            self.slot(seq).awaited_write = Some(write_id);
        }
        self.cast_vote(Statement { phase: Phase::Commit, view, seq, digest });
    }

    /// Handles a completed disk write by resuming the slots that were waiting for it. Slots wait
    /// only if f = 0 (see `commit_if_prepared`).
    pub(super) fn on_saved(&mut self, write_id: WriteId) {
        self.state.own_vote.on_saved(write_id, self.out);
        if self.pbft.faults() > 0 {
            return;
        }
        let is_durable =
            |slot: &Slot| slot.awaited_write.is_some_and(|awaited| awaited <= write_id);
        let slots = self.state.slots.range(self.state.executed + 1..);
        let durable: Vec<u64> =
            slots.filter(|(_, slot)| is_durable(slot)).map(|(seq, _)| *seq).collect();
        for seq in durable {
            if let Some(slot) = self.state.slots.get_mut(&seq) {
                slot.awaited_write = None;
                self.advance(seq);
            }
        }
    }

    /// Executes committed requests in sequence order and responds to their clients (§4.2).
    pub(super) fn execute(&mut self) {
        while let Some(slot) = self.state.slots.get(&(self.state.executed + 1))
            && let Some(decision) = slot.decided.clone()
        {
            self.state.executed += 1;
            let entry = to_log_entry(decision.view, decision.request.as_ref());
            let decided = ProtocolEvent::Decided { slot: decision.seq, entry };
            self.state.own_vote.report(decided, self.out);
            if let Some(request) = decision.request {
                self.apply(&request);
            }

            // Executing a request shows that the view works and that this replica has caught up, so
            // reset the view timeout and forget which peers were ahead.
            self.state.failed_view_changes = 0;
            self.state.ahead.clear();
            if self.state.executed.is_multiple_of(self.pbft.spec.checkpoint_every) {
                self.take_checkpoint();
            }
        }
    }

    fn apply(&mut self, request: &Request) {
        let call = request_id(request);
        let applied = self.state.store.apply(&command(request));
        self.state.waiting.remove(&call.key());
        match applied {
            Applied::Fresh(outcome) => self.out.answer(call, outcome),
            _ => self.respond_to_duplicate(call, applied),
        }
    }
}

/// Converts a request to a command for the store, which applies it at most once.
pub(super) fn command(request: &Request) -> Command {
    let (call, op) = *request.value();
    Command { call, op, is_idempotent: true }
}

/// Converts a request to the log entry that the property checkers (oracles) read.
fn to_log_entry(view: u64, request: Option<&Request>) -> LogEntry {
    match request.map(Signed::value) {
        Some((call, op)) => LogEntry::of(view, *call, *op),
        None => LogEntry::no_op(view),
    }
}
