//! Builds the diagram of the nodes' protocol state, such as a table of their terms and logs.
//!
//! The protocol draws it, from a read-only view of the run (a `Moment`). Choose a method by what is
//! to be shown:
//!
//! - `diagram`: the protocol's usual diagram.
//! - `diagram_of`: the same, about one *topic*, such as a request or an election.
//! - `own_state`: the most detailed diagram available, for stepping through a run by hand.
//! - `log_diagram`: a table of the nodes' logs, for a protocol without a diagram of its own.
//!
//! A `scene` is a snapshot of the world. A *card* is the box that shows one node's status on
//! screen. A table column that only repeats the cards is normally removed.

#[cfg(test)]
mod tests;

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::errors::atomic_commit::outcomes::AC1_PROPERTY;
use faultlab_protocols::protocols::common::diagram::{
    Body, Cell, Column, Diagram, LogEntry, Storage, Table,
};
use faultlab_protocols::protocols::common::moment::Moment;
use faultlab_protocols::protocols::common::topic::Followed;
use faultlab_sim::{Address, CallId, EventId, NodeSnapshot, WorldSnapshot};

use super::Session;

/// Number of log entries in the default diagram.
const ENTRIES: u64 = 12;
/// The usual width of one entry, in characters.
const ENTRY_WIDTH: usize = 3;
/// The largest cluster that gets the default diagram.
const NODES_MAX: usize = 9;
/// The most entries that are read from the end of one node's log, which may run far ahead of the
/// entries shown.
const ENTRIES_READ_MAX: u64 = ENTRIES * 32;

impl Session {
    /// Returns the protocol's own diagram, if it has one. `subject` is the node of most interest.
    pub fn diagram(&self, scene: &WorldSnapshot, subject: Option<Address>) -> Option<Diagram> {
        self.diagram_with_all_columns(scene, subject).map(Diagram::without_card_columns)
    }

    /// Returns the protocol's diagram of a given topic.
    pub fn diagram_of(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
        followed: &Followed,
    ) -> Option<Diagram> {
        let diagram = self.with_moment(scene, subject, Some(followed), self.facts().diagram);
        diagram.map(Diagram::without_card_columns)
    }

    /// Like `diagram`, but keeps the column that repeats the cards, since a lesson may refer to it.
    pub fn diagram_with_all_columns(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
    ) -> Option<Diagram> {
        if !self.has_same_node_count(scene) {
            return None;
        }
        let mut diagram = self.with_moment(scene, subject, None, self.facts().diagram)?;
        // Lessons do not explain generated names of values, so hide the facts that use them.
        if self.is_in_lesson() {
            for card in &mut diagram.cards {
                card.retain(|fact| !fact.has_generated_name);
            }
        }
        Some(diagram)
    }

    /// Returns whether `scene` has as many nodes as this run. A library user may pass a scene of
    /// their own, which the nodes' state does not match.
    fn has_same_node_count(&self, scene: &WorldSnapshot) -> bool {
        scene.nodes.len() == usize::from(self.scenario.nodes)
    }

    /// Returns a diagram of each node's local state. `subject` is the node that has just acted.
    pub fn own_state(&self, scene: &WorldSnapshot, subject: Option<Address>) -> Option<Diagram> {
        self.with_moment(scene, subject, None, self.facts().detailed_diagram)
            .or_else(|| self.diagram_with_all_columns(scene, subject))
            .or_else(|| self.log_diagram(scene))
    }

    /// Returns what a node has in its log and on its disk, if the protocol reports that.
    pub fn storage(&self, scene: &WorldSnapshot, node: Address) -> Option<Storage> {
        self.with_moment(scene, None, None, |moment| (self.facts().storage)(moment, node.node()?))
    }

    /// Returns the name and number of the round that a node is in, for a protocol whose
    /// `NodeStatus::epoch` holds something else.
    pub(crate) fn own_epoch(
        &self,
        scene: &WorldSnapshot,
        node: Address,
    ) -> Option<(&'static str, u64)> {
        if !self.has_same_node_count(scene) {
            return None;
        }
        self.with_moment(scene, None, None, |moment| (self.facts().epoch)(moment, node.node()?))
    }

    /// Returns whether a node has applied a transaction's outcome, but not yet synced it to disk.
    pub(crate) fn is_saving_outcome(&self, node: u16, transaction: CallId) -> bool {
        let is_saving = self.facts().is_saving_outcome;
        self.with_moment(&self.snapshot(), None, None, |moment| {
            is_saving(moment, node, transaction)
        })
    }

