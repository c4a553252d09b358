//! The names of a session's values, and of what its messages carry.

#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use super::Session;
use crate::sim::names::{Cargo, Name, Register, RunNames};
use crate::sim::{EventId, Reaction};

impl Session {
    /// Gives letters to the first writes of the workload too, as lessons and talks expect.
    pub(crate) fn in_lesson(self) -> Session {
        Session { is_in_lesson: true, ..self }
    }

    /// Undoes `in_lesson`, for a run that has more writes than there are letters.
    pub(crate) const fn name_as_in_lab(&mut self) {
        self.is_in_lesson = false;
    }

    pub(crate) const fn is_in_lesson(&self) -> bool {
        self.is_in_lesson
    }

    pub(crate) fn names(&self) -> RunNames<'_> {
        static EMPTY: LazyLock<Register> = LazyLock::new(Register::default);
        let register = Register::of(self.current.frontier.driver.world()).unwrap_or(&EMPTY);
        let has_few_values = self.is_in_lesson || self.facts().decides_once;
        let lettered =
            if has_few_values { &register.first_writes } else { &register.scripted_writes };
        let numbers = if self.is_in_lesson { &EMPTY.numbers } else { &register.numbers };
        RunNames { register, lettered, numbers }
    }

    pub(crate) fn cargo(&self, sent: EventId) -> Option<Cargo> {
        self.current.history.cargo.get(sent)
    }

    /// Returns what the kernel saw in the message that was sent in a record.
    pub(crate) fn carried(&self, sent: EventId) -> Option<Name> {
        self.current.history.carried.get(sent)
    }

    /// Returns what a node did with the message that arrived in a record.
    pub(crate) fn reaction(&self, arrival: EventId) -> Option<Reaction> {
        self.current.history.reactions.get(arrival)
    }
}
