//! Draws the three phases of one request, or a view change, as each replica sees them.
//!
//! If the screen *follows* a request or a view change, by showing only its messages, the diagram is
//! about the same one. Captions describe only the correct replicas: those that are neither crashed
//! nor Byzantine.
//!
//! The table of a request has a row for each replica, and these columns:
//!
//! - view: the replica's view, or `wants 2` while it waits for view 2 to start.
//! - pre-prepare: the request that the replica accepted for this sequence number.
//! - prepare, commit: how many matching votes it holds, out of a quorum.
//! - executed: the highest sequence number that it has executed.

use std::collections::BTreeSet;

use faultlab_sim::ProcessState;
use faultlab_sim::kernel::node_states::NodeStates;

use super::Pbft;
use super::facts::digest_item;
use super::message::{Digest, Phase};
use super::state::State;
use crate::protocols::common::diagram::{
    CARD_KEY, Cell, Column, Diagram, Fact, Tone, differ, nodes_that,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// The smallest lag that is shown. A replica that lacks fewer requests may only be waiting for
/// messages in flight.
const LAG_MIN: u64 = 3;

/// Draws the view change or a request. Returns `None` if no replica is correct.
pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Pbft>()?;
    let view = moment.correct_nodes().map(|node| states.state(node).view).max()?;
    let cluster = Cluster { moment: *moment, pbft: states.protocol(), states, view };
    if cluster.should_show_view_change() {
        Some(cluster.view_change_diagram())
    } else {
        cluster.request_diagram()
    }
}

/// The replicas at one moment of a run.
struct Cluster<'a> {
    moment: Moment<'a>,
    pbft: &'a Pbft,
    states: NodeStates<'a, Pbft>,
    /// The highest view that a correct replica has entered or requested.
    view: u64,
}

/// The request that a replica has accepted for a sequence number, and the view it was accepted in.
#[derive(Clone, Copy, PartialEq)]
struct Accepted {
    view: u64,
    digest: Digest,
}

