//! What each acceptor has promised and accepted, and which value is chosen.

use super::Paxos;
use super::state::{Phase, Round};
use crate::protocols::common::diagram::Letters;
use crate::protocols::common::diagram::{Cell, Column, Diagram, Moment, Tone};
use crate::sim::{ClientReport, EventKind, Op};

/// The number of writes whose values keep their letters throughout a run.
const NAMED_WRITES: usize = 12;

/// Names the values in the order in which clients first wrote them.
fn letters(moment: &Moment<'_>) -> Option<Letters<u64>> {
    let states = moment.states::<Paxos>()?;
    let written = moment.earliest().filter_map(|record| match record.what {
        EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }) => Some(value),
        _ => None,
    });
    let held = moment.all().map(|node| states.state(node)).flat_map(|state| {
        let proposed = state.round.as_ref().and_then(|round| match round.phase {
            Phase::Accept { value, .. } => Some(value),
            Phase::Prepare { .. } => None,
        });
        [state.decided.map(|it| it.value), state.accepted.map(|it| it.value), proposed]
    });
    Some(Letters::of(written.take(NAMED_WRITES).chain(held.flatten().map(|it| it.value))))
}

fn describe_round(paxos: &Paxos, node: u16, round: &Round, letters: &Letters<u64>) -> String {
    let (ballot, quorums) = (round.ballot.0, paxos.quorums());
    match &round.phase {
        Phase::Prepare { promises, .. } => {
            let (have, needed) = (promises.count(), quorums.prepare);
            format!("n{node} has {have} of the {needed} promises that ballot {ballot} needs.")
        }
        Phase::Accept { value, accepted, .. } => format!(
            "n{node} proposes {} in ballot {ballot}, and has {} of {} acceptances.",
            letters.name(&value.value),
            accepted.count(),
            quorums.accept
        ),
    }
}

fn caption(moment: &Moment<'_>, letters: &Letters<u64>) -> Option<String> {
    let states = moment.states::<Paxos>()?;
    let learned = moment.correct().filter_map(|it| Some((it, states.state(it).decided?.value)));
    if let Some((first, value)) = learned.clone().next() {
        let text = letters.name(&value.value);
        if let Some((second, other)) = learned.clone().find(|(_, other)| *other != value) {
            let other = letters.name(&other.value);
            return Some(format!(
                "n{first} has learned {text}, but n{second} has learned {other}."
            ));
        }
        return Some(format!("{text} is chosen."));
    }
    // A crashed acceptor's vote still counts, and no node needs to know of the quorum.
    let accepted = moment.all().filter_map(|node| states.state(node).accepted);
    let needed = usize::from(states.protocol().quorums().accept);
    if let Some(chosen) =
        accepted.clone().find(|one| accepted.clone().filter(|it| it == one).count() >= needed)
    {
        let was_learned = moment.all().any(|node| states.state(node).decided.is_some());
        let but = if was_learned { "" } else { ", but not learned yet" };
        return Some(format!("{} is chosen{but}.", letters.name(&chosen.value.value)));
    }
    let rounds = moment.correct().filter_map(|it| Some((it, states.state(it).round.as_ref()?)));
    let (node, round) = rounds.max_by_key(|(_, round)| round.ballot)?;
    Some(describe_round(states.protocol(), node, round, letters))
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Paxos>()?;
    let (quorums, letters) = (states.protocol().quorums(), letters(moment)?);
    let cells = |node: u16| {
        let state = states.state(node);
        let promised = Some(state.promised.0).filter(|ballot| *ballot > 0);
        let accepted = state.accepted.map(|it| (letters.name(&it.value.value), it.ballot.0));
        let learned = state.decided.map(|it| Cell::of(Tone::Good, letters.name(&it.value.value)));
        let votes = state.round.as_ref().map(|round| match &round.phase {
            Phase::Prepare { promises, .. } => Cell::votes(promises.count(), quorums.prepare),
            Phase::Accept { accepted, .. } => Cell::votes(accepted.count(), quorums.accept),
        });
        [
            promised.map(Cell::plain),
            accepted.map(|(value, ballot)| Cell::plain(format!("{value} in {ballot}"))),
            learned.or(votes),
        ]
        .map(|cell| cell.unwrap_or_else(Cell::none))
        .into()
    };
    let columns = vec![
        Column::new("promised", 9),
        Column::new("accepted", 8).showing(&["@ in #"]),
        Column::new("learned", 3).showing(&["@", "#"]),
    ];
    Some(Diagram {
        title: "Ballots and values".to_owned(),
        body: moment.table(columns, cells),
        caption: caption(moment, &letters)
            .unwrap_or_else(|| "No value is known to be chosen.".to_owned()),
        rule: format!(
            "A proposer needs {} promises. A value is chosen once {} accept it in one ballot.",
            quorums.prepare, quorums.accept
        ),
    })
}
