//! Detects a node that cannot receive updates, or cannot send them.
//!
//! If keys are written often, each update that such a node misses or fails to spread is soon
//! superseded, so none stays undelivered for long. The detector therefore adds up the time for
//! which a node has had an update to receive or to send, since it last did so.

use std::collections::BTreeSet;

use super::RECENT;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, Direction, EventId, Instant, Span};

/// A node's wait to receive or send any update.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    /// The key of the first update that the node waited for, and the event that stored it.
    pub update: (u64, EventId),
    pub since: Instant,
    total: Span,
    last_seen: Instant,
}

#[derive(Clone, Debug, Default)]
pub(super) struct OneWayDetector {
    waits: SmallMap<(Address, bool), Wait>,
    last_sample: Instant,
}

impl OneWayDetector {
    /// Records that `who` stored a write from `writer`.
    pub fn record_write(&mut self, who: Address, writer: Address) {
        if who != writer {
            self.waits.remove(&(who, false));
            self.waits.remove(&(writer, true));
        }
    }

    /// Starts all waits again, because a fault has ended or a node has stopped or started.
    pub fn reset(&mut self) {
        self.waits.clear();
    }

    /// Adds the time since the last sample to the wait of each listed node.
    pub fn sample(&mut self, waiting: Vec<(Address, Direction, (u64, EventId))>, now: Instant) {
        let elapsed = now.since(std::mem::replace(&mut self.last_sample, now));
        let mut counted = BTreeSet::new();
        for (who, way, update) in waiting {
            let id = (who, way == Direction::Send);
            if counted.insert(id) {
                let first = Wait { update, since: now, total: Span::ZERO, last_seen: now };
                let extend = |it: &mut Wait| (it.total, it.last_seen) = (it.total + elapsed, now);
                self.waits.entry(id).and_modify(extend).or_insert(first);
            }
        }
    }

    /// Returns a node that has waited for `within` in total, and was still waiting recently.
    pub fn overdue(&self, within: Span, now: Instant) -> Option<(Address, Direction, Wait)> {
        let is_overdue = |wait: &Wait| wait.total >= within && now.since(wait.last_seen) < RECENT;
        let (&(who, sends), wait) = self.waits.iter().find(|(_, wait)| is_overdue(wait))?;
        Some((who, if sends { Direction::Send } else { Direction::Receive }, *wait))
    }
}
