//! The lasting states of each node over a part of the trace: crashed, paused, in doubt or leading.
//!
//! A sequence diagram draws these on the nodes' lifelines. It shows only a part of the trace, so
//! the states at its start are reconstructed from the session's milestones and the oracles'
//! findings. A node is *in doubt* while it has voted to commit a transaction and does not know the
//! outcome.
//!
//! A *milestone* is a notable event that the session has indexed, such as an election or a crash.
//! [`StateHistory::between`] builds a whole history. To build one record by record, start with
//! [`StateHistory::up_to`] and call [`StateHistory::observe`].

use std::collections::BTreeSet;

use faultlab_protocols::oracles::Subject;
use faultlab_protocols::oracles::errors::stale_leader;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CallId, DecisionKind, EventId, EventKind, Instant, ProcessState, ProtocolEvent,
    Record, Span,
};

use crate::{MilestoneEvent, Session};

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

/// The state that a lifeline shows. If several hold, [`StateHistory::lifeline_state`] picks one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LifelineState {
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
pub struct NodeState {
    /// Whether the node is running, paused or crashed.
    pub process_state: ProcessState,
    /// The event at which the node became leader, if it still considers itself leader.
    pub leader_since: Option<EventId>,
    /// `InDoubt` or `Stuck`, if it is either.
    doubt: Option<LifelineState>,
}

/// The history of state changes of every node.
#[derive(Clone, Debug, Default)]
pub struct StateHistory {
    changes: SmallMap<Address, Vec<(EventId, NodeState)>>,
    doubts: SmallMap<Address, Doubts>,
}

/// The transactions in which one node is in doubt.
#[derive(Clone, Debug, Default)]
struct Doubts {
    transactions: BTreeSet<CallId>,
    last_vote: Instant,
}

/// A change of a node's state before the start of a history.
struct EarlierChange {
    record: EventId,
    node: Address,
    kind: ChangeKind,
}

#[derive(Clone, Copy)]
enum ChangeKind {
    Process(ProcessState),
    Elected,
    /// An oracle found that the node is a stale leader.
    FoundStale,
    /// That oracle cleared its finding.
    NoLongerStale,
}

impl ChangeKind {
    /// Returns the order in which the changes of one record apply.
    const fn order(self) -> u8 {
        match self {
            ChangeKind::Process(_) | ChangeKind::Elected => 0,
            ChangeKind::FoundStale => 1,
            ChangeKind::NoLongerStale => 2,
        }
    }
}

impl StateHistory {
    /// Starts a history with the nodes' states just before the record `first`.
    pub(crate) fn up_to(session: &Session, first: EventId) -> StateHistory {
        let mut changes = changes_in_milestones(session, first);
        changes.extend(changes_in_findings(session, first));
        changes.sort_by_key(|change| (change.record, change.kind.order(), change.node));

        let mut history = StateHistory::default();
        for change in &changes {
            history.apply_earlier(change);
        }
        history
    }

    /// Reads the history of the records from `first` up to `last`.
    pub fn between(session: &Session, first: EventId, last: EventId) -> StateHistory {
        let mut history = StateHistory::up_to(session, first);
        // A node may already be in doubt at `first`. Milestones do not record its vote, so search
        // the records shortly before `first` for votes too.
        let before_first = EventId(first.0.saturating_sub(1));
        let lookback = if session.facts().runs_transactions { VOTES_LOOKBACK } else { 0 };
        let ids = (first.0.saturating_sub(lookback)..=last.0).map(EventId);
        for record in ids.filter_map(|id| session.record(id)) {
            if record.id < first {
                history.observe_doubts(record, before_first);
            } else {
                history.observe(record);
            }
        }
        history
    }

