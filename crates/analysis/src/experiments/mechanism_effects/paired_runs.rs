//! Paired comparison of runs with and without a mechanism.
//!
//! Any change perturbs the timing of a run, so one pair of runs can differ by chance. A difference
//! counts as a finding only if several pairs agree.
//!
//! The two runs of a pair have the same fault and seed. `Difference::of` compares one metric over
//! all pairs, and finds a trend if the totals differ clearly and the pairs agree.
//! `Comparison::effect` then rates the mechanism by the most serious metric that has a trend.

use serde::Serialize;

use super::{Effect, Run};

/// The number of failed or slow requests by which two runs may differ by chance. Differences up to
/// this size are ignored.
const REQUEST_NOISE: u64 = 3;
/// Minimum number of pairs of runs (with and without a mechanism) that must show the same effect
/// before it is reported.
const AGREEING_PAIRS_MIN: usize = 3;
/// Number of extra pairs of runs that must show a mechanism's effect, beyond `AGREEING_PAIRS_MIN`,
/// for each pair that shows the opposite effect.
const PAIRS_PER_CONTRADICTION: usize = 4;
/// The percentage by which the totals over all pairs must differ for a trend.
const TOTAL_GAP_PERCENT: u64 = 20;
/// The percentage by which the two runs of a pair must differ for the pair to show an effect.
const PAIR_GAP_PERCENT: u64 = 25;
/// Like `PAIR_GAP_PERCENT`, for an effect that is limited to one fault variant.
const VARIANT_GAP_PERCENT: u64 = 75;

/// A quantity measured in each run. The variants are ordered from most to least serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Metric {
    /// Whether a safety property was violated.
    UnsafeRuns,
    /// Whether a liveness property such as progress or convergence was violated.
    StalledRuns,
    /// Requests that were rejected or timed out.
    FailedRequests,
    /// Requests that missed the latency SLO.
    SlowRequests,
}

impl Metric {
    pub const ALL: [Metric; 4] =
        [Metric::UnsafeRuns, Metric::StalledRuns, Metric::FailedRequests, Metric::SlowRequests];

    pub const fn title(self) -> &'static str {
        match self {
            Metric::UnsafeRuns => "unsafe runs",
            Metric::StalledRuns => "stalled runs",
            Metric::FailedRequests => "failed requests",
            Metric::SlowRequests => "slow requests",
        }
    }

    fn of(self, run: Run) -> u64 {
        match self {
            Metric::UnsafeRuns => u64::from(run.is_unsafe),
            Metric::StalledRuns => u64::from(run.stalled),
            Metric::FailedRequests => run.losses.failed,
            Metric::SlowRequests => run.losses.slow,
        }
    }

    /// Returns whether the measurement `low` is clearly below `high`. The gap must exceed both the
    /// metric's random noise and `percent` percent of `high`.
    fn is_below(self, low: u64, high: u64, percent: u64) -> bool {
        let noise = match self {
            Metric::UnsafeRuns | Metric::StalledRuns => 0,
            Metric::FailedRequests | Metric::SlowRequests => REQUEST_NOISE,
        };
        high.saturating_sub(low) > noise.max(high * percent / 100)
    }
}

/// The direction in which a mechanism changes one metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trend {
    /// The metric is consistently lower with the mechanism enabled.
    Better,
    /// The metric is consistently higher with the mechanism enabled.
    Worse,
    /// The metric differs in some pairs of runs, but too few agree on the direction.
    Inconclusive,
    /// In every pair of runs, the metric differs by no more than timing noise.
    Same,
}

/// The same fault and seed, run with and without a mechanism.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    /// Index of the injected kind of fault in its failure class's `variants`.
    pub variant: usize,
    pub with: Run,
    pub without: Run,
}

/// The totals of one metric with and without a mechanism, over all pairs of runs.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Difference {
    pub metric: Metric,
    pub without: u64,
    pub with: u64,
    /// The number of pairs of runs in which the mechanism lowered the metric.
    pub better: usize,
    /// The number of pairs of runs in which the mechanism raised the metric.
    pub worse: usize,
    pub trend: Trend,
}

impl Difference {
    fn of(metric: Metric, pairs: &[Pair]) -> Difference {
        let with = pairs.iter().map(|pair| metric.of(pair.with)).sum();
        let without = pairs.iter().map(|pair| metric.of(pair.without)).sum();

        let lowers = |pair: &Pair, percent| {
            metric.is_below(metric.of(pair.with), metric.of(pair.without), percent)
        };
        let raises = |pair: &Pair, percent| {
            metric.is_below(metric.of(pair.without), metric.of(pair.with), percent)
        };
        let better = pairs.iter().filter(|pair| lowers(pair, PAIR_GAP_PERCENT)).count();
        let worse = pairs.iter().filter(|pair| raises(pair, PAIR_GAP_PERCENT)).count();

        let is_total_lower = metric.is_below(with, without, TOTAL_GAP_PERCENT);
        let is_total_higher = metric.is_below(without, with, TOTAL_GAP_PERCENT);
        let trend = if is_total_lower && is_consistent(pairs, better, worse, &lowers) {
            Trend::Better
        } else if is_total_higher && is_consistent(pairs, worse, better, &raises) {
            Trend::Worse
        } else if better + worse > 0 {
            Trend::Inconclusive
        } else {
            Trend::Same
        };
        Difference { metric, without, with, better, worse, trend }
    }

    /// Returns whether enough pairs of runs agree on the mechanism's effect to report it.
    pub const fn is_significant(&self) -> bool {
        matches!(self.trend, Trend::Better | Trend::Worse)
    }
}

