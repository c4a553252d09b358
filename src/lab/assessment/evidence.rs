//! The record that shows a statement about a run to be true.

use super::{AssessedFault, FaultEffect};
use crate::lab::Session;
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

    /// Finds the evidence that a fault has had its immediate effect.
    ///
    /// Most faults can change a run in no other way, so the first difference from the run without
    /// the fault shows that. But the two copies of an equivocating node may well say the same.
    pub(super) fn of_effect(session: &Session, fault: &AssessedFault) -> Option<Evidence> {
        let (record, at) = fault.activated?;
        if fault.effect == FaultEffect::ConflictingMessages {
            return session.first_conflict(fault.fault.id).map(Evidence::of);
        }
        Some(Evidence { record, at })
    }

    pub const fn record(self) -> EventId {
        self.record
    }

    pub const fn at(self) -> Instant {
        self.at
    }
}
