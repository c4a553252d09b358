//! Describes the faults that are not blamed for any finding: whether they were activated, and what
//! they affected.

use std::collections::BTreeSet;

use crate::causes::attribution::Attribution;
use crate::causes::trace::index::Index;
use crate::english;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::{Fault, Session};
use crate::oracles::Signal;
use crate::oracles::client_harm::Harm;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, EventId, EventKind, FaultId, ProcessState, Record, TimedInput};

/// Maximum number of nodes listed by name. The rest are counted.
const LISTED_NODES_MAX: usize = 4;

/// Describes the effects of each fault that is not in `named`, the set of faults already blamed for
/// a finding.
pub fn harmless(session: &Session, named: &BTreeSet<FaultId>) -> Vec<(FaultId, String)> {
    let unblamed = session.faults().into_iter().filter(|(fault, _)| !named.contains(&fault.id));
    let unblamed: Vec<_> = unblamed.map(|(fault, _)| fault).collect();
    if unblamed.is_empty() {
        return Vec::new();
    }
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let touched = affected_messages(session, &index);

    // Nothing shows that a fault was masked if clients were failing anyway.
    let verdict = if has_failure(session) { "not a cause" } else { "masked" };
    let describe = |fault: &Fault| {
        let label = faults::label(&fault.spec);
        match touched.get(&fault.id) {
            None if is_gray(&fault.spec) && is_idle(session, fault) => {
                let names = session.targets_of(fault.id).unwrap_or_default();
                format!(
                    "{label}: not activated, because no client sent a request to {}",
                    english::list(names, "or")
                )
            }
            _ if session.activation_of(fault.id).is_none() => format!("{label}: not activated"),
            None => format!("{label}: {verdict}"),
            Some(target) => {
                let affected = describe_affected(target);
                match spared(session, session.journal(), fault.id) {
                    0 => format!("{label}: {verdict}, after affecting {affected}"),
                    fewer => format!(
                        "{label}: affected {affected}; a rerun without it has {}",
                        english::count(fewer, "fewer failure")
                    ),
                }
            }
        }
    };
    unblamed.iter().map(|fault| (fault.id, describe(fault))).collect()
}

/// Returns how many fewer failures a rerun without `fault` has, or 0 if the difference is within
/// random variation.
pub fn spared(session: &Session, pinned: &[TimedInput], fault: FaultId) -> usize {
    match Attribution::of_fault(session, pinned, fault) {
        Some(blame) => blame.shares().iter().map(|it| it.drop as usize).sum(),
        None => 0,
    }
}

/// Returns whether a fault is a gray failure, visible only to clients of the affected node.
fn is_gray(spec: &FaultSpec) -> bool {
    faults::class(spec).name == crate::faults::classes::gray::GRAY.name
}

/// Returns whether no client has sent anything to the fault's targets since it began.
fn is_idle(session: &Session, fault: &Fault) -> bool {
    let Some(targets) = session.targets_of(fault.id) else { return false };
    let since = session.newest_records().take_while(|record| record.at >= fault.at);
    let mut since = since.filter(|record| matches!(record.who, Some(Address::Client(_))));
    !since.any(|record| matches!(record.what, EventKind::Sent { to, .. } if targets.contains(&to)))
}

/// For each node, the number of messages that a fault affected, and whether the node was down for
/// all of them.
type AffectedMessages = SmallMap<Address, (u32, bool)>;

/// Counts the messages that each fault affected, by recipient.
fn affected_messages(session: &Session, index: &Index) -> SmallMap<FaultId, AffectedMessages> {
    let mut all: SmallMap<FaultId, AffectedMessages> = SmallMap::new();
    for record in session.newest_records() {
        let target = match record.what {
            EventKind::Sent { to, .. } => Some(to),
            EventKind::Delivered { .. } | EventKind::Withheld { .. } => record.who,
            _ => None,
        };
        let Some(target) = target else { continue };
        let faults =
            record.because.iter().filter_map(|cause| fault_behind(session, index, cause.id()));
        for fault in faults {
            let down = index
                .stopped(session, target, record.at)
                .is_some_and(|(l, _)| l == ProcessState::Down);
            let entry = all.entry(fault).or_default().entry(target).or_insert((0, true));
            *entry = (entry.0 + 1, entry.1 && down);
        }
    }
    all
}

/// Returns the fault responsible for trace record `cause`, if that record either applies a fault or
/// is a crash or pause that a fault caused.
fn fault_behind(session: &Session, index: &Index, cause: EventId) -> Option<FaultId> {
    let primitive = index.levers.get(&cause);
    primitive.copied().or_else(|| {
        let stop =
            session.record(cause).filter(|record| matches!(record.what, EventKind::Life(_)))?;
        let why = |record: &Record| {
            record.because.iter().find_map(|cause| index.levers.get(&cause.id())).copied()
        };
        // A node may shut itself down in response to a fault, so also look for the fault among the
        // causes of the event that triggered the shutdown.
        let trigger = || session.record(stop.because.first()?.id());
        why(stop).or_else(|| trigger().and_then(why))
    })
}

/// Formats the affected messages, as in `12 messages to n4 (crashed)`.
fn describe_affected(touched: &AffectedMessages) -> String {
    let all: u32 = touched.values().map(|(count, _)| count).sum();
    let mut names: Vec<String> = touched
        .iter()
        .take(LISTED_NODES_MAX)
        .map(|(who, (_, down))| format!("{who}{}", if *down { " (crashed)" } else { "" }))
        .collect();
    if touched.len() > LISTED_NODES_MAX {
        names.push(format!("{} more", touched.len() - LISTED_NODES_MAX));
    }
    format!("{} to {}", english::count(all, "message"), english::list(&names, "and"))
}

fn has_failure(session: &Session) -> bool {
    session.signals().filter_map(Signal::raised).any(|it| Harm::of(it).is_some())
}
