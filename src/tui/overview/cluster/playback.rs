//! Converts between simulated time and the real time at which it was on the screen.
//!
//! A message can be too fast to see at any playback speed, so its animation is timed in real time.
//! The lab changes the speed by itself, so there is no fixed ratio between the two clocks.
//! `Playback` therefore records both at each tick, and `RealClock` interpolates between the ticks.

use std::collections::VecDeque;

use faultlab_sim::{Instant, Span};

/// The least real time that a message takes to cross the screen, in microseconds.
pub(crate) const CROSSING_US: u64 = 300_000;
/// For how long a tick is remembered, in microseconds of real time.
const MEMORY_US: i64 = 2_000_000;

/// The latest ticks of uninterrupted playback.
#[derive(Clone, Debug, Default)]
pub(crate) struct Playback {
    /// Oldest first.
    ticks: VecDeque<Tick>,
}

#[derive(Clone, Copy, Debug)]
struct Tick {
    simulated: Instant,
    /// The real microseconds played since the last jump in simulated time.
    real_us: i64,
}

impl Playback {
    /// Records a tick that played from one simulated time to another in `duration_us` of real time.
    pub(crate) fn record(&mut self, (from, to): (Instant, Instant), duration_us: u64) {
        // This is the first tick, or simulated time has jumped. Earlier ticks no longer apply.
        if !self.ends_at(from) {
            self.ticks = VecDeque::from([Tick { simulated: from, real_us: 0 }]);
        }
        let real_us = self.ticks.back().map_or(0, |last| last.real_us) + duration_us as i64;
        self.ticks.push_back(Tick { simulated: to, real_us });

        while self.ticks.pop_front_if(|oldest| real_us - oldest.real_us > MEMORY_US).is_some() {}
    }

    /// Returns the clock for a picture at `now`. `crossing` is the simulated time that plays in
    /// `CROSSING_US`. That speed is assumed outside the recorded ticks.
    pub(crate) fn clock(&self, now: Instant, crossing: Span) -> RealClock<'_> {
        let ticks = self.ends_at(now).then_some(&self.ticks);
        RealClock { ticks, ..RealClock::steady(crossing) }
    }

    fn ends_at(&self, time: Instant) -> bool {
        self.ticks.back().is_some_and(|last| last.simulated == time)
    }
}

/// Converts simulated time to microseconds of real time. Only differences between results have
/// meaning.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RealClock<'a> {
    ticks: Option<&'a VecDeque<Tick>>,
    /// The simulated time that plays in `CROSSING_US` at the current speed.
    crossing: Span,
}

impl RealClock<'_> {
    /// Returns the clock of a run that has always played at the same speed.
    pub(crate) fn steady(crossing: Span) -> RealClock<'static> {
        RealClock { ticks: None, crossing: crossing.max(Span(1)) }
    }

    /// Returns the real time at which the simulated time `at` is on the screen. Between two ticks
    /// it interpolates. Before the first tick and after the last, it extrapolates at the current
    /// speed.
    pub(crate) fn real_us(&self, at: Instant) -> i64 {
        let Some(ticks) = self.ticks else { return self.duration_us(at.since(Instant::ZERO)) };
        let next_index = ticks.partition_point(|tick| tick.simulated < at);
        let previous = next_index.checked_sub(1).map(|index| ticks[index]);
        match (previous, ticks.get(next_index)) {
            (Some(previous), Some(next)) => {
                let elapsed = at.since(previous.simulated).0 as f64;
                let fraction = elapsed / next.simulated.since(previous.simulated).0 as f64;
                previous.real_us + ((next.real_us - previous.real_us) as f64 * fraction) as i64
            }
            (None, Some(first)) => first.real_us - self.duration_us(first.simulated.since(at)),
            (Some(last), None) => last.real_us + self.duration_us(at.since(last.simulated)),
            (None, None) => 0,
        }
    }

    /// Returns the real time in which `span` plays at the current speed.
    fn duration_us(&self, span: Span) -> i64 {
        (span.0 as f64 * CROSSING_US as f64 / self.crossing.0 as f64) as i64
    }

    /// Returns a simulated time that was on the screen at least `ago_us` of real time before `now`.
    pub(crate) fn before(&self, now: Instant, ago_us: i64) -> Instant {
        let present = Tick { simulated: now, real_us: self.real_us(now) };
        let wanted_us = present.real_us - ago_us;
        if let Some(ticks) = self.ticks
            && let Some(tick) = ticks.iter().rfind(|tick| tick.real_us <= wanted_us)
        {
            return tick.simulated;
        }

        // No tick is that old, so extrapolate at the current speed.
        let oldest = self.ticks.and_then(VecDeque::front).unwrap_or(&present);
        let earlier_by = (oldest.real_us - wanted_us) as u64 * self.crossing.0 / CROSSING_US;
        Instant(oldest.simulated.0.saturating_sub(earlier_by))
    }
}
