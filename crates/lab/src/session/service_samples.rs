//! Samples the state and the traffic of a service graph once per simulated second.
//!
//! Samples are derived only from the trace, so an interactive session and a non-interactive rerun
//! give the same ones.
//!
//! A *service graph* is a scenario of services that call each other. Each service has one or more
//! *instances*, except that an external *client* is a service that only generates requests.
//!
//! `Meter::observe` reads each trace record, and updates the state of the instances and the traffic
//! counters. Once a second has passed, it stores both as a `Sample` and resets the traffic
//! counters.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::{ResolvedService, ServiceGraph};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::event_and_timer_text::{
    COLD_CACHE, CRASH_LOOP, DEMOTED, DISCONNECTED, DIVERGED, LAGGING, NO_LEASE, PAUSED, RAMPING_UP,
    RESTORING, STOPPED,
};
use faultlab_sim::protocol::trace_events::LOCKED_OUT;
use faultlab_sim::{
    Address, CallEvent, ClientReport, EventKind, FaultId, InstanceEvent, Instant, Outcome,
    ProcessState, ProtocolEvent, Record, Span,
};
use imbl::Vector;
use serde::Deserialize;

use super::track_service_calls::CallMeter;
use crate::scenario::Scenario;

/// The time between two samples.
pub const PERIOD: Span = Span::secs(1);

/// The samples of a run. Sample `k` is taken at `k` seconds.
pub type Samples = Vector<Arc<Sample>>;

/// A state of a service instance. An instance can be in several states at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum State {
    /// The instance is up: it has not crashed, and has not been paused or stopped by a command.
    Running,
    /// The instance is running and its network links are up.
    Connected,
    /// The instance's queue or one of its connection pools is full.
    Overloaded,
    /// The instance lost entries of its cache, and has not yet regained half of them.
    ColdCache,
    /// The instance is recovering from an outage and admits only some users.
    Ramping,
    /// The operators have lost the remote access that they need to repair the instance.
    LockedOut,
    /// The instance was promoted in a failover and is still the primary.
    Promoted,
    /// The instance is a former primary. It refuses requests, because another instance was
    /// promoted.
    Demoted,
    /// The instance is a former primary that holds writes which the new primary never received.
    Diverged,
    /// The instance is a replica whose replication lag exceeds its `max_lag` setting.
    Lagging,
    /// Operators are restoring the instance.
    Restoring,
    /// Operators have paused the instance's lease renewals and message deliveries.
    Paused,
    /// The instance's lease has expired.
    NoLease,
    /// The instance crashes every time it starts, because of a faulty software update on its disk.
    CrashLoop,
    /// The instance has published a software update. It stays in this state even if the update is
    /// later withdrawn.
    Published,
    /// A command has taken the instance's network links down.
    Disconnected,
    /// The instance refuses connections until its `startup` is over.
    Starting,
}

/// Every state, in the order of declaration.
const STATES: [State; 17] = [
    State::Running,
    State::Connected,
    State::Overloaded,
    State::ColdCache,
    State::Ramping,
    State::LockedOut,
    State::Promoted,
    State::Demoted,
    State::Diverged,
    State::Lagging,
    State::Restoring,
    State::Paused,
    State::NoLease,
    State::CrashLoop,
    State::Published,
    State::Disconnected,
    State::Starting,
];

/// The state of a service graph at one instant, with its traffic since the previous sample.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// The state and traffic of each service, in the order in which the scenario lists them.
    pub(crate) services: Vec<Service>,
    /// The faults that have been injected and not healed.
    pub(crate) faults: BTreeSet<FaultId>,
}

/// One service's part of a sample. The request counts are 0 unless the service is a client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Service {
    /// Number of instances in each state, indexed by `State`.
    instances: [u16; STATES.len()],
    /// Number of requests that this client started in the sampling period.
    pub started: u32,
    /// Number of this client's requests that succeeded without a retry in the sampling period.
    pub succeeded: u32,
    /// Number of this client's requests that had their first failed attempt in this sampling
    /// period. Later failed attempts of the same request are not counted.
    pub failed: u32,
    /// Number of successful responses to this client.
    pub responses: u32,
    /// Number of those that had stale data.
    pub stale_responses: u32,
    /// Number of this client's attempts that were answered within the latency SLO.
    pub within_slo: u32,
    pub totals: Totals,
    /// Statistics for each service that this one calls, in the order in which it lists its
    /// dependencies.
    pub dependencies: Vec<Dependency>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Dependency {
    /// Number of the dependency's instances that at least one calling instance still sends requests
    /// to.
    pub in_rotation: u16,
    /// Number of finished attempts that an external client sent to this dependency. Calls between
    /// services are not counted.
    pub attempts: u32,
    pub answered: u32,
}

