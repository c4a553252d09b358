//! The record that shows a statement about a run to be true.

use faultlab_sim::{EventId, Instant, Record};

use super::AssessedFault;

/// A reference to a trace record. The fields are private, so that code which needs an `Evidence`
/// cannot state anything that the run does not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Evidence {
    record: EventId,
    at: Instant,
}

impl Evidence {
    pub const fn of(record: &Record) -> Evidence {
        Evidence { record: record.id, at: record.at }
    }

    /// Returns the first record at which the run differs from the run without the fault. A fault
    /// can change a run only by its immediate effect, so the record shows that this effect
    /// occurred.
    pub(super) fn of_activation(fault: &AssessedFault) -> Option<Evidence> {
        let activation = fault.activated?;
        Some(Evidence { record: activation.record, at: activation.at })
    }

    pub const fn record(self) -> EventId {
        self.record
    }

    pub const fn at(self) -> Instant {
        self.at
    }
}
