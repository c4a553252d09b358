//! What the search finds: glossary terms, actions, fault variants, themes, lessons, scenarios and the
//! open run's settings.

use std::borrow::Cow;

use faultlab_assets::THEMES;
use faultlab_course::lessons::glossary::{self, Term, contains_words};
use faultlab_lab::parse::translate_ron_errors::same_name;
use faultlab_lab::scenario::builtin;
use faultlab_lab::what_if::settings::Setting;
use faultlab_lessons::LESSONS;
use nucleo_matcher::pattern::{CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Config, Matcher};

use super::Palette;
use crate::tui::home;
use crate::tui::home::places::{self, SearchEntry};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{command_names, fault_keys};
use crate::tui::screen::Context;
use crate::tui::screen::startup_options::{EntryKind, HomeEntry};

/// The most settings among the results of an ordinary search.
const SETTINGS_MAX: usize = 8;
pub(crate) const NO_MATCH: &str = "No matches.";

/// What choosing an entry of the palette does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    Command(Command),
    /// Asks for a value of the setting that the entry names.
    Setting,
    /// Opens the home screen's entry with this index.
    Place(usize),
}

/// An entry in the palette.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    pub choice: Choice,
    /// The entry's display name. A scenario's name is prefixed with its protocol, unless it already
    /// starts with the protocol.
    pub name: String,
    /// The first column: the keys of a command, or else the kind of entry. It may be empty.
    pub key: String,
    /// Why the entry's action is unavailable, or `None` if it is available.
    pub reason: Option<&'static str>,
}

impl AsRef<str> for Item {
    fn as_ref(&self) -> &str {
        &self.name
    }
}

impl Item {
    /// Creates an item that is always available, and shows its kind in place of a key.
    fn of_kind(kind: &str, choice: Choice, name: String) -> Item {
        Item { choice, name, key: kind.to_owned(), reason: None }
    }

    pub(crate) fn of_setting(setting: &Setting) -> Item {
        Item::of_kind("setting", Choice::Setting, setting.name.clone())
    }

    pub(crate) fn is_setting(&self) -> bool {
        self.choice == Choice::Setting
    }

    pub(super) fn setting<'a>(&self, context: &Context<'a>) -> Option<&'a Setting> {
        let form = context.get::<Palette>()?.settings.as_ref().ok()?;
        if self.is_setting() { form.settings.named(&self.name) } else { None }
    }

    /// Returns the home screen's entry that the item opens.
    pub(super) fn place(&self, context: &Context<'_>) -> Option<SearchEntry> {
        let Choice::Place(index) = self.choice else { return None };
        home_screen_entries(context).iter().find(|place| place.index == index).cloned()
    }

    /// Returns the id by which a keymap binds the item's command, if it can.
    fn command_id(&self) -> Option<&'static str> {
        let Choice::Command(command) = self.choice else { return None };
        let definition = command.definition();
        (definition.command == command).then_some(definition.id)
    }

    /// Lists the other names of the item's command.
    pub(super) fn former_names(&self) -> impl Iterator<Item = &'static str> {
        let command_id = self.command_id();
        let names = command_names::FORMER_NAMES.iter();
        names.filter(move |(_, id)| Some(*id) == command_id).map(|(name, _)| *name)
    }

    /// Returns the title of a built-in lesson, by which it is shown and found.
    pub(super) fn lesson_title(&self, context: &Context<'_>) -> Option<&'static str> {
        let file = self.file(context).filter(|file| file.kind == EntryKind::Lesson)?;
        let (_, source) = LESSONS.iter().find(|(name, _)| *name == file.name)?;
        builtin::field(source, "title")
    }

    /// Returns the item's entry if it is a built-in scenario, which is shown by its title.
    pub(super) fn scenario<'a>(&self, context: &Context<'a>) -> Option<&'a HomeEntry> {
        let file = self.file(context).filter(|file| file.kind == EntryKind::Scenario)?;
        builtin::find(&file.name).is_some().then_some(file)
    }

    /// Returns the lesson or scenario file that the item opens.
    pub(super) fn file<'a>(&self, context: &Context<'a>) -> Option<&'a HomeEntry> {
        let Choice::Command(Command::Listed(index)) = self.choice else { return None };
        home::listed(context).get(index)
    }

    pub(super) fn term(&self) -> Option<&'static Term> {
        let Choice::Command(Command::Term(index)) = self.choice else { return None };
        glossary::terms().nth(index)
    }
}

