//! Election safety: at most one leader can be elected in a given term (Raft Fig. 3, §5.2).

use std::collections::BTreeSet;

use faultlab_sim::{EventKind, ProtocolEvent, Record, Role};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "election safety",
    grade: Severity::Breach,
    says: "At most one leader is elected in a term (Raft Fig. 3, §5.2).",
    hears: Subscriptions::ROLES,
    make: |_, _| Box::new(ElectionSafety::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "election safety",
    violation: "split-brain",
    is_safety: true,
    class: None,
    headline: Headline::safety(90, "SPLIT BRAIN", "Both leaders can accept writes."),
};

/// Detects two leaders in one term. It stores only the terms already reported, because
/// `GroundTruth` records each term's leader.
#[derive(Clone, Debug, Default)]
struct ElectionSafety {
    reported_terms: BTreeSet<u64>,
}

impl Oracle for ElectionSafety {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch }) = record.what
        else {
            return;
        };
        let Some(node) = record.who else { return };
        let Some(first_election) = truth.epoch_leader(epoch) else { return };
        let first_leader = first_election.leader;
        if first_leader == node || self.reported_terms.contains(&epoch) {
            return;
        }
        self.reported_terms.insert(epoch);

        let lower = node.min(first_leader);
        let higher = node.max(first_leader);
        let text = format!("{lower} and {higher} were both elected in term {epoch}");
        let evidence = [first_election.event, record.id];
        out.push(KIND.raised(record, Subject::Epoch(epoch), &evidence, text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn one_term_has_one_leader_even_if_the_first_is_gone() {
        let script = "0 n1 leads 4; 50 n1 down; 100 n3 leads 4; 200 n2 leads 4; 300 n2 leads 5";
        assert_eq!(
            signals("election safety", 3, script),
            ["0.100s + term 4: n1 and n3 were both elected in term 4"]
        );
    }

    #[test]
    fn same_leader_twice_or_different_terms_are_allowed() {
        let script = "0 n1 leads 1; 10 n2 leads 2; 20 n2 leads 2; 30 n1 leads 3";
        assert_eq!(signals("election safety", 3, script), Vec::<String>::new());
    }
}
