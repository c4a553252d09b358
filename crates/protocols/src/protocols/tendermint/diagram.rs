//! Draws the prevotes, precommits and lock of each validator at one height.
//!
//! The diagram shows the height whose messages are on the screen (the *followed* height), or else
//! the newest one. A row gives a validator's round, the block with the most prevotes and the one
//! with the most precommits, each with its count, and the block that the validator is locked on. A
//! *nil* vote is for no block.
//!
//! The caption describes only the correct validators: those that are neither crashed nor Byzantine.

use std::collections::BTreeSet;

use faultlab_sim::Signed;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::kernel::node_states::NodeStates;

use super::Tendermint;
use super::facts::vote_item;
use super::message::{Vote, VoteKind};
use super::state::{Phase, State};
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, quorum};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Diagram, Fact, Tone, names, nodes_that,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    Cluster::new(moment)?.diagram()
}

/// Draws the diagram for manual mode, in which the user chooses each next event. It adds a column
/// with each validator's own latest vote.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let cluster = Cluster::new(moment)?;
    let mut diagram = cluster.diagram()?;
    let Body::Table(table) = &mut diagram.body else { return None };

    table.columns.insert(1, Column::new("voted", 4));
    for (address, cells) in &mut table.rows {
        let vote = cluster.latest_vote_name(address.node()?);
        cells.insert(1, vote.map_or_else(Cell::none, Cell::plain));
    }
    diagram
        .caption
        .push_str(" Squares count the votes that a validator has for the leading value.");
    Some(diagram)
}

/// The validators at one moment of a run.
struct Cluster<'a> {
    moment: Moment<'a>,
    states: NodeStates<'a, Tendermint>,
    quorum: u16,
    /// The height that is shown.
    height: u64,
}

/// The last round that a validator reached at some height, and the votes that it received in it.
struct LastRound<'a> {
    round: u64,
    votes: Vec<&'a Signed<Vote>>,
}