    /// Extends the history by the next record.
    pub fn observe(&mut self, record: &Record) {
        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::StateChanged(process_state) => {
                self.set_process_state(node, record.id, *process_state);
            }
            EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary() => {
                self.start_leading(node, record.id);
            }
            EventKind::Noted(ProtocolEvent::Role { .. }) => self.stop_leading(node, record.id),
            _ => {}
        }
        self.observe_doubts(record, record.id);
    }

    /// Returns the lasting state of a node just after a record.
    pub fn lifeline_state(&self, node: Address, id: EventId) -> Option<LifelineState> {
        let state = self.after(node, id);
        match state.process_state {
            ProcessState::Down => Some(LifelineState::Crashed),
            ProcessState::Paused => Some(LifelineState::Paused),
            ProcessState::Up => {
                if self.is_stale(node, id) {
                    Some(LifelineState::StaleLeader)
                } else if state.doubt.is_some() {
                    state.doubt
                } else if state.leader_since.is_some() {
                    Some(LifelineState::Leads)
                } else {
                    None
                }
            }
        }
    }

    /// Returns a node's state immediately after a record.
    pub(crate) fn after(&self, node: Address, id: EventId) -> NodeState {
        let latest = self.changes_of(node).iter().rfind(|(changed, _)| *changed <= id);
        latest.map_or_default(|(_, state)| *state)
    }

    /// Returns a node's state immediately before a record.
    pub fn before(&self, node: Address, id: EventId) -> NodeState {
        let latest = self.changes_of(node).iter().rfind(|(changed, _)| *changed < id);
        latest.map_or_default(|(_, state)| *state)
    }

    /// Returns the latest state other than running that a node has had since a record.
    pub fn last_stop_since(&self, node: Address, first: EventId) -> Option<ProcessState> {
        let newest_first = self.changes_of(node).iter().rev();
        newest_first
            .take_while(|(changed, _)| *changed >= first)
            .map(|(_, state)| state.process_state)
            .chain([self.before(node, first).process_state])
            .find(|state| *state != ProcessState::Up)
    }

    /// Returns whether a node considers itself leader although another was elected after it.
    fn is_stale(&self, node: Address, id: EventId) -> bool {
        let since = self.after(node, id).leader_since;
        since.is_some()
            && self.changes.keys().any(|other| self.after(*other, id).leader_since > since)
    }

    fn apply_earlier(&mut self, change: &EarlierChange) {
        let EarlierChange { record, node, kind } = *change;
        match kind {
            ChangeKind::Process(state) => self.set_process_state(node, record, state),
            ChangeKind::Elected => {
                // Assume that the previous leader stepped down. `FoundStale` corrects that if it
                // did not.
                let others: Vec<Address> = self.changes.keys().copied().collect();
                for other in others {
                    self.stop_leading(other, record);
                }
                self.start_leading(node, record);
            }
            ChangeKind::FoundStale => {
                // The node never stepped down. The later election cleared its `leader_since`, so
                // restore that value.
                let mut newest_first = self.changes_of(node).iter().rev();
                let elected = newest_first.find_map(|(_, state)| state.leader_since);
                let leader_since = Some(elected.unwrap_or(record));
                self.record_change(node, record, NodeState { leader_since, ..self.last(node) });
            }
            ChangeKind::NoLongerStale => self.stop_leading(node, record),
        }
    }

    /// Applies what a record changes about transactions, and dates the changes to the record `id`.
    fn observe_doubts(&mut self, record: &Record, id: EventId) {
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let doubts = self.doubts.entry(node).or_default();
                doubts.transactions.insert(transaction);
                doubts.last_vote = record.at;
                if self.last(node).doubt.is_none() {
                    self.set_doubt(node, id, Some(LifelineState::InDoubt));
                }
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                let doubts = self.doubts.entry(node).or_default();
                doubts.transactions.remove(&transaction);
                if doubts.transactions.is_empty() {
                    self.set_doubt(node, id, None);
                }
            }
            // Forget a crashed node's votes, because it reports them again when it restarts.
            EventKind::StateChanged(ProcessState::Down) => {
                let forgotten = self.doubts.remove(&node);
                if forgotten.is_some() {
                    self.set_doubt(node, id, None);
                }
            }
            _ if is_staying_in_doubt(record) => {
                self.set_doubt(node, id, Some(LifelineState::Stuck));
            }
            _ => {}
        }

        for stuck in self.stuck_nodes(record) {
            self.set_doubt(stuck, id, Some(LifelineState::Stuck));
        }
    }

    /// Lists the nodes in doubt that have waited unusually long by the time of `record`. If
    /// `record` is a lost message, a crash, a pause or a restart, lists all nodes in doubt.
    fn stuck_nodes(&self, record: &Record) -> Vec<Address> {
        let is_disruption =
            matches!(record.what, EventKind::StateChanged(_) | EventKind::Dropped { .. });
        let stuck = self.doubts.iter().filter(|(_, doubts)| {
            let is_overdue = record.at.since(doubts.last_vote) > DOUBT_USUAL;
            !doubts.transactions.is_empty() && (is_disruption || is_overdue)
        });
        stuck.map(|(node, _)| *node).collect()
    }

    fn set_doubt(&mut self, node: Address, id: EventId, doubt: Option<LifelineState>) {
        self.record_change(node, id, NodeState { doubt, ..self.last(node) });
    }

    fn set_process_state(&mut self, node: Address, id: EventId, process_state: ProcessState) {
        let mut state = NodeState { process_state, ..self.last(node) };
        if process_state == ProcessState::Down {
            state.leader_since = None;
        }
        self.record_change(node, id, state);
    }

    fn start_leading(&mut self, node: Address, id: EventId) {
        let mut state = self.last(node);
        state.leader_since.get_or_insert(id);
        self.record_change(node, id, state);
    }

    fn stop_leading(&mut self, node: Address, id: EventId) {
        self.record_change(node, id, NodeState { leader_since: None, ..self.last(node) });
    }

    fn record_change(&mut self, node: Address, id: EventId, state: NodeState) {
        if state != self.last(node) {
            self.changes.entry(node).or_default().push((id, state));
        }
    }

    fn last(&self, node: Address) -> NodeState {
        self.changes_of(node).last().map_or_default(|(_, state)| *state)
    }

    fn changes_of(&self, node: Address) -> &[(EventId, NodeState)] {
        self.changes.get(&node).map_or(&[], Vec::as_slice)
    }
}

