//! Proven misbehaviour: a node has signed messages from another node that no correct node could
//! have sent.
//!
//! The error is attributed to the culprit, not to the node that holds the evidence. Such evidence
//! lets a blockchain exclude the culprit. The `accountability` oracle checks that enough culprits
//! are identified.

use std::collections::BTreeSet;

use faultlab_sim::event_and_timer_text::note_text;
use faultlab_sim::{Address, EventKind, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "proven culprit",
    grade: Severity::Deviation,
    says: "No node has signed messages that violate the protocol (CometBFT, fork \
           accountability).",
    hears: Subscriptions::EVIDENCE,
    make: |_, _| Box::new(ProvenMisbehaviour::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no proven misbehaviour",
    violation: "proven misbehaviour",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(210, "EXPOSED", "Its own signatures are the evidence."),
};

/// Tracks the nodes already accused of misbehaviour, so that each is reported once.
#[derive(Clone, Debug, Default)]
struct ProvenMisbehaviour {
    accused: BTreeSet<Address>,
}

impl Oracle for ProvenMisbehaviour {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(ProtocolEvent::Accuses { culprit, slot, proof }) = record.what else {
            return;
        };
        let Some(accuser) = record.who else { return };
        if self.accused.insert(culprit) {
            let proof = note_text(proof);
            let text =
                format!("{accuser} has evidence against {culprit}: {proof} at height {slot}");
            out.push(KIND.raised(record, Subject::Node(culprit), &[record.id], text));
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
    fn a_culprit_is_named_once_however_many_hold_the_proof() {
        let script = "0 n3 accuses n1 7; 1 n4 accuses n1 7; 2 n4 accuses n2 8";
        assert_eq!(
            signals("proven culprit", 4, script),
            [
                "0.000s + n1: n3 has evidence against n1: two conflicting votes in one round at \
                 height 7",
                "0.002s + n2: n4 has evidence against n2: two conflicting votes in one round at \
                 height 8",
            ]
        );
    }
}
