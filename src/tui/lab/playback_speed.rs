//! Playback speed: the ratio of virtual time to wall-clock time, in integer arithmetic.
//!
//! This module does not read a clock. The caller reports the elapsed time.
//!
//! The speed is one of a fixed list. It is automatic until the user sets it, and the automatic
//! speed moves up and down the list from a base speed that suits the protocol. A *shot* is the
//! animation of one request or election, which has a timing of its own. The lab is *at rest* when
//! the user is not waiting for the result of a fault.

use faultlab_lab::Scenario;
use faultlab_sim::Span;

use super::auto_speed::RecommendedSpeed;

/// A speed at which `simulated` units of virtual time pass in `real` units of wall-clock time.
#[derive(Clone, Copy, Debug)]
struct Ratio {
    simulated: u64,
    real: u64,
}

/// The selectable speeds. The last is full speed.
const SPEEDS: [Ratio; 11] = [
    Ratio { simulated: 1, real: 100 },
    Ratio { simulated: 1, real: 50 },
    Ratio { simulated: 1, real: 20 },
    Ratio { simulated: 1, real: 10 },
    Ratio { simulated: 1, real: 5 },
    Ratio { simulated: 1, real: 2 },
    Ratio { simulated: 1, real: 1 },
    Ratio { simulated: 2, real: 1 },
    Ratio { simulated: 5, real: 1 },
    Ratio { simulated: 10, real: 1 },
    Ratio { simulated: UNLIMITED_RATIO, real: 1 },
];
/// The ratio of virtual to wall-clock time that means "as fast as possible". No machine can reach
/// it.
const UNLIMITED_RATIO: u64 = 1_000_000;
/// Index in `SPEEDS` of the default speed, 1/10 of real time, at which an election of 150 to 300 ms
/// can be followed by eye.
const DEFAULT_SPEED: usize = 3;
/// Index in `SPEEDS` of the slowest speed at rest, at which a message of 5 ms can be followed.
const REST_SPEED: usize = 1;
/// The real time that the eye needs to follow a message, in microseconds.
const FOLLOWED_US: u64 = 250_000;
/// How many entries of `SPEEDS` automatic playback slows down by during important events. `FASTER`
/// is how many it speeds up by during idle periods.
const SLOWER: usize = 3;
const FASTER: usize = 1;
/// Automatic playback moves up this many entries in `SPEEDS` while the cluster starts up.
const STARTUP_BOOST: usize = 2;
/// Index in `SPEEDS` of real-time playback.
const REAL_TIME: usize = 6;
/// The longest that a talk's audience should wait for one step to play, in wall-clock microseconds.
const AUDIENCE_WAIT_US: u64 = 15_000_000;
/// The longest that one step of a talk may play in slow motion, in wall-clock microseconds.
const SLOW_MOTION_US: u64 = 7_000_000;
/// Maximum wall-clock time counted for one tick, in microseconds, so that playback does not jump
/// ahead after a stall.
pub(super) const TICK_MAX_US: u64 = 100_000;

/// How close the replay of an incident is to one of its events. Playback is slowest at `High`, the
/// closest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventProximity {
    High,
    Normal,
    Low,
}

/// The playback speed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlaybackSpeed {
    /// Index in `SPEEDS` of the current speed.
    chosen: usize,
    /// Index in `SPEEDS` of the base speed in automatic mode, or `None` if the user set the speed.
    auto_base: Option<usize>,
    /// The latest recommendation for the automatic speed, such as slowing down for an election.
    recommended: RecommendedSpeed,
    /// Slow-motion time left in a talk step, in wall-clock microseconds. `None` if there is no
    /// limit.
    slow_motion_left_us: Option<u64>,
    /// The remainder of the last conversion from wall-clock to virtual time. It is carried into the
    /// next tick, so that rounding loses no time at slow speeds.
    remainder: u64,
    /// The speed actually achieved recently, in thousandths of real time. 0 until measured.
    measured: u64,
    /// Whether the last tick fell short of the current speed.
    behind: bool,
    /// Whether a shot sets the speed, which then varies from message to message.
    is_in_shot: bool,
}

impl Default for PlaybackSpeed {
    fn default() -> PlaybackSpeed {
        PlaybackSpeed::automatic(DEFAULT_SPEED)
    }
}

