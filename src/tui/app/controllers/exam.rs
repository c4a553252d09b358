//! Runs the on-call cases of the exam and of its rehearsal, and shows the exam's result. Their other
//! steps are those of a lesson.

use std::hash::{BuildHasher, RandomState};

use super::drive_lesson;
use crate::lessons::{EXAM, GUIDED_CASE, LESSONS};
use crate::oncall::course::{exam_case, guided_case};
use crate::tui::app::state::State;
use crate::tui::oncall::OnCall;
use crate::tui::results::ExamResult;

/// Begins or resumes an attempt, also if an earlier one has a result.
pub(in crate::tui::app) fn sit(state: &mut State) {
    drive_lesson::resume(state, EXAM);
}

/// Shows the result of the latest finished attempt. Returns whether there is one.
pub(super) fn show_saved_result(state: &mut State) -> bool {
    let saved = state.progress(EXAM);
    let Some(result) = ExamResult::of(&saved, &state.options) else { return false };
    state.replace_run(result);
    true
}

/// Shows the result of the attempt that has just ended, even if it could not be saved.
pub(super) fn show_new_result(state: &mut State) {
    let Some(lab) = state.lab.as_deref() else { return };
    let Some(lesson) = lab.exercise().filter(|lesson| lesson.name == EXAM) else { return };
    if let Some(result) = ExamResult::of(&lesson.tutor().progress(lab.session()), &state.options) {
        state.replace_run(result);
    }
}

/// Opens the case that the current step announces. Returns whether there is one to solve.
pub(super) fn open_case(state: &mut State) -> bool {
    let Some(lesson) = state.shown_lab().and_then(|lab| lab.exercise()) else { return false };
    let (tutor, step) = (lesson.tutor(), lesson.tutor().current_step().name());
    let case = match &*lesson.name {
        _ if tutor.given(step).is_some() => None,
        EXAM => exam_case(tutor.sitting(), step).map(OnCall::for_exam),
        GUIDED_CASE => guided_case(step).map(OnCall::guided),
        _ => None,
    };
    case.map(|it| state.push_screen(it)).is_some()
}

/// Returns a number that differs between learners. A browser gives `RandomState` no randomness, so the
/// day and the learner's answers in the course go into it too.
pub(super) fn random(state: &State) -> u64 {
    let answers = LESSONS
        .iter()
        .filter_map(|(name, _)| (state.options.kept)(name).ok())
        .flat_map(|it| it.answers.into_values());
    RandomState::new()
        .hash_one(((state.options.today)(), answers.map(|it| it.choice).collect::<Vec<_>>()))
}
