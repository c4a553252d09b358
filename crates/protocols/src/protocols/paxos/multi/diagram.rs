//! The Multi-Paxos diagram: each acceptor's promise and slots, and the votes that a proposer is
//! collecting. It is roughly:
//!
//! ```text
//!      promised   accepted  chosen  votes
//! n1   ballot 4   8         7       ■□
//! n2   ballot 4   7         7
//! ```
//!
//! `accepted` is the node's last slot with an entry, and `chosen` is the slot up to which it knows
//! all to be chosen. `votes` counts a candidate's promises, or a leader's acceptances for one
//! *open* proposal, which is one that is not chosen yet. If the screen is *following* a client
//! request, that is the proposal in the request's slot.

use std::ops::RangeInclusive;

use faultlab_sim::{Address, Op, Role};

use super::MultiPaxos;
use super::message::Entry;
use super::state::{Open, State};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Diagram, Fact, LogEntry, Tone,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;
use crate::protocols::paxos::{Ballot, Quorums};

/// The most slots that are shown.
const SHOWN_SLOTS: u64 = 5;
/// The most slots in which a request is looked for.
const SEARCH_MAX: usize = 256;

/// Which of a leader's open proposals the diagram is about.
#[derive(Clone, Copy)]
enum Focus {
    /// No request is followed, so the diagram is about the first proposal.
    FirstOpen,
    /// The followed request is in this slot.
    Slot(u64),
    /// The followed request is in no leader's log.
    Unassigned,
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<MultiPaxos>()?;
    let quorums = states.protocol().quorums();
    let correct: Vec<&State> = moment.correct_nodes().map(|node| states.state(node)).collect();
    let highest_promise = correct.iter().map(|state| state.promised).max()?;
    let focus = Focus::of(moment, &correct);

    let proposers =
        correct.iter().filter(|state| matches!(state.role, Role::Leader | Role::Candidate));
    let caption = match proposers.max_by_key(|state| state.ballot) {
        Some(proposer) => describe_proposer(proposer, quorums, focus),
        None => "No correct node is proposing.".to_owned(),
    };
    // The numbers are widths. `showing` gives the form of a cell's text, with `#` for a number.
    let columns = vec![
        Column::new("promised", 9).showing(&["ballot #"]),
        Column::new("accepted", 4),
        Column::new("chosen", 4),
        Column::new("votes", 3),
    ];
    Some(Diagram {
        frontier: None,
        topic: None,
        title: "Promises and last slots".to_owned(),
        body: moment
            .table(columns, |node| row(states.state(node), highest_promise, quorums, focus)),
        caption,
        cards: moment.cards(|node| card(moment, states.state(node))),
        rule: format!(
            "{} promises make a leader for all slots. Each slot then needs {} acceptances.",
            quorums.prepare, quorums.accept
        ),
    })
}

impl Focus {
    fn of(moment: &Moment<'_>, correct_nodes: &[&State]) -> Focus {
        let Some(request @ Topic::Request(..)) = moment.topic() else { return Focus::FirstOpen };
        for leader in correct_nodes.iter().filter(|state| state.role == Role::Leader) {
            for (slot, entry) in leader.log.iter().rev().take(SEARCH_MAX) {
                if entry.command.is_some_and(|command| Topic::from(command.call) == request) {
                    return Focus::Slot(*slot);
                }
            }
        }
        Focus::Unassigned
    }

    /// Returns the slot and the proposal, if the leader is still collecting acceptances for it.
    fn open_proposal(self, leader: &State) -> Option<(&u64, &Open)> {
        match self {
            Focus::FirstOpen => leader.open.first_key_value(),
            Focus::Slot(slot) => leader.open.get_key_value(&slot),
            Focus::Unassigned => None,
        }
    }
}

