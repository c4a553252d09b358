//! Builds a node's status summary and its detailed report, for display in the UI.

use super::{CoordinatorState, State, ThreePhaseCommit};
use crate::protocols::common::transaction_participant::{Records, name};
use crate::sim::{NodeStatus, Report, Role};

/// Maximum number of transactions that a node's report lists individually.
const TRANSACTIONS_LISTED_MAX: usize = 8;

impl ThreePhaseCommit {
    pub(super) fn status_summary(&self, s: &State) -> NodeStatus {
        let open = s.drives.len() + s.recovering.len();
        if self.is_coordinator(s.me) {
            let (told, _) = s.told.counts();
            let (role, leader) = (Role::Coordinator, Some(self.spec.coordinator));
            let length = told + open as u64;
            return NodeStatus { role, leader, length, decided: told, ..NodeStatus::default() };
        }
        s.records.in_brief(self.spec.coordinator)
    }

    pub(super) fn full_report(&self, s: &State, rows: usize) -> Report {
        let status = self.status_summary(s);
        if self.is_coordinator(s.me) {
            return Report { glance: status, rows: self.coordinator_rows(s), ..Report::default() };
        }
        let mut lines = s.records.rows(&s.locks);
        lines.extend(s.leads.iter().take(TRANSACTIONS_LISTED_MAX).map(|(t, lead)| {
            let what = match &lead.spread {
                None => format!(
                    "{} of {} states collected",
                    lead.states.len(),
                    self.participant_count() - 1
                ),
                Some(awaited) => format!("{} still to pre-commit", awaited.len()),
            };
            ("coordinating", format!("{} in round {}: {what}", name(*t), lead.ballot))
        }));
        lines.extend(recovering_rows(s));
        Report {
            glance: status,
            rows: lines,
            log: s.records.log_rows(rows),
            store: stored_values(&s.records),
        }
    }

    fn coordinator_rows(&self, s: &State) -> Vec<(&'static str, String)> {
        let waits = match (s.drives.len(), s.telling.len()) {
            (0, 0) => "requests".to_owned(),
            (0, _) => format!("acks; resends every {}", self.spec.reply_timeout),
            _ => format!(
                "votes (timeout {}), replies (timeout {})",
                self.spec.vote_timeout, self.spec.reply_timeout
            ),
        };
        let mut lines = vec![("waiting for", waits), ("undecided", s.drives.len().to_string())];
        lines.extend(s.drives.iter().take(TRANSACTIONS_LISTED_MAX).map(|(t, drive)| {
            let (what, heard) = match drive {
                CoordinatorState::Voting(voters) => ("voted yes", voters.len()),
                CoordinatorState::PreCommitting(known) => ("pre-committed", known.len()),
            };
            (
                "coordinating",
                format!("{}: {heard} of {} {what}", name(*t), self.participant_count()),
            )
        }));
        lines.extend(recovering_rows(s));
        lines.push(("outcomes", s.told.in_words()));
        lines
    }
}

fn recovering_rows(s: &State) -> impl Iterator<Item = (&'static str, String)> + '_ {
    s.recovering.keys().take(TRANSACTIONS_LISTED_MAX).map(|t| ("recovering", name(*t)))
}

fn stored_values(records: &Records) -> Vec<(u64, u64)> {
    records.store.values().collect()
}
