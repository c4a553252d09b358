//! What a restart changes: the member's probe numbers, and what its peers tell it.
//!
//! A restarted member assumes that all others are alive, and the gossip about earlier failures has
//! ended. Its own probes would take up to two passes through the group to find them. So the acks
//! to its first pings list every known failure. Similarly, the widely used SWIM library
//! `memberlist` sends its whole state to a member that joins.
//!
//! A probe has the same number as the protocol period it starts in. The number has two parts, so
//! that a peer can tell from a ping that its sender has just restarted:
//!
//! ```text
//!   high 40 bits: time of the boot, in µs | low 24 bits: periods since the boot
//! ```
//!
//! A member that has been up since the start of the run booted at time 0.

use faultlab_sim::{Address, Instant};

use super::message::{Body, Health, Message};
use super::probing::Step;

/// Number of low bits of a period number that count the periods since the boot. The high bits
/// differ for each boot, so a late ack to a probe from an earlier boot matches no later probe.
const COUNT_BITS: u32 = 24;

/// Returns the period number of a member that boots at `now`, by its monotonic clock.
pub(super) const fn period_at_boot(now: Instant) -> u64 {
    now.0 << COUNT_BITS
}

/// Returns how many periods a member has started since it booted.
pub(super) const fn periods_since_boot(period: u64) -> u64 {
    period % (1 << COUNT_BITS)
}

impl Step<'_> {
    /// Returns whether the probe `number` is among its sender's first after a restart. The very
    /// first is not enough, because it may be lost, or reach a member that has just restarted too.
    pub(crate) fn is_rejoining(&self, number: u64) -> bool {
        let boot_time = number >> COUNT_BITS;
        let has_restarted = boot_time != 0;
        // Allow as many probes as the number of times that an update is gossiped.
        let retransmit_limit = u64::from(self.swim.tellings());
        has_restarted && periods_since_boot(number) <= retransmit_limit
    }

    /// Sends a message that also lists every member that is suspected or declared dead.
    pub(crate) fn send_with_failures(&mut self, to: u16, body: Body) {
        let mut updates = self.updates_for(to);
        let gossiped: Vec<u16> = updates.iter().map(|update| update.of).collect();
        let failed = self.state.suspects.iter().map(|(_, node)| node).chain(&self.state.dead);
        for node in failed.filter(|node| !gossiped.contains(node)) {
            let mut update = self.state.as_update(*node);
            // Report a dead member only as suspect. It may have come back since it was declared
            // dead, and can then refute the suspicion.
            if self.swim.spec.suspicion {
                update.claim.health = Health::Suspect;
            }
            updates.push(update);
        }
        self.state.sent += 1;
        self.out.send(Address::Node(to), Message { body, updates });
    }
}
