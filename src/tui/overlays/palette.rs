//! The search palette: glossary terms, actions, fault variants, themes, lessons, scenarios and the
//! open run's settings.

use std::borrow::Cow;

use nucleo_matcher::pattern::{CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Config, Matcher};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Margin, Position, Rect};
use tui_input::Input;

use crate::lab::parse::translate_ron_errors::same_name;
use crate::lab::scenario::builtin;
use crate::lab::what_if::settings::Setting;
use crate::lessons::glossary::{Term, contains_words};
use crate::lessons::{LESSONS, glossary};
use crate::sim::collections::Sort;
use crate::sim::script::Sentence;
use crate::tui::home::places;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, action, type_into};
use crate::tui::lab::setting_form::{self, Entry};
use crate::tui::screen_context::startup_options::{EntryKind, HomeEntry};
use crate::tui::screen_context::{Context, Place, builtin_content};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::{Row, clip};
use crate::tui::widgets::theme::{StyleRole, THEMES};

/// Maximum length of a search, in characters.
const QUERY_MAX: usize = 64;
/// The most settings among the results of an ordinary search.
const SETTINGS_MAX: usize = 8;
/// The `Item::key` of a setting.
const SETTING: &str = "setting";
/// Maximum width of the palette, in columns.
const WIDTH_MAX: u16 = 120;
/// Maximum height of the palette, in rows.
const HEIGHT_MAX: u16 = 28;
/// Minimum number of rows for the description of the selected item.
const DESCRIPTION_ROWS: u16 = 6;
/// Minimum palette width at which each search result also shows a one-line summary.
const SUMMARY_WIDTH_MIN: u16 = 92;
pub(crate) const NO_MATCH: &str = "No matches.";

/// An entry in the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The action performed when this palette entry is chosen.
    pub action: Action,
    /// The entry's display name. A scenario's name is prefixed with its protocol, unless it already
    /// starts with the protocol.
    pub name: String,
    /// The key or key sequence bound to the entry's action. Empty if there is none.
    pub key: String,
    /// Why the entry's action is unavailable, or `None` if it is available.
    pub reason: Option<&'static str>,
}

impl AsRef<str> for Item {
    fn as_ref(&self) -> &str {
        &self.name
    }
}

/// The state of the palette.
#[derive(Debug)]
pub struct Palette {
    /// The search query typed so far.
    pub input: Input,
    /// The matching items, best first.
    pub found: Vec<Item>,
    /// Index of the selected item.
    pub selected: usize,
}

impl Palette {
    /// Returns whether the text is for manual mode, and not a search.
    pub(crate) fn is_sentence(&self, context: &Context<'_>) -> bool {
        let text = self.input.value();
        let has_address =
            text.split_whitespace().any(|word| word.parse::<crate::sim::Address>().is_ok());
        let is_attempt =
            context.front.scope() == Scope::Manual && (self.found.is_empty() || has_address);
        (is_attempt || Sentence::parse(text).is_some())
            && Entry::read(text).is_none()
            && Command::Manual.unavailable_reason(context).is_none()
    }

    /// Opens the palette with every item listed.
    pub(crate) fn open(context: &Context<'_>) -> Palette {
        Palette { input: Input::default(), found: search(context, ""), selected: 0 }
    }

    /// Handles a key press in the palette, and returns what the application should do.
    pub(crate) fn handle_key(&mut self, key: Key) -> PaletteRequest {
        let last = self.found.len().saturating_sub(1);
        let control = key.held.control;
        match key.code {
            Code::Esc => return PaletteRequest::Close,
            Code::Char('p') if control => self.selected = self.selected.saturating_sub(1),
            Code::Char('n') if control => self.selected = (self.selected + 1).min(last),
            Code::Up => self.selected = self.selected.saturating_sub(1),
            Code::Down => self.selected = (self.selected + 1).min(last),
            Code::PageUp => self.selected = self.selected.saturating_sub(10),
            Code::PageDown => self.selected = (self.selected + 10).min(last),
            Code::Enter => return PaletteRequest::Choose(self.selected),
            Code::Tab => return PaletteRequest::Complete,
            Code::Char(_) if !control && self.is_full() => {}
            _ => {
                type_into(&mut self.input, key);
                return PaletteRequest::Search;
            }
        }
        PaletteRequest::Nothing
    }

    fn is_full(&self) -> bool {
        let text = self.input.value();
        match Entry::read(text) {
            Some(entry) => entry.is_too_long(),
            None => text.chars().count() >= QUERY_MAX,
        }
    }
}

