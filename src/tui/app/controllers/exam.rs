//! Runs the on-call cases of the final exam, whose other steps are those of a lesson.

use std::hash::{BuildHasher, RandomState};

use crate::lessons::{EXAM, LESSONS};
use crate::oncall::course::exam_case;
use crate::tui::app::state::State;
use crate::tui::oncall::OnCall;

/// Opens the case that the exam's current step announces. Returns whether there is one to solve.
pub(super) fn open_case(state: &mut State) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let Some(tutor) = lab.guide.as_ref().filter(|it| it.name == EXAM).map(|it| it.tutor()) else {
        return false;
    };
    let step = tutor.current_step().name();
    let Some(number) = exam_case(tutor.sitting(), step).filter(|_| tutor.given(step).is_none())
    else {
        return false;
    };
    state.push_screen(OnCall::for_exam(number));
    true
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
