//! Positions in a talk, and how to bring a run to any of them deterministically.
//!
//! A position at which the talk pauses is a *stop*. A talk of two steps, of which the second asks a
//! question, has these stops:
//!
//! | Stop | The audience sees |
//! |---|---|
//! | `TITLE` | The title slide |
//! | `step_end(0)` | The end of the first step |
//! | `step_start(1)` | The question of the second step |
//! | `step_end(1)` | The end of the second step, with the answer |

use super::format::{Talk, TalkStep};
use crate::lab::Session;
use crate::lessons::progress::checkpoint;
use crate::lessons::progress::checkpoint::{Start, TimedCommand};
use crate::sim::{Instant, Span};

/// The phase of a step in a talk: before or after its simulation plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The title slide, shown before the first step.
    Title,
    /// Paused at the start of the step, where a question may be asked.
    StepStart,
    /// The talk is paused at the end of the step, after the step's commands were applied.
    StepEnd,
}

/// A position in a talk at which the run is paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TalkPosition {
    /// Index of the step in the talk.
    pub step_index: usize,
    pub phase: Phase,
}

impl TalkPosition {
    /// The title slide.
    pub const TITLE: TalkPosition = TalkPosition { step_index: 0, phase: Phase::Title };

    /// Returns the position at the start of the step with the given index.
    pub const fn step_start(step: usize) -> TalkPosition {
        TalkPosition { step_index: step, phase: Phase::StepStart }
    }

    /// Returns the position at the end of the step with the given index.
    pub const fn step_end(step: usize) -> TalkPosition {
        TalkPosition { step_index: step, phase: Phase::StepEnd }
    }
}

// Plainer names for the released items above.
impl TalkPosition {
    pub(crate) const fn is_title(self) -> bool {
        matches!(self.phase, Phase::Title)
    }

    pub(crate) const fn is_step_start(self) -> bool {
        matches!(self.phase, Phase::StepStart)
    }

    pub(crate) const fn is_step_end(self) -> bool {
        matches!(self.phase, Phase::StepEnd)
    }
}

impl TalkStep {
    /// Returns the simulated time at which this step of the talk ends.
    pub fn end_time(&self) -> Span {
        self.until.unwrap_or(self.at)
    }
}

impl Talk {
    /// Returns the steps of the talk, in order.
    pub(crate) fn steps(&self) -> &[TalkStep] {
        &self.steps
    }

    /// Returns every position at which the talk pauses, in order: the title slide, each question
    /// and the end of each step.
    pub fn stops(&self) -> impl DoubleEndedIterator<Item = TalkPosition> {
        let title = (!self.steps().is_empty()).then_some(TalkPosition::TITLE);
        let steps = self.steps().iter().enumerate().flat_map(|(index, step)| {
            let question = step.poll.is_some().then_some(TalkPosition::step_start(index));
            [question, Some(TalkPosition::step_end(index))]
        });
        std::iter::once(title).chain(steps).flatten()
    }

    /// Returns the first position of the step with this number, counting from 1.
    pub(crate) fn numbered(&self, number: usize) -> Result<TalkPosition, String> {
        let found = self.stops().find(|stop| !stop.is_title() && stop.step_index + 1 == number);
        found.ok_or_else(|| {
            format!("the talk has no step {number}; expected 1 to {}", self.steps().len())
        })
    }

    /// Returns the next position at which the talk pauses.
    pub fn after(&self, stop: TalkPosition) -> Option<TalkPosition> {
        self.stops().find(|next| *next > stop)
    }

    /// Returns the previous position at which the talk pauses.
    pub fn before(&self, stop: TalkPosition) -> Option<TalkPosition> {
        self.stops().rfind(|previous| *previous < stop)
    }

    /// Returns the virtual time of the run at a position in the talk.
    pub fn time_at(&self, stop: TalkPosition) -> Instant {
        let step = &self.steps()[stop.step_index];
        Instant(if stop.is_step_end() { step.end_time().0 } else { step.at.0 })
    }

    /// Returns the commands that have been applied to the displayed run when the talk reaches
    /// `stop`. If a step has several commands, they are one microsecond apart, because two user
    /// commands cannot have the same time.
    pub(crate) fn commands_until(&self, stop: TalkPosition) -> Vec<TimedCommand> {
        let run_name = &self.steps()[stop.step_index].run;
        let now_us = self.time_at(stop).0;
        let mut commands = Vec::new();
        if let Some(run) = self.run(run_name) {
            commands.extend(run.commands.iter().filter(|(at_us, _)| *at_us <= now_us).cloned());
        }

        // Add the commands of the earlier steps of this run, and of this step if it has ended.
        let played_steps = if stop.is_step_end() { stop.step_index + 1 } else { stop.step_index };
        for step in self.steps()[..played_steps].iter().filter(|step| step.run == *run_name) {
            let times_us = step.at.0 + 1..;
            commands.extend(times_us.zip(step.actions.iter().cloned()));
        }
        commands
    }

    /// Simulates the displayed run up to a position in the talk. To continue instead of starting
    /// from time zero, pass the same run at an earlier position as `earlier`. A talk of slides
    /// simulates its own runs, and ignores `earlier`.
    pub fn simulate_to(&self, stop: TalkPosition, earlier: Option<Session>) -> Session {
        if let Some(mut deck) = self.deck() {
            return deck.show(stop).session;
        }
        let mut session = earlier.unwrap_or_else(|| {
            let run = self
                .run(&self.steps()[stop.step_index].run)
                .expect("reading a talk finds its runs");
            Session::new(run.scenario().clone(), run.seed).in_lesson()
        });

        let commands = self.commands_until(stop);
        // Apply the commands that the session does not have yet, and run on to the time of the
        // stop.
        let already_applied = session.commands().len();
        let remaining = commands.get(already_applied..).unwrap_or_default();
        let destination = Start { at_us: self.time_at(stop).0, ..Start::default() };
        checkpoint::go_on(&mut session, remaining, destination);
        session
    }
}
