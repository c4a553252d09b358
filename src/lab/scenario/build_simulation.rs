//! Builds the simulated world, the oracles and the input schedule for a scenario.

use super::resolve_service_graph::Names;
use super::validate::RUN_MAX;
use super::{
    LatencySpec, Mechanism, NetworkSpec, PlannedFault, Scenario, TopologySpec, VersionsSpec,
    former_rules, resolve_service_graph,
};
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::scenario::script;
use crate::mechanisms::setting_id;
use crate::oracles::state::scenario_facts::ScenarioFacts;
use crate::oracles::{Bounds, OF_LOAD, OF_MONITORS, OracleSet};
use crate::protocols::ProtocolSpec;
use crate::protocols::byzantine_generals::Generals;
use crate::protocols::gossip::Gossip;
use crate::protocols::hotstuff::HotStuff;
use crate::protocols::mesh::Mesh;
use crate::protocols::paxos::multi::MultiPaxos;
use crate::protocols::paxos::single::Paxos;
use crate::protocols::pbft::Pbft;
use crate::protocols::phi_accrual::PhiAccrual;
use crate::protocols::primary_backup::PrimaryBackup;
use crate::protocols::quorum_store::QuorumStore;
use crate::protocols::raft::{NEXT_MEMBERS, Raft};
use crate::protocols::swim::Swim;
use crate::protocols::tendermint::Tendermint;
use crate::protocols::three_phase_commit::ThreePhaseCommit;
use crate::protocols::two_phase_commit::TwoPhaseCommit;
use crate::sim::collections::Sort;
use crate::sim::kernel::director;
use crate::sim::kernel::faults::corruption::{CHECKSUM, SCRUB};
use crate::sim::kernel::faults::disk_writes::{FSYNC, WATCHDOG};
use crate::sim::kernel::faults::misconfiguration::STAGED_ROLLOUT;
use crate::sim::model::disk::DiskSpec as SimDisk;
use crate::sim::model::work_queue::{BULKHEAD, CAPACITY_LIMIT, DEADLINES, INBOX_FIRST, SHEDDING};
use crate::sim::{
    Address, CrashDurability, FaultPrimitive, Input, Instant, Latency, Network, NodeLocation, Plan,
    Protocol, Service, Setup, Sim, Span, TimedInput, Topology, TraceLevel, TraceSink, World,
    WorldSnapshot,
};
use crate::workloads::{Actor, Monitor, Probe, RegisterClient, With};

/// Builds the simulated world for a scenario. The trace records of time zero are written to `sink`.
pub fn world(scenario: &Scenario, seed: u64, sink: &mut TraceSink) -> Box<dyn Sim> {
    let mut world = built_in_world(scenario, seed, sink);
    director::set_naming(&mut *world, script::message_names::naming(scenario));
    world
}

