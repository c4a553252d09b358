//! Passes keys to the search palette and runs the chosen action.

use crate::tui::app;
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::Key;
use crate::tui::overlays::palette;
use crate::tui::overlays::palette::{Item, NO_MATCH, Palette, PaletteRequest};

/// Closes the search palette and performs the action of its result at index `place`.
pub(crate) fn choose(state: &mut State, place: usize) {
    let Some(Overlay::Palette(palette)) = &state.over else { return };
    if palette.is_sentence(&state.context()) {
        let text = palette.input.value().to_owned();
        // A wrong sentence stays, with its error beneath it.
        if state.lab.as_ref().is_some_and(|lab| lab.read_sentence(&text).is_ok()) {
            state.over = None;
            super::manual::say(state, &text);
        }
        return;
    }
    let Some(item) = palette.found.get(place) else {
        return state.say(NO_MATCH);
    };
    if let Some(place) = item.place(&state.context()) {
        state.close_overlay();
        super::open_full_screen_pages::leave(state);
        return super::open_home_selection::choose(state, place.index);
    }
    let command = item.command();
    state.close_overlay();
    // A full-screen page takes the command. A prompt is abandoned for it.
    state.over.take_if(|overlay| !matches!(overlay, Overlay::Board(_)));
    app::perform(state, command);
}

impl Palette {
    /// Creates a palette that lists every item.
    pub fn new(state: &State) -> Palette {
        Palette::open(&state.context())
    }
}

/// Returns every item that the palette offers.
pub fn items(state: &State) -> Vec<Item> {
    palette::all_items(&state.context())
}

/// Searches the palette for `query`. Results are ranked: an available action with exactly that
/// name, a glossary term with that name, names that contain every word, and then fuzzy matches.
pub fn find(state: &State, query: &str) -> Vec<Item> {
    palette::search(&state.context(), query)
}

/// Handles a key press while the search palette is open.
pub(crate) fn handle_key(state: &mut State, key: Key) {
    let Some(Overlay::Palette(palette)) = &mut state.over else { return };
    match palette.handle_key(key) {
        PaletteRequest::Nothing => {}
        PaletteRequest::Close => state.close_overlay(),
        PaletteRequest::Choose(index) => choose(state, index),
        PaletteRequest::Search(query) => {
            let found = find(state, &query);
            if let Some(Overlay::Palette(palette)) = &mut state.over {
                (palette.found, palette.selected) = (found, 0);
            }
        }
    }
}
