//! Trims a topic's events to those that are worth watching: no retransmissions, and no stragglers.

use std::collections::BTreeSet;

use super::Topic;
use super::forecast::{Effect, Forecast, Message, Thread, Timeout, Turn};
use crate::lab::assessment::leaders;
use crate::lab::trace_queries::topics;
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, Outcome};

/// A silence of this many hops ends a burst of messages.
const QUIET_HOPS: u64 = 2;
/// The most bursts of one request or instance. Any more would only repeat them.
const BURSTS_MAX: usize = 4;
/// A burst that goes on for this many hops is the steady traffic of a busy cluster.
const BURST_HOPS_MAX: u64 = 10;
/// For how many hops the periodic messages of other nodes are skipped for the leader's.
const LEADER_HOPS: u64 = 12;
/// The number of an update's first messages that are shown one by one.
const RUMOURS_MAX: usize = 2;

impl Forecast {
    pub(super) fn excerpt(&self, topic: Topic, now: Instant) -> Thread {
        let Some(thread) = self.threads.get(&topic) else { return Thread::default() };
        match topic {
            Topic::Request(..) | Topic::Instance(..) => self.agreement(topic, thread, now),
            Topic::Election => self.election(thread, now),
            Topic::Member(_) => probe(thread, now),
            Topic::Update { .. } => spread(thread, now),
            Topic::Leadership | Topic::Background => {
                let leader = leaders(&self.session.scene()).first().map(|it| it.address);
                let is_leaders = |it: &&Message| {
                    it.sent_at >= now && it.cause.is_none() && Some(it.from) == leader
                };
                let from = thread
                    .messages
                    .iter()
                    .find(is_leaders)
                    .filter(|it| it.sent_at <= now + self.hops(LEADER_HOPS))
                    .map_or(now, |it| it.sent_at);
                Thread { messages: exchange(&thread.messages, from), ..Thread::default() }
            }
        }
    }

