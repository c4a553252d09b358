//! A lease that an instance renews in the background, and without which it serves no requests.
//!
//! A failed renewal is retried until it succeeds. If renewals time out because the service that
//! grants the lease is overloaded, these retries can keep it overloaded.
//!
//! Two timers drive a lease. `Renewal` calls the service that grants it, and the result arrives in
//! `on_renewal`. `Expiry` sets the condition `NO_LEASE`, under which requests fail. Operators can
//! *pause* an instance, which stops both timers.

use faultlab_sim::Span;
use faultlab_sim::event_and_timer_text::NO_LEASE;

use super::RecoveryTimer::{Expiry, Renewal};
use crate::protocols::mesh::instance::Step;
use crate::protocols::mesh::{Answer, Timer};

/// Maximum number of times that the delay between lease renewal attempts doubles, so that the delay
/// fits in 64 bits.
const DOUBLINGS_MAX: u32 = 20;

impl Step<'_> {
    /// Initialises the instance's lease. At the start of the run it already holds one; after a
    /// restart it must request a new one.
    pub(super) fn boot_lease(&mut self, is_restart: bool) {
        if is_restart && self.service.spec.lease.is_some() {
            self.set_impaired(NO_LEASE, true);
            self.arm(Timer::Recovery(Renewal), Span::ZERO);
        } else {
            self.schedule_first_renewal();
        }
    }

    /// Schedules the first renewal and the expiry of this instance's lease. The lease starts with a
    /// random age, so that the instances do not all renew at once.
    pub(super) fn schedule_first_renewal(&mut self) {
        let Some(lease) = &self.service.spec.lease else { return };
        let age = self.out.draw(&(0..=lease.renew_after.0));
        self.arm(Timer::Recovery(Renewal), Span(lease.renew_after.0 - age));
        self.arm(Timer::Recovery(Expiry), Span(lease.duration.0 - age));
    }

    /// Requests a lease at once for a process that has just started without one, and resets the
    /// backoff. The earlier renewals failed because this process was down, so there is no reason to
    /// wait.
    pub(in crate::protocols::mesh::instance) fn request_missing_lease(&mut self) {
        let state = &mut self.state.recovery;
        if state.has_impairment(NO_LEASE) && !state.is_paused() {
            state.failed_renewals = 0;
            self.arm(Timer::Recovery(Renewal), Span::ZERO);
        }
    }

    /// Stops renewing the lease, and stops it from expiring.
    pub(super) fn suspend_lease(&mut self) {
        self.out.disarm(Timer::Recovery(Renewal));
        self.out.disarm(Timer::Recovery(Expiry));
    }

    /// Handles the result of a renewal: extends the lease, or schedules a retry.
    pub(in crate::protocols::mesh::instance) fn on_renewal(&mut self, status: Answer) {
        let Some(lease) = &self.service.spec.lease else { return };
        let Some(dependency) = self.service.spec.depends_on.get(&lease.from) else { return };
        if self.state.recovery.is_paused() {
            return;
        }
        if status.serves() {
            self.state.recovery.failed_renewals = 0;
            self.set_impaired(NO_LEASE, false);
            self.arm(Timer::Recovery(Renewal), lease.renew_after);
            self.arm(Timer::Recovery(Expiry), lease.duration);
            return;
        }

        // Retry after a fixed delay, or with exponential backoff and full jitter. Unless the
        // dependency sets a maximum, the backoff is capped at the lease's duration.
        let doublings = self.state.recovery.failed_renewals.min(DOUBLINGS_MAX);
        self.state.recovery.failed_renewals += 1;
        let retry_delay = dependency.retry_delay;
        if dependency.backoff {
            let max_delay = dependency.max_retry_delay.unwrap_or(lease.duration);
            let backoff = Span(retry_delay.0 << doublings).min(max_delay);
            self.out.arm(Timer::Recovery(Renewal), Span::ZERO..=backoff);
        } else {
            self.arm(Timer::Recovery(Renewal), retry_delay);
        }
    }
}
