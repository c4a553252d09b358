//! The log pane: diagnostic messages from the engine and the program.
//!
//! Wall-clock timestamps are omitted, because they differ between runs and could be mistaken for
//! simulated time.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::draw_pane_border;
use super::view_inputs::{Hit, Pane, RunView, View, ViewOptions};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The pane that shows log messages.
#[derive(Debug)]
pub(crate) struct Log;

impl View for Log {
    fn pane(&self) -> Pane {
        Pane::Log
    }

    fn title(&self) -> &'static str {
        "Log"
    }

    fn render(
        &self,
        _run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        _hits: &mut Vec<Hit>,
    ) {
        let note = Row::new(options.theme).say(StyleRole::Muted, " diagnostics ");
        let inner = draw_pane_border(self, &note, options, area, buf);
        if inner.is_empty() {
            return;
        }
        draw_lines(options, inner, buf);
    }
}

#[cfg(feature = "terminal")]
fn draw_lines(options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    use ratatui::widgets::Widget;
    use tui_logger::{TuiLoggerLevelOutput, TuiLoggerWidget};

    TuiLoggerWidget::default()
        .style_error(options.style(StyleRole::Failure))
        .style_warn(options.style(StyleRole::Active))
        .style_info(options.style(StyleRole::Text))
        .style_debug(options.style(StyleRole::Muted))
        .style_trace(options.style(StyleRole::Muted))
        .output_timestamp(None)
        .output_file(false)
        .output_line(false)
        .output_target(true)
        .output_separator(' ')
        .output_level(Some(TuiLoggerLevelOutput::Abbreviated))
        .render(area, buf);
}

/// Draws a notice in place of the log, because the web build has no logger.
#[cfg(not(feature = "terminal"))]
fn draw_lines(options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let text = "The log is only available in a terminal.";
    crate::tui::widgets::drawing::put(buf, area, 0, text, options.style(StyleRole::Muted));
}
