//! The home screen: six entries beside a running cluster, and the lists that they open.
//!
//! All pages share one list of `entries`. The screen shows the page that contains the selected
//! entry.
//!
//! `front` draws the top page with its running cluster (`showcase`), `course` draws the list of
//! lessons, and `list` draws every other list. `places` offers the entries to the search.

mod course;
pub(super) mod entries;
mod front;
mod list;
pub(super) mod places;
mod screen;
mod showcase;
pub(crate) mod user_lessons;

use std::path::Path;

use faultlab_lessons::EXAM;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Rect};

use self::entries::{Entry, Page, TOP_ENTRIES, Target, entries};
use self::showcase::Showcase;
use self::user_lessons::UserLesson;
use super::screen::startup_options::HomeEntry;
use crate::tui::input::command::{Command, LEFT_RIGHT, UP_DOWN};
use crate::tui::screen::startup_options::LessonStatus;
use crate::tui::screen::{Context, Offer, Screen, State};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// The largest size of a page. A larger screen centres it.
const WIDTH_MAX: u16 = 136;
const HEIGHT_MAX: u16 = 42;

/// The state of the home screen.
#[derive(Debug, Default)]
pub struct Home {
    /// Index of the selected entry.
    pub(crate) selected: usize,
    /// The lessons, scenarios and saved runs that can be opened, or `None` if the list must be
    /// rebuilt before the next frame.
    pub listed: Option<Vec<HomeEntry>>,
    /// The user's own lessons, as last read from disk.
    pub(crate) user_lessons: Vec<UserLesson>,
    pub(crate) practice: Practice,
    /// The user's progress on the 30-minute path through the course.
    pub(crate) short_path: LessonStatus,
    /// The cluster that runs on the top page, once the entries have been listed.
    showcase: Option<Showcase>,
}

/// The user's saved results in on-call cases and design briefs.
#[derive(Debug, Default)]
pub(crate) struct Practice {
    /// The number of cases that have been played.
    pub cases: usize,
    /// The names of the briefs that are passed.
    pub briefs: Vec<&'static str>,
}

impl State {
    pub fn home(&self) -> &Home {
        self.stack.all().next().expect("the home screen never closes")
    }

    pub fn home_mut(&mut self) -> &mut Home {
        self.stack.all_mut().next().expect("the home screen never closes")
    }
}

/// Returns the home screen, whose entries the search offers too.
fn of<'a>(context: &Context<'a>) -> &'a Home {
    context.find().expect("the home screen never closes")
}

/// Returns the lessons, scenarios and saved runs that can be opened.
pub(crate) fn listed<'a>(context: &Context<'a>) -> &'a [HomeEntry] {
    of(context).listed.as_deref().unwrap_or_default()
}

/// A selectable item on the home screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice<'a> {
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

/// Lists the runs and lessons that can be chosen. Whatever is open comes first.
pub(super) fn all_choices<'a>(context: &Context<'a>) -> Vec<Choice<'a>> {
    let mut choices = Vec::new();
    if let Some(name) = context.stack.current().find_map(Screen::name) {
        choices.push(Choice::Return(name));
    }
    choices.push(Choice::FirstRun);
    choices.extend(listed(context).iter().map(Choice::Listed));
    choices
}

impl Home {
    /// Makes the entries be listed again before the next frame, for example to show new progress.
    pub(crate) fn mark_outdated(&mut self) {
        self.listed = None;
    }

    pub(crate) fn start_cluster(&mut self) {
        self.showcase.get_or_insert_with(Showcase::new);
    }

    /// Keeps the cluster running, because the user is still there.
    pub(crate) fn wake(&mut self) {
        if let Some(showcase) = &mut self.showcase {
            showcase.wake();
        }
    }

    /// Returns whether one of the lists is open.
    pub(crate) const fn is_in_list(&self) -> bool {
        self.selected >= TOP_ENTRIES
    }
}

