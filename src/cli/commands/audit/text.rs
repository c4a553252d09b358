//! The text report of an audit: its setup, and the table of faults.

use std::cmp::Reverse;

use unicode_width::UnicodeWidthStr;

use super::{fault_id, findings_text, service};
use crate::cli::output::control_characters::single_line;
use crate::cli::output::text_layout::{WIDTH, padded, paragraph, wrap_hanging};
use crate::english;
use crate::experiments::audit::{Audit, FaultKind, FaultResult, Verdict};
use crate::lab::scenario::slo::Objectives;
use crate::lab::service_levels::{GroupServiceLevel, Indicator, ObjectiveResult, Recovery, Stats};
use crate::lab::text::service_levels::{describe_objective, percent, recovery};
use crate::oracles::finding::{format_exact, format_over_bound, format_rounded};
use crate::sim::collections::Sort;
use crate::sim::{Rate, Span};

/// Maximum number of request types and traffic sources to name in one row of the audit table.
const GROUPS_MAX: usize = 6;
const HEADINGS: [&str; 7] = ["#", "service", "fault", "lost", "partial", "p99", "SLO"];
const IS_NUMERIC: [bool; 7] = [true, false, false, true, true, true, false];

/// Formats the part of the report that is known before the search for fixes.
pub(super) fn ranking(audit: &Audit, rows: &[FaultResult]) -> String {
    format!("{}\n{}\n", setup(audit), table(audit, rows))
}

pub(super) fn conclusions(audit: &Audit, rows: &[FaultResult]) -> String {
    let with = |verdict| rows.iter().filter(|row| row.verdict() == verdict).count();
    let total = english::count(rows.len(), "fault");
    let verdict = match (audit.verdict(rows), with(Verdict::Missed), with(Verdict::NotJudged)) {
        (Verdict::Met, ..) => format!("The SLO is met with each of the {total}."),
        (Verdict::NotJudged, ..) if rows.iter().any(|row| row.is_cut_short) => {
            "The SLO is not judged, because a run reached the limit on events.".to_owned()
        }
        (Verdict::NotJudged, ..) => {
            "The SLO is not judged, for lack of requests. Raise --duration or the rates.".to_owned()
        }
        (_, 0, _) => "The SLO is missed without a fault.".to_owned(),
        (_, missed, 0) => format!("The SLO is missed with {missed} of {total}."),
        (_, missed, open) => {
            format!("The SLO is missed with {missed} of {total}, and not judged with {open}.")
        }
    };
    let example = fault_id(audit, rows[0].fault);
    let last = format!("{verdict} To open a row in the lab, add `--open 1` or `--open {example}`.");
    let mut sections = findings_text::sections(audit, rows);
    sections.push(paragraph(&last));
    sections.join("\n")
}

fn setup(audit: &Audit) -> String {
    let schedule = &audit.schedule;
    let [start, end, until] =
        [schedule.start, schedule.fault_end(), schedule.run_length()].map(format_exact);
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
    if let rare @ [_, ..] = &audit.rare_groups()[..] {
        let names = english::list(rare, "and");
        text += &paragraph(&format!("Too few requests to judge reliably: {names}."));
    }
    text += if audit.has_default_slo {
        "\nSLO (default, since the file has none)\n"
    } else {
        "\nSLO\n"
    };
    let mut targets: Vec<(Vec<&str>, &Objectives)> = Vec::new();
    for (name, objectives) in audit.scenario.slo.iter() {
        match targets.iter_mut().find(|(_, known)| *known == objectives) {
            Some((names, _)) => names.push(name),
            None => targets.push((vec![name], objectives)),
        }
    }
    for (names, objectives) in targets {
        text += &wrap_hanging(
            "  ",
            &format!("{} for {}", limits(objectives), english::list(&names, "and")),
        );
    }
    if audit.baseline_misses.is_empty() {
        let healthy = describe_requests(&audit.baseline.overall().whole_run);
        let verdict = audit.baseline_unjudged.first().map_or_else(
            || "The SLO is met".to_owned(),
            |it| format!("But {}", describe_objective(it)),
        );
        return text + &paragraph(&format!("Without a fault: {healthy}. {verdict}."));
    }
    let missed: Vec<String> = audit.baseline_misses.iter().map(describe_objective).collect();
    text + &paragraph(&format!(
        "The SLO is already missed without a fault: {}. No fixes are searched for until the graph \
         or its `slo` is changed to meet it.",
        missed.join("; ")
    ))
}

fn limits(objectives: &Objectives) -> String {
    let Objectives { success, complete, p50, p99, recovery, age, dead_letters, .. } = *objectives;
    let rates = [("success", success), ("complete", complete)].into_iter();
    let times = [("p50", p50), ("p99", p99), ("recovery", recovery), ("age", age)].into_iter();
    let rates = rates.filter_map(|(name, rate)| Some(format!("{name} ≥ {}", rate?)));
    let times = times.filter_map(|(name, time)| Some(format!("{name} ≤ {}", format_exact(time?))));
    let dead_letters = dead_letters.map(|count| format!("dead_letters ≤ {count}"));
    rates.chain(times).chain(dead_letters).collect::<Vec<_>>().join(", ")
}

