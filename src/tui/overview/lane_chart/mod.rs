//! Faults, errors and failures as labelled bars on one time axis, with the latency beneath them.

mod rows;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rows::Row;

use super::RowAllocator;
use super::summary::RunSummary;
use crate::lab::assessment::Bar;
use crate::lab::{Incident, Session};
use crate::sim::{Instant, Span};
use crate::tui::views::time_axis::Axis;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_exact, format_over_bound, span};
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// The axis, and one row for each stage.
pub(super) const HEIGHT_MIN: u16 = 4;
/// The height from which one row is kept for the latency.
const LATENCY_FROM: u16 = 8;
const LATENCY_ROWS_MAX: u16 = 4;
const TICK_GAP: u16 = 7;
const STAGES: [(&str, StyleRole); 3] =
    [("FAULT", StyleRole::Active), ("ERROR", StyleRole::Error), ("FAILURE", StyleRole::Failure)];

/// Returns the height of the lanes on a screen. It does not depend on the run, so that the nodes
/// above them stay in place.
pub(super) fn height(screen: Rect) -> u16 {
    (screen.height * 2 / 9).clamp(HEIGHT_MIN, 14)
}

struct Painter<'a> {
    canvas: Canvas<'a>,
    axis: Axis,
    now: Instant,
    labels: Rect,
    plot: Rect,
    notes: Rect,
}

/// Draws a run's lanes on the time axis of `timed`, which runs that are compared have in common.
pub(crate) fn draw(
    summary: &RunSummary<'_>,
    timed: &Session,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let (stage, label, note) = match area.width {
        190.. => (10, 48, 16),
        150.. => (10, 40, 16),
        110.. => (9, 30, 15),
        74.. => (8, 24, 13),
        50.. => (8, 24, 0),
        _ => (8, 20, 0),
    };
    if area.height < HEIGHT_MIN || area.width <= stage + label {
        return;
    }
    let slo = summary.assessment.current.requests.slo;
    let has_latency = area.height >= LATENCY_FROM
        && summary.assessment.cluster.has_clients
        && (slo.is_some() || summary.assessment.levels.is_some());
    let groups = rows::read(summary, usize::from(area.height - 1 - u16::from(has_latency)));
    // The axis gives way to a rare long name, except in the narrow columns of compared runs.
    let needed = groups
        .iter()
        .flatten()
        .map(|row| row.labels.last().map_or(0, String::len) + row.suffix(true).len() + 1);
    let label = (needed.max().unwrap_or(0) as u16).clamp(label, label + note);
    let labels = Rect { x: area.x + stage, width: label - 1, ..area };
    let plot = Rect { x: labels.right() + 1, width: area.width - stage - label - note, ..area };
    let mut painter = Painter {
        canvas: Canvas { buf, theme: options.theme, area },
        axis: Axis::for_session(timed, plot.width),
        now: summary.assessment.now,
        labels,
        plot,
        notes: Rect { x: plot.right() + 1, width: note.saturating_sub(1), ..area },
    };
    let mut free = RowAllocator { remaining: area };
    painter.axis(timed, free.top(1).y);

    for (rows, (title, style)) in groups.iter().zip(STAGES) {
        let at = free.top(rows.len().max(1) as u16);
        painter.canvas.put(at.x, at.y, title, style);
        if rows.is_empty() {
            let none = if style == StyleRole::Active { "None injected" } else { "None" };
            painter.row(
                &Row { labels: vec![none.to_owned()], ..Row::default() },
                at.y,
                StyleRole::Muted,
            );
        }
        rows.iter().zip(at.y..).for_each(|(row, y)| painter.row(row, y, style));
    }
    if has_latency {
        painter.latency(summary.moment.session, slo, free.top(LATENCY_ROWS_MAX));
    }
    hits.push(Hit { area: plot, pane: Pane::Timeline, target: Selection::Nothing });
}

