//! Determines which simulation state each exercise step starts from. Most steps continue from the
//! previous step, some return to an earlier step's state, and a question may have its own run.

use std::collections::BTreeSet;

use super::{Exercise, ExerciseStep};

/// The simulation state from which an exercise step starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartState {
    /// The start of the exercise.
    Beginning,
    /// The state at the end of the exercise step with this index.
    End(usize),
    /// The final state of one run in a side-by-side comparison: the index of the `Compare` step,
    /// then the index of the run.
    Run(usize, usize),
}

impl Exercise {
    /// Returns the simulation state from which the exercise step at index `at` starts.
    pub(crate) fn start_state(&self, at: usize) -> StartState {
        // A step that explains a comparison starts from the end of its first run.
        if let Some(compared) = self.explained_comparison(at) {
            return StartState::Run(compared, 0);
        }
        if let Some(name) = self.steps()[at].from()
            && let Some(state) = self.resolve_start_state(name, at)
        {
            return state;
        }
        // By default, continue from the latest step that used the exercise's main run.
        let previous = (0..at).rfind(|earlier| !self.uses_side_runs(*earlier));
        previous.map_or(StartState::Beginning, StartState::End)
    }

    /// Returns the simulation state that `name` refers to. The name may belong to an exercise step
    /// or to one run of a `Compare` step. Only the steps before index `before` are searched.
    pub(crate) fn resolve_start_state(&self, name: &str, before: usize) -> Option<StartState> {
        for (index, step) in self.steps()[..before].iter().enumerate() {
            if step.name() == name {
                // The name of an exercise step normally means the state in which that step ended. A
                // step with its own runs, such as a comparison, does not advance the main run, so
                // its name means the state in which it started.
                if self.uses_side_runs(index) {
                    return Some(self.start_state(index));
                }
                return Some(StartState::End(index));
            }
            if let Some(run) = step.compared_runs().position(|run_name| run_name == name) {
                return Some(StartState::Run(index, run));
            }
        }
        None
    }

    /// If the step at `at` is an `Explain` step that directly follows a `Compare` step and does not
    /// set `from`, returns the index of that `Compare` step. Its runs stay on screen during the
    /// `Explain` step.
    pub(crate) fn explained_comparison(&self, at: usize) -> Option<usize> {
        let ExerciseStep::Explain(explain) = &self.steps()[at] else { return None };
        let previous = at.checked_sub(1)?;
        let follows_comparison = matches!(self.steps()[previous], ExerciseStep::Compare(_));
        (follows_comparison && explain.from.is_none()).then_some(previous)
    }

    /// Returns whether the step at `at` works on separate runs, and so leaves the exercise's main
    /// run unchanged.
    pub(crate) fn uses_side_runs(&self, at: usize) -> bool {
        let step = &self.steps()[at];
        matches!(step, ExerciseStep::Compare(_) | ExerciseStep::Choose(_))
            || step.scene().is_some()
            || self.explained_comparison(at).is_some()
    }

    /// Lists the names of the events recorded by the exercise steps that lead up to the state
    /// `until`.
    pub(crate) fn event_names(&self, until: StartState) -> BTreeSet<&str> {
        let mut names = BTreeSet::new();
        for state in self.history(until) {
            if let StartState::End(index) = state {
                names.extend(self.steps()[index].event_names());
            }
        }
        names
    }

    /// Iterates over `state` and the states that it continues from, back to the exercise's
    /// beginning.
    pub(crate) fn history(&self, state: StartState) -> impl Iterator<Item = StartState> {
        std::iter::successors(Some(state), |state| match *state {
            StartState::Beginning => None,
            StartState::End(index) | StartState::Run(index, _) => Some(self.start_state(index)),
        })
    }
}

impl ExerciseStep {
    /// Lists the names under which this exercise step records events for later steps to refer to.
    pub(crate) fn event_names(&self) -> Vec<&str> {
        match self {
            ExerciseStep::Do(_)
            | ExerciseStep::Watch(_)
            | ExerciseStep::Label(_)
            | ExerciseStep::Compare(_) => vec![self.name()],
            ExerciseStep::Explain(explain) => {
                explain.events.iter().map(|event| event.name.as_str()).collect()
            }
            ExerciseStep::Say(_)
            | ExerciseStep::Predict(_)
            | ExerciseStep::Quiz(_)
            | ExerciseStep::End(_)
            | ExerciseStep::Classify(_)
            | ExerciseStep::Choose(_) => Vec::new(),
        }
    }

    /// Returns the names of the runs that this exercise step shows side by side, if it is a
    /// comparison.
    pub(crate) fn compared_runs(&self) -> impl Iterator<Item = &str> {
        let runs = match self {
            ExerciseStep::Compare(compare) => &compare.runs[..],
            _ => &[],
        };
        runs.iter().map(|run| run.name.as_str())
    }
}
