//! The schedulers of the FLP experiment: an adversary that inspects every message, and a random
//! scheduler.

use faultlab_sim::rng::{Identity, KeyedRng, Purpose};

use super::stepped_cluster::{Move, SteppedCluster, SteppedProtocol};

/// A scheduler: chooses which message to deliver or which timer to fire next.
pub(super) trait Scheduler<P: SteppedProtocol> {
    /// Picks a delivery or a timer. Returns `None` if neither is pending.
    fn next(&mut self, cluster: &SteppedCluster<P>) -> Option<Move<P::Timer>>;
}

/// A scheduler that prevents any node from deciding. It makes the first of these moves that is
/// possible:
///
/// 1. Fire a timer that must precede the next delivery. In Raft, this makes a node vote for itself
///    before a rival's `RequestVote` arrives.
/// 2. Deliver the oldest message that cannot lead to a decision.
/// 3. Fire another timer, which starts a new round and makes the delayed messages obsolete.
pub(super) struct Adversary;

impl<P: SteppedProtocol> Scheduler<P> for Adversary {
    fn next(&mut self, cluster: &SteppedCluster<P>) -> Option<Move<P::Timer>> {
        if let Some((node, timer)) = P::urgent_timer(cluster) {
            return Some(Move::Fire(node, timer));
        }
        let harmless =
            cluster.in_flight.iter().position(|message| !P::is_dangerous(cluster, message));
        if let Some(index) = harmless {
            return Some(Move::Deliver(index));
        }

        // Every message in flight is dangerous. Time out a node other than the sender of the
        // oldest, so that a rival starts a new round. If there is no such timer, fire any.
        let sender = cluster.in_flight.first().map(|message| message.from);
        let on_other_node = cluster.armed_timers.iter().find(|(node, _)| Some(*node) != sender);
        let (node, timer) = on_other_node.or(cluster.armed_timers.first())?;
        Some(Move::Fire(*node, timer.clone()))
    }
}

/// A random scheduler: usually delivers a message, occasionally fires a timer.
pub(super) struct RandomScheduler {
    rng: KeyedRng,
    draws: u64,
    /// While messages are in flight, each step fires a timer with probability `1 / timer_one_in`.
    timer_one_in: usize,
}

/// The random scheduler fires a timer once every `TIMER_STEPS_PER_NODE × nodes` steps on average.
/// The interval grows with the cluster, so that a round of messages can finish before a timer
/// starts the next round.
const TIMER_STEPS_PER_NODE: usize = 7;

impl RandomScheduler {
    pub(super) fn new(seed: u64, nodes: u16) -> RandomScheduler {
        let timer_one_in = TIMER_STEPS_PER_NODE * usize::from(nodes);
        RandomScheduler { rng: KeyedRng::new(seed), draws: 0, timer_one_in }
    }

    /// Returns a random number in `0..bound`. `bound` must be at least 1.
    fn random_below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        let range = 0..=bound as u64 - 1;
        // `Purpose::Own` marks a draw as the caller's, as opposed to one of the simulator's, such
        // as a message's latency.
        self.rng.number(Identity(self.draws), Purpose::Own, &range) as usize
    }
}

impl<P: SteppedProtocol> Scheduler<P> for RandomScheduler {
    fn next(&mut self, cluster: &SteppedCluster<P>) -> Option<Move<P::Timer>> {
        let messages = cluster.in_flight.len();
        let timers = cluster.armed_timers.len();
        let fires_timer = match (messages, timers) {
            (0, 0) => return None,
            (0, _) => true,
            (_, 0) => false,
            _ => self.random_below(self.timer_one_in) == 0,
        };
        if fires_timer {
            let (node, timer) = cluster.armed_timers[self.random_below(timers)].clone();
            Some(Move::Fire(node, timer))
        } else {
            Some(Move::Deliver(self.random_below(messages)))
        }
    }
}
