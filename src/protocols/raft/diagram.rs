//! Each node's own term, vote and log, and the votes that a candidate has counted.

use super::Raft;
use super::log::Entry;
use crate::protocols::common::diagram::{CARD_KEY, Cell, Column, Diagram, Moment, Tone, names};
use crate::protocols::common::vote_set::majority;
use crate::sim::{Address, Op, ProcessState, Role};

/// The most entries of a log that are shown.
const ENTRIES: u64 = 12;
/// Of a log that has writes, fewer fit, because each has its value too.
const ENTRIES_WITH_VALUES: u64 = 6;

fn leaders(moment: &Moment<'_>) -> Option<String> {
    let states = moment.states::<Raft>()?;
    let leads = |node: &u16| {
        states.state(*node).role == Role::Leader && moment.life(*node) != ProcessState::Down
    };
    let all: Vec<u16> = moment.all().filter(leads).collect();
    (all.len() > 1).then(|| format!("{} each take themselves for the leader. ", names(&all)))
}

pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Raft>()?;
    let last = moment.all().map(|node| states.state(node).log.last_index()).max()?;
    let value = |entry: &Entry| match entry.command?.op {
        Op::Write { value, .. } => Some(moment.names.value(value)),
        Op::Read { .. } => None,
    };
    let tail = |count: u64| last.saturating_sub(count) + 1..=last;
    let has_values = moment.all().any(|node| {
        tail(ENTRIES)
            .any(|index| states.state(node).log.get(index).as_ref().and_then(value).is_some())
    });
    let shown = tail(if has_values { ENTRIES_WITH_VALUES } else { ENTRIES });
    let log = |node: u16| {
        let state = states.state(node);
        let entry = |index: u64| {
            let entry = state.log.get(index)?;
            let value = value(&entry).map(|it| format!(":{it}")).unwrap_or_default();
            Some((format!("{}{value}", entry.term), index <= state.commit))
        };
        shown.clone().map(entry).collect()
    };
    let logs = Cell::logs(&moment.all().map(log).collect::<Vec<_>>());
    // A change of members has two majorities, which one count would not show.
    let needed =
        states.protocol().spec.members.is_empty().then(|| majority(moment.nodes.len() as u16));
    let cells = |node: u16| {
        let state = states.state(node);
        let counts = state.role != Role::Follower && moment.life(node) != ProcessState::Down;
        let votes =
            needed.filter(|_| counts).map(|needed| Cell::votes(state.voters.count(), needed));
        let applied =
            state.store.read(CARD_KEY).map(|it| Cell::of(Tone::Good, moment.names.value(it)));
        let mut cells = vec![
            Cell::plain(state.term),
            state.vote.map_or_else(Cell::none, |it| Cell::plain(Address::Node(it))),
            votes.unwrap_or(Cell::BLANK),
            logs[usize::from(node - 1)].clone(),
        ];
        cells.extend(has_values.then(|| applied.unwrap_or_else(Cell::none)));
        cells
    };
    let heading =
        if *shown.start() > 1 { format!("log from {}", shown.start()) } else { "log".to_owned() };
    let mut columns = vec![
        Column::new("term", 2),
        Column::new("voted", 3),
        Column::new("votes", 3),
        Column::new(heading, 9),
    ];
    columns.extend(has_values.then(|| Column::new(format!("k{CARD_KEY}"), 2)));
    let legend = match (last, has_values) {
        (0, _) => needed.map(|it| format!("A candidate needs {it} votes.")).unwrap_or_default(),
        (_, true) => "An entry shows its term and value. ■ is known to be committed.".to_owned(),
        (_, false) => "An entry shows its term. ■ is known to be committed.".to_owned(),
    };
    Some(Diagram {
        frontier: None,
        topic: None,
        title: "Terms, votes and logs".to_owned(),
        body: moment.table(columns, cells),
        caption: format!("{}{legend}", leaders(moment).unwrap_or_default()),
        rule: String::new(),
        cards: Vec::new(),
    })
}