    /// Splits messages wherever none is sent for a while.
    fn bursts<'a>(&self, messages: &'a [Message]) -> Vec<&'a [Message]> {
        let quiet = self.hops(QUIET_HOPS);
        let trimmed = |burst: &'a [Message]| {
            let end = burst[0].sent_at + self.hops(BURST_HOPS_MAX);
            &burst[..burst.partition_point(|it| it.sent_at <= end)]
        };
        messages
            .chunk_by(|one, next| next.sent_at.since(one.sent_at) <= quiet)
            .map(trimmed)
            .collect()
    }

    /// Lists the effects in which a node or a client learns how a request or an instance ended.
    fn results(&self, topic: Topic, thread: &Thread) -> Vec<Effect> {
        let is_transaction = self.session.facts().runs_transactions && thread.is_shared();
        let is_result = |it: &&Effect| match it.turn {
            // A commander decides as it gives its order, which is no result yet.
            Turn::Decides => {
                matches!(topic, Topic::Instance(..))
                    && thread.messages.first().is_none_or(|first| first.sent_at < it.at)
            }
            Turn::Returns(_) | Turn::GivesUp => !is_transaction,
            turn => matches!(turn, Turn::Concludes { .. }),
        };
        thread.effects.iter().filter(is_result).copied().collect()
    }

    /// Returns when most of those that have yet to learn the result have done so.
    pub(super) fn settled(&self, topic: Topic, thread: &Thread, now: Instant) -> Option<Instant> {
        let mut coming = self.results(topic, thread);
        coming.retain(|it| it.at > now);
        coming.get(coming.len() / 2).map(|it| it.at)
    }

    fn agreement(&self, topic: Topic, thread: &Thread, now: Instant) -> Thread {
        let violation = thread.next(Turn::Violates, now).copied();
        let lie = thread.equivocation(now).map(|[_, it]| Effect {
            at: it.sent_at,
            who: it.from,
            turn: Turn::Equivocates,
            cause: None,
            told_by: None,
        });
        let events = [
            self.settled(topic, thread, now),
            violation.map(|it| it.at),
            lie.map(|it| it.at + self.hop),
        ];
        let settled = events.into_iter().max().flatten();
        let end = settled.map_or(self.end(), |at| at + self.hop);
        let mut results = self.results(topic, thread);
        results.retain(|it| it.at <= end);
        let effects = lie.into_iter().chain(results).chain(violation).collect();

        let mut messages = self.with_client_messages(thread);
        messages.retain(|it| it.sent_at <= end);
        let (past, coming): (Vec<_>, Vec<_>) = messages.into_iter().partition(|it| it.is_over(now));
        let (mut shown, coming) = (without_repeats(&past), without_repeats(&coming));
        let mut bursts = self.bursts(&coming);
        if bursts.len() > BURSTS_MAX {
            bursts.drain(BURSTS_MAX - 1..bursts.len() - usize::from(settled.is_some()));
        }
        shown.extend(bursts.concat());
        shown.order_by_key(|it| it.sent);

        let last = shown.last().map(|it| it.sent_at).max(settled);
        let mut names = BTreeSet::new();
        let mut timeouts = thread.timeouts.clone();
        timeouts
            .retain(|it| it.expires > now && Some(it.expires) <= last && names.insert(it.timer));
        Thread { messages: shown, timeouts, effects }
    }

    /// Returns the request that made a node send a thread's first message to another.
    pub(super) fn request_behind(&self, thread: &Thread) -> Option<&Thread> {
        let first = thread.messages.iter().find(|it| it.is_between_nodes())?;
        let request = topics::of(&self.session, first.cause?);
        self.threads.get(&request).filter(|_| matches!(request, Topic::Request(..)))
    }

    /// Lists the nodes' messages with the request that began them, its result, and an earlier attempt
    /// that a fault has hit. Redirects and retries are shown only if there is nothing else.
    pub(super) fn with_client_messages(&self, thread: &Thread) -> Vec<Message> {
        let mut messages: Vec<Message> =
            thread.messages.iter().copied().filter(Message::is_between_nodes).collect();
        let Some(&first) = messages.first() else { return thread.messages.clone() };
        let request = self.request_behind(thread).unwrap_or(thread);
        let hit = thread
            .messages
            .iter()
            .find(|it| it.sent < first.sent && self.is_hit(it))
            .map(|it| it.sent);
        // A later response is the work of another instance.
        let end = thread.messages.last().map(|it| it.sent_at + self.hops(QUIET_HOPS));
        let is_shown = |it: &&Message| match it.detail.answers() {
            Some(outcome) => {
                it.sent > first.sent
                    && Some(it.sent_at) <= end
                    && !matches!(outcome, Outcome::Redirect(_))
            }
            None => !it.is_between_nodes() && [first.cause, hit].contains(&Some(it.sent)),
        };
        messages.extend(request.messages.iter().filter(is_shown));
        messages.order_by_key(|it| it.sent);
        messages
    }

    fn election(&self, thread: &Thread, now: Instant) -> Thread {
        let winner = thread.winner(now);
        let is_coming =
            |it: &&Timeout| it.expires > now && winner.is_none_or(|won| it.expires <= won.at);
        let timeouts: Vec<Timeout> = thread.timeouts.iter().filter(is_coming).copied().collect();
        let begins = timeouts.first().map_or(now, |it| it.expires);
        let upkeep = self.threads.get(&Topic::Leadership).map_or(&[][..], |it| &it.messages);

        let mut votes = thread.messages.clone();
        votes.retain(|it| it.sent_at >= begins || timeouts.is_empty() && !it.is_over(now));
        let mut messages = if let Some(winner) = winner {
            // A lease is won with the same messages that renew it.
            let grant = upkeep.iter().find(|it| Some(it.sent) == winner.cause);
            votes.extend(
                upkeep.iter().filter(|it| grant.is_some_and(|grant| Some(it.sent) == grant.cause)),
            );
            votes.extend(grant);
            votes.retain(|it| it.sent_at <= winner.at + self.hop);
            votes.order_by_key(|it| it.sent);
            // Of the attempts that fail, the first stands for all.
            match self.bursts(&votes)[..] {
                [first, .., last] => [first, last].map(without_repeats).concat(),
                ref all => without_repeats(&all.concat()),
            }
        } else {
            self.bursts(&votes).first().map(|it| without_repeats(it)).unwrap_or_default()
        };
        // The heartbeats that are lost, or the lease that is refused, show why there is a wait.
        if let Some(timeout) = timeouts.first() {
            let mut reason = exchange(upkeep, timeout.started.max(now));
            reason.retain(|it| it.sent_at < timeout.expires);
            messages.extend(reason);
        }
        messages.order_by_key(|it| it.sent);
        messages.dedup_by_key(|it| it.sent);
        let timeouts = Vec::from_iter(timeouts.first().copied());
        Thread { messages, timeouts, effects: Vec::from_iter(winner.copied()) }
    }
}

