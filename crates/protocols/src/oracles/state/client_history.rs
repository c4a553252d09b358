//! The client-observed history: requests and their outcomes.
//!
//! Non-goals: messages, attempts and nodes. The history excludes the system's internal behaviour.

use std::collections::{BTreeMap, VecDeque};

use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, Instant, Op, Outcome, Record, Span,
};

/// Number of completed operations kept for display. Exceeds the row count of any screen.
pub(crate) const RECENT_MAX: usize = 256;
/// No request is overdue before it has waited this long.
const OVERDUE_MIN: Span = Span::secs(1);

/// One client request from invocation to completion, including all its attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Operation {
    /// The client's address and its serial number for the request.
    pub call: (Address, u32),
    /// The requested operation.
    pub op: Op,
    /// Invocation time.
    pub called_at: Instant,
    /// ID of the invocation record.
    pub invocation: EventId,
    /// Response time and outcome. `None` if the request is pending or timed out.
    pub response: Option<(Instant, Outcome)>,
    /// ID of the completion record (response or timeout). `None` while the request is pending.
    pub ended: Option<EventId>,
    /// The log slot in which the request was first decided, if known.
    pub slot: Option<u64>,
}

impl Operation {
    /// Returns the record to cite as evidence: the completion, or the invocation if still pending.
    pub fn witness(&self) -> EventId {
        self.ended.unwrap_or(self.invocation)
    }
}

/// Totals over all completed operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Number of requests that received a response.
    pub(crate) answered: u32,
    /// Number of requests that timed out.
    pub(crate) unanswered: u32,
    /// Highest response latency.
    pub slowest: Span,
}

/// The pending operations and the most recently completed ones.
#[derive(Clone, Debug, Default)]
pub struct History {
    totals: Totals,
    /// The pending operations, by `CallId::key`.
    open: BTreeMap<u64, Operation>,
    recent: VecDeque<Operation>,
    just_completed: Option<Operation>,
}

impl History {
    /// Updates the history with one trace record.
    #[inline]
    pub fn observe(&mut self, record: &Record) {
        self.just_completed = None;
        let EventKind::Client(report) = &record.what else { return };
        if matches!(record.who, Some(Address::Monitor(_))) {
            return; // A monitor's probe is not a user request.
        }
        match *report {
            ClientReport::Called { call, op } => {
                self.open.insert(call.key(), pending_operation(record, call, op));
            }
            ClientReport::Retried { .. }
            | ClientReport::Suppressed { .. }
            | ClientReport::Circuit { .. }
            | ClientReport::Saw(_)
            | ClientReport::Avoided { .. }
            | ClientReport::Watches { .. }
            | ClientReport::HealthChanged { .. } => {}
            ClientReport::Returned { call, outcome, .. } => {
                self.close(record, call, Some((record.at, outcome)));
            }
            ClientReport::Abandoned { call, .. } => self.close(record, call, None),
        }
    }

    fn close(&mut self, record: &Record, call: CallId, response: Option<(Instant, Outcome)>) {
        let Some(open) = self.open.remove(&call.key()) else { return };
        let ended = Operation { response, ended: Some(record.id), ..open };
        match response {
            Some((at, _)) => {
                self.totals.answered += 1;
                self.totals.slowest = self.totals.slowest.max(at.since(open.called_at));
            }
            None => self.totals.unanswered += 1,
        }
        self.just_completed = Some(ended);
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(ended);
    }

    /// Records the slot in which a pending request was decided. Only the first slot is kept.
    pub(crate) fn record_decided_slot(&mut self, request_key: u64, slot: u64) {
        if let Some(open) = self.open.get_mut(&request_key) {
            open.slot.get_or_insert(slot);
        }
    }

    /// Returns the request with this `CallId::key`, if it is pending.
    pub(crate) fn pending(&self, request_key: u64) -> Option<&Operation> {
        self.open.get(&request_key)
    }

    /// Returns the operation that the last observed record completed, if any.
    pub fn just_completed(&self) -> Option<&Operation> {
        self.just_completed.as_ref()
    }

    /// Returns the totals over all completed operations.
    pub fn totals(&self) -> Totals {
        self.totals
    }

    /// Iterates over the pending operations, ordered by client and serial number.
    pub fn open(&self) -> impl Iterator<Item = &Operation> {
        self.open.values()
    }

    /// Iterates over the pending operations that have waited longer than any response has taken.
    pub fn overdue(&self, now: Instant) -> impl Iterator<Item = &Operation> {
        let limit = self.totals.slowest.max(OVERDUE_MIN);
        self.open().filter(move |operation| now.since(operation.called_at) > limit)
    }

    /// Returns the number of pending operations.
    pub(crate) fn waiting(&self) -> usize {
        self.open.len()
    }

    /// Iterates over the last `RECENT_MAX` completed operations, oldest first.
    pub fn recent(&self) -> impl DoubleEndedIterator<Item = &Operation> {
        self.recent.iter()
    }

    /// Builds the complete history from trace records, in invocation order.
    pub fn whole<'a>(records: impl IntoIterator<Item = &'a Record>) -> Vec<Operation> {
        let mut history = History::default();
        let mut operations = Vec::new();
        for record in records {
            history.observe(record);
            if let Some(operation) = history.just_completed {
                operations.push(operation);
            }
        }
        operations.extend(history.open.values());
        operations.sort_by_key(|operation| operation.invocation);
        operations
    }
}

fn pending_operation(record: &Record, call: CallId, op: Op) -> Operation {
    Operation {
        call: (call.client, call.serial),
        op,
        called_at: record.at,
        invocation: record.id,
        response: None,
        ended: None,
        slot: None,
    }
}
