//! A lesson figure with three charts on one scale: new requests, retries and responses.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::sim::{ClientReport, EventKind, Instant, Outcome, Span};
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::LEVELS;
use crate::tui::widgets::theme::StyleRole;

const SERIES: [(&str, StyleRole); 3] =
    [("new", StyleRole::Text), ("retries", StyleRole::Error), ("answered", StyleRole::Healthy)];
/// One row for each chart, and one for the legend.
pub(super) const HEIGHT: u16 = SERIES.len() as u16 + 1;
const ROWS_MAX: u16 = 4;
const BIN: Span = Span::secs(1);
/// The width of a chart's name and its latest value.
pub(crate) const LABEL: u16 = 13;

/// Counts each series in each whole second of the period, leaving out the unfinished one.
fn count(run: &RunView<'_>, start: Instant) -> Vec<[usize; 3]> {
    let mut bins = vec![[0; 3]; (run.scene.now.since(start).0 / BIN.0) as usize];
    for record in run.session.newest_records().take_while(|record| record.at >= start) {
        let series = match &record.what {
            EventKind::Client(ClientReport::Called { .. }) => 0,
            EventKind::Client(ClientReport::Retried { .. }) => 1,
            EventKind::Client(ClientReport::Returned { outcome, .. })
                if *outcome != Outcome::Busy =>
            {
                2
            }
            _ => continue,
        };
        let bin = bins.get_mut((record.at.since(start).0 / BIN.0) as usize);
        bin.into_iter().for_each(|counts| counts[series] += 1);
    }
    bins
}

/// Returns the highest count, so that the panels of a figure can share their scale.
pub(crate) fn peak(run: &RunView<'_>, start: Instant) -> usize {
    count(run, start).into_iter().flatten().max().unwrap_or(0)
}

pub(crate) fn draw(
    run: &RunView<'_>,
    ((start, end), peak): ((Instant, Instant), usize),
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let rows = (area.height.saturating_sub(1) / SERIES.len() as u16).clamp(1, ROWS_MAX);
    let (bins, seconds) = (count(run, start), (end.since(start).0 / BIN.0).max(1) as usize);
    let width = usize::from(area.width.saturating_sub(LABEL));
    let mut canvas = Canvas { buf, theme: options.theme, area };
    for (series, (name, style)) in SERIES.into_iter().enumerate() {
        let bottom = area.y + (series as u16 + 1) * rows - 1;
        let latest = bins.last().map_or(0, |counts| counts[series]);
        canvas.put(area.x, bottom, &format!("{name:8}{latest:>4}"), StyleRole::Text);
        for column in 0..width {
            let Some(counts) = bins.get(column * seconds / width) else { break };
            let eighths = (counts[series] * 8 * usize::from(rows)).div_ceil(peak.max(1));
            for row in 0..rows {
                let level = eighths.saturating_sub(8 * usize::from(row)).min(8);
                let (glyph, style) = if eighths == 0 && row == 0 {
                    ('_', StyleRole::Border)
                } else {
                    (LEVELS[level], style)
                };
                canvas.glyph(area.x + LABEL + column as u16, bottom - row, glyph, style);
            }
        }
    }
    let used = rows * SERIES.len() as u16;
    let legend = [
        format!("requests in the last whole second, and over time (a full bar is {peak})"),
        format!("per second; a full bar is {peak}"),
        "per second".to_owned(),
    ];
    canvas.put_first_fit(Rect { y: area.y + used, height: 1, ..area }, &legend, StyleRole::Muted);
}
