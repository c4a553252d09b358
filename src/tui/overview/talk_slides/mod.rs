//! Talk slides that replace the overview: the title, a question, its votes or a comparison.
//!
//! A question slide shows only the diagram, because the overview's headline, fault → error →
//! failure strip and client status would often reveal the answer.

pub mod caption;
pub(crate) mod vote_chart;

use caption::{Card, draw_row};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use super::{Controls, RowAllocator, draw_header, draw_key_hints, draw_notice, draw_topology};
use crate::talks::Votes;
use crate::tui::views::view_inputs::{Hit, RunView, ViewOptions};
use crate::tui::widgets::big_text;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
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
    Asks,
    /// The audience's votes on a question, as bars.
    Votes(Votes),
    /// A table that compares runs, and a note to show below the table.
    Table(Vec<Row>, String),
}

/// Draws the talk's current slide, if there is one.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let Some((card, page)) =
        controls.card.as_ref().and_then(|card| Some((card, card.page.as_ref()?)))
    else {
        return;
    };
    let area = area.intersection(buf.area);
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let area = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
    let mut rows = RowAllocator { remaining: area };
    draw_key_hints(controls, options, rows.bottom(1), buf);
    draw_notice(controls.said.as_deref(), options, &mut rows, buf);
    match page {
        Page::Title(title, words) => {
            rows.top(1);
            draw_big_title(title, options, &mut rows, buf);
            rows.top(1);
            draw_text(card, options, &mut rows, buf);
            rows.top(1);
            draw_table(words, options, &mut rows, buf);
        }
        Page::Asks => {
            let summary = RunSummary::read(run);
            draw_header(&summary, options, controls, rows.top(1), buf);
            rows.top(1);
            draw_text(card, options, &mut rows, buf);
            rows.top(1);
            rows.bottom(1);
            draw_topology(&summary, options, None, rows.remaining, buf, hits);
        }
        Page::Votes(votes) => vote_chart::draw(card, votes, options, &mut rows, buf),
        Page::Table(runs, below) => {
            rows.top(1);
            draw_table(runs, options, &mut rows, buf);
            rows.top(1);
            draw_text(card, options, &mut rows, buf);
            rows.top(1);
            draw_table(&[vec![(StyleRole::Text, below.clone())]], options, &mut rows, buf);
        }
    }
    options.theme.finish(buf.area, buf);
}

/// Draws the slide's statement or question, then a blank row and the answer options.
fn draw_text(card: &Card, options: &ViewOptions<'_>, rows: &mut RowAllocator, buf: &mut Buffer) {
    let lines = card.rows(usize::from(rows.remaining.width));
    let first = lines.len() - card.answer_rows(usize::from(rows.remaining.width)).len();
    for (number, line) in lines.iter().enumerate() {
        if number == first && number > 0 {
            rows.top(1);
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
    let has_glyph = |c: char| c.is_ascii() || !c.is_alphabetic();
    let is_big = !options.theme.ascii && title.chars().all(has_glyph);
    let sizes = [Size::Tall, Size::Small].into_iter().filter(|_| is_big);
    let mut candidates = sizes.map(|size| (size, wrap_title(title, size, rows.remaining.width)));
    let fits = |(size, lines): &(Size, Vec<String>)| {
        let is_narrow = |line: &String| big_text::width(line, *size) <= rows.remaining.width;
        lines.len() as u16 * size.rows() <= TITLE_ROWS_MAX && lines.iter().all(is_narrow)
    };
    let Some((size, lines)) = candidates.find(fits) else {
        draw_row(&[(StyleRole::Title, title.to_owned())], options, rows.top(1), buf);
        return;
    };
    for row in lines.iter().flat_map(|line| big_text::big(line, size)) {
        let area = rows.top(1);
        Canvas { buf, theme: options.theme, area }.put(area.x, area.y, &row, StyleRole::Accent);
    }
}

/// Wraps a title into lines that fit `width` in block letters.
fn wrap_title(title: &str, size: Size, width: u16) -> Vec<String> {
    let title = title.to_uppercase();
    let words = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        let longer = lines.last().map(|line| format!("{line} {word}"));
        match longer.filter(|line| big_text::width(line, size) <= width) {
            Some(line) => *lines.last_mut().expect("it was made longer") = line,
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Draws a table with aligned columns. The last cell of each row wraps.
fn draw_table(table: &[Row], options: &ViewOptions<'_>, rows: &mut RowAllocator, buf: &mut Buffer) {
    let columns = table.iter().map(Vec::len).max().unwrap_or(0);
    // The last cell of a row may span the remaining columns, so ignore it when measuring column
    // widths.
    let wide = |column: usize| {
        let cells = table.iter().filter(|row| row.len() > column + 1);
        cells.map(|row| row[column].1.width() as u16).max().unwrap_or(0)
    };
    let wide: Vec<u16> = (0..columns).map(wide).collect();
    for row in table {
        let Some((last, before)) = row.split_last() else {
            rows.top(1);
            continue;
        };
        let mut x = rows.remaining.x;
        for ((style, text), wide) in before.iter().zip(&wide) {
            Canvas { buf, theme: options.theme, area: rows.remaining }.put(
                x,
                rows.remaining.y,
                text,
                *style,
            );
            x += wide + GAP;
        }
        let room = usize::from(rows.remaining.right().saturating_sub(x));
        for line in wrapped(&last.1, room) {
            let area = rows.top(1);
            Canvas { buf, theme: options.theme, area }.put(x, area.y, &line, last.0);
        }
    }
}
