//! The timeline, with the run's faults and failures, and the sentence about the current event.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::MILESTONES_READ_MAX;
use super::time_axis::Axis;
use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use crate::lab::text::node_steps::narrate;
use crate::lab::trace_queries::key_events;
use crate::lab::{Kind, Session};
use crate::oracles::finding::format_exact;
use crate::sim::{Instant, Span};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::StyleRole;

/// The narrowest timeline that has room for a bar between its labels.
const WIDTH_MIN: u16 = 24;
/// Number of records in which the sentence looks for the last event that matters.
const RECORDS_MAX: u32 = 4_000;
/// The width of the label at each end of the axis.
const LABEL_WIDTH: u16 = 7;
const LEGEND: &str = "▲ fault or heal  ✗ failure  ● now";
/// The width from which the timeline has room for its legend.
const LEGEND_MIN: u16 = 110;

/// The pane that shows the timeline.
#[derive(Debug)]
pub struct Timeline;

/// Returns the instant at a terminal column of a timeline drawn in `area`, clamped to the furthest
/// time simulated.
pub fn instant_at(session: &Session, area: Rect, column: u16) -> Option<Instant> {
    let inside = area.width > 0 && (area.left()..area.right()).contains(&column);
    let axis = Axis::for_session(session, area.width);
    inside.then(|| axis.instant(column - area.x).min(session.frontier().at))
}

impl View for Timeline {
    fn pane(&self) -> Pane {
        Pane::Timeline
    }

    fn title(&self) -> &'static str {
        "Timeline"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let (bar, below) = split_top(area.intersection(buf.area), 1);
        draw(run, options, bar, buf, hits);
        draw_sentence(run, options, below, buf);
    }
}

/// Draws the run's time as a bar, with its faults and failures. A click on it goes to that time.
pub(crate) fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if area.is_empty() || area.width < WIDTH_MIN {
        return;
    }
    let (session, mut canvas) = (run.session, Canvas { buf, theme: options.theme, area });
    let legend = if area.width >= LEGEND_MIN { LEGEND.chars().count() as u16 + 1 } else { 0 };
    let title = if options.focus == Pane::Timeline { "▸TIME" } else { "TIME" };
    let start = canvas.put(area.x, area.y, title, StyleRole::Title) + LABEL_WIDTH;
    let bar = Rect { x: start, width: area.right() - start - LABEL_WIDTH - legend, ..area };
    let axis = Axis::for_session(session, bar.width);
    let label = |at: Instant| if at.0 == 0 { "0 s".to_owned() } else { format_exact(Span(at.0)) };
    let [first, last] = [0, bar.width].map(|column| label(axis.instant(column)));
    canvas.put(bar.x.saturating_sub(first.len() as u16 + 1), area.y, &first, StyleRole::Muted);
    canvas.put(bar.right() + 1, area.y, &last, StyleRole::Muted);
    canvas.put(area.right() - legend + 1, area.y, LEGEND, StyleRole::Muted);
    for column in 0..bar.width {
        let (glyph, style) = match axis.instant(column) {
            at if at <= session.clock() => ('━', StyleRole::Muted),
            at if at <= session.frontier().at => ('─', StyleRole::Muted),
            _ => ('┄', StyleRole::Border),
        };
        canvas.glyph(bar.x + column, area.y, glyph, style);
    }
    // Draw the faults last, because the failures that follow them are many.
    for (kind, glyph, style) in
        [(Kind::Failure, '✗', StyleRole::Failure), (Kind::Input, '▲', StyleRole::Active)]
    {
        let milestones = session.milestones().rev().take(MILESTONES_READ_MAX);
        for milestone in milestones.filter(|it| it.kind() == kind && !options.asks) {
            let style = if milestone.at > session.clock() { StyleRole::Future } else { style };
            axis.column(milestone.at).map(|it| canvas.glyph(bar.x + it, area.y, glyph, style));
        }
    }
    axis.column(session.clock()).map(|it| canvas.glyph(bar.x + it, area.y, '●', StyleRole::Accent));
    hits.push(Hit { area: bar, pane: Pane::Timeline, target: Selection::Nothing });
}

/// Draws the time and the sentence of the selected event, or else of the last one that matters.
pub(crate) fn draw_sentence(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let session = run.session;
    let selected = options.event.and_then(|id| session.record(id));
    let Some(record) = selected.or_else(|| key_events::newest(session, RECORDS_MAX)) else {
        return;
    };
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let x = canvas.put(area.x, area.y, &instant(record.at), StyleRole::Accent) + 2;
    let rest = Rect { x, width: area.right().saturating_sub(x), ..area };
    canvas.put_first_fit(rest, &narrate(session, record), StyleRole::Text);
}
