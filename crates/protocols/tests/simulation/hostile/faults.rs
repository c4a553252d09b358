//! The kinds of fault, each drawn as the text of a scenario file.

use super::cluster::Cluster;
use super::dice::Dice;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    SlowLink,
    /// All links to or from one node are slow.
    SlowLinks,
    SlowClientLink,
    /// Every message between nodes gets its own delay.
    SlowNetwork,
    Restart,
    GroupRestart,
    Partition,
    OneWayPartition,
    PartialPartition,
    LossyLink,
    LossyNode,
    LossyNetwork,
    Gray,
    Pause,
    SlowNode,
    SlowDisk,
    FrozenDisk,
    FullDisk,
    /// Several disks stall at the same step, and their nodes may then lose power together.
    GroupDisk,
    ClockStep,
    ClockDrift,
    Burst,
}

impl Kind {
    pub const ALL: [Kind; 22] = [
        Kind::SlowLink,
        Kind::SlowLinks,
        Kind::SlowClientLink,
        Kind::SlowNetwork,
        Kind::Restart,
        Kind::GroupRestart,
        Kind::Partition,
        Kind::OneWayPartition,
        Kind::PartialPartition,
        Kind::LossyLink,
        Kind::LossyNode,
        Kind::LossyNetwork,
        Kind::Gray,
        Kind::Pause,
        Kind::SlowNode,
        Kind::SlowDisk,
        Kind::FrozenDisk,
        Kind::FullDisk,
        Kind::GroupDisk,
        Kind::ClockStep,
        Kind::ClockDrift,
        Kind::Burst,
    ];
    pub const RESTARTS: [Kind; 2] = [Kind::Restart, Kind::GroupRestart];
    pub const CLOCKS: [Kind; 2] = [Kind::ClockStep, Kind::ClockDrift];
    /// The kinds that lose, delay or reorder messages while their nodes keep running.
    pub const NETWORK: [Kind; 9] = [
        Kind::SlowLink,
        Kind::SlowLinks,
        Kind::SlowNetwork,
        Kind::SlowNetwork,
        Kind::Partition,
        Kind::OneWayPartition,
        Kind::LossyLink,
        Kind::LossyNetwork,
        Kind::LossyNetwork,
    ];

    /// Returns whether a cluster has what this kind acts on.
    pub fn fits(self, cluster: &Cluster) -> bool {
        match self {
            Kind::SlowClientLink | Kind::Gray | Kind::Burst => cluster.clients > 0,
            Kind::PartialPartition => cluster.nodes > 2,
            _ => cluster.nodes > 1 || !Kind::NETWORK.contains(&self),
        }
    }
}

/// A fault that has no time yet.
pub struct Fault {
    pub text: String,
    /// Its duration, in milliseconds.
    pub lasts: u64,
    /// How long a message or a disk write that it has delayed can outlive it.
    pub outlives: u64,
}

/// Formats a target.
pub fn group(nodes: &[u64]) -> String {
    let mut sorted = nodes.to_vec();
    sorted.sort_unstable();
    let names: Vec<String> = sorted.iter().map(|node| format!("\"n{node}\"")).collect();
    format!("[{}]", names.join(", "))
}

fn others(cluster: &Cluster, node: u64) -> Vec<u64> {
    (1..=cluster.nodes).filter(|other| *other != node).collect()
}

/// Draws a benign fault. If it has one target, that is the leader if `at_leader` is set.
pub fn benign(kind: Kind, cluster: &Cluster, at_leader: bool, dice: &mut Dice) -> Fault {
    let node = dice.pick(&cluster.victims);
    let target = if at_leader { "Leader".to_owned() } else { format!("\"n{node}\"") };
    let mut lasts = dice.magnitude(10, cluster.longest);
    let mut outlives = 0;
    let rate = dice.pick(&[0.3, 0.6, 1.0]);
    let text = match kind {
        Kind::SlowLink | Kind::SlowLinks | Kind::SlowClientLink | Kind::SlowNetwork => {
            let shortest = dice.pick(&[1, 50]);
            let delay = dice.magnitude(shortest, cluster.longest);
            outlives = 2 * delay;
            slow_link(kind, cluster, (&target, node), delay, dice)
        }
        Kind::Restart | Kind::GroupRestart => {
            let longest = dice.pick(&[30, cluster.longest]);
            lasts = dice.magnitude(1, longest);
            let nodes = if kind == Kind::Restart { target } else { restarting(cluster, dice) };
            let disk = dice.pick(&["Durable", "UnsyncedLost"]);
            format!("CrashRecovery(node: {nodes}, disk: {disk}, down: \"{lasts}ms\")")
        }
        Kind::Partition => partition("Complete", cluster, &target, dice),
        Kind::OneWayPartition => {
            partition(dice.pick(&["CannotSend", "CannotReceive"]), cluster, &target, dice)
        }
        Kind::PartialPartition => format!("Partition(kind: Partial, isolate: {target})"),
        Kind::LossyLink => {
            let peer = group(&[dice.pick(&others(cluster, node))]);
            format!("ChannelOmission({}, rate: {rate:?})", either_way(&target, &peer, dice))
        }
        Kind::LossyNode => {
            format!("{}Omission(node: {target}, rate: {rate:?})", dice.pick(&["Send", "Receive"]))
        }
        Kind::LossyNetwork => {
            format!("SendOmission(node: All, rate: {})", dice.pick(&[0.1, 0.25, 0.4]))
        }
        Kind::Gray => format!("Gray(node: {target}, rate: {rate:?})"),
        Kind::Pause => format!("Pause(node: {target})"),
        Kind::SlowNode => format!("Slow(node: {target}, by: \"{}ms\")", dice.magnitude(1, 30)),
        Kind::SlowDisk => {
            outlives = dice.magnitude(1, cluster.longest);
            format!("SlowDisk(node: {target}, by: \"{outlives}ms\")")
        }
        Kind::FrozenDisk => format!("FrozenDisk(node: {target})"),
        Kind::FullDisk => format!("FullDisk(node: {target})"),
        Kind::GroupDisk => {
            let nodes = group(&dice.up_to(&cluster.victims, cluster.nodes));
            outlives = dice.magnitude(1, cluster.longest);
            disk_stall(&nodes, outlives, dice)
        }
        Kind::ClockStep => {
            let (sign, step) = (dice.pick(&['+', '-']), dice.magnitude(1, 3_600_000));
            format!("ClockStep(node: {target}, by: \"{sign}{step}ms\")")
        }
        Kind::ClockDrift => {
            let (sign, ppm) = (dice.pick(&["", "-"]), dice.magnitude(1_000, 300_000));
            format!("ClockDrift(node: {target}, ppm: {sign}{ppm})")
        }
        Kind::Burst => format!("Burst(calls: {})", dice.magnitude(3, 60)),
    };
    Fault { text, lasts, outlives }
}

