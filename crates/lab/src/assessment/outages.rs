//! Classifies what it means for a system that certain nodes are down.
//!
//! For example, take five Raft nodes, of which a write needs three. A crash of two only reduces the
//! redundancy, but a crash of three loses the quorum.

use faultlab_protocols::faults::{Effect, FaultSpec};
use faultlab_protocols::protocols::facts::{Leadership, Sign};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::Address;

use super::{AssessedFault, Assessment};

/// What it means for the protocol that certain nodes are down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outage {
    /// Every node is down.
    Total,
    /// Fewer voters are running than a write needs.
    QuorumLost,
    /// Every instance of the named service is down.
    Service(String),
    /// The fixed coordinator or commander is down.
    Coordinator(Address),
    /// A write needs every node, and these are down.
    Required(Vec<Address>),
    /// Enough nodes are left, but rounds time out when it is a crashed node's turn to lead.
    FailedRounds,
    /// Enough replicas or instances are left.
    ReducedRedundancy,
    /// These nodes are down. They are neither voters nor replicas of a service.
    Nodes(Vec<Address>),
}

/// Returns the outage that stops all writes now, whichever faults led to it.
pub(super) fn present(run: &Assessment<'_>) -> Option<Outage> {
    let cluster = &run.cluster;
    if cluster.running == 0 && !cluster.crashed.is_empty() && !run.is_service_graph() {
        return Some(Outage::Total);
    }
    let voting = cluster.voting.as_ref()?;
    // If a write needs every voter, `classify` reports a crash as `Outage::Required` instead.
    (voting.is_lost() && voting.spare() > 0).then_some(Outage::QuorumLost)
}

/// Classifies the loss of `nodes` through `fault`.
pub(super) fn classify(run: &Assessment<'_>, fault: &AssessedFault, nodes: Vec<Address>) -> Outage {
    if let Some(flow) = &run.flow {
        return service_outage(&flow.layout, &nodes);
    }
    let cluster = &run.cluster;
    if let Some(coordinator) = cluster.coordinator
        && nodes.contains(&coordinator)
    {
        return Outage::Coordinator(coordinator);
    }

    let Some(voting) = &cluster.voting else { return Outage::Nodes(nodes) };
    let lost_voters = nodes.iter().filter(|node| voting.voters.contains(node)).count();
    if lost_voters == 0 {
        return Outage::Nodes(nodes);
    }
    if voting.spare() == 0 {
        return Outage::Required(nodes);
    }
    if lost_voters > voting.spare() {
        // A rollout or a crash loop takes its targets down at different times, so their number does
        // not show that a quorum was lost.
        return if crashes_all_at_once(fault) { Outage::QuorumLost } else { Outage::Nodes(nodes) };
    }
    if cluster.leadership == Leadership::Rotating && has_timed_out_round(fault) {
        return Outage::FailedRounds;
    }
    Outage::ReducedRedundancy
}

/// Classifies the loss of the instances `nodes` in a service graph.
fn service_outage(graph: &ServiceGraph, nodes: &[Address]) -> Outage {
    let lost = graph.services.iter().find(|service| {
        // An outside service is a source of client traffic, which cannot have an outage.
        !service.is_traffic_source()
            && service.instances().all(|instance| nodes.contains(&instance))
    });
    match lost {
        Some(service) => Outage::Service(service.name.clone()),
        None => Outage::ReducedRedundancy,
    }
}

fn crashes_all_at_once(fault: &AssessedFault) -> bool {
    matches!(
        fault.fault.spec.inner(),
        FaultSpec::CrashStop { .. }
            | FaultSpec::CrashRecovery { .. }
            | FaultSpec::Correlated { effect: Effect::PowerLoss, .. }
    )
}

fn has_timed_out_round(fault: &AssessedFault) -> bool {
    let mut signs = fault.notices.iter().map(|notice| notice.sign);
    signs.any(|sign| matches!(sign, Some(Sign::RoundTimedOut | Sign::ViewTimedOut)))
}
