//! The text report of an audit: its setup, and the table of faults.
//!
//! Each row is the result of one fault. It shows the share of requests that failed (`lost`), the
//! share of responses that lacked an optional dependency (`partial`), and the most important limit
//! of the SLO that was missed:
//!
//! ```text
//! #  service  fault           lost  partial     p99  SLO
//! 1  db       crash           100%       0%       -  ✗ success
//! 2  db       hang          99.97%       0%   48 ms  ✗ success
//! 3  db       slow +500 ms   90.6%       0%  1.03 s  ✗ success
//! ```

use std::cmp::Reverse;

use faultlab_analysis::experiments::audit::{Audit, FaultKind, FaultResult, Verdict};
use faultlab_lab::scenario::slo::Objectives;
use faultlab_lab::service_levels::{
    GroupServiceLevel, Indicator, ObjectiveResult, Recovery, Stats,
};
use faultlab_lab::text::service_levels::{describe_objective, percent, recovery};
use faultlab_protocols::oracles::finding::{format_exact, format_over_bound, format_rounded};
use faultlab_sim::{Rate, Span};
use faultlab_support::english;
use itertools::Itertools;
use unicode_width::UnicodeWidthStr;

use super::{fault_id, findings_text, service_name};
use crate::cli::output::control_characters::single_line;
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};
use crate::tui::widgets::styled_row::padded;

/// Maximum number of request types and traffic sources to name in one row of the audit table.
const GROUPS_MAX: usize = 6;

const COLUMN_COUNT: usize = 7;
const COLUMNS: [(&str, Align); COLUMN_COUNT] = [
    ("#", Align::Right),
    ("service", Align::Left),
    ("fault", Align::Left),
    ("lost", Align::Right),
    ("partial", Align::Right),
    ("p99", Align::Right),
    ("SLO", Align::Left),
];

/// Formats the part of the report that is known before the search for fixes.
pub(super) fn ranking(audit: &Audit, rows: &[FaultResult]) -> String {
    let setup = describe_schedule(audit) + &describe_slo(audit) + &describe_baseline(audit);
    format!("{setup}\n{}\n", table(audit, rows))
}

/// Formats the rest of the report: the findings, the fixes and the verdict.
pub(super) fn conclusions(audit: &Audit, rows: &[FaultResult]) -> String {
    let verdict = describe_verdict(audit, rows);
    let example = fault_id(audit, rows[0].fault);
    let mut sections = findings_text::sections(audit, rows);
    sections.push(paragraph(&format!(
        "{verdict} To open a row in the lab, add `--open 1` or `--open {example}`."
    )));
    sections.join("\n")
}

fn describe_verdict(audit: &Audit, rows: &[FaultResult]) -> String {
    let total = english::count(rows.len(), "fault");
    let missed = rows.iter().filter(|row| row.verdict() == Verdict::Missed).count();
    let unjudged = rows.iter().filter(|row| row.verdict() == Verdict::NotJudged).count();
    match audit.verdict(rows) {
        Verdict::Met => format!("The SLO is met with each of the {total}."),
        Verdict::NotJudged if rows.iter().any(|row| row.is_cut_short) => {
            "The SLO is not judged, because a run reached the limit on events.".to_owned()
        }
        Verdict::NotJudged => {
            "The SLO is not judged, for lack of requests. Raise --duration or the rates.".to_owned()
        }
        Verdict::Missed if missed == 0 => "The SLO is missed without a fault.".to_owned(),
        Verdict::Missed if unjudged == 0 => format!("The SLO is missed with {missed} of {total}."),
        Verdict::Missed => {
            format!("The SLO is missed with {missed} of {total}, and not judged with {unjudged}.")
        }
    }
}

/// Gives the title, and says when each fault starts and ends.
fn describe_schedule(audit: &Audit) -> String {
    let schedule = &audit.schedule;
    let start = format_exact(schedule.start);
    let end = format_exact(schedule.fault_end());
    let until = format_exact(schedule.run_length());
    let mut text = paragraph(&format!("Audit of \"{}\"", single_line(&audit.scenario.title)));
    text += &paragraph(&format!(
        "Each run has one fault from {start} to {end}, and ends at {until} (seed {}). The \
         scenario's own faults are left out.",
        audit.seed
    ));

    if let Some(full) = schedule.shortened_from {
        text += &paragraph(&format!(
            "The runs are shortened because the graph is heavy, so slow health checks and \
             recoveries may not finish. `--duration {full}` gives the full length."
        ));
    }
    if schedule.settling > Span::ZERO {
        let settling = format_exact(schedule.settling);
        text += &paragraph(&format!("Autoscalers get the first {settling} to settle."));
    }
    let rare_groups = audit.rare_groups();
    if !rare_groups.is_empty() {
        let names = english::list(rare_groups, "and");
        text += &paragraph(&format!("Too few requests to judge reliably: {names}."));
    }
    text
}

