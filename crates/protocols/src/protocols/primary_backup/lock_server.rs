//! The lock server, which grants one lease at a time. The holder of the lease is the primary.
//!
//! Each new lease gets a higher number, its *epoch*, and `State::granted` is the latest. The server
//! frees a lease that is not renewed in time. After a restart, it does not know the holder, so it
//! denies all requests until any lease from before the crash must have expired
//! (`State::awaits_old_lease`).
//!
//! `requested_at` is a time on the requester's clock. The server only echoes it, because the
//! requester counts the lease from that time.

use faultlab_sim::{Address, Awaited, DecisionKind, Instant, Reaction};

use super::message::Message;
use super::{Delta, Step, Timer};

impl Step<'_> {
    /// Boots the lock server. After a restart, an earlier lease may still be valid, so the server
    /// grants no new lease for a full lease period.
    pub(super) fn boot_lock_server(&mut self) {
        if self.state.awaits_old_lease {
            self.arm_expiry_timer();
        }
    }

    /// Restarts the timer that frees the lease. The `margin` allows for a holder whose clock is
    /// slow.
    fn arm_expiry_timer(&mut self) {
        let timeout = self.protocol.spec.lease + self.protocol.spec.margin;
        self.out.arm(Timer::LeaseOver, timeout..=timeout);
    }

    /// Handles a lease request: grants the lease unless another node holds it.
    ///
    /// The current holder also sends this request if it missed the grant or stepped down. It then
    /// gets a new epoch. Reusing the old epoch would be unsafe, because the holder may have
    /// forgotten which writes it made in it. The epoch is persisted before it is sent, so that
    /// epochs keep increasing across restarts.
    pub(super) fn on_acquire(&mut self, from: Address, requested_at: Instant) {
        let is_held_by_other = self.state.holder.is_some_and(|holder| holder != from);
        if is_held_by_other || self.state.awaits_old_lease {
            return self.deny(from);
        }

        self.state.granted += 1;
        self.state.holder = Some(from);
        self.out.react(Reaction::GrantsLease { epoch: self.state.granted });
        self.out.save(Delta::Grant(self.state.granted));
        self.out.send(from, Message::Granted { epoch: self.state.granted, at: requested_at });
        self.arm_expiry_timer();
    }

    /// Renews the holder's lease. After expiry, the holder must acquire a new lease with a new
    /// epoch.
    pub(super) fn on_renew(&mut self, from: Address, epoch: u64, requested_at: Instant) {
        if self.state.holder != Some(from) || epoch != self.state.granted {
            return self.deny(from);
        }
        self.out.react(Reaction::RenewsLease);
        self.out.send(from, Message::Granted { epoch, at: requested_at });
        self.arm_expiry_timer();
    }

    fn deny(&mut self, to: Address) {
        self.out.react(Reaction::DeniesLease);
        self.out.send(to, Message::Denied { epoch: self.state.granted, holder: self.state.holder });
    }

    /// Handles the expiry timer: frees a lease that was not renewed, or ends the wait after a
    /// restart.
    pub(super) fn release_expired_lease(&mut self) {
        if let Some(holder) = self.state.holder {
            self.out.decide(DecisionKind::timeout(Awaited::LeaseRenewal, holder));
        }
        self.state.holder = None;
        self.state.awaits_old_lease = false;
    }
}
