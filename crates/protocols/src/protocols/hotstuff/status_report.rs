//! Describes a `HotStuff` replica for the UI: a short status and a detailed report.
//!
//! The UI shows every protocol as a log, so each request in a block counts as one log entry (a
//! *slot*), and `state.slots` is the number of decided requests.
//!
//! The log ends with the requests of `state.open()`: the highest block that has a quorum of prepare
//! votes but is not yet decided.

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, LogRow, NodeStatus, Op, Report, Role};

use super::HotStuff;
use super::message::{Certificate, Phase};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::quorum;

impl HotStuff {
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        let leader = self.leader(state.view);
        NodeStatus {
            role: if leader == state.me { Role::Proposer } else { Role::Validator },
            epoch: state.view,
            leader: Some(Address::Node(leader)),
            length: log_length(state),
            decided: state.slots,
        }
    }

    /// Returns the detailed report: labelled lines about the state, the last `rows` log entries and
    /// the contents of the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let leader = self.leader(state.view);
        let last_vote = state.voting_state.last_vote_in(state.view).map_or("none yet", Phase::name);
        let mut lines = vec![
            ("view", format!("{}, leader {}", state.view, Address::Node(leader))),
            ("last vote", last_vote.to_owned()),
            ("prepared", describe_certificate(state.voting_state.prepared.as_deref())),
            ("locked on", describe_certificate(state.voting_state.locked.as_deref())),
            ("height", state.height().to_string()),
            ("failed views", state.failures.to_string()),
            ("mempool", format!("{} pending", state.pool.len())),
        ];

        let needed = quorum(self.nodes);
        if state.has_sent_timeout {
            // A replica that has timed out in a later view has left this one too.
            let timeouts =
                state.timeout_votes.values().filter(|vote| vote.value().view >= state.view).count();
            lines.push(("timeouts", format!("{timeouts} of {needed} needed")));
        }
        if leader == state.me {
            lines.push(("NewView", format!("{} of {needed}", state.new_view_count(state.view))));
            for phase in [Phase::Prepare, Phase::PreCommit, Phase::Commit] {
                let votes = state.vote_count(phase);
                if votes > 0 {
                    lines.push(("votes", format!("{} {votes} of {needed}", phase.name())));
                }
            }
        }

        let log = log_rows(state, rows);
        Report {
            glance: self.node_status(state),
            rows: lines,
            log,
            store: state.store.values().collect(),
        }
    }
}

fn describe_certificate(certificate: Option<&Certificate>) -> String {
    match certificate {
        Some(certificate) => format!("{} in view {}", certificate.block.id(), certificate.view),
        None => "genesis".to_owned(),
    }
}

/// Counts the requests in the decided chain and in the prepared block.
fn log_length(state: &State) -> u64 {
    let prepared_requests = state.open().map_or(0, |block| block.requests().len() as u64);
    state.slots + prepared_requests
}

/// Returns the last `rows` log rows, oldest first: the decided chain followed by the prepared
/// block. Each request is one row.
fn log_rows(state: &State, rows: usize) -> Vec<LogRow> {
    let blocks = state.chain.iter().map(|decided| &decided.block).chain(state.open());
    let newest_first = blocks
        .rev()
        .flat_map(|block| block.requests().iter().rev().map(move |request| (block, request)));

    let mut log = Vec::new();
    let mut slot = log_length(state);
    for (block, request) in newest_first.take(rows) {
        let (_, op) = *request.value();
        let text = match op {
            Op::Read { key } => format!("read k{key}"),
            Op::Write { key, value } => format!("k{key} := {}", format_value(value)),
        };
        log.push(LogRow { slot, epoch: block.height(), text, decided: slot <= state.slots });
        slot = slot.saturating_sub(1);
    }
    log.reverse();
    log
}
