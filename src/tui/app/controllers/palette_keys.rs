//! Passes keys to the search palette and runs the chosen action.
//!
//! The user can type three things: a query, a setting such as `nodes=4`, which opens a comparison,
//! or a *sentence* of manual mode such as `crash n1`. A query finds commands and *places*, which
//! are the entries of the home screen.

use tui_input::Input;

use super::{manual, open_full_screen_pages, open_home_selection, what_if};
use crate::tui::app;
use crate::tui::app::state::{Overlay, State};
use crate::tui::home::places;
use crate::tui::input::{Code, Key};
use crate::tui::lab::setting_form::Entry;
use crate::tui::overlays::palette;
use crate::tui::overlays::palette::{Choice, Item, NO_MATCH, Palette, PaletteRequest};

/// Handles Enter or a click on the result at `index`: submits or completes a setting, carries out a
/// sentence, opens a place, or performs a command.
pub(crate) fn choose(state: &mut State, index: usize) {
    let Some(Overlay::Palette(palette)) = state.overlay.as_ref() else { return };
    let text = palette.input.value().to_owned();
    let item = palette.found.get(index);

    let typed_setting = Entry::read(&text);
    if let Some(setting) = typed_setting.filter(Entry::has_value) {
        return what_if::submit(state, &setting);
    }
    if typed_setting.is_some() || item.is_some_and(Item::is_setting) {
        return complete(state, index);
    }
    if palette.is_sentence(&state.context()) {
        return submit_sentence(state, &text);
    }

    let Some(item) = item else { return state.show_toast(NO_MATCH) };
    let command = match item.choice {
        Choice::Command(command) => command,
        Choice::Setting => return complete(state, index),
        Choice::Place(place) => {
            state.close_overlay();
            open_full_screen_pages::leave(state);
            return open_home_selection::choose(state, place);
        }
    };
    state.close_overlay();
    // A full-screen page takes the command. A prompt is abandoned for it.
    if !matches!(state.overlay.as_ref(), Some(Overlay::Board(_))) {
        state.overlay = None;
    }
    app::perform(state, command);
}

/// Carries out a sentence of manual mode. If it is invalid, the palette stays open with the error.
fn submit_sentence(state: &mut State, text: &str) {
    let is_valid = state.lab.as_ref().is_some_and(|lab| lab.read_sentence(text).is_ok());
    if is_valid {
        state.overlay = None;
        manual::say(state, text);
    }
}

/// Opens the search with some text in it.
pub(crate) fn open(state: &mut State, text: &str) {
    state.app.settings = Some(what_if::setting_form(state));
    state.app.history.leave();
    list_places(state);

    let input = Input::from(text);
    state.cover(Overlay::Palette(Palette { input, found: Vec::new(), selected: 0 }));
    update_results(state);
}

/// Caches the home screen's entries for the open search.
pub(super) fn list_places(state: &mut State) {
    state.app.places = Some(places::all(&state.context()));
}

/// Completes the name of the first setting from `index` on.
fn complete(state: &mut State, index: usize) {
    let Some(Overlay::Palette(palette)) = state.overlay.as_mut() else { return };
    let Some(item) = palette.found.iter().skip(index).find(|item| item.is_setting()) else {
        return;
    };
    let text = match Entry::read(palette.input.value()) {
        Some(entry) => entry.completed(&item.name),
        None => format!("{}=", item.name),
    };
    palette.input = Input::from(text);
    update_results(state);
}

/// Lists the results for the search's text.
fn update_results(state: &mut State) {
    let Some(Overlay::Palette(palette)) = state.overlay.as_ref() else { return };
    let text = palette.input.value().to_owned();
    let results = match Entry::read(&text) {
        Some(entry) => update_setting_form(state, &entry),
        None => find(state, &text),
    };

    if let Some(Overlay::Palette(palette)) = state.overlay.as_mut() {
        palette.found = results;
        palette.selected = 0;
    }
}

/// Gives the typed setting to the form, and returns the settings that match it.
fn update_setting_form(state: &mut State, entry: &Entry<'_>) -> Vec<Item> {
    match &mut state.app.settings {
        Some(Ok(form)) => form.update(entry).into_iter().map(Item::of_setting).collect(),
        _ => Vec::new(),
    }
}

/// Searches the palette for `query`. Results are ranked: an available action with exactly that
/// name, a glossary term with that name, names that contain every word, and then fuzzy matches.
pub(crate) fn find(state: &State, query: &str) -> Vec<Item> {
    palette::search(&state.context(), query)
}

/// Recalls an earlier setting if the key asks for one. Returns whether it has.
fn recall(state: &mut State, key: Key) -> bool {
    let Some(Overlay::Palette(palette)) = state.overlay.as_ref() else { return false };
    let text = palette.input.value().to_owned();
    let recalled = match key.code {
        // Further down, the key moves through the results.
        Code::Up if palette.selected == 0 => state.app.history.earlier(&text),
        Code::Down => state.app.history.later(),
        _ => None,
    };
    let Some(recalled) = recalled else { return false };

    let Some(Overlay::Palette(palette)) = state.overlay.as_mut() else { return false };
    palette.input = Input::from(recalled);
    true
}

/// Handles a key press while the search palette is open.
pub(crate) fn handle_key(state: &mut State, key: Key) {
    let has_recalled = recall(state, key);
    if has_recalled {
        return update_results(state);
    }

    let Some(Overlay::Palette(palette)) = state.overlay.as_mut() else { return };
    match palette.handle_key(key) {
        PaletteRequest::Nothing => {}
        PaletteRequest::Close => state.close_overlay(),
        PaletteRequest::Choose(index) => choose(state, index),
        PaletteRequest::Complete => {
            let index = palette.selected;
            complete(state, index);
        }
        PaletteRequest::Search => {
            state.app.history.leave();
            update_results(state);
        }
    }
}
