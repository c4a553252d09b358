//! Clusters that keep the default bound for progress, with many sizes and timers.
//!
//! There is no storm. As many nodes fail at once as the protocol tolerates, or one link is slow.

use crate::hostile::cluster::{Cluster, Section, Service};
use crate::hostile::dice::Dice;
use crate::hostile::faults::{Kind, group};
use crate::hostile::schedule::Planned;

const PROTOCOLS: [&str; 9] = [
    "Raft",
    "MultiPaxos",
    "Paxos",
    "Pbft",
    "Tendermint",
    "HotStuff",
    "QuorumStore",
    "Gossip",
    "TwoPhaseCommit",
];

pub fn default_bounds(dice: &mut Dice) -> Cluster {
    let protocol = dice.pick(&PROTOCOLS);
    let is_byzantine = matches!(protocol, "Pbft" | "Tendermint" | "HotStuff");
    let nodes = dice.pick(if is_byzantine { &[4, 4, 7, 10, 13] } else { &[2, 3, 5, 7, 9] });
    let mut cluster = Cluster::new(protocol, nodes, dice);
    cluster.has_default_bound = true;
    cluster.victims.clear();
    cluster.exclude(&[Kind::Pause, Kind::Partition]);
    cluster.add_clients(&[1, 3], dice);
    cluster.window = dice.pick(&[1, 4_000, 8_000]);
    if dice.percent(70) {
        vary_timers(&mut cluster, dice.magnitude(150, 3_000));
    }
    match protocol {
        "Gossip" => slow_down_link(&mut cluster, dice),
        "QuorumStore" => {
            cluster.require(Section::Protocol, "read: 1, write: 1");
            cluster.unclaimed.extend([
                "regular",
                "no lost update",
                "linearizable",
                "repeated work",
            ]);
            slow_down_link(&mut cluster, dice);
        }
        "TwoPhaseCommit" => cluster.service = Service::MayAbort,
        _ => {
            let spare = (nodes - 1) / if is_byzantine { 3 } else { 2 };
            // Neighbours are the worst case for a rotating leader, and for a client's search.
            let first = dice.pick(&[0, 0, 1]);
            cluster.lost = (1..=spare).map(|node| first + node).collect();
            cluster.lost_at = Some(cluster.window);
        }
    }
    cluster
}

fn vary_timers(cluster: &mut Cluster, millis: u64) {
    let (double, third) = (2 * millis, millis / 3);
    let timers = match cluster.protocol {
        "Raft" | "MultiPaxos" => {
            format!(r#"election_timeout: "{millis}ms..{double}ms", heartbeat: "{third}ms""#)
        }
        "Paxos" => format!(r#"timeout: "{millis}ms..{double}ms""#),
        "Pbft" => format!(r#"view_timeout: "{millis}ms""#),
        // The crashed nodes' turns come again and again. Together they must stay well below the
        // clients' deadline, or the cluster could not keep up with its load.
        "Tendermint" | "HotStuff" => {
            format!(r#"timeout: "{}ms""#, (millis / cluster.nodes).max(50))
        }
        "TwoPhaseCommit" => format!(r#"vote_timeout: "{millis}ms..{double}ms""#),
        _ => return,
    };
    cluster.require(Section::Protocol, timers);
}

/// Delays the messages between n1 and the others for ever, by far less than the bound.
fn slow_down_link(cluster: &mut Cluster, dice: &mut Dice) {
    let delay = dice.magnitude(20, 500);
    let others = group(&cluster.all()[1..]);
    for (from, to) in dice.up_to(&[("\"n1\"", others.as_str()), (others.as_str(), "\"n1\"")], 2) {
        let text = format!("SlowLink(from: {from}, to: {to}, by: \"{delay}ms\")");
        cluster.extra_faults.push(Planned { at: 0, until: None, outlives: 0, text });
    }
}
