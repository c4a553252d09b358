//! Periods of simulated time, and tests for overlap.

use faultlab_protocols::oracles::client_harm::Period;

/// Sorts periods, and joins those that overlap.
pub(super) fn merge(periods: &mut Vec<Period>) {
    periods.sort_unstable();
    for period in std::mem::take(periods) {
        match periods.last_mut() {
            Some(previous) if period.start <= previous.end => {
                previous.end = period.end.max(previous.end);
            }
            _ => periods.push(period),
        }
    }
}

/// Returns whether a period overlaps any of `merged`, which [`merge`] must have sorted.
pub(super) fn overlaps(merged: &[Period], period: Period) -> bool {
    let over_by_then = merged.partition_point(|other| other.end < period.start);
    merged.get(over_by_then).is_some_and(|other| other.start <= period.end)
}
