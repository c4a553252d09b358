//! Validity: every decided value was requested by a client (Lamport 2001, §2.1: only a value that
//! has been proposed may be chosen). No-ops are exempt.

use std::collections::{BTreeMap, BTreeSet};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::describe_entry;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::{ClientReport, EventKind, ProtocolEvent, Record, Slot};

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
    /// Contiguous ranges of request keys (`CallId::key`), as first and last key. Clients number
    /// requests sequentially, so each usually needs one range.
    requested_ranges: BTreeMap<u64, u64>,
    reported_slots: BTreeSet<u64>,
}

impl Oracle for Validity {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => self.record_request(call.key()),
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                self.check_decision(record, slot, entry, out);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Validity {
    /// Adds a request's key to the range that contains or directly precedes it, or starts a new
    /// one.
    fn record_request(&mut self, key: u64) {
        if let Some((_, last)) = self.requested_ranges.range_mut(..=key).next_back()
            && key <= *last + 1
        {
            *last = key.max(*last);
        } else {
            self.requested_ranges.insert(key, key);
        }
    }

    fn check_decision(&mut self, record: &Record, slot: u64, entry: Slot, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        // A no-op carries no request, and is exempt.
        let Some(request_key) = entry.request_key() else { return };
        if self.was_requested(request_key) {
            return;
        }

        if self.reported_slots.insert(slot) {
            let value = describe_entry(entry);
            let text =
                format!("{node} decided {value} in slot {slot}, which no client had requested");
            out.push(KIND.raised(record, Subject::Slot(slot), &[record.id], text));
        }
    }

    fn was_requested(&self, key: u64) -> bool {
        self.requested_ranges.range(..=key).next_back().is_some_and(|(_, last)| key <= *last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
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

    #[test]
    fn numbers_that_a_client_left_out_were_not_called() {
        let mut oracle = Validity::default();
        for key in [5, 6, 7, 7, 9, 10, 3] {
            oracle.record_request(key);
        }
        let called: Vec<u64> = (0..=12).filter(|key| oracle.was_requested(*key)).collect();
        assert_eq!(called, [3, 5, 6, 7, 9, 10]);
        assert_eq!(oracle.requested_ranges.len(), 3);
    }
}
