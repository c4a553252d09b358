//! The comparison run: a copy of the open run with one change, kept at the same virtual time.

use crate::causes::RunVariant;
#[doc(hidden)]
pub use crate::compat::types::tui_lab_comparison_run::*;
use crate::lab::{ComparisonRun, Fault, FaultStatus, RunCommand, Session};
use crate::sim::WorldSnapshot;

/// Number of steps simulated between checks of the frame deadline.
const STEPS_PER_SLICE: u64 = 256;

/// A comparison run and its display state.
#[derive(Debug)]
pub struct ComparisonView {
    /// The comparison run's session, and how much of its history is identical to the main run's.
    pub twin: ComparisonRun,
    /// A description of how the comparison run differs from the main run: `without F1 (n1
    /// stopped)`.
    pub name: String,
    /// A snapshot of the comparison run's nodes, links and messages.
    pub scene: WorldSnapshot,
    /// The comparison run's faults so far, each with its status.
    pub faults: Vec<(Fault, FaultStatus)>,
}

impl ComparisonView {
    /// Starts a copy of `run` with one change. Returns `None` if the change cannot be applied.
    pub fn begin(variant: &RunVariant, run: &Session) -> Option<ComparisonView> {
        Some(ComparisonView::of(variant.begin(run)?, variant))
    }

    pub(super) fn of(twin: ComparisonRun, variant: &RunVariant) -> ComparisonView {
        let scene = twin.session.scene();
        let faults = twin.session.faults();
        ComparisonView { twin, name: variant.to_string(), scene, faults }
    }

    /// Returns the comparison run's session.
    pub(crate) const fn session(&self) -> &Session {
        &self.twin.session
    }

    /// Returns whether the comparison run has reached the same virtual time as the main run.
    pub fn is_there(&self, run: &Session) -> bool {
        self.session().clock() == run.clock()
    }

    /// Advances or rewinds the comparison run to the virtual time of `run`, stopping early if
    /// `out_of_time` returns `true`.
    pub fn follow(&mut self, run: &Session, out_of_time: &mut dyn FnMut() -> bool) {
        loop {
            let has_caught_up = self.twin.follow(run, STEPS_PER_SLICE);
            if has_caught_up || out_of_time() {
                break;
            }
        }
        self.scene = self.session().scene();
        self.faults = self.session().faults();
    }

    /// Applies a user command to the comparison run, at the current virtual time of the main run
    /// `run`.
    pub fn apply(&mut self, run: &Session, command: RunCommand) {
        self.follow(run, &mut || false);
        self.twin.session.apply(command);
    }
}
