//! A node's disk: durable state, pending writes and crash behavior.
//!
//! A correct disk acknowledges a write once it is durable. A disk with a volatile cache
//! acknowledges it earlier. The two are indistinguishable until the power fails.
//!
//! A write is a `P::Delta`, a change to the protocol's durable state `P::Stable`. It takes one of
//! two paths, and the node sees an acknowledgement as soon as it leaves `pending`:
//!
//! ```text
//! write ──> pending ────────────── sync ──────────────> stable
//!              └───── cache ──> cached ──── settle ───────┘
//! ```
//!
//! No timer flushes the cache. Instead, an operation that depends on the durable state first calls
//! `settle` to flush the writes that are due.

use std::collections::VecDeque;

use super::network::Latency;
use super::node_runtime_state::CrashDurability;
use crate::protocol::{Flip, Protocol, WriteId};
use crate::time::{Instant, Span};

/// Disk settings from the scenario, before any fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DiskSpec {
    /// Time until a write is durable (fsync latency).
    pub sync: Latency,
    /// Durability mode: which writes survive a crash.
    pub durability: CrashDurability,
}

impl DiskSpec {
    pub(crate) const fn durability(&self) -> CrashDurability {
        self.durability
    }
}

impl Default for DiskSpec {
    fn default() -> DiskSpec {
        DiskSpec { sync: Latency::Fixed(Span::micros(500)), durability: CrashDurability::Durable }
    }
}

/// One node's disk.
#[derive(Debug)]
pub struct Disk<P: Protocol> {
    /// The durable state, or `None` if the disk is empty.
    stable: Option<P::Stable>,
    /// Unacknowledged writes, oldest first.
    pending: VecDeque<P::Delta>,
    /// Sequence number of the latest acknowledged write.
    synced: WriteId,
    /// Acknowledged writes in the volatile cache, oldest first, each with the time at which it
    /// becomes durable.
    cached: VecDeque<(Instant, P::Delta)>,
    /// Durability mode: which writes survive a crash.
    pub durability: CrashDurability,
    /// An intact copy of the durable state, as a mirror disk would hold, used to repair corruption.
    /// `None` unless a bit has been flipped.
    mirror: Option<P::Stable>,
    /// The latest write before the last crash, if that crash kept the pending writes. It tells the
    /// restarted node which writes survived without having been acknowledged.
    kept_up_to: Option<WriteId>,
}

impl<P: Protocol> Clone for Disk<P> {
    fn clone(&self) -> Self {
        Disk {
            stable: self.stable.clone(),
            pending: self.pending.clone(),
            synced: self.synced,
            cached: self.cached.clone(),
            durability: self.durability,
            mirror: self.mirror.clone(),
            kept_up_to: self.kept_up_to,
        }
    }
}

impl<P: Protocol> Disk<P> {
    /// Creates a disk with the given initial contents.
    pub fn new(stable: Option<P::Stable>, durability: CrashDurability) -> Self {
        Disk {
            stable,
            pending: VecDeque::new(),
            synced: WriteId(0),
            cached: VecDeque::new(),
            durability,
            mirror: None,
            kept_up_to: None,
        }
    }

    /// Returns the durable state.
    pub fn stable(&self) -> Option<&P::Stable> {
        self.stable.as_ref()
    }

    /// Returns the durable state as it will be once any corruption has been repaired.
    pub(crate) fn intact(&self) -> Option<&P::Stable> {
        self.mirror.as_ref().or(self.stable.as_ref())
    }

    /// Returns the sequence number of the latest acknowledged write.
    pub fn synced(&self) -> WriteId {
        self.synced
    }

    /// Returns the sequence number of the latest write.
    pub fn written(&self) -> WriteId {
        WriteId(self.synced.0 + self.pending.len() as u64)
    }

    pub(crate) fn kept_up_to(&self) -> Option<WriteId> {
        self.kept_up_to
    }

    /// Queues a write and returns its sequence number. The write is not yet durable.
    pub fn write(&mut self, delta: P::Delta) -> WriteId {
        self.pending.push_back(delta);
        self.written()
    }

    /// Returns the number of writes that are not durable, including acknowledged ones in the cache.
    pub(crate) fn unstable(&self, now: Instant) -> u64 {
        let cached = self.cached.iter().filter(|(due, _)| *due > now).count();
        (cached + self.pending.len()) as u64
    }

    /// Flushes the cache, then persists and acknowledges all writes up to `up_to`. Returns whether
    /// any write was newly acknowledged.
    pub fn sync(&mut self, up_to: WriteId) -> bool {
        let end_of_time = Instant(u64::MAX);
        self.settle(end_of_time);
        let before = self.synced;
        while self.synced < up_to {
            let Some(delta) = self.pending.pop_front() else { break };
            self.persist(&delta);
            self.synced.0 += 1;
        }
        self.synced > before
    }

