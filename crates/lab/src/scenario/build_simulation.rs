//! Builds the three parts of a run from a scenario: the simulated world ([`world`]), the oracles
//! that check it ([`build_oracles`]), and the schedule of faults and other inputs ([`journal`]).
//!
//! A *switch* is a feature toggle that can change during a run, such as `retry` or `checksum`.
//!
//! An *oracle* checks one property of a run, such as agreement. A *monitor* is an external health
//! checker. A *service graph* (`Mesh`) is a set of services that call each other, and takes the
//! place of a protocol. A *script* is a list of commands that control a run step by step.

use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::mechanisms::setting_id;
use faultlab_protocols::oracles::errors::repeated_work;
use faultlab_protocols::oracles::failures::latency_slo;
use faultlab_protocols::oracles::progress::message_backlog;
use faultlab_protocols::oracles::state::scenario_facts::ScenarioFacts;
use faultlab_protocols::oracles::{Bounds, OF_LOAD, OF_MONITORS, OracleSet};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::byzantine_generals::Generals;
use faultlab_protocols::protocols::gossip::Gossip;
use faultlab_protocols::protocols::hotstuff::HotStuff;
use faultlab_protocols::protocols::mesh::{CACHE_REFRESH, Mesh};
use faultlab_protocols::protocols::paxos::multi::MultiPaxos;
use faultlab_protocols::protocols::paxos::single::Paxos;
use faultlab_protocols::protocols::pbft::Pbft;
use faultlab_protocols::protocols::phi_accrual::PhiAccrual;
use faultlab_protocols::protocols::primary_backup::PrimaryBackup;
use faultlab_protocols::protocols::quorum_store::QuorumStore;
use faultlab_protocols::protocols::raft::{NEXT_MEMBERS, Raft};
use faultlab_protocols::protocols::swim::Swim;
use faultlab_protocols::protocols::tendermint::Tendermint;
use faultlab_protocols::protocols::three_phase_commit::ThreePhaseCommit;
use faultlab_protocols::protocols::two_phase_commit::TwoPhaseCommit;
use faultlab_protocols::workloads::health_monitor::ProbedSystem;
use faultlab_protocols::workloads::{
    Actor, Monitor, Probe, RegisterClient, RegisterSpec, With, WorkloadSpec,
};
use faultlab_sim::kernel::director;
use faultlab_sim::kernel::faults::corruption::{CHECKSUM, SCRUB};
use faultlab_sim::kernel::faults::disk_writes::{FSYNC, WATCHDOG};
use faultlab_sim::kernel::faults::misconfiguration::STAGED_ROLLOUT;
use faultlab_sim::model::disk::DiskSpec as SimDisk;
use faultlab_sim::model::work_queue::{BULKHEAD, CAPACITY_LIMIT, DEADLINES, INBOX_FIRST, SHEDDING};
use faultlab_sim::{
    Address, CrashDurability, FaultPrimitive, Input, Instant, Latency, Network, NodeLocation, Plan,
    Protocol, Recipients, Service, Setup, Sim, Span, TimedInput, Topology, TraceLevel, TraceSink,
    World, WorldSnapshot,
};

use super::resolve_service_graph::Names;
use super::validate::RUN_MAX;
use super::{
    DiskSpec, LatencySpec, Mechanism, NetworkSpec, PlaceSpec, Scenario, TopologySpec, VersionsSpec,
    resolve_service_graph,
};
use crate::scenario::script;

/// Builds the simulated world for a scenario. The trace records of time zero are written to `sink`.
pub fn world(scenario: &Scenario, seed: u64, sink: &mut TraceSink) -> Box<dyn Sim> {
    let mut world = built_in_world(scenario, seed, sink);
    // The director is the part of the kernel that runs scripts. Give it the names by which a script
    // may refer to messages.
    director::set_naming(&mut *world, script::message_names::naming(scenario));
    world
}

