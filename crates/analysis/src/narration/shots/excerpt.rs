//! Trims the events of a topic, such as a request or an election, to an *excerpt*: those that are
//! worth animating. Retransmissions and stragglers are left out.
//!
//! Durations are measured in *hops*. A hop is the longest that a message usually takes.

use std::collections::BTreeSet;

use faultlab_lab::assessment::leaders;
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Instant, Outcome};

use super::forecast::{Forecast, Message, Timeout, TopicEvents, TurningPoint, TurningPointKind};

/// A *burst* is a series of messages, and a silence of this many hops ends it.
const QUIET_HOPS: u64 = 2;
/// The most bursts of one request or instance. Any more would only repeat them.
const BURSTS_MAX: usize = 4;
/// A burst that goes on for this many hops is the steady traffic of a busy cluster.
const BURST_HOPS_MAX: u64 = 10;
/// For how many hops the periodic messages of other nodes are skipped to reach the leader's.
const LEADER_HOPS: u64 = 12;
/// The number of an update's first messages that are shown one by one.
const RUMOURS_MAX: usize = 2;

impl Forecast {
    /// Returns the events of a topic that a shot from `now` on should show.
    pub(super) fn excerpt(&self, topic: Topic, now: Instant) -> TopicEvents {
        let Some(events) = self.topics.get(&topic) else { return TopicEvents::default() };
        match topic {
            Topic::Request(..) | Topic::Instance(..) => self.agreement_excerpt(topic, events, now),
            Topic::Election => self.election_excerpt(events, now),
            Topic::Member(_) => probe_excerpt(events, now),
            Topic::Update { .. } => gossip_excerpt(events, now),
            Topic::Leadership | Topic::Background => self.periodic_excerpt(events, now),
        }
    }

    /// Shows a request or an instance of agreement up to its result, equivocation or violation.
    fn agreement_excerpt(&self, topic: Topic, events: &TopicEvents, now: Instant) -> TopicEvents {
        let violation = events.next(TurningPointKind::Violates, now).copied();
        let equivocation = events.equivocation(now).map(|[_, second]| TurningPoint {
            at: second.sent_at,
            node: second.from,
            kind: TurningPointKind::Equivocates,
            cause: None,
            outcome_sender: None,
        });
        // Go on until the latest of these: the result is known, the violation occurs, and the
        // second conflicting message arrives. Then allow one more hop.
        let result_at = self
            .result_known_at(topic, events, now)
            .max(violation.map(|point| point.at))
            .max(equivocation.map(|point| point.at + self.hop));
        let end = result_at.map_or(self.end(), |at| at + self.hop);

        let mut turning_points = self.results(topic, events);
        turning_points.retain(|point| point.at <= end);
        if let Some(equivocation) = equivocation {
            turning_points.insert(0, equivocation);
        }
        turning_points.extend(violation);

        let messages = self.agreement_messages(events, now, end, result_at.is_some());
        let timeouts = match messages.last().map(|message| message.sent_at).max(result_at) {
            Some(last_event) => first_timeout_per_timer(&events.timeouts, now, last_event),
            None => Vec::new(),
        };
        TopicEvents { messages, timeouts, turning_points }
    }

    /// Lists the past messages and the first few bursts up to `end`. If the topic `has_result`, the
    /// last burst is always among them.
    fn agreement_messages(
        &self,
        events: &TopicEvents,
        now: Instant,
        end: Instant,
        has_result: bool,
    ) -> Vec<Message> {
        let (past, pending): (Vec<_>, Vec<_>) = self
            .with_client_messages(events)
            .into_iter()
            .filter(|message| message.sent_at <= end)
            .partition(|message| message.is_over(now));

        let pending = without_repeats(&pending);
        let mut bursts = self.bursts(&pending);
        // Keep the first `BURSTS_MAX - 1` bursts, and the last one if it brings the result.
        if bursts.len() > BURSTS_MAX {
            let skipped_end = if has_result { bursts.len() - 1 } else { bursts.len() };
            bursts.drain(BURSTS_MAX - 1..skipped_end);
        }

        let mut messages = without_repeats(&past);
        messages.extend(bursts.concat());
        messages.sort_by_key(|message| message.id);
        messages
    }

    /// Returns when most of the nodes and clients that have yet to learn the result have done so.
    pub(super) fn result_known_at(
        &self,
        topic: Topic,
        events: &TopicEvents,
        now: Instant,
    ) -> Option<Instant> {
        let mut results = self.results(topic, events);
        results.retain(|result| result.at > now);
        results.get(results.len() / 2).map(|median| median.at)
    }

