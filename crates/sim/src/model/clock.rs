//! A node's local clock: true time plus offset and drift.

use crate::time::{Instant, Span};

/// A local clock. It reads `true time + offset`, and the offset changes at the drift rate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Clock {
    /// True time at which the drift last changed.
    drift_changed_at: Instant,
    /// The clock's offset from true time when the drift last changed, in microseconds.
    offset_us: i64,
    /// The part of the offset caused by jumps, in microseconds.
    stepped_us: i64,
    /// Drift in parts per million. Positive runs fast.
    drift_ppm: i32,
}

impl Clock {
    /// Largest allowed drift, at which the clock runs twice as fast as true time.
    pub const DRIFT_PPM_MAX: i32 = 1_000_000;
    /// Most negative allowed drift, at which the clock runs half as fast as true time.
    pub const DRIFT_PPM_MIN: i32 = -500_000;

    /// Returns the offset from true time, in microseconds.
    pub(crate) fn offset_us(&self, now: Instant) -> i64 {
        let elapsed = i128::from(now.since(self.drift_changed_at).0);
        let drifted_us = elapsed * i128::from(self.drift_ppm) / 1_000_000;
        self.offset_us + drifted_us as i64
    }

    /// Returns the drift in parts per million.
    pub(crate) fn drift_ppm(&self) -> i32 {
        self.drift_ppm
    }

    /// Returns the local time, saturating at zero.
    #[inline]
    pub(crate) fn read(&self, now: Instant) -> Instant {
        if self.offset_us == 0 && self.drift_ppm == 0 {
            return now;
        }
        Instant(now.0.saturating_add_signed(self.offset_us(now)))
    }

    /// Returns the node's monotonic time, which drifts but ignores jumps.
    #[inline]
    pub(crate) fn monotonic(&self, now: Instant) -> Instant {
        if self.stepped_us == 0 {
            return self.read(now);
        }
        let offset = self.offset_us(now).saturating_sub(self.stepped_us);
        Instant(now.0.saturating_add_signed(offset))
    }

    /// Converts a duration on the node's clock to true time, accounting for drift. Clock jumps have
    /// no effect, because timers use the monotonic clock.
    ///
    /// Rounds up, so that a timer never expires early on the node's clock. Otherwise a node that
    /// rearms the timer for the remaining time could loop forever on zero-length waits.
    pub(crate) fn stretch(&self, local: Span) -> Span {
        if self.drift_ppm == 0 {
            return local;
        }
        let speed_ppm = i64::from(1_000_000 + self.drift_ppm) as u128;
        Span((u128::from(local.0) * 1_000_000).div_ceil(speed_ppm) as u64)
    }

    /// Makes the clock jump by `step_us` microseconds, which may be negative.
    pub(crate) fn step(&mut self, step_us: i64) {
        self.offset_us = self.offset_us.saturating_add(step_us);
        self.stepped_us = self.stepped_us.saturating_add(step_us);
    }

    /// Makes the clock drift by `drift_ppm` parts per million from `now` on.
    pub(crate) fn drift(&mut self, now: Instant, drift_ppm: i32) {
        self.offset_us = self.offset_us(now);
        self.drift_changed_at = now;
        self.drift_ppm = drift_ppm.clamp(Clock::DRIFT_PPM_MIN, Clock::DRIFT_PPM_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drift_adds_up_and_a_step_jumps() {
        let mut clock = Clock::default();
        clock.drift(Instant(1_000), 100_000);
        assert_eq!(clock.read(Instant(11_000)), Instant(12_000));
        assert_eq!(clock.stretch(Span(11_000)), Span(10_000));
        clock.step(-500);
        clock.drift(Instant(11_000), 0);
        assert_eq!(clock.read(Instant(21_000)), Instant(21_500));
        clock.step(-1_000_000);
        assert_eq!(clock.read(Instant(21_000)), Instant(0));
    }

    #[test]
    fn a_monotonic_clock_drifts_and_does_not_jump() {
        let mut clock = Clock::default();
        clock.drift(Instant(1_000), 100_000);
        clock.step(-5_000_000);
        assert_eq!(clock.monotonic(Instant(11_000)), Instant(12_000));
        clock.step(9_000_000);
        clock.drift(Instant(11_000), 0);
        assert_eq!(clock.monotonic(Instant(21_000)), Instant(22_000));
        assert_eq!(clock.read(Instant(21_000)), Instant(4_022_000));
    }
}
