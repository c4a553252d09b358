//! Determines which simulation state each lesson step starts from. Most steps continue from the
//! previous step, some return to an earlier step's state, and a question may have its own run.

use std::collections::BTreeSet;

use super::{Lesson, LessonStep};

/// The simulation state from which a lesson step starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartState {
    /// The start of the lesson.
    Beginning,
    /// The state at the end of the lesson step with this index.
    End(usize),
    /// The final state of one run in a side-by-side comparison: the index of the `Compare` step,
    /// then the index of the run.
    Run(usize, usize),
}

impl Lesson {
    /// Returns the simulation state from which the lesson step at index `at` starts.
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
        // By default, continue from the latest step that used the lesson's main run.
        let previous = (0..at).rfind(|earlier| !self.uses_side_runs(*earlier));
        previous.map_or(StartState::Beginning, StartState::End)
    }

    /// Returns the simulation state that `name` refers to. The name may belong to a lesson step or
    /// to one run of a `Compare` step. Only the steps before index `before` are searched.
    pub(crate) fn resolve_start_state(&self, name: &str, before: usize) -> Option<StartState> {
        for (index, step) in self.steps()[..before].iter().enumerate() {
            if step.name() == name {
                // The name of a lesson step normally means the state in which that step ended. A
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
        let LessonStep::Explain(explain) = &self.steps()[at] else { return None };
        let previous = at.checked_sub(1)?;
        let follows_comparison = matches!(self.steps()[previous], LessonStep::Compare(_));
        (follows_comparison && explain.from.is_none()).then_some(previous)
    }

    /// Returns whether the step at `at` works on separate runs, and so leaves the lesson's main run
    /// unchanged.
    pub(crate) fn uses_side_runs(&self, at: usize) -> bool {
        let step = &self.steps()[at];
        matches!(step, LessonStep::Compare(_) | LessonStep::Choose(_))
            || step.scene().is_some()
            || self.explained_comparison(at).is_some()
    }

    /// Lists the names of the events recorded by the lesson steps that lead up to the state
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

    /// Iterates over `state` and the states that it continues from, back to the lesson's beginning.
    pub(crate) fn history(&self, state: StartState) -> impl Iterator<Item = StartState> {
        std::iter::successors(Some(state), |state| match *state {
            StartState::Beginning => None,
            StartState::End(index) | StartState::Run(index, _) => Some(self.start_state(index)),
        })
    }
}

impl LessonStep {
    /// Lists the names under which this lesson step records events for later steps to refer to.
    pub(crate) fn event_names(&self) -> Vec<&str> {
        match self {
            LessonStep::Do(_)
            | LessonStep::Watch(_)
            | LessonStep::Label(_)
            | LessonStep::Compare(_) => vec![self.name()],
            LessonStep::Explain(explain) => {
                explain.events.iter().map(|event| event.name.as_str()).collect()
            }
            LessonStep::Say(_)
            | LessonStep::Predict(_)
            | LessonStep::Quiz(_)
            | LessonStep::End(_)
            | LessonStep::Classify(_)
            | LessonStep::Choose(_) => Vec::new(),
        }
    }

    /// Returns the names of the runs that this lesson step shows side by side, if it is a
    /// comparison.
    pub(crate) fn compared_runs(&self) -> impl Iterator<Item = &str> {
        let runs = match self {
            LessonStep::Compare(compare) => &compare.runs[..],
            _ => &[],
        };
        runs.iter().map(|run| run.name.as_str())
    }
}
