//! A participant in three-phase commit: votes, pre-commits and applies the outcome.
//!
//! A transaction is *in doubt*, or *prepared*, from the participant's YES vote until it learns the
//! outcome. The coordinator leads round 0, and each takeover by a backup coordinator starts a later
//! round, numbered by a `Ballot`. `State::joined_rounds` holds the latest round that this
//! participant has joined, and `State::backup_coordinators` the transactions for which it is the
//! backup coordinator.
//!
//! `State::records` is the transaction log, and `Records::take` applies a `Change` to it.
//! `out.react` and `out.ignore` only tell the UI what the node did with the event.

use faultlab_sim::{CallId, DecisionKind, ProtocolEvent, Reaction, Reason, Span, WriteId};

use super::message::{COORDINATOR_ROUND, Message, NO, YES};
use super::{Ballot, Delta, Step, Timer};
use crate::protocols::common::transaction_participant::{
    Change, KnownOutcome, PREPARED_MAX, Phase, Write, is_served,
};

impl Step<'_> {
    /// Handles `Prepare`. The vote, YES or NO, is persisted before it is sent.
    pub(super) fn on_prepare(&mut self, transaction: CallId, write: Write) {
        if let Some(response) = self.response_to_repeated_prepare(transaction) {
            self.out.react(Reaction::RepeatsVote);
            return self.out.send(self.config.spec.coordinator, response);
        }
        // Transactions are accepted only from a bounded set of clients.
        if !is_served(transaction) {
            return self.out.ignore(Reason::Invalid);
        }

        // Vote NO if too many transactions are in doubt, or if another holds the lock on the key.
        if self.state.records.prepared.len() >= PREPARED_MAX {
            self.vote_no(transaction);
        } else if self.state.locks.holder(write.key).is_some() {
            self.out.decide_on(transaction, DecisionKind::KeyLocked(write.key));
            self.vote_no(transaction);
        } else {
            self.vote_yes(transaction, write);
        }
    }

    /// Returns the response to a `Prepare` that this participant has already voted on or decided.
    fn response_to_repeated_prepare(&self, transaction: CallId) -> Option<Message> {
        if self.state.records.prepared.contains_key(&transaction) {
            return Some(Message::Vote(transaction, YES));
        }
        match self.state.records.outcomes.of(transaction) {
            KnownOutcome::Committed => Some(Message::Ack(transaction)),
            KnownOutcome::Aborted | KnownOutcome::Forgotten => Some(Message::Vote(transaction, NO)),
            KnownOutcome::Nothing => None,
        }
    }

    fn vote_no(&mut self, transaction: CallId) {
        let write_id = self.persist_abort(transaction);
        self.report_when_durable(
            write_id,
            ProtocolEvent::TransactionVoted { transaction, yes: false },
        );
        self.report_when_durable(
            write_id,
            ProtocolEvent::TransactionEnded { transaction, commit: false },
        );
        self.out.react(Reaction::VotesNo);
        self.out.send(self.config.spec.coordinator, Message::Vote(transaction, NO));
    }

    fn vote_yes(&mut self, transaction: CallId, write: Write) {
        self.state.locks.lock(write.key, transaction);
        self.out.react(Reaction::VotesYes);
        let write_id = self.persist_change(Change::Prepare(transaction, write));
        self.report_when_durable(
            write_id,
            ProtocolEvent::TransactionVoted { transaction, yes: true },
        );
        self.out.send(self.config.spec.coordinator, Message::Vote(transaction, YES));
        self.arm_decision_timer(transaction);
    }

    /// Logs the abort of a transaction that this participant has not prepared.
    pub(super) fn persist_abort(&mut self, transaction: CallId) -> WriteId {
        self.persist_change(Change::abort(transaction))
    }

    /// Applies a change to the transaction log, in memory and on disk.
    pub(super) fn persist_change(&mut self, change: Change) -> WriteId {
        self.state.records.take(&change);
        self.out.save(Delta::Records(change))
    }

    /// Restarts the timer after which this participant takes over as backup coordinator. Each
    /// participant waits longer than the previous one, by the `takeover_stagger` setting, so that
    /// they do not all take over at once.
    pub(super) fn arm_decision_timer(&mut self, transaction: CallId) {
        let turns = u64::from(self.participant_index());
        let delay = Span(self.config.spec.takeover_stagger.0.saturating_mul(turns));
        let base = &self.config.spec.decision_timeout.0;
        self.out.arm(Timer::Decision(transaction), *base.start() + delay..=*base.end() + delay);
    }

    /// Returns this node's zero-based index among the participants.
    pub(super) fn participant_index(&self) -> u16 {
        let me = self.state.me;
        self.config.participants().take_while(|node| *node < me).count() as u16
    }

    /// Handles `PreCommit`. It has no effect if this participant has joined a later round or is
    /// recovering.
    pub(super) fn on_pre_commit(&mut self, node: u16, transaction: CallId, ballot: Ballot) {
        // Only the original coordinator may lead round 0.
        if ballot == COORDINATOR_ROUND && !self.config.is_coordinator(node) {
            return self.out.ignore(Reason::Invalid);
        }
        // If the transaction is not in doubt here, it is decided or this participant never voted.
        // Respond as to a request for the outcome.
        let Some(prepared) = self.state.records.prepared.get(&transaction).copied() else {
            return self.on_decision_request(node, transaction);
        };
        if ballot < self.joined_round(transaction) {
            return self.reject_earlier_round(node, transaction, prepared.phase);
        }
        if self.state.recovering.contains_key(&transaction) {
            return self.out.ignore(Reason::Recovering);
        }

        self.join_round(transaction, ballot);
        if prepared.phase == Phase::Voted {
            self.persist_change(Change::PreCommit(transaction));
        }
        self.out.react(Reaction::PreCommits);
        self.send(node, Message::PreAck(transaction, ballot));
        self.arm_decision_timer(transaction);
    }

    /// Returns the latest round of a transaction that this participant has joined.
    pub(super) fn joined_round(&self, transaction: CallId) -> Ballot {
        self.state.joined_rounds.get(&transaction).copied().unwrap_or(COORDINATOR_ROUND)
    }

    /// Joins round `ballot` of a transaction, and from then on ignores coordinators of earlier
    /// rounds. If this participant was leading an earlier round as backup coordinator, it stops.
    pub(super) fn join_round(&mut self, transaction: CallId, ballot: Ballot) {
        self.state.joined_rounds.insert(transaction, ballot);
        if self
            .state
            .backup_coordinators
            .get(&transaction)
            .is_some_and(|backup| backup.ballot < ballot)
        {
            self.state.backup_coordinators.remove(&transaction);
            self.out.disarm(Timer::States(transaction));
        }
    }

    /// Handles a message with a transaction's outcome: commits or aborts if the transaction is
    /// still in doubt, and otherwise records any conflict with the known outcome.
    pub(super) fn on_outcome(&mut self, node: u16, transaction: CallId, commit: bool) {
        if self.state.records.prepared.contains_key(&transaction) {
            self.out.react(Reaction::Applies { commit });
            let was_backup = self.state.backup_coordinators.remove(&transaction).is_some();
            self.apply_outcome(transaction, commit);
            // Other participants may be waiting for this backup coordinator, so pass the outcome
            // on.
            if was_backup {
                self.broadcast_outcome(transaction, commit);
            }
        } else {
            self.out.react(Reaction::NeedsNoOutcome);
            self.report_if_conflicting(transaction, commit);
        }
        // Only the original coordinator resends the outcome, so only it gets an ack.
        if self.config.spec.acks && self.config.is_coordinator(node) {
            self.send(node, Message::Ack(transaction));
        }
    }

    /// Commits or aborts a transaction that is in doubt, and releases its lock.
    pub(super) fn apply_outcome(&mut self, transaction: CallId, commit: bool) {
        let deduplicate = self.config.spec.idempotency;
        // Without deduplication, a retry applies its write a second time. Record that in the trace.
        let is_repeat = commit && !deduplicate && self.state.records.store.has_applied(transaction);
        let change = Change::Settle(transaction, commit, deduplicate);
        let written = self.state.records.take(&change);
        if is_repeat && written.is_some() {
            self.out.apply_again(transaction);
        }
        let write_id = self.out.save(Delta::Records(change));
        self.report_when_durable(write_id, ProtocolEvent::TransactionEnded { transaction, commit });

        self.state.joined_rounds.remove(&transaction);
        self.state.recovering.remove(&transaction);
        self.out.disarm(Timer::Decision(transaction));
        self.out.disarm(Timer::States(transaction));
        if let Some(write) = written {
            self.state.locks.unlock(write.key, &self.state.records.store, self.out);
        }
    }
}