impl PlaybackSpeed {
    /// Returns the default speed for a protocol. Gossip, failure detectors and service graphs act
    /// over seconds rather than milliseconds, so they play in real time.
    pub(crate) fn fitting(scenario: &Scenario) -> PlaybackSpeed {
        let is_slow = scenario.protocol.facts().acts_over_seconds || scenario.services().is_some();
        PlaybackSpeed::automatic(if is_slow { REAL_TIME } else { DEFAULT_SPEED })
    }

    fn automatic(base: usize) -> PlaybackSpeed {
        PlaybackSpeed {
            chosen: base,
            auto_base: Some(base),
            recommended: RecommendedSpeed::Steady,
            slow_motion_left_us: None,
            remainder: 0,
            measured: 0,
            behind: false,
            is_in_shot: false,
        }
    }

    /// Speeds up playback if necessary, so that `span` of virtual time plays within
    /// `AUDIENCE_WAIT_US`, the longest that a talk's audience should wait. Also limits the total
    /// time in slow motion, because playback slows down during elections and an election may never
    /// end.
    pub(crate) fn take_at_most(&mut self, span: Span) {
        self.slow_motion_left_us = Some(SLOW_MOTION_US);
        let is_fast_enough =
            |ratio: &Ratio| span.0 * ratio.real / ratio.simulated <= AUDIENCE_WAIT_US;
        let needed = SPEEDS.iter().position(is_fast_enough).unwrap_or(SPEEDS.len() - 1);
        if needed > self.chosen {
            self.choose(needed);
        }
    }

    /// Like `take_at_most`, but also slows a short `span` down, as far as the speed at rest, so
    /// that its messages can be followed. Returns whether it did.
    pub(crate) fn fill(&mut self, span: Span) -> bool {
        self.take_at_most(span);
        if self.auto_base != Some(DEFAULT_SPEED) {
            return false;
        }

        let fits = |speed: &usize| span.0.saturating_mul(SPEEDS[*speed].real) <= AUDIENCE_WAIT_US;
        let Some(slowest) = (REST_SPEED..DEFAULT_SPEED).find(fits) else { return false };
        self.chosen = slowest;
        self.auto_base = Some(slowest);
        true
    }

    /// Applies the recommended speed, unless the user set the speed.
    pub(crate) fn follow(&mut self, recommended: RecommendedSpeed) {
        let Some(base) = self.auto_base else { return };
        let is_slow_motion_used_up = self.slow_motion_left_us == Some(0);
        self.recommended =
            if is_slow_motion_used_up { RecommendedSpeed::Seen } else { recommended };
        self.is_in_shot = false;
        self.chosen = match self.recommended {
            RecommendedSpeed::Steady => base,
            RecommendedSpeed::Slow(_) => base.saturating_sub(SLOWER),
            RecommendedSpeed::Hurry | RecommendedSpeed::Seen => base + FASTER,
            RecommendedSpeed::Opening => base + STARTUP_BOOST,
        };
    }

    /// Plays so slowly that a message of this `latency` can be followed, unless the user set the
    /// speed.
    pub(super) fn rest(&mut self, latency: Span) {
        let Some(base) = self.auto_base else { return };
        self.recommended = RecommendedSpeed::Steady;
        self.is_in_shot = false;

        // `latency` is the longest. The mean is about half of it, and has to last `FOLLOWED_US`.
        let is_slow_enough = |speed: &usize| latency.0 * SPEEDS[*speed].real >= FOLLOWED_US * 2;
        self.chosen = if base == DEFAULT_SPEED {
            (REST_SPEED..=DEFAULT_SPEED).rfind(is_slow_enough).unwrap_or(REST_SPEED)
        } else {
            base
        };
    }

    /// Notes that a shot times the ticks, with its messages this many times slower than real time.
    /// Does nothing if the user set the speed.
    pub(super) fn slow_down(&mut self, slowdown: u64, recommended: RecommendedSpeed) {
        if self.is_fixed() {
            return;
        }
        self.chosen = SPEEDS.iter().position(|ratio| ratio.real <= slowdown).unwrap_or(REAL_TIME);
        self.recommended = recommended;
        self.is_in_shot = true;
    }

