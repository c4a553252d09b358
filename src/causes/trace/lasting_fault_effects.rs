//! Finds the lasting effects of faults behind a finding: lost disk state and skewed timestamps.

use super::index::{Index, Memory};
use crate::oracles::{Finding, finding_facts};
use crate::sim::{Address, EventId, EventKind, ProtocolEvent, Record};

/// Lists the nodes whose trace records the finding cites as evidence. If the finding is a safety
/// violation and cites only client records, returns the node that responded to the client instead.
pub(crate) fn evidence_nodes(memory: &dyn Memory, finding: &Finding) -> Vec<Address> {
    let evidence = finding.evidence.iter().chain([&finding.event]);
    let nodes = evidence.filter_map(|id| memory.record(*id)?.who);
    let nodes: Vec<Address> = nodes.filter(|who| who.is_node()).collect();
    if !nodes.is_empty() || !finding.violates_guarantee() {
        return nodes;
    }
    let delivery = memory.record(finding.event).and_then(|record| record.because.first());
    match delivery.and_then(|delivery| memory.record(delivery.id())).map(|delivery| &delivery.what)
    {
        Some(EventKind::Delivered { from, .. }) if from.is_node() => vec![*from],
        _ => nodes,
    }
}

/// Returns the number of writes that a node's disk had lost when it restarted, if any.
pub(crate) fn writes_lost_at_boot(memory: &dyn Memory, boot: &Record) -> Option<u64> {
    let mut causes = boot.because.iter().filter_map(|cause| memory.record(cause.id()));
    causes.find_map(|cause| match cause.what {
        EventKind::Forgot { writes } => Some(writes),
        _ => None,
    })
}

/// Returns the trace record at which a node with a skewed clock timestamped a value involved in the
/// finding. If there are several, returns the one with the highest version.
pub(crate) fn skewed_timestamp_record(
    memory: &dyn Memory,
    index: &Index,
    finding: &Finding,
) -> Option<EventId> {
    if index.misdated.is_empty() || !finding.violates_guarantee() {
        return None;
    }
    let evidence = finding.evidence.iter().chain([&finding.event]);
    let values = evidence.filter_map(|id| finding_facts::value(memory.record(*id)?));
    let stamps = values.filter_map(|value| index.misdated.get(&value).copied());
    stamps.max_by_key(|id| match memory.record(*id).map(|record| &record.what) {
        Some(EventKind::Noted(ProtocolEvent::Holds(held))) => Some(held.version),
        _ => None,
    })
}
