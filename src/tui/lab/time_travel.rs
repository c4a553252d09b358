//! Moves a run by more than one event: to the next event that matters, or to a given time.
//!
//! A *key event* is one that matters, as opposed to routine traffic. `key_events` decides which.

use faultlab_lab::trace_queries::key_events;
use faultlab_lab::{RUN_MAX, Seek};
use faultlab_sim::{Instant, Span};

use super::Lab;
use super::guidance::Guide;

/// How far one key press looks for an event that matters, in simulated time and in steps.
const SEARCH_PERIOD: Span = Span::secs(5);
const SEARCH_STEPS_MAX: u32 = 20_000;
/// Number of steps that a jump simulates between checks of the frame deadline.
const STEPS_PER_SLICE: u64 = 2_048;

/// The time that a fault needs to play out far enough to be explained, as with a failover.
const PLAY_OUT: Span = Span::secs(1);

impl Lab {
    /// Skips ahead if the run is playing a fault that is too new to have had its effect.
    pub(crate) fn play_out_injection(&mut self) {
        if !self.run.running || self.pacing.narrator.has_verdict() {
            return;
        }
        let Some(injected_at) = self.pacing.last_injection else { return };
        let played_out_at = injected_at + PLAY_OUT;
        if played_out_at > self.run.session.clock() {
            self.go_to(played_out_at);
        }
    }

    /// Returns whether the step keys skip routine events. They do not in the views that list every
    /// event, nor in a lesson, whose text counts on single steps.
    pub(crate) fn skips_routine(&self) -> bool {
        !self.panes.are_shown && !self.shows_sequence_diagram() && !self.is_tutored()
    }

    /// Steps forward. Returns a message for the user if there was nothing to step to.
    pub(crate) fn step_on(&mut self, skips_routine: bool, guide: &mut dyn Guide) -> Option<String> {
        let is_found = if skips_routine { self.next_key_event() } else { self.forwards() };
        guide.stepped(&self.run.session);
        if is_found {
            return None;
        }
        let message = if skips_routine {
            "Only routine events were found. Press the key again to go on."
        } else {
            "There are no more events."
        };
        Some(message.to_owned())
    }

    pub(crate) fn step_back(&mut self, skips_routine: bool) -> Option<String> {
        let is_found = if skips_routine { self.previous_key_event() } else { self.backwards() };
        (!is_found).then(|| "No earlier event that matters was found.".to_owned())
    }

    /// Pauses at the next event that matters. Returns `false` if there is none within reach.
    pub(crate) fn next_key_event(&mut self) -> bool {
        let limit = self.run.session.clock() + SEARCH_PERIOD;
        for _ in 0..SEARCH_STEPS_MAX {
            let first_new_record = self.run.session.next_record();
            let moved = self.forwards();
            if !moved || self.run.session.clock() > limit {
                break;
            }
            if let Some(record) = key_events::newest_since(&self.run.session, first_new_record) {
                self.run.event = Some(record.id);
                return true;
            }
        }
        false
    }

    /// Pauses at the previous event that matters. Returns `false` if there is none within reach.
    pub(crate) fn previous_key_event(&mut self) -> bool {
        let start = self.run.session.position().steps;
        // The newest such event may belong to the current step, so look a second time.
        for _ in 0..2 {
            let Some(record) = key_events::newest(&self.run.session, SEARCH_STEPS_MAX) else {
                break;
            };
            let id = record.id;
            self.seek(Seek::Record(id));
            self.run.event = Some(id);
            if self.run.session.position().steps < start {
                return true;
            }
            self.backwards();
        }
        self.backwards();
        false
    }

    /// Pauses at the time `at`. If that is not simulated yet, later ticks get there.
    pub(crate) fn go_to(&mut self, at: Instant) {
        self.seek(Seek::Time(at));
        self.run.event = None;

        let target = at.min(Instant(RUN_MAX.0));
        let needs_jump = self.user_controls_time() && target > self.run.session.clock();
        self.run.jump = needs_jump.then_some(target);
        let mut stop_after_one_slice = || true;
        self.continue_jump(&mut stop_after_one_slice);
    }

    /// Simulates towards the target of a jump until `out_of_time` returns `true`.
    pub(super) fn continue_jump(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        while let Some(target) = self.run.jump {
            let has_arrived = self.run.session.advance_to(target, STEPS_PER_SLICE);
            if has_arrived || self.run.is_over() {
                self.run.jump = None;
            }
            if out_of_time() {
                break;
            }
        }
        self.refresh();
    }
}
