//! Draws a non-interactive diagram of the nine failure classes, for use in lessons.
//!
//! The five classes that include one another are nested boxes, and the other four are a list. A
//! wide area puts the list beside the boxes and, if there is room, a table of all nine below. A
//! narrow area puts the list below the boxes, and has no table.

use faultlab_course::lessons::glossary::See;
use faultlab_lessons::{COURSE, LESSONS};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::class_descriptions::{ClassDescription, DESCRIPTIONS, NESTED_CLASS_COUNT};
use super::view::{BoxSize, draw_nested, draw_others};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width for drawing the nested boxes of failure classes beside the list of the remaining
/// classes.
const TWO_COLUMN_WIDTH: u16 = 76;
/// Minimum width at which the table of failure classes gets a column for what clients see.
const WIDE_TABLE: u16 = 112;
/// Height of the list of classes that are not nested, with its heading.
const OTHERS_HEIGHT: u16 = (DESCRIPTIONS.len() - NESTED_CLASS_COUNT) as u16 + 1;
/// Height of the table of failure classes, with its heading and the blank row above it.
const TABLE_HEIGHT: u16 = DESCRIPTIONS.len() as u16 + 2;

/// Returns the height that the diagram needs without its table.
pub(in crate::tui) fn overview_height(width: u16) -> u16 {
    // The boxes have two rows above them: a horizontal rule and their heading.
    let rule_and_boxes = 2 + BoxSize::Compact.nested_height();
    if width < TWO_COLUMN_WIDTH { rule_and_boxes + OTHERS_HEIGHT } else { rule_and_boxes }
}

/// Draws the nested classes and the others, and below them a table if it fits.
pub(in crate::tui) fn draw_overview(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (rule, area) = split_top(area, 1);
    Row::new(theme).say(StyleRole::Border, "─".repeat(area.width.into())).draw(rule, buf);

    let fits_tall_boxes =
        area.width >= WIDE_TABLE && area.height > BoxSize::Tall.nested_height() + TABLE_HEIGHT;
    let box_size = if fits_tall_boxes { BoxSize::Tall } else { BoxSize::Compact };
    let (upper, lower) = split_top(area, 1 + box_size.nested_height());
    // Nothing here is clickable, so the regions are discarded.
    let drawn = &mut Drawn::default();
    if area.width < TWO_COLUMN_WIDTH {
        draw_nested(theme, None, box_size, upper, buf, drawn);
        draw_others(theme, None, lower, buf, drawn);
        return;
    }

    let left = Rect { width: area.width / 2, ..upper };
    let right = Rect { x: left.right() + 1, width: upper.width - left.width - 1, ..upper };
    draw_nested(theme, None, box_size, left, buf, drawn);
    draw_others(theme, None, right, buf, drawn);
    let (_, note_area) = split_top(right, OTHERS_HEIGHT + 1);
    let note = Row::new(theme).say(StyleRole::Muted, "The digits are the keys in the lab.");
    note.draw(note_area, buf);

    if lower.height >= TABLE_HEIGHT {
        let (_, table_area) = split_top(lower, 1);
        draw_table(theme, table_area, buf);
    }
}

/// Draws a table that lists each failure class with its remedies and the number of its lesson.
fn draw_table(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let headings = ["KEY AND CLASS", "LESSON", "MECHANISMS", "CLIENTS SEE"];
    let mut table =
        vec![table_row(theme, headings, StyleRole::Muted, StyleRole::Muted, area.width)];

    let mut descriptions: Vec<&ClassDescription> = DESCRIPTIONS.iter().collect();
    descriptions.sort_by_key(|description| description.digit);
    for description in descriptions {
        let class = format!("{} {}", description.digit, description.class().title());
        let lesson = lesson_number(description).map_or_default(|number| number.to_string());
        let cells = [&class, &lesson, description.remedies, description.clients_see];
        table.push(table_row(theme, cells, StyleRole::Title, StyleRole::Text, area.width));
    }

    for (row, row_area) in table.iter().zip(rows(area)) {
        row.draw(row_area, buf);
    }
}

fn table_row<'a>(
    theme: &'a Theme,
    cells: [&str; 4],
    class_style: StyleRole,
    text_style: StyleRole,
    width: u16,
) -> Row<'a> {
    let [class, lesson, remedies, clients_see] = cells;
    let mut row = Row::new(theme).say(class_style, format!("{class:<19}"));
    row.add(text_style, format!("{lesson:<8}{remedies:<41}"));
    if width >= WIDE_TABLE {
        row.add(text_style, clients_see.to_owned());
    }
    row
}

/// Returns the number, from 1, of the course's lesson that teaches a failure class.
fn lesson_number(description: &ClassDescription) -> Option<usize> {
    let See::Lesson(lesson) = &description.term().see else { return None };
    // The first `COURSE` entries of `LESSONS` are the course, in order.
    let index = LESSONS[..COURSE].iter().position(|(name, _)| name == lesson)?;
    Some(index + 1)
}
