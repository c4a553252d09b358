//! The headline shown for each violated property, in tables ordered by priority.

use crate::oracles::CATALOGUE;
use crate::oracles::display_names::HeadlineGroup::{self, Detector, Ongoing, Safety};

/// The headline for the violation of one property.
#[derive(Debug)]
pub struct Kind {
    /// The id of the violated property, such as "durable".
    pub property: &'static str,
    /// The headline text in capitals, such as "STALE READ".
    pub word: &'static str,
    /// What the violation means for users of the system.
    pub means: &'static str,
}

/// Headlines for safety violations, most serious first.
pub static BROKEN: &[Kind] = &ranked::<{ count(Safety) }>(Safety);
/// Headlines for liveness violations and ongoing errors, most serious first.
pub static MILD: &[Kind] = &ranked::<{ count(Ongoing) }>(Ongoing);
/// Headlines for failure detector mistakes, such as a false suspicion. Shown only for leaderless
/// protocols.
pub static BELIEFS: &[Kind] = &ranked::<{ count(Detector) }>(Detector);

/// Properties that are not listed in `BROKEN`, `MILD` or `BELIEFS`. Each either has no headline, or
/// has one that is computed from the state of the run, such as "NO LEADER".
pub static TOLD_OTHERWISE: &[&str] = &[
    "available",
    "on time",
    "no leader",
    "two leaders",
    "stale leader",
    "lacks acknowledged data",
    "diverged log",
    "repeated work",
];

const fn count(group: HeadlineGroup) -> usize {
    let (mut index, mut count) = (0, 0);
    while index < CATALOGUE.len() {
        count +=
            matches!(CATALOGUE[index].headline, Some(it) if it.group as u8 == group as u8) as usize;
        index += 1;
    }
    count
}

/// Returns the headlines in `group`, most serious first. This is a `const fn` so that it can
/// initialise public statics such as `BROKEN`.
const fn ranked<const N: usize>(group: HeadlineGroup) -> [Kind; N] {
    let mut kinds = [const { Kind { property: "", word: "", means: "" } }; N];
    let (mut step, mut filled) = (0, 0);
    while filled < N {
        let (rank, property) = (step / CATALOGUE.len(), CATALOGUE[step % CATALOGUE.len()]);
        if let Some(it) = property.headline
            && it.group as u8 == group as u8
            && it.rank as usize == rank
        {
            kinds[filled] =
                Kind { property: property.kind.property, word: it.text, means: it.explanation };
            filled += 1;
        }
        step += 1;
    }
    kinds
}
