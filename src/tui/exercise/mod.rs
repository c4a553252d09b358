//! Draws lessons of formats 1 and 2, which the exercises, the reviews and the exam are.
//!
//! The lessons of the course are in `course`.

pub(crate) mod blocks;
pub(crate) mod glossary;
mod markdown;
mod run_timelines;
pub(crate) mod screen;
mod task;

pub use glossary::GlossaryOverlay;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::page::{self};
use super::widgets::canvas::Canvas;
use super::widgets::paragraphs::split_top;
use super::widgets::theme::Theme;
use crate::lessons::Page;
use crate::tui::widgets::key_row;
use crate::tui::widgets::paragraphs::split_bottom;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::styled_row::Row;

/// Maximum width of a lesson page that is drawn without a diagram.
const COLUMNS_MAX: u16 = 76;

/// Lays out the text of a page, after a blank row, and its keys.
fn text_and_keys<'a>(page: &Page, theme: &'a Theme, width: u16) -> (Vec<Spans>, Vec<Row<'a>>) {
    let style = blocks::Style { theme, width, is_spaced: true, selected: None };
    let keys: Vec<_> = page.offers.iter().map(|it| (it.key.clone(), it.does.to_owned())).collect();
    (
        [vec![Spans::new()], style.lay_out(&page.blocks).rows].concat(),
        key_row::wrap(Row::new(theme), &keys, width.into()),
    )
}

/// Draws a lesson page without its diagram, with the key hints at the bottom. Text that does not
/// fit is truncated.
pub fn draw(page: &Page, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let area = Rect { width: area.width.min(COLUMNS_MAX), ..area }.intersection(buf.area);
    let ((text, keys), mut canvas) =
        (text_and_keys(page, theme, area.width), Canvas { buf, theme, area });
    page::draw_header(&page.title, (page.beat, page.of), area, &mut canvas);
    let (rest, bottom) = split_bottom(split_top(area, 1).1, keys.len() as u16);
    draw_rows(&keys, bottom, &mut canvas);
    draw_rows(&text, rest, &mut canvas);
}

/// Returns how many rows [`draw`] needs for a page at this width.
pub fn height(page: &Page, theme: &Theme, width: u16) -> u16 {
    let (text, keys) = text_and_keys(page, theme, width.min(COLUMNS_MAX));
    (2 + text.len() + keys.len()) as u16
}
