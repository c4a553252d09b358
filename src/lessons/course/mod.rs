//! Lessons of format version 3, which draw what they say.
//!
//! A step names its *cast*, and its text comes in *beats* that point at it. `runs` carries out a
//! beat's moves on real runs, and `recorder` reads each run into a `picture`, which is plain data.
//! `player` leads a learner through the beats. The released `Lesson` type cannot hold any of this,
//! so `carrier` wraps a lesson in one.

mod background;
mod carrier;
pub(crate) mod claim;
mod conditions;
mod description;
mod evidence;
pub(crate) mod film;
pub(crate) mod format;
pub(crate) mod heartbeats;
mod lint;
pub(crate) mod markup;
mod messages;
mod moves;
mod one_request;
mod parts;
mod pass_mark;
pub(crate) mod picture;
#[cfg(test)]
mod picture_tests;
pub(crate) mod player;
mod recorder;
pub(crate) mod retry;
mod retry_links;
mod runs;
pub(crate) mod script;
mod series;
mod services;
mod tally;
#[cfg(test)]
mod tests;
mod tolerance;
mod turn;
pub(crate) mod usage;
mod validate;
mod values;

pub(crate) use carrier::read;
pub(crate) use evidence::{doubtful, unfounded, untrue};
pub(crate) use format::CourseLesson;
