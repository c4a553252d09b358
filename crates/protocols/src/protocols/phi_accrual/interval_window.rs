//! A sliding window of heartbeat inter-arrival times, in microseconds, with running sums.
//!
//! The failure detector computes its suspicion level φ from their mean and standard deviation.

use faultlab_sim::Span;
use faultlab_sim::collections::ChunkedList;

/// Intervals are capped at this value, so that the sums cannot overflow.
pub(crate) const INTERVAL_MAX: Span = Span::secs(3_600);

/// The most recent heartbeat intervals of one peer. Clones share unchanged data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Window {
    intervals: ChunkedList<u64>,
    sum: u64,
    sum_of_squares: u128,
}

impl Window {
    /// Creates a window seeded with two samples, at `interval` ± 25%, so that φ is defined before
    /// the first heartbeat.
    pub(crate) fn expecting(interval: Span) -> Window {
        let mut window = Window::default();
        let quarter = interval.0 / 4;
        window.push(Span(interval.0 - quarter), 2);
        window.push(Span(interval.0 + quarter), 2);
        window
    }

    /// Adds an interval, and evicts the oldest ones beyond `capacity`.
    pub(crate) fn push(&mut self, interval: Span, capacity: u16) {
        let interval = interval.min(INTERVAL_MAX).0;
        self.intervals.push(interval);
        self.sum += interval;
        self.sum_of_squares += square(interval);
        while self.intervals.len() > usize::from(capacity.max(1)) {
            self.evict_oldest();
        }
    }

    fn evict_oldest(&mut self) {
        if let Some(oldest) = self.intervals.pop_front() {
            self.sum -= oldest;
            self.sum_of_squares -= square(oldest);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.intervals.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.intervals.is_empty()
    }

    /// Returns the mean heartbeat interval in microseconds, or zero if the window is empty.
    pub(crate) fn mean_us(&self) -> f64 {
        if self.is_empty() { 0.0 } else { self.sum as f64 / self.len() as f64 }
    }

    /// Returns the population standard deviation in microseconds.
    pub(crate) fn deviation_us(&self) -> f64 {
        let count = self.len() as u128;
        if count == 0 {
            return 0.0;
        }
        // The variance is (n·Σx² − (Σx)²) / n². Compute the numerator with integers, so that it is
        // exactly zero if all intervals are equal.
        let sum = u128::from(self.sum);
        let scaled_variance = (count * self.sum_of_squares).saturating_sub(sum * sum);
        libm::sqrt(scaled_variance as f64) / count as f64
    }

    /// Simulates memory corruption: flips one bit of one stored interval and updates the running
    /// sums to match. Returns `false` if the window is empty.
    pub(super) fn flip_bit(&mut self, bit: u64) -> bool {
        let count = self.len() as u64;
        if count == 0 {
            return false;
        }
        // `bit` selects both the interval and one of its low 32 bits.
        let index = (bit / 32 % count) as usize;
        let old = self.intervals[index];
        let new = (old ^ (1 << (bit % 32))).min(INTERVAL_MAX.0);
        self.intervals[index] = new;
        self.sum = self.sum - old + new;
        self.sum_of_squares = self.sum_of_squares - square(old) + square(new);
        true
    }
}

fn square(interval: u64) -> u128 {
    u128::from(interval) * u128::from(interval)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_sums_match_the_window() {
        let mut window = Window::default();
        for ms in [900, 1_000, 1_100, 1_200] {
            window.push(Span::millis(ms), 3);
        }
        assert_eq!(window.len(), 3);
        assert!((window.mean_us() - 1_100_000.0).abs() < 1e-6);
        assert!((window.deviation_us() - 81_649.658).abs() < 1e-3);
        window.flip_bit(5);
        let by_hand: u64 = window.intervals.iter().sum();
        assert_eq!(window.sum, by_hand);
    }

    #[test]
    fn equal_intervals_have_zero_deviation_and_huge_ones_are_capped() {
        let mut window = Window::default();
        for _ in 0..1_000 {
            window.push(Span::LONGEST, 1_000);
        }
        assert!(window.deviation_us().abs() < f64::EPSILON);
        assert!((window.mean_us() - INTERVAL_MAX.0 as f64).abs() < 1e-3);
    }

    #[test]
    fn initial_window_uses_the_expected_interval() {
        let window = Window::expecting(Span::secs(1));
        assert!((window.mean_us() - 1e6).abs() < 1e-6);
        assert!((window.deviation_us() - 250_000.0).abs() < 1e-6);
    }
}
