//! Parses and validates a lesson file.
//!
//! A file of format version 1 or 2 is deserialised into a [`Lesson`] and then validated. A file of
//! version 3 has its own reader, in `course`, whose result is wrapped in a `Lesson`.

use super::format::Lesson;
use super::{course, validate, version};
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::scenario::revisions;
use crate::lab::{Problem, Report, read_ron};
use crate::lessons::directive;

/// Parses and validates a lesson file.
///
/// # Errors
/// Fails if the text is not a valid lesson, reporting the file, line, column, offending text and
/// what was expected.
pub fn read_lesson(name: &str, text: &str) -> Result<Lesson, Report> {
    // The file may have been written for an earlier release's built-in scenarios. If it is invalid
    // with the current ones, it is read again with those.
    revisions::read_current_or_former(text, |text| {
        let (lesson, problems) = read_with_problems(name, text)?;
        match problems.into_iter().next() {
            Some(problem) => Err(problem.report(name, text)),
            None => Ok(lesson),
        }
    })
}

/// Parses a lesson and lists all its validation errors, in file order.
pub(super) fn read_with_problems(name: &str, text: &str) -> Result<(Lesson, Vec<Problem>), Report> {
    // If the file's version does not match its content, that explains a parse error best.
    let prefer_version_error = |parse_error| match version::mismatch(text) {
        Some(problem) => problem.report(name, text),
        None => parse_error,
    };
    if version::is_course_lesson(text) {
        let course_lesson = course::read(name, text).map_err(prefer_version_error)?;
        return Ok((course_lesson.into_lesson(text), Vec::new()));
    }

    let mut lesson: Lesson = read_ron(name, text).map_err(prefer_version_error)?;
    refuse_directives(&lesson).map_err(|problem| problem.report(name, text))?;
    resolve_scenarios(&mut lesson).map_err(|problem| problem.report(name, text))?;
    let problems = validate::validate_lesson(&lesson);
    Ok((lesson, problems))
}

/// Rejects an entry of `figures` (the numbers that the lesson's text may quote) that would be
/// mistaken for a directive: a string with a reserved prefix, in which faultlab stores data.
fn refuse_directives(lesson: &Lesson) -> Result<(), Problem> {
    for (index, figure) in lesson.figures.iter().enumerate() {
        if let Err(message) = directive::check_not_reserved(figure) {
            let path = [Field("figures"), Item(index)];
            return Err(Problem::at(&path, message, "a figure such as `90 ms`"));
        }
    }
    Ok(())
}

/// Loads the scenarios that the lesson and its questions refer to by name.
fn resolve_scenarios(lesson: &mut Lesson) -> Result<(), Problem> {
    lesson.scenario.put_in_place(&[Field("scenario"), Item(0)])?;
    for (index, step) in lesson.steps.iter_mut().enumerate() {
        if let Some(scene) = step.scene_mut()
            && let Some(scenario) = &mut scene.scenario
        {
            let path = [Field("steps"), Item(index), Field("scene"), Field("scenario"), Item(0)];
            scenario.put_in_place(&path)?;
        }
    }
    Ok(())
}
