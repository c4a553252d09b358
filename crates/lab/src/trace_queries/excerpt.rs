//! Selects the few trace records that show how one request or event came about, for a sequence
//! diagram.
//!
//! An [`Excerpt`] starts empty. Each `add_*` method follows the trace's causal links from a record,
//! and selects what it finds. A message is represented by its *arrival*: the record of its delivery
//! or loss. A *handler* is the record of a delivery or an expired timer, which is the cause of all
//! that the node does in response.
//!
//! Each record links to its cause, so a request and its response form this chain:
//!
//! ```text
//! handler at n1 --> send at n1 --> arrival at n2 --> send at n2 --> arrival at n1
//!                                  (a handler)
//! ```
//!
//! The submodule `requests` adds whole client requests, and `entries` turns the selection into the
//! diagram's rows.

mod entries;
mod requests;

use std::collections::BTreeSet;

use faultlab_sim::{Address, ClientReport, DropReason, EventId, EventKind, Record, Span};

use super::{exchanges, navigation, topics};
use crate::Session;

/// The most records that are searched for the effects of one.
const SEARCH_MAX: usize = 5_000;
/// The most messages that one attempt contributes.
const MESSAGES_MAX: usize = 14;
/// The number of causal links that are followed forwards from a message, from another event, and
/// from the start of a timer.
const MESSAGE_DEPTH: usize = 6;
const EVENT_DEPTH: usize = 2;
const TIMER_DEPTH: usize = 5;
/// The votes of one round arrive within this many message delays.
const VOTING_HOPS: u64 = 5;
/// A node sends a message at most this long after it handled the cause, once its disk has synced.
const SEND_DELAY_MAX: Span = Span::millis(50);

/// A growing selection of records.
#[derive(Clone)]
pub struct Excerpt<'a> {
    session: &'a Session,
    chosen: BTreeSet<EventId>,
    /// The send records of the writes that `add_rival_writes` has added, because their order
    /// matters.
    rival_writes: BTreeSet<EventId>,
    /// Whether messages are labelled with the timestamps that they carry.
    pub has_timestamps: bool,
}

/// How much of an event's surroundings an excerpt includes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The event and what prompted it.
    Minimal,
    /// Also what followed the event, and one more step before it.
    WithContext,
}

