//! Detects a partitioned store by tracking which nodes have recently received each other's writes.
//!
//! A newer version supersedes an older one. If both sides of a partition accept writes, each side's
//! own writes hide the updates that it never received, so neither appears to lag for long. The
//! partition shows only in that neither side stores anything that the other wrote.

use imbl::OrdMap;

use crate::sim::collections::{SmallMap, Table};
use crate::sim::{Address, Instant, Span};

/// Interval between partition checks, each of which scans all recorded pairs of nodes.
const CHECK_INTERVAL: Span = Span::millis(250);

/// Tracks when each node last stored a write from each other node.
#[derive(Clone, Debug)]
pub(super) struct PartitionDetector {
    /// Two groups of nodes count as partitioned if they exchange no writes for this long. This is
    /// twice the delivery time bound, so that a write made in the first half of the period has had
    /// time to arrive.
    silence_min: Span,
    /// The last time that a node stored another node's write, by (receiver, writer).
    last_received: OrdMap<(Address, Address), Instant>,
    /// The last time that each node came up. A recently restarted node has received no writes yet,
    /// and must not be mistaken for one side of a partition.
    up_since: SmallMap<Address, Instant>,
    last_check: Instant,
}

impl PartitionDetector {
    /// Creates an empty tracker. `within` is the time allowed for an update to reach every node.
    pub fn new(within: Span) -> PartitionDetector {
        let (last_received, up_since) = (OrdMap::new(), SmallMap::new());
        PartitionDetector {
            silence_min: within + within,
            last_received,
            up_since,
            last_check: Instant::ZERO,
        }
    }

    /// Records that `who` stored a write from `writer`.
    pub fn record_write(&mut self, who: Address, writer: Address, now: Instant) {
        if who != writer {
            self.last_received.insert((who, writer), now);
        }
    }

    /// Records that node `who` restarted or resumed.
    pub fn record_up(&mut self, who: Address, now: Instant) {
        self.up_since.insert(who, now);
    }

    /// Returns whether a partition check is due, and if so restarts the interval.
    pub fn is_check_due(&mut self, now: Instant) -> bool {
        let due = now.since(self.last_check) >= CHECK_INTERVAL;
        if due {
            self.last_check = now;
        }
        due
    }

    /// Returns the key whose replicas have differed the longest because of a partition. Returns
    /// `None` unless they have differed for at least `silence_min` and the running nodes, `up`, are
    /// split into groups that exchange no writes.
    ///
    /// `differing` lists the keys whose replicas differ, as (start of the difference, key).
    pub fn longest_divergence(
        &self,
        differing: impl Iterator<Item = (Instant, u64)>,
        up: impl Iterator<Item = Address>,
        now: Instant,
    ) -> Option<u64> {
        let (since, key) = differing.min()?;
        (self.exceeds_silence_min(since, now) && self.are_partitioned(up, now)).then_some(key)
    }

    /// Returns whether at least `silence_min` has passed since `since`. Nodes that exchange no
    /// writes for that long count as partitioned.
    fn exceeds_silence_min(&self, since: Instant, now: Instant) -> bool {
        now.since(since) >= self.silence_min
    }

    /// Returns whether `nodes` form at least two groups that have not recently exchanged writes.
    fn are_partitioned(&self, nodes: impl Iterator<Item = Address>, now: Instant) -> bool {
        let settled = |who: &Address| {
            self.up_since.get(who).is_none_or(|up_since| self.exceeds_silence_min(*up_since, now))
        };
        // Union-find: nodes that recently exchanged writes are on the same side.
        let mut joined = Table::default();
        for ((one, two), _) in
            self.last_received.iter().filter(|(_, at)| !self.exceeds_silence_min(**at, now))
        {
            let (one, two) = (find_root(&mut joined, *one), find_root(&mut joined, *two));
            *joined.get_or_insert_with(one.max(two), || one) = one.min(two);
        }
        let mut sides = nodes.filter(settled).map(|who| find_root(&mut joined, who));
        sides.next().is_some_and(|first| sides.any(|side| side != first))
    }
}

/// Returns the union-find representative of the group that contains `who`, with path compression.
fn find_root(joined: &mut Table<Address, Address>, who: Address) -> Address {
    let mut side = who;
    while let Some(next) = joined.get(side).copied().filter(|next| *next != side) {
        side = next;
    }
    *joined.get_or_insert_with(who, || side) = side;
    side
}