    /// Returns whether the user has chosen a speed above real time, at which nothing can be
    /// followed.
    pub(super) const fn is_fixed_above_real_time(&self) -> bool {
        self.is_fixed() && self.chosen > REAL_TIME
    }

    /// Plays in real time, or faster if `span` would otherwise take longer than `real_us`. Does
    /// nothing if the user set the speed.
    pub(crate) fn catch_up(&mut self, span: Span, real_us: u64) {
        if self.is_fixed() {
            return;
        }
        // The last entry is full speed, which is left out.
        let fastest_limited = SPEEDS.len() - 2;
        let is_fast_enough =
            |speed: &usize| span.0 <= real_us.saturating_mul(SPEEDS[*speed].simulated);
        self.chosen = (REAL_TIME..fastest_limited).find(is_fast_enough).unwrap_or(fastest_limited);
        self.recommended = RecommendedSpeed::Hurry;
        self.is_in_shot = false;
    }

    /// Returns whether the protocol acts over seconds, and so plays in real time.
    pub(super) fn is_usually_real_time(&self) -> bool {
        self.auto_base == Some(REAL_TIME)
    }

    /// Returns whether a talk or a recording has given playback a limited time.
    pub(super) const fn is_timed(&self) -> bool {
        self.slow_motion_left_us.is_some()
    }

    /// Slows playback near the events of an incident and speeds it up between them, unless the user
    /// set the speed.
    pub(super) fn follow_incident(&mut self, proximity: EventProximity) {
        if self.auto_base.is_some() {
            self.chosen = match proximity {
                EventProximity::High => REAL_TIME - 1,   // half of real time
                EventProximity::Normal => REAL_TIME + 1, // 2 times real time
                EventProximity::Low => REAL_TIME + 3,    // 10 times real time
            };
        }
    }

    /// Returns whether the speed is fixed rather than automatic.
    pub(crate) const fn is_fixed(&self) -> bool {
        self.auto_base.is_none()
    }

    /// Chooses the next faster speed; returns whether there is one.
    pub(crate) fn faster(&mut self) -> bool {
        let has_faster = self.chosen + 1 < SPEEDS.len();
        self.choose(if has_faster { self.chosen + 1 } else { self.chosen });
        has_faster
    }

    /// Chooses the next slower speed; returns whether there is one.
    pub(crate) fn slower(&mut self) -> bool {
        let has_slower = self.chosen > 0;
        self.choose(self.chosen.saturating_sub(1));
        has_slower
    }

    /// Fixes the speed, which ends automatic playback.
    fn choose(&mut self, chosen: usize) {
        *self = PlaybackSpeed { auto_base: None, ..PlaybackSpeed::automatic(chosen) };
    }

    /// Returns the virtual time to simulate for a tick of `real_us` wall-clock microseconds.
    pub(crate) fn due(&mut self, real_us: u64) -> Span {
        if matches!(self.recommended, RecommendedSpeed::Slow(_))
            && let Some(left_us) = &mut self.slow_motion_left_us
        {
            *left_us = left_us.saturating_sub(real_us);
        }

        let ratio = SPEEDS[self.chosen];
        let numerator = real_us.min(TICK_MAX_US) * ratio.simulated + self.remainder;
        self.remainder = numerator % ratio.real;
        Span(numerator / ratio.real)
    }

    /// Converts wall-clock microseconds to virtual time at the current speed.
    pub(crate) fn within(&self, real_us: u64) -> Span {
        let ratio = SPEEDS[self.chosen];
        Span(real_us * ratio.simulated / ratio.real)
    }

    /// Updates the measured playback speed: `made` is the virtual time simulated in `real_us`
    /// wall-clock microseconds, and `behind` is whether that fell short of the chosen speed.
    pub(crate) fn made(&mut self, made: Span, real_us: u64, behind: bool) {
        let sample = made.0.saturating_mul(1_000) / real_us.clamp(1, TICK_MAX_US);
        // Use a moving average with weight 1/4, so that the displayed number is steady enough to
        // read.
        self.measured = if self.measured == 0 {
            sample
        } else {
            (self.measured * 3).saturating_add(sample) / 4
        };
        self.behind = behind;
    }

