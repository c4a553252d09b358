//! The comparison run: a copy of the open run with one change, kept at the same virtual time.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::{ComparisonRun, Fault, FaultStatus, RunCommand, Session};
use faultlab_sim::WorldSnapshot;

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
}

impl ComparisonView {
    pub(super) fn of(run: ComparisonRun, variant: &RunVariant) -> ComparisonView {
        let snapshot = run.session.snapshot();
        let faults = run.session.faults();
        ComparisonView { run, name: variant.to_string(), snapshot, faults }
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
