//! An instance's readiness: the health that it advertises, and its traffic ramp-up after an outage.
//!
//! A healthy instance sends a health report to its callers after each health check. Normally it
//! just skips the report when a check fails, and the callers count the missing reports. With a
//! `withdraw_delay`, it counts its own failures instead, and keeps reporting until the delay ends.
//!
//! After an outage, an instance with `slow_start` set admits a growing fraction of user requests.
//! With `cold_after`, both that ramp-up and the `restore_delay` depend on the length of the outage.

use faultlab_sim::event_and_timer_text::{RAMPING_UP, SELF_UNHEALTHY};
use faultlab_sim::rng::mix;
use faultlab_sim::{CallId, Instant, Span, SpanRange};

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Message, coldness};

/// Number of consecutive failed user requests after which an instance assumes that there is an
/// outage.
const OUTAGE_FAILURES_MIN: u32 = 5;
/// At the start of the traffic ramp-up after an outage, an instance accepts one in this many user
/// requests.
const INITIAL_ADMISSION_DIVISOR: u64 = 30;

/// An instance's readiness state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Readiness {
    /// Whether the instance advertises itself as healthy.
    pub is_healthy: bool,
    /// Number of consecutive failed health checks.
    pub failed_checks: u16,
    /// When the instance will switch its advertised health to match its latest health check. `None`
    /// if the two already match.
    pub changes_at: Option<Instant>,
    /// When the advertised health last changed.
    changed_at: Instant,
    /// Number of consecutive failed user requests.
    pub failed_requests: u32,
    /// When the first of them failed.
    failing_since: Instant,
    /// When the instance began gradually admitting more traffic after an outage. `None` if it is
    /// not doing so.
    pub ramp_started_at: Option<Instant>,
    /// How long that ramp-up takes, or zero if there is none.
    ramp_length: Span,
}

impl Readiness {
    /// The initial, healthy state.
    pub(crate) const HEALTHY: Readiness = Readiness {
        is_healthy: true,
        failed_checks: 0,
        changes_at: None,
        changed_at: Instant::ZERO,
        failed_requests: 0,
        failing_since: Instant::ZERO,
        ramp_started_at: None,
        ramp_length: Span::ZERO,
    };

    /// Counts the result of a health check, and compares the failures with their threshold.
    fn count_check(&mut self, has_passed: bool, failure_threshold: u16) -> CheckResult {
        if has_passed {
            self.failed_checks = 0;
            return CheckResult::Passed;
        }
        self.failed_checks = self.failed_checks.saturating_add(1);
        if self.failed_checks < failure_threshold {
            CheckResult::FailedBelowThreshold
        } else {
            CheckResult::ReachedThreshold
        }
    }

    /// Returns whether so many user requests have failed in a row that this counts as an outage.
    const fn is_in_outage(&self) -> bool {
        self.failed_requests >= OUTAGE_FAILURES_MIN
    }
}

/// The result of a health check, given how many have failed in a row.
#[derive(Clone, Copy)]
enum CheckResult {
    Passed,
    FailedBelowThreshold,
    ReachedThreshold,
}

