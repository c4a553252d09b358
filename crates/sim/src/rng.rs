//! Random numbers keyed by the seed and by the identity of the event that needs them. Events that a
//! fault does not affect therefore keep their random values.
//!
//! There is no shared or stateful generator. The same key gives the same value, in any order and on
//! any machine.

use std::ops::RangeInclusive;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::time::{Rate, Span};

/// The key from which an event's random values are derived. It is a hash of two values: the
/// identity of the parent event that caused this event, and this event's index among the parent's
/// effects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identity(pub u64);

impl Identity {
    /// Derives the identity of one of this event's effects, such as a sent message. `index` is the
    /// effect's position in the list of effects.
    #[must_use]
    #[inline]
    pub const fn child(self, index: u64) -> Identity {
        let is_precomputed = index < INDEX_HASHES.len() as u64;
        let index_hash =
            if is_precomputed { INDEX_HASHES[index as usize] } else { hash_index(index) };
        Identity(mix(self.0 ^ index_hash))
    }

    /// Derives an independent identity for a second copy of a message, such as a network duplicate.
    ///
    /// `child` is unsuitable, because the copy would share its random values with one of the
    /// original's effects. Two nodes could then draw the same election timeouts and split the vote
    /// forever.
    #[must_use]
    pub(crate) const fn twin(self) -> Identity {
        Identity(mix(self.0.rotate_left(32) ^ GOLDEN_GAMMA))
    }

    /// Derives the identity for a second draw with the same purpose. It is independent of this
    /// event's effects, and of its copy.
    pub(crate) const fn redraw(self) -> Identity {
        Identity(mix(self.0.rotate_left(16) ^ GOLDEN_GAMMA))
    }
}

/// Hashes an effect's index. Changing the added constant would change every run.
const fn hash_index(index: u64) -> u64 {
    mix(index.wrapping_add(0xA076_1D64_78BD_642F))
}

/// Precomputed hashes of the effect indices 0 to 31, which speed up `Identity::child`. Few events
/// produce more than 32 effects.
static INDEX_HASHES: [u64; 32] = {
    let mut hashes = [0; _];
    let mut index = 0;
    while index < hashes.len() {
        hashes[index] = hash_index(index as u64);
        index += 1;
    }
    hashes
};

/// The `SplitMix64` increment: 2^64 divided by the golden ratio.
const GOLDEN_GAMMA: u64 = 0x9E37_79B9_7F4A_7C15;

/// Mixes 64 bits so that each input bit affects about half of the output bits (`SplitMix64`,
/// Steele, Lea and Flood 2014). This is the stable hash behind identities and digests.
#[inline]
pub const fn mix(bits: u64) -> u64 {
    let mut z = bits.wrapping_add(GOLDEN_GAMMA);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

/// Shortens a hash to a number from 1 to 9,999 for display.
pub const fn short(hash: u64) -> u64 {
    hash % 9_999 + 1
}

/// What a random value is used for. Each purpose has its own stream, so adding a use does not
/// change any other value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Message latency.
    Latency,
    /// Whether a message is lost.
    Loss,
    /// Whether a message is duplicated.
    Duplicate,
    /// Whether a message is reordered.
    Reorder,
    /// The random duration of a timer.
    Timer,
    /// The latency of a disk sync.
    Sync,
    /// Random values requested by a protocol or client.
    Own,
    /// Whether a probabilistic fault triggers. Each fault has its own stream.
    Fault(u32),
}

impl Purpose {
    const fn stream(self) -> u64 {
        match self {
            Purpose::Latency => 1,
            Purpose::Loss => 2,
            Purpose::Duplicate => 3,
            Purpose::Reorder => 4,
            Purpose::Timer => 5,
            Purpose::Sync => 6,
            Purpose::Own => 7,
            Purpose::Fault(id) => 1 << 32 | id as u64,
        }
    }
}

/// The source of all randomness in a world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KeyedRng {
    seed: u64,
}

impl KeyedRng {
    pub const fn new(seed: u64) -> KeyedRng {
        KeyedRng { seed }
    }

    pub(crate) const fn seed(self) -> u64 {
        self.seed
    }

    /// Returns the seed from which the random value for one event (`identity`) and one use
    /// (`purpose`) is generated.
    #[inline(always)]
    const fn derive_seed(self, identity: Identity, purpose: Purpose) -> u64 {
        mix(self.seed ^ mix(identity.0 ^ mix(purpose.stream())))
    }

    /// Computes the first output of the xoshiro256++ generator seeded with `key`, without building
    /// the generator. This is a shortcut: nearly every sample needs only the first output, and that
    /// output depends on just two of the generator's four state words.
    const fn first_output(key: u64) -> u64 {
        // Seeding fills the four state words with consecutive `SplitMix64` outputs. Compute the
        // first and the fourth, and apply xoshiro256++'s output function to them.
        let first_word = mix(key);
        let last_word = mix(key.wrapping_add(GOLDEN_GAMMA.wrapping_mul(3)));
        first_word.wrapping_add(last_word).rotate_left(23).wrapping_add(first_word)
    }

