//! Lays out and draws the home screen.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use super::entries::{Entry, Page, Section, Target, entries};
use super::{Home, selected};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::big_text;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::{Prose, first_visible, scroll_hint, split_top};
use crate::tui::widgets::styled_row::{Row, clip};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The text that the home screen's banner shows in block letters.
const BANNER_TEXT: &str = "BREAK IT";
/// Minimum screen width for laying out the home screen in two columns.
const TWO_COLUMN_WIDTH: u16 = 76;
/// Screens with fewer rows than this are laid out more tightly.
const COMPACT_HEIGHT: u16 = 28;
/// Maximum width of the screen's contents.
const WIDTH_MAX: u16 = 132;
/// Minimum number of free columns for showing a shortened note after a home screen entry's name.
/// With fewer, a note that does not fit is omitted.
const NOTE_MIN: usize = 24;

/// The row and column of a home screen entry on its page.
#[derive(Clone, Copy, Default)]
pub(super) struct EntryPosition {
    pub(super) index: usize,
    pub(super) row: usize,
    pub(super) column: usize,
}

/// One cell of the home screen's layout grid: a blank, a section heading or the index of an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cell {
    Blank,
    Heading(&'static str),
    Entry(usize),
}

/// Lays out one page of the home screen as a grid with one or two cells in each row.
fn layout(entries: &[Entry<'_>], page: Page, (width, height): (u16, u16)) -> Vec<Vec<Cell>> {
    let on_page = || entries.iter().enumerate().filter(|(_, entry)| entry.page == page);
    let section = |section: Section, heading: &'static str| -> Vec<Cell> {
        let members = on_page().filter(|(_, entry)| entry.section == section);
        let mut cells: Vec<Cell> = members.map(|(index, _)| Cell::Entry(index)).collect();
        if !cells.is_empty() && !heading.is_empty() {
            cells.splice(0..0, [Cell::Blank, Cell::Heading(heading)]);
        }
        cells
    };
    let single = |cells: Vec<Cell>| cells.into_iter().map(|cell| vec![cell]).collect::<Vec<_>>();
    if page != Page::Top {
        let mut sections: Vec<Section> = on_page().map(|(_, entry)| entry.section).collect();
        sections.dedup();
        let cells = sections.into_iter().flat_map(|known| match known {
            Section::Other(heading) => section(known, heading),
            _ => Vec::new(),
        });
        return single(cells.skip_while(|cell| *cell == Cell::Blank).collect());
    }
    let (start, practice) = (section(Section::Start, ""), section(Section::Practice, ""));
    let mut lessons = section(Section::Lessons, "LESSONS");
    let incidents = section(Section::Incidents, "INCIDENTS");
    let (reference, more) =
        (section(Section::Reference, "REFERENCE"), section(Section::More, "MORE"));
    if width < TWO_COLUMN_WIDTH {
        return single([start, practice, lessons, incidents, more, reference].concat());
    }
    let beside = |left: &[Cell], right: &[Cell]| -> Vec<Vec<Cell>> {
        let at = |cells: &[Cell], row: usize| cells.get(row).copied().unwrap_or(Cell::Blank);
        (0..left.len().max(right.len())).map(|row| vec![at(left, row), at(right, row)]).collect()
    };
    let lesson_entries = lessons.split_off(lessons.len().min(2));
    let (early, late) = lesson_entries.split_at(lesson_entries.len().div_ceil(2));
    // On a short screen, drop the blank row above the `reference` entries (taxonomy, glossary and
    // tables), to leave more room for the title banner.
    let gap = usize::from(height < COMPACT_HEIGHT);
    let left = [incidents, reference.into_iter().skip(gap).collect()].concat();
    [beside(&start, &practice), single(lessons), beside(early, late), beside(&left, &more)].concat()
}

/// Returns the positions of the entries on the current page, and that of the selected one.
pub(super) fn entry_positions(
    home: &Home,
    context: &Context<'_>,
) -> (Vec<EntryPosition>, EntryPosition) {
    let entries = entries(context);
    let selected = selected(home, &entries);
    let mut slots = Vec::new();
    for (row, cells) in layout(&entries, entries[selected].page, context.size).iter().enumerate() {
        for (column, cell) in cells.iter().enumerate() {
            if let Cell::Entry(index) = *cell {
                slots.push(EntryPosition { index, row, column });
            }
        }
    }
    let here = slots.iter().find(|slot| slot.index == selected).copied();
    (slots, here.unwrap_or_default())
}

