//! The chart of an incident: one curve over time for each status indicator, with markers for the
//! values that the sources document.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, section_heading};
use crate::incidents::{IncidentRun, Indicator, Test, Tone};
use crate::lab::text::typography::bar;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::{Row, glyph};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The columns between a curve's name and its first bar.
const SCALE_WIDTH: u16 = 8;

const WAIT_SAMPLES: f64 = 12.0;

/// What the chart draws.
pub(super) struct Curves<'a> {
    measurements: &'a IncidentRun,
    /// The real incident, if the measurements are those of a what-if.
    baseline: Option<&'a IncidentRun>,
    /// The samples around which the time axis is stretched.
    stops: &'a [usize],
}

impl View<'_> {
    pub(super) fn curves(&self) -> Curves<'_> {
        let baseline = self.baseline.as_ref().map(|it| &it.1);
        Curves { measurements: &self.measurements, baseline, stops: &self.stops }
    }
}

/// Draws the chart of one run on the replay's time axis, and returns the number of rows used.
pub(in crate::tui) fn draw_history(
    day: &IncidentRun,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let stops: BTreeSet<usize> =
        day.incident.actual_run().timeline().iter().map(|it| it.1).collect();
    draw(
        &Curves { measurements: day, baseline: None, stops: &Vec::from_iter(stops) },
        theme,
        area,
        buf,
    )
}

/// One curve of the chart: an indicator's values over time, in the real incident or in an altered
/// rerun.
struct Series<'a> {
    label: String,
    day: &'a IncidentRun,
    indicator: &'a Indicator,
    is_real: bool,
}

fn chart_series<'a>(curves: &'a Curves<'_>) -> Vec<Series<'a>> {
    let band = |indicator: &'a Indicator, day, which: &str, is_real| Series {
        label: format!("{}{which}", indicator.short),
        day,
        indicator,
        is_real,
    };
    let of = |indicator| match curves.baseline {
        None => vec![band(indicator, curves.measurements, "", true)],
        Some(real) => {
            vec![
                band(indicator, real, ", baseline", true),
                band(indicator, curves.measurements, ", what if", false),
            ]
        }
    };
    curves.measurements.incident.indicators.iter().flat_map(of).collect()
}

/// Returns the height of the smallest chart: one row for each curve, and the axis.
pub(super) fn min_height(curves: &Curves<'_>) -> u16 {
    chart_series(curves).len() as u16 + 1
}

/// Draws the chart if it fits. Returns the rows that it used.
pub(super) fn draw(curves: &Curves<'_>, theme: &Theme, area: Rect, buf: &mut Buffer) -> u16 {
    let (bands, least) = (chart_series(curves), min_height(curves));
    let count = bands.len() as u16;
    let margin =
        bands.iter().map(|band| band.label.width() as u16).max().unwrap_or(0) + SCALE_WIDTH;
    if area.height < least || area.width < margin + 12 {
        return 0;
    }
    let (title, mut rest) = split_top(area, u16::from(area.height > least));
    let is_uneven = !curves.stops.is_empty() || !curves.measurements.incident.clock.then.is_empty();
    let has_marks = bands.iter().any(|band| marks(band).next().is_some());
    let legend = [has_marks.then_some("● published"), is_uneven.then_some("uneven time axis")];
    let legend = legend.into_iter().flatten().collect::<Vec<_>>().join("  ");
    let notes = Vec::from_iter(Some(&*legend).filter(|it| !it.is_empty()));
    let heading = curves.measurements.incident.chart.as_deref().unwrap_or("requests that succeed");
    section_heading(&heading.to_uppercase(), &notes, theme, area.width).draw(title, buf);
    let height = (rest.height - 1) / count;
    // Separate the curves with a blank row if each is at least three rows tall.
    let gap = u16::from(height >= 3);
    let scale = Scale::new(curves, area.x + margin, area.width - margin);
    for band in &bands {
        let (place, below) = split_top(rest, height);
        let place = split_top(place, gap).1;
        let middle = split_top(place, (place.height - 1) / 2).1;
        Row::new(theme).say(StyleRole::Text, band.label.clone()).draw(middle, buf);
        let ticks = [(place.y, "100%┤"), (place.bottom() - 1, "0%┤")];
        for (y, tick) in if place.height > 1 { ticks } else { [(place.y, "0-100% "); 2] } {
            let at = Rect { y, height: 1, width: margin, ..place };
            Row::new(theme).say(StyleRole::Muted, tick).draw_right(at, 0, buf);
        }
        draw_curve(band, &scale, theme, place, buf);
        // The marks need their legend, which is in the title.
        for (sample, value) in marks(band).filter(|_| title.height > 0) {
            let up = (value.clamp(0.0, 1.0) * f64::from(place.height - 1)).round() as u16;
            glyph(
                (scale.column(sample), place.bottom() - 1 - up),
                '●',
                StyleRole::Title,
                theme,
                buf,
            );
        }
        rest = below;
    }
    draw_time_axis(curves, &scale, theme, split_top(rest, 1).0, buf);
    title.height + height * count + 1
}

