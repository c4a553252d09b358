//! Anti-entropy: each replica compares versions with its peers, round robin.
//!
//! A replica sends a *digest*, which lists its version of each key in a range. The peer responds
//! with its newer values and the keys that it wants, and then receives the values of those keys.
//!
//! ```text
//! initiator                                 peer
//!     ── Digest { versions } ───────────────►
//!     ◄─ Differences { copies, wanted } ─────
//!     ── Differences { wanted copies } ─────►
//! ```
//!
//! The `reconciliation` setting turns anti-entropy on, and `anti_entropy` is its interval.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use faultlab_sim::{Address, ProtocolEvent, Reaction};

use super::coordinator::Step;
use super::message::Message;
use super::replica_store::{Version, VersionedValue};
use super::{DIGEST_MAX, Timer};

impl Step<'_> {
    /// Starts an anti-entropy exchange: sends the next peer this replica's versions for one range
    /// of keys.
    pub(super) fn start_anti_entropy(&mut self) {
        self.out.arm(Timer::Reconcile, self.protocol.spec.anti_entropy.0.clone());
        if !self.protocol.spec.reconciliation || self.protocol.nodes < 2 {
            return;
        }
        let peer = self.next_peer();

        // The digest's key range ends just before the first key that does not fit, and the
        // following range starts at that key.
        let first = self.state.next_key;
        let mut versions: Vec<(u64, Version)> = self
            .state
            .store
            .from(first)
            .take(DIGEST_MAX + 1)
            .map(|(key, stored)| (key, stored.version))
            .collect();
        let first_omitted = versions.get(DIGEST_MAX).map(|(key, _)| *key);
        let last = first_omitted.map_or(u64::MAX, |key| key - 1);
        versions.truncate(DIGEST_MAX);

        // If this peer is the last of the round robin, every peer has now had a digest of the
        // current key range. Move on to the next range, or back to key 0 after the last.
        if self.peer_after(peer) == self.first_peer() {
            self.state.next_key = first_omitted.unwrap_or(0);
        }
        self.out.send(Address::Node(peer), Message::Digest { from: first, to: last, versions });
    }

    /// Advances the round robin and returns the next peer.
    fn next_peer(&mut self) -> u16 {
        self.state.next_peer = self.peer_after(self.state.next_peer);
        self.state.next_peer
    }

    fn first_peer(&self) -> u16 {
        self.peer_after(self.state.me)
    }

    /// Returns the peer after `node`, wrapping around and skipping this node.
    fn peer_after(&self, node: u16) -> u16 {
        let after = |node: u16| node % self.protocol.nodes + 1;
        let next = after(node);
        if next == self.state.me { after(next) } else { next }
    }

    /// Compares a peer's digest with the local store and replies with any differences.
    pub(super) fn on_digest(
        &mut self,
        from: u16,
        keys: &RangeInclusive<u64>,
        versions: &[(u64, Version)],
    ) {
        let store = &self.state.store;
        let peer_versions: BTreeMap<u64, Version> =
            versions.iter().take(DIGEST_MAX).copied().collect();

        // Send the values that the peer lacks or has in an older version, and request those that
        // this replica lacks or has in an older version.
        let newer_values: Vec<(u64, VersionedValue)> = store
            .from(*keys.start())
            .take_while(|(key, _)| keys.contains(key))
            .filter(|(key, stored)| {
                peer_versions.get(key).is_none_or(|version| *version < stored.version)
            })
            .take(DIGEST_MAX)
            .collect();
        let mut wanted = Vec::new();
        for (key, version) in peer_versions {
            if store.get(key).is_none_or(|stored| stored.version < version) {
                wanted.push(key);
            }
        }

        let differs = !newer_values.is_empty() || !wanted.is_empty();
        self.out.react(Reaction::Compares { differs });
        if differs {
            self.out
                .send(Address::Node(from), Message::Differences { entries: newer_values, wanted });
        }
    }

    /// Stores the entries received from a peer and sends the ones that it requested.
    pub(super) fn on_differences(
        &mut self,
        from: u16,
        values: Vec<(u64, VersionedValue)>,
        wanted: &[u64],
    ) {
        let mut repaired = false;
        for (key, versioned) in values.into_iter().take(DIGEST_MAX) {
            repaired |= self.store_if_newer(key, versioned);
        }
        // Tell the UI what this message caused. Only the first `react` counts, so skip this one if
        // the message repaired nothing and requests values. `Sends` below is then reported instead.
        if repaired || wanted.is_empty() {
            self.out.react(Reaction::Stores { is_newer: repaired });
        }
        // Record in the trace that anti-entropy has repaired a stale value.
        if repaired {
            let from = Address::Node(from);
            self.out.note(ProtocolEvent::Contained { by: "reconciliation", from });
        }

        let entry_of = |key: &u64| Some((*key, self.state.store.get(*key)?));
        let requested: Vec<_> = wanted.iter().take(DIGEST_MAX).filter_map(entry_of).collect();
        self.out.react(Reaction::Sends(requested.len()));
        if !requested.is_empty() {
            let response = Message::Differences { entries: requested, wanted: Vec::new() };
            self.out.send(Address::Node(from), response);
        }
    }
}
