//! Interactive lessons: predict an outcome, inject a fault, observe the run, and read the
//! explanation.
//!
//! `course` has the lessons of format version 3. The rest serves versions 1 and 2, which the exercises
//! and the exam use: `format` defines the lesson file, `validate` checks it, and `conditions` evaluates its
//! predicates against a run. `tutor` leads the learner through the steps and produces a
//! `page_content` for display. `progress` stores answers, and `lint` plays each lesson to find
//! mistakes.
//!
//! Non-goals: scripted outcomes. A lesson names a scenario and asks questions, and the simulation
//! determines what happens. A step is graded on the events of the run, never on the keys pressed.
//! Rendering belongs in `tui` and file access in `cli`.
//!
//! CONTRIBUTING.md says how to add a lesson. The types of versions 1 and 2 are released and cannot
//! grow, so new features belong in `course`.

mod builtin;
pub mod conditions;
pub(crate) mod course;
pub(crate) mod directive;
#[cfg(test)]
mod exam_tests;
pub mod format;
pub(crate) mod glossary;
pub mod lint;
pub(crate) mod meter;
pub mod page_content;
mod parse_lesson;
pub mod progress;
pub(crate) mod review_plan;
pub(crate) mod setback;
pub(crate) mod short_path;
#[cfg(test)]
mod tests;
pub(crate) mod topics;
pub mod tutor;
mod validate;
mod version;

pub use builtin::{COURSE, LESSONS, START, after, find, heading};
pub(crate) use builtin::{
    EXAM, GUIDED_CASE, Practice, TASKS, after_exercise, in_course_order, label,
    lesson_with_exercise, next_in_course, practice_after, task_after,
};
pub use conditions::predicate::Predicate;
pub use conditions::{Match, PredicateContext};
pub use format::{Lesson, LessonStep};
pub use lint::autoplay::{Choices, Transcript, play};
pub use lint::lint;
pub(crate) use page_content::Offer;
pub use page_content::{Input, Page};
pub use parse_lesson::read_lesson;
pub use progress::{Damage, LessonProgress, Progress};
pub use tutor::Tutor;
pub use tutor::run_control::GRACE;
