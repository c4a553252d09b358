//! The timeline pane: the run's time as a bar with its faults and failures, and below it a sentence
//! that describes the current event.
//!
//! ```text
//! TIME   0 s ━━━━▲━━━✗━━━●──────┄┄┄┄┄┄ 10 s
//! ```
//!
//! The `●` is the playback position. After a rewind it is behind the *frontier*, the furthest time
//! simulated. The sentence describes the selected event or else the latest *key event*, one that
//! `key_events` considers worth narrating.

use faultlab_lab::text::durations::instant;
use faultlab_lab::text::node_steps::narrate;
use faultlab_lab::trace_queries::key_events;
use faultlab_lab::{Kind, Session};
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::{Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::MILESTONES_READ_MAX;
use super::time_axis::Axis;
use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::StyleRole;

/// The narrowest timeline that has room for a bar between its labels.
const WIDTH_MIN: u16 = 24;
/// Maximum number of trace records that are searched for the latest key event.
const RECORDS_MAX: u32 = 4_000;
/// The width of the label at each end of the axis.
const LABEL_WIDTH: u16 = 7;
const LEGEND: &str = "▲ fault or heal  ✗ failure  ● now";
/// Minimum width at which the timeline shows its legend.
const LEGEND_MIN: u16 = 110;

/// The pane that shows the timeline.
#[derive(Debug)]
pub(crate) struct Timeline;

/// Returns the instant at a terminal column of a timeline drawn in `area`, clamped to the furthest
/// time simulated.
pub(crate) fn instant_at(session: &Session, area: Rect, column: u16) -> Option<Instant> {
    if !(area.left()..area.right()).contains(&column) {
        return None;
    }
    let axis = Axis::for_session(session, area.width);
    Some(axis.instant(column - area.x).min(session.frontier().at))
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
    let session = run.session;
    let mut canvas = Canvas { buf, theme: options.theme, area };

    // From left to right: the title, the start time, the bar, the end time and the legend.
    let title = if options.focus == Pane::Timeline { "▸TIME" } else { "TIME" };
    let left = canvas.put(area.x, area.y, title, StyleRole::Title) + LABEL_WIDTH;
    let legend_width = if area.width >= LEGEND_MIN { LEGEND.chars().count() as u16 + 1 } else { 0 };
    let bar = Rect { x: left, width: area.right() - left - LABEL_WIDTH - legend_width, ..area };
    let axis = Axis::for_session(session, bar.width);

    let start = time_label(axis.instant(0));
    let end = time_label(axis.instant(bar.width));
    canvas.put(bar.x.saturating_sub(start.len() as u16 + 1), area.y, &start, StyleRole::Muted);
    canvas.put(bar.right() + 1, area.y, &end, StyleRole::Muted);
    // If the legend has no width, this is outside the canvas and draws nothing.
    canvas.put(area.right() - legend_width + 1, area.y, LEGEND, StyleRole::Muted);

    draw_progress(session, axis, bar, &mut canvas);
    // Hide the faults and failures while a lesson's question is open, since they could reveal the
    // answer.
    if !options.has_open_question {
        draw_milestones(session, axis, bar, &mut canvas);
    }
    if let Some(column) = axis.column(session.clock()) {
        canvas.glyph(bar.x + column, bar.y, '●', StyleRole::Accent);
    }
    hits.push(Hit { area: bar, pane: Pane::Timeline, target: Selection::Nothing });
}

fn time_label(at: Instant) -> String {
    if at == Instant::ZERO { "0 s".to_owned() } else { format_exact(Span(at.0)) }
}

/// Draws the bar: thick up to the playback position, thin up to the furthest time simulated, and
/// dashed after that.
fn draw_progress(session: &Session, axis: Axis, bar: Rect, canvas: &mut Canvas<'_>) {
    for column in 0..bar.width {
        let (glyph, style) = match axis.instant(column) {
            at if at <= session.clock() => ('━', StyleRole::Muted),
            at if at <= session.frontier().at => ('─', StyleRole::Muted),
            _ => ('┄', StyleRole::Border),
        };
        canvas.glyph(bar.x + column, bar.y, glyph, style);
    }
}

/// Marks the failures, and the injections and heals, on the bar.
fn draw_milestones(session: &Session, axis: Axis, bar: Rect, canvas: &mut Canvas<'_>) {
    // Draw the injections and heals (`Kind::Input`) last, so that the many failures that follow a
    // fault do not hide its marker.
    let markers = [(Kind::Failure, '✗', StyleRole::Failure), (Kind::Input, '▲', StyleRole::Active)];
    for (kind, glyph, style) in markers {
        let milestones = session.milestones().rev().take(MILESTONES_READ_MAX);
        for milestone in milestones.filter(|milestone| milestone.kind() == kind) {
            let Some(column) = axis.column(milestone.at) else { continue };
            let style = if milestone.at > session.clock() { StyleRole::Future } else { style };
            canvas.glyph(bar.x + column, bar.y, glyph, style);
        }
    }
}

/// Draws the time and a description of the selected event, or else of the latest key event.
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
    let text_area = Rect { x, width: area.right().saturating_sub(x), ..area };
    canvas.put_first_fit(text_area, &narrate(session, record), StyleRole::Text);
}
