//! Builds a node's status summary and its detailed report, for display in the UI.

use super::primary::PrimaryState;
use super::{PrimaryBackup, State};
use crate::sim::{Address, NodeStatus, Report, Role};

impl PrimaryBackup {
    pub(super) fn node_status(&self, s: &State) -> NodeStatus {
        if self.is_lock_server(s.me) {
            let (role, epoch, leader) = (Role::Member, s.granted, s.holder);
            return NodeStatus { role, epoch, leader, ..NodeStatus::default() };
        }
        let length = s.version.number;
        let (role, epoch, decided) = match &s.lead {
            Some(lead) => {
                let waits = lead.pending.front().map(|first| first.number.saturating_sub(1));
                (Role::Primary, lead.epoch, waits.unwrap_or(length))
            }
            None => (Role::Backup, s.fence, length),
        };
        NodeStatus { role, epoch, leader: s.primary, length, decided }
    }

    pub(super) fn node_report(&self, s: &State) -> Report {
        let status = self.node_status(s);
        let name = |node: Option<Address>| node.map_or("none".to_owned(), |node| node.to_string());
        if self.is_lock_server(s.me) {
            let waits = match (s.waits, s.holder) {
                (true, _) => "any lease granted before its restart to expire".to_owned(),
                (false, Some(holder)) => format!("{holder} to renew its lease"),
                (false, None) => "a lease request".to_owned(),
            };
            let rows = vec![
                ("waiting for", waits),
                ("lease holder", name(s.holder)),
                ("epoch", s.granted.to_string()),
            ];
            return Report { glance: status, rows, ..Report::default() };
        }
        let mut rows = vec![
            ("primary", name(s.primary)),
            ("fencing token", s.fence.to_string()),
            ("state", format!("version {}, epoch {}", s.version.number, s.version.epoch)),
        ];
        if let Some(lead) = &s.lead {
            rows.extend(self.primary_rows(lead));
        }
        Report { glance: status, rows, store: s.store.values().collect(), ..Report::default() }
    }

    fn primary_rows(&self, lead: &PrimaryState) -> Vec<(&'static str, String)> {
        let does = match &lead.copies {
            Some(copies) => format!("catching up: {} of {}", copies.len() + 1, self.majority()),
            None if lead.serves => "serving".to_owned(),
            None => "replicating the recovered state".to_owned(),
        };
        vec![
            ("lease", format!("until {} (local clock)", lead.until)),
            ("as primary", does),
            ("open writes", lead.pending.len().to_string()),
            ("open reads", lead.reads.len().to_string()),
        ]
    }
}
