//! Chooses which *topic*, such as a request or an election, the lab animates next. The plan for
//! animating it is a *shot*.
//!
//! The `Forecast` has the coming events of each topic, from a copy of the run that has gone ahead.
//! Each topic with something to show in time becomes a `Candidate`. The first of these rules that
//! tells two candidates apart picks the winner:
//!
//! 1. It continues a shot that was left unfinished.
//! 2. It is a gossip update.
//! 3. It has the higher `Interest`, as a timeout has over a routine request.
//! 4. It has the higher `Merit`, as a write that is read later has over one that is not.
//! 5. It begins sooner.
//!
//! A successful election that begins before the winner is shown in its place. In a failure detector
//! each topic is one member's health, and `choose_member` decides instead.

use std::cmp::Reverse;

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, Instant, Op, Span};

use super::Interest;
use super::forecast::{Forecast, Message, TopicEvents, TurningPointKind};
use super::shot::Shot;

/// How much earlier another member must be suspected to be shown in place of the current one.
const MEMBER_LEAD: Span = Span::millis(1_500);

/// The context and the limits for choosing the next shot.
#[derive(Debug)]
pub struct ShotContext<'a> {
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
pub(super) struct Candidate<'a> {
    pub topic: Topic,
    pub events: &'a TopicEvents,
    pub interest: Interest,
    /// The time of the first event that a shot would show.
    pub begins: Instant,
}

impl ShotContext<'_> {
    pub(super) fn is_previous_topic(&self, topic: Topic) -> bool {
        self.previous.is_some_and(|shot| shot.topic() == topic)
    }

    pub(super) fn previous_op(&self) -> Option<Op> {
        self.previous?.op
    }

    pub(super) fn involves(&self, message: &Message) -> bool {
        self.involved.contains(&message.from) || self.involved.contains(&message.to)
    }

    /// Returns the time of a topic's next turning point, such as a suspicion, if a shot may begin
    /// then.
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
        let watch = |topic| Choice { topic, interest: Interest::Timeout };

        // Never leave a member that a safety violation is about.
        if !context.is_current_unsafe
            && let Some((other_at, other)) = self.next_eventful_member(context)
        {
            let is_worth_switching = match current_at {
                Some(at) => other_at + MEMBER_LEAD < at,
                // Nothing is coming for the current member. Switch only in the first shot after a
                // fault, a repair or a jump in time.
                None => context.is_first,
            };
            if is_worth_switching {
                return watch(other);
            }
        }

        if current_at.is_some() {
            watch(current)
        } else {
            Choice { topic: current, interest: Interest::Routine }
        }
    }

    /// Returns the time of the earliest coming turning point of any member, and that member.
    fn next_eventful_member(&self, context: &ShotContext<'_>) -> Option<(Instant, Topic)> {
        self.topics
            .range(Topic::Member(0)..=Topic::Member(u16::MAX))
            .filter_map(|(member, events)| Some((context.next_turning_point(events)?, *member)))
            .min()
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
}
