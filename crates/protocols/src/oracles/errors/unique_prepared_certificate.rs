//! Unique certificates: within a view, at most one request is prepared for each sequence number
//! (Castro and Liskov 1999, §4.2).
//!
//! Agreement depends on this invariant. It is the first to be violated if two quorums intersect
//! only in Byzantine nodes.
//!
//! A node counts its own vote before the vote is durable and sent. If a crash then loses the vote,
//! a certificate that no other node has seen never took effect.
//!
//! In PBFT, a *prepared certificate* is a quorum of matching votes that assign a request to a
//! sequence number (a *slot*). A *view* is the tenure of one primary.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record, Slot};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "one certificate a number",
    grade: Severity::Breach,
    says: "Within a view, at most one request is prepared for each sequence number (Castro and \
           Liskov 1999, §4.2).",
    hears: Subscriptions::VOTES,
    make: |_, _| Box::new(UniqueCertificate::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "unique certificates",
    violation: "conflicting certificates",
    is_safety: true,
    class: None,
    headline: Headline::safety(70, "DIVERGED", "Two quorums certified different requests."),
};

/// Maximum number of prepared certificates to remember. Those with the lowest sequence numbers are
/// dropped first. No protocol here has this many sequence numbers in progress at once (its
/// watermark window).
const CERTIFICATES_MAX: usize = 4_096;

/// The first certificate for a sequence number in a view.
#[derive(Clone, Copy, Debug)]
struct FirstCertificate {
    entry: Slot,
    /// The node that reported it.
    node: Address,
    event: EventId,
}

/// The oracle for unique certificates. It remembers the first prepared request for each sequence
/// number and view.
#[derive(Clone, Debug, Default)]
struct UniqueCertificate {
    /// The first certificates, by sequence number (slot) and view.
    certificates: OrdMap<(u64, u64), FirstCertificate>,
    reported_slots: BTreeSet<u64>,
}

impl Oracle for UniqueCertificate {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        let EventKind::Noted(ProtocolEvent::Prepared { slot, entry }) = record.what else { return };
        self.check_certificate(record, node, slot, entry, out);
        if self.certificates.len() > CERTIFICATES_MAX {
            let (_, remaining) = self.certificates.without_min();
            self.certificates = remaining;
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl UniqueCertificate {
    /// Compares a certificate that `node` has prepared with the first one for its slot and view.
    fn check_certificate(
        &mut self,
        record: &Record,
        node: Address,
        slot: u64,
        entry: Slot,
        out: &mut Vec<Signal>,
    ) {
        let view = entry.epoch;
        let certificate = FirstCertificate { entry, node, event: record.id };
        let first = self.certificates.entry((slot, view)).or_insert(certificate);
        if first.entry.holds_same(&entry) || self.reported_slots.contains(&slot) {
            return;
        }
        self.reported_slots.insert(slot);

        let [old, new] = describe_distinctly(first.entry, entry, describe_entry);
        let text = format!(
            "{} has a prepared certificate for {old} in slot {slot} of view {view}, but {node} has \
             one for {new}",
            first.node
        );
        out.push(KIND.raised(record, Subject::Slot(slot), &[first.event, record.id], text));
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn conflicting_certificates_are_reported_once_per_number() {
        let script = "0 n3 prepares 1 0 c1#1; 1 n4 prepares 1 0 c2#1; 2 n4 prepares 1 0 c2#1; \
                     3 n3 prepares 2 0 c1#2; 4 n4 prepares 2 0 c1#2";
        assert_eq!(
            signals("one certificate a number", 4, script),
            ["0.001s + slot 1: n3 has a prepared certificate for c1#1 in slot 1 of view 0, \
                 but n4 has one for c2#1"]
        );
    }

    #[test]
    fn a_later_view_may_certify_another_request() {
        let script = "0 n3 prepares 1 0 c1#1; 1 n4 prepares 1 1 c2#1; 2 n3 prepares 1 1 c2#1";
        assert_eq!(signals("one certificate a number", 4, script), Vec::<String>::new());
    }
}