    /// Samples uniformly from `0..count`: the result is the upper half of the 128-bit product of
    /// `count` and a random 64-bit number.
    #[inline(always)]
    fn below(key: u64, count: u64) -> u64 {
        let product = u128::from(KeyedRng::first_output(key)) * u128::from(count);
        // The lower half of the product is the fraction that rounding down discards. If it is
        // within `count` of 2^64, further random bits could carry into the upper half.
        let may_be_biased = product as u64 > count.wrapping_neg();
        if may_be_biased {
            return KeyedRng::below_slow(key, count);
        }
        (product >> 64) as u64
    }

    /// Samples uniformly from `0..count` with a full generator. Used in the rare case in which a
    /// single generator output would give a biased result.
    #[cold]
    fn below_slow(key: u64, count: u64) -> u64 {
        Xoshiro256PlusPlus::seed_from_u64(key).random_range(0..count)
    }

    /// Samples a duration uniformly from `range`, with microsecond resolution.
    #[inline(always)]
    pub fn span(self, identity: Identity, purpose: Purpose, range: &RangeInclusive<Span>) -> Span {
        let Span(low) = *range.start();
        let Span(high) = *range.end();
        if low >= high {
            return Span(low);
        }
        Span(low + KeyedRng::below(self.derive_seed(identity, purpose), high - low + 1))
    }

    /// Samples an integer uniformly from `range`.
    pub fn number(self, identity: Identity, purpose: Purpose, range: &RangeInclusive<u64>) -> u64 {
        if range.start() >= range.end() {
            return *range.start();
        }
        let key = self.derive_seed(identity, purpose);
        match (range.end() - range.start()).checked_add(1) {
            Some(count) => range.start() + KeyedRng::below(key, count),
            // The range covers every `u64`.
            None => KeyedRng::first_output(key),
        }
    }

    /// Returns `true` with probability `rate`.
    #[inline]
    pub fn hits(self, identity: Identity, purpose: Purpose, rate: Rate) -> bool {
        match rate {
            Rate::NEVER => false,
            Rate::ALWAYS => true,
            _ => {
                let key = self.derive_seed(identity, purpose);
                let draw = Xoshiro256PlusPlus::seed_from_u64(key).random_range(0..1_000_000_u32);
                draw < rate.as_ppm()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draw_depends_on_its_key_alone() {
        let rng = KeyedRng::new(7);
        let range = Span(0)..=Span(1_000_000);
        let here = Identity(1).child(3);
        let first = rng.span(here, Purpose::Latency, &range);
        let _between = rng.span(Identity(9), Purpose::Latency, &range);
        assert_eq!(first, rng.span(here, Purpose::Latency, &range));
        assert_ne!(first, rng.span(here, Purpose::Timer, &range));
        assert_ne!(first, KeyedRng::new(8).span(here, Purpose::Latency, &range));
    }

    #[test]
    fn duplicate_identity_differs_from_every_effect_identity() {
        let envelope = Identity(5);
        let effects = (0..1_000).map(|place| envelope.child(place));
        let those_of_the_copy = (0..1_000).map(|place| envelope.twin().child(place));
        let second_copies = (0..1_000).map(|place| envelope.child(place).twin());
        let copy = std::iter::once(envelope.twin());
        let all = effects.chain(those_of_the_copy).chain(second_copies).chain(copy);
        assert_eq!(all.collect::<std::collections::BTreeSet<_>>().len(), 3_001);
    }

    #[test]
    fn the_generator_is_pinned() {
        let range = Span(0)..=Span(1_000_000);
        let draw = |k| KeyedRng::new(1).span(Identity(k), Purpose::Latency, &range).0;
        assert_eq!([draw(1), draw(2), draw(3)], PINNED);
    }

    #[test]
    fn fast_path_matches_the_generator() {
        for k in 0..100_000 {
            let (key, count) = (mix(k), mix(!k) >> (k % 64));
            let whole = Xoshiro256PlusPlus::seed_from_u64(key).random_range(0..count.max(1));
            assert_eq!(KeyedRng::below(key, count.max(1)), whole, "{key} {count}");
        }
    }

    #[test]
    fn number_matches_the_generator_for_any_range() {
        let (rng, whole) = (KeyedRng::new(5), 0..=u64::MAX);
        let ranges = (0..20_000).map(|k| k % 9..=(mix(k) >> (k % 64)).max(9));
        for (k, range) in (0..).zip(ranges.chain([whole, 0..=u64::MAX - 1, 1..=u64::MAX])) {
            let key = rng.derive_seed(Identity(k), Purpose::Own);
            let drawn = Xoshiro256PlusPlus::seed_from_u64(key).random_range(range.clone());
            assert_eq!(rng.number(Identity(k), Purpose::Own, &range), drawn, "{range:?}");
        }
    }

    /// The expected results of three fixed random draws. If they change, every existing replay
    /// token becomes invalid.
    const PINNED: [u64; 3] = [138_505, 587_220, 812_195];

    #[test]
    fn rates_are_met() {
        let hits = |k: &u64| KeyedRng::new(3).hits(Identity(*k), Purpose::Loss, Rate::ppm(250_000));
        let share = (0..20_000).filter(hits).count();
        assert!((4_800..5_200).contains(&share), "{share}");
    }
}