fn row(state: &State, highest_promise: Ballot, quorums: Quorums, focus: Focus) -> Vec<Cell> {
    // Highlight an acceptor that has missed the highest ballot.
    let tone = if state.promised < highest_promise { Tone::Bad } else { Tone::Plain };
    let promised = Cell::of(tone, format!("ballot {}", state.promised.0));
    let votes = match (state.role, focus.open_proposal(state)) {
        (Role::Candidate, _) => Cell::votes(state.promises.count(), quorums.prepare),
        (Role::Leader, Some((_, proposal))) => {
            Cell::votes(proposal.accepted.count(), quorums.accept)
        }
        _ => Cell::BLANK,
    };
    vec![promised, Cell::plain(state.last_slot()), Cell::plain(state.decided), votes]
}

/// Returns the caption: how far a candidate is with its election, or a leader with its proposal.
fn describe_proposer(state: &State, quorums: Quorums, focus: Focus) -> String {
    let node = state.me;
    let ballot = state.ballot.0;
    if state.role == Role::Candidate {
        return format!(
            "n{node} has {} of the {} promises that ballot {ballot} needs.",
            state.promises.count(),
            quorums.prepare
        );
    }
    if let Some((slot, proposal)) = focus.open_proposal(state) {
        return format!(
            "n{node} proposes slot {slot} in ballot {ballot}, and has {} of {} acceptances.",
            proposal.accepted.count(),
            quorums.accept
        );
    }
    if let Focus::Slot(slot) = focus
        && state.is_chosen(slot)
    {
        format!("Slot {slot} is chosen. n{node} leads in ballot {ballot}.")
    } else if state.open.is_empty() {
        format!("n{node} leads in ballot {ballot}, and has no open proposal.")
    } else {
        format!("n{node} leads in ballot {ballot}.")
    }
}

/// Lists the facts in a node's box on the screen.
fn card(moment: &Moment<'_>, state: &State) -> Vec<Fact> {
    vec![
        Fact::new("applied", Cell::plain(state.decided)),
        Fact::or_none("leader", state.leader.map(Address::Node)),
        moment.stored(state.store.read(CARD_KEY)),
    ]
}

/// Like `diagram`, but shows the contents of each node's last slots instead of only their numbers.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    const ACCEPTED_COLUMN: usize = 1;
    const CHOSEN_COLUMN: usize = 2;

    let states = moment.states::<MultiPaxos>()?;
    let last = moment.node_numbers().map(|node| states.state(node).last_slot()).max()?;
    let shown = last.saturating_sub(SHOWN_SLOTS) + 1..=last;
    let labels: Vec<_> = moment
        .node_numbers()
        .map(|node| slot_labels(moment, states.state(node), shown.clone()))
        .collect();
    let logs = Cell::logs(&labels);

    let mut diagram = diagram(moment)?;
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns[ACCEPTED_COLUMN] = Column::new(format!("slots from {}", shown.start()), 13);
    table.columns[CHOSEN_COLUMN] = Column::new("applied", 4);
    for (node, cells) in &mut table.rows {
        cells[ACCEPTED_COLUMN] = logs[node.index()].clone();
    }
    let caption =
        "■ is known to be chosen, □ is accepted, and · is empty. Slots are applied in order.";
    Some(Diagram { title: "Promises and slots".to_owned(), caption: caption.to_owned(), ..diagram })
}

/// Returns each slot's label and whether it is known to be chosen, or `None` if it is empty.
fn slot_labels(
    moment: &Moment<'_>,
    state: &State,
    slots: RangeInclusive<u64>,
) -> Vec<Option<LogEntry>> {
    let label = |entry: &Entry| match entry.command.map(|command| command.op) {
        Some(Op::Write { value, .. }) => moment.names.value(value),
        Some(Op::Read { .. }) => "read".to_owned(),
        None => "no-op".to_owned(),
    };
    slots
        .map(|slot| {
            let text = label(state.log.get(&slot)?);
            Some(LogEntry { text, is_committed: state.is_chosen(slot) })
        })
        .collect()
}