/// Lists the objectives, which are the limits of the SLO. A *group* is the requests of one type or
/// from one traffic source, and groups with the same objectives share a line.
fn describe_slo(audit: &Audit) -> String {
    let mut groups_by_objectives: Vec<(&Objectives, Vec<&str>)> = Vec::new();
    for (group, objectives) in audit.scenario.slo.iter() {
        match groups_by_objectives.iter_mut().find(|(known, _)| *known == objectives) {
            Some((_, groups)) => groups.push(group),
            None => groups_by_objectives.push((objectives, vec![group])),
        }
    }

    let heading =
        if audit.has_default_slo { "SLO (default, since the file has none)" } else { "SLO" };
    let mut text = format!("\n{heading}\n");
    for (objectives, groups) in groups_by_objectives {
        let line = format!("{} for {}", describe_limits(objectives), english::list(groups, "and"));
        text += &wrap_hanging("  ", &line);
    }
    text
}

fn describe_limits(objectives: &Objectives) -> String {
    let Objectives { success, complete, p50, p99, recovery, age, dead_letters, .. } = *objectives;
    let mut limits = Vec::new();
    for (name, rate) in [("success", success), ("complete", complete)] {
        if let Some(rate) = rate {
            limits.push(format!("{name} ≥ {rate}"));
        }
    }
    for (name, time) in [("p50", p50), ("p99", p99), ("recovery", recovery), ("age", age)] {
        if let Some(time) = time {
            limits.push(format!("{name} ≤ {}", format_exact(time)));
        }
    }
    if let Some(count) = dead_letters {
        limits.push(format!("dead_letters ≤ {count}"));
    }
    limits.join(", ")
}

/// Says whether the baseline, which is the run without a fault, meets the SLO.
fn describe_baseline(audit: &Audit) -> String {
    if !audit.baseline_misses.is_empty() {
        let missed = audit.baseline_misses.iter().map(describe_objective).join("; ");
        return paragraph(&format!(
            "The SLO is already missed without a fault: {missed}. No fixes are searched for until \
             the graph or its `slo` is changed to meet it."
        ));
    }

    let requests = describe_requests(&audit.baseline.overall().whole_run);
    let verdict = match audit.baseline_unjudged.first() {
        Some(objective) => format!("But {}", describe_objective(objective)),
        None => "The SLO is met".to_owned(),
    };
    paragraph(&format!("Without a fault: {requests}. {verdict}."))
}

/// Describes a set of requests: `0% lost, 73% partial, p99 81 ms`.
pub(super) fn describe_requests(stats: &Stats) -> String {
    let mut figures = vec![format!("{} lost", format_percent(stats.failed(), stats))];
    if stats.partial > 0 {
        figures.push(format!("{} partial", format_percent(stats.partial, stats)));
    }
    if let Some(p99) = stats.p99 {
        figures.push(format!("p99 {}", format_rounded(p99)));
    }
    figures.join(", ")
}

/// Formats `count` as a percentage of all requests.
pub(super) fn format_percent(count: u64, stats: &Stats) -> String {
    percent(Rate::ppm(parts_per_million(count, stats)))
}

/// Returns `count` as a share of all requests. Rounds up, so that a single request is never 0.
fn parts_per_million(count: u64, stats: &Stats) -> u32 {
    (count * 1_000_000).div_ceil(stats.requests.max(1)) as u32
}

/// Returns the share of a group's requests that were lost during the fault, in parts per million.
fn loss_rate(group: &GroupServiceLevel) -> u32 {
    parts_per_million(group.during.failed(), &group.during)
}

fn table(audit: &Audit, rows: &[FaultResult]) -> String {
    let headings = COLUMNS.map(|(heading, _)| heading.to_owned());
    let mut lines = vec![headings];
    for (rank, row) in (1..).zip(rows) {
        lines.push(cells(audit, row, rank));
    }
    let aligned = Table::new(&COLUMNS.map(|(_, align)| align)).lines(&lines);
    let table_width = aligned.iter().map(|line| line.trim_end().width()).max().unwrap_or(0);
    // Notes below a row start two columns further in than the service, which follows a gap of two.
    let notes_indent = rows.len().to_string().len() + 4;

    let mut text = paragraph(
        "Requests during each fault, most harmful first. A partial response lacks an optional \
         dependency. The p99 column covers responses; an objective also counts the wait for a \
         failure.",
    );
    if rows.iter().any(|row| !row.spreads_to.is_empty()) {
        text += "Faults that spread to requests which do not need the service come before all others.\n";
    }
    let all_notes = std::iter::once(String::new()).chain(rows.iter().map(notes));
    for (line, notes) in aligned.iter().zip(all_notes) {
        if notes.is_empty() {
            text += line;
        } else if table_width + 2 + notes.width() <= WIDTH {
            text += &wrap_hanging(&padded(line.trim_end(), table_width + 2), &notes);
        } else {
            text += line;
            text += &wrap_hanging(&" ".repeat(notes_indent), &notes);
        }
    }
    text
}

