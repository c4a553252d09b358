//! Each acceptor's promise and slots, and the votes that a proposer is collecting.

use super::MultiPaxos;
use crate::protocols::common::diagram::{CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone};
use crate::sim::{Address, Role};

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<MultiPaxos>()?;
    let quorums = states.protocol().quorums();
    let highest = moment.correct().map(|node| states.state(node).promised).max()?;
    let cells = |node: u16| {
        let state = states.state(node);
        let votes = match (state.role, state.open.first_key_value()) {
            (Role::Candidate, _) => Cell::votes(state.promises.count(), quorums.prepare),
            (Role::Leader, Some((_, open))) => Cell::votes(open.accepted.count(), quorums.accept),
            _ => Cell::BLANK,
        };
        let tone = if state.promised < highest { Tone::Bad } else { Tone::Plain };
        let promised = Cell::of(tone, format!("ballot {}", state.promised.0));
        vec![promised, Cell::plain(state.last_slot()), Cell::plain(state.decided), votes]
    };
    let facts = |node: u16| {
        let state = states.state(node);
        vec![
            Fact::new("chosen", Cell::plain(state.decided)),
            Fact::or_none("leader", state.leader.map(Address::Node)),
            moment.stored(state.store.read(CARD_KEY)),
        ]
    };
    let proposers = moment.correct().map(|node| (node, states.state(node)));
    let proposers = proposers.filter(|(_, it)| matches!(it.role, Role::Leader | Role::Candidate));
    let caption = proposers.max_by_key(|(_, state)| state.ballot).map(|(node, state)| {
        let ballot = state.ballot.0;
        match (state.role, state.open.first_key_value()) {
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
            (_, None) => format!("n{node} leads in ballot {ballot}, and has no open proposal."),
        }
    });
    let columns = vec![
        Column::new("promised", 9).showing(&["ballot #"]),
        Column::new("accepted", 4),
        Column::new("chosen", 4),
        Column::new("votes", 3),
    ];
    Some(Diagram {
        title: "Promises and last slots".to_owned(),
        body: moment.table(columns, cells),
        caption: caption.unwrap_or_else(|| "No correct node is proposing.".to_owned()),
        cards: moment.cards(facts),
        rule: format!(
            "{} promises make a leader for all slots. Each slot then needs {} acceptances.",
            quorums.prepare, quorums.accept
        ),
    })
}
