//! Raft, Paxos and Multi-Paxos.
//!
//! Paxos and Multi-Paxos keep `back_off`. Without it, two proposers can preempt each other for ever
//! (Lamport 2001, §2.4).

use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::{Kind, group};
use crate::hostile::schedule::START;

const SHORT_TIMERS: &str = "election_timeout: \"60ms..120ms\", heartbeat: \"15ms\"";
/// The time for several elections and a catch-up, in milliseconds.
const RECOVERY: u64 = 3_000;

fn with_leader(protocol: &'static str, dice: &mut Dice) -> Cluster {
    let nodes = dice.pick(&[1, 2, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 7]);
    let mut cluster = Cluster::new(protocol, nodes, dice);
    cluster.has_leader = true;
    cluster.recovery = RECOVERY;
    cluster.triggers.extend(["Leads", "Leads", "Votes", "Proposes", "Commits"]);
    cluster.add_clients(&[1, 1, 2, 3], dice);
    cluster.vary_duplicates_and_disk(dice);
    vary_sync_first(&mut cluster, dice);
    if dice.percent(50) {
        cluster.vary(Section::Protocol, SHORT_TIMERS);
    } else {
        cluster.vary_latency(dice);
    }
    cluster
}

/// Lets some clusters reply before their fsync, which is safe as long as no node restarts.
fn vary_sync_first(cluster: &mut Cluster, dice: &mut Dice) {
    if dice.percent(5) {
        cluster.vary(Section::Protocol, "sync_first: false");
        cluster.exclude(&[Kind::Restart, Kind::GroupRestart, Kind::FullDisk]);
    }
}

pub fn raft(dice: &mut Dice) -> Cluster {
    let mut cluster = with_leader("Raft", dice);
    if cluster.nodes > 1 && dice.percent(30) {
        change_members(&mut cluster, dice);
        return cluster;
    }
    cluster.vary_some(&["pre_vote: true", "check_quorum: true", "first_leader: \"n1\""], dice);
    cluster.switches.extend(["pre_vote", "check_quorum"]);
    cluster.lose(&cluster.all(), (cluster.nodes - 1) / 2, dice);
    cluster.vary_routing(dice);
    cluster
}

/// Schedules membership changes, and loses the nodes that every configuration can spare.
///
/// Clients keep the default routing. In turn, they would spend their attempts on non-members.
fn change_members(cluster: &mut Cluster, dice: &mut Dice) {
    // Without one of these, a removed node disrupts the cluster (Ongaro 2014, §4.2.3).
    let guards = ["pre_vote: true", "check_quorum: true", "pre_vote: true, check_quorum: true"];
    cluster.require(Section::Protocol, dice.pick(&guards));
    cluster.vary_some(&["joint_consensus: true"], dice);
    cluster.switches.push("joint_consensus");
    let fewest = if cluster.nodes > 3 { dice.pick(&[1, 3]) } else { 1 };
    let mut entries = Vec::new();
    let (mut at, mut previous) = (0, String::new());
    while entries.len() < 2 || (entries.len() < 6 && at < START + cluster.window) {
        let size = dice.between(fewest, cluster.nodes);
        let members = group(&dice.some(&cluster.all(), size));
        if members != previous {
            entries.push(format!("(\"{at}ms\", {members})"));
            at = at.max(START) + dice.between(1, cluster.window / 2);
            previous = members;
        }
    }
    cluster.vary(Section::Protocol, format!("members: [{}]", entries.join(", ")));
    cluster.lose(&cluster.all(), (fewest - 1) / 2, dice);
}

/// Draws majorities or flexible quorums, and loses the nodes that they can spare.
fn add_quorums(cluster: &mut Cluster, dice: &mut Dice) {
    let mut largest = cluster.nodes / 2 + 1;
    if dice.percent(25) {
        let prepare = dice.between(1, cluster.nodes);
        let accept = cluster.nodes + 1 - prepare;
        let quorums = format!("prepare_quorum: {prepare}, accept_quorum: {accept}");
        cluster.require(Section::Protocol, quorums);
        largest = prepare.max(accept);
    }
    cluster.lose(&cluster.all(), cluster.nodes - largest, dice);
}

pub fn multi_paxos(dice: &mut Dice) -> Cluster {
    let mut cluster = with_leader("MultiPaxos", dice);
    add_quorums(&mut cluster, dice);
    cluster.vary_routing(dice);
    cluster
}

pub fn paxos(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("Paxos", dice.pick(&[1, 2, 3, 3, 3, 4, 5, 5, 7]), dice);
    cluster.recovery = RECOVERY;
    cluster.triggers.extend(["Votes", "Commits"]);
    cluster.add_clients(&[1, 1, 2], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_latency(dice);
    vary_sync_first(&mut cluster, dice);
    cluster.vary_some(&["timeout: \"50ms..100ms\"", "wait: \"1ms..10ms\""], dice);
    add_quorums(&mut cluster, dice);
    cluster.vary_routing(dice);
    // There is only one decision, so the faults must start before it.
    cluster.window = dice.pick(&[300, 1_000, 2_000]);
    let start = START + dice.between(0, cluster.window / 2);
    cluster.vary(Section::Workload, format!("start: \"{start}ms\""));
    cluster
}
