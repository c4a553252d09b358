//! The comparison run: a copy of the open run with one change, kept at the same virtual time.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::{ComparisonRun, Fault, FaultStatus, RunCommand, Session};
use faultlab_sim::WorldSnapshot;

use super::Compared;
use crate::tui::lab::Lab;
use crate::tui::overview::side_by_side::CATCH_UP_LAG;

/// Number of steps simulated between checks of the frame deadline.
const STEPS_PER_SLICE: u64 = 256;

/// A comparison run and its display state.
#[derive(Debug)]
pub struct ComparisonView {
    /// The comparison run's session, and how much of its history is identical to the main run's.
    pub run: ComparisonRun,
    /// A description of how the comparison run differs from the main run: `without F1 (n1
    /// stopped)`.
    pub(crate) name: String,
    /// A snapshot of the comparison run's nodes, links and messages.
    pub(crate) snapshot: WorldSnapshot,
    /// The comparison run's faults so far, each with its status.
    pub faults: Vec<(Fault, FaultStatus)>,
    pub(in crate::tui::lab) about: Compared,
}

impl ComparisonView {
    pub(super) fn of(run: ComparisonRun, variant: &RunVariant, about: Compared) -> ComparisonView {
        let snapshot = run.session.snapshot();
        let faults = run.session.faults();
        ComparisonView { run, name: variant.to_string(), snapshot, faults, about }
    }

    /// Returns the comparison run's session.
    pub(crate) const fn session(&self) -> &Session {
        &self.run.session
    }

    /// Returns whether the comparison run has reached the same virtual time as the main run.
    pub(crate) fn has_caught_up_with(&self, run: &Session) -> bool {
        self.session().clock() == run.clock()
    }

    /// Advances or rewinds the comparison run to the virtual time of `run`, stopping early if
    /// `out_of_time` returns `true`.
    pub(crate) fn follow(&mut self, run: &Session, out_of_time: &mut dyn FnMut() -> bool) {
        loop {
            let has_caught_up = self.run.follow(run, STEPS_PER_SLICE);
            if has_caught_up || out_of_time() {
                break;
            }
        }
        self.snapshot = self.session().snapshot();
        self.faults = self.session().faults();
    }

    /// Applies a user command to the comparison run, at the current virtual time of the main run
    /// `run`.
    pub(crate) fn apply(&mut self, run: &Session, command: RunCommand) {
        self.follow(run, &mut || false);
        self.run.session.apply(command);
    }

    /// Returns whether the two runs have differed in any event so far.
    pub(crate) const fn has_diverged(&self) -> bool {
        self.run.shared.divergence.is_some()
    }
}

impl Lab {
    /// Brings the other run, if there is one, towards this run's clock.
    pub(in crate::tui::lab) fn catch_up_comparison(
        &mut self,
        out_of_time: &mut dyn FnMut() -> bool,
    ) {
        let Some(comparison) = self.comparison.as_deref_mut() else { return };
        comparison.follow(&self.run.session, out_of_time);
        let other_clock = comparison.session().clock();
        comparison.about.is_catching_up = other_clock + CATCH_UP_LAG < self.run.snapshot.now;
        self.judge_comparison();
    }

    /// Returns why the user cannot act on the other run yet.
    pub(crate) fn comparison_delay(&self) -> Option<&'static str> {
        let is_late = self.compared()?.is_catching_up;
        is_late.then_some("The other run is still catching up. Wait for it, or leave it.")
    }

    /// Returns why the user cannot go on in the other run.
    pub(crate) fn continuation_refusal(&self) -> Option<&'static str> {
        let Some(compared) = self.compared() else {
            return Some("There is no other run. Open a comparison first.");
        };
        if compared.change.is_none() {
            Some("To go on without a fault, rewind to before it, or heal it.")
        } else {
            self.comparison_delay()
        }
    }

    /// Returns the other run of the comparison as a run of its own, and its description.
    pub(crate) fn continuation(&self) -> Option<(Lab, String)> {
        let comparison = self.comparison.as_deref()?;
        let change = comparison.about.change.as_ref()?;
        let mut session = comparison.session().clone();
        session.advance_to(self.run.session.clock(), u64::MAX);

        let mut lab = Lab::new(session, self.name.clone());
        lab.run.running = self.run.running;
        lab.restart_scenario = self.changed_scenario_for_restart(change);
        Some((lab, comparison.name.clone()))
    }
}
