//! The display names of a session's values, and the details of its messages that the trace omits.
//!
//! A written value is a number, but is shown under a short name. Normally the values that a script
//! or the user wrote are `A`, `B` and so on, and the others are numbered: `w7` is the value of the
//! seventh write. In a lesson, or if the protocol decides only one value, the first writes get
//! letters whoever made them. In a lesson, no value is numbered. The simulator collects the writes
//! in its `Register`.

#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use faultlab_sim::names::{Cargo, Name, Register, RunNames};
use faultlab_sim::{EventId, Reaction};

use super::Session;

impl Session {
    /// Gives letters to the first writes of the workload too, as lessons and talks expect.
    pub fn in_lesson(self) -> Session {
        Session { is_in_lesson: true, ..self }
    }

    /// Undoes `in_lesson`, for a run that has more writes than there are letters.
    pub const fn name_as_in_lab(&mut self) {
        self.is_in_lesson = false;
    }

    pub const fn is_in_lesson(&self) -> bool {
        self.is_in_lesson
    }

    /// Returns the names of the run's values. They come from the end of the branch, which is
    /// correct after a rewind too, because a name never changes.
    pub fn names(&self) -> RunNames<'_> {
        static EMPTY: LazyLock<Register> = LazyLock::new(Register::default);
        let register = Register::from_world(self.current.frontier.driver.world()).unwrap_or(&EMPTY);
        let has_few_values = self.is_in_lesson || self.facts().decides_once;
        let lettered =
            if has_few_values { &register.first_writes } else { &register.scripted_writes };
        // Lesson files refer to values by their older, unnumbered names.
        let numbers = if self.is_in_lesson { &EMPTY.numbers } else { &register.numbers };
        RunNames { register, lettered, numbers }
    }

    /// Summarises the values other than the main one in the message that the record `sent` sent.
    pub(crate) fn cargo(&self, sent: EventId) -> Option<Cargo> {
        self.current.history.cargo.get(sent)
    }

    /// Returns the name of the main value in the message that the record `sent` sent.
    pub fn carried(&self, sent: EventId) -> Option<Name> {
        self.current.history.carried.get(sent)
    }

    /// Returns what a node did with the message that arrived in a record.
    pub fn reaction(&self, arrival: EventId) -> Option<Reaction> {
        self.current.history.reactions.get(arrival)
    }
}
