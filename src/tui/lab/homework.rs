//! The row above a run that is meant to solve a talk's homework. The task comes with the session.

use faultlab_course::talks::homework_grading;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use crate::tui::input::command::Command;
use crate::tui::screen::Context;
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{self, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// Draws the homework's task above its run, if there is one. Returns the area below it.
pub(crate) fn draw(context: &Context<'_>, area: Rect, buf: &mut Buffer) -> Rect {
    let Some(lab) = context.lab() else { return area };
    let Some(homework) = lab.session().homework() else { return area };

    let is_solved = homework_grading::is_solved(lab.session());
    let status = if is_solved {
        format!("✓ SOLVED: {} hands it in.", context.keymap.key(Command::Share))
    } else {
        format!("NOT SOLVED (up to {}).", english::count(homework.faults, "fault"))
    };
    let text = format!("{status} {}", homework.task);
    let lines = spans::paragraph(StyleRole::Text, &text, usize::from(area.width) - 2);

    let height = (lines.len() as u16).min(area.height.saturating_sub(HEIGHT_MIN));
    let (top, below) = split_top(area, height);
    let text_area = top.inner(Margin::new(1, 0));
    draw_rows(&lines, text_area, &mut Canvas { buf, theme: context.theme, area });

    // Draw the status again, in colour, unless it has been wrapped.
    if !text_area.is_empty() && status.width() <= text_area.width.into() {
        let style = if is_solved { StyleRole::Contained } else { StyleRole::Active };
        put(buf, text_area, 0, &status, context.theme.style(style));
    }
    below
}
