//! Opens the design challenges, in which the learner designs a system to meet a *brief*.

use faultlab_course::design::records::PROGRESS_NAME;
use faultlab_course::design::{self, Brief};

use crate::tui::design::Designer;
use crate::tui::screen::State;

/// The URL fragment that lists the briefs in the web build. A brief's name can follow after a dash.
const LINK: &str = "design";

/// Opens what a URL fragment such as `design` or `design-zones` names. Returns `None` if the
/// fragment is about something else, and an error message if there is no such brief.
pub fn open_link(state: &mut State, fragment: &str) -> Option<Result<(), String>> {
    let suffix = fragment.strip_prefix(LINK)?;
    let brief = if suffix.is_empty() {
        None
    } else {
        let name = suffix.strip_prefix('-')?;
        match design::find(name) {
            Ok(brief) => Some(brief),
            Err(reason) => return Some(Err(reason)),
        }
    };

    state.follow_link(move |state| open(state, brief));
    Some(Ok(()))
}

/// Opens a brief, or else the list of briefs.
pub fn open(state: &mut State, brief: Option<&Brief>) {
    if let Some(designer) = state.stack.page::<Designer>() {
        // Keep the designs that the learner has begun.
        if let Some(brief) = brief {
            designer.show(brief);
        }
        state.stack.close_runs();
        state.stack.leave_home();
        return state.after_run_changed();
    }

    let (saved, read_error) = state.options.progress(PROGRESS_NAME);
    state.open_only_page(Designer::new(brief, saved));
    if let Some(message) = read_error {
        state.show_toast(message);
    }
}
