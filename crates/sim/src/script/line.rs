//! One line of a script, as the kernel receives it.

use super::Sentence;
use crate::{FaultId, Input, Instant};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ScriptLine {
    /// The index of the line. Sentences that the user types are numbered after those of the script.
    pub index: usize,
    /// The fault that the line injects, if any. Reruns leave out only such lines.
    pub fault: Option<FaultId>,
    pub sentence: Sentence,
}

impl ScriptLine {
    /// Converts the line to an input for time `at`.
    pub fn into_input(self, at: Instant) -> Input {
        match self.sentence {
            // A line stops the clock, so that no timer fires by itself. A heal at a given time
            // needs no stopped clock, so it can be an ordinary input.
            Sentence::Heal(fault) if at > Instant::ZERO => Input::Heal(fault),
            _ => Input::Script(self),
        }
    }

    /// Returns the ID under which the kernel records the line's fault. A line that is only tried
    /// out on a copy of the world has none yet, and any will do for that.
    pub(crate) fn fault_id(&self) -> FaultId {
        self.fault.unwrap_or_default()
    }
}
