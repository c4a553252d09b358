//! Cassandra's guard against an observer's own pause (`FailureDetector.interpret`).
//!
//! After a long GC pause, every peer seems to have been silent. The observer notices that it has
//! not evaluated φ for a while, and suspects no further peer until their heartbeats can have
//! arrived.
//!
//! An *observer* is a node that monitors its peers, and φ is its level of suspicion of one of them.

use faultlab_sim::{Instant, Span};

/// The longest gap between two evaluations that does not count as a local pause. It is also the
/// length of the grace period after a pause.
pub(super) const LOCAL_PAUSE_MAX: Span = Span::secs(5);

/// Detects the observer's own pauses. All times are readings of the monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct LocalPause {
    last_evaluation: Instant,
    grace_ends: Instant,
}

impl LocalPause {
    pub(crate) const fn new(now: Instant) -> LocalPause {
        LocalPause { last_evaluation: now, grace_ends: now }
    }

    /// Records that φ is evaluated now, and starts a grace period if the last evaluation was too
    /// long ago.
    ///
    /// Cassandra polls every second, but here `poll_interval` can exceed `LOCAL_PAUSE_MAX`. A gap
    /// must therefore also exceed two polling intervals, or every poll would count as a pause.
    pub(crate) fn note_evaluation(&mut self, now: Instant, poll_interval: Span) {
        let gap = now.since(self.last_evaluation);
        self.last_evaluation = now;
        if gap > LOCAL_PAUSE_MAX.max(poll_interval + poll_interval) {
            self.grace_ends = now + LOCAL_PAUSE_MAX;
        }
    }

    /// Returns the remainder of the grace period, during which no new suspicion starts, or zero.
    pub(crate) fn grace_left(&self, now: Instant) -> Span {
        self.grace_ends.since(now)
    }
}