impl Service {
    pub(crate) const fn instances(&self, state: State) -> u16 {
        self.instances[state as usize]
    }

    /// Lists every count, in the order in which `from_numbers` reads them.
    #[cfg(test)]
    pub(crate) fn numbers(&self) -> Vec<u32> {
        let Totals { backlog, dead_lettered, unreplicated_writes, actions } = self.totals;
        let Service { started, succeeded, failed, responses, stale_responses, within_slo, .. } =
            *self;

        let mut numbers = self.instances.map(u32::from).to_vec();
        numbers.extend([started, succeeded, failed, responses, stale_responses, within_slo]);
        numbers.extend([backlog, dead_lettered, unreplicated_writes, actions]);
        for &Dependency { in_rotation, attempts, answered } in &self.dependencies {
            numbers.extend([in_rotation.into(), attempts, answered]);
        }
        numbers
    }

    /// Reads a service from a stored sample: one count per state, six traffic counts, four totals,
    /// and then three counts per dependency. Returns `None` if the list is too short.
    pub(crate) fn from_numbers(numbers: &[u32]) -> Option<Service> {
        let (instances, numbers) = numbers.split_first_chunk()?;
        let (traffic, numbers) = numbers.split_first_chunk()?;
        let (totals, numbers) = numbers.split_first_chunk()?;
        let (dependencies, _) = numbers.as_chunks();

        let [started, succeeded, failed, responses, stale_responses, within_slo] = *traffic;
        let [backlog, dead_lettered, unreplicated_writes, actions] = *totals;
        let dependencies = dependencies.iter().map(|&[in_rotation, attempts, answered]| {
            Dependency { in_rotation: in_rotation as u16, attempts, answered }
        });
        Some(Service {
            instances: instances.map(|count| count as u16),
            started,
            succeeded,
            failed,
            responses,
            stale_responses,
            within_slo,
            totals: Totals { backlog, dead_lettered, unreplicated_writes, actions },
            dependencies: dependencies.collect(),
        })
    }
}

/// Counters of a service that are not reset between samples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals {
    /// Number of messages that the service holds, if it is a message queue.
    pub backlog: u32,
    /// Number of messages that the service has dead-lettered, if it is a message queue.
    pub dead_lettered: u32,
    /// Number of writes that the old primary had not yet replicated when a failover occurred.
    pub unreplicated_writes: u32,
    /// Number of scripted operator actions that have been carried out.
    pub actions: u32,
}

#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the states are independent")]
struct InstanceState {
    is_down: bool,
    is_overloaded: bool,
    is_promoted: bool,
    is_starting: bool,
    has_published: bool,
    totals: Totals,
    /// The names of the conditions that the instance has reported, such as `COLD_CACHE`.
    impairments: BTreeSet<&'static str>,
    /// The instances to which this instance has stopped sending requests, because it considers them
    /// unhealthy.
    ejected: BTreeSet<Address>,
}

impl InstanceState {
    fn is_in_state(&self, state: State) -> bool {
        let has = |impairment| self.impairments.contains(impairment);
        match state {
            State::Running => !self.is_down && !has(STOPPED) && !has(CRASH_LOOP),
            State::Connected => self.is_in_state(State::Running) && !has(DISCONNECTED),
            State::Overloaded => self.is_overloaded,
            State::ColdCache => has(COLD_CACHE),
            State::Ramping => has(RAMPING_UP),
            State::LockedOut => has(LOCKED_OUT),
            State::Promoted => self.is_promoted,
            State::Published => self.has_published,
            State::Disconnected => has(DISCONNECTED),
            State::Starting => self.is_starting && !self.is_down,
            State::Demoted => has(DEMOTED),
            State::Diverged => has(DIVERGED),
            State::Lagging => has(LAGGING),
            State::Restoring => has(RESTORING),
            State::Paused => has(PAUSED),
            State::NoLease => has(NO_LEASE),
            State::CrashLoop => has(CRASH_LOOP),
        }
    }

