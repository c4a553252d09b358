//! Each acceptor's promise and slots, and the votes that a proposer is collecting.

use super::MultiPaxos;
use super::state::State;
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone,
};
use crate::protocols::common::topic::Topic;
use crate::sim::{Address, Op, Role};

/// The most slots that are shown.
const SLOTS: u64 = 5;
/// The most slots in which a request is looked for.
const SEARCH_MAX: usize = 256;

/// Returns the slot of the followed request, once a leader has given it one.
fn followed_slot(moment: &Moment<'_>) -> Option<u64> {
    let (states, topic) = (moment.states::<MultiPaxos>()?, moment.topic()?);
    let leaders = moment.correct().map(|it| states.state(it)).filter(|it| it.role == Role::Leader);
    let mut entries = leaders.flat_map(|state| state.log.iter().rev().take(SEARCH_MAX));
    entries
        .find(|(_, entry)| entry.command.is_some_and(|it| topic == it.call.into()))
        .map(|it| *it.0)
}

fn facts(moment: &Moment<'_>, state: &State) -> Vec<Fact> {
    vec![
        Fact::new("applied", Cell::plain(state.decided)),
        Fact::or_none("leader", state.leader.map(Address::Node)),
        moment.stored(state.store.read(CARD_KEY)),
    ]
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<MultiPaxos>()?;
    let quorums = states.protocol().quorums();
    let highest = moment.correct().map(|node| states.state(node).promised).max()?;
    let followed = followed_slot(moment);
    let open = |node: u16| {
        let open = &states.state(node).open;
        match moment.topic() {
            Some(Topic::Request(..)) => open.get_key_value(&followed?),
            _ => open.first_key_value(),
        }
    };
    let cells = |node: u16| {
        let state = states.state(node);
        let votes = match (state.role, open(node)) {
            (Role::Candidate, _) => Cell::votes(state.promises.count(), quorums.prepare),
            (Role::Leader, Some((_, open))) => Cell::votes(open.accepted.count(), quorums.accept),
            _ => Cell::BLANK,
        };
        let tone = if state.promised < highest { Tone::Bad } else { Tone::Plain };
        let promised = Cell::of(tone, format!("ballot {}", state.promised.0));
        vec![promised, Cell::plain(state.last_slot()), Cell::plain(state.decided), votes]
    };
    let proposers = moment.correct().map(|node| (node, states.state(node)));
    let proposers = proposers.filter(|(_, it)| matches!(it.role, Role::Leader | Role::Candidate));
    let caption = proposers.max_by_key(|(_, state)| state.ballot).map(|(node, state)| {
        let ballot = state.ballot.0;
        match (state.role, open(node)) {
            (Role::Candidate, _) => format!(
                "n{node} has {} of the {} promises that ballot {ballot} needs.",
                state.promises.count(),
                quorums.prepare
            ),
            (_, Some((slot, open))) => format!(
                "n{node} proposes slot {slot} in ballot {ballot}, and has {} of {} acceptances.",
                open.accepted.count(),
                quorums.accept
            ),
            (_, None) => match followed {
                Some(slot) if slot <= state.decided || state.chosen.contains(&slot) => {
                    format!("Slot {slot} is chosen. n{node} leads in ballot {ballot}.")
                }
                _ if state.open.is_empty() => {
                    format!("n{node} leads in ballot {ballot}, and has no open proposal.")
                }
                _ => format!("n{node} leads in ballot {ballot}."),
            },
        }
    });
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
        body: moment.table(columns, cells),
        caption: caption.unwrap_or_else(|| "No correct node is proposing.".to_owned()),
        cards: moment.cards(|node| facts(moment, states.state(node))),
        rule: format!(
            "{} promises make a leader for all slots. Each slot then needs {} acceptances.",
            quorums.prepare, quorums.accept
        ),
    })
}

/// Shows what each node has in each slot, in place of the last slots' numbers.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, mut diagram) = (moment.states::<MultiPaxos>()?, diagram(moment)?);
    let last = moment.all().map(|node| states.state(node).last_slot()).max()?;
    let shown = last.saturating_sub(SLOTS) + 1..=last;
    let log = |node: u16| {
        let state = states.state(node);
        let entry = |slot: u64| {
            let text = match state.log.get(&slot)?.command.map(|it| it.op) {
                Some(Op::Write { value, .. }) => moment.names.value(value),
                Some(Op::Read { .. }) => "read".to_owned(),
                None => "no-op".to_owned(),
            };
            Some((text, slot <= state.decided || state.chosen.contains(&slot)))
        };
        shown.clone().map(entry).collect()
    };
    let logs = Cell::logs(&moment.all().map(log).collect::<Vec<_>>());
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns[1] = Column::new(format!("slots from {}", shown.start()), 13);
    table.columns[2] = Column::new("applied", 4);
    for (node, cells) in &mut table.rows {
        cells[1] = logs[node.index()].clone();
    }
    let caption =
        "■ is known to be chosen, □ is accepted, and · is empty. Slots are applied in order.";
    Some(Diagram { title: "Promises and slots".to_owned(), caption: caption.to_owned(), ..diagram })
}
