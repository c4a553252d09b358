//! Old method names, which forward to the new ones.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::causes::counterfactual::rerun::FindingCriteria;
use crate::experiments::harness::statistics::Sample;
use crate::lab::{Driver, RunCommand, Session, Trial};
use crate::lessons::Tutor;
use crate::lessons::conditions::NamedEvents;
use crate::mechanisms::load_balancer::LoadBalancer;
use crate::oracles::run_failure_impact::FailureImpact;
use crate::oracles::state::ground_truth::{Cut, EpochLeader};
use crate::oracles::state::log_tracker::{Log, LogTracker};
use crate::oracles::state::observed_health::{MonitorConfig, ObservedHealth};
use crate::oracles::{Finding, GroundTruth, History, Operation, OracleSet};
use crate::protocols::byzantine_generals::{Order, ReceivedOrders};
use crate::protocols::quorum_store;
use crate::sim::model::disk::Disk;
use crate::sim::model::failure_domains::{NodeLocation, Topology};
use crate::sim::{
    Address, ByzantineSigner, EventId, FaultId, Instant, LieKind, Protocol, Signed, TimedInput,
};
use crate::tui::lab::comparison_run::ComparisonView;
use crate::tui::lab::lesson_controller::LessonController;
use crate::workloads::endpoint_selection::Rotation;

#[doc(hidden)]
impl Session {
    pub fn acts(&self) -> &[(Instant, RunCommand)] {
        self.commands()
    }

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
    pub fn at(&self) -> usize {
        self.step_index()
    }

    pub fn marks(&self) -> &NamedEvents {
        self.named_events()
    }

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
    pub fn wants_pictures(&self, _rows: u16) -> bool {
        self.asks_question()
    }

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
    pub fn leading(&self) -> &[Address] {
        self.current_leaders()
    }

    pub fn led(&self, epoch: u64) -> Option<EpochLeader> {
        self.epoch_leader(epoch)
    }

    pub fn views(&self) -> &ObservedHealth {
        self.observed_health()
    }

    pub fn reborn(&self) -> Option<Address> {
        self.just_restarted()
    }

    pub fn cut(&self) -> Option<Cut> {
        self.last_truncation()
    }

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

#[doc(hidden)]
impl Sample {
    pub fn undecided(&self) -> u64 {
        self.unfinished()
    }
}

#[doc(hidden)]
impl Driver {
    pub fn journal(&self) -> &[TimedInput] {
        self.scheduled_inputs()
    }
}

#[doc(hidden)]
impl LoadBalancer {
    pub fn out(&self) -> impl Iterator<Item = Address> + '_ {
        self.unhealthy()
    }
}

#[doc(hidden)]
impl FailureImpact {
    pub fn held(&self, faults: impl Iterator<Item = FaultId>) -> usize {
        self.max_affected_nodes(faults)
    }
}

#[doc(hidden)]
impl History {
    pub fn closed(&self) -> Option<&Operation> {
        self.just_completed()
    }
}

#[doc(hidden)]
impl Log {
    pub fn held(&self) -> u64 {
        self.matching_prefix_len()
    }
}

#[doc(hidden)]
impl Topology {
    pub fn places(&self) -> Arc<[NodeLocation]> {
        self.locations()
    }
}

#[doc(hidden)]
impl<T> Signed<T> {
    pub const fn by(&self) -> Address {
        self.signer()
    }
}

#[doc(hidden)]
impl Rotation {
    pub const fn ejects(&self) -> bool {
        self.ejects_unhealthy()
    }
}
