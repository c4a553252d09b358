//! Describes a single-decree Paxos node for the UI: a short status and a detailed report.

use super::Paxos;
use super::message::Proposal;
use super::state::{Phase, State};
use crate::protocols::paxos::Ballot;
use crate::sim::{Address, LogRow, NodeStatus, Report, Role};

impl Paxos {
    pub(super) fn node_status(&self, s: &State) -> NodeStatus {
        let role = if s.round.is_some() { Role::Proposer } else { Role::Acceptor };
        NodeStatus {
            role,
            epoch: s.promised.0,
            leader: s.promised.owner(self.nodes).map(Address::Node),
            length: u64::from(s.accepted.is_some() || s.decided.is_some()),
            decided: u64::from(s.decided.is_some()),
        }
    }

    pub(super) fn node_report(&self, s: &State, rows: usize) -> Report {
        let nothing = || "none".to_owned();
        let named = |proposal: &Proposal| {
            format!(
                "{} in ballot {}",
                format_proposal(proposal),
                self.format_ballot(proposal.ballot)
            )
        };
        let lines = vec![
            ("promised", self.format_ballot(s.promised)),
            ("accepted", s.accepted.as_ref().map_or_else(nothing, named)),
            ("chosen", s.decided.as_ref().map_or_else(|| "unknown".to_owned(), format_proposal)),
            ("proposal", self.describe_round(s)),
            ("waiting for", self.describe_wait(s)),
            ("requests", s.waiting.len().to_string()),
        ];
        let known = s.decided.as_ref().or(s.accepted.as_ref()).filter(|_| rows > 0);
        let row = known.map(|proposal| LogRow {
            slot: 1,
            epoch: proposal.ballot.0,
            text: format_proposal(proposal),
            decided: s.decided.is_some(),
        });
        let store = s.decided.iter().map(|decided| (decided.value.key, decided.value.value));
        let (status, log) = (self.node_status(s), row.into_iter().collect());
        Report { glance: status, rows: lines, log, store: store.collect() }
    }

    /// Formats a ballot with its owner: `7 (n1)`.
    fn format_ballot(&self, ballot: Ballot) -> String {
        match ballot.owner(self.nodes) {
            Some(owner) => format!("{} (n{owner})", ballot.0),
            None => "none".to_owned(),
        }
    }

    fn describe_round(&self, s: &State) -> String {
        let Some(round) = &s.round else { return "none".to_owned() };
        let (number, quorums) = (self.format_ballot(round.ballot), self.quorums());
        match &round.phase {
            Phase::Prepare { promises, .. } => {
                let (found, needed) = (promises.count(), quorums.prepare);
                format!("{number}: {found} of {needed} promises")
            }
            Phase::Accept { value, accepted, .. } => {
                let (found, needed) = (accepted.count(), quorums.accept);
                format!("{number}: k{} := {}, {found} of {needed} accepted", value.key, value.value)
            }
        }
    }

    fn describe_wait(&self, s: &State) -> String {
        match &s.round {
            Some(_) => format!("a quorum; retries after {}", self.spec.timeout),
            None if s.backing_off => "its backoff to end, then retries".to_owned(),
            None => "nothing".to_owned(),
        }
    }
}

fn format_proposal(proposal: &Proposal) -> String {
    format!("k{} := {}", proposal.value.key, proposal.value.value)
}
