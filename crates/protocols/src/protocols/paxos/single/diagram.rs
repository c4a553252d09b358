//! The single-decree Paxos diagram: what each acceptor has promised and accepted, and which value
//! is chosen. Values are shown by name, and `A in 4` means value A in ballot 4:
//!
//! ```text
//!      promised  accepted  learned
//! n1   4         A in 4    A
//! n2   5         A in 4    –
//! ```
//!
//! The caption reports the furthest progress: a value that was learned, or else one that a quorum
//! has accepted, or else a proposer's round.

use faultlab_sim::kernel::node_states::NodeStates;

use super::Paxos;
use super::message::{Proposal, Value};
use super::state::{Phase, Round, State};
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Fact, Tone};
use crate::protocols::common::moment::Moment;
use crate::protocols::paxos::Quorums;

/// Number of client writes that had a letter of their own up to release 0.4.0.
const FORMERLY_LETTERED_WRITES: usize = 12;

type States<'a> = NodeStates<'a, Paxos>;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Paxos>()?;
    let quorums = states.protocol().quorums();
    let caption = describe_learned(moment, &states)
        .or_else(|| describe_accepted_by_quorum(moment, &states))
        .or_else(|| describe_round(moment, &states))
        .unwrap_or_else(|| "No value is known to be chosen.".to_owned());
    Some(Diagram {
        frontier: None,
        topic: None,
        title: "Ballots and values".to_owned(),
        body: moment
            .table(columns(moment, &states), |node| row(moment, states.state(node), quorums)),
        caption,
        cards: moment.cards(|node| card(moment, states.state(node))),
        rule: format!(
            "A proposer needs {} promises. A value is chosen once {} accept it in one ballot.",
            quorums.prepare, quorums.accept
        ),
    })
}

/// Like `diagram`, but with a column for the votes that each proposer has counted.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Paxos>()?;
    let quorums = states.protocol().quorums();
    let mut diagram = diagram(moment)?;
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns.push(Column::new("counts", 11));
    for (node, cells) in &mut table.rows {
        let round = states.state(node.node()?).round.as_ref();
        cells.push(round.map_or(Cell::BLANK, |round| votes_cell(round, quorums)));
    }
    Some(diagram)
}

/// Lists the table's columns. The numbers are widths, and `showing` lists the texts that a column
/// can contain, with `$` for a value's name and `#` for a number.
fn columns(moment: &Moment<'_>, states: &States<'_>) -> Vec<Column> {
    let names = names_in_former_order(moment, states);
    vec![
        Column::new("promised", 9),
        Column::new("accepted", 8)
            .showing(&["$ in #"])
            .formerly_lettered("", names.iter().cloned()),
        Column::new("learned", 3).showing(&["$", "#"]).formerly_lettered("", names.into_iter()),
    ]
}

/// Names the values in the order in which releases up to 0.4.0 gave them letters. Lesson files for
/// those releases refer to the values by these letters.
fn names_in_former_order(moment: &Moment<'_>, states: &States<'_>) -> Vec<String> {
    let writes = moment.names.lettered.iter().take(FORMERLY_LETTERED_WRITES);
    let mut values: Vec<u64> = writes.filter_map(|write| write.value).collect();
    for state in moment.node_numbers().map(|node| states.state(node)) {
        for proposal in [state.decided, state.accepted].into_iter().flatten() {
            values.push(proposal.value.value);
        }
        if let Some(Round { phase: Phase::Accept { value: proposed, .. }, .. }) = &state.round {
            values.push(proposed.value);
        }
    }
    values.into_iter().map(|value| moment.names.value(value)).collect()
}

fn row(moment: &Moment<'_>, state: &State, quorums: Quorums) -> Vec<Cell> {
    let promised = match state.promised.0 {
        0 => Cell::none(),
        ballot => Cell::plain(ballot),
    };
    let accepted = match state.accepted {
        Some(Proposal { ballot, value }) => {
            Cell::plain(format!("{} in {}", name(moment, value), ballot.0))
        }
        None => Cell::none(),
    };
    let learned = match (state.decided, &state.round) {
        (Some(proposal), _) => Cell::of(Tone::Good, name(moment, proposal.value)),
        // Up to 0.4.0 this column also counted votes, and a lesson file may still check that count.
        (None, Some(round)) if moment.is_in_lesson => votes_cell(round, quorums),
        (None, _) => Cell::none(),
    };
    vec![promised, accepted, learned]
}

