//! The 30-minute path through the course: the first lesson, a page for each of the nine failure
//! classes, and the last lesson, on Facebook's outage.
//!
//! The two lessons keep their own progress. The path is saved as a lesson named [`PROGRESS_NAME`],
//! so every release can read the file. The path reuses two fields of [`LessonProgress`]:
//!
//! | Position | Saved as |
//! |---|---|
//! | The first lesson | `reached` = 1 |
//! | The page of the class with index `i` | `reached` = 2 + `i` |
//! | The last lesson, or beyond | `finished` = 1 |

use faultlab_lessons::{COURSE, GUIDED_CASE, LESSONS};

use super::builtin::name_at;
use super::progress::LessonProgress;

pub const PROGRESS_NAME: &str = "short-path";
pub const TITLE: &str = "The 30-minute path";
pub const FIRST_LESSON: &str = name_at(0);
pub const LAST_LESSON: &str = name_at(COURSE - 1);

/// The value of `reached` during the first lesson.
const BEGUN: usize = 1;
/// The value of `reached` on the page of the first failure class.
const FIRST_CLASS: usize = 2;

/// A function that returns the saved progress of the lesson with the given name.
pub type Saved<'a> = &'a dyn Fn(&str) -> LessonProgress;

/// A position on the path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    FirstLesson,
    /// The failure class with this index, in reading order.
    Class(usize),
    LastLesson,
    /// The path is over, and the course goes on with this lesson.
    AfterPath(&'static str),
}

impl Stop {
    /// Returns where the learner has left the path.
    pub fn current(saved: Saved<'_>) -> Stop {
        let path = saved(PROGRESS_NAME);
        if path.finished > 0 && saved(LAST_LESSON).is_passed() {
            Stop::after_path(saved)
        } else if path.finished > 0 {
            Stop::LastLesson
        } else if path.reached >= FIRST_CLASS || saved(FIRST_LESSON).is_passed() {
            // A learner who has passed the first lesson but opened no class page is at class 0.
            Stop::Class(path.reached.saturating_sub(FIRST_CLASS))
        } else {
            Stop::FirstLesson
        }
    }

    /// Returns the first lesson that the path leaves out and the learner has not passed.
    pub fn after_path(saved: Saved<'_>) -> Stop {
        let unpassed = other_lessons().find(|name| !saved(name).is_passed());
        Stop::AfterPath(unpassed.unwrap_or(GUIDED_CASE))
    }

    /// Returns the progress to save on arriving here.
    pub fn progress(self) -> LessonProgress {
        let empty = LessonProgress::default();
        match self {
            Stop::FirstLesson => LessonProgress { reached: BEGUN, ..empty },
            Stop::Class(index) => LessonProgress { reached: FIRST_CLASS + index, ..empty },
            Stop::LastLesson | Stop::AfterPath(_) => LessonProgress { finished: 1, ..empty },
        }
    }
}

/// Lists the lessons of the course that the path leaves out.
fn other_lessons() -> impl Iterator<Item = &'static str> {
    LESSONS[1..COURSE - 1].iter().map(|(name, _)| *name)
}

/// Returns whether the learner has begun the path, and has not turned to the other lessons since.
pub fn is_followed(saved: Saved<'_>) -> bool {
    saved(PROGRESS_NAME).reached >= BEGUN && other_lessons().all(|name| saved(name).reached == 0)
}
