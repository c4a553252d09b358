//! Positions in a talk, and how to bring a run to any of them deterministically.

use super::format::{Talk, TalkStep};
#[doc(hidden)]
pub use crate::compat::types::talks_navigation::*;
use crate::lab::Session;
use crate::lessons::progress::checkpoint;
use crate::lessons::progress::checkpoint::{Done, Start};
use crate::sim::{Instant, Span};

/// The phase of a step in a talk: before or after its simulation plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The title slide, shown before the first step.
    Opens,
    /// Paused at the start of the step, where a question may be asked.
    Begins,
    /// The talk is paused at the end of the step, after the step's commands were applied.
    Stands,
}

/// A position in a talk at which the run is paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TalkPosition {
    /// Index of the step in the talk.
    pub beat: usize,
    pub phase: Phase,
}

impl TalkPosition {
    /// The title slide.
    pub const OPENS: TalkPosition = TalkPosition { beat: 0, phase: Phase::Opens };

    /// Returns the position at the start of the step with the given index.
    pub const fn begins(step: usize) -> TalkPosition {
        TalkPosition { beat: step, phase: Phase::Begins }
    }

    /// Returns the position at the end of the step with the given index.
    pub const fn stands(step: usize) -> TalkPosition {
        TalkPosition { beat: step, phase: Phase::Stands }
    }
}

impl TalkStep {
    /// Returns the simulated time at which this step of the talk ends.
    pub fn stands(&self) -> Span {
        self.until.unwrap_or(self.at)
    }
}

impl Talk {
    /// Returns every position at which the talk pauses, in order: the title slide, each question
    /// and the end of each step.
    pub fn stops(&self) -> impl DoubleEndedIterator<Item = TalkPosition> {
        let steps = self.beats.iter().enumerate().flat_map(|(k, step)| {
            let question = step.asks.as_ref().map(|_| TalkPosition::begins(k));
            question.into_iter().chain([TalkPosition::stands(k)])
        });
        (!self.beats.is_empty()).then_some(TalkPosition::OPENS).into_iter().chain(steps)
    }

    /// Returns the first position of the step with this number, counting from 1.
    pub(crate) fn numbered(&self, number: usize) -> Result<TalkPosition, String> {
        let found = self.stops().find(|it| it.phase != Phase::Opens && it.beat + 1 == number);
        found.ok_or_else(|| {
            format!("the talk has no step {number}; expected 1 to {}", self.beats.len())
        })
    }

    /// Returns the next position at which the talk pauses.
    pub fn after(&self, stop: TalkPosition) -> Option<TalkPosition> {
        self.stops().find(|next| *next > stop)
    }

    /// Returns the previous position at which the talk pauses.
    pub fn before(&self, stop: TalkPosition) -> Option<TalkPosition> {
        self.stops().rfind(|before| *before < stop)
    }

    /// Returns the virtual time of the run at a position in the talk.
    pub fn at(&self, stop: TalkPosition) -> Instant {
        let step = &self.beats[stop.beat];
        Instant(if stop.phase == Phase::Stands { step.stands().0 } else { step.at.0 })
    }

    /// Returns the commands that have been applied to the displayed run when the talk reaches
    /// `stop`. If a step has several commands, they are one microsecond apart, because two user
    /// commands cannot have the same time.
    pub fn done(&self, stop: TalkPosition) -> Vec<Done> {
        let run = &self.beats[stop.beat].run;
        let until = self.at(stop).0;
        let recorded = self.run(run).into_iter().flat_map(|run| &run.acts);
        let recorded = recorded.filter(|(at, _)| *at <= until).cloned();
        let begun = stop.beat + usize::from(stop.phase == Phase::Stands);
        let of_run = self.beats[..begun].iter().filter(|step| step.run == *run);
        let commands = of_run.flat_map(|step| {
            let instants = (step.at.0 + 1..).zip(&step.does);
            instants.map(|(at, command)| (at, command.clone()))
        });
        recorded.chain(commands).collect()
    }

    /// Simulates the displayed run up to a position in the talk. To continue instead of starting
    /// from time zero, pass the same run at an earlier position as `before`.
    pub fn reach(&self, stop: TalkPosition, before: Option<Session>) -> Session {
        if let Some(mut deck) = self.deck() {
            return deck.show(stop).session;
        }
        let mut session = before.unwrap_or_else(|| {
            let run = self.run(&self.beats[stop.beat].run).expect("reading a talk finds its runs");
            Session::new(run.scenario().clone(), run.seed).in_lesson()
        });
        let start = Start { at_us: self.at(stop).0, ..Start::default() };
        // Skip the commands that the session has already applied.
        let (done, lived) = (self.done(stop), session.commands().len());
        checkpoint::go_on(&mut session, done.get(lived..).unwrap_or_default(), start);
        session
    }
}
