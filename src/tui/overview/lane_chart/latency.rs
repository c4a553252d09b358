//! The latency plot at the bottom of the lane chart.
//!
//! Each column has a bar for its slowest response, and `✗` if a request failed. An overdue request
//! that is still waiting appears at the present time.

use std::cmp::Ordering;

use faultlab_lab::assessment::Assessment;
use faultlab_protocols::oracles::finding::{format_exact, format_over_bound};
use faultlab_sim::Span;
use faultlab_sim::event_and_timer_text::format_duration;
use ratatui::layout::Rect;

use super::Painter;
use crate::tui::widgets::theme::StyleRole;

/// The latencies in the period of the time axis.
struct Latencies {
    /// The highest latency in each column.
    by_column: Vec<Span>,
    /// The highest latency of a response.
    peak: Span,
    /// How long the oldest open request has waited, if any request is overdue.
    overdue_wait: Option<Span>,
}

pub(super) fn draw(assessment: &Assessment<'_>, area: Rect, painter: &mut Painter<'_>) {
    let latencies = Latencies::read(assessment, painter);
    draw_bars(assessment, &latencies, area, painter);
    draw_failures(assessment, area.y, painter);
    draw_label_and_note(assessment, &latencies, area.bottom() - 1, painter);
}

impl Latencies {
    fn read(assessment: &Assessment<'_>, painter: &Painter<'_>) -> Latencies {
        let session = assessment.session;
        let mut samples = session.requests().latencies(painter.axis.from, session.next_record());
        let peak = samples.iter().map(|(_, latency)| *latency).max().unwrap_or_default();

        let requests = &assessment.current.requests;
        let overdue_wait = match requests.longest_wait {
            Some(longest) if requests.overdue > 0 => Some(longest.waited),
            _ => None,
        };
        if let Some(wait) = overdue_wait {
            samples.push((painter.now, wait));
        }

        let mut by_column = vec![Span::ZERO; painter.plot.width.into()];
        for (at, latency) in samples {
            if let Some(column) = painter.axis.column(at).map(usize::from) {
                by_column[column] = by_column[column].max(latency);
            }
        }
        Latencies { by_column, peak, overdue_wait }
    }
}

fn draw_bars(
    assessment: &Assessment<'_>,
    latencies: &Latencies,
    area: Rect,
    painter: &mut Painter<'_>,
) {
    // The full height stands for the highest latency, but at least for the scenario's latency
    // bound, so that fast responses get low bars.
    let highest = latencies.peak.max(latencies.overdue_wait.unwrap_or_default());
    let full_scale = highest.max(assessment.session.scenario().bounds.on_time).0.max(1);
    let slo = assessment.current.requests.slo;
    for (x, &latency) in (painter.plot.x..).zip(&latencies.by_column) {
        // The block glyphs have a resolution of one eighth of a row.
        let eighths = (latency.0 * 8 * u64::from(area.height)).div_ceil(full_scale) as usize;
        let is_slow = slo.is_some_and(|slo| latency > slo);
        let style = if is_slow { StyleRole::Failure } else { StyleRole::Border };
        painter.canvas.bar(area, x, eighths, style);
    }
}

/// Marks each column in which a request failed. The assessment only counts failures since a given
/// time, so a column has one if its count is higher than the next column's count.
fn draw_failures(assessment: &Assessment<'_>, y: u16, painter: &mut Painter<'_>) {
    let plot = painter.plot;
    for column in 0..plot.width {
        let is_last = column + 1 == plot.width;
        let failed_later = if is_last { 0 } else { failed_since(column + 1, assessment, painter) };
        if failed_since(column, assessment, painter) > failed_later {
            painter.canvas.glyph(plot.x + column, y, '✗', StyleRole::Failure);
        }
    }
}

/// Counts the requests that failed in a column or after it.
fn failed_since(column: u16, assessment: &Assessment<'_>, painter: &Painter<'_>) -> u32 {
    assessment.counts_since(painter.axis.instant(column)).failed()
}

/// Draws the label on the left of the plot, such as "latency (SLO 250 ms)", and the note on its
/// right, such as "✗ failed, max 300 ms".
fn draw_label_and_note(
    assessment: &Assessment<'_>,
    latencies: &Latencies,
    y: u16,
    painter: &mut Painter<'_>,
) {
    let slo = assessment.current.requests.slo;
    let wait = latencies.overdue_wait.unwrap_or_default();
    let mut facts = Vec::new();
    if failed_since(0, assessment, painter) > 0 {
        facts.push("✗ failed".to_owned());
    }
    // Report whichever is longer: the wait of an overdue request, or the slowest response. They are
    // normally equal only if both are zero.
    match wait.cmp(&latencies.peak) {
        Ordering::Greater => facts.push(format!("waiting {}", format_latency(wait, slo))),
        Ordering::Less => facts.push(format!("max {}", format_latency(latencies.peak, slo))),
        Ordering::Equal => {}
    }
    let Some(first_fact) = facts.first() else { return };

    let notes = [facts.join(", "), first_fact.clone()];
    let labels = if painter.notes.is_empty() {
        // Without a column for notes, the label has to carry them.
        notes.iter().map(|note| format!("latency, {note}")).collect()
    } else if let Some(slo) = slo {
        vec![format!("latency (SLO {})", format_exact(slo)), "latency".to_owned()]
    } else {
        vec!["latency".to_owned()]
    };
    painter.canvas.put_first_fit(Rect { y, ..painter.labels }, &labels, StyleRole::Muted);
    painter.canvas.put_first_fit(Rect { y, ..painter.notes }, &notes, StyleRole::Muted);
}

fn format_latency(latency: Span, slo: Option<Span>) -> String {
    match slo {
        Some(slo) => format_over_bound(latency, slo),
        None => format_duration(latency),
    }
}
