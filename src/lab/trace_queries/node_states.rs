//! The lasting states of each node over a part of the trace: crashed, paused, in doubt or leading.

use std::collections::BTreeSet;

use crate::lab::{MilestoneEvent, Session};
use crate::oracles::Subject;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{
    Address, CallId, DecisionKind, EventId, EventKind, Instant, ProcessState, ProtocolEvent,
    Record, Span,
};

/// A participant in a healthy run learns the outcome well within this time.
const DOUBT_USUAL: Span = Span::millis(100);
/// Maximum number of milestones (notable events, such as elections and crashes) read to reconstruct
/// the nodes' state at the start of the diagram.
const MILESTONES_MAX: usize = 2_000;
/// Maximum number of oracle reports (findings raised or cleared) read to reconstruct the nodes'
/// state at the start of the diagram.
const SIGNALS_MAX: usize = 2_000;
/// Number of records before a history that are searched for votes on transactions.
const VOTES_LOOKBACK: u32 = 2_000;

/// The state that a lifeline shows. If several hold, it is the first of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lasting {
    Crashed,
    Paused,
    /// It is in doubt, and something has gone wrong since it voted.
    Stuck,
    /// It has voted to commit, and does not know the outcome yet.
    InDoubt,
    /// It considers itself leader, although another node was elected after it.
    StaleLeader,
    Leads,
}

/// The state of a node at one point in the trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeState {
    /// Whether the node is running, paused or crashed.
    pub(crate) process_state: ProcessState,
    /// The event at which the node became leader, if it still considers itself leader.
    pub(crate) leader_since: Option<EventId>,
    /// `InDoubt` or `Stuck`, if it is either.
    doubt: Option<Lasting>,
}

/// The history of state changes of every node.
#[derive(Clone, Debug, Default)]
pub(crate) struct StateHistory {
    changes: SmallMap<Address, Vec<(EventId, NodeState)>>,
    /// The transactions in which each node is in doubt, and since when it has been.
    doubts: SmallMap<Address, (BTreeSet<CallId>, Instant)>,
}

impl StateHistory {
    /// Starts a history with the nodes' states just before the record `first`.
    pub(crate) fn up_to(session: &Session, first: EventId) -> StateHistory {
        let mut history = StateHistory::default();
        history.read_earlier(session, first);
        history
    }

    /// Reads the history of the records from `first` up to `last`.
    pub(crate) fn between(session: &Session, first: EventId, last: EventId) -> StateHistory {
        let mut history = StateHistory::up_to(session, first);
        // Milestones do not record votes, which come only shortly before.
        let start = if session.facts().runs_transactions { VOTES_LOOKBACK } else { 0 };
        let records = (first.0.saturating_sub(start)..=last.0).map(EventId);
        for record in records.filter_map(|id| session.record(id)) {
            if record.id < first {
                history.observe_doubt(record, EventId(first.0.saturating_sub(1)));
            } else {
                history.observe(record);
            }
        }
        history
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        match (record.who, &record.what) {
            (Some(who), EventKind::Life(process_state)) => {
                self.set_process_state(who, record.id, *process_state);
            }
            (Some(who), EventKind::Noted(ProtocolEvent::Role { role, .. })) => {
                self.set_leader(who, record.id, role.is_alone());
            }
            _ => {}
        }
        self.observe_doubt(record, record.id);
    }

    /// Notes what a record changes about transactions, as of the record `id`.
    fn observe_doubt(&mut self, record: &Record, id: EventId) {
        let Some(who) = record.who else { return };
        let own = match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let (open, since) = self.doubts.entry(who).or_default();
                open.insert(transaction);
                *since = record.at;
                Some(self.last(who).doubt.or(Some(Lasting::InDoubt)))
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                let (open, _) = self.doubts.entry(who).or_default();
                open.remove(&transaction);
                open.is_empty().then_some(None)
            }
            // A node that restarts reports its votes again.
            EventKind::Life(ProcessState::Down) => self.doubts.remove(&who).map(|_| None),
            _ => match record.decision() {
                Some((_, it)) if matches!(it.kind, DecisionKind::StaysInDoubt(_)) => {
                    Some(Some(Lasting::Stuck))
                }
                _ => None,
            },
        };
        if let Some(doubt) = own {
            self.record_change(who, id, NodeState { doubt, ..self.last(who) });
        }
        let is_trouble = matches!(record.what, EventKind::Life(_) | EventKind::Withheld { .. });
        let stuck = self.doubts.iter().filter(|(_, (open, since))| {
            !open.is_empty() && (is_trouble || record.at.since(*since) > DOUBT_USUAL)
        });
        for node in stuck.map(|(node, _)| *node).collect::<Vec<_>>() {
            self.record_change(
                node,
                id,
                NodeState { doubt: Some(Lasting::Stuck), ..self.last(node) },
            );
        }
    }

    /// Returns the lasting state of a node just after a record.
    pub(crate) fn lasting(&self, who: Address, id: EventId) -> Option<Lasting> {
        let state = self.after(who, id);
        match state.process_state {
            ProcessState::Down => Some(Lasting::Crashed),
            ProcessState::Paused => Some(Lasting::Paused),
            ProcessState::Up if self.is_stale(who, id) => Some(Lasting::StaleLeader),
            ProcessState::Up => state.doubt.or(state.leader_since.map(|_| Lasting::Leads)),
        }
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
                ..old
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
    pub(crate) fn after(&self, who: Address, id: EventId) -> NodeState {
        self.find(who, |changed| changed <= id)
    }

    /// Returns the latest state other than running that a node has had since a record.
    pub(crate) fn left_since(&self, who: Address, first: EventId) -> Option<ProcessState> {
        let changes = self.changes.get(&who).map_or(&[][..], Vec::as_slice);
        let since = changes.iter().rev().take_while(|it| it.0 >= first).map(|it| it.1);
        let mut states = since.chain([self.before(who, first)]).map(|it| it.process_state);
        states.find(|it| *it != ProcessState::Up)
    }

    /// Returns whether a node considers itself leader although another was elected after it.
    fn is_stale(&self, who: Address, id: EventId) -> bool {
        let since = self.after(who, id).leader_since;
        since.is_some()
            && self.changes.keys().any(|other| self.after(*other, id).leader_since > since)
    }

    /// Returns a node's state immediately before a record.
    pub(crate) fn before(&self, who: Address, id: EventId) -> NodeState {
        self.find(who, |changed| changed < id)
    }

    fn find(&self, who: Address, fits: impl Fn(EventId) -> bool) -> NodeState {
        let changes = self.changes.get(&who).map_or(&[][..], Vec::as_slice);
        let last = changes.iter().rev().find(|(changed, _)| fits(*changed));
        last.map_or_else(NodeState::default, |(_, state)| *state)
    }
}
