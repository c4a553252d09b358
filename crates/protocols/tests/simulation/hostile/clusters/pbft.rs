//! PBFT and the Byzantine generals.

use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::{Fault, Kind};
use crate::hostile::schedule::{Planned, START, stall_and_power_loss};

const CHECKPOINTS_PER_SECOND_MAX: u64 = 5;

/// Draws a cluster of at least 3f + 1 replicas, of which up to f are Byzantine or lost permanently.
pub fn replicas(protocol: &'static str, dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new(protocol, dice.pick(&[4, 4, 4, 4, 4, 5, 6, 7]), dice);
    cluster.has_leader = true;
    cluster.triggers.extend(["Leads", "Commits"]);
    cluster.add_clients(&[1, 2, 3], dice);
    cluster.vary_duplicates_and_disk(dice);
    let faulty = (cluster.nodes - 1) / 3;
    cluster.lose(&cluster.all(), faulty, dice);
    if dice.percent(50) {
        let count = dice.between(1, faulty).min(cluster.lost.len() as u64);
        cluster.byzantine = cluster.lost.drain(..count as usize).collect();
    }
    // Timeouts grow with each failed view, so the last can be longer than the whole storm.
    cluster.recovery = 60_000;
    cluster
}

/// Sometimes keeps the lost nodes running, but lets their disks lose or corrupt what they have
/// stored. They still count among the f faulty nodes.
pub fn vary_disk_damage(cluster: &mut Cluster, dice: &mut Dice) {
    if !dice.percent(20) {
        return;
    }
    for node in std::mem::take(&mut cluster.lost) {
        let damage = dice.pick(&[
            "FlipBit(place: Disk",
            "ForgetfulDisk(disk: Wiped",
            "ForgetfulDisk(disk: UnsyncedLost",
        ]);
        if damage.starts_with("ForgetfulDisk") {
            // A node that forgets its votes may vote twice.
            cluster.unclaimed.push("proven culprit");
        }
        cluster.damaged.push(node);
        let mut others = cluster.all();
        others.retain(|other| *other != node);
        for _ in 0..dice.between(1, 4) {
            let (at, lasts) = (START + dice.between(0, cluster.window), dice.magnitude(10, 1_000));
            let down = dice.magnitude(1, 1_000);
            let restart = format!("CrashRecovery(node: \"n{node}\", down: \"{down}ms\")");
            add(cluster, at, lasts + 1, format!("{damage}, node: \"n{node}\")"));
            add(cluster, at + lasts, down, restart);
            // The others may lose their unsynced votes at the same time.
            if dice.percent(50) {
                let stalled = dice.up_to(&others, cluster.nodes - 1);
                cluster.extra_faults.extend(stall_and_power_loss(&stalled, at, dice));
            }
        }
    }
}

fn add(cluster: &mut Cluster, at: u64, lasts: u64, text: String) {
    cluster.extra_faults.push(Planned::temporary(at, &Fault { text, lasts, outlives: 0 }));
}

pub fn pbft(dice: &mut Dice) -> Cluster {
    let mut cluster = replicas("Pbft", dice);
    // Replicas order only two intervals ahead of their stable checkpoint, which must be enough for
    // the load (Castro and Liskov 1999, §4.3).
    let shortest_interval = (cluster.rate / CHECKPOINTS_PER_SECOND_MAX).max(4);
    let longest_interval = dice.pick(&[30, 30, 100, 1_000]);
    let interval = dice.magnitude(shortest_interval, longest_interval);
    cluster.vary(Section::Protocol, format!("checkpoint_every: {interval}"));
    if dice.percent(50) {
        cluster.vary(Section::Protocol, "view_timeout: \"150ms\", complete_every: \"40ms\"");
    } else {
        cluster.vary_latency(dice);
    }
    if dice.percent(12) {
        // These clusters tolerate restarts, but no Byzantine replica.
        cluster.nodes = dice.between(1, 3);
        (cluster.victims, cluster.byzantine, cluster.lost) = (cluster.all(), vec![], vec![]);
    }
    vary_disk_damage(&mut cluster, dice);
    // With 3f + 3 replicas, a quorum can do without f + 1.
    if cluster.nodes.is_multiple_of(3) && cluster.extra_faults.is_empty() && dice.percent(50) {
        let mut others = cluster.all();
        others.retain(|node| !cluster.lost.contains(node) && !cluster.byzantine.contains(node));
        cluster.lost.push(dice.pick(&others));
    }
    cluster.vary_routing(dice);
    cluster
}

