//! Draws a list of the home screen: each entry's name, and beside it its description.

use itertools::Itertools;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::entries::Entry;
use super::on_page;
use crate::tui::screen::startup_options::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::StyleRole;

/// With less room beside the names, the descriptions go beneath them.
const DESCRIPTION_WIDTH_MIN: usize = 42;
/// Longer lines are hard to read.
const DESCRIPTION_WIDTH_MAX: usize = 84;
/// The columns that a name takes besides its text: the selection mark, a tick and a gap.
const NAME_PADDING: usize = 5;
/// The indent of a description that is beneath its name.
const INDENT: usize = 4;

/// A row of a list. The default is a blank row.
#[derive(Default)]
pub(super) struct Line {
    /// The index of the entry that a click on this row selects.
    entry: Option<usize>,
    pub spans: Spans,
}

impl Line {
    pub(crate) const fn of_entry(index: usize, spans: Spans) -> Line {
        Line { entry: Some(index), spans }
    }

    /// Returns a row that belongs to no entry, such as a heading.
    pub(crate) fn text(style: StyleRole, text: String) -> Line {
        Line { entry: None, spans: vec![(style, text)] }
    }
}

/// Draws the list that the `selected` entry is in, with blank rows between its entries if they fit.
pub(super) fn draw(
    entries: &[Entry<'_>],
    selected: usize,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let area = canvas.area;
    let name_widths = on_page(entries, entries[selected].page)
        .map(|(_, entry)| entry.name.width() + NAME_PADDING);
    let mut list = List {
        entries,
        selected,
        width: area.width.into(),
        name_width: name_widths.max().unwrap_or(0),
        is_spaced: true,
    };

    let mut lines = list.lines();
    if lines.len() > area.height.into() {
        list.is_spaced = false;
        lines = list.lines();
    }
    draw_lines(&lines, selected, area, canvas, drawn);
}

struct List<'a> {
    /// The entries of all pages.
    entries: &'a [Entry<'a>],
    selected: usize,
    width: usize,
    /// The width of the column of names.
    name_width: usize,
    /// Whether blank rows separate the entries.
    is_spaced: bool,
}

impl List<'_> {
    fn lines(&self) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut heading = "";
        for (index, entry) in on_page(self.entries, self.entries[self.selected].page) {
            let starts_group = entry.heading != heading;
            let needs_gap = starts_group || (self.is_spaced && !is_nested(entry));
            if needs_gap && !lines.is_empty() {
                lines.push(Line::default());
            }
            if starts_group {
                heading = entry.heading;
                lines.push(Line::text(StyleRole::Accent, heading.to_owned()));
            }

            for row in self.entry_rows(entry, index == self.selected) {
                lines.push(Line::of_entry(index, row));
            }
        }
        lines
    }

    /// Lays out an entry's name and its description.
    fn entry_rows(&self, entry: &Entry<'_>, is_selected: bool) -> Vec<Spans> {
        // `name_span` adds three columns: a mark and a space before the name, and a space after it.
        let name = clip(&entry.name, self.width.saturating_sub(3));
        let name_style = if is_nested(entry) { StyleRole::Text } else { StyleRole::Title };
        let mut row = vec![name_span(&name, is_selected, name_style)];
        if entry.status == Some(LessonStatus::Done) {
            row.push((StyleRole::Contained, "✓".to_owned()));
        }

        let mut rows = Vec::new();
        let is_description_beside = self.name_width + DESCRIPTION_WIDTH_MIN <= self.width;
        if !is_description_beside {
            rows.push(row);
            row = Spans::new();
        }

        let indent = if is_description_beside { self.name_width } else { INDENT };
        let text_width = self.width.saturating_sub(indent).clamp(1, DESCRIPTION_WIDTH_MAX);
        let text_style = if is_selected { StyleRole::Text } else { StyleRole::Muted };
        // If the description is beside the name, its first line continues the name's row.
        for text in wrapped(&entry.description, text_width) {
            let gap = " ".repeat(indent.saturating_sub(spans::width(&row)));
            row.push((text_style, gap + &text));
            rows.push(row);
            row = Spans::new();
        }
        if !row.is_empty() {
            rows.push(row);
        }
        rows
    }
}

/// Returns whether an entry belongs to the one above it. Its name is then indented.
fn is_nested(entry: &Entry<'_>) -> bool {
    entry.name.starts_with(' ')
}

/// Returns an entry's name, with a mark that shows the selection without colour too.
pub(super) fn name_span(name: &str, is_selected: bool, style: StyleRole) -> (StyleRole, String) {
    if is_selected {
        (StyleRole::Selection, format!("► {name} "))
    } else {
        (style, format!("  {name} "))
    }
}

/// Draws lines, scrolled so that those of the `selected` entry are in the middle.
pub(super) fn draw_lines(
    lines: &[Line],
    selected: usize,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    // If the lines do not all fit, the viewport leaves room for a hint about the hidden ones.
    let visible_rows = Viewport::within(0, lines.len(), area).shown;
    let (list_area, hint_area) = split_top(area, visible_rows as u16);

    let selected_start = lines.iter().position(|line| line.entry == Some(selected)).unwrap_or(0);
    let selected_rows = lines.iter().filter(|line| line.entry == Some(selected)).count();
    let rows_above_selected = visible_rows.saturating_sub(selected_rows) / 2;
    let first_visible = selected_start.saturating_sub(rows_above_selected);
    let viewport = Viewport::at(first_visible, lines.len(), visible_rows);
    for (row, line) in list_area.rows().zip(&lines[viewport.range()]) {
        canvas.line(row, &line.spans);
        if let Some(index) = line.entry {
            drawn.rows.push((row, index));
        }
    }

    // The hint counts hidden entries, and not rows.
    let above = count_entries(&lines[..viewport.above]);
    let below = count_entries(&lines[viewport.range().end..]);
    let hint = Viewport { above, below, ..viewport }.hint();
    canvas.line(hint_area, &[(StyleRole::Muted, format!("  {hint}"))]);
}

fn count_entries(lines: &[Line]) -> usize {
    lines.iter().filter_map(|line| line.entry).dedup().count()
}
