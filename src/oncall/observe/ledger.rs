//! Follows what the store commits, to find out whether it stalls or loses an acknowledged write.

use std::collections::{BTreeMap, BTreeSet};

use crate::oncall::Node;
use crate::sim::{ClientReport, EventKind, Instant, Op, ProtocolEvent, Record, Span};

/// The shortest time without a commit that an election alone does not explain.
const STALL_MIN: Span = Span::millis(800);

/// A time in which the store committed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stall {
    For(Span),
    ToTheEnd,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    /// The request of each committed log entry. Values are not compared, as a node may forge them.
    log: Vec<u64>,
    /// When the log grew.
    commits: Vec<Instant>,
    /// When each replica last applied an entry.
    applied: BTreeMap<Node, Instant>,
    acknowledged: Vec<u64>,
    /// The requests whose committed entries were replaced by others.
    overwritten: BTreeSet<u64>,
}

impl Ledger {
    pub(super) fn observe(&mut self, record: &Record) {
        match record.what {
            EventKind::Client(ClientReport::Returned { call, op: Op::Write { .. }, outcome })
                if outcome.failure().is_none() =>
            {
                self.acknowledged.push(call.key());
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                self.applied.extend(record.who.and_then(Node::at).map(|node| (node, record.at)));
                let index = slot as usize - 1;
                if self.log.get(index).is_some_and(|request| *request != entry.value) {
                    self.overwritten.extend(self.log.drain(index..));
                }
                if index == self.log.len() {
                    self.overwritten.remove(&entry.value);
                    self.log.push(entry.value);
                    self.commits.push(record.at);
                }
            }
            _ => {}
        }
    }

    pub const fn acknowledged_writes(&self) -> usize {
        self.acknowledged.len()
    }

    pub fn overwritten_writes(&self) -> usize {
        self.acknowledged.iter().filter(|it| self.overwritten.contains(it)).count()
    }

    pub fn has_applied_since(&self, node: Node, since: Instant) -> bool {
        self.applied.get(&node).is_some_and(|at| *at > since)
    }

    /// Returns the stall that began at `at`, if there was one.
    pub fn stall_from(&self, at: Instant) -> Option<Stall> {
        // Entries that a quorum already had are still committed for a moment.
        let settled = at + Span(STALL_MIN.0 / 2);
        match self.commits.iter().find(|commit| **commit > settled) {
            Some(next) => (next.since(at) >= STALL_MIN).then(|| Stall::For(next.since(at))),
            None => Some(Stall::ToTheEnd),
        }
    }
}
