//! Describes a Multi-Paxos node for the UI: a short status and a detailed report.

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, LogRow, NodeStatus, Op, Report, Role};

use super::MultiPaxos;
use super::message::Entry;
use super::state::State;

impl MultiPaxos {
    pub(super) fn node_status(state: &State) -> NodeStatus {
        NodeStatus {
            role: state.role,
            epoch: state.promised.0,
            leader: state.leader_address(),
            length: state.last_slot(),
            decided: state.decided,
        }
    }

    /// Builds what the node inspector shows: labelled values such as `promised: 7 (n1)`, the last
    /// `rows` entries of the log, and the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let leader = state.leader.map_or("none".to_owned(), |node| Address::Node(node).to_string());
        let mut lines = vec![
            ("promised", state.promised.describe(self.nodes)),
            ("leader", leader),
            ("decided", format!("up to slot {}", state.decided)),
            ("last accepted", format!("slot {}", state.last_slot())),
            ("waiting for", self.describe_wait(state)),
        ];
        let quorums = self.quorums();
        match state.role {
            Role::Candidate => {
                let promises = state.promises.count();
                lines.push(("promises", format!("{promises} of {} needed", quorums.prepare)));
            }
            Role::Leader => {
                lines.push(("next slot", state.next.to_string()));
                lines.push(("open slots", state.open.len().to_string()));
                lines.push(("accept quorum", format!("{} of {}", quorums.accept, self.nodes)));
            }
            _ => {}
        }
        // These slots are chosen, but cannot be applied until an earlier one is.
        if let (Some(first), Some(last)) = (state.chosen.first(), state.chosen.last()) {
            lines.push(("after a gap", format!("slots {first} to {last} chosen")));
        }

        let skipped = state.log.len().saturating_sub(rows);
        let log = state.log.iter().skip(skipped);
        let log = log.map(|(slot, entry)| log_row(*slot, entry, state.is_chosen(*slot))).collect();
        let status = MultiPaxos::node_status(state);
        Report { glance: status, rows: lines, log, store: state.store.values().collect() }
    }

    fn describe_wait(&self, state: &State) -> String {
        let timeout = &self.spec.election_timeout;
        match state.role {
            Role::Candidate => format!("promises; retries with a higher ballot after {timeout}"),
            Role::Leader => format!("nothing; sends a heartbeat every {}", self.spec.heartbeat),
            _ => format!("a heartbeat; starts an election after {timeout}"),
        }
    }
}

fn log_row(slot: u64, entry: &Entry, decided: bool) -> LogRow {
    let text = match entry.command.map(|command| command.op) {
        None => "no-op".to_owned(),
        Some(Op::Read { key }) => format!("read k{key}"),
        Some(Op::Write { key, value }) => format!("k{key} := {}", format_value(value)),
    };
    LogRow { slot, epoch: entry.ballot.0, text, decided }
}
