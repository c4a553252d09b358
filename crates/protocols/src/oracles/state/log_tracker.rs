//! The oracles' view of each node's log and of the decided log.
//!
//! Logs are never compared entry by entry. Each entry carries a chain hash of itself and all
//! earlier entries, so two logs are equal up to a slot if their hashes match there, and binary
//! search finds where they diverge. The 1 in 2^64 risk of a hash collision is accepted.
//!
//! A *slot* is a position in a log, from 1. The type `Slot`, however, is the content of one: a
//! request and its epoch (term, ballot or view). The *decided log* (`LogTracker`) holds the first
//! entry that any node committed in each slot. Each node's `Log` tracks how far it matches:
//!
//! ```text
//! slot          1  2  3  4
//! decided log   a  b  c
//! node's log    a  b  x  y     matching_prefix_len = 2
//! ```

use std::collections::BTreeMap;

use faultlab_sim::collections::ChunkedList;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, EventId, Slot};
use faultlab_support::invariant;

/// One entry of a node's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The entry's value and epoch.
    pub slot: Slot,
    /// Hash of this entry and all earlier entries.
    pub chain: u64,
    /// The trace record that added the entry.
    pub event: EventId,
}

/// Extends the chain hash of a log by one entry.
fn chain_hash(previous_hash: u64, slot: Slot) -> u64 {
    mix(previous_hash ^ mix(slot.epoch ^ mix(slot.value ^ mix(slot.content))))
}

/// One node's log. Slots are numbered from 1.
#[derive(Clone, Debug, Default)]
pub struct Log {
    entries: ChunkedList<Entry>,
    /// Cumulative hash of all entries in the log.
    cumulative_hash: u64,
    matching_prefix_len: u64,
}

impl Log {
    /// Returns the number of entries, which is also the last slot.
    pub fn len(&self) -> u64 {
        self.entries.len() as u64
    }

    /// Returns the entry in `slot` (1-based).
    pub fn get(&self, slot: u64) -> Option<&Entry> {
        self.entries.get(usize::try_from(slot.checked_sub(1)?).ok()?)
    }

    /// Returns how many leading entries of this log match the decided (committed) log.
    pub(crate) fn matching_prefix_len(&self) -> u64 {
        self.matching_prefix_len
    }

    /// Returns the length of the common prefix of two logs.
    pub(crate) fn common(&self, other: &Log) -> u64 {
        last_true(self.len().min(other.len()), |slot| self.hash_at(slot) == other.hash_at(slot))
    }

    fn hash_at(&self, slot: u64) -> Option<u64> {
        self.get(slot).map(|entry| entry.chain)
    }

    /// Appends an entry.
    pub(crate) fn push(&mut self, slot: Slot, event: EventId) -> Entry {
        self.cumulative_hash = chain_hash(self.cumulative_hash, slot);
        let entry = Entry { slot, chain: self.cumulative_hash, event };
        self.entries.push(entry);
        entry
    }

    /// Truncates the log to `len` entries and returns the first removed entry.
    pub(crate) fn truncate(&mut self, len: u64) -> Option<Entry> {
        let first = self.get(len + 1).copied()?;
        self.entries.truncate(len as usize);
        self.cumulative_hash = self.entries.last().map_or(0, |entry| entry.chain);
        self.matching_prefix_len = self.matching_prefix_len.min(len);
        Some(first)
    }

    /// Replaces the log's contents. Entries in the common prefix keep their original trace records.
    pub(super) fn restore(&mut self, slots: &[Slot], event: EventId) {
        let pairs = slots.iter().zip(self.entries.iter());
        let common_len = pairs.take_while(|(slot, entry)| **slot == entry.slot).count();
        self.truncate(common_len as u64);
        for slot in &slots[common_len..] {
            self.push(*slot, event);
        }
    }

