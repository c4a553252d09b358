//! Logs the internal errors and invariant violations that oracles report, so that they can appear
//! in explanations. An oracle checks one property, and raises a *finding* while it is violated.

use std::collections::BTreeMap;

use faultlab_protocols::oracles::{Finding, Severity, Signal, Subject};
use faultlab_sim::{Address, EventKind, ProtocolEvent};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Cluster;
use crate::causes::conditions::condition_kind::{
    ConditionKind, Importance, Relevance, both, liveness, safety,
};
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;

#[derive(Debug, Default)]
pub(super) struct OracleErrors {
    /// The index in the log of each finding that has not been cleared, by property and subject.
    open: BTreeMap<(&'static str, Subject), usize>,
}

impl Rule for OracleErrors {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        for signal in observation.signals {
            // A signal raises or clears a finding. Either way, it ends any earlier finding of the
            // same property and subject (the node, request or key that the finding is about).
            let key = (signal.property(), signal.subject());
            if let Some(index) = self.open.remove(&key) {
                log.close(index, observation.record);
            }
            let Signal::Raised(finding) = signal else { continue };
            let Some(fact) = fact_of(finding, observation) else { continue };
            if let Some(index) = log.open(fact, observation.record, Some(finding)) {
                self.open.insert(key, index);
            }
        }
    }
}

/// Returns the condition to log for a finding, or `None` if it can explain nothing.
fn fact_of(finding: &Finding, observation: &Observation<'_>) -> Option<Fact> {
    let Observation { record, cluster, .. } = *observation;
    let mut relevance = relevance_of(finding)?;
    // If the subject is a pair, such as (observer, suspect), attribute the error to the second
    // node.
    let (node, peer) = match finding.subject {
        Subject::Node(node) => (Some(node), None),
        Subject::Pair(peer, node) => (Some(node), Some(peer)),
        _ => (None, None),
    };

    let impairment = node.and_then(|node| cluster.impairment(node));
    match (finding.property, impairment, peer) {
        // A Byzantine node is running, but it really is faulty.
        ("false suspicion", Some(Impairment::Byzantine), _) => return None,
        // A service that is not impaired itself only passes on the errors of a dependency.
        ("gray failure", None, Some(Address::Client(_))) => return None,
        _ => {}
    }

    // `overload.rs` reports a full queue, whether or not an oracle checks for it.
    let is_full_queue = matches!(record.what, EventKind::Noted(ProtocolEvent::Overloaded { .. }));
    if is_full_queue || is_minor_suspicion(finding, cluster) {
        relevance.importance = Importance::Minor;
    }
    let label = match record.what {
        EventKind::Noted(ProtocolEvent::Impaired { by: degradation }) => degradation,
        _ => "",
    };
    let kind = ConditionKind::Reported(finding.property, relevance);
    Some(Fact { kind, node, peer, label, fault: None })
}

/// Returns which failures an oracle finding can help to explain, and its importance. Returns `None`
/// if the finding is itself a failure or only a symptom.
fn relevance_of(finding: &Finding) -> Option<Relevance> {
    match finding.grade {
        // A breach violates a safety invariant of the protocol.
        Severity::Breach => Some(safety(Importance::Supporting)),
        Severity::Failure | Severity::Stall => None,
        Severity::Deviation => relevance_of_deviation(finding.property),
    }
}

/// Like `relevance_of`, for an error that correct protocols routinely recover from.
fn relevance_of_deviation(property: &str) -> Option<Relevance> {
    Some(match property {
        "proven culprit" => return None,
        "no leader" | "overloaded" | "locked out" | "in doubt" => liveness(Importance::Key),
        "impaired" => both(Importance::Key),
        "gray failure" | "false alarm" => liveness(Importance::Minor),
        "lacks acknowledged data" | "stale write" | "two leaders" => safety(Importance::Supporting),
        "diverged log" | "stale leader" => safety(Importance::Minor),
        _ => both(Importance::Supporting),
    })
}

/// In a protocol with a leader, a false suspicion is minor if the suspected node is healthy, or is
/// partitioned from the node that suspects it.
fn is_minor_suspicion(finding: &Finding, cluster: &Cluster) -> bool {
    let Subject::Pair(observer, suspect) = finding.subject else { return false };
    cluster.leader.is_some()
        && finding.grade == Severity::Deviation
        && (cluster.impairment(suspect).is_none() || !cluster.are_linked(suspect, observer))
}
