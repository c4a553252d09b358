//! Plans the shots of a walkthrough, which is the two to four key events that follow a fault.
//!
//! Consecutive events with the same topic share a shot. Playback is timed so that the user can read
//! the sentence about each event. Real times are in microseconds, and a *hop* is the longest that a
//! message usually takes.
//!
//! A *shot* is the plan for animating one *topic*, such as a request or an election. Real time is
//! divided like this, where each `|` is a `Stop` that playback reaches at a fixed real time:
//!
//! ```text
//! start        event 1                event 2
//!   |--opening--|--linger--|--approach--|--linger--|
//!               <-------interval-------->
//! ```

use faultlab_lab::assessment::FaultChange;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Instant, Span};

use super::Interest;
use super::choice::Choice;
use super::excerpt::without_repeats;
use super::forecast::{Forecast, Message, TopicEvents};
use super::shot::Shot;
use super::timing::{Stop, TimingPlanner};
use crate::narration::walkthrough::{Fact, KeyEvent, Walkthrough};

/// The real time up to the first event.
const OPENING_US: u64 = 2_400_000;
/// The real time from the first event to the last.
const EVENTS_US: u64 = 8_700_000;
/// The minimum for each of the two, if the search for the events has taken long.
const OPENING_MIN_US: u64 = 1_200_000;
const EVENTS_MIN_US: u64 = 6_600_000;
/// The most real time from one event to the next.
const INTERVAL_MAX_US: u64 = 4_000_000;
/// The part of that interval for which the picture stays with the earlier event.
const LINGER_US: u64 = 1_100_000;
/// For how many hops before an event the messages that lead to it are shown.
const LEAD_HOPS: u64 = 6;

/// How the real time of a walkthrough is divided among its events.
struct Schedule<'a> {
    events: &'a [KeyEvent],
    hop: Span,
    /// The real time up to the first event.
    opening_us: u64,
    /// The real time from one event to the next.
    interval_us: u64,
}

impl Forecast {
    /// Finds the key events that follow a fault or a repair, and plans their shots. The shots are
    /// shortened by `waited_us`, the time that the user has spent waiting for this forecast.
    pub fn walkthrough(&self, occasion: FaultChange, waited_us: u64) -> (Walkthrough, Vec<Shot>) {
        let mut start = occasion.at;
        let walkthrough = Walkthrough::find(&self.session, occasion);
        let schedule = Schedule::new(&walkthrough.events, self.hop, waited_us);

        let mut shots = Vec::new();
        for group in walkthrough.events.chunk_by(|one, next| one.topic == next.topic) {
            let shot = self.shot_of_events(group, start, &schedule);
            start = shot.ends;
            shots.push(shot);
        }
        (walkthrough, shots)
    }

    /// Plans the shot, from `start` on, of one or more events that have the same topic.
    fn shot_of_events(&self, events: &[KeyEvent], start: Instant, schedule: &Schedule<'_>) -> Shot {
        let topic = events[0].topic;
        let mut excerpt = self.excerpt_around(events, start);
        self.add_required_messages(&mut excerpt, events);

        let stops: Vec<Stop> = events.iter().flat_map(|event| schedule.stops(event)).collect();
        let ends = stops[stops.len() - 1].at;
        let planner = TimingPlanner {
            forecast: self,
            topic,
            excerpt: &excerpt,
            now: start,
            begins: start,
            ends,
        };
        let timing = planner.with_stops(&stops);

        let begins = match (topic, excerpt.messages.first()) {
            (Topic::Request(..) | Topic::Instance(..), Some(first)) => first.sent_at,
            // An instance that only times out has no message, and may not have begun at `start`.
            (Topic::Instance(..), None) => {
                excerpt.timeouts.first().map_or(events[0].at, |timeout| timeout.started)
            }
            _ => start,
        };
        let choice = Choice { topic, interest: Interest::Involved };
        Shot::without_reports(self, choice, &excerpt, begins.max(start)..ends, timing)
    }

