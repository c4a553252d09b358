//! How far a message has got on the screen.
//!
//! A slow message is where the simulation has it. One that is too fast to follow takes
//! `CROSSING_US` instead, and so arrives a little after its effect.

use super::super::playback::{CROSSING_US, RealClock};
use crate::lab::Session;
use crate::lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use crate::sim::{EventId, EventKind, Instant};

const CROSSING: i64 = CROSSING_US as i64;
/// For how long the cross of a lost message stays, in microseconds of real time.
const CROSS_US: i64 = 600_000;
/// How many messages back a chain of causes is followed.
const CAUSES_MAX: usize = 3;
/// The most messages that wait in line on one link.
const QUEUE_MAX: usize = 8;

pub(in super::super) struct Motion<'a> {
    session: &'a Session,
    clock: RealClock<'a>,
    now: Instant,
}

/// Returns the share of a period that has passed.
pub(super) fn share(from: Instant, to: Instant, now: Instant) -> f32 {
    now.since(from).0 as f32 / to.since(from).0.max(1) as f32
}

/// Returns how far a message gets that waits for its receiver behind `place` others.
pub(super) fn place_in_queue(place: usize) -> Option<f32> {
    (place < QUEUE_MAX).then_some(0.99 - place as f32 * 0.07)
}

impl<'a> Motion<'a> {
    pub const fn new(session: &'a Session, clock: RealClock<'a>, now: Instant) -> Motion<'a> {
        Motion { session, clock, now }
    }

    pub fn real_us(&self, at: Instant) -> i64 {
        self.clock.real_us(at)
    }

    /// Returns a time that was on the screen at least `real_us` ago.
    pub fn ago(&self, real_us: i64) -> Instant {
        self.clock.before(self.now, real_us)
    }

    /// Returns whether the cross of a message that died at `at` is still on the screen.
    pub fn has_cross(&self, at: Instant) -> bool {
        self.real_us(self.now) - self.real_us(at) < CROSS_US
    }

    /// Returns the time before which a message that has ended is no longer on the screen.
    pub fn since(&self) -> Instant {
        self.clock.before(self.now, 2 * CROSSING + CROSS_US)
    }

    /// Returns when a message sets out on the screen. A response waits until the message that
    /// caused it has been seen to arrive, though for at most one crossing.
    fn start(&self, sent: EventId, causes: usize) -> Option<i64> {
        let record = self.session.record(sent)?;
        let own = self.real_us(record.at);
        let cause = record.because.first().and_then(|it| self.session.record(it.id()));
        let delivery =
            cause.filter(|it| causes > 0 && matches!(it.what, EventKind::Delivered { .. }));
        let earlier = delivery.and_then(|it| self.start(it.because.first()?.id(), causes - 1));
        Some(earlier.map_or(own, |start| (start + CROSSING).clamp(own, own + CROSSING)))
    }

    /// Returns the share of its way that a message has covered, if it is on the screen.
    pub fn progress(&self, path: &MessagePath) -> Option<f32> {
        let start = self.start(path.sent, CAUSES_MAX).unwrap_or(self.real_us(path.sent_at));
        let elapsed = Some(self.real_us(self.now) - start).filter(|elapsed| *elapsed >= 0)?;
        let taken = |end: Instant| (self.real_us(end) - start).max(CROSSING);
        let part = |whole: i64| elapsed as f32 / whole as f32;
        match path.end {
            End::Open { due: Some(due) } => {
                Some(part(CROSSING).min(share(path.sent_at, due, self.now)).min(0.99))
            }
            End::Open { due: None } => Some(part(CROSSING).min(0.99)),
            End::Arrived { at, .. } => Some(part(taken(at))).filter(|part| *part < 1.0),
            End::Lost { at, place, .. } => {
                let whole = if place == DropPoint::Sender { 1 } else { taken(at) };
                (elapsed < whole + CROSS_US).then(|| part(whole).min(1.0))
            }
        }
    }
}
