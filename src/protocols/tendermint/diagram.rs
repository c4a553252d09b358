//! The prevotes, precommits and lock of each validator.

use std::collections::BTreeSet;

use super::Tendermint;
use super::facts::vote_item;
use super::message::{Vote, VoteKind};
use super::received_votes::Round;
use super::state::{Phase, State};
use crate::protocols::common::blocks_and_mempool::{BlockId, quorum};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone, names, nodes_that,
};
use crate::protocols::common::topic::Topic;
use crate::sim::Signed;
use crate::sim::collections::SmallMap;

/// Returns the round that a validator reached at a height, and the votes that it got in that round.
fn round_at(state: &State, height: u64) -> Option<(u64, Vec<&Signed<Vote>>)> {
    if let Some(decided) = state.decided(height) {
        let round = decided.commit.round;
        let votes = decided.votes.iter().chain(&*decided.commit.votes);
        return Some((round, votes.filter(|vote| vote.value().round == round).collect()));
    }
    let votes = state.rounds.get(state.round).into_iter().flat_map(Round::votes);
    (state.height() == height).then(|| (state.round, votes.collect()))
}

/// Shows the choice with the most votes of one kind.
fn tally(
    votes: &[&Signed<Vote>],
    kind: VoteKind,
    needed: u16,
    name: &dyn Fn(Option<BlockId>) -> String,
) -> Cell {
    let mut signers: SmallMap<Option<BlockId>, BTreeSet<_>> = SmallMap::new();
    for vote in votes.iter().filter(|vote| vote.value().kind == kind) {
        signers.entry(vote.value().block).or_default().insert(vote.signer());
    }
    let best = signers.into_iter().max_by_key(|(_, signers)| signers.len());
    best.map_or_else(Cell::none, |(block, signers)| Cell::Votes {
        have: signers.len(),
        needed: needed.into(),
        label: name(block),
    })
}

fn caption(moment: &Moment<'_>, height: u64) -> Option<String> {
    let states = moment.states::<Tendermint>()?;
    let validators = moment.correct().map(|node| (node, states.state(node)));
    let decided = validators.clone().filter_map(|(node, it)| Some((node, it.decided(height)?)));
    let accused: BTreeSet<u16> = validators.clone().flat_map(|it| &it.1.accused).copied().collect();
    let evidence = match &Vec::from_iter(accused)[..] {
        [] => String::new(),
        nodes => format!(" There is signed evidence against {}.", names(nodes)),
    };
    if let Some((_, first)) = decided.clone().next() {
        let block = first.commit.block.id();
        let rival = decided
            .clone()
            .find(|(_, it)| it.commit.block.id() != block)
            .map(|(node, it)| format!(", but n{node} {}", moment.names.of(it.commit.block.item())));
        let same = decided.filter(|(_, it)| it.commit.block.id() == block);
        let nodes = nodes_that(&same.map(|it| it.0).collect::<Vec<_>>(), ["has", "have"]);
        let block = moment.names.of(first.commit.block.item());
        let next = if moment.followed.is_some() { " The turn to propose passes on." } else { "" };
        return Some(format!(
            "{nodes} decided block {block}{}.{}",
            rival.unwrap_or_default(),
            if evidence.is_empty() { next } else { &evidence }
        ));
    }
    let current = validators.filter(|(_, state)| state.height() == height);
    let Some(round) = current.clone().map(|(_, state)| state.round).max() else {
        return Some(format!("No correct validator has reached this height.{evidence}"));
    };
    let current = current.filter(|(_, state)| state.round == round);
    let phases = [(Phase::Precommit, "precommits"), (Phase::Prevote, "prevotes")];
    for (phase, votes) in phases.into_iter().filter(|_| !moment.is_in_lesson) {
        let waiting: Vec<u16> =
            current.clone().filter(|it| it.1.phase == phase).map(|it| it.0).collect();
        if !waiting.is_empty() {
            let (nodes, needed) =
                (nodes_that(&waiting, ["waits", "wait"]), quorum(states.protocol().nodes));
            return Some(format!("{nodes} for {needed} {votes} for a block.{evidence}"));
        }
    }
    let proposer = states.protocol().proposer(height, round);
    Some(format!("In round {round}, it is the turn of n{proposer} to propose.{evidence}"))
}

