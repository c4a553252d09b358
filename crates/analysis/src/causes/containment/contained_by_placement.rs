//! Detects when node placement or version diversity kept a fault from affecting a majority.
//!
//! Placement leaves no trace record. Responses to clients show that the other nodes kept serving,
//! and a rerun in which the fault affects a majority shows that placement was the reason.

use faultlab_sim::{
    Address, ClientReport, Domain, EventId, EventKind, FaultId, Input, NodeSelector, Record,
    TimedInput,
};
use faultlab_support::english;

use super::ContainmentEvent;
use crate::causes::trace::index::{Index, Memory, applied_primitive};

/// Returns a containment event for each candidate fault that was confined to one failure domain
/// (such as a zone) holding a minority of the nodes, while the other nodes kept serving.
pub(crate) fn contained_by_placement(
    trace: &dyn Memory,
    index: &Index,
    suspects: &[FaultId],
    inputs: &[TimedInput],
    nodes: u16,
) -> Vec<ContainmentEvent> {
    let mut events = Vec::new();
    for timed in inputs {
        // Consider only the suspects whose first step targets a whole failure domain.
        if let Input::Inject(fault, plan) = &timed.input
            && suspects.contains(fault)
            && let Some((_, primitive)) = plan.steps.first()
            && let (NodeSelector::Domain(domain, _), _) = primitive.groups()
        {
            events.extend(placement_containment(trace, index, *fault, *domain, nodes));
        }
    }
    events
}

/// Returns the containment event for `fault`, if `domain` held a minority of the `nodes` and a
/// later request got a response.
fn placement_containment(
    trace: &dyn Memory,
    index: &Index,
    fault: FaultId,
    domain: Domain,
    nodes: u16,
) -> Option<ContainmentEvent> {
    // Find the record at which the fault was first applied (`PrimitiveApplied`). Its primitive,
    // which `applied_primitive` returns, lists the nodes that the domain resolved to.
    let application = trace.applied_primitives().into_iter().find(
        |record| matches!(record.what, EventKind::PrimitiveApplied { fault: applied, .. } if applied == fault),
    )?;
    let (selector, _) = applied_primitive(application)?.groups();
    let targets = selector.members();
    if targets.is_empty() || targets.len() >= majority(nodes) {
        return None;
    }
    let response = first_response_after(trace, index, application.id)?;

    let (mechanism, verb) = match domain {
        Domain::Version => ("staggered versions", "ran"),
        Domain::Rack | Domain::Zone | Domain::Region => ("anti-affinity", "ran in"),
    };
    let names = english::list(targets, "and");
    let text =
        format!("only {names} {verb} that {}, so the other nodes kept serving", domain.name());
    Some(ContainmentEvent::once(mechanism, response, text, vec![fault]))
}

/// Returns the first response to a client request that started after the record `fault`. It shows
/// that the unaffected nodes kept serving.
fn first_response_after(trace: &dyn Memory, index: &Index, fault: EventId) -> Option<EventId> {
    let is_response =
        |record: &Record| matches!(record.what, EventKind::Client(ClientReport::Returned { .. }));
    // `request_records` holds the records of each request, from its start to its end.
    index
        .request_records
        .iter()
        .filter(|((sender, _), _)| matches!(sender, Address::Client(_)))
        .filter(|(_, records)| records.first().is_some_and(|start| *start > fault))
        .filter_map(|(_, records)| records.last().copied())
        .filter(|last| trace.record(*last).is_some_and(is_response))
        .min()
}

/// Returns the size of a majority of `nodes`.
pub(crate) fn majority(nodes: u16) -> usize {
    usize::from(nodes) / 2 + 1
}
