//! Inspects the quorum sizes of the protocols that let a scenario choose them, and resets them to
//! majorities. A size of `None` means a majority.

use faultlab_protocols::protocols::ProtocolSpec;

use crate::Scenario;

const fn majority(scenario: &Scenario) -> u16 {
    scenario.nodes / 2 + 1
}

/// Returns the scenario's protocol with majority quorums. Returns `None` if it already has them, or
/// if its quorum sizes are not configurable.
pub(super) fn with_majorities(scenario: &Scenario) -> Option<ProtocolSpec> {
    if has_majorities(scenario) {
        return None;
    }
    let mut protocol = scenario.protocol.clone();
    match &mut protocol {
        ProtocolSpec::Paxos(spec) => {
            spec.prepare_quorum = None;
            spec.accept_quorum = None;
            spec.disjoint_quorums = false;
        }
        ProtocolSpec::MultiPaxos(spec) => {
            spec.prepare_quorum = None;
            spec.accept_quorum = None;
            spec.disjoint_quorums = false;
        }
        ProtocolSpec::QuorumStore(spec) => {
            spec.read = None;
            spec.write = None;
            // A sloppy quorum may use substitute nodes, so two of them need not intersect.
            spec.sloppy = false;
        }
        _ => return None,
    }
    Some(protocol)
}

/// Writes the change to majority quorums in the syntax of `--set`.
pub(super) fn majority_settings(scenario: &Scenario) -> String {
    if let ProtocolSpec::QuorumStore(spec) = &scenario.protocol {
        let size = majority(scenario);
        let strict = if spec.sloppy { ", sloppy=false" } else { "" };
        return format!("read={size}, write={size}{strict}");
    }
    let strict = if quorums_intersect(scenario) { "" } else { ", disjoint_quorums=false" };
    format!("prepare_quorum=None, accept_quorum=None{strict}")
}

/// Returns whether the scenario's protocol has configurable quorum sizes that are all set to a
/// majority of the nodes.
fn has_majorities(scenario: &Scenario) -> bool {
    let is_majority = |size: Option<u16>| size.is_none_or(|size| size == majority(scenario));
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => {
            is_majority(spec.prepare_quorum)
                && is_majority(spec.accept_quorum)
                && !spec.disjoint_quorums
        }
        ProtocolSpec::MultiPaxos(spec) => {
            is_majority(spec.prepare_quorum)
                && is_majority(spec.accept_quorum)
                && !spec.disjoint_quorums
        }
        // For a quorum store, compare only the read and write quorum sizes. Ignore `spec.sloppy`,
        // because turning sloppy quorums off is suggested as a change of its own.
        ProtocolSpec::QuorumStore(spec) => is_majority(spec.read) && is_majority(spec.write),
        _ => false,
    }
}

/// Returns whether the scenario's two kinds of quorum (read and write, or prepare and accept)
/// always share at least one node.
pub fn quorums_intersect(scenario: &Scenario) -> bool {
    let size = |configured: Option<u16>| configured.unwrap_or(majority(scenario));
    let overlap = |one, other| size(one) + size(other) > scenario.nodes;
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => overlap(spec.prepare_quorum, spec.accept_quorum),
        ProtocolSpec::MultiPaxos(spec) => overlap(spec.prepare_quorum, spec.accept_quorum),
        ProtocolSpec::QuorumStore(spec) => overlap(spec.read, spec.write) && !spec.sloppy,
        _ => true,
    }
}
