//! An exercise, such as a task, a review or the exam. It lies over the lab that has its run.
//! `course` has the lessons.
//!
//! `state` holds its `Tutor` and its page, `guide` connects that to the run, and `screen` has its keys.
//! `attempt` plays a
//! task of the course. `drawing` draws a step, and `task` the page on which the learner injects
//! faults to reach a goal.

pub(crate) mod attempt;
mod attempt_page;
pub(crate) mod blocks;
mod course_task;
pub(crate) mod drawing;
mod figure;
mod guide;
mod lesson_ending;
mod markdown;
mod run_figure;
mod run_timelines;
mod screen;
pub mod state;
mod step_text;
mod task;

pub use state::ExerciseScreen;

pub(crate) const LAB_CLOSED: &str = "The lab is closed until you have answered.";
