//! The near future of a run, sorted by topic.

use std::collections::BTreeMap;

use super::Topic;
use crate::lab::assessment::properties;
use crate::lab::session::Session;
use crate::lab::trace_queries::{exchanges, topics};
use crate::oracles::Signal;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::{
    Address, ClientReport, EventId, EventKind, Instant, MessageSummary, Op, Outcome, ProtocolEvent,
    Reaction, Record, Role, Span,
};

/// The number of past records that are read, so that a topic under way is known from its start.
const PAST_RECORDS: u32 = 400;
/// For how many hops past events are kept.
const PAST_HOPS: u64 = 300;
const STEPS_PER_SLICE: u64 = 48;

#[derive(Clone, Copy, Debug)]
pub(super) struct Message {
    pub sent: EventId,
    pub from: Address,
    pub to: Address,
    pub detail: MessageSummary,
    pub sent_at: Instant,
    /// When it arrives or is seen to die, if that is within the forecast.
    pub ends_at: Option<Instant>,
    pub is_lost: bool,
    pub is_forged: bool,
    /// The sending of the message that caused it.
    pub cause: Option<EventId>,
}

/// A timer that expires while a node waits for others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timeout {
    pub node: Address,
    pub timer: &'static str,
    pub started: Instant,
    pub expires: Instant,
}

/// A turn in the course of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    TimesOut(&'static str),
    Leads(Role, u64),
    Decides,
    Concludes { commits: bool },
    Returns(Outcome),
    GivesUp,
    Stores,
    Suspects,
    DeclaresDead,
    Trusts,
    Equivocates,
    Violates,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Effect {
    pub at: Instant,
    pub who: Address,
    pub turn: Turn,
    /// The sending of the message that caused it.
    pub cause: Option<EventId>,
    /// The node that sent it a transaction's outcome, unless it decided by itself.
    pub told_by: Option<Address>,
}

/// The events of one topic, each kind in the order of time.
#[derive(Clone, Debug, Default)]
pub(super) struct Thread {
    pub messages: Vec<Message>,
    pub timeouts: Vec<Timeout>,
    pub effects: Vec<Effect>,
}

#[derive(Debug)]
pub(crate) struct Forecast {
    pub(super) session: Session,
    pub(super) threads: BTreeMap<Topic, Thread>,
    /// The longest that a message usually takes.
    pub(super) hop: Span,
    in_flight: BTreeMap<EventId, Topic>,
    unread: EventId,
}

impl Message {
    pub fn is_between_nodes(&self) -> bool {
        self.from.is_node() && self.to.is_node()
    }

    pub fn is_over(&self, now: Instant) -> bool {
        self.ends_at.is_some_and(|at| at <= now)
    }
}

impl Thread {
    pub fn op(&self) -> Option<Op> {
        self.messages.iter().find_map(|it| it.detail.asks())
    }

    pub fn is_shared(&self) -> bool {
        self.messages.iter().any(Message::is_between_nodes)
    }

    /// Returns the first two coming messages in which a node makes conflicting claims.
    pub fn equivocation(&self, now: Instant) -> Option<[&Message; 2]> {
        let liar = self.messages.iter().find(|it| it.is_forged)?.from;
        let mut claims = BTreeMap::new();
        self.messages.iter().filter(|it| it.from == liar && !it.is_over(now)).find_map(|it| {
            let claim = MessageFacts::of(&it.detail, None).claim?;
            let instance = (it.detail.kind.name, &it.detail.values[..claim.instance_fields]);
            let (first, value) = *claims.entry(instance).or_insert((it, claim.value));
            (value != claim.value).then_some([first, it])
        })
    }

    pub fn winner(&self, now: Instant) -> Option<&Effect> {
        self.effects.iter().find(|it| matches!(it.turn, Turn::Leads(..)) && it.at > now)
    }

    /// Returns the first effect of a kind after `now`.
    pub fn next(&self, turn: Turn, now: Instant) -> Option<&Effect> {
        self.effects.iter().find(|it| it.turn == turn && it.at > now)
    }
}

impl Forecast {
    pub fn of(session: &Session) -> Forecast {
        Forecast::since(session, session.next_record())
    }

    /// Creates a forecast that also knows the past from a record on.
    pub fn since(session: &Session, first: EventId) -> Forecast {
        Forecast {
            session: session.clone(),
            threads: BTreeMap::new(),
            hop: session.hop(),
            in_flight: BTreeMap::new(),
            unread: EventId(first.0.saturating_sub(PAST_RECORDS)),
        }
    }

    /// Returns the time up to which the future is known.
    pub fn end(&self) -> Instant {
        self.session.clock()
    }

    pub fn steps(&self) -> u64 {
        self.session.position().moves
    }

    /// Simulates a few more steps towards `target`.
    pub fn extend(&mut self, target: Instant) {
        self.session.advance_to(target, STEPS_PER_SLICE);
        let (first, next) = (self.unread, self.session.next_record());
        for id in first.0..next.0 {
            self.read(EventId(id));
        }
        let signals = self.session.signals_before(next).take_while(|it| it.event() >= first);
        let violations = signals.filter_map(|signal| match signal {
            Signal::Raised(it) if it.is_safety() && !properties::is_rate(it) => Some(it.event),
            _ => None,
        });
        for id in violations.collect::<Vec<_>>() {
            self.add_effect(id, Turn::Violates);
        }
        self.unread = next;
    }

