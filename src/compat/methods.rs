//! Old method names, which forward to the new ones.

use crate::lab::{RunCommand, Session};
use crate::lessons::Tutor;
use crate::oracles::{Finding, OracleSet};
use crate::sim::{Address, EventId, FaultId};
use crate::tui::lab::comparison_run::Other;
use crate::tui::lab::lesson_controller::LessonController;

#[doc(hidden)]
impl Session {
    pub fn make(&mut self, command: RunCommand) -> Option<FaultId> {
        self.apply(command)
    }

    pub fn standing(&self) -> Vec<&Finding> {
        self.active_findings()
    }

    pub fn struck(&self, fault: FaultId) -> Option<&[Address]> {
        self.targets_of(fault)
    }

    pub fn touched(&self, fault: FaultId) -> Option<EventId> {
        self.activation_of(fault)
    }
}

#[doc(hidden)]
impl Finding {
    pub fn breaks_promise(&self) -> bool {
        self.violates_guarantee()
    }
}

#[doc(hidden)]
impl OracleSet {
    #[must_use]
    pub fn bearing(self, nodes: u16) -> OracleSet {
        self.tolerating(nodes)
    }

    pub fn standing(&self) -> impl Iterator<Item = &Finding> {
        self.active_findings()
    }
}

#[doc(hidden)]
impl Tutor {
    /// Old name of `Tutor::apply`.
    ///
    /// # Errors
    /// See [`Tutor::apply`].
    pub fn make(
        &mut self,
        session: &mut Session,
        command: RunCommand,
    ) -> Result<Option<FaultId>, &'static str> {
        self.apply(session, command)
    }
}

#[doc(hidden)]
impl LessonController {
    pub fn make(&mut self, session: &mut Session, command: RunCommand) -> bool {
        self.apply(session, command)
    }
}

#[doc(hidden)]
impl Other {
    pub fn make(&mut self, run: &Session, command: RunCommand) {
        self.apply(run, command);
    }
}