    fn observe_event(&mut self, event: &ProtocolEvent) {
        match *event {
            ProtocolEvent::Impaired { by } => _ = self.impairments.insert(by),
            ProtocolEvent::Recovered { by } => _ = self.impairments.remove(by),
            // The instance's queue is full, or all connections of one of its pools are taken.
            ProtocolEvent::Overloaded { .. } | ProtocolEvent::PoolExhausted { .. } => {
                self.is_overloaded = true;
            }
            ProtocolEvent::OverloadCleared => self.is_overloaded = false,
            ProtocolEvent::Suspects(node) => _ = self.ejected.insert(node),
            ProtocolEvent::Trusts(node) => _ = self.ejected.remove(&node),
            ProtocolEvent::Instance(InstanceEvent::Starting) => self.is_starting = true,
            ProtocolEvent::Instance(InstanceEvent::Started | InstanceEvent::Standby) => {
                self.is_starting = false;
            }
            ProtocolEvent::Instance(InstanceEvent::Promoted) => self.is_promoted = true,
            ProtocolEvent::Instance(InstanceEvent::Demoted { stranded }) => {
                self.is_promoted = false;
                self.totals.unreplicated_writes += stranded;
            }
            ProtocolEvent::Instance(InstanceEvent::Published) => self.has_published = true,
            ProtocolEvent::Instance(InstanceEvent::Action { .. }) => self.totals.actions += 1,
            _ => {}
        }
    }

    /// Updates the state from a record of this instance.
    fn observe(&mut self, event: &EventKind) {
        match event {
            EventKind::Booted => *self = InstanceState::default(),
            EventKind::StateChanged(process_state) => {
                self.is_down = *process_state != ProcessState::Up;
            }
            EventKind::Noted(event) => self.observe_event(event),
            EventKind::Call(event) => self.count_message(*event),
            _ => {}
        }
    }

    /// Updates the totals of a message queue.
    fn count_message(&mut self, event: CallEvent) {
        match event {
            CallEvent::Enqueued { backlog } | CallEvent::Acknowledged { backlog, .. } => {
                self.totals.backlog = backlog;
            }
            CallEvent::DeadLettered => {
                self.totals.backlog = self.totals.backlog.saturating_sub(1);
                self.totals.dead_lettered += 1;
            }
            _ => {}
        }
    }
}

/// Reads the trace of a service graph and takes one sample per simulated second.
#[derive(Clone, Debug)]
pub(crate) struct Meter {
    layout: Arc<ServiceGraph>,
    slo: Span,
    samples: Samples,
    /// The traffic since the last sample.
    current: Sample,
    members: SmallMap<Address, InstanceState>,
    /// Requests that are being retried, keyed by client and request number. They were counted as
    /// failed at their first retry, and must not be counted again.
    retried: BTreeSet<(Address, u32)>,
    pub(super) calls: CallMeter,
}

impl Meter {
    /// Creates a meter, or returns `None` if the scenario is not a service graph.
    pub(crate) fn new(scenario: &Scenario) -> Option<Meter> {
        let ProtocolSpec::Mesh(spec) = &scenario.protocol else { return None };
        let layout = Arc::new(ServiceGraph::new(spec));
        let members =
            layout.members().map(|(address, _)| (address, InstanceState::default())).collect();
        let current = Sample { services: zeroed_counters(&layout), faults: BTreeSet::new() };
        Some(Meter {
            layout,
            slo: scenario.bounds.on_time,
            samples: Samples::new(),
            current,
            members,
            retried: BTreeSet::new(),
            calls: CallMeter::default(),
        })
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        while self.next_sample() < record.at {
            self.take_sample();
        }
        self.calls.observe(|address| self.layout.index_of(address), record);

        match &record.what {
            EventKind::Injected(fault) => {
                self.current.faults.insert(*fault);
            }
            EventKind::Healed(fault) => {
                self.current.faults.remove(fault);
            }
            EventKind::Booted
            | EventKind::StateChanged(_)
            | EventKind::Noted(_)
            | EventKind::Call(_) => {
                if let Some(address) = record.who
                    && let Some(member) = self.members.get_mut(&address)
                {
                    member.observe(&record.what);
                }
            }
            EventKind::Client(report) => {
                if let Some(client) = record.who {
                    self.count_client_report(client, report);
                }
            }
            _ => {}
        }
    }

    /// Returns the samples up to `now`. Every record up to that time must already have been passed
    /// to `observe`.
    pub(crate) fn samples_until(&self, now: Instant) -> Samples {
        if self.next_sample() > now {
            return self.samples.clone();
        }
        let mut meter = self.clone();
        while meter.next_sample() <= now {
            meter.take_sample();
        }
        meter.samples
    }

    fn next_sample(&self) -> Instant {
        Instant(self.samples.len() as u64 * PERIOD.0)
    }

