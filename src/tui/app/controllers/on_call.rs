//! Opens on-call cases.

use super::drive_lesson;
use crate::lessons::GUIDED_CASE;
use crate::oncall::case::number::{CaseNumber, Level};
use crate::oncall::course::classes_taught;
use crate::tui::app::state::State;
use crate::tui::oncall::{OnCall, saved_history};

/// The URL fragment that starts a case in the web build. A case number can follow after a dash.
const LINK: &str = "oncall";

/// Opens the case that a URL fragment such as `oncall` or `oncall-4817` names. Returns `None` if
/// the fragment is about something else, and an error message if the number is invalid.
pub fn open_link(state: &mut State, fragment: &str) -> Option<Result<(), String>> {
    let number = match fragment.strip_prefix(LINK)? {
        "" => Ok(None),
        rest => rest.strip_prefix('-')?.parse().map(Some),
    };
    Some(number.map(|number| state.discard_run(move |state| open(state, number, None))))
}

/// Opens the case `number`. Without one, chooses a new case at `level` or at the learner's own.
pub(crate) fn open(state: &mut State, number: Option<CaseNumber>, level: Option<Level>) {
    let (case, damage) = OnCall::deal(number, level, state.app().top_as(), &state.options);
    state.open_screen(case);
    damage.into_iter().for_each(|text| state.say(text));
}

/// Opens the guided case as practice, which leads to another case instead of the exam.
pub(super) fn open_guided(state: &mut State) {
    drive_lesson::open(state, GUIDED_CASE);
    if let Some(lesson) = state.shown_lab().and_then(|lab| lab.exercise_mut()) {
        lesson.leads_to_case = lesson.name == GUIDED_CASE;
    }
}

/// Opens an easy case of a class that the course has taught by the end of `lesson`.
pub(super) fn open_after(state: &mut State, lesson: &str) {
    let (classes, today) = (classes_taught(lesson), (state.options.today)().into());
    let number = saved_history(&state.options).0.next_case_among(&classes, Level::One, today);
    open(state, Some(number), None);
}