    /// Increments `matching_prefix_len` if this log's next entry matches the committed log. One
    /// step is enough, because a single append or commit adds at most one matching entry.
    pub(super) fn extend_match(&mut self, decided: &LogTracker) {
        let next = self.matching_prefix_len + 1;
        if next > decided.len() || next > self.len() {
            return;
        }
        // The hash of the last decided slot is cached, so it needs no lookup.
        let decided_hash = if next == decided.len() {
            Some(decided.cumulative_hash)
        } else {
            decided.hash_at(next)
        };
        if self.hash_at(next) == decided_hash {
            self.matching_prefix_len = next;
        }
    }

    /// Recomputes the length of the prefix that matches the decided log.
    pub(super) fn recompute_match(&mut self, decided: &LogTracker) {
        let len = self.len().min(decided.len());
        self.matching_prefix_len =
            last_true(len, |slot| self.hash_at(slot) == decided.hash_at(slot));
    }
}

/// Binary-searches for the last slot in `1..=len` that satisfies `predicate`, or returns 0 if none
/// does. The slots that satisfy it must form a prefix.
fn last_true(len: u64, predicate: impl Fn(u64) -> bool) -> u64 {
    if len == 0 || predicate(len) {
        return len;
    }
    let mut known_true = 0;
    let mut known_false = len;
    while known_false - known_true > 1 {
        let middle = known_true + (known_false - known_true) / 2;
        if predicate(middle) {
            known_true = middle;
        } else {
            known_false = middle;
        }
    }
    known_true
}

/// The first decision made for a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Decision {
    /// The decided value and its epoch.
    pub entry: Slot,
    /// The first node to learn the decision.
    pub(crate) first_node: Address,
    /// The epoch in which the first node learned the decision.
    pub(crate) epoch: u64,
    /// The trace record of the decision.
    pub event: EventId,
    /// For an acknowledged write, the trace record in which the client received the
    /// acknowledgement.
    pub acknowledged: Option<EventId>,
    /// Cumulative hash of this decision and all earlier ones, comparable with the hashes in a
    /// node's log.
    cumulative_hash: u64,
}

impl Decision {
    /// Creates an unacknowledged decision.
    pub(crate) fn new(entry: Slot, first_node: Address, epoch: u64, event: EventId) -> Decision {
        Decision { entry, first_node, epoch, event, acknowledged: None, cumulative_hash: 0 }
    }
}

/// The decided log, which every node's log should match.
#[derive(Clone, Debug, Default)]
pub struct LogTracker {
    decided_prefix: ChunkedList<Decision>,
    /// Decisions that arrived out of order, while an earlier slot is still undecided.
    out_of_order: BTreeMap<u64, Decision>,
    /// For each epoch, the last slot decided in that epoch or an earlier one.
    last_slot_by_epoch: BTreeMap<u64, u64>,
    /// The last slot that contains an acknowledged write.
    acknowledged: u64,
    /// Cumulative hash of the decided log, up to its first undecided slot.
    cumulative_hash: u64,
}

impl LogTracker {
    /// Returns the length of the contiguous decided prefix, which is also its last slot.
    pub fn len(&self) -> u64 {
        self.decided_prefix.len() as u64
    }

    /// Returns the first decision for `slot`, or `None` unless it and all earlier slots are
    /// decided.
    pub fn get(&self, slot: u64) -> Option<&Decision> {
        self.decided_prefix.get(usize::try_from(slot.checked_sub(1)?).ok()?)
    }

    /// Returns the first decision for `slot`, even if an earlier slot is still undecided.
    pub(crate) fn find(&self, slot: u64) -> Option<&Decision> {
        self.get(slot).or_else(|| self.out_of_order.get(&slot))
    }

    /// Returns the last slot that contains an acknowledged write, or 0.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Returns the last slot decided in `epoch` or earlier, or 0.
    pub fn decided_up_to(&self, epoch: u64) -> u64 {
        self.last_slot_by_epoch.range(..=epoch).next_back().map_or(0, |(_, slot)| *slot)
    }

    /// Records the first decision for a slot.
    pub(super) fn decide(&mut self, slot: u64, decision: Decision) {
        invariant!(slot > 0 && self.find(slot).is_none(), "only the first of a slot is kept");
        if slot > self.len() + 1 {
            self.out_of_order.insert(slot, decision);
            return;
        }
        self.push(decision);
        while let Some(next) = self.out_of_order.remove(&(self.len() + 1)) {
            self.push(next);
        }
    }

