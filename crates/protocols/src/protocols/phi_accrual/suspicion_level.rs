//! Computation of the suspicion level φ: three well-known formulas and a fixed timeout.
//!
//! Simulated nodes otherwise avoid floating point. All inexact functions come from `libm`, so that
//! runs are identical on every machine, and levels are rounded to whole thousandths.
//!
//! φ is −log₁₀ of the probability that a live peer stays silent for as long as this one has.
//! `DetectorSettings` computes it from the silence and a `Window` of recent heartbeat intervals:
//! `exact` as a float, `level` in thousandths, and `suspects` as a comparison with the threshold.
//! `effective_timeout` is the inverse: the silence at which φ reaches the threshold.

use std::fmt;

use faultlab_sim::Span;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::interval_window::Window;

/// A suspicion level in thousandths: either a value of φ or the threshold Φ.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Level(u32);

impl Level {
    /// The maximum suspicion level, φ = 1,000. Beyond it, the probability that φ stands for (10^-φ)
    /// is too small to represent.
    pub(crate) const HIGHEST: Level = Level(1_000_000);

    /// Creates a level from thousandths, capped at [`Level::HIGHEST`].
    pub const fn thousandths(n: u32) -> Level {
        if n > Level::HIGHEST.0 { Level::HIGHEST } else { Level(n) }
    }

    /// Returns the level in thousandths.
    pub(crate) const fn as_thousandths(self) -> u32 {
        self.0
    }

    /// Converts a floating-point φ to a `Level`, rounding down to thousandths. NaN maps to the
    /// maximum level.
    fn from_phi(level: f64) -> Level {
        if level.is_nan() || level >= f64::from(Level::HIGHEST.0) / 1e3 {
            return Level::HIGHEST;
        }
        Level(libm::floor(level.max(0.0) * 1e3) as u32)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Level::HIGHEST {
            return f.pad("off the scale");
        }
        f.pad(&format!("{}.{:03}", self.0 / 1_000, self.0 % 1_000))
    }
}

impl Serialize for Level {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(f64::from(self.0) / 1e3)
    }
}

impl<'de> Deserialize<'de> for Level {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Level, D::Error> {
        let level = f64::deserialize(deserializer)?;
        if (0.001..=1_000.0).contains(&level) {
            return Ok(Level(libm::round(level * 1e3) as u32));
        }
        let message = format!("`{level}` isn't a threshold; expected a number from 0.001 to 1000");
        Err(de::Error::custom(message))
    }
}

/// The formula that converts the time since the last heartbeat into a suspicion level.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum Detector {
    /// The formula of Hayashibara et al.: the tail of a normal distribution with the mean and
    /// variance of recent heartbeat intervals.
    Normal,
    /// Akka's formula: a logistic approximation of the normal distribution.
    #[default]
    Akka,
    /// Cassandra's formula: the tail of an exponential distribution with the mean of recent
    /// heartbeat intervals.
    Cassandra,
    /// A fixed timeout that ignores the heartbeat history.
    Fixed(Span),
}

impl Detector {
    /// Returns the display name of the formula.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Detector::Normal => "normal",
            Detector::Akka => "Akka's logistic",
            Detector::Cassandra => "Cassandra's exponential",
            Detector::Fixed(_) => "fixed timeout",
        }
    }
}

/// The parameters that determine when a peer is suspected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct DetectorSettings {
    /// The formula for φ.
    pub detector: Detector,
    /// The level at which a peer is suspected.
    pub threshold: Level,
    /// Lower bound on the standard deviation of heartbeat intervals. Used only by the `Normal` and
    /// `Akka` detectors.
    pub deviation_min: Span,
    /// How long a peer may pause without raising suspicion. The `Normal` and `Akka` detectors add
    /// it to the mean heartbeat interval.
    pub pause: Span,
}

/// A peer that is silent for this long is always suspected.
const SILENCE_MAX: Span = Span::secs(24 * 3_600);

/// Maximum number of iterations of the secant method, which `estimate_timeout` uses to estimate
/// when φ reaches the threshold.
const SECANT_ITERATIONS_MAX: usize = 8;
/// The secant method stops after a step of fewer microseconds than this.
const SECANT_TOLERANCE_US: f64 = 100.0;

impl DetectorSettings {
    /// Returns the unrounded φ after `silence` without a heartbeat.
    pub(crate) fn exact(&self, silence: Span, window: &Window) -> f64 {
        let silence_us = silence.0 as f64;
        match self.detector {
            Detector::Normal => normal_phi(self.z_score(silence_us, window)),
            Detector::Akka => logistic_phi(self.z_score(silence_us, window)),
            Detector::Cassandra if window.is_empty() => 0.0,
            Detector::Cassandra => silence_us / window.mean_us().max(1.0) / std::f64::consts::LN_10,
            // A fixed timeout has no real φ. Report a level that grows linearly and reaches the
            // threshold at the timeout, so that the UI can show how close the timeout is.
            Detector::Fixed(timeout) => {
                f64::from(self.threshold.0) / 1e3 * silence_us / timeout.0.max(1) as f64
            }
        }
    }