/// Lists the elections and process state changes before the record `first`, newest first.
fn changes_in_milestones(session: &Session, first: EventId) -> Vec<EarlierChange> {
    let milestones = session.milestones().rev().skip_while(|milestone| milestone.record >= first);
    let mut changes = Vec::new();
    for milestone in milestones.take(MILESTONES_MAX) {
        let (node, kind) = match milestone.event {
            MilestoneEvent::Elected { leader, .. } => (leader, ChangeKind::Elected),
            MilestoneEvent::StateChanged(node, state) => (node, ChangeKind::Process(state)),
            _ => continue,
        };
        changes.push(EarlierChange { record: milestone.record, node, kind });
    }
    changes
}

/// Lists the starts and ends of stale-leader findings before the record `first`, newest first.
fn changes_in_findings(session: &Session, first: EventId) -> Vec<EarlierChange> {
    let mut changes = Vec::new();
    for signal in session.signals_before(first).take(SIGNALS_MAX) {
        if signal.property() == stale_leader::KIND.property
            && let Subject::Node(node) = signal.subject()
        {
            let is_raised = signal.raised().is_some();
            let kind = if is_raised { ChangeKind::FoundStale } else { ChangeKind::NoLongerStale };
            changes.push(EarlierChange { record: signal.event(), node, kind });
        }
    }
    changes
}

fn is_staying_in_doubt(record: &Record) -> bool {
    let Some((_, decision)) = record.decision() else { return false };
    matches!(decision.kind, DecisionKind::StaysInDoubt(_))
}
