//! The quorum store.

use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::Kind;

pub fn quorum_store(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("QuorumStore", dice.pick(&[1, 2, 3, 3, 3, 4, 5, 7]), dice);
    cluster.add_clients(&[1, 1, 2, 3, 200], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_latency(dice);
    cluster.vary_some(&["read_repair: false"], dice);
    cluster.switches.push("read_repair");
    add_quorums(&mut cluster, dice);
    cluster.vary_policy(dice);
    if dice.percent(60) {
        cluster.require(Section::Protocol, "ask_first: true, wait_for_repair: true");
        cluster.vary_some(&["stamps: Counter"], dice);
    } else {
        // Without a write-back, the register is only regular (Attiya, Bar-Noy and Dolev 1995).
        cluster.unclaimed.push("linearizable");
        // Without a version query, the clocks order the writes (Kingsbury, "The trouble with
        // timestamps", 2013).
        cluster.exclude(&Kind::CLOCKS);
    }
    if dice.percent(40) {
        allow_retries(&mut cluster, dice);
    } else {
        // The only attempt must outlast the network's ordinary delays.
        cluster.require(Section::Workload, "retry: Never, timeout: \"1s\"");
        cluster.require(Section::Protocol, "patience: \"1s..1s\"");
    }
    cluster
}

/// A retry at another coordinator may get a second version, and so overwrite a later write. The
/// published algorithm has no retries: its writer is the coordinator (Lynch and Shvartsman 1997).
fn allow_retries(cluster: &mut Cluster, dice: &mut Dice) {
    cluster.unclaimed.extend(["regular", "no lost update", "linearizable", "repeated work"]);
    let long_timeout = "patience: \"2s..2s\"";
    // A sloppy quorum acknowledges a write that only its coordinator has, and which can vanish with
    // that node. It is meant for transient failures (DeCandia et al. 2007, §4.6).
    if cluster.lost.is_empty() {
        cluster.vary_some(&[long_timeout, "sloppy: true"], dice);
    } else {
        // Two round trips to the slowest remaining replica often take more than the default 100 ms.
        cluster.require(Section::Protocol, long_timeout);
    }
}

/// Draws majorities or other quorums that intersect, and loses the nodes that they can spare.
fn add_quorums(cluster: &mut Cluster, dice: &mut Dice) {
    let mut largest = cluster.nodes / 2 + 1;
    if dice.percent(25) {
        let read = dice.between(1, cluster.nodes);
        let write = cluster.nodes + 1 - read;
        cluster.require(Section::Protocol, format!("read: {read}, write: {write}"));
        largest = read.max(write);
    }
    cluster.lasting_kinds.clear();
    cluster.lose(&cluster.all(), cluster.nodes - largest, dice);
}
