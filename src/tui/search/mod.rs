//! The search, which `:` opens.
//!
//! The user can type three things: a query, a setting such as `nodes=4`, which opens a comparison,
//! or a *sentence* of manual mode such as `crash n1`. A query finds `items`, such as commands and
//! *places*, which are the entries of the home screen.

mod drawing;
pub(crate) mod items;
mod setting_history;
mod settings;

use faultlab_sim::Address;
use faultlab_sim::script::Sentence;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use tui_input::Input;

use self::items::{Choice, Item, NO_MATCH};
use self::setting_history::SettingHistory;
use crate::tui::home::places::{self, SearchEntry};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, type_into};
use crate::tui::lab::comparison::setting_form::{Entry, SettingForm};
use crate::tui::lab::manual;
use crate::tui::screen::buttons::{self, Button, LIST_BUTTONS};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, State, Wheel, say, then};
use crate::tui::views::view_inputs::Drawn;

/// Maximum length of a search, in characters.
const QUERY_MAX: usize = 64;
/// The number of results that a paging key skips.
const PAGE_ROWS: usize = 10;

#[derive(Debug)]
pub struct Palette {
    /// The text typed so far.
    pub(crate) input: Input,
    /// The matching items, best first.
    found: Vec<Item>,
    selected: usize,
    /// The settings that can be changed, or why there are none.
    settings: Result<SettingForm, &'static str>,
    /// The home screen's entries, which are drawn in every frame.
    pub(crate) places: Vec<SearchEntry>,
    /// The settings that the user has typed, also in earlier searches.
    history: SettingHistory,
}

/// Opens the search with some text in it.
pub(crate) fn open(state: &mut State, text: &str) {
    let mut history = state.stack.reopen::<Palette>().map_or_default(|earlier| earlier.history);
    history.leave();
    let context = state.context();
    let palette = Palette {
        input: Input::from(text),
        found: Vec::new(),
        selected: 0,
        settings: settings::form(&context),
        places: places::all(&context),
        history,
    };
    state.stack.push(Box::new(palette));
    state.change(|palette: &mut Palette, host| palette.update_results(host));
}

impl Palette {
    /// Returns whether the text is a sentence for manual mode, and not a search.
    fn is_sentence(&self, context: &Context<'_>) -> bool {
        let text = self.input.value();
        let is_setting = Entry::read(text).is_some();
        if is_setting || Command::Manual.unavailable_reason(context).is_some() {
            return false;
        }
        if Sentence::parse(text).is_some() {
            return true;
        }

        // In manual mode, text that does not parse is taken for a mistyped sentence if it names a
        // node or client, or matches no item. The palette then shows what is wrong with it.
        let has_address = text.split_whitespace().any(|word| word.parse::<Address>().is_ok());
        context.screen.scope() == Scope::Manual && (has_address || self.found.is_empty())
    }

    fn is_full(&self) -> bool {
        let text = self.input.value();
        match Entry::read(text) {
            Some(entry) => entry.is_too_long(),
            None => text.chars().count() >= QUERY_MAX,
        }
    }

    /// Lists the results for the text.
    fn update_results(&mut self, host: &Host<'_>) {
        let text = self.input.value();
        self.found = match (Entry::read(text), &mut self.settings) {
            (Some(entry), Ok(form)) => {
                form.update(&entry).into_iter().map(Item::of_setting).collect()
            }
            (Some(_), Err(_)) => Vec::new(),
            (None, _) => items::search(&host.context_with(self), text),
        };
        self.selected = 0;
    }

    fn set_text(&mut self, text: String, host: &Host<'_>) {
        self.input = Input::from(text);
        self.update_results(host);
    }