/// What the palette asks the application to do.
pub(crate) enum PaletteRequest {
    Nothing,
    Close,
    /// Perform the action of the search result with this index.
    Choose(usize),
    /// Complete the name of a setting.
    Complete,
    /// Replace the list with the results for the new text.
    Search,
}

impl Item {
    pub(crate) fn of_setting(setting: &Setting) -> Item {
        let name = setting.name.clone();
        Item { action: Action::Compare, name, key: SETTING.to_owned(), reason: None }
    }

    pub(crate) fn is_setting(&self) -> bool {
        self.action == Action::Compare && self.key == SETTING
    }

    fn setting<'a>(&self, context: &Context<'a>) -> Option<&'a Setting> {
        let form = context.settings?.as_ref().ok()?;
        if self.is_setting() { form.settings.named(&self.name) } else { None }
    }

    /// Returns the command that the item stands for. `Item` is released, so a command that has no
    /// `Action` is listed as `Action::Palette`, under the name that it has in a keymap file.
    pub(crate) fn command(&self) -> Command {
        let named = (self.action == Action::Palette).then(|| Command::find(&self.name));
        named.flatten().unwrap_or(self.action.into())
    }

    /// Returns the home screen's entry that the item opens. Such an item is listed as `Action::Home`.
    pub(crate) fn place(&self, context: &Context<'_>) -> Option<Place> {
        if self.action != Action::Home {
            return None;
        }
        let all = known_places(context);
        all.iter().find(|place| place.name == self.name && place.kind == self.key).cloned()
    }

    /// Lists the names that the item's command had in earlier releases.
    fn former_names(&self) -> impl Iterator<Item = &'static str> {
        let id = self.action.entry().filter(|it| it.name == self.name).map(|it| it.id);
        action::FORMER_NAMES.iter().filter(move |it| Some(it.1) == id).map(|it| it.0)
    }

    /// Returns the title of a built-in lesson, by which it is shown and found.
    fn lesson_title(&self, context: &Context<'_>) -> Option<&'static str> {
        let Action::Listed(place) = self.action else { return None };
        let listed = context.home_entries.get(place).filter(|it| it.room == EntryKind::Lesson)?;
        builtin::field(LESSONS.iter().find(|(name, _)| *name == listed.name)?.1, "title")
    }

    /// Returns the item's entry if it is a built-in scenario, which is shown by its title.
    fn scenario<'a>(&self, context: &Context<'a>) -> Option<&'a HomeEntry> {
        let Action::Listed(place) = self.action else { return None };
        let listed = context.home_entries.get(place)?;
        (listed.room == EntryKind::Scenario && builtin::find(&listed.name).is_some())
            .then_some(listed)
    }

    fn term(&self) -> Option<&'static Term> {
        if let Action::Term(index) = self.action { glossary::terms().nth(index) } else { None }
    }
}

fn known_places<'a>(context: &Context<'a>) -> Cow<'a, [Place]> {
    context.places.map_or_else(|| places::all(context).into(), Cow::Borrowed)
}

/// Returns every item that the palette offers.
pub(crate) fn all_items(context: &Context<'_>) -> Vec<Item> {
    let actions = Command::advertised().filter_map(|definition| {
        let (command, reason) = (definition.command, context.refusal(definition.command));
        // The lab also lists those of its own commands that do not work now, with the reason.
        let is_in_lab = context.front.scope() == Scope::Lab && command.applies_in(Scope::Lab);
        let is_listed = is_in_lab || reason.is_none() && !command.applies_in(Scope::Talk);
        is_listed.then(|| Item {
            action: command.as_released().unwrap_or(Action::Palette),
            name: definition.name.to_owned(),
            key: context.hints().name(command),
            reason,
        })
    });
    let scenario = context.lab.map(|lab| lab.session().scenario());
    let variants = ('1'..='9').filter(|_| context.front.scope() == Scope::Lab).flat_map(|digit| {
        action::menu_variants(digit, scenario).map(|(class, variant)| {
            let action = Action::Inject(class.digit, variant.letter);
            let digit = context.keymap.key(Action::Class(class.digit));
            Item {
                action,
                name: format!("{}: {}", class.title(), variant.title()),
                key: format!("{digit} {}", variant.letter),
                reason: Command::from(action).unavailable_reason(context),
            }
        })
    });
    let listed = context.home_entries.iter().enumerate();
    let listed =
        listed.filter(|(_, listed)| listed.room != EntryKind::Replay).map(|(place, listed)| {
            let named =
                listed.room != EntryKind::Scenario || listed.name.starts_with(listed.protocol);
            let name = if named { String::new() } else { format!("{} ", listed.protocol) };
            Item {
                action: Action::Listed(place),
                name: format!("{name}{}", listed.name),
                key: String::new(),
                reason: None,
            }
        });
    let themes = THEMES.iter().enumerate().map(|(place, (name, _))| Item {
        action: Action::Themed(place),
        name: format!("{name} theme"),
        key: String::new(),
        reason: None,
    });
    let terms = glossary::terms().enumerate().map(|(index, term)| Item {
        action: Action::Term(index),
        name: term.name.clone(),
        key: String::new(),
        reason: None,
    });
    let places = known_places(context);
    let places = places.iter().map(|place| Item {
        action: Action::Home,
        name: place.name.clone(),
        key: place.kind.to_owned(),
        reason: None,
    });
    actions.chain(variants).chain(themes).chain(terms).chain(places).chain(listed).collect()
}

