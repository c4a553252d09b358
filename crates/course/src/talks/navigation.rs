//! Positions in a talk, and how to bring a run to any of them deterministically.
//!
//! A position at which the talk pauses is a *stop*. A talk of two slides, of which the second asks
//! a question, has these stops:
//!
//! | Stop | The audience sees |
//! |---|---|
//! | `TITLE` | The title slide |
//! | `slide_end(0)` | The end of the first slide |
//! | `slide_start(1)` | The question of the second slide |
//! | `slide_end(1)` | The end of the second slide, with the answer |

use faultlab_lab::Session;
use faultlab_sim::Instant;

use super::Talk;
use crate::lessons::progress::checkpoint::{self, Start, TimedCommand};

/// The phase of a slide in a talk: before or after its simulation plays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The title slide, shown before the first slide.
    Title,
    /// Paused at the start of the slide, where a question may be asked.
    SlideStart,
    /// The talk is paused at the end of the slide, after the slide's commands were applied.
    SlideEnd,
}

/// A position in a talk at which the run is paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TalkPosition {
    /// Index of the slide in the talk.
    pub slide: usize,
    pub phase: Phase,
}

impl TalkPosition {
    /// The title slide.
    pub const TITLE: TalkPosition = TalkPosition { slide: 0, phase: Phase::Title };

    /// Returns the position at the start of the slide with the given index.
    pub const fn slide_start(slide: usize) -> TalkPosition {
        TalkPosition { slide, phase: Phase::SlideStart }
    }

    /// Returns the position at the end of the slide with the given index.
    pub const fn slide_end(slide: usize) -> TalkPosition {
        TalkPosition { slide, phase: Phase::SlideEnd }
    }

    pub const fn is_title(self) -> bool {
        matches!(self.phase, Phase::Title)
    }

    pub const fn is_slide_start(self) -> bool {
        matches!(self.phase, Phase::SlideStart)
    }

    pub const fn is_slide_end(self) -> bool {
        matches!(self.phase, Phase::SlideEnd)
    }
}

impl Talk {
    /// Returns every position at which the talk pauses, in order: the title slide, each question
    /// and the end of each slide.
    pub fn stops(&self) -> impl DoubleEndedIterator<Item = TalkPosition> {
        let title = (!self.slides.is_empty()).then_some(TalkPosition::TITLE);
        let slides = self.slides.iter().enumerate().flat_map(|(index, slide)| {
            let question = slide.poll.is_some().then_some(TalkPosition::slide_start(index));
            [question, Some(TalkPosition::slide_end(index))]
        });
        std::iter::once(title).chain(slides).flatten()
    }

    /// Returns the first position of the slide with this number, counting from 1.
    pub fn numbered(&self, number: usize) -> Result<TalkPosition, String> {
        let found = self.stops().find(|stop| !stop.is_title() && stop.slide + 1 == number);
        found.ok_or_else(|| {
            format!("the talk has no step {number}; expected 1 to {}", self.slides.len())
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
        let Some(excerpt) = self.slides[stop.slide].figure.excerpt() else {
            return Instant::ZERO;
        };
        Instant(if stop.is_slide_end() { excerpt.end().0 } else { excerpt.at.0 })
    }

    /// Returns the commands that have been applied to an excerpt's run when the talk reaches
    /// `stop`. If a slide has several commands, they are one microsecond apart, because two user
    /// commands cannot have the same time.
    pub fn commands_until(&self, stop: TalkPosition) -> Vec<TimedCommand> {
        let Some(run) = self.run_of(&self.slides[stop.slide]) else { return Vec::new() };
        let now_us = self.time_at(stop).0;
        let mut commands: Vec<_> =
            run.commands.iter().filter(|(at_us, _)| *at_us <= now_us).cloned().collect();

        // Add the commands of the earlier slides of this run, and of this slide if it has ended.
        let played = if stop.is_slide_end() { stop.slide + 1 } else { stop.slide };
        for (_, excerpt) in self.excerpts_of(&run.name, played) {
            let times_us = excerpt.at.0 + 1..;
            commands.extend(times_us.zip(excerpt.actions.iter().cloned()));
        }
        commands
    }

    /// Simulates a slide's run up to a position in the talk. To continue an excerpt instead of
    /// starting from time zero, pass its run at an earlier position as `earlier`.
    pub fn simulate_to(&self, stop: TalkPosition, earlier: Option<Session>) -> Session {
        let Some(run) = self.run_of(&self.slides[stop.slide]) else {
            return self
                .cast_player()
                .expect("a slide without a run has a cast")
                .show(stop)
                .session;
        };
        let mut session =
            earlier.unwrap_or_else(|| Session::new(run.scenario().clone(), run.seed).in_lesson());

        let commands = self.commands_until(stop);
        // Apply the commands that the session does not have yet, and run on to the time of the
        // stop.
        let already_applied = session.commands().len();
        let remaining = commands.get(already_applied..).unwrap_or_default();
        let destination = Start { at_us: self.time_at(stop).0, ..Start::default() };
        checkpoint::continue_to(&mut session, remaining, destination);
        session
    }
}
