//! Requests per second, as one band of bars for each series. All bands have the same scale.

use ratatui::layout::Rect;

use super::Painter;
use crate::lessons::story::picture::Chart;
use crate::tui::widgets::drawing::LEVELS;
use crate::tui::widgets::theme::StyleRole;

const LABEL: u16 = 9;
/// The room for the latest rate and a pointer.
const RATE: u16 = 10;

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, chart: &Chart, area: Rect) -> u16 {
    let rows = if painter.is_roomy { 3 } else { 2 };
    let pitch = (usize::from(area.width.saturating_sub(LABEL + RATE)) / chart.seconds).clamp(1, 5);
    let (left, mut bottom) = (area.x + LABEL, area.y + rows - 1);
    for (name, counts) in &chart.series {
        let label = painter.put((area.x, bottom), name, StyleRole::Title);
        painter.anchors.kept.push(label);
        for row in 0..rows {
            let bar = |count: &u64| {
                let eighths = (count * 8 * u64::from(rows)).div_ceil(chart.top.max(1));
                let level = eighths.saturating_sub(8 * u64::from(row)).min(8) as usize;
                std::iter::repeat_n(
                    if *count == 0 && row == 0 { '_' } else { LEVELS[level] },
                    pitch,
                )
            };
            let at = painter.put(
                (left, bottom - row),
                &counts.iter().flat_map(bar).collect::<String>(),
                StyleRole::Text,
            );
            painter.anchors.tinted.push((painter.index, format!("chart.{name}"), at));
        }
        if let Some(latest) = counts.last() {
            let at = painter.put(
                (left + (counts.len() * pitch) as u16 + 1, bottom),
                &format!("{latest}/s"),
                StyleRole::Text,
            );
            painter.anchors.add(painter.index, format!("chart.{name}"), at, at.right());
        }
        bottom += rows;
    }
    bottom + 1 - rows - area.y
}
