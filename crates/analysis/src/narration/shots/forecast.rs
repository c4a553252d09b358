//! The near future of a run, grouped by topic.
//!
//! A `Forecast` runs a copy of the session ahead, and files each message, timeout and turning point
//! under its *topic*: the request, election or gossip update that it belongs to. Durations are
//! measured in *hops*. A hop is the longest that a message usually takes.
//!
//! Call `extend` repeatedly to look further ahead. Each call simulates a few steps, and reads the
//! *records* (trace events) that they add. A *turning point* is an event that is worth a sentence
//! on the screen, such as a decision or a won election.

use std::collections::BTreeMap;

use faultlab_lab::assessment::properties;
use faultlab_lab::session::Session;
use faultlab_lab::trace_queries::{exchanges, topics};
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Instant, MessageSummary, Op, Outcome, ProtocolEvent,
    Reaction, Record, Role, Span,
};

/// The number of past records that are read, so that a topic under way is known from its start.
const PAST_RECORDS: u32 = 400;
/// For how many hops past events are kept.
const PAST_HOPS: u64 = 300;
/// The most simulation steps in one call of `extend`.
const STEPS_PER_SLICE: u64 = 48;
/// A message that takes more hops than this is late.
const LATE_HOPS: u64 = 2;

#[derive(Debug)]
pub struct Forecast {
    /// The copy of the run that goes ahead.
    pub(super) session: Session,
    pub(super) topics: BTreeMap<Topic, TopicEvents>,
    /// The longest that a message usually takes.
    pub(super) hop: Span,
    /// The topic of each message that has neither arrived nor been lost yet.
    in_flight: BTreeMap<EventId, Topic>,
    first_unread: EventId,
}

/// The events of one topic. Each list is in order of time.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicEvents {
    pub messages: Vec<Message>,
    pub timeouts: Vec<Timeout>,
    pub turning_points: Vec<TurningPoint>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Message {
    /// The record in which it is sent.
    pub id: EventId,
    pub from: Address,
    pub to: Address,
    pub detail: MessageSummary,
    pub sent_at: Instant,
    /// When it arrives or is shown as lost, if that is within the forecast.
    pub ends_at: Option<Instant>,
    pub is_lost: bool,
    pub is_forged: bool,
    /// The message that caused it, if one did.
    pub cause: Option<EventId>,
}

/// A timer that expires while a node waits for others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeout {
    pub node: Address,
    pub timer: &'static str,
    pub started: Instant,
    pub expires: Instant,
}

/// An event that the headline can report, such as a decision or a won election.
#[derive(Clone, Copy, Debug)]
pub(super) struct TurningPoint {
    pub at: Instant,
    /// The node or client at which it occurs.
    pub node: Address,
    pub kind: TurningPointKind,
    /// The message that caused it, if one did.
    pub cause: Option<EventId>,
    /// The peer that sent the node a transaction's outcome, unless the node decided by itself.
    pub outcome_sender: Option<Address>,
}

/// What a node or client does at a turning point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TurningPointKind {
    /// The timer with this name expires.
    TimesOut(&'static str),
    /// Becomes leader or primary in an epoch.
    Leads(Role, u64),
    Decides,
    /// Commits or aborts a transaction.
    Concludes {
        commits: bool,
    },
    /// A client's request completes.
    Returns(Outcome),
    /// A client's request times out.
    GivesUp,
    Stores,
    Suspects,
    DeclaresDead,
    Trusts,
    Equivocates,
    /// Violates a safety property.
    Violates,
}

impl Forecast {
    pub fn of(session: &Session) -> Forecast {
        Forecast::since(session, session.next_record())
    }

    /// Creates a forecast that also knows the past, from the record `first` on.
    pub fn since(session: &Session, first: EventId) -> Forecast {
        Forecast {
            session: session.clone(),
            topics: BTreeMap::new(),
            hop: session.usual_message_delay(),
            in_flight: BTreeMap::new(),
            first_unread: EventId(first.0.saturating_sub(PAST_RECORDS)),
        }
    }

    /// Returns the time up to which the future is known.
    pub fn end(&self) -> Instant {
        self.session.clock()
    }

    /// Returns the number of simulation steps up to the end of the forecast.
    pub fn steps(&self) -> u64 {
        self.session.position().steps
    }

    /// Simulates a few more steps towards `target`.
    pub fn extend(&mut self, target: Instant) {
        self.session.advance_to(target, STEPS_PER_SLICE);

        let end = self.session.next_record();
        for id in self.first_unread.0..end.0 {
            self.read_record(EventId(id));
        }
        for id in self.unread_violations(end) {
            self.add_turning_point(id, TurningPointKind::Violates);
        }
        self.first_unread = end;
    }

    /// Drops the events that are long before `now`.
    pub fn forget_before(&mut self, now: Instant) {
        let retention = self.hops(PAST_HOPS);
        for events in self.topics.values_mut() {
            events.messages.retain(|message| message.sent_at + retention >= now);
            events.timeouts.retain(|timeout| timeout.expires + retention >= now);
            events.turning_points.retain(|point| point.at + retention >= now);
        }
        self.topics.retain(|_, events| !events.is_empty());
    }

