//! Describes a Tendermint validator for the UI: a short status and a detailed report.
//!
//! The UI shows every protocol as a log, so each request in a block counts as one log entry (a
//! *slot*), and `state.slots` is the number of decided requests.
//!
//! The *valid block* is the last one that the validator saw a quorum prevote.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, LogRow, NodeStatus, Op, Report, Role};
use itertools::Itertools;

use super::message::VoteKind;
use super::state::State;
use super::{Phase, Tendermint};
use crate::protocols::common::blocks_and_mempool::{BlockId, quorum};

impl Tendermint {
    pub(super) fn node_status(&self, state: &State) -> NodeStatus {
        let proposer = self.proposer(state.height(), state.round);
        NodeStatus {
            role: if proposer == state.me { Role::Proposer } else { Role::Validator },
            epoch: state.height(),
            leader: Some(Address::Node(proposer)),
            length: state.slots,
            decided: state.slots,
        }
    }

    /// Returns the detailed report: labelled lines about the state, the last `rows` log entries and
    /// the contents of the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let proposer = Address::Node(self.proposer(state.height(), state.round));
        let valid = state.voting_state.valid.as_ref().map(|(round, block)| (*round, block.id()));
        let mut lines = vec![
            ("height", state.height().to_string()),
            ("round", format!("{}, proposer {proposer}", state.round)),
            ("step", self.describe_step(state)),
            ("locked on", describe_block(state.locked())),
            ("valid", describe_block(valid)),
            ("prevotes", self.format_vote_counts(state, VoteKind::Prevote)),
            ("precommits", self.format_vote_counts(state, VoteKind::Precommit)),
            ("mempool", format!("{} pending", state.pool.len())),
        ];
        if !state.accused.is_empty() {
            let accused = state.accused.iter().copied().map(Address::Node).join(" ");
            lines.push(("evidence on", accused));
        }
        if let Some(height) = state.fork {
            lines.push(("fork", format!("at height {height}")));
        }
        let log = log_rows(state, rows);
        Report {
            glance: self.node_status(state),
            rows: lines,
            log,
            store: state.store.values().collect(),
        }
    }

    fn describe_step(&self, state: &State) -> String {
        if !state.has_round_started {
            return "waiting for a request".to_owned();
        }
        let wait = *self.round_timeout(state.round).end();
        match state.phase {
            Phase::Propose => format!("propose: waiting up to {wait} for a proposal"),
            phase => phase.name().to_owned(),
        }
    }

    /// Formats the current round's vote counts. For example, `nil 1, #17 2 of 3` means one nil vote
    /// and two votes for block #17, with a quorum of 3.
    fn format_vote_counts(&self, state: &State, kind: VoteKind) -> String {
        let needed = quorum(self.nodes);
        let Some(received) = state.rounds.get(state.round) else { return format!("0 of {needed}") };
        let mut tally: SmallMap<Option<BlockId>, u16> = SmallMap::new();
        for vote in received.ballots(kind).values().flatten() {
            *tally.entry(vote.value().block).or_default() += 1;
        }
        if tally.is_empty() {
            return format!("none of {needed}");
        }

        let mut counts = tally.iter().map(|(block, count)| match block {
            Some(id) => format!("{id} {count}"),
            None => format!("nil {count}"),
        });
        format!("{} of {needed}", counts.join(", "))
    }
}

/// Describes the locked block or the valid block, given its round and hash.
fn describe_block(block: Option<(u64, BlockId)>) -> String {
    match block {
        Some((round, id)) => format!("{id} since round {round}"),
        None => "none".to_owned(),
    }
}

/// Formats up to `rows` of the most recently decided requests as log rows, oldest first.
fn log_rows(state: &State, rows: usize) -> Vec<LogRow> {
    let blocks = state.chain.iter().map(|decided| &decided.commit.block);
    let newest_first = blocks
        .rev()
        .flat_map(|block| block.requests().iter().rev().map(move |request| (block, request)));

    let mut log = Vec::new();
    let mut slot = state.slots;
    for (block, request) in newest_first.take(rows) {
        let (_, op) = *request.value();
        let text = match op {
            Op::Read { key } => format!("read k{key}"),
            Op::Write { key, value } => format!("k{key} := {}", format_value(value)),
        };
        log.push(LogRow { slot, epoch: block.height(), text, decided: true });
        slot = slot.saturating_sub(1);
    }
    log.reverse();
    log
}
