//! Describes a single-decree Paxos node for the UI: a short status and a detailed report.

use faultlab_sim::{Address, LogRow, NodeStatus, Report, Role};

use super::Paxos;
use super::message::Value;
use super::state::{Phase, State};

impl Paxos {
    /// Fits the node into the status that all protocols share. Paxos has no leader, so the owner of
    /// the promised ballot stands in for one. The register counts as a log of at most one entry.
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        let role = if state.round.is_some() { Role::Proposer } else { Role::Acceptor };
        NodeStatus {
            role,
            epoch: state.promised.0,
            leader: state.promised.owner(self.nodes).map(Address::Node),
            length: u64::from(state.accepted.is_some() || state.decided.is_some()),
            decided: u64::from(state.decided.is_some()),
        }
    }

    /// Builds what the node inspector shows: labelled values such as `promised: 7 (n1)`, a log of
    /// at most `rows` entries, and the store. The only log entry is the chosen proposal, or else
    /// the accepted one.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let accepted = match &state.accepted {
            Some(proposal) => {
                let ballot = proposal.ballot.describe(self.nodes);
                format!("{} in ballot {ballot}", format_write(&proposal.value))
            }
            None => "none".to_owned(),
        };
        let chosen = match &state.decided {
            Some(proposal) => format_write(&proposal.value),
            None => "unknown".to_owned(),
        };
        let lines = vec![
            ("promised", state.promised.describe(self.nodes)),
            ("accepted", accepted),
            ("chosen", chosen),
            ("proposal", self.describe_round(state)),
            ("waiting for", self.describe_wait(state)),
            ("requests", state.waiting.len().to_string()),
        ];

        let mut log = Vec::new();
        if rows > 0
            && let Some(proposal) = state.decided.or(state.accepted)
        {
            log.push(LogRow {
                slot: 1,
                epoch: proposal.ballot.0,
                text: format_write(&proposal.value),
                decided: state.decided.is_some(),
            });
        }
        let store = state.decided.iter().map(|decided| (decided.value.key, decided.value.value));
        Report { glance: self.node_status(state), rows: lines, log, store: store.collect() }
    }

    fn describe_round(&self, state: &State) -> String {
        let Some(round) = &state.round else { return "none".to_owned() };
        let ballot = round.ballot.describe(self.nodes);
        let quorums = self.quorums();
        match &round.phase {
            Phase::Prepare { promises, .. } => {
                format!("{ballot}: {} of {} promises", promises.count(), quorums.prepare)
            }
            Phase::Accept { value, accepted, .. } => {
                let write = format_write(value);
                format!("{ballot}: {write}, {} of {} accepted", accepted.count(), quorums.accept)
            }
        }
    }

    fn describe_wait(&self, state: &State) -> String {
        match &state.round {
            Some(_) => format!("a quorum; retries after {}", self.spec.timeout),
            None if state.backing_off => "its backoff to end, then retries".to_owned(),
            None => "nothing".to_owned(),
        }
    }
}

fn format_write(write: &Value) -> String {
    format!("k{} := {}", write.key, write.value)
}
