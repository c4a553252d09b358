//! The event queue, ordered by time and then by insertion.
//!
//! A single heap would sift every message past many timers that expire much later. Instead, a
//! timing wheel with short ticks serves messages, and one with long ticks serves timers. Each wheel
//! holds one entry per tick, and a heap takes the overflow.
//!
//! A timing wheel is a circular array with one bucket per tick of time. An entry goes to the first
//! of `near`, `far` and `overflow` that has room for it, and `pop` takes the earliest of all three.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use faultlab_support::invariant;

use crate::collections::Slab;
use crate::time::Instant;

/// A queue entry, packed so that one comparison orders two entries: time (64 bits), insertion
/// number (40 bits) and slab slot (24 bits).
type Entry = u128;

/// Sentinel that sorts after every entry.
const NEVER: Entry = Entry::MAX;

const SLOT_BITS: u32 = 24;
const SEQUENCE_BITS: u32 = 40;
/// Maximum number of pending events, many times what 1,000 nodes need.
const PENDING_MAX: u32 = 1 << SLOT_BITS;

/// Number of ticks in a timing wheel: 1,024, or one per bit in the 16 words of `Wheel::occupied`.
const TICKS: usize = 64 * u16::BITS as usize;

/// A priority queue of events. The events live in a slab, so only 16-byte entries are sorted.
#[derive(Clone, Debug)]
pub(crate) struct Queue<T> {
    /// Timing wheel for events in the next 16 ms, which covers most message latencies.
    near: Wheel<16>,
    /// Timing wheel for events in the next 2 s, which covers most client timeouts.
    far: Wheel<2_048>,
    overflow: BinaryHeap<Reverse<Entry>>,
    /// The earliest entry outside the `near` wheel, that is, in the `far` wheel or the overflow
    /// heap.
    first_beyond_near: Entry,
    slab: Slab<T>,
    sequence: u64,
}

impl<T> Queue<T> {
    pub(crate) fn new() -> Self {
        Queue {
            near: Wheel::new(),
            far: Wheel::new(),
            overflow: BinaryHeap::new(),
            first_beyond_near: NEVER,
            slab: Slab::new(),
            sequence: 0,
        }
    }

    #[inline(always)]
    pub(crate) fn push(&mut self, at: Instant, pending: T) {
        let slot = self.slab.insert(pending);
        self.insert_entry(at, slot);
    }

    fn insert_entry(&mut self, at: Instant, slot: u32) {
        assert!(slot < PENDING_MAX, "more is to come than any world needs");
        self.sequence += 1;
        invariant!(self.sequence < 1 << SEQUENCE_BITS, "a run ends before 2^40 events");
        let entry =
            Entry::from(at.0) << 64 | Entry::from(self.sequence << SLOT_BITS | u64::from(slot));
        if !self.near.try_insert(entry) {
            self.first_beyond_near = self.first_beyond_near.min(entry);
            if !self.far.try_insert(entry) {
                self.overflow.push(Reverse(entry));
            }
        }
    }

    #[inline]
    pub(crate) fn pop(&mut self) -> Option<(Instant, T)> {
        let entry = if self.near.first < self.first_beyond_near {
            self.near.pop()
        } else {
            self.pop_beyond_near()?
        };
        self.near.advance_wheel(entry);
        self.far.advance_wheel(entry);
        Some((time_of(entry), self.slab.remove(slot_of(entry))))
    }

    fn pop_beyond_near(&mut self) -> Option<Entry> {
        let entry = if self.far.first < self.first_in_overflow() {
            self.far.pop()
        } else {
            self.overflow.pop()?.0
        };
        self.first_beyond_near = self.far.first.min(self.first_in_overflow());
        Some(entry)
    }

    fn first_in_overflow(&self) -> Entry {
        self.overflow.peek().map_or(NEVER, |Reverse(entry)| *entry)
    }

    /// Returns the largest number of events that were ever pending at once.
    pub(crate) fn peak_len(&self) -> usize {
        self.slab.peak_len()
    }

    /// Returns the number of pending events.
    pub(crate) fn len(&self) -> usize {
        self.slab.len()
    }

    #[inline]
    pub(crate) fn next_at(&self) -> Option<Instant> {
        (self.len() > 0).then_some(time_of(self.near.first).min(time_of(self.first_beyond_near)))
    }

    /// Iterates over the pending events in no particular order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Instant, &T)> {
        let overflow = self.overflow.iter().map(|Reverse(entry)| *entry);
        let entries = self.near.iter().chain(self.far.iter()).chain(overflow);
        entries.map(|entry| (time_of(entry), &self.slab[slot_of(entry)]))
    }
}

/// A timing wheel for the next `TICKS` ticks of `TICK_US` microseconds, with at most one entry per
/// tick.
#[derive(Clone, Debug)]
struct Wheel<const TICK_US: u64> {
    /// The timing wheel's current tick. No entry is due earlier.
    tick: u64,
    entries: Box<[Entry; TICKS]>,
    /// Bitmap of the occupied positions in `entries`. For fast scanning, `nonzero_words` has one
    /// bit for each nonzero word of this bitmap.
    occupied: [u64; u16::BITS as usize],
    nonzero_words: u16,
    /// The earliest entry in the timing wheel, or `NEVER` if it is empty.
    first: Entry,
}

impl<const TICK_US: u64> Wheel<TICK_US> {
    const fn tick_of(entry: Entry) -> u64 {
        time_of(entry).0 / TICK_US
    }

    const fn bucket_of(entry: Entry) -> usize {
        (Self::tick_of(entry) % TICKS as u64) as usize
    }

