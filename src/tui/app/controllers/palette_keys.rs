//! Passes keys to the search palette and runs the chosen action.

use tui_input::Input;

use super::what_if;
use crate::tui::app;
use crate::tui::app::state::{Overlay, State};
use crate::tui::home::places;
use crate::tui::input::{Code, Key};
use crate::tui::lab::setting_form::Entry;
use crate::tui::overlays::palette;
use crate::tui::overlays::palette::{Item, NO_MATCH, Palette, PaletteRequest};

/// Closes the search palette and performs the action of its result at index `place`.
pub(crate) fn choose(state: &mut State, place: usize) {
    let Some(Overlay::Palette(palette)) = state.overlay() else { return };
    let text = palette.input.value().to_owned();
    let entry = Entry::read(&text);
    if let Some(entry) = entry.filter(Entry::has_value) {
        return what_if::submit(state, &entry);
    }
    if entry.is_some() || palette.found.get(place).is_some_and(Item::is_setting) {
        return complete(state, place);
    }
    if palette.is_sentence(&state.context()) {
        // A wrong sentence stays, with its error beneath it.
        if state.lab.as_ref().is_some_and(|lab| lab.read_sentence(&text).is_ok()) {
            state.clear_overlay();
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

/// Opens the search with some text in it.
pub(crate) fn open(state: &mut State, text: &str) {
    state.app_mut().settings = Some(what_if::form(state));
    state.app_mut().history.leave();
    list_places(state);
    let input = Input::from(text);
    state.cover(Overlay::Palette(Palette { input, found: Vec::new(), selected: 0 }));
    update(state);
}

pub(super) fn list_places(state: &mut State) {
    state.app_mut().places = Some(places::all(&state.context()));
}

/// Completes the name of the first setting from index `place` on.
fn complete(state: &mut State, place: usize) {
    let Some(Overlay::Palette(palette)) = state.overlay_mut() else { return };
    let Some(item) = palette.found.iter().skip(place).find(|item| item.is_setting()) else {
        return;
    };
    let text = match Entry::read(palette.input.value()) {
        Some(entry) => entry.completed(&item.name),
        None => format!("{}=", item.name),
    };
    palette.input = Input::from(text);
    update(state);
}

/// Lists the results for the search's text.
fn update(state: &mut State) {
    let Some(Overlay::Palette(palette)) = state.overlay() else { return };
    let text = palette.input.value().to_owned();
    let found = match Entry::read(&text) {
        None => find(state, &text),
        Some(entry) => {
            // Another program may have opened the search.
            if state.app().settings.is_none() {
                state.app_mut().settings = Some(what_if::form(state));
            }
            match &mut state.app_mut().settings {
                Some(Ok(form)) => form.update(&entry).into_iter().map(Item::of_setting).collect(),
                _ => Vec::new(),
            }
        }
    };
    if let Some(Overlay::Palette(palette)) = state.overlay_mut() {
        palette.found = found;
        palette.selected = 0;
    }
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

/// Recalls an earlier setting if the key asks for one. Returns whether it has.
fn recall(state: &mut State, key: Key) -> bool {
    let Some(Overlay::Palette(palette)) = state.overlay() else { return false };
    let text = palette.input.value().to_owned();
    let recalled = match key.code {
        // Further down, the key moves through the results.
        Code::Up if palette.selected == 0 => state.app_mut().history.earlier(&text),
        Code::Down => state.app_mut().history.later(),
        _ => None,
    };
    let (Some(text), Some(Overlay::Palette(palette))) = (recalled, &mut state.over) else {
        return false;
    };
    palette.input = Input::from(text);
    true
}

/// Handles a key press while the search palette is open.
pub(crate) fn handle_key(state: &mut State, key: Key) {
    if recall(state, key) {
        return update(state);
    }
    let Some(Overlay::Palette(palette)) = state.overlay_mut() else { return };
    match palette.handle_key(key) {
        PaletteRequest::Nothing => {}
        PaletteRequest::Close => state.close_overlay(),
        PaletteRequest::Choose(index) => choose(state, index),
        PaletteRequest::Complete => {
            let place = palette.selected;
            complete(state, place);
        }
        PaletteRequest::Search => {
            state.app_mut().history.leave();
            update(state);
        }
    }
}
