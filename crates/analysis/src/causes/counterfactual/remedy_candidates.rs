//! Lists the configuration changes to try as remedies, and classifies their effect on the
//! protocol's guarantees.
//!
//! A change toggles a *switch* (the on/off flag of a mechanism or protocol rule), overrides a
//! setting such as a timeout, or changes the cluster, for example by adding nodes.

use faultlab_lab::scenario::build_simulation::hampers_disks;
use faultlab_lab::scenario::suggested_overrides;
use faultlab_lab::session::scenario_variant::{quorums_intersect, tolerates_any_domain};
use faultlab_lab::{Change, Scenario, Session};
use faultlab_protocols::mechanisms::{self, SafetyRole};
use faultlab_protocols::workloads::register::BREAKER;
use faultlab_sim::TraceLevel;
use faultlab_sim::kernel::faults::disk_writes::{FSYNC, WATCHDOG};
use faultlab_sim::model::work_queue::{CAPACITY_LIMIT, INBOX_FIRST};

/// Maximum number of changes to timeouts that are tried early.
const EARLY_TIMEOUTS_MAX: usize = 3;
/// Number of other changes that are tried before those.
const CHANGES_BEFORE_TIMEOUTS: usize = 3;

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
        // Read repair guarantees nothing: no request waits for the repair, so it can still be in
        // flight at the next read.
        Change::Switch { switch: "read_repair", on: true } => SafetyEffect::Tuning,
        Change::Switch { switch, on } => match (mechanisms::safety_role(switch), on) {
            (SafetyRole::Protects, true) | (SafetyRole::Weakens(_), false) => {
                SafetyEffect::Guarantee
            }
            (SafetyRole::Protects, false) => SafetyEffect::RemovesSafetyRule,
            (SafetyRole::Weakens(risk), true) => SafetyEffect::Risk(risk),
            (SafetyRole::None, _) => SafetyEffect::Tuning,
        },
        // Majority quorums always overlap.
        Change::Majorities => SafetyEffect::Guarantee,
        Change::Setting(_) if change.setting_name().ends_with(".cache.stale") => {
            SafetyEffect::Guarantee
        }
        Change::Nodes(_) | Change::Spread => SafetyEffect::Redundancy,
        Change::Setting(_) | Change::Algorithm(_) => SafetyEffect::Tuning,
    }
}

/// Lists the changes to `scenario` to try as remedies for the failures of `session`, most promising
/// first.
pub(super) fn candidate_changes(session: &Session, scenario: &Scenario) -> Vec<Change> {
    let switches = switch_states(session, scenario);
    let mut changes = Change::all(scenario, &switches);
    if session.custom_protocol().is_none() {
        let has_breaker = switches.contains(&(BREAKER, true));
        add_settings(&mut changes, session, scenario, has_breaker);
    }
    changes.retain(|change| is_worth_trying(change, session, scenario));
    changes
}

fn is_worth_trying(change: &Change, session: &Session, scenario: &Scenario) -> bool {
    let can_help_only_by_chance =
        removes_protection(change, scenario) || adds_too_few_nodes(change, scenario);
    if can_help_only_by_chance {
        return false;
    }
    change.affects(session) && keeps_quorum_overlap(change, scenario)
}

/// Lists the switches that a remedy may toggle, each with whether it is on.
fn switch_states(session: &Session, scenario: &Scenario) -> Vec<(&'static str, bool)> {
    let mut switches = session.trial(Vec::new(), TraceLevel::Nothing).world().scene().switches;
    // `switches` comes from a run with no faults, but the simulator lists some switches only once a
    // relevant fault has been injected. Add the disk watchdog if the scenario has disk faults.
    if hampers_disks(scenario) && !switches.iter().any(|(name, _)| *name == WATCHDOG) {
        switches.push((WATCHDOG, false));
    }
    // Likewise add these two if the scenario switches them off.
    for name in [INBOX_FIRST, FSYNC] {
        if scenario.is_switched_off(name) {
            switches.push((name, false));
        }
    }

    // List the protocol's rules only if they are off.
    let rules = session.facts().rules;
    switches.retain(|(name, _)| !rules.contains(name));
    for &rule in rules {
        if scenario.is_switched_off(rule) {
            switches.push((rule, false));
        }
    }
    switches
}

/// Adds changes to timeouts and other settings. `has_breaker` says whether the clients use a
/// circuit breaker.
fn add_settings(
    changes: &mut Vec<Change>,
    session: &Session,
    scenario: &Scenario,
    has_breaker: bool,
) {
    let mut faulty_nodes = Vec::new();
    for (fault, _) in session.faults() {
        faulty_nodes.extend_from_slice(session.targets_of(fault.id).unwrap_or_default());
    }

    // Put the timeouts near the front, because a long run tries only the first few changes.
    let timeouts = suggested_overrides::useful_timeouts(scenario, &faulty_nodes);
    let early_timeouts = timeouts.into_iter().take(EARLY_TIMEOUTS_MAX).map(Change::Setting);
    let position = changes.len().min(CHANGES_BEFORE_TIMEOUTS);
    changes.splice(position..position, early_timeouts);

    let mut settings = suggested_overrides::settings(scenario, &faulty_nodes);
    if has_breaker {
        settings.extend(suggested_overrides::client_breaker_settings(scenario));
    }
    for change in settings.into_iter().map(Change::Setting) {
        if !changes.contains(&change) {
            changes.push(change);
        }
    }
}

/// Returns whether `change` disables a protective mechanism, which could help only by chance. The
/// exception is `retry`: retries can overload the nodes, so disabling them can really help.
fn removes_protection(change: &Change, scenario: &Scenario) -> bool {
    let Change::Switch { switch, on: false } = change else { return false };
    let has_capacity_limit =
        scenario.switches.iter().any(|planned| planned.switch == CAPACITY_LIMIT && planned.on);
    let can_overload = scenario.service.is_some() || has_capacity_limit;
    let relieves_overload = *switch == "retry" && can_overload;
    safety_effect(change) == SafetyEffect::Tuning && !relieves_overload
}

/// Returns whether `change` adds nodes to a cluster that still does not survive the loss of its
/// largest zone. The added nodes then only change which zone the cluster cannot afford to lose.
fn adds_too_few_nodes(change: &Change, scenario: &Scenario) -> bool {
    matches!(change, Change::Nodes(_))
        && !change.apply(scenario).is_some_and(|larger| tolerates_any_domain(&larger))
}

/// Returns whether `change` is valid, and quorums that overlapped still do. They may not if nodes
/// are added but the quorum size is fixed.
fn keeps_quorum_overlap(change: &Change, scenario: &Scenario) -> bool {
    let Some(changed) = change.apply(scenario) else { return false };
    quorums_intersect(&changed) || !quorums_intersect(scenario)
}
