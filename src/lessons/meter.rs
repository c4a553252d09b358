//! A progress meter for the simulation that a lesson needs before it can show its next page.
//!
//! The thread that simulates updates the meter. The thread that waits reads it, and can cancel the
//! work. Progress is counted in *beats*, the pages of a lesson, and in simulated time within a
//! beat.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use crate::sim::Span;

/// A shared handle: all clones read and update the same counters. The meter affects a run only if
/// it is asked to stop.
#[derive(Clone, Debug, Default)]
pub(crate) struct Meter {
    readings: Arc<Readings>,
}

#[derive(Debug, Default)]
struct Readings {
    beats: Count,
    /// The simulated microseconds of the current beat.
    time: Count,
    is_asked_to_stop: AtomicBool,
    has_stopped: AtomicBool,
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
    pub fn count_beats(&self, done: usize, total: usize) {
        self.readings.beats.set(done as u64, total as u64);
        self.expect_time(Span::ZERO);
    }

    /// Sets the total time that the runs are about to simulate.
    pub fn expect_time(&self, total: Span) {
        self.readings.time.set(0, total.0);
    }

    /// Adds to the time that has been simulated.
    pub fn count_time(&self, simulated: Span) {
        self.readings.time.done.fetch_add(simulated.0, Relaxed);
    }

    /// Returns whether the work must be abandoned. Its result is then incomplete.
    ///
    /// The simulating thread polls this. The call acknowledges a pending request to stop, which
    /// [`Meter::has_stopped`] reports from then on.
    pub fn must_stop(&self) -> bool {
        if self.readings.is_asked_to_stop.load(Relaxed) {
            self.readings.has_stopped.store(true, Relaxed);
        }
        self.has_stopped()
    }

    /// Returns whether any work has been abandoned. A request that came too late does not count.
    pub fn has_stopped(&self) -> bool {
        self.readings.has_stopped.load(Relaxed)
    }
}

/// The methods that the waiting thread calls. The web build has no such thread.
#[cfg_attr(not(feature = "terminal"), expect(dead_code))]
impl Meter {
    /// Returns the fraction of the work that is done, or `None` if the total is unknown.
    pub fn fraction_done(&self) -> Option<f64> {
        let current_beat = self.readings.time.fraction_done(0.0);
        let all_beats = self.readings.beats.fraction_done(current_beat.unwrap_or(0.0));
        // If no beats are being counted, the simulated time is the only measure of progress.
        all_beats.or(current_beat)
    }

    pub fn ask_to_stop(&self) {
        self.readings.is_asked_to_stop.store(true, Relaxed);
    }

    pub fn reset(&self) {
        self.count_beats(0, 0);
        self.readings.is_asked_to_stop.store(false, Relaxed);
        self.readings.has_stopped.store(false, Relaxed);
    }
}
