//! What each acceptor has promised and accepted, and which value is chosen.

use super::Paxos;
use super::state::{Phase, Round};
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Fact, Moment, Tone};
use crate::sim::names::RunNames;

/// Lists the values in the order in which they were lettered up to 0.4.0.
fn former_order(moment: &Moment<'_>) -> Option<Vec<String>> {
    let states = moment.states::<Paxos>()?;
    let written = moment.names.lettered.iter().take(12).filter_map(|it| it.1);
    let held = moment.all().map(|node| states.state(node)).flat_map(|state| {
        let proposed = state.round.as_ref().and_then(|round| match round.phase {
            Phase::Accept { value, .. } => Some(value),
            Phase::Prepare { .. } => None,
        });
        [state.decided.map(|it| it.value), state.accepted.map(|it| it.value), proposed]
    });
    let values = written.chain(held.flatten().map(|it| it.value));
    Some(values.map(|it| moment.names.value(it)).collect())
}

fn describe_round(paxos: &Paxos, node: u16, round: &Round, names: RunNames<'_>) -> String {
    let (ballot, quorums) = (round.ballot.0, paxos.quorums());
    match &round.phase {
        Phase::Prepare { promises, .. } => {
            let (have, needed) = (promises.count(), quorums.prepare);
            format!("n{node} has {have} of the {needed} promises that ballot {ballot} needs.")
        }
        Phase::Accept { value, accepted, .. } => format!(
            "n{node} proposes {} in ballot {ballot}, and has {} of {} acceptances.",
            names.value(value.value),
            accepted.count(),
            quorums.accept
        ),
    }
}

/// Says that `value` is chosen. A different value that was chosen earlier replaces the `remark`.
fn describe_choice(moment: &Moment<'_>, value: u64, remark: &str) -> String {
    let name = moment.names.value(value);
    match moment.first_chosen.filter(|it| *it != value).map(|it| moment.names.value(it)) {
        Some(first) => format!("{name} is chosen, although {first} had been chosen before."),
        None => format!("{name} is chosen{remark}."),
    }
}

fn caption(moment: &Moment<'_>) -> Option<String> {
    let (states, names) = (moment.states::<Paxos>()?, moment.names);
    let learned = moment.correct().filter_map(|it| Some((it, states.state(it).decided?.value)));
    if let Some((first, value)) = learned.clone().next() {
        let text = names.value(value.value);
        if let Some((second, other)) = learned.clone().find(|(_, other)| *other != value) {
            let other = names.value(other.value);
            return Some(format!(
                "n{first} has learned {text}, but n{second} has learned {other}."
            ));
        }
        return Some(describe_choice(moment, value.value, ""));
    }
    // A crashed acceptor's vote still counts, and no node needs to know of the quorum.
    let accepted = moment.all().filter_map(|node| states.state(node).accepted);
    let needed = usize::from(states.protocol().quorums().accept);
    if let Some(chosen) =
        accepted.clone().find(|one| accepted.clone().filter(|it| it == one).count() >= needed)
    {
        let was_learned = moment.all().any(|node| states.state(node).decided.is_some());
        let but = if was_learned { "" } else { ", but not learned yet" };
        return Some(describe_choice(moment, chosen.value.value, but));
    }
    let rounds = moment.correct().filter_map(|it| Some((it, states.state(it).round.as_ref()?)));
    let (node, round) =
        rounds.max_by_key(|(_, it)| (Some(it.ballot.0) == moment.instance(), it.ballot))?;
    Some(describe_round(states.protocol(), node, round, names))
}

/// Returns the promises or acceptances that a proposer has counted in its round.
fn count(paxos: &Paxos, round: &Round) -> Cell {
    let (label, have, needed) = match &round.phase {
        Phase::Prepare { promises, .. } => ("promises", promises.count(), paxos.quorums().prepare),
        Phase::Accept { accepted, .. } => ("accepts", accepted.count(), paxos.quorums().accept),
    };
    Cell::Votes { have: have.into(), needed: needed.into(), label: label.to_owned() }
}

pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, mut diagram) = (moment.states::<Paxos>()?, diagram(moment)?);
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns.push(Column::new("counts", 11));
    for (node, cells) in &mut table.rows {
        let round = states.state(node.node()?).round.as_ref();
        cells.push(round.map_or(Cell::BLANK, |it| count(states.protocol(), it)));
    }
    Some(diagram)
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Paxos>()?;
    let (quorums, names) = (states.protocol().quorums(), moment.names);
    let cells = |node: u16| {
        let state = states.state(node);
        let promised = Some(state.promised.0).filter(|ballot| *ballot > 0);
        let accepted = state.accepted.map(|it| (names.value(it.value.value), it.ballot.0));
        let learned = state.decided.map(|it| Cell::of(Tone::Good, names.value(it.value.value)));
        // A stored lesson may claim the count that this column had up to 0.4.0.
        let votes = state
            .round
            .as_ref()
            .filter(|_| moment.is_in_lesson)
            .map(|it| count(states.protocol(), it));
        [
            promised.map(Cell::plain),
            accepted.map(|(value, ballot)| Cell::plain(format!("{value} in {ballot}"))),
            learned.or(votes),
        ]
        .map(|cell| cell.unwrap_or_else(Cell::none))
        .into()
    };
    let facts = |node: u16| {
        let state = states.state(node);
        vec![
            Fact::or_none("accepted", state.accepted.map(|it| names.value(it.value.value))),
            Fact::or_none("learned", state.decided.map(|it| names.value(it.value.value))),
        ]
    };
    let former = former_order(moment)?;
    let columns = vec![
        Column::new("promised", 9),
        Column::new("accepted", 8)
            .showing(&["$ in #"])
            .formerly_lettered("", former.iter().cloned()),
        Column::new("learned", 3).showing(&["$", "#"]).formerly_lettered("", former.into_iter()),
    ];
    Some(Diagram {
        frontier: None,
        topic: None,
        title: "Ballots and values".to_owned(),
        body: moment.table(columns, cells),
        caption: caption(moment).unwrap_or_else(|| "No value is known to be chosen.".to_owned()),
        cards: moment.cards(facts),
        rule: format!(
            "A proposer needs {} promises. A value is chosen once {} accept it in one ballot.",
            quorums.prepare, quorums.accept
        ),
    })
}
