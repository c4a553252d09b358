//! The pages that end the exam and a review, and the layout that they share: a title, labelled
//! sections of text, and a footer with the keys.
//!
//! A *review* is a quiz on earlier lessons. A *notice* (toast) is a short-lived message, which
//! takes the last rows above the footer.

mod exam;
mod missed_case;
mod missed_decision;
mod review;

pub(crate) use exam::ExamResult;
use itertools::Itertools;
use ratatui::layout::Rect;
pub(crate) use review::ReviewResult;

use super::input::command::UP_DOWN;
use super::page::{self, ending};
use super::screen::Context;
use super::screen::footer::Footer;
use super::views::view_inputs::Drawn;
use super::widgets::canvas::Canvas;
use super::widgets::paragraphs::{split_top, wrapped};
use super::widgets::scroll;
use super::widgets::theme::StyleRole;

/// A label, and the paragraphs beside it.
struct Section {
    label: &'static str,
    paragraphs: Vec<String>,
}

impl Section {
    /// Creates a section with one paragraph.
    fn single(label: &'static str, text: String) -> Section {
        Section { label, paragraphs: vec![text] }
    }
}

/// Draws the title and the keys of the page that fills the canvas, and returns the rows between
/// them.
fn draw_frame(
    title: &str,
    context: &Context<'_>,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Rect {
    let page = canvas.area;
    canvas.put(page.x, page.y, title, StyleRole::Title);
    let (_, below_title) = split_top(page, 1);
    Footer::of(context).draw(context, below_title, canvas.buf, drawn)
}

/// Draws sections, scrolled down by `first` rows, with the labels in a column on the left. Returns
/// the number of rows that do not fit.
fn draw_sections(
    sections: &[Section],
    first: usize,
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let width = ending::text_width(page::text_width(area));
    let rows = ending::rows(sections.iter().map(|section| {
        let lines = section.paragraphs.iter().flat_map(|text| wrapped(text, width.into()));
        (section.label, lines.map(|line| vec![(StyleRole::Text, line)]).collect())
    }));

    let (_, below_gap) = split_top(area, 1);
    let notice = page::notice_rows(context.toast, area.width);
    let body = page::draw_last_rows(&notice, below_gap, canvas);
    scroll::draw(&rows, (first, &context.hints().hint(&UP_DOWN)), body, canvas)
}

/// Returns sections as plain text, for a screen reader.
fn read_aloud(sections: &[Section]) -> String {
    sections
        .iter()
        .map(|section| format!("{}: {}", section.label, section.paragraphs.join(" ")))
        .join(" ")
}