/// Returns whether enough pairs show an effect, given the numbers of pairs that show it and that
/// show the opposite. `has_effect` tells whether a pair shows it by more than a given percentage.
fn is_consistent(
    pairs: &[Pair],
    agreeing: usize,
    contradicting: usize,
    has_effect: &dyn Fn(&Pair, u64) -> bool,
) -> bool {
    if agreeing >= AGREEING_PAIRS_MIN + PAIRS_PER_CONTRADICTION * contradicting {
        return true;
    }
    if contradicting > 0 {
        return false;
    }
    // An effect that is limited to one fault variant is diluted in the total. So also accept it if
    // a variant has at least two pairs of runs, and the effect is large in each of them.
    pairs.iter().map(|pair| pair.variant).any(|variant| {
        let of_variant = || pairs.iter().filter(move |pair| pair.variant == variant);
        of_variant().count() >= 2 && of_variant().all(|pair| has_effect(pair, VARIANT_GAP_PERCENT))
    })
}

/// The effect of one mechanism on one failure class.
#[derive(Clone, Debug, Serialize)]
pub struct Comparison {
    /// The number of pairs of runs. Zero means not tested.
    pub pairs: usize,
    /// The difference in each metric, in the order of [`Metric::ALL`].
    pub differences: [Difference; 4],
}

impl Comparison {
    pub(super) fn of(pairs: &[Pair]) -> Comparison {
        let differences = Metric::ALL.map(|metric| Difference::of(metric, pairs));
        Comparison { pairs: pairs.len(), differences }
    }

    /// Returns the difference in the most serious metric that the mechanism consistently changes,
    /// if any.
    pub fn main_difference(&self) -> Option<&Difference> {
        self.differences.iter().find(|difference| difference.is_significant())
    }

    /// Returns whether nothing went wrong in any run, with or without the mechanism.
    pub fn is_harmless(&self) -> bool {
        self.differences.iter().all(|difference| difference.with + difference.without == 0)
    }

    /// Classifies the overall effect of the mechanism on the failure class.
    pub(super) fn effect(&self) -> Effect {
        let Some(main) = self.main_difference() else {
            return if self.is_harmless() { Effect::Harmless } else { Effect::None };
        };
        if main.trend == Trend::Worse {
            return Effect::Worsens;
        }

        if self.removes_three_quarters(main) { Effect::Contains } else { Effect::Helps }
    }

    /// Returns whether the mechanism removes at least three quarters of the harm. `main` is the
    /// most serious metric that it improves.
    fn removes_three_quarters(&self, main: &Difference) -> bool {
        if main.metric == Metric::UnsafeRuns {
            return main.with * 4 <= main.without;
        }
        // Also count the failed and slow requests. Otherwise a mechanism that only turns 100 failed
        // requests into 100 slow ones would seem to remove all harm.
        let [.., failed, slow] = &self.differences;
        let harm_with = main.with.max(failed.with + slow.with);
        let harm_without = main.without.max(failed.without + slow.without);
        harm_with * 4 <= harm_without
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiments::harness::request_counts::BadRequestCounts;

    /// Returns the trend for pairs of runs, each given as (fault variant, slow requests without the
    /// mechanism, slow requests with it).
    fn trend(pairs: &[(usize, u64, u64)]) -> Trend {
        let run = |slow| Run { losses: BadRequestCounts { failed: 0, slow }, ..Run::default() };
        let pair =
            |&(variant, without, with)| Pair { variant, with: run(with), without: run(without) };
        Difference::of(Metric::SlowRequests, &pairs.iter().map(pair).collect::<Vec<_>>()).trend
    }

    #[test]
    fn a_difference_is_a_finding_only_if_pairs_agree() {
        assert_eq!(trend(&[(0, 40, 38), (1, 2, 0), (2, 0, 0)]), Trend::Same);
        assert_eq!(trend(&[(0, 200, 0)]), Trend::Inconclusive);
        assert_eq!(trend(&[(0, 40, 10), (1, 40, 10), (2, 40, 10)]), Trend::Better);
        assert_eq!(trend(&[(0, 10, 40), (1, 10, 40), (2, 10, 40)]), Trend::Worse);
        let mixed = [(0, 40, 10), (1, 40, 10), (2, 40, 10), (3, 10, 40)];
        assert_eq!(trend(&mixed), Trend::Inconclusive);
        assert_eq!(trend(&[(0, 90, 2), (1, 9, 9), (0, 80, 5), (1, 9, 9)]), Trend::Better);
        assert_eq!(trend(&[(0, 90, 2), (1, 90, 2), (0, 9, 9), (1, 9, 9)]), Trend::Inconclusive);
    }

    #[test]
    fn a_mechanism_protects_if_it_removes_three_quarters_of_the_harm() {
        let effect = |failed, slow| {
            let run =
                |failed, slow| Run { losses: BadRequestCounts { failed, slow }, ..Run::default() };
            let pair = Pair { variant: 0, with: run(failed, slow), without: run(100, 0) };
            Comparison::of(&[pair; 3]).effect()
        };
        assert_eq!(effect(25, 0), Effect::Contains);
        assert_eq!(effect(26, 0), Effect::Helps);
        assert_eq!(effect(0, 100), Effect::Helps);
    }

    #[test]
    fn slow_requests_do_not_outweigh_a_safety_violation() {
        let without = Run { is_unsafe: true, ..Run::default() };
        let with = Run { losses: BadRequestCounts { failed: 0, slow: 500 }, ..Run::default() };
        let comparison = Comparison::of(&[Pair { variant: 0, with, without }; 3]);
        assert_eq!(comparison.effect(), Effect::Contains);
        assert_eq!(comparison.differences[3].trend, Trend::Worse);
    }
}
