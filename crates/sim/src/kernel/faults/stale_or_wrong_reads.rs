//! Gray failure in which a running node returns stale or wrong values for some keys.
//!
//! This models a cache that is never invalidated or that mixes up values. The node's log, disk and
//! peer messages remain correct. Health checks use their own keys, so they pass unless the fault
//! affects all keys.

use std::collections::BTreeMap;

use super::active_on_node::ActiveContentFault;
use crate::address::Address;
use crate::client::{CallId, Op, Outcome};
use crate::injection::fault_primitive::Content;
use crate::kernel::Kernel;
use crate::rng::mix;
use crate::time::Rate;
use crate::trace::EventId;

/// Keys from this number upwards are reserved for the requests that health checks send.
pub const CHECKED_KEYS: u64 = 1_000_000;
/// Offset that a faulty node adds to a read result to make it wrong. It exceeds any value that
/// clients write, so the result is a value that nobody wrote.
const WRONG_VALUE_OFFSET: u64 = 900_000_000_000;
/// Maximum number of outstanding reads that one fault tracks. If there are more, the fault forgets
/// one of them, and that read gets the correct value.
const OUTSTANDING_READS_MAX: usize = 1 << 12;

/// State that a node needs to serve stale or wrong reads under a gray fault: its outstanding reads,
/// and the old value of each key.
#[derive(Clone, Debug, Default)]
pub(crate) struct GrayReadState {
    /// The key of each outstanding read.
    outstanding_reads: BTreeMap<CallId, u64>,
    /// The value that each key had when it was first read under the fault. Stale reads keep
    /// returning it.
    stale_values: BTreeMap<u64, Option<u64>>,
}

/// Returns whether a fault that affects the fraction `keys` of all keys affects `key`. The affected
/// keys are evenly spaced: 1, 3, 5 and so on for a fraction of one half.
pub(crate) fn affects_key(keys: Rate, key: u64) -> bool {
    // `affected_up_to(k)` is how many of the keys 1 to k are affected: k times the fraction,
    // rounded up. A key is affected if that count rises at it.
    let all = u64::from(Rate::ALWAYS.as_ppm());
    let affected_up_to = |key: u64| (key * u64::from(keys.as_ppm())).div_ceil(all);
    keys == Rate::ALWAYS
        || (key < CHECKED_KEYS && affected_up_to(key) > affected_up_to(key.saturating_sub(1)))
}

impl ActiveContentFault {
    /// Returns the value with which to answer `call`. It is unchanged unless `track_read` has
    /// recorded the call as a read of an affected key.
    fn alter_read(&mut self, call: CallId, value: Option<u64>) -> Option<u64> {
        let Some(key) = self.cache.outstanding_reads.remove(&call) else { return value };
        match self.content {
            Content::Wrong => Some(value.unwrap_or(0) + WRONG_VALUE_OFFSET),
            Content::Stale => *self.cache.stale_values.entry(key).or_insert(value),
        }
    }
}

impl Kernel {
    /// Remembers the key of an incoming read if a fault makes that key's values stale or wrong, so
    /// that the response can be altered later.
    pub(crate) fn track_read(&mut self, me: Address, call: CallId, op: Op) {
        let Op::Read { key } = op else { return };
        for active in &mut self.nodes[me.index()].faults.content_faults {
            if affects_key(active.key_fraction, key) {
                active.cache.outstanding_reads.insert(call, key);
                if active.cache.outstanding_reads.len() > OUTSTANDING_READS_MAX {
                    active.cache.outstanding_reads.pop_first();
                }
            }
        }
    }

    /// Replaces the value in a read response with a stale or wrong one, if an active fault affects
    /// its key. Returns the response and, if it was altered, the fault event responsible.
    pub(crate) fn answer_from_cache(
        &mut self,
        me: Address,
        call: CallId,
        outcome: Outcome,
    ) -> (Outcome, Option<EventId>) {
        let Outcome::Read(truth) = outcome else { return (outcome, None) };
        let mut value = truth;
        let mut altered_by = None;
        for active in &mut self.nodes[me.index()].faults.content_faults {
            let returned = active.alter_read(call, value);
            if returned != value {
                value = returned;
                altered_by = Some(active.applied);
            }
        }
        if altered_by.is_some() {
            // The value changes no event's time, so the run's hash would not show it otherwise.
            self.outcome_digest = mix(mix(self.outcome_digest ^ self.now.0) ^ value.unwrap_or(0));
        }
        (Outcome::Read(value), altered_by)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn affected_keys_are_spread_evenly_and_exclude_health_check_keys() {
        let targets =
            |ppm| (1..=10).filter(|key| affects_key(Rate::ppm(ppm), *key)).collect::<Vec<_>>();
        assert_eq!(targets(500_000), [1, 3, 5, 7, 9]);
        assert_eq!(targets(100_000), [1]);
        assert_eq!(targets(1_000_000).len(), 10);
        let checks =
            (CHECKED_KEYS..CHECKED_KEYS + 100).filter(|key| affects_key(Rate::ppm(1), *key));
        assert_eq!(checks.count(), 0);
        assert!(affects_key(Rate::ALWAYS, CHECKED_KEYS + 1));
    }
}
