//! The schedulers of the FLP experiment: an adversary that inspects every message, and a random
//! scheduler.

use super::stepped_cluster::{Move, SteppedCluster, SteppedProtocol};
use crate::sim::rng::{Identity, KeyedRng, Purpose};

/// A scheduler: chooses which message to deliver or which timer to fire next.
pub(super) trait Schedule<P: SteppedProtocol> {
    /// Picks a delivery or a timer. Returns `None` if neither is pending.
    fn next(&mut self, board: &SteppedCluster<P>) -> Option<Move<P::Timer>>;
}

/// A scheduler that prevents any node from deciding. It delivers, oldest first, the messages that
/// cannot lead to a decision. If there are none, it fires a timer on another node, which starts a
/// new round and makes the delayed messages obsolete.
pub(super) struct Adversary;

impl<P: SteppedProtocol> Schedule<P> for Adversary {
    fn next(&mut self, board: &SteppedCluster<P>) -> Option<Move<P::Timer>> {
        if let Some((node, timer)) = P::urgent(board) {
            return Some(Move::Fire(node, timer));
        }
        let harmless = board.flights.iter().position(|flight| !P::is_dangerous(board, flight));
        if let Some(place) = harmless {
            return Some(Move::Deliver(place));
        }
        let speaker = board.flights.first().map(|flight| flight.from);
        let other = board.armed.iter().find(|(node, _)| Some(*node) != speaker);
        let (node, timer) = other.or(board.armed.first())?;
        Some(Move::Fire(*node, timer.clone()))
    }
}

/// A random scheduler: usually delivers a message, occasionally fires a timer.
pub(super) struct RandomScheduler {
    chance: KeyedRng,
    draws: u64,
    /// While messages are in flight, a step fires a timer with a probability of one in this number.
    timer_one_in: usize,
}

/// The random scheduler fires a timer on average once in this many steps times the number of nodes.
/// A round of requests and responses takes more steps in a larger cluster, and must be able to
/// finish before a timer starts the next one.
const TIMER_STEPS_PER_NODE: usize = 7;

impl RandomScheduler {
    pub(super) fn new(seed: u64, nodes: u16) -> RandomScheduler {
        let timer_one_in = TIMER_STEPS_PER_NODE * usize::from(nodes);
        RandomScheduler { chance: KeyedRng::new(seed), draws: 0, timer_one_in }
    }

    /// Returns a random number in `0..sides`. `sides` must be at least 1.
    fn below(&mut self, sides: usize) -> usize {
        self.draws += 1;
        let range = 0..=sides as u64 - 1;
        self.chance.number(Identity(self.draws), Purpose::Own, &range) as usize
    }
}

impl<P: SteppedProtocol> Schedule<P> for RandomScheduler {
    fn next(&mut self, board: &SteppedCluster<P>) -> Option<Move<P::Timer>> {
        let (messages, timers) = (board.flights.len(), board.armed.len());
        let timer = timers > 0 && (messages == 0 || self.below(self.timer_one_in) == 0);
        if timer {
            let (node, timer) = board.armed[self.below(timers)].clone();
            return Some(Move::Fire(node, timer));
        }
        (messages > 0).then(|| Move::Deliver(self.below(messages)))
    }
}
