//! What sets the tasks of the course apart from other exercises: they offer only the keys of their
//! solution, and can be skipped.

use super::lesson_controller::LessonController;
use crate::faults::FaultSpec;
use crate::lessons::format::{LessonStep, Move};
use crate::lessons::{self, GUIDED_CASE, TASKS};

impl LessonController {
    /// Lists the faults of the first solution, if the step is a task of the course.
    pub(crate) fn needed_faults(&self) -> Option<Vec<&FaultSpec>> {
        let LessonStep::Do(task) = self.tutor().current_step() else { return None };
        let faults = task.solutions.first()?.iter().filter_map(|it| match it {
            Move::Inject(fault) | Move::For(_, fault) => Some(fault),
            Move::Press(key) => task.keys.iter().find(|it| it.key == *key).map(|it| &it.does),
            _ => None,
        });
        TASKS.contains(&&*self.name).then(|| faults.collect())
    }

    /// Returns whether the learner has to select another node than the one that the task begins with.
    pub(crate) fn needs_selection(&self) -> bool {
        self.needed_faults().is_none_or(|it| it.len() > 1)
    }

    /// Returns where the course goes on, if this is an unfinished part of it that can be skipped.
    pub(crate) fn after_skipping(&self) -> Option<&'static str> {
        let is_open = if self.name == GUIDED_CASE {
            self.tutor().step_index() == 0
        } else {
            !self.tutor().is_closed()
        };
        lessons::next_in_course(&self.name).filter(|_| self.leads() && is_open)
    }
}
