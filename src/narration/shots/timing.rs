//! Gives each part of a shot its real time: much to messages and timeouts, and little to the rest.
//!
//! All real times are in microseconds.

use std::collections::BTreeSet;

use super::Topic;
use super::forecast::{Forecast, Thread, Turn};
use crate::sim::{Instant, Span};

/// The time in which the slowest usual message crosses the stage.
pub(crate) const HOP_US: u64 = 1_300_000;
/// The least time for each kind of message. A quorum is reached by the fastest messages.
const STEP_US: u64 = 800_000;
/// The most time for a period in which nothing of the topic happens, and for a long one.
const PAUSE_US: u64 = 300_000;
const LONG_PAUSE_US: u64 = 900_000;
const LONG_PAUSE_HOPS: u64 = 15;
/// The time in which a shot's first timeout runs out, and each later one.
const FIRST_WAIT_US: u64 = 2_200_000;
const LATER_WAIT_US: u64 = 1_000_000;
/// The time from an election's first timeout to its result.
const ELECTION_US: u64 = 4_000_000;
/// The least and the most time from any other timeout to the end of its shot, and for a lie.
const RECOVERY_US: (u64, u64) = (4_000_000, 5_500_000);
/// News spreads this many times slower than real time.
pub(crate) const SPREAD_SLOWDOWN: u64 = 5;
/// The most time for a silence before the first node concludes something, and for a later one.
const FIRST_SILENCE_US: u64 = 3_000_000;
const LATER_SILENCE_US: u64 = 1_500_000;
/// The end of the first silence is a leg of its own, in which suspicion can be seen to rise.
const RISE: Span = Span::millis(600);

/// A period that plays at one speed.
#[derive(Clone, Copy, Debug)]
struct Leg {
    from: Instant,
    to: Instant,
    real_us: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Timing {
    legs: Vec<Leg>,
    /// Whether it plays faster than it should, for lack of time.
    pub is_squeezed: bool,
}

fn total(legs: &[Leg]) -> u64 {
    legs.iter().map(|it| it.real_us).sum()
}

/// Scales the legs so that they take between `least` and `most` together.
fn fit(legs: &mut [Leg], (least, most): (u64, u64)) {
    let total = total(legs).max(1);
    for leg in legs {
        leg.real_us = (leg.real_us * total.clamp(least, most) / total).max(1);
    }
}

impl Timing {
    pub(super) fn of(
        forecast: &Forecast,
        (topic, excerpt): (Topic, &Thread),
        [now, begins, ends]: [Instant; 3],
        most_us: u64,
    ) -> Timing {
        let legs = Timing::legs(forecast, (topic, excerpt), [now, begins, ends], &[]);
        Timing::stretched(legs, (topic, excerpt), begins, most_us)
    }

    /// Reaches each of the `stops` in the real time that is given with it.
    pub(super) fn with_stops(
        forecast: &Forecast,
        shown: (Topic, &Thread),
        now: Instant,
        stops: &[(Instant, u64)],
    ) -> Timing {
        let times: Vec<Instant> = stops.iter().map(|it| it.0).collect();
        let ends = times.last().copied().unwrap_or(now);
        let (mut legs, mut first) = (Timing::legs(forecast, shown, [now, now, ends], &times), 0);
        for &(at, real_us) in stops {
            let end = legs.partition_point(|it| it.to <= at);
            fit(&mut legs[first..end], (real_us, real_us));
            first = end;
        }
        Timing { legs, is_squeezed: false }
    }

