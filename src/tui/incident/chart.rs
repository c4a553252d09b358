//! The chart of an incident: one curve over time for each status indicator, with markers for the
//! values that the sources document.
//!
//! An indicator is one aspect of the system's health, measured as a fraction at each sample of the
//! run. For a what-if (a run with changes), each indicator also has a curve for the unchanged
//! baseline.
//!
//! ```text
//! REQUESTS THAT SUCCEED ──── ● published     heading
//! name    100%┤▇▇▇▇      ●▇▇                 one curve
//!           0%┤████▁▁●▁▁▄███·······
//!              15:30       ▲ now             time axis
//! ```
//!
//! The time axis is uneven: long intervals between steps (the events of the timeline) are
//! compressed.

use std::ops::Range;

use faultlab_lab::incidents::{IncidentRun, Indicator, Test, Tone};
use faultlab_lab::text::typography::bar;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, section_heading, skip_rows, step_samples, take_rows};
use crate::tui::widgets::styled_row::{Row, glyph};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The columns between a curve's name and its first bar.
const SCALE_WIDTH: u16 = 8;
/// The fewest columns in which a curve is drawn.
const CURVE_WIDTH_MIN: u16 = 12;

/// An interval between two steps is compressed on the time axis if it has more samples than this.
const UNCOMPRESSED_SAMPLES_MAX: f64 = 12.0;

/// What the chart draws.
pub(super) struct Curves<'a> {
    measurements: &'a IncidentRun,
    /// The real incident, if the measurements are those of a what-if.
    baseline: Option<&'a IncidentRun>,
    /// The samples at which steps occur, in order.
    step_times: &'a [usize],
}

impl View<'_> {
    pub(super) fn curves(&self) -> Curves<'_> {
        let baseline = self.baseline.as_ref().map(|baseline| &baseline.run);
        Curves { measurements: &self.measurements, baseline, step_times: &self.step_times }
    }
}

/// Draws the chart of one run on the replay's time axis, and returns the number of rows used.
pub(in crate::tui) fn draw_history(
    run: &IncidentRun,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let step_times: Vec<usize> = step_samples(&run.incident.actual_run()).into_iter().collect();
    draw(&Curves { measurements: run, baseline: None, step_times: &step_times }, theme, area, buf)
}

/// One curve of the chart: an indicator's values over time, in the real incident or in an altered
/// rerun.
struct Series<'a> {
    label: String,
    run: &'a IncidentRun,
    indicator: &'a Indicator,
    is_real: bool,
}

impl Series<'_> {
    fn tone_at(&self, sample: usize) -> Option<Tone> {
        self.run.case_at(&self.indicator.states, sample).map(|state| state.tone)
    }

    /// Lists the numbers that the sources publish for this curve, each with its sample.
    fn published_points(&self) -> Vec<(usize, f64)> {
        if !self.is_real {
            return Vec::new();
        }
        let incident = self.run.incident;
        let mut points = Vec::new();
        for fact in &incident.facts {
            if let Test::Point { gauge, at, is: value, .. } = &fact.test
                && *gauge == self.indicator.gauge
            {
                points.push((incident.clock.sample(*at), *value));
            }
        }
        points
    }
}

fn chart_series<'a>(curves: &Curves<'a>) -> Vec<Series<'a>> {
    let shown = curves.measurements;
    let mut series = Vec::new();
    for indicator in &shown.incident.indicators {
        let name = &indicator.short;
        if let Some(baseline) = curves.baseline {
            let label = format!("{name}, baseline");
            series.push(Series { label, run: baseline, indicator, is_real: true });
            let label = format!("{name}, what if");
            series.push(Series { label, run: shown, indicator, is_real: false });
        } else {
            series.push(Series { label: name.clone(), run: shown, indicator, is_real: true });
        }
    }
    series
}

/// Returns the height of the smallest chart: one row for each curve, and the axis.
pub(super) fn min_height(curves: &Curves<'_>) -> u16 {
    chart_series(curves).len() as u16 + 1
}

