//! Opens the design challenges.

use crate::design::records::PROGRESS_NAME;
use crate::design::{self, Brief};
use crate::tui::app::state::State;
use crate::tui::design::Designer;

/// The URL fragment that lists the briefs in the web build. A brief's name can follow after a dash.
const LINK: &str = "design";

/// Opens what a URL fragment such as `design` or `design-zones` names. Returns `None` if the
/// fragment is about something else, and an error message if there is no such brief.
pub fn open_link(state: &mut State, fragment: &str) -> Option<Result<(), String>> {
    let brief = match fragment.strip_prefix(LINK)? {
        "" => Ok(None),
        rest => design::find(rest.strip_prefix('-')?).map(Some),
    };
    Some(brief.map(|brief| state.discard_run(move |state| open(state, brief))))
}

/// Opens a brief, or else the list of briefs.
pub(crate) fn open(state: &mut State, brief: Option<&Brief>) {
    if let Some(designer) = state.app_mut().top_as_mut::<Designer>() {
        // Keep the designs that the learner has begun.
        brief.inspect(|it| designer.show(it));
        return state.reveal_screen();
    }
    let (saved, damage) = state.options.progress(PROGRESS_NAME);
    state.open_screen(Designer::new(brief, saved));
    damage.into_iter().for_each(|it| state.say(it));
}
