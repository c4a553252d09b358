//! Tracks each node's process state and leadership over the part of the trace that the sequence
//! diagram shows.

use super::trace_window::{RecordSource, TraceWindow};
use crate::lab::{MilestoneEvent, Session};
use crate::oracles::Subject;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{Address, EventId, EventKind, ProcessState, ProtocolEvent};

/// Maximum number of milestones (notable events, such as elections and crashes) read to reconstruct
/// the nodes' state at the start of the diagram.
const MILESTONES_MAX: usize = 2_000;
/// Maximum number of oracle reports (findings raised or cleared) read to reconstruct the nodes'
/// state at the start of the diagram.
const SIGNALS_MAX: usize = 2_000;

/// The state of a node at one point in the trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeState {
    /// Whether the node is running, paused or crashed.
    pub(super) process_state: ProcessState,
    /// The event at which the node became leader, if it still considers itself leader.
    pub(super) leader_since: Option<EventId>,
}

/// The history of state changes of every node.
#[derive(Debug, Default)]
pub(super) struct StateHistory {
    changes: SmallMap<Address, Vec<(EventId, NodeState)>>,
}

impl StateHistory {
    /// Reads the nodes' state changes from the records shown in the diagram, and reconstructs their
    /// earlier state from the run's milestones.
    pub(super) fn read(window: &TraceWindow<'_>) -> StateHistory {
        let first = window.records.first().map_or(EventId(0), |record| record.id);
        let mut history = StateHistory::default();
        if let RecordSource::Run(session) = window.source {
            history.read_earlier(session, first);
        }
        for record in window.records.iter().filter(|record| record.id < window.until) {
            let Some(who) = record.who else { continue };
            match &record.what {
                EventKind::Life(process_state) => {
                    history.set_process_state(who, record.id, *process_state);
                }
                EventKind::Noted(ProtocolEvent::Role { role, .. }) => {
                    history.set_leader(who, record.id, role.is_alone());
                }
                _ => {}
            }
        }
        history
    }

    /// Reconstructs the state before record `first` from elections, process state changes and the
    /// oracles' stale-leader findings.
    fn read_earlier(&mut self, session: &Session, first: EventId) {
        let milestones = session.milestones().rev().skip_while(|one| one.record >= first);
        let transitions = milestones.take(MILESTONES_MAX).filter_map(|one| match one.what {
            MilestoneEvent::Leads { who, .. } => Some((one.record, 0, who, None)),
            MilestoneEvent::Life(who, process_state) => {
                Some((one.record, 0, who, Some(process_state)))
            }
            _ => None,
        });
        let reports = session.signals_before(first).take(SIGNALS_MAX).filter_map(|signal| {
            let (Subject::Node(who), "stale leader") = (signal.subject(), signal.property()) else {
                return None;
            };
            let order = if signal.raised().is_some() { 1 } else { 2 };
            Some((signal.event(), order, who, None))
        });
        let mut changes: Vec<_> = transitions.chain(reports).collect();
        changes.order_by_key(|(id, order, who, _)| (*id, *order, *who));
        for (id, order, who, process_state) in changes {
            match (process_state, order) {
                (Some(process_state), _) => self.set_process_state(who, id, process_state),
                (None, 0) => {
                    let others: Vec<Address> = self.changes.keys().copied().collect();
                    others.into_iter().for_each(|other| self.set_leader(other, id, false));
                    self.set_leader(who, id, true);
                }
                (None, 1) => {
                    // An oracle found that `who` is a stale leader, meaning that it never stepped
                    // down. The later election cleared its `leader_since`, so restore that value.
                    let led = self.changes.get(&who).map_or(&[][..], Vec::as_slice);
                    let leader_since =
                        led.iter().rev().find_map(|(_, state)| state.leader_since).or(Some(id));
                    self.record_change(who, id, NodeState { leader_since, ..self.last(who) });
                }
                (None, _) => self.set_leader(who, id, false),
            }
        }
    }

    fn set_process_state(&mut self, who: Address, id: EventId, process_state: ProcessState) {
        let old = self.last(who);
        self.record_change(
            who,
            id,
            NodeState {
                process_state,
                leader_since: old.leader_since.filter(|_| process_state != ProcessState::Down),
            },
        );
    }

    fn set_leader(&mut self, who: Address, id: EventId, leader_since: bool) {
        let old = self.last(who);
        let leader_since = leader_since.then(|| old.leader_since.unwrap_or(id));
        self.record_change(who, id, NodeState { leader_since, ..old });
    }

    fn last(&self, who: Address) -> NodeState {
        self.changes
            .get(&who)
            .and_then(|all| all.last())
            .map_or_else(NodeState::default, |last| last.1)
    }

    fn record_change(&mut self, who: Address, id: EventId, new: NodeState) {
        if new != self.last(who) {
            self.changes.entry(who).or_default().push((id, new));
        }
    }

    /// Returns a node's state immediately after a record.
    pub(super) fn after(&self, who: Address, id: EventId) -> NodeState {
        self.find(who, |changed| changed <= id)
    }

    /// Returns whether a node considers itself leader although another was elected after it.
    pub(super) fn is_stale(&self, who: Address, id: EventId) -> bool {
        let since = self.after(who, id).leader_since;
        since.is_some()
            && self.changes.keys().any(|other| self.after(*other, id).leader_since > since)
    }

    /// Returns a node's state immediately before a record.
    pub(super) fn before(&self, who: Address, id: EventId) -> NodeState {
        self.find(who, |changed| changed < id)
    }

    fn find(&self, who: Address, fits: impl Fn(EventId) -> bool) -> NodeState {
        let changes = self.changes.get(&who).map_or(&[][..], Vec::as_slice);
        let last = changes.iter().rev().find(|(changed, _)| fits(*changed));
        last.map_or_else(NodeState::default, |(_, state)| *state)
    }
}
