//! The built-in lessons and exercises, and the order in which the course leads through them.
//!
//! Each of the course's lessons is followed by a *task*, an exercise in which the learner injects
//! the lesson's fault. A guided on-call case and the exam come last.
//!
//! A lesson is identified by a short name, such as `split`. Its last page may also offer practice:
//! an on-call case (a live outage to diagnose) or a *design brief* (a system to design).

use std::collections::BTreeSet;
use std::sync::LazyLock;

use faultlab_lab::Report;
use faultlab_lab::scenario::builtin;
use faultlab_lessons::{COURSE, EXAM, GUIDED_CASE, LESSONS};

use super::LessonFile;
use super::parse_lesson::read_lesson;

/// Returns the name and the source of each lesson of the course, in order.
pub(super) fn course_lessons() -> &'static [(&'static str, &'static str)] {
    &LESSONS[..COURSE]
}

/// The exercise that follows each lesson of the course, in which the learner injects its fault.
pub const TASKS: [&str; COURSE] = [
    "bad-disk",              // 1: fault, error, failure
    "silence-five",          // 2: crash-stop
    "break-false-suspicion", // 3: failure detectors
    "write-from-the-past",   // 4: timing and fencing
    "forgotten-write",       // 5: crash-recovery
    "applied-twice",         // 6: omission
    "old-value",             // 7: partitions
    "imitate-a-crash",       // 8: failure models
    "no-alarm",              // 9: gray failures
    "one-traitor",           // 10: Byzantine failures
    "one-zone",              // 11: correlated failures
    "break-retry-storm",     // 12: overload
    "leave-them-waiting",    // 13: choosing a protocol
    "break-backbone",        // 14: Facebook
];

/// Returns the index in [`LESSONS`] of the lesson or exercise with this name.
pub(super) fn index_of(name: &str) -> Option<usize> {
    LESSONS.iter().position(|(known, _)| *known == name)
}

/// Returns the index of a lesson of the course, or `None` for any other name.
pub(super) fn index_in_course(name: &str) -> Option<usize> {
    index_of(name).filter(|index| *index < COURSE)
}

/// Returns the name of the entry of [`LESSONS`] with this index.
pub(super) const fn name_at(index: usize) -> &'static str {
    let (name, _) = LESSONS[index];
    name
}

/// Returns the name of the task that follows a lesson of the course.
pub fn task_after(lesson: &str) -> Option<&'static str> {
    index_in_course(lesson).map(|index| TASKS[index])
}

/// Returns the next lesson after a lesson or its task. The guided case follows the last lesson, and
/// the exam follows the guided case.
pub fn next_in_course(name: &str) -> Option<&'static str> {
    if name == GUIDED_CASE {
        return Some(EXAM);
    }
    // A task has the same index in `TASKS` as its lesson has in `LESSONS`.
    let index = index_in_course(name).or_else(|| TASKS.iter().position(|task| *task == name))?;
    Some(if index + 1 < COURSE { name_at(index + 1) } else { GUIDED_CASE })
}

/// The practice that a lesson of the course offers on its last page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Practice {
    OnCall,
    /// The design brief with this name.
    Brief(&'static str),
}

/// The lessons that end in a design brief, each with the name of that brief.
const BRIEFS: [(&str, &str); 6] = [
    ("dead-or-silent", "first-cluster"),
    ("restarted", "restarts"),
    ("what-if-it-lies", "consortium"),
    ("five-copies", "zones"),
    ("still-down", "ticket-sale"),
    ("which-protocol", "two-sites"),
];

/// Returns the practice that a lesson of the course ends in. The first lesson has none.
pub fn practice_after(lesson: &str) -> Option<Practice> {
    if index_in_course(lesson)? == 0 {
        return None;
    }
    match BRIEFS.iter().find(|(name, _)| *name == lesson) {
        Some((_, brief)) => Some(Practice::Brief(brief)),
        None => Some(Practice::OnCall),
    }
}

/// Finds and parses a built-in lesson. Returns `None` if there is none named `name`.
///
/// # Errors
/// Fails if the lesson is invalid, which a test rules out.
pub fn find(name: &str) -> Option<Result<LessonFile, Report>> {
    let (_, text) = LESSONS.iter().find(|(known, _)| *known == name)?;
    Some(read_lesson(name, text))
}

/// Returns the heading of a built-in lesson and its duration in minutes. The heading is the
/// question that the lesson answers, or its title if it has none.
pub fn heading(text: &str) -> Option<(&str, u32)> {
    // `builtin::field` finds a top-level field by text search, which avoids parsing the file.
    let heading = builtin::field(text, "question").or_else(|| builtin::field(text, "title"))?;
    let minutes = builtin::field(text, "minutes")?.parse().ok()?;
    Some((heading, minutes))
}

/// Returns the display name of a built-in lesson, such as `lesson 1: Fault, error, failure`.
pub fn label(name: &str) -> String {
    let Some(index) = index_of(name) else { return format!("lesson {name}") };
    let (_, text) = LESSONS[index];
    let title = builtin::field(text, "title").unwrap_or(name);
    if index < COURSE {
        format!("lesson {}: {title}", index + 1)
    } else {
        format!("exercise: {title}")
    }
}

/// Sorts the names of lessons into course order, and removes duplicates.
pub fn in_course_order<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let sorted: BTreeSet<_> = names.map(|name| (index_of(name), name)).collect();
    sorted.into_iter().map(|(_, name)| name).collect()
}

/// Returns the index of the lesson of the course that offers this exercise.
pub fn lesson_with_exercise(name: &str) -> Option<usize> {
    (0..COURSE).find(|index| TASKS[*index] == name || exercises(*index).contains(&name))
}

/// Lists the `exercises` of the lesson of the course with this index, without parsing it.
fn exercises(index: usize) -> &'static [&'static str] {
    static BY_LESSON: LazyLock<Vec<Vec<&str>>> =
        LazyLock::new(|| LESSONS[..COURSE].iter().map(|(_, text)| exercises_in(text)).collect());
    &BY_LESSON[index]
}

/// Lists the quoted names in the `exercises` field of a lesson's source text.
fn exercises_in(text: &str) -> Vec<&str> {
    let list = builtin::field(text, "exercises").unwrap_or_default();
    // Every second piece is inside a pair of quotes.
    list.split('"').skip(1).step_by(2).collect()
}

/// Returns what to offer after a built-in exercise. A task leads to the next lesson. Any other
/// exercise leads to the next exercise of its lesson, if there is one, and else to the next lesson.
pub fn after_exercise(name: &str) -> Option<&'static str> {
    if let Some(next_lesson) = next_in_course(name) {
        return Some(next_lesson);
    }
    let index = lesson_with_exercise(name)?;
    let next_exercise = exercises(index).iter().skip_while(|exercise| **exercise != name).nth(1);
    next_exercise.copied().or_else(|| next_in_course(name_at(index)))
}

/// Returns the name of the built-in lesson that follows `name`.
pub fn after(name: &str) -> Option<&'static str> {
    LESSONS.get(index_of(name)? + 1).map(|(next, _)| *next)
}
