//! Reruns each proposed fix with the other faults, to find those that it makes worse.
//!
//! For example, retries that mask errors add load, and so may make a slowdown worse. `rows` holds
//! the audit's result for each fault, along with the fixes found for it.

use faultlab_lab::service_levels::{ObjectiveResult, Stats};

use super::fix_settings::with_settings;
use super::{Audit, FAULT_EVENTS_MAX, Fault, FaultResult, Setting, parallel_map};

/// A fault that does more harm with a fix than without it.
#[derive(Clone, Debug)]
pub struct SideEffect {
    pub fault: Fault,
    /// The requests during the fault, without the fix.
    pub before: Stats,
    /// The requests during the fault, with the fix.
    pub after: Stats,
    /// An objective that was met without the fix.
    pub newly_missed: Option<ObjectiveResult>,
}

/// A run of one fault with another fault's fix applied.
#[derive(PartialEq)]
struct Rerun {
    settings: Vec<Setting>,
    /// Index of the fault's result.
    row: usize,
}

/// Records the side effects of each fix.
pub(super) fn record(audit: &Audit, rows: &mut [FaultResult], threads: usize) {
    let reruns = plan_reruns(audit, rows);
    let results = parallel_map(reruns.len(), threads, |index| {
        let Rerun { settings, row } = &reruns[index];
        let changed = with_settings(&audit.scenario, settings).expect("the fix was confirmed");
        audit.run_fault(&changed, rows[*row].fault)
    });

    for (rerun, with_fix) in reruns.into_iter().zip(results) {
        rows[rerun.row].events += with_fix.events;
        let Some(effect) = side_effect(&rows[rerun.row], &with_fix) else { continue };
        // Several faults may have the same fix. It was rerun only once, so record the side effect
        // on every copy.
        for fix in rows.iter_mut().flat_map(FaultResult::fixes_mut) {
            if fix.settings == rerun.settings {
                fix.side_effects.push(effect.clone());
            }
        }
    }
}

/// Pairs each distinct fix with each other fault. If that would exceed `FAULT_EVENTS_MAX`, a fix is
/// paired only with the faults of the same service.
fn plan_reruns(audit: &Audit, rows: &[FaultResult]) -> Vec<Rerun> {
    let fixes: Vec<_> = rows.iter().flat_map(FaultResult::fixes).collect();
    let events = audit.baseline_events * (fixes.len() * rows.len()) as u64;
    let can_rerun_all = events <= FAULT_EVENTS_MAX;

    let mut reruns = Vec::new();
    for fix in fixes {
        for (row, result) in rows.iter().enumerate() {
            let is_same_service = result.fault.service == fix.fault.service;
            let is_wanted = result.fault != fix.fault && (can_rerun_all || is_same_service);
            let rerun = Rerun { settings: fix.settings.clone(), row };
            if is_wanted && !reruns.contains(&rerun) {
                reruns.push(rerun);
            }
        }
    }
    reruns
}

/// Compares the results of one fault without and with a fix. The fix has a side effect if it breaks
/// an SLO that was met, or if clearly more requests fail. Otherwise returns `None`.
fn side_effect(without_fix: &FaultResult, with_fix: &FaultResult) -> Option<SideEffect> {
    let newly_missed =
        if without_fix.is_met() { with_fix.missed_objectives.first().cloned() } else { None };
    if newly_missed.is_none() && !with_fix.harm.loses_more_than(without_fix.harm) {
        return None;
    }
    Some(SideEffect {
        fault: without_fix.fault,
        before: without_fix.overall.during,
        after: with_fix.overall.during,
        newly_missed,
    })
}
