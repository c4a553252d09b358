//! Two properties of atomic commitment that restrict the outcome of a transaction.
//!
//! - AC1: all nodes that decide reach the same decision.
//! - AC2: no node reverses its decision.

use std::collections::BTreeSet;

use faultlab_sim::collections::SnapshotMap;
use faultlab_sim::event_and_timer_text::format_transaction;
use faultlab_sim::{Address, CallId, EventId, EventKind, ProtocolEvent, Record};

use super::{outcome_verb, subject};
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding_facts::Request;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subscriptions};

/// Describes the oracle for AC1 (agreement): all nodes that decide a transaction reach the same
/// decision.
pub static AC1: Kind = Kind {
    property: "AC1 agreement",
    grade: Severity::Breach,
    says: "All nodes that decide a transaction reach the same decision (AC1, Bernstein, \
           Hadzilacos and Goodman 1987).",
    hears: Subscriptions::TRANSACTIONS,
    make: |_, _| Box::new(Agreement::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub static AC1_PROPERTY: Property = Property {
    kind: &AC1,
    guarantee: "atomicity (AC1)",
    violation: "atomicity violation",
    is_safety: true,
    class: None,
    headline: Headline::safety(4, "NOT ATOMIC", "Only part of the transaction took effect."),
};

/// Describes the oracle for AC2: a node never reverses its decision on a transaction.
pub static AC2: Kind = Kind {
    property: "AC2 no reversal",
    grade: Severity::Breach,
    says: "A node never changes its decision on a transaction (AC2, Bernstein, \
           Hadzilacos and Goodman 1987).",
    hears: Subscriptions::TRANSACTIONS,
    make: |_, _| Box::new(NoReversal::default()),
};

pub(crate) static AC2_PROPERTY: Property = Property {
    kind: &AC2,
    guarantee: "irreversibility (AC2)",
    violation: "reversed decision",
    is_safety: true,
    class: None,
    headline: Headline::safety(210, "REVERSED", "A decision must never change."),
};

/// A node's decision to commit or abort a transaction.
#[derive(Clone, Copy, Debug)]
struct Decision {
    node: Address,
    is_commit: bool,
    event: EventId,
}

/// Returns the transaction and the decision, if `record` reports one.
fn reported_decision(record: &Record) -> Option<(CallId, Decision)> {
    let EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, commit }) = record.what
    else {
        return None;
    };
    Some((transaction, Decision { node: record.who?, is_commit: commit, event: record.id }))
}

/// The AC1 oracle. It tracks the first decision on each transaction, and the transactions for which
/// a violation has already been reported.
#[derive(Clone, Debug, Default)]
struct Agreement {
    first_decisions: SnapshotMap<CallId, Decision>,
    reported_requests: BTreeSet<Request>,
}

impl Oracle for Agreement {
    fn kind(&self) -> &'static Kind {
        &AC1
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some((transaction, decision)) = reported_decision(record) else { return };
        let first = *self.first_decisions.get_or_insert_with(transaction, || decision);
        // Only conflicting decisions by different nodes violate AC1 (agreement). A node that
        // contradicts itself violates AC2 (no reversal) instead.
        if first.is_commit == decision.is_commit || first.node == decision.node {
            return;
        }

        if self.reported_requests.insert((transaction.client, transaction.serial)) {
            let name = format_transaction(transaction);
            let first_verb = outcome_verb(first.is_commit);
            let verb = outcome_verb(decision.is_commit);
            let text =
                format!("{} {first_verb} {name}, but {} {verb} it", first.node, decision.node);
            out.push(AC1.raised(record, subject(transaction), &[first.event, record.id], text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// The AC2 oracle. It tracks each node's first decision on each transaction.
#[derive(Clone, Debug, Default)]
struct NoReversal {
    first_decisions: SnapshotMap<(Address, CallId), Decision>,
    reported_requests: BTreeSet<Request>,
}

impl Oracle for NoReversal {
    fn kind(&self) -> &'static Kind {
        &AC2
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some((transaction, decision)) = reported_decision(record) else { return };
        let node = decision.node;
        let first = *self.first_decisions.get_or_insert_with((node, transaction), || decision);
        if first.is_commit == decision.is_commit {
            return;
        }

        if self.reported_requests.insert((transaction.client, transaction.serial)) {
            let name = format_transaction(transaction);
            let first_verb = outcome_verb(first.is_commit);
            let verb = outcome_verb(decision.is_commit);
            let text = format!("{node} {first_verb} {name} and then {verb} it");
            out.push(AC2.raised(record, subject(transaction), &[first.event, record.id], text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn conflicting_decisions_violate_ac1_once() {
        let script = "0 n2 commits c1#1; 1 n3 aborts c1#1; 2 n4 aborts c1#1; 3 n2 commits c1#2; \
                     4 n3 commits c1#2";
        assert_eq!(
            signals("AC1 agreement", 4, script),
            ["0.001s + c1#1: n2 committed c1#1, but n3 aborted it"]
        );
        assert_eq!(signals("AC2 no reversal", 4, script), Vec::<String>::new());
    }

    #[test]
    fn a_second_attempt_is_another_transaction() {
        let script = "0 n2 aborts c1#1; 1 n2 commits c1#1.2; 2 n3 commits c1#1.2";
        assert_eq!(signals("AC1 agreement", 4, script), Vec::<String>::new());
        assert_eq!(signals("AC2 no reversal", 4, script), Vec::<String>::new());
    }

    #[test]
    fn a_reversed_decision_violates_only_ac2() {
        let script = "0 n2 commits c1#1; 1 n2 aborts c1#1; 2 n2 commits c1#1";
        assert_eq!(signals("AC1 agreement", 4, script), Vec::<String>::new());
        assert_eq!(
            signals("AC2 no reversal", 4, script),
            ["0.001s + c1#1: n2 committed c1#1 and then aborted it"]
        );
    }
}
