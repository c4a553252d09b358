//! Chooses which of the coming topics the next shot shows.
//!
//! A *topic* is one activity of the cluster, such as a request or an election, and a *shot* is the
//! plan for animating one topic. The *forecast* has the coming events of each topic, from a copy of
//! the run that has gone ahead. A *turning point* is an event worth reporting, such as a decision.
//! A *hop* is the longest that a message usually takes.
//!
//! Each topic with something to show in time becomes a `Candidate`. The first of these rules that
//! tells two candidates apart picks the winner:
//!
//! 1. It continues a shot that was left unfinished.
//! 2. It is a gossip update.
//! 3. It has the higher `Interest`.
//! 4. It has the higher `Merit`.
//! 5. It begins sooner.
//!
//! A successful election that begins before the winner is shown in its place. In a failure detector
//! each topic is one member's health, and `choose_member` decides instead.

use std::cmp::Reverse;

use super::Topic;
use super::forecast::{Forecast, Message, TopicEvents, TurningPointKind};
use super::shot::Shot;
use crate::sim::{Address, Instant, Op, Span};

/// How much earlier another member must be suspected to be shown in place of the current one.
const MEMBER_LEAD: Span = Span::millis(1_500);
/// For how many hops the clock skips ahead to a write that is going to be read.
const READ_WRITE_HOPS: u64 = 20;
/// How many hops after its last message a write has been shown in full.
const WRITE_END_HOPS: u64 = 3;
/// Two conflicting messages are easier to compare if they are sent within this many hops.
const NEARBY_HOPS: u64 = 6;

// The ranks of ordinary topics. They make the shots cycle through a write, a read of its value, and
// the leader's heartbeats.
/// The topic follows the previous shot in that cycle.
const RANK_NEXT_IN_CYCLE: u8 = 6;
/// A write that is going to be read, or any read after a write if only one value is ever decided.
const RANK_WRITE_READ_PAIR: u8 = 5;
const RANK_WRITE: u8 = 4;
/// Any other request or instance of agreement that can be shown from its start.
const RANK_NEW: u8 = 3;
const RANK_LEADERSHIP: u8 = 2;
/// The topic is already under way, or has just been shown.
const RANK_STALE: u8 = 1;

/// Why a topic is worth watching, from the weakest reason to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Interest {
    Routine,
    /// A node that is faulty, or has just been healed, takes part.
    Involved,
    /// One of its messages is lost, late or altered.
    Disrupted,
    Timeout,
    /// A leader is elected.
    Election,
    /// A node tells its peers different things.
    Equivocation,
    Violation,
}

/// The context and the limits for choosing the next shot.
#[derive(Debug)]
pub(crate) struct ShotContext<'a> {
    pub now: Instant,
    /// The time by which the shot must begin.
    pub before: Instant,
    /// The nodes that are faulty, or have just been healed.
    pub involved: &'a [Address],
    /// The previous shot, unless there has been a fault or a repair since.
    pub previous: Option<&'a Shot>,
    /// Whether the shot is the first since a fault, a repair or a jump in time.
    pub is_first: bool,
    /// The topic that the protocol's diagram would show by itself.
    pub current: Option<Topic>,
    /// Whether a safety violation is about that topic.
    pub is_current_unsafe: bool,
    /// The most real time that the shot should take, in microseconds.
    pub real_us: u64,
}

/// The topic of a shot, and the reason for showing it.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    pub topic: Topic,
    pub interest: Interest,
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    topic: Topic,
    events: &'a TopicEvents,
    interest: Interest,
    begins: Instant,
}

/// Orders topics of equal interest by how much of the protocol they show. The greatest wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Merit {
    /// Whether there is enough left to see, which is usually a message between two nodes.
    is_worth_showing: bool,
    /// Higher is better. Its scale depends on the interest: see `Forecast::merit`.
    rank: u8,
}

impl ShotContext<'_> {
    fn is_previous_topic(&self, topic: Topic) -> bool {
        self.previous.is_some_and(|shot| shot.topic() == topic)
    }

    fn previous_op(&self) -> Option<Op> {
        self.previous?.op
    }

    fn involves(&self, message: &Message) -> bool {
        self.involved.contains(&message.from) || self.involved.contains(&message.to)
    }

    /// Returns the time of a topic's next turning point, if a shot may begin then.
    fn next_turning_point(&self, events: &TopicEvents) -> Option<Instant> {
        let mut times = events.turning_points.iter().map(|point| point.at);
        times.find(|at| self.now < *at && *at < self.before)
    }
}

