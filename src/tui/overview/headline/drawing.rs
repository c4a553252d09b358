//! Draws a headline: its word on the left, in block letters or plain text, and its explanation on
//! the right.
//!
//! The *word* names the state of the run, such as NO LEADER. During a *walkthrough*, which presents
//! the effects of a fault as numbered steps and a verdict, the explanation is the current step or
//! the verdict.

use itertools::Itertools;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Headline;
use super::layout::ExtraText;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Number of blank columns between the word and the explanation.
const GAP: u16 = 2;
/// The most width that a word in `Size::Huge` letters may take, in twentieths of the area.
const HUGE_WORD_TWENTIETHS_MAX: u16 = 13;
/// Where the explanation starts beside `Size::Small` letters, in twentieths of the area's width.
const SMALL_INDENT_TWENTIETHS: u16 = 8;
/// The same beside larger letters.
const LARGE_INDENT_TWENTIETHS: u16 = 11;

/// Draws the headline as ordinary text, which leaves most of a small screen to the picture. Outside
/// a walkthrough, only the first sentence of the explanation is shown.
pub(in crate::tui::overview) fn draw_plain(
    headline: &Headline,
    extra_text: &ExtraText,
    canvas: &mut Canvas<'_>,
) {
    let area = canvas.area;
    let x = canvas.put(area.x, area.y, &headline.status, headline.style) + GAP;

    let is_walkthrough = extra_text.is_walkthrough();
    let [first, second] = &headline.explanation;
    let sentences = [first.clone(), if is_walkthrough { second.clone() } else { String::new() }];
    let width = area.right().saturating_sub(x);
    let lines = extra_text.wrap(&sentences, canvas.theme, width.into(), area.height.into());
    for (y, (style, line)) in (area.y..).zip(lines) {
        // `wrap` emphasises the first sentence. Keep that emphasis only during a walkthrough.
        let style = match style {
            StyleRole::Title if !is_walkthrough => StyleRole::Text,
            _ => style,
        };
        canvas.put(x, y, &line, style);
    }
}

/// Draws the headline in block letters of at most `size`. Falls back to plain text if a
/// walkthrough's sentences would not fit beside them.
pub(in crate::tui::overview) fn draw_large(
    headline: &Headline,
    extra_text: &ExtraText,
    mut size: Size,
    canvas: &mut Canvas<'_>,
) {
    // If the word is too wide in `Size::Huge` letters, draw it in `Size::Tall` letters, centred
    // vertically.
    let mut area = canvas.area;
    if size == Size::Huge
        && big_text::width(&headline.status, size) > area.width * HUGE_WORD_TWENTIETHS_MAX / 20
    {
        size = Size::Tall;
        area = Rect { y: area.y + 2, height: area.height - 2, ..area };
        canvas.area = area;
    }

    // The explanation starts at a fixed fraction of the width, unless the word is wider.
    let indent_twentieths =
        if size == Size::Small { SMALL_INDENT_TWENTIETHS } else { LARGE_INDENT_TWENTIETHS };
    let indent = area.width * indent_twentieths / 20;
    let word_width = big_text::width(&headline.status, size);
    let free_width = area.width.saturating_sub(indent.max(word_width + GAP));
    if extra_text.is_cramped(&headline.explanation, free_width.into(), area.height.into()) {
        return draw_plain(headline, extra_text, canvas);
    }

    let word_end = draw_large_word(headline, size, canvas);
    let x = (word_end + GAP).max(area.x + indent);
    let width = area.right().saturating_sub(x);
    let lines =
        extra_text.wrap(&headline.explanation, canvas.theme, width.into(), area.height.into());

    // Beside a `Size::Huge` word, centre the explanation vertically. Smaller letters begin half a
    // row down, so start the explanation in the second row if there is room.
    let free_rows = area.height.saturating_sub(lines.len() as u16);
    let first_row = if size == Size::Huge { free_rows.div_ceil(2) } else { free_rows.min(1) };
    for (row, (style, line)) in (first_row..area.height).zip(lines) {
        canvas.put(x, area.y + row, &line, style);
    }
}

/// Draws the word in the top left corner, and returns the column after it.
fn draw_large_word(headline: &Headline, size: Size, canvas: &mut Canvas<'_>) -> u16 {
    let lines = if canvas.theme.ascii {
        // An ASCII theme cannot draw block letters, so use spaced capitals in a frame.
        let framed = format!("| {} |", headline.status.chars().join(" "));
        let rule = "=".repeat(framed.width());
        vec![rule.clone(), framed, rule]
    } else {
        big_text::big(&headline.status, size)
    };

    let area = canvas.area;
    let mut word_end = area.x;
    for (y, line) in (area.y..).zip(lines) {
        let line_end = canvas.put(area.x, y, &line, headline.style);
        word_end = word_end.max(line_end);
    }
    word_end
}
