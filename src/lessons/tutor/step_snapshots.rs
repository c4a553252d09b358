//! Manages the simulation state across lesson steps: choosing the state that a step starts from,
//! saving its final state, and returning to an earlier step.

use super::Tutor;
use crate::lab::Session;
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::conditions::{NamedEvents, SideRun};
use crate::lessons::format::LessonStep;
use crate::lessons::format::step_start_state::Origin;
use crate::lessons::progress::checkpoint::Step;
use crate::sim::Instant;

impl Tutor {
    /// Returns the run in the state in which the lesson step at index `at` starts.
    pub(super) fn initial_run(&self, at: usize) -> Session {
        match self.lesson.beats[at].scene() {
            Some(scene) => scene.begin(&self.lesson),
            None => self.snapshot_at(self.lesson.origin(at)).clone(),
        }
    }

    /// Returns the saved snapshot of the simulation that `origin` refers to, such as the end of an
    /// earlier lesson step.
    pub(crate) fn snapshot_at(&self, origin: Origin) -> &Session {
        let name = match origin {
            Origin::Beginning => return &self.beginning,
            Origin::End(at) => self.lesson.beats[at].name(),
            Origin::Run(at, run) => match &self.lesson.beats[at] {
                LessonStep::Compare(compare) => &compare.runs[run].name,
                _ => return &self.beginning,
            },
        };
        self.side_runs.get(name).map_or(&self.beginning, |side_run| &side_run.stood)
    }

    /// Returns the time at which a timeline for the predicate `event` starts. For `In(run, …)`,
    /// this is the start of the lesson step that produced `run`. Otherwise it is the start of the
    /// current step.
    pub(super) fn branch_time(&self, event: &Predicate) -> Instant {
        let Predicate::In(name, _) = event else { return self.start().clock() };
        let at = match self.lesson.resolve_origin(name, self.at) {
            Some(Origin::End(at) | Origin::Run(at, _)) => at,
            _ => 0,
        };
        self.starts[at].clock()
    }

    /// Returns the named events that the lesson step at index `at` can refer to: those recorded
    /// earlier in the same run.
    pub(super) fn marks_here(&self, at: usize) -> NamedEvents {
        if self.lesson.beats[at].scene().is_some() {
            return NamedEvents::new();
        }
        let events = self.lesson.events(self.lesson.origin(at));
        let known = self.marks.iter().filter(|(name, _)| events.contains(name.as_str()));
        known.map(|(name, found)| (name.clone(), found.clone())).collect()
    }

    /// Saves the current step's user commands and the final state of its run, from which later
    /// steps may continue.
    pub(super) fn leave(&mut self, session: &Session) {
        self.steps.truncate(self.at);
        self.steps.push(Step::of(self.start(), session));
        if self.lesson.uses_side_runs(self.at) {
            return;
        }
        let name = self.current_step().name().to_owned();
        let since = (self.start().next_record(), self.start().clock());
        let (session, marks) = (session.clone(), self.current_run_marks.clone());
        self.side_runs.insert(name, SideRun { stood: session.clone(), session, since, marks });
    }

    /// Returns to the start of the lesson step at index `at`, discarding what later steps recorded.
    pub(super) fn go_to(&mut self, session: &mut Session, at: usize) -> Result<(), &'static str> {
        let Some(start) = self.starts.get(at).cloned() else {
            return Err("you haven't reached this step yet");
        };
        for step in &self.lesson.beats[at..] {
            for name in step.events().into_iter().chain([step.name()]).chain(step.runs()) {
                self.marks.remove(name);
                self.side_runs.remove(name);
            }
        }
        self.over = false;
        self.enter_with_run(session, at, start);
        Ok(())
    }
}
