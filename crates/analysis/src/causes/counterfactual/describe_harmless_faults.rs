//! Describes the faults that are not blamed for any finding: whether they were activated, and what
//! they affected.
//!
//! A fault is *activated* once it has an effect, and *masked* if no client suffers from it. After
//! the fault's label, a description reads like one of these:
//!
//! ```text
//! not activated
//! masked, after affecting 12 messages to n4 (crashed)
//! ```

use std::collections::BTreeSet;

use faultlab_lab::{Fault, Session};
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventId, EventKind, FaultId, ProcessState, Record, TimedInput};
use faultlab_support::english;

use crate::causes::attribution::Attribution;
use crate::causes::trace::index::Index;

/// Maximum number of nodes listed by name. The rest are counted.
const LISTED_NODES_MAX: usize = 4;

/// Describes the effects of each fault that is not in `blamed`, the set of faults already blamed
/// for a finding.
pub fn harmless(session: &Session, blamed: &BTreeSet<FaultId>) -> Vec<(FaultId, String)> {
    let faults = session.faults().into_iter().map(|(fault, _)| fault);
    let unblamed: Vec<Fault> = faults.filter(|fault| !blamed.contains(&fault.id)).collect();
    if unblamed.is_empty() {
        return Vec::new();
    }
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let affected = affected_messages(session, &index);
    // Say "masked" only if the run has no failure. Otherwise it is known only that the fault did
    // not cause the failure.
    let verdict = if has_failure(session) { "not a cause" } else { "masked" };

    let mut descriptions = Vec::new();
    for fault in &unblamed {
        let effects = describe_effects(session, fault, affected.get(&fault.id), verdict);
        descriptions.push((fault.id, format!("{}: {effects}", faults::label(&fault.spec))));
    }
    descriptions
}

/// Says what a fault did. `verdict` is the word for a fault that was activated but did no harm.
fn describe_effects(
    session: &Session,
    fault: &Fault,
    affected: Option<&MessagesByRecipient>,
    verdict: &str,
) -> String {
    let affected_no_message = affected.is_none();
    if affected_no_message && is_gray(&fault.spec) && has_idle_targets(session, fault) {
        let targets = english::list(session.targets_of(fault.id).unwrap_or_default(), "or");
        return format!("not activated, because no client sent a request to {targets}");
    }
    if session.activation_of(fault.id).is_none() {
        return "not activated".to_owned();
    }
    let Some(affected) = affected else { return verdict.to_owned() };

    let messages = describe_messages(affected);
    let failures_avoided = failures_avoided(session, session.journal(), fault.id);
    match failures_avoided {
        0 => format!("{verdict}, after affecting {messages}"),
        fewer => format!(
            "affected {messages}; a rerun without it has {}",
            english::count(fewer, "fewer failure")
        ),
    }
}

/// Returns how many fewer failures a rerun without `fault` has, or 0 if the difference is within
/// random variation.
pub fn failures_avoided(session: &Session, inputs: &[TimedInput], fault: FaultId) -> usize {
    match Attribution::of_fault(session, inputs, fault) {
        Some(blame) => blame.shares().iter().map(|share| share.reduction as usize).sum(),
        None => 0,
    }
}

fn has_failure(session: &Session) -> bool {
    session.signals().filter_map(Signal::raised).any(|finding| Harm::of(finding).is_some())
}

/// Returns whether a fault is a gray failure, visible only to clients of the affected node.
fn is_gray(spec: &FaultSpec) -> bool {
    faults::class(spec).name == faults::classes::gray::GRAY.name
}

/// Returns whether no client has sent anything to the fault's targets since it began.
fn has_idle_targets(session: &Session, fault: &Fault) -> bool {
    let Some(targets) = session.targets_of(fault.id) else { return false };
    let has_request = session
        .newest_records()
        .take_while(|record| record.at >= fault.at)
        .filter(|record| matches!(record.who, Some(Address::Client(_))))
        .any(|record| matches!(record.what, EventKind::Sent { to, .. } if targets.contains(&to)));
    !has_request
}

/// The messages to one node that a fault affected.
struct AffectedMessages {
    count: u32,
    /// Whether the node was down for all of them.
    was_down: bool,
}

type MessagesByRecipient = SmallMap<Address, AffectedMessages>;

/// Counts the messages that each fault affected.
fn affected_messages(session: &Session, index: &Index) -> SmallMap<FaultId, MessagesByRecipient> {
    let mut by_fault: SmallMap<FaultId, MessagesByRecipient> = SmallMap::new();
    for record in session.newest_records() {
        let Some(recipient) = recipient_of(record) else { continue };
        for cause in &record.because {
            let Some(fault) = fault_behind(session, index, cause.id()) else { continue };
            let stopped = index.stopped(session, recipient, record.at);
            let by_recipient = by_fault.entry(fault).or_default();
            let messages = by_recipient
                .entry(recipient)
                .or_insert(AffectedMessages { count: 0, was_down: true });
            messages.count += 1;
            messages.was_down &= matches!(stopped, Some((ProcessState::Down, _)));
        }
    }
    by_fault
}

/// Returns the recipient of the message that `record` sends, delivers or drops.
const fn recipient_of(record: &Record) -> Option<Address> {
    match record.what {
        EventKind::Sent { to, .. } => Some(to),
        EventKind::Delivered { .. } | EventKind::Dropped { .. } => record.who,
        _ => None,
    }
}

/// Returns the fault responsible for trace record `cause`, if that record either applies a fault or
/// is a crash or pause that a fault caused.
fn fault_behind(session: &Session, index: &Index, cause: EventId) -> Option<FaultId> {
    if let Some(fault) = index.fault_records.get(&cause) {
        return Some(*fault);
    }
    // A `StateChanged` record is a change of process state.
    let stop =
        session.record(cause).filter(|record| matches!(record.what, EventKind::StateChanged(_)))?;
    if let Some(fault) = cited_fault(stop, index) {
        return Some(fault);
    }
    // A node may shut itself down in response to a fault, so also look for the fault among the
    // causes of the event that triggered the shutdown.
    let trigger = session.record(stop.because.first()?.id())?;
    cited_fault(trigger, index)
}

/// Returns the first fault among the direct causes of `record`.
fn cited_fault(record: &Record, index: &Index) -> Option<FaultId> {
    record.because.iter().find_map(|cause| index.fault_records.get(&cause.id())).copied()
}

/// Formats the affected messages, as in `12 messages to n4 (crashed)`.
fn describe_messages(affected: &MessagesByRecipient) -> String {
    let total: u32 = affected.values().map(|messages| messages.count).sum();
    let mut names = Vec::new();
    for (node, messages) in affected.iter().take(LISTED_NODES_MAX) {
        names.push(if messages.was_down { format!("{node} (crashed)") } else { node.to_string() });
    }
    if affected.len() > LISTED_NODES_MAX {
        names.push(format!("{} more", affected.len() - LISTED_NODES_MAX));
    }
    format!("{} to {}", english::count(total, "message"), english::list(&names, "and"))
}
