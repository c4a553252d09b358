//! An instance's readiness: the health that it advertises, and its traffic ramp-up after an outage.
//!
//! A healthy instance sends a health report to its callers after each health check. Normally it
//! just skips the report when a check fails, and the callers count the missing reports. With a
//! `withdraw_delay`, it counts its own failures instead, and keeps reporting until the delay ends.
//!
//! `has_rules_of_0_7` is set if the run must match a recording made by release 0.7.0 or earlier.
//!
//! After an outage, an instance with `slow_start` set admits a growing fraction of user requests.
//! Its `Readiness` is stored in `State::standing`.

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::Message;
use crate::sim::event_and_timer_text::{RAMPING_UP, SELF_UNHEALTHY};
use crate::sim::rng::mix;
use crate::sim::{CallId, Instant, Span, SpanRange};

/// Number of consecutive failed user requests after which an instance assumes that there is an
/// outage.
const OUTAGE_FAILURES_MIN: u32 = 5;
/// At the start of the traffic ramp-up after an outage, an instance accepts one in this many user
/// requests.
const INITIAL_ADMISSION_DIVISOR: u64 = 30;

/// An instance's readiness state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Readiness {
    /// Whether the instance advertises itself as healthy.
    pub is_healthy: bool,
    /// Number of consecutive failed health checks.
    pub failed_checks: u16,
    /// When the instance will switch its advertised health to match its latest health check. `None`
    /// if the two already match.
    pub changes_at: Option<Instant>,
    /// Number of consecutive failed user requests.
    pub failed_requests: u32,
    /// When the instance began gradually admitting more traffic after an outage. `None` if it is
    /// not doing so.
    pub ramp_started_at: Option<Instant>,
}

impl Readiness {
    /// The initial, healthy state.
    pub const HEALTHY: Readiness = Readiness {
        is_healthy: true,
        failed_checks: 0,
        changes_at: None,
        failed_requests: 0,
        ramp_started_at: None,
    };
}

impl Step<'_> {
    /// Handles a health check result by updating the health that the instance advertises, either at
    /// once or after the configured delay.
    pub fn on_readiness_result(&mut self, has_passed: bool) {
        let check = &self.service.spec.check;
        let has_withdraw_delay = self.has_withdraw_delay();
        let readiness = &mut self.state.standing;
        readiness.failed_checks =
            if has_passed { 0 } else { readiness.failed_checks.saturating_add(1) };
        let failure_threshold = check.misses;
        let is_tolerated_failure = !has_passed && readiness.failed_checks < failure_threshold;

        // Without a `withdraw_delay`, a failure below the threshold only skips this one report.
        // Leave the instance healthy, or it would have to wait for its `restore_delay` before it
        // reports again.
        if is_tolerated_failure
            && readiness.is_healthy
            && !has_withdraw_delay
            && !self.out.has_rules_of_0_7()
        {
            return;
        }

        // With a `withdraw_delay`, the instance stays healthy until it reaches the threshold.
        let should_be_healthy = has_passed || (has_withdraw_delay && is_tolerated_failure);
        if should_be_healthy == readiness.is_healthy {
            readiness.changes_at = None;
        } else {
            let restore_delay = &check.back;
            let withdraw_delay = &check.holds;
            let delay = if has_passed { restore_delay } else { withdraw_delay };
            self.change_health_when_due(should_be_healthy, delay);
        }

        // `Message::Well` is the health report.
        if self.state.standing.is_healthy && self.state.is_serving() {
            for &caller in &self.service.callers {
                self.out.send(caller, Message::Well);
            }
        }
    }

    fn has_withdraw_delay(&self) -> bool {
        let SpanRange(withdraw_delay) = &self.service.spec.check.holds;
        *withdraw_delay.end() > Span::ZERO
    }

    /// Changes the advertised health once a delay has passed. The first call samples the delay.
    fn change_health_when_due(&mut self, is_healthy: bool, delay: &SpanRange) {
        let now = self.out.monotonic();
        let due = match self.state.standing.changes_at {
            Some(due) => due,
            None => now + self.sample_delay(delay),
        };
        let readiness = &mut self.state.standing;
        if now < due {
            readiness.changes_at = Some(due);
            return;
        }
        readiness.changes_at = None;
        readiness.is_healthy = is_healthy;

        // With a `withdraw_delay`, the instance records its own health change in the trace.
        // Otherwise its callers record it when they stop routing to the instance.
        if self.has_withdraw_delay() {
            if is_healthy {
                self.report_recovered(SELF_UNHEALTHY);
            } else {
                self.report_impaired(SELF_UNHEALTHY);
            }
        }
    }

    fn sample_delay(&mut self, SpanRange(range): &SpanRange) -> Span {
        if *range.end() == Span::ZERO {
            return Span::ZERO;
        }
        Span(self.out.draw(&(range.start().0..=range.end().0)))
    }

    /// Returns the ID of a user's request, or `None` for any other work. In old recordings, a
    /// monitor's probe counted as a user's request.
    fn user_call(&self, origin: WorkOrigin) -> Option<CallId> {
        let WorkOrigin::User(call, _) = origin else { return None };
        if self.is_probe(origin) && !self.out.has_rules_of_0_7() {
            return None;
        }
        Some(call)
    }

    /// Records whether a user request was served, and starts a ramp-up on the first success after
    /// an outage.
    pub fn record_user_result(&mut self, origin: WorkOrigin, is_served: bool) {
        if self.service.spec.ramp == Span::ZERO || self.user_call(origin).is_none() {
            return;
        }
        let readiness = &mut self.state.standing;
        if !is_served {
            readiness.failed_requests = readiness.failed_requests.saturating_add(1);
            return;
        }

        let ends_outage = readiness.failed_requests >= OUTAGE_FAILURES_MIN;
        readiness.failed_requests = 0;
        if ends_outage {
            let was_ramping_up = readiness.ramp_started_at.is_some();
            readiness.ramp_started_at = Some(self.out.monotonic());
            if !was_ramping_up {
                self.report_impaired(RAMPING_UP);
            }
        }
    }

    /// Returns whether to admit a request. After an outage, the admitted fraction of user requests
    /// grows gradually. The choice uses a hash of the request ID, so a retry is treated like the
    /// original request.
    pub fn admit_during_ramp_up(&mut self, origin: WorkOrigin) -> bool {
        let Some(call) = self.user_call(origin) else { return true };
        let Span(duration) = self.service.spec.ramp;
        if duration == 0 {
            return true;
        }

        // The admitted fraction is `elapsed / duration`. During an outage, it stays at its minimum.
        let readiness = &mut self.state.standing;
        let elapsed = if readiness.failed_requests >= OUTAGE_FAILURES_MIN {
            0
        } else if let Some(started_at) = readiness.ramp_started_at {
            self.out.monotonic().since(started_at).0
        } else {
            return true;
        };
        if elapsed >= duration {
            readiness.ramp_started_at = None;
            self.report_recovered(RAMPING_UP);
            return true;
        }

        // `hash % duration` is a pseudo-random point in the ramp-up. Admit the request if that
        // point has passed, or lies in the initial part that is always admitted.
        let hash = mix(call.key());
        hash % duration < elapsed.max(duration / INITIAL_ADMISSION_DIVISOR)
    }
}
