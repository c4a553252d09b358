//! The timeline pane: a time axis with markers for notable events and the playback position.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, View, ViewOptions};
use super::{MILESTONES_READ_MAX, milestones_so_far};
use crate::lab::{Kind, Session};
use crate::sim::{Instant, Span};
use crate::tui::widgets::styled_row::{Row, virtual_time};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs, styled_row};

/// The shortest period that the axis shows.
const AXIS_SPAN_MIN: Span = Span::secs(10);
/// The longest period that the axis shows. Longer runs scroll.
const AXIS_SPAN_MAX: Span = Span::secs(60);

/// The pane that shows the timeline.
#[derive(Debug)]
pub struct Timeline;

/// The period of simulated time shown, and its width in columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Axis {
    from: Instant,
    duration: Span,
    width: u16,
}

impl Axis {
    /// Chooses the time range to show: the whole run if it fits, or else a window around the
    /// playback position.
    fn for_session(session: &Session, width: u16) -> Axis {
        let clock = session.clock();
        let end = session.frontier().at.max(clock);
        // Round the end of the axis up to a multiple of five seconds, so that the event markers do
        // not shift on every frame.
        let whole = Span::secs(end.0 / 5_000_000 * 5 + 5);
        let duration = whole.clamp(AXIS_SPAN_MIN, AXIS_SPAN_MAX);
        let last = Instant(whole.0.saturating_sub(duration.0));
        let step = duration.0 / 4;
        let around = clock.0.saturating_sub(duration.0 * 3 / 4).div_ceil(step) * step;
        Axis { from: last.min(Instant(around)), duration, width }
    }

    /// Returns the zero-based column of an instant, or `None` if it is outside the axis.
    fn column(self, at: Instant) -> Option<u16> {
        let past = at.0.checked_sub(self.from.0)?;
        let column = past.saturating_mul(u64::from(self.width)) / self.duration.0.max(1);
        (column < u64::from(self.width)).then_some(column as u16)
    }

    /// Returns the instant at which a column begins.
    fn instant(self, column: u16) -> Instant {
        self.from + Span(self.duration.0 * u64::from(column) / u64::from(self.width.max(1)))
    }
}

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
        _hits: &mut Vec<Hit>,
    ) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        let axis = Axis::for_session(run.session, area.width);
        let row = |k: u16| Rect { y: area.y + k, height: 1, ..area };
        draw_axis(run, options, axis, row(0), buf);
        if area.height >= 2 {
            draw_status(run, options, row(1), buf);
        }
        if area.height >= 3 {
            draw_legend(run, options, axis, row(2), buf);
        }
    }
}

/// Returns the priority of an event marker on the timeline. If several fall in the same column, the
/// highest is drawn.
const fn marker_priority(kind: Kind) -> u8 {
    match kind {
        Kind::Commit => 1,
        Kind::Suspicion => 2,
        Kind::Life => 3,
        Kind::Election => 4,
        Kind::Error => 5,
        Kind::Input => 6,
        Kind::Failure => 7,
        // A gray failure gets the highest priority. Otherwise its one marker would be hidden by the
        // markers of the many requests that it causes to fail.
        Kind::Gray => 8,
    }
}

const fn marker_style(kind: Kind) -> StyleRole {
    match kind {
        Kind::Commit => StyleRole::Muted,
        Kind::Suspicion => StyleRole::Candidate,
        Kind::Life => StyleRole::Down,
        Kind::Election => StyleRole::Leader,
        Kind::Input => StyleRole::Active,
        Kind::Error | Kind::Gray => StyleRole::Error,
        Kind::Failure => StyleRole::Failure,
    }
}

