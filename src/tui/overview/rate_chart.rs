//! Requests per second, as one band of bars for each series. All bands have the same scale.

use ratatui::layout::Rect;

use crate::lab::text::typography::bar_cell;
use crate::lessons::course::picture::Chart;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const LABEL: u16 = 9;
/// The room for the latest rate and a pointer.
const RATE: u16 = 10;
const ROWS_MAX: u16 = 4;

/// Where the parts of one series are.
pub(crate) struct Band {
    /// The room for the whole period.
    pub bars: Rect,
    pub rate: Rect,
}

/// Draws bands that are as high as `area` allows.
pub(crate) fn draw(chart: &Chart, area: Rect, canvas: &mut Canvas<'_>) -> Vec<Band> {
    let rows = (area.height / chart.series.len().max(1) as u16).clamp(1, ROWS_MAX);
    let room = usize::from(area.width.saturating_sub(LABEL + RATE));
    // Every second is equally wide, if there is a column for each.
    let width = if room < chart.seconds { room } else { room - room % chart.seconds };
    let band = |(index, (name, counts)): (u16, &(&str, Vec<u64>))| {
        let bars = Rect::new(area.x + LABEL, area.y + index * rows, width as u16, rows);
        let (bottom, mut end) = (bars.bottom() - 1, bars.x);
        for count in (0..width).map_while(|it| counts.get(it * chart.seconds / width)) {
            let eighths = (count * 8 * u64::from(rows)).div_ceil(chart.top.max(1));
            for row in 0..rows {
                canvas.glyph(
                    end,
                    bottom - row,
                    bar_cell(eighths as usize, row.into()),
                    StyleRole::Text,
                );
            }
            end += 1;
        }
        let mut put = |x, text: &str, style| {
            canvas.put(x, bottom, text, style);
            Rect::new(x, bottom, text.len() as u16, 1)
        };
        let latest = chart.latest(counts).map(|it| format!("{it}/s")).unwrap_or_default();
        let rate = put(end + 1, &latest, StyleRole::Text);
        put(area.x, name, StyleRole::Title);
        Band { bars, rate }
    };
    (0..).zip(&chart.series).map(band).collect()
}
