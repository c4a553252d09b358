//! Draws a random situation for a case number. The dealer decides whether it is fair.

use std::ops::RangeInclusive;

use super::fault::{Fault, Home, Kind};
use super::number::{CaseNumber, Level};
use super::situation::Situation;
use crate::oncall::observe::telemetry::{Deploy, TICK};
use crate::oncall::system::LARGE_ZONES;
use crate::oncall::{Node, System};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;
use crate::sim::{Instant, Span};

const BOTH: &[System] = &[System::Store, System::Services];
const STORE: &[System] = &[System::Store];
const SERVICES: &[System] = &[System::Services];

/// A fault that can be drawn, and the systems that it can occur in.
type Entry = (Kind, Home, &'static [System]);

/// The main faults. Those of one class and system are equally likely.
const MAIN: &[Entry] = &[
    (Kind::MachineDied, Home::Machine, BOTH),
    (Kind::ProcessExited, Home::Process, SERVICES),
    (Kind::Reboot, Home::Environment, BOTH),
    (Kind::LongReboot, Home::Environment, STORE),
    (Kind::FullDisk, Home::Machine, STORE),
    (Kind::CrashLoop, Home::Release, BOTH),
    (Kind::DropsSent, Home::Machine, BOTH),
    (Kind::DropsReceived, Home::Release, BOTH),
    (Kind::Hang, Home::Process, BOTH),
    (Kind::SlowDisk, Home::Machine, STORE),
    (Kind::SlowNetwork, Home::Machine, BOTH),
    (Kind::SlowWork, Home::Process, SERVICES),
    (Kind::DropsRequests, Home::Process, BOTH),
    (Kind::ReturnsErrors, Home::Release, SERVICES),
    (Kind::StaleCache, Home::Process, STORE),
    (Kind::ForgesValues, Home::Machine, STORE),
    (Kind::ForgesValues, Home::Release, STORE),
    (Kind::ZonePowerLoss, Home::Environment, BOTH),
    (Kind::VersionCrashes, Home::Release, BOTH),
    (Kind::Split, Home::Environment, BOTH),
    (Kind::Surge, Home::Environment, BOTH),
    (Kind::MonitorLink, Home::Environment, BOTH),
    (Kind::MonitorLoss, Home::Environment, BOTH),
    (Kind::MonitorUnplugged, Home::Environment, BOTH),
    (Kind::BusyHour, Home::Environment, STORE),
];

/// The faults that can come on top of the main one. Each raises an alert even on a follower.
const SECOND: &[Entry] = &[
    (Kind::MachineDied, Home::Machine, BOTH),
    (Kind::ProcessExited, Home::Process, SERVICES),
    (Kind::Reboot, Home::Environment, BOTH),
    (Kind::FullDisk, Home::Machine, STORE),
    (Kind::DropsSent, Home::Machine, BOTH),
    (Kind::Hang, Home::Process, BOTH),
    (Kind::SlowWork, Home::Process, SERVICES),
    (Kind::DropsRequests, Home::Process, SERVICES),
    (Kind::MonitorLoss, Home::Environment, BOTH),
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

    fn tick(&mut self, range: RangeInclusive<u64>) -> Instant {
        Instant(self.number(range) * TICK.0)
    }
}

/// Draws the situation of a case. `attempt` counts the draws that were rejected.
pub(in crate::oncall) fn draw(number: CaseNumber, attempt: usize) -> Situation {
    let (system, random) = (number.system(), &mut Random(number.hash(100 + attempt as u64)));
    let leader = random.pick(&system.nodes_except(&[]));
    let entries = |all: &[Entry], is_main: bool| -> Vec<Entry> {
        let fits = |(kind, _, systems): &&Entry| {
            // Without a monitor, a second fault could not be found.
            let hides = *kind == Kind::MonitorUnplugged && number.level() == Level::Three;
            systems.contains(&system) && (kind.class() == number.class()) == is_main && !hides
        };
        all.iter().filter(fits).copied().collect()
    };
    // The kind stays the same for several draws, or those that are often rejected would be rare.
    let mut steady = Random(number.hash(10_000 + attempt as u64 / 8));
    let (kind, home, _) = steady.pick(&entries(MAIN, true));
    let nodes = main_nodes(kind, system, leader, random);
    let lasts = Span::secs(steady.number(40..=120));
    let mut faults =
        vec![Fault { kind, home, nodes, strength: strength(kind, system, random), lasts }];
    let mut bystanders =
        system.nodes_except(if kind == Kind::MonitorUnplugged { &[] } else { &faults[0].nodes });
    bystanders.retain(|node| system == System::Services || *node != leader);
    if number.level() == Level::Three {
        // With two replicas out, a lossy third one would leave the harm to the luck of elections.
        let mut seconds = entries(SECOND, false);
        seconds.retain(|(kind, ..)| *kind != Kind::DropsSent || faults[0].nodes.len() < 2);
        let ((kind, home, _), node) = (random.pick(&seconds), random.pick(&bystanders));
        let strength = strength(kind, system, random);
        faults.push(Fault { kind, home, nodes: vec![node], strength, lasts });
        bystanders.retain(|other| *other != node);
    }
    let last_tick = random.tick(24..=28);
    // A bug may wait for its trigger, and an innocent deploy may come just before a fault.
    let at = Random(number.hash(20_000 + attempt as u64)).tick(16..=last_tick.0 / TICK.0);
    let deploy = |nodes| Deploy { at, nodes, is_rolled_back: false };
    let mut situation = Situation {
        system,
        seed: random.number(1..=1_000_000),
        leader,
        onset: Instant(last_tick.0 + random.number(100..=400) * 1_000),
        deploy: (home == Home::Release).then(|| deploy(faults[0].nodes.clone())),
        faults,
        restart: None,
        spike: None,
    };
    if number.level() > Level::One {
        let omitted = random.number(0..=2);
        if omitted != 0 && situation.deploy.is_none() {
            situation.deploy = Some(deploy(vec![random.pick(&bystanders)]));
        }
        // A replica that was sampled at the very instant of its start would seem to lag.
        let restart = random.tick(7..=12) + Span::millis(100);
        situation.restart = (omitted != 1).then(|| (restart, random.pick(&bystanders)));
        situation.spike = (omitted != 2).then(|| random.tick(7..=14));
    }
    situation
}

/// Chooses the nodes of the main fault. In the store they include the leader, because most faults
/// of a follower harm no client.
fn main_nodes(kind: Kind, system: System, leader: Node, random: &mut Random) -> Vec<Node> {
    let other_zones = || {
        let nodes = system.nodes().filter(|node| system.zone(*node) != system.zone(leader));
        nodes.collect::<Vec<_>>()
    };
    let mut nodes = match (kind, system) {
        (Kind::Surge | Kind::BusyHour, _) => Vec::new(),
        (Kind::MonitorUnplugged, _) => system.nodes_except(&[]),
        (Kind::ZonePowerLoss, _) => system.nodes_in(random.pick(&LARGE_ZONES)),
        (Kind::MonitorLink | Kind::MonitorLoss, _) => vec![random.pick(&system.nodes_except(&[]))],
        (Kind::Split, _) if random.one_in(4) => system.nodes_in(random.pick(&LARGE_ZONES)),
        (Kind::Split, System::Services) => vec![Node(random.number(0..=1) as usize)],
        (Kind::Split | Kind::VersionCrashes, _) => vec![leader, random.pick(&other_zones())],
        _ => vec![leader],
    };
    nodes.order_by_key(|node| *node);
    nodes
}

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
