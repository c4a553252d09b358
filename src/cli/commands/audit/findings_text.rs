//! The sections of an audit's text report that follow the table: findings and fixes.
//!
//! An audit injects one fault per run, and each result is a numbered *row* of the table. A *fix* is
//! a change of settings with which the service graph meets its SLO despite a fault. For example:
//!
//! ```text
//! Smallest changes that meet the SLO, each confirmed with the fault (3 seeds) and without it
//!   --set "api.db.pool=20"
//!       for db:slowdown (#3): then 0% lost, p99 629 ms
//! ```
//!
//! A line that begins with `!` warns of a *side effect*, such as another fault that the fix makes
//! worse.

use std::cmp::Reverse;

use faultlab_analysis::experiments::audit::{
    Audit, Edge, Fault, FaultResult, Fix, SEEDS, SearchResult, SideEffect,
};
use faultlab_lab::text::service_levels::describe_objective;
use faultlab_support::english;
use itertools::Itertools;

use super::fault_id;
use super::text::{describe_losses, describe_requests, format_percent};
use crate::cli::output::text_layout::{WIDTH, paragraph, wrap_hanging};

/// A row of the audit table: one fault's result, with its 1-based row number.
struct NumberedRow<'a> {
    number: usize,
    result: &'a FaultResult,
}

/// One change of settings, and its effect on each fault for which it was found.
struct FixGroup<'a> {
    fix: &'a Fix,
    effects: Vec<String>,
}

/// Returns the sections that have any content, each with its heading.
pub(super) fn sections(audit: &Audit, results: &[FaultResult]) -> Vec<String> {
    let rows =
        (1..).zip(results).map(|(number, result)| NumberedRow { number, result }).collect_vec();
    let confirmed_heading = format!(
        "Smallest changes that meet the SLO, each confirmed with the fault ({SEEDS} seeds) and \
         without it"
    );
    let sections = [
        ("Optional dependencies that take requests down", describe_failed_optional(audit, &rows)),
        (&confirmed_heading, describe_fixes(audit, &rows, technical_fix)),
        (
            "Changes that confine the harm to the requests that need the faulty service",
            describe_fixes(audit, &rows, |result| result.containment.as_ref()),
        ),
        (
            "No change that was tried meets the SLO",
            list_unfixed(audit, &rows, |search| matches!(search, SearchResult::Exhausted)),
        ),
        (
            "The search reached its limit on events. Fewer services (--service) or a shorter \
             --duration let it go further.",
            list_unfixed(audit, &rows, |search| matches!(search, SearchResult::Unfinished)),
        ),
        (
            "Single points of failure: these services have one instance. The changes meet the SLO \
             if one instance is lost, though not if all of them hang.",
            describe_fixes(audit, &rows, |result| result.replica_fix.as_ref()),
        ),
        (
            "Product decisions: only making a required dependency optional met the SLO. Users then \
             get partial responses, which may be of no use to them.",
            describe_fixes(audit, &rows, product_decision),
        ),
    ];
    sections
        .into_iter()
        .filter(|(_, body)| !body.is_empty())
        .map(|(heading, body)| paragraph(heading) + &body)
        .collect()
}

/// Returns the fix that meets the SLO, unless it makes a required dependency optional.
fn technical_fix(result: &FaultResult) -> Option<&Fix> {
    result.search.as_ref()?.fix().filter(|fix| !fix.is_product_decision())
}

/// Returns the fix that meets the SLO, if it makes a required dependency optional.
fn product_decision(result: &FaultResult) -> Option<&Fix> {
    result.search.as_ref()?.fix().filter(|fix| fix.is_product_decision())
}

/// Names a fault and its row: `db:hang (#2)`.
fn fault_label(audit: &Audit, number: usize, fault: Fault) -> String {
    format!("{} (#{number})", fault_id(audit, fault))
}

/// Lists the faults whose search for a fix ended in the selected way.
fn list_unfixed(
    audit: &Audit,
    rows: &[NumberedRow],
    is_selected: fn(&SearchResult) -> bool,
) -> String {
    let labels = rows
        .iter()
        .filter(|row| row.result.search.as_ref().is_some_and(is_selected))
        .map(|row| fault_label(audit, row.number, row.result.fault))
        .join(", ");
    if labels.is_empty() { String::new() } else { wrap_hanging("  ", &labels) }
}