/// Draws a fault that keeps the writes of `nodes` from their disks, for at most `delay` beyond its
/// end.
pub fn disk_stall(nodes: &str, delay: u64, dice: &mut Dice) -> String {
    if dice.percent(50) {
        format!("FrozenDisk(node: {nodes})")
    } else {
        format!("SlowDisk(node: {nodes}, by: \"{delay}ms\")")
    }
}

fn either_way(one: &str, other: &str, dice: &mut Dice) -> String {
    let (from, to) = dice.pick(&[(one, other), (other, one)]);
    format!("from: {from}, to: {to}")
}

fn slow_link(
    kind: Kind,
    cluster: &Cluster,
    (target, node): (&str, u64),
    delay: u64,
    dice: &mut Dice,
) -> String {
    if kind == Kind::SlowNetwork {
        let all = group(&cluster.all());
        return format!("SlowLink(from: All, to: {all}, by: \"1ms\", jitter: \"{delay}ms\")");
    }
    let peers = match kind {
        Kind::SlowLink => group(&[dice.pick(&others(cluster, node))]),
        Kind::SlowLinks => "All".to_owned(),
        _ => format!("\"c{}\"", dice.between(1, cluster.clients)),
    };
    let link = either_way(target, &peers, dice);
    let jitter = dice.pick(&[0, 0, delay]);
    format!("SlowLink({link}, by: \"{delay}ms\", jitter: \"{jitter}ms\")")
}

fn restarting(cluster: &Cluster, dice: &mut Dice) -> String {
    if dice.percent(50) {
        return group(&cluster.victims);
    }
    group(&dice.up_to(&cluster.victims, cluster.nodes))
}

fn partition(kind: &str, cluster: &Cluster, target: &str, dice: &mut Dice) -> String {
    let side = if dice.percent(70) {
        target.to_owned()
    } else {
        group(&dice.up_to(&cluster.victims, cluster.nodes - 1))
    };
    format!("Partition(kind: {kind}, isolate: {side})")
}

/// Draws a fault that takes a node away permanently.
pub fn permanent(node: u64, cluster: &Cluster, dice: &mut Dice) -> String {
    let kind = dice.pick(&[Kind::Restart, Kind::Restart, Kind::Pause, Kind::Partition]);
    let is_tolerated = cluster.kinds.contains(&kind) && cluster.lasting_kinds.contains(&kind);
    match kind {
        Kind::Pause if is_tolerated => format!("Pause(node: \"n{node}\")"),
        Kind::Partition if is_tolerated => {
            format!("Partition(kind: Complete, isolate: \"n{node}\")")
        }
        _ => format!("CrashStop(node: \"n{node}\")"),
    }
}

/// Draws the behaviours of a Byzantine node. No two are of the same kind.
pub fn byzantine(node: u64, cluster: &Cluster, dice: &mut Dice) -> Vec<String> {
    let peers = others(cluster, node);
    let mut faults = Vec::new();
    for kind in dice.up_to(&["Equivocate", "Lie", "Withhold", "Replay"], 2) {
        let some = group(&dice.up_to(&peers, cluster.nodes - 2));
        let audience = if dice.percent(50) { group(&peers) } else { some.clone() };
        let fields = match kind {
            "Equivocate" => format!("second: {some}"),
            "Lie" => {
                format!("kind: {}, to: {audience}", dice.pick(&["Opposite", "Value", "Denial"]))
            }
            "Withhold" => format!("from: {audience}"),
            _ => format!("rate: {}", dice.pick(&[0.1, 0.5])),
        };
        faults.push(format!("{kind}(nodes: \"n{node}\", {fields})"));
    }
    faults
}