    /// Formats the speed: `1/10 of real time`, `full speed, 212 times real time`.
    pub(crate) fn describe(&self) -> String {
        let shows_measured = self.behind && self.measured > 0 && !self.is_in_shot;
        if shows_measured {
            return self.measured_words();
        }
        match self.recommended {
            RecommendedSpeed::Slow(reason) => format!("slowed for {reason}"),
            RecommendedSpeed::Hurry => "fast-forward".to_owned(),
            RecommendedSpeed::Opening => "starting up".to_owned(),
            RecommendedSpeed::Steady if self.is_in_shot => "slow motion".to_owned(),
            RecommendedSpeed::Steady | RecommendedSpeed::Seen => self.chosen_words(),
        }
    }

    fn chosen_words(&self) -> String {
        match SPEEDS[self.chosen] {
            Ratio { simulated: UNLIMITED_RATIO, .. } => "full speed".to_owned(),
            Ratio { simulated: 1, real: 1 } => "real time".to_owned(),
            Ratio { simulated: 1, real } => format!("1/{real} of real time"),
            Ratio { simulated, .. } => format!("{simulated} times real time"),
        }
    }

    /// Formats the chosen speed together with the lower one that was achieved.
    fn measured_words(&self) -> String {
        let whole = self.measured / 1_000;
        let tenths = self.measured / 100 % 10;
        let actual = if whole >= 10 { whole.to_string() } else { format!("{whole}.{tenths}") };
        if SPEEDS[self.chosen].simulated == UNLIMITED_RATIO {
            format!("full speed, {actual} times real time")
        } else {
            format!("{} (actual: {actual}x)", self.chosen_words())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_microsecond_is_lost_at_slow_speeds() {
        let mut pace = PlaybackSpeed::default();
        let made: u64 = (0..1_000).map(|_| pace.due(33).0).sum();
        assert_eq!(made, 3_300);
    }

    #[test]
    fn speeds_end_at_both_ends() {
        let mut pace = PlaybackSpeed::default();
        while pace.slower() {}
        assert_eq!(pace.describe(), "1/100 of real time");
        while pace.faster() {}
        assert_eq!(pace.describe(), "full speed");
    }

    #[test]
    fn actual_speed_is_shown_when_behind() {
        let mut pace = PlaybackSpeed::default();
        while pace.faster() {}
        pace.made(Span::secs(5), 100_000, true);
        assert_eq!(pace.describe(), "full speed, 50 times real time");
    }

    #[test]
    fn manual_speed_overrides_automatic_speed() {
        let mut pace = PlaybackSpeed::default();
        pace.follow(RecommendedSpeed::Slow("a fault"));
        assert_eq!(pace.describe(), "slowed for a fault");
        pace.follow(RecommendedSpeed::Steady);
        assert_eq!(pace.describe(), "1/10 of real time");
        pace.faster();
        pace.follow(RecommendedSpeed::Slow("a fault"));
        assert_eq!(pace.describe(), "1/5 of real time");
    }

    #[test]
    fn an_audience_never_waits_for_an_election_without_end() {
        let mut pace = PlaybackSpeed::default();
        pace.take_at_most(Span::millis(1_100));
        let mut frames = 0;
        let mut left = 1_100_000;
        while left > 0 {
            pace.follow(RecommendedSpeed::Slow("an election"));
            left = u64::saturating_sub(left, pace.due(33_000).0);
            frames += 1;
        }
        assert!(frames * 33_000 <= AUDIENCE_WAIT_US, "{frames} frames");
    }

    #[test]
    fn only_a_short_recording_is_slowed_and_it_still_fits_the_audience() {
        for (millis, over) in [(1, 50), (300, 50), (301, 20), (750, 20), (751, 10)] {
            let mut pace = PlaybackSpeed::default();
            assert_eq!(pace.fill(Span::millis(millis)), over > 10);
            pace.follow(RecommendedSpeed::Steady);
            assert_eq!(pace.due(TICK_MAX_US), Span(TICK_MAX_US / over), "{millis} ms");
        }
        assert!(!PlaybackSpeed::automatic(REAL_TIME).fill(Span::millis(100)));
    }

    #[test]
    fn playback_does_not_jump_after_a_stall() {
        let mut pace = PlaybackSpeed::default();
        assert_eq!(pace.due(60_000_000), Span(TICK_MAX_US / 10));
    }
}
