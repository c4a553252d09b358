//! Recognises a talk of slides that a program has serialised, directive and all.

use super::{of_lesson, of_script, read};
use crate::lessons::course;
use crate::lessons::format::ScenarioRef;
use crate::sim::script::directive::{self, Payload};
use crate::talks::Talk;

/// Returns whether the talk is exactly what its directive gives. Any other directive is forged.
pub(in crate::talks) fn is_serialised(talk: &Talk) -> bool {
    let original = || {
        let run = talk.runs.first().filter(|it| matches!(it.scenario, ScenarioRef::Inline(_)))?;
        let carried = run.with.as_deref()?;
        if let Some(source) = Payload::Talk.unwrap(carried) {
            read(&talk.title, source).ok()
        } else if let Some(source) = Payload::Lesson.unwrap(carried) {
            Some(of_lesson(&course::read(&talk.title, source).ok()?, source))
        } else {
            directive::unwrap(carried)?;
            run.scenario().check().ok()?;
            Some(of_script(run.scenario().clone(), run.seed))
        }
    };
    original().as_ref() == Some(talk)
}
