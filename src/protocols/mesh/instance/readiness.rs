//! An instance's readiness: the health that it advertises, and its traffic ramp-up after an outage.

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::Message;

use crate::sim::event_and_timer_text::{RAMPING_UP, SELF_UNHEALTHY};
use crate::sim::rng::mix;
use crate::sim::{CallId, Instant, ProtocolEvent, Span};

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
    pub fn on_readiness_result(&mut self, well: bool) {
        let check = &self.service.spec.check;
        let waits = if well { &check.back.0 } else { &check.holds.0 };
        let has_withdraw_delay = *check.holds.0.end() > Span::ZERO;
        let missed = if well { 0 } else { self.state.standing.failed_checks.saturating_add(1) };
        self.state.standing.failed_checks = missed;
        // A failure below the threshold must not start the `restore_delay`.
        let is_tolerated = missed < check.misses && self.state.standing.is_healthy;
        if !well && !has_withdraw_delay && is_tolerated && !self.out.has_rules_of_0_7() {
            return;
        }
        // With a `withdraw_delay`, the instance counts its own failed health checks, and stays
        // healthy until `check.misses` fail in a row. Otherwise its callers do the counting.
        let well = well || (has_withdraw_delay && missed < check.misses);
        if well == self.state.standing.is_healthy {
            self.state.standing.changes_at = None;
        } else {
            let now = self.out.monotonic();
            let due = self.state.standing.changes_at.unwrap_or_else(|| match *waits.end() {
                Span::ZERO => now,
                most => now + Span(self.out.draw(&(waits.start().0..=most.0))),
            });
            self.state.standing.changes_at = Some(due);
            if now >= due {
                (self.state.standing.is_healthy, self.state.standing.changes_at) = (well, None);
                // With a `withdraw_delay`, the instance records its own health change in the trace.
                // Otherwise its callers record it when they stop routing to the instance.
                if has_withdraw_delay {
                    let by = SELF_UNHEALTHY;
                    let note = if well {
                        ProtocolEvent::Mended { by }
                    } else {
                        ProtocolEvent::Impaired { by }
                    };
                    self.out.note(note);
                }
            }
        }
        if self.state.standing.is_healthy && self.state.is_serving() {
            self.service.callers.iter().for_each(|caller| self.out.send(*caller, Message::Well));
        }
    }

    /// Returns the ID of a user's request. Up to 0.7.0, a monitor's probe counted as one.
    fn user_call(&self, origin: WorkOrigin) -> Option<CallId> {
        let WorkOrigin::User(call, _) = origin else { return None };
        (!self.is_probe(origin) || self.out.has_rules_of_0_7()).then_some(call)
    }

    /// Records whether a user request was served, and starts a ramp-up on the first success after
    /// an outage.
    pub fn record_user_result(&mut self, origin: WorkOrigin, serves: bool) {
        if self.service.spec.ramp == Span::ZERO || self.user_call(origin).is_none() {
            return;
        }
        let readiness = &mut self.state.standing;
        if !serves {
            readiness.failed_requests = readiness.failed_requests.saturating_add(1);
        } else if std::mem::take(&mut readiness.failed_requests) >= OUTAGE_FAILURES_MIN
            && readiness.ramp_started_at.replace(self.out.monotonic()).is_none()
        {
            self.out.note(ProtocolEvent::Impaired { by: RAMPING_UP });
        }
    }

    /// Returns whether to admit a request. After an outage, the admitted fraction of user requests
    /// grows gradually. The choice uses a hash of the request ID, so a retry is treated like the
    /// original request.
    pub fn admits_request(&mut self, origin: WorkOrigin) -> bool {
        let Some(call) = self.user_call(origin) else { return true };
        let (ramp, readiness) = (self.service.spec.ramp.0, &mut self.state.standing);
        // `open` is the time since the traffic ramp-up began, and sets the fraction of requests to
        // admit. During an outage it is 0, which admits the smallest fraction.
        let open = match readiness.ramp_started_at {
            _ if ramp == 0 => return true,
            _ if readiness.failed_requests >= OUTAGE_FAILURES_MIN => 0,
            None => return true,
            Some(since) => self.out.monotonic().since(since).0,
        };
        if open >= ramp {
            readiness.ramp_started_at = None;
            self.out.note(ProtocolEvent::Mended { by: RAMPING_UP });
            return true;
        }
        mix(call.key()) % ramp < open.max(ramp / INITIAL_ADMISSION_DIVISOR)
    }
}