    pub(super) const fn hops(&self, count: u64) -> Span {
        Span(self.hop.0 * count)
    }

    /// Returns whether a message is lost, altered or late.
    pub(super) fn is_disrupted(&self, message: &Message) -> bool {
        let latency = message.ends_at.unwrap_or(self.end()).since(message.sent_at);
        message.is_lost || message.is_forged || latency > self.hops(LATE_HOPS)
    }

    /// Lists the unread records before `end` that violate a safety property.
    fn unread_violations(&self, end: EventId) -> Vec<EventId> {
        self.session
            .signals_before(end)
            .take_while(|signal| signal.event() >= self.first_unread)
            .filter_map(Signal::raised)
            .filter(|finding| finding.is_safety() && !properties::is_rate(finding))
            .map(|finding| finding.event)
            .collect()
    }

    fn read_record(&mut self, id: EventId) {
        let Some(record) = self.session.record(id) else { return };
        let at = record.at;
        match record.what {
            EventKind::Sent { to, detail } => {
                if let Some(from) = record.who {
                    self.add_message(id, from, to, detail, at);
                }
            }
            EventKind::Delivered { .. } | EventKind::Dropped { .. } => {
                let is_lost = matches!(record.what, EventKind::Dropped { .. });
                // The first cause of a delivery or a loss is the record of the send.
                if let Some(send) = record.because.first() {
                    self.end_message(send.id(), at, is_lost);
                }
            }
            // A lease runs out without a message.
            EventKind::Fired { .. } if topics::of(&self.session, id) == Topic::Election => {
                self.add_timeout(self.cause_of(id), Topic::Election);
            }
            _ => {
                if let Some(kind) = turning_point_kind(record) {
                    self.add_turning_point(id, kind);
                }
            }
        }
    }

    fn add_message(
        &mut self,
        id: EventId,
        from: Address,
        to: Address,
        detail: MessageSummary,
        sent_at: Instant,
    ) {
        let is_health_check =
            matches!(from, Address::Monitor(_)) || matches!(to, Address::Monitor(_));
        if from == to || is_health_check {
            return;
        }

        let topic = topics::of(&self.session, id);
        let cause = self.cause_of(id);
        self.add_timeout(cause, topic);
        let message = Message {
            id,
            from,
            to,
            detail,
            sent_at,
            ends_at: None,
            is_lost: false,
            is_forged: exchanges::forgers(&self.session, id, to).next().is_some(),
            cause: cause.message,
        };
        self.in_flight.insert(id, topic);
        self.topics.entry(topic).or_default().messages.push(message);
    }

    /// Records that the message `id` has arrived or been lost.
    fn end_message(&mut self, id: EventId, at: Instant, is_lost: bool) {
        let Some(topic) = self.in_flight.remove(&id) else { return };
        let Some(TopicEvents { messages, .. }) = self.topics.get_mut(&topic) else { return };
        let Ok(index) = messages.binary_search_by_key(&id, |message| message.id) else { return };

        let message = &mut messages[index];
        message.is_lost = is_lost;
        // The network drops a message at once, but the screen shows it in flight first.
        let is_dropped_at_once = is_lost && at == message.sent_at;
        message.ends_at = Some(if is_dropped_at_once { at + Span(self.hop.0 / 2) } else { at });
    }

    fn add_turning_point(&mut self, id: EventId, kind: TurningPointKind) {
        let Some(&Record { at, who: Some(node), .. }) = self.session.record(id) else { return };
        // A decision that a Byzantine node reports proves nothing.
        let is_byzantine = !self.session.oracles().truth().was_never_byzantine(node);
        if kind == TurningPointKind::Decides && is_byzantine {
            return;
        }

        let topic = match kind {
            TurningPointKind::Leads(..) => Topic::Election,
            _ => topics::of(&self.session, id),
        };
        let cause = self.cause_of(id);
        self.add_timeout(cause, topic);
        let outcome_sender = self.outcome_sender(id);

        let points = &mut self.topics.entry(topic).or_default().turning_points;
        let index = points.partition_point(|point| point.at <= at);
        points.insert(index, TurningPoint { at, node, kind, cause: cause.message, outcome_sender });
    }

    /// If the cause is a timeout, adds it to the topic.
    fn add_timeout(&mut self, cause: Cause, topic: Topic) {
        let Some(timeout) = cause.timeout else { return };
        let timeouts = &mut self.topics.entry(topic).or_default().timeouts;
        if timeouts.last() != Some(&timeout) {
            timeouts.push(timeout);
        }
    }

    /// Returns the timeout that a node was handling in a record, if it is worth watching.
    fn timeout_of(&self, trigger: &Record) -> Option<Timeout> {
        let EventKind::Fired { timer } = trigger.what else { return None };
        let node = trigger.who?;
        if !node.is_node() || self.session.facts().awaited(timer).is_none() {
            return None;
        }
        // The first cause of an expiry is the record in which the timer was set.
        let started = self.session.record(trigger.because.first()?.id())?.at;
        Some(Timeout { node, timer, started, expires: trigger.at })
    }

