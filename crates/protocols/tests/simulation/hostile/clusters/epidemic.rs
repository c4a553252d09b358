//! Gossip, SWIM and the phi accrual detectors.

use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::Kind;

/// Anti-entropy stays on, because rumours alone miss some nodes (Demers et al. 1987, §1.4).
pub fn gossip(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("Gossip", dice.pick(&[2, 3, 3, 4, 6, 9]), dice);
    let keys = dice.pick(&[1, 1, 4, 40, 300, 600]);
    cluster.add_clients(&[keys], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_latency(dice);
    let directions = ["Push", "Pull", "PushPull"];
    cluster.vary(Section::Protocol, format!("rumour: {}", dice.pick(&directions)));
    cluster.vary(Section::Protocol, format!("exchange: {}", dice.pick(&directions)));
    cluster.vary(Section::Protocol, format!("k: {}", dice.pick(&[1, 2, 5])));
    cluster.vary_some(&["rumours: false", "synchronous: true", "update_signatures: true"], dice);
    cluster.vary_some(&["feedback: false", "counter: false", "reset: false"], dice);
    cluster.switches.extend(["rumours", "feedback", "counter", "update_signatures"]);
    if dice.percent(50) {
        // A clock that is far ahead discards death certificates early. Demers et al. (§2) assume
        // that clock errors are small next to a certificate's life.
        cluster.vary(Section::Workload, "deletes_percent: 30");
        cluster.exclude(&[Kind::ClockStep]);
    }
    if dice.percent(50) {
        cluster.exclude(&Kind::CLOCKS);
    } else {
        // The clocks order the writes, so an older one can replace a newer one.
        cluster.unclaimed.push("durable");
    }
    // Nothing can deliver an update across a permanent partition.
    cluster.lasting_kinds = vec![Kind::Pause];
    cluster.lose(&cluster.all(), cluster.nodes / 2, dice);
    cluster.vary_routing(dice);
    // A write is acknowledged while only one node has it (§1.1), so it can vanish with that node.
    // Either a later write replaces it, or the nodes are lost before the first request.
    if keys > 1 {
        cluster.lost_at = Some(0);
    } else if !cluster.lost.is_empty() {
        cluster.exclude(&[Kind::ClockStep]);
    }
    // An exchange compares 128 keys with one random peer, which may be lost.
    cluster.recovery = 15_000 * keys.div_ceil(128);
    cluster
}

pub fn swim(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("Swim", dice.pick(&[2, 3, 4, 5, 8, 16]), dice);
    cluster.triggers.push("Suspects");
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_some(&["round_robin: false", "incarnation_signatures: true"], dice);
    cluster.vary_some(&["synchronous: true", "lambda: 1", "helpers: 0"], dice);
    cluster.switches.extend(["round_robin", "incarnation_signatures"]);
    if dice.percent(25) {
        cluster.kinds = [Kind::RESTARTS, Kind::CLOCKS].concat();
    } else {
        // A member that is silent for the suspicion timeout is declared dead. Suspicion only makes
        // that rarer (Das et al. 2002, §4.2).
        cluster.unclaimed.push("accuracy");
        cluster.vary_some(&["suspicion_rounds: 1"], dice);
    }
    cluster.lose(&cluster.all(), dice.pick(&[cluster.nodes / 2, cluster.nodes - 1]), dice);
    cluster.recovery = 10_000;
    cluster
}

pub fn phi_accrual(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("PhiAccrual", dice.pick(&[2, 3, 3, 4]), dice);
    cluster.triggers.push("Suspects");
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_latency(dice);
    let detector = dice.pick(&["Akka", "Akka", "Normal", "Cassandra", "Fixed(\"3s\")"]);
    cluster.require(Section::Protocol, format!("detector: {detector}"));
    cluster.vary_some(&["heartbeat: \"700ms..1300ms\"", "window: 20", "monitors: [\"n1\"]"], dice);
    cluster.vary(Section::Protocol, format!("look: \"{}\"", dice.pick(&["200ms", "1s", "8s"])));
    // A node behind a permanent partition looks like a crashed one (Chandra and Toueg 1996).
    cluster.lasting_kinds = vec![Kind::Pause];
    cluster.lose(&cluster.all(), cluster.nodes / 2, dice);
    (cluster.window, cluster.longest) = (30_000, dice.pick(&[3_000, 20_000, 60_000]));
    cluster.recovery = match detector {
        // The paper's detector records every interval, so an outage slows it down by several times
        // its own length (Hayashibara et al. 2004, §4).
        "Normal" => 4 * (cluster.window + cluster.longest),
        // A delayed heartbeat can be the first from a crashed node. The first estimate is then two
        // intervals, and phi takes 18.4 times that to reach 8.
        "Cassandra" => 40_000,
        _ => 5_000,
    };
    cluster
}
