//! What an incident's story ends with: the whole cascade, and the conclusions that its file states.

use faultlab_lab::incidents::{Incident, IncidentRun};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::widgets::{Clear, Widget};

use super::cascade_tree::{CascadeTree, Margin};
use super::screen_layout::section_heading;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Longer lines are hard to read.
pub(super) const TEXT_COLUMNS_MAX: u16 = 110;

/// Lists the conclusions of an incident beneath a heading, if it has any.
pub(super) fn rows<'a>(incident: &Incident, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    if incident.conclusions.is_empty() {
        return Vec::new();
    }
    let mut rows = vec![section_heading("CONCLUSIONS", &[], theme, width)];
    for (index, text) in incident.conclusions.iter().enumerate() {
        let number = Row::new(theme).say(StyleRole::Accent, format!("{:<3}", index + 1));
        rows.extend(number.hanging(StyleRole::Title, text, width.min(TEXT_COLUMNS_MAX).into()));
    }
    rows
}

/// Clears the area and draws the cascade. Once the incident is over, the conclusions follow if they
/// fit. Returns the rows used.
pub(in crate::tui) fn draw_cascade(
    run: &IncidentRun,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let mut page = CascadeTree::new(run, Margin::Times, area.width).whole(usize::MAX, theme);
    let conclusions = rows(run.incident, theme, area.width);
    let needed = page.len() + conclusions.len();
    let height = usize::from(area.height);
    if run.is_over() && !conclusions.is_empty() && needed <= height {
        // Separate the two with a blank row, if one is spare.
        if needed < height {
            page.push(Row::new(theme));
        }
        page.extend(conclusions);
    }

    Clear.render(area, buf);
    buf.set_style(area, theme.style(StyleRole::Text));
    draw_rows(&page, area, buf);
    page.len() as u16
}
