//! The votes that the leader collects in each phase, and each replica's lock.

use std::collections::BTreeMap;

use super::HotStuff;
use super::message::{Certificate, Phase};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::quorum;
use crate::protocols::common::diagram::{
    Body, Cell, Column, Diagram, Fact, Moment, Tone, nodes_that,
};
use crate::protocols::common::topic::Topic;

const PHASES: [Phase; 3] = [Phase::Prepare, Phase::PreCommit, Phase::Commit];
/// The most blocks of a chain that are shown.
const BLOCKS: usize = 3;
/// The most views that the followed one can lie in the past.
const VIEWS: usize = 4;

/// Returns the certificate with which a recent view decided its block.
fn certificate(state: &State, view: u64) -> Option<&Certificate> {
    let mut proofs = state.chain.iter().rev().take(VIEWS + 1).filter_map(|it| it.proof.as_deref());
    proofs.find(|it| it.view == view)
}

fn caption(moment: &Moment<'_>, view: u64) -> Option<String> {
    let states = moment.states::<HotStuff>()?;
    let (leader, needed) = (states.protocol().leader(view), quorum(states.protocol().nodes));
    if let Some(proof) = moment.correct().find_map(|it| certificate(states.state(it), view)) {
        let block = moment.names.of(proof.block.item());
        return Some(format!(
            "Three certificates have decided block {block}. The next view begins."
        ));
    }
    if moment.correct().any(|node| states.state(node).view > view) {
        let next = states.protocol().leader(view + 1);
        return Some(format!("The replicas leave view {view}. n{next} leads the next one."));
    }
    let members = moment.correct().filter(|node| states.state(*node).view == view);
    let impatient: Vec<u16> = members.clone().filter(|node| states.state(*node).wished).collect();
    if !impatient.is_empty() {
        let nodes = nodes_that(&impatient, ["has", "have"]);
        return Some(format!("{nodes} timed out in n{leader}'s view. {needed} timeouts end it."));
    }
    let state = states.state(leader);
    let block = state.proposal.as_ref().filter(|_| members.clone().any(|node| node == leader));
    let Some(block) = block else {
        let has_work = members.clone().any(|node| states.state(node).has_work());
        let awaited = if has_work { format!("n{leader}") } else { "a request".to_owned() };
        return Some(format!("The replicas are waiting for {awaited}."));
    };
    let count = |phase: &Phase| state.votes.get(phase).map_or(0, BTreeMap::len);
    let phase = PHASES.into_iter().find(|it| count(it) < needed.into()).unwrap_or(Phase::Commit);
    let (have, phase) = (count(&phase).min(needed.into()), phase.word());
    let block = moment.names.of(block.item());
    Some(format!("n{leader} has {have} of {needed} {phase} votes for block {block}."))
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<HotStuff>()?;
    let newest = moment.correct().map(|node| states.state(node).view).max()?;
    let view = moment
        .instance()
        .filter(|it| (newest.saturating_sub(VIEWS as u64)..=newest + 1).contains(it))
        .unwrap_or(newest);
    let height = moment.correct().map(|node| states.state(node).height()).max()?;
    let (leader, needed) = (states.protocol().leader(view), quorum(states.protocol().nodes));
    let locked =
        |node: u16| Some(moment.names.of(states.state(node).promise.locked.as_ref()?.block.item()));
    let cells = |node: u16| {
        let state = states.state(node);
        let voted = state.promise.voted.filter(|_| state.promise.view == view);
        let is_decided = state.view > view && certificate(state, view).is_some();
        let phase = |phase: Phase| match voted {
            _ if is_decided && node == leader => Cell::votes(needed, needed),
            _ if is_decided => Cell::of(Tone::Muted, "done"),
            _ if state.view != view && phase == Phase::Prepare => {
                Cell::of(Tone::Muted, format!("view {}", state.view))
            }
            _ if state.view != view => Cell::BLANK,
            _ if node == leader => {
                Cell::votes(state.votes.get(&phase).map_or(0, BTreeMap::len), needed)
            }
            // A replica remembers only its last vote, and may have missed an earlier phase.
            Some(last) if last == phase => Cell::of(Tone::Good, "voted"),
            Some(last) if last > phase => Cell::of(Tone::Muted, "done"),
            _ => Cell::none(),
        };
        let lock = locked(node).map(Cell::plain);
        PHASES.map(phase).into_iter().chain([lock.unwrap_or_else(Cell::none)]).collect()
    };
    let facts = |node: u16| {
        let state = states.state(node);
        let decided = state.chain.last().map(|it| &it.block);
        let newest = state.tree.values().max_by_key(|it| it.height()).or(decided);
        let [decided, newest] = [decided, newest].map(|it| Some(moment.names.of(it?.item())));

        vec![
            Fact::or_none("decided", decided),
            Fact::or_none("locked", locked(node)),
            Fact::or_none("newest", newest),
        ]
    };
    let lock = Column::new("lock", 5)
        .showing(&["b#", "b#.#", "@"])
        .formerly_lettered("", moment.all().filter_map(locked));
    let columns = PHASES
        .map(|phase| Column::new(phase.word(), 5).showing(&["#", "voted", "done", "view #"]))
        .into_iter();
    Some(Diagram {
        frontier: moment.frontier(Some(states.protocol().leader(newest)), "block", |node| {
            let state = states.state(node);
            if state.view < view { height.saturating_sub(state.height()) } else { 0 }
        }),
        topic: Some(Topic::Instance("view", view)),
        title: format!("View {view}, led by n{leader}"),
        body: moment.table(columns.chain([lock]).collect(), cells),
        caption: caption(moment, view)?,
        cards: moment.cards(facts),
        rule: format!(
            "{needed} votes form a certificate. Two certificates lock a block, and three decide it."
        ),
    })
}

/// Adds the end of each replica's chain, up to its newest block.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, mut diagram) = (moment.states::<HotStuff>()?, diagram(moment)?);
    let chain = |node: u16| {
        let state = states.state(node);
        let newest = state.tree.values().max_by_key(|it| it.height());
        let open = newest.and_then(|block| state.path(block)).unwrap_or_default();
        let decided = state.chain.iter().rev().take(BLOCKS).rev().map(|it| (&it.block, true));
        let all = decided.chain(open.iter().map(|block| (block, false)));
        let all: Vec<_> = all
            .map(|(block, is_decided)| Some((moment.names.of(block.item()), is_decided)))
            .collect();
        all[all.len().saturating_sub(BLOCKS)..].to_vec()
    };
    let chains = Cell::logs(&moment.all().map(chain).collect::<Vec<_>>());
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns.push(Column::new("chain", 8));
    for (node, cells) in &mut table.rows {
        cells.push(chains[node.index()].clone());
    }
    diagram.caption.push_str(" In a chain, ■ is decided.");
    Some(diagram)
}
