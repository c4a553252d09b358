//! Draws the home screen's top page.
//!
//! Below a header, it has the *pitch*: a banner and two sentences that say what faultlab does. Then
//! comes a menu of six entries, with the `Showcase`, a running cluster, beside it or beneath it.
//!
//! ```text
//! faultlab   Resume                                   header
//! BREAK IT   Inject a fault into a live cluster.      pitch
//!            See it become an error, then a failure.
//! Lab
//! Course     the cluster                              body
//! ...        two hints
//! ```

use ratatui::layout::{Constraint, Rect};
use unicode_width::UnicodeWidthStr;

use super::entries::{Entry, Page, Target, course_progress, due_review};
use super::list::name_span;
use super::showcase::Showcase;
use crate::tui::input::command::Command;
use crate::tui::screen::Context;
use crate::tui::screen::startup_options::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::StyleRole;

const BANNER: &str = "BREAK IT";
/// The largest size of the page. A larger screen centres it.
const PAGE_WIDTH_MAX: u16 = 118;
const PAGE_HEIGHT_MAX: u16 = 35;

/// The least width of the menu, and its least width on a page of `WIDE_FROM` columns or more.
const MENU_WIDTH_MIN: u16 = 36;
const WIDE_MENU_WIDTH_MIN: u16 = 44;
const WIDE_FROM: u16 = 100;
/// The rows that the six entries take, with a blank one between them.
const MENU_ROWS: u16 = menu_height(3);

/// The least and the greatest size of the cluster's picture.
const CLUSTER_WIDTH_MIN: u16 = 36;
const CLUSTER_HEIGHT_MIN: u16 = 12;
const CLUSTER_WIDTH_MAX: u16 = 64;
const CLUSTER_HEIGHT_MAX: u16 = 20;
/// The rows beneath the cluster: a blank one, and two hints.
const HINT_ROWS: u16 = 3;

/// The spare rows from which the pitch has a margin above and below.
const PITCH_MARGIN_FROM: u16 = 7;
/// The height below which the page has no pitch.
const PITCH_FROM: u16 = 9;

/// The index of the Resume entry, which is in the header. The menu has those that follow.
pub(super) const RESUME: usize = 0;
/// The index of the Lab entry, which is the first in the menu.
pub(super) const LAB: usize = 1;