/// The generals assume that messages between loyal generals arrive in time (Lamport, Shostak and
/// Pease 1982, §3, assumptions A1 and A3), so only the m faulty ones suffer faults that lose or
/// delay them. The commander is never replaced, so it is never lost permanently.
pub fn generals(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("Generals", dice.pick(&[3, 4, 4, 4, 5, 6, 7, 7]), dice);
    cluster.add_clients(&[1, 2, 3], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.triggers.push("Commits");
    let commander = dice.pick(&[1, 1, cluster.nodes]);
    let has_signatures = cluster.nodes == 3 || dice.percent(50);
    let most = if has_signatures { cluster.nodes - 2 } else { (cluster.nodes - 1) / 3 };
    let depth = dice.between(1, most).max(dice.between(1, most));
    let algorithm = format!("signatures: {has_signatures}, depth: {depth}");
    cluster.require(Section::Protocol, format!("commander: \"n{commander}\", {algorithm}"));
    require_synchrony(&mut cluster, depth, dice);

    let mut lieutenants = cluster.all();
    lieutenants.retain(|node| *node != commander);
    if dice.percent(40) {
        cluster.byzantine.push(commander);
        // The loyal lieutenants need only agree, even if it is on a fabricated order (IC1).
        cluster.unclaimed.extend(["validity", "durable"]);
    }
    let faulty = dice.some(&lieutenants, depth - cluster.byzantine.len() as u64);
    if dice.percent(40) {
        strike_traitors(&mut cluster, &faulty);
    } else {
        strike_restarting_generals(&mut cluster, commander, &faulty, dice);
    }
    if !cluster.byzantine.is_empty() {
        // A traitor can answer a read with anything.
        cluster.unclaimed.push("integrity");
    }
    cluster.vary_routing(dice);
    cluster
}

/// Makes a round longer than two message delays: one for the message, and one by which the
/// lieutenants' rounds can start apart.
fn require_synchrony(cluster: &mut Cluster, depth: u64, dice: &mut Dice) {
    // With many slow rounds, the commander could not keep up with its clients.
    let delay = if depth > 2 { 4 } else { dice.pick(&[4, 10]) };
    let round = dice.pick(&[2 * delay + 1, 3 * delay]);
    cluster.require(Section::Network, format!("latency: Uniform(\"1ms..{delay}ms\")"));
    cluster.require(Section::Protocol, format!("round: \"{round}ms..{round}ms\""));
}

/// Makes every faulty general a traitor from the start, which may then suffer any other fault too.
fn strike_traitors(cluster: &mut Cluster, lieutenants: &[u64]) {
    cluster.byzantine.extend(lieutenants);
    cluster.are_byzantine_from_start = true;
    cluster.victims.clone_from(&cluster.byzantine);
    cluster.exclude(&[Kind::SlowNetwork, Kind::LossyNetwork]);
}

/// Lets the faulty lieutenants and the commander suffer the faults that make no message late. The
/// oracles still judge their decisions, unless they are traitors too.
fn strike_restarting_generals(
    cluster: &mut Cluster,
    commander: u64,
    lieutenants: &[u64],
    dice: &mut Dice,
) {
    cluster.victims = lieutenants.to_vec();
    cluster.kinds = Kind::RESTARTS.repeat(3);
    cluster.kinds.extend([Kind::SlowDisk, Kind::FrozenDisk, Kind::FullDisk, Kind::GroupDisk]);
    cluster.kinds.push(Kind::ClockStep);
    cluster.kinds.extend([Kind::SlowClientLink, Kind::Gray, Kind::Burst]);
    if lieutenants.is_empty() || dice.percent(50) {
        cluster.victims.push(commander);
    } else {
        cluster.kinds.push(Kind::LossyNode);
    }
    for node in lieutenants {
        if dice.percent(50) {
            cluster.byzantine.push(*node);
        } else if dice.percent(30) {
            cluster.lost.push(*node);
        }
    }
}