impl<'a> Cluster<'a> {
    /// Returns `None` if no validator is correct.
    fn new(moment: &Moment<'a>) -> Option<Cluster<'a>> {
        let states = moment.states::<Tendermint>()?;
        let newest =
            moment.correct_nodes().map(|node| last_started_height(states.state(node))).max()?;
        let followed = moment.instance().filter(|height| (1..=newest + 1).contains(height));
        let quorum = quorum(states.protocol().nodes);
        Some(Cluster { moment: *moment, states, quorum, height: followed.unwrap_or(newest) })
    }

    fn diagram(&self) -> Option<Diagram> {
        let Cluster { height, quorum, .. } = *self;
        let correct_states = self.moment.correct_nodes().map(|node| self.states.state(node));
        let furthest = correct_states.max_by_key(|state| (state.height(), state.round))?;
        let proposer = self.states.protocol().proposer(furthest.height(), furthest.round);
        Some(Diagram {
            frontier: self
                .moment
                .frontier(Some(proposer), "block", |node| self.lag(node, furthest)),
            topic: Some(Topic::Instance("height", height)),
            title: format!("Votes and locks at height {height}"),
            body: self.moment.table(self.columns(), |node| self.row(node)),
            caption: self.caption(),
            cards: self.moment.cards(|node| self.card(node)),
            rule: format!(
                "{quorum} prevotes lock a validator on a block. {quorum} precommits decide it. A \
                 nil vote is for no block."
            ),
        })
    }

    /// Returns how many blocks a validator is behind the `furthest` one, or 0 if it has reached the
    /// shown height.
    fn lag(&self, node: u16, furthest: &State) -> u64 {
        let height = self.states.state(node).height();
        if height < self.height { furthest.height().saturating_sub(height) } else { 0 }
    }

    /// Returns the table's columns, each with its usual width.
    ///
    /// `showing` lists the texts that a column can contain, with `#` for a number and `@` for a
    /// letter.
    /// `formerly_lettered` keeps lesson files for releases up to 0.4.0 valid, which call the
    /// blocks A, B and so on.
    fn columns(&self) -> Vec<Column> {
        let blocks = self.moment.node_numbers().flat_map(|node| self.voted_and_locked_blocks(node));
        let block_names = blocks.map(|block| self.vote_name(Some(block)));
        vec![
            Column::new("round", 1),
            Column::new("prevotes", 9).showing(&["#", "height #"]),
            Column::new("precommits", 9),
            Column::new("lock", 5)
                .showing(&["b#", "b#.#", "@", "done"])
                .formerly_lettered("", block_names),
        ]
    }

    /// Lists the block of each vote in a validator's last round, and then its locked block.
    fn voted_and_locked_blocks(&self, node: u16) -> impl Iterator<Item = BlockId> {
        let state = self.states.state(node);
        let votes = last_round(state, self.height).map_or_default(|round| round.votes);
        let locked_block = state.locked().map(|(_, block)| block);
        votes.into_iter().filter_map(|vote| vote.value().block).chain(locked_block)
    }

    fn row(&self, node: u16) -> Vec<Cell> {
        let state = self.states.state(node);
        // A validator that has not reached the shown height shows its own height instead.
        let Some(LastRound { round, votes }) = last_round(state, self.height) else {
            return vec![Cell::none(), Cell::of(Tone::Bad, format!("height {}", state.height()))];
        };
        let lock = if state.height() > self.height {
            Cell::of(Tone::Good, "done")
        } else {
            self.lock_name(state).map_or_else(Cell::none, Cell::plain)
        };
        vec![
            Cell::plain(round),
            self.votes_cell(&votes, VoteKind::Prevote),
            self.votes_cell(&votes, VoteKind::Precommit),
            lock,
        ]
    }

    /// Shows the block, or nil, that has the most votes of one kind.
    fn votes_cell(&self, votes: &[&Signed<Vote>], kind: VoteKind) -> Cell {
        let mut signers_by_block: SmallMap<Option<BlockId>, BTreeSet<_>> = SmallMap::new();
        for vote in votes.iter().filter(|vote| vote.value().kind == kind) {
            signers_by_block.entry(vote.value().block).or_default().insert(vote.signer());
        }
        let leading = signers_by_block.into_iter().max_by_key(|(_, signers)| signers.len());
        let Some((block, signers)) = leading else { return Cell::none() };
        Cell::Votes {
            have: signers.len(),
            needed: self.quorum.into(),
            label: self.vote_name(block),
        }
    }

    fn caption(&self) -> String {
        let decision = self.describe_decision();
        let is_decided = decision.is_some();
        let progress = decision.unwrap_or_else(|| self.describe_round());

        let accusations =
            self.moment.correct_nodes().flat_map(|node| &self.states.state(node).accused);
        let accused: BTreeSet<u16> = accusations.copied().collect();
        if !accused.is_empty() {
            let culprits = names(&Vec::from_iter(accused));
            format!("{progress} There is signed evidence against {culprits}.")
        } else if is_decided && self.moment.is_following() {
            format!("{progress} The turn to propose passes on.")
        } else {
            progress
        }
    }

    /// Says which validators have decided a block at the shown height, if any have. After a fork,
    /// it also names the first validator that decided another block.
    fn describe_decision(&self) -> Option<String> {
        let decisions = self.moment.correct_nodes().filter_map(|node| {
            let decided = self.states.state(node).decided(self.height)?;
            Some((node, &decided.commit.block))
        });
        let (_, first_block) = decisions.clone().next()?;

        let agrees = |block: &Block| block.id() == first_block.id();
        let agreeing: Vec<u16> =
            decisions.clone().filter(|(_, block)| agrees(block)).map(|(node, _)| node).collect();
        let dissent = match decisions.clone().find(|(_, block)| !agrees(block)) {
            Some((node, block)) => format!(", but n{node} {}", self.block_name(block)),
            None => String::new(),
        };
        let nodes_have = nodes_that(&agreeing, ["has", "have"]);
        Some(format!("{nodes_have} decided block {}{dissent}.", self.block_name(first_block)))
    }

    /// Says what the validators in the highest round of the shown height are waiting for.
    fn describe_round(&self) -> String {
        let Some(round) = self.nodes_at_height().map(|node| self.states.state(node).round).max()
        else {
            return "No correct validator has reached this height.".to_owned();
        };

        // Outside lessons, name the validators that are waiting for votes, the later step first.
        if !self.moment.is_in_lesson {
            for (phase, votes) in [(Phase::Precommit, "precommits"), (Phase::Prevote, "prevotes")] {
                let waiting = self.nodes_in_phase(round, phase);
                if !waiting.is_empty() {
                    let nodes_wait = nodes_that(&waiting, ["waits", "wait"]);
                    return format!("{nodes_wait} for {} {votes} for a block.", self.quorum);
                }
            }
        }
        let proposer = self.states.protocol().proposer(self.height, round);
        format!("In round {round}, it is the turn of n{proposer} to propose.")
    }

    /// Lists the correct validators that are at the shown height.
    fn nodes_at_height(&self) -> impl Iterator<Item = u16> {
        self.moment.correct_nodes().filter(|node| self.states.state(*node).height() == self.height)
    }

    fn nodes_in_phase(&self, round: u64, phase: Phase) -> Vec<u16> {
        let in_phase = self.nodes_at_height().filter(|node| {
            let state = self.states.state(*node);
            state.round == round && state.phase == phase
        });
        in_phase.collect()
    }

    /// Lists the facts in a validator's box on the screen.
    fn card(&self, node: u16) -> Vec<Fact> {
        let state = self.states.state(node);
        let last_decided = state.chain.last().map(|decided| self.block_name(&decided.commit.block));
        vec![
            Fact::or_none("decided", last_decided),
            Fact::or_none("lock", self.lock_name(state)),
            self.moment.stored(state.store.read(CARD_KEY)),
        ]
    }

    /// Names what a validator precommitted in its last round at the shown height, or else what it
    /// prevoted.
    fn latest_vote_name(&self, node: u16) -> Option<String> {
        let state = self.states.state(node);
        // At an undecided height, the validator's votes are in the state that it keeps on disk.
        if state.height() == self.height {
            let voting_state = &state.voting_state;
            if voting_state.round != state.round {
                return None;
            }
            let (block, _) = voting_state.precommit.or(voting_state.prevote)?;
            return Some(self.vote_name(block));
        }

        let votes = last_round(state, self.height)?.votes;
        let signed_by_node = votes.into_iter().filter(|vote| vote.signer().node() == Some(node));
        // A precommit sorts after a prevote.
        let latest = signed_by_node.max_by_key(|vote| vote.value().kind)?;
        Some(self.vote_name(latest.value().block))
    }

    /// Names the block of a vote at the shown height, or nil for `None`.
    fn vote_name(&self, block: Option<BlockId>) -> String {
        self.moment.names.name_of(vote_item(self.height, block))
    }

    fn lock_name(&self, state: &State) -> Option<String> {
        let (_, block) = state.voting_state.locked.as_ref()?;
        Some(self.block_name(block))
    }

    fn block_name(&self, block: &Block) -> String {
        self.moment.names.name_of(block.item())
    }
}

/// Returns a validator's current height or, until that starts, the one that it decided last.
fn last_started_height(state: &State) -> u64 {
    if state.has_round_started { state.height() } else { (state.height() - 1).max(1) }
}

/// Returns the round that decided `height` or, if it is undecided, the validator's current round.
/// Returns `None` if the validator has not reached `height`.
fn last_round(state: &State, height: u64) -> Option<LastRound<'_>> {
    if let Some(decided) = state.decided(height) {
        let round = decided.commit.round;
        let all_votes = decided.votes.iter().chain(&*decided.commit.votes);
        let votes = all_votes.filter(|vote| vote.value().round == round).collect();
        return Some(LastRound { round, votes });
    }
    if state.height() != height {
        return None;
    }
    let votes = match state.rounds.get(state.round) {
        Some(received) => received.votes().collect(),
        None => Vec::new(),
    };
    Some(LastRound { round: state.round, votes })
}
