//! Describes a Tendermint validator for the UI: a short status and a detailed report.

use super::message::VoteKind;
use super::state::State;
use super::{Phase, Tendermint};
use crate::protocols::common::blocks_and_mempool::{BlockId, quorum};
use crate::sim::collections::SmallMap;
use crate::sim::event_and_timer_text::format_value;
use crate::sim::{Address, LogRow, NodeStatus, Op, Report, Role};

impl Tendermint {
    pub(super) fn node_status(&self, s: &State) -> NodeStatus {
        let proposer = self.proposer(s.height(), s.round);
        NodeStatus {
            role: if proposer == s.me { Role::Proposer } else { Role::Validator },
            epoch: s.height(),
            leader: Some(Address::Node(proposer)),
            length: s.slots,
            decided: s.slots,
        }
    }

    pub(super) fn node_report(&self, s: &State, rows: usize) -> Report {
        let proposer = Address::Node(self.proposer(s.height(), s.round));
        let on = |value: Option<(u64, BlockId)>| match value {
            Some((round, id)) => format!("{id} since round {round}"),
            None => "none".to_owned(),
        };
        let valid = s.promise.valid.as_ref().map(|(round, block)| (*round, block.id()));
        let mut lines = vec![
            ("height", s.height().to_string()),
            ("round", format!("{}, proposer {proposer}", s.round)),
            ("step", self.describe_step(s)),
            ("locked on", on(s.locked())),
            ("valid", on(valid)),
            ("prevotes", self.format_vote_counts(s, VoteKind::Prevote)),
            ("precommits", self.format_vote_counts(s, VoteKind::Precommit)),
            ("mempool", format!("{} pending", s.pool.len())),
        ];
        if !s.accused.is_empty() {
            let names = s.accused.iter().map(|node| Address::Node(*node).to_string());
            lines.push(("evidence on", names.collect::<Vec<_>>().join(" ")));
        }
        if let Some(height) = s.fork {
            lines.push(("fork", format!("at height {height}")));
        }
        let log = log_rows(s, rows);
        Report { glance: self.node_status(s), rows: lines, log, store: s.store.values().collect() }
    }

    fn describe_step(&self, s: &State) -> String {
        if !s.begun {
            return "waiting for a request".to_owned();
        }
        let wait = *self.round_timeout(s.round).end();
        match s.phase {
            Phase::Propose => format!("propose: waiting up to {wait} for a proposal"),
            phase => phase.word().to_owned(),
        }
    }

    /// Formats the current round's vote counts. For example, `nil 1, #17 2 of 3` means one nil vote
    /// and two votes for block #17, with a quorum of 3.
    fn format_vote_counts(&self, s: &State, kind: VoteKind) -> String {
        let needed = quorum(self.nodes);
        let Some(received) = s.rounds.get(s.round) else { return format!("0 of {needed}") };
        let mut tally: SmallMap<Option<BlockId>, u16> = SmallMap::new();
        for vote in received.ballots(kind).values().flatten() {
            *tally.entry(vote.value().block).or_default() += 1;
        }
        let line = |(choice, count): (&Option<BlockId>, &u16)| {
            let name = choice.map_or_else(|| "nil".to_owned(), |id| id.to_string());
            format!("{name} {count}")
        };
        let text: Vec<String> = tally.iter().map(line).collect();
        let text = if text.is_empty() { "none".to_owned() } else { text.join(", ") };
        format!("{text} of {needed}")
    }
}

/// Formats up to `rows` of the most recently decided requests as log rows, oldest first.
fn log_rows(s: &State, rows: usize) -> Vec<LogRow> {
    let mut log = Vec::new();
    let mut slot = s.slots;
    for decided in s.chain.iter().rev() {
        let block = &decided.commit.block;
        for request in block.requests().iter().rev() {
            if log.len() >= rows {
                break;
            }
            let text = match request.value().1 {
                Op::Read { key } => format!("read k{key}"),
                Op::Write { key, value } => format!("k{key} := {}", format_value(value)),
            };
            log.push(LogRow { slot, epoch: block.height(), text, decided: true });
            slot = slot.saturating_sub(1);
        }
        if log.len() >= rows {
            break;
        }
    }
    log.reverse();
    log
}