impl Painter<'_> {
    fn axis(&mut self, session: &Session, y: u16) {
        let now = self.plot.x + self.axis.column(self.now).unwrap_or(0);
        let now = (now - 1).min(self.canvas.area.right() - 3);
        self.canvas.put(now, y, "now", StyleRole::Title);
        let (step, ticks) = self.axis.ticks(TICK_GAP);
        for at in ticks {
            let label = match Incident::of(session.scenario()) {
                Some(incident) => incident.clock(at),
                None if step >= Span::secs(60) => format!("{} min", at.0 / 60_000_000),
                None => format!("{} s", at.0 / 1_000_000),
            };
            let x = self.plot.x + self.axis.column(at).unwrap_or(0);
            let end = x + label.len() as u16;
            if (end < now || x > now + 3) && end <= self.canvas.area.right() {
                self.canvas.put(x, y, &label, StyleRole::Muted);
            }
        }
    }

    fn row(&mut self, row: &Row, y: u16, style: StyleRole) {
        let more = row.suffix(!self.notes.is_empty());
        let is_in_note = more.is_empty();
        let labels = row.labels.iter().map(|label| self.canvas.theme.tell(label));
        let label = first_fit(labels, usize::from(self.labels.width) - more.len());
        self.canvas.line(Rect { y, ..self.labels }, &[(style, label), (StyleRole::Muted, more)]);
        let notes = if row.more > 0 && is_in_note {
            &vec![format!("+{} more", row.more)]
        } else {
            &row.notes
        };
        let ink = if row.is_cause { StyleRole::Title } else { StyleRole::Muted };
        self.canvas.put_first_fit(Rect { y, ..self.notes }, notes, ink);
        self.bars(&[Bar { start: self.axis.from, end: self.now }], y, '·', StyleRole::Border);
        self.bars(&row.faint, y, '╌', style);
        self.bars(&row.bars, y, '━', style);
        if row.bars.iter().chain(&row.faint).any(|bar| bar.start < self.axis.from) {
            self.canvas.glyph(self.plot.x, y, '◄', style);
        }
    }

    fn bars(&mut self, bars: &[Bar], y: u16, glyph: char, style: StyleRole) {
        for bar in bars {
            let Some(last) = self.axis.column(bar.end) else { continue };
            for column in self.axis.column(bar.start).unwrap_or(0)..=last {
                self.canvas.glyph(self.plot.x + column, y, glyph, style);
            }
        }
    }

    /// Draws the slowest response of each column.
    fn latency(&mut self, session: &Session, slo: Option<Span>, area: Rect) {
        let mut slowest = vec![Span::ZERO; self.plot.width.into()];
        for (at, latency) in session.requests().latencies(self.axis.from, session.next_record()) {
            if let Some(column) = self.axis.column(at).map(usize::from) {
                slowest[column] = slowest[column].max(latency);
            }
        }
        let (peak, y) = (slowest.iter().copied().max().unwrap_or_default(), area.bottom() - 1);
        let top = peak.max(session.scenario().bounds.on_time).0.max(1);
        for (x, latency) in (self.plot.x..).zip(slowest) {
            let eighths = (latency.0 * 8 * u64::from(area.height)).div_ceil(top) as usize;
            let is_slow = slo.is_some_and(|slo| latency > slo);
            let style = if is_slow { StyleRole::Failure } else { StyleRole::Border };
            self.canvas.bar(area, x, eighths, style);
        }
        let limit = slo.map(|slo| format!(" (SLO {})", format_exact(slo))).unwrap_or_default();
        let max =
            format!("max {}", slo.map_or_else(|| span(peak), |slo| format_over_bound(peak, slo)));
        let label = if self.notes.is_empty() {
            format!("latency, {max}")
        } else {
            format!("latency{limit}")
        };
        if peak > Span::ZERO {
            self.canvas.put_first_fit(Rect { y, ..self.labels }, &[label], StyleRole::Muted);
            self.canvas.put_first_fit(Rect { y, ..self.notes }, &[max], StyleRole::Muted);
        }
    }
}
