//! Builds a node's status summary and its detailed report, for display in the UI.

use super::{State, TwoPhaseCommit, atomic};
use crate::sim::{NodeStatus, Report, Role};

/// Maximum number of transactions that a node's report lists individually.
const TRANSACTIONS_LISTED_MAX: usize = 8;

impl TwoPhaseCommit {
    pub(super) fn status_summary(&self, s: &State) -> NodeStatus {
        if self.is_coordinator(s.me) {
            let open = s.active.len() as u64;
            let (told, _) = s.told.counts();
            let leader = Some(self.spec.coordinator);
            return NodeStatus {
                role: Role::Coordinator,
                leader,
                length: told + open,
                decided: told,
                ..NodeStatus::default()
            };
        }
        s.records.in_brief(self.spec.coordinator)
    }

    pub(super) fn full_report(&self, s: &State, rows: usize) -> Report {
        let status = self.status_summary(s);
        if !self.is_coordinator(s.me) {
            let mut lines = s.records.rows(&s.locks);
            lines.extend(s.asked.iter().take(TRANSACTIONS_LISTED_MAX).map(|(t, times)| {
                ("queries", format!("{} for the outcome of {}", times, atomic::name(*t)))
            }));
            let log = s.records.log_rows(rows);
            return Report {
                glance: status,
                rows: lines,
                log,
                store: s.records.store.values().collect(),
            };
        }
        let mut lines = vec![
            ("waiting for", self.describe_wait(s)),
            ("undecided", s.active.len().to_string()),
            ("awaiting acks", s.committed.len().to_string()),
        ];
        lines.extend(s.active.iter().take(TRANSACTIONS_LISTED_MAX).map(|(t, active)| {
            let votes = format!("{} of {} yes", active.yes.len(), self.participant_count());
            ("votes", format!("{}: {votes}", atomic::name(*t)))
        }));
        lines.push(("outcomes", s.told.in_words()));
        Report { glance: status, rows: lines, ..Report::default() }
    }

    fn describe_wait(&self, s: &State) -> String {
        match (s.active.len(), s.committed.len()) {
            (0, 0) => "requests".to_owned(),
            (0, _) => format!("acks; resends every {}", self.spec.ack_timeout),
            _ => format!("votes; aborts after {}", self.spec.vote_timeout),
        }
    }
}
