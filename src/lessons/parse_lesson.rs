//! Parses and validates a lesson file.

use super::format::Lesson;
use super::{course, validate, version};
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::scenario::revisions;
use crate::lab::{Problem, Report, read_ron};
use crate::sim::script::directive;

/// Parses and validates a lesson file.
///
/// # Errors
/// Fails if the text is not a valid lesson, reporting the file, line, column, offending text and
/// what was expected.
pub fn read_lesson(name: &str, text: &str) -> Result<Lesson, Report> {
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
    let blame_version = |report| version::mismatch(text).map_or(report, |it| it.report(name, text));
    if version::is_course_lesson(text) {
        return Ok((
            course::read(name, text).map_err(blame_version)?.into_lesson(text),
            Vec::new(),
        ));
    }
    let mut lesson: Lesson = read_ron(name, text).map_err(blame_version)?;
    refuse_directives(&lesson).map_err(|problem| problem.report(name, text))?;
    let own = lesson.scenario.put_in_place(&[Field("scenario"), Item(0)]);
    own.map_err(|problem| problem.report(name, text))?;
    let steps = lesson.beats.iter_mut().enumerate();
    for (k, scene) in steps.filter_map(|(k, step)| Some((k, step.scene_mut()?))) {
        let path = [Field("beats"), Item(k), Field("scene"), Field("scenario"), Item(0)];
        let world = scene.scenario.as_mut().map_or(Ok(()), |world| world.put_in_place(&path));
        world.map_err(|problem| problem.report(name, text))?;
    }
    let problems = validate::validate_lesson(&lesson);
    Ok((lesson, problems))
}

fn refuse_directives(lesson: &Lesson) -> Result<(), Problem> {
    lesson.figures.iter().enumerate().try_for_each(|(index, figure)| {
        let path = [Field("figures"), Item(index)];
        directive::refuse(figure).map_err(|why| Problem::at(&path, why, "a figure such as `90 ms`"))
    })
}
