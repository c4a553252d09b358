//! The coordinator of three-phase commit: collects votes, sends `PreCommit` and decides.
//!
//! Each attempt of a client's write is a transaction, identified by its `CallId`. It stays in
//! `State::undecided` while it is undecided, and then in `State::awaiting_acks` until all
//! participants have acknowledged the outcome. `State::reported_outcomes` remembers the outcomes,
//! to deduplicate retries.
//!
//! A transaction is in `State::recovering` if this node must learn its outcome from the
//! participants: after a restart, or after one of them has taken over as *backup coordinator*.
//! `out.react` and `out.ignore` only tell the UI what the node did with the event. `out.note` and
//! `out.decide_on` add records to the trace.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{
    Address, Awaited, CallId, Counted, DecisionKind, Op, Outcome, Peers, ProtocolEvent, Reaction,
    Reason,
};

use super::message::{ABORTED, COMMITTED, COORDINATOR_ROUND, Message};
use super::{CoordinatorState, Delta, Step, Timer, request_id};
use crate::protocols::common::transaction_participant::{
    ACTIVE_MAX, KnownOutcome, Write, is_served, turn,
};

impl Step<'_> {
    /// Handles a client request. A write starts a transaction, and a read is redirected to a
    /// participant.
    pub(super) fn on_client_request(&mut self, call: CallId, op: Op) {
        let Op::Write { key, value } = op else {
            let index = turn(call, self.config.participant_count());
            let participant = self.config.participants().nth(index).map(Address::Node);
            return self.out.answer(call, Outcome::Redirect(participant));
        };

        // If the request is already decided, repeat its outcome. With `idempotency` off, do so only
        // for a duplicate of the first attempt, and let a retry run as a new transaction.
        let earlier_outcome = self.state.reported_outcomes().of(request_id(call));
        let is_retry = call.attempt > 1;
        if earlier_outcome != KnownOutcome::Nothing && (self.config.spec.idempotency || !is_retry) {
            return self.answer_duplicate(call, earlier_outcome);
        }
        // Ignore a duplicate message of an attempt that is already decided. If its transaction
        // began again, delayed votes from the first time would count.
        if self.state.records.outcomes.of(call) != KnownOutcome::Nothing {
            return self.out.ignore(Reason::Known);
        }
        if self.has_undecided_attempt(call) {
            return self.out.ignore(Reason::InProgress);
        }
        // Limit the number of open transactions, and of clients (`is_served`).
        if self.state.undecided.len() >= ACTIVE_MAX || !is_served(call) {
            return self.out.ignore(Reason::Full);
        }
        self.begin(call, Write { key, value });
    }

    fn answer_duplicate(&mut self, call: CallId, earlier_outcome: KnownOutcome) {
        self.out.ignore_duplicate(call);
        match earlier_outcome {
            KnownOutcome::Committed => self.out.answer(call, Outcome::Written),
            KnownOutcome::Aborted => self.out.answer(call, Outcome::Refused),
            KnownOutcome::Forgotten | KnownOutcome::Nothing => {}
        }
    }

    /// Returns whether any attempt of a request is undecided. This includes attempts from before a
    /// restart (in `recovering`), because the participants may have committed them while this
    /// coordinator was down.
    fn has_undecided_attempt(&self, call: CallId) -> bool {
        let attempts = CallId { attempt: 0, ..call }..=CallId { attempt: u16::MAX, ..call };
        self.state.undecided.range(attempts.clone()).next().is_some()
            || self.state.recovering.range(attempts).next().is_some()
    }

    /// Logs the start of a transaction, then sends `Prepare` (phase one). The log entry is needed
    /// because participants can decide while the coordinator is down. After a restart, the
    /// coordinator asks them for the outcome of each logged transaction that is still undecided.
    fn begin(&mut self, transaction: CallId, write: Write) {
        self.out.react(Reaction::BeginsTransaction);
        self.state.undecided.insert(transaction, CoordinatorState::Voting(BTreeSet::new()));
        self.out.note(ProtocolEvent::TransactionBegan {
            transaction,
            participants: self.config.participant_count(),
        });
        self.out.save(Delta::Begin(transaction));
        for node in self.config.participants() {
            self.send(node, Message::Prepare(transaction, write));
        }
        self.out.arm(Timer::Votes(transaction), self.config.spec.vote_timeout.0.clone());
    }

    /// Counts a vote. A single NO aborts, and a unanimous YES starts the pre-commit phase.
    pub(super) fn on_vote(&mut self, node: u16, transaction: CallId, yes: bool) {
        let needed = usize::from(self.config.participant_count());
        // If the voting is over, treat a late vote as a request for the outcome.
        let Some(CoordinatorState::Voting(voters)) = self.state.undecided.get_mut(&transaction)
        else {
            return self.on_decision_request(node, transaction);
        };
        if !yes {
            self.out.react(Reaction::AbortsOnNo);
            return self.decide(transaction, ABORTED, Some(node));
        }
        voters.insert(node);
        self.out.count(Counted::YesVotes, voters.len(), needed);
        if voters.len() < needed {
            return;
        }

        self.state.undecided.insert(transaction, CoordinatorState::PreCommitting(BTreeSet::new()));
        self.out.disarm(Timer::Votes(transaction));
        for node in self.config.participants() {
            self.send(node, Message::PreCommit(transaction, COORDINATOR_ROUND));
        }
        self.out.arm(Timer::PreAcks(transaction), self.config.spec.reply_timeout.0.clone());
    }

    /// Aborts on a vote timeout. No `PreCommit` has been sent, so no participant can have
    /// committed.
    pub(super) fn on_vote_timeout(&mut self, transaction: CallId) {
        let Some(CoordinatorState::Voting(voters)) =
            self.state.undecided.get(&transaction).cloned()
        else {
            return;
        };
        self.suspect_silent(transaction, Awaited::TransactionVotes, &voters);
        self.decide(transaction, ABORTED, None);
    }

    /// Commits once all participants have acknowledged `PreCommit`.
    pub(super) fn on_pre_ack(&mut self, node: u16, transaction: CallId) {
        let Some(CoordinatorState::PreCommitting(acked)) =
            self.state.undecided.get_mut(&transaction)
        else {
            return self.out.ignore(Reason::NotWaiting);
        };
        acked.insert(node);
        self.out.count(Counted::Acks, acked.len(), self.config.participant_count());
        if acked.len() == usize::from(self.config.participant_count()) {
            self.decide(transaction, COMMITTED, None);
        }
    }

    /// Commits on a pre-commit timeout. The protocol assumes that a silent participant has crashed
    /// and will ask for the outcome after it restarts.
    pub(super) fn on_pre_ack_timeout(&mut self, transaction: CallId) {
        let Some(CoordinatorState::PreCommitting(acked)) =
            self.state.undecided.get(&transaction).cloned()
        else {
            return;
        };
        self.suspect_silent(transaction, Awaited::PreCommitAcks, &acked);
        self.decide(transaction, COMMITTED, None);
    }

    /// Reports a timeout, and suspects the participants that have not responded.
    fn suspect_silent(&mut self, transaction: CallId, awaited: Awaited, responded: &BTreeSet<u16>) {
        let silent = || self.config.participants().filter(|node| !responded.contains(node));
        self.out.decide_on(transaction, DecisionKind::TimesOut(awaited, Peers::of(silent())));
        for node in silent() {
            let is_new_suspect = self.state.suspected.insert(Address::Node(node));
            if is_new_suspect {
                self.out.note(ProtocolEvent::Suspects(Address::Node(node)));
            }
        }
    }

    /// Phase three: records the outcome and sends it to the participants. A participant that voted
    /// NO (`no_voter`) has already aborted, and is not told.
    fn decide(&mut self, transaction: CallId, commit: bool, no_voter: Option<u16>) {
        self.out.disarm(Timer::Votes(transaction));
        self.out.disarm(Timer::PreAcks(transaction));
        self.record_outcome(transaction, commit);

        let acked: BTreeSet<u16> = no_voter.into_iter().collect();
        // If the only participant voted NO, no ack would ever end the resending.
        let all_know = acked.len() == usize::from(self.config.participant_count());
        if all_know {
            return;
        }
        self.state.awaiting_acks.insert(transaction, acked);
        self.send_outcome(transaction);
    }

    /// Records an outcome, decided either here or by a backup coordinator.
    pub(super) fn record_outcome(&mut self, transaction: CallId, commit: bool) {
        let was_coordinating = self.state.undecided.remove(&transaction).is_some();
        let was_recovering = self.state.recovering.remove(&transaction).is_some();
        self.out.disarm(Timer::Decision(transaction));
        // This node is not waiting for the outcome, so only check it against the recorded one.
        if !was_coordinating && !was_recovering {
            self.out.react(Reaction::NeedsNoOutcome);
            return self.report_if_conflicting(transaction, commit);
        }

        self.out.react(Reaction::Applies { commit });
        self.out.disarm(Timer::Votes(transaction));
        self.out.disarm(Timer::PreAcks(transaction));
        self.state.records.outcomes.remember(transaction, commit);
        self.state.reported_outcomes_mut().remember(request_id(transaction), commit);
        let write_id = self.out.save(Delta::Decide(transaction, commit));
        self.report_when_durable(write_id, ProtocolEvent::TransactionEnded { transaction, commit });

        let outcome = if commit { Outcome::Written } else { Outcome::Refused };
        self.out.answer(transaction, outcome);
    }

    /// Sends the outcome to participants that have not acknowledged it. With `acks` off, it is sent
    /// only once. Resending also ends when the outcome is no longer recent, so that a long outage
    /// causes bounded traffic. A participant that is still in doubt will ask.
    pub(super) fn send_outcome(&mut self, transaction: CallId) {
        let commit = match self.state.records.outcomes.of(transaction) {
            KnownOutcome::Committed => true,
            KnownOutcome::Aborted => false,
            KnownOutcome::Forgotten | KnownOutcome::Nothing => {
                self.state.awaiting_acks.remove(&transaction);
                return;
            }
        };

        let Some(acked) = self.state.awaiting_acks.get(&transaction) else { return };
        for node in self.config.participants().filter(|node| !acked.contains(node)) {
            self.out.send(Address::Node(node), Message::Outcome(transaction, commit));
        }
        if self.config.spec.acks {
            self.out.arm(Timer::Acks(transaction), self.config.spec.reply_timeout.0.clone());
        } else {
            self.state.awaiting_acks.remove(&transaction);
        }
    }

    /// Counts an ack of the outcome, and stops resending once all participants have sent one.
    pub(super) fn on_ack(&mut self, node: u16, transaction: CallId) {
        let Some(acked) = self.state.awaiting_acks.get_mut(&transaction) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        acked.insert(node);
        self.out.count(Counted::Acks, acked.len(), self.config.participant_count());
        if acked.len() == usize::from(self.config.participant_count()) {
            self.state.awaiting_acks.remove(&transaction);
            self.out.disarm(Timer::Acks(transaction));
        }
    }

    /// Handles a `StateRequest` from a backup coordinator. Replies with the outcome if there is
    /// one; otherwise stops coordinating and waits for the backup's decision.
    pub(super) fn on_takeover(&mut self, node: u16, transaction: CallId) {
        let was_coordinating = self.state.undecided.remove(&transaction).is_some();
        if was_coordinating {
            self.out.react(Reaction::YieldsToBackup);
            self.out.disarm(Timer::Votes(transaction));
            self.out.disarm(Timer::PreAcks(transaction));
            self.state.recovering.insert(transaction, BTreeMap::new());
            self.out.arm(Timer::Decision(transaction), self.config.spec.decision_timeout.0.clone());
        }
        match self.known_outcome(transaction) {
            KnownOutcome::Committed => self.tell_outcome(node, transaction, COMMITTED),
            KnownOutcome::Aborted => self.tell_outcome(node, transaction, ABORTED),
            KnownOutcome::Forgotten | KnownOutcome::Nothing => self.out.ignore(Reason::Undecided),
        }
    }
}
