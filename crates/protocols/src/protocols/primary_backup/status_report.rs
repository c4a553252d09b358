//! Builds a node's status summary and its detailed report, for display in the UI.
//!
//! A node is either the lock server, which grants numbered leases (*epochs*), or a replica. The
//! replica that holds the lease is the primary. A replica's *fencing token* is the highest epoch
//! that it has seen.

use faultlab_sim::{Address, NodeStatus, Report, Role};

use super::primary::PrimaryState;
use super::{PrimaryBackup, State};

impl PrimaryBackup {
    /// Fills in the status that all protocols share. `length` is the number of a replica's latest
    /// snapshot of the data, and `decided` is the number of the latest committed snapshot. Only the
    /// primary tracks commits, so a backup reports the same number for both.
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        if self.is_lock_server(state.me) {
            return NodeStatus {
                role: Role::Member,
                epoch: state.granted,
                leader: state.holder,
                ..NodeStatus::default()
            };
        }

        let latest = state.version.number;
        let leader = state.primary;
        let primary_state = state.primary_state.as_ref();
        let Some(primary) = primary_state else {
            let fencing_token = state.fence;
            return NodeStatus {
                role: Role::Backup,
                epoch: fencing_token,
                leader,
                length: latest,
                decided: latest,
            };
        };
        let committed = match primary.pending.front() {
            Some(first_uncommitted) => first_uncommitted.number.saturating_sub(1),
            None => latest,
        };
        NodeStatus {
            role: Role::Primary,
            epoch: primary.epoch,
            leader,
            length: latest,
            decided: committed,
        }
    }

    pub(super) fn node_report(&self, state: &State) -> Report {
        let status = self.node_status(state);
        if self.is_lock_server(state.me) {
            return Report { glance: status, rows: lock_server_rows(state), ..Report::default() };
        }

        let mut rows = vec![
            ("primary", name_or_none(state.primary)),
            ("fencing token", state.fence.to_string()),
            ("state", format!("version {}, epoch {}", state.version.number, state.version.epoch)),
        ];
        let primary_state = state.primary_state.as_ref();
        if let Some(primary) = primary_state {
            rows.extend(self.primary_rows(primary));
        }
        Report { glance: status, rows, store: state.store.values().collect(), ..Report::default() }
    }

    fn primary_rows(&self, primary: &PrimaryState) -> Vec<(&'static str, String)> {
        // A new primary first catches up by collecting the data of a majority of the replicas.
        let activity = if let Some(peer_snapshots) = &primary.replica_states {
            let collected = peer_snapshots.len() + 1; // Its own data counts too.
            format!("catching up: {collected} of {}", self.majority())
        } else if primary.is_serving {
            "serving".to_owned()
        } else {
            "replicating the recovered state".to_owned()
        };
        vec![
            ("lease", format!("until {} (local clock)", primary.until)),
            ("as primary", activity),
            ("open writes", primary.pending.len().to_string()),
            ("open reads", primary.reads.len().to_string()),
        ]
    }
}

fn lock_server_rows(state: &State) -> Vec<(&'static str, String)> {
    let is_waiting_after_restart = state.awaits_old_lease;
    let awaited = if is_waiting_after_restart {
        "any lease granted before its restart to expire".to_owned()
    } else if let Some(holder) = state.holder {
        format!("{holder} to renew its lease")
    } else {
        "a lease request".to_owned()
    };
    vec![
        ("waiting for", awaited),
        ("lease holder", name_or_none(state.holder)),
        ("epoch", state.granted.to_string()),
    ]
}

fn name_or_none(node: Option<Address>) -> String {
    node.map_or("none".to_owned(), |node| node.to_string())
}
