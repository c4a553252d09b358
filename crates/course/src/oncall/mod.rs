//! On-call cases: the lab hides a fault, and the learner finds it from the symptoms.
//!
//! `case` knows the truth. `observe` turns a run into what an operator could see, and neither
//! it, `diagnosis` nor `risk` may import `case`. Everything here is typed data, which `tui::oncall`
//! turns into English.
//!
//! `case` accepts a fault only if the reference procedure in `diagnosis` can find it. Probes and
//! scoring use forks of the run. The `debrief` gives two kinds of mark: `marks` judges each
//! diagnosis, and `response` judges the learner's actions.

pub mod bystander;
pub mod case;
mod class;
pub mod course;
pub mod damage;
pub mod debrief;
pub mod diagnosis;
pub mod evidence;
pub mod follow_up;
pub mod guide;
pub mod history;
pub mod investigation;
pub mod look_ahead;
pub mod marks;
pub mod mitigation;
pub mod observe;
pub mod response;
pub mod risk;
pub mod runbook;
mod schedule;
pub mod scoring;
pub mod system;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;

pub use class::Class;
pub use system::{Node, System};
