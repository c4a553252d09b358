//! Reruns each proposed fix with the other faults, to find those that it makes worse.

use super::fix_settings::with_settings;
use super::{Audit, FAULT_EVENTS_MAX, Fault, FaultResult, Setting, parallel_map};
use crate::lab::service_levels::{ObjectiveResult, Stats};

/// A fault that does more harm with a fix than without it.
#[derive(Clone, Debug)]
pub(crate) struct SideEffect {
    pub fault: Fault,
    pub before: Stats,
    pub after: Stats,
    /// An objective that was met without the fix.
    pub newly_missed: Option<ObjectiveResult>,
}

/// Records the side effects of each fix. If rerunning every fault would exceed `FAULT_EVENTS_MAX`,
/// only the faults of the same service are rerun.
pub(super) fn record(audit: &Audit, rows: &mut [FaultResult], threads: usize) {
    let fixes = || rows.iter().flat_map(FaultResult::fixes);
    let fits = audit.baseline_events * (fixes().count() * rows.len()) as u64 <= FAULT_EVENTS_MAX;
    let mut pairs: Vec<(Vec<Setting>, usize)> = Vec::new();
    for fix in fixes() {
        for (index, row) in rows.iter().enumerate() {
            let is_tried =
                row.fault != fix.fault && (fits || row.fault.service == fix.fault.service);
            let pair = (fix.settings.clone(), index);
            if is_tried && !pairs.contains(&pair) {
                pairs.push(pair);
            }
        }
    }
    let reruns = parallel_map(pairs.len(), threads, |index| {
        let (settings, row) = &pairs[index];
        let changed = with_settings(&audit.scenario, settings).expect("the fix was confirmed");
        audit.run_fault(&changed, rows[*row].fault)
    });
    for ((settings, index), rerun) in pairs.into_iter().zip(reruns) {
        let row = &mut rows[index];
        row.events += rerun.events;
        let newly_missed = rerun.missed_objectives.first().filter(|_| row.is_met()).cloned();
        if newly_missed.is_some() || rerun.harm.loses_more_than(row.harm) {
            let (before, after) = (row.overall.during, rerun.overall.during);
            let effect = SideEffect { fault: row.fault, before, after, newly_missed };
            for fix in rows.iter_mut().flat_map(FaultResult::fixes_mut) {
                fix.side_effects.extend((fix.settings == settings).then(|| effect.clone()));
            }
        }
    }
}