/// Until the next height begins, this is the one that was decided last.
fn shown_height(moment: &Moment<'_>) -> Option<u64> {
    let states = moment.states::<Tendermint>()?;
    let latest = |state: &State| (state.height() - u64::from(!state.begun)).max(1);
    let newest = moment.correct().map(|node| latest(states.state(node))).max()?;
    Some(moment.instance().filter(|it| (1..=newest + 1).contains(it)).unwrap_or(newest))
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Tendermint>()?;
    let needed = quorum(states.protocol().nodes);
    let height = shown_height(moment)?;

    let turn =
        moment.correct().map(|it| (states.state(it).height(), states.state(it).round)).max()?;
    let proposer = states.protocol().proposer(turn.0, turn.1);
    let name = |block: Option<BlockId>| moment.names.of(vote_item(height, block));
    let locked = |state: &State| Some(moment.names.of(state.promise.locked.as_ref()?.1.item()));
    let blocks = moment.all().map(|node| states.state(node)).flat_map(|state| {
        let votes = round_at(state, height).into_iter().flat_map(|(_, votes)| votes);
        votes.filter_map(|vote| vote.value().block).chain(state.locked().map(|(_, block)| block))
    });
    let cells = |node: u16| {
        let state = states.state(node);
        let Some((round, votes)) = round_at(state, height) else {
            return vec![Cell::none(), Cell::of(Tone::Bad, format!("height {}", state.height()))];
        };
        let lock = match locked(state) {
            _ if state.height() > height => Cell::of(Tone::Good, "done"),
            Some(block) => Cell::plain(block),
            None => Cell::none(),
        };
        let [prevotes, precommits] =
            [VoteKind::Prevote, VoteKind::Precommit].map(|kind| tally(&votes, kind, needed, &name));
        vec![Cell::plain(round), prevotes, precommits, lock]
    };
    let facts = |node: u16| {
        let state = states.state(node);
        let decided = state.chain.last().map(|it| moment.names.of(it.commit.block.item()));

        vec![
            Fact::or_none("decided", decided),
            Fact::or_none("lock", locked(state)),
            moment.stored(state.store.read(CARD_KEY)),
        ]
    };
    let columns = vec![
        Column::new("round", 1),
        Column::new("prevotes", 9).showing(&["#", "height #"]),
        Column::new("precommits", 9),
        Column::new("lock", 5)
            .showing(&["b#", "b#.#", "@", "done"])
            .formerly_lettered("", blocks.map(|it| name(Some(it)))),
    ];
    Some(Diagram {
        frontier: moment.frontier(Some(proposer), "block", |node| {
            match states.state(node).height() {
                own if own < height => turn.0.saturating_sub(own),
                _ => 0,
            }
        }),
        topic: Some(Topic::Instance("height", height)),
        title: format!("Votes and locks at height {height}"),
        body: moment.table(columns, cells),
        caption: caption(moment, height)?,
        cards: moment.cards(facts),
        rule: format!(
            "{needed} prevotes lock a validator on a block. {needed} precommits decide it. A nil \
             vote is for no block."
        ),
    })
}

/// Adds each validator's own latest vote to those that it has received.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, mut diagram) = (moment.states::<Tendermint>()?, diagram(moment)?);
    let Body::Table(table) = &mut diagram.body else { return None };
    let height = shown_height(moment)?;
    table.columns.insert(1, Column::new("voted", 4));
    for (node, cells) in &mut table.rows {
        let (node, state) = (node.node()?, states.state(node.node()?));
        let vote = if state.height() == height {
            let promise = Some(&state.promise).filter(|it| it.round == state.round);
            promise.and_then(|it| it.precommit.or(it.prevote)).map(|(block, _)| block)
        } else {
            let votes = round_at(state, height).into_iter().flat_map(|(_, votes)| votes);
            let own = votes.filter(|it| it.signer().node() == Some(node)).map(Signed::value);
            own.max_by_key(|it| it.kind == VoteKind::Precommit).map(|it| it.block)
        };
        let name = vote.map(|block| moment.names.of(vote_item(height, block)));

        cells.insert(1, name.map_or_else(Cell::none, Cell::plain));
    }
    diagram
        .caption
        .push_str(" Squares count the votes that a validator has for the leading value.");
    Some(diagram)
}
