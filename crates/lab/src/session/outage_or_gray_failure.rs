//! Distinguishes a plain node outage from a gray failure or a false alarm.
//!
//! The oracles compare what clients and monitors observe, so a crashed, paused or partitioned node
//! can appear gray until its monitor notices. The screen knows the node's actual state and shows
//! that instead. Verdicts are not affected.
//!
//! In a *gray failure*, clients see errors at a node that its monitor reports as healthy. A *false
//! alarm* is the reverse. An *oracle* is a checker that reports either as a *finding*.

use faultlab_protocols::faults::{Change, Effect, FaultSpec};
use faultlab_protocols::oracles::errors::{false_alarm, gray_failure};
use faultlab_protocols::oracles::state::observed_health::LATELY;
use faultlab_protocols::oracles::{Finding, Subject};
use faultlab_sim::{Address, EventId, FaultId, Instant, ProcessState, Span};

use crate::{FaultStatus, MilestoneEvent, Session};

/// How long clients and monitors may keep reporting an outage after it has ended. This is `LATELY`,
/// the window over which recent requests are counted, plus one second for the last attempts to time
/// out.
const RECOVERY_PERIOD: Span = Span(LATELY.0 + 1_000_000);

/// The reason why a node cannot serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    Crashed,
    Paused,
    Partitioned,
    /// An outage has just ended, and no other fault affects the node.
    Recovering,
}

/// A node's crash, pause, restart or resumption.
struct StateChange {
    state: ProcessState,
    at: Instant,
}

/// Returns the current outage of a node, if it has one.
pub fn current_outage(session: &Session, node: Address) -> Option<Outage> {
    outage_at(session, node, session.clock())
}

/// Returns whether an active gray-failure or false-alarm finding is really a plain outage: its node
/// is crashed, paused, partitioned or just recovering.
pub fn is_plain_outage(session: &Session, finding: &Finding) -> bool {
    was_plain_outage(session, finding.property, finding.subject, session.clock())
}

/// Returns whether a gray-failure or false-alarm finding was really a plain outage at `instant`:
/// its node was crashed, paused, partitioned or just recovering.
pub fn was_plain_outage(
    session: &Session,
    property: &str,
    subject: Subject,
    instant: Instant,
) -> bool {
    let (Subject::Pair(node, _) | Subject::Node(node)) = subject else { return false };
    if property == gray_failure::KIND.property {
        outage_at(session, node, instant).is_some() || is_bystander(session, node)
    } else if property == false_alarm::KIND.property {
        outage_at(session, node, instant).is_some()
    } else {
        false
    }
}

/// Returns whether a node is a service instance that no fault has targeted. Failed requests at such
/// an instance come from a failing dependency or from overload, so they are not reported as a gray
/// failure.
pub fn is_bystander(session: &Session, node: Address) -> bool {
    session.scenario().is_service_graph()
        && !session.faults().iter().any(|(fault, _)| is_target(session, fault.id, node))
}

fn is_target(session: &Session, fault: FaultId, node: Address) -> bool {
    session.targets_of(fault).is_some_and(|targets| targets.contains(&node))
}

/// Returns a node's outage at `instant`. A crash or pause takes precedence over a partition. A node
/// is recovering if one of those ended within `RECOVERY_PERIOD`, and no other fault on the node
/// could explain its errors.
fn outage_at(session: &Session, node: Address, instant: Instant) -> Option<Outage> {
    let is_recent = |end: Instant| instant.since(end) <= RECOVERY_PERIOD;
    let has_just_restarted = match last_state_change(session, node, instant) {
        Some(change) => match change.state {
            ProcessState::Down => return Some(Outage::Crashed),
            ProcessState::Paused => return Some(Outage::Paused),
            ProcessState::Up => is_recent(change.at),
        },
        None => false,
    };

    let mut has_just_reconnected = false;
    let mut has_other_fault = false;
    for (fault, _) in session.faults() {
        if fault.at > instant || !is_target(session, fault.id, node) {
            continue;
        }
        // A fault that was already healed matters only if it was a recent partition.
        if let Some(end) = healed_at(session, fault.id)
            && end <= instant
        {
            has_just_reconnected |= is_partition(&fault.spec) && is_recent(end);
            continue;
        }
        if is_partition(&fault.spec) {
            return Some(Outage::Partitioned);
        }
        has_other_fault |= !ends_on_restart(&fault.spec);
    }

    if has_other_fault {
        return None;
    }
    (has_just_restarted || has_just_reconnected).then_some(Outage::Recovering)
}

/// Returns the last crash, pause, restart or resumption of a node up to an instant.
fn last_state_change(session: &Session, node: Address, instant: Instant) -> Option<StateChange> {
    let member = session.oracles().truth().member(node)?;
    // `changed` is the record of the node's latest state change, or the default if it has had none.
    if member.changed == EventId::default() {
        return None;
    }
    let changed_at = time_of(session, member.changed);
    if changed_at <= instant {
        return Some(StateChange { state: member.process_state, at: changed_at });
    }

    // The latest change came after `instant`, so search the timeline for an earlier one.
    let mut earlier = session.milestones().rev().skip_while(|milestone| milestone.at > instant);
    earlier.find_map(|milestone| match milestone.event {
        MilestoneEvent::StateChanged(address, state) if address == node => {
            Some(StateChange { state, at: milestone.at })
        }
        _ => None,
    })
}

fn healed_at(session: &Session, fault: FaultId) -> Option<Instant> {
    let healing = session
        .status_changes()
        .find(|change| change.fault == fault && change.status == FaultStatus::Healed)?;
    Some(time_of(session, healing.record))
}

/// Returns the time of a trace record, or time zero if the record is no longer in memory.
fn time_of(session: &Session, record: EventId) -> Instant {
    session.record(record).map_or(Instant::ZERO, |record| record.at)
}

fn is_partition(spec: &FaultSpec) -> bool {
    match spec {
        FaultSpec::After { fault, .. } => is_partition(fault),
        FaultSpec::Partition { .. }
        | FaultSpec::Correlated { effect: Effect::CutOff, .. }
        | FaultSpec::Config { change: Change::DropPeers, .. } => true,
        _ => false,
    }
}

/// Returns whether a fault only stops a node temporarily, and so has no further effect once the
/// node is running again.
fn ends_on_restart(spec: &FaultSpec) -> bool {
    match spec {
        FaultSpec::After { fault, .. } => ends_on_restart(fault),
        FaultSpec::CrashRecovery { .. }
        | FaultSpec::Pause { .. }
        | FaultSpec::Kill { .. }
        | FaultSpec::Correlated { effect: Effect::PowerLoss, .. } => true,
        _ => false,
    }
}
