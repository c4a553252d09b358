//! Talks: lectures defined in files, in which every slide is reproducible.
//!
//! A `Talk` is a list of `Slide`s, each with a `Figure`. It is read from a `file`, or made from a
//! lesson, an exercise, a script, a replay or an incident. `navigation` moves between its slides,
//! and `cast` plays their pictures. The rest is about the audience's votes, the state that is saved
//! for the notes window, and homework.
//!
//! Non-goals: clocks, file I/O, key handling, drawing and scripted outcomes. The simulation
//! determines what happens, and a rehearsal reports slides whose outcome differs from what they
//! say.
//!
//! To add a talk, put a file in `assets/talks` and list it in `assets/lib.rs`.

pub mod audience_votes;
pub mod cast;
pub mod exercises;
pub mod file;
mod from_exercise;
pub mod from_incident;
mod from_lesson;
mod from_replay;
mod from_script;
mod gray_check;
pub mod homework_grading;
mod idle_lines;
mod navigation;
mod near_miss;
mod saved_state;
mod talk;
mod validate;
mod validate_commands;
mod validate_excerpts;

pub use audience_votes::Votes;
pub use file::read_talk;
pub use from_lesson::of_lesson;
pub use from_replay::of_run;
pub use from_script::of_script;
pub use idle_lines::IdleLine;
pub use navigation::{Phase, TalkPosition};
pub use saved_state::SavedTalk;
pub use talk::{Answer, Figure, Question, Run, Slide, Talk, View};
pub(crate) use talk::{Excerpt, Variant};

use faultlab_assets::{MOMENTS, TALKS};
use faultlab_lab::scenario::script::SEED;
use faultlab_lab::{Report, read_scenario};
use faultlab_lessons::LESSONS;

use crate::lessons;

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
pub fn presentable() -> impl Iterator<Item = &'static str> + Clone {
    TALKS.iter().chain(LESSONS).chain(MOMENTS).map(|(name, _)| *name)
}

/// Makes the talk for a name that `presentable` lists.
pub fn present(name: &str) -> Option<Result<Talk, Report>> {
    if let Some(talk) = find(name) {
        return Some(talk);
    }
    if let Some(lesson) = lessons::find(name) {
        return Some(lesson.map(|lesson| of_lesson(&lesson)));
    }
    let (_, text) = MOMENTS.iter().find(|(known, _)| *known == name)?;
    Some(read_scenario(name, text).map(|scenario| of_script(scenario, SEED)))
}