/// Shows one probe or heartbeat of a member, and then what the others conclude.
fn probe(thread: &Thread, now: Instant) -> Thread {
    let effects: Vec<Effect> = thread
        .effects
        .iter()
        .filter(|it| it.at > now && it.turn != Turn::Violates)
        .copied()
        .collect();
    let is_in_time = |at: Instant| effects.first().is_none_or(|first| at <= first.at);
    let timeout = thread.timeouts.iter().find(|it| it.started >= now && is_in_time(it.expires));
    let mut messages = exchange(&thread.messages, timeout.map_or(now, |it| it.started));

    messages.extend(timeout.into_iter().flat_map(|it| exchange(&thread.messages, it.expires)));
    messages.retain(|it| is_in_time(it.sent_at));
    messages.order_by_key(|it| it.sent);
    Thread { messages, timeouts: Vec::from_iter(timeout.copied()), effects }
}

/// Keeps, of the messages that say the same to the same node, the first to arrive and to be lost.
pub(super) fn without_repeats(messages: &[Message]) -> Vec<Message> {
    let (mut kept, mut seen) = (messages.to_vec(), BTreeSet::new());
    kept.order_by_key(|it| it.ends_at.unwrap_or(Instant(u64::MAX)));
    kept.retain(|it| {
        seen.insert((it.from, it.to, it.detail.kind.name, it.detail.values, it.is_lost))
    });
    kept.order_by_key(|it| it.sent);
    kept
}

/// Returns the next messages that a node sends of its own accord, with all that they cause.
fn exchange(messages: &[Message], from: Instant) -> Vec<Message> {
    let coming = &messages[messages.partition_point(|it| it.sent_at < from)..];
    let Some(first) = coming.iter().find(|it| it.cause.is_none()) else { return Vec::new() };
    let (mut sent, mut links) = (BTreeSet::new(), BTreeSet::<(Address, Address, &str)>::new());
    let belongs = |it: &&Message| {
        let is_first = (it.from, it.sent_at) == (first.from, first.sent_at);
        (is_first || it.cause.is_some_and(|cause| sent.contains(&cause)))
            && links.insert((it.from, it.to, it.detail.kind.name))
            && sent.insert(it.sent)
    };
    coming.iter().filter(belongs).copied().collect()
}

/// Shows the first messages that pass an update on, and then how it reaches the other nodes.
fn spread(thread: &Thread, now: Instant) -> Thread {
    let effects: Vec<Effect> =
        thread.effects.iter().filter(|it| it.turn == Turn::Stores).copied().collect();
    let first = &effects[..effects.len().min(RUMOURS_MAX + 1)];
    let is_first = |it: &&Message| {
        !it.is_over(now) && first.iter().any(|effect| effect.cause == Some(it.sent))
    };
    let messages = thread.messages.iter().filter(is_first).copied().collect();
    Thread { messages, timeouts: Vec::new(), effects }
}
