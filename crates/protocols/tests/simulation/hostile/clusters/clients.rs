//! Clients with circuit breakers, retry budgets and ejection, in front of several protocols.

use crate::hostile::cluster::{Cluster, Section, Service};
use crate::hostile::dice::Dice;
use crate::hostile::faults::Kind;

/// No node is lost, and no loss lasts, because a budget or a breaker may then rightly refuse a
/// retry.
pub fn client_mechanisms(dice: &mut Dice) -> Cluster {
    let protocol = dice.pick(&["Raft", "Raft", "TwoPhaseCommit", "MultiPaxos", "Pbft"]);
    let mut cluster = Cluster::new(protocol, if protocol == "Pbft" { 4 } else { 3 }, dice);
    cluster.has_leader = true;
    cluster.bears_lasting_loss = false;
    cluster.add_clients(&[200], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_routing(dice);
    // Late responses are what a breaker must not be confused by.
    cluster.kinds.extend([Kind::SlowClientLink; 6]);
    match protocol {
        "TwoPhaseCommit" => cluster.service = Service::MayAbort,
        // A view change's timeout doubles for as long as the storm lasts.
        "Pbft" => cluster.recovery = 60_000,
        _ => {}
    }
    let mut mechanisms = vec!["Retry", "Idempotency", "CircuitBreaker"];
    // PBFT's clients rely on their retries, which go to every node.
    if dice.percent(30) && protocol != "Pbft" {
        mechanisms.push("RetryBudget");
    }
    if dice.percent(30) {
        mechanisms.extend(["DeepCheck", "Ejection"]);
        cluster.require(Section::Scenario, "monitors: [(probe: Deep)]");
    }
    cluster.require(Section::Scenario, format!("mechanisms: [{}]", mechanisms.join(", ")));
    let failures = dice.pick(&[1, 2, 5]);
    let open = dice.pick(&[100, 1_000]);
    let scope = dice.pick(&["Node", "Node", "Whole"]);
    let breaker = format!("breaker: (failures: {failures}, open: \"{open}ms\", scope: {scope})");
    cluster.vary(Section::Workload, breaker);
    cluster
}
