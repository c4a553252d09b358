//! Draws the votes that the leader collects in each phase of one view, and each replica's lock.
//!
//! The diagram shows the view whose messages are on the screen (the *followed* view), or else the
//! newest one. Its table has a row for each replica, a column for each of the three phases, and one
//! for the locked block. The leader's row counts the votes that it has collected. Another replica's
//! row says `voted` for its latest vote, and `done` for a phase that is over.
//!
//! The caption describes only the correct replicas: those that are neither crashed nor Byzantine.

use std::sync::Arc;

use faultlab_sim::kernel::node_states::NodeStates;

use super::HotStuff;
use super::message::{Certificate, Phase};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::{Block, quorum};
use crate::protocols::common::diagram::{
    Body, Cell, Column, Diagram, Fact, LogEntry, Tone, nodes_that,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

const PHASES: [Phase; 3] = [Phase::Prepare, Phase::PreCommit, Phase::Commit];
/// Maximum number of blocks that are shown of a chain.
const BLOCKS_MAX: usize = 3;
/// Maximum number of views by which the shown view may precede the newest one.
const PAST_VIEWS_MAX: usize = 4;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    Cluster::new(moment)?.diagram()
}

/// Draws the diagram for manual mode, in which the user chooses each next event. It adds a column
/// with the end of each replica's chain.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let cluster = Cluster::new(moment)?;
    let mut diagram = cluster.diagram()?;
    let Body::Table(table) = &mut diagram.body else { return None };

    let chains: Vec<_> = moment.node_numbers().map(|node| cluster.chain_labels(node)).collect();
    let chain_cells = Cell::logs(&chains);
    table.columns.push(Column::new("chain", 8));
    for (node, cells) in &mut table.rows {
        cells.push(chain_cells[node.index()].clone());
    }
    diagram.caption.push_str(" In a chain, ■ is decided.");
    Some(diagram)
}

/// The replicas at one moment of a run.
struct Cluster<'a> {
    moment: Moment<'a>,
    states: NodeStates<'a, HotStuff>,
    quorum: u16,
    /// The highest view of any correct replica.
    newest_view: u64,
    /// The view that is shown.
    view: u64,
    /// The leader of the view that is shown.
    leader: u16,
}

