//! Sets the playback speed of a shot, which shows one topic such as a request or an election.
//!
//! The shot's simulated time is split into *segments*, and each segment gets a real duration: a
//! long one while a message is in flight or a timer runs, and a short one otherwise. Real times are
//! in microseconds.
//!
//! There are two ways to plan. `within` fits an ordinary shot into a time limit. `with_stops` is
//! for the walkthrough of a fault, which has to reach each of its key events at a given real time.

use std::collections::BTreeSet;
use std::ops::Range;

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Instant, Span};
use itertools::Itertools;

use super::forecast::{Forecast, TopicEvents, TurningPointKind};

/// The real time of one *hop*, which is the longest that a message usually takes.
pub const HOP_US: u64 = 1_300_000;
/// The least time for each kind of message. Without it, a phase that the fastest replies complete
/// would be over too soon to follow.
const STEP_US: u64 = 800_000;
/// The most time for a period in which nothing of the topic happens.
const PAUSE_US: u64 = 300_000;
/// The same for a period of more than `LONG_PAUSE_HOPS`.
const LONG_PAUSE_US: u64 = 900_000;
const LONG_PAUSE_HOPS: u64 = 15;
/// The time in which a shot's first timer runs out, and each later one.
const FIRST_WAIT_US: u64 = 2_200_000;
const LATER_WAIT_US: u64 = 1_000_000;
/// The time from an election's first timeout to its result.
const ELECTION_US: u64 = 4_000_000;
/// The time from any other timeout to the end of its shot, and for an equivocation or a violation.
const RECOVERY_MIN_US: u64 = 4_000_000;
const RECOVERY_MAX_US: u64 = 5_500_000;
/// *News*, a gossip update or a suspicion, is shown spreading this many times slower than real
/// time.
pub const SPREAD_SLOWDOWN: u64 = 5;
/// The most time for the wait until news reaches the first node, and for each later wait.
const FIRST_SILENCE_US: u64 = 3_000_000;
const LATER_SILENCE_US: u64 = 1_500_000;
/// The end of the first wait is a segment of its own, in which suspicion can be seen to rise.
const SUSPICION_RISE: Span = Span::millis(600);

#[derive(Clone, Debug, Default)]
pub struct Timing {
    segments: Vec<Segment>,
    /// Whether it plays faster than it should, for lack of time.
    pub is_squeezed: bool,
}

/// A period that plays at one speed.
#[derive(Clone, Copy, Debug)]
struct Segment {
    start: Instant,
    end: Instant,
    real_us: u64,
}

/// A simulated time, and the real time in which playback gets there from the previous stop.
pub(super) struct Stop {
    pub at: Instant,
    pub real_us: u64,
}

/// The inputs from which a `Timing` is planned.
pub(super) struct TimingPlanner<'a> {
    pub forecast: &'a Forecast,
    pub topic: Topic,
    /// The events that the shot shows.
    pub excerpt: &'a TopicEvents,
    /// Where playback starts. The topic itself `begins` then or later.
    pub now: Instant,
    pub begins: Instant,
    pub ends: Instant,
}

impl Timing {
    /// Returns the time that is reached by playing for `real_us` from `now`, up to the end.
    pub fn advance(&self, mut now: Instant, mut real_us: u64) -> Instant {
        let current = self.segments.partition_point(|segment| segment.end <= now);
        for segment in &self.segments[current..] {
            // Within a segment, simulated time is proportional to real time.
            let length = segment.end.since(segment.start).0;
            let remaining_us = segment.end.since(now).0 * segment.real_us / length;
            if remaining_us >= real_us {
                let played = Span((real_us * length).div_ceil(segment.real_us));
                return segment.end.min(now + played);
            }
            now = segment.end;
            real_us -= remaining_us;
        }
        now
    }
}

