//! Tells a cause from a fault that only changed which node is the leader.
//!
//! Suppose that n3 is flaky, and wins an election that n4 would have won without some other fault.
//! The rerun without that fault is then harmless by coincidence. A fair rerun makes n4 flaky.
//!
//! A [`LeaderSwap`] describes such a rerun: here, n3 and n4 trade places in the faults' targets.
//! `Leaders` records the elections of each run, `LeaderSwap::all` derives the swaps from them, and
//! `LeaderSwap::apply` rewrites a rerun's inputs.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, EventKind, FaultId, Input, Instant, NodeSelector, Plan, ProtocolEvent, Record,
    TimedInput,
};

use super::pin_fault_targets::selectors_mut;

/// The most swaps that are tried for one omitted fault. Each costs a rerun.
const SWAPS_MAX: usize = 3;
/// The number of other seeds with which a violation must recur after a swap.
const OTHER_SEEDS: u64 = 3;

/// The nodes that became leader in a run, in order.
#[derive(Debug, Default)]
pub(crate) struct Leaders {
    elections: Vec<Election>,
}

#[derive(Debug)]
struct Election {
    at: Instant,
    winner: Address,
}

/// The leader at some time, and its successor.
struct Succession {
    current: Option<Address>,
    next: Option<Address>,
}

impl Leaders {
    pub(crate) fn observe(&mut self, record: &Record) {
        if let EventKind::Noted(ProtocolEvent::Role { role, .. }) = record.what
            && role.is_leading()
            && let Some(winner) = record.who
        {
            self.elections.push(Election { at: record.at, winner });
        }
    }

    /// Returns the leader at `at`, and the next one if that is elected by `until`.
    fn around(&self, at: Instant, until: Instant) -> Succession {
        let earlier_count = self.elections.partition_point(|election| election.at < at);
        let (earlier, later) = self.elections.split_at(earlier_count);
        let next = later.first().filter(|election| election.at <= until);
        Succession {
            current: earlier.last().map(|election| election.winner),
            next: next.map(|election| election.winner),
        }
    }
}

/// A leader of the run, and the node that leads instead in the rerun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LeaderPair {
    in_run: Address,
    in_rerun: Address,
}

impl LeaderPair {
    /// Returns the pair if both runs have a leader, and the two differ.
    fn of(in_run: Option<Address>, in_rerun: Option<Address>) -> Option<LeaderPair> {
        let pair = LeaderPair { in_run: in_run?, in_rerun: in_rerun? };
        (pair.in_run != pair.in_rerun).then_some(pair)
    }

    /// Maps each node of the pair to the other, and any other node to itself.
    fn swap(self, node: Address) -> Address {
        if node == self.in_run {
            self.in_rerun
        } else if node == self.in_rerun {
            self.in_run
        } else {
            node
        }
    }
}

/// A fault that stays in the rerun, with the leaders of both runs at the time of its injection.
struct RemainingFault<'a> {
    id: FaultId,
    at: Instant,
    plan: &'a Plan,
    in_run: Succession,
    in_rerun: Succession,
}

impl RemainingFault<'_> {
    fn targets(&self, node: Address) -> bool {
        let mut targets = self.plan.steps.iter().filter_map(|(_, primitive)| primitive.targets());
        targets.any(|nodes| nodes.contains(&node))
    }

    /// Returns the current leaders of the two runs if they differ. Otherwise returns the next
    /// leaders, if those differ.
    fn differing_leaders(&self) -> Option<LeaderPair> {
        LeaderPair::of(self.in_run.current, self.in_rerun.current)
            .or_else(|| LeaderPair::of(self.in_run.next, self.in_rerun.next))
    }

    /// Returns whether the fault hits the same role after `pair` is swapped: the leader in both
    /// runs, or in neither.
    fn keeps_role(&self, pair: LeaderPair) -> bool {
        let hits_in_run = self.in_run.current.map(|leader| self.targets(leader));
        let hits_in_rerun = self.in_rerun.current.map(|leader| self.targets(pair.swap(leader)));
        hits_in_run == hits_in_rerun
    }
}

/// Two nodes that trade places in the targets of some faults.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LeaderSwap {
    pair: LeaderPair,
    faults: BTreeSet<FaultId>,
    /// When the fault that calls for the swap is injected.
    at: Instant,
    /// The seed to switch to at that time, or `None` to keep the run's own.
    seed: Option<u64>,
}

