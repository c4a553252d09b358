//! Lessons, in which each sentence comes with a picture of a real run.
//!
//! A lesson is a list of *steps*. A step has a *cast*, which lists the nodes, clients and charts to
//! draw, and *beats*, the pages that the learner reads one at a time. A beat plays *moves*, such as
//! `crash n1`, and its words can point at the cast.
//!
//! ```text
//! format     the lesson as it is written in the file
//! runs       carries out a beat's moves on simulated runs
//! recorder   reads what the cast shows of each run
//! picture    the result, as plain data for the TUI to draw
//! player     leads a learner through the beats
//! ```

mod actors;
mod background;
mod broken_pointers;
pub mod claim;
mod conditions;
mod description;
mod evidence;
pub mod film;
mod filter;
pub mod format;
pub mod heartbeats;
mod lint;
pub mod markup;
mod messages;
mod moves;
mod one_request;
mod parts;
mod pass_mark;
pub mod picture;
#[cfg(test)]
mod picture_tests;
pub mod player;
pub mod read;
mod recorder;
pub mod retry;
mod retry_links;
mod runs;
pub(crate) mod script;
mod script_cursor;
mod series;
mod services;
mod tally;
#[cfg(test)]
mod tests;
mod tolerance;
mod turn;
pub mod usage;
mod validate;
mod values;

pub use evidence::untrue;
pub(crate) use evidence::{doubtful, unfounded};
pub use format::Lesson;
pub use read::read;
