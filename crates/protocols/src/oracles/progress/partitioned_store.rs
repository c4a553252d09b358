//! Detects a partitioned store by tracking which nodes have recently received each other's writes.
//!
//! A newer version supersedes an older one. If both sides of a partition accept writes, each side's
//! own writes hide the updates that it never received, so neither appears to lag for long. The
//! partition shows only in that neither side receives anything that the other wrote.

use faultlab_sim::collections::{SmallMap, Table};
use faultlab_sim::{Address, Instant, Span};
use imbl::OrdMap;

/// Interval between partition checks, each of which scans all recorded pairs of nodes.
const CHECK_INTERVAL: Span = Span::millis(250);

/// A key whose replicas differ. Ordered by when they began to.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Divergence {
    pub since: Instant,
    pub key: u64,
}

/// Tracks when each node last received a write from each other node.
#[derive(Clone, Debug)]
pub(super) struct PartitionDetector {
    /// Two groups of nodes count as partitioned if they exchange no writes for this long. This is
    /// twice the delivery time bound, so that a write made in the first half of the period has had
    /// time to arrive.
    silence_min: Span,
    /// The last time that a node received another node's write, by (receiver, writer).
    last_received: OrdMap<(Address, Address), Instant>,
    /// The last time that each node came up. A recently restarted node has received no writes yet,
    /// and must not be mistaken for one side of a partition.
    up_since: SmallMap<Address, Instant>,
    last_check: Instant,
}

impl PartitionDetector {
    /// Creates a detector. `bound` is the time allowed for an update to reach every node.
    pub(crate) fn new(bound: Span) -> PartitionDetector {
        PartitionDetector {
            silence_min: bound + bound,
            last_received: OrdMap::new(),
            up_since: SmallMap::new(),
            last_check: Instant::ZERO,
        }
    }

    /// Records that `receiver` got a write from `writer`.
    pub(crate) fn record_write(&mut self, receiver: Address, writer: Address, now: Instant) {
        if receiver != writer {
            self.last_received.insert((receiver, writer), now);
        }
    }

    /// Records that `node` restarted or resumed.
    pub(crate) fn record_up(&mut self, node: Address, now: Instant) {
        self.up_since.insert(node, now);
    }

    pub(crate) fn is_check_due(&self, now: Instant) -> bool {
        now.since(self.last_check) >= CHECK_INTERVAL
    }

    pub(crate) fn record_check(&mut self, now: Instant) {
        self.last_check = now;
    }

    /// Returns the key whose replicas have differed the longest because of a partition. Returns
    /// `None` unless they have differed for at least `silence_min` and the running nodes are split
    /// into groups that exchange no writes.
    pub(crate) fn longest_divergence(
        &self,
        divergences: impl Iterator<Item = Divergence>,
        running: impl Iterator<Item = Address>,
        now: Instant,
    ) -> Option<u64> {
        let Divergence { since, key } = divergences.min()?;
        if self.is_recent(since, now) {
            return None;
        }
        self.are_partitioned(running, now).then_some(key)
    }

    /// Returns whether `nodes` form at least two groups that have not recently exchanged writes.
    fn are_partitioned(&self, nodes: impl Iterator<Item = Address>, now: Instant) -> bool {
        let mut sides = Sides::default();
        for (&(receiver, writer), &received_at) in &self.last_received {
            if self.is_recent(received_at, now) {
                sides.join(receiver, writer);
            }
        }

        let mut first_side = None;
        for node in nodes {
            // Skip a node that came up recently, since it has not had time to exchange writes.
            if self.up_since.get(&node).is_some_and(|since| self.is_recent(*since, now)) {
                continue;
            }
            let side = sides.find(node);
            match first_side {
                None => first_side = Some(side),
                Some(first) if first != side => return true,
                Some(_) => {}
            }
        }
        false
    }

    fn is_recent(&self, at: Instant, now: Instant) -> bool {
        now.since(at) < self.silence_min
    }
}

/// A union-find structure that groups nodes into the sides of a partition.
#[derive(Default)]
struct Sides {
    /// Each node's parent. The root of a side is its own parent, or has no entry.
    parents: Table<Address, Address>,
}

impl Sides {
    fn join(&mut self, one: Address, other: Address) {
        let one_root = self.find(one);
        let other_root = self.find(other);
        self.set_parent(one_root.max(other_root), one_root.min(other_root));
    }

    /// Returns the root of the side that contains `node`, and shortens the path to it.
    fn find(&mut self, node: Address) -> Address {
        let mut root = node;
        while let Some(&parent) = self.parents.get(root)
            && parent != root
        {
            root = parent;
        }
        self.set_parent(node, root);
        root
    }

    fn set_parent(&mut self, node: Address, parent: Address) {
        *self.parents.get_or_insert_with(node, || parent) = parent;
    }
}
