//! Scores the harm that a fault or a candidate fix does to users, compared with the healthy system.
//!
//! Each function compares the service levels of two runs, group by group. A *group* is all
//! requests, those of one type, or those from one traffic source, and `healthy` is the run without
//! a fault. Bad requests count only in excess of the healthy run's rate.

use faultlab_lab::service_levels::{GroupServiceLevel, ServiceLevels, Stats};
use faultlab_sim::Span;

/// Minimum number of failed requests above the baseline for a fault to count as losing requests.
const LOSS_MIN: f64 = 3.0;

/// The harm that a fault does. Fields are in order of importance, and greater is worse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Harm {
    /// A score for failed requests, in thousandths: the overall failure rate plus the failure rate
    /// of the worst-hit request type or traffic source. Adding the latter keeps an outage of a rare
    /// request type from vanishing in the total.
    failed_score: u64,
    /// The number of queues whose messages are late or dropped.
    harmed_queues: usize,
    /// A score for partial responses, in thousandths: their overall rate plus their rate in the
    /// worst-hit request type or traffic source.
    partial_score: u64,
    /// The largest rise in p99 latency of any request type or traffic source.
    p99_increase: Span,
}

impl Harm {
    /// Returns whether clearly more requests fail than under `other`: a tenth more, plus about 1%
    /// of all requests.
    pub(crate) const fn loses_more_than(self, other: Harm) -> bool {
        // A failure rate of 1% in every group scores 10 overall, plus 10 for the worst group.
        const ONE_PERCENT_SCORE: u64 = 20;
        self.failed_score > other.failed_score * 11 / 10 + ONE_PERCENT_SCORE
    }

    pub(crate) fn of(faulty: &ServiceLevels, healthy: &ServiceLevels) -> Harm {
        let p99_increases = std::iter::zip(&faulty.levels, &healthy.levels)
            .filter_map(|(level, baseline)| Some(level.during.p99? - baseline.whole_run.p99?));
        Harm {
            failed_score: score(faulty, healthy, Stats::failed),
            harmed_queues: faulty.queues.iter().filter(|queue| queue.is_harmed()).count(),
            partial_score: score(faulty, healthy, |stats| stats.partial),
            p99_increase: p99_increases.max().unwrap_or_default(),
        }
    }
}

/// Returns the overall rate of bad requests plus their rate in the worst group, in thousandths.
/// `count` defines what is bad, such as failed.
fn score(faulty: &ServiceLevels, healthy: &ServiceLevels, count: fn(&Stats) -> u64) -> u64 {
    let overall = excess_fraction(faulty.overall(), healthy.overall(), count);
    let worst = std::iter::zip(&faulty.levels, &healthy.levels)
        .map(|(level, baseline)| excess_fraction(level, baseline, count))
        .fold(0.0, f64::max);
    libm::round(1e3 * (overall + worst)) as u64
}

/// Returns how many extra bad requests the fault caused, as a fraction of the requests made during
/// the fault. `count` defines what is bad, such as failed. The result can exceed 1 if the outage
/// outlasts the fault.
fn excess_fraction(
    faulty: &GroupServiceLevel,
    healthy: &GroupServiceLevel,
    count: fn(&Stats) -> u64,
) -> f64 {
    let excess = |stats: &Stats| excess_bad_requests(stats, &healthy.whole_run, count);
    (excess(&faulty.during) + excess(&faulty.after)) / faulty.during.requests.max(1) as f64
}

/// Returns how many more bad requests `stats` has than the rate in `healthy` predicts, or 0 if
/// chance can explain the difference. `count` defines what is bad, such as failed.
fn excess_bad_requests(stats: &Stats, healthy: &Stats, count: fn(&Stats) -> u64) -> f64 {
    let expected = (count(healthy) * stats.requests) as f64 / healthy.requests.max(1) as f64;
    let excess = count(stats) as f64 - expected;
    // Ignore an excess that chance can explain: up to three standard deviations. The count is
    // modelled as Poisson, so its standard deviation is `sqrt(expected)`.
    if excess > 3.0 * libm::sqrt(expected) { excess } else { 0.0 }
}

/// Returns whether significantly more requests of a group failed during the fault than in the
/// fault-free baseline.
pub(super) fn loses_requests(faulty: &GroupServiceLevel, healthy: &GroupServiceLevel) -> bool {
    excess_bad_requests(&faulty.during, &healthy.whole_run, Stats::failed) >= LOSS_MIN
}

/// Returns whether a change makes the fault-free system worse for any request type or traffic
/// source. Worse means that over 0.1% more requests fail or get partial responses, or that the
/// median latency more than doubles.
pub(super) fn is_regression(changed: &ServiceLevels, healthy: &ServiceLevels) -> bool {
    std::iter::zip(&changed.levels, &healthy.levels)
        .any(|(level, baseline)| is_worse(&level.whole_run, &baseline.whole_run))
}

fn is_worse(changed: &Stats, healthy: &Stats) -> bool {
    let tolerance = changed.requests as f64 / 1_000.0;
    let has_more = |count| excess_bad_requests(changed, healthy, count) > tolerance;
    let is_slower = match (changed.p50, healthy.p50) {
        (Some(median), Some(healthy_median)) => median > healthy_median + healthy_median,
        _ => false,
    };
    has_more(Stats::failed) || has_more(|stats| stats.partial) || is_slower
}