fn cells(audit: &Audit, row: &FaultResult, rank: usize) -> [String; COLUMN_COUNT] {
    let during = &row.overall.during;
    let fault = match row.fault.kind {
        FaultKind::Slowdown(delay) => format!("slow +{}", format_exact(delay)),
        FaultKind::Errors(rate) => format!("{rate} errors"),
        kind => kind.id().replace('-', " "),
    };
    let verdict = match worst_missed_objective(row) {
        Some(objective) => format!("✗ {}", objective.indicator.field()),
        None if row.is_met() => "met".to_owned(),
        None => "? not judged".to_owned(),
    };
    [
        rank.to_string(),
        service_name(audit, row.fault).to_owned(),
        fault,
        format_percent(during.failed(), during),
        format_percent(during.partial, during),
        during.p99.map_or_else(|| "-".to_owned(), |p99| format_p99(audit, p99)),
        verdict,
    ]
}

/// If the p99 latency is just above an SLO limit, prints enough digits that the two do not look
/// equal.
fn format_p99(audit: &Audit, p99: Span) -> String {
    let limits = audit.scenario.slo.iter().filter_map(|(_, objectives)| objectives.p99);
    let highest_exceeded = limits.filter(|limit| *limit < p99).max().unwrap_or_default();
    format_over_bound(p99, highest_exceeded)
}

/// Returns the notes for a table row: what the overall figures hide, such as request types with
/// uneven losses, or a late recovery.
fn notes(row: &FaultResult) -> String {
    let mut notes = Vec::new();
    if let Some(first) = row.spreads_to.first() {
        // A fault *spreads* to the groups that fail although they do not need the faulty service.
        // If the first of those is the group of all requests, naming the others adds nothing.
        let spreads_to_all = *first == row.overall.name;
        let groups =
            if spreads_to_all { first.clone() } else { english::list(&row.spreads_to, "and") };
        notes.push(format!("spreads to {groups}"));
    }
    // If no objective is missed but one is not judged, say which.
    if row.missed_objectives.is_empty()
        && let Some(objective) = row.unjudged_objectives.first()
    {
        notes.push(describe_objective(objective));
    }
    if has_uneven_losses(row) {
        notes.push(format!("lost: {}", describe_losses(row)));
    }
    if let Some(objective) = worst_missed_objective(row)
        && !is_shown_elsewhere(objective, row)
    {
        notes.push(describe_objective(objective));
    }

    let recovers_late =
        row.missed_objectives.iter().any(|objective| objective.indicator == Indicator::Recovery);
    if recovers_late || row.overall.recovery == Recovery::NotRecovered {
        notes.push(recovery(row.overall.recovery));
    }
    if row.is_cut_short {
        notes.push("stopped at the limit on events".to_owned());
    }
    notes.join("; ")
}

/// Returns whether some group's loss rate is less than half, or more than twice, the overall rate.
fn has_uneven_losses(row: &FaultResult) -> bool {
    let overall = loss_rate(&row.overall);
    row.groups.iter().map(loss_rate).any(|rate| rate < overall / 2 || rate > overall * 2)
}

/// Returns whether the row already shows why an objective is missed. A low success rate is visible
/// in the `lost` column, and a late recovery has a note of its own.
fn is_shown_elsewhere(objective: &ObjectiveResult, row: &FaultResult) -> bool {
    match objective.indicator {
        Indicator::Success | Indicator::Goodput => row.overall.during.failed() > 0,
        Indicator::Recovery => true,
        Indicator::Complete
        | Indicator::P50
        | Indicator::P99
        | Indicator::Age
        | Indicator::DeadLetters => false,
    }
}

/// Lists the groups with lost requests, worst first: `checkout 100%, cart 12%`.
pub(super) fn describe_losses(row: &FaultResult) -> String {
    let mut groups: Vec<&GroupServiceLevel> =
        row.groups.iter().filter(|group| group.during.failed() > 0).collect();
    groups.sort_by_key(|group| Reverse(loss_rate(group)));

    let mut losses = Vec::new();
    for GroupServiceLevel { name, during, .. } in groups.iter().take(GROUPS_MAX) {
        losses.push(format!("{name} {}", format_percent(during.failed(), during)));
    }
    if groups.len() > GROUPS_MAX {
        losses.push(format!("and {} more", groups.len() - GROUPS_MAX));
    }
    losses.join(", ")
}

/// Returns the most important missed objective: the first in the order of `Indicator`, with ties
/// broken by the highest measured value.
fn worst_missed_objective(row: &FaultResult) -> Option<&ObjectiveResult> {
    row.missed_objectives
        .iter()
        .min_by_key(|objective| (objective.indicator as u8, Reverse(objective.measured)))
}