    /// Lists the points at which a node or a client learns how a request or an instance ended.
    fn results(&self, topic: Topic, events: &TopicEvents) -> Vec<TurningPoint> {
        let is_transaction =
            self.session.facts().runs_transactions && events.has_messages_between_nodes();
        let is_result = |point: &TurningPoint| match point.kind {
            // The Byzantine generals' commander decides before it sends its order. Only a decision
            // after the first message is a result.
            TurningPointKind::Decides => {
                matches!(topic, Topic::Instance(..))
                    && events.messages.first().is_none_or(|first| first.sent_at < point.at)
            }
            TurningPointKind::Returns(_) | TurningPointKind::GivesUp => !is_transaction,
            TurningPointKind::Concludes { .. } => true,
            _ => false,
        };
        events.turning_points.iter().copied().filter(is_result).collect()
    }

    /// Lists the messages between nodes, with the request that started them, its response, and an
    /// earlier attempt that a fault disrupted. Redirects and retries are shown only if there is
    /// nothing else.
    pub(super) fn with_client_messages(&self, events: &TopicEvents) -> Vec<Message> {
        let mut messages: Vec<Message> =
            events.messages.iter().copied().filter(Message::is_between_nodes).collect();
        let Some(&first) = messages.first() else { return events.messages.clone() };

        let disrupted_attempt = events
            .messages
            .iter()
            .find(|message| message.id < first.id && self.is_disrupted(message))
            .map(|message| message.id);
        // A later response belongs to another instance.
        let end = events.messages.last().unwrap_or(&first).sent_at + self.hops(QUIET_HOPS);
        let is_shown = |message: &&Message| match message.detail.answers() {
            Some(Outcome::Redirect(_)) => false,
            Some(_response) => message.id > first.id && message.sent_at <= end,
            // It is already in `messages`.
            None if message.is_between_nodes() => false,
            None => {
                let has_started_topic = first.cause == Some(message.id);
                has_started_topic || disrupted_attempt == Some(message.id)
            }
        };

        let request = self.originating_request(events).unwrap_or(events);
        messages.extend(request.messages.iter().filter(is_shown));
        messages.sort_by_key(|message| message.id);
        messages
    }

    /// Returns the client request that caused a topic's first message between nodes.
    pub(super) fn originating_request(&self, events: &TopicEvents) -> Option<&TopicEvents> {
        let first = events.messages.iter().find(|message| message.is_between_nodes())?;
        match topics::of(&self.session, first.cause?) {
            request @ Topic::Request(..) => self.topics.get(&request),
            _ => None,
        }
    }

    /// Shows the first timeout, the messages that explain it, and the votes.
    fn election_excerpt(&self, events: &TopicEvents, now: Instant) -> TopicEvents {
        let win = events.next_election_win(now).copied();
        let timeout = events.timeouts.iter().copied().find(|timeout| {
            timeout.expires > now && win.is_none_or(|win| timeout.expires <= win.at)
        });

        let mut votes = events.messages.clone();
        // Start at the coming timeout or, if there is none, with the votes that are still pending.
        votes.retain(|vote| match timeout {
            Some(timeout) => vote.sent_at >= timeout.expires,
            None => vote.sent_at >= now || !vote.is_over(now),
        });
        let mut messages = match win {
            Some(win) => self.votes_up_to_win(votes, &win),
            None => self.bursts(&votes).first().copied().map_or_default(without_repeats),
        };

        // The heartbeats that are lost, or the lease that is refused, show why there is a wait.
        if let Some(timeout) = timeout {
            let heartbeats = next_exchange(self.leadership_messages(), timeout.started.max(now));
            messages.extend(heartbeats.iter().filter(|message| message.sent_at < timeout.expires));
        }
        messages.sort_by_key(|message| message.id);
        messages.dedup_by_key(|message| message.id);

        TopicEvents {
            messages,
            timeouts: Vec::from_iter(timeout),
            turning_points: Vec::from_iter(win),
        }
    }

    /// Trims the votes to the first attempt at an election, and the one that succeeds.
    fn votes_up_to_win(&self, mut votes: Vec<Message>, win: &TurningPoint) -> Vec<Message> {
        // A lease is won with the same messages that renew it.
        let renewals = self.leadership_messages();
        if let Some(grant) = renewals.iter().find(|message| win.cause == Some(message.id)) {
            let request = renewals.iter().find(|message| grant.cause == Some(message.id));
            votes.extend(request);
            votes.push(*grant);
        }
        votes.retain(|vote| vote.sent_at <= win.at + self.hop);
        votes.sort_by_key(|vote| vote.id);

        match self.bursts(&votes).as_slice() {
            [] => Vec::new(),
            [only] => without_repeats(only),
            [first, .., last] => [without_repeats(first), without_repeats(last)].concat(),
        }
    }

    /// Returns the heartbeats or lease renewals.
    fn leadership_messages(&self) -> &[Message] {
        self.topics.get(&Topic::Leadership).map_or(&[], |events| &events.messages)
    }

    /// Shows one round of periodic messages with their replies: the leader's, if it comes soon.
    fn periodic_excerpt(&self, events: &TopicEvents, now: Instant) -> TopicEvents {
        let leader = leaders(&self.session.snapshot()).first().map(|node| node.address);
        let next_from_leader = events.messages.iter().find(|message| {
            message.sent_at >= now && message.cause.is_none() && Some(message.from) == leader
        });
        let start = match next_from_leader {
            Some(message) if message.sent_at <= now + self.hops(LEADER_HOPS) => message.sent_at,
            _ => now,
        };
        TopicEvents { messages: next_exchange(&events.messages, start), ..TopicEvents::default() }
    }

