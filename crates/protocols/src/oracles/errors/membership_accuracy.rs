//! Membership accuracy: no live node is declared dead (strong accuracy, Chandra and Toueg 1996).
//!
//! A suspicion can be withdrawn and does not count. A paused node is alive, because it will resume
//! where it stopped. Byzantine nodes are exempt, because excluding them is correct. So is a
//! recently restarted node, because reports of its previous incarnation's death may still be
//! spreading.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "accuracy",
    grade: Severity::Breach,
    says: "No live node is declared dead (accuracy, Chandra and Toueg 1996).",
    hears: Subscriptions::SUSPICIONS.and(Subscriptions::LIVES).and(Subscriptions::REST),
    make: |bounds, _| Box::new(Accuracy::new(bounds)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "accuracy",
    violation: "live node declared dead",
    is_safety: true,
    class: None,
    headline: Headline::safety(
        240,
        "FALSE DEATH",
        "The detector cannot tell it from a crashed node.",
    ),
};

/// Tracks the live nodes that were declared dead.
#[derive(Clone, Debug)]
struct Accuracy {
    /// Grace period after a restart, during which stale death reports are tolerated.
    grace_period: Span,
    /// The nodes that have crashed, with their restart time if they have restarted.
    crashed: SmallMap<Address, Option<Instant>>,
    reported_nodes: BTreeSet<Address>,
    /// The nodes that have ever been Byzantine.
    byzantine: BTreeSet<Address>,
}

impl Oracle for Accuracy {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.byzantine.extend(newly_byzantine(record));

        let Some(node) = record.who else { return };
        match record.what {
            EventKind::StateChanged(ProcessState::Down) => {
                self.crashed.insert(node, None);
            }
            // The first such state after a crash is the restart. Later ones only pause or resume.
            EventKind::StateChanged(ProcessState::Up | ProcessState::Paused) => {
                if let Some(restarted_at) = self.crashed.get_mut(&node) {
                    restarted_at.get_or_insert(record.at);
                }
            }
            // `node` has declared `target` dead.
            EventKind::Noted(ProtocolEvent::DeclaredDead(target)) => {
                self.check_declared_dead(record, truth, node, target, out);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Accuracy {
    fn new(bounds: &Bounds) -> Accuracy {
        Accuracy {
            grace_period: bounds.progress_within,
            crashed: SmallMap::new(),
            reported_nodes: BTreeSet::new(),
            byzantine: BTreeSet::new(),
        }
    }

    /// Raises a finding if `target`, which `observer` has declared dead, is alive.
    fn check_declared_dead(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        observer: Address,
        target: Address,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(target) else { return };
        let is_exempt = target == observer
            || self.byzantine.contains(&target)
            || self.has_restarted_recently(target, record.at);
        if !member.is_alive() || is_exempt {
            return;
        }

        if self.reported_nodes.insert(target) {
            let process_state = member.way_of_life();
            let text = format!("{observer} declares {target} dead, but it is {process_state}");
            out.push(KIND.raised(record, Subject::Node(target), &[record.id], text));
        }
    }

    fn has_restarted_recently(&self, node: Address, now: Instant) -> bool {
        let restarted_at = self.crashed.get(&node).copied().flatten();
        restarted_at.is_some_and(|at| now.since(at) <= self.grace_period)
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn declaring_a_running_or_paused_node_dead_is_reported_once() {
        let script =
            "0 n1 buries n2; 1 n3 buries n2; 2 n3 paused; 3 n1 buries n3; 4 n1 suspects n3";
        assert_eq!(
            signals("accuracy", 3, script),
            [
                "0.000s + n2: n1 declares n2 dead, but it is running",
                "0.003s + n3: n1 declares n3 dead, but it is only paused",
            ]
        );
    }

    #[test]
    fn declaring_a_crashed_node_dead_is_allowed() {
        assert_eq!(signals("accuracy", 3, "0 n2 down; 5 n1 buries n2"), Vec::<String>::new());
    }

    #[test]
    fn stale_death_reports_are_tolerated_after_a_restart() {
        let script = "0 n2 down; 4000 n2 up; 4100 n1 buries n2; 9000 n3 buries n2";
        assert_eq!(
            signals("accuracy", 3, script),
            ["9.000s + n2: n3 declares n2 dead, but it is running"]
        );
    }

    #[test]
    fn a_restart_into_a_pause_has_the_same_grace_period() {
        let script = "0 n2 down; 4000 n2 paused; 4000 n2 boots; 4100 n1 buries n2";
        assert_eq!(signals("accuracy", 3, script), Vec::<String>::new());
    }

    #[test]
    fn declaring_a_byzantine_node_dead_is_allowed() {
        let script = "0 F1 turns n2; 5 n1 buries n2; 6 n1 buries n3";
        assert_eq!(
            signals("accuracy", 3, script),
            ["0.006s + n3: n1 declares n3 dead, but it is running"]
        );
    }
}
