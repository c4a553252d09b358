//! The headline shown for each violated property, in tables ordered by priority.
//!
//! The tables are built at compile time from the catalogue of properties. A `const fn` can use
//! neither iterators nor `==` on enums, hence the `while` loops and casts.

use crate::oracles::CATALOGUE;
use crate::oracles::display_names::HeadlineGroup::{self, Detector, Ongoing, Safety};

/// The headline for the violation of one property.
#[derive(Debug)]
pub struct Kind {
    /// The id of the violated property, such as "durable".
    pub property: &'static str,
    /// The headline text in capitals, such as "STALE READ".
    pub status: &'static str,
    /// What the violation means for users of the system.
    pub consequence: &'static str,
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

/// Counts the properties whose headline is in `group`.
const fn count(group: HeadlineGroup) -> usize {
    let mut count = 0;
    let mut index = 0;
    while index < CATALOGUE.len() {
        if let Some(headline) = CATALOGUE[index].headline
            && headline.group as u8 == group as u8
        {
            count += 1;
        }
        index += 1;
    }
    count
}

/// Returns the `N` headlines in `group`, most serious first. It scans the catalogue once for each
/// rank, until it has found them all.
const fn ranked<const N: usize>(group: HeadlineGroup) -> [Kind; N] {
    let mut kinds = [const { Kind { property: "", status: "", consequence: "" } }; N];
    let mut filled = 0;
    let mut rank = 0;
    while filled < N {
        let mut index = 0;
        while index < CATALOGUE.len() {
            let entry = CATALOGUE[index];
            if let Some(headline) = entry.headline
                && headline.group as u8 == group as u8
                && headline.rank as usize == rank
            {
                let property = entry.kind.property;
                kinds[filled] =
                    Kind { property, status: headline.text, consequence: headline.explanation };
                filled += 1;
            }
            index += 1;
        }
        rank += 1;
    }
    kinds
}
