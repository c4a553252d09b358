//! The diagram of the protocol that a session runs.

#[cfg(test)]
mod tests;

use super::Session;
use crate::faults::FaultSpec;
use crate::oracles::errors::atomic_commit::outcomes::AC1_PROPERTY;
use crate::protocols::common::diagram::Moment;
pub(crate) use crate::protocols::common::diagram::{
    Body, Cell, Column, Curve, Diagram, Fact, FalseValue, Mark, NONE, POINTS, Storage, Table, Tone,
};
use crate::protocols::common::topic::Followed;
use crate::sim::{Address, LogRow, NodeSnapshot, ProcessState, WorldSnapshot};

/// Number of log entries in the default diagram.
const ENTRIES: u64 = 12;
/// The largest cluster that gets the default diagram.
const NODES_MAX: usize = 9;

impl Session {
    /// Returns the protocol's own diagram, if it has one. `subject` is the node of most interest.
    pub(crate) fn diagram(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
    ) -> Option<Diagram> {
        self.diagram_with_all_columns(scene, subject).map(Diagram::without_card_columns)
    }

    /// Returns the protocol's diagram of a given topic.
    pub(crate) fn diagram_of(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
        followed: &Followed,
    ) -> Option<Diagram> {
        let diagram = self.with_moment(scene, (subject, Some(followed)), self.facts().diagram);
        diagram.map(Diagram::without_card_columns)
    }

    /// Returns the diagram with the columns that cards replace, since a lesson may name those too.
    pub(crate) fn diagram_with_all_columns(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
    ) -> Option<Diagram> {
        // A library user may pass a scene of their own, which the nodes' state does not match.
        (scene.nodes.len() == usize::from(self.scenario.nodes)).then_some(())?;
        let mut diagram = self.with_moment(scene, (subject, None), self.facts().diagram)?;
        if self.is_in_lesson() {
            diagram.cards.iter_mut().for_each(|facts| facts.retain(|fact| !fact.is_coded));
        }
        Some(diagram)
    }

    /// Returns what each node itself believes and counts. `subject` is the node that has just acted.
    pub(crate) fn own_state(
        &self,
        scene: &WorldSnapshot,
        subject: Option<Address>,
    ) -> Option<Diagram> {
        let own = self.with_moment(scene, (subject, None), self.facts().own_state);
        own.or_else(|| self.diagram_with_all_columns(scene, subject))
            .or_else(|| self.log_diagram(scene))
    }

    pub(crate) fn storage(&self, scene: &WorldSnapshot, node: Address) -> Option<Storage> {
        self.with_moment(scene, (None, None), |moment| (self.facts().storage)(moment, node.node()?))
    }

    /// Returns the round that a node's messages carry, if `NodeStatus::epoch` is something else.
    pub(crate) fn own_epoch(
        &self,
        scene: &WorldSnapshot,
        node: Address,
    ) -> Option<(&'static str, u64)> {
        (scene.nodes.len() == usize::from(self.scenario.nodes)).then_some(())?;
        self.with_moment(scene, (None, None), |moment| (self.facts().epoch)(moment, node.node()?))
    }

    fn with_moment<T>(
        &self,
        scene: &WorldSnapshot,
        (subject, followed): (Option<Address>, Option<&Followed>),
        read: impl FnOnce(&Moment<'_>) -> T,
    ) -> T {
        let first_decision = self.panel().truth().logs().get(1);
        let is_faulty = self.panel().truth().faults().next().is_some() && !self.is_in_lesson();
        let splits = self
            .panel()
            .active_findings()
            .filter(|it| is_faulty && it.property == AC1_PROPERTY.kind.property);
        read(&Moment {
            split: splits.min_by_key(|it| it.event).map_or(&[], |it| &it.evidence),
            world: self.current_snapshot().driver.world(),
            now: scene.now,
            nodes: &scene.nodes,
            is_byzantine: &|node| !self.panel().truth().knows(node),
            is_healed: &|node| {
                scene.nodes.iter().any(|it| it.address == node && it.faults.is_empty())
            },
            subject: subject.and_then(Address::node),
            followed,
            record: &|id| self.record(id),
            names: self.names(),
            is_in_lesson: self.is_in_lesson(),
            // A lesson's text describes the diagram as it was when the lesson was written.
            shows_corruption: is_faulty && self.has_bit_flips(),
            first_chosen: first_decision.and_then(|it| self.chosen_value(it.event)),
        })
    }

    fn has_bit_flips(&self) -> bool {
        self.faults().iter().any(|(fault, _)| {
            matches!(fault.spec.inner(), FaultSpec::FlipBit { .. } | FaultSpec::WrongCore { .. })
        })
    }

    /// Returns the default diagram, which lines up the ends of the nodes' logs. It needs only
    /// `Protocol::report`. Returns `None` if no node reports a log.
    pub(crate) fn log_diagram(&self, scene: &WorldSnapshot) -> Option<Diagram> {
        let nodes = Some(&scene.nodes).filter(|nodes| nodes.len() <= NODES_MAX)?;
        let running = nodes.iter().filter(|node| node.life != ProcessState::Down);
        let last = running.max_by_key(|it| (it.glance.decided, it.glance.length))?.glance.length;
        let first = last.saturating_sub(ENTRIES) + 1;
        let mut logs: Vec<Vec<_>> = Vec::new();
        for node in nodes {
            let wanted = (node.glance.length + 1).saturating_sub(first).min(ENTRIES * 32);
            let log = self.inspect(node.address, wanted as usize)?.report.log;
            let entry = |slot: u64| log.iter().find(|row: &&LogRow| row.slot == slot);
            let shown = |slot| entry(slot).map(|it| (it.epoch.to_string(), it.decided));
            logs.push((first..=last).map(shown).collect());
        }
        logs.iter().flatten().any(Option::is_some).then_some(())?;
        let row = |(node, log): (&NodeSnapshot, _)| {
            (node.address, vec![log, Cell::plain(node.glance.decided)])
        };
        let rows = nodes.iter().zip(Cell::logs(&logs)).map(row).collect();
        let epoch = Some(self.scenario.protocol.entry().words.epoch).filter(|it| !it.is_empty());
        let columns = vec![
            Column::new(format!("entries {first} to {last}"), ENTRIES as usize * 3),
            Column::optional("committed", 4),
        ];
        Some(Diagram {
            title: "The end of each node's log".to_owned(),
            body: Body::Table(Table { columns, rows }),
            caption: format!(
                "Each entry shows its {}. ■ is known to be committed, □ is not, and · is missing.",
                epoch.unwrap_or("epoch")
            ),
            rule: String::new(),
            cards: Vec::new(),
            frontier: None,
            topic: None,
        })
    }
}
