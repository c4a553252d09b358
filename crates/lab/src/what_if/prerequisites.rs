//! Finds the mechanisms that have nothing to act on in a run. For example, a checksum does nothing
//! unless some fault corrupts data.

use faultlab_protocols::faults::FaultSpec;

use crate::assessment::FaultEffect;
use crate::{Change, Session};

/// The kind of fault without which a mechanism does nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prerequisite {
    CorruptData,
    ClockJump,
    Forgery,
}

impl Prerequisite {
    fn is_met_by(self, fault: &FaultSpec) -> bool {
        let effect = FaultEffect::from_fault(fault.inner());
        match self {
            Prerequisite::CorruptData => effect == FaultEffect::CorruptData,
            Prerequisite::ClockJump => effect == FaultEffect::WrongClock,
            Prerequisite::Forgery => matches!(
                effect,
                FaultEffect::FalseMessages
                    | FaultEffect::ConflictingMessages
                    | FaultEffect::CorruptData
            ),
        }
    }
}

/// Returns the fault that a mechanism needs, if the run neither has nor schedules one.
pub fn missing_prerequisite(change: &Change, session: &Session) -> Option<Prerequisite> {
    let Change::Switch { switch, .. } = change else { return None };
    let prerequisite = match *switch {
        "checksum" | "scrub" => Prerequisite::CorruptData,
        "monotonic_clock" => Prerequisite::ClockJump,
        "update_signatures" | "incarnation_signatures" => Prerequisite::Forgery,
        _ => return None,
    };

    let injected = session.at_end().faults();
    let scheduled = &session.scenario().faults;
    let is_met = injected.iter().any(|(fault, _)| prerequisite.is_met_by(&fault.spec))
        || scheduled.iter().any(|planned| prerequisite.is_met_by(&planned.fault));
    if is_met { None } else { Some(prerequisite) }
}
