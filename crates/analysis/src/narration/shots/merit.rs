//! Breaks the tie between topics that are equally interesting, by which one is the better example.
//!
//! In a healthy cluster every topic is routine. The shots then cycle through a write, a read of its
//! value, and the leader's heartbeats. A *hop* is the longest that a message usually takes.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Instant, Op};

use super::Interest;
use super::choice::{Candidate, ShotContext};
use super::forecast::{Forecast, Message, TopicEvents};

/// For how many hops the clock skips ahead to a write that is going to be read.
const READ_WRITE_HOPS: u64 = 20;
/// How many hops after its last message a write has been shown in full.
const WRITE_END_HOPS: u64 = 3;
/// Two conflicting messages are easier to compare if they are sent within this many hops.
const NEARBY_HOPS: u64 = 6;

/// How good an example a topic is. The greater merit wins.
///
/// Candidates that tie on the earlier rules of `choice` always have the same variant. Its fields
/// are compared in order, and `true` is better. `has_traffic` is whether a message between two
/// nodes is still to be seen. It is false for a topic that is only a last resort.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Merit {
    Equivocation {
        has_traffic: bool,
        clarity: Clarity,
    },
    /// A timeout, an election or a violation.
    Notable {
        is_worth_showing: bool,
        is_previous_topic: bool,
    },
    /// A topic of a faulty or healed node, in the first shot after a fault, a repair or a jump.
    FirstAfterChange {
        has_traffic: bool,
        is_shown_whole: bool,
    },
    /// A gossip update. It is lasting if no newer write overtakes it while it spreads.
    Update {
        is_yet_to_begin: bool,
        is_soon_and_lasting: bool,
    },
    Ordinary {
        has_traffic: bool,
        rank: Rank,
    },
}

/// How easy two conflicting messages are to compare. The fields are in order of importance.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Clarity {
    is_proposal: bool,
    closeness: Closeness,
    is_about_write: bool,
}

/// How close in time two messages are sent, from the worst to the best.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
enum Closeness {
    #[default]
    FarApart,
    Nearby,
    WithinOneHop,
}

/// The preference among ordinary topics, from the lowest to the highest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Background,
    /// The topic is already under way, or has just been shown.
    Stale,
    Leadership,
    /// Any other request or instance of agreement that can be shown from its start.
    Other,
    Write,
    /// A write that is going to be read, or any read after a write if only one value is ever
    /// decided.
    WriteReadPair,
    /// The read of the write that has just been shown, or the heartbeats after a read.
    NextInCycle,
}

impl Forecast {
    pub(super) fn merit(&self, candidate: &Candidate<'_>, context: &ShotContext<'_>) -> Merit {
        let Candidate { topic, events, interest, .. } = *candidate;
        let now = context.now;
        match interest {
            Interest::Equivocation => Merit::Equivocation {
                has_traffic: has_traffic(events, now),
                clarity: self.clarity(events, now),
            },
            Interest::Timeout | Interest::Election | Interest::Violation => Merit::Notable {
                // An election, or the first topic after a fault, is shown even if it is under way.
                is_worth_showing: self.is_new(events, now)
                    || context.is_first
                    || topic == Topic::Election,
                is_previous_topic: context.is_previous_topic(topic),
            },
            Interest::Involved if context.is_first => Merit::FirstAfterChange {
                has_traffic: has_traffic(events, now),
                // Heartbeats repeat, so a whole round of them is always still to come.
                is_shown_whole: self.is_new(events, now) || topic == Topic::Leadership,
            },
            Interest::Involved | Interest::Disrupted | Interest::Routine => {
                self.merit_by_topic(candidate, context)
            }
        }
    }

