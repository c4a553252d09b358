//! No leader: the cluster has lost its leader, so it cannot commit anything.
//!
//! A paused leader still counts as a leader, because neither it nor its followers know otherwise
//! yet.

use faultlab_sim::{Address, Record};

use super::two_leaders::changes_leaders;
use crate::oracles::display_names::Property;
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "no leader",
    grade: Severity::Deviation,
    says: "The cluster has a leader; without one it cannot serve requests (Raft §5.2).",
    hears: Subscriptions::ROLES.and(Subscriptions::LIVES),
    make: |_, _| Box::new(NoLeader::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "leader present",
    violation: "no leader",
    is_safety: false,
    class: None,
    headline: None,
};

/// Tracks whether the cluster is currently leaderless.
#[derive(Clone, Debug, Default)]
struct NoLeader {
    is_leaderless: bool,
}

impl Oracle for NoLeader {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if !changes_leaders(&record.what) || truth.is_starting(record.at) {
            return;
        }
        // Report nothing until the first leader has been elected, because a new cluster always
        // starts without one.
        let Some((epoch, last_election)) = truth.last_led() else { return };

        let is_leaderless = truth.current_leaders().is_empty();
        if is_leaderless == self.is_leaderless {
            return;
        }
        self.is_leaderless = is_leaderless;

        if is_leaderless {
            let text = describe_loss(truth, last_election.leader, epoch);
            out.push(KIND.raised(record, Subject::World, &[last_election.event, record.id], text));
        } else {
            out.push(KIND.cleared(record, Subject::World));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// Describes how the cluster lost its last leader.
fn describe_loss(truth: &GroundTruth, leader: Address, epoch: u64) -> String {
    let has_crashed = truth.member(leader).is_some_and(Member::is_crashed);
    let cause = if has_crashed { "crashed" } else { "stepped down" };
    // The role of a Byzantine node is not known, so it may be acting as leader. If there is one,
    // claim only that no correct node leads.
    let are_all_roles_known = truth.members().all(|(node, _)| truth.was_never_byzantine(node));
    let qualifier = if are_all_roles_known { "other" } else { "correct" };
    let term = truth.epoch_name();
    format!("{leader}, the leader of {term} {epoch}, {cause}, and no {qualifier} node leads")
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_cluster_whose_leader_is_down_has_none_until_the_next_is_elected() {
        let script = "0 n1 follows 1; 5 n1 leads 3; 100 n1 down; 300 n2 leads 4; 400 n1 up";
        assert_eq!(
            signals("no leader", 3, script),
            [
                "0.100s + the cluster: n1, the leader of term 3, crashed, and no other node leads",
                "0.300s - the cluster"
            ]
        );
    }

    #[test]
    fn stepping_down_leaves_no_leader_but_pausing_does_not() {
        let script = "0 n1 leads 3; 50 n1 paused; 90 n1 up; 200 n1 follows 4; 300 n3 leads 5";
        let lines = signals("no leader", 3, script);
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].starts_with("0.200s +") && lines[0].contains("stepped down"));
    }

    #[test]
    fn a_second_leader_elsewhere_fills_the_gap() {
        assert!(signals("no leader", 3, "0 n1 leads 3; 100 n2 leads 4; 200 n1 down").is_empty());
    }
}
