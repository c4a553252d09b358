//! Detects when node placement or version diversity kept a fault from affecting a majority.
//!
//! Placement leaves no trace record. Responses to clients show that the other nodes kept serving,
//! and a rerun in which the fault affects a majority shows that placement was the reason.

use super::ContainmentEvent;
use crate::causes::trace::index::{Index, Memory};
use crate::english;
use crate::sim::{
    Address, ClientReport, Domain, EventKind, FaultId, Input, NodeSelector, TimedInput,
};

/// Returns a containment event for each candidate fault that was confined to one failure domain
/// (such as a zone) holding a minority of the nodes, while the other nodes kept serving.
pub(crate) fn contained_by_placement(
    memory: &dyn Memory,
    index: &Index,
    (suspects, inputs): (&[FaultId], &[TimedInput]),
    nodes: u16,
) -> Vec<ContainmentEvent> {
    let targets = inputs.iter().filter_map(|placed| {
        let Input::Inject(fault, plan) = &placed.input else { return None };
        let (_, primitive) = plan.steps.first()?;
        let NodeSelector::Domain(domain, _) = primitive.groups().0 else { return None };
        suspects.contains(fault).then_some((*fault, *domain))
    });
    targets.filter_map(|targets| placement_containment(memory, index, targets, nodes)).collect()
}

fn placement_containment(
    memory: &dyn Memory,
    index: &Index,
    (fault, domain): (FaultId, Domain),
    nodes: u16,
) -> Option<ContainmentEvent> {
    let applied = memory.pulled().into_iter().find_map(|record| match &record.what {
        EventKind::Pulled { fault: of, lever: primitive } if *of == fault => {
            Some((record.id, primitive))
        }
        _ => None,
    });
    let (applied, primitive) = applied?;
    let targets = primitive.groups().0.members();
    if targets.is_empty() || targets.len() >= majority(nodes) {
        return None;
    }
    // Find the requests that started after the fault and got a response. They show that the
    // unaffected nodes kept serving.
    let requests =
        index.calls.iter().filter(|((client, _), _)| matches!(client, Address::Client(_)));
    let answers = requests.filter_map(|(_, notes)| {
        let (first, last) = (*notes.first()?, *notes.last()?);
        let returned =
            matches!(memory.record(last)?.what, EventKind::Client(ClientReport::Returned { .. }));
        (first > applied && returned).then_some(last)
    });
    let at = answers.min()?;

    let (by, did) = match domain {
        Domain::Version => ("staggered versions", "ran"),
        Domain::Rack | Domain::Zone | Domain::Region => ("anti-affinity", "ran in"),
    };
    let (names, what) = (english::list(targets, "and"), domain.word());
    let text = format!("only {names} {did} that {what}, so the other nodes kept serving");
    Some(ContainmentEvent::once(by, at, text, vec![fault]))
}

/// Returns the size of a majority of `nodes`.
pub(crate) fn majority(nodes: u16) -> usize {
    usize::from(nodes) / 2 + 1
}
