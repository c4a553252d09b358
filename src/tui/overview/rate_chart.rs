//! Requests per second, as one band of bars for each series. All bands have the same scale.
//!
//! A *series* is one kind of count, such as retries. Its band has the name on the left, a bar for
//! each second so far, and the latest rate after the last bar.

use faultlab_course::lessons::course::picture::Chart;
use faultlab_lab::text::typography::bar_cell;
use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The width of a series' name, on the left of its bars.
const NAME_WIDTH: u16 = 9;
/// The width on the right of the bars, for the latest rate and a lesson's pointer at it.
const RATE_WIDTH: u16 = 10;
const BAND_HEIGHT_MAX: u16 = 4;

/// The positions at which one series was drawn.
pub(crate) struct Band {
    /// The area for the bars of the whole period, including seconds that are still to come.
    pub bars: Rect,
    /// The text of the latest rate.
    pub rate: Rect,
}

/// Draws bands that are as high as `area` allows.
pub(crate) fn draw(chart: &Chart, area: Rect, canvas: &mut Canvas<'_>) -> Vec<Band> {
    let height = (area.height / chart.series.len().max(1) as u16).clamp(1, BAND_HEIGHT_MAX);
    let mut width = usize::from(area.width.saturating_sub(NAME_WIDTH + RATE_WIDTH));
    // If there is a column for each second, round the width down so that all seconds are equally
    // wide.
    if width >= chart.seconds {
        width -= width % chart.seconds;
    }

    let mut bands = Vec::new();
    for (index, (name, counts)) in (0..).zip(&chart.series) {
        let bars = Rect::new(area.x + NAME_WIDTH, area.y + index * height, width as u16, height);
        let bars_end = draw_bars(chart, counts, bars, canvas);

        let y = bars.bottom() - 1;
        let latest = chart.latest(counts).map_or_default(|rate| format!("{rate}/s"));
        let rate = Rect::new(bars_end + 1, y, latest.len() as u16, 1);
        canvas.put(rate.x, y, &latest, StyleRole::Text);
        canvas.put(area.x, y, name, StyleRole::Title);
        bands.push(Band { bars, rate });
    }
    bands
}

/// Draws the bars of the seconds so far, and returns the column after the last one.
fn draw_bars(chart: &Chart, counts: &[u64], area: Rect, canvas: &mut Canvas<'_>) -> u16 {
    let width = usize::from(area.width);
    let mut x = area.x;
    for column in 0..width {
        let second = column * chart.seconds / width;
        let Some(count) = counts.get(second) else { break };
        // The bar's height is in eighths of a row, the resolution of the block glyphs. A count of
        // `chart.top` fills the band.
        let eighths = (count * 8 * u64::from(area.height)).div_ceil(chart.top.max(1));
        for row in 0..area.height {
            let glyph = bar_cell(eighths as usize, row.into());
            canvas.glyph(x, area.bottom() - 1 - row, glyph, StyleRole::Text);
        }
        x += 1;
    }
    x
}
