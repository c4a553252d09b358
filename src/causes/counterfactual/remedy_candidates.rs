//! Lists the configuration changes to try as remedies, and classifies their effect on the
//! protocol's guarantees.

use crate::lab::scenario::build_simulation::hampers_disks;
use crate::lab::scenario::suggested_overrides;
use crate::lab::session::scenario_variant::{quorums_intersect, tolerates_any_domain};
use crate::lab::{Change, Scenario, Session};
use crate::mechanisms::{self, SafetyRole};
use crate::sim::TraceLevel;
use crate::sim::kernel::faults::disk_writes::{FSYNC, WATCHDOG};
use crate::sim::model::work_queue::{CAPACITY_LIMIT, INBOX_FIRST};
use crate::workloads::register::BREAKER;

/// The effect of a configuration change on the protocol's guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SafetyEffect {
    /// The change restores a protocol rule that safety depends on.
    Guarantee,
    /// The change raises the number of faults that the protocol tolerates.
    Redundancy,
    /// The change affects only timing or load, which can make a violation rare but not impossible.
    Tuning,
    /// The change gives up a guarantee. The string describes the resulting risk.
    Risk(&'static str),
    /// The change disables a protocol rule that safety depends on, and so is never suggested.
    RemovesSafetyRule,
}

pub(crate) fn safety_effect(change: &Change) -> SafetyEffect {
    match change {
        // A repair that nobody waits for can still be on its way at the next read.
        Change::Switch { switch: "read_repair", on: true } => SafetyEffect::Tuning,
        Change::Switch { switch, on } => match (mechanisms::safety_role(switch), on) {
            (SafetyRole::Protects, true) | (SafetyRole::Weakens(_), false) => {
                SafetyEffect::Guarantee
            }
            (SafetyRole::Protects, false) => SafetyEffect::RemovesSafetyRule,
            (SafetyRole::Weakens(risk), true) => SafetyEffect::Risk(risk),
            (SafetyRole::None, _) => SafetyEffect::Tuning,
        },
        Change::Majorities => SafetyEffect::Guarantee,
        Change::Setting(_) if change.setting_name().ends_with(".cache.stale") => {
            SafetyEffect::Guarantee
        }
        Change::Nodes(_) | Change::Spread => SafetyEffect::Redundancy,
        Change::Setting(_) | Change::Algorithm(_) => SafetyEffect::Tuning,
    }
}

/// Lists the configuration changes to try as remedies, most promising first. `written` is the
/// scenario of `session`.
pub(super) fn candidate_changes(session: &Session, written: &Scenario) -> Vec<Change> {
    let mut switches = session.trial(Vec::new(), TraceLevel::Nothing).world().scene().switches;
    // `switches` lists the feature toggles of a run with no faults. Add `WATCHDOG` and
    // `INBOX_FIRST` if they apply, because the simulator lists them only after a relevant fault has
    // been injected.
    if hampers_disks(written) && !switches.iter().any(|(name, _)| *name == WATCHDOG) {
        switches.push((WATCHDOG, false));
    }
    let is_off = |name: &&str| written.switches.iter().any(|it| it.switch == *name && !it.on);
    switches.extend([INBOX_FIRST, FSYNC].into_iter().filter(is_off).map(|name| (name, false)));
    let rules = session.facts().rules;
    switches.retain(|(name, _)| !rules.contains(name));
    switches.extend(rules.iter().copied().filter(is_off).map(|name| (name, false)));
    let mut changes = Change::all(written, &switches);
    if session.custom_protocol().is_none() {
        let faults = session.faults().into_iter();
        let faulty = faults.flat_map(|(it, _)| session.targets_of(it.id).unwrap_or_default());
        let faulty: Vec<_> = faulty.copied().collect();
        // A long run tries only the first few changes.
        let timeouts = suggested_overrides::useful_timeouts(written, &faulty);
        let place = changes.len().min(3);
        changes.splice(place..place, timeouts.into_iter().take(3).map(Change::Setting));
        let mut settings = suggested_overrides::settings(written, &faulty);
        if switches.contains(&(BREAKER, true)) {
            settings.extend(suggested_overrides::client_breaker_settings(written));
        }
        for change in settings.into_iter().map(Change::Setting) {
            if !changes.contains(&change) {
                changes.push(change);
            }
        }
    }
    let is_limited = written.switches.iter().any(|it| it.switch == CAPACITY_LIMIT && it.on);
    let can_overload = written.service.is_some() || is_limited;
    // Do not suggest disabling a protective mechanism, since that could help only by chance. The
    // exception is `retry`: retries can overload the nodes, so disabling them can really help.
    changes.retain(|change| match change {
        Change::Switch { switch, on: false } if safety_effect(change) == SafetyEffect::Tuning => {
            *switch == "retry" && can_overload
        }
        _ => true,
    });
    // As long as the cluster does not survive the loss of its largest zone, adding nodes only
    // changes which zone's failure stops it.
    changes.retain(|change| {
        !matches!(change, Change::Nodes(_))
            || change.apply(written).is_some_and(|larger| tolerates_any_domain(&larger))
    });
    // Drop changes after which quorums no longer overlap, as when nodes are added but the quorum
    // size is fixed.
    let is_sound = |changed: Scenario| quorums_intersect(&changed) || !quorums_intersect(written);
    changes.retain(|it| it.affects(session) && it.apply(written).is_some_and(is_sound));
    changes
}