    /// Splits messages into bursts, and cuts each long burst short.
    fn bursts<'a>(&self, messages: &'a [Message]) -> Vec<&'a [Message]> {
        let max_gap = self.hops(QUIET_HOPS);
        let mut bursts = Vec::new();
        for burst in messages.chunk_by(|one, next| next.sent_at.since(one.sent_at) <= max_gap) {
            let end = burst[0].sent_at + self.hops(BURST_HOPS_MAX);
            let length = burst.partition_point(|message| message.sent_at <= end);
            bursts.push(&burst[..length]);
        }
        bursts
    }
}

/// Shows one probe or heartbeat of a member, and then what the others conclude.
fn probe_excerpt(events: &TopicEvents, now: Instant) -> TopicEvents {
    let mut conclusions = events.turning_points.clone();
    conclusions.retain(|point| point.at > now && point.kind != TurningPointKind::Violates);
    let precedes_conclusions = |at: Instant| conclusions.first().is_none_or(|first| at <= first.at);

    // If a probe times out before the first conclusion, show that probe and the messages that
    // follow its timeout.
    let mut timeouts = events.timeouts.iter().copied();
    let timeout =
        timeouts.find(|timeout| timeout.started >= now && precedes_conclusions(timeout.expires));
    let probe_start = timeout.map_or(now, |timeout| timeout.started);
    let mut messages = next_exchange(&events.messages, probe_start);
    if let Some(timeout) = timeout {
        messages.extend(next_exchange(&events.messages, timeout.expires));
    }
    messages.retain(|message| precedes_conclusions(message.sent_at));
    messages.sort_by_key(|message| message.id);

    TopicEvents { messages, timeouts: Vec::from_iter(timeout), turning_points: conclusions }
}

/// Shows the first messages that pass an update on, and then how it reaches the other nodes.
fn gossip_excerpt(events: &TopicEvents, now: Instant) -> TopicEvents {
    let mut stores = events.turning_points.clone();
    stores.retain(|point| point.kind == TurningPointKind::Stores);

    // No gossip message causes the first store, which is at the update's origin. So take one more.
    let first_stores = &stores[..stores.len().min(RUMOURS_MAX + 1)];
    let messages = events
        .pending_messages(now)
        .filter(|message| first_stores.iter().any(|store| store.cause == Some(message.id)))
        .copied()
        .collect();
    TopicEvents { messages, timeouts: Vec::new(), turning_points: stores }
}

/// Lists the first timeout of each timer that expires after `start`, and no later than `end`.
fn first_timeout_per_timer(timeouts: &[Timeout], start: Instant, end: Instant) -> Vec<Timeout> {
    let mut firsts: Vec<Timeout> = Vec::new();
    for timeout in timeouts {
        let is_in_period = start < timeout.expires && timeout.expires <= end;
        if is_in_period && firsts.iter().all(|earlier| earlier.timer != timeout.timer) {
            firsts.push(*timeout);
        }
    }
    firsts
}

/// Of the messages with the same content on the same link, keeps the first that arrives and the
/// first that is lost.
pub(super) fn without_repeats(messages: &[Message]) -> Vec<Message> {
    let mut by_arrival = messages.to_vec();
    by_arrival.sort_by_key(|message| message.ends_at.unwrap_or(Instant(u64::MAX)));

    let mut seen = BTreeSet::new();
    let mut unique = Vec::new();
    for message in by_arrival {
        let Message { from, to, detail, is_lost, .. } = message;
        if seen.insert((from, to, detail.kind.name, detail.values, is_lost)) {
            unique.push(message);
        }
    }
    unique.sort_by_key(|message| message.id);
    unique
}

/// Returns the first *exchange* from `start` on: a send that no message caused, such as a round of
/// heartbeats, with all that follows from it. Keeps one message of each kind on each link.
fn next_exchange(messages: &[Message], start: Instant) -> Vec<Message> {
    let later = &messages[messages.partition_point(|message| message.sent_at < start)..];
    let Some(first) = later.iter().find(|message| message.cause.is_none()) else {
        return Vec::new();
    };

    let mut exchange = Vec::new();
    let mut included_ids = BTreeSet::new();
    let mut used_links = BTreeSet::new();
    for message in later {
        let is_sent_with_first = message.from == first.from && message.sent_at == first.sent_at;
        let is_consequence = message.cause.is_some_and(|cause| included_ids.contains(&cause));
        if !is_sent_with_first && !is_consequence {
            continue;
        }
        if used_links.insert((message.from, message.to, message.detail.kind.name)) {
            included_ids.insert(message.id);
            exchange.push(*message);
        }
    }
    exchange
}