impl<'a> Excerpt<'a> {
    pub const fn new(session: &'a Session) -> Excerpt<'a> {
        Excerpt {
            session,
            chosen: BTreeSet::new(),
            rival_writes: BTreeSet::new(),
            has_timestamps: false,
        }
    }

    /// Adds a record with what prompted it. Returns the record that represents it in the diagram.
    pub fn add_event(&mut self, id: EventId, extent: Extent) -> Option<EventId> {
        let with_context = extent == Extent::WithContext;
        let record = self.session.record(id)?;
        match record.what {
            EventKind::Client(ClientReport::Called { .. }) => Some(self.add_request(record)),
            EventKind::Client(ClientReport::Returned { .. }) => self.add_response(record),
            EventKind::Sent { .. } => self.add_message(record, with_context),
            _ => {
                self.add_handled_event(record, with_context);
                Some(id)
            }
        }
    }

    /// Adds the message that `send` sent, and returns its arrival.
    fn add_message(&mut self, send: &'a Record, with_context: bool) -> Option<EventId> {
        self.add_broadcast(send);
        let arrival = self.effects(send).next()?;
        if with_context {
            self.add_consequences(arrival, MESSAGE_DEPTH);
        }
        Some(arrival.id)
    }

    /// Adds an arrival, or any other event together with the arrival that prompted it.
    fn add_handled_event(&mut self, record: &'a Record, with_context: bool) {
        // Find what the node was handling: the record's cause on the same node, or else the record.
        let handler = match self.cause(record) {
            Some(cause) if !is_arrival(record) && cause.who == record.who => cause,
            _ => record,
        };
        self.chosen.insert(record.id);

        // The origin of an arrival is its send, and the origin of an expired timer is the record
        // that started the timer.
        if let Some(origin) = self.cause(handler) {
            if is_arrival(handler) {
                self.add_arrival(handler, origin, with_context);
            } else if with_context && matches!(handler.what, EventKind::Fired { .. }) {
                self.add_awaited_messages(origin, record.id);
            }
        }
        if with_context {
            self.add_consequences(handler, EVENT_DEPTH);
        }
    }

    /// Adds a message that has arrived. `with_context` also adds the message that it responds to.
    fn add_arrival(&mut self, arrival: &Record, send: &'a Record, with_context: bool) {
        self.add_broadcast(send);
        // After a long delay, the arrival is too far from the send for the search to find it.
        self.chosen.insert(arrival.id);
        if with_context
            && let Some(prompt) = self.cause(send)
            && is_arrival(prompt)
        {
            self.chosen.insert(prompt.id);
        }
    }

    /// Adds what a timeout waited for: the messages that were sent when its timer was `started`,
    /// and their responses before the record `timeout`.
    fn add_awaited_messages(&mut self, started: &'a Record, timeout: EventId) {
        let mut records = self.consequences(started, TIMER_DEPTH);
        records.push(started);
        records.retain(|record| record.id < timeout);
        self.add_all(&records);
    }

    /// Adds one record and nothing else. Returns the record that represents it in the diagram.
    pub fn add_alone(&mut self, id: EventId) -> Option<EventId> {
        let record = self.session.record(id)?;
        let row = if is_send(record) { self.effects(record).next()?.id } else { id };
        self.chosen.insert(row);
        Some(row)
    }

    /// Adds the messages that a node counted to reach the decision in the record `id`. For example,
    /// if n1 becomes leader on n3's vote, this also adds the vote that it had from n2.
    ///
    /// It takes each sender's latest message on the same *topic*, which is the request or election
    /// that the message belongs to. `kind` is the name of the messages, and defaults to the name of
    /// the message that prompted the decision.
    pub fn add_counted(&mut self, id: EventId, kind: Option<&str>) {
        let session = self.session;
        let Some(prompt) = topics::trigger(session, id) else { return };
        let EventKind::Delivered { detail: last, .. } = prompt.what else { return };
        let name = kind.unwrap_or(last.kind.name);
        let topic = topics::of(session, if kind.is_some() { id } else { prompt.id });
        let voting_period = Span(VOTING_HOPS * session.usual_message_delay().0);

        let mut senders = BTreeSet::new();
        for record in navigation::back_from(session, prompt.id).take(SEARCH_MAX) {
            // Without a `kind`, search only one round of voting. With one, there is no time limit,
            // because a node that has fallen behind decides long after the votes have come.
            if kind.is_none() && prompt.at.since(record.at) > voting_period {
                break;
            }
            let EventKind::Delivered { from, detail } = record.what else { continue };
            let is_counted = record.who == prompt.who
                && detail.kind.name == name
                && topics::of(session, record.id) == topic;
            if is_counted && !senders.contains(&from) {
                senders.insert(from);
                self.chosen.insert(record.id);
            }
        }
    }

    /// Adds the first message between nodes that each of `nodes` loses from the record `since` on,
    /// and returns the earliest.
    pub fn add_losses(&mut self, since: EventId, nodes: &[Address]) -> Option<EventId> {
        let losses: Vec<&Record> =
            nodes.iter().filter_map(|node| self.first_loss(since, *node)).collect();
        let with_context = false;
        for loss in &losses {
            self.add_handled_event(loss, with_context);
        }
        losses.iter().map(|loss| loss.id).min()
    }

    fn first_loss(&self, since: EventId, node: Address) -> Option<&'a Record> {
        let mut records = navigation::forward_from(self.session, since).take(SEARCH_MAX);
        records.find(|record| is_between_nodes(record) && self.is_loss_of(record, node))
    }

    /// Returns whether the selection has a lost message to or from each of `nodes`.
    pub fn shows_losses_of(&self, nodes: &[Address]) -> bool {
        nodes.iter().all(|node| self.chosen_records().any(|record| self.is_loss_of(record, *node)))
    }

    /// Returns whether a record is a message that was lost because `node` is down, or through a
    /// fault on its way to or from `node`.
    fn is_loss_of(&self, record: &Record, node: Address) -> bool {
        match record.what {
            EventKind::Dropped { why: DropReason::Down, .. } => record.who == Some(node),
            EventKind::Dropped { why: DropReason::Fault(_) | DropReason::LinkDown, .. } => {
                self.involves(record.id, &[node])
            }
            _ => false,
        }
    }

    /// Returns whether a record is at one of `nodes`, or is the arrival of a message from one.
    pub fn involves(&self, id: EventId, nodes: &[Address]) -> bool {
        let Some(record) = self.session.record(id) else { return false };
        [record.who, sender(record)].iter().flatten().any(|node| nodes.contains(node))
    }