    fn new() -> Self {
        let entries = Box::new([0; TICKS]);
        Wheel { tick: 0, entries, occupied: [0; _], nonzero_words: 0, first: NEVER }
    }

    /// Tries to insert an entry into the timing wheel. Returns `false` if another entry is due in
    /// the same tick, or if the entry's time is outside the wheel's range.
    #[inline]
    fn try_insert(&mut self, entry: Entry) -> bool {
        let bucket = Self::bucket_of(entry);
        // A tick in the past wraps around to a huge number, so it is out of range too.
        let ticks_ahead = Self::tick_of(entry).wrapping_sub(self.tick);
        if ticks_ahead >= TICKS as u64 || self.is_occupied(bucket) {
            return false;
        }
        self.entries[bucket] = entry;
        self.occupied[bucket / 64] |= 1 << (bucket % 64);
        self.nonzero_words |= 1 << (bucket / 64);
        self.first = self.first.min(entry);
        true
    }

    /// Removes the earliest entry. The wheel must not be empty.
    #[inline]
    fn pop(&mut self) -> Entry {
        let first = self.first;
        let bucket = Self::bucket_of(first);
        let word = bucket / 64;
        let bit = bucket % 64;

        // Free the bucket. If its word is now zero, also clear the word's bit, without a branch.
        self.occupied[word] &= !(1 << bit);
        self.nonzero_words &= !(u16::from(self.occupied[word] == 0) << word);

        // Find the next earliest entry by scanning the `occupied` bitmap. Take the next set bit in
        // the current 64-bit word if there is one, and otherwise the first set bit in the next
        // nonzero word.
        let later_bits = self.occupied[word] >> bit << bit;
        // Rotate the following word's bit to position 0, so that the count wraps around the wheel.
        let empty_words =
            self.nonzero_words.rotate_right(word as u32 + 1).trailing_zeros() as usize;
        let next_word = (word + 1 + empty_words) % self.occupied.len();
        // This is an `if` that hints to the compiler to avoid a branch.
        let (word, bits) = std::hint::select_unpredictable(
            later_bits != 0,
            (word, later_bits),
            (next_word, self.occupied[next_word]),
        );
        self.first = match bits {
            0 => NEVER,
            _ => self.entries[word * 64 + bits.trailing_zeros() as usize],
        };
        first
    }

    /// Moves the timing wheel's current tick forward to the time of `entry`, which was just popped
    /// from the event queue.
    #[inline]
    fn advance_wheel(&mut self, entry: Entry) {
        self.tick = self.tick.max(Self::tick_of(entry));
    }

    fn is_occupied(&self, bucket: usize) -> bool {
        self.occupied[bucket / 64] & 1 << (bucket % 64) != 0
    }

    fn iter(&self) -> impl Iterator<Item = Entry> {
        let words = (0..self.occupied.len()).filter(|word| self.occupied[*word] != 0);
        let buckets = words.flat_map(|word| word * 64..(word + 1) * 64);
        buckets.filter(|bucket| self.is_occupied(*bucket)).map(|bucket| self.entries[bucket])
    }
}

const fn time_of(entry: Entry) -> Instant {
    Instant((entry >> 64) as u64)
}

const fn slot_of(entry: Entry) -> u32 {
    entry as u32 & (PENDING_MAX - 1)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::rng::mix;

    #[test]
    fn entry_just_beyond_wheel_does_not_wrap_around() {
        for tick in [16, 2_048] {
            for last in 1_020..1_030 {
                // A timing wheel holds only one entry per tick. Schedule two events at time zero,
                // so that the second overflows from the queue's `near` wheel into its `far` wheel.
                let instants = [0, 0, 500 * tick, last * tick].map(Instant);
                let mut queue = Queue::new();
                for at in &instants {
                    queue.push(*at, ());
                }
                assert_eq!(instants.map(|_| queue.pop()), instants.map(|at| Some((at, ()))));
            }
        }
    }

    #[test]
    fn matches_a_sorted_list() {
        // `spread` is how far ahead events are scheduled, in microseconds. The queue has two timing
        // wheels, which reach about 16 ms and 2 s ahead, so include values around those boundaries.
        for (seed, spread) in
            (0..).zip([1, 40, 2_000, 16_384, 16_500, 40_000, 2_100_000, 9_000_000])
        {
            let (mut queue, mut sorted) = (Queue::new(), BTreeSet::new());
            let mut now = 0_u64;
            for made in 0..20_000_u64 {
                let salt = mix(seed << 32 | made);
                if salt % 100 < if made % 2_000 < 1_000 { 55 } else { 40 } {
                    // Sometimes schedule an event earlier than the last one popped. This also
                    // happens in real runs: popping a canceled timer does not advance the
                    // simulator's clock.
                    let back = if salt.is_multiple_of(7) { spread / 2 } else { 0 };
                    let at = Instant(now.saturating_sub(back) + mix(salt) % spread);
                    queue.push(at, made);
                    sorted.insert((at, made));
                } else {
                    let first = sorted.pop_first();
                    assert_eq!(queue.pop(), first, "spread {spread}, turn {made}");
                    now = first.map_or(now, |(at, _)| at.0);
                }
                assert_eq!(queue.next_at(), sorted.first().map(|(at, _)| *at));
                if made % 500 == 0 {
                    let listed: BTreeSet<_> = queue.iter().map(|(at, made)| (at, *made)).collect();
                    assert_eq!((queue.len(), &listed), (sorted.len(), &sorted));
                }
            }
        }
    }
}
