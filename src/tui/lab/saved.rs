//! Tracks how much of a run has been saved.

use faultlab_course::talks::homework_grading::is_solved;
use faultlab_lab::{RunCommand, Session};
use faultlab_sim::Instant;

use super::Lab;

/// How much of a run is saved, or was there when it was opened.
#[derive(Debug)]
pub(super) struct Saved {
    /// The number of the user's commands, from the first.
    commands: usize,
    /// The number of simulation steps. In manual mode, delivering a message adds steps but no
    /// command.
    steps: u64,
    /// Whether that part of the run solves the task that its session came with.
    is_solution: bool,
    /// Whether the user has saved it, as opposed to having opened it.
    was_shared: bool,
}

impl Saved {
    pub(super) fn up_to(session: &Session) -> Saved {
        Saved {
            commands: session.commands().len(),
            steps: session.frontier().steps,
            is_solution: is_solved(session),
            was_shared: false,
        }
    }
}

impl Lab {
    /// Returns whether the user has done something to the run since it was opened or saved.
    pub(in crate::tui) fn has_unsaved_actions(&self) -> bool {
        // A tutor saves its own progress.
        if self.is_tutored() {
            return false;
        }
        let command_count = self.run.session.commands().len();
        let has_new_commands = command_count > self.saved.commands;
        // In manual mode, delivering a message is a simulation step but not a command.
        let has_new_deliveries = command_count > 0
            && self.run.session.director().is_some_and(|director| director.is_manual)
            && self.run.session.frontier().steps > self.saved.steps;
        // A solution takes time to show its effect, so it may be new although its commands are not.
        let has_new_solution = !self.saved.is_solution && is_solved(&self.run.session);
        has_new_commands || has_new_deliveries || has_new_solution
    }

    pub(in crate::tui) fn mark_saved(&mut self) {
        self.saved = Saved { was_shared: true, ..Saved::up_to(&self.run.session) };
    }

    /// Returns whether the user has saved the run, and has done nothing to it since.
    pub(in crate::tui) fn is_just_saved(&self) -> bool {
        self.saved.was_shared && !self.has_unsaved_actions()
    }

    /// Returns the commands that are saved, to compare with those of another branch.
    pub(super) fn saved_commands(&self) -> Vec<(Instant, RunCommand)> {
        self.run.session.commands().iter().take(self.saved.commands).cloned().collect()
    }

    /// Counts as saved only what the current branch has in common with the `saved` commands.
    pub(super) fn limit_saved_to_common_prefix(&mut self, saved: &[(Instant, RunCommand)]) {
        let pairs = saved.iter().zip(self.run.session.commands());
        self.saved.commands = pairs.take_while(|(old, current)| old == current).count();
        if self.saved.commands < saved.len() {
            self.saved.steps = 0;
        }
    }
}
