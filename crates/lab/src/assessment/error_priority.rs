//! Decides which of several errors (incorrect internal states) is shown first.
//!
//! The first should be the one that best explains what clients see, or are about to see. For
//! example, if three of five nodes have crashed and there is no leader, the lost quorum is shown
//! before the missing leader.

use faultlab_protocols::oracles::{Finding, Severity};

use super::properties::is_serious;
use super::{AssessedFault, Error, ErrorKind, FaultEffect, Outage};

/// The priority of an error, lowest first. A *finding* is an error that an oracle (a property
/// checker) has reported, and [`is_serious`] says whether it is serious or minor.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    PastMinorFinding,
    /// A serious finding that has ended, although the fault is still doing harm.
    PastSeriousFindingDuringFault,
    PastFaultEffect,
    MinorFinding,
    /// The immediate effect of a fault, such as lost messages or a wiped disk.
    FaultEffect,
    Backlog,
    /// A serious finding that has ended, and the fault does no more harm.
    PastSeriousFinding,
    /// The coordinator, or another node that every write needs, is down.
    RequiredNodeDown,
    SeriousFinding,
    /// A long queue under extra load, where the queue is the fault's own effect.
    BacklogUnderLoad,
    /// The quorum is lost, or every node is down.
    ClusterDown,
    ViolatedInvariant,
    /// A wiped disk in a run with a safety violation. The later errors follow from the wipe, and
    /// vary with timing.
    WipedDiskWithViolation,
}

impl Priority {
    /// Rates an error during `fault`. `has_violation` says that clients have seen a safety
    /// violation.
    pub(crate) fn of(
        error: &Error<'_>,
        fault: Option<&AssessedFault>,
        has_violation: bool,
    ) -> Priority {
        let is_load = fault.is_some_and(|fault| fault.effect == FaultEffect::ExtraLoad);
        match &error.kind {
            ErrorKind::LostState(..) if has_violation => Priority::WipedDiskWithViolation,
            ErrorKind::LostState(..) => Priority::FaultEffect,

            ErrorKind::Backlog { .. } if is_load => Priority::BacklogUnderLoad,
            ErrorKind::Backlog { .. } => Priority::Backlog,

            ErrorKind::Found { finding, .. } if error.is_over => of_past_finding(finding, fault),
            ErrorKind::Found { finding, .. } => of_ongoing_finding(finding),

            ErrorKind::Outage(_) if error.is_over => Priority::PastFaultEffect,
            ErrorKind::Outage(outage) => of_ongoing_outage(outage),

            ErrorKind::Direct(..) | ErrorKind::TwoCopies(..) | ErrorKind::Unidentified => {
                if error.is_over { Priority::PastFaultEffect } else { Priority::FaultEffect }
            }
        }
    }
}

fn of_ongoing_finding(finding: &Finding) -> Priority {
    if finding.grade == Severity::Breach {
        Priority::ViolatedInvariant
    } else if is_serious(finding) {
        Priority::SeriousFinding
    } else {
        Priority::MinorFinding
    }
}

fn of_past_finding(finding: &Finding, fault: Option<&AssessedFault>) -> Priority {
    if !is_serious(finding) {
        Priority::PastMinorFinding
    } else if fault.is_some_and(AssessedFault::is_still_harming) {
        Priority::PastSeriousFindingDuringFault
    } else {
        Priority::PastSeriousFinding
    }
}

const fn of_ongoing_outage(outage: &Outage) -> Priority {
    match outage {
        Outage::Total | Outage::QuorumLost => Priority::ClusterDown,
        Outage::Coordinator(_) | Outage::Required(_) => Priority::RequiredNodeDown,
        _ => Priority::FaultEffect,
    }
}