fn built_in_world(scenario: &Scenario, seed: u64, sink: &mut TraceSink) -> Box<dyn Sim> {
    let nodes = scenario.nodes;
    match &scenario.protocol {
        ProtocolSpec::Raft(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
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
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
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
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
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
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
            world_with_workload(TwoPhaseCommit::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::ThreePhaseCommit(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
            world_with_workload(ThreePhaseCommit::new(nodes, spec), scenario, seed, sink)
        }
        ProtocolSpec::PrimaryBackup(spec) => {
            let mut spec = spec.clone();
            spec.idempotency &= scenario.mechanisms.contains(&Mechanism::Idempotency);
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
    let on = |mechanism| scenario.mechanisms.contains(&mechanism);
    let with = With {
        retry: on(Mechanism::Retry),
        budget: on(Mechanism::RetryBudget),
        breaker: on(Mechanism::CircuitBreaker),
    };
    let clients = scenario.workload.clients(scenario.nodes, protocol.calls(), with);
    let clients = clients
        .into_iter()
        .map(|client| connect_to_monitors(client, scenario))
        .map(Actor::Register);
    world_with_clients(protocol, clients.collect(), scenario, seed, sink)
}

/// Builds the world for a protocol and the given clients.
fn world_with_clients<P: Protocol>(
    protocol: P,
    clients: Vec<Actor>,
    scenario: &Scenario,
    seed: u64,
    sink: &mut TraceSink,
) -> Box<dyn Sim> {
    let on = |mechanism| scenario.mechanisms.contains(&mechanism);
    let monitors = scenario.monitors.iter().zip(1..).map(|(spec, number)| {
        let mechanism = match spec.probe {
            Probe::Ping => true,
            Probe::Deep => on(Mechanism::DeepCheck),
            Probe::Synthetic => on(Mechanism::Synthetic),
            Probe::Anomaly => on(Mechanism::Anomaly),
        };
        let (nodes, clients) = (scenario.nodes, scenario.clients());
        let mut monitor = Monitor::new(number, *spec, nodes, clients, mechanism);
        monitor.set_probes_services(P::SERVICES);
        Actor::Monitor(monitor)
    });
    let mut disks = vec![None; usize::from(scenario.nodes)];
    script::fill_disks(scenario, &mut disks);
    let later_seed = scenario.is_scripted().then_some(seed);
    let setup = Setup {
        disks,
        clients,
        monitors: monitors.collect(),
        topology: Topology::new(locations_and_versions(scenario)),
        network: network(&scenario.network),
        service: service_model(scenario),
        disk: SimDisk { sync: latency(&scenario.disk.sync), mood: scenario.disk.mood },
        protocol,
        seed: later_seed.map_or(seed, |_| script::SEED),
    };
    let mut world = World::without_rules(setup, &former_rules::dropped_rules(scenario), sink);
    director::prepare(&mut world, scenario.protocol.facts().rules, later_seed);
    for (mechanism, switch) in [
        (Mechanism::Checksum, CHECKSUM),
        (Mechanism::Scrub, SCRUB),
        (Mechanism::DiskWatchdog, WATCHDOG),
    ] {
        world.guard(switch, scenario.mechanisms.contains(&mechanism));
    }
    Box::new(world)
}

/// Returns the nodes' service times, queue capacity and overload protections.
fn service_model(scenario: &Scenario) -> Service {
    let Some(spec) = &scenario.service else { return Service::default() };
    let on = |mechanism| scenario.mechanisms.contains(&mechanism);
    Service {
        call: spec.time,
        message: spec.message,
        room: spec.queue as usize,
        shedding: on(Mechanism::LoadShedding),
        bulkhead: on(Mechanism::Bulkhead),
        deadlines: on(Mechanism::Deadlines),
        patience: scenario.workload.patience(),
    }
}

/// Connects a client to the scenario's monitors. The client reports its request outcomes to the
/// anomaly detectors. If the `Ejection` mechanism is on, it also avoids unhealthy nodes.
fn connect_to_monitors(client: RegisterClient, scenario: &Scenario) -> RegisterClient {
    if scenario.monitors.is_empty() {
        return client;
    }
    let wants = scenario.monitors.iter().zip(1..).filter(|(spec, _)| spec.probe == Probe::Anomaly);
    let anomaly_monitors = wants.map(|(_, number)| Address::Monitor(number)).collect();
    client.watched(anomaly_monitors, scenario.mechanisms.contains(&Mechanism::Ejection))
}

/// Creates the oracles that check a scenario.
pub fn panel(scenario: &Scenario) -> OracleSet {
    let tolerated = match scenario.protocol {
        // Require these two protocols to make progress only while all nodes are up. With a node
        // down they stay safe, but may commit very little.
        ProtocolSpec::ThreePhaseCommit(_) | ProtocolSpec::PrimaryBackup(_) => 0,
        _ => scenario.bound().down,
    };
    OracleSet::new(&bounds(scenario), scenario.nodes, &judged(scenario))
        .with_tolerance(tolerated)
        .with_facts(facts_for_oracles(scenario))
}

fn facts_for_oracles(scenario: &Scenario) -> ScenarioFacts {
    let starts_without_gossip = match &scenario.protocol {
        ProtocolSpec::Gossip(spec) => !spec.rumours && !spec.anti_entropy,
        _ => false,
    };
    let is_bft = matches!(
        scenario.protocol,
        ProtocolSpec::Pbft(_) | ProtocolSpec::Tendermint(_) | ProtocolSpec::HotStuff(_)
    );
    ScenarioFacts {
        wipes_disks: scenario.disk.mood == CrashDurability::Wiped,
        starts_without_gossip,
        can_undo_decisions: is_bft && scenario.bound().liars > 0,
    }
}

impl Scenario {
    /// Returns whether nodes serve requests instantly, so that they cannot be overloaded.
    pub(crate) fn has_unlimited_capacity(&self) -> bool {
        self.service.is_none() && self.services().is_none()
    }

    /// Returns the latency SLO, if the scenario is checked against one.
    pub(crate) fn slo(&self) -> Option<Span> {
        let property = crate::oracles::failures::latency_slo::KIND.property;
        judged(self).contains(&property).then_some(self.bounds.on_time)
    }
}

/// Lists the properties that are checked in a scenario.
pub fn judged(scenario: &Scenario) -> Vec<&'static str> {
    let own = scenario.protocol.entry().judged.iter();
    let load = OF_LOAD.iter().filter(|_| scenario.service.is_some());
    let monitors = OF_MONITORS.iter().filter(|_| !scenario.monitors.is_empty());
    let mut parts = scenario.service_graph().into_iter().flat_map(|graph| graph.parts);
    let has_queue = parts.any(|part| part.spec.message_queue.is_some());
    let delivery = delivery_properties(&scenario.protocol, has_queue);
    own.chain(load).chain(monitors).copied().chain(delivery).collect()
}

/// Lists the properties that check for work that is left undone, or done twice.
pub(crate) fn delivery_properties(protocol: &ProtocolSpec, has_queue: bool) -> Vec<&'static str> {
    let backlog = has_queue.then_some(crate::oracles::progress::message_backlog::KIND.property);
    let can_repeat = has_queue || super::ineffective_settings::can_repeat_writes(protocol);
    let repeats = can_repeat.then_some(crate::oracles::errors::repeated_work::KIND.property);
    backlog.into_iter().chain(repeats).collect()
}

/// Lists a scenario's scheduled inputs in time order. At the same instant, switches are set before
/// faults are injected.
pub fn journal(scenario: &Scenario) -> Vec<TimedInput> {
    let known = if scenario.switches.is_empty() { Vec::new() } else { switches(scenario) };
    let switch_changes = scenario.switches.iter().filter_map(|planned| {
        let switch = *known.iter().find(|known| **known == planned.switch)?;
        Some(TimedInput { at: Instant(planned.at.0), input: Input::Set { switch, on: planned.on } })
    });
    let membership_changes = match &scenario.protocol {
        ProtocolSpec::Raft(spec) => spec.members.changes().collect(),
        _ => Vec::new(),
    };
    let membership_changes = membership_changes.into_iter().map(|at: Span| TimedInput {
        at: Instant(at.0),
        input: Input::Set { switch: NEXT_MEMBERS, on: true },
    });
    let faults = scenario.faults.iter().zip(scenario.fault_ids()).map(|(fault, id)| {
        let heal_after = fault.until.map(|until| until - fault.at);
        let plan = plan(scenario, &fault.fault, heal_after);
        TimedInput { at: Instant(fault.at.0), input: Input::Inject(id, plan) }
    });
    let mut journal: Vec<TimedInput> = switch_changes
        .chain(membership_changes)
        .chain(faults)
        .chain(script::inputs(scenario))
        .collect();
    journal.order_by_key(|placed| placed.at);
    journal
}

/// Lists the switches (runtime feature toggles) that the scenario's protocol defines, without the
/// simulator's generic ones such as checksums.
pub fn own_switches(scenario: &Scenario) -> Vec<&'static str> {
    let world = world(scenario, 0, &mut TraceSink::new(TraceLevel::Nothing));
    own_switches_in(&world.scene())
}

/// Lists the switches of a run that belong to its protocol.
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
    let guarded = |planned: &PlannedFault| {
        matches!(planned.fault.inner(), FaultSpec::Config { guarded: true, .. })
    };
    let guard = scenario.faults.iter().any(guarded).then_some(STAGED_ROLLOUT);
    let watchdog = hampers_disks(scenario).then_some(WATCHDOG);
    let known = world.scene().switches.into_iter().map(|(name, _)| name);
    let mut names: Vec<&str> = known.chain(guard).collect();
    // If the scenario schedules the `CAPACITY_LIMIT` switch, allow that switch and the overload
    // protections even without a `service` field. Such a scenario is saved from a lab run in which
    // the user injected overload, which turns that switch on.
    if scenario.has_unlimited_capacity()
        && scenario.switches.iter().any(|planned| planned.switch == CAPACITY_LIMIT)
    {
        names.extend([CAPACITY_LIMIT, SHEDDING, BULKHEAD, DEADLINES]);
    }
    let inbox_first = delays_nodes(scenario).then_some(INBOX_FIRST);
    let fsync = scenario.switches.iter().any(|it| it.switch == FSYNC).then_some(FSYNC);
    let has_cache = scenario.service_graph().is_some_and(|it| it.has_cache());
    let refresh = has_cache.then_some(crate::protocols::mesh::CACHE_REFRESH);
    let is_named = |rule: &&str| scenario.switches.iter().any(|it| it.switch == *rule);
    let rules = scenario.protocol.facts().rules.iter().copied().filter(is_named);
    for name in watchdog.into_iter().chain(rules).chain(inbox_first).chain(fsync).chain(refresh) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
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
pub fn plan(scenario: &Scenario, fault: &FaultSpec, heal_after: Option<Span>) -> Plan {
    let mut plan =
        faults::plan(&resolve_service_graph::resolve_targets(scenario, fault), scenario.nodes);
    for (_, primitive) in &mut plan.steps {
        if let FaultPrimitive::Turn { switch: Some(switch), .. } = primitive {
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
        backlog: backlog(scenario),
        epoch: scenario.protocol.entry().words.epoch,
    }
}

/// Returns the time that queues get to drain before low goodput counts as a metastable failure.
fn backlog(scenario: &Scenario) -> Span {
    match (&scenario.protocol, &scenario.service) {
        // If nothing sustains the overload, any backlog drains in the end.
        (ProtocolSpec::Mesh(spec), _) if !spec.can_sustain_overload() => RUN_MAX,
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

impl NetworkSpec {
    /// Returns the longest time that a message usually takes while there is no fault.
    pub(crate) fn longest_latency(&self) -> crate::sim::Span {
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
pub(crate) fn locations_and_versions(scenario: &Scenario) -> Vec<NodeLocation> {
    let mut places = node_locations(scenario);
    if let Some(versions) = &scenario.versions {
        for (k, place) in places.iter_mut().enumerate() {
            version(versions, k).clone_into(&mut place.version);
        }
    }
    places
}

fn version(spec: &VersionsSpec, k: usize) -> &str {
    match spec {
        VersionsSpec::Same(version) => version,
        VersionsSpec::InTurn(versions) => &versions[k % versions.len()],
        VersionsSpec::Staggered { new, updated, .. } if k < usize::from(*updated) => new,
        VersionsSpec::Staggered { old, .. } => old,
    }
}

/// Returns each node's location. `Spread` gives each node its own rack; `Packed` uses one rack per
/// zone.
fn node_locations(scenario: &Scenario) -> Vec<NodeLocation> {
    let count = usize::from(scenario.nodes);
    match &scenario.topology {
        TopologySpec::Together => {
            let mut places = vec![NodeLocation::default(); count];
            // If the scenario is a service graph, put each service's instances in a zone named
            // after the service. For other scenarios, `names` is empty.
            let names = Names::of(scenario);
            for (who, name) in names.iter().filter(|(who, _)| who.is_node()) {
                let part = name.split('.').next().unwrap_or(name);
                part.clone_into(&mut places[who.index()].zone);
            }
            places
        }
        TopologySpec::Spread { zones } => (0..count)
            .map(|k| NodeLocation {
                zone: zones[k % zones.len()].clone(),
                rack: (k / zones.len() + 1).to_string(),
                ..NodeLocation::default()
            })
            .collect(),
        TopologySpec::Packed { zones, per_zone } => {
            let each = usize::from(per_zone.unwrap_or(scenario.nodes / 2 + 1)).max(1);
            let zone = |k: usize| zones[(k / each).min(zones.len() - 1)].clone();
            let place =
                |k| NodeLocation { zone: zone(k), rack: "1".to_owned(), ..NodeLocation::default() };
            (0..count).map(place).collect()
        }
        TopologySpec::Places(places) => (0..count)
            .map(|k| {
                places.get(k).map_or_else(NodeLocation::default, |place| NodeLocation {
                    region: place.region.clone(),
                    zone: place.zone.clone(),
                    rack: place.rack.clone(),
                    version: place.version.clone(),
                })
            })
            .collect(),
    }
}
