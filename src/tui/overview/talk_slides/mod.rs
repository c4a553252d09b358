//! Talk slides that replace the overview: the title, a question, its votes or a comparison.
//!
//! A question slide shows only the diagram, because the overview's headline, fault → error →
//! failure strip and client status would often reveal the answer.

pub(crate) mod caption;
pub(crate) mod vote_chart;

use caption::{Card, draw_row};
use faultlab_course::talks::Votes;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use super::{Controls, RowAllocator, clear_screen, draw_topology, footer, header};
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of screen rows that a slide's title may take up when drawn in block letters.
const TITLE_ROWS_MAX: u16 = 8;
/// Gap between table columns.
const GAP: u16 = 3;

/// The cells of one table row.
pub type Row = Vec<(StyleRole, String)>;

/// A slide of a talk, shown in place of the run's overview screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    /// The title of a talk, and definitions of its terms.
    Title(String, Vec<Row>),
    /// A question that the audience votes on.
    Question,
    /// The audience's votes on a question, as bars.
    Votes(Votes),
    /// A table that compares runs, and a note to show below the table.
    Table(Vec<Row>, String),
}

/// Draws the talk's current slide, if there is one.
pub(crate) fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let Some(card) = &controls.card else { return };
    let Some(page) = &card.page else { return };
    let mut rows = RowAllocator { remaining: clear_screen(options, area, buf) };
    footer::draw_key_hints(controls, options, rows.bottom(1), buf);
    footer::draw_notice(controls.status_message(), options, &mut rows, buf);

    match page {
        Page::Title(title, definitions) => {
            rows.skip_top_row();
            draw_big_title(title, options, &mut rows, buf);
            rows.skip_top_row();
            draw_text(card, options, &mut rows, buf);
            rows.skip_top_row();
            draw_table(definitions, options, &mut rows, buf);
        }
        // A question, above the diagram of the cluster or the services.
        Page::Question => {
            let summary = RunSummary::read(run);
            header::draw(&summary, options, controls, rows.top(1), buf);
            rows.skip_top_row();
            draw_text(card, options, &mut rows, buf);
            rows.skip_top_row();
            rows.skip_bottom_row();
            draw_topology(&summary, options, None, rows.remaining, buf, hits);
        }
        Page::Votes(votes) => vote_chart::draw(card, votes, options, &mut rows, buf),
        Page::Table(runs, note) => {
            rows.skip_top_row();
            draw_table(runs, options, &mut rows, buf);
            rows.skip_top_row();
            draw_text(card, options, &mut rows, buf);
            rows.skip_top_row();
            draw_table(&[vec![(StyleRole::Text, note.clone())]], options, &mut rows, buf);
        }
    }
    options.theme.finish(buf.area, buf);
}

/// Draws the slide's statement or question, then a blank row and the answer options.
fn draw_text(card: &Card, options: &ViewOptions<'_>, rows: &mut RowAllocator, buf: &mut Buffer) {
    let width = usize::from(rows.remaining.width);
    let lines = card.rows(width);
    let first_answer = lines.len() - card.answer_rows(width).len();
    for (index, line) in lines.iter().enumerate() {
        if index == first_answer && index > 0 {
            rows.skip_top_row();
        }
        draw_row(line, options, rows.top(1), buf);
    }
}

/// Draws a title in the largest letters that leave room for the rest of the slide.
fn draw_big_title(
    title: &str,
    options: &ViewOptions<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) {
    let block_rows =
        if options.theme.ascii { None } else { in_block_letters(title, rows.remaining.width) };
    let Some(block_rows) = block_rows else {
        draw_row(&[(StyleRole::Title, title.to_owned())], options, rows.top(1), buf);
        return;
    };
    for row in block_rows {
        let area = rows.top(1);
        Canvas { buf, theme: options.theme, area }.put(area.x, area.y, &row, StyleRole::Accent);
    }
}

/// Returns the screen rows of a title in block letters. Returns `None` if it is too long, or has a
/// letter that the font lacks.
fn in_block_letters(title: &str, width: u16) -> Option<Vec<String>> {
    if title.chars().any(|c| c.is_alphabetic() && !c.is_ascii()) {
        return None;
    }
    for size in [Size::Tall, Size::Small] {
        let lines = wrap_title(title, size, width);
        let fits_height = lines.len() as u16 * size.rows() <= TITLE_ROWS_MAX;
        if fits_height && lines.iter().all(|line| big_text::width(line, size) <= width) {
            return Some(lines.iter().flat_map(|line| big_text::big(line, size)).collect());
        }
    }
    None
}

/// Wraps a title into lines that fit `width` in block letters. Punctuation is dropped.
fn wrap_title(title: &str, size: Size, width: u16) -> Vec<String> {
    let title = title.to_uppercase();
    let words = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        if let Some(line) = lines.last_mut() {
            let extended = format!("{line} {word}");
            if big_text::width(&extended, size) <= width {
                *line = extended;
                continue;
            }
        }
        lines.push(word.to_owned());
    }
    lines
}

/// Draws a table with aligned columns. The last cell of each row wraps.
fn draw_table(table: &[Row], options: &ViewOptions<'_>, rows: &mut RowAllocator, buf: &mut Buffer) {
    let column_count = table.iter().map(Vec::len).max().unwrap_or(0);
    let widths: Vec<u16> = (0..column_count).map(|column| column_width(table, column)).collect();
    for row in table {
        let Some(((last_style, last_text), leading_cells)) = row.split_last() else {
            rows.skip_top_row();
            continue;
        };

        let mut canvas = Canvas { buf, theme: options.theme, area: rows.remaining };
        let mut x = rows.remaining.x;
        for ((style, text), width) in leading_cells.iter().zip(&widths) {
            canvas.put(x, rows.remaining.y, text, *style);
            x += width + GAP;
        }

        let last_width = usize::from(rows.remaining.right().saturating_sub(x));
        for line in wrapped(last_text, last_width) {
            canvas.area = rows.top(1);
            canvas.put(x, canvas.area.y, &line, *last_style);
        }
    }
}

/// Returns the width of a column's widest cell. The last cell of a row may span the remaining
/// columns, so it does not count.
fn column_width(table: &[Row], column: usize) -> u16 {
    let cells = table.iter().filter(|row| column + 1 < row.len()).map(|row| &row[column]);
    cells.map(|(_, text)| text.width() as u16).max().unwrap_or(0)
}
