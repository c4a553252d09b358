//! Recognises a talk of slides that a program has serialised and is now reading back.
//!
//! Such a talk carries the source of its slides as a *directive*: a string with a reserved prefix,
//! in the `with` field of its run. A file may not normally contain one, so it is accepted only if
//! the talk is exactly what that source generates.

use super::{of_lesson, of_script, read};
use crate::lessons::course;
use crate::lessons::directive::{self, Payload};
use crate::lessons::format::ScenarioRef;
use crate::talks::Talk;

/// Returns whether the talk is exactly what its directive generates. Any other directive is forged.
pub(in crate::talks) fn is_serialised(talk: &Talk) -> bool {
    regenerate(talk).as_ref() == Some(talk)
}

/// Builds the talk again from its directive, which holds a talk file, holds a lesson, or marks the
/// run's scenario as a script. Returns `None` if there is no valid directive.
fn regenerate(talk: &Talk) -> Option<Talk> {
    let run = talk.runs.first().filter(|run| matches!(run.scenario, ScenarioRef::Inline(_)))?;
    let carried = run.with.as_deref()?;
    if let Some(source) = Payload::Talk.decode(carried) {
        return read(&talk.title, source).ok();
    }
    if let Some(source) = Payload::Lesson.decode(carried) {
        let lesson = course::read(&talk.title, source).ok()?;
        return Some(of_lesson(&lesson, source));
    }
    let is_script = directive::decode(carried).is_some();
    if is_script && run.scenario().check().is_ok() {
        return Some(of_script(run.scenario().clone(), run.seed));
    }
    None
}
