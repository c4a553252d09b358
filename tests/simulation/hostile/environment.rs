//! Conditions that last for the whole run, including its liveness phase.

use super::cluster::{Cluster, Section, Service};
use super::dice::Dice;
use super::faults::Kind;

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
}