// The diagram of a request.
impl Cluster<'_> {
    /// Draws the followed request, or else one on which the replicas disagree, or else the newest.
    fn request_diagram(&self) -> Option<Diagram> {
        let executed = self.correct_states().map(|state| state.executed).max()?;
        let followed = self.followed_seq();
        let seq =
            followed.or_else(|| self.disputed_seq()).unwrap_or_else(|| self.newest_seq(executed));

        let quorum = self.pbft.quorum();
        Some(Diagram {
            frontier: self.moment.frontier(None, "request", |node| self.lag(node, executed)),
            topic: Some(Topic::Instance("request", seq)),
            title: format!("The three phases of request {seq}"),
            body: self.moment.table(self.request_columns(seq), |node| self.request_row(node, seq)),
            caption: self.request_caption(seq),
            cards: self.moment.cards(|node| self.card(node, followed)),
            rule: format!(
                "The primary proposes a request. A replica executes after {quorum} matching \
                 prepares and {quorum} commits."
            ),
        })
    }

    /// Returns the sequence number of the followed request, unless a checkpoint has discarded its
    /// votes.
    fn followed_seq(&self) -> Option<u64> {
        let seq = self.moment.instance()?;
        let is_discarded = self.correct_states().any(|state| seq <= state.low_watermark());
        if is_discarded { None } else { Some(seq) }
    }

    /// Returns the lowest sequence number at which a replica is stuck, because it was sent another
    /// request than the others.
    fn disputed_seq(&self) -> Option<u64> {
        let next_to_execute: BTreeSet<u64> =
            self.correct_states().map(|state| state.executed + 1).collect();
        next_to_execute.into_iter().find(|seq| {
            let requests = self.correct_states().filter_map(|state| accepted(state, *seq));
            differ(requests.map(|request| request.digest))
        })
    }

    /// Returns the sequence number after `executed` if a replica has accepted a request for it, and
    /// otherwise the last executed one.
    fn newest_seq(&self, executed: u64) -> u64 {
        let next = executed + 1;
        let has_next = self.correct_states().any(|state| accepted(state, next).is_some());
        if has_next { next } else { executed.max(1) }
    }

    /// Returns how many requests a replica is behind `executed`, or 0 if they are too few to show.
    fn lag(&self, node: u16, executed: u64) -> u64 {
        let lag = executed.saturating_sub(self.states.state(node).executed);
        if lag >= LAG_MIN { lag } else { 0 }
    }

    /// Returns the table's columns, each with its usual width.
    ///
    /// `showing` lists the texts that a column can contain, with `#` for a number and `$` for a
    /// value's name.
    /// `formerly_lettered` keeps lesson files for releases up to 0.4.0 valid, which call the
    /// requests A, B and so on.
    fn request_columns(&self, seq: u64) -> Vec<Column> {
        let names = self.accepted_requests(seq).map(|request| self.request_name(request));
        vec![
            Column::optional("view", 2).showing(&["#", "wants #"]),
            Column::new("pre-prepare", 1)
                .showing(&["$", "read-#", "null"])
                .formerly_lettered("", names),
            Column::new("prepare", 3),
            Column::new("commit", 3),
            Column { is_on_card: true, ..Column::optional("executed", 4) },
        ]
    }

    fn request_row(&self, node: u16, seq: u64) -> Vec<Cell> {
        let state = self.states.state(node);
        let view_prefix = if state.active { "" } else { "wants " };
        let executed_tone = if state.executed >= seq { Tone::Good } else { Tone::Plain };
        vec![
            Cell::plain(format!("{view_prefix}{}", state.view)),
            self.pre_prepare_cell(state, seq),
            self.votes_cell(state, seq, Phase::Prepare),
            self.votes_cell(state, seq, Phase::Commit),
            Cell::of(executed_tone, state.executed),
        ]
    }

    /// Names the request that a replica accepted, and highlights it if it differs from the request
    /// of the first replica in the same view, looking at correct replicas first. Requests from
    /// different views do not conflict, because a new view replaces the earlier pre-prepare.
    fn pre_prepare_cell(&self, state: &State, seq: u64) -> Cell {
        let Some(request) = accepted(state, seq) else { return Cell::none() };
        let first_of_view = self.accepted_requests(seq).find(|other| other.view == request.view);
        let tone = if first_of_view == Some(request) { Tone::Plain } else { Tone::Bad };
        Cell::of(tone, self.request_name(request))
    }

    fn votes_cell(&self, state: &State, seq: u64, phase: Phase) -> Cell {
        match self.count_votes(state, seq, phase) {
            Some(count) => Cell::votes(count, self.pbft.quorum()),
            None => Cell::none(),
        }
    }

    fn request_caption(&self, seq: u64) -> String {
        let requests = self.correct_states().filter_map(|state| accepted(state, seq));
        let has_conflict = differ(requests.filter(|request| request.view == self.view));
        if has_conflict {
            let primary = self.pbft.primary(self.view);
            let progress = self.describe_execution(seq);
            format!("The primary n{primary} sent conflicting pre-prepares. {progress}")
        } else if self.has_view_started() {
            self.describe_execution(seq)
        } else {
            self.describe_view_change()
        }
    }

    /// Says which correct replicas have executed the request at `seq`.
    fn describe_execution(&self, seq: u64) -> String {
        let nodes: Vec<u16> = self
            .moment
            .correct_nodes()
            .filter(|node| self.states.state(*node).executed >= seq)
            .collect();
        if nodes.is_empty() {
            return format!("No correct replica has executed request {seq}.");
        }

        let nodes_have = nodes_that(&nodes, ["has", "have"]);
        let requests = nodes.iter().filter_map(|node| accepted(self.states.state(*node), seq));
        if differ(requests.map(|request| request.digest)) {
            format!("{nodes_have} executed different requests.")
        } else {
            format!("{nodes_have} executed request {seq}.")
        }
    }

    /// Lists what the replicas have accepted for `seq`. The correct replicas come first, so that a
    /// search prefers their requests. They are then listed again among all replicas.
    fn accepted_requests(&self, seq: u64) -> impl Iterator<Item = Accepted> {
        let nodes = self.moment.correct_nodes().chain(self.moment.node_numbers());
        nodes.filter_map(move |node| accepted(self.states.state(node), seq))
    }

    fn request_name(&self, request: Accepted) -> String {
        self.moment.names.name_of(digest_item(request.digest))
    }
}

