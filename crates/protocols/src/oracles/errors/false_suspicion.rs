//! False suspicion: a node suspects that a live node has crashed (failure detector accuracy,
//! Chandra and Toueg 1996).
//!
//! A peer cannot distinguish a crashed node from a paused, partitioned or slow one; only the
//! simulator can. A paused node is alive, because it will resume where it stopped.

use faultlab_sim::{Address, EventKind, ProcessState, ProtocolEvent, Record, Role};
use imbl::OrdSet;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "false suspicion",
    grade: Severity::Deviation,
    says: "No live node is suspected of having crashed (accuracy, Chandra and Toueg 1996).",
    hears: Subscriptions::SUSPICIONS.and(Subscriptions::ROLES).and(Subscriptions::LIVES),
    make: |_, _| Box::new(FalseSuspicion::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no false suspicion",
    violation: "false suspicion",
    is_safety: false,
    class: None,
    headline: Headline::detector(10, "SUSPECTED", "It is running, but silence looks like a crash."),
};

/// Tracks the active false suspicions. A partition of a large cluster creates many, so they are
/// indexed in both directions.
#[derive(Clone, Debug, Default)]
struct FalseSuspicion {
    /// The active false suspicions, as (observer, suspect) pairs.
    by_observer: OrdSet<(Address, Address)>,
    /// The active false suspicions as (suspect, observer) pairs, for lookup by suspect.
    by_suspect: OrdSet<(Address, Address)>,
}

impl Oracle for FalseSuspicion {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Suspects(suspect)) => {
                self.check_suspicion(record, truth, node, suspect, out);
            }
            EventKind::Noted(ProtocolEvent::Trusts(suspect)) => {
                self.clear(record, node, suspect, out);
            }
            // After an election, a suspicion of the former leader no longer matters.
            EventKind::Noted(ProtocolEvent::Role { .. }) if !self.by_observer.is_empty() => {
                let obsolete = self
                    .by_observer
                    .iter()
                    .copied()
                    .filter(|&(observer, suspect)| is_obsolete(truth, observer, suspect))
                    .collect();
                self.clear_all(record, obsolete, out);
            }
            // A crash or restart ends the node's own suspicions. If it was suspected, the suspicion
            // is no longer false.
            EventKind::StateChanged(ProcessState::Down) | EventKind::Booted => {
                self.clear_all(record, self.suspicions_involving(node), out);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl FalseSuspicion {
    /// Raises a finding if `observer` has begun to suspect a node that is alive.
    fn check_suspicion(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        observer: Address,
        suspect: Address,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(suspect) else { return };
        // It is right to suspect a Byzantine node, although it is running.
        let is_byzantine = !truth.was_never_byzantine(suspect);
        if !member.is_alive() || is_byzantine || suspect == observer {
            return;
        }

        self.by_suspect.insert((suspect, observer));
        let is_new = self.by_observer.insert((observer, suspect)).is_none();
        if is_new {
            let process_state = member.way_of_life();
            let text = format!("{observer} suspects {suspect}, which is {process_state}");
            out.push(KIND.raised(record, Subject::Pair(observer, suspect), &[record.id], text));
        }
    }

    fn clear(
        &mut self,
        record: &Record,
        observer: Address,
        suspect: Address,
        out: &mut Vec<Signal>,
    ) {
        if self.by_observer.remove(&(observer, suspect)).is_some() {
            self.by_suspect.remove(&(suspect, observer));
            out.push(KIND.cleared(record, Subject::Pair(observer, suspect)));
        }
    }

    fn clear_all(
        &mut self,
        record: &Record,
        mut suspicions: Vec<(Address, Address)>,
        out: &mut Vec<Signal>,
    ) {
        suspicions.sort_unstable();
        for (observer, suspect) in suspicions {
            self.clear(record, observer, suspect, out);
        }
    }

    /// Lists the suspicions by or about `node`, as (observer, suspect) pairs.
    fn suspicions_involving(&self, node: Address) -> Vec<(Address, Address)> {
        let starting_with_node = (node, MIN_ADDRESS)..=(node, MAX_ADDRESS);
        let by_node = self.by_observer.range(starting_with_node.clone()).copied();
        let about_node =
            self.by_suspect.range(starting_with_node).map(|&(_, observer)| (observer, node));
        by_node.chain(about_node).collect()
    }
}

// The bounds of a range that covers every observer or suspect.
const MIN_ADDRESS: Address = Address::Node(0);
const MAX_ADDRESS: Address = Address::Client(u16::MAX);

/// Returns whether a suspicion no longer matters, because `observer` is now in an epoch whose
/// leader is not `suspect`.
fn is_obsolete(truth: &GroundTruth, observer: Address, suspect: Address) -> bool {
    truth.member(observer).is_some_and(|member| {
        matches!(member.role, Role::Follower | Role::Leader)
            && truth.epoch_leader(member.epoch).is_some_and(|election| election.leader != suspect)
    })
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_node_that_is_up_is_suspected_until_it_is_trusted() {
        let script = "0 n1 leads 1; 100 n2 suspects n1; 120 n2 suspects n1; 130 n2 trusts n1";
        assert_eq!(
            signals("false suspicion", 3, script),
            ["0.100s + n2 and n1: n2 suspects n1, which is running", "0.130s - n2 and n1"]
        );
    }

    #[test]
    fn suspecting_a_crashed_node_is_allowed() {
        let script = "0 n1 leads 1; 50 n1 down; 100 n2 suspects n1";
        assert_eq!(signals("false suspicion", 3, script), Vec::<String>::new());
    }

    #[test]
    fn suspecting_a_paused_node_is_false_until_withdrawn() {
        let script = "0 n1 leads 1; 50 n1 paused; 100 n2 suspects n1; 200 n1 up; 210 n2 trusts n1; \
                     300 n2 suspects n1; 310 n1 paused; 320 n1 down";
        assert_eq!(
            signals("false suspicion", 3, script),
            [
                "0.100s + n2 and n1: n2 suspects n1, which is only paused",
                "0.210s - n2 and n1",
                "0.300s + n2 and n1: n2 suspects n1, which is running",
                "0.320s - n2 and n1",
            ]
        );
    }

    #[test]
    fn suspicion_ends_when_the_suspect_crashes_or_is_replaced() {
        let script = "0 n1 leads 1; 100 n2 suspects n1; 110 n3 suspects n1; 120 n2 stands 2; \
                     130 n2 leads 2; 140 n3 follows 2; 150 n2 suspects n3; 160 n3 down";
        assert_eq!(
            signals("false suspicion", 3, script),
            [
                "0.100s + n2 and n1: n2 suspects n1, which is running",
                "0.110s + n3 and n1: n3 suspects n1, which is running",
                "0.130s - n2 and n1",
                "0.140s - n3 and n1",
                "0.150s + n2 and n3: n2 suspects n3, which is running",
                "0.160s - n2 and n3",
            ]
        );
    }
}
