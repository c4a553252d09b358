//! How far a lesson's runs have been computed, shared with the thread that waits for them.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use crate::sim::Span;

/// A clone reads and changes the same meter. Unless someone asks it to stop, it has no effect on a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Meter(Arc<Readings>);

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

    /// Returns the share that is done, counting `part` of one more. `None` if there is no total.
    fn share(&self, part: f64) -> Option<f64> {
        let total = self.total.load(Relaxed);
        if total == 0 {
            return None;
        }
        Some(((self.done.load(Relaxed) as f64 + part) / total as f64).min(1.0))
    }
}

impl Meter {
    /// Says that `done` of `total` beats have been played again.
    pub fn count_beats(&self, done: usize, total: usize) {
        self.0.beats.set(done as u64, total as u64);
        self.expect_time(Span::ZERO);
    }

    /// Says that the runs are about to simulate this much time in all.
    pub fn expect_time(&self, total: Span) {
        self.0.time.set(0, total.0);
    }

    pub fn count_time(&self, simulated: Span) {
        self.0.time.done.fetch_add(simulated.0, Relaxed);
    }

    /// Returns whether the work must be abandoned. Its result is then incomplete.
    pub fn must_stop(&self) -> bool {
        if self.0.is_asked_to_stop.load(Relaxed) {
            self.0.has_stopped.store(true, Relaxed);
        }
        self.has_stopped()
    }

    /// Returns whether any work has been abandoned. A request that came too late does not count.
    pub fn has_stopped(&self) -> bool {
        self.0.has_stopped.load(Relaxed)
    }
}

/// The side of the waiting thread. The web build has no second thread to wait on.
#[cfg_attr(not(feature = "terminal"), expect(dead_code))]
impl Meter {
    /// Returns the share of the work that is done, from 0 to 1, if the work has said how much there is.
    pub fn share(&self) -> Option<f64> {
        let of_beat = self.0.time.share(0.0);
        self.0.beats.share(of_beat.unwrap_or(0.0)).or(of_beat)
    }

    pub fn ask_to_stop(&self) {
        self.0.is_asked_to_stop.store(true, Relaxed);
    }

    pub fn reset(&self) {
        self.count_beats(0, 0);
        self.0.is_asked_to_stop.store(false, Relaxed);
        self.0.has_stopped.store(false, Relaxed);
    }
}
