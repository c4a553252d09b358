//! Parses and validates a lesson file, which holds a lesson or an exercise.

use std::sync::Arc;

use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::revisions;
use faultlab_lab::{Problem, Report, read_ron};

use super::course::Lesson;
use super::format::Exercise;
use super::{course, validate, version};

/// What a lesson file holds. Its `version` tells which.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LessonFile {
    /// A lesson, in which each sentence comes with a picture of a run.
    Lesson(Arc<Lesson>),
    /// A task, a quiz or an exam, in which the learner may inject any fault.
    Exercise(Box<Exercise>),
}

impl LessonFile {
    pub fn title(&self) -> &str {
        match self {
            LessonFile::Lesson(lesson) => &lesson.title,
            LessonFile::Exercise(exercise) => &exercise.title,
        }
    }

    /// Returns the estimated duration.
    pub fn minutes(&self) -> u32 {
        match self {
            LessonFile::Lesson(lesson) => lesson.minutes,
            LessonFile::Exercise(exercise) => exercise.minutes,
        }
    }

    pub fn into_exercise(self) -> Option<Exercise> {
        if let LessonFile::Exercise(exercise) = self { Some(*exercise) } else { None }
    }
}

/// Parses and validates a lesson file.
///
/// # Errors
/// Fails if the text is not a valid lesson, reporting the file, line, column, offending text and
/// what was expected.
pub fn read_lesson(name: &str, text: &str) -> Result<LessonFile, Report> {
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
pub(super) fn read_with_problems(
    name: &str,
    text: &str,
) -> Result<(LessonFile, Vec<Problem>), Report> {
    // If the file's version does not match its content, that explains a parse error best.
    let prefer_version_error = |parse_error| match version::mismatch(text) {
        Some(problem) => problem.report(name, text),
        None => parse_error,
    };
    if version::is_lesson(text) {
        let lesson = course::read(name, text).map_err(prefer_version_error)?;
        return Ok((LessonFile::Lesson(Arc::new(lesson)), Vec::new()));
    }

    let mut lesson: Exercise = read_ron(name, text).map_err(prefer_version_error)?;
    resolve_scenarios(&mut lesson).map_err(|problem| problem.report(name, text))?;
    let problems = validate::validate_exercise(&lesson);
    Ok((LessonFile::Exercise(Box::new(lesson)), problems))
}

/// Loads the scenarios that the lesson and its questions refer to by name.
fn resolve_scenarios(lesson: &mut Exercise) -> Result<(), Problem> {
    lesson.scenario.resolve(&[Field("scenario"), Item(0)])?;
    for (index, step) in lesson.steps.iter_mut().enumerate() {
        if let Some(scene) = step.scene_mut()
            && let Some(scenario) = &mut scene.scenario
        {
            let path = [Field("steps"), Item(index), Field("scene"), Field("scenario"), Item(0)];
            scenario.resolve(&path)?;
        }
    }
    Ok(())
}
