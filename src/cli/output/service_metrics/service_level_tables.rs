//! Tables of the service levels before, during and after the faults, and of the objectives.
//!
//! A *service level* is the success rate and latency of a group of requests: all of them, one
//! request type or one traffic source. The table of phases has a row for each group. Each *figure*,
//! such as `success`, is a single column whose cells hold the phases side by side:
//!
//! ```text
//!      requests   ────── success ───────
//!                 before  during   after
//! all     1,128     100%    0.5%      0%
//! ```
//!
//! An *objective* (SLO) is a target that the scenario sets for a figure.

use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::service_levels::{
    GroupServiceLevel, Indicator, ObjectiveResult, ServiceLevels, Stats, Status,
};
use faultlab_lab::text::service_levels::{measured, percent, target};
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_support::english;
use itertools::Itertools;

use crate::cli::output::control_characters::single_line;
use crate::cli::output::text_layout::{paragraph, table};

/// Width of one number in the table, such as `99.97%` or `250 ms`.
const FIGURE_WIDTH: usize = 7;

/// A period relative to the faults: before, during or after.
struct Phase {
    heading: &'static str,
    stats: fn(&GroupServiceLevel) -> Stats,
}

/// Builds the columns of the table of phases.
struct PhaseColumns<'a> {
    levels: &'a ServiceLevels,
    phases: Vec<Phase>,
}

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
    let builder = PhaseColumns { levels, phases: phases(levels) };
    let mut columns = vec![
        builder.column("", "", &label),
        builder.column("requests", "", &|level| english::thousands(level.whole_run.requests)),
        builder.figure_column("success", |stats| stats.success_rate().map(percent)),
        builder.figure_column("p50", |stats| stats.p50.map(format_rounded)),
        builder.figure_column("p99", |stats| stats.p99.map(format_rounded)),
    ];
    if levels.overall().whole_run.partial > 0 {
        columns.push(builder.figure_column("complete", |stats| stats.complete_rate().map(percent)));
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

/// Lists the phases that have requests. A run without faults is a single phase.
fn phases(levels: &ServiceLevels) -> Vec<Phase> {
    if levels.faults.is_empty() {
        return vec![Phase { heading: "", stats: |level| level.whole_run }];
    }
    let mut phases = vec![
        Phase { heading: "before", stats: |level| level.before },
        Phase { heading: "during", stats: |level| level.during },
        Phase { heading: "after", stats: |level| level.after },
    ];
    phases.retain(|phase| (phase.stats)(levels.overall()).requests > 0);
    phases
}

impl PhaseColumns<'_> {
    /// Builds a column in which each cell has one figure, such as the p99, for every phase.
    fn figure_column(&self, name: &str, figure: fn(Stats) -> Option<String>) -> Vec<String> {
        let phase_headings = self.side_by_side(&|phase| phase.heading.to_owned());
        let heading = if self.phases.len() > 1 {
            // `before` and `during` are padded with one leading space, which the rule leaves out.
            let width = phase_headings.len() - 1;
            format!("{:─^width$}", format!(" {name} "))
        } else {
            name.to_owned()
        };
        self.column(&heading, &phase_headings, &|level| {
            self.side_by_side(&|phase| figure((phase.stats)(level)).unwrap_or("-".to_owned()))
        })
    }

    /// Joins a right-aligned text for each phase.
    fn side_by_side(&self, text: &dyn Fn(&Phase) -> String) -> String {
        self.phases.iter().map(|phase| format!("{:>FIGURE_WIDTH$}", text(phase))).join(" ")
    }

    /// Builds a column. The line of phase headings is omitted if the run had no faults.
    fn column(
        &self,
        heading: &str,
        phase_headings: &str,
        cell: &dyn Fn(&GroupServiceLevel) -> String,
    ) -> Vec<String> {
        let mut column = vec![heading.to_owned()];
        if !self.levels.faults.is_empty() {
            column.push(phase_headings.to_owned());
        }
        column.extend(rows(self.levels).map(cell));
        column
    }
}

/// Returns an SLO's name as it is written after `--set slo.`, such as `checkout.p99`.
pub(crate) fn objective_name(slo: &ObjectiveResult) -> String {
    format!("{}.{}", single_line(&slo.name), slo.indicator.field())
}

/// Formats a table of the SLOs with their targets, measured values and results.
pub(crate) fn objectives_table(levels: &ServiceLevels, slos: &[ObjectiveResult]) -> String {
    if slos.is_empty() {
        return String::new();
    }
    let column = |heading: &str, cell: fn(&ObjectiveResult) -> String| {
        std::iter::once(heading.to_owned()).chain(slos.iter().map(cell)).collect()
    };
    let columns = [
        column("SLO", objective_name),
        column("target", target),
        column("measured", measured),
        column("requests", |slo| english::thousands(slo.requests)),
        column("result", |slo| status_word(slo.status).to_owned()),
    ];

    let has_latency_slo =
        slos.iter().any(|slo| matches!(slo.indicator, Indicator::P50 | Indicator::P99));
    let note = if has_latency_slo && levels.overall().whole_run.failed() > 0 {
        "Unlike the figures above, a latency SLO also counts how long failed requests waited.\n"
    } else {
        ""
    };
    format!("\n{}{note}", table(&columns))
}

const fn status_word(status: Status) -> &'static str {
    match status {
        Status::Met => "met",
        Status::TooFewRequests => "NOT JUDGED",
        Status::Missed => "MISSED",
    }
}
