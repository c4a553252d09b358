//! When each moment of a run was on the screen.
//!
//! A message can be faster than the eye at any speed, so the stage times it in real time. The speed
//! changes by itself, and so the real time of a moment has to be remembered.

use std::collections::VecDeque;

use crate::sim::{Instant, Span};

/// The least real time that a message takes to cross the stage, in microseconds.
pub(crate) const CROSSING_US: u64 = 300_000;
/// For how long a moment is remembered, in microseconds of real time.
const MEMORY_US: i64 = 2_000_000;

/// The latest ticks of playback, as the simulated time and the real microseconds played.
#[derive(Clone, Debug, Default)]
pub(crate) struct Playback(VecDeque<(Instant, i64)>);

impl Playback {
    /// Notes a tick that played from one time to another.
    pub fn record(&mut self, (from, to): (Instant, Instant), real_us: u64) {
        if self.0.back().is_none_or(|(last, _)| *last != from) {
            self.0 = VecDeque::from([(from, 0)]);
        }
        let played = self.0.back().map_or(0, |(_, played)| *played) + real_us as i64;
        self.0.push_back((to, played));
        while self.0.front().is_some_and(|(_, old)| played - old > MEMORY_US) {
            self.0.pop_front();
        }
    }

    /// Returns the real clock of a picture at `now`. `crossing` is the simulated time that plays in
    /// `CROSSING_US`, which is assumed for the moments that are not remembered.
    pub fn clock(&self, now: Instant, crossing: Span) -> RealClock<'_> {
        let ticks = Some(&self.0).filter(|ticks| ticks.back().is_some_and(|(at, _)| *at == now));
        RealClock { ticks, ..RealClock::steady(crossing) }
    }
}

/// Converts simulated time to microseconds of real time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RealClock<'a> {
    ticks: Option<&'a VecDeque<(Instant, i64)>>,
    crossing: Span,
}

impl RealClock<'_> {
    /// Returns the clock of a run that has always played at the same speed.
    pub fn steady(crossing: Span) -> RealClock<'static> {
        RealClock { ticks: None, crossing: crossing.max(Span(1)) }
    }

    pub fn real_us(&self, at: Instant) -> i64 {
        let scaled =
            |span: Span| (span.0 as f64 * CROSSING_US as f64 / self.crossing.0 as f64) as i64;
        let Some(ticks) = self.ticks else { return scaled(at.since(Instant::ZERO)) };
        let next = ticks.partition_point(|(tick, _)| *tick < at);
        match (next.checked_sub(1).map(|before| ticks[before]), ticks.get(next)) {
            (Some((start, played)), Some(&(end, until))) => {
                let share = at.since(start).0 as f64 / end.since(start).0 as f64;
                played + ((until - played) as f64 * share) as i64
            }
            (None, Some(&(first, played))) => played - scaled(first.since(at)),
            (Some((last, played)), None) => played + scaled(at.since(last)),
            (None, None) => 0,
        }
    }

    /// Returns a simulated time that was on the screen at least `real_us` before `now`.
    pub fn before(&self, now: Instant, real_us: i64) -> Instant {
        let then = self.real_us(now) - real_us;
        let remembered = self.ticks.and_then(|ticks| ticks.iter().rfind(|it| it.1 <= then));
        let (from, played) = match (remembered, self.ticks.and_then(VecDeque::front)) {
            (Some((at, _)), _) => return *at,
            (None, Some(first)) => *first,
            (None, None) => (now, then + real_us),
        };
        Instant(from.0.saturating_sub((played - then) as u64 * self.crossing.0 / CROSSING_US))
    }
}