    /// Calls `read` with the view of the run from which a protocol makes its diagrams.
    fn with_moment<T>(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
        followed: Option<&Followed>,
        read: impl FnOnce(&Moment<'_>) -> T,
    ) -> T {
        let truth = self.oracles().truth();
        let first_decision = truth.logs().get(1);
        // Show corruption and atomicity violations only while there is a fault, and never in a
        // lesson: its text describes the diagram as it was when the lesson was written.
        let shows_damage = truth.faults().next().is_some() && !self.is_in_lesson();

        read(&Moment {
            atomicity_evidence: if shows_damage { self.atomicity_evidence() } else { &[] },
            world: self.world(),
            now: scene.now,
            nodes: &scene.nodes,
            is_byzantine: &|address| !truth.was_never_byzantine(address),
            is_healed: &|address| {
                scene.nodes.iter().any(|node| node.address == address && node.faults.is_empty())
            },
            fault_target: subject.and_then(Address::node),
            followed,
            record: &|id| self.record(id),
            names: self.names(),
            is_in_lesson: self.is_in_lesson(),
            shows_corruption: shows_damage && self.has_bit_flips(),
            first_chosen: first_decision.and_then(|decision| self.chosen_value(decision.event)),
        })
    }

    /// Returns the records that prove the earliest active violation of atomicity, if there is one.
    fn atomicity_evidence(&self) -> &[EventId] {
        self.oracles()
            .active_findings()
            .filter(|finding| finding.property == AC1_PROPERTY.kind.property)
            .min_by_key(|finding| finding.event)
            .map_or(&[], |finding| &finding.evidence)
    }

    fn has_bit_flips(&self) -> bool {
        self.faults().iter().any(|(fault, _)| {
            matches!(fault.spec.inner(), FaultSpec::FlipBit { .. } | FaultSpec::FaultyCore { .. })
        })
    }

    /// Returns the default diagram, which lines up the ends of the nodes' logs. It needs only
    /// `Protocol::report`. Returns `None` if no node reports a log.
    pub fn log_diagram(&self, scene: &WorldSnapshot) -> Option<Diagram> {
        if scene.nodes.len() > NODES_MAX {
            return None;
        }
        // Show the last `ENTRIES` entries of the live node that has committed the most. `decided`
        // is a node's commit index.
        let running = scene.nodes.iter().filter(|node| !node.is_crashed());
        let most_advanced = running.max_by_key(|node| (node.status.decided, node.status.length))?;
        let last = most_advanced.status.length;
        let first = last.saturating_sub(ENTRIES) + 1;
        let table = self.log_table(&scene.nodes, first, last)?;

        let epoch = match self.scenario.protocol.entry().terminology.epoch {
            "" => "epoch",
            word => word,
        };
        Some(Diagram {
            title: "The end of each node's log".to_owned(),
            body: Body::Table(table),
            caption: format!(
                "Each entry shows its {epoch}. ■ is known to be committed, □ is not, and · is \
                 missing."
            ),
            rule: String::new(),
            cards: Vec::new(),
            frontier: None,
            topic: None,
        })
    }

    /// Lines up the log entries `first..=last` of each node. Returns `None` if no node has any, or
    /// if one cannot be inspected.
    fn log_table(&self, nodes: &[NodeSnapshot], first: u64, last: u64) -> Option<Table> {
        let mut logs = Vec::new();
        for node in nodes {
            // `inspect` reads from the end of a log, so ask for enough entries to reach back to
            // `first`.
            let rows_to_read = (node.status.length + 1).saturating_sub(first).min(ENTRIES_READ_MAX);
            let log = self.inspect(node.address, rows_to_read as usize)?.report.log;
            let entries: Vec<_> = (first..=last)
                .map(|slot| log.iter().find(|row| row.slot == slot))
                .map(|row| {
                    row.map(|row| LogEntry {
                        text: row.epoch.to_string(),
                        is_committed: row.decided,
                    })
                })
                .collect();
            logs.push(entries);
        }
        if logs.iter().flatten().all(Option::is_none) {
            return None;
        }

        let columns = vec![
            Column::new(format!("entries {first} to {last}"), ENTRIES as usize * ENTRY_WIDTH),
            Column::optional("committed", 4),
        ];
        let rows = nodes
            .iter()
            .zip(Cell::logs(&logs))
            .map(|(node, log)| (node.address, vec![log, Cell::plain(node.status.decided)]))
            .collect();
        Some(Table { columns, rows })
    }
}
