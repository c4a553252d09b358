//! Works out, a little in each tick, how the user can activate a fault that stays latent.
//!
//! A fault is *latent* while it has had no effect. A `Trigger` is an action that might activate it.
//! Each tick tries one of `Trigger::ALL`, until one works or none is left, and the footer then
//! shows the result as advice.

use faultlab_lab::assessment::TOLERATED_AFTER;
use faultlab_lab::what_if::trigger::Trigger;
use faultlab_lab::{Fault, FaultStatus};
use faultlab_sim::Address;

use super::Lab;
use crate::tui::overview::footer::activation_hint::Advice;

#[derive(Debug, Default)]
pub(super) struct TriggerSearch {
    fault: Option<Fault>,
    /// The number of the user's commands when the search began.
    command_count: usize,
    /// How many triggers have failed.
    failed: usize,
    found: Option<Trigger>,
}

impl TriggerSearch {
    const fn is_over(&self) -> bool {
        self.found.is_some() || self.failed == Trigger::ALL.len()
    }
}

/// A fault that has had no effect.
struct LatentFault<'a> {
    fault: &'a Fault,
    /// The first node among its targets.
    node: Address,
}

impl Lab {
    /// Returns the newest fault that is not healed, if it has had no effect.
    fn latent_fault(&self) -> Option<LatentFault<'_>> {
        let (fault, status) =
            self.run.faults.iter().rfind(|(_, status)| *status != FaultStatus::Healed)?;
        if *status != FaultStatus::Latent {
            return None;
        }
        let targets = self.run.session.targets_of(fault.id)?;
        let node = *targets.iter().find(|target| target.is_node())?;
        Some(LatentFault { fault, node })
    }

    /// Returns the search for this fault's trigger, unless the user's commands have outdated it.
    fn search_for(&self, fault: &Fault) -> Option<&TriggerSearch> {
        let search = &self.trigger_search;
        let is_current = search.fault.as_ref() == Some(fault)
            && search.command_count == self.run.session.commands().len();
        is_current.then_some(search)
    }

    /// Returns whether a latent fault has triggers left to try.
    pub(super) fn is_searching_for_trigger(&self) -> bool {
        let Some(LatentFault { fault, .. }) = self.latent_fault() else { return false };
        let is_other_view = self.is_in_manual_mode() || self.is_comparing() || self.is_retold();
        let shows_advice = self.user_controls_time() && !is_other_view;
        // Most faults act within milliseconds, so the search waits to see whether this one does.
        let has_waited = self.run.session.clock() >= fault.at + TOLERATED_AFTER;
        shows_advice && has_waited && !self.search_for(fault).is_some_and(TriggerSearch::is_over)
    }

    /// Tries the next trigger.
    pub(super) fn search_trigger(&mut self) {
        if !self.is_searching_for_trigger() {
            return;
        }
        let Some(LatentFault { fault, node }) = self.latent_fault() else { return };

        let failed = self.search_for(fault).map_or(0, |search| search.failed);
        let trigger = Trigger::ALL[failed];
        let works = trigger.activates(&self.run.session, fault.id, node);
        self.trigger_search = TriggerSearch {
            fault: Some(fault.clone()),
            command_count: self.run.session.commands().len(),
            failed: if works { failed } else { failed + 1 },
            found: works.then_some(trigger),
        };
    }

    /// Says what is known about activating the newest fault, if that is latent.
    pub(super) fn activation_advice(&self) -> Option<Advice> {
        let LatentFault { fault, node } = self.latent_fault()?;
        let search = self.search_for(fault);
        Some(Advice {
            fault: fault.id,
            node,
            trigger: search.and_then(|search| search.found),
            is_final: search.is_some_and(TriggerSearch::is_over),
        })
    }
}
