//! The copy of the open run that has its fix, and how a changed copy restarts.

use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::session::scenario_variant::retitled;
use faultlab_lab::{Change, Fault, Scenario};
use faultlab_sim::{Instant, Span};

use super::Lab;

/// How long before its fault the run with a fix begins to play.
const LEAD_BEFORE_CAUSE: Span = Span::millis(20);

impl Lab {
    /// Starts the run again with the best fix. The new run has all of this one's faults, including
    /// any injected after the search for the fix.
    pub(crate) fn with_best_fix(&self) -> Option<(Lab, &Change)> {
        let fix = self.finished_search()?.best.as_ref()?;
        let original = &self.run.session;
        let mut session =
            fix.start(&for_rerun(original), original.custom_protocol(), original.seed())?;

        // Skip past the script lines that the user has typed. A file's script is left for them to
        // play.
        let last_sentence =
            original.commands().iter().rfind(|(_, command)| command.sentence().is_some());
        if let Some((sentence_at, _)) = last_sentence {
            let start = if self.is_in_manual_mode() { original.clock() } else { *sentence_at };
            session.advance_to(start, u64::MAX);
        }

        let mut lab = Lab::new(session, self.name.clone());
        lab.run.running = !lab.is_in_manual_mode();
        lab.restart_scenario = self.changed_scenario_for_restart(fix);
        // Unless a script or the user drives the run, skip ahead to just before the blamed fault.
        if !original.scenario().is_scripted()
            && !lab.is_in_manual_mode()
            && let Some(cause) = self.first_cause()
        {
            let before_cause = Instant(cause.at.0.saturating_sub(LEAD_BEFORE_CAUSE.0));
            if before_cause > lab.run.session.clock() {
                lab.run.jump = Some(before_cause);
            }
        }
        Some((lab, fix))
    }

    /// Returns the earliest of the faults that the latest explanation blames.
    fn first_cause(&self) -> Option<&Fault> {
        let blamed = &self.causes.chains.first()?.faults;
        let faults = self.run.faults.iter().map(|(fault, _)| fault);
        faults
            .filter(|fault| blamed.iter().any(|cause| cause.fault == fault.id))
            .min_by_key(|fault| fault.at)
    }

    pub(super) fn changed_scenario_for_restart(&self, change: &Change) -> Option<Box<Scenario>> {
        let scenario = change.apply(self.scenario_for_restart())?;
        Some(Box::new(retitled(scenario)))
    }

    /// Makes a restart of this run the same as one of `other`.
    pub(crate) fn restart_as(&mut self, other: &Lab) {
        self.restart_scenario = Some(Box::new(other.scenario_for_restart().clone()));
    }

    pub(crate) fn scenario_for_restart(&self) -> &Scenario {
        self.restart_scenario.as_deref().unwrap_or(self.run.session.scenario())
    }
}