/// Draws the chart if it fits. Returns the rows that it used.
pub(super) fn draw(curves: &Curves<'_>, theme: &Theme, area: Rect, buf: &mut Buffer) -> u16 {
    let all_series = chart_series(curves);
    let label_width = all_series.iter().map(|series| series.label.width() as u16).max();
    let margin = label_width.unwrap_or(0) + SCALE_WIDTH;
    let min_height = min_height(curves);
    if area.height < min_height || area.width < margin + CURVE_WIDTH_MIN {
        return 0;
    }

    let mut free = area;
    let has_heading = area.height > min_height;
    if has_heading {
        heading(curves, &all_series, theme, area.width).draw(take_rows(&mut free, 1), buf);
    }

    // The curves share the rows that are left, except one for the time axis.
    let series_height = (free.height - 1) / all_series.len() as u16;
    // Separate the curves with a blank row if each is at least three rows tall.
    let gap = u16::from(series_height >= 3);
    let scale = Scale::new(curves, area.x + margin, area.width - margin);
    for series in &all_series {
        let series_area = skip_rows(take_rows(&mut free, series_height), gap);
        draw_margin(series, margin, theme, series_area, buf);
        draw_curve(series, &scale, theme, series_area, buf);
        // The marks need their legend, which is in the heading.
        if has_heading {
            draw_published_points(series, &scale, theme, series_area, buf);
        }
    }

    draw_time_axis(curves, &scale, theme, take_rows(&mut free, 1), buf);
    area.height - free.height
}

/// Lays out the chart's title and its legend.
fn heading<'a>(
    curves: &Curves<'_>,
    all_series: &[Series<'_>],
    theme: &'a Theme,
    width: u16,
) -> Row<'a> {
    let incident = curves.measurements.incident;
    let has_points = all_series.iter().any(|series| !series.published_points().is_empty());
    let is_uneven = !curves.step_times.is_empty() || !incident.clock.then.is_empty();
    let legend: &[&str] = match (has_points, is_uneven) {
        (true, true) => &["● published  uneven time axis"],
        (true, false) => &["● published"],
        (false, true) => &["uneven time axis"],
        (false, false) => &[],
    };
    let title = incident.chart.as_deref().unwrap_or("requests that succeed");
    section_heading(&title.to_uppercase(), legend, theme, width)
}

