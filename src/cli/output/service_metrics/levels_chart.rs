//! Charts of the service levels over time, in block characters.
//!
//! Each line has a label, a bar for each column of time, and a note. The lines share one time axis.
//!
//! ```text
//! success
//!   all     █████████▇____________________  not recovered
//! p99       ▅▅▅▆▆▅▄▅█▆····················  peak 170 ms
//! injected            ━━━━━
//!           0         20 s      40 s        2 s per column
//! ```
//!
//! `_` is zero, and `·` a column without data. The line `complete`, if present, charts the rate of
//! responses that were not partial.

use std::fmt::Write;

use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::service_levels::{GroupServiceLevel, Recovery, ServiceLevels, Stats};
use faultlab_lab::text::service_levels::recovery;
use faultlab_lab::text::typography::LEVELS;
use faultlab_protocols::oracles::finding::{format_exact, format_rounded};
use faultlab_sim::{Instant, Rate, Span};
use unicode_width::UnicodeWidthStr;

use super::service_level_tables::{label, rows};
use crate::cli::output::text_layout::wrap_hanging;
use crate::tui::widgets::styled_row::padded;

const COLUMNS_MAX: u64 = 45;
const COLUMNS_PER_TICK: usize = 10;
/// Maximum width of a chart's label. A longer label is printed on its own line.
const LABEL_WIDTH_MAX: usize = 20;
const NO_DATA: char = '·';

struct ChartLine {
    label: String,
    bars: String,
    note: String,
}

impl ChartLine {
    fn new(label: &str, bars: String) -> ChartLine {
        ChartLine { label: label.to_owned(), bars, note: String::new() }
    }
}

/// Charts the success rate over time of each request type and traffic source, and the p99 latency
/// of all requests.
pub(crate) fn chart(levels: &ServiceLevels) -> String {
    let step = column_duration(levels.now);
    let overall = levels.series(RequestGroup::All, Instant::ZERO, step);
    let has_faults = !levels.faults.is_empty();

    let mut lines = vec![ChartLine::new("success", String::new())];
    for level in rows(levels) {
        let series = levels.series(level.group, Instant::ZERO, step);
        lines.push(ChartLine {
            label: format!("  {}", label(level)),
            bars: rate_bars(&series, Stats::success_rate),
            note: if has_faults { describe_recovery(level) } else { String::new() },
        });
    }
    if levels.overall().whole_run.partial > 0 {
        lines.push(ChartLine::new("complete", rate_bars(&overall, Stats::complete_rate)));
    }
    lines.extend(p99_line(&overall));
    if has_faults {
        lines.push(ChartLine::new("injected", fault_marks(levels, overall.len(), step)));
    }
    lines.push(ChartLine {
        label: String::new(),
        bars: axis(overall.len(), step),
        note: format!("{} per column", format_exact(step)),
    });
    lay_out(&lines)
}

fn rate_bars(series: &[Stats], rate_of: fn(&Stats) -> Option<Rate>) -> String {
    let parts_per_million = |rate: Rate| u64::from(rate.as_ppm());
    let values = series.iter().map(|stats| rate_of(stats).map(parts_per_million));
    bars(values, parts_per_million(Rate::ALWAYS))
}

/// Charts the p99 latency relative to its peak. Returns `None` if no column has a latency.
fn p99_line(series: &[Stats]) -> Option<ChartLine> {
    let peak = series.iter().filter_map(|stats| stats.p99).max()?;
    let micros = series.iter().map(|stats| stats.p99.map(|p99| p99.0));
    Some(ChartLine {
        label: "p99".to_owned(),
        bars: bars(micros, peak.0),
        note: format!("peak {}", format_rounded(peak)),
    })
}

/// Marks each column in which a fault was in effect.
fn fault_marks(levels: &ServiceLevels, columns: usize, step: Span) -> String {
    let mut marks = String::new();
    for column in 0..columns as u64 {
        let start = Instant(column * step.0);
        let end = Instant((column + 1) * step.0 - 1);
        let has_fault = levels.faults.iter().any(|period| period.overlaps(start, end));
        marks.push(if has_fault { '━' } else { ' ' });
    }
    marks
}

/// Describes how a request type or traffic source recovered from the faults. If it was affected but
/// no request failed, the text starts with the symptom: `slow` or `partial`.
fn describe_recovery(level: &GroupServiceLevel) -> String {
    let is_affected = level.recovery > Recovery::Unaffected;
    let symptom = if !is_affected || level.whole_run.failed() > 0 {
        ""
    } else if level.during.partial > 0 {
        "partial, "
    } else {
        "slow, "
    };
    format!("{symptom}{}", recovery(level.recovery))
}

fn lay_out(lines: &[ChartLine]) -> String {
    let label_widths = lines.iter().map(|line| line.label.width());
    let label_width = label_widths.filter(|width| *width <= LABEL_WIDTH_MAX).max().unwrap_or(0);
    let bars_width = lines.iter().map(|line| line.bars.width()).max().unwrap_or(0);

    let mut text = "\n".to_owned();
    for ChartLine { label, bars, note } in lines {
        let fits = label.width() <= label_width;
        if !fits {
            let _ = writeln!(text, "{label}");
        }
        let label_cell = padded(if fits { label } else { "" }, label_width);
        text += &wrap_hanging(&format!("{label_cell}  {}  ", padded(bars, bars_width)), note);
    }
    text
}

/// Returns the shortest round duration per column (1, 2 or 5 times a power of ten) that fits the
/// run into `COLUMNS_MAX` columns.
fn column_duration(end: Instant) -> Span {
    // The steps are in microseconds, starting at 1 ms.
    let mut steps = (3..).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    Span(steps.find(|step| end.0.div_ceil(*step) <= COLUMNS_MAX).expect("the steps are unbounded"))
}

/// Draws one bar for each value. Only zero gets `_` and only `max` gets the full block, so that 99%
/// does not look like 100%.
fn bars(values: impl Iterator<Item = Option<u64>>, max: u64) -> String {
    // `LEVELS` runs from a blank to a full block. Skip the blank, and scale the values to the rest,
    // rounding down.
    let height_steps = LEVELS.len() as u64 - 2;
    values
        .map(|value| match value {
            None => NO_DATA,
            Some(0) => '_',
            Some(value) => LEVELS[(1 + value * height_steps / max) as usize],
        })
        .collect()
}

fn axis(columns: usize, step: Span) -> String {
    let mut axis = String::new();
    for column in (0..columns).step_by(COLUMNS_PER_TICK) {
        let time =
            if column == 0 { "0".to_owned() } else { format_exact(Span(column as u64 * step.0)) };
        // Pad the axis up to this column, and append the tick's label.
        axis = format!("{axis:column$}{time}");
    }
    axis
}
