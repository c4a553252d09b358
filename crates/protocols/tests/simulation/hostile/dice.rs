//! The random choices that make up a case.

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

pub struct Dice(Xoshiro256PlusPlus);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    pub fn percent(&mut self, chance: u64) -> bool {
        self.0.random_range(0..100) < chance
    }

    /// Draws uniformly from `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        self.0.random_range(low..=high)
    }

    /// Draws from `low..=high` on a logarithmic scale, so that each order of magnitude is as likely
    /// as any other.
    pub fn magnitude(&mut self, low: u64, high: u64) -> u64 {
        let (from, to) = (libm::log(low as f64), libm::log(high as f64 + 1.0));
        (libm::exp(self.0.random_range(from..to)) as u64).clamp(low, high)
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.0.random_range(0..choices.len() as u32) as usize]
    }

    /// Picks `count` distinct entries, or all of them if there are fewer.
    pub fn some<T: Copy>(&mut self, choices: &[T], count: u64) -> Vec<T> {
        let mut chosen = choices.to_vec();
        chosen.shuffle(&mut self.0);
        chosen.truncate(count as usize);
        chosen
    }

    /// Picks at least one entry, and at most `most`.
    pub fn up_to<T: Copy>(&mut self, choices: &[T], most: u64) -> Vec<T> {
        let count = self.between(1, most.max(1));
        self.some(choices, count)
    }
}
