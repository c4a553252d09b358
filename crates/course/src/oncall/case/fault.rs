//! The faults that a case can hide, and their translation into the simulator's faults.
//!
//! Some faults cannot be told apart from outside. For example, a dead machine and a hung process
//! both answer nothing. Such faults are each other's *twins*.

use faultlab_protocols::faults::{Change, Cut, Effect, FaultSpec, Target};
use faultlab_sim::{Address, Content, CrashDurability, Domain, LieKind, Rate, Span};

use crate::oncall::system::NEW_VERSION;
use crate::oncall::{Class, Node, System};

/// The downtime of a quick reboot.
pub const REBOOT_TIME: Span = Span::millis(2_500);
pub const MONITOR: Address = Address::Monitor(1);

/// The faults with which a node answers nothing at all.
const SILENT: [Kind; 5] =
    [Kind::MachineDied, Kind::LongReboot, Kind::SendsNothing, Kind::Hang, Kind::Unplugged];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    MachineDied,
    ProcessExited,
    Reboot,
    LongReboot,
    /// The process exits, and its supervisor waits a long time before it starts it again.
    LateRestart,
    FullDisk,
    CrashLoop,
    DropsSent,
    DropsReceived,
    SendsNothing,
    Hang,
    SlowDisk,
    SlowNetwork,
    SlowWork,
    DropsRequests,
    ReturnsErrors,
    StaleCache,
    ForgesValues,
    ZonePowerLoss,
    /// A zone's link to the other zones fails. Clients and the monitor still reach it.
    ZoneUplink,
    VersionCrashes,
    /// Some nodes cannot reach the others. Clients and the monitor still reach them.
    Split,
    /// Some nodes can reach nothing, not even clients or the monitor.
    Unplugged,
    Surge,
    MonitorLink,
    /// The monitor's link to one node loses some of the health checks.
    MonitorLoss,
    /// The monitor reaches no node.
    MonitorUnplugged,
    /// The load rises enough to raise an alert, and the system serves all of it.
    BusyHour,
}

impl Kind {
    pub const fn class(self) -> Class {
        match self {
            Kind::MachineDied | Kind::ProcessExited => Class::CrashStop,
            Kind::Reboot | Kind::LongReboot | Kind::LateRestart => Class::CrashRecovery,
            Kind::FullDisk | Kind::CrashLoop => Class::CrashRecovery,
            Kind::DropsSent | Kind::DropsReceived | Kind::SendsNothing => Class::Omission,
            Kind::Hang | Kind::SlowDisk | Kind::SlowNetwork | Kind::SlowWork => Class::Timing,
            Kind::DropsRequests | Kind::ReturnsErrors | Kind::StaleCache => Class::Gray,
            Kind::ForgesValues => Class::Byzantine,
            Kind::ZonePowerLoss | Kind::ZoneUplink | Kind::VersionCrashes => Class::Correlated,
            Kind::Split | Kind::Unplugged => Class::Partition,
            Kind::Surge => Class::Overload,
            Kind::MonitorLink | Kind::MonitorLoss | Kind::MonitorUnplugged | Kind::BusyHour => {
                Class::FalseAlarm
            }
        }
    }
}

/// Where a fault is located, which decides what cures it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Location {
    /// In the state of the process. A restart cures it.
    Process,
    /// In the newly deployed code. A rollback cures it.
    Release,
    /// In the hardware. It stays until the machine is replaced.
    Machine,
    /// In the network, the power supply or the clients. Another team must fix it.
    Environment,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub kind: Kind,
    pub location: Location,
    /// The affected nodes. A surge has none.
    pub nodes: Vec<Node>,
    /// A percentage of messages, a delay in milliseconds or a load factor, depending on the kind.
    pub strength: u32,
    /// How long it would last, if it is of a kind that ends by itself.
    pub lasts: Span,
}