impl Forecast {
    /// Plans the next shot, unless nothing is coming.
    pub fn plan(&self, context: &ShotContext<'_>) -> Option<Shot> {
        let choice = match context.current {
            Some(member @ Topic::Member(_)) => self.choose_member(member, context),
            _ => self.choose(context)?,
        };
        Some(Shot::of(self, choice, context))
    }

    /// In a failure detector, stays with the `current` member, unless another one is suspected well
    /// before it.
    fn choose_member(&self, current: Topic, context: &ShotContext<'_>) -> Choice {
        let current_at =
            self.topics.get(&current).and_then(|events| context.next_turning_point(events));
        // Never leave a member that a safety violation is about.
        let earliest = if context.is_current_unsafe {
            None
        } else {
            self.topics
                .range(Topic::Member(0)..=Topic::Member(u16::MAX))
                .filter_map(|(member, events)| Some((context.next_turning_point(events)?, *member)))
                .min()
        };

        let topic = match (current_at, earliest) {
            (Some(at), Some((other_at, other))) if other_at + MEMBER_LEAD < at => other,
            (Some(_), _) => current,
            // Nothing is coming for the current member. Switch only in the first shot after a
            // fault, a repair or a jump in time.
            (None, Some((_, other))) if context.is_first => other,
            (None, _) => return Choice { topic: current, interest: Interest::Routine },
        };
        Choice { topic, interest: Interest::Timeout }
    }

    fn choose(&self, context: &ShotContext<'_>) -> Option<Choice> {
        let candidates: Vec<Candidate<'_>> = self
            .topics
            .iter()
            .filter_map(|(topic, events)| self.candidate(*topic, events, context))
            .collect();

        let unfinished = context.previous.filter(|shot| shot.is_unfinished).map(Shot::topic);
        let best = candidates.iter().max_by_key(|candidate| {
            let is_continued = Some(candidate.topic) == unfinished;
            let is_update = matches!(candidate.topic, Topic::Update { .. });
            let merit = self.merit(candidate, context);
            (is_continued, is_update, candidate.interest, merit, Reverse(candidate.begins))
        })?;

        // The clock never skips an election on its way to another topic.
        let earlier_election = candidates.iter().find(|candidate| {
            candidate.interest == Interest::Election && candidate.begins < best.begins
        });
        let chosen = earlier_election.unwrap_or(best);
        Some(Choice { topic: chosen.topic, interest: chosen.interest })
    }