    /// Counts a client's report in the current sample. A request counts as succeeded or failed only
    /// once, by the result of its first attempt.
    fn count_client_report(&mut self, client: Address, report: &ClientReport) {
        let services = &self.layout.services;
        // Find the service that this client stands for.
        let index = services.iter().position(|service| service.instances().next() == Some(client));
        let Some(index) = index else { return };
        let counts = &mut self.current.services[index];

        match *report {
            ClientReport::Called { .. } => counts.started += 1,
            ClientReport::Retried { call, .. } => {
                let is_first_retry = self.retried.insert((client, call.serial));
                counts.failed += u32::from(is_first_retry);
            }
            ClientReport::Returned { call, outcome, .. } => {
                let was_retried = self.retried.remove(&(client, call.serial));
                counts.succeeded += u32::from(!was_retried);
                counts.responses += 1;
                counts.stale_responses += u32::from(outcome == Outcome::OLD);
            }
            ClientReport::Abandoned { call, .. } => {
                let was_retried = self.retried.remove(&(client, call.serial));
                counts.failed += u32::from(!was_retried);
            }
            // One attempt has finished.
            ClientReport::Saw(attempt) => {
                let Some(callee) = dependency_index(&self.layout, index, attempt.node) else {
                    return;
                };
                counts.dependencies[callee].attempts += 1;
                counts.dependencies[callee].answered += u32::from(attempt.answered);
                counts.within_slo += u32::from(attempt.answered && attempt.took <= self.slo);
            }
            // The client's health check took an instance out of rotation, or put it back.
            ClientReport::HealthChanged { node, healthy, .. } => {
                let Some(member) = self.members.get_mut(&client) else { return };
                if healthy {
                    member.ejected.remove(&node);
                } else {
                    member.ejected.insert(node);
                }
            }
            _ => {}
        }
    }

    fn take_sample(&mut self) {
        let mut services =
            std::mem::replace(&mut self.current.services, zeroed_counters(&self.layout));
        for (service, resolved) in services.iter_mut().zip(&self.layout.services) {
            let instances: Vec<&InstanceState> =
                resolved.instances().map(|address| &self.members[&address]).collect();
            service.instances = STATES.map(|state| {
                instances.iter().filter(|instance| instance.is_in_state(state)).count() as u16
            });
            service.totals = sum_totals(&instances);
            for (dependency, callee) in service.dependencies.iter_mut().zip(&resolved.dependencies)
            {
                dependency.in_rotation =
                    count_in_rotation(&instances, &self.layout.services[*callee]);
            }
        }
        self.samples.push_back(Arc::new(Sample { services, faults: self.current.faults.clone() }));
    }
}

/// Returns zeroed counters for every service.
fn zeroed_counters(layout: &ServiceGraph) -> Vec<Service> {
    layout
        .services
        .iter()
        .map(|service| Service {
            dependencies: vec![Dependency::default(); service.dependencies.len()],
            ..Service::default()
        })
        .collect()
}

/// Returns the position of `instance`'s service among the dependencies of the service `caller`.
fn dependency_index(layout: &ServiceGraph, caller: usize, instance: Address) -> Option<usize> {
    let callee = layout.service_of(instance)?;
    let mut dependencies = layout.services[caller].dependencies.iter();
    dependencies.position(|index| std::ptr::eq(&raw const layout.services[*index], callee))
}

fn sum_totals(instances: &[&InstanceState]) -> Totals {
    let mut sum = Totals::default();
    for instance in instances {
        sum.backlog += instance.totals.backlog;
        sum.dead_lettered += instance.totals.dead_lettered;
        sum.unreplicated_writes += instance.totals.unreplicated_writes;
        sum.actions += instance.totals.actions;
    }
    sum
}

/// Counts the instances of `callee` to which at least one of `callers` still sends requests.
fn count_in_rotation(callers: &[&InstanceState], callee: &ResolvedService) -> u16 {
    let is_used =
        |instance: &Address| callers.iter().any(|caller| !caller.ejected.contains(instance));
    let used = callee.instances().filter(is_used).count();
    let all = callee.spec.replicas;

    // Count every instance as in rotation if the healthy fraction is below the load balancer's
    // panic threshold. Below that threshold, callers ignore health checks and send requests to all
    // instances.
    let threshold_ppm = u64::from(callee.spec.effective_check().panic_threshold.as_ppm());
    let is_below_threshold = (used as u64) * 1_000_000 < threshold_ppm * u64::from(all);
    if is_below_threshold { all } else { used as u16 }
}
