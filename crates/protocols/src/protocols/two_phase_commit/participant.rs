//! The participant: votes, waits for the outcome, and asks for it while in doubt.
//!
//! A transaction is one attempt at a client's write, and has that attempt's `CallId`. The outbox's
//! `react`, `ignore` and `decide_on` only record in the trace what the node did and why.
//!
//! A participant that votes YES locks the key. The transaction is then *in doubt*, and stays in
//! `records.prepared` until the outcome arrives. Each time that its decision timer fires, the
//! participant asks the coordinator and, with the setting `cooperative`, its peers.

use faultlab_sim::{Address, CallId, DecisionKind, ProtocolEvent, Reaction, Reason};

use super::message::Message;
use super::{Delta, Step, Timer};
use crate::protocols::common::transaction_participant::{
    CLIENTS_MAX, Change, KnownOutcome, PREPARED_MAX, Write, is_served,
};

impl Step<'_> {
    /// Handles `Prepare`. The vote is persisted before it is sent: YES is binding, and a
    /// participant that voted NO must not vote YES on a duplicate `Prepare`.
    pub(super) fn on_prepare(&mut self, transaction: CallId, write: Write) {
        if let Some(response) = self.repeated_response(transaction) {
            self.out.react(Reaction::RepeatsVote);
            return self.out.send(self.config.spec.coordinator, response);
        }
        // Nodes keep state for each client, so they serve only a bounded range of client numbers.
        if !is_served(transaction) {
            return self.out.ignore(Reason::Invalid);
        }
        if self.state.locks.holder(write.key).is_some() {
            self.out.decide_on(transaction, DecisionKind::KeyLocked(write.key));
            return self.vote_no(transaction);
        }
        if self.is_at_prepared_limit() || self.is_forced_to_vote_no(transaction) {
            return self.vote_no(transaction);
        }
        self.vote_yes(transaction, write);
    }

    /// Returns the response to a duplicate `Prepare`, or `None` if the transaction is new.
    fn repeated_response(&self, transaction: CallId) -> Option<Message> {
        if self.state.records.prepared.contains_key(&transaction) {
            return Some(Message::vote_yes(transaction));
        }
        match self.state.records.outcomes.of(transaction) {
            KnownOutcome::Committed => Some(Message::Ack(transaction)),
            // A forgotten transaction may have ended already, so it must not be prepared again.
            KnownOutcome::Aborted | KnownOutcome::Forgotten => Some(Message::vote_no(transaction)),
            KnownOutcome::Nothing => None,
        }
    }

    fn is_at_prepared_limit(&self) -> bool {
        self.state.records.prepared.len() >= PREPARED_MAX
    }

    /// Returns whether the `refuses` setting, used by tests and lessons, forces a NO vote. If it is
    /// 10, node n2 votes NO on requests 2, 12, 22 and so on.
    fn is_forced_to_vote_no(&self, transaction: CallId) -> bool {
        let every = self.config.spec.refuses;
        every > 0 && transaction.serial % every == u32::from(self.state.me) % every
    }

    fn vote_yes(&mut self, transaction: CallId, write: Write) {
        self.state.locks.lock(write.key, transaction);
        self.out.react(Reaction::VotesYes);
        let write_id = self.persist_change(Change::Prepare(transaction, write));
        let voted = ProtocolEvent::TransactionVoted { transaction, yes: true };
        self.note_once_durable(write_id, voted);
        self.out.send(self.config.spec.coordinator, Message::vote_yes(transaction));
        self.out.arm(Timer::Decision(transaction), self.config.spec.decision_timeout.0.clone());
    }

    fn vote_no(&mut self, transaction: CallId) {
        self.out.react(Reaction::VotesNo);
        let write_id = self.persist_change(Change::abort(transaction));
        let voted = ProtocolEvent::TransactionVoted { transaction, yes: false };
        self.note_once_durable(write_id, voted);
        let ended = ProtocolEvent::TransactionEnded { transaction, commit: false };
        self.note_once_durable(write_id, ended);
        self.out.send(self.config.spec.coordinator, Message::vote_no(transaction));
    }

    /// Handles an outcome from the coordinator or from a peer.
    pub(super) fn on_outcome(&mut self, transaction: CallId, commit: bool, from: u16) {
        if !self.config.is_coordinator(from) && !self.config.spec.cooperative {
            return self.out.ignore(Reason::Invalid);
        }
        if self.state.records.prepared.contains_key(&transaction) {
            self.out.react(Reaction::Applies { commit });
            self.apply_outcome(transaction, commit);
        } else {
            self.out.react(Reaction::NeedsNoOutcome);
            self.report_if_outcome_conflicts(transaction, commit);
        }

        // Acknowledge the coordinator's commit even if it is a duplicate, since the first
        // acknowledgement may have been lost.
        if commit && self.config.spec.acks && self.config.is_coordinator(from) {
            self.out.send(self.config.spec.coordinator, Message::Ack(transaction));
        }
    }

    /// Records in the trace if a received outcome contradicts this participant's own. The cause can
    /// be a heuristic decision, a Byzantine node or a lost log. Its own outcome does not change,
    /// because decisions are final (atomic commit property AC2).
    fn report_if_outcome_conflicts(&mut self, transaction: CallId, commit: bool) {
        let opposite = if commit { KnownOutcome::Aborted } else { KnownOutcome::Committed };
        if self.state.records.outcomes.of(transaction) == opposite {
            let details = [transaction.key(), u64::from(commit)];
            self.out.note(ProtocolEvent::Other("outcomes differ", details));
        }
    }

    /// Commits or aborts a transaction that is in doubt, logs the outcome, and releases the lock.
    fn apply_outcome(&mut self, transaction: CallId, commit: bool) {
        let deduplicates = self.config.spec.idempotency;
        let is_repeat =
            commit && !deduplicates && self.state.records.store.has_applied(transaction);
        let change = Change::Settle(transaction, commit, deduplicates);
        let resolved_write = self.state.records.take(&change);
        // Record in the trace that a retried write has taken effect a second time.
        if is_repeat && resolved_write.is_some() {
            self.out.apply_again(transaction);
        }
        let write_id = self.out.save(Delta::Records(change));
        self.note_once_durable(write_id, ProtocolEvent::TransactionEnded { transaction, commit });

        self.state.decision_timeouts.remove(&transaction);
        self.out.disarm(Timer::Decision(transaction));
        if let Some(write) = resolved_write {
            self.state.locks.unlock(write.key, &self.state.records.store, self.out);
        }
    }

    /// Handles a decision timeout by asking the coordinator and, with cooperative termination, the
    /// peers. Commits instead if a heuristic decision is due.
    pub(super) fn on_decision_timeout(&mut self, transaction: CallId) {
        if !self.state.records.prepared.contains_key(&transaction) {
            return;
        }
        let timeouts = self.state.decision_timeouts.entry(transaction).or_insert(0);
        *timeouts = timeouts.saturating_add(1);

        let spec = &self.config.spec;
        let me = Address::Node(self.state.me);
        let may_decide_alone = spec.heuristic && spec.heuristic_by.is_none_or(|node| node == me);
        // A heuristic decision: stop waiting and guess commit, at the risk of violating atomicity.
        if may_decide_alone && *timeouts > spec.heuristic_after_requests {
            self.out.note(ProtocolEvent::Other("commits heuristically", [transaction.key(), 0]));
            self.out.decide_on(transaction, DecisionKind::DecidesHeuristically(spec.coordinator));
            return self.apply_outcome(transaction, true);
        }
        self.out.decide_on(transaction, DecisionKind::StaysInDoubt(spec.coordinator));
        self.request_decision(transaction);
    }

    fn request_decision(&mut self, transaction: CallId) {
        self.out.send(self.config.spec.coordinator, Message::DecisionRequest(transaction));
        if self.config.spec.cooperative {
            let me = self.state.me;
            for node in self.config.participants().filter(|node| *node != me) {
                self.send(node, Message::DecisionRequest(transaction));
            }
        }
        self.out.arm(Timer::Decision(transaction), self.config.spec.decision_timeout.0.clone());
    }

    /// Responds to a peer's decision request. A participant that has not voted aborts.
    pub(super) fn on_peer_decision_request(&mut self, node: u16, transaction: CallId) {
        let response = match self.state.records.outcomes.of(transaction) {
            KnownOutcome::Committed => Message::commit(transaction),
            KnownOutcome::Aborted => Message::abort(transaction),
            KnownOutcome::Forgotten => Message::Uncertain(transaction),
            KnownOutcome::Nothing => {
                let is_in_doubt = self.state.records.prepared.contains_key(&transaction);
                if is_in_doubt {
                    Message::Uncertain(transaction)
                } else if is_served(transaction) {
                    self.abort_before_voting(transaction);
                    Message::abort(transaction)
                } else {
                    // The client's number is above the supported maximum.
                    return self.out.ignore(Reason::Invalid);
                }
            }
        };
        let outcome = if let Message::Outcome(_, commit) = response { Some(commit) } else { None };
        self.out.react(Reaction::TellsOutcome(outcome));
        self.send(node, response);
    }

    /// Aborts a transaction on which this participant has not voted. This is safe because a commit
    /// needs its vote. Later messages are held until the abort is durable.
    fn abort_before_voting(&mut self, transaction: CallId) {
        let write_id = self.persist_change(Change::abort(transaction));
        let ended = ProtocolEvent::TransactionEnded { transaction, commit: false };
        self.note_once_durable(write_id, ended);
        self.out.react(Reaction::AbortsUnvoted);
    }

    /// After a restart, immediately asks for the outcome of each prepared transaction in the log.
    pub(super) fn recover_participant(&mut self) {
        let in_doubt: Vec<CallId> = self.state.records.prepared.keys().copied().collect();
        for transaction in in_doubt {
            // Report the vote again, so that the trace shows that the node is still in doubt.
            self.out.note(ProtocolEvent::TransactionVoted { transaction, yes: true });
            self.request_decision(transaction);
        }
    }
}

const _: () = assert!(PREPARED_MAX > CLIENTS_MAX as usize, "each client may have one in doubt");
