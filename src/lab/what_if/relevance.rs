//! Which changes are meant for a fault, and which have nothing to act on.
//!
//! This only orders a menu. Whether a defence helps is for the comparison to show.

use crate::faults::FaultSpec;
use crate::lab::assessment::{AssessedFault, FaultEffect};
use crate::lab::scenario::overrides;
use crate::lab::{Change, Scenario, Session};
use crate::protocols::ProtocolSpec;
use crate::protocols::common::fault_bounds::bound;
use crate::workloads::Probe;

/// A monitor whose checks are frequent enough to notice that some requests fail.
const DEEP_MONITOR: &str = "monitors = [(probe: Deep, interval: \"200ms\", failure_threshold: 2)]";

/// The kind of fault without which a mechanism does nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prerequisite {
    CorruptData,
    ClockJump,
    Forgery,
}

/// Returns whether a change adds or removes something that is meant for the fault.
pub(crate) fn is_defence(change: &Change, fault: &AssessedFault, scenario: &Scenario) -> bool {
    use FaultEffect as E;
    let is_crash = fault.effect == E::NodesDown;
    let is_lie = matches!(fault.effect, E::ConflictingMessages | E::FalseMessages);
    let now = scenario.bound();
    match change {
        Change::Switch { switch, .. } => switches_against(fault).contains(switch),
        Change::Majorities => is_crash || fault.is_partition(),
        Change::Spread => matches!(fault.fault.spec.inner(), FaultSpec::Correlated { .. }),
        Change::Nodes(nodes) => {
            let then = bound(&scenario.protocol, *nodes);
            is_crash && then.down > now.down || is_lie && then.liars > now.liars
        }
        Change::Algorithm("pbft") => is_lie && now.liars == 0,
        Change::Algorithm("three-phase-commit") => {
            is_crash && matches!(scenario.protocol, ProtocolSpec::TwoPhaseCommit(_))
        }
        Change::Algorithm(_) => false,
        Change::Setting(text) => concerns_faulty_service(text, fault, scenario),
    }
}

fn switches_against(fault: &AssessedFault) -> &'static [&'static str] {
    use FaultEffect as E;
    let spec = fault.fault.spec.inner();
    match fault.effect {
        _ if matches!(spec, FaultSpec::Config { .. }) => &["staged_rollout"],
        _ if fault.is_gray() => &["deep_check", "synthetic", "anomaly", "ejection"],
        _ if fault.is_partition() => &[
            "check_quorum",
            "pre_vote",
            "read_index",
            "fencing",
            "check_lease",
            "sloppy",
            "reconciliation",
            "cooperative",
            "reconnect",
            "anti_entropy",
        ],
        E::NodesDown if matches!(spec, FaultSpec::CrashRecovery { .. }) => {
            &["sync_first", "catch_up", "reconciliation", "read_repair", "anti_entropy"]
        }
        E::NodesDown => &["cooperative", "copy_first", "sloppy"],
        E::LostOutbound | E::LostInbound | E::LostBothWays => {
            &["retry", "idempotency", "check_quorum", "read_repair", "anti_entropy", "suspicion"]
        }
        E::Paused | E::DelayedMessages => {
            &["inbox_first", "pre_vote", "read_index", "fencing", "check_lease", "suspicion"]
        }
        E::WrongClock => &["monotonic_clock", "fencing", "ask_first"],
        E::PendingWrites => &["disk_watchdog"],
        E::UnsyncedWrites => &["sync_first"],
        E::CorruptData => &["checksum", "scrub"],
        E::ConflictingMessages | E::FalseMessages | E::ReplayedMessages => {
            &["signatures", "update_signatures", "incarnation_signatures"]
        }
        E::ExtraLoad => &["load_shedding", "bulkhead", "deadlines", "retry_budget", "backoff"],
        E::DroppedRequests | E::DelayedRequests | E::StaleData | E::WrongSettings => &[],
    }
}

/// Returns whether an override changes a service with the fault, or a call to it.
fn concerns_faulty_service(text: &str, fault: &AssessedFault, scenario: &Scenario) -> bool {
    let (Some(graph), Ok((path, _))) = (scenario.service_graph(), overrides::parts(text)) else {
        return false;
    };
    graph.parts.iter().any(|service| {
        service.copies().any(|node| fault.targets.contains(&node))
            && path.split('.').any(|name| name == service.name)
    })
}

/// Returns the change that gives a cluster a deep health check, if that is meant for the fault and
/// no monitor has one.
pub(crate) fn deep_health_check(fault: &AssessedFault, scenario: &Scenario) -> Option<Change> {
    let has_one = scenario.monitors.iter().any(|monitor| monitor.probe == Probe::Deep);
    let is_wanted = fault.is_gray() && !has_one && scenario.services().is_none();
    is_wanted.then(|| Change::Setting(DEEP_MONITOR.to_owned()))
}

/// Returns the fault that a mechanism needs, if the run neither has nor schedules one.
pub(crate) fn missing_prerequisite(change: &Change, session: &Session) -> Option<Prerequisite> {
    use FaultEffect as E;
    let (prerequisite, effects): (_, &[E]) = match change {
        Change::Switch { switch: "checksum" | "scrub", .. } => {
            (Prerequisite::CorruptData, &[E::CorruptData])
        }
        Change::Switch { switch: "monotonic_clock", .. } => {
            (Prerequisite::ClockJump, &[E::WrongClock])
        }
        Change::Switch { switch: "update_signatures" | "incarnation_signatures", .. } => {
            (Prerequisite::Forgery, &[E::FalseMessages, E::ConflictingMessages, E::CorruptData])
        }
        _ => return None,
    };
    let so_far = session.faults().into_iter().map(|(fault, _)| fault.spec);
    let scheduled = session.scenario().faults.iter().map(|planned| planned.fault.clone());
    let mut all = so_far.chain(scheduled);
    let has_one = all.any(|spec| effects.contains(&FaultEffect::from_fault(spec.inner())));
    (!has_one).then_some(prerequisite)
}
