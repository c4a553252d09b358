//! Runs the on-call cases of the final exam, whose other steps are those of a lesson.

use crate::lessons::EXAM;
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
    let Some(number) = exam_case(tutor.attempt(), step).filter(|_| tutor.given(step).is_none())
    else {
        return false;
    };
    state.push_screen(OnCall::for_exam(number));
    true
}
