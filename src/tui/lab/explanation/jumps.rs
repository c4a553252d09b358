//! Jumps from the explanation to a moment of the run, and back.

use faultlab_lab::Seek;
use faultlab_sim::Instant;

use crate::tui::lab::Lab;

/// A jump between two positions of a run, both as simulation step counts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Jump {
    origin: u64,
    destination: u64,
}

impl Lab {
    /// Shows the run at `time`, and remembers where it was.
    pub(super) fn jump_to_moment(&mut self, time: Instant) {
        let origin = self.session().position().steps;
        self.seek(Seek::Time(time));
        let destination = self.session().position().steps;
        self.causes.jump = Some(Jump { origin, destination });
        self.refresh();
    }

    /// Undoes a jump from the explanation, unless the run has moved since. Says so if it did.
    pub(crate) fn jump_back(&mut self) -> Option<String> {
        let position = self.session().position().steps;
        let jump = self.causes.jump.take_if(|jump| jump.destination == position)?;
        self.seek(Seek::Steps(jump.origin));
        self.refresh();
        Some("back at the previous position".to_owned())
    }
}
