//! On-call cases: the lab hides a fault, and the learner finds it from the symptoms.
//!
//! `case` knows the truth. `observe` turns a run into what an operator could see, and neither it
//! nor `diagnosis` may import `case`. Everything here is typed data, which `tui::oncall` turns into
//! English.

pub(crate) mod case;
mod class;
pub(crate) mod course;
pub(crate) mod debrief;
pub(crate) mod diagnosis;
pub(crate) mod evidence;
pub(crate) mod history;
pub(crate) mod investigation;
pub(crate) mod marks;
pub(crate) mod mitigation;
pub(crate) mod observe;
pub(crate) mod scoring;
pub(crate) mod system;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use class::Class;
pub(crate) use system::{Node, System};
