//! The JSON report of an audit.
//!
//! The *baseline* is the run without a fault, and each *row* is the run with one fault. A *group*
//! is the requests of one type or from one traffic source. `during` and `after` hold the request
//! statistics during and after the fault. A *fix* is a change of settings that meets the SLO, and a
//! *containment* only protects the requests that do not need the faulty service.

use faultlab_analysis::experiments::audit::{Audit, FaultKind, FaultResult, Fix, SearchResult};
use faultlab_lab::service_levels::{GroupServiceLevel, ObjectiveResult, Recovery};
use faultlab_lab::{Replay, Session};
use serde_json::{Value, json};

use super::findings_text::{caller_and_callee, settings};
use super::{fault_id, service_name};
use crate::cli::output::service_metrics::service_levels_json::{judgement, stats};

pub(super) fn report(name: &str, audit: &Audit, rows: &[FaultResult], is_met: bool) -> Value {
    let schedule = &audit.schedule;
    let rows_json: Value = (1..).zip(rows).map(|(rank, row)| row_json(audit, row, rank)).collect();
    json!({
        "scenario": name,
        "seed": audit.seed,
        "met": is_met,
        "verdict": audit.verdict(rows),
        "default_slo": audit.has_default_slo,
        "fault_start_us": schedule.start.0,
        "fault_end_us": schedule.fault_end().0,
        "until_us": schedule.run_length().0,
        "shortened": schedule.shortened_from.is_some(),
        "too_few_requests": audit.rare_groups(),
        "baseline": {
            "all": stats(&audit.baseline.overall().whole_run),
            "slo": objectives_json(&audit.baseline.check_objectives(&audit.scenario.slo)),
            "met": audit.baseline_misses.is_empty() && audit.baseline_unjudged.is_empty(),
        },
        "rows": rows_json,
        "events": audit.baseline_events + rows.iter().map(|row| row.events).sum::<u64>(),
    })
}

fn row_json(audit: &Audit, row: &FaultResult, rank: usize) -> Value {
    let failed_optional = row.failed_optional.iter().map(|edge| {
        let (caller, callee) = caller_and_callee(audit, *edge);
        json!({"caller": caller, "dependency": callee})
    });
    let search = row.search.as_ref().map(|search| match search {
        SearchResult::Found(_) => "found",
        SearchResult::Exhausted => "exhausted",
        SearchResult::Unfinished => "unfinished",
    });
    // Create a session only to get a replay token for this fault. There is no need to run it,
    // because a token saved at time zero replays the whole run.
    let session = Session::new(audit.with_fault(&audit.scenario, row.fault), audit.seed);

    let mut object = json!({
        "row": rank,
        "id": fault_id(audit, row.fault),
        "service": service_name(audit, row.fault),
        "fault": row.fault.kind.id(),
        "met": row.is_met(),
        "verdict": row.verdict(),
        "not_judged": objectives_json(&row.unjudged_objectives),
        "spreads_to": row.spreads_to,
        "containment": row.containment.as_ref().map(|fix| fix_json(audit, fix)),
        "missed": objectives_json(&row.missed_objectives),
        "all": level_json(&row.overall),
        "groups": row.groups.iter().map(level_json).collect::<Value>(),
        "failed_optional": failed_optional.collect::<Value>(),
        "cut_short": row.is_cut_short,
        "search": search,
        "fix": row.search.as_ref().and_then(SearchResult::fix).map(|fix| fix_json(audit, fix)),
        "replica_fix": row.replica_fix.as_ref().map(|fix| fix_json(audit, fix)),
        "token": Replay::of(&session).to_token(),
    });
    match row.fault.kind {
        FaultKind::Slowdown(delay) => object["slowdown_us"] = delay.0.into(),
        FaultKind::Errors(rate) => object["error_rate"] = json!(rate),
        FaultKind::Crash | FaultKind::Hang | FaultKind::ReplicaLoss => {}
    }
    object
}

fn fix_json(audit: &Audit, fix: &Fix) -> Value {
    let side_effects = fix
        .side_effects
        .iter()
        .map(|effect| json!({"id": fault_id(audit, effect.fault), "during": stats(&effect.after)}));
    json!({
        "worsens": side_effects.collect::<Value>(),
        "needs_idempotency": !fix.repeated_calls.is_empty(),
        "set": settings(audit, fix),
        "product_decision": fix.is_product_decision(),
        "during": stats(&fix.stats_during_fault),
    })
}

fn level_json(level: &GroupServiceLevel) -> Value {
    json!({
        "name": level.name,
        "during": stats(&level.during),
        "after": stats(&level.after),
        "recovered": level.recovery != Recovery::Unknown && !level.recovery.is_outstanding(),
    })
}

fn objectives_json(objectives: &[ObjectiveResult]) -> Value {
    objectives.iter().map(judgement).collect()
}