impl<'a> Cluster<'a> {
    /// Returns `None` if no replica is correct.
    fn new(moment: &Moment<'a>) -> Option<Cluster<'a>> {
        let states = moment.states::<HotStuff>()?;
        let hotstuff = states.protocol();
        let newest_view = moment.correct_nodes().map(|node| states.state(node).view).max()?;
        // Show the followed view only if it is recent or about to begin.
        let recent_views = newest_view.saturating_sub(PAST_VIEWS_MAX as u64)..=newest_view + 1;
        let view = moment
            .instance()
            .filter(|followed| recent_views.contains(followed))
            .unwrap_or(newest_view);
        Some(Cluster {
            moment: *moment,
            states,
            quorum: quorum(hotstuff.nodes),
            newest_view,
            view,
            leader: hotstuff.leader(view),
        })
    }

    fn diagram(&self) -> Option<Diagram> {
        let Cluster { view, leader, quorum, .. } = *self;
        let height =
            self.moment.correct_nodes().map(|node| self.states.state(node).height()).max()?;
        let newest_leader = self.states.protocol().leader(self.newest_view);
        Some(Diagram {
            frontier: self
                .moment
                .frontier(Some(newest_leader), "block", |node| self.lag(node, height)),
            topic: Some(Topic::Instance("view", view)),
            title: format!("View {view}, led by n{leader}"),
            body: self.moment.table(self.columns(), |node| self.row(node)),
            caption: self.caption(),
            cards: self.moment.cards(|node| self.card(node)),
            rule: format!(
                "{quorum} votes form a certificate. Two certificates lock a block, and three \
                 decide it."
            ),
        })
    }

    /// Returns how many blocks a replica is behind `height`, or 0 if it has reached the shown view.
    fn lag(&self, node: u16, height: u64) -> u64 {
        let state = self.states.state(node);
        if state.view < self.view { height.saturating_sub(state.height()) } else { 0 }
    }

    /// Returns the table's columns, each with its usual width.
    ///
    /// `showing` lists the texts that a column can contain, with `#` for a number and `@` for a
    /// letter.
    /// `formerly_lettered` keeps lesson files for releases up to 0.4.0 valid, which call the
    /// blocks A, B and so on.
    fn columns(&self) -> Vec<Column> {
        let mut columns = Vec::new();
        for phase in PHASES {
            columns.push(Column::new(phase.name(), 5).showing(&["#", "voted", "done", "view #"]));
        }
        let locks = self.moment.node_numbers().filter_map(|node| self.lock_name(node));
        columns.push(
            Column::new("lock", 5).showing(&["b#", "b#.#", "@"]).formerly_lettered("", locks),
        );
        columns
    }

    fn row(&self, node: u16) -> Vec<Cell> {
        let mut cells = Vec::from(PHASES.map(|phase| self.phase_cell(node, phase)));
        cells.push(self.lock_name(node).map_or_else(Cell::none, Cell::plain));
        cells
    }

    /// Shows how many votes of a phase the leader has, or whether another replica has voted in it.
    fn phase_cell(&self, node: u16, phase: Phase) -> Cell {
        let state = self.states.state(node);
        let is_leader = node == self.leader;
        let has_decided = state.view > self.view && commit_certificate(state, self.view).is_some();
        // The replica has left the view and cleared its votes, but the decision shows that every
        // phase had a quorum.
        if has_decided {
            return if is_leader {
                Cell::votes(self.quorum, self.quorum)
            } else {
                Cell::of(Tone::Muted, "done")
            };
        }
        if state.view != self.view {
            // The first column says which view the replica is in instead.
            return match phase {
                Phase::Prepare => Cell::of(Tone::Muted, format!("view {}", state.view)),
                Phase::PreCommit | Phase::Commit => Cell::BLANK,
            };
        }
        if is_leader {
            return Cell::votes(state.vote_count(phase), self.quorum);
        }
        // A replica remembers only its last vote, and may have missed an earlier phase.
        let voting_state = &state.voting_state;
        match voting_state.last_vote_in(self.view) {
            Some(last) if last == phase => Cell::of(Tone::Good, "voted"),
            // Phases compare in the order in which they happen.
            Some(last) if last > phase => Cell::of(Tone::Muted, "done"),
            _ => Cell::none(),
        }
    }

    /// Describes the shown view by the first case that applies: it has decided a block, it has
    /// ended, replicas have timed out, the leader is collecting votes, or nothing has been
    /// proposed.
    fn caption(&self) -> String {
        let Cluster { view, leader, quorum, .. } = *self;
        let decision = self
            .moment
            .correct_nodes()
            .find_map(|node| commit_certificate(self.states.state(node), view));
        if let Some(certificate) = decision {
            let block = self.block_name(&certificate.block);
            return format!("Three certificates have decided block {block}. The next view begins.");
        }
        if self.newest_view > view {
            let next_leader = self.states.protocol().leader(view + 1);
            return format!("The replicas leave view {view}. n{next_leader} leads the next one.");
        }

        let has_timed_out = |node: &u16| self.states.state(*node).has_sent_timeout;
        let timed_out: Vec<u16> = self.nodes_in_view().filter(has_timed_out).collect();
        if !timed_out.is_empty() {
            let nodes_have = nodes_that(&timed_out, ["has", "have"]);
            return format!(
                "{nodes_have} timed out in n{leader}'s view. {quorum} timeouts end it."
            );
        }

        let is_leader_in_view = self.nodes_in_view().any(|node| node == leader);
        if is_leader_in_view && let Some(block) = &self.states.state(leader).proposal {
            return self.describe_votes(block);
        }
        let has_work = self.nodes_in_view().any(|node| self.states.state(node).has_work());
        let awaited = if has_work { format!("n{leader}") } else { "a request".to_owned() };
        format!("The replicas are waiting for {awaited}.")
    }

    /// Says how many votes the leader has in the first phase that lacks a quorum.
    fn describe_votes(&self, proposal: &Block) -> String {
        let leader = self.leader;
        let state = self.states.state(leader);
        let needed = usize::from(self.quorum);
        let phase = PHASES
            .into_iter()
            .find(|phase| state.vote_count(*phase) < needed)
            .unwrap_or(Phase::Commit);
        let count = state.vote_count(phase).min(needed);
        let block = self.block_name(proposal);
        format!("n{leader} has {count} of {needed} {} votes for block {block}.", phase.name())
    }

    /// Lists the correct replicas that are in the shown view.
    fn nodes_in_view(&self) -> impl Iterator<Item = u16> {
        self.moment.correct_nodes().filter(|node| self.states.state(*node).view == self.view)
    }

    /// Lists the facts in a replica's box on the screen.
    fn card(&self, node: u16) -> Vec<Fact> {
        let state = self.states.state(node);
        let last_decided = state.chain.last().map(|decided| &decided.block);
        let newest = highest_undecided_block(state).or(last_decided);
        vec![
            Fact::or_none("decided", last_decided.map(|block| self.block_name(block))),
            Fact::or_none("locked", self.lock_name(node)),
            Fact::or_none("newest", newest.map(|block| self.block_name(block))),
        ]
    }

    /// Returns the name of each of a replica's last blocks and whether it is decided, in the form
    /// that `Cell::logs` takes.
    fn chain_labels(&self, node: u16) -> Vec<Option<LogEntry>> {
        let state = self.states.state(node);
        let label = |block: &Block, is_decided| {
            Some(LogEntry { text: self.block_name(block), is_committed: is_decided })
        };
        let last_decided = state.chain.iter().rev().take(BLOCKS_MAX).rev();
        let undecided =
            highest_undecided_block(state).and_then(|block| state.path(block)).unwrap_or_default();

        let mut labels: Vec<_> = last_decided.map(|decided| label(&decided.block, true)).collect();
        labels.extend(undecided.iter().map(|block| label(block, false)));
        labels.split_off(labels.len().saturating_sub(BLOCKS_MAX))
    }

    fn lock_name(&self, node: u16) -> Option<String> {
        let lock = self.states.state(node).voting_state.locked.as_ref()?;
        Some(self.block_name(&lock.block))
    }

    fn block_name(&self, block: &Block) -> String {
        self.moment.names.name_of(block.item())
    }
}

/// Returns the certificate with which a recent view decided its block.
fn commit_certificate(state: &State, view: u64) -> Option<&Certificate> {
    let recent = state.chain.iter().rev().take(PAST_VIEWS_MAX + 1);
    recent.filter_map(|decided| decided.proof.as_deref()).find(|proof| proof.view == view)
}

fn highest_undecided_block(state: &State) -> Option<&Arc<Block>> {
    state.tree.values().max_by_key(|block| block.height())
}
