//! Plain names for the released items of a service graph whose own names are obscure.
//!
//! Released names say "part" for a service, "copy" for an instance and "need" for a dependency.
//!
//! A *released* item is part of the published API, so it cannot be renamed. A `dependency: usize`
//! is an index into a service's list of dependencies.

use super::config_value_types::Named;
use super::instance::readiness::Readiness;
use super::instance::state::DependencyState;
use super::{
    CheckSpec, KeepsSpec, Message, NeedSpec, PartSpec, ResolvedService, ServiceGraph, State, Timer,
};
use crate::sim::{Address, Span, SpanRange};

impl<T> Named<T> {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the index of the first entry with this name.
    pub(super) fn index_of(&self, name: &str) -> Option<usize> {
        self.place(name)
    }

    pub(super) fn name_at(&self, index: usize) -> &str {
        let (name, _) = &self.0[index];
        name
    }

    pub(super) fn value_at(&self, index: usize) -> &T {
        let (_, value) = &self.0[index];
        value
    }
}

impl PartSpec {
    /// Returns whether this entry generates requests, and so models users instead of a service.
    pub(super) fn is_traffic_source(&self) -> bool {
        self.calls.is_some()
    }

    /// Returns whether this entry models human operators instead of a service.
    pub(super) fn is_operator_team(&self) -> bool {
        self.repairs.is_some()
    }

    pub(super) fn cache(&self) -> Option<&KeepsSpec> {
        self.keeps.as_ref()
    }
}

impl CheckSpec {
    pub(super) const fn interval(&self) -> Span {
        self.every
    }

    pub(super) const fn failure_threshold(&self) -> u16 {
        self.misses
    }

    /// Returns the time without a health report after which callers stop using an instance.
    pub(super) fn report_timeout(&self) -> Span {
        self.within()
    }

    pub(super) const fn withdraw_delay(&self) -> &SpanRange {
        &self.holds
    }

    pub(super) const fn restore_delay(&self) -> &SpanRange {
        &self.back
    }
}

impl Timer {
    /// Runs the periodic health check.
    pub(super) const HEALTH_CHECK: Timer = Timer::Beat;
    /// Issues the admin command that the service is configured with.
    pub(super) const ADMIN_COMMAND: Timer = Timer::Order;
    /// Makes the operators try their repair tools.
    pub(super) const TRY_TOOLS: Timer = Timer::Tools;
    /// Fires when the operators have finished a manual repair.
    pub(super) const MANUAL_REPAIR: Timer = Timer::Hands;
}

impl Message {
    /// Tells a caller that the sender is healthy.
    pub(super) const HEALTH_REPORT: Message = Message::Well;
}

impl ResolvedService {
    pub(super) const fn first_instance(&self) -> Address {
        Address::Node(self.first)
    }

    pub(super) fn instances(&self) -> impl Iterator<Item = Address> + use<> {
        self.copies()
    }

    pub(super) fn dependency_count(&self) -> usize {
        self.needs.len()
    }

    pub(super) fn dependency_name(&self, dependency: usize) -> &str {
        self.spec.needs.name_at(dependency)
    }

    /// Returns how this service calls the dependency at this index.
    pub(super) fn dependency_spec(&self, dependency: usize) -> &NeedSpec {
        self.spec.needs.value_at(dependency)
    }
}

impl ServiceGraph {
    /// Returns the service that `node` is an instance of.
    pub(super) fn service_of(&self, node: Address) -> Option<&ResolvedService> {
        self.of(node)
    }

    /// Returns the service that `caller` calls as its dependency at this index.
    pub(super) fn callee(&self, caller: &ResolvedService, dependency: usize) -> &ResolvedService {
        &self.parts[caller.needs[dependency]]
    }
}

impl State {
    /// Returns the last ID given to a job or a call attempt.
    pub(super) const fn last_id(&self) -> u32 {
        self.serial
    }

    pub(super) const fn set_last_id(&mut self, id: u32) {
        self.serial = id;
    }

    /// Returns the ID of the health check in progress.
    pub(super) const fn health_check_id(&self) -> Option<u32> {
        self.check
    }

    /// Returns whether the instance has reported a full queue or an exhausted connection pool, and
    /// has not yet reported recovery.
    pub(super) const fn is_overloaded(&self) -> bool {
        self.full
    }

    pub(super) const fn set_overloaded(&mut self, is_overloaded: bool) {
        self.full = is_overloaded;
    }

    pub(super) const fn readiness(&self) -> &Readiness {
        &self.standing
    }

    pub(super) const fn readiness_mut(&mut self) -> &mut Readiness {
        &mut self.standing
    }

    /// Returns the pool, load balancer, breaker and retry budget for the dependency at this index.
    pub(super) fn dependency_state(&self, dependency: usize) -> &DependencyState {
        &self.lines[dependency]
    }

    pub(super) fn dependency_state_mut(&mut self, dependency: usize) -> &mut DependencyState {
        &mut self.lines[dependency]
    }

    pub(super) fn dependency_states_mut(&mut self) -> &mut [DependencyState] {
        &mut self.lines
    }
}