/// Describes a set of requests: `0% lost, 73% partial, p99 81 ms`.
pub(super) fn describe_requests(stats: &Stats) -> String {
    let lost = format!("{} lost", format_percent(stats.failed(), stats));
    let partial =
        (stats.partial > 0).then(|| format!("{} partial", format_percent(stats.partial, stats)));
    let p99 = stats.p99.map(|p99| format!("p99 {}", format_rounded(p99)));
    [Some(lost), partial, p99].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn ppm(count: u64, stats: &Stats) -> u32 {
    (count * 1_000_000).div_ceil(stats.requests.max(1)) as u32
}

pub(super) fn format_percent(count: u64, stats: &Stats) -> String {
    percent(Rate::ppm(ppm(count, stats)))
}

fn table(audit: &Audit, rows: &[FaultResult]) -> String {
    let mut lines = vec![(HEADINGS.map(str::to_owned), String::new())];
    lines.extend(rows.iter().zip(1..).map(|(row, rank)| (cells(audit, row, rank), notes(row))));
    let widths: [usize; 7] = std::array::from_fn(|column| {
        lines.iter().map(|(cells, _)| cells[column].width()).max().unwrap_or(0)
    });
    let mut text = paragraph(
        "Requests during each fault, most harmful first. A partial response lacks an optional \
         dependency. The p99 column covers responses; an objective also counts the wait for a \
         failure.",
    );
    if rows.iter().any(|row| !row.spreads_to.is_empty()) {
        text += "Faults that spread to requests which do not need the service come before all others.\n";
    }
    for (cells, notes) in &lines {
        let aligned = (0..cells.len()).map(|column| match (&cells[column], widths[column]) {
            (cell, width) if IS_NUMERIC[column] => format!("{cell:>width$}"),
            (cell, width) => padded(cell, width),
        });
        let line = aligned.collect::<Vec<_>>().join("  ");
        if line.width() + 2 + notes.width() <= WIDTH || notes.is_empty() {
            text += format!("{line}  {notes}").trim_end();
            text.push('\n');
        } else {
            text += line.trim_end();
            text.push('\n');
            text += &wrap_hanging(&" ".repeat(widths[0] + 4), notes);
        }
    }
    text
}

fn cells(audit: &Audit, row: &FaultResult, rank: usize) -> [String; 7] {
    let during = &row.overall.during;
    let fault = match row.fault.kind {
        FaultKind::Slowdown(by) => format!("slow +{}", format_exact(by)),
        FaultKind::Errors(rate) => format!("{rate} errors"),
        kind => kind.id().replace('-', " "),
    };
    // If the p99 latency is just above an SLO limit, print enough digits that the two do not look
    // equal.
    let latency = |p99: Span| {
        let limits = audit.scenario.slo.iter().filter_map(|(_, objectives)| objectives.p99);
        format_over_bound(p99, limits.filter(|limit| *limit < p99).max().unwrap_or_default())
    };
    [
        rank.to_string(),
        service(audit, row.fault).to_owned(),
        fault,
        format_percent(during.failed(), during),
        format_percent(during.partial, during),
        during.p99.map_or_else(|| "-".to_owned(), latency),
        worst_missed_objective(row).map_or_else(
            || if row.is_met() { "met" } else { "? not judged" }.to_owned(),
            |it| format!("✗ {}", it.indicator.field()),
        ),
    ]
}

/// Returns the notes for a table row: what the overall figures hide, such as request types with
/// uneven losses, or a late recovery.
fn notes(row: &FaultResult) -> String {
    let mut notes = Vec::new();
    if let [first, ..] = &row.spreads_to[..] {
        let groups =
            if *first == row.overall.name { &row.spreads_to[..1] } else { &row.spreads_to };
        notes.push(format!("spreads to {}", english::list(groups, "and")));
    }
    let unjudged = row.unjudged_objectives.first().filter(|_| row.missed_objectives.is_empty());
    notes.extend(unjudged.map(describe_objective));
    let overall = &row.overall.during;
    let lost = |stats: &Stats| ppm(stats.failed(), stats);
    if row.groups.iter().any(|level| lost(&level.during) < lost(overall) / 2)
        || row.groups.iter().any(|level| lost(&level.during) > lost(overall) * 2)
    {
        notes.push(format!("lost: {}", describe_losses(row)));
    }
    // Add a note on the worst missed objective, unless the table row already shows it. For example,
    // a missed success rate is visible in the `lost` column.
    let is_hidden = |it: &&ObjectiveResult| match it.indicator {
        Indicator::Success | Indicator::Goodput => overall.failed() == 0,
        Indicator::Complete
        | Indicator::P50
        | Indicator::P99
        | Indicator::Age
        | Indicator::DeadLetters => true,
        Indicator::Recovery => false,
    };
    notes.extend(worst_missed_objective(row).filter(is_hidden).map(describe_objective));
    let is_late = row.missed_objectives.iter().any(|it| it.indicator == Indicator::Recovery);
    if is_late || row.overall.recovery == Recovery::NotRecovered {
        notes.push(recovery(row.overall.recovery));
    }
    notes.extend(row.is_cut_short.then(|| "stopped at the limit on events".to_owned()));
    notes.join("; ")
}

/// Lists the request types and traffic sources with failed requests, worst first: `checkout 100%,
/// cart 12%`.
pub(super) fn describe_losses(row: &FaultResult) -> String {
    let mut losers: Vec<&GroupServiceLevel> =
        row.groups.iter().filter(|it| it.during.failed() > 0).collect();
    losers.order_by_key(|level| Reverse(ppm(level.during.failed(), &level.during)));
    let loss = |it: &&GroupServiceLevel| {
        format!("{} {}", it.name, format_percent(it.during.failed(), &it.during))
    };
    let mut parts: Vec<String> = losers.iter().take(GROUPS_MAX).map(loss).collect();
    if losers.len() > GROUPS_MAX {
        parts.push(format!("and {} more", losers.len() - GROUPS_MAX));
    }
    parts.join(", ")
}

/// Returns the most important missed objective: the first in the order of `Indicator`, with ties
/// broken by the highest measured value.
fn worst_missed_objective(row: &FaultResult) -> Option<&ObjectiveResult> {
    row.missed_objectives.iter().min_by_key(|it| (it.indicator as u8, Reverse(it.measured)))
}
