//! The home screen's top page: the pitch, the six entries and the running cluster.

use ratatui::layout::{Constraint, Rect};
use unicode_width::UnicodeWidthStr;

use super::entries::{Entry, Page, Target, course_progress, due_review};
use super::list::name_span;
use super::showcase::Showcase;
use crate::tui::input::action::Action;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::StyleRole;

const BANNER: &str = "BREAK IT";
/// A larger screen centres a page of this size.
const PAGE_MAX: (u16, u16) = (118, 35);
/// The least and the usual width of the column of entries.
const COLUMN: (u16, u16) = (36, 44);
/// The least and the greatest size of the cluster's picture.
const STAGE_MIN: (u16, u16) = (36, 12);
const STAGE_MAX: (u16, u16) = (64, 20);
/// The rows that the six entries take, with a blank one between them.
const ENTRY_ROWS: u16 = 17;

fn spans(pieces: &[(StyleRole, &str)]) -> Spans {
    pieces.iter().map(|(style, text)| (*style, (*text).to_owned())).collect()
}

/// Draws the banner and the two sentences beside it, as far as they fit. Returns the rest.
fn draw_pitch(area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    use StyleRole::{Active, Error, Failure, Text};
    let first = spans(&[(Text, "Inject a "), (Active, "fault"), (Text, " into a live cluster.")]);
    let mut second = spans(&[(Text, "See it become an "), (Error, "error"), (Text, ", then a ")]);
    second.extend(spans(&[(Failure, "failure"), (Text, ".")]));
    let (wide, spare) = (spans::width(&second) as u16, area.height.saturating_sub(ENTRY_ROWS + 1));
    let fits = |size: &Size| {
        !canvas.theme.ascii
            && size.rows() <= spare
            && big_text::width(BANNER, *size) + 2 + wide <= area.width
    };
    let size = [Size::Tall, Size::Small].into_iter().find(fits);
    let margin = u16::from(spare >= 7);
    let area = split_top(area, margin).1;
    let (mut text, mut rows) = (area, 2);
    if let Some(size) = size {
        area.rows()
            .zip(big_text::big(BANNER, size))
            .for_each(|(at, it)| canvas.line(at, &[(Active, it)]));
        let x = (big_text::width(BANNER, size) + 6).min(area.width - wide);
        text = Rect { x: area.x + x, width: area.width - x, ..split_top(area, 1).1 };
        rows = size.rows();
    } else if area.height < 9 || wide > area.width {
        return area;
    }
    text.rows().zip([first, second]).for_each(|(at, it)| canvas.line(at, &it));
    split_top(area, rows + 1 + margin).1
}

/// Returns a dot for each lesson of the course.
fn progress_dots(context: &Context<'_>) -> Spans {
    let dot = |status| match status {
        LessonStatus::Done => (StyleRole::Accent, "●".to_owned()),
        _ => (StyleRole::Border, "○".to_owned()),
    };
    course_progress(context).map(dot).collect()
}

/// Returns the rows from one entry to the next. Each has a second row, and blank ones, if they fit.
fn entry_step(height: u16) -> usize {
    let fits = |step: &u16| 5 * step + 2 <= height;
    [4, 3, 2].into_iter().find(fits).unwrap_or(1).into()
}

