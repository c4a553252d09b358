//! Checkpoints for resuming a lesson. The run is restored by replaying it from its seed with the
//! recorded user commands.

use faultlab_lab::{RunCommand, Session};
use faultlab_sim::{Instant, Span};
use serde::{Deserialize, Serialize};

/// The position of a run at the start of a lesson step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Start {
    /// Number of simulation steps executed.
    #[serde(rename = "moves")]
    pub steps: u64,
    /// Virtual time, in microseconds.
    pub(crate) at_us: u64,
    /// ID of the next trace record.
    pub record: u32,
}

impl Start {
    /// Captures the current position of `session`.
    pub(crate) fn of(session: &Session) -> Start {
        Start {
            steps: session.position().steps,
            at_us: session.clock().0,
            record: session.next_record().0,
        }
    }

    /// Returns the virtual time at this position in the run.
    pub(crate) const fn at(self) -> Instant {
        Instant(self.at_us)
    }
}

/// A user command and its time in microseconds.
pub type TimedCommand = (u64, RunCommand);

/// The record of a finished lesson step: its user commands and the run's final position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The user commands issued during the lesson step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "acts")]
    pub(crate) commands: Vec<TimedCommand>,
    /// Position of the simulation at the end of the lesson step.
    pub(crate) end: Start,
}

impl Step {
    /// Records the user commands issued since the snapshot `start`, and the current position of
    /// `session`.
    pub(crate) fn of(start: &Session, session: &Session) -> Step {
        let issued = session.commands().iter().filter(|(at, _)| *at > start.clock());
        let commands = issued.map(|(at, command)| (at.0, command.clone())).collect();
        Step { commands, end: Start::of(session) }
    }

    /// Replays the lesson step's user commands on `session`, and advances it to where the step
    /// ended.
    pub(crate) fn again(&self, session: &mut Session) {
        continue_to(session, &self.commands, self.end);
    }
}

/// Advances `session` to `end`, applying the user commands up to that time.
pub(crate) fn continue_to(session: &mut Session, commands: &[TimedCommand], end: Start) {
    for (at, command) in commands.iter().filter(|(at, _)| *at <= end.at_us) {
        // `Session::apply` schedules a command 1 µs after the current time. Stop 1 µs before `at`,
        // so that the command takes effect exactly at `at`.
        session.advance_to(Instant(at.saturating_sub(Span::micros(1).0)), u64::MAX);
        session.apply(command.clone());
    }
    // Execute as many simulation steps as the saved run had. Its clock may have advanced beyond the
    // last of them, so then catch up with the clock too.
    while session.position().steps < end.steps && session.step() {}
    if session.clock() < end.at() {
        session.advance_to(end.at(), u64::MAX);
    }
}