impl Step<'_> {
    /// Handles a health check result by updating the health that the instance advertises, either at
    /// once or after the configured delay.
    pub(crate) fn on_readiness_result(&mut self, has_passed: bool) {
        let check = self.service.spec.effective_check();
        let result = self.state.readiness.count_check(has_passed, check.failure_threshold);
        let is_healthy = self.state.readiness.is_healthy;
        let should_be_healthy = match result {
            CheckResult::Passed => true,
            CheckResult::ReachedThreshold => false,
            CheckResult::FailedBelowThreshold => {
                // Without a `withdraw_delay`, a healthy instance only skips this one report. If it
                // became unhealthy, it would have to wait for its `restore_delay` to report again.
                if is_healthy && !self.has_withdraw_delay() {
                    return;
                }
                // With a `withdraw_delay`, the instance stays healthy up to the threshold.
                self.has_withdraw_delay()
            }
        };

        if should_be_healthy == is_healthy {
            self.state.readiness.changes_at = None;
        } else {
            self.change_health_when_due(should_be_healthy);
        }

        if self.state.readiness.is_healthy && self.state.is_serving() {
            for &caller in &self.service.callers {
                self.out.send(caller, Message::HealthReport);
            }
        }
    }

    fn has_withdraw_delay(&self) -> bool {
        let SpanRange(withdraw_delay) = &self.service.spec.effective_check().withdraw_delay;
        *withdraw_delay.end() > Span::ZERO
    }

    /// Changes the advertised health once a delay has passed. The first call samples the delay.
    fn change_health_when_due(&mut self, is_healthy: bool) {
        let now = self.out.monotonic();
        let due = match self.state.readiness.changes_at {
            Some(due) => due,
            None if is_healthy => now + self.restore_delay(),
            None => now + self.sample_delay(&self.service.spec.effective_check().withdraw_delay),
        };
        let readiness = &mut self.state.readiness;
        if now < due {
            readiness.changes_at = Some(due);
            return;
        }
        readiness.changes_at = None;
        readiness.changed_at = now;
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

    /// Chooses how long to wait before advertising health again.
    fn restore_delay(&mut self) -> Span {
        let spec = &self.service.spec;
        let Some(cold_after) = &spec.cold_after else {
            return self.sample_delay(&spec.effective_check().restore_delay);
        };

        // The instances return in order, spread evenly over the range. Random delays could make a
        // shorter outage end later than a longer one.
        let SpanRange(range) = &spec.effective_check().restore_delay;
        let position = self.state.me.index() as u64 + 1 - u64::from(self.service.first_instance);
        let last_position = u64::from(spec.replicas - 1).max(1);
        let full = range.start().0 + (range.end().0 - range.start().0) * position / last_position;
        let downtime = self.out.monotonic().since(self.state.readiness.changed_at);
        Span(coldness::scaled(full, downtime, cold_after))
    }

    fn sample_delay(&mut self, SpanRange(range): &SpanRange) -> Span {
        if *range.end() == Span::ZERO {
            return Span::ZERO;
        }
        Span(self.out.draw(&(range.start().0..=range.end().0)))
    }

    /// Returns the ID of a user's request, or `None` for any other work, including a
    /// monitor's probe.
    fn user_call(&self, origin: WorkOrigin) -> Option<CallId> {
        let WorkOrigin::User(call, _) = origin else { return None };
        if self.is_health_check_request(origin) {
            return None;
        }
        Some(call)
    }

    /// Records whether a user request was served, and starts a ramp-up on the first success after
    /// an outage.
    pub(crate) fn record_user_result(&mut self, origin: WorkOrigin, is_served: bool) {
        if self.service.spec.slow_start == Span::ZERO || self.user_call(origin).is_none() {
            return;
        }
        let now = self.out.monotonic();
        if !is_served {
            let readiness = &mut self.state.readiness;
            if readiness.failed_requests == 0 {
                readiness.failing_since = now;
            }
            readiness.failed_requests = readiness.failed_requests.saturating_add(1);
            return;
        }

        let length = self.ramp_length();
        let readiness = &mut self.state.readiness;
        let ends_outage = readiness.is_in_outage();
        readiness.failed_requests = 0;
        if ends_outage && length > Span::ZERO {
            let was_ramping_up = readiness.ramp_started_at.is_some();
            readiness.ramp_started_at = Some(now);
            readiness.ramp_length = length;
            if !was_ramping_up {
                self.report_impaired(RAMPING_UP);
            }
        }
    }

    /// Returns the length of the current ramp-up or, during an outage, of the one that would follow
    /// if it ended now.
    fn ramp_length(&self) -> Span {
        let readiness = &self.state.readiness;
        if !readiness.is_in_outage() {
            return readiness.ramp_length;
        }
        let spec = &self.service.spec;
        let Some(cold_after) = &spec.cold_after else { return spec.slow_start };
        let downtime = self.out.monotonic().since(readiness.failing_since);
        // A brief relapse during a ramp-up must not cut that ramp-up short.
        Span(coldness::scaled(spec.slow_start.0, downtime, cold_after)).max(readiness.ramp_length)
    }

    /// Returns whether to admit a request. After an outage, the admitted fraction of user requests
    /// grows gradually. The choice uses a hash of the request ID, so a retry is treated like the
    /// original request.
    pub(crate) fn admit_during_ramp_up(&mut self, origin: WorkOrigin) -> bool {
        let Some(call) = self.user_call(origin) else { return true };
        let Span(length) = self.ramp_length();
        // An instance that is cooling down tries one request at a time. Otherwise a lucky request
        // would decide when its outage ends, and so how cold it gets.
        let is_cooling =
            self.service.spec.cold_after.is_some() && self.state.readiness.is_in_outage();
        if length == 0 || (is_cooling && self.state.busy == 0) {
            return true;
        }

        // The admitted fraction is `elapsed / length`. During an outage, it stays at its minimum.
        let readiness = &mut self.state.readiness;
        let elapsed = match readiness.ramp_started_at {
            Some(start) if !readiness.is_in_outage() => self.out.monotonic().since(start).0,
            _ => 0,
        };
        if elapsed >= length {
            readiness.ramp_started_at = None;
            readiness.ramp_length = Span::ZERO;
            self.report_recovered(RAMPING_UP);
            return true;
        }

        // Give the request a pseudo-random point in the full ramp-up, and admit it if that point
        // has passed. In a ramp-up of 30 s, a request whose point is 12 s is admitted after 12 s.
        // One whose point is within the first second (1/30) is always admitted. A shorter ramp-up
        // passes the same points, faster.
        let Span(full) = self.service.spec.slow_start;
        let passed = (u128::from(elapsed) * u128::from(full) / u128::from(length)) as u64;
        mix(call.key()) % full < passed.max(full / INITIAL_ADMISSION_DIVISOR)
    }
}