// The diagram of a view change.
impl Cluster<'_> {
    /// Returns whether to draw the view change in place of a request.
    fn should_show_view_change(&self) -> bool {
        match self.moment.topic() {
            Some(Topic::Election) => true,
            // An `Instance` is the request with one sequence number.
            Some(Topic::Instance(..)) | None => false,
            // The UI follows some other activity. Show the view change once f + 1 replicas have
            // left their view, since that many make all others join them.
            Some(_) => {
                let changing_view = self.correct_states().filter(|state| !state.active);
                let f_plus_one = self.pbft.weak();
                changing_view.count() >= f_plus_one
            }
        }
    }

    /// Shows each replica's count of view-change messages. The columns are as wide as those of a
    /// request, so that the cards beside them stay in place.
    fn view_change_diagram(&self) -> Diagram {
        let columns =
            ["view", "ViewChanges", "NewView", "led by"].map(|heading| Column::new(heading, 3));
        let quorum = self.pbft.quorum();
        Diagram {
            frontier: None,
            topic: Some(Topic::Election),
            title: "The view change".to_owned(),
            body: self.moment.table(columns.into(), |node| self.view_change_row(node)),
            caption: self.view_change_caption(),
            cards: self.moment.cards(|node| self.card(node, None)),
            rule: format!(
                "A backup that times out asks for the next view. Its primary starts it once \
                 {quorum} have asked."
            ),
        }
    }

    fn view_change_row(&self, node: u16) -> Vec<Cell> {
        let state = self.states.state(node);
        let new_view =
            state.new_view.as_ref().filter(|new_view| new_view.value().view == self.view);
        // Once the view has started, count the messages that its primary collected.
        let view_changes = match new_view {
            Some(new_view) => new_view.value().changes.len(),
            None => state.view_changes_for(self.view).count(),
        };
        let primary = self.pbft.primary(state.view);
        vec![
            Cell::plain(state.view),
            Cell::votes(view_changes, self.pbft.quorum()),
            if new_view.is_some() { Cell::of(Tone::Good, "yes") } else { Cell::none() },
            if state.active { Cell::plain(format!("n{primary}")) } else { Cell::none() },
        ]
    }

    fn view_change_caption(&self) -> String {
        if !self.has_view_started() {
            return self.describe_view_change();
        }
        let view = self.view;
        let primary = self.pbft.primary(view);
        if self.moment.process_state(primary) == ProcessState::Down {
            format!("The replicas are still in view {view}, whose primary n{primary} has crashed.")
        } else {
            format!("n{primary} is the primary of view {view}.")
        }
    }

    /// Says which correct replicas have requested the highest view.
    fn describe_view_change(&self) -> String {
        let view = self.view;
        let nodes: Vec<u16> = self
            .moment
            .correct_nodes()
            .filter(|node| self.states.state(*node).view == view)
            .collect();
        let nodes_ask = nodes_that(&nodes, ["asks", "ask"]);
        let primary = self.pbft.primary(view);
        let quorum = self.pbft.quorum();
        format!("{nodes_ask} for view {view} under n{primary}. A view change needs {quorum}.")
    }
}

// Parts of both diagrams.
impl Cluster<'_> {
    fn correct_states(&self) -> impl Iterator<Item = &State> {
        self.moment.correct_nodes().map(|node| self.states.state(node))
    }

    fn has_view_started(&self) -> bool {
        self.correct_states().any(|state| state.view == self.view && state.active)
    }

    /// Lists the facts in a replica's box on the screen. They are about the followed request, or
    /// else the next one that the replica must execute.
    fn card(&self, node: u16, followed_seq: Option<u64>) -> Vec<Fact> {
        let state = self.states.state(node);
        let seq = followed_seq.unwrap_or(state.executed + 1);
        vec![
            Fact::new("executed", Cell::plain(state.executed)),
            Fact::new("", Cell::plain(self.activity(state, seq))),
            self.moment.stored(state.store.read(CARD_KEY)),
        ]
    }

    /// Says how far a replica is with a request.
    fn activity(&self, state: &State, seq: u64) -> &'static str {
        if !state.active {
            return "changing view";
        }
        if state.executed >= seq {
            return "done";
        }
        match self.count_votes(state, seq, Phase::Prepare) {
            None => "awaits a request",
            Some(prepares) if prepares < self.pbft.quorum() => "awaits prepares",
            Some(_) => "awaits commits",
        }
    }

    /// Counts the prepares or commits that a replica holds for the request that it has accepted.
    fn count_votes(&self, state: &State, seq: u64, phase: Phase) -> Option<usize> {
        let slot = state.slots.get(&seq)?;
        let Accepted { view, digest } = accepted(state, seq)?;
        let matching = slot
            .phase(phase)
            .filter(|(_, vote)| vote.value().view == view && vote.value().digest == digest);

        if phase == Phase::Prepare {
            // The pre-prepare is the primary's prepare.
            let primary = self.pbft.primary(view);
            return Some(matching.filter(|(signer, _)| *signer != primary).count() + 1);
        }
        // A replica that caught up may have the commits only in a certificate from a peer.
        let in_certificate = slot.decided.as_ref().map_or(0, |decision| decision.commits.len());
        Some(matching.count().max(in_certificate))
    }
}

/// Returns the decided request at `seq`. Until one is decided, returns the newest pre-prepare's.
fn accepted(state: &State, seq: u64) -> Option<Accepted> {
    let slot = state.slots.get(&seq)?;
    if let Some(decision) = &slot.decided {
        return Some(Accepted { view: decision.view, digest: decision.digest() });
    }
    let pre_prepares = slot.phase(Phase::PrePrepare).map(|(_, signed)| signed.value());
    let newest = pre_prepares.max_by_key(|statement| (statement.view, statement.digest))?;
    Some(Accepted { view: newest.view, digest: newest.digest })
}
