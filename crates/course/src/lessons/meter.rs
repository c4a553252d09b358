//! A progress meter for slow work, such as the simulation before a lesson's next page.
//!
//! The thread that simulates updates the meter. The thread that waits reads it, and can cancel the
//! work. Progress is counted in *beats*, the pages of a lesson, and in simulated time within a
//! beat.
//!
//! Work is *stoppable* from its first call of `must_stop` until it calls `commit`. A request to
//! stop is accepted only in between, and then makes `commit` fail. The screen therefore never
//! offers a stop that would not happen.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use faultlab_sim::Span;

/// A shared handle: all clones read and update the same counters. The meter affects a run only if
/// it is asked to stop.
#[derive(Clone, Debug, Default)]
pub struct Meter {
    readings: Arc<Readings>,
}

#[derive(Debug, Default)]
struct Readings {
    beats: Count,
    /// The simulated microseconds of the current beat.
    time: Count,
    stop: Mutex<Stop>,
}

#[derive(Debug, Default)]
struct Stop {
    is_possible: bool,
    is_requested: bool,
    has_happened: bool,
}

#[derive(Debug, Default)]
struct Count {
    done: AtomicU64,
    total: AtomicU64,
}

impl Count {
    fn set(&self, done: u64, total: u64) {
        self.done.store(done, Relaxed);
        self.total.store(total, Relaxed);
    }

    /// Returns the fraction that is done, or `None` if the total is unknown. `partial_unit` is the
    /// finished fraction of the unit in progress.
    fn fraction_done(&self, partial_unit: f64) -> Option<f64> {
        let total = self.total.load(Relaxed);
        if total == 0 {
            return None;
        }
        let done = self.done.load(Relaxed) as f64 + partial_unit;
        Some((done / total as f64).min(1.0))
    }
}

impl Meter {
    /// Records that `done` of `total` beats have been replayed.
    /// Also clears the count of simulated time, which is per beat.
    pub(crate) fn count_beats(&self, done: usize, total: usize) {
        self.readings.beats.set(done as u64, total as u64);
        self.expect_time(Span::ZERO);
    }

    /// Sets the total time that the runs are about to simulate.
    pub(crate) fn expect_time(&self, total: Span) {
        self.readings.time.set(0, total.0);
    }

    /// Adds to the time that has been simulated.
    pub(crate) fn count_time(&self, simulated: Span) {
        self.readings.time.done.fetch_add(simulated.0, Relaxed);
    }

    /// Returns whether the work must be abandoned. Its result is then incomplete.
    ///
    /// The simulating thread polls this. The call acknowledges a pending request to stop, which
    /// [`Meter::has_stopped`] reports from then on. Work that polls must end with
    /// [`Meter::commit`].
    pub fn must_stop(&self) -> bool {
        let mut stop = self.stop();
        stop.is_possible = true;
        stop.has_happened |= stop.is_requested;
        stop.has_happened
    }

    /// Ends the stoppable part of the work. Returns `false` if it was stopped, in which case the
    /// caller must discard its result.
    #[must_use]
    pub fn commit(&self) -> bool {
        let mut stop = self.stop();
        stop.has_happened |= stop.is_possible && stop.is_requested;
        stop.is_possible = false;
        !stop.has_happened
    }

    /// Returns whether any work has been abandoned. A request that came too late does not count.
    pub fn has_stopped(&self) -> bool {
        self.stop().has_happened
    }

    fn stop(&self) -> MutexGuard<'_, Stop> {
        self.readings.stop.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The methods that the waiting thread calls. The web build has no such thread.
impl Meter {
    /// Returns the fraction of the work that is done, or `None` if the total is unknown.
    pub fn fraction_done(&self) -> Option<f64> {
        let current_beat = self.readings.time.fraction_done(0.0);
        let all_beats = self.readings.beats.fraction_done(current_beat.unwrap_or(0.0));
        // If no beats are being counted, the simulated time is the only measure of progress.
        all_beats.or(current_beat)
    }

    pub fn is_stoppable(&self) -> bool {
        self.stop().is_possible
    }

    /// Requests a stop if the work is stoppable now. Returns whether it has stopped or will stop.
    pub fn try_to_stop(&self) -> bool {
        let mut stop = self.stop();
        stop.is_requested |= stop.is_possible;
        stop.is_requested
    }

    /// Requests a stop in advance, so that the next stoppable work stops at its first chance.
    #[cfg(any(test, feature = "testing"))]
    pub fn ask_to_stop(&self) {
        self.stop().is_requested = true;
    }

    pub fn reset(&self) {
        self.count_beats(0, 0);
        *self.stop() = Stop::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_is_accepted_only_if_it_will_discard_the_result() {
        let meter = Meter::default();
        assert!(!meter.is_stoppable() && !meter.try_to_stop(), "the work has not polled");
        assert!(!meter.must_stop());
        assert!(meter.commit());
        assert!(!meter.is_stoppable() && !meter.try_to_stop(), "the result is final");

        assert!(!meter.must_stop());
        assert!(meter.is_stoppable() && meter.try_to_stop());
        assert!(!meter.commit(), "a request after the last poll counts too");
        assert!(meter.has_stopped());
    }
}
