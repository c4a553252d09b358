//! Finds out whether the learner's faults will meet the goal of a task, by simulating a copy of the
//! run ahead of the screen. The work is done in short slices, so that it can go on between frames.
//!
//! The caller gets a [`Lookahead`] from [`Tutor::lookahead`], and calls [`Lookahead::work`] until
//! it returns an [`Outlook`].

use faultlab_lab::Session;
use faultlab_sim::Instant;

use super::Tutor;
use crate::lessons::Predicate;
use crate::lessons::format::ExerciseStep;

/// What becomes of a task if the learner does nothing more.
#[derive(Clone, Debug)]
pub enum Outlook {
    /// The goal is met at this time.
    Reaches(Instant),
    /// These parts of the goal still do not hold when the time for it is up.
    Misses(Vec<Predicate>),
}

/// A copy of the exercise and its run, which goes ahead of the screen.
#[derive(Clone, Debug)]
pub struct Lookahead {
    tutor: Tutor,
    session: Session,
    /// The time by which the goal must be met.
    end: Instant,
}

impl Lookahead {
    /// Simulates at most `moves_max` steps. Returns the outlook once it is known.
    pub fn work(&mut self, moves_max: u64) -> Option<Outlook> {
        let has_arrived = self.tutor.advance(&mut self.session, self.end, moves_max);
        // The tutor closes a task, and stops the run, as soon as the goal holds.
        if self.tutor.is_closed() {
            Some(Outlook::Reaches(self.session.clock()))
        } else if has_arrived {
            Some(Outlook::Misses(self.tutor.unmet_parts(&self.session)))
        } else {
            None
        }
    }
}

impl Tutor {
    /// Stops the tutor from simulating ahead, which the caller then does with a [`Lookahead`], and
    /// from replacing the learner's run with the task's own solution.
    pub const fn disable_lookahead_and_replacement(&mut self) {
        self.simulates_ahead = false;
        // A run that counts as the exercise's own solution is never replaced.
        self.is_reference_run = true;
    }

    pub fn lookahead(&self, session: &Session) -> Lookahead {
        Lookahead {
            tutor: self.clone(),
            session: session.clone(),
            end: self.goal_deadline(session),
        }
    }

    /// Lists the parts of the current task's goal that do not hold now.
    pub fn unmet_parts(&self, session: &Session) -> Vec<Predicate> {
        let ExerciseStep::Do(task) = self.current_step() else { return Vec::new() };
        let context = self.step_context(session);
        let parts = match &task.goal {
            Predicate::All(parts) => parts.as_slice(),
            goal => std::slice::from_ref(goal),
        };
        parts.iter().filter(|part| part.holds(&context).is_none()).cloned().collect()
    }

    /// Returns the time at which the step at `index` began.
    pub fn start_of_step(&self, index: usize) -> Instant {
        self.step_start_snapshots[index].clock()
    }

    pub const fn hints_shown(&self) -> usize {
        self.hints_shown
    }

    /// Returns whether the task at `index` was completed by its own solution, and not by the
    /// learner.
    pub fn has_shown_solution(&self, index: usize) -> bool {
        self.last_shown_task == Some(index)
    }
}
