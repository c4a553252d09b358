//! Detects a node that cannot receive updates, or cannot send them.
//!
//! If keys are written often, each update that such a node misses or fails to spread is soon
//! superseded, so none stays undelivered for long. The detector therefore adds up the time that a
//! node spends waiting, over all updates. For example, n3 misses ten updates in a row, and each is
//! superseded after 1 s. Its wait to receive is then 10 s. The wait ends when any update from
//! another node reaches n3, even an outdated one.
//!
//! The eventual delivery oracle drives the detector. It calls `record_delivery` for each
//! update that arrives, `sample` at intervals with the waiting nodes, and `overdue` to get the
//! result.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventId, Instant, Span};

use super::RECENT;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WaitingTo {
    Receive,
    Send,
}

/// A node that has an update to receive or to send.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waiter {
    pub node: Address,
    pub direction: WaitingTo,
    /// The key of the update.
    pub key: u64,
    /// The event that first stored the update.
    pub event: EventId,
}

/// A node's wait to receive or send any update.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    /// The node, with the first update that it waited for.
    pub waiter: Waiter,
    pub since: Instant,
    /// The time spent waiting, without the periods in which the node had nothing to wait for.
    total: Span,
    /// The time of the last sample in which the node was waiting.
    last_waiting_at: Instant,
}

/// The ongoing waits, at most one for each node and direction.
#[derive(Clone, Debug, Default)]
pub(super) struct OneWayDetector {
    waits: SmallMap<(Address, WaitingTo), Wait>,
    last_sample: Instant,
}

impl OneWayDetector {
    /// Records that `receiver` got an update that `writer` created. This shows that `receiver`
    /// can receive and that `writer` can send. A node that stores its own update shows neither.
    pub(crate) fn record_delivery(&mut self, receiver: Address, writer: Address) {
        if receiver != writer {
            self.waits.remove(&(receiver, WaitingTo::Receive));
            self.waits.remove(&(writer, WaitingTo::Send));
        }
    }

    /// Starts all waits again, because a fault has ended or a node has stopped or started.
    pub(crate) fn reset(&mut self) {
        self.waits.clear();
    }

    /// Adds the time since the last sample to the wait of each listed node. A node that is listed
    /// for several updates counts once in each direction.
    pub(crate) fn sample(&mut self, waiters: Vec<Waiter>, now: Instant) {
        let elapsed = now.since(self.last_sample);
        self.last_sample = now;

        let mut counted = BTreeSet::new();
        for waiter in waiters {
            let id = (waiter.node, waiter.direction);
            if !counted.insert(id) {
                continue;
            }
            if let Some(wait) = self.waits.get_mut(&id) {
                wait.total = wait.total + elapsed;
                wait.last_waiting_at = now;
            } else {
                let wait = Wait { waiter, since: now, total: Span::ZERO, last_waiting_at: now };
                self.waits.insert(id, wait);
            }
        }
    }

    /// Returns a wait that has reached `bound` in total, and was still going on recently.
    pub(crate) fn overdue(&self, bound: Span, now: Instant) -> Option<&Wait> {
        self.waits
            .values()
            .find(|wait| wait.total >= bound && now.since(wait.last_waiting_at) < RECENT)
    }
}
