//! Advances a simulation, interleaving the simulator's events with scheduled inputs such as
//! injected faults. No other code merges the two.

use std::sync::Arc;

use faultlab_sim::{Input, Instant, Sim, TimedInput, TraceSink};

/// A point in a run, counted in steps. A step is one event or one input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    /// Number of steps taken.
    pub steps: u64,
    /// Simulated time of the last step.
    pub at: Instant,
}

/// A simulated world, together with the inputs that are scheduled to be applied to it.
#[derive(Debug)]
pub struct Driver {
    world: Box<dyn Sim>,
    scheduled_inputs: Arc<Vec<TimedInput>>,
    applied: usize,
    steps: u64,
}

impl Clone for Driver {
    fn clone(&self) -> Driver {
        Driver {
            world: self.world.fork(),
            scheduled_inputs: self.scheduled_inputs.clone(),
            applied: self.applied,
            steps: self.steps,
        }
    }
}

impl Driver {
    /// Creates a driver for a world in its initial state.
    pub fn new(world: Box<dyn Sim>, inputs: Vec<TimedInput>) -> Driver {
        Driver { world, scheduled_inputs: Arc::new(inputs), applied: 0, steps: 0 }
    }

    pub fn position(&self) -> Position {
        Position { steps: self.steps, at: self.world.now() }
    }

    /// Reseeds the random number generators for the rest of the run.
    pub(crate) fn reseed(&mut self, salt: u64) {
        self.world.reseed(salt);
    }

    pub fn world(&self) -> &dyn Sim {
        &*self.world
    }

    pub fn world_mut(&mut self) -> &mut dyn Sim {
        &mut *self.world
    }

    /// Returns the whole input schedule, both applied and pending.
    pub fn scheduled_inputs(&self) -> &[TimedInput] {
        &self.scheduled_inputs
    }

    /// Returns the number of inputs applied so far.
    pub fn applied(&self) -> usize {
        self.applied
    }

    /// Replaces the pending inputs, keeping those already applied.
    pub fn plan(&mut self, pending: impl IntoIterator<Item = TimedInput>) {
        let mut inputs = self.scheduled_inputs[..self.applied].to_vec();
        inputs.extend(pending);
        inputs[self.applied..].sort_by_key(|timed_input| timed_input.at);
        self.scheduled_inputs = Arc::new(inputs);
    }

    /// Advances the simulation until a step produces a trace record or applies an input, but not
    /// beyond the time `until`. Returns whether any step was taken.
    pub fn advance_to_record(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        // Stop one microsecond before the next scheduled input (such as a fault), because an input
        // must be applied before any simulator event with the same time. No event can precede an
        // input at time zero, which gives `None`.
        let events_until = match self.scheduled_inputs.get(self.applied) {
            Some(timed_input) => {
                timed_input.at.0.checked_sub(1).map(|before| until.min(Instant(before)))
            }
            None => Some(until),
        };
        if let Some(events_until) = events_until {
            let steps = self.world.advance_to_record(events_until, sink);
            self.steps += steps;
            if steps > 0 {
                return true;
            }
        }
        self.step(until, sink)
    }

    /// Takes the next step if it is due by `until`. Returns whether it did.
    pub fn step(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        self.step_with(until, sink, |_, _| {})
    }

    /// Like [`Driver::step`]. If the step is an input, shows it to `before_input` first.
    pub(crate) fn step_with(
        &mut self,
        until: Instant,
        sink: &mut TraceSink,
        before_input: impl FnOnce(&Driver, &Input),
    ) -> bool {
        loop {
            // Take the earlier of the next event and the next input. The input wins a tie.
            let event = self.world.next_at();
            let input = self.scheduled_inputs.get(self.applied);
            if let Some(timed_input) = input
                && event.is_none_or(|event| timed_input.at <= event)
            {
                if timed_input.at > until {
                    return false;
                }
                // An input scheduled while the run was paused may have a time slightly in the past.
                // Apply such an input at the current time, so that time never goes backwards.
                let at = timed_input.at.max(self.world.now());
                before_input(self, &timed_input.input);
                self.world.apply(at, &timed_input.input, sink);
                self.applied += 1;
                self.steps += 1;
                return true;
            }
            if event.is_none_or(|event| event > until) {
                return false;
            }
            let before = self.world.events();
            self.world.advance(sink);
            // Count a step only if the world processed an event. It processes none if the next
            // entry in its event queue was left over from a timer that has since been rescheduled.
            if self.world.events() > before {
                self.steps += 1;
                return true;
            }
        }
    }
}