impl TimingPlanner<'_> {
    /// Slows down the decisive part, which starts at the first timeout if there is one. Then speeds
    /// up the whole shot to fit into `max_us`, unless it shows a successful election.
    pub(crate) fn within(&self, max_us: u64) -> Timing {
        let mut segments = self.segments(&[]);
        let first_expiry = self.excerpt.timeouts.first().map(|timeout| timeout.expires);
        let decisive_start = first_expiry.unwrap_or(self.begins);
        let split = segments.partition_point(|segment| segment.start < decisive_start);
        let (lead_in, decisive) = segments.split_at_mut(split);

        // A won election always gets its full time. Only the wait before it is shortened.
        if self.topic == Topic::Election && !self.excerpt.turning_points.is_empty() {
            scale_to_fit(decisive, ELECTION_US, ELECTION_US);
            scale_to_fit(lead_in, 0, max_us.saturating_sub(ELECTION_US).max(FIRST_WAIT_US));
            return Timing { segments, is_squeezed: false };
        }

        // Stretch the decisive part, so that its messages can be followed. News keeps its usual
        // pace.
        let message_kinds = self.message_kinds_since(decisive_start);
        if !self.topic.is_gossiped() && message_kinds > 0 {
            if first_expiry.is_some() || self.has_equivocation_or_violation() {
                scale_to_fit(decisive, RECOVERY_MIN_US, RECOVERY_MAX_US);
            } else {
                scale_to_fit(decisive, message_kinds * STEP_US, u64::MAX);
            }
        }

        let is_squeezed = total_us(&segments) > max_us;
        scale_to_fit(&mut segments, 0, max_us);
        Timing { segments, is_squeezed }
    }

    /// Reaches each of the `stops` in exactly its real time.
    pub(crate) fn with_stops(&self, stops: &[Stop]) -> Timing {
        let mut segments = self.segments(stops);
        let mut first = 0;
        for stop in stops {
            let end = segments.partition_point(|segment| segment.end <= stop.at);
            scale_to_fit(&mut segments[first..end], stop.real_us, stop.real_us);
            first = end;
        }
        Timing { segments, is_squeezed: false }
    }

    /// Splits the shot wherever its speed may change, and gives each segment its usual real time.
    fn segments(&self, stops: &[Stop]) -> Vec<Segment> {
        let flights = self.flights();
        let mut boundaries = Vec::new();
        for period in flights.iter().cloned().chain(self.waits()) {
            boundaries.extend([period.start, period.end]);
        }
        let last_activity = boundaries.iter().copied().max().unwrap_or(self.begins);
        if self.topic.is_gossiped() {
            boundaries.extend(self.news_boundaries(last_activity));
        }
        boundaries.extend([self.now, self.begins, self.ends]);
        boundaries.extend(stops.iter().map(|stop| stop.at));
        boundaries.retain(|at| (self.now..=self.ends).contains(at));
        boundaries.sort_unstable();
        boundaries.dedup();

        // News is drawn on a grid of nodes, across which a message travels further.
        let hop_us = if self.topic.is_gossiped() { HOP_US * 3 / 2 } else { HOP_US };
        let mut unsent = flights.into_iter().peekable();
        let mut in_flight_until = Instant::ZERO;
        let mut segments = Vec::new();
        for (start, end) in boundaries.into_iter().tuple_windows() {
            while let Some(flight) = unsent.next_if(|flight| flight.start <= start) {
                in_flight_until = in_flight_until.max(flight.end);
            }
            let has_message = in_flight_until >= end;
            let max_us = self.max_real_us(start, end, has_message, last_activity);
            // Play one hop of simulated time in `hop_us`, unless that would exceed the limit.
            let slow_motion_us = end.since(start).0 * hop_us / self.forecast.hop.0;
            segments.push(Segment { start, end, real_us: slow_motion_us.min(max_us).max(1) });
        }

        self.slow_down_equivocation(&mut segments);
        segments
    }

    /// Lists the period in which each message is in flight, in the order of sending.
    fn flights(&self) -> Vec<Range<Instant>> {
        let mut flights = Vec::new();
        for message in &self.excerpt.messages {
            // News spreads while a probe is still queued at a paused node.
            let limit = if self.topic.is_gossiped() {
                message.sent_at + self.forecast.hop
            } else {
                self.ends
            };
            flights.push(message.sent_at..message.ends_at.unwrap_or(self.ends).min(limit));
        }
        flights
    }

    /// Lists the period for which each timer has yet to run.
    fn waits(&self) -> impl Iterator<Item = Range<Instant>> {
        self.excerpt.timeouts.iter().map(|timeout| timeout.started.max(self.now)..timeout.expires)
    }

    /// Lists the times at which news reaches a node, and at which suspicion starts to rise.
    fn news_boundaries(&self, last_activity: Instant) -> Vec<Instant> {
        let mut times = self.excerpt.turning_points.iter().map(|point| point.at).collect_vec();
        if let Some(first) = times.first() {
            let rise_start = Instant(first.0.saturating_sub(SUSPICION_RISE.0));
            if rise_start > last_activity {
                times.push(rise_start);
            }
        }
        times
    }

    /// Returns the most real time for a segment. `has_message` is whether a message is in flight
    /// throughout, and `last_activity` is when the shot's last message or timer ends.
    fn max_real_us(
        &self,
        start: Instant,
        end: Instant,
        has_message: bool,
        last_activity: Instant,
    ) -> u64 {
        let length = end.since(start);
        let is_news = self.topic.is_gossiped();
        // While a timer runs, the segment gets its share of the real time for the whole wait. A
        // message in flight takes precedence, unless the segment is longer than a hop.
        if let Some((index, wait)) =
            self.waits().find_position(|wait| wait.start <= start && end <= wait.end)
            && (!has_message || length > self.forecast.hop)
        {
            let wait_us = if index == 0 && !is_news { FIRST_WAIT_US } else { LATER_WAIT_US };
            return wait_us * length.0 / wait.end.since(wait.start).0;
        }
        if has_message {
            return HOP_US;
        }
        // After the last message or timer, only the spread of the news is left to watch.
        if is_news && start >= last_activity {
            let is_first = self.excerpt.turning_points.first().is_some_and(|first| end <= first.at);
            let silence_us = if is_first { FIRST_SILENCE_US } else { LATER_SILENCE_US };
            return (length.0 * SPREAD_SLOWDOWN).min(silence_us);
        }
        if length > self.forecast.hops(LONG_PAUSE_HOPS) { LONG_PAUSE_US } else { PAUSE_US }
    }

    /// Gives each of two conflicting messages at least the real time of a whole hop.
    fn slow_down_equivocation(&self, segments: &mut [Segment]) {
        let Some(conflicting) = self.excerpt.equivocation(self.now) else { return };
        for message in conflicting {
            let arrival = message.ends_at.unwrap_or(self.ends);
            let first = segments.partition_point(|segment| segment.start < message.sent_at);
            let end = segments.partition_point(|segment| segment.start < arrival).max(first);
            scale_to_fit(&mut segments[first..end], HOP_US, u64::MAX);
        }
    }

    /// Counts the different kinds of message that are sent from `start` on.
    fn message_kinds_since(&self, start: Instant) -> u64 {
        let later = self.excerpt.messages.iter().filter(|message| message.sent_at >= start);
        let kinds: BTreeSet<&str> = later.map(|message| message.detail.kind.name).collect();
        kinds.len() as u64
    }

    fn has_equivocation_or_violation(&self) -> bool {
        let mut points = self.excerpt.turning_points.iter();
        points.any(|point| {
            matches!(point.kind, TurningPointKind::Equivocates | TurningPointKind::Violates)
        })
    }
}

fn total_us(segments: &[Segment]) -> u64 {
    segments.iter().map(|segment| segment.real_us).sum()
}

/// Scales the segments so that together they take between `min_us` and `max_us`.
fn scale_to_fit(segments: &mut [Segment], min_us: u64, max_us: u64) {
    let current_us = total_us(segments).max(1);
    let target_us = current_us.clamp(min_us, max_us);
    for segment in segments {
        segment.real_us = (segment.real_us * target_us / current_us).max(1);
    }
}