/// The chart's time scale, which maps the index of a measurement sample to a screen column.
struct Scale {
    last: usize,
    x: u16,
    width: u16,
    /// The offset at which each sample begins, in columns.
    starts: Vec<f64>,
}

impl Scale {
    /// Beyond `WAIT_SAMPLES`, the room for a wait between two steps grows with its square root.
    fn new(curves: &Curves<'_>, x: u16, width: u16) -> Scale {
        let (last, stops) = (curves.measurements.incident.last_sample(), curves.stops);
        let weight = |at: usize| {
            let next = stops.partition_point(|it| *it <= at);
            let gap = stops.get(next).unwrap_or(&(last + 1)) - stops[..next].last().unwrap_or(&0);
            libm::sqrt(WAIT_SAMPLES / gap as f64).min(1.0)
        };
        let total: f64 = (0..=last).map(weight).sum();
        let start = |sum: &mut f64, at| {
            Some(std::mem::replace(sum, *sum + weight(at)) / total * f64::from(width))
        };
        Scale { last, x, width, starts: (0..=last).scan(0.0, start).collect() }
    }

    fn column(&self, sample: usize) -> u16 {
        self.x + (self.starts[sample.min(self.last)] as u16).min(self.width - 1)
    }

    /// Lists the samples that begin in a column, or else the one that covers it.
    fn samples(&self, column: u16) -> std::ops::Range<usize> {
        let [start, end] = [column, column + 1]
            .map(|it| self.starts.partition_point(|start| *start < f64::from(it)));
        start.min(end - 1)..end
    }
}

fn draw_curve(band: &Series<'_>, scale: &Scale, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (day, gauge, bottom) = (band.day, &band.indicator.gauge, area.bottom() - 1);
    let tone = |at: usize| day.case_at(&band.indicator.states, at).map(|it| it.tone);
    let now = day.current_sample();
    for column in 0..scale.width {
        let (x, samples) = (scale.x + column, scale.samples(column));
        let mut samples = samples.start..samples.end.min(now + 1);
        // The column at "now" must agree with the headline, so it leaves an earlier state out.
        if samples.contains(&now) {
            samples.start = samples
                .clone()
                .rfind(|at| tone(*at) != tone(now))
                .map_or(samples.start, |at| at + 1);
        }
        if samples.is_empty() {
            glyph((x, bottom), '·', StyleRole::Border, theme, buf);
            continue;
        }
        let mean =
            samples.clone().map(|at| day.value(gauge, at)).sum::<f64>() / samples.len() as f64;
        // A dip that the indicator takes for noise is no error.
        let is_good = |at| tone(at) == Some(Tone::Good);
        let style = match mean {
            _ if samples.clone().all(is_good) && mean > 0.5 => StyleRole::Contained,
            ..0.1 => StyleRole::Failure,
            0.1..0.9 => StyleRole::Error,
            _ => StyleRole::Contained,
        };
        // Compute the bar's height in eighths of a cell. A bar at 100% stops one eighth short of
        // the top, so that it does not touch the chart row above.
        let eighths = ((mean * f64::from(area.height * 8 - 1)).round() as usize).max(1);
        for (y, cell) in (area.y..=bottom).rev().zip(bar(eighths)) {
            glyph((x, y), cell, style, theme, buf);
        }
    }
}

/// Lists the numbers that the sources publish for a curve, each with its sample.
fn marks<'a>(band: &'a Series<'_>) -> impl Iterator<Item = (usize, f64)> + 'a {
    let incident = band.day.incident;
    incident.facts.iter().filter(|_| band.is_real).filter_map(|fact| {
        let Test::Point { gauge, at, is, .. } = &fact.test else { return None };
        (*gauge == band.indicator.gauge).then(|| (incident.clock.sample(*at), *is))
    })
}

/// Draws the chart's time axis. Labels the current time, both ends and the steps, skipping labels
/// that would overlap.
fn draw_time_axis(curves: &Curves<'_>, scale: &Scale, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let clock = &curves.measurements.incident.clock;
    let time = |at: usize| (at, StyleRole::Muted, clock.label_at(at));
    let hours =
        (1..scale.last).filter(|at| curves.stops.is_empty() && clock.time(*at).is_full_hour());
    let hours = curves
        .stops
        .iter()
        .copied()
        .chain(clock.scale_changes().filter(|at| *at < scale.last))
        .chain(hours);
    let now = (!curves.measurements.is_over())
        .then(|| (curves.measurements.current_sample(), StyleRole::Accent, "▲ now".to_owned()));
    let mut used: Vec<(u16, u16)> = Vec::new();
    for (at, style, label) in
        now.into_iter().chain([time(0), time(scale.last)]).chain(hours.map(time))
    {
        let (width, x) = (label.width() as u16, scale.column(at));
        let overflows = x + width > area.right();
        let (x, label) = match overflows {
            true if style == StyleRole::Accent => (x + 1 - width, "now ▲".to_owned()),
            true => (area.right() - width, label),
            false => (x, label),
        };
        if used.iter().all(|(from, to)| x > *to + 1 || x + width + 1 < *from) {
            used.push((x, x + width));
            Row::new(theme).say(style, label).draw(Rect { x, width, ..area }, buf);
        }
    }
}
