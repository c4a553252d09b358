//! Draws a random situation for a case number. The dealer decides whether it is fair.
//!
//! A situation has one main fault. From level 2, it also has *decoys*: harmless events that could
//! be mistaken for the cause. At level 3, it has a second fault.
//!
//! People share cases by number, so the order of the random draws must stay the same.

use std::ops::RangeInclusive;

use faultlab_sim::rng::mix;
use faultlab_sim::{Instant, Span};

use super::fault::{Fault, Kind, Location};
use super::number::{CaseNumber, Level};
use super::situation::{DecoyRestart, Situation};
use crate::oncall::observe::telemetry::{Deploy, TICK};
use crate::oncall::system::LARGE_ZONES;
use crate::oncall::{Node, System};

// A case number seeds three independent streams of random values. Each attempt adds an offset.
const SITUATION_STREAM: u64 = 100;
const KIND_STREAM: u64 = 10_000;
const DEPLOY_STREAM: u64 = 20_000;
/// The number of attempts in a row that draw the same kind of main fault.
const ATTEMPTS_PER_KIND: u64 = 8;

// The ranges from which times are drawn, in monitoring ticks of half a second.
/// The last healthy tick is 12 to 14 s into the run, and the faults begin before the next one.
const LAST_HEALTHY_TICKS: RangeInclusive<u64> = 24..=28;
/// A deploy comes between this tick and the last healthy one.
const FIRST_DEPLOY_TICK: u64 = 16;
const DECOY_RESTART_TICKS: RangeInclusive<u64> = 7..=12;
const DECOY_SPIKE_TICKS: RangeInclusive<u64> = 7..=14;

const BOTH: &[System] = &[System::Store, System::Services];
const STORE: &[System] = &[System::Store];
const SERVICES: &[System] = &[System::Services];

/// A fault that can be drawn, and the systems that it can occur in.
#[derive(Clone, Copy)]
struct Entry {
    kind: Kind,
    location: Location,
    systems: &'static [System],
}

const fn entry(kind: Kind, location: Location, systems: &'static [System]) -> Entry {
    Entry { kind, location, systems }
}

/// The main faults. Those of one class and system are equally likely.
const MAIN: &[Entry] = &[
    entry(Kind::MachineDied, Location::Machine, BOTH),
    entry(Kind::ProcessExited, Location::Process, SERVICES),
    entry(Kind::Reboot, Location::Environment, BOTH),
    entry(Kind::LongReboot, Location::Environment, STORE),
    entry(Kind::FullDisk, Location::Machine, STORE),
    entry(Kind::CrashLoop, Location::Release, BOTH),
    entry(Kind::DropsSent, Location::Machine, BOTH),
    entry(Kind::DropsReceived, Location::Release, BOTH),
    entry(Kind::Hang, Location::Process, BOTH),
    entry(Kind::SlowDisk, Location::Machine, STORE),
    entry(Kind::SlowNetwork, Location::Machine, BOTH),
    entry(Kind::SlowWork, Location::Process, SERVICES),
    entry(Kind::DropsRequests, Location::Process, BOTH),
    entry(Kind::ReturnsErrors, Location::Release, SERVICES),
    entry(Kind::StaleCache, Location::Process, STORE),
    entry(Kind::ForgesValues, Location::Machine, STORE),
    entry(Kind::ForgesValues, Location::Release, STORE),
    entry(Kind::ZonePowerLoss, Location::Environment, BOTH),
    entry(Kind::VersionCrashes, Location::Release, BOTH),
    entry(Kind::Split, Location::Environment, BOTH),
    entry(Kind::Surge, Location::Environment, BOTH),
    entry(Kind::MonitorLink, Location::Environment, BOTH),
    entry(Kind::MonitorLoss, Location::Environment, BOTH),
    entry(Kind::MonitorUnplugged, Location::Environment, BOTH),
    entry(Kind::BusyHour, Location::Environment, STORE),
];

/// The faults that can come on top of the main one. Each raises an alert even on a follower.
const SECOND: &[Entry] = &[
    entry(Kind::MachineDied, Location::Machine, BOTH),
    entry(Kind::ProcessExited, Location::Process, SERVICES),
    entry(Kind::Reboot, Location::Environment, BOTH),
    entry(Kind::FullDisk, Location::Machine, STORE),
    entry(Kind::DropsSent, Location::Machine, BOTH),
    entry(Kind::Hang, Location::Process, BOTH),
    entry(Kind::SlowWork, Location::Process, SERVICES),
    entry(Kind::DropsRequests, Location::Process, SERVICES),
    entry(Kind::MonitorLoss, Location::Environment, BOTH),
];

