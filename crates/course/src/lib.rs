//! The teaching formats: it reads and checks them, plays their runs, and keeps the learner's
//! progress. It draws nothing, and reads no keys.
//!
//! - A [`LessonFile`](lessons::LessonFile) is a *lesson*, which explains with a picture for each
//!   sentence, or an *exercise*, in which the learner injects any fault.
//! - A [`Talk`](talks::Talk) is a list of slides, each of which shows a run.
//! - An on-call [`Case`](oncall::case::Case) hides a fault, which the learner must find.
//! - A design [`Brief`](design::Brief) asks for a system that withstands some attacks.
//!
//! Start with this crate's `lessons/course/mod.rs`. Keep a built-in lesson open as an example, such
//! as `l01-fault-error-failure.ron`.

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

pub mod design;
pub mod lessons;
pub mod oncall;
pub mod talks;
