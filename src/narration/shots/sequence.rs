//! Plans the shots of a walkthrough: one for each topic, with time to read each key event.
//!
//! All real times are in microseconds.

use super::excerpt::without_repeats;
use super::forecast::{Forecast, Thread};
use super::shot::Shot;
use super::timing::Timing;
use super::{Interest, Topic};
use crate::narration::walkthrough::{Fact, KeyEvent, Occasion, Walkthrough};
use crate::sim::collections::Sort;
use crate::sim::{Instant, Span};

/// The time up to the first event, and from there to the last.
const OPENING_US: u64 = 2_400_000;
const EVENTS_US: u64 = 8_700_000;
/// The least for each, if the search for the events has taken long.
const OPENING_MIN_US: u64 = 1_200_000;
const EVENTS_MIN_US: u64 = 6_600_000;
/// The most time from one event to the next.
const EVENT_US: u64 = 4_000_000;
/// The part of that for which the picture stays with the first.
const LINGER_US: u64 = 1_100_000;
/// For how many hops before an event the messages that lead to it are shown.
const LEAD_HOPS: u64 = 6;

impl Forecast {
    /// Finds the key events that follow a fault or a repair, and plans their shots. Those make up
    /// for `waited_us`, the time that the user has spent waiting for this forecast.
    pub fn walkthrough(&self, occasion: Occasion, waited_us: u64) -> (Walkthrough, Vec<Shot>) {
        let start = occasion.at;
        let walkthrough = Walkthrough::find(&self.session, occasion);
        let events = &walkthrough.events;
        let opening_us = OPENING_US.saturating_sub(waited_us).max(OPENING_MIN_US);
        let events_us =
            (OPENING_US + EVENTS_US).saturating_sub(waited_us + opening_us).max(EVENTS_MIN_US);
        let between_us = (events_us / (events.len().max(2) as u64 - 1)).min(EVENT_US);
        let stops = |event: &KeyEvent| {
            let next = events.iter().find(|it| it.at > event.at);
            let linger =
                next.map_or(u64::MAX, |it| it.at.since(event.at).0 / 3).min(self.hop.0 * 2 / 3);
            let approach_us =
                if event.at == events[0].at { opening_us } else { between_us - LINGER_US };
            [(event.at, approach_us), (event.at + Span(linger), LINGER_US)]
        };
        let mut shots: Vec<Shot> = Vec::new();
        for group in events.chunk_by(|one, next| one.topic == next.topic) {
            let stops: Vec<(Instant, u64)> = group.iter().flat_map(stops).collect();
            let topic = group[0].topic;
            let from = shots.last().map_or(start, |shot| shot.ends);
            let (ends, _) = stops[stops.len() - 1];
            let mut excerpt = self.around(group, from);
            self.add_shown(&mut excerpt, group);
            let first =
                excerpt.messages.first().map(|it| it.sent_at).filter(|_| topic.is_passing());
            let timing = Timing::with_stops(self, (topic, &excerpt), from, &stops);
            // An instance that only times out has no message, and may not have begun at `from`.
            let waits = excerpt.timeouts.first().map_or(group[0].at, |timeout| timeout.started);
            let start = if matches!(topic, Topic::Instance(..)) { waits } else { from };
            let begins = first.unwrap_or(start).max(from);
            shots.push(Shot::showing(
                self,
                (topic, Interest::Involved),
                &excerpt,
                [begins, ends],
                timing,
            ));
        }
        (walkthrough, shots)
    }

    /// Adds the messages that the events' sentences are about, such as a retry.
    fn add_shown(&self, excerpt: &mut Thread, events: &[KeyEvent]) {
        let Some(thread) = self.threads.get(&events[0].topic) else { return };
        for event in events {
            let shown =
                thread.messages.iter().filter(|message| event.shown.contains(&message.sent));
            excerpt.messages.extend(shown);
        }
        excerpt.messages.order_by_key(|message| message.sent);
        excerpt.messages.dedup_by_key(|message| message.sent);
    }

    /// Trims the topic of some events to the messages and timeouts that lead to them.
    fn around(&self, events: &[KeyEvent], from: Instant) -> Thread {
        let topic = events[0].topic;
        let Some(thread) = self.threads.get(&topic) else { return Thread::default() };
        if matches!(topic, Topic::Election | Topic::Member(_)) {
            return self.excerpt(topic, from);
        }
        let lead = self.hops(if topic.is_passing() { LEAD_HOPS } else { 1 });
        let mut messages = self.with_client_messages(thread);
        messages.retain(|it| {
            let ends = it.ends_at.unwrap_or(it.sent_at);
            events.iter().any(|event| {
                // An attempt that gets through just too late would look like a success, and what an
                // earlier one has set off would hide a retry.
                if matches!(
                    (&event.fact, topic),
                    (Fact::GivesUp { .. } | Fact::Retries, Topic::Request(..))
                ) {
                    return false;
                }
                let is_near = |at: Instant| at <= event.at + self.hop && event.at <= at + lead;
                (is_near(it.sent_at) || is_near(ends))
                    && (topic.is_passing() || it.from == event.who)
            })
        });
        let bursts = messages.chunk_by(|one, next| next.sent_at.since(one.sent_at) <= lead);
        let mut timeouts = thread.timeouts.clone();
        timeouts.retain(|it| {
            events.iter().any(|event| {
                event.who == it.node && (it.expires..it.expires + self.hop).contains(&event.at)
            })
        });
        Thread {
            messages: bursts.flat_map(without_repeats).collect(),
            timeouts,
            effects: thread.effects.clone(),
        }
    }
}
