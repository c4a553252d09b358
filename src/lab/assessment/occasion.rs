//! The injection or repair that the screen is about.

use std::collections::BTreeMap;

use crate::lab::tour::Tour;
use crate::lab::{Fault, Session};
use crate::sim::{Input, Instant};

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Occasion {
    pub fault: Fault,
    pub at: Instant,
    pub is_repair: bool,
}

impl Occasion {
    /// Returns the latest one. Lessons, scripts and service graphs have none.
    pub fn latest(session: &Session) -> Option<Occasion> {
        if session.is_in_lesson() || Tour::of(session).is_none() {
            return None;
        }
        // The end of a latent fault changes nothing, so it does not displace another fault's repair.
        let mut latent_ends = BTreeMap::new();
        for timed in session.past_inputs().iter().rev() {
            let (id, repaired) = match timed.input {
                Input::Inject(id, _) => (id, latent_ends.get(&id).copied()),
                Input::Heal(id) if session.fault_history(id).activated.is_some() => {
                    (id, Some(timed.at))
                }
                Input::Heal(id) => {
                    latent_ends.insert(id, timed.at);
                    continue;
                }
                Input::Set { .. } => continue,
            };
            let (fault, _) = session.faults().into_iter().find(|(fault, _)| fault.id == id)?;
            let at = repaired.unwrap_or(timed.at);
            return Some(Occasion { fault, at, is_repair: repaired.is_some() });
        }
        None
    }
}
