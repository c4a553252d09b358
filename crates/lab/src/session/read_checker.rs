//! Finds the reads that no correct register could have returned.
//!
//! The linearizability oracle stops at the first violation of each key, so its findings say neither
//! how many reads were affected nor whether that has stopped.
//!
//! A read is stale if another write began after its value was visible, and was itself visible
//! before the read began. A write is *visible* once it has been acknowledged or read.
//!
//! ```text
//! write A  |----|
//! write B          |----|
//! read                     |----|  stale if it returns A
//! ```

use faultlab_protocols::oracles::Operation;
use faultlab_protocols::oracles::failures::{linearizable, regular_register};
use faultlab_sim::client::DELETED;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Record};
use imbl::OrdMap;

use crate::Scenario;
use crate::scenario::build_simulation::checked_properties;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadRead {
    /// The value had been overwritten before the read began.
    Stale,
    /// No client wrote the value, or its write was rejected.
    Wrong,
}

/// The interval in which a write must have taken effect.
#[derive(Clone, Copy, Debug)]
struct Write {
    began: Instant,
    /// When the write was acknowledged or first read.
    visible_at: Option<Instant>,
}

/// The writes of a run. Clones share their memory.
#[derive(Clone, Debug, Default)]
pub struct ReadChecker {
    /// The writes that may have taken effect, by key and value.
    writes: OrdMap<(u64, u64), Write>,
    /// By key and time, the latest start of any write that was visible by then.
    newest_visible: OrdMap<(u64, Instant), Instant>,
    /// Whether the protocol guarantees only that a value was written, and not that it is recent.
    allows_stale: bool,
}

impl ReadChecker {
    /// Returns a checker, unless the scenario is a service graph, whose responses carry no values.
    pub fn new(scenario: &Scenario) -> Option<ReadChecker> {
        if scenario.is_service_graph() {
            return None;
        }
        let properties = checked_properties(scenario);
        let guarantees_freshness = properties.contains(&linearizable::KIND.property)
            || properties.contains(&regular_register::KIND.property);
        Some(ReadChecker { allows_stale: !guarantees_freshness, ..ReadChecker::default() })
    }

    /// Takes note of a write's start or end, and of a value that was read.
    pub fn observe(&mut self, record: &Record) {
        let EventKind::Client(report) = &record.what else { return };
        let is_from_client = matches!(record.who, Some(Address::Client(_)));
        match *report {
            ClientReport::Called { op: Op::Write { key, value }, .. } => {
                self.writes.insert((key, value), Write { began: record.at, visible_at: None });
            }
            ClientReport::Returned { op, outcome, .. } if is_from_client => {
                self.observe_response(op, outcome, record.at);
            }
            _ => {}
        }
    }

    fn observe_response(&mut self, op: Op, outcome: Outcome, now: Instant) {
        match (op, outcome) {
            (Op::Write { key, value }, Outcome::Refused) => {
                // A refused write must not take effect, so any read of its value is wrong.
                self.writes.remove(&(key, value));
            }
            (Op::Write { key, value }, Outcome::Written)
            | (Op::Read { key }, Outcome::Read(Some(value))) => self.make_visible(key, value, now),
            _ => {}
        }
    }

    fn make_visible(&mut self, key: u64, value: u64, now: Instant) {
        // Only the first time counts.
        let Some(&Write { began, visible_at: None }) = self.writes.get(&(key, value)) else {
            return;
        };
        self.writes.insert((key, value), Write { began, visible_at: Some(now) });
        if self.newest_visible_at(key, now).is_none_or(|newest| newest < began) {
            self.newest_visible.insert((key, now), began);
        }
    }

    /// Returns the latest start of any write to `key` that was visible by the time `at`.
    fn newest_visible_at(&self, key: u64, at: Instant) -> Option<Instant> {
        let ((found_key, _), began) = self.newest_visible.get_prev(&(key, at))?;
        (*found_key == key).then_some(*began)
    }

    /// Judges a request that has just ended. Returns `None` unless it is an incorrect read.
    pub fn judge(&self, request: &Operation) -> Option<BadRead> {
        let Op::Read { key } = request.op else { return None };
        let Some((_, Outcome::Read(value))) = request.response else { return None };
        self.judge_read(key, value, request.called_at)
    }

    /// Judges a read of `key` that began at `called_at` and has just returned `value`.
    pub fn judge_read(&self, key: u64, value: Option<u64>, called_at: Instant) -> Option<BadRead> {
        let visible_at = match value {
            // It is unknown which delete the read saw, so it cannot be judged.
            None if self.writes.contains_key(&(key, DELETED)) => return None,
            // The read found no value. That initial state has been visible since the start.
            None => Instant::ZERO,
            Some(value) => match self.writes.get(&(key, value)) {
                Some(write) => write.visible_at?,
                None => return Some(BadRead::Wrong),
            },
        };
        if self.allows_stale {
            return None;
        }

        // The value is stale if a later write was already visible when the read began.
        let just_before_read = Instant(called_at.0.checked_sub(1)?);
        let newest_write_began = self.newest_visible_at(key, just_before_read)?;
        (newest_write_began > visible_at).then_some(BadRead::Stale)
    }
}
