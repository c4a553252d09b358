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
use super::incident_player::SeekTarget;

impl Lab {
    /// Returns the numeric setting in which the runs on the screen differ, if there is one.
    pub(crate) fn compared_number(&self) -> Option<&Dial> {
        let is_shown = self.incident.shown().is_some() || self.is_comparing();
        if is_shown { self.compared.dial.as_ref() } else { None }
    }

    /// Returns the dial after one step, unless the run accepts no value in that direction.
    pub(crate) fn turned(&self, dial: &Dial, direction: Direction) -> Option<Dial> {
        // Some of the protocol's numbers limit each other, so one may have to move with the dial,
        // as a heartbeat does with a timeout.
        let partners = numbers::protocol_paths(&self.run.session.scenario().protocol);
        dial.turned(direction, &Settings::of(&self.run.session), &partners)
    }

    /// Opens the comparison for a dial, at a time by which the change has had an effect.
    pub(crate) fn compare_dial(&mut self, dial: Dial) -> Option<()> {
        self.compare_settings(&Settings::of(&self.run.session), &dial.text())?;
        self.compared.dial = Some(dial);

        let last_fault_at = self.run.faults.last().map_or(Instant::ZERO, |(fault, _)| fault.at);
        let verdict_at = last_fault_at + VERDICT_PERIOD;
        let may_skip =
            self.user_controls_time() && !self.is_in_manual_mode() && !self.run.session.in_past();
        if may_skip && self.run.jump.is_none() && verdict_at > self.run.session.clock() {
            self.run.jump = Some(verdict_at);
        }
        Some(())
    }

    /// Returns the incident with the dial's value, at the same moment.
    pub(crate) fn incident_with(&self, dial: Dial) -> Option<Lab> {
        let mut lab = self.changed_incident(&Settings::of(&self.run.session), &dial.text())?;
        lab.incident.shown_mut()?.pending_seek = Some(SeekTarget::Sample(self.shown_sample()));
        lab.compared.dial = Some(dial);
        lab.run.running = self.run.running;
        Some(lab)
    }
}