/// Returns the index of the selected entry, or of the first visible one if that no longer exists.
pub(super) fn selected(home: &Home, entries: &[Entry<'_>]) -> usize {
    let exists = |index: usize| entries.get(index).is_some_and(|entry| entry.page != Page::Hidden);
    if exists(home.selected) {
        home.selected
    } else if exists(front::RESUME) {
        front::RESUME
    } else {
        front::LAB
    }
}

/// Returns the selected entry's name and description.
fn selected_description(home: &Home, context: &Context<'_>) -> String {
    let entries = entries(context);
    let Entry { name, description: about, .. } = &entries[selected(home, &entries)];
    format!("{}: {about}", name.trim())
}

/// Lists the keys of the page that is shown, most useful first.
fn offers(home: &Home, context: &Context<'_>) -> Vec<Offer> {
    let mut offers = vec![
        Offer::new(&UP_DOWN, "choose", "Chooses an entry."),
        Offer::new(&[Command::Open], "open", "Opens the entry."),
    ];
    if home.is_in_list() && exercises(home, &entries(context)).is_some() {
        offers.push(Offer::new(&[Command::RIGHT], "exercises", "Goes to the lesson's exercises."));
    }
    offers
}

/// Lists the keys that the help shows for the home screen.
fn help_offers() -> Vec<Offer> {
    vec![
        Offer::new(&UP_DOWN, "choose", "Chooses an entry."),
        Offer::new(&[Command::Open], "open", "Opens the entry."),
        Offer::new(&LEFT_RIGHT, "lists", "Closes or opens a list, or a lesson's exercises."),
        Offer::new(&[Command::Taxonomy], "failure classes", "Shows the nine failure classes."),
    ]
}

/// Returns the index of the entry that opens the current list, or `None` on the top page.
fn parent(home: &Home, entries: &[Entry<'_>]) -> Option<usize> {
    match entries[selected(home, entries)].page {
        Page::Exercises(lesson) => entries.iter().position(|entry| entry.lesson == Some(lesson)),
        page => entries.iter().position(|entry| entry.target == Target::Page(page)),
    }
}

/// Returns the entry to select when a list opens: where the user left off, or else its first.
pub(super) fn initial_selection(page: Page, entries: &[Entry<'_>]) -> Option<usize> {
    let (index, _) = on_page(entries, page).min_by_key(|(_, entry)| selection_rank(entry))?;
    Some(index)
}

/// Ranks an entry as the one to select when its list opens. The lowest rank wins.
fn selection_rank(entry: &Entry<'_>) -> u8 {
    let is_exam = entry.lesson_name() == Some(EXAM);
    match entry.status {
        // A passed exam means that the course is complete, so it outranks any unfinished lesson.
        Some(LessonStatus::Done) if is_exam => 0,
        Some(status) if status.is_unfinished() => 1,
        // With no lesson unfinished, the exam is next.
        _ if is_exam => 2,
        _ => 3,
    }
}

/// Returns the index of the selected lesson's first exercise, if it has any.
fn exercises(home: &Home, entries: &[Entry<'_>]) -> Option<usize> {
    let lesson = entries[selected(home, entries)].lesson?;
    initial_selection(Page::Exercises(lesson), entries)
}

/// Returns the entry `offset` rows below the selected one, or above it if `offset` is negative.
fn neighbour(home: &Home, entries: &[Entry<'_>], offset: isize) -> usize {
    let selected = selected(home, entries);
    let page = entries[selected].page;
    let indices: Vec<usize> = on_page(entries, page).map(|(index, _)| index).collect();
    let row = indices.iter().position(|index| *index == selected).unwrap_or(0);
    indices[row.saturating_add_signed(offset).min(indices.len() - 1)]
}

/// Lists the entries of one page, each with its index in `entries`.
fn on_page<'e, 'a>(
    entries: &'e [Entry<'a>],
    page: Page,
) -> impl Iterator<Item = (usize, &'e Entry<'a>)> {
    entries.iter().enumerate().filter(move |(_, entry)| entry.page == page)
}

/// Draws the page that contains the selected entry.
fn draw(home: &Home, context: &Context<'_>, screen: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let width = Constraint::Length(screen.width.saturating_sub(2).min(WIDTH_MAX));
    let height = Constraint::Length(screen.height.min(HEIGHT_MAX));
    let area = screen.centered(width, height);
    let canvas = &mut Canvas { buf, theme: context.theme, area };

    // The top page is redrawn whenever its cluster moves, so it builds only its own entries.
    let entries = if home.is_in_list() { entries(context) } else { entries::top(context) };
    let selected = selected(home, &entries);
    let page = match entries[selected].page {
        Page::Top => {
            return front::draw(&entries, selected, home.showcase.as_ref(), context, canvas, drawn);
        }
        // A lesson's exercises are shown on the course's page.
        Page::Exercises(_) => Page::Course,
        page => page,
    };

    let (header, _) = split_top(area, 1);
    canvas.line(header, &breadcrumbs(page, &entries));

    let (above_footer, _) = split_bottom(area, 1);
    let (_, body) = split_top(above_footer, 2);
    canvas.area = body;
    if page == Page::Course {
        course::draw(&entries, selected, canvas, drawn);
    } else {
        list::draw(&entries, selected, canvas, drawn);
    }
}

/// Returns the path from the top page to a list, such as `faultlab › Reference › Glossary`.
fn breadcrumbs(mut page: Page, entries: &[Entry<'_>]) -> Spans {
    // Walk up from the list, and reverse the path at the end.
    let mut path = Spans::new();
    while let Some(parent) = entries.iter().find(|entry| entry.target == Target::Page(page)) {
        let style = if path.is_empty() { StyleRole::Title } else { StyleRole::Muted };
        path.push((style, parent.name.clone()));
        path.push((StyleRole::Muted, " › ".to_owned()));
        page = parent.page;
    }
    path.push((StyleRole::Muted, "faultlab".to_owned()));
    path.reverse();
    path
}