    fn take_key(&mut self, key: Key, host: &Host<'_>) -> Vec<Request> {
        let last = self.found.len().saturating_sub(1);
        let control = key.modifiers.control;
        match key.code {
            // Further down, the key moves through the results.
            Code::Up
                if self.selected == 0
                    && let Some(text) = self.history.earlier(self.input.value()) =>
            {
                self.set_text(text, host);
            }
            Code::Down if let Some(text) = self.history.later() => self.set_text(text, host),
            Code::Esc => return vec![Request::Close],
            Code::Char('p') if control => self.selected = self.selected.saturating_sub(1),
            Code::Char('n') if control => self.selected = (self.selected + 1).min(last),
            Code::Up => self.selected = self.selected.saturating_sub(1),
            Code::Down => self.selected = (self.selected + 1).min(last),
            Code::PageUp => self.selected = self.selected.saturating_sub(PAGE_ROWS),
            Code::PageDown => self.selected = (self.selected + PAGE_ROWS).min(last),
            Code::Enter => return self.choose(self.selected, host),
            Code::Tab => self.complete(self.selected, host),
            // Ignore further characters once the text has reached its maximum length.
            Code::Char(_) if !control && self.is_full() => {}
            _ => {
                type_into(&mut self.input, key);
                self.history.leave();
                self.update_results(host);
            }
        }
        Vec::new()
    }

    /// Completes the name of the first setting from `index` on.
    fn complete(&mut self, index: usize, host: &Host<'_>) {
        let Some(item) = self.found.iter().skip(index).find(|item| item.is_setting()) else {
            return;
        };
        let text = match Entry::read(self.input.value()) {
            Some(entry) => entry.completed(&item.name),
            None => format!("{}=", item.name),
        };
        self.set_text(text, host);
    }

    /// Handles Enter or a click on the result at `index`: submits or completes a setting, carries out
    /// a sentence, opens a place, or performs a command.
    fn choose(&mut self, index: usize, host: &Host<'_>) -> Vec<Request> {
        let text = self.input.value().to_owned();
        let choice = self.found.get(index).map(|item| item.choice);
        let typed_setting = Entry::read(&text);
        if let Some(entry) = typed_setting.filter(Entry::has_value) {
            return self.submit_settings(entry.all.to_owned());
        }

        let context = host.context();
        let is_setting = typed_setting.is_some() || choice == Some(Choice::Setting);
        match choice {
            _ if is_setting => {
                self.complete(index, host);
                Vec::new()
            }
            _ if self.is_sentence(&context) => submit_sentence(text, &context),
            // A menu stays, in case the user decides to keep the open run.
            Some(Choice::Place(place)) => {
                let is_over_menu = host.stack().top().layer() == Layer::Menu;
                let close = if is_over_menu { Request::Close } else { Request::CloseOverlays };
                vec![close, Request::Entry(place)]
            }
            // The screen beneath takes the command. A prompt is abandoned for it.
            Some(Choice::Command(command)) => {
                let is_over_prompt = host.stack().has_prompt();
                let close = if is_over_prompt { Request::CloseOverlays } else { Request::Close };
                vec![close, Request::Perform(command)]
            }
            Some(Choice::Setting) | None => say(NO_MATCH),
        }
    }

    /// Compares the run with the typed settings. Wrong ones stay in the search, above their reason.
    fn submit_settings(&mut self, text: String) -> Vec<Request> {
        if !self.settings.as_ref().is_ok_and(SettingForm::is_valid) {
            return Vec::new();
        }
        let Ok(form) = std::mem::replace(&mut self.settings, Err("")) else { return Vec::new() };
        self.history.add(&text);
        then(move |state| settings::apply(state, &form.settings, &text))
    }
}

/// Carries out a sentence of manual mode. If it is invalid, the search stays open with the error.
fn submit_sentence(text: String, context: &Context<'_>) -> Vec<Request> {
    if context.lab().is_none_or(|lab| lab.read_sentence(&text).is_err()) {
        return Vec::new();
    }
    then(move |state| {
        state.stack.close_overlays();
        manual::commands::change_run(state, |lab| lab.apply_sentence(&text));
    })
}

impl Screen for Palette {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        *drawn = Drawn::default();
        drawing::draw(context, self, area, buf, drawn);
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let Command::Typed(key) = command else { return None };
        Some(self.take_key(key, host))
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    /// The next search recalls this one's settings.
    fn is_kept(&self) -> bool {
        true
    }

    fn takes_text(&self) -> bool {
        true
    }

    fn click(&mut self, row: Option<usize>, _: Position, host: &mut Host<'_>) -> Vec<Request> {
        row.map_or_else(|| vec![Request::Close], |row| self.choose(row, host))
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.take_key(wheel.arrow_key(), host)
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(buttons::fixed(&LIST_BUTTONS))
    }
}