    /// Returns `None` if the topic has nothing to show in time.
    fn candidate<'a>(
        &self,
        topic: Topic,
        events: &'a TopicEvents,
        context: &ShotContext<'_>,
    ) -> Option<Candidate<'a>> {
        // A slow node still sends messages about instances that the others have forgotten.
        if let Topic::Instance(_, number) = topic
            && let Some(Topic::Instance(_, current)) = context.current
            && number < current.saturating_sub(1)
        {
            return None;
        }

        let now = context.now;
        let end = self.result_known_at(topic, events, now).unwrap_or(self.end());
        let mut expiries = events.timeouts.iter().map(|timeout| timeout.expires);
        let timeout_at = expiries.find(|at| now < *at && *at <= end);
        let begins = match topic {
            Topic::Election => timeout_at.or(events.next_election_win(now).map(|win| win.at))?,
            Topic::Update { .. } => events.next(TurningPointKind::Stores, now)?.at,
            _ => events.pending_messages(now).next().map(|next| next.sent_at).or(timeout_at)?,
        };
        if begins >= context.before {
            return None;
        }

        let interest = self.interest(topic, events, context, end, timeout_at.is_some());
        Some(Candidate { topic, events, interest, begins })
    }

    /// Rates a topic that has its result at `end`. `has_timeout` is whether a timeout comes first.
    fn interest(
        &self,
        topic: Topic,
        events: &TopicEvents,
        context: &ShotContext<'_>,
        end: Instant,
        has_timeout: bool,
    ) -> Interest {
        let now = context.now;
        // Failed elections and equivocation can go on for ever, so they alternate with other topics.
        let has_just_shown_equivocation =
            context.previous.is_some_and(|shot| shot.interest == Interest::Equivocation);
        let is_disrupted = |message: &Message| message.sent_at <= end && self.is_disrupted(message);

        match topic {
            Topic::Background => Interest::Routine,
            Topic::Election if events.next_election_win(now).is_some() => Interest::Election,
            _ if events.next(TurningPointKind::Violates, now).is_some() => Interest::Violation,
            Topic::Election if context.is_previous_topic(topic) => Interest::Routine,
            _ if !has_just_shown_equivocation && events.equivocation(now).is_some() => {
                Interest::Equivocation
            }
            Topic::Election if has_timeout => Interest::Timeout,
            _ if has_timeout && events.has_messages_between_nodes() => Interest::Timeout,
            // Every update is meant to reach every node, including the faulty ones.
            Topic::Update { .. } => Interest::Routine,
            _ if events.pending_messages(now).any(is_disrupted) => Interest::Disrupted,
            _ if events.pending_messages(now).any(|message| context.involves(message)) => {
                Interest::Involved
            }
            _ => Interest::Routine,
        }
    }

    /// Ranks a candidate among those with the same interest. The first matching arm applies: the
    /// topics with a special interest come first, then background traffic and gossip, and then the
    /// ordinary topics, which get one of the `RANK_` constants.
    fn merit(&self, candidate: &Candidate<'_>, context: &ShotContext<'_>) -> Merit {
        let Candidate { topic, events, interest, begins } = *candidate;
        let now = context.now;
        let is_repeated = context.is_previous_topic(topic);
        // A topic is new if none of its messages has arrived yet, or been in flight for a hop.
        let is_new = events
            .messages
            .iter()
            .all(|message| !message.is_over(now) && now < message.sent_at + self.hop);

        let rank = match topic {
            _ if interest == Interest::Equivocation => self.equivocation_rank(events, now),
            _ if interest >= Interest::Timeout => {
                // The first topic after a fault or a repair is shown even if it is under way.
                let is_worth_showing = is_new || context.is_first || topic == Topic::Election;
                return Merit { is_worth_showing, rank: u8::from(is_repeated) };
            }
            _ if interest == Interest::Involved && context.is_first => {
                u8::from(is_new || topic == Topic::Leadership)
            }
            Topic::Background => return Merit { is_worth_showing: false, rank: 0 },
            Topic::Update { key, stamp } => {
                let is_worth_showing =
                    events.turning_points.first().is_some_and(|first| first.at > now);
                // Prefer an update that starts in the first half of the forecast, and that no newer
                // write overtakes.
                let is_soon = begins.since(now).0 * 2 <= self.end().since(now).0;
                let is_good_example = is_soon && !self.is_overwritten(events, key, stamp);
                return Merit { is_worth_showing, rank: u8::from(is_good_example) };
            }
            // A write is followed by a read of its value, and that by the leader's heartbeats.
            Topic::Leadership if matches!(context.previous_op(), Some(Op::Read { .. })) => {
                RANK_NEXT_IN_CYCLE
            }
            Topic::Leadership | Topic::Election if is_repeated => {
                return Merit { is_worth_showing: false, rank: RANK_STALE };
            }
            Topic::Leadership | Topic::Election => RANK_LEADERSHIP,
            _ if !is_new => RANK_STALE,
            _ => self.request_rank(candidate, context),
        };
        let is_worth_showing = events.pending_messages(now).any(Message::is_between_nodes);
        Merit { is_worth_showing, rank }
    }

    /// Ranks an equivocation by how clear it is. The points make a conflicting proposal (6) count
    /// for more than messages that are close in time (4 or 2), and those for more than a write (1).
    fn equivocation_rank(&self, events: &TopicEvents, now: Instant) -> u8 {
        let Some([first, second]) = events.equivocation(now) else { return 0 };
        let mut rank = 0;
        if (self.session.facts().proposal)(&first.detail).is_some() {
            rank += 6;
        }

        let gap = second.sent_at.since(first.sent_at);
        if gap <= self.hop {
            rank += 4;
        } else if gap <= self.hops(NEARBY_HOPS) {
            rank += 2;
        }

        if matches!(self.client_op(events), Some(Op::Write { .. })) {
            rank += 1;
        }
        rank
    }

    /// Ranks a new topic so that a write is shown, and then a read of its value.
    fn request_rank(&self, candidate: &Candidate<'_>, context: &ShotContext<'_>) -> u8 {
        let Candidate { topic, events, begins, .. } = *candidate;
        let op = self.client_op(events);

        if let Some(Op::Write { value, .. }) = context.previous_op() {
            if events.has_read_of(value, context.now) {
                return RANK_NEXT_IN_CYCLE;
            }
            if matches!(op, Some(Op::Read { .. })) && self.session.facts().decides_once {
                return RANK_WRITE_READ_PAIR;
            }
        }

        let Some(Op::Write { value, .. }) = op else { return RANK_NEW };
        let is_request = matches!(topic, Topic::Request(..));
        let is_soon = begins <= context.now + self.hops(READ_WRITE_HOPS);
        if is_request && is_soon && self.is_read_later(events, value) {
            RANK_WRITE_READ_PAIR
        } else {
            RANK_WRITE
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
