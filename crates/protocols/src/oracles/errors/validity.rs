//! Validity: every decided value was requested by a client (Lamport 2001, §2.1: only a value that
//! has been proposed may be chosen). No-ops are exempt.
//!
//! A request's ID is not enough, because a bit flip or a Byzantine node can change its value. So
//! the operation is compared too, unless the entry has only the hash of a block of signed requests.

use std::collections::BTreeSet;

use faultlab_sim::{ClientReport, EventKind, ProtocolEvent, Record, Slot};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::describe_entry;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "validity",
    grade: Severity::Breach,
    says: "Every decided value was proposed by a client (Lamport 2001, §2.1).",
    hears: Subscriptions::DECISIONS.and(Subscriptions::CALLS).and(Subscriptions::PROBES),
    make: |_, _| Box::new(Validity::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "validity",
    violation: "invalid decision",
    is_safety: true,
    class: None,
    headline: Headline::safety(170, "INVALID", "No client requested that value."),
};

/// The validity oracle. It tracks all client requests, and the log slots for which a violation has
/// already been reported.
#[derive(Clone, Debug, Default)]
struct Validity {
    /// The hash of each request's operation, by `CallId::key`.
    requested: OrdMap<u64, u64>,
    reported_slots: BTreeSet<u64>,
}

impl Oracle for Validity {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => {
                self.requested.insert(call.key(), Slot::content_of(op));
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                self.check_decision(record, truth, slot, entry, out);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Validity {
    fn check_decision(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        slot: u64,
        entry: Slot,
        out: &mut Vec<Signal>,
    ) {
        let Some(node) = record.who else { return };
        // A no-op carries no request, and is exempt.
        let Some(request_key) = entry.request_key() else { return };
        // The first decision of the slot has been checked already.
        let is_repeated = truth.first_decided().is_none()
            && truth.decision().is_some_and(|first| first.entry.holds_same(&entry));
        if is_repeated {
            return;
        }

        let flaw = match self.requested.get(&request_key) {
            None => ", which no client had requested",
            Some(content) if truth.facts.hashes_operations && *content != entry.content => {
                " with a value that its client had not requested"
            }
            Some(_) => return,
        };
        if self.reported_slots.insert(slot) {
            let text = format!("{node} decided {} in slot {slot}{flaw}", describe_entry(entry));
            out.push(KIND.raised(record, Subject::Slot(slot), &[record.id], text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn unrequested_values_are_reported_once_per_slot() {
        let script = "0 c1 calls 1 write 2 9; 1 n1 decides 1 1 c1#1; 2 n1 decides 2 1 c1#2; \
                     3 n2 decides 2 1 c1#2; 4 n1 decides 3 1 c2#1; 5 c1 calls 2 read 2";
        assert_eq!(
            signals("validity", 3, script),
            [
                "0.002s + slot 2: n1 decided c1#2 in slot 2, which no client had requested",
                "0.004s + slot 3: n1 decided c2#1 in slot 3, which no client had requested",
            ]
        );
    }

    #[test]
    fn timed_out_requests_and_no_ops_are_valid() {
        let script = "0 c1 calls 1 write 2 9; 1 c1 gives-up 1; 2 n1 decides 1 1 c1#1; \
                     3 n1 decides 2 1 noop";
        assert_eq!(signals("validity", 3, script), Vec::<String>::new());
    }
}
