//! Reads a lesson file.

use faultlab_lab::parse::source_map::Step::Field;
use faultlab_lab::{Problem, Report, read_ron};

use super::Lesson;

/// Parses and validates a lesson. `name` is the file name that error messages show.
pub fn read(name: &str, text: &str) -> Result<Lesson, Report> {
    let mut lesson: Lesson = read_ron(name, text)?;
    lesson.prepare().map_err(|problem| problem.report(name, text))?;
    if lesson.sources.is_empty() {
        let problem = Problem::at(&[Field("sources")], "the lesson has no sources", "at least one");
        return Err(problem.report(name, text));
    }
    Ok(lesson)
}