    fn merit_by_topic(&self, candidate: &Candidate<'_>, context: &ShotContext<'_>) -> Merit {
        let Candidate { topic, events, begins, .. } = *candidate;
        let now = context.now;
        let ranked = |rank| Merit::Ordinary { has_traffic: has_traffic(events, now), rank };
        let last_resort = |rank| Merit::Ordinary { has_traffic: false, rank };

        match topic {
            Topic::Background => last_resort(Rank::Background),
            Topic::Update { key, stamp } => {
                let is_in_first_half = begins.since(now).0 * 2 <= self.end().since(now).0;
                Merit::Update {
                    is_yet_to_begin: events
                        .turning_points
                        .first()
                        .is_some_and(|first| first.at > now),
                    is_soon_and_lasting: is_in_first_half
                        && !self.is_overwritten(events, key, stamp),
                }
            }
            Topic::Leadership | Topic::Election => {
                let follows_read = matches!(context.previous_op(), Some(Op::Read { .. }));
                if topic == Topic::Leadership && follows_read {
                    ranked(Rank::NextInCycle)
                } else if context.is_previous_topic(topic) {
                    last_resort(Rank::Stale)
                } else {
                    ranked(Rank::Leadership)
                }
            }
            Topic::Request(..) | Topic::Instance(..) | Topic::Member(_) => {
                if self.is_new(events, now) {
                    ranked(self.request_rank(candidate, context))
                } else {
                    ranked(Rank::Stale)
                }
            }
        }
    }

    /// Returns whether none of a topic's messages has arrived yet, or been in flight for a hop.
    fn is_new(&self, events: &TopicEvents, now: Instant) -> bool {
        events
            .messages
            .iter()
            .all(|message| !message.is_over(now) && now < message.sent_at + self.hop)
    }

    fn clarity(&self, events: &TopicEvents, now: Instant) -> Clarity {
        let Some([first, second]) = events.equivocation(now) else { return Clarity::default() };
        let gap = second.sent_at.since(first.sent_at);
        let closeness = if gap <= self.hop {
            Closeness::WithinOneHop
        } else if gap <= self.hops(NEARBY_HOPS) {
            Closeness::Nearby
        } else {
            Closeness::FarApart
        };
        Clarity {
            is_proposal: (self.session.facts().proposal)(&first.detail).is_some(),
            closeness,
            is_about_write: matches!(self.client_op(events), Some(Op::Write { .. })),
        }
    }

    /// Ranks a new request or instance of agreement, so that a write is shown, and then a read of
    /// its value.
    fn request_rank(&self, candidate: &Candidate<'_>, context: &ShotContext<'_>) -> Rank {
        let Candidate { topic, events, begins, .. } = *candidate;
        let op = self.client_op(events);

        if let Some(Op::Write { value, .. }) = context.previous_op() {
            if events.has_read_of(value, context.now) {
                return Rank::NextInCycle;
            }
            if matches!(op, Some(Op::Read { .. })) && self.session.facts().decides_once {
                return Rank::WriteReadPair;
            }
        }

        let Some(Op::Write { value, .. }) = op else { return Rank::Other };
        let is_request = matches!(topic, Topic::Request(..));
        let is_soon = begins <= context.now + self.hops(READ_WRITE_HOPS);
        if is_request && is_soon && self.is_read_later(events, value) {
            Rank::WriteReadPair
        } else {
            Rank::Write
        }
    }

    /// Returns the operation of a topic's own request, or of the request that started it.
    fn client_op(&self, events: &TopicEvents) -> Option<Op> {
        events.op().or_else(|| self.originating_request(events)?.op())
    }

    /// Returns whether a write's value is read once the write has been shown.
    fn is_read_later(&self, write: &TopicEvents, value: u64) -> bool {
        let Some(last) = write.messages.last() else { return false };
        let write_end = last.sent_at + self.hops(WRITE_END_HOPS);
        self.topics
            .values()
            .filter(|events| events.messages.first().is_some_and(|first| first.sent_at > write_end))
            .any(|events| events.has_read_of(value, write_end))
    }

    /// Returns whether an update's key is written again before the update has stopped spreading.
    fn is_overwritten(&self, update: &TopicEvents, key: u64, stamp: u64) -> bool {
        let this_and_newer = Topic::Update { key, stamp }..=Topic::Update { key, stamp: u64::MAX };
        let Some((_, newer)) = self.topics.range(this_and_newer).nth(1) else { return false };
        match (newer.turning_points.first(), update.turning_points.last()) {
            (Some(first_of_newer), Some(last)) => first_of_newer.at < last.at,
            _ => false,
        }
    }
}

fn has_traffic(events: &TopicEvents, now: Instant) -> bool {
    events.pending_messages(now).any(Message::is_between_nodes)
}
