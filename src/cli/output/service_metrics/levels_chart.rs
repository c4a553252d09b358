//! Charts of the service levels over time, in block characters.

use std::fmt::Write;

use unicode_width::UnicodeWidthStr;

use super::service_level_tables::{label, rows};
use crate::cli::output::text_layout::{padded, wrap_hanging};
use crate::lab::service_levels::{GroupServiceLevel, Recovery, RequestGroup, ServiceLevels, Stats};
use crate::lab::text::service_levels::recovery;
use crate::lab::text::typography::LEVELS;
use crate::oracles::finding::{format_exact, format_rounded};
use crate::sim::{Instant, Rate, Span};

const COLUMNS_MAX: u64 = 45;
const COLUMNS_PER_TICK: usize = 10;
/// Maximum width of a chart's label. A longer label is printed on its own line.
const LABEL_WIDTH_MAX: usize = 20;
const NO_DATA: char = '·';

/// Charts the success rate over time of each request type and traffic source, and the p99 latency
/// of all requests.
pub(crate) fn chart(levels: &ServiceLevels) -> String {
    let step = column_duration(levels.now);
    let series = |group| levels.series(group, Instant::ZERO, step);
    let rates = |series: &[Stats], rate: fn(&Stats) -> Option<Rate>| {
        let values = series.iter().map(|stats| rate(stats).map(|it| u64::from(it.as_ppm())));
        bars(values, u64::from(Rate::ALWAYS.as_ppm()))
    };
    let (all, has_faults) = (series(RequestGroup::All), !levels.faults.is_empty());
    let mut lines = vec![("success".to_owned(), String::new(), String::new())];
    lines.extend(rows(levels).map(|level| {
        let note = if has_faults { describe_recovery(level) } else { String::new() };
        (format!("  {}", label(level)), rates(&series(level.group), Stats::success_rate), note)
    }));
    if levels.overall().whole_run.partial > 0 {
        lines.push(("complete".to_owned(), rates(&all, Stats::complete_rate), String::new()));
    }
    if let Some(peak) = all.iter().filter_map(|stats| stats.p99).max() {
        let p99 = bars(all.iter().map(|stats| stats.p99.map(|p99| p99.0)), peak.0);
        lines.push(("p99".to_owned(), p99, format!("peak {}", format_rounded(peak))));
    }
    if has_faults {
        let mark = |column: u64| {
            let (first, last) = (Instant(column * step.0), Instant((column + 1) * step.0 - 1));
            if levels.faults.iter().any(|it| it.overlaps(first, last)) { '━' } else { ' ' }
        };
        lines.push((
            "injected".to_owned(),
            (0..all.len() as u64).map(mark).collect(),
            String::new(),
        ));
    }
    lines.push((
        String::new(),
        axis(all.len(), step),
        format!("{} per column", format_exact(step)),
    ));
    lay_out(&lines)
}

/// Describes how a request type or traffic source recovered from the faults. If it was affected but
/// no request failed, the text starts with the symptom: `slow` or `partial`.
fn describe_recovery(level: &GroupServiceLevel) -> String {
    let is_hidden = level.recovery > Recovery::Unaffected && level.whole_run.failed() == 0;
    let symptom = match level.during.partial {
        _ if !is_hidden => "",
        0 => "slow, ",
        _ => "partial, ",
    };
    format!("{symptom}{}", recovery(level.recovery))
}

fn lay_out(lines: &[(String, String, String)]) -> String {
    let labels = lines.iter().map(|(label, ..)| label.width());
    let width = labels.filter(|width| *width <= LABEL_WIDTH_MAX).max().unwrap_or(0);
    let columns = lines.iter().map(|(_, bars, _)| bars.width()).max().unwrap_or(0);
    let mut text = "\n".to_owned();
    for (label, bars, note) in lines {
        let fits = label.width() <= width;
        if !fits {
            let _ = writeln!(text, "{label}");
        }
        let label = padded(if fits { label } else { "" }, width);
        text.push_str(&wrap_hanging(&format!("{label}  {}  ", padded(bars, columns)), note));
    }
    text
}

/// Returns the shortest round duration per column (1, 2 or 5 times a power of ten) that fits the
/// run into `COLUMNS_MAX` columns.
fn column_duration(end: Instant) -> Span {
    let mut steps = (3..).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    Span(steps.find(|step| end.0.div_ceil(*step) <= COLUMNS_MAX).expect("the steps are unbounded"))
}

/// Draws one bar for each value. Only zero gets the lowest bar and only `max` gets the highest, so
/// that 99% does not look like 100%.
fn bars(values: impl Iterator<Item = Option<u64>>, max: u64) -> String {
    let between = LEVELS.len() as u64 - 2;
    let bar =
        |value: u64| if value == 0 { '_' } else { LEVELS[(1 + value * between / max) as usize] };
    values.map(|value| value.map_or(NO_DATA, bar)).collect()
}

fn axis(columns: usize, step: Span) -> String {
    let mut axis = String::new();
    for column in (0..columns).step_by(COLUMNS_PER_TICK) {
        let time =
            if column == 0 { "0".to_owned() } else { format_exact(Span(column as u64 * step.0)) };
        axis = format!("{axis:column$}{time}");
    }
    axis
}