    /// Acknowledges all writes up to `up_to`, but keeps them in the volatile cache until `due`.
    /// Returns whether any write was newly acknowledged.
    pub(crate) fn cache(&mut self, up_to: WriteId, due: Instant) -> bool {
        let before = self.synced;
        while self.synced < up_to {
            let Some(delta) = self.pending.pop_front() else { break };
            self.cached.push_back((due, delta));
            self.synced.0 += 1;
        }
        self.synced > before
    }

    /// Flushes writes from the disk's volatile cache to durable storage, if their flush time is
    /// `now` or earlier.
    pub(crate) fn settle(&mut self, now: Instant) {
        while let Some((_, delta)) = self.cached.pop_front_if(|(due, _)| *due <= now) {
            self.persist(&delta);
        }
    }

    fn persist(&mut self, delta: &P::Delta) {
        P::persist(self.stable.get_or_insert_default(), delta);
        if let Some(mirror) = &mut self.mirror {
            P::persist(mirror, delta);
        }
    }

    /// Flips one bit of the durable state. Returns `false` if there was nothing to flip.
    pub(crate) fn flip(&mut self, bit: u64) -> bool {
        let Some(stable) = &mut self.stable else { return false };
        let before = stable.clone();
        let flipped = P::flip(Flip::Stable(stable), bit);
        if flipped {
            self.mirror.get_or_insert(before);
        }
        flipped
    }

    /// Returns whether the durable state passes its checksum. No checksum is computed: the mirror
    /// exists exactly while the state is corrupt.
    pub(crate) fn is_sound(&self) -> bool {
        self.mirror.is_none()
    }

    /// Repairs corruption by restoring the mirror's copy.
    pub(crate) fn repair(&mut self) {
        if let Some(mirror) = self.mirror.take() {
            self.stable = Some(mirror);
        }
    }

    /// Simulates a crash according to the durability mode. Returns the number of writes lost.
    pub fn crash(&mut self, now: Instant) -> u64 {
        self.settle(now);
        let written = self.written();
        let durability = self.durability;
        self.kept_up_to = (durability == CrashDurability::Durable).then_some(written);
        let lost_writes = match durability {
            CrashDurability::Durable => {
                self.sync(written);
                0
            }
            CrashDurability::UnsyncedLost => (self.cached.len() + self.pending.len()) as u64,
            CrashDurability::Wiped => {
                // Every write since the node started is lost, and the durable state counts as one
                // more.
                let lost = if self.stable.is_some() { written.0 + 1 } else { written.0 };
                self.stable = None;
                self.mirror = None;
                lost
            }
        };

        self.pending.clear();
        self.cached.clear();
        // Sequence numbers start again after a restart.
        self.synced = WriteId(0);
        lost_writes
    }
}

/// The object-safe interface through which the kernel uses a disk.
pub(crate) trait AnyDisk {
    /// Acknowledges all writes up to sequence number `up_to`. They stay in the disk's volatile
    /// cache until `cached_until`, or become durable immediately if that is `None`. Returns the
    /// latest acknowledged sequence number, or `None` if there was no new write.
    fn confirm(
        &mut self,
        now: Instant,
        up_to: WriteId,
        cached_until: Option<Instant>,
    ) -> Option<WriteId>;
    /// Simulates a crash, in which `durability` decides which writes survive. Returns the number of
    /// writes lost.
    fn crash_in(&mut self, durability: CrashDurability, now: Instant) -> u64;
    /// Flips one bit of the state that is durable at `now`. Returns `false` if there was nothing to
    /// flip.
    fn flip_at(&mut self, now: Instant, bit: u64) -> bool;
    fn unstable(&self, now: Instant) -> u64;
    fn is_sound(&self) -> bool;
    fn repair(&mut self);
}

impl<P: Protocol> AnyDisk for Disk<P> {
    fn confirm(
        &mut self,
        now: Instant,
        up_to: WriteId,
        cached_until: Option<Instant>,
    ) -> Option<WriteId> {
        let has_new_writes = match cached_until {
            Some(due) => {
                self.settle(now);
                self.cache(up_to, due)
            }
            None => self.sync(up_to),
        };
        has_new_writes.then_some(self.synced)
    }

    fn crash_in(&mut self, durability: CrashDurability, now: Instant) -> u64 {
        self.durability = durability;
        self.crash(now)
    }

    fn flip_at(&mut self, now: Instant, bit: u64) -> bool {
        self.settle(now);
        self.flip(bit)
    }

    fn unstable(&self, now: Instant) -> u64 {
        Disk::unstable(self, now)
    }

    fn is_sound(&self) -> bool {
        Disk::is_sound(self)
    }

    fn repair(&mut self) {
        Disk::repair(self);
    }
}
