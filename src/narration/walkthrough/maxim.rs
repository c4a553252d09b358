//! What sets a failure class apart. A class's menu says so beforehand, and a verdict only if its
//! steps have shown it.

use super::fact::{Comeback, Harm, Missed};
use super::{Fact, KeyEvent};
use crate::faults::Class;
use crate::faults::classes::{
    byzantine, correlated, crash_recovery, gray, omission, overload, partition, silent_corruption,
    timing,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Maxim {
    StaleReturn,
    Silence,
    SlowOrCrashed,
    LooksHealthy,
    Equivocation,
    LooksValid,
    CommonCause,
    QuorumSide,
    Retries,
}

const CLASSES: [(&Class, Maxim); 9] = [
    (&crash_recovery::CRASH_RECOVERY, Maxim::StaleReturn),
    (&omission::OMISSION, Maxim::Silence),
    (&timing::TIMING, Maxim::SlowOrCrashed),
    (&gray::GRAY, Maxim::LooksHealthy),
    (&byzantine::BYZANTINE, Maxim::Equivocation),
    (&silent_corruption::SILENT_CORRUPTION, Maxim::LooksValid),
    (&correlated::CORRELATED, Maxim::CommonCause),
    (&partition::PARTITION, Maxim::QuorumSide),
    (&overload::OVERLOAD, Maxim::Retries),
];

impl Maxim {
    pub fn of(class: &Class) -> Option<Maxim> {
        CLASSES.iter().find(|(own, _)| own.name == class.name).map(|(_, maxim)| *maxim)
    }

    pub fn is_shown_by(self, steps: &[KeyEvent]) -> bool {
        use Fact as F;
        let has = |is_wanted: fn(&Fact) -> bool| steps.iter().any(|step| is_wanted(&step.fact));
        // Beneath a violation, a maxim would read as its explanation.
        let explains_violation =
            matches!(self, Maxim::LooksHealthy | Maxim::Equivocation | Maxim::LooksValid);
        if !explains_violation && has(|fact| matches!(fact, F::Violates(_))) {
            return false;
        }
        match self {
            Maxim::StaleReturn => {
                has(|fact| matches!(fact, F::MakesUp { .. }))
                    && has(
                        |fact| matches!(fact, F::ComesBack { how: Comeback::Restart, missed } if *missed != Missed::Unknown),
                    )
            }
            Maxim::Silence => has(|fact| matches!(fact, F::LosesResponse { .. })),
            Maxim::SlowOrCrashed => {
                has(|fact| matches!(fact, F::Suspects { is_running: true, .. }))
            }
            Maxim::LooksHealthy => {
                has(|fact| matches!(fact, F::AnswersPing))
                    && has(|fact| {
                        matches!(fact, F::DropsRequest { .. } | F::GivesUp { .. } | F::Violates(_))
                    })
            }
            Maxim::Equivocation => has(|fact| {
                matches!(
                    fact,
                    F::Equivocates { .. } | F::Hit { harm: Harm::Contradicts { .. }, .. }
                )
            }),
            Maxim::LooksValid => has(|fact| matches!(fact, F::Violates(_))),
            Maxim::CommonCause => has(|fact| match fact {
                F::LosePower { nodes, .. } => nodes.len() > 1,
                _ => false,
            }),
            Maxim::QuorumSide => {
                has(|fact| matches!(fact, F::LeadsBeside { .. } | F::NoSideHasQuorum { .. }))
            }
            Maxim::Retries => {
                has(|fact| matches!(fact, F::FillsQueue)) && has(|fact| matches!(fact, F::Retries))
            }
        }
    }
}
