//! Logs the internal errors and invariant violations that oracles report, so that they can appear
//! in explanations.

use std::collections::BTreeMap;

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::{
    ConditionKind, ExplainedFailures, Importance, Relevance,
};
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::oracles::{Finding, Severity, Signal, Subject};
use crate::sim::{Address, EventKind, ProtocolEvent};

#[derive(Debug, Default)]
pub(super) struct OracleErrors {
    open: BTreeMap<(&'static str, Subject), usize>,
}

/// Returns which failures an oracle finding can help to explain, and its importance. Returns `None`
/// if the finding is itself a failure or only a symptom.
fn relevance(finding: &Finding) -> Option<Relevance> {
    Some(match (finding.grade, finding.property) {
        (Severity::Breach, _) => (ExplainedFailures::Safety, Importance::Supporting),
        (Severity::Failure | Severity::Stall, _) | (_, "proven culprit") => return None,
        (_, "no leader" | "overloaded" | "locked out" | "in doubt") => {
            (ExplainedFailures::Liveness, Importance::Key)
        }
        (_, "impaired") => (ExplainedFailures::Both, Importance::Key),
        (_, "gray failure" | "false alarm") => (ExplainedFailures::Liveness, Importance::Minor),
        (_, "lacks acknowledged data" | "stale write" | "two leaders") => {
            (ExplainedFailures::Safety, Importance::Supporting)
        }
        (_, "diverged log" | "stale leader") => (ExplainedFailures::Safety, Importance::Minor),
        _ => (ExplainedFailures::Both, Importance::Supporting),
    })
}

impl Rule for OracleErrors {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        for signal in seen.signals {
            let key = (signal.property(), signal.subject());
            if let Some(index) = self.open.remove(&key) {
                log.close(index, seen.record);
            }
            let Signal::Raised(finding) = signal else { continue };
            let Some(mut profile) = relevance(finding) else { continue };
            // If the subject is a pair, such as (observer, suspect), attribute the error to the
            // second node.
            let (node, peer) = match finding.subject {
                Subject::Node(node) => (Some(node), None),
                Subject::Pair(peer, node) => (Some(node), Some(peer)),
                _ => (None, None),
            };
            // Ignore a false suspicion of a Byzantine node: it is running, but it really is faulty.
            let impairment = node.and_then(|node| seen.cluster.impairment(node));
            if finding.property == "false suspicion" && impairment == Some(Impairment::Byzantine) {
                continue;
            }
            // Ignore a gray failure at a service that is not impaired itself. Such a service only
            // passes on the errors of a dependency.
            if impairment.is_none()
                && finding.property == "gray failure"
                && matches!(peer, Some(Address::Client(_)))
            {
                continue;
            }
            // In a protocol with a leader, mark a false suspicion as minor if the suspected node is
            // healthy or is cut off from the node that suspects it.
            if let Some((suspect, by)) = node.zip(peer).filter(|_| seen.cluster.leader.is_some())
                && finding.grade == Severity::Deviation
                && (!seen.cluster.are_linked(suspect, by) || impairment.is_none())
            {
                profile.1 = Importance::Minor;
            }
            // `overload.rs` reports a full queue, whether or not an oracle checks for it.
            if matches!(seen.record.what, EventKind::Noted(ProtocolEvent::Overloaded { .. })) {
                profile.1 = Importance::Minor;
            }
            let label = match seen.record.what {
                EventKind::Noted(ProtocolEvent::Impaired { by }) => by,
                _ => "",
            };
            let kind = ConditionKind::Reported(finding.property, profile);
            let fact = Fact { kind, node, peer, label, fault: None };
            if let Some(index) = log.open(fact, seen.record, Some(finding)) {
                self.open.insert(key, index);
            }
        }
    }
}