impl Fault {
    /// Returns whether something is still broken when the learner arrives.
    pub fn needs_repair(&self) -> bool {
        self.kind != Kind::Reboot && self.kind.class() != Class::FalseAlarm
    }

    /// Returns whether one node answers nothing, for a reason that cannot be seen.
    pub fn is_silent(&self) -> bool {
        SILENT.contains(&self.kind) && self.nodes.len() == 1
    }

    /// Returns whether its nodes do no useful work: they serve no request, and count for no quorum.
    pub fn disables(&self, system: System) -> bool {
        match self.kind {
            // An instance still serves the callers on its own side.
            Kind::Split | Kind::ZoneUplink => system == System::Store,
            // A quick reboot is over when the learner arrives.
            Kind::Reboot => false,
            Kind::ZonePowerLoss | Kind::VersionCrashes => true,
            kind => {
                SILENT.contains(&kind)
                    || matches!(kind.class(), Class::CrashStop | Class::CrashRecovery)
            }
        }
    }

    /// Returns whether the fault only keeps the monitor's health checks from reaching nodes.
    pub const fn blinds_monitor(&self) -> bool {
        matches!(self.kind, Kind::MonitorLink | Kind::MonitorLoss | Kind::MonitorUnplugged)
    }

    /// Returns whether another team is needed: to repair the fault, or because clients got wrong
    /// data. A single silent node needs none, because it can be replaced.
    pub fn needs_escalation(&self) -> bool {
        match self.kind {
            Kind::StaleCache | Kind::ForgesValues => true,
            Kind::BusyHour => false,
            _ => self.is_external() && !self.is_silent(),
        }
    }

    /// Returns whether the fault is in the environment, and goes on until something outside the
    /// system ends it. The scenario does that after `lasts`.
    pub fn is_external(&self) -> bool {
        let has_own_end = matches!(self.kind, Kind::Reboot | Kind::LongReboot | Kind::LateRestart);
        self.location == Location::Environment && !has_own_end
    }

    /// Lists the faults of other classes that should look the same from outside.
    pub(crate) fn twin_kinds(&self, system: System) -> Vec<Kind> {
        match self.kind {
            kind if SILENT.contains(&kind) => {
                SILENT.into_iter().filter(|other| *other != kind).collect()
            }
            Kind::ProcessExited => vec![Kind::LateRestart],
            Kind::ZonePowerLoss => vec![Kind::Unplugged],
            Kind::ZoneUplink => vec![Kind::Split],
            Kind::Split if self.covers_zone(system) => vec![Kind::ZoneUplink],
            _ => Vec::new(),
        }
    }

    /// Returns whether the fault affects several nodes, and they make up a zone.
    fn covers_zone(&self, system: System) -> bool {
        self.nodes.len() > 1 && system.nodes_in(system.zone(self.nodes[0])) == self.nodes
    }

    /// Returns a fault of another kind on the same nodes, which looks the same.
    pub(crate) fn twin(&self, kind: Kind) -> Fault {
        let location = match kind {
            Kind::MachineDied | Kind::SendsNothing => Location::Machine,
            Kind::Hang | Kind::LateRestart => Location::Process,
            _ => Location::Environment,
        };
        Fault { kind, location, ..self.clone() }
    }

