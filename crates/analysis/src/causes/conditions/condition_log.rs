//! A log of the abnormal conditions in a run, each with the trace records that support it.
//!
//! A [`Condition`] is a [`Fact`], which says what was wrong and where, and its timing. It is either
//! a [`State`] that lasts for a period, such as a lost quorum, or a [`Series`] of separate events,
//! such as the messages dropped on one link.

use std::collections::BTreeMap;

use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{Address, CallId, EventId, FaultId, Instant, Record, Span};

use super::condition_kind::ConditionKind;

/// Occurrences of the same event that are at most this far apart belong to one series.
const MERGE_GAP_MAX: Span = Span::secs(2);
/// Maximum number of conditions in a log, which bounds its memory. Later ones are ignored.
const CONDITIONS_MAX: usize = 100_000;
/// The extent of one event of a series, which counts as much as a state that lasts 1 ms.
const EVENT_EXTENT: u64 = 1_000;
/// The `Occurrence::detail` that `add_event_about_failure` logs. No measurement is this large.
const ABOUT_FAILURE: u64 = u64::MAX;

/// The kind of an abnormal condition and the nodes that it concerns, without its timing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fact {
    pub kind: ConditionKind,
    pub node: Option<Address>,
    pub peer: Option<Address>,
    /// The name of the message type, protocol event or impairment concerned. Empty if there is
    /// none.
    pub label: &'static str,
    /// The fault that directly caused the condition, if known.
    pub fault: Option<FaultId>,
}

impl Fact {
    pub(crate) const fn of_cluster(kind: ConditionKind) -> Fact {
        Fact { kind, node: None, peer: None, label: "", fault: None }
    }

    pub(crate) const fn at_node(node: Address, kind: ConditionKind) -> Fact {
        Fact { kind, node: Some(node), peer: None, label: "", fault: None }
    }

    pub(crate) const fn between(node: Address, peer: Address, kind: ConditionKind) -> Fact {
        Fact { kind, node: Some(node), peer: Some(peer), label: "", fault: None }
    }

    pub(crate) fn caused_by(self, fault: Option<FaultId>) -> Fact {
        Fact { fault, ..self }
    }

    pub(crate) fn labelled(self, label: &'static str) -> Fact {
        Fact { label, ..self }
    }

    /// Returns whether this is `HeartbeatsArrive` in a cluster without a leader, where heartbeats
    /// only feed a failure detector. Only those are labelled with their message type.
    pub(crate) const fn is_leaderless_heartbeat(&self) -> bool {
        matches!(self.kind, ConditionKind::HeartbeatsArrive { .. }) && !self.label.is_empty()
    }
}

/// A reference to a trace record that supports a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Citation {
    pub at: Instant,
    pub event: EventId,
}

impl Citation {
    pub(crate) const fn of(record: &Record) -> Citation {
        Citation { at: record.at, event: record.id }
    }
}

/// A fact that holds at every moment from one record to another.
#[derive(Clone, Debug)]
pub struct State {
    pub(crate) from: Citation,
    /// `None` if the state still holds.
    pub(crate) to: Option<Citation>,
    /// The oracle's finding, if the state is an error that an oracle reported.
    pub(crate) finding: Option<Box<Finding>>,
}

impl State {
    /// Returns when the state held. If it has not ended, the period lasts until `default_end`.
    pub(crate) fn period(&self, default_end: Instant) -> Period {
        Period { start: self.from.at, end: self.to.map_or(default_end, |to| to.at) }
    }
}

/// One event of a series.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occurrence {
    pub record: Citation,
    /// A number whose meaning depends on the kind of condition: a measurement such as a delay in
    /// microseconds, the `request_key` of a decision, or 0 if there is none.
    pub detail: u64,
}

impl Occurrence {
    /// Returns whether the event was logged with `ConditionLog::add_event_about_failure`.
    pub(crate) const fn is_about_failure(&self) -> bool {
        self.detail == ABOUT_FAILURE
    }
}

/// A fact that is true of each of some events, and says nothing about the time between them.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    /// When the first event began. A delay, for example, begins before the record that ends it.
    pub began: Instant,
    /// The events, oldest first. Never empty.
    pub events: Vec<Occurrence>,
}

impl Series {
    pub(crate) fn last(&self) -> Citation {
        self.events[self.events.len() - 1].record
    }
}

/// When a fact was true, and the records that show it.
#[derive(Clone, Debug)]
pub(crate) enum Support {
    State(State),
    Series(Series),
}

/// One entry of the log.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    pub fact: Fact,
    pub support: Support,
}

impl Condition {
    pub(crate) const fn state(&self) -> Option<&State> {
        match &self.support {
            Support::State(state) => Some(state),
            Support::Series(_) => None,
        }
    }

    /// Returns the events of a series. A state has none.
    pub(crate) fn events(&self) -> &[Occurrence] {
        match &self.support {
            Support::State(_) => &[],
            Support::Series(series) => &series.events,
        }
    }

    pub(crate) fn finding(&self) -> Option<&Finding> {
        self.state()?.finding.as_deref()
    }

    /// Returns the record at which the condition was first observed.
    pub(crate) fn first(&self) -> Citation {
        match &self.support {
            Support::State(state) => state.from,
            Support::Series(series) => series.events[0].record,
        }
    }

    pub(crate) const fn began(&self) -> Instant {
        match &self.support {
            Support::State(state) => state.from.at,
            Support::Series(series) => series.began,
        }
    }