/// Shows the promises or acceptances that a proposer has counted in its round.
fn votes_cell(round: &Round, quorums: Quorums) -> Cell {
    let (label, have, needed) = match &round.phase {
        Phase::Prepare { promises, .. } => ("promises", promises.count(), quorums.prepare),
        Phase::Accept { accepted, .. } => ("accepts", accepted.count(), quorums.accept),
    };
    Cell::Votes { have: have.into(), needed: needed.into(), label: label.to_owned() }
}

/// Lists the facts in a node's box on the screen.
fn card(moment: &Moment<'_>, state: &State) -> Vec<Fact> {
    vec![
        Fact::or_none("accepted", state.accepted.map(|proposal| name(moment, proposal.value))),
        Fact::or_none("learned", state.decided.map(|proposal| name(moment, proposal.value))),
    ]
}

/// Says which value the correct nodes have learned, or that two of them disagree.
fn describe_learned(moment: &Moment<'_>, states: &States<'_>) -> Option<String> {
    let mut learned =
        moment.correct_nodes().filter_map(|node| Some((node, states.state(node).decided?.value)));
    let (first_node, value) = learned.next()?;
    let Some((other_node, other_value)) = learned.find(|(_, other)| *other != value) else {
        return Some(describe_choice(moment, value, ""));
    };
    Some(format!(
        "n{first_node} has learned {}, but n{other_node} has learned {}.",
        name(moment, value),
        name(moment, other_value)
    ))
}

/// Says which value a quorum has accepted in one ballot, if any.
fn describe_accepted_by_quorum(moment: &Moment<'_>, states: &States<'_>) -> Option<String> {
    // A crashed acceptor's vote still counts, and no node needs to know of the quorum.
    let accepted = moment.node_numbers().filter_map(|node| states.state(node).accepted);
    let quorum = usize::from(states.protocol().quorums().accept);
    let chosen = accepted.clone().find(|proposal| {
        let acceptances = accepted.clone().filter(|other| other == proposal).count();
        acceptances >= quorum
    })?;

    let was_learned = moment.node_numbers().any(|node| states.state(node).decided.is_some());
    let remark = if was_learned { "" } else { ", but not learned yet" };
    Some(describe_choice(moment, chosen.value, remark))
}

/// Says that `value` is chosen, followed by `remark`. If a different value was chosen earlier,
/// which violates safety, says that instead of the remark.
fn describe_choice(moment: &Moment<'_>, value: Value, remark: &str) -> String {
    let name = name(moment, value);
    match moment.first_chosen {
        Some(first) if first != value.value => {
            format!(
                "{name} is chosen, although {} had been chosen before.",
                moment.names.value(first)
            )
        }
        _ => format!("{name} is chosen{remark}."),
    }
}

/// Describes the round whose ballot the screen is following. Falls back to the round with the
/// highest ballot.
fn describe_round(moment: &Moment<'_>, states: &States<'_>) -> Option<String> {
    let rounds =
        moment.correct_nodes().filter_map(|node| Some((node, states.state(node).round.as_ref()?)));
    let (node, round) = rounds.max_by_key(|(_, round)| {
        let is_followed = moment.instance() == Some(round.ballot.0);
        (is_followed, round.ballot)
    })?;

    let ballot = round.ballot.0;
    let quorums = states.protocol().quorums();
    Some(match &round.phase {
        Phase::Prepare { promises, .. } => format!(
            "n{node} has {} of the {} promises that ballot {ballot} needs.",
            promises.count(),
            quorums.prepare
        ),
        Phase::Accept { value, accepted, .. } => format!(
            "n{node} proposes {} in ballot {ballot}, and has {} of {} acceptances.",
            name(moment, *value),
            accepted.count(),
            quorums.accept
        ),
    })
}

/// Returns the display name of a proposed value, such as `A`.
fn name(moment: &Moment<'_>, write: Value) -> String {
    moment.names.value(write.value)
}
