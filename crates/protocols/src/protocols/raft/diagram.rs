//! The table of each Raft node's term, vote and log, and of the votes that a candidate has counted.
//!
//! There is one row per node, with these columns:
//!
//! - `term` and `voted`: the node's term, and the candidate that it voted for.
//! - `votes`: the votes that it has received, unless it is a follower. The column is blank if the
//!   scenario has a membership schedule.
//! - `log`: the last entries. `2` is an entry of term 2 without a value, and `2:A` one that writes
//!   the value named `A`.
//! - `k1`: the applied value of key 1 (`CARD_KEY`), if any of the last entries is a write.

use std::ops::RangeInclusive;

use faultlab_sim::{Address, Op, ProcessState, Role};

use super::log::Entry;
use super::{Raft, State};
use crate::protocols::common::diagram::{CARD_KEY, Cell, Column, Diagram, LogEntry, Tone, names};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::vote_set::majority;

/// The most entries of a log that are shown.
const ENTRIES: u64 = 12;
/// The most entries that are shown if they include writes, whose values make them wider.
const ENTRIES_WITH_VALUES: u64 = 6;

/// Says which nodes are leaders, if there are several.
fn describe_rival_leaders(moment: &Moment<'_>) -> Option<String> {
    let states = moment.states::<Raft>()?;
    let is_leader = |node: &u16| {
        states.state(*node).role == Role::Leader
            && moment.process_state(*node) != ProcessState::Down
    };
    let leaders: Vec<u16> = moment.node_numbers().filter(is_leader).collect();
    (leaders.len() > 1)
        .then(|| format!("{} each take themselves for the leader. ", names(&leaders)))
}

/// Builds the table and its caption. Returns `None` if the nodes do not run Raft.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Raft>()?;
    let last = moment.node_numbers().map(|node| states.state(node).log.last_index()).max()?;
    let tail = |count: u64| last.saturating_sub(count) + 1..=last;
    let has_values = moment.node_numbers().any(|node| has_write(states.state(node), tail(ENTRIES)));
    let shown = tail(if has_values { ENTRIES_WITH_VALUES } else { ENTRIES });

    let logs: Vec<_> = moment
        .node_numbers()
        .map(|node| log_labels(moment, states.state(node), shown.clone()))
        .collect();
    let logs = Cell::logs(&logs);
    // Count votes only if the membership is fixed. During a membership change, a candidate may need
    // two majorities, which one count cannot show.
    let has_fixed_members = states.protocol().spec.members.is_empty();
    let quorum = has_fixed_members.then(|| majority(moment.nodes.len() as u16));
    let row = |node: u16| {
        let state = states.state(node);
        let mut cells = vec![
            Cell::plain(state.term),
            state.vote.map_or_else(Cell::none, |vote| Cell::plain(Address::Node(vote))),
            votes_cell(state, moment.process_state(node), quorum),
            logs[usize::from(node - 1)].clone(),
        ];
        if has_values {
            cells.push(applied_cell(moment, state));
        }
        cells
    };

    let legend = legend(last, has_values, quorum);
    Some(Diagram {
        frontier: None,
        topic: None,
        title: "Terms, votes and logs".to_owned(),
        body: moment.table(columns(*shown.start(), has_values), row),
        caption: format!("{}{legend}", describe_rival_leaders(moment).unwrap_or_default()),
        rule: String::new(),
        cards: Vec::new(),
    })
}

fn written_value(entry: Entry) -> Option<u64> {
    match entry.command?.op {
        Op::Write { value, .. } => Some(value),
        Op::Read { .. } => None,
    }
}

fn has_write(state: &State, mut indexes: RangeInclusive<u64>) -> bool {
    indexes.any(|index| state.log.get(index).and_then(written_value).is_some())
}

/// Returns each entry's label and whether it is committed, or `None` if the log lacks it.
fn log_labels(
    moment: &Moment<'_>,
    state: &State,
    indexes: RangeInclusive<u64>,
) -> Vec<Option<LogEntry>> {
    let label = |entry: Entry| match written_value(entry) {
        Some(value) => format!("{}:{}", entry.term, moment.names.value(value)),
        None => entry.term.to_string(),
    };
    indexes
        .map(|index| {
            let text = label(state.log.get(index)?);
            Some(LogEntry { text, is_committed: index <= state.commit })
        })
        .collect()
}

/// Shows the votes that a candidate or leader has counted. `quorum` is `None` if the membership can
/// change, and the cell is then blank.
fn votes_cell(state: &State, process: ProcessState, quorum: Option<u16>) -> Cell {
    let counts_votes = state.role != Role::Follower && process != ProcessState::Down;
    match quorum {
        Some(quorum) if counts_votes => Cell::votes(state.voters.count(), quorum),
        _ => Cell::BLANK,
    }
}

fn applied_cell(moment: &Moment<'_>, state: &State) -> Cell {
    match state.store.read(CARD_KEY) {
        Some(value) => Cell::of(Tone::Good, moment.names.value(value)),
        None => Cell::none(),
    }
}

/// Returns the headings, each with the usual width of its cells in characters.
fn columns(first_shown: u64, has_values: bool) -> Vec<Column> {
    let log_heading =
        if first_shown > 1 { format!("log from {first_shown}") } else { "log".to_owned() };
    let mut columns = vec![
        Column::new("term", 2),
        Column::new("voted", 3),
        Column::new("votes", 3),
        Column::new(log_heading, 9),
    ];
    if has_values {
        columns.push(Column::new(format!("k{CARD_KEY}"), 2));
    }
    columns
}

fn legend(last_index: u64, has_values: bool, quorum: Option<u16>) -> String {
    if last_index == 0 {
        quorum.map_or_default(|quorum| format!("A candidate needs {quorum} votes."))
    } else if has_values {
        "An entry shows its term and value. ■ is known to be committed.".to_owned()
    } else {
        "An entry shows its term. ■ is known to be committed.".to_owned()
    }
}
