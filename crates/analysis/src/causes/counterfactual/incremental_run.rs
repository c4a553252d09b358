//! A headless simulation run that advances in small increments, so that the UI stays responsive.

use std::ops::ControlFlow;

use faultlab_lab::Trial;
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{Instant, Record, Span};

/// Virtual time simulated between checks of the event budget.
const TIME_SLICE: Span = Span::millis(20);
/// A slice covers at most this many microseconds for each event of the budget.
const MICROS_PER_EVENT: u64 = 10;

#[derive(Clone, Debug)]
pub(crate) struct IncrementalRun {
    pub trial: Trial,
    pub until: Instant,
    /// If set, the run switches to a different random seed, given as (time of the switch, new
    /// seed).
    pub reseed: Option<(Instant, u64)>,
}

/// The result of one call to [`IncrementalRun::advance`].
pub(crate) struct Advance {
    /// Number of events simulated.
    pub simulated: u64,
    /// Whether the run has reached the requested time or its end.
    pub is_done: bool,
}

impl IncrementalRun {
    pub(crate) const fn new(trial: Trial, until: Instant) -> IncrementalRun {
        IncrementalRun { trial, until, reseed: None }
    }

    /// Simulates about `events_max` more events, or up to `stop` if that comes first.
    pub(crate) fn advance(
        &mut self,
        events_max: u64,
        stop: Instant,
        mut observe: impl FnMut(&Record, &[Signal]),
    ) -> Advance {
        let events_before = self.trial.world().events();
        let stop = stop.min(self.until);
        // Shorten the slice for a small budget, because a large cluster has thousands of events in
        // a whole slice.
        let slice = TIME_SLICE.min(Span(events_max.saturating_mul(MICROS_PER_EVENT)));
        loop {
            // Advance by one slice, or straight to the next event if that is later.
            let next_event = self.trial.world().next_at().unwrap_or(stop);
            let target = (self.trial.world().now() + slice).max(next_event).min(stop);
            // Pause early if the seed has to change on the way.
            let reseed = self.reseed.take_if(|(at, _)| *at <= target);
            let target = reseed.map_or(target, |(at, _)| at);

            self.trial.run(target, |record, signals| {
                observe(record, signals);
                ControlFlow::Continue(())
            });
            if let Some((_, seed)) = reseed {
                self.trial.reseed(seed);
            }

            let simulated = self.trial.world().events() - events_before;
            if target >= stop || simulated >= events_max {
                return Advance { simulated, is_done: target >= stop };
            }
        }
    }
}
