//! Manages the simulation state across exercise steps: choosing the state that a step starts from,
//! saving its final state, and returning to an earlier step.
//!
//! The tutor keeps two kinds of snapshot. `step_start_snapshots` has the run at the start of each
//! step, for going back. `side_runs` has it at the end of each step that uses the main run, by
//! step name, for later steps to continue or search. `side_runs` also holds the runs of `Compare`
//! steps, by run name.

use faultlab_lab::Session;
use faultlab_sim::Instant;

use super::Tutor;
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::conditions::{NamedEvents, SideRun};
use crate::lessons::format::ExerciseStep;
use crate::lessons::format::step_start_state::StartState;
use crate::lessons::progress::checkpoint::{Step, TimedCommand};

impl Tutor {
    /// Returns the run in the state in which the exercise step at index `at` starts.
    pub(super) fn initial_run(&self, at: usize) -> Session {
        match self.exercise.steps()[at].scene() {
            Some(scene) => scene.begin(&self.exercise),
            None => self.snapshot_at(self.exercise.start_state(at)).clone(),
        }
    }

    /// Returns the saved snapshot of the simulation that `state` refers to, such as the end of an
    /// earlier exercise step.
    pub(crate) fn snapshot_at(&self, state: StartState) -> &Session {
        let name = match state {
            StartState::Beginning => return &self.lesson_start,
            StartState::End(at) => self.exercise.steps()[at].name(),
            StartState::Run(at, run) => match &self.exercise.steps()[at] {
                ExerciseStep::Compare(compare) => &compare.runs[run].name,
                _ => return &self.lesson_start,
            },
        };
        self.side_runs.get(name).map_or(&self.lesson_start, |side_run| &side_run.final_state)
    }

    /// Returns the start time of the timeline that an exercise page draws for the predicate
    /// `event`. This is normally the start of the current exercise step. If `event` is `In(run,
    /// …)`, it is the start of the step that produced `run`.
    pub(super) fn branch_time(&self, event: &Predicate) -> Instant {
        let Predicate::In(name, _) = event else { return self.step_start_snapshot().clock() };
        let at = match self.exercise.resolve_start_state(name, self.step_index) {
            Some(StartState::End(at) | StartState::Run(at, _)) => at,
            _ => 0,
        };
        self.step_start_snapshots[at].clock()
    }

    /// Returns the named events that the exercise step at index `at` can refer to: those recorded
    /// earlier in the same run.
    pub(super) fn events_in_scope(&self, at: usize) -> NamedEvents {
        // A question with a run of its own (`scene`) shares no events with the earlier steps.
        if self.exercise.steps()[at].scene().is_some() {
            return NamedEvents::new();
        }
        let names = self.exercise.event_names(self.exercise.start_state(at));
        let in_scope = self.named_events.iter().filter(|(name, _)| names.contains(name.as_str()));
        in_scope.map(|(name, event)| (name.clone(), event.clone())).collect()
    }

    /// Lists the user commands that have been issued since the current step began.
    pub(super) fn commands_in_step(&self, session: &Session) -> Vec<TimedCommand> {
        Step::of(self.step_start_snapshot(), session).commands
    }

    /// Saves the current step's user commands and the final state of its run, from which later
    /// steps may continue.
    pub(super) fn save_step_end(&mut self, session: &Session) {
        // In an exam, store this question's feedback for the last page.
        self.withhold_feedback(session);
        self.finished_steps.truncate(self.step_index);
        self.finished_steps.push(Step::of(self.step_start_snapshot(), session));
        // A step with runs of its own leaves the main run unchanged, so there is nothing to save.
        if self.exercise.uses_side_runs(self.step_index) {
            return;
        }

        let start = self.step_start_snapshot();
        let side_run = SideRun {
            final_state: session.clone(),
            session: session.clone(),
            since: (start.next_record(), start.clock()),
            named_events: self.current_run_events.clone(),
        };
        self.side_runs.insert(self.current_step().name().to_owned(), side_run);
    }

    /// Returns to the start of the exercise step at index `at`, discarding what later steps
    /// recorded.
    pub(super) fn rewind_to_step(
        &mut self,
        session: &mut Session,
        at: usize,
    ) -> Result<(), &'static str> {
        let Some(start) = self.step_start_snapshots.get(at).cloned() else {
            return Err("you haven't reached this step yet");
        };
        for step in &self.exercise.steps()[at..] {
            let mut names = step.event_names();
            names.push(step.name());
            names.extend(step.compared_runs());
            for name in names {
                self.named_events.remove(name);
                self.side_runs.remove(name);
            }
        }
        self.is_finished = false;
        self.enter_with_run(session, at, start);
        Ok(())
    }
}
