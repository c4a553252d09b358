//! Works out, a little in each tick, how the user can activate a fault that stays latent.

use super::Lab;
use crate::lab::assessment::TOLERATED_AFTER;
use crate::lab::what_if::trigger::Trigger;
use crate::lab::{Fault, FaultStatus};
use crate::sim::Address;
use crate::tui::overview::footer::activation_hint::Advice;

#[derive(Debug, Default)]
pub(super) struct TriggerSearch {
    /// The fault, and the number of the user's commands when the search began.
    about: Option<(Fault, usize)>,
    /// How many triggers have failed.
    failed: usize,
    found: Option<Trigger>,
}

impl TriggerSearch {
    const fn is_over(&self) -> bool {
        self.found.is_some() || self.failed == Trigger::ALL.len()
    }
}

impl Lab {
    /// Returns the newest fault that is not healed and its first node, if it has had no effect.
    fn latent_fault(&self) -> Option<(&Fault, Address)> {
        let (fault, status) =
            self.faults.iter().rfind(|(_, status)| *status != FaultStatus::Healed)?;
        if *status != FaultStatus::Dormant {
            return None;
        }
        Some((fault, *self.session.targets_of(fault.id)?.iter().find(|who| who.is_node())?))
    }

    fn search_for(&self, fault: &Fault) -> Option<&TriggerSearch> {
        let (known, commands) = self.trigger_search.about.as_ref()?;
        (known == fault && *commands == self.session.commands().len())
            .then_some(&self.trigger_search)
    }

    /// Most faults act within milliseconds, so the search waits to see whether this one does.
    pub(super) fn seeks_trigger(&self) -> bool {
        let Some((fault, _)) = self.latent_fault() else { return false };
        let is_shown = self.user_controls_time()
            && !self.is_stopped()
            && !self.is_comparing()
            && self.incident.shown().is_none();
        is_shown
            && self.session.clock() >= fault.at + TOLERATED_AFTER
            && !self.search_for(fault).is_some_and(TriggerSearch::is_over)
    }

    /// Tries the next trigger.
    pub(super) fn search_trigger(&mut self) {
        if !self.seeks_trigger() {
            return;
        }
        let Some((fault, node)) = self.latent_fault() else { return };
        let failed = self.search_for(fault).map_or(0, |search| search.failed);
        let trigger = Trigger::ALL[failed];
        let works = trigger.activates(&self.session, fault.id, node);
        self.trigger_search = TriggerSearch {
            about: Some((fault.clone(), self.session.commands().len())),
            failed: failed + usize::from(!works),
            found: works.then_some(trigger),
        };
    }

    /// Says what is known about activating the newest fault, if that is latent.
    pub(super) fn activation_advice(&self) -> Option<Advice> {
        let (fault, node) = self.latent_fault()?;
        let search = self.search_for(fault);
        Some(Advice {
            fault: fault.id,
            node,
            trigger: search.and_then(|search| search.found),
            is_final: search.is_some_and(TriggerSearch::is_over),
        })
    }
}
