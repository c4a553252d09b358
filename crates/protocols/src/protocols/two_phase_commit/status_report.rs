//! Builds a node's status summary and its detailed report, for display in the UI.

use faultlab_sim::{NodeStatus, Report, Role};

use super::{State, TwoPhaseCommit};
use crate::protocols::common::transaction_participant::name as transaction_name;

/// Maximum number of transactions that a node's report lists individually.
const TRANSACTIONS_LISTED_MAX: usize = 8;

impl TwoPhaseCommit {
    /// Fits the node into the status that all protocols share, in which transactions take the place
    /// of log entries. For the coordinator, `decided` counts both commits and aborts.
    pub(super) fn status_summary(&self, state: &State) -> NodeStatus {
        if !self.is_coordinator(state.me) {
            return state.records.in_brief(self.spec.coordinator);
        }
        let reported_outcomes = state.reported_outcomes();
        let (ended, _committed) = reported_outcomes.counts();
        NodeStatus {
            role: Role::Coordinator,
            leader: Some(self.spec.coordinator),
            length: ended + state.active.len() as u64,
            decided: ended,
            ..NodeStatus::default()
        }
    }

    /// Builds what the node inspector shows: labelled values such as `undecided: 2` and, for a
    /// participant, its store and its last `rows` transactions in doubt.
    pub(super) fn full_report(&self, state: &State, rows: usize) -> Report {
        if self.is_coordinator(state.me) {
            self.coordinator_report(state)
        } else {
            self.participant_report(state, rows)
        }
    }

    fn participant_report(&self, state: &State, rows: usize) -> Report {
        let mut lines = state.records.rows(&state.locks);
        for (transaction, count) in state.decision_timeouts.iter().take(TRANSACTIONS_LISTED_MAX) {
            let name = transaction_name(*transaction);
            lines.push(("queries", format!("{count} for the outcome of {name}")));
        }
        Report {
            glance: self.status_summary(state),
            rows: lines,
            log: state.records.log_rows(rows),
            store: state.records.store.values().collect(),
        }
    }

    fn coordinator_report(&self, state: &State) -> Report {
        let mut lines = vec![
            ("waiting for", self.describe_wait(state)),
            ("undecided", state.active.len().to_string()),
            ("awaiting acks", state.committed.len().to_string()),
        ];
        for (transaction, active) in state.active.iter().take(TRANSACTIONS_LISTED_MAX) {
            let votes = format!("{} of {} yes", active.yes.len(), self.participant_count());
            lines.push(("votes", format!("{}: {votes}", transaction_name(*transaction))));
        }
        let reported_outcomes = state.reported_outcomes();
        lines.push(("outcomes", reported_outcomes.in_words()));
        Report { glance: self.status_summary(state), rows: lines, ..Report::default() }
    }

    fn describe_wait(&self, state: &State) -> String {
        let awaits_votes = !state.active.is_empty();
        let awaits_acks = !state.committed.is_empty();
        if awaits_votes {
            format!("votes; aborts after {}", self.spec.vote_timeout)
        } else if awaits_acks {
            format!("acks; resends every {}", self.spec.ack_timeout)
        } else {
            "requests".to_owned()
        }
    }
}
