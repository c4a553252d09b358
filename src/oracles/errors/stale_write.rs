//! Stale write: a replica accepts a write from a superseded epoch.
//!
//! This happens when a former lock holder resumes after a pause and completes its write. A lock
//! alone cannot prevent it, but a fencing token does (Burrows 2006, sequencers).

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, EventId, EventKind, ProtocolEvent, Record};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "stale write",
    grade: Severity::Breach,
    says: "No replica accepts a write from an older epoch after one from a newer epoch (Burrows \
           2006).",
    hears: Subscriptions::LOGS,
    make: |_, _| Box::new(StaleWrite::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no stale write",
    violation: "stale write",
    is_safety: true,
    class: None,
    headline: Headline::safety(130, "STALE WRITE", "A stale leader's write was accepted."),
};

/// Tracks the newest epoch from which each replica has accepted a write.
#[derive(Clone, Debug, Default)]
struct StaleWrite {
    newest: SmallMap<Address, (u64, EventId)>,
    reported_nodes: SmallMap<Address, ()>,
}

impl Oracle for StaleWrite {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let (EventKind::Noted(ProtocolEvent::Stored { epoch }), Some(who)) =
            (&record.what, record.who)
        else {
            return;
        };
        let newest = self.newest.entry(who).or_insert((*epoch, record.id));
        if *epoch > newest.0 {
            *newest = (*epoch, record.id);
        } else if *epoch < newest.0 && self.reported_nodes.insert(who, ()).is_none() {
            let text = format!(
                "{who} accepted a write from epoch {epoch} after one from epoch {}",
                newest.0
            );
            out.push(KIND.raised(record, Subject::Node(who), &[newest.1, record.id], text));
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
    fn older_epoch_after_a_newer_one_is_stale_at_that_replica() {
        let script = "0 n2 stores 1; 1 n3 stores 1; 2 n3 stores 2; 3 n2 stores 1; 4 n3 stores 1; \
                     5 n3 stores 2; 6 n3 stores 1";
        assert_eq!(
            signals("stale write", 4, script),
            ["0.004s + n3: n3 accepted a write from epoch 1 after one from epoch 2"]
        );
    }
}