    fn push(&mut self, decision: Decision) {
        self.cumulative_hash = chain_hash(self.cumulative_hash, decision.entry);
        self.decided_prefix.push(Decision { cumulative_hash: self.cumulative_hash, ..decision });
        let slot = self.decided_prefix.len() as u64;
        self.last_slot_by_epoch.entry(decision.epoch).or_default();
        // Each epoch maps to the last slot decided in it or in an earlier epoch. Update the later
        // epochs too, since a stale leader may decide a slot after they have begun.
        for (_, last_slot) in self.last_slot_by_epoch.range_mut(decision.epoch..) {
            *last_slot = slot;
        }
    }

    fn hash_at(&self, slot: u64) -> Option<u64> {
        self.get(slot).map(|decision| decision.cumulative_hash)
    }

    /// Records that a decided write was acknowledged to its client.
    pub(super) fn acknowledge(&mut self, slot: u64, event: EventId) {
        let Some(index) = slot.checked_sub(1) else { return };
        let decision = if slot <= self.len() {
            self.decided_prefix.get_mut(index as usize)
        } else {
            self.out_of_order.get_mut(&slot)
        };
        if let Some(decision) = decision {
            decision.acknowledged.get_or_insert(event);
            self.acknowledged = self.acknowledged.max(slot);
        }
    }

    /// Iterates over the acknowledged log slots in `(after, up_to]`. Scans at most `SCAN_MAX`
    /// slots.
    pub(crate) fn acknowledged_in(
        &self,
        after: u64,
        up_to: u64,
    ) -> impl Iterator<Item = (u64, &Decision)> {
        (after + 1..=up_to.min(after + SCAN_MAX))
            .filter_map(|slot| self.get(slot).map(|decision| (slot, decision)))
            .filter(|(_, decision)| decision.acknowledged.is_some())
    }
}

/// Maximum number of log slots to scan when listing the acknowledged writes that a node lacks.
const SCAN_MAX: u64 = 1_000;

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(epoch: u64, value: u64) -> Slot {
        Slot { epoch, value, content: 0 }
    }

    fn log(slots: &[(u64, u64)]) -> Log {
        let mut log = Log::default();
        for (epoch, value) in slots {
            log.push(slot(*epoch, *value), EventId(0));
        }
        log
    }

    #[test]
    fn common_finds_the_divergence_point() {
        let long: Vec<(u64, u64)> = (1..=100).map(|k| (1, k)).collect();
        for parted in 0..100 {
            let mut other = long.clone();
            other[parted].0 = 2;
            assert_eq!(log(&long).common(&log(&other)), parted as u64);
        }
        assert_eq!(log(&long).common(&log(&long[..40])), 40);
    }

    #[test]
    fn out_of_order_decision_waits_for_earlier_slots() {
        let mut log_tracker = LogTracker::default();
        let decision =
            |value| Decision::new(slot(1, value), Address::Node(1), 1, EventId(value as u32));
        log_tracker.decide(2, decision(20));
        assert_eq!((log_tracker.len(), log_tracker.find(2).map(|d| d.entry.value)), (0, Some(20)));
        log_tracker.decide(1, decision(10));
        assert_eq!(log_tracker.len(), 2);
        let mut log = log(&[(1, 10), (1, 20), (1, 30)]);
        log.recompute_match(&log_tracker);
        assert_eq!(log.matching_prefix_len(), 2);
    }

    #[test]
    fn restore_keeps_the_common_prefix() {
        let mut log = log(&[(1, 10), (1, 20), (1, 30)]);
        let slots = [slot(1, 10), slot(2, 20)];
        log.restore(&slots, EventId(9));
        let events: Vec<u32> = (1..=2).filter_map(|s| log.get(s)).map(|e| e.event.0).collect();
        assert_eq!((log.len(), events), (2, vec![0, 9]));
    }
}