    /// Trims the topic of some events to the messages and timeouts that lead to them.
    fn excerpt_around(&self, events: &[KeyEvent], start: Instant) -> TopicEvents {
        let topic = events[0].topic;
        let Some(whole_topic) = self.topics.get(&topic) else { return TopicEvents::default() };
        if matches!(topic, Topic::Election | Topic::Member(_)) {
            return self.excerpt(topic, start);
        }

        let lead_time = if topic.is_short_lived() { self.hops(LEAD_HOPS) } else { self.hop };
        let mut messages = self.with_client_messages(whole_topic);
        messages
            .retain(|message| events.iter().any(|event| self.leads_to(message, event, lead_time)));
        let bursts = messages.chunk_by(|one, next| next.sent_at.since(one.sent_at) <= lead_time);

        let mut timeouts = whole_topic.timeouts.clone();
        timeouts.retain(|timeout| {
            let just_after = timeout.expires..timeout.expires + self.hop;
            events.iter().any(|event| event.node == timeout.node && just_after.contains(&event.at))
        });

        TopicEvents {
            messages: bursts.flat_map(without_repeats).collect(),
            timeouts,
            turning_points: whole_topic.turning_points.clone(),
        }
    }

    /// Returns whether a message belongs in the `lead_time` before an event of its topic.
    fn leads_to(&self, message: &Message, event: &KeyEvent, lead_time: Span) -> bool {
        // An attempt that gets through just too late would look like a success, and the messages
        // that an earlier attempt has caused would hide a retry.
        let is_client_timeout = matches!(event.fact, Fact::GivesUp { .. } | Fact::Retries);
        if is_client_timeout && matches!(event.topic, Topic::Request(..)) {
            return false;
        }
        // In a topic that goes on and on, such as heartbeats, keep only what the event's own node
        // sends.
        if !event.topic.is_short_lived() && message.from != event.node {
            return false;
        }

        let is_near = |at: Instant| at <= event.at + self.hop && event.at <= at + lead_time;
        is_near(message.sent_at) || message.ends_at.is_some_and(is_near)
    }

    /// Adds the messages that the events' sentences are about, such as a retry.
    fn add_required_messages(&self, excerpt: &mut TopicEvents, events: &[KeyEvent]) {
        let Some(whole_topic) = self.topics.get(&events[0].topic) else { return };
        for event in events {
            let required =
                whole_topic.messages.iter().filter(|message| event.shown.contains(&message.id));
            excerpt.messages.extend(required);
        }
        excerpt.messages.sort_by_key(|message| message.id);
        excerpt.messages.dedup_by_key(|message| message.id);
    }
}

impl<'a> Schedule<'a> {
    fn new(events: &'a [KeyEvent], hop: Span, waited_us: u64) -> Schedule<'a> {
        let opening_us = OPENING_US.saturating_sub(waited_us).max(OPENING_MIN_US);
        let events_us =
            (OPENING_US + EVENTS_US).saturating_sub(waited_us + opening_us).max(EVENTS_MIN_US);
        // There is one interval fewer than there are events, but at least one to divide by.
        let intervals = events.len().max(2) as u64 - 1;
        let interval_us = (events_us / intervals).min(INTERVAL_MAX_US);
        Schedule { events, hop, opening_us, interval_us }
    }

    /// Returns a stop at an event, and one shortly after it, up to which the picture lingers.
    fn stops(&self, event: &KeyEvent) -> [Stop; 2] {
        let is_first = event.at == self.events[0].at;
        let approach_us = if is_first { self.opening_us } else { self.interval_us - LINGER_US };

        // In simulated time, linger for two thirds of a hop, but for at most a third of the way to
        // the next event.
        let mut linger = Span(self.hop.0 * 2 / 3);
        if let Some(next) = self.events.iter().find(|later| later.at > event.at) {
            linger = linger.min(Span(next.at.since(event.at).0 / 3));
        }
        [
            Stop { at: event.at, real_us: approach_us },
            Stop { at: event.at + linger, real_us: LINGER_US },
        ]
    }
}
