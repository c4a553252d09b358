//! The history of the stalls that no event announces, because they arise as time passes.

use imbl::Vector;

use crate::oracles::{Finding, OracleSet};
use crate::sim::{Instant, Span};

/// How often the oracles are asked.
const INTERVAL: Span = Span::millis(100);

#[derive(Clone, Debug)]
pub(crate) struct SilentStall {
    pub finding: Finding,
    /// When the stall was first and last seen. Its finding is dated from when the wait began.
    pub first: Instant,
    pub last: Instant,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SilentStalls {
    pub periods: Vector<SilentStall>,
    last_poll: Instant,
}

impl SilentStalls {
    /// Returns when the oracles are to be asked next.
    pub(crate) fn due(&self) -> Instant {
        self.last_poll + INTERVAL
    }

    /// Asks oracles that have seen the records before `now`, if that is due.
    pub(crate) fn observe(&mut self, oracles: &OracleSet, now: Instant) {
        if now < self.due() {
            return;
        }
        let poll = Instant(now.0 - now.0 % INTERVAL.0);
        let previous_poll = std::mem::replace(&mut self.last_poll, poll);

        for finding in oracles.silent_stalls(poll) {
            let latest =
                self.periods.iter_mut().rfind(|stall| stall.finding.property == finding.property);
            match latest {
                Some(stall) if stall.last == previous_poll => stall.last = poll,
                _ => self.periods.push_back(SilentStall { finding, first: poll, last: poll }),
            }
        }
    }
}
