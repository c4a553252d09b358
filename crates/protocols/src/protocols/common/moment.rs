//! Read access to a run at one point in time, from which a protocol builds its diagram.
//!
//! [`Moment`] holds the nodes' states, the recent trace, and what the user is looking at. It also
//! builds the tables and cards that most diagrams share.

use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::names::{self, RunNames};
use faultlab_sim::{
    Address, EventId, EventKind, Instant, NodeSnapshot, Op, ProcessState, Protocol, Record, Sim,
};

use super::diagram::{Body, CARD_KEY, Cell, Column, Fact, Frontier, Table, Tone};
use super::topic::{Followed, Topic};

/// Maximum number of nodes that get a row in a table.
const ROWS_MAX: usize = 16;
/// Maximum number of trace records that are searched for one frame.
const RECORDS_MAX: usize = 4_000;

/// A moment of a run, as far as a diagram needs it.
#[derive(Clone, Copy)]
pub struct Moment<'a> {
    /// The simulation, from which `states` reads the nodes' protocol state.
    pub world: &'a dyn Sim,
    pub now: Instant,
    pub nodes: &'a [NodeSnapshot],
    /// Returns whether a node is Byzantine, so that its state proves nothing.
    pub is_byzantine: &'a dyn Fn(Address) -> bool,
    /// Returns whether the fault that made a node Byzantine has been healed.
    pub is_healed: &'a dyn Fn(Address) -> bool,
    /// The node of most interest, such as the one that the latest fault hit.
    pub fault_target: Option<u16>,
    /// The request, election or other activity that the screen *follows*: it shows only the
    /// messages of this topic.
    pub followed: Option<&'a Followed>,
    /// The records that prove that one node committed a transaction and another aborted it. Empty
    /// in a lesson, and in a run without faults.
    pub atomicity_evidence: &'a [EventId],
    /// Looks up a record in the trace.
    pub record: &'a dyn Fn(EventId) -> Option<&'a Record>,
    /// The display names of the run's values.
    pub names: RunNames<'a>,
    /// Whether the run is part of a lesson, a scripted run with explanatory text.
    pub is_in_lesson: bool,
    /// Whether a fault may have flipped a bit, and the diagram is to show that.
    pub shows_corruption: bool,
    /// The first value that was chosen, which the nodes may since have lost.
    pub first_chosen: Option<u64>,
}

impl<'a> Moment<'a> {
    /// Returns every node's state, or `None` if the run is not one of protocol `P`.
    pub(crate) fn states<P: Protocol>(&self) -> Option<NodeStates<'a, P>> {
        NodeStates::of(self.world)
    }

    /// Returns whether the screen follows one topic.
    pub(crate) const fn is_following(&self) -> bool {
        self.followed.is_some()
    }

    /// Returns the followed topic.
    pub(crate) fn topic(&self) -> Option<Topic> {
        self.followed.map(|followed| followed.topic)
    }

    /// Returns the number of the followed instance of agreement, such as a ballot or a height.
    pub(crate) fn instance(&self) -> Option<u64> {
        let Topic::Instance(_, number) = self.topic()? else { return None };
        Some(number)
    }

    /// Returns the node whose liveness is the followed topic, if it is in the cluster.
    pub(crate) fn followed_member(&self) -> Option<u16> {
        let Topic::Member(member) = self.topic()? else { return None };
        self.node_numbers().find(|node| *node == member)
    }

    /// Returns the followed request, with the latest record in which it was sent or arrived.
    pub(crate) fn request(&self) -> Option<(&'a Record, Op)> {
        let Topic::Request(client, serial) = self.topic()? else { return None };
        for record in self.recent_records() {
            let (sender, message) = match &record.what {
                EventKind::Sent { detail, .. } => (record.who, detail),
                EventKind::Delivered { from, detail } => (Some(*from), detail),
                _ => continue,
            };
            if sender == Some(client)
                && message.request_serial() == Some(serial)
                && let Some(op) = message.requested_op()
            {
                return Some((record, op));
            }
        }
        None
    }

    /// Lists the numbers of all nodes.
    pub(crate) fn node_numbers(&self) -> impl Iterator<Item = u16> + Clone + use<> {
        1..=self.nodes.len() as u16
    }

    /// Returns whether a node is up, paused or down.
    pub(crate) fn process_state(&self, node: u16) -> ProcessState {
        self.nodes[usize::from(node - 1)].process_state
    }

    /// Lists the nodes that are neither crashed nor Byzantine.
    pub(crate) fn correct_nodes(&self) -> impl Iterator<Item = u16> + Clone {
        self.node_numbers().filter(|node| {
            self.process_state(*node) != ProcessState::Down
                && !(self.is_byzantine)(Address::Node(*node))
        })
    }

    /// Lists the latest trace records, newest first.
    pub(crate) fn recent_records(&self) -> impl Iterator<Item = &'a Record> {
        self.latest(RECORDS_MAX)
    }

    /// Lists up to `count` trace records, newest first.
    pub(crate) fn latest(&self, count: usize) -> impl Iterator<Item = &'a Record> {
        let ids = (0..self.world.next_record().0).rev().take(count);
        ids.map_while(|id| (self.record)(EventId(id)))
    }

    /// Collects each node's lag. Returns `None` in a lesson, whose text describes the cards without
    /// lags.
    pub(crate) fn frontier(
        &self,
        proposer: Option<u16>,
        unit: &'static str,
        lag: impl Fn(u16) -> u64,
    ) -> Option<Frontier> {
        if self.is_in_lesson {
            return None;
        }
        let lags = self.node_numbers().take(ROWS_MAX).map(lag).collect();
        Some(Frontier { proposer: proposer.map(Address::Node), lags, unit })
    }

    /// Builds a card for each of the first `ROWS_MAX` nodes.
    pub(crate) fn cards(&self, facts: impl Fn(u16) -> Vec<Fact>) -> Vec<Vec<Fact>> {
        self.node_numbers().take(ROWS_MAX).map(facts).collect()
    }

    /// Creates the fact for a node's value of `CARD_KEY`: `k1 = A`.
    pub(crate) fn stored(&self, value: Option<u64>) -> Fact {
        let name = value.map(|value| self.names.value(value));
        let has_generated_name =
            value.is_some_and(|value| names::letter(self.names.lettered, value).is_none());
        Fact { has_generated_name, ..Fact::or_none(format!("k{CARD_KEY} ="), name) }
    }

    /// Shows a replica's value of a key, and whether any replica has a newer one.
    pub(crate) fn replica_facts(&self, key: u64, value: Option<u64>, is_behind: bool) -> Vec<Fact> {
        let age = if is_behind { Cell::plain("old") } else { Cell::of(Tone::Good, "current") };
        let name = value.map(|value| self.names.value(value));
        vec![Fact::or_none("holds", name), Fact::new(format!("k{key} is"), age)]
    }

    /// Builds a table with a row for each of the first `ROWS_MAX` nodes. If `fault_target` is not
    /// among them, it gets the first row, and the last of the others is left out.
    pub(crate) fn table(&self, columns: Vec<Column>, cells: impl Fn(u16) -> Vec<Cell>) -> Body {
        let mut nodes: Vec<u16> = self.node_numbers().take(ROWS_MAX).collect();
        if let Some(target) = self.fault_target
            && usize::from(target) > ROWS_MAX
        {
            nodes.insert(0, target);
            nodes.truncate(ROWS_MAX);
        }
        let rows = nodes.into_iter().map(|node| (Address::Node(node), cells(node))).collect();
        Body::Table(Table { columns, rows })
    }
}
