//! A list of the home screen: each entry's name, and beside it what it is about.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::entries::Entry;
use super::on_page;
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::StyleRole;

/// With less room beside the names, the descriptions go beneath them.
const ABOUT_MIN: usize = 42;
/// Longer lines are hard to read.
const ABOUT_MAX: usize = 84;

/// A row of a list, and the index of the entry that it belongs to.
pub(super) type Line = (Option<usize>, Spans);

/// Returns an entry's name, with a mark that shows the selection without colour too.
pub(super) fn name_span(name: &str, is_selected: bool, ink: StyleRole) -> (StyleRole, String) {
    if is_selected {
        (StyleRole::Selection, format!("► {name} "))
    } else {
        (ink, format!("  {name} "))
    }
}

/// Draws lines, scrolled so that those of the `selected` entry are in the middle.
pub(super) fn draw_lines(
    lines: &[Line],
    selected: usize,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let room = Viewport::within(0, lines.len(), area).shown;
    let (area, last) = split_top(area, room as u16);
    let own = lines.iter().filter(|(of, _)| *of == Some(selected)).count();
    let here = lines.iter().position(|(of, _)| *of == Some(selected)).unwrap_or(0);
    let window = Viewport::at(here.saturating_sub(room.saturating_sub(own) / 2), lines.len(), room);
    for (at, (index, spans)) in area.rows().zip(&lines[window.range()]) {
        canvas.line(at, spans);
        drawn.rows.extend(index.map(|index| (at, index)));
    }
    let entries = |lines: &[Line]| {
        let mut indices: Vec<usize> = lines.iter().filter_map(|(index, _)| *index).collect();
        indices.dedup();
        indices.len()
    };
    let (above, below) = (entries(&lines[..window.above]), entries(&lines[window.range().end..]));
    let hidden = Viewport { above, below, ..window }.hint();
    canvas.line(last, &[(StyleRole::Muted, format!("  {hidden}"))]);
}

pub(super) fn draw(
    entries: &[Entry<'_>],
    selected: usize,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let (area, members) = (canvas.area, on_page(entries, entries[selected].page));
    let width = usize::from(area.width);
    let names = members.clone().map(|(_, it)| it.name.width() + 5).max().unwrap_or(0);
    let is_beside = names + ABOUT_MIN <= width;
    let indent = if is_beside { names } else { 4 };
    let lay_out = |is_spaced: bool| {
        let (mut lines, mut heading) = (Vec::<Line>::new(), "");
        for (index, entry) in members.clone() {
            // An indented entry belongs to the one above it.
            let (is_part, is_new) = (entry.name.starts_with(' '), entry.heading != heading);
            if !lines.is_empty() && (is_new || is_spaced && !is_part) {
                lines.push((None, Spans::new()));
            }
            if is_new {
                heading = entry.heading;
                lines.push((None, vec![(StyleRole::Accent, heading.to_owned())]));
            }
            let ink = if is_part { StyleRole::Text } else { StyleRole::Title };
            let mut row = vec![name_span(
                &clip(&entry.name, width.saturating_sub(3)),
                index == selected,
                ink,
            )];
            if entry.status == Some(LessonStatus::Done) {
                row.push((StyleRole::Contained, "✓".to_owned()));
            }
            if !is_beside {
                lines.push((Some(index), std::mem::take(&mut row)));
            }
            let ink = if index == selected { StyleRole::Text } else { StyleRole::Muted };
            for text in wrapped(&entry.about, width.saturating_sub(indent).clamp(1, ABOUT_MAX)) {
                row.push((ink, " ".repeat(indent.saturating_sub(spans::width(&row))) + &text));
                lines.push((Some(index), std::mem::take(&mut row)));
            }
            lines.extend((!row.is_empty()).then_some((Some(index), row)));
        }
        lines
    };
    let spaced = Some(lay_out(true)).filter(|it| it.len() <= area.height.into());
    draw_lines(&spaced.unwrap_or_else(|| lay_out(false)), selected, area, canvas, drawn);
}
