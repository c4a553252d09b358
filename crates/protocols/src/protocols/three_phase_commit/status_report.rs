//! Builds a node's status summary and its detailed report, for display in the UI.
//!
//! A transaction is *recovering* on a node that must learn its outcome from other nodes.

use faultlab_sim::{NodeStatus, Report, Role};

use super::{BackupCoordinator, CoordinatorState, State, ThreePhaseCommit};
use crate::protocols::common::transaction_participant::name;

/// Maximum number of transactions that a node's report lists individually.
const TRANSACTIONS_LISTED_MAX: usize = 8;

impl ThreePhaseCommit {
    /// Fills in the status that all protocols share. For the coordinator, `length` counts all
    /// transactions, and `decided` the finished ones.
    pub(super) fn status_summary(&self, state: &State) -> NodeStatus {
        if !self.is_coordinator(state.me) {
            return state.records.in_brief(self.spec.coordinator);
        }
        let reported_outcomes = state.reported_outcomes();
        let (finished, _committed) = reported_outcomes.counts();
        let in_progress = &state.undecided;
        let undecided = in_progress.len() + state.recovering.len();
        NodeStatus {
            role: Role::Coordinator,
            leader: Some(self.spec.coordinator),
            length: finished + undecided as u64,
            decided: finished,
            ..NodeStatus::default()
        }
    }

    pub(super) fn full_report(&self, state: &State, log_rows: usize) -> Report {
        let status = self.status_summary(state);
        if self.is_coordinator(state.me) {
            return Report {
                glance: status,
                rows: self.coordinator_rows(state),
                ..Report::default()
            };
        }

        let mut rows = state.records.rows(&state.locks);
        // List the transactions that this participant has taken over as backup coordinator.
        let taken_over = &state.backup_coordinators;
        for (transaction, backup) in taken_over.iter().take(TRANSACTIONS_LISTED_MAX) {
            let progress = self.describe_termination(backup);
            rows.push((
                "coordinating",
                format!("{} in round {}: {progress}", name(*transaction), backup.ballot),
            ));
        }
        rows.extend(recovering_rows(state));
        Report {
            glance: status,
            rows,
            log: state.records.log_rows(log_rows),
            store: state.records.store.values().collect(),
        }
    }

    /// Says how far a backup coordinator is. It first collects the other participants' states, and
    /// may then wait for some of them to pre-commit (`spread`).
    fn describe_termination(&self, backup: &BackupCoordinator) -> String {
        if let Some(awaited) = &backup.spread {
            return format!("{} still to pre-commit", awaited.len());
        }
        format!("{} of {} states collected", backup.states.len(), self.participant_count() - 1)
    }

    fn coordinator_rows(&self, state: &State) -> Vec<(&'static str, String)> {
        let undecided = &state.undecided;
        let mut rows = vec![
            ("waiting for", self.describe_wait(state)),
            ("undecided", undecided.len().to_string()),
        ];
        for (transaction, phase) in undecided.iter().take(TRANSACTIONS_LISTED_MAX) {
            let (count, verb) = match phase {
                CoordinatorState::Voting(voters) => (voters.len(), "voted yes"),
                CoordinatorState::PreCommitting(acked) => (acked.len(), "pre-committed"),
            };
            let total = self.participant_count();
            rows.push((
                "coordinating",
                format!("{}: {count} of {total} {verb}", name(*transaction)),
            ));
        }
        rows.extend(recovering_rows(state));
        let reported_outcomes = state.reported_outcomes();
        rows.push(("outcomes", reported_outcomes.in_words()));
        rows
    }

    fn describe_wait(&self, state: &State) -> String {
        let spec = &self.spec;
        let has_undecided = !state.undecided.is_empty();
        let awaits_outcome_acks = !state.awaiting_acks.is_empty();
        if has_undecided {
            format!(
                "votes (timeout {}), replies (timeout {})",
                spec.vote_timeout, spec.reply_timeout
            )
        } else if awaits_outcome_acks {
            format!("acks; resends every {}", spec.reply_timeout)
        } else {
            "requests".to_owned()
        }
    }
}

fn recovering_rows(state: &State) -> impl Iterator<Item = (&'static str, String)> + '_ {
    state
        .recovering
        .keys()
        .take(TRANSACTIONS_LISTED_MAX)
        .map(|transaction| ("recovering", name(*transaction)))
}
