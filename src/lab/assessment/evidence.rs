//! The record that shows a statement about a run to be true.

use super::AssessedFault;
use crate::sim::{EventId, Instant, Record};

/// Its fields are private, so that nothing can be said without something that has happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Evidence {
    record: EventId,
    at: Instant,
}

impl Evidence {
    pub const fn of(record: &Record) -> Evidence {
        Evidence { record: record.id, at: record.at }
    }

    /// Returns the first difference from the run without a fault. A fault can change a run only by
    /// its immediate effect, so this shows that it has had that.
    pub(super) fn of_activation(fault: &AssessedFault) -> Option<Evidence> {
        let (record, at) = fault.activated?;
        Some(Evidence { record, at })
    }

    pub const fn record(self) -> EventId {
        self.record
    }

    pub const fn at(self) -> Instant {
        self.at
    }
}