/// Builds the world for the built-in protocol that the scenario names.
fn built_in_world(scenario: &Scenario, seed: u64, sink: &mut TraceSink) -> Box<dyn Sim> {
    let nodes = scenario.nodes;
    // Idempotency keys are used only if both the protocol and `mechanisms` enable them.
    let has_idempotency = scenario.mechanisms.contains(&Mechanism::Idempotency);
    match &scenario.protocol {
        ProtocolSpec::Raft(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(Raft { nodes, spec }, scenario, seed, sink)
        }
        ProtocolSpec::Generals(spec) => {
            world_with_workload(Generals { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::PhiAccrual(spec) => {
            world_with_workload(PhiAccrual { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::QuorumStore(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(QuorumStore { nodes, spec }, scenario, seed, sink)
        }
        ProtocolSpec::Gossip(spec) => {
            world_with_workload(Gossip { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::Swim(spec) => {
            world_with_workload(Swim { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::Paxos(spec) => {
            world_with_workload(Paxos::new(nodes, spec.clone()), scenario, seed, sink)
        }
        ProtocolSpec::MultiPaxos(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(MultiPaxos::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::Tendermint(spec) => {
            world_with_workload(Tendermint { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::HotStuff(spec) => {
            world_with_workload(HotStuff { nodes, spec: spec.clone() }, scenario, seed, sink)
        }
        ProtocolSpec::TwoPhaseCommit(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(TwoPhaseCommit::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::ThreePhaseCommit(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(ThreePhaseCommit::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::PrimaryBackup(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= has_idempotency;
            world_with_workload(PrimaryBackup::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::Pbft(spec) => {
            world_with_workload(Pbft::new(nodes, spec.clone()), scenario, seed, sink)
        }
        ProtocolSpec::Mesh(spec) => {
            let mesh = Mesh::new(spec);
            let users =
                resolve_service_graph::users(&mesh.layout).into_iter().map(Actor::Users).collect();
            world_with_clients(mesh, users, scenario, seed, sink)
        }
    }
}

/// Builds the world for a protocol, with the clients of the scenario's workload.
pub(super) fn world_with_workload<P: Protocol>(
    protocol: P,
    scenario: &Scenario,
    seed: u64,
    sink: &mut TraceSink,
) -> Box<dyn Sim> {
    let client_mechanisms = With {
        retry: scenario.mechanisms.contains(&Mechanism::Retry),
        budget: scenario.mechanisms.contains(&Mechanism::RetryBudget),
        breaker: scenario.mechanisms.contains(&Mechanism::CircuitBreaker),
    };
    let clients = scenario
        .workload
        .clients(scenario.nodes, protocol.request_routing(), client_mechanisms)
        .into_iter()
        .map(|client| Actor::Register(connect_to_monitors(client, scenario)))
        .collect();
    world_with_clients(protocol, clients, scenario, seed, sink)
}

/// Builds the world for a protocol and the given clients.
fn world_with_clients<P: Protocol>(
    protocol: P,
    clients: Vec<Actor>,
    scenario: &Scenario,
    seed: u64,
    sink: &mut TraceSink,
) -> Box<dyn Sim> {
    // Nodes start without stored state, unless the script gives them an initial log.
    let mut disks = vec![None; usize::from(scenario.nodes)];
    script::fill_disks(scenario, &mut disks);

    // A script always runs with the same seed. The run's seed takes over when the script ends.
    let is_scripted = scenario.is_scripted();
    let seed_after_script = is_scripted.then_some(seed);
    let setup = Setup {
        disks,
        clients,
        monitors: monitors(scenario, probed_system(&protocol, scenario)),
        topology: Topology::new(locations_and_versions(scenario)),
        network: network(&scenario.network),
        service: service_model(scenario),
        disk: SimDisk { sync: latency(&scenario.disk.sync), durability: scenario.disk.durability },
        protocol,
        seed: if is_scripted { script::SEED } else { seed },
    };

    let mut world = World::new(setup, sink);
    director::prepare(&mut world, scenario.protocol.facts().rules, seed_after_script);
    // Turn the simulator's own safeguards on or off.
    for (mechanism, switch) in [
        (Mechanism::Checksum, CHECKSUM),
        (Mechanism::Scrub, SCRUB),
        (Mechanism::DiskWatchdog, WATCHDOG),
    ] {
        world.guard(switch, scenario.mechanisms.contains(&mechanism));
    }
    Box::new(world)
}

fn probed_system<P: Protocol>(protocol: &P, scenario: &Scenario) -> ProbedSystem {
    if P::SERVICES {
        ProbedSystem::Services
    } else if protocol.request_routing().recipients == Recipients::All {
        ProbedSystem::Chain
    } else if matches!(scenario.protocol, ProtocolSpec::Paxos(_) | ProtocolSpec::Swim(_)) {
        ProbedSystem::ReadOnly
    } else {
        ProbedSystem::Store
    }
}

fn monitors(scenario: &Scenario, system: ProbedSystem) -> Vec<Actor> {
    let mut monitors = Vec::new();
    for (spec, number) in scenario.monitors.iter().zip(1..) {
        let is_probe_enabled = match spec.probe {
            Probe::Ping => true,
            Probe::Deep => scenario.mechanisms.contains(&Mechanism::DeepCheck),
            Probe::Synthetic => scenario.mechanisms.contains(&Mechanism::Synthetic),
            Probe::Anomaly => scenario.mechanisms.contains(&Mechanism::Anomaly),
        };
        let mut monitor =
            Monitor::new(number, *spec, scenario.nodes, scenario.clients(), is_probe_enabled);
        monitor.set_system(system);
        monitors.push(Actor::Monitor(monitor));
    }
    monitors
}

/// Returns the nodes' service times, queue capacity and overload protections.
fn service_model(scenario: &Scenario) -> Service {
    let Some(spec) = &scenario.service else { return Service::default() };
    let is_enabled = |mechanism| scenario.mechanisms.contains(&mechanism);
    Service {
        request_time: spec.time,
        message: spec.message,
        queue_capacity: spec.queue as usize,
        shedding: is_enabled(Mechanism::LoadShedding),
        bulkhead: is_enabled(Mechanism::Bulkhead),
        deadlines: is_enabled(Mechanism::Deadlines),
        client_timeout: scenario.workload.attempt_timeout(),
    }
}

/// Connects a client to the scenario's monitors. The client reports its request outcomes to the
/// anomaly detectors. If the `Ejection` mechanism is on, it also avoids unhealthy nodes.
fn connect_to_monitors(client: RegisterClient, scenario: &Scenario) -> RegisterClient {
    if scenario.monitors.is_empty() {
        return client;
    }
    let anomaly_monitors = scenario
        .monitors
        .iter()
        .zip(1..)
        .filter(|(spec, _)| spec.probe == Probe::Anomaly)
        .map(|(_, number)| Address::Monitor(number))
        .collect();
    client.watched(anomaly_monitors, scenario.mechanisms.contains(&Mechanism::Ejection))
}

/// Creates the oracles that check a scenario.
pub fn build_oracles(scenario: &Scenario) -> OracleSet {
    let tolerated_down_nodes = match scenario.protocol {
        // Require these two protocols to make progress only while all nodes are up. With a node
        // down they stay safe, but may commit very little.
        ProtocolSpec::ThreePhaseCommit(_) | ProtocolSpec::PrimaryBackup(_) => 0,
        _ => scenario.bound().crashed,
    };
    OracleSet::new(&bounds(scenario), scenario.nodes, &checked_properties(scenario))
        .with_tolerance(tolerated_down_nodes)
        .with_facts(facts_for_oracles(scenario))
}

fn facts_for_oracles(scenario: &Scenario) -> ScenarioFacts {
    let starts_without_gossip = match &scenario.protocol {
        ProtocolSpec::Gossip(spec) => !spec.rumours && !spec.anti_entropy,
        _ => false,
    };
    let has_independent_orders = scenario.is_byzantine_generals();
    let hashes_operations = has_independent_orders
        || matches!(
            scenario.protocol,
            ProtocolSpec::Paxos(_) | ProtocolSpec::MultiPaxos(_) | ProtocolSpec::Pbft(_)
        );
    let start = match &scenario.workload {
        // A script decides the first election itself.
        _ if scenario.is_scripted() => Span::ZERO,
        WorkloadSpec::Register(load) => load.start,
        WorkloadSpec::Silent => RegisterSpec::default().start,
    };
    ScenarioFacts {
        first_request: Instant::ZERO + start,
        wipes_disks: scenario.disk.durability == CrashDurability::Wiped,
        starts_without_gossip,
        hashes_operations,
        has_independent_orders,
    }
}

impl Scenario {
    /// Returns whether nodes serve requests instantly, so that they cannot be overloaded.
    pub fn has_unlimited_capacity(&self) -> bool {
        self.service.is_none() && !self.is_service_graph()
    }

    /// Returns the latency SLO, if the scenario is checked against one.
    pub(crate) fn slo(&self) -> Option<Span> {
        checked_properties(self)
            .contains(&latency_slo::KIND.property)
            .then_some(self.bounds.on_time)
    }
}

/// Lists the properties that are checked in a scenario.
pub fn checked_properties(scenario: &Scenario) -> Vec<&'static str> {
    let mut properties = scenario.protocol.entry().properties.to_vec();
    if scenario.service.is_some() {
        properties.extend(OF_LOAD);
    }
    if !scenario.monitors.is_empty() {
        properties.extend(OF_MONITORS);
    }
    let has_queue = scenario.service_graph().is_some_and(|graph| {
        graph.services.iter().any(|service| service.spec.message_queue.is_some())
    });
    properties.extend(delivery_properties(&scenario.protocol, has_queue));
    properties
}

/// Lists the properties that check for work that is left undone, or done twice.
pub fn delivery_properties(protocol: &ProtocolSpec, has_queue: bool) -> Vec<&'static str> {
    let mut properties = Vec::new();
    if has_queue {
        properties.push(message_backlog::KIND.property);
    }
    if has_queue || super::ineffective_settings::can_repeat_writes(protocol) {
        properties.push(repeated_work::KIND.property);
    }
    properties
}

/// Lists a scenario's scheduled inputs in time order. At the same instant, switches are set before
/// faults are injected.
pub fn journal(scenario: &Scenario) -> Vec<TimedInput> {
    let mut inputs = switch_changes(scenario);
    if let ProtocolSpec::Raft(spec) = &scenario.protocol {
        // Each time that `NEXT_MEMBERS` is turned on, Raft moves to its next configuration.
        for at in spec.members.changes() {
            let input = Input::Set { switch: NEXT_MEMBERS, on: true };
            inputs.push(TimedInput { at: Instant(at.0), input });
        }
    }
    for (planned, id) in scenario.faults.iter().zip(scenario.fault_ids()) {
        let heal_after = planned.until.map(|until| until - planned.at);
        let input = Input::Inject(id, plan(scenario, &planned.fault, heal_after));
        inputs.push(TimedInput { at: Instant(planned.at.0), input });
    }
    inputs.extend(script::inputs(scenario));

    inputs.sort_by_key(|input| input.at);
    inputs
}

/// Converts the scenario's scheduled switch changes to inputs, skipping those that name no switch.
fn switch_changes(scenario: &Scenario) -> Vec<TimedInput> {
    if scenario.switches.is_empty() {
        return Vec::new();
    }
    let available = switches(scenario);
    let mut inputs = Vec::new();
    for planned in &scenario.switches {
        if let Some(&switch) = available.iter().find(|name| **name == planned.switch) {
            let input = Input::Set { switch, on: planned.on };
            inputs.push(TimedInput { at: Instant(planned.at.0), input });
        }
    }
    inputs
}

/// Lists the switches (runtime feature toggles) that the scenario's protocol defines, without the
/// simulator's generic ones such as checksums.
pub(crate) fn own_switches(scenario: &Scenario) -> Vec<&'static str> {
    let world = world(scenario, 0, &mut TraceSink::new(TraceLevel::Nothing));
    own_switches_in(&world.scene())
}

/// Lists the switches of a run that belong to its protocol. They come before `CHECKSUM`, the first
/// of the simulator's switches.
pub(super) fn own_switches_in(scene: &WorldSnapshot) -> Vec<&'static str> {
    let all = scene.switches.iter().map(|(name, _)| *name);
    all.take_while(|name| *name != CHECKSUM).collect()
}

/// Lists the switches (runtime feature toggles) available in a run of a scenario.
///
/// Three switches are listed only if the scenario has a fault that they affect. Staged rollout
/// needs a configuration fault with `guarded` set, the disk watchdog needs a slow or stalled disk,
/// and `inbox_first` needs a paused or slow node. `fsync` is listed only if the scenario sets it.
pub fn switches(scenario: &Scenario) -> Vec<&'static str> {
    let world = world(scenario, 0, &mut TraceSink::new(TraceLevel::Nothing));
    let mut names: Vec<&str> = world.scene().switches.into_iter().map(|(name, _)| name).collect();
    if has_staged_rollout(scenario) {
        names.push(STAGED_ROLLOUT);
    }
    // If the scenario schedules the `CAPACITY_LIMIT` switch, allow that switch and the overload
    // protections even without a `service` field. Such a scenario is saved from a lab run in which
    // the user injected overload, which turns that switch on.
    if scenario.has_unlimited_capacity() && schedules_switch(scenario, CAPACITY_LIMIT) {
        names.extend([CAPACITY_LIMIT, SHEDDING, BULKHEAD, DEADLINES]);
    }
    for name in conditional_switches(scenario) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Lists the switches that are available only because the scenario sets them, or has something for
/// them to affect.
fn conditional_switches(scenario: &Scenario) -> Vec<&'static str> {
    let mut names = Vec::new();
    if hampers_disks(scenario) {
        names.push(WATCHDOG);
    }
    let protocol_rules = scenario.protocol.facts().rules.iter().copied();
    names.extend(protocol_rules.filter(|rule| schedules_switch(scenario, rule)));
    if delays_nodes(scenario) {
        names.push(INBOX_FIRST);
    }
    if schedules_switch(scenario, FSYNC) {
        names.push(FSYNC);
    }
    if scenario.service_graph().is_some_and(|graph| graph.has_cache()) {
        names.push(CACHE_REFRESH);
    }
    names
}

fn schedules_switch(scenario: &Scenario, name: &str) -> bool {
    scenario.switches.iter().any(|planned| planned.switch == name)
}

/// Returns whether any configuration fault is rolled out in stages.
fn has_staged_rollout(scenario: &Scenario) -> bool {
    scenario
        .faults
        .iter()
        .any(|planned| matches!(planned.fault.inner(), FaultSpec::Config { guarded: true, .. }))
}

/// Returns whether any fault pauses or slows a node, so that its timers can become overdue.
fn delays_nodes(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|planned| {
        matches!(planned.fault.inner(), FaultSpec::Pause { .. } | FaultSpec::Slow { .. })
    })
}

/// Returns whether any fault slows or blocks disk writes.
pub fn hampers_disks(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|planned| {
        matches!(planned.fault.inner(), FaultSpec::SlowDisk { .. } | FaultSpec::FrozenDisk { .. })
    })
}

/// Builds the injection plan for a fault. `heal_after` overrides the fault's own duration.
pub(crate) fn plan(scenario: &Scenario, fault: &FaultSpec, heal_after: Option<Span>) -> Plan {
    let mut plan =
        faults::plan(&resolve_service_graph::resolve_targets(scenario, fault), scenario.nodes);
    // A `OverrideSwitch` overrides a switch on some nodes. A file may call the switch by its
    // display name, so convert that name to the id.
    for (_, primitive) in &mut plan.steps {
        if let FaultPrimitive::OverrideSwitch { switch: Some(switch), .. } = primitive {
            *switch = setting_id(switch).to_owned();
        }
    }
    plan.heal_after = heal_after.or(plan.heal_after);
    plan
}

/// Returns the limits that the oracles check a scenario against.
pub fn bounds(scenario: &Scenario) -> Bounds {
    Bounds {
        deadline: match &scenario.protocol {
            ProtocolSpec::Mesh(spec) => resolve_service_graph::client_deadline(spec),
            _ => scenario.workload.deadline(),
        },
        on_time: scenario.bounds.on_time,
        progress_within: scenario.bounds.progress_within,
        lag: scenario.bounds.lag,
        backlog: drain_time(scenario),
        epoch: scenario.protocol.entry().terminology.epoch,
    }
}

/// Returns the time that queues get to drain before low goodput counts as a metastable failure.
fn drain_time(scenario: &Scenario) -> Span {
    match (&scenario.protocol, &scenario.service) {
        // If nothing sustains the overload, any backlog drains in the end.
        (ProtocolSpec::Mesh(spec), _) if !spec.can_sustain_overload() => RUN_MAX,
        // Allow for a full queue in which every item takes the longer of the two service times.
        (_, Some(service)) => {
            Span(service.time.max(service.message).0.saturating_mul(u64::from(service.queue)))
        }
        (_, None) => Span::ZERO,
    }
}

fn latency(spec: &LatencySpec) -> Latency {
    match spec {
        LatencySpec::Fixed(span) => Latency::Fixed(*span),
        LatencySpec::Uniform(range) => Latency::Uniform(*range.0.start(), *range.0.end()),
        LatencySpec::Exponential { min, tail } => Latency::Exponential { min: *min, tail: *tail },
    }
}

impl DiskSpec {
    /// Returns the longest time that an fsync usually takes while there is no fault.
    pub(super) fn longest_sync(&self) -> Span {
        latency(&self.sync).longest()
    }
}

impl NetworkSpec {
    /// Returns the longest time that a message usually takes while there is no fault.
    pub fn longest_latency(&self) -> Span {
        let all = [Some(&self.latency), self.cross_zone.as_ref(), self.cross_region.as_ref()];
        all.into_iter().flatten().map(|spec| latency(spec).longest()).max().unwrap_or_default()
    }
}

fn network(spec: &NetworkSpec) -> Network {
    Network {
        latency: latency(&spec.latency),
        cross_zone: spec.cross_zone.as_ref().map(latency),
        cross_region: spec.cross_region.as_ref().map(latency),
        loss: spec.loss,
        duplicate: spec.duplicate,
        reorder: spec.reorder,
    }
}

/// Returns each node's location and software version.
pub fn locations_and_versions(scenario: &Scenario) -> Vec<NodeLocation> {
    let mut locations = node_locations(scenario);
    if let Some(versions) = &scenario.versions {
        for (index, location) in locations.iter_mut().enumerate() {
            version(versions, index).clone_into(&mut location.version);
        }
    }
    locations
}

fn version(spec: &VersionsSpec, node_index: usize) -> &str {
    match spec {
        VersionsSpec::Same(version) => version,
        VersionsSpec::RoundRobin(versions) => &versions[node_index % versions.len()],
        VersionsSpec::Staggered { new, updated, .. } if node_index < usize::from(*updated) => new,
        VersionsSpec::Staggered { old, .. } => old,
    }
}

/// Returns each node's location.
fn node_locations(scenario: &Scenario) -> Vec<NodeLocation> {
    let indices = 0..usize::from(scenario.nodes);
    match &scenario.topology {
        TopologySpec::Together => default_locations(scenario),
        TopologySpec::Spread { zones } => {
            // Each node has its own rack.
            indices
                .map(|index| in_rack(&zones[index % zones.len()], index / zones.len() + 1))
                .collect()
        }
        TopologySpec::Packed { zones, per_zone } => {
            let majority = scenario.nodes / 2 + 1;
            let per_zone = usize::from(per_zone.unwrap_or(majority)).max(1);
            // Each zone has one rack, and the last zone takes the remaining nodes.
            indices
                .map(|index| in_rack(&zones[(index / per_zone).min(zones.len() - 1)], 1))
                .collect()
        }
        TopologySpec::Places(places) => {
            indices.map(|index| places.get(index).map_or_default(location)).collect()
        }
    }
}

/// Puts all nodes in the same place, except that each service of a service graph gets a zone that
/// is named after it.
fn default_locations(scenario: &Scenario) -> Vec<NodeLocation> {
    let mut locations = vec![NodeLocation::default(); usize::from(scenario.nodes)];
    // There are no names unless the scenario is a service graph.
    for (address, instance) in Names::of(scenario).iter() {
        if address.is_node() {
            let service = instance.split('.').next().unwrap_or(instance);
            service.clone_into(&mut locations[address.index()].zone);
        }
    }
    locations
}

fn in_rack(zone: &str, rack: usize) -> NodeLocation {
    NodeLocation { zone: zone.to_owned(), rack: rack.to_string(), ..NodeLocation::default() }
}

fn location(spec: &PlaceSpec) -> NodeLocation {
    let PlaceSpec { region, zone, rack, version } = spec.clone();
    NodeLocation { region, zone, rack, version }
}
