//! Chooses the most telling of the coming topics.

use std::cmp::Reverse;

use super::Topic;
use super::forecast::{Forecast, Message, Thread, Turn};
use super::shot::Shot;
use crate::sim::{Address, Instant, Op, Outcome, Span};

/// By how much another member must be doubted earlier to be followed instead.
const MEMBER_LEAD: Span = Span::millis(1_500);
/// For how many hops the clock skips ahead to a write that is going to be read.
const READ_WRITE_HOPS: u64 = 20;

/// Why a topic is worth watching, from the least reason to the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Interest {
    Routine,
    /// A node that is faulty, or has just been healed, takes part.
    Involved,
    /// One of its messages is lost, late or altered.
    Hit,
    Timeout,
    /// A leader is elected.
    Election,
    /// A node tells its peers different things.
    Equivocation,
    Violation,
}

/// What the next shot is chosen for.
#[derive(Debug)]
pub(crate) struct Brief<'a> {
    pub now: Instant,
    /// The time by which it must begin.
    pub before: Instant,
    /// The nodes that are faulty, or have just been healed.
    pub involved: &'a [Address],
    /// The shot before it, unless a fault or a repair has come between them.
    pub previous: Option<&'a Shot>,
    /// Whether it is the first since a fault, a repair or a jump in time.
    pub is_first: bool,
    /// What the protocol's diagram would show by itself.
    pub current: Option<Topic>,
    /// Whether a safety violation is about that topic.
    pub is_current_unsafe: bool,
    /// The real time that it should take at most, in microseconds.
    pub real_us: u64,
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    topic: Topic,
    thread: &'a Thread,
    interest: Interest,
    begins: Instant,
}

impl Forecast {
    /// Plans the next shot, unless nothing is coming.
    pub fn plan(&self, brief: &Brief<'_>) -> Option<Shot> {
        let (topic, interest) = match brief.current {
            Some(member @ Topic::Member(_)) => self.choose_member(member, brief),
            _ => self.choose(brief)?,
        };
        Some(Shot::of(self, (topic, interest), brief))
    }

    /// Stays with a member, unless the others come to doubt another one well before it.
    fn choose_member(&self, member: Topic, brief: &Brief<'_>) -> (Topic, Interest) {
        let next = |thread: &Thread| {
            thread
                .effects
                .iter()
                .map(|it| it.at)
                .find(|at| (brief.now + Span(1)..brief.before).contains(at))
        };
        let members = self.threads.range(Topic::Member(0)..=Topic::Member(u16::MAX));
        let first = members.filter_map(|(topic, it)| Some((next(it)?, *topic))).min();
        match (self.threads.get(&member).and_then(next), first.filter(|_| !brief.is_current_unsafe))
        {
            (Some(own), Some((at, other))) if at + MEMBER_LEAD < own => (other, Interest::Timeout),
            (Some(_), _) => (member, Interest::Timeout),
            (None, Some((_, other))) if brief.is_first => (other, Interest::Timeout),
            (None, _) => (member, Interest::Routine),
        }
    }

    fn choose(&self, brief: &Brief<'_>) -> Option<(Topic, Interest)> {
        let all = self.threads.iter().filter_map(|(topic, it)| self.candidate(*topic, it, brief));
        let all: Vec<Candidate<'_>> = all.collect();
        let unfinished = brief.previous.filter(|it| it.is_unfinished).map(Shot::topic);
        let best = all.iter().max_by_key(|it| {
            let is_update = matches!(it.topic, Topic::Update { .. });
            let is_continued = Some(it.topic) == unfinished;
            (is_continued, is_update, it.interest, self.merit(it, brief), Reverse(it.begins))
        })?;
        // The clock never hurries past an election on its way to something else.
        let is_earlier = |it: &&Candidate<'_>| it.begins < best.begins;
        let election = all.iter().filter(is_earlier).find(|it| it.interest == Interest::Election);
        let chosen = election.unwrap_or(best);
        Some((chosen.topic, chosen.interest))
    }

