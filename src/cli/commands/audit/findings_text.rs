//! The sections of an audit's text report that follow the table: findings and fixes.

use std::cmp::Reverse;

use super::fault_id;
use super::text::{describe_losses, describe_requests, format_percent};
use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};
use crate::english;
use crate::experiments::audit::{Audit, Edge, Fault, FaultResult, Fix, SEEDS, SearchResult};
use crate::lab::text::service_levels::describe_objective;
use crate::sim::collections::Sort;

/// A row of the audit table (one fault's result), with its 1-based row number.
type NumberedRow<'a> = (usize, &'a FaultResult);

pub(super) fn sections(audit: &Audit, rows: &[FaultResult]) -> Vec<String> {
    let rows: Vec<NumberedRow> = (1..).zip(rows).collect();
    let unfixed = |is_selected: fn(&SearchResult) -> bool| {
        let rows = rows.iter().filter(|(_, row)| row.search.as_ref().is_some_and(is_selected));
        let names: Vec<String> =
            rows.map(|(number, row)| name(audit, *number, row.fault)).collect();
        if names.is_empty() { String::new() } else { wrap_hanging("  ", &names.join(", ")) }
    };
    let confirmed = format!(
        "Smallest changes that meet the SLO, each confirmed with the fault ({SEEDS} seeds) and \
         without it"
    );
    let sections = [
        ("Optional dependencies that take requests down", failed_optional(audit, &rows)),
        (
            &confirmed,
            describe_fixes(audit, &rows, |row| fix(row).filter(|it| !it.is_product_decision())),
        ),
        (
            "Changes that confine the harm to the requests that need the faulty service",
            describe_fixes(audit, &rows, |row| row.containment.as_ref()),
        ),
        (
            "No change that was tried meets the SLO",
            unfixed(|search| matches!(search, SearchResult::Exhausted)),
        ),
        (
            "The search reached its limit on events. Fewer services (--service) or a shorter \
             --duration let it go further.",
            unfixed(|search| matches!(search, SearchResult::Unfinished)),
        ),
        (
            "Single points of failure: these services have one instance. The changes meet the SLO \
             if one instance is lost, though not if all of them hang.",
            describe_fixes(audit, &rows, |row| row.replica_fix.as_ref()),
        ),
        (
            "Product decisions: only making a required dependency optional met the SLO. Users then \
             get partial responses, which may be of no use to them.",
            describe_fixes(audit, &rows, |row| fix(row).filter(|it| it.is_product_decision())),
        ),
    ];
    let shown = sections.into_iter().filter(|(_, body)| !body.is_empty());
    shown.map(|(heading, body)| paragraph(heading) + &body).collect()
}

fn fix(row: &FaultResult) -> Option<&Fix> {
    row.search.as_ref()?.fix()
}

fn name(audit: &Audit, number: usize, fault: Fault) -> String {
    format!("{} (#{number})", fault_id(audit, fault))
}

/// Returns the names of a dependency's caller and callee.
pub(super) fn caller_and_callee(
    audit: &Audit,
    Edge { caller, dependency_index }: Edge,
) -> (&str, &str) {
    let caller = &audit.layout.parts[caller];
    (&caller.name, &audit.layout.parts[caller.needs[dependency_index]].name)
}

/// Formats the settings of a fix in the syntax of `--set`.
pub(super) fn settings(audit: &Audit, fix: &Fix) -> Vec<String> {
    fix.settings.iter().map(|setting| setting.text(&audit.scenario)).collect()
}

fn failed_optional(audit: &Audit, rows: &[NumberedRow]) -> String {
    let finding = |&(number, row): &NumberedRow| {
        let marks = row.failed_optional.iter().map(|edge| caller_and_callee(audit, *edge));
        let marks: Vec<String> = marks.map(|(from, to)| format!("{from} → {to}")).collect();
        let during = &row.overall.during;
        let groups = if row.groups.is_empty() {
            String::new()
        } else {
            format!(" ({})", describe_losses(row))
        };
        let text = format!(
            "{} loses {} of requests{groups}, although {} {} optional.",
            name(audit, number, row.fault),
            format_percent(during.failed(), during),
            english::list(&marks, "and"),
            english::agree(marks.len(), "is", "are"),
        );
        wrap_hanging("  - ", &text)
    };
    rows.iter().filter(|(_, row)| !row.failed_optional.is_empty()).map(finding).collect()
}

/// Lists each distinct fix once, with the faults that it addresses. Fixes for the most faults come
/// first.
fn describe_fixes(
    audit: &Audit,
    rows: &[NumberedRow],
    select: fn(&FaultResult) -> Option<&Fix>,
) -> String {
    let mut changes: Vec<(&Fix, Vec<String>)> = Vec::new();
    for (row, fix) in rows.iter().filter_map(|row| Some((*row, select(row.1)?))) {
        let result = format!(
            "for {}: then {}",
            name(audit, row.0, fix.fault),
            describe_requests(&fix.stats_during_fault)
        );
        match changes.iter_mut().find(|(known, _)| known.settings == fix.settings) {
            Some((_, results)) => results.push(result),
            None => changes.push((fix, vec![result])),
        }
    }
    changes.order_by_key(|(_, results)| Reverse(results.len()));
    let entry = |(fix, results): &(&Fix, Vec<String>)| {
        let results: String = results.iter().map(|result| wrap_hanging("      ", result)).collect();
        flags(&settings(audit, fix)) + &results + &caveats(audit, rows, fix)
    };
    changes.iter().map(entry).collect()
}

fn caveats(audit: &Audit, rows: &[NumberedRow], fix: &Fix) -> String {
    let calls = fix.repeated_calls.iter().map(|edge| caller_and_callee(audit, *edge));
    let calls: Vec<String> = calls.map(|(from, to)| format!("{from} → {to}")).collect();
    let repeats = (!calls.is_empty()).then(|| {
        format!(
            "calls {} can then be repeated, and must be idempotent",
            english::list(&calls, "and")
        )
    });
    let worse = rows.iter().filter_map(|(number, row)| {
        let effect = fix.side_effects.iter().find(|it| it.fault == row.fault)?;
        let [before, after] =
            [effect.before, effect.after].map(|it| format_percent(it.failed(), &it));
        let how = match &effect.newly_missed {
            Some(missed) if before == after => describe_objective(missed),
            None if effect.after.failed() <= effect.before.failed() || before == after => {
                "more requests are lost after the fault, or of one kind".to_owned()
            }
            _ => format!("{after} lost instead of {before}"),
        };
        Some(format!("worse for {}: {how}", name(audit, *number, row.fault)))
    });
    repeats.into_iter().chain(worse).map(|line| wrap_hanging("      ! ", &line)).collect()
}

/// Formats settings as `--set` flags that can be pasted into a shell.
fn flags(settings: &[String]) -> String {
    let line = format!("  --set \"{}\"\n", settings.join(", "));
    if line.len() <= WIDTH {
        return line;
    }
    let flags: Vec<String> = settings.iter().map(|it| format!("  --set \"{it}\"")).collect();
    flags.join(" \\\n") + "\n"
}
