//! The 30-minute path through the course: the first lesson, the nine classes, and Facebook.
//!
//! The two lessons keep their own progress. The path is saved as a lesson named [`PROGRESS_NAME`], so
//! every release can read the file: `reached` counts its pages, and `finished` says that the learner
//! has read the classes to their end.

use super::builtin::{COURSE, GUIDED_CASE, LESSONS};
use super::progress::LessonProgress;

pub(crate) const PROGRESS_NAME: &str = "short-path";
pub(crate) const TITLE: &str = "The 30-minute path";
pub(crate) const FIRST_LESSON: &str = LESSONS[0].0;
pub(crate) const LAST_LESSON: &str = LESSONS[COURSE - 1].0;

/// The value of `reached` in the first lesson, and at the first class.
const BEGUN: usize = 1;
const FIRST_CLASS: usize = 2;

/// Reads the saved progress with this name.
pub(crate) type Saved<'a> = &'a dyn Fn(&str) -> LessonProgress;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    FirstLesson,
    /// The failure class at this place in the order in which they are read.
    Class(usize),
    LastLesson,
    /// The path is over, and the course goes on with this lesson.
    Rest(&'static str),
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
            Stop::Class(path.reached.saturating_sub(FIRST_CLASS))
        } else {
            Stop::FirstLesson
        }
    }

    /// Returns the first lesson that the path leaves out and the learner has not passed.
    pub fn after_path(saved: Saved<'_>) -> Stop {
        let open = other_lessons().find(|name| !saved(name).is_passed());
        Stop::Rest(open.unwrap_or(GUIDED_CASE))
    }

    /// Returns the progress to save on arriving here.
    pub fn progress(self) -> LessonProgress {
        let empty = LessonProgress::default();
        match self {
            Stop::FirstLesson => LessonProgress { reached: BEGUN, ..empty },
            Stop::Class(place) => LessonProgress { reached: FIRST_CLASS + place, ..empty },
            Stop::LastLesson | Stop::Rest(_) => LessonProgress { finished: 1, ..empty },
        }
    }
}

fn other_lessons() -> impl Iterator<Item = &'static str> {
    LESSONS[1..COURSE - 1].iter().map(|(name, _)| *name)
}

/// Returns whether the learner has begun the path, and has not turned to the other lessons since.
pub(crate) fn is_followed(saved: Saved<'_>) -> bool {
    saved(PROGRESS_NAME).reached >= BEGUN && other_lessons().all(|name| saved(name).reached == 0)
}