pub(super) fn draw(
    entries: &[Entry<'_>],
    selected: usize,
    showcase: Option<&Showcase>,
    context: &Context<'_>,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let (header, below_header) = split_top(page_area(canvas.area), 1);
    draw_header(&entries[RESUME], selected == RESUME, context, header, canvas, drawn);
    let (above_footer, _) = split_bottom(below_header, 1);
    let body = draw_pitch(above_footer, canvas);

    let menu = menu_area(&entries[LAB..], body);
    draw_menu(entries, selected, context, menu, canvas, drawn);
    if let Some(showcase) = showcase {
        draw_cluster(showcase, selected == LAB, context, cluster_area(menu, body), canvas);
    }
}

/// Centres the page, unless it is too narrow to have the cluster beside the menu.
fn page_area(screen: Rect) -> Rect {
    let page = screen.centered(Constraint::Max(PAGE_WIDTH_MAX), Constraint::Max(PAGE_HEIGHT_MAX));
    let has_two_columns = page.width >= MENU_WIDTH_MIN + CLUSTER_WIDTH_MIN;
    if has_two_columns { page } else { screen }
}

/// Returns the left part of `body`, wide enough for the longest description.
fn menu_area(entries: &[Entry<'_>], body: Rect) -> Rect {
    // A description is indented by two columns, and has one free column after it.
    let widest =
        entries.iter().map(|entry| entry.description.width() as u16 + 3).max().unwrap_or(0);
    let width_min = if body.width >= WIDE_FROM { WIDE_MENU_WIDTH_MIN } else { MENU_WIDTH_MIN };
    let mut menu = Rect { width: widest.max(width_min).min(body.width), ..body };
    if body.width < menu.width + CLUSTER_WIDTH_MIN {
        // The cluster goes beneath the menu, so limit the menu's height to leave room for it.
        menu.height = menu.height.min(MENU_ROWS);
    }
    menu
}

/// Returns the area beside the menu if that is wide enough, or else the area two rows below it.
fn cluster_area(menu: Rect, body: Rect) -> Rect {
    let used_height = menu_height(rows_per_entry(menu.height)).min(body.height);
    let width_beside = body.width - menu.width;
    if width_beside >= CLUSTER_WIDTH_MIN {
        // The picture ends level with the menu.
        return Rect { x: menu.right(), y: body.y, width: width_beside, height: used_height };
    }
    let (_, beneath_menu) = split_top(body, used_height + 2);
    beneath_menu
}

/// Returns the distance from one entry to the next. Each has a second row for its description, and
/// then blank rows, if they fit.
fn rows_per_entry(height: u16) -> u16 {
    [4, 3, 2].into_iter().find(|rows| menu_height(*rows) <= height).unwrap_or(1)
}

/// Returns the height of the six entries. The last takes two rows, as no blank one follows it.
const fn menu_height(rows_per_entry: u16) -> u16 {
    5 * rows_per_entry + 2
}

/// Draws the program's name, and then the Resume entry or else a reminder of a review that is due.
fn draw_header(
    resume: &Entry<'_>,
    is_resume_selected: bool,
    context: &Context<'_>,
    header: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let after_name = canvas.put(header.x, header.y, "faultlab", StyleRole::Title) + 3;
    if resume.page == Page::Top {
        let area =
            Rect { x: after_name, width: header.right().saturating_sub(after_name), ..header };
        let name = name_span(&resume.name, is_resume_selected, StyleRole::Title);
        canvas.line(area, &[name, (StyleRole::Text, format!(" {}", resume.description))]);
        drawn.rows.push((area, RESUME));
    } else if let Some(due) = due_review(context) {
        let reminder = format!("{due} for review");
        let x = header.right().saturating_sub(reminder.width() as u16);
        if x >= after_name {
            canvas.put(x, header.y, &reminder, StyleRole::Accent);
        }
    }
}

/// Draws the banner and the two sentences beside it, as far as they fit. Returns the area below.
fn draw_pitch(area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let sentences = pitch_sentences();
    let text_width = spans::width(&sentences[1]) as u16;
    // The menu, and one blank row above it, get their rows first. Use the largest block letters
    // that fit into the other rows and leave two columns before the sentences.
    let spare_rows = area.height.saturating_sub(MENU_ROWS + 1);
    let banner_size = [Size::Tall, Size::Small].into_iter().find(|size| {
        !canvas.theme.ascii
            && size.rows() <= spare_rows
            && big_text::width(BANNER, *size) + 2 + text_width <= area.width
    });

    let margin = u16::from(spare_rows >= PITCH_MARGIN_FROM);
    let (_, area) = split_top(area, margin);
    let pitch_height = if let Some(size) = banner_size {
        for (row, letters) in area.rows().zip(big_text::big(BANNER, size)) {
            canvas.line(row, &[(StyleRole::Active, letters)]);
        }
        // Leave six columns after the banner, or fewer if the sentences need the room.
        let indent = (big_text::width(BANNER, size) + 6).min(area.width - text_width);
        let beside_banner = Rect { x: area.x + indent, width: area.width - indent, ..area };
        let (_, text_area) = split_top(beside_banner, 1);
        draw_rows(&sentences, text_area, canvas);
        size.rows()
    } else if area.height >= PITCH_FROM && text_width <= area.width {
        draw_rows(&sentences, area, canvas);
        sentences.len() as u16
    } else {
        return area;
    };

    let (_, below_pitch) = split_top(area, pitch_height + 1 + margin);
    below_pitch
}

/// Returns the two sentences of the pitch. The second is the longer.
fn pitch_sentences() -> [Spans; 2] {
    use StyleRole::{Active, Error, Failure, Text};
    [
        to_spans(&[(Text, "Inject a "), (Active, "fault"), (Text, " into a live cluster.")]),
        to_spans(&[
            (Text, "See it become an "),
            (Error, "error"),
            (Text, ", then a "),
            (Failure, "failure"),
            (Text, "."),
        ]),
    ]
}

fn draw_menu(
    entries: &[Entry<'_>],
    selected: usize,
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let step = rows_per_entry(area.height);
    let visible_count = usize::from(area.height.div_ceil(step));
    let viewport =
        Viewport::around(selected.saturating_sub(LAB), entries.len() - LAB, visible_count);
    let visible_entries = entries.iter().enumerate().skip(LAB + viewport.above);

    for ((index, entry), row) in visible_entries.zip(area.rows().step_by(step.into())) {
        let mut name = vec![name_span(&entry.name, index == selected, StyleRole::Title)];
        if entry.target == Target::Page(Page::Course) {
            name.push((StyleRole::Text, "  ".to_owned()));
            name.extend(progress_dots(context));
        }
        canvas.line(row, &name);

        // With only one row per entry, there is no room for descriptions.
        if step > 1 {
            let description = clip(&entry.description, usize::from(area.width).saturating_sub(2));
            canvas.put(row.x + 2, row.y + 1, &description, StyleRole::Muted);
        }
        drawn.rows.push((Rect { height: step.min(2), ..row }, index));
    }
}

/// Returns a dot for each lesson of the course.
fn progress_dots(context: &Context<'_>) -> Spans {
    course_progress(context)
        .map(|status| match status {
            LessonStatus::Done => (StyleRole::Accent, "●".to_owned()),
            _ => (StyleRole::Border, "○".to_owned()),
        })
        .collect()
}

/// Draws the cluster, and beneath it the first things to try.
fn draw_cluster(
    showcase: &Showcase,
    is_lab_selected: bool,
    context: &Context<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
) {
    if area.width < CLUSTER_WIDTH_MIN || area.height < CLUSTER_HEIGHT_MIN {
        return;
    }
    let area = area.centered_horizontally(Constraint::Length(area.width.min(CLUSTER_WIDTH_MAX)));
    let (picture, hints) = split_top(area, (area.height - HINT_ROWS).min(CLUSTER_HEIGHT_MAX));
    showcase.draw(context, picture, canvas.buf);

    if is_lab_selected && let Some(hint) = crash_hint(context, area.width) {
        // Row 0 of `hints` stays blank.
        draw_centred(&hint, hints, 1, canvas);
    }
    let key = context.keymap.key(Command::Taxonomy);
    if !key.is_empty() {
        let hint = to_spans(&[
            (StyleRole::Title, &key),
            (StyleRole::Muted, " shows the nine failure classes."),
        ]);
        draw_centred(&hint, hints, 2, canvas);
    }
}

/// Says how to crash the leader, in the longest wording that fits.
fn crash_hint(context: &Context<'_>, width: u16) -> Option<Spans> {
    let open_key = context.keymap.key(Command::Open);
    let crash_key = context.keymap.key(Command::Class('1'));
    for (before, between) in [("Press ", ", and then "), ("Press ", ", then "), ("", ", then ")] {
        let hint = to_spans(&[
            (StyleRole::Muted, before),
            (StyleRole::Title, &open_key),
            (StyleRole::Muted, between),
            (StyleRole::Title, &crash_key),
            (StyleRole::Muted, " to crash the leader."),
        ]);
        if spans::width(&hint) <= width.into() {
            return Some(hint);
        }
    }
    None
}

/// Draws a line in the middle of one row of `area`.
fn draw_centred(line: &Spans, area: Rect, row_index: u16, canvas: &mut Canvas<'_>) {
    let (_, from_row) = split_top(area, row_index);
    let (row, _) = split_top(from_row, 1);
    let width = Constraint::Length(spans::width(line) as u16);
    canvas.line(row.centered_horizontally(width), line);
}

fn to_spans(pieces: &[(StyleRole, &str)]) -> Spans {
    pieces.iter().map(|(style, text)| (*style, (*text).to_owned())).collect()
}