    /// Returns φ after `silence` without a heartbeat.
    pub(crate) fn level(&self, silence: Span, window: &Window) -> Level {
        Level::from_phi(self.exact(silence, window))
    }

    /// Returns whether a peer is suspected after `silence` without a heartbeat.
    pub(crate) fn suspects(&self, silence: Span, window: &Window) -> bool {
        silence >= SILENCE_MAX || self.level(silence, window) >= self.threshold
    }

    /// Returns the effective timeout: the shortest time without a heartbeat after which the peer is
    /// suspected, to the microsecond.
    pub(crate) fn effective_timeout(&self, window: &Window) -> Span {
        if let Detector::Fixed(timeout) = self.detector {
            return timeout;
        }
        // Search for the shortest silence that causes suspicion: start from an estimate, widen the
        // bounds until they enclose the answer, then bisect. A poor estimate only makes the search
        // slower.
        let guess = self.estimate_timeout(window).min(SILENCE_MAX.0);
        let mut low = guess;
        let mut high = guess;
        let mut step = 1;
        // If the guess is too long, move the bounds down in growing steps.
        while low > 0 && self.suspects(Span(low - 1), window) {
            high = low - 1;
            low = low.saturating_sub(step);
            step *= 4;
        }
        // If the guess is too short, move the bounds up instead. `high < guess` means that they
        // have moved down, and then `high` already causes suspicion.
        while high >= guess && !self.suspects(Span(high), window) {
            low = high + 1;
            high = (high + step).min(SILENCE_MAX.0);
            step *= 4;
        }

        while low < high {
            let middle = low + (high - low) / 2;
            if self.suspects(Span(middle), window) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        Span(low)
    }

    /// Estimates how many microseconds without a heartbeat it takes for φ to reach the threshold.
    /// Uses the secant method on √φ, which grows almost linearly with that time.
    fn estimate_timeout(&self, window: &Window) -> u64 {
        let target = libm::sqrt(f64::from(self.threshold.0) / 1e3);
        let error_at = |silence: f64| libm::sqrt(self.exact(Span(silence as u64), window)) - target;
        let deviation = self.deviation_us(window);

        // Start from two guesses, about √Φ and 2√Φ standard deviations above the expected interval.
        // The extra microsecond keeps them apart if the deviation is zero.
        let mut previous_guess = self.expected_interval_us(window) + deviation * target;
        let mut previous_error = error_at(previous_guess);
        let mut guess = previous_guess + deviation * target + 1.0;
        for _ in 0..SECANT_ITERATIONS_MAX {
            let error = error_at(guess);
            let step = error * (guess - previous_guess) / (error - previous_error);
            if !step.is_finite() {
                break;
            }
            previous_guess = guess;
            previous_error = error;
            guess -= step;
            if step.abs() < SECANT_TOLERANCE_US {
                break;
            }
        }
        guess as u64
    }

    /// Returns the z-score of `silence_us`, the time since the last heartbeat: the number of
    /// standard deviations by which it exceeds the expected interval.
    fn z_score(&self, silence_us: f64, window: &Window) -> f64 {
        let delay = silence_us - self.expected_interval_us(window);
        let deviation = self.deviation_us(window);
        if deviation > 0.0 {
            return delay / deviation;
        }
        // The heartbeat intervals have no variance, so any delay is infinitely many standard
        // deviations above the mean.
        if delay > 0.0 { f64::INFINITY } else { f64::NEG_INFINITY }
    }

    /// Returns the mean interval plus the acceptable pause.
    fn expected_interval_us(&self, window: &Window) -> f64 {
        window.mean_us() + self.pause.0 as f64
    }

    /// Returns the standard deviation of the intervals, raised to its lower bound.
    fn deviation_us(&self, window: &Window) -> f64 {
        window.deviation_us().max(self.deviation_min.0 as f64)
    }
}

/// Returns −log₁₀ of the normal tail probability beyond `score` standard deviations.
fn normal_phi(score: f64) -> f64 {
    -libm::log10(0.5 * libm::erfc(score / std::f64::consts::SQRT_2))
}

/// Returns φ as Akka computes it: −log₁₀ of the tail probability beyond `score` standard
/// deviations, using a logistic approximation of the normal distribution. The approximation falls
/// off too fast far from the mean, so it suspects a peer earlier than the exact formula.
fn logistic_phi(score: f64) -> f64 {
    if score.is_infinite() {
        return if score > 0.0 { f64::INFINITY } else { 0.0 };
    }
    // `odds` is the ratio of the tail to the rest of the distribution. The coefficients are those
    // that Akka uses. The two branches are equal in exact arithmetic, but the first stays precise
    // for tiny odds, and the second stays defined for infinite odds.
    let odds = libm::exp(-score * (1.5976 + 0.070_566 * score * score));
    if score > 0.0 {
        -libm::log10(odds / (1.0 + odds))
    } else {
        -libm::log10(1.0 - 1.0 / (1.0 + odds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the z-score at which the φ formula `form` reaches `level`, found by bisection.
    fn score_at(form: fn(f64) -> f64, level: f64) -> f64 {
        let (mut low, mut high) = (0.0, 40.0);
        for _ in 0..100 {
            let middle = f64::midpoint(low, high);
            if form(middle) < level { low = middle } else { high = middle }
        }
        high
    }

    fn regular(interval: Span) -> Window {
        let mut window = Window::default();
        (0..100).for_each(|_| window.push(interval, 100));
        window
    }

    fn judge(detector: Detector, deviation_min: Span, pause: Span) -> DetectorSettings {
        DetectorSettings { detector, threshold: Level::thousandths(8_000), deviation_min, pause }
    }

    #[test]
    fn the_normal_tail_is_reached_at_the_published_offsets() {
        let published = [
            (1.0, 1.282),
            (2.0, 2.326),
            (3.0, 3.090),
            (5.0, 4.265),
            (8.0, 5.612),
            (10.0, 6.361),
            (12.0, 7.035),
        ];
        for (level, offset) in published {
            let found = score_at(normal_phi, level);
            assert!((found - offset).abs() < 1e-3, "φ = {level} at {found} σ, not {offset}");
        }
    }

    #[test]
    fn akka_approximation_diverges_from_the_normal_tail() {
        for (level, offset) in [(8.0, 5.226), (12.0, 6.292)] {
            let found = score_at(logistic_phi, level);
            assert!((found - offset).abs() < 1e-3, "φ = {level} at {found} σ, not {offset}");
        }
        // One standard deviation above the mean, the normal and logistic formulas still agree to
        // two decimal places.
        assert!((normal_phi(1.0) - logistic_phi(1.0)).abs() < 5e-3);
    }

    #[test]
    fn threshold_eight_gives_a_different_timeout_per_formula() {
        let window = regular(Span::secs(1));
        let akka = judge(Detector::Akka, Span::millis(100), Span::secs(3));
        assert_eq!(akka.effective_timeout(&window).0 / 1_000, 4_522);
        assert!((akka.effective_timeout(&window).as_millis_f64() - 4_522.6).abs() < 0.1);
        let cassandra = judge(Detector::Cassandra, Span::ZERO, Span::ZERO);
        assert!((cassandra.effective_timeout(&window).as_millis_f64() / 1e3 - 18.42).abs() < 1e-3);
        let normal = judge(Detector::Normal, Span::millis(100), Span::ZERO);
        assert!((normal.effective_timeout(&window).as_millis_f64() - 1_561.2).abs() < 0.1);
        let fixed = judge(Detector::Fixed(Span::secs(2)), Span::ZERO, Span::ZERO);
        assert_eq!(fixed.effective_timeout(&window), Span::secs(2));
    }

    #[test]
    fn without_a_minimum_deviation_the_first_delay_causes_suspicion() {
        let window = regular(Span::secs(1));
        let bare = judge(Detector::Normal, Span::ZERO, Span::ZERO);
        assert_eq!(bare.effective_timeout(&window), Span(1_000_001));
        assert_eq!(bare.level(Span::secs(1), &window), Level::thousandths(0));
        assert_eq!(bare.level(Span::millis(1_001), &window), Level::HIGHEST);
    }

    #[test]
    fn suspicion_is_monotonic_and_reaches_the_threshold() {
        let mut window = Window::expecting(Span::secs(1));
        window.push(Span::millis(1_300), 1_000);
        for detector in
            [Detector::Normal, Detector::Akka, Detector::Cassandra, Detector::Fixed(Span::secs(2))]
        {
            let judge = judge(detector, Span::millis(100), Span::ZERO);
            let levels: Vec<Level> =
                (0..200).map(|k| judge.level(Span::millis(k * 100), &window)).collect();
            assert!(levels.is_sorted(), "{detector:?}");
            let timeout = judge.effective_timeout(&window);
            assert!(judge.suspects(timeout, &window), "{detector:?}");
            assert!(!judge.suspects(Span(timeout.0 - 1), &window), "{detector:?}");
        }
    }
}