    fn candidate<'a>(
        &self,
        topic: Topic,
        thread: &'a Thread,
        brief: &Brief<'_>,
    ) -> Option<Candidate<'a>> {
        let now = brief.now;
        // A slow node goes on about instances that the others have forgotten.
        if let (Topic::Instance(_, number), Some(Topic::Instance(_, current))) =
            (topic, brief.current)
            && number < current.saturating_sub(1)
        {
            return None;
        }
        let coming = || thread.messages.iter().filter(|it| !it.is_over(now));
        let end = self.settled(topic, thread, now).unwrap_or(self.end());
        let timeout = thread.timeouts.iter().find(|it| now < it.expires && it.expires <= end);
        let winner = thread.winner(now);
        let begins = match topic {
            Topic::Election => timeout.map(|it| it.expires).or(winner.map(|it| it.at))?,
            Topic::Update { .. } => thread.next(Turn::Stores, now)?.at,
            _ => coming().next().map(|it| it.sent_at).or(timeout.map(|it| it.expires))?,
        };
        let is_involved =
            |it: &Message| [it.from, it.to].iter().any(|end| brief.involved.contains(end));

        // What goes on for ever takes turns with the rest.
        let was = |interest| brief.previous.is_some_and(|it| it.interest == interest);
        let is_repeated = brief.previous.is_some_and(|it| it.topic() == topic);
        let interest = match topic {
            Topic::Background => Interest::Routine,
            Topic::Election if winner.is_some() => Interest::Election,
            _ if thread.next(Turn::Violates, now).is_some() => Interest::Violation,
            Topic::Election if is_repeated => Interest::Routine,
            _ if !was(Interest::Equivocation) && thread.equivocation(now).is_some() => {
                Interest::Equivocation
            }
            _ if timeout.is_some() && (thread.is_shared() || topic == Topic::Election) => {
                Interest::Timeout
            }
            // Every update is meant to reach every node.
            Topic::Update { .. } => Interest::Routine,
            _ if coming().any(|it| it.sent_at <= end && self.is_hit(it)) => Interest::Hit,
            _ if coming().any(is_involved) => Interest::Involved,
            _ => Interest::Routine,
        };
        (begins < brief.before).then_some(Candidate { topic, thread, interest, begins })
    }

    /// Ranks topics of equal interest by how much of the protocol they show.
    fn merit(&self, candidate: &Candidate<'_>, brief: &Brief<'_>) -> impl Ord + use<> {
        let (Candidate { topic, thread, interest, begins }, now) = (*candidate, brief.now);
        let is_shared = thread.messages.iter().any(|it| it.is_between_nodes() && !it.is_over(now));
        let previous = brief.previous.and_then(|it| it.op);
        let is_new =
            thread.messages.iter().all(|it| !it.is_over(now) && now < it.sent_at + self.hop);
        let is_repeated = brief.previous.is_some_and(|it| it.topic() == topic);
        // A write is followed by a read of its value, and that by the leader's heartbeats.
        let op = thread.op().or_else(|| self.request_behind(thread)?.op());
        let rank = match (topic, op, previous) {
            // Two proposals at once are the clearest lie.
            _ if interest == Interest::Equivocation => {
                thread.equivocation(now).map_or(0, |[one, other]| {
                    let is_proposal = (self.session.facts().proposal)(&one.detail).is_some();
                    let gap = other.sent_at.since(one.sent_at);
                    let closeness = u8::from(gap <= self.hop) + u8::from(gap <= self.hops(6));
                    6 * u8::from(is_proposal)
                        + 2 * closeness
                        + u8::from(matches!(op, Some(Op::Write { .. })))
                })
            }
            // What a fault or a repair meets first is shown even if it is under way.
            _ if interest >= Interest::Timeout => {
                let is_whole = is_new || brief.is_first || topic == Topic::Election;
                return (is_whole, u8::from(is_repeated));
            }
            _ if interest == Interest::Involved && brief.is_first => {
                u8::from(is_new || topic == Topic::Leadership)
            }
            (Topic::Background, ..) => return (false, 0),
            (Topic::Update { key, stamp }, ..) => {
                let is_new = thread.effects.first().is_some_and(|it| it.at > now);
                let is_soon = begins.since(now).0 * 2 <= self.end().since(now).0;
                return (is_new, u8::from(is_soon && !self.is_replaced(thread, key, stamp)));
            }
            (Topic::Leadership, _, Some(Op::Read { .. })) => 6,
            (Topic::Leadership | Topic::Election, ..) if is_repeated => return (false, 1),
            (Topic::Leadership | Topic::Election, ..) => 2,
            _ if !is_new => 1,
            (_, _, Some(Op::Write { value, .. }))
                if thread.next(Turn::Returns(Outcome::Read(Some(value))), now).is_some() =>
            {
                6
            }
            (_, Some(Op::Read { .. }), Some(Op::Write { .. }))
                if self.session.facts().decides_once =>
            {
                5
            }
            (Topic::Request(..), Some(Op::Write { value, .. }), _)
                if begins <= now + self.hops(READ_WRITE_HOPS)
                    && self.is_read_later(thread, value) =>
            {
                5
            }
            (_, Some(Op::Write { .. }), _) => 4,
            _ => 3,
        };
        (is_shared, rank)
    }

    /// Returns whether a write's value is read once the write has been shown.
    fn is_read_later(&self, write: &Thread, value: u64) -> bool {
        let Some(shown) = write.messages.last().map(|it| it.sent_at + self.hops(3)) else {
            return false;
        };
        let mut later = self
            .threads
            .values()
            .filter(|it| it.messages.first().is_some_and(|it| it.sent_at > shown));
        later.any(|it| it.next(Turn::Returns(Outcome::Read(Some(value))), shown).is_some())
    }

    /// Returns whether an update's key is written again before it has stopped spreading.
    fn is_replaced(&self, thread: &Thread, key: u64, stamp: u64) -> bool {
        let later = Topic::Update { key, stamp }..=Topic::Update { key, stamp: u64::MAX };
        let next = self.threads.range(later).nth(1).and_then(|(_, it)| it.effects.first());
        next.zip(thread.effects.last()).is_some_and(|(next, last)| next.at < last.at)
    }
}
