//! How far a message has moved on the screen, as a *progress* from 0 to 1.
//!
//! A slow message is where the simulation has it. One that is too fast to follow takes
//! `CROSSING_US` of real time instead, and so arrives a little after its effect. A dropped message
//! leaves a cross on the screen for a moment.
//!
//! An `Instant` is a simulated time. Names that end in `_us` are microseconds of real time.

use faultlab_lab::Session;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use faultlab_sim::{EventId, EventKind, Instant};

use super::super::playback::{self, RealClock};

/// The least time that a message takes to cross the screen.
pub(super) const CROSSING_US: i64 = playback::CROSSING_US as i64;
/// For how long a dropped message stays visible.
const DROP_VISIBLE_US: i64 = 600_000;
/// The greatest progress of a message that has not been delivered yet.
pub(super) const ALMOST_THERE: f32 = 0.99;
/// How many messages back a chain of causes is followed.
const CAUSES_MAX: usize = 3;
/// The most queued messages that are drawn on one link, and the distance between them.
const QUEUE_MAX: usize = 8;
const QUEUE_SPACING: f32 = 0.07;

/// The positions of messages at one moment.
pub(in super::super) struct Motion<'a> {
    session: &'a Session,
    clock: RealClock<'a>,
    now: Instant,
}

impl<'a> Motion<'a> {
    pub(crate) const fn new(
        session: &'a Session,
        clock: RealClock<'a>,
        now: Instant,
    ) -> Motion<'a> {
        Motion { session, clock, now }
    }

    /// Returns how much of its way a message has covered, if it is on the screen.
    pub(crate) fn progress(&self, path: &MessagePath) -> Option<f32> {
        let start_us = self.start_us(path.sent, CAUSES_MAX).unwrap_or(self.real_us(path.sent_at));
        let elapsed_us = self.real_us(self.now) - start_us;
        // The message is a response that still waits for its cause to arrive on the screen.
        if elapsed_us < 0 {
            return None;
        }
        let duration_until = |end: Instant| (self.real_us(end) - start_us).max(CROSSING_US);
        let fraction_of = |duration_us: i64| elapsed_us as f32 / duration_us as f32;

        match path.end {
            // In flight: take the slower of the animation and the simulation.
            End::Open { due: Some(due) } => {
                let simulated = fraction_elapsed(path.sent_at, due, self.now);
                Some(fraction_of(CROSSING_US).min(simulated).min(ALMOST_THERE))
            }
            // Queued at a paused or busy node: stop just short of that node.
            End::Open { due: None } => Some(fraction_of(CROSSING_US).min(ALMOST_THERE)),
            End::Arrived { at, .. } => {
                let progress = fraction_of(duration_until(at));
                (progress < 1.0).then_some(progress)
            }
            End::Lost { at, place, .. } => {
                // A message that is dropped at its sender does not travel. One microsecond avoids a
                // division by zero.
                let duration_us = if place == DropPoint::Sender { 1 } else { duration_until(at) };
                let is_visible = elapsed_us < duration_us + DROP_VISIBLE_US;
                is_visible.then(|| fraction_of(duration_us).min(1.0))
            }
        }
    }

    /// Returns when a message starts to move. A response waits until the message that caused it has
    /// been seen to arrive, though for at most one crossing. `depth` limits the recursion.
    fn start_us(&self, send: EventId, depth: usize) -> Option<i64> {
        let sent_us = self.real_us(self.session.record(send)?.at);
        if depth > 0
            && let Some(cause) = self.triggering_send(send)
            && let Some(cause_start_us) = self.start_us(cause, depth - 1)
        {
            return Some((cause_start_us + CROSSING_US).clamp(sent_us, sent_us + CROSSING_US));
        }
        Some(sent_us)
    }

    /// If the record `send` was caused by a delivery, returns the record that sent the delivered
    /// message.
    fn triggering_send(&self, send: EventId) -> Option<EventId> {
        let cause_id = self.session.record(send)?.because.first()?.id();
        let cause = self.session.record(cause_id)?;
        match cause.what {
            EventKind::Delivered { .. } => Some(cause.because.first()?.id()),
            _ => None,
        }
    }

    /// Returns the real time at which a simulated time was on the screen.
    pub(crate) fn real_us(&self, at: Instant) -> i64 {
        self.clock.real_us(at)
    }

    /// Returns the real time that has passed since a simulated time was on the screen.
    pub(crate) fn elapsed_us(&self, at: Instant) -> i64 {
        self.real_us(self.now) - self.real_us(at)
    }

    /// Returns a simulated time that was on the screen at least `duration_us` ago.
    pub(crate) fn ago(&self, duration_us: i64) -> Instant {
        self.clock.before(self.now, duration_us)
    }

    /// Returns whether a message that was dropped at `at` is still on the screen.
    pub(crate) fn is_drop_visible(&self, at: Instant) -> bool {
        self.elapsed_us(at) < DROP_VISIBLE_US
    }

    /// Returns a time such that no message that ended before it is still on the screen.
    pub(crate) fn since(&self) -> Instant {
        // A message may wait one crossing for its cause, take another to cross, and then stay
        // visible where it was dropped.
        self.ago(2 * CROSSING_US + DROP_VISIBLE_US)
    }
}

/// Returns how much of the period from `start` to `end` has passed.
pub(super) fn fraction_elapsed(start: Instant, end: Instant, now: Instant) -> f32 {
    now.since(start).0 as f32 / end.since(start).0.max(1) as f32
}

/// Returns the progress at which a message stops that is queued behind `ahead` others. Returns
/// `None` if it is too far back to be drawn.
pub(super) fn queue_stop(ahead: usize) -> Option<f32> {
    (ahead < QUEUE_MAX).then_some(ALMOST_THERE - ahead as f32 * QUEUE_SPACING)
}
