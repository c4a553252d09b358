//! Finds the latest injection or repair of a fault, which is what the screen reports on.

use faultlab_sim::{FaultId, Input, Instant, Span, TimedInput};

use super::{AssessedFault, FaultEffect};
use crate::{Fault, Session};

/// One key press may heal several faults, a microsecond apart. Repairs within this time count as
/// one.
const SAME_REPAIR_WITHIN: Span = Span(100);

/// The injection or the repair of a fault.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultChange {
    pub fault: Fault,
    pub at: Instant,
    pub is_repair: bool,
}

impl FaultChange {
    /// Returns the latest injection or repair. If several faults were healed together, it names the
    /// most notable. Lessons, service graphs, custom protocols and unfinished scripts have none.
    pub fn latest(session: &Session) -> Option<FaultChange> {
        if session.is_in_lesson() || !session.is_free_running_cluster() {
            return None;
        }
        let inputs = session.past_inputs();
        let last = inputs.iter().rposition(|timed| timed.input.fault().is_some())?;
        let at = inputs[last].at;

        let faults = session.faults();
        let find_fault = |id| faults.iter().map(|(fault, _)| fault).find(|fault| fault.id == id);

        if let Some(id) = inputs[last].input.injected_fault() {
            return Some(FaultChange { fault: find_fault(id)?.clone(), at, is_repair: false });
        }
        let healed = faults_healed_at(&inputs[..=last], at).into_iter().filter_map(find_fault);
        let fault = healed.min_by_key(|fault| repair_rank(session, fault, at))?.clone();
        Some(FaultChange { fault, at, is_repair: true })
    }

    /// Returns whether this is a repair that has healed `fault`, perhaps among others.
    pub fn has_ended(&self, fault: &AssessedFault) -> bool {
        self.is_repair
            && fault.healed.is_some_and(|healed| self.at.since(healed) <= SAME_REPAIR_WITHIN)
    }
}

/// Lists the faults that were healed by the repair at the end of `inputs`, whose time is `at`.
fn faults_healed_at(inputs: &[TimedInput], at: Instant) -> Vec<FaultId> {
    let mut healed = Vec::new();
    for timed in inputs.iter().rev() {
        match timed.input {
            Input::Heal(id) if at.since(timed.at) <= SAME_REPAIR_WITHIN => {
                healed.push(id);
            }
            _ => break,
        }
    }
    healed
}

/// Returns a sort key for the faults that were healed together `at` a time. The return of a crashed
/// or paused node is the most notable and comes first. The end of a latent fault comes last.
fn repair_rank(session: &Session, fault: &Fault, at: Instant) -> impl Ord + use<> {
    // A flipped bit can first act after its repair. Count it as latent all the same, so that the
    // choice of fault does not change later.
    let activated = session.fault_history(fault.id).activated;
    let was_latent = activated.is_none_or(|activation| activation.at > at);
    (was_latent, FaultEffect::from_fault(&fault.spec).keeps_harming())
}