/// Returns the matches for `query`, best first: exact matches (available actions, then glossary
/// terms), names that contain every word of the query, and then fuzzy matches.
pub(crate) fn search(context: &Context<'_>, query: &str) -> Vec<Item> {
    let mut matcher = Matcher::new(Config::DEFAULT);
    let pattern = Pattern::parse(query, CaseMatching::Ignore, Normalization::Smart);
    let all = all_items(context);
    let found = pattern.match_list(&all, &mut matcher);
    let mut found: Vec<Item> = found.into_iter().map(|(item, _)| item.clone()).collect();
    let exact = glossary::find(query);
    let is_exact = |term: &Term| exact.is_some_and(|exact| exact.name == term.name);
    for item in all {
        let has_alias = item.term().is_some_and(|term| is_exact(term) || term.matches(query));
        let has_title = item.scenario(context).is_some_and(|it| contains_words(&it.line, query));
        let has_name = item
            .former_names()
            .chain(item.lesson_title(context))
            .any(|it| contains_words(it, query));
        if (has_alias || has_title || has_name) && !found.contains(&item) {
            found.push(item);
        }
    }
    // A service graph has hundreds of settings, which a fuzzy match would bring up for any word.
    if let Some(Ok(form)) = context.settings
        && !query.trim().is_empty()
    {
        found.extend(form.matches(query).into_iter().take(SETTINGS_MAX).map(Item::of_setting));
    }
    found.order_by_cached_key(|item| {
        let is_action =
            item.action.entry().is_some() && item.reason.is_none() && !item.is_setting();
        let title = item.lesson_title(context);
        let closeness = match item.term() {
            None if is_action && same_name(&item.name, query) => 0,
            None if is_action && item.former_names().any(|it| same_name(it, query)) => 0,
            Some(term) if is_exact(term) => 1,
            None if title.into_iter().chain([&*item.name]).any(|it| same_name(it, query)) => 2,
            _ if title.into_iter().chain([&*item.name]).any(|it| contains_words(it, query)) => 3,
            Some(term) if term.matches(query) => 4,
            _ => 5,
        };
        let kind =
            (matches!(item.action, Action::Listed(_)), item.term().is_some(), item.is_setting());
        (closeness, item.reason.is_some(), kind)
    });
    found
}

pub(crate) fn draw(
    context: &Context<'_>,
    palette: &Palette,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    let mut place = area.centered(Constraint::Length(WIDTH_MAX), Constraint::Length(HEIGHT_MAX));
    let status = setting_status(context, palette, place.width.saturating_sub(4));
    if let Some(status) = &status {
        // The box keeps its top, and uncovers as much of the run as it can.
        let rows = palette.found.len().min(HEIGHT_MAX.into()) as u16;
        place.height = place.height.min(3 + status.height() + rows);
    }
    let title = if status.is_some() { " Change a setting " } else { " Search " };
    let inner =
        draw_centred_box(theme, place, WIDTH_MAX, HEIGHT_MAX, title, buf).inner(Margin::new(1, 0));
    if inner.height < 2 || inner.width < 4 {
        return;
    }
    draw_input(context, palette, inner, buf, drawn);
    let body = split_top(inner, 1).1;
    if let Some(status) = status {
        let (text, list) = split_top(body, status.height());
        status.draw(text, buf);
        draw_items(context, palette, list, buf, drawn);
    } else if palette.is_sentence(context) {
        let error = context.lab.and_then(|lab| lab.read_sentence(palette.input.value()).err());
        let text = error.as_deref().unwrap_or("Enter carries this out.");
        Canvas { buf, theme, area }.paragraph(body, StyleRole::Text, text);
    } else {
        draw_results(context, palette, body, buf, drawn);
    }
}

