//! The home screen: everything that the program offers, with sub-lists for the larger groups.
//!
//! All pages share one list of entries. The page that is shown is that of the selected entry.

pub(super) mod entries;
pub mod user_lessons;
mod view;

use std::path::Path;

use self::entries::{Entry, Page, Target, entries};
pub(super) use self::view::draw;
use super::screen_context::startup_options::HomeEntry;
#[doc(hidden)]
pub use crate::compat::modules::tui_home::*;
use crate::sim::collections::Sort;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::screen_context::Context;

/// The state of the home screen.
#[derive(Clone, Debug, Default)]
pub struct Home {
    /// Index of the selected entry.
    pub selected: usize,
    /// The lessons, scenarios and saved runs that can be opened, or `None` if the list must be
    /// rebuilt before the next frame.
    pub listed: Option<Vec<HomeEntry>>,
}

/// A selectable item on the home screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice<'a> {
    /// Goes back to the run that is open.
    Return(&'a str),
    /// Starts the default cluster, into which the user can inject faults freely.
    FirstRun,
    /// Opens a lesson, scenario or saved run.
    Listed(&'a HomeEntry),
}

/// Strips the directory and extension from a file name.
pub(super) fn file_stem(name: &str) -> &str {
    Path::new(name).file_stem().and_then(|stem| stem.to_str()).unwrap_or(name)
}

/// Lists the runs and lessons that can be chosen.
pub(super) fn all_choices<'a>(context: &Context<'a>) -> Vec<Choice<'a>> {
    let open = context.lab.map(|lab| lab.name.as_str()).or(context.stacked).map(Choice::Return);
    let listed = context.home_entries.iter().map(Choice::Listed);
    open.into_iter().chain([Choice::FirstRun]).chain(listed).collect()
}

/// Returns the index of the selected entry, or 0 if that entry no longer exists.
pub(super) fn selected(home: &Home, entries: &[Entry<'_>]) -> usize {
    if home.selected < entries.len() { home.selected } else { 0 }
}

/// Returns the description of the selected home screen entry.
pub(super) fn selected_description(home: &Home, context: &Context<'_>) -> String {
    let mut entries = entries(context);
    let index = selected(home, &entries);
    entries.swap_remove(index).description
}

/// Lists the actions shown in the footer.
pub(super) fn footer_actions(home: &Home, context: &Context<'_>) -> Vec<(Action, &'static str)> {
    let entries = entries(context);
    let is_top = entries[selected(home, &entries)].page == Page::Top;
    let ways = [Arrow::Up, Arrow::Down, Arrow::Left, Arrow::Right].into_iter();
    let ways = ways.take(if is_top { 4 } else { 2 }).map(|way| (Action::Move(way), "choose"));
    let mut footer: Vec<_> = ways.chain([(Action::Open, "open")]).collect();
    footer.extend((!is_top).then_some((Action::Back, "back")));
    footer.extend([(Action::Palette, "search"), (Action::Help, "help"), (Action::Quit, "quit")]);
    footer
}

/// Returns the index of the entry that opens the current sub-list, or `None` on the home screen's
/// top page.
pub(super) fn parent(home: &Home, context: &Context<'_>) -> Option<usize> {
    let entries = entries(context);
    let page = entries[selected(home, &entries)].page;
    entries.iter().position(|entry| entry.target == Target::Page(page))
}

/// Returns the entry `by` rows below the selected one, or above it if `by` is negative.
pub(super) fn vertical_neighbour(home: &Home, context: &Context<'_>, by: isize) -> Option<usize> {
    let (slots, here) = view::entry_positions(home, context);
    let ahead = |slot: &&view::EntryPosition| {
        if by < 0 { slot.row < here.row } else { slot.row > here.row }
    };
    let mut ahead: Vec<&view::EntryPosition> = slots.iter().filter(ahead).collect();
    ahead.order_by_key(|slot| slot.row.abs_diff(here.row));
    // For a one-row move, stay in the current column if it has another entry in that direction.
    // Otherwise the selection may cross to the other column.
    if by.unsigned_abs() == 1 && ahead.iter().any(|slot| slot.column == here.column) {
        ahead.retain(|slot| slot.column == here.column);
    }
    ahead.into_iter().take(by.unsigned_abs()).next_back().map(|slot| slot.index)
}

/// Returns the index of the home screen entry that the left or right arrow key selects.
pub(super) fn horizontal_neighbour(
    home: &Home,
    context: &Context<'_>,
    direction: Arrow,
) -> Option<usize> {
    if direction == Arrow::Left
        && let Some(parent) = parent(home, context)
    {
        return Some(parent);
    }
    let (slots, here) = view::entry_positions(home, context);
    let column = usize::from(direction == Arrow::Right);
    let there = slots.iter().filter(|slot| slot.column == column);
    there.min_by_key(|slot| slot.row.abs_diff(here.row)).map(|slot| slot.index)
}
