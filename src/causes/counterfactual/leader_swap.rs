//! Tells a cause from a fault that only changed which node is the leader.
//!
//! Suppose that n3 is flaky, and wins an election that n4 would have won without some other fault.
//! The rerun without that fault is then harmless by coincidence. A fair rerun makes n4 flaky.

use std::collections::BTreeSet;

use crate::sim::script::directive::Cue;
use crate::sim::{
    Address, EventKind, FaultId, Input, Instant, NodeSelector, Plan, ProtocolEvent, Record,
    TimedInput,
};

/// The most swaps that are tried for one omitted fault. Each costs a rerun.
const SWAPS_MAX: usize = 3;
/// The number of other seeds with which a violation must recur after a swap.
const OTHER_SEEDS: u64 = 3;

/// The nodes that became leader in a run, in order.
#[derive(Debug, Default)]
pub(crate) struct Leaders(Vec<(Instant, Address)>);

impl Leaders {
    pub fn observe(&mut self, record: &Record) {
        if matches!(record.what, EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.leads())
        {
            self.0.extend(record.who.map(|who| (record.at, who)));
        }
    }

    /// Returns the leader at `at`, and the next one if that is elected by `until`.
    fn around(&self, at: Instant, until: Instant) -> [Option<Address>; 2] {
        let (before, after) = self.0.split_at(self.0.partition_point(|it| it.0 < at));
        [before.last(), after.first().filter(|it| it.0 <= until)].map(|it| Some(it?.1))
    }
}

/// Two nodes that trade places in the targets of some faults.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LeaderSwap {
    /// A leader of the run, and the node that leads instead in the rerun.
    nodes: [Address; 2],
    faults: BTreeSet<FaultId>,
    /// When the fault that calls for the swap is injected.
    at: Instant,
    seed: Option<u64>,
}

impl LeaderSwap {
    /// Lists the swaps that let the faults up to `until` hit the same roles as in the run. `leaders`
    /// are those of the run, and of its rerun without `omitted`.
    pub fn all(
        journal: &[TimedInput],
        omitted: FaultId,
        leaders: [&Leaders; 2],
        until: Instant,
    ) -> Vec<LeaderSwap> {
        let faults = journal.iter().rev().filter_map(|it| match &it.input {
            // A script's sentence is about one message, whatever the roles are.
            Input::Inject(id, plan)
                if *id != omitted && it.at <= until && Cue::of(&it.input).is_none() =>
            {
                Some(((*id, it.at), plan, leaders.map(|leaders| leaders.around(it.at, until))))
            }
            _ => None,
        });
        let mut swaps: Vec<LeaderSwap> = Vec::new();
        for ((id, at), _, [run, rerun]) in faults.clone() {
            let mut pairs =
                run.into_iter().zip(rerun).filter_map(|(own, other)| Some([own?, other?]));
            let Some(nodes) = pairs.find(|[own, other]| own != other) else { continue };
            let affected =
                faults.clone().filter(|(_, plan, _)| hits(plan, nodes[0]) != hits(plan, nodes[1]));
            // A follower's fault never moves to the leader, so a failover that exposes it is a cause.
            let (moved, kept): (Vec<_>, Vec<_>) = affected.partition(|(_, plan, [run, rerun])| {
                run[0].map(|it| hits(plan, it)) == rerun[0].map(|it| hits(plan, swapped(nodes, it)))
            });
            // To part the faults of one node would make one more node faulty.
            let parts_faults = nodes.iter().any(|node| {
                [&moved, &kept].iter().all(|faults| faults.iter().any(|it| hits(it.1, *node)))
            });
            let swap = LeaderSwap {
                nodes,
                faults: moved.iter().map(|it| it.0.0).collect(),
                at,
                seed: None,
            };
            if swap.faults.contains(&id)
                && !parts_faults
                && swaps.iter().all(|it| it.nodes != nodes)
            {
                swaps.push(swap);
            }
        }
        swaps.truncate(SWAPS_MAX);
        swaps
    }

    /// Lists this swap with several seeds. If a violation recurs with only some of them, the omitted
    /// fault did more than change the leader: it made the violation likelier.
    pub fn repeated(&self) -> impl Iterator<Item = LeaderSwap> {
        let seeds = [None].into_iter().chain((1..=OTHER_SEEDS).map(Some));
        seeds.map(|seed| LeaderSwap { seed, ..self.clone() })
    }

    /// Returns when the seed changes, and to what. Any earlier, it could change the leader again.
    pub fn reseed(&self) -> Option<(Instant, u64)> {
        Some((self.at, self.seed?))
    }

    pub fn apply(&self, mut journal: Vec<TimedInput>) -> Vec<TimedInput> {
        for timed in &mut journal {
            let plan = match &mut timed.input {
                Input::Inject(fault, plan) if self.faults.contains(fault) => plan,
                _ => continue,
            };
            let steps = plan.steps.iter_mut().map(|it| &mut it.1);
            for primitive in steps.chain(plan.then.iter_mut().map(|it| &mut it.1)) {
                let (one, two) = primitive.groups_mut();
                for target in std::iter::once(one).chain(two) {
                    if let NodeSelector::Only(nodes) = target {
                        *nodes = nodes.iter().map(|it| swapped(self.nodes, *it)).collect();
                    }
                }
            }
        }
        journal
    }
}

fn hits(plan: &Plan, node: Address) -> bool {
    plan.steps.iter().filter_map(|it| it.1.held()).any(|nodes| nodes.contains(&node))
}

fn swapped(pair: [Address; 2], node: Address) -> Address {
    pair.iter().position(|it| *it == node).map_or(node, |index| pair[1 - index])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::{FaultPrimitive, ProcessState, StartCondition};

    /// Returns a journal with a fault for each time and node.
    fn journal(faults: &[(u64, u16)]) -> Vec<TimedInput> {
        let input = |(&(at, node), id)| {
            let node = NodeSelector::Only(vec![Address::Node(node)]);
            let steps = vec![(
                StartCondition::NOW,
                FaultPrimitive::Power { node, to: ProcessState::Paused },
            )];
            TimedInput {
                at: Instant(at),
                input: Input::Inject(FaultId(id), Plan { steps, ..Plan::default() }),
            }
        };
        faults.iter().zip(2..).map(input).collect()
    }

    /// In the run, n3 succeeds n1 at time 10. In the rerun, `successor` does.
    fn swapped_journals(faults: &[(u64, u16)], successor: Option<u16>) -> Vec<Vec<TimedInput>> {
        let leaders = [Some(3), successor].map(|next| {
            let nodes = [1].into_iter().chain(next).map(Address::Node);
            Leaders([0, 10].map(Instant).into_iter().zip(nodes).collect())
        });
        let swaps = LeaderSwap::all(&journal(faults), FaultId(1), leaders.each_ref(), Instant(99));
        swaps.iter().map(|it| it.apply(journal(faults))).collect()
    }

    #[test]
    fn a_fault_follows_the_leader_or_the_winner_of_the_next_election() {
        assert_eq!(swapped_journals(&[(20, 3)], None), [journal(&[(20, 1)])]);
        assert_eq!(swapped_journals(&[(5, 3)], Some(4)), [journal(&[(5, 4)])]);
        assert!(swapped_journals(&[(20, 3)], Some(3)).is_empty());
    }

    #[test]
    fn a_fault_that_a_failover_exposes_stays_on_its_follower() {
        assert!(swapped_journals(&[(5, 3)], None).is_empty());
        assert!(swapped_journals(&[(5, 3), (20, 3)], None).is_empty());
    }
}
