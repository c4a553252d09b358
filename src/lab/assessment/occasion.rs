//! The injection or repair that the screen is about.

use super::{AssessedFault, FaultEffect};
use crate::lab::{Fault, Session};
use crate::sim::script::directive::NO_FAULT;
use crate::sim::{Input, Instant, Span, TimedInput};

/// The most time between the inputs of one key.
const ONE_KEY: Span = Span(100);

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Occasion {
    pub fault: Fault,
    pub at: Instant,
    pub is_repair: bool,
}

impl Occasion {
    /// Returns whether this is a repair that has healed `fault`, perhaps among others.
    pub fn has_ended(&self, fault: &AssessedFault) -> bool {
        self.is_repair && fault.healed.is_some_and(|healed| self.at.since(healed) <= ONE_KEY)
    }

    /// Returns the latest one. Lessons, service graphs and a script that is not over have none.
    pub fn latest(session: &Session) -> Option<Occasion> {
        if session.is_in_lesson() || !session.is_free_running_cluster() {
            return None;
        }
        let inputs = session.past_inputs();
        let is_of_fault = |timed: &TimedInput| match timed.input {
            Input::Inject(id, _) => id != NO_FAULT,
            Input::Heal(_) => true,
            Input::Set { .. } => false,
        };
        let last = inputs.iter().rposition(is_of_fault)?;
        let is_repair = matches!(inputs[last].input, Input::Heal(_));
        let faults = session.faults();
        let find = |id| faults.iter().map(|(fault, _)| fault).find(|fault| fault.id == id);
        // One key may have healed several faults, a microsecond apart.
        let at = inputs[last].at;
        let mut candidates = Vec::new();
        for timed in inputs[..=last].iter().rev() {
            match timed.input {
                Input::Inject(id, _) if !is_repair => {
                    return Some(Occasion { fault: find(id)?.clone(), at, is_repair });
                }
                Input::Heal(id) if at.since(timed.at) <= ONE_KEY => candidates.extend(find(id)),
                _ => break,
            }
        }
        // A node that returns says most, and the end of a latent fault least.
        let fault = candidates.into_iter().min_by_key(|fault| {
            // A flipped bit can act after its repair, but the walkthrough must not change halfway.
            let activated = session.fault_history(fault.id).activated;
            let is_latent = activated.is_none_or(|(_, began)| began > at);
            (is_latent, FaultEffect::from_fault(&fault.spec).keeps_harming())
        })?;
        Some(Occasion { fault: fault.clone(), at, is_repair })
    }
}
