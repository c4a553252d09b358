//! Interactive lessons: predict an outcome, inject a fault, observe the run, and read the
//! explanation.
//!
//! There are two kinds, and a `LessonFile` holds either:
//!
//! - A *lesson* explains an idea, with a picture for each sentence. `course` has all of it.
//! - An *exercise* lets the learner inject any fault, and judges the run. Tasks, reviews and the
//!   exam are exercises. `format` defines one, `validate` and `lint` check it, and `conditions`
//!   evaluates its goals. `tutor` leads the learner through it, and produces a `page_content` for
//!   display.
//!
//! `progress` stores the answers to both.
//!
//! Non-goals: scripted outcomes. A lesson names a scenario and asks questions, and the simulation
//! determines what happens. A step is graded on the events of the run, never on the keys pressed.
//! Rendering belongs in `tui` and file access in `cli`.
//!
//! CONTRIBUTING.md says how to add a lesson.

mod builtin;
pub mod conditions;
pub mod course;
#[cfg(test)]
mod exam_tests;
pub mod format;
pub mod glossary;
pub mod lint;
pub mod meter;
pub mod page_content;
mod parse_lesson;
pub mod progress;
pub mod review_plan;
pub mod setback;
pub mod short_path;
#[cfg(test)]
mod tests;
pub mod topics;
pub mod tutor;
mod validate;
mod version;

pub use builtin::{
    Practice, TASKS, after_exercise, in_course_order, label, lesson_with_exercise, next_in_course,
    practice_after, task_after,
};
pub use builtin::{after, find, heading};
pub use conditions::predicate::Predicate;
pub use format::{Exercise, ExerciseStep};
pub use lint::autoplay::{Choices, play};
pub use lint::lint;
pub use page_content::Offer;
pub use page_content::{Input, Page};
pub use parse_lesson::{LessonFile, read_lesson};
pub use progress::{Damage, LessonProgress, Progress};
pub use tutor::Tutor;
