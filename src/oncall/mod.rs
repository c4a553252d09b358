//! On-call cases: the lab hides a fault, and the learner finds it from the symptoms.
//!
//! `case` knows the truth. `observe` turns a run into what an operator could see, and neither
//! it, `diagnosis` nor `risk` may import `case`. Everything here is typed data, which `tui::oncall`
//! turns into English.
//!
//! `case` accepts a fault only if the reference procedure in `diagnosis` can find it. Probes and
//! scoring use forks of the run. The `debrief` gives two kinds of mark: `marks` judges each
//! diagnosis, and `response` judges the learner's actions.

pub(crate) mod bystander;
pub(crate) mod case;
mod class;
pub(crate) mod course;
pub(crate) mod damage;
pub(crate) mod debrief;
pub(crate) mod diagnosis;
pub(crate) mod evidence;
pub(crate) mod follow_up;
pub(crate) mod guide;
pub(crate) mod history;
pub(crate) mod investigation;
pub(crate) mod look_ahead;
pub(crate) mod marks;
pub(crate) mod mitigation;
pub(crate) mod observe;
pub(crate) mod response;
pub(crate) mod risk;
pub(crate) mod runbook;
mod schedule;
pub(crate) mod scoring;
pub(crate) mod system;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use class::Class;
pub(crate) use system::{Node, System};
