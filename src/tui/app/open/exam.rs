//! Opens the on-call cases of the exam and of its rehearsal, and shows the exam's result. All their
//! other steps run as an ordinary lesson, in `lessons`.
//!
//! In an on-call *case*, the learner diagnoses an outage. The rehearsal is the lesson
//! `GUIDED_CASE`.

use std::hash::{BuildHasher, RandomState};

use faultlab_course::oncall::course::{exam_case, guided_case};
use faultlab_lessons::{EXAM, GUIDED_CASE, LESSONS};

use super::lessons;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::oncall::OnCall;
use crate::tui::results::ExamResult;
use crate::tui::screen::State;

/// Begins or resumes an attempt at the exam, even if an earlier attempt has a result.
pub(in crate::tui::app) fn sit(state: &mut State) {
    lessons::resume(state, EXAM);
}

/// Shows the result of the latest finished attempt. Returns whether there is one.
pub(super) fn show_saved_result(state: &mut State) -> bool {
    let saved = state.progress(EXAM);
    let Some(result) = ExamResult::of(&saved, &state.options) else { return false };
    state.open_page(result);
    true
}

/// If the exam has just ended, shows its result, even if it could not be saved.
pub(super) fn show_new_result(state: &mut State) {
    let Some(exam) = state
        .stack
        .get::<ExerciseScreen>()
        .filter(|exercise| exercise.name == EXAM && exercise.tutor().is_over())
    else {
        return;
    };
    let progress = exam.tutor().progress();
    if let Some(result) = ExamResult::of(&progress, &state.options) {
        state.open_page(result);
    }
}

/// Opens the case that the current step announces. Returns whether there is one to solve.
pub(super) fn open_case(state: &mut State) -> bool {
    let Some(exercise) = state.stack.get::<ExerciseScreen>() else { return false };
    let tutor = exercise.tutor();
    let step = tutor.current_step().name();
    let is_answered = tutor.given(step).is_some();
    if is_answered {
        return false;
    }

    let case = match exercise.name.as_str() {
        EXAM => exam_case(tutor.case_seed(), step).map(OnCall::for_exam),
        GUIDED_CASE => guided_case(step).map(OnCall::guided),
        _ => None,
    };
    let Some(case) = case else { return false };
    state.stack.open_over(vec![Box::new(case)]);
    state.after_run_changed();
    true
}

/// Returns a number that differs between learners. A browser gives `RandomState` no randomness, so
/// the day and the learner's answers in the course go into it too.
pub(super) fn random_salt(state: &State) -> u64 {
    let today = (state.options.today)();
    let choices: Vec<_> = LESSONS
        .iter()
        .filter_map(|(name, _)| (state.options.load_progress)(name).ok())
        .flat_map(|progress| progress.answers.into_values())
        .map(|answer| answer.choice)
        .collect();
    RandomState::new().hash_one((today, choices))
}
