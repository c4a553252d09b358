//! Follows what the store commits, to find out whether it stalls or loses an acknowledged write.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{ClientReport, EventKind, Instant, Op, ProtocolEvent, Record, Span};

use crate::oncall::Node;

/// The shortest time without a commit that an election alone does not explain.
const STALL_MIN: Span = Span::millis(800);

/// A time in which the store committed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stall {
    For(Span),
    ToTheEnd,
}

#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// The request of each committed log entry. Values are not compared, as a node may forge them.
    log: Vec<u64>,
    /// When the log grew.
    commits: Vec<Instant>,
    /// When each replica last applied an entry.
    applied: BTreeMap<Node, Instant>,
    /// The write requests whose success a client has seen.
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
            EventKind::Noted(ProtocolEvent::Decided { slot: log_index, entry }) => {
                if let Some(replica) = record.who.and_then(Node::at) {
                    self.applied.insert(replica, record.at);
                }
                // Log indexes count from 1. An entry's `value` identifies its request.
                self.commit(log_index as usize - 1, entry.value, record.at);
            }
            _ => {}
        }
    }

    /// Notes that a replica has committed `request` at `index`. If the log had another request
    /// there, that one and all later ones are overwritten.
    fn commit(&mut self, index: usize, request: u64, at: Instant) {
        if self.log.get(index).is_some_and(|committed| *committed != request) {
            self.overwritten.extend(self.log.drain(index..));
        }
        // Only the first replica to commit an entry extends the log. A request that was overwritten
        // is no longer lost once it is committed again.
        if index == self.log.len() {
            self.overwritten.remove(&request);
            self.log.push(request);
            self.commits.push(at);
        }
    }

    pub(crate) const fn acknowledged_writes(&self) -> usize {
        self.acknowledged.len()
    }

    pub(crate) fn overwritten_writes(&self) -> usize {
        self.acknowledged.iter().filter(|request| self.overwritten.contains(request)).count()
    }

    pub(crate) fn has_applied_since(&self, node: Node, since: Instant) -> bool {
        self.applied.get(&node).is_some_and(|at| *at > since)
    }

    /// Returns the stall that began at `at`, if there was one.
    pub(crate) fn stall_from(&self, at: Instant) -> Option<Stall> {
        // Ignore commits just after `at`, because entries that a quorum already had are still
        // committed for a moment.
        let ignored_until = at + Span(STALL_MIN.0 / 2);
        let Some(next_commit) = self.commits.iter().find(|commit| **commit > ignored_until) else {
            return Some(Stall::ToTheEnd);
        };
        let gap = next_commit.since(at);
        (gap >= STALL_MIN).then_some(Stall::For(gap))
    }
}
