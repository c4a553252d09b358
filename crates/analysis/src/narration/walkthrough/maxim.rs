//! A *maxim* is the one-line lesson of a failure class, such as "a timeout cannot tell a slow node
//! from a crashed one". `wording::conclusion` has the texts.
//!
//! The fault menu always shows a class's maxim. A verdict shows it only if the *steps*, the key
//! events that followed the fault, have demonstrated it.

use faultlab_protocols::faults::Class;
use faultlab_protocols::faults::classes::{
    byzantine, correlated, crash_recovery, gray, omission, overload, partition, silent_corruption,
    timing,
};

use super::fact::{Harm, Missed, RecoveryKind};
use super::{Fact, KeyEvent};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Maxim {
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
        CLASSES.iter().find(|(listed, _)| listed.name == class.name).map(|(_, maxim)| *maxim)
    }

    /// Returns whether the steps include the events that demonstrate this maxim.
    pub(crate) fn is_shown_by(self, steps: &[KeyEvent]) -> bool {
        use Fact as F;
        let has = |is_wanted: fn(&Fact) -> bool| steps.iter().any(|step| is_wanted(&step.fact));
        // A maxim beneath a violation would read as its explanation. So if the steps have a
        // violation, allow only the maxims that can explain one.
        let explains_violation =
            matches!(self, Maxim::LooksHealthy | Maxim::Equivocation | Maxim::LooksValid);
        if !explains_violation && has(|fact| matches!(fact, F::Violates(_))) {
            return false;
        }

        match self {
            Maxim::StaleReturn => {
                has(|fact| matches!(fact, F::HasCaughtUp { .. })) && has(is_stale_restart)
            }
            Maxim::Silence => has(|fact| matches!(fact, F::LosesResponse { .. })),
            Maxim::SlowOrCrashed => {
                has(|fact| matches!(fact, F::Suspects { is_running: true, .. }))
            }
            Maxim::LooksHealthy => has(|fact| matches!(fact, F::AnswersPing)) && has(is_failure),
            Maxim::Equivocation => has(is_equivocation),
            Maxim::LooksValid => has(|fact| matches!(fact, F::Violates(_))),
            Maxim::CommonCause => {
                has(|fact| matches!(fact, F::LosePower { nodes, .. } if nodes.len() > 1))
            }
            Maxim::QuorumSide => {
                has(|fact| matches!(fact, F::HasStaleLeader { .. } | F::NoSideHasQuorum { .. }))
            }
            Maxim::Retries => {
                has(|fact| matches!(fact, F::FillsQueue)) && has(|fact| matches!(fact, F::Retries))
            }
        }
    }
}

fn is_stale_restart(fact: &Fact) -> bool {
    matches!(fact, Fact::Returns { how: RecoveryKind::Restart, missed } if *missed != Missed::Unknown)
}

fn is_failure(fact: &Fact) -> bool {
    matches!(fact, Fact::DropsRequest { .. } | Fact::GivesUp { .. } | Fact::Violates(_))
}

fn is_equivocation(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Equivocates { .. } | Fact::AffectsMessage { harm: Harm::Contradicts { .. }, .. }
    )
}
