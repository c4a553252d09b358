//! The help text for the current application state.

use crate::tui::app::state::State;
use crate::tui::overlays::help;
use crate::tui::widgets::theme::StyleRole;

/// Returns the help text as styled lines of at most `width` columns.
pub fn lines(state: &State, width: usize) -> Vec<(StyleRole, String)> {
    help::text(&state.context(), width)
}

/// Returns the maximum scroll offset, in rows.
pub fn scroll_max(state: &State) -> usize {
    help::max_scroll(&state.context())
}
