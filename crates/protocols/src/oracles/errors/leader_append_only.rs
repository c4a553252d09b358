//! Leader append-only: a leader never overwrites or deletes entries in its log; it only appends
//! new ones (Raft Fig. 3, §5.3).

use std::collections::BTreeSet;

use faultlab_sim::{Address, Record, Role};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::describe_entry;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "leader append-only",
    grade: Severity::Breach,
    says: "A leader never overwrites or deletes entries of its log (Raft Fig. 3, §5.3).",
    hears: Subscriptions::LOGS,
    make: |_, _| Box::new(LeaderAppendOnly::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "leader append-only",
    violation: "overwritten leader log",
    is_safety: true,
    class: None,
    headline: Headline::safety(150, "OVERWRITTEN", "A leader may only append to its log."),
};

/// Detects a leader that removes entries from its log, and remembers such nodes so that each is
/// reported once.
#[derive(Clone, Debug, Default)]
struct LeaderAppendOnly {
    reported_nodes: BTreeSet<Address>,
}

impl Oracle for LeaderAppendOnly {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // Continue only if this record removed entries from a node's log.
        let Some(truncation) = truth.last_truncation() else { return };
        let Some(node) = record.who else { return };
        let Some(member) = truth.member(node) else { return };
        if member.role != Role::Leader || self.reported_nodes.contains(&node) {
            return;
        }
        self.reported_nodes.insert(node);

        let term = member.epoch;
        let index = truncation.slot;
        let entry = describe_entry(truncation.entry.slot);
        let text = format!(
            "{node}, the leader of term {term}, removed entry {index} ({entry}) from its log"
        );
        let evidence = [member.took_role, truncation.entry.event, record.id];
        out.push(KIND.raised(record, Subject::Node(node), &evidence, text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn leader_truncation_or_overwrite_is_a_violation() {
        let text = "n1: n1, the leader of term 1, removed entry 2 (c1#1) from its log";
        for change in ["n1 cuts 2", "n1 appends 2 1 noop"] {
            let script = format!(
                "0 n1 leads 1; 1 n1 appends 1 1 noop; 2 n1 appends 2 1 c1#1; 3 {change}; \
                 4 n1 cuts 1"
            );
            assert_eq!(signals("leader append-only", 3, &script), [format!("0.003s + {text}")]);
        }
    }

    #[test]
    fn follower_truncation_and_empty_truncation_are_allowed() {
        let script =
            "0 n1 leads 1; 1 n1 appends 1 1 noop; 2 n1 cuts 2; 3 n1 follows 2; 4 n1 cuts 1";
        assert_eq!(signals("leader append-only", 3, script), Vec::<String>::new());
    }
}
