//! A headless simulation run that advances in small increments, so that the UI stays responsive.

use std::ops::ControlFlow;

use crate::lab::Trial;
use crate::oracles::Signal;
use crate::sim::{Instant, Record, Span};

/// Virtual time simulated between checks of the event budget.
const TIME_SLICE: Span = Span::millis(20);

#[derive(Clone, Debug)]
pub(crate) struct IncrementalRun {
    pub trial: Trial,
    pub until: Instant,
    /// If set, the run switches to a different random seed, given as (time of the switch, new
    /// seed).
    pub reseed: Option<(Instant, u64)>,
}

impl IncrementalRun {
    pub const fn new(trial: Trial, until: Instant) -> IncrementalRun {
        IncrementalRun { trial, until, reseed: None }
    }

    /// Simulates about `events_max` more events, or up to `stop` if that comes first. Returns the
    /// number simulated, and whether the run has reached `stop` or its end.
    pub fn advance(
        &mut self,
        events_max: u64,
        stop: Instant,
        mut watch: impl FnMut(&Record, &[Signal]),
    ) -> (u64, bool) {
        let (before, stop) = (self.trial.world().events(), stop.min(self.until));
        // A large cluster has thousands of events in a whole slice, which would overrun a small budget.
        let slice = TIME_SLICE.min(Span(events_max.saturating_mul(10)));
        loop {
            // Advance by one slice, or straight to the next event if that is later.
            let next = self.trial.world().next_at().unwrap_or(stop);
            let target = (self.trial.world().now() + slice).max(next).min(stop);
            let reseed = self.reseed.take_if(|(at, _)| *at <= target);
            let target = reseed.map_or(target, |(at, _)| at);
            self.trial.run(target, |record, signals| {
                watch(record, signals);
                ControlFlow::Continue(())
            });
            if let Some((_, seed)) = reseed {
                self.trial.reseed(seed);
            }
            let spent = self.trial.world().events() - before;
            if target >= stop || spent >= events_max {
                return (spent, target >= stop);
            }
        }
    }
}
