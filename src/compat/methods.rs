//! Old method names, which forward to the new ones.

use std::collections::BTreeSet;

use crate::causes::counterfactual::rerun::FindingCriteria;
use crate::lab::{RunCommand, Session, Trial};
use crate::lessons::Tutor;
use crate::oracles::state::log_tracker::LogTracker;
use crate::oracles::state::observed_health::{MonitorConfig, ObservedHealth};
use crate::oracles::{Finding, GroundTruth, OracleSet};
use crate::protocols::generals::{Order, ReceivedOrders};
use crate::protocols::quorum_store;
use crate::sim::model::disk::Disk;
use crate::sim::{Address, ByzantineSigner, EventId, FaultId, Instant, LieKind, Protocol};
use crate::tui::lab::comparison_run::ComparisonView;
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
        self.with_tolerance(nodes)
    }

    pub fn liars(&self) -> &BTreeSet<Address> {
        self.byzantine()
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
impl ComparisonView {
    pub fn make(&mut self, run: &Session, command: RunCommand) {
        self.apply(run, command);
    }
}

#[doc(hidden)]
impl FindingCriteria {
    #[must_use]
    pub fn asked(self, requested_at: Option<Instant>) -> FindingCriteria {
        self.requested_at(requested_at)
    }
}

#[doc(hidden)]
impl Trial {
    pub fn panel(&self) -> &OracleSet {
        self.oracles()
    }
}

#[doc(hidden)]
impl GroundTruth {
    pub fn ledger(&self) -> &LogTracker {
        self.logs()
    }
}

#[doc(hidden)]
impl ObservedHealth {
    pub fn eyes(&self) -> &[MonitorConfig] {
        self.monitors()
    }
}

#[doc(hidden)]
impl ReceivedOrders {
    pub fn told(&self, path: &[u16]) -> Option<Order> {
        self.oral_order(path)
    }
}

#[doc(hidden)]
impl quorum_store::State {
    pub fn shelf(&self) -> &quorum_store::ReplicaStore {
        self.store()
    }
}

#[doc(hidden)]
impl ByzantineSigner {
    pub const fn tells(&self) -> LieKind {
        self.lie_kind()
    }
}

#[doc(hidden)]
impl<P: Protocol> Disk<P> {
    pub fn mend(&mut self) {
        self.repair();
    }
}
