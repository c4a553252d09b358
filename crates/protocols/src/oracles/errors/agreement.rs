//! Agreement: no two nodes decide different values for one slot (Lamport 2001, §2.1; Pease, Shostak
//! and Lamport 1980 for Byzantine nodes).
//!
//! Values are compared, not epochs: a value that is proposed again in a later ballot or view is the
//! same value. Entries with the same ID but different contents are different. A single node that
//! decides one slot twice with different values also violates the property.

use std::collections::BTreeSet;

use faultlab_sim::{EventKind, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "agreement",
    grade: Severity::Breach,
    says: "No two nodes decide different entries for one slot (Lamport 2001, §2.1).",
    hears: Subscriptions::DECISIONS,
    make: |_, _| Box::new(AgreementOracle::for_kind(&KIND)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "agreement",
    violation: "conflicting decisions",
    is_safety: true,
    class: None,
    headline: Headline::safety(50, "DIVERGED", "Agreement is violated."),
};

/// The agreement oracle. It remembers the log slots with conflicting decisions, so that each is
/// reported once.
#[derive(Clone, Debug)]
pub(super) struct AgreementOracle {
    kind: &'static Kind,
    reported_slots: BTreeSet<u64>,
}

impl AgreementOracle {
    /// Creates the oracle so that it reports violations under the property name in `kind`. Raft,
    /// for example, calls agreement "state machine safety".
    pub(super) fn for_kind(kind: &'static Kind) -> AgreementOracle {
        AgreementOracle { kind, reported_slots: BTreeSet::new() }
    }
}

impl Oracle for AgreementOracle {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(ProtocolEvent::Decided { slot, entry }) = record.what else { return };
        let Some(node) = record.who else { return };
        // Compare with the first decision for this slot by any node, which may be this decision.
        let Some(first) = truth.decision() else { return };
        if first.entry.holds_same(&entry) || self.reported_slots.contains(&slot) {
            return;
        }
        self.reported_slots.insert(slot);

        let first_node = first.first_node;
        let [old, new] = describe_distinctly(first.entry, entry, describe_entry);
        // Use Raft's terms if the oracle runs as "state machine safety".
        let text = if self.kind.property == KIND.property {
            format!("{first_node} decided {old} in slot {slot}, but {node} decided {new}")
        } else {
            format!("{first_node} committed {old} at log index {slot}, but {node} committed {new}")
        };
        out.push(self.kind.raised(record, Subject::Slot(slot), &[first.event, record.id], text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn conflicting_decisions_are_reported_once_per_slot() {
        let script = "0 n1 decides 1 1 c1#1; 1 n2 decides 1 2 c2#1; 2 n3 decides 1 2 c2#1; \
                     3 n3 decides 2 2 noop; 4 n1 decides 2 1 c1#2";
        assert_eq!(
            signals("agreement", 3, script),
            [
                "0.001s + slot 1: n1 decided c1#1 in slot 1, but n2 decided c2#1",
                "0.004s + slot 2: n3 decided a no-op in slot 2, but n1 decided c1#2",
            ]
        );
    }

    #[test]
    fn same_id_with_different_contents_is_a_violation() {
        let script = "0 n1 decides 1 1 c1#1~4; 1 n2 decides 1 2 c1#1~4; 2 n3 decides 1 1 c1#1~5";
        assert_eq!(
            signals("agreement", 3, script),
            ["0.002s + slot 1: n1 decided c1#1 with digest #5 in slot 1, but n3 decided c1#1 \
                 with digest #6"]
        );
    }

    #[test]
    fn the_same_value_under_another_ballot_is_agreement() {
        let script = "0 n1 decides 1 1 c1#1; 1 n2 decides 1 7 c1#1; 2 n3 decides 2 1 noop";
        assert_eq!(signals("agreement", 3, script), Vec::<String>::new());
    }

    #[test]
    fn one_node_deciding_twice_differently_is_a_violation() {
        let script = "0 n1 decides 1 1 c1#1; 1 n1 decides 1 1 c2#1";
        assert_eq!(signals("agreement", 3, script).len(), 1);
    }
}
