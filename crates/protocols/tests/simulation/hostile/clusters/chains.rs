//! Tendermint and `HotStuff`.

use super::pbft::{replicas, vary_disk_damage};
use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::{self, Fault, Kind};
use crate::hostile::schedule::{Planned, START};

pub fn tendermint(dice: &mut Dice) -> Cluster {
    let mut cluster = chain("Tendermint", dice);
    if dice.percent(50) {
        let (timeout, delta) = (dice.magnitude(10, 200), dice.magnitude(5, 100));
        cluster.vary(Section::Protocol, format!("timeout: \"{timeout}ms\", delta: \"{delta}ms\""));
    }
    // Timeouts grow only linearly with the rounds.
    cluster.recovery = 20_000;
    cluster
}

pub fn hotstuff(dice: &mut Dice) -> Cluster {
    let mut cluster = chain("HotStuff", dice);
    if dice.percent(50) {
        cluster.vary(Section::Protocol, format!("timeout: \"{}ms\"", dice.magnitude(40, 300)));
    }
    cluster
}

fn chain(protocol: &'static str, dice: &mut Dice) -> Cluster {
    let mut cluster = replicas(protocol, dice);
    cluster.vary_latency(dice);
    vary_disk_damage(&mut cluster, dice);
    if dice.percent(60) {
        end_with_restarts(&mut cluster, dice);
    }
    cluster
}

/// Ends the storm with restarts in a bad network. By then the lost nodes are gone, and no later
/// fault can shake the others out of a stall.
fn end_with_restarts(cluster: &mut Cluster, dice: &mut Dice) {
    let (start, lasts) = (START + cluster.window, dice.magnitude(100, 3_000));
    let kind = dice.pick(&[Kind::LossyNetwork, Kind::LossyNetwork, Kind::SlowNetwork]);
    let network = Fault { lasts, ..faults::benign(kind, cluster, false, dice) };
    cluster.extra_faults.push(Planned::temporary(start, &network));
    for _ in 0..dice.magnitude(1, 12) {
        let restart = faults::benign(Kind::GroupRestart, cluster, false, dice);
        cluster.extra_faults.push(Planned::temporary(start + dice.between(0, lasts), &restart));
    }
}
