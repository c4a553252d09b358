//! Anti-entropy: two nodes compare their stores and resolve all differences (Demers et al., §1.3).
//!
//! The initiator sends a *digest*, which lists its keys with their versions and checksums. The peer
//! responds with the updates that the initiator lacks, and requests those that it lacks itself.
//!
//! ```text
//! initiator                           peer
//!     ── Compare { digest } ──────────►
//!     ◄─ Updates { updates, wants } ───
//!     ── Updates { wanted updates } ──►
//! ```
//!
//! An initiator that only *pulls* receives updates but sends none, and one that only *pushes* does
//! the reverse.

use std::ops::RangeInclusive;

use faultlab_sim::{Address, Reaction};
use smallvec::SmallVec;

use super::event_handlers::{MergeResult, Step};
use super::message::{DigestEntry, Message, Update};
use super::{LINES_MAX, Timer, UPDATES_MAX};

/// The keys in which this node's store differs from a peer's digest.
#[derive(Default)]
struct Differences {
    to_send: SmallVec<u64, 2>,
    to_request: SmallVec<u64, 2>,
}

impl Step<'_> {
    /// Schedules the next anti-entropy exchange.
    pub(crate) fn arm_exchange(&mut self) {
        self.arm_periodic(Timer::Exchange, self.gossip.spec.exchange_period);
    }

    /// Handles the anti-entropy timer: expires tombstones and sends a digest to a random peer.
    pub(crate) fn on_exchange_timer(&mut self) {
        self.arm_exchange();
        self.expire_death_certificates();
        if self.gossip.spec.anti_entropy
            && let Some(to) = self.random_peer()
        {
            let digest = self.next_digest();
            self.out.send(to, digest);
        }

        // The user can turn the `rumours` setting on during a run, and no event tells the node.
        // Check here whether the rumour timer has to be started.
        self.arm_rumour();
    }

    /// Builds a digest of the store, or of the next key range if the store is large.
    fn next_digest(&mut self) -> Message {
        let first = self.state.cursor;
        let mut items = self.state.items.range(first..);
        let entries =
            items.by_ref().take(LINES_MAX).map(|(key, item)| item.digest_entry(*key)).collect();

        // End this digest's range just before the first key that did not fit. The next digest
        // starts at that key, or at key 0 if all keys fitted.
        let first_omitted = items.next().map(|(key, _)| *key);
        self.state.cursor = first_omitted.unwrap_or(0);
        let last = first_omitted.map_or(u64::MAX, |key| key - 1);

        let direction = self.gossip.spec.exchange;
        Message::Compare {
            first,
            last,
            lines: entries,
            pulls: direction.pulls(),
            pushes: direction.pushes(),
        }
    }

    /// Handles a peer's digest of `keys`. Sends the updates that the peer lacks, if it pulls, and
    /// requests those missing locally, if it pushes.
    pub(crate) fn on_digest(
        &mut self,
        from: Address,
        keys: &RangeInclusive<u64>,
        digest: &[DigestEntry],
        peer_pulls: bool,
        peer_pushes: bool,
    ) {
        let mut differences = self.compare(from, keys, digest);
        if !peer_pulls {
            differences.to_send.clear();
        }
        if !peer_pushes {
            differences.to_request.clear();
        }
        self.resolve(from, &differences);
    }

    /// Walks through the store and a peer's digest together. Both are sorted by key.
    fn compare(
        &mut self,
        from: Address,
        keys: &RangeInclusive<u64>,
        digest: &[DigestEntry],
    ) -> Differences {
        let mut differences = Differences::default();
        let mut remote_entries = digest.iter().filter(|entry| keys.contains(&entry.key)).peekable();
        let first = *keys.start();
        // Guard against a reversed range in the received message.
        let last = first.max(*keys.end());

        for (&key, item) in self.state.items.range(first..=last) {
            // The peer's keys below `key` that are still unmatched are missing from this store.
            while let Some(missing) = remote_entries.next_if(|entry| entry.key < key) {
                differences.to_request.push(missing.key);
            }

            // In synchronous mode, an update that has just arrived is withheld until the next
            // round.
            let may_send = !self.withholds(item);
            let Some(remote) = remote_entries.next_if(|entry| entry.key == key) else {
                if may_send {
                    differences.to_send.push(key);
                }
                continue;
            };
            let local = item.digest_entry(key);
            if *remote == local {
                continue;
            }

            // If this node has deleted the key and the peer still has an older value, remember the
            // peer. The trace then shows that the tombstone kept the value from returning.
            let checksums_differ = remote.checksum != local.checksum;
            if checksums_differ && self.blocks_resurrection(item, key, remote.version) {
                self.stale_sender = Some(from);
            }
            // Different values with the same version are exchanged in both directions.
            if remote.version >= local.version {
                differences.to_request.push(key);
            }
            if may_send && remote.version <= local.version {
                differences.to_send.push(key);
            }
        }

        differences.to_request.extend(remote_entries.map(|entry| entry.key));
        differences
    }

    /// Sends and requests the updates in which the stores differ. This takes as many messages as
    /// needed. With only one, the lowest keys would starve the rest.
    fn resolve(&mut self, peer: Address, differences: &Differences) {
        let Differences { to_send, to_request } = differences;
        let message_count = to_send.len().max(to_request.len()).div_ceil(UPDATES_MAX);
        self.out.react(Reaction::Compares { differs: message_count > 0 });

        for index in 0..message_count {
            let offset = index * UPDATES_MAX;
            let updates = self.updates_of(to_send.iter().skip(offset).copied());
            let wants = to_request.iter().skip(offset).take(UPDATES_MAX).copied().collect();
            self.out.send(peer, Message::Updates { updates, wants });
        }
    }

    /// Handles `Updates`: merges the received updates and sends the requested ones.
    pub(crate) fn on_updates(&mut self, from: Address, updates: &[Update], wants: &[u64]) {
        let requested = self.updates_of(wants.iter().take(UPDATES_MAX).copied());
        let mut is_newer = false;
        for update in updates {
            is_newer |= self.merge(from, update) == MergeResult::New;
        }

        self.out.react(if updates.is_empty() {
            Reaction::Sends(requested.len())
        } else {
            Reaction::Stores { is_newer }
        });
        if !requested.is_empty() {
            self.out.send(from, Message::Updates { updates: requested, wants: SmallVec::new() });
        }
    }
}
