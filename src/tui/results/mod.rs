//! The pages that end the exam and a review.

mod exam;
mod missed_case;
mod missed_decision;
mod review;

pub(crate) use exam::ExamResult;
use ratatui::layout::Rect;
pub(crate) use review::ReviewResult;

use super::input::command::UP_DOWN;
use super::page::{self, ending};
use super::screen_context::Context;
use super::screen_context::footer::Footer;
use super::views::view_inputs::Drawn;
use super::widgets::canvas::Canvas;
use super::widgets::paragraphs::{split_top, wrapped};
use super::widgets::scroll;
use super::widgets::theme::StyleRole;

/// A label, and the paragraphs beside it.
type Section = (&'static str, Vec<String>);

/// Draws the title and the keys of the page that fills the canvas, and returns the rows between them.
fn draw_frame(
    title: &str,
    context: &Context<'_>,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Rect {
    let page = canvas.area;
    canvas.put(page.x, page.y, title, StyleRole::Title);
    Footer::of(context).draw(context, split_top(page, 1).1, canvas.buf, drawn)
}

/// Draws sections from the row `first` on. Returns the number of rows that do not fit.
fn draw_sections(
    sections: &[Section],
    first: usize,
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let width = ending::text_width(page::text_width(area));
    let rows = ending::rows(sections.iter().map(|(label, paragraphs)| {
        let lines = paragraphs.iter().flat_map(|text| wrapped(text, width.into()));
        (*label, lines.map(|line| vec![(StyleRole::Text, line)]).collect())
    }));
    let notice = page::notice_rows(context.toast, area.width);
    let body = page::draw_last_rows(&notice, split_top(area, 1).1, canvas);
    scroll::draw(&rows, (first, &context.hints().hint(&UP_DOWN)), body, canvas)
}

fn read_aloud(sections: &[Section]) -> String {
    let parts = sections.iter().map(|(label, text)| format!("{label}: {}", text.join(" ")));
    parts.collect::<Vec<_>>().join(" ")
}
