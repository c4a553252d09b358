//! Talks: lectures defined in files, in which every step is reproducible.
//!
//! This module contains the file format (`format`) and its validation (`validate`), navigation
//! between steps (`navigation`), `audience_votes`, the state saved for a notes window and for
//! resuming after a crash (`saved_state`), and the grading of homework (`homework_grading`).
//!
//! A talk of version 2, a lesson or a script is a `deck` of slides.
//!
//! Non-goals: clocks, file I/O, key handling, drawing and scripted outcomes. A step names a run, a
//! time and the commands to apply. The simulation determines what happens next, and a rehearsal
//! reports steps whose outcome differs from what the talk says.
//!
//! To add a talk, put a file in `assets/talks` and list it in `TALKS`.

pub mod audience_votes;
pub(crate) mod deck;
#[cfg(feature = "terminal")]
pub(crate) mod exercises;
pub mod format;
#[cfg(feature = "terminal")]
pub(crate) mod from_incident;
pub mod from_replay_or_lesson;
mod gray_check;
pub mod homework_grading;
pub mod navigation;
mod near_miss;
pub mod saved_state;
mod validate;
mod validate_commands;

pub use audience_votes::Votes;
pub use format::{Answer, Question, Run, Talk, TalkStep, Variant, View, read_talk};
pub use navigation::{Phase, TalkPosition};
pub use saved_state::SavedTalk;

use crate::lab::scenario::script::{SEED, moments::MOMENTS};
use crate::lab::{Report, read_scenario};
use crate::lessons::{self, LESSONS};

/// The built-in talks, as (name, file contents) pairs.
pub const TALKS: &[(&str, &str)] = &[
    ("taxonomy", include_str!("../../assets/talks/taxonomy.ron")),
    ("silence", include_str!("../../assets/talks/silence.ron")),
    ("assumptions", include_str!("../../assets/talks/assumptions.ron")),
    ("facebook-2021", include_str!("../../assets/talks/facebook-2021.ron")),
    ("blocking", include_str!("../../assets/talks/blocking.ron")),
];

/// The commented file that `faultlab new talk` writes.
#[cfg(feature = "terminal")]
pub(crate) const TEMPLATE: &str = include_str!("../../assets/start/talk.ron");

/// Finds and parses a built-in talk. Returns `None` if no talk has that name.
///
/// # Errors
/// Fails if the talk is invalid, which a test rules out.
pub fn find(name: &str) -> Option<Result<Talk, Report>> {
    let (_, text) = TALKS.iter().find(|(known, _)| *known == name)?;
    Some(read_talk(name, text))
}

/// Lists the built-in talks, and the lessons and textbook moments (scripted scenarios) that can be
/// presented as talks.
pub(crate) fn presentable() -> impl Iterator<Item = &'static str> + Clone {
    TALKS.iter().chain(LESSONS).chain(MOMENTS).map(|(name, _)| *name)
}

/// Makes the talk for a name that `presentable` lists.
pub(crate) fn present(name: &str) -> Option<Result<Talk, Report>> {
    if let Some(talk) = find(name) {
        return Some(talk);
    }
    if let Some(lesson) = lessons::find(name) {
        return Some(lesson.map(|lesson| from_replay_or_lesson::of_lesson(&lesson)));
    }
    let (_, text) = MOMENTS.iter().find(|(known, _)| *known == name)?;
    Some(read_scenario(name, text).map(|scenario| deck::of_script(scenario, SEED)))
}
