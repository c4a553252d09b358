//! The home screen: six entries beside a running cluster, and the lists that they open.
//!
//! All pages share one list of `entries`. The page that is shown is that of the selected entry.

mod course;
pub(super) mod entries;
mod front;
mod list;
pub(super) mod places;
pub(super) mod showcase;
pub mod user_lessons;

use std::path::Path;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Rect};

use self::entries::{Entry, Page, TOP_ENTRIES, Target, entries};
use self::showcase::Showcase;
use super::screen_context::startup_options::HomeEntry;
#[doc(hidden)]
pub use crate::compat::modules::tui_home::*;
use crate::lessons::EXAM;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::screen_context::screen::Offer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a page of this size.
const SIZE: (u16, u16) = (136, 42);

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
    let run = context.lab.map(|lab| match lab.exercise() {
        Some(lesson) => lesson.page.title.as_str(),
        None => lab.name.as_str(),
    });
    let open = run.or(context.stacked).map(Choice::Return);
    let listed = context.home_entries.iter().map(Choice::Listed);
    open.into_iter().chain([Choice::FirstRun]).chain(listed).collect()
}

impl Home {
    /// Returns whether one of the lists is open.
    pub(crate) const fn is_in_list(&self) -> bool {
        self.selected >= TOP_ENTRIES
    }
}

/// Returns the index of the selected entry, or of the first if that entry no longer exists.
pub(super) fn selected(home: &Home, entries: &[Entry<'_>]) -> usize {
    let exists = |index: &usize| entries.get(*index).is_some_and(|it| it.page != Page::Hidden);
    [home.selected, 0].into_iter().find(exists).unwrap_or(1)
}

/// Returns the selected entry's name and description.
pub(super) fn selected_description(home: &Home, context: &Context<'_>) -> String {
    let entries = entries(context);
    let Entry { name, about, .. } = &entries[selected(home, &entries)];
    format!("{}: {about}", name.trim())
}

/// Lists the keys of the page that is shown, most useful first.
pub(super) fn offers(home: &Home, context: &Context<'_>) -> Vec<Offer> {
    let mut offers = vec![
        Offer::new(&UP_DOWN, "choose", "Chooses an entry."),
        Offer::new(&[Command::OPEN], "open", "Opens the entry."),
    ];
    if home.is_in_list() && exercises(home, &entries(context)).is_some() {
        offers.push(Offer::new(&[Command::RIGHT], "exercises", "Goes to the lesson's exercises."));
    }
    offers
}

pub(super) fn help_offers() -> Vec<Offer> {
    vec![
        Offer::new(&UP_DOWN, "choose", "Chooses an entry."),
        Offer::new(&[Command::OPEN], "open", "Opens the entry."),
        Offer::new(&LEFT_RIGHT, "lists", "Closes or opens a list, or a lesson's exercises."),
        Offer::new(
            &[Action::Taxonomy.into()],
            "failure classes",
            "Shows the nine failure classes.",
        ),
    ]
}

/// Returns the index of the entry that opens the current list, or `None` on the top page.
pub(super) fn parent(home: &Home, entries: &[Entry<'_>]) -> Option<usize> {
    match entries[selected(home, entries)].page {
        Page::Exercises(lesson) => entries.iter().position(|it| it.lesson == Some(lesson)),
        page => entries.iter().position(|entry| entry.target == Target::Page(page)),
    }
}

/// Returns the entry to select when a list opens: where the user left off, or else its first.
pub(super) fn first_of(page: Page, entries: &[Entry<'_>]) -> Option<usize> {
    let find = |wanted: &dyn Fn(&Entry<'_>) -> bool| {
        entries.iter().position(|entry| entry.page == page && wanted(entry))
    };
    let is_exam = |entry: &Entry<'_>| entry.lesson_name() == Some(EXAM);
    let is_result = |entry: &Entry<'_>| is_exam(entry) && entry.status == Some(LessonStatus::Done);
    let is_next = |entry: &Entry<'_>| entry.status.is_some_and(LessonStatus::is_unfinished);
    find(&is_result)
        .or_else(|| find(&is_next))
        .or_else(|| find(&is_exam))
        .or_else(|| find(&|_| true))
}

/// Returns the index of the selected lesson's first exercise, if it has any.
pub(super) fn exercises(home: &Home, entries: &[Entry<'_>]) -> Option<usize> {
    first_of(Page::Exercises(entries[selected(home, entries)].lesson?), entries)
}

/// Returns the entry `by` rows below the selected one, or above it if `by` is negative.
pub(super) fn neighbour(home: &Home, entries: &[Entry<'_>], by: isize) -> usize {
    let here = selected(home, entries);
    let peers: Vec<usize> = on_page(entries, entries[here].page).map(|(index, _)| index).collect();
    let place = peers.iter().position(|index| *index == here).unwrap_or(0);
    peers[place.saturating_add_signed(by).min(peers.len() - 1)]
}

fn on_page<'e, 'a>(
    entries: &'e [Entry<'a>],
    page: Page,
) -> impl Iterator<Item = (usize, &'e Entry<'a>)> + Clone {
    entries.iter().enumerate().filter(move |(_, entry)| entry.page == page)
}

pub(super) fn draw(
    home: &Home,
    showcase: Option<&Showcase>,
    context: &Context<'_>,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let width = Constraint::Length(screen.width.saturating_sub(2).min(SIZE.0));
    let area = screen.centered(width, Constraint::Length(screen.height.min(SIZE.1)));
    let canvas = &mut Canvas { buf, theme: context.theme, area };
    // The cluster moves, so its page does without the entries of the lists.
    let entries = if home.is_in_list() { entries(context) } else { entries::top(context) };
    let selected = selected(home, &entries);
    let page = match entries[selected].page {
        Page::Top => return front::draw((&entries, selected), showcase, context, canvas, drawn),
        Page::Exercises(_) => Page::Course,
        page => page,
    };
    let opener = |page| entries.iter().find(|entry| entry.target == Target::Page(page));
    let mut path = Vec::new();
    for entry in std::iter::successors(opener(page), |entry| opener(entry.page)) {
        let ink = if path.is_empty() { StyleRole::Title } else { StyleRole::Muted };
        path.splice(0..0, [(StyleRole::Muted, " › ".to_owned()), (ink, entry.name.clone())]);
    }
    path.insert(0, (StyleRole::Muted, "faultlab".to_owned()));
    canvas.line(split_top(area, 1).0, &path);
    canvas.area = split_top(split_bottom(area, 1).0, 2).1;
    if page == Page::Course {
        course::draw(&entries, selected, canvas, drawn);
    } else {
        list::draw(&entries, selected, canvas, drawn);
    }
}
