//! Opens on-call cases, in which the learner diagnoses an outage. A number identifies each case.

use faultlab_course::oncall::case::number::{CaseNumber, Level};
use faultlab_course::oncall::course::classes_taught;
use faultlab_lessons::GUIDED_CASE;

use super::lessons;
use crate::tui::exercise::ExerciseScreen;
use crate::tui::oncall::{OnCall, saved_history};
use crate::tui::screen::State;

/// The URL fragment that starts a case in the web build. A case number can follow after a dash.
const LINK: &str = "oncall";

/// Opens the case that a URL fragment such as `oncall` or `oncall-4817` names. Returns `None` if
/// the fragment is about something else, and an error message if the number is invalid.
pub fn open_link(state: &mut State, fragment: &str) -> Option<Result<(), String>> {
    let suffix = fragment.strip_prefix(LINK)?;
    let number = if suffix.is_empty() {
        None
    } else {
        let digits = suffix.strip_prefix('-')?;
        match digits.parse() {
            Ok(number) => Some(number),
            Err(reason) => return Some(Err(reason)),
        }
    };

    state.follow_link(move |state| open(state, number, None));
    Some(Ok(()))
}

/// Opens the case `number`. Without one, chooses a new case at `level` or at the learner's own.
pub fn open(state: &mut State, number: Option<CaseNumber>, level: Option<Level>) {
    let (case, read_error) = OnCall::deal(number, level, state.stack.all().next(), &state.options);
    state.open_only_page(case);
    if let Some(message) = read_error {
        state.show_toast(message);
    }
}

/// Opens the guided case as practice, which leads to another case instead of the exam.
pub(super) fn open_guided(state: &mut State) {
    lessons::open(state, GUIDED_CASE);
    if let Some(exercise) = state.stack.get_mut::<ExerciseScreen>() {
        exercise.leads_to_case = exercise.name == GUIDED_CASE;
    }
}

/// Opens an easy case of a class that the course has taught by the end of `lesson`.
pub(super) fn open_after(state: &mut State, lesson: &str) {
    let classes = classes_taught(lesson);
    let today = (state.options.today)();
    let (history, _) = saved_history(&state.options);
    let number = history.next_case_among(&classes, Level::One, today.into());
    open(state, Some(number), None);
}