    /// Measures how much of this condition falls between `begin` and `end`: for a state its
    /// duration in microseconds, and for a series `EVENT_EXTENT` for each event. Returns 0 only if
    /// the condition lies entirely outside that period.
    pub(crate) fn extent(&self, Period { start: begin, end }: Period) -> u64 {
        let Period { start: from, end: to } = match &self.support {
            Support::State(state) => state.period(end),
            Support::Series(series) => Period { start: series.began, end: series.last().at },
        };
        if from > end || to < begin {
            return 0;
        }
        match &self.support {
            // Add 1, so that even a state without duration has an extent.
            Support::State(_) => to.min(end).since(from.max(begin)).0 + 1,
            Support::Series(Series { events, .. }) => {
                let before_begin = events.partition_point(|event| event.record.at < begin);
                let up_to_end = events.partition_point(|event| event.record.at <= end);
                // Count at least one event, even if the period falls between two of them.
                up_to_end.saturating_sub(before_begin).max(1) as u64 * EVENT_EXTENT
            }
        }
    }
}

/// The conditions of one run, in the order in which they were logged.
///
/// A rule logs an event with `add_event`, or with `add_sample` if it has a measurement. It logs a
/// state with `open` and `close` if it sees the start and the end, or with `set_open_states` if it
/// recomputes everything that currently holds.
#[derive(Debug, Default)]
pub(crate) struct ConditionLog {
    pub conditions: Vec<Condition>,
    /// When each in-doubt participant of a transaction learned its outcome, or `None` if it has not
    /// yet. Keyed by the participant and the transaction's `request_key`.
    pub in_doubt_until: BTreeMap<(Address, u64), Option<Instant>>,
    /// For each recurring event, such as a drop on one link, the index of its latest series.
    latest: BTreeMap<Fact, usize>,
}

/// The states that one detection rule has logged and not yet ended, each with its index in the log.
pub(crate) type OpenStates = BTreeMap<Fact, usize>;

impl ConditionLog {
    /// Returns the index of the new entry, or `None` if the log is full.
    fn push(&mut self, fact: Fact, support: Support) -> Option<usize> {
        let index = self.conditions.len();
        if index >= CONDITIONS_MAX {
            return None;
        }
        self.conditions.push(Condition { fact, support });
        Some(index)
    }

    /// Logs a state that begins at `record`. Returns its index, or `None` if the log is full.
    pub(crate) fn open(
        &mut self,
        fact: Fact,
        record: &Record,
        finding: Option<&Finding>,
    ) -> Option<usize> {
        let finding = finding.cloned().map(Box::new);
        self.push(fact, Support::State(State { from: Citation::of(record), to: None, finding }))
    }

    /// Ends the state that `open` logged at `index`.
    pub(crate) fn close(&mut self, index: usize, record: &Record) {
        if let Support::State(state) = &mut self.conditions[index].support {
            state.to = Some(Citation::of(record));
        }
    }

    /// Replaces `open`, the states that a detection rule considers ongoing, with `facts`. Logs the
    /// start of each new state and the end of each state that is no longer in `facts`.
    pub(crate) fn set_open_states(
        &mut self,
        open: &mut OpenStates,
        facts: Vec<Fact>,
        record: &Record,
    ) {
        for (_, index) in open.extract_if(.., |fact, _| !facts.contains(fact)) {
            self.close(index, record);
        }
        for fact in facts {
            if open.contains_key(&fact) {
                continue;
            }
            if let Some(index) = self.open(fact.clone(), record, None) {
                open.insert(fact, index);
            }
        }
    }

    /// Changes the kind of the latest series of `fact`, when later records qualify what it showed.
    pub(crate) fn amend(&mut self, fact: &Fact, kind: ConditionKind) {
        if let Some(index) = self.latest.remove(fact) {
            self.conditions[index].fact.kind = kind;
        }
    }

    /// Changes the kind of the state at `index`, when its end qualifies what it showed.
    pub(crate) fn amend_state(&mut self, index: usize, kind: ConditionKind) {
        self.conditions[index].fact.kind = kind;
    }

    /// Logs one event, in the same series as its recent occurrences.
    pub(crate) fn add_event(&mut self, fact: Fact, record: &Record) {
        self.add_sample(fact, record, record.at, 0);
    }

    /// Like `add_event`, for a message that carries a request or a value of the failure that is
    /// being explained.
    pub(crate) fn add_event_about_failure(&mut self, fact: Fact, record: &Record) {
        self.add_sample(fact, record, record.at, ABOUT_FAILURE);
    }

    /// Logs one event that began at `began` and has a measurement, such as a delay.
    pub(crate) fn add_sample(&mut self, fact: Fact, record: &Record, began: Instant, detail: u64) {
        let event = Occurrence { record: Citation::of(record), detail };
        if let Some(index) = self.latest.get(&fact)
            && let Support::Series(series) = &mut self.conditions[*index].support
            && began.since(series.last().at) <= MERGE_GAP_MAX
        {
            series.began = series.began.min(began);
            series.events.push(event);
            return;
        }

        let series = Series { began, events: vec![event] };
        if let Some(index) = self.push(fact.clone(), Support::Series(series)) {
            self.latest.insert(fact, index);
        }
    }
}

/// Packs a request's client and serial number into one integer, which fits `Occurrence::detail`.
pub(crate) const fn request_key((client, serial): Request) -> u64 {
    CallId { client, serial, attempt: 0 }.key()
}
