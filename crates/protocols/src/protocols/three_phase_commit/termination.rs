//! The termination protocol, which decides without the coordinator, and recovery after a restart.
//!
//! A participant that has voted YES and waits too long for the outcome takes over as *backup
//! coordinator* (`State::backup_coordinators`), in a new round that is numbered by a `Ballot`. It
//! collects the other participants' states. If none is pre-committed, it aborts. Otherwise it makes
//! them all pre-commit, and then commits.
//!
//! A restarted node does not take over, but asks the others for the outcome.
//!
//! A participant is *in doubt* from its YES vote until it learns the outcome, and its transaction
//! is then in `records.prepared`. `State::joined_rounds` holds the latest round that it has joined.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{Address, CallId, Counted, DecisionKind, ProtocolEvent, Reaction, Reason};

use super::message::{ABORTED, COMMITTED, Condition, Message};
use super::{BackupCoordinator, Ballot, Step, Timer};
use crate::protocols::common::transaction_participant::{Change, KnownOutcome, Phase, is_served};

impl BackupCoordinator {
    /// Returns whether the backup has finished collecting states, and awaits the acks of its own
    /// `PreCommit`.
    const fn has_sent_pre_commit(&self) -> bool {
        self.spread.is_some()
    }
}

impl Step<'_> {
    /// Handles the timeout of the wait for a transaction's outcome. A recovering node asks the
    /// others for the outcome. Any other participant in doubt takes over as backup coordinator.
    pub(super) fn on_decision_timeout(&mut self, transaction: CallId) {
        if self.state.recovering.contains_key(&transaction) {
            return self.request_decision(transaction);
        }
        if self.state.records.prepared.contains_key(&transaction) {
            self.start_termination(transaction);
        }
    }

    /// Takes over a transaction as backup coordinator, and requests every node's state.
    fn start_termination(&mut self, transaction: CallId) {
        let ballot = self.next_ballot(transaction);
        self.out.note(ProtocolEvent::Other("takes over", [transaction.key(), u64::from(ballot)]));
        self.out
            .decide_on(transaction, DecisionKind::StartsTermination(self.config.spec.coordinator));
        self.state.joined_rounds.insert(transaction, ballot);
        let backup = BackupCoordinator { ballot, states: BTreeMap::new(), spread: None };
        self.state.backup_coordinators.insert(transaction, backup);

        self.send_to_others(Message::StateRequest(transaction, ballot));
        self.out.arm(Timer::States(transaction), self.config.spec.reply_timeout.0.clone());
        self.arm_decision_timer(transaction);
        self.terminate_if_all_replied(transaction);
    }

    /// Returns this participant's first round number after the one that it has joined. The numbers
    /// rotate among the participants: the second of three leads rounds 2, 5, 8 and so on.
    fn next_ballot(&self, transaction: CallId) -> Ballot {
        let count = Ballot::from(self.config.participant_count());
        let position = Ballot::from(self.participant_index()) + 1;
        let joined = self.joined_round(transaction);
        // Take this participant's number in the rotation that contains `joined`. If that number is
        // not later than `joined`, take its number in the next rotation.
        let rotations = joined.saturating_sub(1).checked_div(count).unwrap_or(0);
        let ballot = rotations.saturating_mul(count).saturating_add(position);
        if ballot > joined { ballot } else { ballot.saturating_add(count) }
    }

    /// Reports this participant's state to a backup coordinator. A participant that has not voted
    /// aborts, which is safe because a commit needs its vote.
    pub(super) fn on_state_request(&mut self, node: u16, transaction: CallId, ballot: Ballot) {
        let Some(prepared) = self.state.records.prepared.get(&transaction).copied() else {
            return self.on_decision_request(node, transaction);
        };
        let reaction =
            Reaction::TellsState { is_pre_committed: prepared.phase == Phase::PreCommitted };
        // A restarted participant reports its logged phase, but does not join the round.
        if self.state.recovering.contains_key(&transaction) {
            self.out.react(reaction);
            let condition = Condition::Recovering(prepared.phase);
            return self.send(node, Message::StateReply(transaction, ballot, condition));
        }
        if ballot < self.joined_round(transaction) {
            return self.reject_earlier_round(node, transaction, prepared.phase);
        }

        self.join_round(transaction, ballot);
        self.out.react(reaction);
        let condition = Condition::Operational(prepared.phase);
        self.send(node, Message::StateReply(transaction, ballot, condition));
        self.arm_decision_timer(transaction);
    }

    /// Rejects a message from an earlier round, and tells its sender which round this participant
    /// has joined. The sender may never have heard of that round. Without a reply, it would assume
    /// that this participant has crashed, and decide without it.
    ///
    /// The original coordinator gets no reply.
    pub(super) fn reject_earlier_round(&mut self, node: u16, transaction: CallId, phase: Phase) {
        self.out.ignore(Reason::Superseded);
        if let Some(&joined) = self.state.joined_rounds.get(&transaction)
            && !self.config.is_coordinator(node)
        {
            self.send(
                node,
                Message::StateReply(transaction, joined, Condition::Operational(phase)),
            );
        }
    }

    /// Collects a participant's state as backup coordinator, or yields if it names a later round.
    pub(super) fn on_state_reply(
        &mut self,
        node: u16,
        transaction: CallId,
        ballot: Ballot,
        condition: Condition,
    ) {
        let Some(backup) = self.state.backup_coordinators.get_mut(&transaction) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        if backup.ballot < ballot {
            self.out.react(Reaction::NotesDoubt);
            self.join_round(transaction, ballot);
            self.arm_decision_timer(transaction);
        } else if backup.ballot == ballot && !backup.has_sent_pre_commit() {
            backup.states.insert(node, condition);
            self.out.count(
                Counted::Replies,
                backup.states.len(),
                self.config.participant_count() - 1,
            );
            self.terminate_if_all_replied(transaction);
        } else {
            self.out.ignore(Reason::NotWaiting);
        }
    }

    /// Decides the transaction as backup coordinator, once all other participants have reported
    /// their state.
    fn terminate_if_all_replied(&mut self, transaction: CallId) {
        let others = usize::from(self.config.participant_count()) - 1;
        if self
            .state
            .backup_coordinators
            .get(&transaction)
            .is_some_and(|backup| backup.states.len() >= others)
        {
            self.decide_as_backup(transaction);
        }
    }

    /// Decides a transaction as backup coordinator, using Skeen's rule: commit if any surviving
    /// participant is pre-committed, and abort otherwise.
    ///
    /// It is called again if the backup's own `PreCommit` times out. It then treats the silent
    /// participants as crashed and commits.
    pub(super) fn decide_as_backup(&mut self, transaction: CallId) {
        let Some(backup) = self.state.backup_coordinators.get(&transaction) else { return };
        let Some(prepared) = self.state.records.prepared.get(&transaction) else { return };
        if backup.has_sent_pre_commit() {
            return self.finish_termination(transaction, COMMITTED);
        }

        let is_pre_committed = prepared.phase == Phase::PreCommitted;
        // Count only the participants that have not restarted. The others may have missed messages.
        let others_in = |phase: Phase| {
            let states = backup.states.iter();
            states
                .filter(move |(_, state)| **state == Condition::Operational(phase))
                .map(|(node, _)| *node)
        };
        if !is_pre_committed && others_in(Phase::PreCommitted).next().is_none() {
            return self.finish_termination(transaction, ABORTED);
        }

        let only_voted: BTreeSet<u16> = others_in(Phase::Voted).collect();
        if !is_pre_committed {
            self.persist_change(Change::PreCommit(transaction));
        }
        if only_voted.is_empty() {
            self.finish_termination(transaction, COMMITTED);
        } else {
            self.pre_commit_as_backup(transaction, only_voted);
        }
    }

    /// Sends `PreCommit` to the participants that are not yet pre-committed, and waits only for
    /// them.
    fn pre_commit_as_backup(&mut self, transaction: CallId, participants: BTreeSet<u16>) {
        let Some(backup) = self.state.backup_coordinators.get_mut(&transaction) else { return };
        for node in &participants {
            self.out.send(Address::Node(*node), Message::PreCommit(transaction, backup.ballot));
        }
        backup.spread = Some(participants);
        self.out.arm(Timer::States(transaction), self.config.spec.reply_timeout.0.clone());
        self.arm_decision_timer(transaction);
    }

    /// Commits as backup coordinator once every `PreCommit` that it sent is acknowledged.
    pub(super) fn on_termination_pre_ack(
        &mut self,
        node: u16,
        transaction: CallId,
        ballot: Ballot,
    ) {
        let Some(backup) = self
            .state
            .backup_coordinators
            .get_mut(&transaction)
            .filter(|backup| backup.ballot == ballot)
        else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let Some(awaited) = &mut backup.spread else { return self.out.ignore(Reason::NotWaiting) };
        awaited.remove(&node);
        self.out.react(Reaction::NotesAck);
        if awaited.is_empty() {
            self.finish_termination(transaction, COMMITTED);
        }
    }

    fn finish_termination(&mut self, transaction: CallId, commit: bool) {
        self.out.decide_on(transaction, DecisionKind::Terminates { commit });
        self.state.backup_coordinators.remove(&transaction);
        self.apply_outcome(transaction, commit);
        self.broadcast_outcome(transaction, commit);
    }

    pub(super) fn broadcast_outcome(&mut self, transaction: CallId, commit: bool) {
        self.send_to_others(Message::Outcome(transaction, commit));
    }

    /// After a restart, asks for the outcome of each transaction that the log shows as undecided.
    pub(super) fn recover(&mut self) {
        let in_doubt: Vec<CallId> = self.state.recovering.keys().copied().collect();
        for transaction in in_doubt {
            // Report the logged vote to the trace. The node may have crashed before reporting it.
            if self.state.records.prepared.contains_key(&transaction) {
                self.out.note(ProtocolEvent::TransactionVoted { transaction, yes: true });
            }
            self.request_decision(transaction);
        }
    }

    /// Asks all other nodes for the outcome, and arms a timer to ask again. Discards the replies to
    /// the previous request.
    fn request_decision(&mut self, transaction: CallId) {
        if let Some(phases) = self.state.recovering.get_mut(&transaction) {
            phases.clear();
        }
        self.send_to_others(Message::DecisionRequest(transaction));
        self.out.arm(Timer::Decision(transaction), self.config.spec.decision_timeout.0.clone());
    }

    /// Responds to a node that asks for a transaction's outcome. A participant that has not voted
    /// aborts. A participant that is in doubt and has not crashed does not reply, because a backup
    /// coordinator will decide the outcome.
    pub(super) fn on_decision_request(&mut self, node: u16, transaction: CallId) {
        match self.known_outcome(transaction) {
            KnownOutcome::Committed => return self.tell_outcome(node, transaction, COMMITTED),
            KnownOutcome::Aborted => return self.tell_outcome(node, transaction, ABORTED),
            KnownOutcome::Forgotten => return self.out.ignore(Reason::Undecided),
            KnownOutcome::Nothing => {}
        }
        // This node is waiting for the outcome too. Report its logged phase, so that the nodes can
        // decide from their logs if all have restarted.
        if self.state.recovering.contains_key(&transaction) {
            let phase =
                self.state.records.prepared.get(&transaction).map(|prepared| prepared.phase);
            self.out.react(Reaction::TellsOutcome(None));
            return self.send(node, Message::StillInDoubt(transaction, phase.unwrap_or_default()));
        }
        // Only a participant that has not voted may abort on its own.
        let is_participant = !self.config.is_coordinator(self.state.me);
        let may_abort = is_participant && !self.is_undecided(transaction);
        // Nodes keep no state for a client whose number is beyond the supported maximum.
        if !may_abort || !is_served(transaction) {
            return self.out.ignore(Reason::Undecided);
        }

        self.out.react(Reaction::AbortsUnvoted);
        let write_id = self.persist_abort(transaction);
        self.report_when_durable(
            write_id,
            ProtocolEvent::TransactionEnded { transaction, commit: false },
        );
        self.send(node, Message::Outcome(transaction, ABORTED));
    }

    fn is_undecided(&self, transaction: CallId) -> bool {
        let state = &self.state;
        state.records.prepared.contains_key(&transaction)
            || state.undecided.contains_key(&transaction)
            || state.recovering.contains_key(&transaction)
    }

    /// Returns the outcome to report to a node that asks. That node may have been down for
    /// thousands of transactions, so `recall` also covers old ones, and presumes an abort if it
    /// finds no commit.
    pub(super) fn known_outcome(&self, transaction: CallId) -> KnownOutcome {
        if self.is_undecided(transaction) {
            KnownOutcome::Nothing
        } else {
            self.state.records.outcomes.recall(transaction)
        }
    }

    pub(super) fn tell_outcome(&mut self, node: u16, transaction: CallId, commit: bool) {
        self.out.react(Reaction::TellsOutcome(Some(commit)));
        self.send(node, Message::Outcome(transaction, commit));
    }

    /// Handles a `StillInDoubt` reply from a restarted node. Once every node has replied this way,
    /// no node knows the outcome. The transaction then commits if any participant's log shows it as
    /// pre-committed, and aborts otherwise.
    pub(super) fn on_still_in_doubt(&mut self, node: u16, transaction: CallId, phase: Phase) {
        let Some(phases) = self.state.recovering.get_mut(&transaction) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        phases.insert(node, phase);
        self.out.react(Reaction::NotesDoubt);
        // Wait until all other nodes have replied.
        if phases.len() + 1 < usize::from(self.config.nodes) {
            return;
        }

        // The coordinator has no prepared transactions. It leaves the decision to the participants.
        let Some(prepared) = self.state.records.prepared.get(&transaction) else { return };
        // Commit if any participant logged that it was pre-committed. Ignore the coordinator's
        // reply, because the coordinator does not log a phase.
        let coordinator = self.config.spec.coordinator;
        let mut participants =
            phases.iter().filter(|(node, _)| Address::Node(**node) != coordinator);
        let commit = prepared.phase == Phase::PreCommitted
            || participants.any(|(_, phase)| *phase == Phase::PreCommitted);
        self.apply_outcome(transaction, commit);
        self.broadcast_outcome(transaction, commit);
    }
}
