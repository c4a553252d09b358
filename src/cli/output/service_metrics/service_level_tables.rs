//! Tables of the service levels before, during and after the faults, and of the objectives.

use crate::cli::output::control_characters::single_line;
use crate::cli::output::text_layout::{paragraph, table};
use crate::english;
use crate::lab::service_levels::{
    GroupServiceLevel, Indicator, ObjectiveResult, RequestGroup, ServiceLevels, Stats, Status,
};
use crate::lab::text::service_levels::{measured, percent, target};
use crate::oracles::finding::format_rounded;

/// Width of one number in the table, such as `99.97%` or `250 ms`.
const FIGURE_WIDTH: usize = 7;

/// A period relative to the faults (before, during or after): its column heading, and a getter for
/// its request statistics.
type Phase = (&'static str, fn(&GroupServiceLevel) -> Stats);

/// Iterates over the table's rows: all requests, then the breakdown by request type and traffic
/// source.
pub(super) fn rows(levels: &ServiceLevels) -> impl Iterator<Item = &GroupServiceLevel> {
    std::iter::once(levels.overall()).chain(levels.breakdown())
}

/// Returns a row's label. Traffic sources get the prefix `from` to distinguish them from request
/// types.
pub(super) fn label(level: &GroupServiceLevel) -> String {
    match level.group {
        RequestGroup::Source(_) => format!("from {}", level.name),
        RequestGroup::All | RequestGroup::Kind(_) => single_line(&level.name),
    }
}

/// Formats a table of success rate and latency before, during and after the faults. Periods without
/// requests are omitted.
pub(crate) fn phases_table(levels: &ServiceLevels) -> String {
    let all: [Phase; 3] =
        [("before", |it| it.before), ("during", |it| it.during), ("after", |it| it.after)];
    let phases: Vec<Phase> = match levels.faults[..] {
        [] => vec![("", |it| it.whole_run)],
        _ => all.into_iter().filter(|(_, of)| of(levels.overall()).requests > 0).collect(),
    };
    let column = |heading: [String; 2], cell: &dyn Fn(&GroupServiceLevel) -> String| {
        // The heading's second line names the phases: before, during and after the faults. Omit
        // that line if the run had no faults.
        let heading = heading.into_iter().take(if levels.faults.is_empty() { 1 } else { 2 });
        heading.chain(rows(levels).map(cell)).collect::<Vec<_>>()
    };
    let across = |cell: &dyn Fn(&Phase) -> String| {
        let cells = phases.iter().map(|phase| format!("{:>FIGURE_WIDTH$}", cell(phase)));
        cells.collect::<Vec<_>>().join(" ")
    };
    let figure = |title: &str, value: fn(Stats) -> Option<String>| {
        let names = across(&|(name, _)| (*name).to_owned());
        let title = if phases.len() > 1 {
            format!("{:─^1$}", format!(" {title} "), names.len() - 1)
        } else {
            title.to_owned()
        };
        let cell = |level: &GroupServiceLevel| {
            across(&|(_, of)| value(of(level)).unwrap_or("-".to_owned()))
        };
        column([title, names], &cell)
    };
    let mut columns = vec![
        column([String::new(), String::new()], &label),
        column(["requests".to_owned(), String::new()], &|it| {
            english::thousands(it.whole_run.requests)
        }),
        figure("success", |stats| stats.success_rate().map(percent)),
        figure("p50", |stats| stats.p50.map(format_rounded)),
        figure("p99", |stats| stats.p99.map(format_rounded)),
    ];
    if levels.overall().whole_run.partial > 0 {
        columns.push(figure("complete", |stats| stats.complete_rate().map(percent)));
    }
    let note = match levels.overall().whole_run.overdue {
        0 => String::new(),
        overdue => paragraph(&format!(
            "Counted as failed: {} in flight for much longer than usual.",
            english::count(overdue, "request")
        )),
    };
    format!("\n{}{note}", table(&columns))
}

/// Returns an SLO's name as it is written after `--set slo.`, such as `checkout.p99`.
pub(crate) fn objective_name(judgement: &ObjectiveResult) -> String {
    format!("{}.{}", single_line(&judgement.name), judgement.indicator.field())
}

/// Formats a table of the SLOs with their targets, measured values and results.
pub(crate) fn objectives_table(levels: &ServiceLevels, judgements: &[ObjectiveResult]) -> String {
    if judgements.is_empty() {
        return String::new();
    }
    let column = |heading: &str, cell: fn(&ObjectiveResult) -> String| {
        std::iter::once(heading.to_owned()).chain(judgements.iter().map(cell)).collect()
    };
    let result = |judgement: &ObjectiveResult| match judgement.status {
        Status::Met => "met".to_owned(),
        Status::TooFewRequests => "NOT JUDGED".to_owned(),
        Status::Missed => "MISSED".to_owned(),
    };
    let columns = [
        column("SLO", objective_name),
        column("target", target),
        column("measured", measured),
        column("requests", |judgement| english::thousands(judgement.requests)),
        column("result", result),
    ];
    let is_latency = |it: &ObjectiveResult| matches!(it.indicator, Indicator::P50 | Indicator::P99);
    let note = if judgements.iter().any(is_latency) && levels.overall().whole_run.failed() > 0 {
        "Unlike the figures above, a latency SLO also counts how long failed requests waited.\n"
    } else {
        ""
    };
    format!("\n{}{note}", table(&columns))
}
