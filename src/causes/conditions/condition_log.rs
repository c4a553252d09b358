//! A log of the abnormal conditions (such as a lost quorum) in a run, with their nodes and
//! durations.

use std::collections::BTreeMap;

use super::condition_kind::ConditionKind;
use crate::oracles::Finding;
use crate::sim::{Address, EventId, FaultId, Instant, Record, Span};

/// Occurrences of the same event that are at most this far apart are merged into one log entry.
const MERGE_GAP_MAX: Span = Span::secs(2);
/// Maximum number of conditions in a log, which bounds its memory. Later ones are ignored.
const CONDITIONS_MAX: usize = 100_000;

/// The kind of an abnormal condition and the nodes that it concerns, without its timing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fact {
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
    pub const fn of_cluster(kind: ConditionKind) -> Fact {
        Fact { kind, node: None, peer: None, label: "", fault: None }
    }

    pub const fn at_node(node: Address, kind: ConditionKind) -> Fact {
        Fact { kind, node: Some(node), peer: None, label: "", fault: None }
    }

    pub const fn between(node: Address, peer: Address, kind: ConditionKind) -> Fact {
        Fact { kind, node: Some(node), peer: Some(peer), label: "", fault: None }
    }

    pub fn caused_by(self, fault: Option<FaultId>) -> Fact {
        Fact { fault, ..self }
    }

    pub fn labelled(self, label: &'static str) -> Fact {
        Fact { label, ..self }
    }
}

/// One entry of the log: an abnormal state that lasted for a period, or an event that recurred
/// during a period.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    pub fact: Fact,
    pub since: Instant,
    /// When the state ended or the event last occurred. `None` if the state still holds.
    pub until: Option<Instant>,
    /// The trace record at which the condition was first observed.
    pub event: EventId,
    pub observed: Instant,
    /// Number of occurrences if the condition is a recurring event, or 0 if it is a lasting state.
    pub count: u64,
    /// The largest value measured over the event's occurrences, such as a delay in microseconds.
    pub peak: u64,
    /// The oracle's finding, if the condition is an error that an oracle reported.
    pub finding: Option<Box<Finding>>,
}

impl Condition {
    /// Measures how much of this condition falls between `begin` and `end`. A lasting state is
    /// measured by its duration in microseconds, and a recurring event by 1000 times its number of
    /// occurrences.
    pub fn extent(&self, (begin, end): (Instant, Instant)) -> u64 {
        let until = self.until.unwrap_or(end);
        if self.since > end || until < begin {
            return 0;
        }
        let overlap = until.min(end).since(self.since.max(begin)).0 + 1;
        match self.count {
            0 => overlap,
            count => {
                let share = overlap as f64 / (until.since(self.since).0 + 1) as f64;
                ((count as f64 * share).max(1.0) * 1e3) as u64
            }
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct ConditionLog {
    pub conditions: Vec<Condition>,
    /// For each recurring event, such as messages being dropped on one link, the index of its
    /// latest entry in `conditions`.
    latest: BTreeMap<Fact, usize>,
}

/// The abnormal states that one detection rule has logged and not yet ended, each with its index in
/// the log.
pub(crate) type OpenStates = BTreeMap<Fact, usize>;

impl ConditionLog {
    /// Logs a condition that begins at `record` and has no end yet. Returns its index, or `None` if
    /// the log is full.
    pub fn open(&mut self, fact: Fact, record: &Record) -> Option<usize> {
        let (since, event) = (record.at, record.id);
        let index = Some(self.conditions.len()).filter(|length| *length < CONDITIONS_MAX)?;
        let (until, count, peak, finding) = (None, 0, 0, None);
        self.conditions.push(Condition {
            fact,
            since,
            until,
            event,
            observed: since,
            count,
            peak,
            finding,
        });
        Some(index)
    }

    pub fn close(&mut self, index: usize, at: Instant) {
        self.conditions[index].until = Some(at);
    }

    /// Replaces `open`, the abnormal states that a detection rule considers ongoing, with `facts`.
    /// Logs the start of each new state and the end of each state that is no longer in `facts`.
    pub fn set_open_states(&mut self, open: &mut OpenStates, facts: Vec<Fact>, record: &Record) {
        for (_, index) in open.extract_if(.., |fact, _| !facts.contains(fact)) {
            self.close(index, record.at);
        }
        for fact in facts {
            if !open.contains_key(&fact) {
                open.extend(self.open(fact.clone(), record).map(|index| (fact, index)));
            }
        }
    }

    /// Logs one occurrence of an event, merging it with recent occurrences of the same event.
    pub fn add_event(&mut self, fact: Fact, record: &Record) {
        self.add_sample(fact, record, record.at, 0);
    }

    /// Logs one occurrence of an event that began at `since`. `size` is a measurement, such as a
    /// delay, of which the log keeps the maximum.
    pub fn add_sample(&mut self, fact: Fact, record: &Record, since: Instant, size: u64) {
        let is_recent = |index: &usize| {
            self.conditions[*index].until.is_some_and(|last| since.since(last) <= MERGE_GAP_MAX)
        };
        let index = self.latest.get(&fact).copied().filter(is_recent).or_else(|| {
            let index = self.open(fact.clone(), record)?;
            self.latest.insert(fact, index);
            Some(index)
        });
        if let Some(condition) = index.map(|index| &mut self.conditions[index]) {
            condition.since = condition.since.min(since);
            condition.until = Some(record.at);
            condition.count += 1;
            condition.peak = condition.peak.max(size);
        }
    }
}
