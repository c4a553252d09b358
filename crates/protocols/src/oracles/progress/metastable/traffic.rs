//! Counts of client traffic: over a sliding window, and over an earlier period to compare it with.

use faultlab_sim::{ClientReport, Instant, Span};

use crate::oracles::GroundTruth;
use crate::oracles::progress::RECENT;

/// Retries are considered to sustain an overload if clients make at least this many attempts per
/// 100 requests.
pub(super) const ATTEMPTS_PERCENT_MIN: u64 = 150;

/// Number of buckets in the sliding window, which covers `RECENT`.
const BUCKETS: u64 = 10;
const BUCKET_LENGTH: Span = Span(RECENT.0 / BUCKETS);
/// The time that `SlidingWindow::total` covers: all buckets but the newest.
const WINDOW_LENGTH: Span = Span(BUCKET_LENGTH.0 * (BUCKETS - 1));

/// The numbers of requests, attempts and successful responses in a period.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Traffic {
    pub requests: u64,
    attempts: u64,
    pub responses: u64,
    /// The requests that ended in the period.
    pub ended: u64,
    /// The attempts of the requests that ended in the period, whenever those were made.
    pub attempts_of_ended: u64,
}

impl Traffic {
    /// Counts a request, a retry or a successful response. The caller counts requests that end.
    pub(crate) fn count(&mut self, report: &ClientReport, truth: &GroundTruth) {
        match report {
            ClientReport::Called { .. } => {
                self.requests += 1;
                self.attempts += 1;
            }
            ClientReport::Retried { .. } => self.attempts += 1,
            ClientReport::Returned { outcome, .. } if !truth.is_rejection(*outcome) => {
                self.responses += 1;
            }
            _ => {}
        }
    }

    /// Returns whether clients retry often enough to sustain an overload.
    pub(crate) const fn has_many_retries(&self) -> bool {
        self.attempts * 100 >= self.requests * ATTEMPTS_PERCENT_MIN
    }

    fn merge(&mut self, other: &Traffic) {
        self.requests += other.requests;
        self.attempts += other.attempts;
        self.responses += other.responses;
        self.ended += other.ended;
        self.attempts_of_ended += other.attempts_of_ended;
    }
}

/// Recent traffic, in a ring of equally long buckets.
#[derive(Clone, Debug, Default)]
pub(super) struct SlidingWindow {
    buckets: [Traffic; BUCKETS as usize],
    /// The number of the newest bucket, counted from the start of the run.
    newest: u64,
}

impl SlidingWindow {
    /// Moves the window forward to `now`. Returns whether a new bucket has started.
    pub(crate) fn advance(&mut self, now: Instant) -> bool {
        let current = now.0 / BUCKET_LENGTH.0;
        if current <= self.newest {
            return false;
        }
        let expired_count = (current - self.newest).min(BUCKETS);
        for offset in 1..=expired_count {
            self.buckets[ring_index(self.newest + offset)] = Traffic::default();
        }
        self.newest = current;
        true
    }

    pub(crate) fn newest_mut(&mut self) -> &mut Traffic {
        &mut self.buckets[ring_index(self.newest)]
    }

    /// Returns the traffic in the window. Excludes the newest bucket, which is still filling.
    pub(crate) fn total(&self) -> Traffic {
        let mut total = Traffic::default();
        for (index, bucket) in self.buckets.iter().enumerate() {
            if index != ring_index(self.newest) {
                total.merge(bucket);
            }
        }
        total
    }
}

const fn ring_index(bucket_number: u64) -> usize {
    (bucket_number % BUCKETS) as usize
}

/// The traffic of an earlier period, with which the sliding window is compared.
#[derive(Clone, Copy, Debug)]
pub(super) struct Baseline {
    pub traffic: Traffic,
    pub duration: Span,
}

impl Baseline {
    pub(crate) fn requests_per_window(&self) -> u64 {
        self.scale_to_window(self.traffic.requests)
    }

    pub(crate) fn responses_per_window(&self) -> u64 {
        self.scale_to_window(self.traffic.responses)
    }

    /// Scales a count to the length of the sliding window. `duration` must not be zero.
    fn scale_to_window(&self, count: u64) -> u64 {
        (u128::from(count) * u128::from(WINDOW_LENGTH.0) / u128::from(self.duration.0)) as u64
    }
}
