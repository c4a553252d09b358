//! Draws exercises, reviews and the exam. They are lesson files of format versions 1 and 2.
//!
//! The lessons of the course have version 3, and `course` draws them.
//!
//! `screen` draws the interactive page, and `task` the page on which the learner injects faults to
//! reach a goal. The functions here draw only a page's text and keys.

pub(crate) mod blocks;
mod figure;
pub(crate) mod glossary;
mod markdown;
mod run_timelines;
pub(crate) mod screen;
mod step_text;
mod task;

pub use glossary::GlossaryOverlay;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::page;
use super::widgets::canvas::Canvas;
use super::widgets::theme::Theme;
use crate::lessons::Page;
use crate::lessons::course::player::StepCount;
use crate::tui::widgets::key_row::{self, KeyHint};
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::styled_row::Row;

/// Maximum width of a lesson page that is drawn without a diagram.
const COLUMNS_MAX: u16 = 76;

/// Draws a lesson page without its diagram, with the key hints at the bottom. Text that does not
/// fit is truncated.
pub fn draw(page: &Page, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let area = Rect { width: area.width.min(COLUMNS_MAX), ..area }.intersection(buf.area);
    let text = text_rows(page, theme, area.width);
    let keys = key_rows(page, theme, area.width);
    let (_, below_header) = split_top(area, 1);
    let (text_area, key_area) = split_bottom(below_header, keys.len() as u16);

    let mut canvas = Canvas { buf, theme, area };
    let step_of_total = StepCount { reached: page.step_number(), total: page.step_count };
    page::draw_header(&page.title, step_of_total, area, &mut canvas);
    draw_rows(&keys, key_area, &mut canvas);
    draw_rows(&text, text_area, &mut canvas);
}

/// Returns how many rows [`draw`] needs for a page at this width.
pub fn height(page: &Page, theme: &Theme, width: u16) -> u16 {
    let width = width.min(COLUMNS_MAX);
    let text_height = text_rows(page, theme, width).len();
    let keys_height = key_rows(page, theme, width).len();
    // The header takes one row, and so does the gap above the keys.
    (2 + text_height + keys_height) as u16
}

/// Lays out the text of a page, after a blank row.
fn text_rows(page: &Page, theme: &Theme, width: u16) -> Vec<Spans> {
    let style = blocks::Style { theme, width, is_spaced: true, selected: None };
    let mut rows = style.lay_out(&page.blocks).rows;
    rows.insert(0, Spans::new());
    rows
}

fn key_rows<'a>(page: &Page, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let hints: Vec<KeyHint> =
        page.offers.iter().map(|offer| (offer.key.clone(), offer.label.to_owned())).collect();
    key_row::wrap(Row::new(theme), &hints, width.into())
}