/// A stream of random values.
struct Random(u64);

impl Random {
    fn number(&mut self, range: RangeInclusive<u64>) -> u64 {
        self.0 = mix(self.0.wrapping_add(1));
        range.start() + self.0 % (range.end() - range.start() + 1)
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.number(0..=items.len() as u64 - 1) as usize].clone()
    }

    fn one_in(&mut self, count: u64) -> bool {
        self.number(1..=count) == 1
    }

    /// Returns the start of a monitoring tick whose index is in `range`.
    fn tick(&mut self, range: RangeInclusive<u64>) -> Instant {
        Instant(self.number(range) * TICK.0)
    }
}

/// Draws the situation of a case. `attempt` counts the draws that were rejected.
pub(in crate::oncall) fn draw(number: CaseNumber, attempt: usize) -> Situation {
    let system = number.system();
    let random = &mut Random(number.hash(SITUATION_STREAM + attempt as u64));
    let leader = random.pick(&system.nodes_except(&[]));

    let main_fault = draw_main_fault(number, attempt, leader, random);
    let mut spare_nodes = spare_nodes(system, leader, &main_fault);
    let mut faults = vec![main_fault];
    if number.level() == Level::Three {
        let second_fault = draw_second_fault(number, &faults[0], &spare_nodes, random);
        spare_nodes.retain(|node| !second_fault.nodes.contains(node));
        faults.push(second_fault);
    }

    let last_healthy_tick = random.tick(LAST_HEALTHY_TICKS);
    let seed = random.number(1..=1_000_000);
    let onset = last_healthy_tick + Span::millis(random.number(100..=400));

    // Draw the time of the deploy in the same way whether or not it is at fault, so that the time
    // gives nothing away: a bug may wait for its trigger, and an innocent deploy may come just
    // before a fault.
    let mut deploy_random = Random(number.hash(DEPLOY_STREAM + attempt as u64));
    let deployed_at = deploy_random.tick(FIRST_DEPLOY_TICK..=last_healthy_tick.0 / TICK.0);
    let is_bad_release = faults[0].location == Location::Release;
    let deploy = is_bad_release.then(|| Deploy::new(deployed_at, faults[0].nodes.clone()));

    let mut situation =
        Situation { system, seed, leader, onset, faults, deploy, restart: None, spike: None };
    if number.level() > Level::One {
        add_decoys(&mut situation, &spare_nodes, deployed_at, random);
    }
    situation
}

fn draw_main_fault(number: CaseNumber, attempt: usize, leader: Node, random: &mut Random) -> Fault {
    let system = number.system();
    let mut entries = possible_entries(MAIN, number);
    entries.retain(|entry| entry.kind.class() == number.class());

    // Keep the same kind for several attempts. Otherwise the kinds that the dealer often rejects
    // would be rare.
    let mut steady_random = Random(number.hash(KIND_STREAM + attempt as u64 / ATTEMPTS_PER_KIND));
    let Entry { kind, location, .. } = steady_random.pick(&entries);
    let lasts = Span::secs(steady_random.number(40..=120));

    let nodes = main_nodes(kind, system, leader, random);
    Fault { kind, location, nodes, strength: strength(kind, system, random), lasts }
}

fn draw_second_fault(
    number: CaseNumber,
    main_fault: &Fault,
    spare_nodes: &[Node],
    random: &mut Random,
) -> Fault {
    let mut entries = possible_entries(SECOND, number);
    entries.retain(|entry| entry.kind.class() != number.class());
    // With two replicas out, a lossy third one would make the harm depend on random elections.
    if main_fault.nodes.len() >= 2 {
        entries.retain(|entry| entry.kind != Kind::DropsSent);
    }

    let Entry { kind, location, .. } = random.pick(&entries);
    let node = random.pick(spare_nodes);
    let strength = strength(kind, number.system(), random);
    Fault { kind, location, nodes: vec![node], strength, lasts: main_fault.lasts }
}