/// Lays out the text beneath a typed setting. Returns `None` for any other text.
fn setting_status<'a>(context: &Context<'a>, palette: &Palette, width: u16) -> Option<Prose<'a>> {
    let entry = Entry::read(palette.input.value())?;
    Some(setting_form::status(context.settings?, &entry, context.theme, width))
}

fn draw_input(
    context: &Context<'_>,
    palette: &Palette,
    inner: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    put(buf, inner, 0, ":", theme.ink(StyleRole::Accent));
    let width = usize::from(inner.width) - 3;
    let scroll = palette.input.visual_scroll(width);
    let typed: String = palette.input.value().chars().skip(scroll).collect();
    let line = Rect { x: inner.x + 2, width: inner.width - 2, ..inner };
    put(buf, line, 0, &typed, theme.ink(StyleRole::Text));
    if typed.is_empty() {
        let hint = match context.settings {
            _ if context.front.scope() == Scope::Manual => {
                "type a sentence, such as: n2 times out, or a setting, such as: nodes=4"
            }
            Some(Ok(_)) if context.has_earlier_settings => {
                "type a search or a setting, or press Up for an earlier setting"
            }
            Some(Ok(_)) => "type a lesson, outage, scenario, term, action or setting (name=value)",
            _ => "type a lesson, outage, scenario, term or action",
        };
        let hint = clip(hint, width);
        put(buf, line, 0, &hint, theme.ink(StyleRole::Muted));
    }
    let cursor = palette.input.visual_cursor().saturating_sub(scroll).min(width) as u16;
    drawn.cursor = Some(Position::new(line.x + cursor, line.y));
}

/// Draws the results that fit into `area`.
fn draw_items(
    context: &Context<'_>,
    palette: &Palette,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Viewport {
    let window = Viewport::around(palette.selected, palette.found.len(), area.height.into());
    for (row, place) in area.rows().zip(window.range()) {
        draw_item(context, &palette.found[place], place == palette.selected, row, buf);
        drawn.rows.push((row, place));
    }
    window
}

/// Draws the results of a search, and the description of the selected one.
fn draw_results(
    context: &Context<'_>,
    palette: &Palette,
    body: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    let Some(selected) = palette.found.get(palette.selected) else {
        return put(buf, body, 0, NO_MATCH, theme.ink(StyleRole::Muted));
    };
    let about = item_details(context, selected, body.width);
    let room = body.height.saturating_sub(about.height().max(DESCRIPTION_ROWS) + 1).max(1);
    let window = draw_items(context, palette, split_top(body, room).0, buf, drawn);
    let (rule, below) = split_top(split_top(body, window.shown as u16).1, 1);
    put(buf, rule, 0, &"─".repeat(usize::from(rule.width)), theme.ink(StyleRole::Border));
    let hidden = window.hint();
    if !hidden.is_empty() {
        Row::new(theme).say(StyleRole::Muted, format!(" {hidden}")).draw_right(rule, 0, buf);
    }
    about.draw(below, buf);
}

/// Draws one row of the list: the item's key or kind, its name, and a summary if there is room.
fn draw_item(context: &Context<'_>, item: &Item, is_selected: bool, area: Rect, buf: &mut Buffer) {
    let kind = match item.action {
        Action::Term(_) => "term",
        Action::Listed(place) => match context.home_entries.get(place) {
            Some(listed) if listed.room == EntryKind::Lesson => "lesson",
            _ => "scenario",
        },
        _ => &item.key,
    };
    let mut text = format!("{kind:<9} {}", item.lesson_title(context).unwrap_or(&item.name));
    if let Some(scenario) = item.scenario(context) {
        text = format!("{kind:<9} {}: {}", scenario.protocol, scenario.line);
    } else if let Some(setting) = item.setting(context) {
        text = format!("{text} = {}", setting.shown());
    } else if area.width >= SUMMARY_WIDTH_MIN {
        text = format!("{text:<48}  {}", summary(context, item));
    }
    let width = usize::from(area.width);
    let style = match item.reason {
        _ if is_selected => StyleRole::Selection,
        Some(_) => StyleRole::Muted,
        None => StyleRole::Text,
    };
    put(buf, area, 0, &format!("{:<width$}", clip(&text, width)), context.theme.ink(style));
}

/// Lays out the text shown below the results for the selected item: its description and, if it is
/// unavailable, why.
fn item_details<'a>(context: &Context<'a>, item: &Item, width: u16) -> Prose<'a> {
    let mut prose = Prose::new(context.theme, width);
    prose.add_paragraph(0, StyleRole::Text, &summary(context, item));
    for name in item.former_names() {
        prose.add_paragraph(1, StyleRole::Muted, &format!("Formerly called \"{name}\"."));
    }
    if let Some(scenario) = item.scenario(context) {
        prose.add_paragraph(0, StyleRole::Muted, &format!("Name: {}", scenario.name));
    }
    if let Some(reason) = item.reason {
        prose.add_paragraph(0, StyleRole::Muted, &format!("Unavailable: {reason}"));
    }
    if let Some(term) = item.term() {
        if !term.aliases.is_empty() {
            prose.add_paragraph(2, StyleRole::Muted, &format!("Also: {}", term.aliases.join(", ")));
        }
        prose.add_paragraph(
            1,
            StyleRole::Accent,
            &format!("Enter opens {}", builtin_content::example_label(&term.see)),
        );
    }
    prose
}