/// Draws the home screen.
pub(in crate::tui) fn draw(
    home: &Home,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let (theme, entries) = (context.theme, entries(context));
    let selected = selected(home, &entries);
    let page = entries[selected].page;
    let mut rows = layout(&entries, page, (area.width, area.height + 1));
    let area = area.inner(Margin::new(area.width.saturating_sub(WIDTH_MAX) / 2, 0));
    let (header, mut body) = split_top(area, 1);
    draw_header(theme, &entries, page, header, buf);
    let mut about = Prose::new(theme, area.width);
    about.add_paragraph(0, StyleRole::Text, &entries[selected].description);
    // Reserve a fixed number of rows for the selected entry's description where possible, so that
    // the list does not move when the selection changes.
    let usual = if page == Page::Top { 160_u16 } else { 320 }.div_ceil(area.width);
    let about_rows = about.height().max(usual).min(area.height / 3);
    if page == Page::Top {
        let spare_rows = body.height.saturating_sub(rows.len() as u16 + about_rows);
        body = split_top(body, draw_banner(theme, spare_rows, body, buf)).1;
    } else {
        body = split_top(body, 1).1;
    }
    let room = body.height.saturating_sub(about_rows);
    if page == Page::Top && rows.len() > usize::from(room) && area.width >= TWO_COLUMN_WIDTH {
        rows.retain(|cells| cells.iter().any(|cell| *cell != Cell::Blank));
    }
    let (list, below) = split_top(body, room.min(rows.len() as u16 + 1));
    draw_rows(theme, &entries, (&rows, selected), list, buf, drawn);
    about.draw(below, buf);
}

