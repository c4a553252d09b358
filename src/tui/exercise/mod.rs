//! Draws exercises, reviews and the exam. `course` draws lessons.
//!
//! `screen` draws the interactive page, and `task` the page on which the learner injects faults to
//! reach a goal.

pub(crate) mod blocks;
mod figure;
pub(crate) mod glossary;
mod markdown;
mod run_timelines;
pub(crate) mod screen;
mod step_text;
mod task;

pub(crate) use glossary::GlossaryOverlay;