    /// Returns the fault as the simulator's faults. Only `Unplugged` needs more than one.
    pub(crate) fn specs(&self, system: System) -> Vec<FaultSpec> {
        let node = target(&self.nodes);
        let outside = self.everything_else(system);
        // The kind decides whether the strength is a percentage or a delay.
        let rate = Rate::ppm(self.strength * 10_000);
        let by = Span::millis(self.strength.into());

        let spec = match self.kind {
            Kind::MachineDied => FaultSpec::CrashStop { node },
            Kind::ProcessExited => FaultSpec::Kill { node, down: None },
            Kind::Reboot => reboot(node, REBOOT_TIME),
            Kind::LongReboot => reboot(node, self.lasts),
            Kind::LateRestart => FaultSpec::Kill { node, down: Some(self.lasts) },
            Kind::FullDisk => FaultSpec::FullDisk { node },
            Kind::CrashLoop => {
                let change = Change::BadVersion;
                FaultSpec::Config { change, nodes: node, every: None, guarded: false }
            }
            Kind::DropsSent => FaultSpec::SendOmission { node, rate },
            Kind::DropsReceived => FaultSpec::ReceiveOmission { node, rate },
            Kind::SendsNothing => FaultSpec::SendOmission { node, rate: Rate::ALWAYS },
            Kind::Hang => FaultSpec::Pause { node, lasts: None },
            Kind::SlowDisk => FaultSpec::SlowDisk { node, by },
            Kind::SlowNetwork => {
                FaultSpec::SlowLink { from: node, to: outside, by, jitter: Span::ZERO }
            }
            Kind::SlowWork => FaultSpec::Slow { node, by },
            Kind::DropsRequests => FaultSpec::Gray { node, rate, delay: None },
            Kind::ReturnsErrors => FaultSpec::Errors { node, rate },
            Kind::StaleCache => {
                FaultSpec::GrayContent { node, keys: Rate::ALWAYS, content: Content::Stale }
            }
            Kind::ForgesValues => FaultSpec::Lie { nodes: node, kind: LieKind::Value, to: None },
            Kind::ZonePowerLoss => zone_fault(system.zone(self.nodes[0]), Effect::PowerLoss),
            Kind::ZoneUplink => zone_fault(system.zone(self.nodes[0]), Effect::CutOff),
            Kind::VersionCrashes => domain_fault(Domain::Version, NEW_VERSION, Effect::Poison),
            Kind::Split => FaultSpec::Partition { kind: Cut::Complete, isolate: node },
            Kind::Unplugged => {
                return vec![drop_all(node.clone(), outside.clone()), drop_all(outside, node)];
            }
            Kind::Surge | Kind::BusyHour => FaultSpec::Surge { factor: self.strength },
            Kind::MonitorLink | Kind::MonitorUnplugged => drop_all(Target::Node(MONITOR), node),
            Kind::MonitorLoss => {
                FaultSpec::ChannelOmission { from: Target::Node(MONITOR), to: node, rate }
            }
        };
        vec![spec]
    }

    /// Returns the unaffected nodes, the clients and the monitor.
    fn everything_else(&self, system: System) -> Target {
        let client_count = if system == System::Store { 3 } else { 1 };
        let other_nodes = system.nodes_except(&self.nodes);
        let mut addresses: Vec<Address> = other_nodes.into_iter().map(Node::address).collect();
        addresses.extend((1..=client_count).map(Address::Client));
        addresses.push(MONITOR);
        Target::Nodes(addresses)
    }
}

fn reboot(node: Target, down: Span) -> FaultSpec {
    FaultSpec::CrashRecovery { node, disk: CrashDurability::Durable, down }
}

fn drop_all(from: Target, to: Target) -> FaultSpec {
    FaultSpec::ChannelOmission { from, to, rate: Rate::ALWAYS }
}

pub(crate) fn target(nodes: &[Node]) -> Target {
    match nodes {
        [node] => Target::Node(node.address()),
        _ => Target::Nodes(nodes.iter().map(|node| node.address()).collect()),
    }
}

pub(crate) fn zone_fault(zone: &str, effect: Effect) -> FaultSpec {
    domain_fault(Domain::Zone, zone, effect)
}

fn domain_fault(domain: Domain, name: &str, effect: Effect) -> FaultSpec {
    FaultSpec::Correlated { domain, name: Some(name.to_owned()), of: None, effect, disk: None }
}

/// Returns a restart of a node's process that takes `down`.
pub(crate) fn restart(system: System, node: Node, down: Span) -> FaultSpec {
    let node = target(&[node]);
    match system {
        System::Store => reboot(node, down),
        System::Services => FaultSpec::Kill { node, down: Some(down) },
    }
}