fn draw_entries(
    (entries, selected): (&[Entry<'_>], usize),
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let (count, height) = (entries.len() - 1, usize::from(area.height));
    let step = entry_step(area.height);
    let first =
        1 + Viewport::around(selected.saturating_sub(1), count, height.div_ceil(step)).above;
    for ((index, entry), row) in
        entries.iter().enumerate().skip(first).zip(area.rows().step_by(step))
    {
        let mut name = vec![name_span(&entry.name, index == selected, StyleRole::Title)];
        if entry.target == Target::Page(Page::Course) {
            name.push((StyleRole::Text, "  ".to_owned()));
            name.extend(progress_dots(context));
        }
        canvas.line(row, &name);
        if step > 1 {
            let about = clip(&entry.about, usize::from(area.width).saturating_sub(2));
            canvas.put(row.x + 2, row.y + 1, &about, StyleRole::Muted);
        }
        drawn.rows.push((Rect { height: step.min(2) as u16, ..row }, index));
    }
}

/// Draws the cluster, and beneath it the first things to try.
fn draw_cluster(
    showcase: &Showcase,
    is_lab_selected: bool,
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
) {
    if area.width < STAGE_MIN.0 || area.height < STAGE_MIN.1 {
        return;
    }
    let area = area.centered_horizontally(Constraint::Length(area.width.min(STAGE_MAX.0)));
    let (picture, below) = split_top(area, (area.height - 3).min(STAGE_MAX.1));
    showcase.draw(context, picture, canvas.buf);
    let [open, crash] = [Action::Open, Action::Class('1')].map(|it| context.keymap.key(it));
    let (muted, bold) = (StyleRole::Muted, StyleRole::Title);
    let hint = |[before, between]: [&str; 2]| {
        spans(&[
            (muted, before),
            (bold, &open),
            (muted, between),
            (bold, &crash),
            (muted, " to crash the leader."),
        ])
    };
    let hints = [["Press ", ", and then "], ["Press ", ", then "], ["", ", then "]].map(hint);
    let fitting = hints.iter().find(|it| spans::width(it) <= area.width.into());
    let mut draw_centred = |line: &Spans, offset| {
        let row = split_top(split_top(below, offset).1, 1).0;
        canvas.line(row.centered_horizontally(Constraint::Length(spans::width(line) as u16)), line);
    };
    if is_lab_selected && let Some(hint) = fitting {
        draw_centred(hint, 1);
    }
    let key = context.keymap.key(Action::Taxonomy);
    if !key.is_empty() {
        draw_centred(&spans(&[(bold, &key), (muted, " shows the nine failure classes.")]), 2);
    }
}

pub(super) fn draw(
    (entries, selected): (&[Entry<'_>], usize),
    showcase: Option<&Showcase>,
    context: &Context<'_>,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let page = canvas.area.centered(Constraint::Max(PAGE_MAX.0), Constraint::Max(PAGE_MAX.1));
    let page = if page.width < COLUMN.0 + STAGE_MIN.0 { canvas.area } else { page };
    let (header, rest) = split_top(page, 1);
    let x = canvas.put(header.x, header.y, "faultlab", StyleRole::Title) + 3;
    if entries[0].page == Page::Top {
        let at = Rect { x, width: header.right().saturating_sub(x), ..header };
        let name = name_span(&entries[0].name, selected == 0, StyleRole::Title);
        canvas.line(at, &[name, (StyleRole::Text, format!(" {}", entries[0].about))]);
        drawn.rows.push((at, 0));
    } else if let Some(due) = due_review(context) {
        let note = format!("{due} for review");
        let at = header.right().saturating_sub(note.width() as u16);
        canvas.put(at, header.y, if at >= x { &note } else { "" }, StyleRole::Accent);
    }
    let body = draw_pitch(split_bottom(rest, 1).0, canvas);
    let widest = entries[1..].iter().map(|it| it.about.width() as u16 + 3).max().unwrap_or(0);
    let usual = if body.width >= 100 { COLUMN.1 } else { COLUMN.0 };
    let mut left = Rect { width: widest.max(usual).min(body.width), ..body };
    if body.width < left.width + STAGE_MIN.0 {
        // The picture goes beneath the entries, and needs their spare rows.
        left.height = left.height.min(ENTRY_ROWS);
    }
    draw_entries((entries, selected), context, left, canvas, drawn);
    let beside = Rect { x: left.right(), width: body.width - left.width, ..body };

    if let Some(showcase) = showcase {
        // The picture ends level with the entries.
        let height = (5 * entry_step(left.height) as u16 + 2).min(body.height);
        let area = if beside.width >= STAGE_MIN.0 {
            Rect { height, ..beside }
        } else {
            split_top(body, height + 2).1
        };
        draw_cluster(showcase, selected == 1, context, area, canvas);
    }
}
