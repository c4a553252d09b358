//! Raft members that are removed, fail or lose their disks while they are outside, and are added
//! again. The leader must not trust what it once knew of them.

use crate::hostile::cluster::{Cluster, Section};
use crate::hostile::dice::Dice;
use crate::hostile::faults::{Fault, group};
use crate::hostile::schedule::Planned;

/// When the nodes are added and removed, and when that is over, in milliseconds.
const ADDITION: u64 = 400;
const REMOVAL: u64 = 1_500;
const REMOVED: u64 = 3_000;
/// A leader needs a few heartbeats to notice a failure.
const NOTICE: u64 = 200;

pub fn returning_members(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("Raft", dice.pick(&[2, 3, 3, 4, 5, 5, 7]), dice);
    // A storm could delay the removal, so that the nodes would fail as members.
    cluster.victims.clear();
    cluster.add_clients(&[1, 3], dice);
    cluster.vary_duplicates_and_disk(dice);
    cluster.vary_latency(dice);
    let guards = ["pre_vote: true", "check_quorum: true", "pre_vote: true, check_quorum: true"];
    cluster.require(Section::Protocol, dice.pick(&guards));
    cluster.vary_some(&["joint_consensus: true"], dice);

    let mut staying = dice.some(&cluster.all(), cluster.nodes);
    let outside = staying.split_off(dice.between(1, cluster.nodes - 1) as usize);
    let failure = REMOVED + dice.between(0, 500);
    let comeback = failure + dice.magnitude(NOTICE, 2_000);
    cluster.window = comeback + 1_000;
    cluster.lost_at = Some(failure);
    for node in &outside {
        if dice.percent(50) {
            cluster.lost.push(*node);
        } else if outside.len() == 1 {
            // With several, a wiped node could vote for one that has missed its own removal.
            let lasts = dice.magnitude(1, 3_000);
            let text =
                format!("CrashRecovery(node: \"n{node}\", disk: Wiped, down: \"{lasts}ms\")");
            let restart = Fault { text, lasts, outlives: 0 };
            cluster.extra_faults.push(Planned::temporary(failure, &restart));
        }
    }
    let mut last = dice.up_to(&outside, cluster.nodes);
    last.extend(dice.up_to(&staying, cluster.nodes));
    // The nodes are not in the first configuration, to which a wiped node would return.
    let members =
        [(0, staying.clone()), (ADDITION, cluster.all()), (REMOVAL, staying), (comeback, last)]
            .map(|(at, nodes)| format!("(\"{at}ms\", {})", group(&nodes)));
    cluster.require(Section::Protocol, format!("members: [{}]", members.join(", ")));
    cluster
}