    fn cause_of(&self, id: EventId) -> Cause {
        let Some(trigger) = topics::trigger(&self.session, id) else { return Cause::default() };
        if matches!(trigger.what, EventKind::Fired { .. }) {
            Cause { timeout: self.timeout_of(trigger), message: None }
        } else {
            Cause { timeout: None, message: trigger.because.first().map(|send| send.id()) }
        }
    }

    /// Returns the sender, if a node was applying a transaction's outcome in a record.
    fn outcome_sender(&self, id: EventId) -> Option<Address> {
        let trigger = topics::trigger(&self.session, id)?;
        let EventKind::Delivered { from, .. } = trigger.what else { return None };
        matches!(self.session.reaction(trigger.id)?, Reaction::Applies { .. }).then_some(from)
    }
}

/// The timeout or the message that a node or client was handling in a record.
#[derive(Clone, Copy, Default)]
struct Cause {
    timeout: Option<Timeout>,
    message: Option<EventId>,
}

fn turning_point_kind(record: &Record) -> Option<TurningPointKind> {
    Some(match &record.what {
        EventKind::Noted(event) => match event {
            ProtocolEvent::Role { role, epoch } if role.is_leader_or_primary() => {
                TurningPointKind::Leads(*role, *epoch)
            }
            ProtocolEvent::Decided { .. } => TurningPointKind::Decides,
            ProtocolEvent::TransactionEnded { commit, .. } => {
                TurningPointKind::Concludes { commits: *commit }
            }
            ProtocolEvent::ValueStored(_) => TurningPointKind::Stores,
            ProtocolEvent::Suspects(_) => TurningPointKind::Suspects,
            ProtocolEvent::DeclaredDead(_) => TurningPointKind::DeclaresDead,
            ProtocolEvent::Trusts(_) => TurningPointKind::Trusts,
            _ => return None,
        },
        EventKind::Client(ClientReport::Returned { outcome, .. }) => {
            TurningPointKind::Returns(*outcome)
        }
        EventKind::Client(ClientReport::Abandoned { .. }) => TurningPointKind::GivesUp,
        _ => return None,
    })
}

impl TopicEvents {
    /// Returns the operation of the first client request among the messages.
    pub(crate) fn op(&self) -> Option<Op> {
        self.messages.iter().find_map(|message| message.detail.requested_op())
    }

    pub(crate) fn has_messages_between_nodes(&self) -> bool {
        self.messages.iter().any(Message::is_between_nodes)
    }

    /// Lists the messages that are in flight or yet to be sent.
    pub(crate) fn pending_messages(&self, now: Instant) -> impl Iterator<Item = &Message> {
        self.messages.iter().filter(move |message| !message.is_over(now))
    }

    /// Returns the first two pending messages in which a node makes conflicting claims.
    pub(crate) fn equivocation(&self, now: Instant) -> Option<[&Message; 2]> {
        let byzantine = self.messages.iter().find(|message| message.is_forged)?.from;
        // A claim is a value for one instance of consensus, which the message's first fields
        // identify. Compare each claim with the first for the same kind of message and instance.
        let mut first_claims = BTreeMap::new();
        for message in self.pending_messages(now).filter(|message| message.from == byzantine) {
            let detail = &message.detail;
            let Some(claim) = MessageFacts::of(detail, None).claim else { continue };
            let instance = (detail.kind.name, &detail.values[..claim.instance_fields]);
            let (first, value) = *first_claims.entry(instance).or_insert((message, claim.value));
            if value != claim.value {
                return Some([first, message]);
            }
        }
        None
    }

    /// Returns the first point after `now` at which a node becomes leader.
    pub(crate) fn next_election_win(&self, now: Instant) -> Option<&TurningPoint> {
        let mut points = self.turning_points.iter();
        points.find(|point| matches!(point.kind, TurningPointKind::Leads(..)) && point.at > now)
    }

    /// Returns the first turning point of a kind after `now`.
    pub(crate) fn next(&self, kind: TurningPointKind, now: Instant) -> Option<&TurningPoint> {
        self.turning_points.iter().find(|point| point.kind == kind && point.at > now)
    }

    /// Returns whether a client reads `value` after `now`.
    pub(crate) fn has_read_of(&self, value: u64, now: Instant) -> bool {
        self.next(TurningPointKind::Returns(Outcome::Read(Some(value))), now).is_some()
    }

    fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.timeouts.is_empty() && self.turning_points.is_empty()
    }
}

impl Message {
    pub(crate) fn is_between_nodes(&self) -> bool {
        self.from.is_node() && self.to.is_node()
    }

    /// Returns whether it has arrived or been lost by `now`.
    pub(crate) fn is_over(&self, now: Instant) -> bool {
        self.ends_at.is_some_and(|at| at <= now)
    }
}
