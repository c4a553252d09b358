//! Compares the run with the next smaller or larger value of a number.
//!
//! A `Dial` is the numeric setting that a comparison changes, such as `nodes = 5`. *Turning* it
//! steps to the next value that the run accepts.

use faultlab_analysis::narration::walkthrough::VERDICT_PERIOD;
use faultlab_lab::what_if::dial::{Dial, Direction};
use faultlab_lab::what_if::numbers;
use faultlab_lab::what_if::settings::Settings;
use faultlab_sim::Instant;

use super::Lab;

impl Lab {
    /// Returns the numeric setting in which the runs on the screen differ, if there is one.
    pub(crate) fn compared_number(&self) -> Option<&Dial> {
        self.compared()?.dial.as_ref()
    }

    /// Returns the dial after one step, or says that the run accepts no value in that direction.
    pub(crate) fn turned(&self, dial: &Dial, direction: Direction) -> Result<Dial, String> {
        // Some of the protocol's numbers limit each other, so one may have to move with the dial,
        // as a heartbeat does with a timeout.
        let partners = numbers::protocol_paths(&self.run.session.scenario().protocol);
        dial.turned(direction, &Settings::of(&self.run.session), &partners).ok_or_else(|| {
            let adjective = if direction == Direction::Smaller { "smaller" } else { "larger" };
            format!("The run accepts nothing {adjective} than {}.", dial.setting())
        })
    }

    /// Opens the comparison for a dial, at a time by which the change has had an effect.
    pub(super) fn compare_dial(&mut self, dial: Dial) -> Option<()> {
        self.compare_settings(&Settings::of(&self.run.session), &dial.text())?;
        self.comparison.as_deref_mut()?.about.dial = Some(dial);

        let last_fault_at = self.run.faults.last().map_or(Instant::ZERO, |(fault, _)| fault.at);
        let verdict_at = last_fault_at + VERDICT_PERIOD;
        let may_skip =
            self.user_controls_time() && !self.is_in_manual_mode() && !self.run.session.in_past();
        if may_skip && self.run.jump.is_none() && verdict_at > self.run.session.clock() {
            self.run.jump = Some(verdict_at);
        }
        Some(())
    }
}
