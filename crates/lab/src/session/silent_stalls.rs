//! The history of *silent stalls*: waits that have become too long only because time has passed.
//!
//! The oracles (the run's property checkers) raise findings in response to trace records, and no
//! record marks such a stall. So this module polls the oracles, and merges consecutive sightings of
//! a stall into one period.

use faultlab_protocols::oracles::{Finding, OracleSet};
use faultlab_sim::{Instant, Span};
use imbl::Vector;

/// How often the oracles are asked.
const INTERVAL: Span = Span::millis(100);

#[derive(Clone, Debug)]
pub struct SilentStall {
    pub finding: Finding,
    /// When the stall was first and last seen. Its finding is dated from when the wait began.
    pub first: Instant,
    pub last: Instant,
}

#[derive(Clone, Debug, Default)]
pub struct SilentStalls {
    pub periods: Vector<SilentStall>,
    last_poll: Instant,
}

impl SilentStalls {
    /// Returns when the oracles are to be asked next.
    pub fn due(&self) -> Instant {
        self.last_poll + INTERVAL
    }

    /// Polls the oracles if a poll is due. They must have seen all records before `now`.
    pub fn observe(&mut self, oracles: &OracleSet, now: Instant) {
        if now < self.due() {
            return;
        }
        // Round down to a multiple of `INTERVAL`.
        let poll = Instant(now.0 - now.0 % INTERVAL.0);
        let previous_poll = std::mem::replace(&mut self.last_poll, poll);

        for finding in oracles.silent_stalls(poll) {
            let latest =
                self.periods.iter_mut().rfind(|stall| stall.finding.property == finding.property);
            match latest {
                // The previous poll saw this stall too, so it is still going on.
                Some(stall) if stall.last == previous_poll => stall.last = poll,
                _ => self.periods.push_back(SilentStall { finding, first: poll, last: poll }),
            }
        }
    }
}
