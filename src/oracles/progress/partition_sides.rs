//! Detects a partitioned store by tracking which nodes have recently received each other's writes.
//!
//! A newer version supersedes an older one. If both sides of a partition accept writes, each side's
//! own writes hide the updates that it never received, so neither appears to lag for long. The
//! partition shows only in that neither side stores anything that the other wrote.

use imbl::OrdMap;

use crate::sim::collections::Table;
use crate::sim::{Address, Instant, Span};

/// Interval between partition checks, each of which scans all recorded pairs of nodes.
const CHECK_INTERVAL: Span = Span::millis(250);

/// Tracks when each node last stored a write from each other node.
#[derive(Clone, Debug)]
pub(super) struct Sides {
    /// Time without exchanged writes after which two groups of nodes count as separate sides of a
    /// partition. It is twice the time allowed for delivery, so that any write from its first half
    /// has had time to arrive.
    silent: Span,
    /// The last time that a node stored another node's write, by (receiver, writer).
    took: OrdMap<(Address, Address), Instant>,
    /// The last time that each node came up. A recently restarted node has received no writes yet,
    /// and must not be mistaken for one side of a partition.
    rose: OrdMap<Address, Instant>,
    looked: Instant,
}

impl Sides {
    /// Creates an empty tracker. `within` is the time allowed for an update to reach every node.
    pub fn new(within: Span) -> Sides {
        let (took, rose) = (OrdMap::new(), OrdMap::new());
        Sides { silent: within + within, took, rose, looked: Instant::ZERO }
    }

    /// Records that `who` stored a write from `writer`.
    pub fn takes(&mut self, who: Address, writer: Address, now: Instant) {
        if who != writer {
            self.took.insert((who, writer), now);
        }
    }

    /// Records that node `who` restarted or resumed.
    pub fn rises(&mut self, who: Address, now: Instant) {
        self.rose.insert(who, now);
    }

    /// Returns whether a partition check is due, and if so restarts the interval.
    pub fn is_time(&mut self, now: Instant) -> bool {
        let due = now.since(self.looked) >= CHECK_INTERVAL;
        if due {
            self.looked = now;
        }
        due
    }

    /// Returns the key whose replicas have differed the longest, if a partition is the cause: they
    /// have differed for at least `silence_min`, and the running nodes `up` form separate sides.
    /// `differing` yields each differing key with the time since which it has differed.
    pub fn longest_divergence(
        &self,
        unlike: impl Iterator<Item = (Instant, u64)>,
        up: impl Iterator<Item = Address>,
        now: Instant,
    ) -> Option<u64> {
        let (since, key) = unlike.min()?;
        (self.is_long(since, now) && self.are_partitioned(up, now)).then_some(key)
    }

    /// Returns whether enough time has passed since `since` for a lack of exchanged writes to
    /// indicate a partition.
    fn is_long(&self, since: Instant, now: Instant) -> bool {
        now.since(since) >= self.silent
    }

    /// Returns whether `nodes` form at least two groups that have not recently exchanged writes.
    fn are_partitioned(&self, nodes: impl Iterator<Item = Address>, now: Instant) -> bool {
        let settled =
            |who: &Address| self.rose.get(who).is_none_or(|rose| self.is_long(*rose, now));
        // Union-find: nodes that recently exchanged writes are on the same side.
        let mut joined = Table::default();
        for ((one, two), _) in self.took.iter().filter(|(_, at)| !self.is_long(**at, now)) {
            let (one, two) = (side_of(&mut joined, *one), side_of(&mut joined, *two));
            *joined.get_or(one.max(two), || one) = one.min(two);
        }
        let mut sides = nodes.filter(settled).map(|who| side_of(&mut joined, who));
        sides.next().is_some_and(|first| sides.any(|side| side != first))
    }
}

/// Returns the union-find representative of the group that contains `who`, with path compression.
fn side_of(joined: &mut Table<Address, Address>, who: Address) -> Address {
    let mut side = who;
    while let Some(next) = joined.get(side).copied().filter(|next| *next != side) {
        side = next;
    }
    *joined.get_or(who, || side) = side;
    side
}