/// Returns a term's definition, or the description of any other item.
fn summary(context: &Context<'_>, item: &Item) -> String {
    if let Some(place) = item.place(context) {
        return place.about;
    }
    let summary = match item.action {
        _ if item.is_setting() => {
            "Asks for a new value, and compares this run with the changed one."
        }
        Action::Term(_) => item.term().map_or("", |term| &term.definition),
        Action::Listed(place) => {
            let listed = context.home_entries.get(place);
            listed.map_or("", |listed| &listed.line)
        }
        Action::Inject(digit, letter) => {
            let scenario = context.lab.map(|lab| lab.session().scenario());
            action::offered_variant(digit, letter, scenario).map_or("", |variant| variant.summary)
        }
        Action::Themed(_) => "Switches to this colour theme.",
        _ => {
            let command = item.command();
            let offers = context.offers();
            let own =
                offers.iter().find(|it| it.commands.contains(&command) && !command.is_global());
            own.map_or(command.definition().says, |offer| offer.says)
        }
    };
    summary.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::FAULTS;
    use crate::tui::app::controllers::palette_keys::{find, items};
    use crate::tui::app::state::State;
    use crate::tui::screen_context::startup_options::{HomeEntry, Options, Start};

    #[test]
    fn a_part_of_a_name_finds_the_action_and_its_key() {
        let mut state = State::new(Start::Home, Options::default()).expect("the standard keys");
        state.open_first_run();
        let first = |query: &str| find(&state, query).into_iter().next().expect("something");
        assert_eq!(
            (first("paus").name.as_str(), first("run pau").key.as_str()),
            ("run or pause", "Space")
        );
        assert_eq!(first("prev mile").action, Action::PreviousMilestone);
        assert!(find(&state, "zzzz").is_empty());
    }

    #[test]
    fn a_scenario_is_found_by_its_name_and_by_its_algorithm() {
        let listed = |name: &str, protocol| HomeEntry {
            room: EntryKind::Scenario,
            name: name.to_owned(),
            protocol,
            line: String::new(),
        };
        let mut state = State::new(Start::Home, Options::default()).expect("the standard keys");
        state.home.listed = Some(vec![listed("leader-crash", "raft"), listed("pbft-s1", "pbft")]);
        // Search twice, first without an open run and then with one. An open run makes the fault
        // actions available, which could change the ranking.
        for _ in 0..2 {
            // Each case is (query, expected position in the results, index in `home.listed`).
            // `raft` and `pbft` are also glossary terms, which rank first, so their scenarios come
            // next among the terms and files.
            for (query, rank, place) in [("raft", 1, 0), ("leader-cr", 0, 0), ("pbft", 1, 1)] {
                let mut found = find(&state, query);
                found.retain(|item| item.place(&state.context()).is_none());
                assert_eq!(found[rank].action, Action::Listed(place), "{query}");
            }
            state.open_first_run();
        }
    }

    #[test]
    fn every_variant_of_every_fault_is_offered() {
        let state = State::new(Start::Home, Options::default()).expect("the standard keys");
        for class in FAULTS {
            for variant in class.variants {
                let wanted = Action::Inject(class.digit, variant.letter);
                assert!(items(&state).iter().any(|item| item.action == wanted));
            }
        }
    }
}