impl LeaderSwap {
    /// Lists the swaps that let the faults up to `until` hit the same roles in the rerun without
    /// `omitted` as in the run.
    pub(crate) fn all(
        inputs: &[TimedInput],
        omitted: FaultId,
        run_leaders: &Leaders,
        rerun_leaders: &Leaders,
        until: Instant,
    ) -> Vec<LeaderSwap> {
        let mut faults = Vec::new();
        for timed in inputs.iter().rev() {
            // A line of a script is no such input: it acts on one message, whichever node leads.
            let Input::Inject(id, plan) = &timed.input else { continue };
            if *id == omitted || timed.at > until {
                continue;
            }
            let in_run = run_leaders.around(timed.at, until);
            let in_rerun = rerun_leaders.around(timed.at, until);
            faults.push(RemainingFault { id: *id, at: timed.at, plan, in_run, in_rerun });
        }

        // Keep one swap for each pair of nodes, starting with the newest fault.
        let mut swaps: Vec<LeaderSwap> = Vec::new();
        for fault in &faults {
            if let Some(swap) = LeaderSwap::for_fault(fault, &faults)
                && swaps.iter().all(|other| other.pair != swap.pair)
            {
                swaps.push(swap);
            }
        }
        swaps.truncate(SWAPS_MAX);
        swaps
    }

    /// Returns the swap that moves `fault` to the rerun's leader, along with those of `all_faults`
    /// that must move with it. Returns `None` if there is no fair way to do that.
    fn for_fault(
        fault: &RemainingFault<'_>,
        all_faults: &[RemainingFault<'_>],
    ) -> Option<LeaderSwap> {
        let pair = fault.differing_leaders()?;
        // A swap changes only the faults that target exactly one node of the pair. Of those, move
        // the ones that then hit the same role as in the run.
        //
        // For example, F2 slows the follower n3, and then F1 crashes the leader and n3 takes over.
        // Without F1, F2 must stay on a follower, because F1 is what made F2 harmful.
        let (moved, unmoved): (Vec<_>, Vec<_>) = all_faults
            .iter()
            .filter(|other| other.targets(pair.in_run) != other.targets(pair.in_rerun))
            .partition(|other| other.keeps_role(pair));

        // Moving only some of a node's faults would make one more node faulty.
        for node in [pair.in_run, pair.in_rerun] {
            if moved.iter().any(|other| other.targets(node))
                && unmoved.iter().any(|other| other.targets(node))
            {
                return None;
            }
        }
        let faults: BTreeSet<FaultId> = moved.iter().map(|other| other.id).collect();
        if !faults.contains(&fault.id) {
            return None;
        }
        Some(LeaderSwap { pair, faults, at: fault.at, seed: None })
    }

    /// Lists this swap with the run's seed, and then with other seeds. If a violation recurs with
    /// only some of them, the omitted fault did more than change the leader: it made the violation
    /// likelier.
    pub(crate) fn with_each_seed(&self) -> impl Iterator<Item = LeaderSwap> {
        let seeds = std::iter::once(None).chain((1..=OTHER_SEEDS).map(Some));
        seeds.map(|seed| LeaderSwap { seed, ..self.clone() })
    }

    /// Returns when the seed changes, and to what. It changes only at the moved fault's injection,
    /// because an earlier change could elect yet another leader.
    pub(crate) fn reseed(&self) -> Option<(Instant, u64)> {
        Some((self.at, self.seed?))
    }

    pub(crate) fn apply(&self, mut inputs: Vec<TimedInput>) -> Vec<TimedInput> {
        for timed in &mut inputs {
            if let Input::Inject(fault, plan) = &mut timed.input
                && self.faults.contains(fault)
            {
                self.swap_targets(plan);
            }
        }
        inputs
    }

    fn swap_targets(&self, plan: &mut Plan) {
        for selector in selectors_mut(plan) {
            if let NodeSelector::Only(nodes) = selector {
                *nodes = nodes.iter().map(|node| self.pair.swap(*node)).collect();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::{FaultPrimitive, ProcessState, StartCondition};

    use super::*;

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
        let [run, rerun] = [Some(3), successor].map(|next| {
            let nodes = [1].into_iter().chain(next).map(Address::Node);
            let elections = [0, 10].map(Instant).into_iter().zip(nodes);
            Leaders { elections: elections.map(|(at, winner)| Election { at, winner }).collect() }
        });
        let swaps = LeaderSwap::all(&journal(faults), FaultId(1), &run, &rerun, Instant(99));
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
