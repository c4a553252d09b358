//! Draws a non-interactive diagram of the nine failure classes, for use in lessons.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::class_descriptions::{ClassDescription, PROFILES};
use super::view::{draw_nested, draw_others, nest_height};
use crate::lessons::glossary::See;
use crate::lessons::{COURSE, LESSONS};
use crate::sim::collections::Sort;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width for drawing the nested boxes of failure classes beside the list of the remaining
/// classes.
const TWO_COLUMN_WIDTH: u16 = 76;
/// Minimum width at which the table of failure classes gets a column for what clients see.
const WIDE_TABLE: u16 = 112;

pub(in crate::tui) fn overview_height(width: u16) -> u16 {
    let others = if width < TWO_COLUMN_WIDTH { PROFILES.len() as u16 / 2 + 1 } else { 0 };
    2 + nest_height(false) + others
}

pub(in crate::tui) fn draw_overview(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (rule, area) = split_top(area, 1);
    Row::new(theme).say(StyleRole::Border, "─".repeat(area.width.into())).draw(rule, buf);
    let table_height = PROFILES.len() as u16 + 2;
    let roomy = area.width >= WIDE_TABLE && area.height > nest_height(true) + table_height;
    let (upper, lower) = split_top(area, 1 + nest_height(roomy));
    let drawn = &mut Drawn::default();
    if area.width < TWO_COLUMN_WIDTH {
        draw_nested(theme, None, false, upper, buf, drawn);
        return draw_others(theme, None, lower, buf, drawn);
    }
    let width = area.width / 2;
    draw_nested(theme, None, roomy, Rect { width, ..upper }, buf, drawn);
    let right = Rect { x: upper.x + width + 1, width: upper.width - width - 1, ..upper };
    draw_others(theme, None, right, buf, drawn);
    let note = Row::new(theme).say(StyleRole::Muted, "The digits are the keys in the lab.");
    note.draw(split_top(right, 6).1, buf);
    if lower.height >= table_height {
        draw_table(theme, split_top(lower, 1).1, buf);
    }
}

/// Draws a table that lists each failure class with its remedies and the number of its lesson.
fn draw_table(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let row = |inks: [StyleRole; 2], [class, lesson, remedies, clients]: [&str; 4]| {
        let mut row = Row::new(theme).say(inks[0], format!("{class:<19}"));
        row.add(inks[1], format!("{lesson:<8}{remedies:<41}"));
        if area.width >= WIDE_TABLE { row.say(inks[1], clients.to_owned()) } else { row }
    };
    let mut profiles: Vec<&ClassDescription> = PROFILES.iter().collect();
    profiles.order_by_key(|profile| profile.digit);
    let classes = profiles.into_iter().map(|profile| {
        let own = if let See::Lesson(name) = &profile.term().see { name.as_str() } else { "" };
        let taught = |(name, _): &(&str, &str)| *name == own;
        let lesson = LESSONS[..COURSE].iter().position(taught).map(|index| (index + 1).to_string());
        let class = format!("{} {}", profile.digit, profile.class().title());
        let cells = [&*class, &lesson.unwrap_or_default(), profile.remedies, profile.clients_see];
        row([StyleRole::Title, StyleRole::Text], cells)
    });
    let heading =
        row([StyleRole::Muted; 2], ["KEY AND CLASS", "LESSON", "MECHANISMS", "CLIENTS SEE"]);
    std::iter::once(heading).chain(classes).zip(rows(area)).for_each(|(row, at)| row.draw(at, buf));
}