/// Returns the home screen's entries, from the context if it has them.
fn home_screen_entries<'a>(context: &Context<'a>) -> Cow<'a, [SearchEntry]> {
    context
        .get::<Palette>()
        .map_or_else(|| places::all(context).into(), |palette| Cow::Borrowed(&palette.places[..]))
}

/// Returns every item that the palette offers.
pub(crate) fn all_items(context: &Context<'_>) -> Vec<Item> {
    let mut items = command_items(context);
    if context.screen.scope() == Scope::Lab {
        items.extend(fault_items(context));
    }
    for (index, (name, _)) in THEMES.iter().enumerate() {
        items.push(Item::of_kind(
            "",
            Choice::Command(Command::Themed(index)),
            format!("{name} theme"),
        ));
    }
    for (index, term) in glossary::terms().enumerate() {
        items.push(Item::of_kind("term", Choice::Command(Command::Term(index)), term.name.clone()));
    }
    for place in home_screen_entries(context).iter() {
        items.push(Item::of_kind(place.kind, Choice::Place(place.index), place.name.clone()));
    }
    for (index, file) in home::listed(context).iter().enumerate() {
        let kind = match file.kind {
            EntryKind::Lesson => "lesson",
            EntryKind::Scenario => "scenario",
            EntryKind::Replay => continue,
        };
        let choice = Choice::Command(Command::Listed(index));
        items.push(Item::of_kind(kind, choice, searchable_name(file)));
    }
    items
}

fn command_items(context: &Context<'_>) -> Vec<Item> {
    let mut items = Vec::new();
    for definition in Command::advertised() {
        let command = definition.command;
        let reason = context.refusal(command);
        // Leave out the commands that control a talk.
        let is_usable = reason.is_none() && !command.applies_in(Scope::Talk);
        // The lab also lists those of its own commands that do not work now, with the reason.
        let is_in_lab = context.screen.scope() == Scope::Lab && command.applies_in(Scope::Lab);
        if is_usable || is_in_lab {
            items.push(Item {
                choice: Choice::Command(command),
                name: definition.name.to_owned(),
                key: context.hints().name(command),
                reason,
            });
        }
    }
    items
}

/// Lists the fault variants that the menus of all digit keys offer.
fn fault_items(context: &Context<'_>) -> Vec<Item> {
    let scenario = context.scenario();
    let mut items = Vec::new();
    for digit in '1'..='9' {
        for (class, variant) in fault_keys::menu_variants(digit, scenario) {
            let command = Command::Inject(class.digit, variant.letter);
            let class_key = context.keymap.key(Command::Class(class.digit));
            items.push(Item {
                choice: Choice::Command(command),
                name: format!("{}: {}", class.title(), variant.title()),
                key: format!("{class_key} {}", variant.letter),
                reason: command.unavailable_reason(context),
            });
        }
    }
    items
}

/// Returns a file's name. That of a scenario always begins with its protocol.
fn searchable_name(file: &HomeEntry) -> String {
    match file.protocol {
        Some(protocol) if !file.name.starts_with(protocol) => format!("{protocol} {}", file.name),
        _ => file.name.clone(),
    }
}

/// Returns the matches for `query`, best first: exact matches (available actions, then glossary
/// terms), names that contain every word of the query, and then fuzzy matches.
pub(crate) fn search(context: &Context<'_>, query: &str) -> Vec<Item> {
    let items = all_items(context);
    let mut found = fuzzy_matches(&items, query);

    let search = Search { context, query, exact_term: glossary::find(query) };
    for item in items {
        if search.matches_other_name(&item) && !found.contains(&item) {
            found.push(item);
        }
    }
    // Match settings separately, and take only a few. A service graph has hundreds, and a fuzzy
    // match would bring some up for any word.
    if let Some(Palette { settings: Ok(form), .. }) = context.get()
        && !query.trim().is_empty()
    {
        found.extend(form.matches(query).into_iter().take(SETTINGS_MAX).map(Item::of_setting));
    }

    // The sort is stable, so items that tie keep the order of the fuzzy match.
    found.sort_by_cached_key(|item| {
        let is_unavailable = item.reason.is_some();
        (search.closeness(item), is_unavailable, Category::of(item))
    });
    found
}

/// Returns the items whose names match `query` fuzzily, best first.
fn fuzzy_matches(items: &[Item], query: &str) -> Vec<Item> {
    let mut matcher = Matcher::new(Config::DEFAULT);
    let pattern = Pattern::parse(query, CaseMatching::Ignore, Normalization::Smart);
    pattern.match_list(items, &mut matcher).into_iter().map(|(item, _)| item.clone()).collect()
}