    /// Adds a message that was sent, and its copies to other nodes.
    fn add_broadcast(&mut self, send: &'a Record) {
        // The copies are the messages of the same name that the same handler sent.
        let mut copies = Vec::new();
        if let Some(handler) = self.cause(send) {
            let name = sent_name(send);
            copies.extend(self.effects(handler).filter(|effect| sent_name(effect) == name));
        }
        copies.push(send);
        for copy in copies.into_iter().take(MESSAGES_MAX) {
            self.add_arrival_of(copy);
        }
    }

    fn add_arrival_of(&mut self, send: &'a Record) {
        for arrival in self.effects(send) {
            self.chosen.insert(arrival.id);
        }
    }

    fn add_consequences(&mut self, start: &'a Record, depth: usize) {
        let consequences = self.consequences(start, depth);
        self.add_all(&consequences);
    }

    fn add_all(&mut self, records: &[&Record]) {
        self.chosen.extend(records.iter().map(|record| record.id));
    }

    fn chosen_records(&self) -> impl Iterator<Item = &'a Record> {
        self.chosen.iter().filter_map(|id| self.session.record(*id))
    }

    fn cause(&self, record: &Record) -> Option<&'a Record> {
        navigation::cause(self.session, record)
    }

    /// Iterates over the records that `cause` directly caused.
    fn effects(&self, cause: &'a Record) -> impl Iterator<Item = &'a Record> + use<'a> {
        // A send has one effect, its arrival, which may come much later. Any other record may have
        // many effects, but they follow at once.
        let is_send = is_send(cause);
        let effects_max = if is_send { 1 } else { usize::MAX };
        navigation::forward_from(self.session, cause.id)
            .take(SEARCH_MAX)
            .take_while(move |record| is_send || record.at.since(cause.at) <= SEND_DELAY_MAX)
            .filter(move |record| {
                record.because.first().is_some_and(|parent| parent.id() == cause.id)
            })
            .take(effects_max)
    }

    /// Lists the arrivals and notable decisions that follow from `start` within `depth` causal
    /// links, the nearest first.
    fn consequences(&self, start: &'a Record, depth: usize) -> Vec<&'a Record> {
        let mut found = Vec::new();
        let mut frontier = vec![start];
        for _ in 0..depth {
            let effects = frontier.into_iter().flat_map(|record| self.effects(record));
            // A message takes two records, its send and its arrival.
            frontier = effects.take(MESSAGES_MAX * 2).collect();
            // Stop at a client's report, and at an expired timer, which begins other activity.
            frontier.retain(|record| {
                !matches!(record.what, EventKind::Fired { .. } | EventKind::Client(_))
            });
            found.extend(
                frontier.iter().filter(|record| is_arrival(record) || is_notable_decision(record)),
            );
        }
        found.truncate(MESSAGES_MAX);
        found
    }

    /// Returns how long a message took to arrive, if that is far longer than usual.
    fn delay(&self, arrival: &Record) -> Option<Span> {
        let EventKind::Delivered { .. } = arrival.what else { return None };
        let latency = arrival.at.since(self.cause(arrival)?.at);
        // In a scripted run, the order of the rows shows a delay, and its length is arbitrary.
        let is_scripted = || self.session.has_sentences();
        let is_notable = exchanges::is_unusually_slow(self.session, latency) && !is_scripted();
        is_notable.then_some(latency)
    }
}

pub fn is_message(record: &Record) -> bool {
    is_arrival(record) || is_send(record)
}

fn is_send(record: &Record) -> bool {
    matches!(record.what, EventKind::Sent { .. })
}

fn is_arrival(record: &Record) -> bool {
    sender(record).is_some()
}

/// Returns a message's sender, if `record` is its arrival.
fn sender(record: &Record) -> Option<Address> {
    match record.what {
        EventKind::Delivered { from, .. } | EventKind::Dropped { from, .. } => Some(from),
        _ => None,
    }
}

/// Returns a message's name, if `record` is its send.
fn sent_name(record: &Record) -> Option<&'static str> {
    match record.what {
        EventKind::Sent { detail, .. } => Some(detail.kind.name),
        _ => None,
    }
}

fn is_between_nodes(arrival: &Record) -> bool {
    sender(arrival).is_some_and(Address::is_node) && arrival.who.is_some_and(Address::is_node)
}

fn is_notable_decision(record: &Record) -> bool {
    record.decision().is_some_and(|(_, decision)| !decision.kind.is_routine())
}
