//! Overload: a node's queue is full or its connection pool is exhausted.
//!
//! This is an error rather than a fault: the node works correctly, but the load exceeds its
//! capacity. For overload that persists after its trigger has ended, see `progress::metastable`.

use faultlab_sim::{Address, EventKind, ProcessState, ProtocolEvent, Record};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "overloaded",
    grade: Severity::Deviation,
    says: "No node's queue is full, and no connection pool is exhausted.",
    hears: Subscriptions::LOAD.and(Subscriptions::LIVES),
    make: |_, _| Box::new(Overloaded::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no overload",
    violation: "overload",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(100, "OVERLOAD", "Requests arrive faster than they can be served."),
};

/// Tracks the overloaded nodes.
#[derive(Clone, Debug, Default)]
struct Overloaded {
    overloaded_nodes: Vec<Address>,
}

impl Oracle for Overloaded {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        let was_overloaded = self.overloaded_nodes.contains(&node);
        match record.what {
            EventKind::Noted(ProtocolEvent::Overloaded { waiting }) if !was_overloaded => {
                self.overloaded_nodes.push(node);
                let text = format!(
                    "{node}'s queue is full ({waiting} waiting), so it rejects new requests"
                );
                out.push(KIND.raised(record, Subject::Node(node), &[record.id], text));
            }
            // All connections of a pool are taken.
            EventKind::Noted(ProtocolEvent::PoolExhausted { connections, waiting })
                if !was_overloaded =>
            {
                self.overloaded_nodes.push(node);
                let text = format!(
                    "{node}'s connection pool is exhausted ({connections} in use, {waiting} \
                     waiting)"
                );
                out.push(KIND.raised(record, Subject::Node(node), &[record.id], text));
            }
            // The overload ends when the node reports so, or crashes.
            EventKind::Noted(ProtocolEvent::OverloadCleared)
            | EventKind::StateChanged(ProcessState::Down)
                if was_overloaded =>
            {
                self.overloaded_nodes.retain(|other| *other != node);
                out.push(KIND.cleared(record, Subject::Node(node)));
            }
            _ => {}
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
    fn overload_ends_on_recovery_or_crash() {
        let script = "0 n1 leads 1; 5 n1 overflows 8; 7 n1 overflows 8; 9 n1 has-room; \
                     11 n2 overflows 8; 12 n2 down; 20 n1 has-room";
        assert_eq!(
            signals("overloaded", 3, script),
            [
                "0.005s + n1: n1's queue is full (8 waiting), so it rejects new requests",
                "0.009s - n1",
                "0.011s + n2: n2's queue is full (8 waiting), so it rejects new requests",
                "0.012s - n2",
            ]
        );
    }
}