fn draw_axis(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    axis: Axis,
    area: Rect,
    buf: &mut Buffer,
) {
    let session = run.session;
    let now = axis.column(session.clock());
    let reached = axis.column(session.frontier().at).unwrap_or(axis.width);
    for column in 0..axis.width {
        let ahead = now.is_none_or(|now| column > now);
        let (glyph, style) = match (ahead, column <= reached) {
            (false, _) => ('─', StyleRole::Border),
            (true, true) => ('┄', StyleRole::Future),
            (true, false) => (' ', StyleRole::Future),
        };
        styled_row::glyph((area.x + column, area.y), glyph, style, options.theme, buf);
    }
    let mut heaviest = vec![0_u8; usize::from(axis.width)];
    let newest_first = session.milestones().rev().take(MILESTONES_READ_MAX);
    for milestone in newest_first.take_while(|milestone| milestone.at >= axis.from) {
        let Some(column) = axis.column(milestone.at) else { continue };
        let kind = milestone.kind();
        let place = &mut heaviest[usize::from(column)];
        if marker_priority(kind) <= *place || milestone.is_explained_by_outage(session) {
            continue;
        }
        *place = marker_priority(kind);
        let ahead = milestone.record >= session.next_record();
        let style = if ahead { StyleRole::Future } else { marker_style(kind) };
        styled_row::glyph((area.x + column, area.y), kind.glyph(), style, options.theme, buf);
    }
    mark_selected(run, options, axis, area, buf);
    if let Some(now) = now {
        styled_row::glyph((area.x + now, area.y), '▼', StyleRole::Accent, options.theme, buf);
    }
}

/// Highlights the selected event's position on the time axis.
fn mark_selected(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    axis: Axis,
    area: Rect,
    buf: &mut Buffer,
) {
    let record = options.event.and_then(|id| run.session.record(id));
    if let Some(column) = record.and_then(|record| axis.column(record.at)) {
        buf[(area.x + column, area.y)].set_style(options.ink(StyleRole::Selection));
    }
}

/// Draws the current simulated time, the latest milestone and the playback speed.
fn draw_status(run: &RunView<'_>, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let session = run.session;
    let mark = if options.focus == Pane::Timeline { "▸" } else { " " };
    let mut row = Row::new(options.theme)
        .say(StyleRole::Accent, mark)
        .say(StyleRole::Title, virtual_time(session.clock()));
    if session.in_past() {
        let behind = session.frontier().at.since(session.clock());
        row.add(StyleRole::Text, "  ");
        row.add(StyleRole::Past, format!(" PAST: {} behind ", event_glyphs::span(behind)));
    }
    let mut speed = Row::new(options.theme);
    if !options.pace.speed.is_empty() {
        speed.add(StyleRole::Muted, format!("speed {} ", options.pace.speed));
    }
    let mut notable =
        milestones_so_far(session).filter(|milestone| milestone.kind() != Kind::Commit);
    if let Some(last) = notable.next() {
        row.add(StyleRole::Muted, "  last: ");
        row.add(marker_style(last.kind()), format!("{} {last}", last.kind().glyph()));
        row.add(StyleRole::Muted, format!(", {}", event_glyphs::ago(session.clock(), last.at)));
    }
    let beside =
        if row.width() + speed.width() < usize::from(area.width) { row.width() } else { 0 };
    let kept = if beside == 0 { speed.width() + 1 } else { 0 };
    let left = usize::from(area.width).saturating_sub(kept);
    row.draw(Rect { width: left as u16, ..area }, buf);
    speed.draw_right(area, beside, buf);
}

/// Draws the legend for the markers, and the time range of the axis.
fn draw_legend(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    axis: Axis,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut legend = Row::new(options.theme).say(StyleRole::Muted, " ");
    let kinds = [
        (Kind::Input, "fault or repair"),
        (Kind::Life, "crash or restart"),
        (Kind::Suspicion, "suspicion"),
        (Kind::Election, "new leader"),
        (Kind::Gray, "undetected"),
        (Kind::Error, "error"),
        (Kind::Failure, "failure"),
        (Kind::Commit, "commit"),
    ];
    let watched = run.scene.monitors > 0;
    for (kind, word) in kinds.into_iter().filter(|(kind, _)| watched || *kind != Kind::Gray) {
        legend.add(marker_style(kind), kind.glyph().to_string());
        legend.add(StyleRole::Muted, format!(" {word}   "));
    }
    legend.draw(area, buf);
    let ends = format!("{} to {} ", axis.from, axis.from + axis.duration);
    Row::new(options.theme).say(StyleRole::Muted, ends).draw_right(area, legend.width(), buf);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn column_and_instant_round_trip() {
        let axis = Axis { from: Instant(5_000_000), duration: Span::secs(10), width: 80 };
        for column in 0..80 {
            assert_eq!(axis.column(axis.instant(column)), Some(column));
        }
        assert_eq!(axis.column(Instant(4_999_999)), None);
        assert_eq!(axis.column(Instant(15_000_000)), None);
    }
}
