//! Quantiles and means of trial durations, in whole microseconds of simulated time.
//!
//! Quantiles use the nearest-rank method (type 1 of Hyndman and Fan, The American Statistician 50,
//! 1996): the value at rank `ceil(p × n)`. Each quantile is therefore a measured value, and needs
//! no arithmetic that could differ between machines.

use faultlab_sim::Span;

use super::table::Cell;

/// The durations of a set of trials. Unfinished trials are counted separately.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sample {
    /// Durations of the finished trials, in ascending order.
    sorted: Vec<u64>,
    /// Number of unfinished trials.
    unfinished: u64,
}

impl Sample {
    /// Builds a sample from trial durations. `None` is an unfinished trial.
    pub(crate) fn new(results: impl IntoIterator<Item = Option<Span>>) -> Sample {
        let mut sample = Sample::default();
        for result in results {
            match result {
                Some(span) => sample.sorted.push(span.0),
                None => sample.unfinished += 1,
            }
        }
        sample.sorted.sort_unstable();
        sample
    }

    /// Returns the number of unfinished trials.
    pub(crate) fn unfinished(&self) -> u64 {
        self.unfinished
    }

    /// Returns the given percentile. Unfinished trials rank above all others; if the percentile
    /// falls among them, returns `None`.
    pub(crate) fn percentile(&self, percent: u64) -> Option<Span> {
        let trials = self.sorted.len() as u64 + self.unfinished;
        let rank = (percent * trials).div_ceil(100).max(1);
        self.sorted.get((rank - 1) as usize).map(|micros| Span(*micros))
    }

    /// Returns the shortest duration.
    pub(crate) fn min(&self) -> Option<Span> {
        self.sorted.first().map(|micros| Span(*micros))
    }

    /// Returns the longest duration of a finished trial.
    pub(crate) fn max(&self) -> Option<Span> {
        self.sorted.last().map(|micros| Span(*micros))
    }

    /// Returns the mean duration of the finished trials, in milliseconds.
    pub(crate) fn mean_millis(&self) -> Option<f64> {
        let sum: u128 = self.sorted.iter().map(|micros| u128::from(*micros)).sum();
        let count = self.sorted.len() as u128;
        // Round to a microsecond, which is the resolution of the measurements.
        (count > 0).then(|| Span(((sum + count / 2) / count) as u64).as_millis_f64())
    }

    /// Returns the standard table columns (minimum, percentiles, mean and maximum), in
    /// milliseconds.
    pub(crate) fn columns(&self) -> Vec<(&'static str, Cell)> {
        vec![
            ("min_ms", Cell::millis(self.min())),
            ("p10_ms", Cell::millis(self.percentile(10))),
            ("p25_ms", Cell::millis(self.percentile(25))),
            ("median_ms", Cell::millis(self.percentile(50))),
            ("mean_ms", Cell::from(self.mean_millis())),
            ("p75_ms", Cell::millis(self.percentile(75))),
            ("p90_ms", Cell::millis(self.percentile(90))),
            ("p99_ms", Cell::millis(self.percentile(99))),
            ("max_ms", Cell::millis(self.max())),
        ]
    }
}

/// Returns the proportion `count / total` and its standard error, `sqrt(p(1 − p) / n)`.
pub(crate) fn share(count: u64, total: u64) -> (f64, f64) {
    let share = count as f64 / total as f64;
    (share, libm::sqrt(share * (1.0 - share) / total as f64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_values_that_were_measured() {
        let sample = Sample::new((1..=10).rev().map(|k| Some(Span::millis(k))));
        let at = |percent| sample.percentile(percent).map(|span| span.0 / 1_000);
        assert_eq!([at(1), at(10), at(50), at(51), at(99)], [1, 1, 5, 6, 10].map(Some));
        assert_eq!(sample.mean_millis(), Some(5.5));
        assert_eq!((sample.min(), sample.max()), (Some(Span(1_000)), Some(Span(10_000))));
    }

    #[test]
    fn unfinished_trials_rank_last() {
        let sample = Sample::new([Some(Span(3_000)), None, Some(Span(1_000)), None, None]);
        assert_eq!(sample.percentile(40), Some(Span(3_000)));
        assert_eq!(sample.percentile(50), None);
        assert_eq!(sample.unfinished(), 3);
        assert_eq!(Sample::new([None]).mean_millis(), None);
    }

    #[test]
    fn share_includes_its_standard_error() {
        assert_eq!(share(50, 100), (0.5, 0.05));
        assert_eq!(share(0, 100), (0.0, 0.0));
    }
}
