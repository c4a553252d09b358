//! The help text for the current application state.

use crate::tui::app::state::{Overlay, State};
use crate::tui::overlays::help::Layout;

/// Returns the maximum scroll offset, in rows.
pub(crate) fn scroll_max(state: &State) -> usize {
    let context = state.context();
    match &state.app.help {
        Some(layout) if layout.is_current(&context) => layout.max_scroll(),
        _ => Layout::of(&context).max_scroll(),
    }
}

/// Keeps the layout of the open help for the next frames, and forgets it once the help has closed.
pub(crate) fn cache_layout(state: &mut State) {
    if !matches!(state.overlay.as_ref(), Some(Overlay::Help(_))) {
        state.app.help = None;
        return;
    }

    let context = state.context();
    let is_current = state.app.help.as_ref().is_some_and(|layout| layout.is_current(&context));
    if !is_current {
        state.app.help = Some(Layout::of(&context));
    }
}
