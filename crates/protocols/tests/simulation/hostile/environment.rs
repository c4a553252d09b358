//! Conditions that last for the whole run, including its liveness phase.

use super::cluster::{Cluster, Section, Service};
use super::dice::Dice;
use super::faults::Kind;
use super::schedule::START;

/// Varies the conditions that a cluster must bear because of the faults that it tolerates.
pub fn vary(cluster: &mut Cluster, dice: &mut Dice) {
    let tolerates_all = Kind::ALL.iter().all(|kind| cluster.kinds.contains(kind));
    // Bursts and resumed nodes then overflow the queues. The usual load is far below the capacity.
    let has_queues = dice.percent(15) && tolerates_all && cluster.clients > 0;
    if has_queues {
        let queue = dice.pick(&[16, 64]);
        let service = format!("service: (time: \"200us\", message: \"20us\", queue: {queue})");
        cluster.vary(Section::Scenario, service);
    }
    // The other protocols detect failures, or may give a request only one attempt.
    //
    // A run with queues or transactions goes on for long, to show a metastable failure or a leaked
    // lock, and no request of that time may fail. Under lasting loss, one in thousands uses up its
    // attempts by chance.
    let is_long = has_queues || cluster.service == Service::MayAbort;
    let bears_loss = cluster.bears_lasting_loss && tolerates_all && cluster.has_leader && !is_long;
    if dice.percent(15) && bears_loss {
        cluster.vary(Section::Network, format!("loss: {}", dice.pick(&[0.01, 0.05])));
    }
    if dice.percent(25) && !cluster.has_setting("monitors: [(") {
        add_monitor(cluster, dice);
    }
    if dice.percent(25) {
        add_switch_changes(cluster, dice);
    }
}

/// Adds a monitor, whose reports make the clients avoid nodes.
fn add_monitor(cluster: &mut Cluster, dice: &mut Dice) {
    let probes: &[&str] =
        if cluster.clients > 0 { &["Ping", "Deep", "Synthetic", "Anomaly"] } else { &["Ping"] };
    let (probe, threshold) = (dice.pick(probes), dice.pick(&[1, 3]));
    // In gossip, a node's last write can vanish with it, and no later probe replaces that one.
    if probe == "Synthetic" && cluster.protocol == "Gossip" && !cluster.lost.is_empty() {
        return;
    }
    let monitor = format!("monitors: [(probe: {probe}, failure_threshold: {threshold})]");
    cluster.vary(Section::Scenario, monitor);
}

/// Turns some switches on and off during the storm.
fn add_switch_changes(cluster: &mut Cluster, dice: &mut Dice) {
    let switches = dice.up_to(&cluster.switches, 3);
    let mut changes = Vec::new();
    for _ in 0..dice.magnitude(1, 12) {
        let at = START + dice.between(0, cluster.window);
        let (switch, on) = (dice.pick(&switches), dice.percent(50));
        changes.push(format!("(at: \"{at}ms\", switch: \"{switch}\", on: {on})"));
    }
    cluster.vary(Section::Scenario, format!("switches: [{}]", changes.join(", ")));
}