    /// Splits a shot wherever its speed may change, and gives each leg its usual time.
    fn legs(
        forecast: &Forecast,
        (topic, excerpt): (Topic, &Thread),
        [now, begins, ends]: [Instant; 3],
        stops: &[Instant],
    ) -> Vec<Leg> {
        let is_news = topic.is_news();
        let flights = excerpt.messages.iter().map(|it| {
            // News spreads while a probe is still queued at a paused node.
            let limit = if is_news { it.sent_at + forecast.hop } else { ends };
            [it.sent_at, it.ends_at.unwrap_or(ends).min(limit)]
        });
        let waits = excerpt.timeouts.iter().map(|it| [it.started.max(now), it.expires]);
        let mut cuts: Vec<Instant> = flights.clone().chain(waits.clone()).flatten().collect();
        let last_message = cuts.iter().copied().max().unwrap_or(begins);

        cuts.extend(excerpt.effects.iter().filter(|_| is_news).map(|it| it.at));
        let rise = excerpt.effects.first().map(|it| Instant(it.at.0.saturating_sub(RISE.0)));
        cuts.extend(rise.filter(|at| is_news && *at > last_message));
        cuts.extend([now, begins, ends].iter().chain(stops));
        cuts.retain(|at| (now..=ends).contains(at));
        cuts.sort_unstable();
        cuts.dedup();

        let (mut departures, mut busy_until) = (flights.peekable(), Instant::ZERO);
        let leg = |pair: &[Instant]| {
            let (from, to, span) = (pair[0], pair[1], pair[1].since(pair[0]));
            while let Some([_, end]) = departures.next_if(|[start, _]| *start <= from) {
                busy_until = busy_until.max(end);
            }
            let wait =
                waits.clone().enumerate().find(|(_, [start, end])| *start <= from && to <= *end);
            let most = match wait {
                Some((index, [start, end])) if busy_until < to || span > forecast.hop => {
                    let whole = if index == 0 && !is_news { FIRST_WAIT_US } else { LATER_WAIT_US };
                    whole * span.0 / end.since(start).0
                }
                _ if busy_until >= to => HOP_US,
                _ if is_news && from >= last_message => {
                    let is_first = excerpt.effects.first().is_some_and(|it| to <= it.at);
                    (span.0 * SPREAD_SLOWDOWN).min(if is_first {
                        FIRST_SILENCE_US
                    } else {
                        LATER_SILENCE_US
                    })
                }
                _ if span > forecast.hops(LONG_PAUSE_HOPS) => LONG_PAUSE_US,
                _ => PAUSE_US,
            };
            // A grid is wider than the room between cards.
            let hop_us = if is_news { HOP_US * 3 / 2 } else { HOP_US };
            Leg { from, to, real_us: (span.0 * hop_us / forecast.hop.0).min(most).max(1) }
        };
        let mut legs: Vec<Leg> = cuts.windows(2).map(leg).collect();
        for lie in excerpt.equivocation(now).into_iter().flatten() {
            let [first, end] = [lie.sent_at, lie.ends_at.unwrap_or(ends)]
                .map(|at| legs.partition_point(|it| it.from < at));
            fit(&mut legs[first..end.max(first)], (HOP_US, u64::MAX));
        }
        legs
    }

    /// Stretches the part that decides, and then squeezes the whole into `most_us`.
    fn stretched(
        mut legs: Vec<Leg>,
        (topic, excerpt): (Topic, &Thread),
        begins: Instant,
        most_us: u64,
    ) -> Timing {
        let expiry = excerpt.timeouts.first().map(|it| it.expires);
        let place = legs.partition_point(|it| it.from < expiry.unwrap_or(begins));
        let (before, after) = legs.split_at_mut(place);
        if topic == Topic::Election && !excerpt.effects.is_empty() {
            fit(after, (ELECTION_US, ELECTION_US));
            fit(before, (0, most_us.saturating_sub(ELECTION_US).max(FIRST_WAIT_US)));
            return Timing { legs, is_squeezed: false };
        }
        let later = excerpt.messages.iter().filter(|it| it.sent_at >= expiry.unwrap_or(begins));
        let kinds: BTreeSet<&str> = later.map(|it| it.detail.kind.name).collect();
        let is_grave =
            excerpt.effects.iter().any(|it| matches!(it.turn, Turn::Equivocates | Turn::Violates));
        if !topic.is_news() && !kinds.is_empty() {
            let usual = (kinds.len() as u64 * STEP_US, u64::MAX);
            fit(after, if expiry.is_some() || is_grave { RECOVERY_US } else { usual });
        }
        let is_squeezed = total(&legs) > most_us;
        fit(&mut legs, (0, most_us));
        Timing { legs, is_squeezed }
    }

    /// Returns the time that is reached by playing for `real_us` from `now`, up to the end.
    pub fn advance(&self, mut now: Instant, mut real_us: u64) -> Instant {
        for leg in &self.legs[self.legs.partition_point(|it| it.to <= now)..] {
            let length = leg.to.since(leg.from).0;
            let needed = leg.to.since(now).0 * leg.real_us / length;
            if needed >= real_us {
                return leg.to.min(now + Span((real_us * length).div_ceil(leg.real_us)));
            }
            (now, real_us) = (leg.to, real_us - needed);
        }
        now
    }
}