/// Draws the home screen's first row: a breadcrumb path to the page, and the number of lessons
/// done.
fn draw_header(theme: &Theme, entries: &[Entry<'_>], page: Page, area: Rect, buf: &mut Buffer) {
    let parent = |page| entries.iter().find(|entry| entry.target == Target::Page(page));
    let path = std::iter::successors(parent(page), |entry| parent(entry.page));
    let mut path: Vec<&str> = path.map(|entry| entry.name.as_str()).chain(["faultlab"]).collect();
    path.reverse();
    let path = clip(&path.join(" › "), usize::from(area.width)).to_string();
    let title = Row::new(theme).say(StyleRole::Title, path);
    title.draw(area, buf);
    let course = || entries.iter().filter(|entry| entry.section == Section::Lessons);
    let done = course().filter(|entry| entry.status == Some(LessonStatus::Done)).count();
    let progress = match (done, course().count()) {
        (_, 0) => return,
        (0, _) => Row::new(theme).say(StyleRole::Accent, "New here? Start in the lab"),
        (done, all) => {
            Row::new(theme).say(StyleRole::Muted, format!("{done} of {all} lessons done"))
        }
    };
    if page == Page::Top {
        progress.draw_right(area, title.width() + 2, buf);
    }
}

/// Draws the largest banner that fits in `spare_rows`, and returns the number of rows it takes.
fn draw_banner(theme: &Theme, spare_rows: u16, area: Rect, buf: &mut Buffer) -> u16 {
    let text = |text: &'static str| Row::new(theme).say(StyleRole::Text, text);
    let first = text("Inject a ")
        .say(StyleRole::Active, "fault")
        .say(StyleRole::Text, " into a live cluster.");
    let second =
        text("See it become an ").say(StyleRole::Error, "error").say(StyleRole::Text, ", then a ");
    let second = second.say(StyleRole::Failure, "failure").say(StyleRole::Text, ".");
    let fits = |(size, rows): &(Size, u16)| {
        let width = big_text::width(BANNER_TEXT, *size) + 3 + second.width() as u16;
        !theme.ascii && *rows < spare_rows && width <= area.width
    };
    if let Some((size, rows)) = [(Size::Tall, 4), (Size::Small, 3)].into_iter().find(fits) {
        for (row, line) in (0..).zip(big_text::big(BANNER_TEXT, size)) {
            put(buf, area, row, &line, theme.ink(StyleRole::Active));
        }
        let x = big_text::width(BANNER_TEXT, size) + 3;
        let right = Rect { x: area.x + x, width: area.width - x, ..area };
        first.draw(split_top(right, 1).1, buf);
        second.draw(split_top(right, 2).1, buf);
        return rows + 1;
    }
    if first.width() + second.width() < usize::from(area.width) {
        let mut both = first.say(StyleRole::Text, " ");
        both.join(second);
        both.draw(split_top(area, spare_rows).0, buf);
        return spare_rows.min(2);
    }
    if area.height < 20 {
        return 0;
    }
    first.draw(area, buf);
    second.draw(split_top(area, 1).1, buf);
    2 + u16::from(spare_rows > 2)
}

/// Draws the rows of entries, scrolled to keep the selected one visible. If some do not fit, the
/// last row says how many are hidden.
fn draw_rows(
    theme: &Theme,
    entries: &[Entry<'_>],
    (rows, selected): (&[Vec<Cell>], usize),
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let room = usize::from(area.height);
    let room = room - usize::from(room > 1 && rows.len() > room);
    let here = rows.iter().position(|cells| cells.contains(&Cell::Entry(selected)));
    let first = first_visible(here.unwrap_or(0), rows.len(), room);
    for (y, cells) in (area.y..).zip(rows.iter().skip(first).take(room)) {
        let width = if cells.len() == 1 { area.width } else { area.width / 2 - 1 };
        for (x, cell) in [area.x, area.right() - width].into_iter().zip(cells) {
            let place = Rect { x, y, width, height: 1 };
            match *cell {
                Cell::Blank => {}
                Cell::Heading(text) => {
                    let rule = "─".repeat(usize::from(width).saturating_sub(text.width() + 1));
                    let heading = Row::new(theme).say(StyleRole::Title, format!("{text} "));
                    heading.say(StyleRole::Border, rule).draw(place, buf);
                }
                Cell::Entry(index) => {
                    draw_entry(theme, entries, index, index == selected, place, buf);
                    drawn.rows.push((place, index));
                }
            }
        }
    }
    let count = |rows: &[Vec<Cell>]| {
        rows.iter().flatten().filter(|cell| matches!(cell, Cell::Entry(_))).count()
    };
    let hidden = scroll_hint(count(&rows[..first]), count(&rows[rows.len().min(first + room)..]));
    put(buf, area, room as u16, &format!("  {hidden}"), theme.ink(StyleRole::Muted));
}

fn draw_entry(
    theme: &Theme,
    entries: &[Entry<'_>],
    index: usize,
    is_selected: bool,
    area: Rect,
    buf: &mut Buffer,
) {
    let (entry, width) = (&entries[index], usize::from(area.width).saturating_sub(2));
    let name = clip(&entry.name, width);
    let is_peer = |other: &&Entry<'_>| {
        other.page == entry.page && (other.section == entry.section || entry.page != Page::Top)
    };
    let names = entries.iter().filter(is_peer).map(|other| other.name.width());
    let is_crowded = name.width() + 1 + entry.note.width() > width;
    let note =
        if is_crowded && entry.status == Some(LessonStatus::Failed) { "✖" } else { &entry.note };
    let column = match entry.section {
        Section::Lessons => width.saturating_sub(note.width()).max(name.width() + 1),
        section if section.is_first() => names.max().unwrap_or(0).max(8) + 2,
        _ => names.max().unwrap_or(0).max(14) + 2,
    };
    let room = width.saturating_sub(column);
    let note = if room >= note.width().min(NOTE_MIN) { clip(note, room) } else { "".into() };
    let (name_ink, note_ink) = match entry.status {
        _ if is_selected => (StyleRole::Selection, StyleRole::Selection),
        Some(LessonStatus::Done) => (StyleRole::Muted, StyleRole::Contained),
        Some(LessonStatus::Next | LessonStatus::Started | LessonStatus::Failed) => {
            (StyleRole::Text, StyleRole::Accent)
        }
        _ if entry.section.is_first() => (StyleRole::Title, StyleRole::Muted),
        _ => (StyleRole::Text, StyleRole::Muted),
    };
    let (mark, column) = (if is_selected { '►' } else { ' ' }, column.min(width));
    put(buf, area, 0, &format!("{mark} {name:<width$}"), theme.ink(name_ink));
    let x = (column as u16 + 2).min(area.width);
    put(buf, Rect { x: area.x + x, width: area.width - x, ..area }, 0, &note, theme.ink(note_ink));
}