/// Draws a curve's name and its vertical scale in the first `margin` columns.
fn draw_margin(series: &Series<'_>, margin: u16, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let middle = skip_rows(area, (area.height - 1) / 2);
    Row::new(theme).say(StyleRole::Text, series.label.clone()).draw(middle, buf);

    let ticks: &[(u16, &'static str)] = if area.height > 1 {
        &[(area.y, "100%┤"), (area.bottom() - 1, "0%┤")]
    } else {
        &[(area.y, "0-100% ")]
    };
    for &(y, tick) in ticks {
        let tick_area = Rect { y, height: 1, width: margin, ..area };
        Row::new(theme).say(StyleRole::Muted, tick).draw_right(tick_area, 0, buf);
    }
}

fn draw_published_points(
    series: &Series<'_>,
    scale: &Scale,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    for (sample, value) in series.published_points() {
        let rows_up = (value.clamp(0.0, 1.0) * f64::from(area.height - 1)).round() as u16;
        let cell = (scale.column(sample), area.bottom() - 1 - rows_up);
        glyph(cell, '●', StyleRole::Title, theme, buf);
    }
}

/// The chart's time scale, which maps the index of a measurement sample to a screen column.
struct Scale {
    last: usize,
    x: u16,
    width: u16,
    /// The offset at which each sample begins, in columns.
    starts: Vec<f64>,
}

/// Returns the relative width of a sample on the time axis: 1, or less in a long interval between
/// two steps. The total width of such an interval grows only with the square root of its length.
fn sample_weight(sample: usize, step_times: &[usize], last_sample: usize) -> f64 {
    let (passed, to_come) = step_times.split_at(step_times.partition_point(|&step| step <= sample));
    let interval_start = passed.last().copied().unwrap_or(0);
    let interval_end = to_come.first().copied().unwrap_or(last_sample + 1);
    libm::sqrt(UNCOMPRESSED_SAMPLES_MAX / (interval_end - interval_start) as f64).min(1.0)
}

impl Scale {
    fn new(curves: &Curves<'_>, x: u16, width: u16) -> Scale {
        let last = curves.measurements.incident.last_sample();
        let weight = |sample| sample_weight(sample, curves.step_times, last);
        let total: f64 = (0..=last).map(weight).sum();

        let mut starts = Vec::with_capacity(last + 1);
        let mut weight_before = 0.0;
        for sample in 0..=last {
            starts.push(weight_before / total * f64::from(width));
            weight_before += weight(sample);
        }
        Scale { last, x, width, starts }
    }

    fn column(&self, sample: usize) -> u16 {
        self.x + (self.starts[sample.min(self.last)] as u16).min(self.width - 1)
    }

    /// Lists the samples that begin in a column, or else the one that covers it.
    fn samples(&self, column: u16) -> Range<usize> {
        let first_from = |column| self.starts.partition_point(|&start| start < f64::from(column));
        let end = first_from(column + 1);
        first_from(column).min(end - 1)..end
    }
}

/// Draws one bar per column, for the mean of that column's samples. Future columns get a dot.
fn draw_curve(series: &Series<'_>, scale: &Scale, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let bottom = area.bottom() - 1;
    for column in 0..scale.width {
        let x = scale.x + column;
        let samples = plotted_samples(series, scale.samples(column));
        if samples.is_empty() {
            glyph((x, bottom), '·', StyleRole::Border, theme, buf);
            continue;
        }

        let sum: f64 =
            samples.clone().map(|at| series.run.value(&series.indicator.gauge, at)).sum();
        let mean = sum / samples.len() as f64;
        let style = bar_style(series, samples, mean);
        // Compute the bar's height in eighths of a cell. A bar at 100% stops one eighth short of
        // the top, so that it does not touch the chart row above.
        let eighths = ((mean * f64::from(area.height * 8 - 1)).round() as usize).max(1);
        for (y, cell) in (area.y..=bottom).rev().zip(bar(eighths)) {
            glyph((x, y), cell, style, theme, buf);
        }
    }
}

/// Narrows the samples of one column to those that its bar shows. None is later than now.
fn plotted_samples(series: &Series<'_>, in_column: Range<usize>) -> Range<usize> {
    let now = series.run.current_sample();
    let mut samples = in_column.start..in_column.end.min(now + 1);
    // The latest bar must agree with the status shown above the chart. If the indicator changed
    // state within this column, keep only the samples since that change.
    if samples.contains(&now)
        && let Some(last_in_other_state) =
            samples.clone().rfind(|&at| series.tone_at(at) != series.tone_at(now))
    {
        samples.start = last_in_other_state + 1;
    }
    samples
}

/// Colours a bar by its height: as a failure below 10%, an error below 90%, and otherwise healthy
/// (`Contained`).
fn bar_style(series: &Series<'_>, mut samples: Range<usize>, mean: f64) -> StyleRole {
    // A shallow dip is noise, and not an error, if the indicator stayed good throughout.
    if mean > 0.5 && samples.all(|at| series.tone_at(at) == Some(Tone::Good)) {
        return StyleRole::Contained;
    }
    match mean {
        ..0.1 => StyleRole::Failure,
        0.1..0.9 => StyleRole::Error,
        _ => StyleRole::Contained,
    }
}

/// Draws the chart's time axis. Labels the current time, both ends and the steps, skipping labels
/// that would overlap.
fn draw_time_axis(curves: &Curves<'_>, scale: &Scale, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let run = curves.measurements;
    let mut axis = TimeAxis { theme, area, taken: Vec::new() };
    if !run.is_over() {
        let x = scale.column(run.current_sample());
        let width = "▲ now".width() as u16;
        if x + width <= area.right() {
            axis.draw_label(x, StyleRole::Accent, "▲ now".to_owned(), buf);
        } else {
            axis.draw_label(x + 1 - width, StyleRole::Accent, "now ▲".to_owned(), buf);
        }
    }

    for sample in labelled_samples(curves, scale.last) {
        let label = run.incident.clock.label_at(sample);
        let x = scale.column(sample).min(area.right() - label.width() as u16);
        axis.draw_label(x, StyleRole::Muted, label, buf);
    }
}

/// Lists the samples whose times the axis shows if there is room, the most important first.
fn labelled_samples(curves: &Curves<'_>, last: usize) -> Vec<usize> {
    let clock = &curves.measurements.incident.clock;
    let mut samples = vec![0, last];
    samples.extend_from_slice(curves.step_times);
    samples.extend(clock.scale_changes().filter(|&at| at < last));
    if curves.step_times.is_empty() {
        samples.extend((1..last).filter(|&at| clock.time(at).is_full_hour()));
    }
    samples
}

struct TimeAxis<'a> {
    theme: &'a Theme,
    area: Rect,
    /// The columns of each label that has been drawn.
    taken: Vec<Range<u16>>,
}

impl TimeAxis<'_> {
    /// Draws a label, unless fewer than two blanks would separate it from an earlier one.
    fn draw_label(&mut self, x: u16, style: StyleRole, label: String, buf: &mut Buffer) {
        let width = label.width() as u16;
        let is_clear =
            self.taken.iter().all(|other| x > other.end + 1 || x + width + 1 < other.start);
        if is_clear {
            self.taken.push(x..x + width);
            Row::new(self.theme).say(style, label).draw(Rect { x, width, ..self.area }, buf);
        }
    }
}
