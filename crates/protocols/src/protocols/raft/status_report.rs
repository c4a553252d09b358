//! Describes a Raft node for the UI: a short status and a detailed report.

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, LogRow, NodeStatus, Op, Report, Role};

use super::Raft;
use super::log::Entry;
use super::membership_change::non_member_status;
use super::state::State;
use crate::protocols::common::vote_set::majority;

/// Largest cluster for which the leader's status report lists each follower. For larger clusters it
/// shows only how many followers are up to date.
const PEERS_LISTED: usize = 9;

impl Raft {
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        NodeStatus {
            role: self.role(state),
            epoch: state.term,
            leader: state.leader_address(),
            length: state.log.last_index(),
            decided: state.commit,
        }
    }

    /// Returns labelled lines such as `("commit index", "7")`, the last `rows` entries of the log,
    /// and the contents of the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let none = || "none".to_owned();
        let name =
            |node: Option<u16>| node.map_or_else(none, |node| Address::Node(node).to_string());
        let last = state.log_end();
        let mut lines = vec![
            ("term", state.term.to_string()),
            ("voted for", name(state.vote)),
            ("leader", name(state.leader)),
            ("commit index", state.commit.to_string()),
            ("last entry", format!("index {}, term {}", last.index, last.term)),
            ("on disk", format!("up to {}", state.synced)),
            ("waiting for", self.describe_wait(state)),
        ];
        if let Some(members) = self.members(state) {
            lines.push(("members", members.describe()));
            if let Some(status) = non_member_status(self, state) {
                lines.push(("membership", status.to_owned()));
            }
        }
        match state.role {
            Role::PreCandidate | Role::Candidate => {
                let quorum = majority(
                    self.members(state).map_or(self.nodes, |members| members.current.len()),
                );
                lines.push(("votes", format!("{} of {quorum} needed", state.voters.count())));
            }
            Role::Leader => self.leader_rows(state, &mut lines),
            _ => {}
        }
        let skipped = state.log.iter().len().saturating_sub(rows);
        let log = state.log.iter().enumerate().skip(skipped);
        let log = log.map(|(position, entry)| log_row(position as u64 + 1, entry, state)).collect();
        Report {
            glance: self.node_status(state),
            rows: lines,
            log,
            store: state.store.values().collect(),
        }
    }

    fn describe_wait(&self, state: &State) -> String {
        let timeout = &self.spec.election_timeout;
        match state.role {
            Role::PreCandidate => format!("pre-votes; retries after {timeout}"),
            Role::Candidate => format!("votes; starts a new term after {timeout}"),
            Role::Leader => format!("nothing; sends a heartbeat every {}", self.spec.heartbeat),
            _ => format!("a heartbeat; starts an election after {timeout}"),
        }
    }

    /// Adds the progress of the followers, and the number of waiting reads, to a leader's report.
    fn leader_rows(&self, state: &State, lines: &mut Vec<(&'static str, String)>) {
        let others = || (1..).zip(&state.peers).filter(|(node, _)| *node != state.me);
        if state.peers.len() > PEERS_LISTED {
            let last = state.log.last_index();
            let up_to_date = others().filter(|(_, peer)| peer.matched == last).count();
            lines.push(("followers", format!("{up_to_date} of {} up to date", self.nodes - 1)));
        } else {
            for (node, peer) in others() {
                let node = Address::Node(node);
                let probing = if peer.probing { ", probing" } else { "" };
                let text = format!("{node} match {}, next {}{probing}", peer.matched, peer.next);
                lines.push(("follower", text));
            }
        }
        if !state.reads.is_empty() {
            lines.push(("waiting reads", state.reads.len().to_string()));
        }
    }
}

fn log_row(slot: u64, entry: &Entry, state: &State) -> LogRow {
    let configuration = state.log.configuration_at(slot);
    let text = match entry.command.map(|command| command.op) {
        None => match configuration {
            Some(members) => format!("members: {}", members.describe()),
            None => "no-op".to_owned(),
        },
        Some(Op::Read { key }) => format!("read k{key}"),
        Some(Op::Write { key, value }) => format!("k{key} := {}", format_value(value)),
    };
    LogRow { slot, epoch: entry.term, text, decided: slot <= state.commit }
}
