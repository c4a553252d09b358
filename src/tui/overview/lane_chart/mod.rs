//! Faults, errors and failures as labelled bars on one time axis, with the latency beneath them.

mod marks;
pub(crate) mod rows;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rows::Row;

use super::RowAllocator;
use super::summary::RunSummary;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::Session;
use crate::lab::assessment::{Assessment, Bar};
use crate::sim::{Instant, Span};
use crate::tui::views::time_axis::Axis;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_exact, format_over_bound, span};
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// The axis, and one row for each stage.
pub(crate) const HEIGHT_MIN: u16 = 4;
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
        190.. => (10, 48, 44),
        150.. => (10, 36, 36),
        110.. => (9, 28, 30),
        94.. => (8, 26, 24),
        74.. => (8, 24, 20),

        50.. => (8, 24, 0),
        _ => (8, 20, 0),
    };
    if area.height < HEIGHT_MIN || area.width <= stage + label {
        return;
    }
    let slo = summary.assessment.current.requests.slo;
    let mut has_latency = area.height >= LATENCY_FROM
        && summary.assessment.cluster.has_clients
        && (slo.is_some() || summary.assessment.levels.is_some());
    // On a small screen, a lane for each of three faults is worth more than the axis.
    let has_axis = area.height != HEIGHT_MIN + 1 || summary.assessment.faults.len() < 3;
    let room = usize::from(area.height - u16::from(has_axis));
    let mut groups = rows::read(summary, room - usize::from(has_latency));
    // The failures repeat what the latency shows, so it gives way if a group would have to share one row.
    if has_latency
        && groups.iter().any(|rows| matches!(&rows[..], [only] if !only.others.is_empty()))
    {
        (groups, has_latency) = (rows::read(summary, room), false);
    }
    // The axis gives way to a rare long name, except in the narrow columns of compared runs.
    let needed = groups.iter().flatten().map(|row| row.labels.last().map_or(0, String::len) + 1);
    let label = (needed.max().unwrap_or(0) as u16).clamp(label, label + note.min(8));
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
    hits.push(Hit { area: plot, pane: Pane::Timeline, target: Selection::Nothing });
    let mut free = RowAllocator { remaining: area };
    if has_axis {
        painter.axis(timed, free.top(1).y);
    }

    for (rows, (title, style)) in groups.iter().zip(STAGES) {
        let at = free.top(rows.len() as u16);
        painter.canvas.put(at.x, at.y, title, style);
        for (row, y) in rows.iter().zip(at.y..) {
            painter.row(row, y, if row.is_empty { StyleRole::Muted } else { style });
            let (area, pane) = (Rect { y, height: 1, ..labels }, Pane::Chain);
            hits.extend(row.event.map(|id| Hit { area, pane, target: Selection::Record(id) }));
        }
    }
    if has_latency {
        painter.latency(&summary.assessment, free.top(LATENCY_ROWS_MAX));
    }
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
        let labels = row.labels.iter().map(|label| self.canvas.theme.tell(label));
        let label = first_fit(labels, self.labels.width.into());
        self.canvas.put(self.labels.x, y, &label, style);
        let ink = if row.is_cause { StyleRole::Title } else { StyleRole::Muted };
        self.canvas.put_first_fit(Rect { y, ..self.notes }, &row.notes, ink);
        self.bars(&[Bar { start: self.axis.from, end: self.now }], y, '·', StyleRole::Border);
        self.bars(&row.latent, y, '╌', style);
        self.bars(&row.others, y, '─', StyleRole::Muted);
        self.bars(&row.bars, y, '━', style);
        if row
            .bars
            .iter()
            .chain(&row.latent)
            .chain(&row.others)
            .any(|bar| bar.start < self.axis.from)
        {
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

    /// Draws the slowest response of each column, an overdue request at the present, and `✗` where
    /// requests failed.
    fn latency(&mut self, run: &Assessment<'_>, area: Rect) {
        let (session, requests) = (run.session, &run.current.requests);
        let (slo, y) = (requests.slo, area.bottom() - 1);
        let mut latencies = session.requests().latencies(self.axis.from, session.next_record());
        let peak = latencies.iter().map(|it| it.1).max().unwrap_or_default();
        let wait = requests.longest_wait.map(|it| it.1).filter(|_| requests.overdue > 0);
        latencies.extend(wait.map(|wait| (self.now, wait)));
        let mut slowest = vec![Span::ZERO; self.plot.width.into()];
        for (at, latency) in latencies {
            if let Some(column) = self.axis.column(at).map(usize::from) {
                slowest[column] = slowest[column].max(latency);
            }
        }
        let top =
            peak.max(wait.unwrap_or_default()).max(session.scenario().bounds.on_time).0.max(1);
        let axis = self.axis;
        let failed_from = |column| run.counts_since(axis.instant(column)).failed();
        for (column, latency) in (0..).zip(slowest) {
            let eighths = (latency.0 * 8 * u64::from(area.height)).div_ceil(top) as usize;
            let is_slow = slo.is_some_and(|slo| latency > slo);
            let style = if is_slow { StyleRole::Failure } else { StyleRole::Border };
            self.canvas.bar(area, self.plot.x + column, eighths, style);
            let later = if column + 1 < self.plot.width { failed_from(column + 1) } else { 0 };
            if failed_from(column) > later {
                self.canvas.glyph(self.plot.x + column, area.y, '✗', StyleRole::Failure);
            }
        }
        let time = |it| slo.map_or_else(|| span(it), |slo| format_over_bound(it, slo));
        let parts = [
            (failed_from(0) > 0).then(|| "✗ failed".to_owned()),
            wait.filter(|wait| *wait > peak).map(|wait| format!("waiting {}", time(wait))),
            (peak > wait.unwrap_or_default()).then(|| format!("max {}", time(peak))),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let Some(first) = parts.first() else { return };
        let notes = [parts.join(", "), first.clone()];
        let labels = match slo {
            _ if self.notes.is_empty() => notes.each_ref().map(|it| format!("latency, {it}")),
            Some(slo) => [format!("latency (SLO {})", format_exact(slo)), "latency".to_owned()],
            None => ["latency"; 2].map(String::from),
        };
        self.canvas.put_first_fit(Rect { y, ..self.labels }, &labels, StyleRole::Muted);
        self.canvas.put_first_fit(Rect { y, ..self.notes }, &notes, StyleRole::Muted);
    }
}