/// How well an item matches a query, best first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Closeness {
    ExactAction,
    ExactTerm,
    ExactName,
    /// The name or title contains every word of the query.
    AllWords,
    /// An alias of a glossary term matches.
    Alias,
    Fuzzy,
}

/// The order of items that match equally well.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Category {
    Command,
    Setting,
    Term,
    File,
}

impl Category {
    fn of(item: &Item) -> Category {
        if matches!(item.choice, Choice::Command(Command::Listed(_))) {
            Category::File
        } else if item.term().is_some() {
            Category::Term
        } else if item.is_setting() {
            Category::Setting
        } else {
            Category::Command
        }
    }
}

/// Compares items with one query.
struct Search<'a> {
    context: &'a Context<'a>,
    query: &'a str,
    /// The glossary term that the query names, if any.
    exact_term: Option<&'static Term>,
}

impl Search<'_> {
    /// Returns whether the query matches an item's alias, title or former name.
    fn matches_other_name(&self, item: &Item) -> bool {
        let has_words = |text: &str| contains_words(text, self.query);
        item.term().is_some_and(|term| self.is_exact(term) || term.matches(self.query))
            || item.scenario(self.context).is_some_and(|scenario| has_words(&scenario.description))
            || item.lesson_title(self.context).is_some_and(has_words)
            || item.former_names().any(has_words)
    }

    fn closeness(&self, item: &Item) -> Closeness {
        let is_query = |name: &str| same_name(name, self.query);
        let has_words = |name: &str| contains_words(name, self.query);

        if let Some(term) = item.term() {
            return if self.is_exact(term) {
                Closeness::ExactTerm
            } else if has_words(&item.name) {
                Closeness::AllWords
            } else if term.matches(self.query) {
                Closeness::Alias
            } else {
                Closeness::Fuzzy
            };
        }

        let is_action = item.command_id().is_some() || matches!(item.choice, Choice::Place(_));
        let is_available_action = is_action && item.reason.is_none();
        let title = item.lesson_title(self.context);
        if is_available_action && (is_query(&item.name) || item.former_names().any(is_query)) {
            Closeness::ExactAction
        } else if title.is_some_and(is_query) || is_query(&item.name) {
            Closeness::ExactName
        } else if title.is_some_and(has_words) || has_words(&item.name) {
            Closeness::AllWords
        } else {
            Closeness::Fuzzy
        }
    }

    fn is_exact(&self, term: &Term) -> bool {
        self.exact_term.is_some_and(|exact| exact.name == term.name)
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::FAULTS;

    use super::*;
    use crate::tui::screen::State;
    use crate::tui::screen::startup_options::{HomeEntry, StartScreen, StartupOptions};

    #[test]
    fn a_part_of_a_name_finds_the_action_and_its_key() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        state.open_first_run();
        let first =
            |query: &str| search(&state.context(), query).into_iter().next().expect("something");
        assert_eq!(
            (first("paus").name.as_str(), first("run pau").key.as_str()),
            ("run or pause", "Space")
        );
        assert_eq!(first("prev mile").choice, Choice::Command(Command::PreviousMilestone));
        assert!(search(&state.context(), "zzzz").is_empty());
    }

    #[test]
    fn a_scenario_is_found_by_its_name_and_by_its_algorithm() {
        let listed = |name: &str, protocol| HomeEntry {
            kind: EntryKind::Scenario,
            name: name.to_owned(),
            protocol: Some(protocol),
            status: None,
            description: String::new(),
        };
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        state.home_mut().listed =
            Some(vec![listed("leader-crash", "raft"), listed("pbft-s1", "pbft")]);
        // Search twice, first without an open run and then with one. An open run makes the fault
        // actions available, which could change the ranking.
        for _ in 0..2 {
            // Each case is (query, expected position in the results, index in `home.listed`).
            // `raft` and `pbft` are also glossary terms, which rank first, so their scenarios come
            // next among the terms and files.
            for (query, rank, place) in [("raft", 1, 0), ("leader-cr", 0, 0), ("pbft", 1, 1)] {
                let mut found = search(&state.context(), query);
                found.retain(|item| item.place(&state.context()).is_none());
                assert_eq!(found[rank].choice, Choice::Command(Command::Listed(place)), "{query}");
            }
            state.open_first_run();
        }
    }

    #[test]
    fn every_variant_of_every_fault_is_offered() {
        let state = State::new(StartScreen::Home, StartupOptions::default());
        for class in FAULTS {
            for variant in class.variants {
                let wanted = Choice::Command(Command::Inject(class.digit, variant.letter));
                assert!(all_items(&state.context()).iter().any(|item| item.choice == wanted));
            }
        }
    }
}
