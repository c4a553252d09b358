//! The coordinator: collects votes, decides, and resends commits until they are acknowledged.
//!
//! A transaction is one attempt at a client's write, and has that attempt's `CallId`. It is in
//! `State::active` while votes are collected. If it commits, it is then in `State::committed` until
//! every participant has acknowledged that. Outcomes are remembered twice: by attempt in
//! `records.outcomes`, and by request in `told`, which answers the client's retries.
//!
//! Messages that are sent after `Outbox::save` are held back until that write is durable. The
//! outbox's `react`, `ignore`, `count` and `decide_on` only record in the trace what the node did
//! and why.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, Awaited, CallId, Counted, DecisionKind, Op, Outcome, Peers, ProtocolEvent, Reaction,
    Reason, WriteId,
};

use super::message::Message;
use super::{Active, Delta, Step, Timer, request_id};
use crate::protocols::common::transaction_participant::{
    ACTIVE_MAX, Change, KnownOutcome, Write, is_served, turn,
};

#[derive(Clone, Copy, PartialEq)]
enum Decision {
    Commit,
    Abort,
}

impl Step<'_> {
    /// Handles a client request. A write starts a transaction, and a read is redirected to a
    /// participant.
    pub(super) fn on_client_request(&mut self, call: CallId, op: Op) {
        match op {
            Op::Write { key, value } => self.on_write(call, Write { key, value }),
            Op::Read { .. } => {
                // Spread the reads over the participants, round robin.
                let index = turn(call, self.config.participant_count());
                let participant = self.config.participants().nth(index).map(Address::Node);
                self.out.answer(call, Outcome::Redirect(participant));
            }
        }
    }

    /// Begins a transaction for a write, unless the write is a repeat or there is no room for it.
    fn on_write(&mut self, call: CallId, write: Write) {
        // If the request already has an outcome, repeat it. With `idempotency` off, a retry runs as
        // a new transaction instead, and only a network duplicate of the first attempt is caught
        // here.
        let reported_outcome = self.state.reported_outcomes().of(request_id(call));
        let skips_deduplication = call.attempt > 1 && !self.config.spec.idempotency;
        if reported_outcome != KnownOutcome::Nothing && !skips_deduplication {
            self.out.ignore_duplicate(call);
            return self.resend_response(call, reported_outcome);
        }
        // A copy of an attempt must not begin its transaction again, or old votes would count.
        if self.state.records.outcomes.of(call) != KnownOutcome::Nothing {
            return self.out.ignore(Reason::Known);
        }
        // Ignore a retry while an earlier attempt is in progress, since that attempt's response
        // also answers the retry.
        if self.is_in_progress(call) {
            return self.out.ignore(Reason::InProgress);
        }
        // Drop the request if too many transactions are undecided, or if the client's number is
        // above the supported maximum.
        if self.state.active.len() >= ACTIVE_MAX || !is_served(call) {
            return self.out.ignore(Reason::Full);
        }
        self.begin(call, write);
    }

    fn resend_response(&mut self, call: CallId, known: KnownOutcome) {
        match known {
            KnownOutcome::Committed => self.out.answer(call, Outcome::Written),
            KnownOutcome::Aborted => self.out.answer(call, Outcome::Refused),
            KnownOutcome::Forgotten | KnownOutcome::Nothing => {}
        }
    }

    /// Returns whether any attempt of the same request is collecting votes.
    fn is_in_progress(&self, call: CallId) -> bool {
        let attempts = CallId { attempt: 0, ..call }..=CallId { attempt: u16::MAX, ..call };
        self.state.active.range(attempts).next().is_some()
    }

    /// Starts phase one by sending `Prepare`. Nothing is logged, because a transaction lost in a
    /// crash is presumed aborted.
    fn begin(&mut self, transaction: CallId, write: Write) {
        self.out.react(Reaction::BeginsTransaction);
        self.state.active.insert(transaction, Active { write, yes: BTreeSet::new() });
        self.out.note(ProtocolEvent::TransactionBegan {
            transaction,
            participants: self.config.participant_count(),
        });
        for node in self.config.participants() {
            self.send(node, Message::Prepare(transaction, write));
        }
        self.out.arm(Timer::Votes(transaction), self.config.spec.vote_timeout.0.clone());
    }

    /// Counts a vote. The last YES commits, and a single NO aborts.
    pub(super) fn on_vote(&mut self, node: u16, transaction: CallId, yes: bool) {
        if self.state.suspected.remove(&Address::Node(node)) {
            self.out.note(ProtocolEvent::Trusts(Address::Node(node)));
        }
        let Some(active) = self.state.active.get_mut(&transaction) else {
            // This vote is late: the transaction is no longer collecting votes. A participant that
            // voted YES is waiting for the outcome, so send it (abort, if there is no record).
            if yes {
                self.on_decision_request(node, transaction);
            }
            return self.out.ignore(Reason::NotWaiting);
        };
        if !yes {
            self.out.react(Reaction::AbortsOnNo);
            return self.abort_after_no(transaction, node);
        }
        active.yes.insert(node);
        self.out.count(Counted::YesVotes, active.yes.len(), self.config.participant_count());
        if active.yes.len() == usize::from(self.config.participant_count()) {
            self.commit(transaction);
        }
    }

    /// Aborts on a vote timeout. This is safe: a participant that has not voted is not prepared,
    /// and one whose YES was lost will ask for the outcome.
    pub(super) fn on_vote_timeout(&mut self, transaction: CallId) {
        let Some(active) = self.state.active.get(&transaction) else { return };
        let silent = self.config.participants().filter(|node| !active.yes.contains(node));
        let silent: Vec<u16> = silent.collect();
        let timeout = DecisionKind::TimesOut(Awaited::TransactionVotes, Peers::of(silent.clone()));
        self.out.decide_on(transaction, timeout);
        for node in silent {
            if self.state.suspected.insert(Address::Node(node)) {
                self.out.note(ProtocolEvent::Suspects(Address::Node(node)));
            }
        }
        self.abort_after_timeout(transaction);
    }

    /// Decides to commit and starts phase two. The log write is the commit point, so no message is
    /// sent until it is durable.
    fn commit(&mut self, transaction: CallId) {
        self.stop_collecting_votes(transaction);
        self.state.committed.insert(transaction, BTreeSet::new());
        let write_id = self.log_decision(transaction, Decision::Commit);
        let ended = ProtocolEvent::TransactionEnded { transaction, commit: true };
        self.note_once_durable(write_id, ended);
        self.send_commit(transaction);
        self.out.answer(transaction, Outcome::Written);
    }

    /// Records the outcome of a transaction and of its client request, and starts writing it to
    /// disk.
    fn log_decision(&mut self, transaction: CallId, decision: Decision) -> WriteId {
        let is_commit = decision == Decision::Commit;
        self.state.records.outcomes.remember(transaction, is_commit);
        self.state.reported_outcomes_mut().remember(request_id(transaction), is_commit);
        self.out.save(if is_commit {
            Delta::Commit(transaction)
        } else {
            Delta::Refuse(transaction)
        })
    }

    /// Sends the commit to the participants that have not acknowledged it, and arms the timer for
    /// sending it again.
    fn send_commit(&mut self, transaction: CallId) {
        let Some(acked) = self.state.committed.get(&transaction) else { return };
        let missing = self.config.participants().filter(|node| !acked.contains(node));
        for node in missing.collect::<Vec<_>>() {
            self.send(node, Message::commit(transaction));
        }
        if self.config.spec.acks {
            self.out.arm(Timer::Acks(transaction), self.config.spec.ack_timeout.0.clone());
        }
    }

    /// Aborts because the participant `refused_by` voted NO. The others can be told without waiting
    /// for the disk, because that voter's log rules out a commit.
    fn abort_after_no(&mut self, transaction: CallId, refused_by: u16) {
        self.stop_collecting_votes(transaction);
        self.send_then_log_abort(transaction, refused_by);
        self.reject_request(transaction);
    }

    /// Aborts because a vote is missing. Every vote may have been YES, so only the coordinator's
    /// log stops a copy of the request from committing after a crash. The participants are
    /// therefore told only once the abort is durable.
    fn abort_after_timeout(&mut self, transaction: CallId) {
        self.stop_collecting_votes(transaction);
        self.log_then_send_abort(transaction);
        self.reject_request(transaction);
    }

    fn stop_collecting_votes(&mut self, transaction: CallId) {
        self.state.active.remove(&transaction);
        self.out.disarm(Timer::Votes(transaction));
    }

    /// Sends the abort without waiting for the disk, and then logs it.
    fn send_then_log_abort(&mut self, transaction: CallId, refused_by: u16) {
        self.out.note(ProtocolEvent::TransactionEnded { transaction, commit: false });
        self.send_abort(transaction, Some(refused_by));
        self.log_decision(transaction, Decision::Abort);
    }

    /// Logs the abort, and sends it once it is durable.
    fn log_then_send_abort(&mut self, transaction: CallId) {
        let write_id = self.log_decision(transaction, Decision::Abort);
        let ended = ProtocolEvent::TransactionEnded { transaction, commit: false };
        self.note_once_durable(write_id, ended);
        self.send_abort(transaction, None);
    }

    /// Tells the client that its write was aborted. Call this after logging the abort: the response
    /// must wait for the disk, so that a late retry cannot commit a request that was rejected.
    fn reject_request(&mut self, transaction: CallId) {
        self.out.answer(transaction, Outcome::Refused);
    }

    /// Sends the abort once, without retransmission, since a participant that misses it will ask.
    fn send_abort(&mut self, transaction: CallId, except: Option<u16>) {
        for node in self.config.participants().filter(|node| Some(*node) != except) {
            self.send(node, Message::abort(transaction));
        }
    }

    /// Handles an `Ack`. Once all participants have persisted the commit, its record is discarded.
    pub(super) fn on_ack(&mut self, node: u16, transaction: CallId) {
        let Some(acked) = self.state.committed.get_mut(&transaction) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        acked.insert(node);
        self.out.count(Counted::Acks, acked.len(), self.config.participant_count());
        if acked.len() == usize::from(self.config.participant_count()) {
            self.state.committed.remove(&transaction);
            self.out.disarm(Timer::Acks(transaction));
            self.out.save(Delta::Forget(transaction));
        }
    }

    pub(super) fn on_ack_timeout(&mut self, transaction: CallId) {
        self.send_commit(transaction);
    }

    /// Replies with a transaction's outcome. An unknown transaction is presumed aborted.
    pub(super) fn on_decision_request(&mut self, node: u16, transaction: CallId) {
        if self.state.active.contains_key(&transaction) {
            return self.out.ignore(Reason::Undecided); // The decision will be broadcast.
        }

        let commit = self.resolve_outcome(transaction) == Decision::Commit;
        self.out.react(Reaction::TellsOutcome(Some(commit)));
        if !commit {
            self.out.decide_on(transaction, DecisionKind::PresumesAbort(Address::Node(node)));
        }
        self.send(node, Message::Outcome(transaction, commit));
    }

    /// Returns the outcome of a transaction that is no longer collecting votes. If there is no
    /// record of it, presumes an abort and logs that.
    fn resolve_outcome(&mut self, transaction: CallId) -> Decision {
        if self.state.committed.contains_key(&transaction) {
            return Decision::Commit;
        }
        match self.state.records.outcomes.of(transaction) {
            // The outcome is still known for a while after the last acknowledgement.
            KnownOutcome::Committed => Decision::Commit,
            KnownOutcome::Aborted | KnownOutcome::Forgotten => Decision::Abort,
            // The transaction was lost in a crash. Log the presumed abort, so that its ID is never
            // used again. The client's request stays undecided, because a later attempt may commit.
            KnownOutcome::Nothing => {
                self.persist_change(Change::abort(transaction));
                Decision::Abort
            }
        }
    }

    /// After a restart, resends the logged commits. Undecided transactions left no log record and
    /// are presumed aborted.
    pub(super) fn recover_coordinator(&mut self) {
        if !self.config.spec.acks {
            return; // Participants that are still in doubt will ask.
        }
        let decided: Vec<CallId> = self.state.committed.keys().copied().collect();
        for transaction in decided {
            self.send_commit(transaction);
        }
    }
}
