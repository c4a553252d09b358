//! Stale leader: a live node still acts as leader after a leader was elected in a later epoch.

use std::collections::BTreeSet;

use faultlab_sim::{Address, Record, Role};

use super::two_leaders::changes_leaders;
use crate::oracles::display_names::Property;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "stale leader",
    grade: Severity::Deviation,
    says: "No node acts as leader after another node was elected in a later term (Raft §5.1).",
    hears: Subscriptions::ROLES.and(Subscriptions::LIVES),
    make: |_, _| Box::new(StaleLeader::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no stale leader",
    violation: "stale leader",
    is_safety: false,
    class: None,
    headline: None,
};

/// Tracks the current stale leaders.
#[derive(Clone, Debug, Default)]
struct StaleLeader {
    stale: BTreeSet<Address>,
}

impl Oracle for StaleLeader {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if !changes_leaders(&record.what) || truth.is_starting(record.at) {
            return;
        }
        let Some((newest_epoch, election)) = truth.last_led() else { return };

        let no_longer_stale =
            self.stale.extract_if(.., |node| !is_stale(truth, *node, newest_epoch));
        for node in no_longer_stale {
            out.push(KIND.cleared(record, Subject::Node(node)));
        }

        for &leader in truth.current_leaders() {
            if !is_stale(truth, leader, newest_epoch) {
                continue;
            }
            let Some(member) = truth.member(leader) else { continue };
            if self.stale.insert(leader) {
                let term = truth.epoch_name();
                let old_epoch = member.epoch;
                let successor = election.leader;
                let text = format!(
                    "{leader} still acts as the leader of {term} {old_epoch}, but {successor} was \
                     elected in {term} {newest_epoch}"
                );
                let evidence = [member.took_role, election.event];
                out.push(KIND.raised(record, Subject::Node(leader), &evidence, text));
            }
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// Returns whether `node` acts as the leader of an epoch before `newest_epoch`. A node that has
/// been Byzantine does not count, because its role is not known.
fn is_stale(truth: &GroundTruth, node: Address, newest_epoch: u64) -> bool {
    let Some(member) = truth.member(node) else { return false };
    truth.was_never_byzantine(node) && member.role == Role::Leader && member.epoch < newest_epoch
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn leader_is_stale_from_the_next_election_until_it_steps_down() {
        let script = "0 n1 leads 3; 100 n3 leads 5; 150 n3 down; 200 n1 follows 5; 300 n1 leads 6";
        assert_eq!(
            signals("stale leader", 3, script),
            [
                "0.100s + n1: n1 still acts as the leader of term 3, but n3 was elected in term 5",
                "0.200s - n1",
            ]
        );
    }

    #[test]
    fn votes_that_come_late_make_a_leader_that_is_stale_at_once() {
        let script = "0 n1 leads 5; 10 n2 leads 4; 20 n2 down";
        assert_eq!(
            signals("stale leader", 3, script),
            [
                "0.010s + n2: n2 still acts as the leader of term 4, but n1 was elected in term 5",
                "0.020s - n2",
            ]
        );
    }
}