/// Returns the entries of `table` that suit the system and the level of a case.
fn possible_entries(table: &[Entry], number: CaseNumber) -> Vec<Entry> {
    let mut entries = table.to_vec();
    entries.retain(|entry| entry.systems.contains(&number.system()));
    // Without a monitor, a second fault could not be found.
    if number.level() == Level::Three {
        entries.retain(|entry| entry.kind != Kind::MonitorUnplugged);
    }
    entries
}

/// Lists the nodes that can have a second fault or a decoy.
fn spare_nodes(system: System, leader: Node, main_fault: &Fault) -> Vec<Node> {
    // An unplugged monitor lists every node as affected, but harms none, so all remain spare.
    let faulty =
        if main_fault.kind == Kind::MonitorUnplugged { &[] } else { &main_fault.nodes[..] };
    let mut nodes = system.nodes_except(faulty);
    if system == System::Store {
        nodes.retain(|node| *node != leader);
    }
    nodes
}

#[derive(Clone, PartialEq)]
enum Decoy {
    Deploy,
    Restart,
    Spike,
}

/// Adds two of the three kinds of decoy.
fn add_decoys(
    situation: &mut Situation,
    spare_nodes: &[Node],
    deployed_at: Instant,
    random: &mut Random,
) {
    let omitted = random.pick(&[Decoy::Deploy, Decoy::Restart, Decoy::Spike]);
    if omitted != Decoy::Deploy && situation.deploy.is_none() {
        situation.deploy = Some(Deploy::new(deployed_at, vec![random.pick(spare_nodes)]));
    }

    // Restart between two ticks. A replica that was sampled at the very instant of its start would
    // seem to lag.
    let restarted_at = random.tick(DECOY_RESTART_TICKS) + Span::millis(100);
    if omitted != Decoy::Restart {
        situation.restart = Some(DecoyRestart { at: restarted_at, node: random.pick(spare_nodes) });
    }

    if omitted != Decoy::Spike {
        situation.spike = Some(random.tick(DECOY_SPIKE_TICKS));
    }
}

/// Chooses the nodes of the main fault. In the store they include the leader, because most faults
/// of a follower harm no client. For the services, `leader` is just a random instance.
fn main_nodes(kind: Kind, system: System, leader: Node, random: &mut Random) -> Vec<Node> {
    let mut nodes = match kind {
        Kind::Surge | Kind::BusyHour => Vec::new(),
        Kind::MonitorUnplugged => system.nodes_except(&[]),
        Kind::MonitorLink | Kind::MonitorLoss => vec![random.pick(&system.nodes_except(&[]))],
        Kind::ZonePowerLoss => system.nodes_in(random.pick(&LARGE_ZONES)),
        Kind::Split => split_nodes(system, leader, random),
        Kind::VersionCrashes => pair_across_zones(system, leader, random),
        _ => vec![leader],
    };
    nodes.sort_by_key(|node| *node);
    nodes
}

/// Chooses the nodes on one side of a partition.
fn split_nodes(system: System, leader: Node, random: &mut Random) -> Vec<Node> {
    let is_whole_zone = random.one_in(4);
    if is_whole_zone {
        return system.nodes_in(random.pick(&LARGE_ZONES));
    }
    match system {
        System::Store => pair_across_zones(system, leader, random),
        System::Services => {
            let web_instance = Node(random.number(0..=1) as usize);
            vec![web_instance]
        }
    }
}

/// Returns `node` and a random node of another zone.
fn pair_across_zones(system: System, node: Node, random: &mut Random) -> Vec<Node> {
    let in_other_zones = system.nodes_except(&system.nodes_in(system.zone(node)));
    vec![node, random.pick(&in_other_zones)]
}

/// Draws a percentage of messages, a delay in milliseconds or a load factor, as the kind needs.
fn strength(kind: Kind, system: System, random: &mut Random) -> u32 {
    let range = match (kind, system) {
        (Kind::DropsSent | Kind::DropsReceived, _) => 35..=45,
        (Kind::DropsRequests | Kind::ReturnsErrors, _) => 45..=65,
        (Kind::MonitorLoss, _) => 45..=60,
        (Kind::BusyHour, _) => 3..=3,
        (Kind::SlowDisk, _) => 260..=340,
        (Kind::SlowNetwork, System::Store) => 140..=180,
        (Kind::SlowNetwork | Kind::SlowWork, _) => 270..=330,
        (Kind::Surge, System::Store) => 6..=7,
        (Kind::Surge, System::Services) => 4..=5,
        _ => 0..=0,
    };
    random.number(range) as u32
}
