//! Finds the lasting effects of faults behind a finding: lost disk state and skewed timestamps.
//!
//! A *finding* is an oracle's report that a property is violated. These effects can long precede
//! its evidence, so `search_roots` uses this module to start the search for causes from them too.

use faultlab_protocols::oracles::{Finding, finding_facts};
use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record};

use super::index::{Index, Memory, first_cause};

/// Lists the nodes whose trace records the finding cites as evidence. If the finding is a safety
/// violation and cites only client records, returns the node that responded to the client instead.
pub(crate) fn evidence_nodes(memory: &dyn Memory, finding: &Finding) -> Vec<Address> {
    let evidence = finding.evidence.iter().chain([&finding.event]);
    let addresses = evidence.filter_map(|id| memory.record(*id)?.who);
    let mut nodes: Vec<Address> = addresses.filter(|address| address.is_node()).collect();
    if nodes.is_empty()
        && finding.violates_guarantee()
        && let Some(node) = responder(memory, finding.event)
    {
        nodes.push(node);
    }
    nodes
}

/// Returns the node whose message caused a client's record, if one did.
fn responder(memory: &dyn Memory, client_record: EventId) -> Option<Address> {
    let cause = first_cause(memory.record(client_record)?)?;
    match memory.record(cause)?.what {
        EventKind::Delivered { from, .. } if from.is_node() => Some(from),
        _ => None,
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
    if index.skewed_timestamps.is_empty() || !finding.violates_guarantee() {
        return None;
    }
    let evidence = finding.evidence.iter().chain([&finding.event]);
    let values = evidence.filter_map(|id| finding_facts::value(memory.record(*id)?));
    let skewed_records = values.filter_map(|value| index.skewed_timestamps.get(&value).copied());
    skewed_records.max_by_key(|id| match &memory.record(*id)?.what {
        EventKind::Noted(ProtocolEvent::ValueStored(stored)) => Some(stored.version),
        _ => None,
    })
}