/// Describes each fault that made requests fail although it is behind an optional dependency.
fn describe_failed_optional(audit: &Audit, rows: &[NumberedRow]) -> String {
    let mut text = String::new();
    for &NumberedRow { number, result } in rows {
        let dependencies = &result.failed_optional;
        if dependencies.is_empty() {
            continue;
        }
        let during = &result.overall.during;
        let groups = if result.groups.is_empty() {
            String::new()
        } else {
            format!(" ({})", describe_losses(result))
        };
        let sentence = format!(
            "{} loses {} of requests{groups}, although {} {} optional.",
            fault_label(audit, number, result.fault),
            format_percent(during.failed(), during),
            english::list(dependencies.iter().map(|edge| edge_label(audit, *edge)), "and"),
            english::agree(dependencies.len(), "is", "are"),
        );
        text += &wrap_hanging("  - ", &sentence);
    }
    text
}

/// Lists each distinct fix once, with the faults that it addresses. Fixes for the most faults come
/// first.
fn describe_fixes(
    audit: &Audit,
    rows: &[NumberedRow],
    select: fn(&FaultResult) -> Option<&Fix>,
) -> String {
    let mut groups: Vec<FixGroup> = Vec::new();
    for row in rows {
        let Some(fix) = select(row.result) else { continue };
        let fault = fault_label(audit, row.number, fix.fault);
        let effect = format!("for {fault}: then {}", describe_requests(&fix.stats_during_fault));
        match groups.iter_mut().find(|group| group.fix.settings == fix.settings) {
            Some(group) => group.effects.push(effect),
            None => groups.push(FixGroup { fix, effects: vec![effect] }),
        }
    }
    groups.sort_by_key(|group| Reverse(group.effects.len()));

    let mut text = String::new();
    for FixGroup { fix, effects } in groups {
        text += &set_flags(&settings(audit, fix));
        for effect in effects {
            text += &wrap_hanging("      ", &effect);
        }
        for caveat in caveats(audit, rows, fix) {
            text += &wrap_hanging("      ! ", &caveat);
        }
    }
    text
}

/// Lists the calls that a fix may repeat, and the faults that it makes worse.
fn caveats(audit: &Audit, rows: &[NumberedRow], fix: &Fix) -> Vec<String> {
    let mut caveats = Vec::new();
    if !fix.repeated_calls.is_empty() {
        let calls =
            english::list(fix.repeated_calls.iter().map(|edge| edge_label(audit, *edge)), "and");
        caveats.push(format!("calls {calls} can then be repeated, and must be idempotent"));
    }
    for row in rows {
        let fault = row.result.fault;
        if let Some(effect) = fix.side_effects.iter().find(|effect| effect.fault == fault) {
            let label = fault_label(audit, row.number, fault);
            caveats.push(format!("worse for {label}: {}", describe_side_effect(effect)));
        }
    }
    caveats
}

/// Says how a fix makes another fault worse. It quotes the share of requests lost during that
/// fault, unless those figures would not show the harm.
fn describe_side_effect(effect: &SideEffect) -> String {
    let lost_before = format_percent(effect.before.failed(), &effect.before);
    let lost_after = format_percent(effect.after.failed(), &effect.after);
    let looks_unchanged = lost_before == lost_after;
    let loses_more = effect.after.failed() > effect.before.failed();
    let comparison = format!("{lost_after} lost instead of {lost_before}");

    // "2% lost instead of 2%" would explain nothing, so name the objective that is now missed.
    if let Some(objective) = &effect.newly_missed {
        return if looks_unchanged { describe_objective(objective) } else { comparison };
    }
    if loses_more && !looks_unchanged {
        return comparison;
    }
    // The totals during the fault show no rise, so the harm is elsewhere.
    "more requests are lost after the fault, or of one kind".to_owned()
}

/// Names a dependency: `api → db`.
fn edge_label(audit: &Audit, edge: Edge) -> String {
    let (caller, callee) = caller_and_callee(audit, edge);
    format!("{caller} → {callee}")
}

/// Returns the names of a dependency's caller and callee.
pub(super) fn caller_and_callee(audit: &Audit, edge: Edge) -> (&str, &str) {
    let services = &audit.service_graph.services;
    let caller = &services[edge.caller];
    let callee = &services[caller.dependencies[edge.dependency_index]];
    (&caller.name, &callee.name)
}

/// Formats the settings of a fix in the syntax of `--set`.
pub(super) fn settings(audit: &Audit, fix: &Fix) -> Vec<String> {
    fix.settings.iter().map(|setting| setting.text(&audit.scenario)).collect()
}

/// Formats settings as `--set` flags that can be pasted into a shell.
fn set_flags(settings: &[String]) -> String {
    let single_line = format!("  --set \"{}\"\n", settings.join(", "));
    if single_line.len() <= WIDTH {
        return single_line;
    }
    settings.iter().map(|setting| format!("  --set \"{setting}\"")).join(" \\\n") + "\n"
}