    pub fn forget_before(&mut self, now: Instant) {
        let is_kept = |at: Instant| at + Span(self.hop.0 * PAST_HOPS) >= now;
        self.threads.retain(|_, thread| {
            thread.messages.retain(|it| is_kept(it.sent_at));
            thread.timeouts.retain(|it| is_kept(it.expires));
            thread.effects.retain(|it| is_kept(it.at));
            !(thread.messages.is_empty() && thread.timeouts.is_empty() && thread.effects.is_empty())
        });
    }

    pub(super) const fn hops(&self, count: u64) -> Span {
        Span(self.hop.0 * count)
    }

    /// Returns whether a message is lost, altered or late.
    pub(super) fn is_hit(&self, message: &Message) -> bool {
        let took = message.ends_at.unwrap_or(self.end()).since(message.sent_at);
        message.is_lost || message.is_forged || took > self.hops(2)
    }

    fn read(&mut self, id: EventId) -> Option<()> {
        let record = self.session.record(id)?;
        match record.what {
            EventKind::Sent { to, detail } => {
                let (from, sent_at) = (record.who?, record.at);
                if from == to || [from, to].iter().any(|it| matches!(it, Address::Monitor(_))) {
                    return None;
                }
                let topic = topics::of(&self.session, id);
                let cause = self.read_trigger(id, topic);
                let message = Message {
                    sent: id,
                    from,
                    to,
                    detail,
                    sent_at,
                    ends_at: None,
                    is_lost: false,
                    is_forged: exchanges::forgers(&self.session, id, to).next().is_some(),
                    cause,
                };
                self.in_flight.insert(id, topic);
                self.threads.entry(topic).or_default().messages.push(message);
            }
            EventKind::Delivered { .. } | EventKind::Withheld { .. } => {
                let sent = record.because.first()?.id();
                let messages = &mut self.threads.get_mut(&self.in_flight.remove(&sent)?)?.messages;
                let place = messages.binary_search_by_key(&sent, |it| it.sent).ok()?;
                let message = &mut messages[place];
                message.is_lost = matches!(record.what, EventKind::Withheld { .. });
                // The network drops a message at once, but the stage shows it on its way there.
                let is_instant = message.is_lost && record.at == message.sent_at;
                let way = if is_instant { self.hop.0 / 2 } else { 0 };
                message.ends_at = Some(record.at + Span(way));
            }
            // A lease runs out without a message.
            EventKind::Fired { .. } if topics::of(&self.session, id) == Topic::Election => {
                self.read_trigger(id, Topic::Election);
            }
            _ => self.add_effect(id, turn(record)?)?,
        }
        Some(())
    }

    fn add_effect(&mut self, id: EventId, turn: Turn) -> Option<()> {
        let record = self.session.record(id)?;
        let (at, who) = (record.at, record.who?);
        // What a Byzantine node says of itself proves nothing.
        if turn == Turn::Decides && !self.session.panel().truth().knows(who) {
            return None;
        }
        let topic = match turn {
            Turn::Leads(..) => Topic::Election,
            _ => topics::of(&self.session, id),
        };
        let cause = self.read_trigger(id, topic);
        let effect = Effect { at, who, turn, cause, told_by: self.outcome_sender(id) };
        let effects = &mut self.threads.entry(topic).or_default().effects;
        effects.insert(effects.partition_point(|it| it.at <= at), effect);
        Some(())
    }

    /// Returns the sender, if a node was applying a transaction's outcome in a record.
    fn outcome_sender(&self, id: EventId) -> Option<Address> {
        let trigger = topics::trigger(&self.session, id)?;
        let EventKind::Delivered { from, .. } = trigger.what else { return None };
        matches!(self.session.reaction(trigger.id)?, Reaction::Applies { .. }).then_some(from)
    }

    /// Returns the message that caused a record. If a timeout did, adds that to the topic.
    fn read_trigger(&mut self, id: EventId, topic: Topic) -> Option<EventId> {
        let trigger = topics::trigger(&self.session, id)?;
        let cause = trigger.because.first()?.id();
        let EventKind::Fired { timer } = trigger.what else { return Some(cause) };
        let node = trigger.who.filter(|it| it.is_node())?;
        self.session.facts().awaited(timer)?;
        let started = self.session.record(cause)?.at;
        let timeout = Timeout { node, timer, started, expires: trigger.at };
        let timeouts = &mut self.threads.entry(topic).or_default().timeouts;
        if timeouts.last() != Some(&timeout) {
            timeouts.push(timeout);
        }
        None
    }
}

fn turn(record: &Record) -> Option<Turn> {
    Some(match &record.what {
        EventKind::Noted(event) => match event {
            ProtocolEvent::Role { role, epoch } if role.is_alone() => Turn::Leads(*role, *epoch),
            ProtocolEvent::Decided { .. } => Turn::Decides,
            ProtocolEvent::TransactionEnded { commit, .. } => Turn::Concludes { commits: *commit },
            ProtocolEvent::Holds(_) => Turn::Stores,
            ProtocolEvent::Suspects(_) => Turn::Suspects,
            ProtocolEvent::Buries(_) => Turn::DeclaresDead,
            ProtocolEvent::Trusts(_) => Turn::Trusts,
            _ => return None,
        },
        EventKind::Client(ClientReport::Returned { outcome, .. }) => Turn::Returns(*outcome),
        EventKind::Client(ClientReport::GaveUp { .. }) => Turn::GivesUp,
        _ => return None,
    })
}
